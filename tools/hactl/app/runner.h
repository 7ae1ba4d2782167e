/*
 * runner.h - runs the statements of a dump in the staging database, one at a time.
 *
 * Errors: the failure of a statement stays in the runner, so that the caller can try another way
 *         or report it. An error that would also fail the next statements, such as a lost
 *         connection or a full disk, goes to the sessions' `err` and ends the load.
 */
#ifndef HA_HACTL_APP_RUNNER_H
#define HA_HACTL_APP_RUNNER_H

#include "tools/hactl/app/pace.h"
#include "tools/hactl/app/staging.h"
#include "tools/hactl/app/statement.h"

/* SQLSTATEs */
#define RUNNER_NO_PRIVILEGE "42501"
#define RUNNER_UNKNOWN_OBJECT "42704"
#define RUNNER_UNKNOWN_NAME "42883 42P01 42704"

/* The caller sets `staging`, the script's file, and `total_bytes` if it knows the size. */
struct runner {
    struct staging *staging;
    struct script script;
    int64_t total_bytes;
    char *path; /* for functions that rely on the application's search_path */
    char title[STATEMENT_TITLE_MAX];
    bool is_copy;
    bool fills_table;
    int64_t n_rows;
    char state[6]; /* of the last failure; "" after a success */
    char message[HA_ERR_TEXT_MAX];
    int64_t shown_ms;
    unsigned n_shown;
    struct pace pace;
};

/* Returns SCRIPT_END also after an error, and SCRIPT_BROKEN never. */
enum script_item runner_next(struct runner *r);
void runner_end(struct runner *r);
void runner_refuse_truncated(const struct runner *r);

/* Takes the search_path for functions from the database of that session. */
void runner_read_path(struct runner *r, const struct sql *from);

/* These return whether the statement succeeded. */
bool runner_try(struct runner *r, const struct sql *s);
bool runner_try_with_path(struct runner *r, const struct sql *s);
/* With the rights that the loader's own role has. `owner` gets what the statement creates. */
bool runner_try_as_loader(struct runner *r, const char *owner);
/* As `owner` with a superuser's rights, so only for a statement that evaluates no expression. */
bool runner_try_as_superuser(struct runner *r, const char *owner);

/* The statement has failed with one of these states, and can be tried again. */
bool runner_failed_with(const struct runner *r, const char *states);

/* Does nothing unless the statement is a COPY. */
void runner_skip_rows(struct runner *r);

/* If the statement has failed, adds it to the report and skips its rows. */
void runner_report_failure(struct runner *r);

#endif
