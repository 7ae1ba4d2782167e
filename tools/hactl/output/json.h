/*
 * json.h - JSON as hactl prints it.
 */
#ifndef HA_TOOLS_HACTL_JSON_H
#define HA_TOOLS_HACTL_JSON_H

#include <jansson.h>
#include <stdio.h>

void render_json(const json_t *json, FILE *to);

/* The same for a value that was made for this purpose: it is released. */
void render_json_new(json_t *json, FILE *to);

/* A number, a boolean or a text as a word; "?" for anything else. */
void render_tag_value(const json_t *value, char *out, size_t size);

#endif
