/*
 * pg_access.h - the operator's own lines of pg_hba.conf and pg_ident.conf.
 *
 * There are four texts: each kind from the document and from a file. A text counts only after it
 * was judged. While it is wrong, the last one that was accepted stays in force; a copy of that one
 * is in the state directory, for the next start of the agent. No server starts without lines of
 * pg_hba.conf that it should have: for those of the file the agent does not start, and in the place
 * of the declared ones it rejects all clients. What could not be judged is tried again.
 * docs/guide/access.md
 *
 * Threads: the loop's. Files are read and judged in another thread.
 * Memory:  what is needed of a document is copied.
 */
#ifndef HA_POSTGRES_PG_ACCESS_H
#define HA_POSTGRES_PG_ACCESS_H

#include <stdbool.h>

#include "base/err.h"

struct document;
struct postgres;

/* HA_OK; HA_EINVAL: a line is wrong; HA_EBUSY: it is not known. */
typedef void (*pg_access_verdict_fn)(void *data, const struct err *verdict);

/* Before anything is started. Fails unless HA_HBA_FILE is unset or is accepted, or an earlier
 * version of it is. Blocks. */
int pg_access_read_hba_file(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/*
 * Puts the lines of `doc` and of the files in force. The first call blocks until that is done, so
 * that no server starts without them. `on_problem` runs whenever there is a new problem.
 */
void pg_access_follow(struct postgres *pg,
                      const struct document *doc,
                      void (*on_problem)(const char *text));

/* Reads the files again, and judges again what is not in force. */
void pg_access_reload(struct postgres *pg);

/* Judges the lines of a candidate. `verdict` runs once, with the data of the configuration's
 * callbacks, unless `pg` is closed before. */
void pg_access_judge(struct postgres *pg, const struct document *doc, pg_access_verdict_fn verdict);

/* access_bypass_judge() for the rules of two documents. */
int pg_access_judge_addresses(const struct document *before,
                              const struct document *candidate,
                              const char *gateways,
                              struct err *err) HA_MUST_CHECK;

/* The operator's lines of pg_hba.conf that are in force, as access_lines_read() gives. */
const char *pg_access_rules(const struct postgres *pg);

/* True when the document's lines of pg_hba.conf are in force. */
bool pg_access_has_declared_rules(const struct postgres *pg);

/* Reports whether clients are rejected, after pg_hba_set_superuser_only(). */
void pg_access_report_closed(struct postgres *pg);

/* Judges the files for `haagent --check`, in a temporary directory. Blocks. */
int pg_access_check(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Why some lines are not in force; NULL when all are. Valid until the loop goes on. */
const char *pg_access_problem(const struct postgres *pg);

/* True when nothing waits to be judged. */
bool pg_access_is_settled(const struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_access_open(struct postgres *pg);
void pg_access_close(struct postgres *pg);
void pg_access_free(struct postgres *pg);

#endif
