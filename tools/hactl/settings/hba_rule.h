/*
 * hba_rule.h - the fields of a line of pg_hba.conf, and which lines leave nothing to later ones.
 *
 * `rules` is a list of entries or changes, each with its line as "value". Pure.
 */
#ifndef HA_TOOLS_HACTL_HBA_RULE_H
#define HA_TOOLS_HACTL_HBA_RULE_H

#include <jansson.h>
#include <stdbool.h>

/* Moves `*at` to the next field, which may be a list. Returns its length; 0 at a comment. */
size_t hba_rule_next_field(const char **at);

/* Field `n`, from 0, as far as it fits. */
const char *hba_rule_field(const char *line, unsigned n, char out[64]);

/* The number, from 1, that a new line needs to come before the closing rejections; 0 if the
 * line belongs at the end. */
size_t hba_rule_place(const json_t *rules, const char *line);

/* The number of the first rule in the way, if the first `n` leave the line no client; or 0. */
size_t hba_rule_hidden_by(const json_t *rules, size_t n, const char *line);

/* Some client could get past all rules to that line. */
bool hba_rule_is_reached(const json_t *rules, const char *line);

/* Not all of the rules reject. */
bool hba_rule_admits_any(const json_t *rules);

#endif
