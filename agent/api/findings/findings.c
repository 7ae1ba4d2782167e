#include "agent/api/findings/findings.h"

#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/backup/backup_pages.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/causes.h"
#include "agent/api/findings/finders.h"
#include "base/text.h"

#define SEGMENT_BYTES (UINT64_C(16) << 20) /* PostgreSQL's default */

#define FINDING(code, severity, after, topic, entry, function, ...) function,

static void (*const FUNCTIONS[])(const struct finder *f) = {
#include "agent/api/findings/kinds.def"
};

static int64_t
get_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void
find_rows(struct finder *f, bool is_last)
{
    for (size_t i = 0; i < HA_COUNT_OF(FUNCTIONS); i++) {
        f->kind = &FINDING_KINDS[i];
        if (f->kind->is_found_last != is_last) {
            continue;
        }
        if (f->kind->scope != SCOPE_RAFT_LEADER || f->picture->core->raft.is_ready) {
            FUNCTIONS[i](f);
        }
        /* An outage is judged by the advice alone. */
        if (FUNCTIONS[i] != find_by_rule && f->kind->problem == PROBLEM_NONE) {
            find_by_rule(f);
        }
    }
}

json_t *
findings_seen_here(const struct picture *p)
{
    struct advice advice;
    struct readiness readiness;
    struct finder f = {
        .picture = p, .advice = &advice, .readiness = &readiness, .list = json_array()};

    core_advise(p, backup_is_restoring(p), &advice);
    core_readiness(p->core, &readiness);
    find_rows(&f, false);
    find_rows(&f, true);
    return f.list;
}

/* ---- the reports of the others ---- */

static bool
is_about_unwatched(const struct picture *p, const json_t *finding)
{
    const struct picture_member *m = picture_member_at(p, get_text(finding, "address"));

    return m != NULL && m->is_unwatched;
}

static bool
is_leaders_alone(const json_t *finding)
{
    const struct finding_kind *kind = findings_kind(get_text(finding, "code"));

    return kind != NULL && kind->scope == SCOPE_RAFT_LEADER;
}

static void
take_from_live(const struct picture *p, const struct picture_member *m, json_t *said, json_t *list)
{
    const bool is_raft_leader = m->id == p->core->raft.leader;
    const struct finding_kind *kind = findings_kind(get_text(said, "code"));
    json_t *ours = finding_with_id(list, get_text(said, "id"));
    const bool is_its_own = strcmp(get_text(said, "reporter"), m->address) == 0;

    if (ours == NULL) {
        if (is_raft_leader ? is_its_own || is_about_unwatched(p, said)
                           : is_its_own && !is_leaders_alone(said)) {
            (void)json_array_append_new(list, json_copy(said));
        }
        return;
    }
    if (get_int(ours, "since_ms") == 0 || get_int(said, "since_ms") < get_int(ours, "since_ms")) {
        put_int(ours, "since_ms", get_int(said, "since_ms"));
    }
    causes_recall(ours, said, (int64_t)p->wall_ms);
    /* Only Raft's leader knows every reason why nobody is appointed. */
    if (is_raft_leader && kind != NULL && kind->problem == PROBLEM_NO_PRIMARY &&
        !p->view->has_hidden_names) {
        (void)json_object_del(ours, "command");
        (void)json_object_del(ours, "shown_command");
        (void)json_object_update(ours, said);
    }
}

/* It was the holder when it was last heard, and another member is the primary. */
static bool
is_replaced(const struct picture *p, const struct picture_member *m)
{
    return m->status.holder == m->id && p->leader != NULL && p->leader != m;
}

/* A silent member's disk is no emptier for its silence. What had not lasted yet may have been a
 * part of its stop. */
static void
take_from_silent(const struct picture *p,
                 const struct picture_member *m,
                 const json_t *report,
                 json_t *said,
                 json_t *list)
{
    const int64_t heard_ms = get_int(report, "heard_ms");
    const struct finding_kind *kind = findings_kind(get_text(said, "code"));
    const bool has_lasted =
        json_object_get(said, "tell_after_s") != NULL &&
        heard_ms - get_int(said, "since_ms") >= get_int(said, "tell_after_s") * 1000;

    if (kind != NULL && kind->stops_writes == NULL && !kind->doubts_writes &&
        kind->measured_within_s == 0 && has_lasted &&
        !(kind->ends_with_role && is_replaced(p, m)) &&
        strcmp(get_text(said, "address"), m->address) == 0 &&
        finding_with_id(list, get_text(said, "id")) == NULL) {
        json_t *kept = json_copy(said);
        char when[PICTURE_TIME_MAX];

        picture_time((uint64_t)heard_ms, when);
        put_text(kept, "last_known", when);
        (void)json_array_append_new(list, kept);
    }
}

static void
take_reports(const struct picture *p, const struct api_board *board, json_t *list)
{
    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        const json_t *report = m->is_self ? NULL : json_object_get(board->reports, m->address);
        const json_t *all = json_object_get(report, "findings");

        for (size_t i = 0; i < json_array_size(all); i++) {
            if (m->is_fresh) {
                take_from_live(p, m, json_array_get(all, i), list);
            } else if (!m->is_unwatched) {
                take_from_silent(p, m, report, json_array_get(all, i), list);
            }
        }
    }
}

/* ---- a change of the primary ---- */

/* A primary that is leaving acts by the rules of that, and no longer by those of its troubles. */
static bool
is_primary_settled(const struct picture *p)
{
    return p->leader != NULL && !p->leader->status.is_closed && !p->leader->status.is_stopping &&
           p->core->state.handover == 0;
}

/* A promotion leaves a history file to archive. So the archive works if neither that file nor a
 * segment waits, or if a successor has archived a segment of its own timeline. */
static bool
has_primary_archived(const struct picture *p, const json_t *finding)
{
    const struct pg_facts *pg = &p->leader->status.pg;
    const bool is_successor = strcmp(get_text(finding, "address"), p->leader->address) != 0;

    return pg->unarchived.lsn != 0 && pg->unarchived.timeline > pg->timeline &&
           (pg->unarchived.lsn + SEGMENT_BYTES > pg->lsn ||
            (is_successor && pg->unarchived.lsn > p->core->state.fork_lsn));
}

bool
findings_is_unmeasured(const struct picture *p, const json_t *finding)
{
    const struct finding_kind *kind = findings_kind(get_text(finding, "code"));
    const struct mono since = findings_gateway_primary(p).since;

    if (kind == NULL || kind->measured_within_s == 0 || p->standby_leader != NULL) {
        return false;
    }
    return !is_primary_settled(p) ||
           (mono_sub(p->now, since) / 1000 < kind->measured_within_s &&
            !(kind->ends_with_archiving && has_primary_archived(p, finding)));
}

/* What the serving primary has found itself, and finds no more, is over. */
static void
carry_over(const struct picture *p, const json_t *known, json_t *list)
{
    for (size_t i = 0; i < json_array_size(known); i++) {
        json_t *old = json_array_get(known, i);
        const bool is_carried = json_object_get(old, "last_known") != NULL;
        const bool is_over = !is_carried && is_primary_settled(p) &&
                             strcmp(get_text(old, "address"), p->leader->address) == 0;
        char text[2 * HA_NAME_MAX];

        (void)snprintf(text, sizeof text, "%s/", get_text(old, "code"));
        if (is_over || !findings_is_unmeasured(p, old) || finding_with_id(list, text) != NULL) {
            continue;
        }
        const char *former_text = findings_kind(get_text(old, "code"))->former_text;
        json_t *kept = json_copy(old);

        if (former_text != NULL) {
            put_text(kept, "text", former_text);
        }
        put_text(kept, "id", text); /* a stored one may have the member in it */
        if (!is_carried) {
            picture_time(p->wall_ms, text);
            put_text(kept, "last_known", text);
        }
        (void)json_object_del(kept, "reporter");
        (void)json_array_append_new(list, kept);
    }
}

/* An agent that has restarted with the change knows the findings only from the others. */
static void
take_from_former_primary(const struct picture *p, const struct api_board *board, json_t *list)
{
    carry_over(p, board->before, list);
    EACH_MEMBER(m, p)
    {
        if (m->is_fresh && !m->is_self) {
            carry_over(
                p, json_object_get(json_object_get(board->reports, m->address), "findings"), list);
        }
    }
}

/* ---- the whole list ---- */

static void
complete(const struct picture *p, const struct api_board *board, json_t *finding)
{
    const int64_t now_ms = (int64_t)p->wall_ms;
    const json_t *before = finding_with_id(board->before, get_text(finding, "id"));
    const int64_t times_ms[] = {get_int(finding, "since_ms"), get_int(before, "since_ms")};
    const int64_t until_ms =
        get_int(json_object_get(board->mutes, get_text(finding, "code")), "until_ms");
    int64_t since_ms = now_ms;
    char when[PICTURE_TIME_MAX];

    for (size_t i = 0; i < HA_COUNT_OF(times_ms); i++) {
        since_ms = times_ms[i] > 0 && times_ms[i] < since_ms ? times_ms[i] : since_ms;
    }
    picture_time((uint64_t)since_ms, when);
    put_text(finding, "since", when);
    put_int(finding, "since_ms", since_ms);
    causes_recall(finding, finding, now_ms); /* a copy from a report */
    causes_recall(finding, before, now_ms);
    (void)json_object_del(finding, "facts");
    (void)json_object_del(finding, "muted_until");
    if (until_ms > now_ms) {
        picture_time((uint64_t)until_ms, when);
        put_text(finding, "muted_until", when);
    }
}

/* What stops writes, then by severity; else in the order of the table. A code of a later version
 * ranks as a warning. */
static size_t
rank_of(const json_t *finding)
{
    const struct finding_kind *kind = findings_kind(get_text(finding, "code"));
    const size_t group = kind == NULL ? 1 + SEVERITY_CRITICAL - SEVERITY_WARNING
                         : kind->stops_writes != NULL
                             ? 0
                             : 1 + SEVERITY_CRITICAL - finding_severity_of(finding);

    return group * (N_FINDING_KINDS + 1) +
           (kind == NULL ? N_FINDING_KINDS : (size_t)(kind - FINDING_KINDS));
}

static void
insert_in_order(json_t *sorted, json_t *finding)
{
    const size_t rank = rank_of(finding);
    size_t at = json_array_size(sorted);

    for (; at > 0; at--) {
        const json_t *before = json_array_get(sorted, at - 1);

        if (rank_of(before) < rank ||
            (rank_of(before) == rank &&
             strcmp(get_text(before, "id"), get_text(finding, "id")) <= 0)) {
            break;
        }
    }
    (void)json_array_insert(sorted, at, finding);
}

json_t *
findings_json(const struct picture *p)
{
    static const struct api_board NONE = {0};
    const struct api_board *board = p->view->board != NULL ? p->view->board : &NONE;
    json_t *list = findings_seen_here(p);
    json_t *sorted = json_array();

    take_reports(p, board, list);
    take_from_former_primary(p, board, list);
    for (size_t i = 0; i < json_array_size(list); i++) {
        complete(p, board, json_array_get(list, i));
        insert_in_order(sorted, json_array_get(list, i));
    }
    json_decref(list);
    causes_mark(sorted);
    return sorted;
}

/* Raft's leader passes on what readers report, because the other members do not hear readers. */
json_t *
findings_to_report(const struct picture *p, const json_t *findings)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        const char *reporter = get_text(finding, "reporter");
        const struct picture_member *m = picture_member_at(p, get_text(finding, "address"));
        const bool is_hearsay =
            json_object_get(finding, "last_known") != NULL ||
            (reporter[0] != 0 && strcmp(reporter, p->core->config.address) != 0);

        if (!is_hearsay || findings_is_unmeasured(p, finding) ||
            (p->core->raft.is_ready && m != NULL && m->kind == MEMBER_READER)) {
            (void)json_array_append(list, finding);
        }
    }
    return list;
}

/* ---- the metric ---- */

static void
put_label(char *labels, size_t size, const char *name, const char *value)
{
    const size_t len = strlen(labels);
    char plain[HA_NAME_MAX];

    (void)snprintf(plain, sizeof plain, "%s", value);
    text_make_printable(plain);
    for (char *at = plain; (at = strpbrk(at, "\"\\")) != NULL;) {
        *at = '?';
    }
    (void)snprintf(labels + len, size - len, ",%s=\"%s\"", name, plain);
}

static const char *
state_of(const struct picture *p, const json_t *finding)
{
    const int64_t age_s = ((int64_t)p->wall_ms - get_int(finding, "since_ms")) / 1000;

    if (json_object_get(finding, "muted_until") != NULL) {
        return "muted";
    }
    if (json_object_get(finding, "tell_after_s") != NULL &&
        age_s >= get_int(finding, "tell_after_s")) {
        return "due";
    }
    return json_object_get(finding, "is_planned") != NULL ? "planned" : "new";
}

void
findings_put_metrics(struct metrics_page *page, const struct picture *p, const json_t *findings)
{
    json_t *counts = json_object();
    const char *key;
    json_t *count;

    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const bool is_own = strcmp(get_text(finding, "address"), p->core->config.address) == 0;
        char labels[5 * (HA_NAME_MAX + 16)] = "";

        put_label(labels, sizeof labels, "code", get_text(finding, "code"));
        put_label(labels, sizeof labels, "severity", get_text(finding, "severity"));
        put_label(labels, sizeof labels, "subject", get_text(finding, "subject"));
        put_label(labels, sizeof labels, "own", is_own ? "1" : "0");
        put_label(labels, sizeof labels, "state", state_of(p, finding));
        put_int(counts, labels, get_int(counts, labels) + 1);
    }
    metrics_head(page,
                 "hawser_finding",
                 "gauge",
                 "Number of current findings (detected problems), by code and member.");
    json_object_foreach(counts, key, count)
    {
        metrics_sample(page, "hawser_finding", key, (uint64_t)json_integer_value(count));
    }
    json_decref(counts);
}
