#include "agent/postgres/site/pg_site.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_slot_name.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/wal/pg_wal.h"

#define TICK_MS 200
#define SEEKING_MS 1000     /* between two rounds while nothing streams, */
#define STREAMING_MS 5000   /* while something does, */
#define WRITING_MS 10000    /* and on a primary */
#define ANSWER_MS 4000      /* a handshake over a long line, with some packets lost */
#define SLOT_AGAIN_MS 30000 /* each try is an error in the log there if the slot exists */
#define EXISTS_STATE "42710"

struct server {
    struct postgres *pg;
    struct pg_session *session; /* NULL = it is not being asked */
    struct site_facts facts;
    uint32_t timeline;
    uint64_t slot_at_ms;
};

struct pg_site {
    struct site_wish wish;
    uv_timer_t timer;
    bool is_asking;
    bool had_primary;       /* in the last round */
    bool was_fed;           /* by that primary, at the last look */
    uint64_t ended_ms;      /* the last round */
    struct site_facts best; /* of the round under way, or of the last one */
    char logged[SITE_PROBLEM_MAX];
    struct server servers[HA_MEMBERS_MAX];
};

static uint32_t
timeline_of(const struct site_facts *f)
{
    return f->history.n == 0 ? 0 : f->history.at[f->history.n - 1].timeline;
}

static uint32_t
own_timeline(const struct postgres *pg)
{
    return pg->facts.run == PG_RUN_UP ? pg->facts.timeline : pg->facts.control_timeline;
}

/* ---- a round ---- */

static void
hang_up(struct pg_site *s)
{
    for (struct server *v = s->servers; v < s->servers + HA_COUNT_OF(s->servers); v++) {
        pg_session_close(v->session);
        v->session = NULL;
    }
    s->is_asking = false;
}

static void
consider(struct pg_site *s, const struct site_facts *f)
{
    struct site_facts *best = &s->best;
    const bool is_better = f->is_primary != best->is_primary ? f->is_primary
                           : timeline_of(f) != timeline_of(best)
                               ? timeline_of(f) > timeline_of(best)
                               : f->lsn >= best->lsn;

    if (is_better) {
        memcpy(best->address, f->address, sizeof best->address);
        best->is_primary = f->is_primary;
        best->lsn = f->lsn;
        best->history = f->history;
    }
}

/* From an archive the own server learns of timelines that nobody else tells. Data that were a
 * primary's may have a timeline of their own making. */
static void
consider_own(struct postgres *pg)
{
    const struct pg_facts *own = &pg->facts;
    const bool is_up = own->run == PG_RUN_UP;
    struct site_facts f = {.lsn = is_up ? own->lsn : own->min_recovery_lsn};
    char name[PG_HISTORY_NAME_MAX];
    char path[PG_PATH_MAX + 32];
    char *text = NULL;

    if (own->data != PG_DATA_STANDBY || (!is_up && own->was_primary) ||
        pg->op.type == PG_OP_CLONE || pg->op.type == PG_OP_REWIND) {
        return;
    }
    pg_history_name(own_timeline(pg), name);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", pg->config.pgdata, name);
    if ((own_timeline(pg) == 1 || pg_file_read(path, &text, NULL) == HA_OK) &&
        pg_history_list(text == NULL ? "" : text, own->sysid, own_timeline(pg), &f.history)) {
        consider(pg->site, &f);
    }
    free(text);
}

static void
end_round(struct postgres *pg)
{
    struct pg_site *s = pg->site;

    hang_up(s);
    s->ended_ms = uv_now(pg->config.loop);
    consider_own(pg);
    s->had_primary = s->best.is_primary;
    if (s->best.is_primary) {
        s->best.problem[0] = '\0';
    }
    if (s->wish.is_following && s->best.problem[0] != '\0' && s->logged[0] == '\0') {
        pg_log(pg, LOG_LEVEL_WARN, "other_site", "%s", s->best.problem);
    }
    memcpy(s->logged, s->best.problem, sizeof s->logged);
    pg->config.callbacks.on_site(pg->config.callbacks.data, &s->best);
}

/* A server that is down does not hold up the news of a primary. */
static void
end_server(struct server *v)
{
    struct pg_site *s = v->pg->site;
    bool is_anybody_asked = false;

    pg_session_close(v->session);
    v->session = NULL;
    for (size_t i = 0; i < HA_COUNT_OF(s->servers); i++) {
        is_anybody_asked = is_anybody_asked || s->servers[i].session != NULL;
    }
    if (!is_anybody_asked || (s->best.is_primary && timeline_of(&s->best) >= own_timeline(v->pg))) {
        end_round(v->pg);
    }
}

/* The first to fail is told: a refusal comes sooner, and says more, than silence. */
static void
fail(struct server *v, const char *why)
{
    char *problem = v->pg->site->best.problem;

    if (problem[0] == '\0') {
        (void)snprintf(problem, SITE_PROBLEM_MAX, "%s: %.180s", v->facts.address, why);
    }
    end_server(v);
}

/* ---- the questions to one server ---- */

static void
ask(struct server *v, const char *command, pg_answer_fn done)
{
    if (pg_session_ask(v->session, command, ANSWER_MS, done, v) != HA_OK) {
        fail(v, "the query could not be sent to it");
    }
}

static void
take(struct server *v)
{
    consider(v->pg->site, &v->facts);
    end_server(v);
}

static void
on_slot(void *data, const struct pg_answer *answer)
{
    struct server *v = data;

    if (answer->rc == HA_OK || strcmp(answer->sqlstate, EXISTS_STATE) == 0) {
        v->slot_at_ms = uv_now(v->pg->config.loop) + SLOT_AGAIN_MS;
    } else {
        pg_log(v->pg, LOG_LEVEL_WARN, "other_site", "%s: %s", v->facts.address, answer->text);
    }
    take(v);
}

static void
take_history(struct server *v, const char *text)
{
    const struct postgres *pg = v->pg;
    const uint64_t sysid = v->facts.history.sysid;

    if (!pg_history_list(text, sysid, v->timeline, &v->facts.history)) {
        fail(v, "its timeline history cannot be read");
    } else if (v->facts.is_primary && pg->site->wish.is_following && !pg->facts.is_streaming &&
               (pg->facts.sysid == 0 || pg->facts.sysid == sysid) &&
               uv_now(pg->config.loop) >= v->slot_at_ms) {
        ask(v, "CREATE_REPLICATION_SLOT " PG_SITE_SLOT " PHYSICAL RESERVE_WAL", on_slot);
    } else {
        take(v);
    }
}

static void
on_history(void *data, const struct pg_answer *answer)
{
    if (answer->rc != HA_OK) {
        fail(data, answer->text);
    } else {
        take_history(data, pg_answer_get(answer, 0, 1));
    }
}

static void
on_identified(void *data, const struct pg_answer *answer)
{
    struct server *v = data;
    char command[48];

    if (answer->rc != HA_OK) {
        fail(v, answer->text);
        return;
    }
    v->facts.history.sysid = strtoull(pg_answer_get(answer, 0, 0), NULL, 10);
    v->timeline = (uint32_t)strtoul(pg_answer_get(answer, 0, 1), NULL, 10);
    (void)pg_lsn_parse(pg_answer_get(answer, 0, 2), &v->facts.lsn);
    (void)snprintf(command, sizeof command, "TIMELINE_HISTORY %u", v->timeline);
    if (v->timeline > 1) {
        ask(v, command, on_history);
    } else {
        take_history(v, "");
    }
}

/* Asked before the timeline: a server that is promoted in between counts as a standby once more,
 * and never as a primary of its old timeline. */
static void
on_role(void *data, const struct pg_answer *answer)
{
    struct server *v = data;

    if (answer->rc != HA_OK) {
        fail(v, answer->text);
    } else if ((unsigned)answer->version / 10000 != v->pg->facts.version) {
        fail(v, "it runs another major version of PostgreSQL");
    } else {
        v->facts.is_primary = strcmp(pg_answer_get(answer, 0, 0), "off") == 0;
        ask(v, "IDENTIFY_SYSTEM", on_identified);
    }
}

static void
begin_server(struct postgres *pg, size_t i, const char *passfile)
{
    struct server *v = &pg->site->servers[i];
    struct pg_session_config config = pg_passfile_session(pg, pg->config.other_site[i], ANSWER_MS);

    config.passfile = passfile;
    config.is_replication = true;
    v->pg = pg;
    v->facts = (struct site_facts){0};
    memcpy(v->facts.address, pg->config.other_site[i], sizeof v->facts.address);
    /* Only recovery makes the agent's sessions read-only (pg_pins.h). */
    v->session = pg_session_open(&config);
    (void)pg_session_ask(v->session, "SHOW transaction_read_only", ANSWER_MS, on_role, v);
    pg->site->is_asking = true;
}

/* With `only`, that server alone is asked. */
static void
begin_round(struct postgres *pg, const char *only)
{
    struct pg_site *s = pg->site;
    char passfile[PG_PATH_MAX + 16];
    struct err err = {0};

    s->best = (struct site_facts){0};
    (void)snprintf(passfile, sizeof passfile, "%s/site.passfile", pg->config.state_dir);
    if (pg_dirs_prepare(pg, &err) != HA_OK || pg_passfile_write(pg, passfile, &err) != HA_OK) {
        (void)snprintf(s->best.problem, sizeof s->best.problem, "%.200s", err.text);
    }
    for (size_t i = 0; err.code == HA_OK && i < pg->config.n_other_site; i++) {
        if (only == NULL || strcmp(only, pg->config.other_site[i]) == 0) {
            begin_server(pg, i, passfile);
        }
    }
    if (!s->is_asking) {
        end_round(pg);
    }
}

static bool
streams_from_primary(const struct postgres *pg)
{
    const struct site_facts *best = &pg->site->best;

    return best->is_primary && pg->facts.run == PG_RUN_UP && pg->facts.is_streaming &&
           strcmp(pg->facts.upstream, best->address) == 0;
}

/* A promotion is refused while the last round has seen a primary, and clients wait for it. */
void
pg_site_on_look(struct postgres *pg)
{
    struct pg_site *s = pg->site;

    if (s->is_asking || !s->wish.is_asked || pg->closing.is_begun) {
        return;
    }
    const bool was_fed = s->was_fed;

    s->was_fed = streams_from_primary(pg);
    if (was_fed && !s->was_fed) {
        begin_round(pg, NULL);
    }
}

static void
on_timer(uv_timer_t *timer)
{
    struct postgres *pg = timer->data;
    const struct pg_site *s = pg->site;
    const bool is_fed = streams_from_primary(pg);
    const uint64_t pause_ms = !s->wish.is_following ? WRITING_MS
                              : is_fed              ? STREAMING_MS
                                                    : SEEKING_MS;

    if (!s->is_asking && (s->ended_ms == 0 || uv_now(pg->config.loop) - s->ended_ms >= pause_ms)) {
        begin_round(pg, is_fed ? pg->facts.upstream : NULL);
    }
}

bool
pg_site_is_following(const struct postgres *pg)
{
    return pg->site->wish.is_following;
}

bool
pg_site_has_only_archive(const struct postgres *pg)
{
    return pg->site->wish.is_asked && pg->site->wish.is_following && !pg->site->had_primary;
}

/* ---- life ---- */

void
pg_site_set(struct postgres *pg, const struct site_wish *wish)
{
    struct pg_site *s = pg->site;

    hang_up(s);
    s->wish = *wish;
    pg_settings_site(pg, wish->is_following);
    s->ended_ms = 0;
    s->had_primary = false;
    s->was_fed = false;
    s->logged[0] = '\0';
    s->best = (struct site_facts){0};
    (void)uv_timer_stop(&s->timer);
    if (wish->is_asked && !pg->closing.is_begun) {
        (void)uv_timer_start(&s->timer, on_timer, 0, TICK_MS);
    }
}

void
pg_site_open(struct postgres *pg)
{
    pg->site = pg_parts_new_state(pg, sizeof *pg->site);
    (void)uv_timer_init(pg->config.loop, &pg->site->timer);
    pg->site->timer.data = pg;
}

void
pg_site_close(struct postgres *pg)
{
    hang_up(pg->site);
    pg_close_handle(pg, (uv_handle_t *)&pg->site->timer);
}
