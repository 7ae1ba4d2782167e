#include "agent/postgres/settings/pg_refused.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/sql/pg_text.h"

#define AUTO_CONF "postgresql.auto.conf"
#define WORKED "postgresql.auto.conf.worked"
#define UNTRIED "postgresql.auto.conf.untried" /* the file as it was, during a search */
#define MARK "# PostgreSQL did not start with: "
#define ALONE_MAX 32 /* so many lines are taken back one by one */
#define ALL_LINES SIZE_MAX
#define LOOKS_BETWEEN 10
#define REFUSAL_STATUS 1 /* of a postmaster that ends with FATAL */

struct pg_refused {
    char *started; /* the file as the newest server has read it; NULL = there is none */
    char *suspect; /* the file that is, or was last, searched for its wrong line */
    size_t n_tries;
    bool is_changed; /* the file is not the suspect, and no server is up with it yet */
};

/* malloc()ed; NULL where it cannot be read. */
static char *
file_read(const struct postgres *pg, const char *name)
{
    char path[PG_PATH_MAX + 48];
    char *text = NULL;

    (void)snprintf(path, sizeof path, "%s/%s", pg->config.pgdata, name);
    return pg_file_read(path, &text, NULL) == HA_OK ? text : NULL;
}

static bool
file_write(struct postgres *pg, const char *name, const char *content)
{
    char path[PG_PATH_MAX + 48];
    struct pg_text text = {0};
    struct err err = {0};

    (void)snprintf(path, sizeof path, "%s/%s", pg->config.pgdata, name);
    pg_text_add_bytes(&text, content, strlen(content));
    /* While a server runs, a slow disk must not hold up the loop that renews its lease. */
    if ((pg->postmaster.child != NULL ? pg_file_put : pg_file_write)(pg, path, &text, &err) !=
        HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "settings", "%s", err.text);
        return false;
    }
    if (pg->postmaster.child != NULL) {
        pg_file_sync_later(pg, path);
    }
    return true;
}

/* --- lines --- */

static const char *
line_next(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static size_t
name_length(const char *line)
{
    return strcspn(line, " \t=#\n");
}

/* The line of `text` that counts for the setting of `line`; "" where there is none. */
static const char *
line_of(const char *text, const char *line)
{
    const size_t len = name_length(line);
    const char *found = "";

    for (; *text != '\0'; text = line_next(text)) {
        if (name_length(text) == len && strncmp(text, line, len) == 0) {
            found = text;
        }
    }
    return found;
}

/* `suspect` with that one of its new lines as it was in `worked`. Returns how many are new. */
static size_t
take_back(const char *suspect, const char *worked, size_t which, struct pg_text *out)
{
    size_t n_new = 0;

    for (const char *line = suspect; *line != '\0'; line = line_next(line)) {
        const char *old = line_of(worked, line);
        const size_t len = strcspn(line, "\n");
        const size_t old_len = strcspn(old, "\n");
        const bool is_new =
            name_length(line) != 0 && (len != old_len || strncmp(line, old, len) != 0);

        if (is_new && (which == n_new || which == ALL_LINES)) {
            pg_text_add_bytes(out, old, old_len);
            pg_text_add(out, "\n" MARK);
        }
        pg_text_add_bytes(out, line, len);
        pg_text_add(out, "\n");
        n_new += is_new;
    }
    return n_new;
}

/* --- the search --- */

static void
end_search(struct postgres *pg)
{
    char path[PG_PATH_MAX + 48];

    (void)snprintf(path, sizeof path, "%s/" UNTRIED, pg->config.pgdata);
    (void)unlink(path);
}

static bool
write_next(struct postgres *pg, const char *worked)
{
    struct pg_refused *r = pg->refused;
    struct pg_text all = {0};
    struct pg_text one = {0};
    const size_t n_new = take_back(r->suspect, worked, ALL_LINES, &all);
    const size_t n_alone = n_new < ALONE_MAX ? n_new : ALONE_MAX;
    const struct pg_text *next = r->n_tries < n_alone ? &one : &all;
    bool is_written = false;

    (void)take_back(r->suspect, worked, r->n_tries, &one);
    if (r->n_tries < n_alone + (n_new > 1) && next->data != NULL) {
        r->n_tries++;
        r->is_changed = true;
        is_written = file_write(pg, UNTRIED, r->suspect) && file_write(pg, AUTO_CONF, next->data);
    }
    pg_text_free(&all);
    pg_text_free(&one);
    return is_written;
}

/* A server that has beaten once had accepted its settings. Each file is searched once: else a line
 * would be blamed for whatever other obstacle goes away during one of the searches. */
bool
pg_refused_try_next(struct postgres *pg)
{
    const bool is_start = pg->op.type == PG_OP_START_PRIMARY || pg->op.type == PG_OP_START_STANDBY;
    struct pg_refused *r = pg->refused;
    char *worked;
    bool is_written;

    if (!is_start || pg->facts.exit_status != REFUSAL_STATUS || pg->look.beats != 0 ||
        pg->look.n != 0 || r->started == NULL) {
        return false;
    }
    if (!r->is_changed && (r->suspect == NULL || strcmp(r->suspect, r->started) != 0)) {
        free(r->suspect);
        r->suspect = strdup(r->started);
        r->n_tries = 0;
        return false; /* the next start shows whether it was a moment's obstacle */
    }
    worked = file_read(pg, WORKED);
    /* An empty one is what a power failure has left, and would blame every line. */
    is_written = worked != NULL && worked[0] != '\0' && write_next(pg, worked);
    free(worked);
    return is_written;
}

void
pg_refused_put_back(struct postgres *pg)
{
    char *untried = file_read(pg, UNTRIED);

    if (untried != NULL && file_write(pg, AUTO_CONF, untried)) {
        end_search(pg);
    }
    free(untried);
}

void
pg_refused_end(struct postgres *pg)
{
    struct pg_refused *r = pg->refused;

    if (r->is_changed && pg->look.n == 0) {
        pg_refused_put_back(pg);
        r->n_tries -= pg->op.is_canceled; /* that try has shown nothing */
    }
    r->is_changed = false;
}

/* --- a server that is up --- */

static void
keep_what_worked(struct postgres *pg)
{
    struct pg_refused *r = pg->refused;
    char *worked = file_read(pg, WORKED);

    if (r->started != NULL && (worked == NULL || strcmp(worked, r->started) != 0)) {
        char path[PG_PATH_MAX + 48];
        struct pg_text text = {0};

        (void)snprintf(path, sizeof path, "%s/" WORKED, pg->config.pgdata);
        pg_text_add_bytes(&text, r->started, strlen(r->started));
        pg_file_write_later(pg, path, &text);
    }
    free(worked);
    end_search(pg);
    free(r->suspect);
    r->suspect = NULL;
    r->is_changed = false;
}

static void
report(struct postgres *pg)
{
    char *text = file_read(pg, AUTO_CONF);
    char names[PG_PENDING_MAX] = "";

    for (const char *at = strstr(text == NULL ? "" : text, MARK); at != NULL;
         at = strstr(at, MARK)) {
        const size_t len = strlen(names);

        at += strlen(MARK);
        (void)snprintf(names + len,
                       sizeof names - len,
                       "%s%.*s",
                       len == 0 ? "" : ", ",
                       (int)name_length(at),
                       at);
    }
    free(text);
    pg_report_refused(pg, names);
}

void
pg_refused_on_look(struct postgres *pg)
{
    if (pg->look.n == 1) {
        keep_what_worked(pg);
    }
    if (pg->look.n == 1 || (pg->facts.refused[0] != '\0' && pg->look.n % LOOKS_BETWEEN == 0)) {
        report(pg);
    }
}

/* --- life --- */

void
pg_refused_start(struct postgres *pg)
{
    free(pg->refused->started);
    pg->refused->started = file_read(pg, AUTO_CONF);
}

void
pg_refused_free(struct postgres *pg)
{
    free(pg->refused->started);
    free(pg->refused->suspect);
}

void
pg_refused_init(struct postgres *pg)
{
    pg->refused = pg_parts_new_state(pg, sizeof *pg->refused);
}
