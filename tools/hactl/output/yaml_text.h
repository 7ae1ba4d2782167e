/*
 * yaml_text.h - JSON values as YAML and back, by libyaml: patronictl's users read and write YAML.
 */
#ifndef HA_TOOLS_HACTL_YAML_TEXT_H
#define HA_TOOLS_HACTL_YAML_TEXT_H

#include <jansson.h>
#include <stdio.h>

#include "base/err.h"

/* In block style, with sorted keys. */
void yaml_text_print(const json_t *value, FILE *to);

/*
 * Reads one document; an empty one is null. Booleans are YAML 1.1's, as in Patroni, so `on` is one.
 * Only decimal integers become numbers. HA_EINVAL names the line, and never quotes it.
 */
int yaml_text_parse(const char *text, size_t len, json_t **out, struct err *err) HA_MUST_CHECK;

#endif
