/*
 * ui.h - GET /ui: the status page, and the files that it loads. docs/guide/monitoring.md
 *
 * The files are the same for every cluster. The browser gets all facts from the HTTP API, under
 * the rules that apply to every other client.
 */
#ifndef HA_UI_UI_H
#define HA_UI_UI_H

#include "agent/net/http/http.h"

/* Finds the answer to a GET or HEAD of `path`; it points to constant memory. Returns false, and
 * leaves `out` alone, when the path is neither /ui nor below it. */
bool ui_answer(const char *path, struct http_answer *out);

#endif
