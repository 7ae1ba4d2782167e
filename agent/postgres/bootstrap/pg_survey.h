/*
 * pg_survey.h - may a copy of another member take the place of the data here?
 *
 * Asked before a server is stopped for a copy or a rewind, and again before either changes
 * anything. Refused: a tablespace of the source would lie among the data that are replaced, a disk
 * is mounted among them, or the source cannot read a file that every copy takes along.
 *
 * The text of an error is a short cause, then "; " and what to type.
 */
#ifndef HA_POSTGRES_PG_SURVEY_H
#define HA_POSTGRES_PG_SURVEY_H

#include "base/err.h"

struct postgres;

struct pg_survey;

/* err->code is HA_OK; HA_EREFUSED: not before a person changed something; else it cannot be told
 * now. The survey may be freed in it. */
typedef void (*pg_survey_fn)(struct postgres *pg, const struct err *err);

/* Asks `from`; `done` runs exactly once, later, unless the survey is freed before. */
int pg_survey_begin(struct postgres *pg,
                    const char *from,
                    pg_survey_fn done,
                    struct pg_survey **out,
                    struct err *err) HA_MUST_CHECK;

/* Sets the pointer to NULL, which it may be. */
void pg_survey_free(struct pg_survey **survey);

/* PG_OP_SURVEY: beside whatever else goes on. HA_EBUSY while one is under way. */
int pg_survey_request(struct postgres *pg, const char *from);

/* The refusal for the file that a "Permission denied" of the source names. */
void pg_survey_name_unreadable(const char *from, const char *message, struct err *err);

#endif
