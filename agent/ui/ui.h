/*
 * ui.h - GET /ui: the status page, and the files that it loads. docs/guide/monitoring.md
 *
 * The files are the same for every cluster. The browser gets all facts from the HTTP API, under
 * the rules that apply to every other client.
 */
#ifndef HA_UI_UI_H
#define HA_UI_UI_H

#include "agent/net/http/http.h"

/* The answer for /ui or a path below it; it points to constant memory. */
struct http_answer ui_answer(const char *path);

#endif
