/*
 * activity_rows.h - turns the fields that the server has sent into the rows of pg_activity.h.
 *
 * `keys` has a word for each field. The first character of a word can give the field's type:
 *
 *   #key   a number
 *   ?key   a boolean
 *   $key   a statement, which becomes one short line without passwords
 *   !key   bytes, which stay as they are and must never be rendered
 *   @      not a key, but PostgreSQL's name of the encoding of the fields that follow
 *
 * Names and statements can have the encoding of any database, or none, so the server sends them
 * without conversion. Valid UTF-8 stays as it is, any other text is converted, and a byte that
 * cannot be converted becomes U+FFFD.
 */
#ifndef HA_POSTGRES_ACTIVITY_ROWS_H
#define HA_POSTGRES_ACTIVITY_ROWS_H

#include <jansson.h>

struct pg_answer;

/* Both append to the array `rows`. Each line ends with a newline, and has tabs between its
 * fields. */
void activity_rows_add_answer(json_t *rows, const char *keys, const struct pg_answer *answer);
void activity_rows_add_lines(json_t *rows, const char *keys, const char *lines);

/* Returns a new string for a text whose encoding is not known. */
json_t *activity_rows_text(const char *text);

#endif
