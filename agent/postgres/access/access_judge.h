/*
 * access_judge.h - asks PostgreSQL whether it can read lines of pg_hba.conf or pg_ident.conf.
 *
 * pg_hba_file_rules and pg_ident_file_mappings show only the files that their server was started
 * with, and a server with a wrong line does not start. So the question goes to a single-user server
 * on a small data directory that exists for this purpose alone (decision 26).
 *
 * Threads: any, one call at a time for a directory. It reads only what never changes in `pg`.
 * Blocks:  a tenth of a second, and a few seconds when the directory has to be made.
 */
#ifndef HA_POSTGRES_ACCESS_JUDGE_H
#define HA_POSTGRES_ACCESS_JUDGE_H

#include "agent/postgres/access/access_lines.h"

struct postgres;

/*
 * access_lines_read(), and then PostgreSQL's verdict on `out`. `dir` is made if it is missing, and
 * is kept for the next call. HA_EINVAL: "line N: ...". HA_EBUSY: PostgreSQL could not be asked;
 * `out` is filled all the same.
 */
int access_judge(const struct postgres *pg,
                 const char *dir,
                 enum access_kind kind,
                 const char *text,
                 struct pg_text *out,
                 struct err *err) HA_MUST_CHECK;

#endif
