#include "agent/api/api_picture.h"

#include <stdio.h>
#include <time.h>

#include "store/state/voters.h"

void
picture_time(uint64_t wall_ms, char out[PICTURE_TIME_MAX])
{
    const time_t s = (time_t)(wall_ms / 1000);
    char when[PICTURE_TIME_MAX / 2];
    struct tm tm;

    if (gmtime_r(&s, &tm) == NULL || strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &tm) == 0) {
        when[0] = 0;
    }
    (void)snprintf(out, PICTURE_TIME_MAX, "%s.%03u+00:00", when, (unsigned)(wall_ms % 1000));
}

const char *
picture_pg_state(const struct pg_facts *pg, uint8_t op)
{
    if (op == PG_OP_INITDB) {
        return "initializing new cluster";
    }
    if (op == PG_OP_CLONE || (pg->clone_total_bytes != 0 && pg->run != PG_RUN_UP)) {
        return "creating replica";
    }
    switch ((enum pg_run)pg->run) {
    case PG_RUN_STARTING:
        return "starting";
    case PG_RUN_UP:
        return "running";
    case PG_RUN_STOPPING:
        return "stopping";
    case PG_RUN_STOPPED:
        return pg->data == PG_DATA_EMPTY ? "uninitialized"
               : pg->exit_status != 0    ? "crashed"
                                         : "stopped";
    case PG_RUN_UNKNOWN:
    case PG_RUN_COUNT:
    default:
        return "unknown";
    }
}

static const char *
role_of(const struct picture_member *m, const struct state *s)
{
    if (m->kind == MEMBER_WITNESS) {
        return "witness";
    }
    if (m->kind == MEMBER_READER) {
        return "reader";
    }
    if (m->is_leader) {
        return "primary";
    }
    if (m->is_standby_leader) {
        return "standby leader";
    }
    return m->id != 0 && m->id == s->holder && !s->is_vacant ? "holder" : "replica";
}

static const char *
state_of(const struct picture_member *m, const struct state *s)
{
    const struct pg_facts *pg = &m->status.pg;

    if (m->is_unwatched) {
        return "not watched";
    }
    if (!m->is_known) {
        return "unknown";
    }
    if (!m->is_fresh) {
        return "unreachable";
    }
    if (m->kind == MEMBER_WITNESS) {
        return "voting";
    }
    if (pg->data == PG_DATA_DAMAGED && pg->run == PG_RUN_STOPPED) {
        return "damaged";
    }
    if (pg->run != PG_RUN_UP || !pg->is_in_recovery) {
        return picture_pg_state(pg, 0);
    }
    if (pg->is_streaming) {
        return "streaming";
    }
    if (m->status.rule == RULE_DELAYING) {
        return "delayed";
    }
    return s->reign != 0 && m->status.frozen_reign == s->reign ? "frozen" : "not streaming";
}

void
picture_make(struct picture *p, const struct api_view *view)
{
    picture_of_core(p, view->core, view->now, view->wall_ms);
    p->view = view;
    for (struct picture_member *m = p->members; m < p->members + p->n; m++) {
        m->role = role_of(m, &view->core->state);
        m->state = state_of(m, &view->core->state);
    }
}

const char *
picture_scope(const struct picture *p)
{
    return p->view->scope != NULL ? p->view->scope : "hawser";
}

const char *
picture_address(const struct picture *p, uint64_t id)
{
    const struct member *m = state_member(&p->view->core->state, id);

    return m == NULL ? NULL : m->address;
}
