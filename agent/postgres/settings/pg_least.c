/*
 * Settings that may not be lower than what the data ask for.
 *
 * Of five settings a standby must have at least what its primary had, which its control file
 * says; else it does not start, or its replay pauses and a promotion ends it. Such a server gets
 * the greater value on its command line. What is configured is known to PostgreSQL alone, and
 * asking takes a program for each setting: it is asked when a start has failed, and before every
 * start of a standby from then on, until nothing is too low.
 */
#include "agent/postgres/settings/pg_least.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/sql/pg_text.h"

/* And as many slots. A base backup takes two of each, and all members may need one at once. One
 * figure for any number of members, because a change of it restarts the servers. */
#define SENDERS (16UL + 2UL * HA_MEMBERS_MAX)

#define LOOK_AGAIN_MS 5000

static const char *const NAMES[PG_LEAST_COUNT] = PG_LEAST_NAMES;
#define FIRST_OF_PRIMARY 3 /* a primary needs only what its prepared transactions take */

bool
pg_least_is_shared(const char *name)
{
    return pg_least_index(name) < PG_LEAST_COUNT || strcmp(name, "wal_level") == 0;
}

size_t
pg_least_index(const char *name)
{
    size_t i = 0;

    while (i < PG_LEAST_COUNT && strcmp(NAMES[i], name) != 0) {
        i++;
    }
    return i;
}

/* --- what the next server gets --- */

static void
describe(struct postgres *pg)
{
    const struct pg_least *l = pg->least;
    char pending[PG_PENDING_MAX] = "";

    if (l->is_minimal) {
        (void)snprintf(pending, sizeof pending, "wal_level replica, configured minimal");
    }
    for (size_t i = 0; i < PG_LEAST_COUNT && pending[0] == '\0'; i++) {
        if (l->raised[i] != 0 && (l->explained >> i & 1) == 0) {
            (void)snprintf(pending,
                           sizeof pending,
                           "%s %u, configured %lld",
                           NAMES[i],
                           l->raised[i],
                           (long long)l->own[i]);
        }
    }
    pg_report_pending(pg, pending);
}

void
pg_least_explain(struct postgres *pg, uint8_t explained)
{
    if (pg->least->explained != explained) {
        pg->least->explained = explained;
        describe(pg);
    }
}

/* True when the next server differs from the one before. */
static bool
raise_all(struct postgres *pg)
{
    struct pg_least *l = pg->least;
    bool is_changed = false;

    l->is_due = false;
    for (size_t i = 0; i < PG_LEAST_COUNT; i++) {
        const bool is_asked = pg->op.type == PG_OP_START_STANDBY || i >= FIRST_OF_PRIMARY;
        const bool is_low = is_asked && l->own[i] >= 0 && l->own[i] < l->control[i];
        const uint32_t raised = is_low ? l->control[i] : 0;

        if (is_low && raised != l->raised[i]) {
            pg_log(pg,
                   LOG_LEVEL_WARN,
                   "setting_raised",
                   "%s is raised to %u on this member until the next restart, because its data "
                   "needs that value; the configured value is %lld. No action is needed",
                   NAMES[i],
                   raised,
                   (long long)l->own[i]);
        }
        is_changed |= raised != l->raised[i];
        l->is_due |= is_low;
        l->raised[i] = raised;
    }
    return is_changed;
}

size_t
pg_least_args(const struct postgres *pg, char set[][PG_PATH_MAX + 64])
{
    size_t n = 0;

    for (size_t i = 0; i < PG_LEAST_COUNT; i++) {
        if (pg->least->raised[i] != 0) {
            (void)snprintf(set[n++], PG_PATH_MAX + 64, "%s=%u", NAMES[i], pg->least->raised[i]);
        }
    }
    if (pg->least->is_minimal) {
        (void)snprintf(set[n++], PG_PATH_MAX + 64, "wal_level=replica");
    }
    return n;
}

/* --- what is configured --- */

static void on_answer(struct postgres *pg, int status);

static void
decide(struct postgres *pg)
{
    struct pg_least *l = pg->least;
    const bool is_changed = raise_all(pg) || l->is_minimal != l->is_own_minimal;

    l->is_minimal = l->is_own_minimal;
    describe(pg);
    l->done(pg, l->has_retried && !is_changed);
}

static int
ask_next(struct postgres *pg, struct err *err)
{
    const size_t at = pg->least->at;
    char program[PG_PATH_MAX + 16];
    const char *const argv[] = {program,
                                "-D",
                                pg->config.pgdata,
                                pg->conf_files.config_option,
                                pg->conf_files.data_option,
                                "-C",
                                at < PG_LEAST_COUNT ? NAMES[at] : "wal_level",
                                NULL};

    (void)snprintf(program, sizeof program, "%s/postgres", pg->paths.bin_dir);
    return pg_tool_capture(pg, argv, on_answer, err);
}

/* The answer is a line of its own among what PostgreSQL may have to say of its files. */
static void
on_answer(struct postgres *pg, int status)
{
    struct pg_least *l = pg->least;
    struct err err = {0};

    for (const char *line = pg->tool.output; status == 0 && *line != '\0';) {
        const size_t len = strcspn(line, "\n");

        if (l->at < PG_LEAST_COUNT && len > 0 && strspn(line, "0123456789") == len) {
            l->own[l->at] = strtoll(line, NULL, 10);
        } else if (l->at == PG_LEAST_COUNT && strncmp(line, "minimal\n", len + 1) == 0) {
            l->is_own_minimal = true;
        }
        line += len + (line[len] == '\n' ? 1 : 0);
    }
    l->at++;
    if (status != 0 || l->at > PG_LEAST_COUNT || ask_next(pg, &err) != HA_OK) {
        decide(pg);
    }
}

int
pg_least_ask(struct postgres *pg, pg_least_fn done, struct err *err)
{
    struct pg_least *l = pg->least;

    l->done = done;
    l->at = 0;
    l->is_own_minimal = false;
    for (size_t i = 0; i < PG_LEAST_COUNT; i++) {
        l->own[i] = -1;
    }
    return ask_next(pg, err);
}

bool
pg_least_begin(struct postgres *pg)
{
    struct pg_least *l = pg->least;

    memset(l->raised, 0, sizeof l->raised);
    l->is_minimal = false;
    l->has_retried = false;
    l->explained = 0;
    describe(pg);
    return l->is_due && pg->op.type == PG_OP_START_STANDBY;
}

bool
pg_least_ask_again(struct postgres *pg, pg_least_fn done)
{
    const bool is_start = pg->op.type == PG_OP_START_PRIMARY || pg->op.type == PG_OP_START_STANDBY;
    struct err err = {0};

    if (!is_start || pg->least->has_retried) {
        return false;
    }
    pg->least->has_retried = true;
    return pg_least_ask(pg, done, &err) == HA_OK;
}

void
pg_least_take_control(struct postgres *pg, const uint32_t control[PG_LEAST_COUNT])
{
    memcpy(pg->least->control, control, sizeof pg->least->control);
}

/* --- a standby whose replay has paused --- */

static void
on_control_line(void *data, const char *line)
{
    struct postgres *pg = data;

    pg_control_take_setting(line, pg->least->control);
}

static void
on_control_gone(void *data, int status)
{
    struct postgres *pg = data;
    struct pg_least *l = pg->least;

    (void)status;
    pg->controldata = NULL;
    if (pg->closing.is_begun) {
        pg_close_step(pg);
        return;
    }
    for (size_t i = 0; i < PG_LEAST_COUNT && pg->facts.run == PG_RUN_UP; i++) {
        if (l->running[i] < l->control[i] && !pg->facts.is_held) {
            pg_log(pg,
                   LOG_LEVEL_WARN,
                   "replay_held",
                   "WAL replay has paused, because %s is %u on this standby but %u on the primary. "
                   "Hawser restarts this standby with the higher value automatically",
                   NAMES[i],
                   l->running[i],
                   l->control[i]);
            l->is_due = true;
            pg_report_held(pg);
        }
    }
}

/* Replay may be paused by a person as well: the control file tells. It is read beside whatever
 * operation runs. */
static void
look_at_control(struct postgres *pg)
{
    static const char *const C_LOCALE[] = {"LC_ALL=C", "LANG=C", NULL};
    char program[PG_PATH_MAX + 32];
    const char *const argv[] = {program, "-D", pg->config.pgdata, NULL};
    struct err err = {0};
    char **env = pg_child_env(C_LOCALE, false);
    const struct pg_child_spec spec = {
        .loop = pg->config.loop,
        .argv = argv,
        .env = env,
        .uid = pg->config.uid,
        .gid = pg->config.gid,
        .quit_signal = SIGTERM,
        .data = pg,
        .on_line = on_control_line,
        .on_gone = on_control_gone,
    };

    (void)snprintf(program, sizeof program, "%s/pg_controldata", pg->paths.bin_dir);
    if (pg_child_start(&spec, &pg->controldata, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_WARN, "replay_held", "%s", err.text);
    }
    free(env);
}

void
pg_least_on_look(struct postgres *pg, bool is_paused, const uint32_t running[PG_LEAST_COUNT])
{
    struct pg_least *l = pg->least;
    const uint64_t now = uv_now(pg->config.loop);

    memcpy(l->running, running, sizeof l->running);
    if (!is_paused) {
        l->looked_ms = 0;
    } else if (!pg->facts.is_held && pg->controldata == NULL &&
               (l->looked_ms == 0 || now - l->looked_ms > LOOK_AGAIN_MS)) {
        l->looked_ms = now;
        look_at_control(pg);
    }
}

void
pg_least_add_senders(const struct postgres *pg, struct pg_text *text)
{
    pg_text_add(text,
                "max_wal_senders = %lu\nmax_replication_slots = %lu\n",
                MAX(SENDERS, pg->adopted->max_wal_senders),
                MAX(SENDERS, pg->adopted->max_replication_slots));
}

void
pg_least_init(struct postgres *pg)
{
    pg->least = pg_parts_new_state(pg, sizeof *pg->least);
}
