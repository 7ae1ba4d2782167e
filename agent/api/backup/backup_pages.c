#include "agent/api/backup/backup_pages.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/failover/api_conditions.h"
#include "agent/api/findings/board.h"
#include "base/system/timestamp.h"
#include "store/document/document_carried.h"

/* Of the last good backup; before the first one, of the wish for it. */
static int64_t
age_s(const struct backup_record *r, const struct api_view *view)
{
    const int64_t good_s = r->results[TOPIC_BACKUP].good_s;

    return (int64_t)(view->wall_ms / 1000) - (good_s != 0 ? good_s : r->since_s);
}

static bool
is_overdue(const struct backup_record *r, const struct api_view *view)
{
    return r->max_age_s != 0 && age_s(r, view) > r->max_age_s;
}

struct backup_problem
backup_problem_of(const struct backup_record *r, enum backup_topic topic)
{
    const struct backup_result *result = &r->results[topic];
    struct backup_problem p = {0};

    if (result->n_failures == 0) {
        return p;
    }
    if (topic == TOPIC_BACKUP) {
        p.rule = RULE_BACKUP_FAILS;
        (void)snprintf(
            p.text, sizeof p.text, TEXT_OF_RULE_BACKUP_FAILS, result->node, result->text);
    } else if (topic == TOPIC_VERIFY) {
        p.rule = RULE_BACKUPS_DAMAGED;
        (void)snprintf(p.text, sizeof p.text, TEXT_OF_RULE_BACKUPS_DAMAGED, result->text);
    } else {
        p.rule = RULE_DRILL_FAILS;
        (void)snprintf(p.text, sizeof p.text, TEXT_OF_RULE_DRILL_FAILS, result->node, result->text);
    }
    return p;
}

size_t
backup_problems(const struct api_view *view, struct backup_problem out[BACKUP_PROBLEMS_MAX])
{
    struct backup_record r;
    size_t n = 0;

    backup_record_read(view->document, &r);
    for (enum backup_topic topic = 0; topic < TOPIC_COUNT; topic++) {
        out[n] = backup_problem_of(&r, topic);
        n += out[n].rule != 0;
    }
    if (is_overdue(&r, view)) {
        char since[TIMESTAMP_MAX];

        timestamp_format((int64_t)(view->wall_ms / 1000) - age_s(&r, view), since);
        out[n].rule = RULE_BACKUP_OVERDUE;
        (void)snprintf(out[n++].text, sizeof out->text, TEXT_OF_RULE_BACKUP_OVERDUE, since);
    }
    if (r.is_restore_ignored != 0) {
        out[n].rule = RULE_RESTORE_IGNORED;
        (void)snprintf(out[n++].text, sizeof out->text, "%s", TEXT_OF_RULE_RESTORE_IGNORED);
    }
    return n;
}

static void
put_time(json_t *object, const char *key, int64_t at_s)
{
    char text[TIMESTAMP_MAX] = "";

    if (at_s != 0) {
        timestamp_format(at_s, text);
    }
    put_text_or_null(object, key, text);
}

json_t *
backup_progress_json(const struct api_copy *copy)
{
    json_t *o = json_object();

    if (copy->phase != NULL) {
        put_text(o, "phase", copy->phase);
    }
    if (copy->total_bytes != 0) {
        put_u64(o, "done_bytes", copy->done_bytes);
        put_u64(o, "total_bytes", copy->total_bytes);
        put_u64(o, "bytes_per_second", copy->rate);
    }
    return o;
}

/* The member that runs the job sends its progress to the others in its report. May return NULL. */
static json_t *
progress_of(const struct picture *p, const struct picture_member *runner)
{
    const struct api_board *board = p->view->board;

    if (runner == NULL || runner->is_self) {
        return backup_progress_json(&p->view->backup_copy);
    }
    const json_t *report =
        board != NULL && runner->is_fresh ? json_object_get(board->reports, runner->address) : NULL;

    return json_incref(json_object_get(report, "backup_progress"));
}

static json_t *
job_json(const struct picture *p, const struct backup_job *job)
{
    const struct picture_member *m =
        job->runner[0] == '\0' ? NULL : conditions_member(p, job->runner);
    json_t *o = json_object();

    put_int(o, "number", job->number);
    put_text_or_null(o, "kind", backup_kind_name(job->kind));
    put_text_or_null(o, "node", m != NULL ? m->name : job->runner);
    put_time(o, "since", job->begun_s);
    json_t *progress = progress_of(p, m);

    (void)json_object_update_missing(o, progress);
    json_decref(progress);
    return o;
}

static json_t *
result_json(const struct backup_result *result, bool is_public)
{
    json_t *o = json_object();

    put_int(o, "job", result->job);
    put_bool(o, "is_good", result->n_failures == 0 && result->is_skipped == 0);
    put_bool(o, "is_skipped", result->is_skipped != 0);
    put_time(o, "ended", result->ended_s);
    put_time(o, "last_good", result->good_s);
    put_text(o, "node", result->node);
    put_text(o, "text", is_public ? API_HIDDEN : result->text);
    return o;
}

bool
backup_is_restoring(const struct picture *p)
{
    const uint16_t rule = p->self == NULL ? 0 : p->self->status.rule;

    return p->view->restore_failure != NULL && (rule == RULE_INITDB || rule == RULE_INITDB_FAILS);
}

void
backup_put_status(json_t *object, const struct picture *p)
{
    struct backup_record r;

    backup_record_read(p->view->document, &r);
    if (r.origin[0] != '\0') {
        put_text(object, "restored", r.origin);
    }
    const enum carried_outcome outcome =
        p->view->document != NULL ? carried_outcome_of(p->view->document) : CARRIED_UNDECIDED;

    if (outcome != CARRIED_UNDECIDED ||
        (p->view->restore_failure != NULL && r.origin[0] == '\0' && r.is_restore_ignored == 0)) {
        (void)json_object_set_new(object,
                                  "restored_settings",
                                  json_pack("{s:s,s:s,s:b}",
                                            "code",
                                            carried_outcome_code(outcome),
                                            "text",
                                            carried_outcome_text(outcome),
                                            "awaits_owner",
                                            carried_awaits_owner(outcome)));
    }
    if (backup_is_restoring(p)) {
        json_t *restore = json_object();

        put_text(restore, "failure", p->view->restore_failure);
        put_text(restore, "phase", p->view->restore_phase);
        (void)json_object_set_new(object, "restore", restore);
    }
    if (r.repository == 0) {
        return;
    }
    json_t *o = json_object();

    (void)json_object_set_new(o, "job", job_json(p, &r.job));
    put_time(o, "restorable_from", r.from_s);
    put_time(o, "restorable_until", backup_range_end_s(&r));
    for (enum backup_topic topic = 0; topic < TOPIC_COUNT; topic++) {
        if (r.results[topic].job != 0) {
            (void)json_object_set_new(
                o, backup_topic_name(topic), result_json(&r.results[topic], p->view->is_public));
        }
    }
    (void)json_object_set_new(object, "backups", o);
}

static void
put_topics(struct metrics_page *page, const char *name, const uint64_t values[TOPIC_COUNT])
{
    for (enum backup_topic topic = 0; topic < TOPIC_COUNT; topic++) {
        char label[32];

        (void)snprintf(label, sizeof label, ",kind=\"%s\"", backup_topic_name(topic));
        metrics_sample(page, name, label, values[topic]);
    }
}

void
backup_put_metrics(struct metrics_page *page, const struct api_view *view)
{
    static const char FAILURES[] = "hawser_backup_failures";
    static const char GOOD[] = "hawser_backup_last_good_timestamp_seconds";
    uint64_t failures[TOPIC_COUNT];
    uint64_t good[TOPIC_COUNT];
    struct backup_record r;

    backup_record_read(view->document, &r);
    for (size_t i = 0; i < TOPIC_COUNT; i++) {
        failures[i] = (uint64_t)r.results[i].n_failures;
        good[i] = (uint64_t)r.results[i].good_s;
    }
    metrics_gauge(page,
                  "hawser_backup_enabled",
                  "1 if backups are configured with HA_BACKUP.",
                  r.repository != 0);
    metrics_gauge(page,
                  "hawser_backup_running",
                  "1 while a backup, a verification or a test restore is running.",
                  r.job.kind != BACKUP_NONE);
    metrics_gauge(page,
                  "hawser_backup_overdue",
                  "1 if the last good backup is older than HA_BACKUP_MAX_AGE.",
                  is_overdue(&r, view));
    metrics_head(page,
                 FAILURES,
                 "gauge",
                 "Failed attempts since the last successful one, by kind of backup job.");
    put_topics(page, FAILURES, failures);
    metrics_head(page,
                 GOOD,
                 "gauge",
                 "Start time of the last successful backup job of each kind; 0 if there was none.");
    put_topics(page, GOOD, good);
}

bool
backup_read_request(const struct http_request *request, struct backup_request *out)
{
    json_t *body = api_request_object(request);
    const char *action = json_string_value(json_object_get(body, "action"));
    const char *node = get_text(body, "node");

    *out = (struct backup_request){.drops_wal = action != NULL && strcmp(action, "drop-wal") == 0};
    (void)snprintf(out->node, sizeof out->node, "%s", node);
    bool is_known = out->drops_wal && json_is_true(json_object_get(body, "force")) &&
                    json_object_size(body) == 2;

    for (enum backup_kind kind = 0; action != NULL && kind < BACKUP_KIND_COUNT; kind++) {
        if (strcmp(action, kind == BACKUP_NONE ? "cancel" : backup_kind_name(kind)) == 0) {
            out->kind = kind;
            is_known = json_object_size(body) == (kind == BACKUP_DRILL && node[0] != '\0' ? 2 : 1);
        }
    }
    json_decref(body);
    return is_known;
}
