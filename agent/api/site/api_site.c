#include "agent/api/site/api_site.h"

#include <stdio.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"

/* WAL that the other site's primary had at its last answer, and this server has not. */
static uint64_t
lag_of(const struct core *core)
{
    return core->site.primary_lsn > core->pg.lsn ? core->site.primary_lsn - core->pg.lsn : 0;
}

/* Only the holder asks there. */
static json_t *
other_json(const struct picture *p)
{
    const struct core *core = p->view->core;
    const struct site *site = &core->site;
    const bool is_archive_unset = !core->config.has_other_site && core->pg.run == PG_RUN_UP &&
                                  !p->view->server.has_restore_command;
    json_t *o = json_object();

    put_text_or_null(o, "primary", site->seen.is_primary ? site->seen.address : NULL);
    put_text_or_null(
        o, "problem", is_archive_unset ? "no restore_command is configured" : site->seen.problem);
    if (site->primary_at.ms != 0) {
        put_lsn(o, "lsn", site->primary_lsn);
        put_int(o, "age_ms", mono_sub(p->view->now, site->primary_at));
        put_u64(o, "lag", lag_of(core));
    }
    return o;
}

void
api_site_put(json_t *status, const struct picture *p)
{
    const struct core *core = p->view->core;
    const struct state *s = &core->state;
    json_t *o;

    if (s->site.changes == 0 && !core->config.has_other_site && !core->config.is_standby_of) {
        return;
    }
    o = json_object();
    put_text(o,
             "role",
             state_is_following(s)  ? "standby"
             : state_is_demoting(s) ? "demoting"
                                    : "primary");
    put_u64(o, "changes", s->site.changes);
    put_text_or_null(
        o, "standby_leader", p->standby_leader == NULL ? NULL : p->standby_leader->address);
    put_int(o, "timeline", s->timeline);
    if (state_is_following(s) && site_wrote_last(s)) {
        put_bool(o, "wrote_last", true);
    }
    if (s->site.last_lsn != 0 && site_wrote_last(s)) {
        put_lsn(o, "last_lsn", s->site.last_lsn);
        if (core->vacate.final_lsn == s->site.last_lsn) {
            put_text(o, "step_down", core->vacate.why);
            if (core->site.unarchived_lsn != 0) {
                put_lsn(o, "unarchived_lsn", core->site.unarchived_lsn);
            }
        }
    }
    if (core->site.wish.is_asked) {
        (void)json_object_set_new(o, "other", other_json(p));
    }
    (void)json_object_set_new(status, "site", o);
}

void
api_site_put_metrics(struct metrics_page *page, const struct picture *p)
{
    const struct core *core = p->view->core;

    metrics_gauge(
        page,
        "hawser_site_following",
        "1 if this is a standby cluster, which replicates another cluster and accepts no writes.",
        state_is_following(&core->state));
    metrics_gauge(page,
                  "hawser_site_lag_bytes",
                  "On the leader of a standby cluster: how much WAL it lacks, compared with the "
                  "last position that the other site reported.",
                  p->is_standby_leader ? lag_of(core) : 0);
}

bool
api_site_parse(const json_t *body, struct event *out, struct api_answer *refusal)
{
    const bool is_promotion = out->request.type == REQUEST_PROMOTE;
    const json_t *force = json_object_get(body, "force");
    const json_int_t timeline = json_integer_value(json_object_get(body, "timeline"));
    const json_int_t after = json_integer_value(json_object_get(body, "after"));

    if (json_object_size(body) == 1 && json_is_boolean(force)) {
        out->request.is_forced = json_is_true(force);
        return true;
    }
    if (is_promotion && json_object_size(body) == 2 && timeline > 0 && timeline <= INT32_MAX &&
        after > 0) {
        out->request.timeline = (uint32_t)timeline;
        out->request.number = (uint64_t)after;
        return true;
    }
    api_answer_error(refusal,
                     400,
                     "the request body must be {\"force\": true or false}%s",
                     is_promotion ? ", or {\"timeline\": number, \"after\": LSN as a number}" : "");
    return false;
}
