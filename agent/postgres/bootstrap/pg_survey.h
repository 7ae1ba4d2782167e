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

struct pg_job;
struct postgres;

/* Asks job->from. HA_EREFUSED: not before a person changed something; any other error: it cannot be
 * told now. */
int pg_survey(struct pg_job *job) HA_MUST_CHECK;

/* PG_OP_SURVEY: beside whatever else goes on. HA_EBUSY while one is under way. */
int pg_survey_request(struct postgres *pg, const char *from);

/* The refusal for the file that a "Permission denied" of the source names. */
void pg_survey_name_unreadable(const char *from, const char *message, struct err *err);

#endif
