/*
 * pg_syntax.h - the two ways in which a deployment writes down PostgreSQL's settings.
 *
 * Pure: no clock, no files. Fit for hostile input.
 * Memory: `out` is overwritten and belongs to the caller; after an error it is empty.
 */
#ifndef HA_POSTGRES_PG_SYNTAX_H
#define HA_POSTGRES_PG_SYNTAX_H

#include <stdbool.h>

#include "agent/postgres/settings/pg_user_conf.h"
#include "base/err.h"

/*
 * POSTGRESQL_CONF: "name=value|name=value". Only the first '=' of an entry splits it, and a '|'
 * after a backslash belongs to the value. Blanks around name and value are dropped; a value may be
 * in single quotes. The text of an error names the entry.
 */
int pg_syntax_split(const char *text, struct pg_user_conf *out, struct err *err) HA_MUST_CHECK;

/*
 * The syntax of postgresql.conf; of two lines with one name the last counts, as there. With
 * `is_checked`, what pg_user_conf_fault() finds is an error. Its text begins with "line N".
 */
int pg_syntax_parse(const char *text, bool is_checked, struct pg_user_conf *out, struct err *err)
    HA_MUST_CHECK;

#endif
