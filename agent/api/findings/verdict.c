#include "agent/api/findings/verdict.h"

#include <stdarg.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/backup/backup_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/findings.h"
#include "agent/api/findings/receivers.h"
#include "agent/api/status/api_public.h"
#include "base/command_name.h"
#include "store/state/sync.h"

/* What of the list decides. */
struct weights {
    const json_t *stop; /* the first finding that stops writes; or NULL */
    const json_t *doubt;
    bool is_unready;
    enum finding_severity worst; /* of those that are not muted */
};

static void HA_PRINTF(3, 4) say(json_t *o, const char *key, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    (void)json_object_set_new(o, key, json_vsprintf(named_format(fmt), args));
    va_end(args);
}

static struct weights
weigh(const json_t *findings)
{
    struct weights w = {0};

    for (size_t i = json_array_size(findings); i > 0; i--) {
        const json_t *finding = json_array_get(findings, i - 1);
        const struct finding_kind *kind = findings_kind(get_text(finding, "code"));
        const enum finding_severity severity = finding_severity_of(finding);

        w.stop = kind != NULL && kind->stops_writes != NULL ? finding : w.stop;
        w.doubt = kind != NULL && kind->doubts_writes ? finding : w.doubt;
        w.is_unready |= kind != NULL && kind->is_unready;
        if (severity > w.worst && json_object_get(finding, "muted_until") == NULL) {
            w.worst = severity;
        }
    }
    return w;
}

static void
put_head(json_t *o, const char *writes, const char *level, const char *title)
{
    put_text(o, "writes", writes);
    put_text(o, "level", level);
    put_text(o, "title", title);
}

static const char *
name_of(const struct picture *p, uint64_t id)
{
    const char *address = picture_address(p, id);
    const struct picture_member *m = address == NULL ? NULL : picture_member_at(p, address);

    return m == NULL ? "?" : m->name;
}

static void
put_stop(json_t *o, const struct picture *p, const json_t *finding)
{
    const struct state *s = &p->core->state;
    const struct finding_kind *kind = findings_kind(get_text(finding, "code"));

    put_text(o, "finding", get_text(finding, "id"));
    put_head(o, "fail", "bad", kind->stops_writes);
    if (s->cluster_id == 0) {
        put_head(o, "fail", "warn", "No cluster yet");
        say(o, "text", "The members have not created the cluster yet.");
    } else if (s->handover != 0 && json_is_true(json_object_get(finding, "is_planned"))) {
        put_head(o, "fail", "busy", "Switching over");
        say(o,
            "text",
            "The primary is moving from %s to %s. Writes stop for a moment.",
            name_of(p, s->holder),
            name_of(p, s->handover));
    } else if (kind->problem == PROBLEM_NO_MAJORITY) {
        say(o, "text", "%s cannot find a server that accepts writes.", p->core->config.name);
    } else if (kind->problem == PROBLEM_NO_PRIMARY || p->leader == NULL) {
        say(o, "text", "No server accepts writes.");
    } else {
        say(o, "text", "%s is the primary, but applications cannot write.", p->leader->name);
    }
}

/* ", reachable through 2 of 2 gateways", or "" where none is expected. */
static void
say_gateways(const struct picture *p, char *out, size_t size)
{
    const struct api_board *board = p->view->board;
    const size_t n = board == NULL ? 0 : board->gateways.n;
    size_t n_working = 0;

    out[0] = 0;
    for (size_t i = 0; i < n; i++) {
        n_working +=
            gateway_roll_way(&board->gateways.at[i], findings_gateway_primary(p), p->now) ==
            GATEWAY_WAY_WORKS;
    }
    if (n > 0) {
        (void)snprintf(
            out, size, ", reachable through %zu of %zu gateway%s", n_working, n, n == 1 ? "" : "s");
    }
}

static void
put_serving(json_t *o, const struct picture *p, const struct weights *w)
{
    const char *level = w->worst > SEVERITY_NOTE || w->is_unready ? "warn" : "good";
    const char *name = p->leader->name;
    size_t n = 0;
    char gateways[96];

    for (size_t i = 0; i < p->n; i++) {
        n += p->members[i].is_fresh && p->members[i].status.pg.is_streaming;
    }
    say_gateways(p, gateways, sizeof gateways);
    say(o, "line", "Writes work: %s is the primary%s", name, gateways);
    if (w->doubt != NULL) {
        put_head(o, "unknown", "warn", "Writes are not confirmed");
        put_text(o, "finding", get_text(w->doubt, "id"));
        say(o, "text", "%s is the primary.", name);
        say(o, "line", "Writes are not confirmed: %s", get_text(w->doubt, "text"));
    } else if (w->is_unready) {
        put_head(o, "work", level, "Not ready");
        say(o, "text", "%s is the primary, but a failover would not work now.", name);
    } else if (w->worst > SEVERITY_NOTE) {
        put_head(o, "work", level, "Needs attention");
        say(o, "text", "%s is the primary.", name);
    } else {
        put_head(o, "work", level, "Healthy");
        say(o,
            "text",
            "%s accepts writes, and %zu %s.",
            name,
            n,
            n == 1 ? "standby is replicating from it" : "standbys are replicating from it");
    }
}

/* ---- what is promised: a line each ---- */

static void
say_commits(json_t *o, const struct picture *p)
{
    const struct state *s = &p->core->state;
    const uint8_t phase = p->leader == NULL ? SYNC_PHASE_UNCLEAR : p->leader->status.sync;
    const bool is_held =
        s->sync_count > 0 && phase >= SYNC_PHASE_HELD && phase <= SYNC_PHASE_WAITING;

    if (p->leader != NULL) {
        say(o,
            "commits",
            "%s (HA_SYNC=%s%s)",
            is_held ? "safe if the primary fails, because a standby also stores them"
                    : "the most recent commits can be lost if the primary's machine fails",
            sync_mode_text(s->declaration.sync),
            sync_is_suspended(s) ? " is suspended" : "");
    }
}

static void
say_backup(json_t *o, const struct picture *p)
{
    struct backup_record record;

    backup_record_read(p->view->document, &record);
    const int64_t drilled_s = record.results[TOPIC_DRILL].good_s;
    const int64_t hours = ((int64_t)(p->wall_ms / 1000) - drilled_s) / 3600;

    if (record.repository == 0) {
        say(o,
            "backup",
            "none, because backups are not configured. To enable them, set HA_BACKUP.");
    } else if (drilled_s == 0 && backup_topic_of(record.job.kind) == TOPIC_DRILL) {
        say(o, "backup", "none has succeeded yet, but a test restore is running");
    } else if (drilled_s == 0) {
        say(o, "backup", "none has succeeded yet. To test the backups, run `hactl backups drill`.");
    } else if (hours < 1) {
        say(o, "backup", "the last successful test restore was less than an hour ago");
    } else {
        say(o,
            "backup",
            "the last successful test restore was %lld %s ago",
            (long long)(hours < 48 ? hours : hours / 24),
            hours == 1   ? "hour"
            : hours < 48 ? "hours"
                         : "days");
    }
}

static void
say_told(json_t *o, const struct picture *p)
{
    json_t *receivers = api_receivers_json(p);

    say(o,
        "told",
        "%s",
        json_array_size(receivers) == 0
            ? "not configured, so Hawser cannot alert you. See docs/guide/notifications.md"
            : "");
    for (size_t i = 0; i < json_array_size(receivers); i++) {
        const char *name = get_text(json_array_get(receivers, i), "name");

        say(o, "told", "%s%s%s", get_text(o, "told"), i == 0 ? "" : ", ", name);
    }
    json_decref(receivers);
}

json_t *
verdict_json(const struct picture *p, const json_t *findings)
{
    const struct weights w = weigh(findings);
    json_t *o = json_object();

    if (w.stop != NULL) {
        put_stop(o, p, w.stop);
    } else if (p->leader != NULL) {
        put_serving(o, p, &w);
    } else {
        const char *name = p->standby_leader != NULL ? p->standby_leader->name : "?";

        put_head(o, "elsewhere", w.worst > SEVERITY_NOTE ? "warn" : "good", "Standby cluster");
        say(o,
            "text",
            "%s replicates from the cluster at the other site. No server at this site accepts "
            "writes.",
            name);
        say(o,
            "line",
            "No writes here: this is a standby cluster, and %s replicates from the other site",
            name);
    }
    say_commits(o, p);
    say_backup(o, p);
    say_told(o, p);
    return o;
}

void
verdict_put_status(json_t *status, const struct picture *p)
{
    const struct api_board *board = p->view->board;
    json_t *findings = findings_json(p);
    bool hides = p->view->has_hidden_names;

    if (p->view->is_public) {
        api_public_findings(findings);
    }
    for (size_t i = 0; i < json_array_size(findings); i++) {
        hides |= json_object_get(json_array_get(findings, i), "is_hidden") != NULL;
    }
    if (hides) {
        put_bool(status, "has_hidden_details", true);
    }
    (void)json_object_set_new(status, "verdict", verdict_json(p, findings));
    (void)json_object_set_new(status, "findings", findings);
    (void)json_object_set_new(status, "receivers", api_receivers_json(p));
    (void)json_object_set_new(
        status,
        "expected_gateways",
        board == NULL
            ? json_array()
            : gateway_roll_status_json(&board->gateways, findings_gateway_primary(p), p->now));
}

void
verdict_put_metrics(struct metrics_page *page, const struct picture *p)
{
    json_t *findings = findings_json(p);
    const struct weights w = weigh(findings);

    findings_put_metrics(page, p, findings);
    metrics_gauge(page,
                  "hawser_writes_work",
                  "1 while applications are known to reach a primary that accepts writes.",
                  p->leader != NULL && w.stop == NULL && w.doubt == NULL);
    json_decref(findings);
}
