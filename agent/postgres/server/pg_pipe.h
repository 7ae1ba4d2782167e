/*
 * pg_pipe.h - a named pipe that the server writes lines to, and that outlasts its restarts.
 */
#ifndef HA_POSTGRES_PG_PIPE_H
#define HA_POSTGRES_PG_PIPE_H

#include "agent/postgres/log/pg_reader.h"
#include "base/err.h"

struct postgres;

/* Makes it anew, in a directory where PostgreSQL's user cannot make a file. */
int pg_pipe_open(struct postgres *pg,
                 const char *path,
                 const struct pg_reader_spec *spec,
                 struct pg_reader *reader,
                 struct err *err) HA_MUST_CHECK;

/* The close of `pg` waits for the reader's handles. */
void pg_pipe_close(struct postgres *pg, struct pg_reader *reader);

#endif
