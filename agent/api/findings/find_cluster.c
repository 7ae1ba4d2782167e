/*
 * The findings that every agent can make from the replicated state and the members' statuses.
 */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/backup/backup_pages.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "agent/api/findings/receivers.h"
#include "agent/api/schedule/schedule_pages.h"
#include "agent/api/status/api_advice.h"
#include "base/system/timestamp.h"
#include "store/state/reign_cause.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

#define SWITCHOVER_S 60
#define REBOOT_S 600
#define LONG_WORK_S 3600 /* an upgrade, or the first data from a restore */
#define FAILOVER_SHOWN_MS 600000

static const struct picture_member *
head_of(const struct picture *p)
{
    return p->leader != NULL ? p->leader : p->standby_leader;
}

/* A switchover that has lost one of its two members is an outage like any other. */
static bool
is_switching(const struct picture *p)
{
    const struct state *s = &p->core->state;
    size_t n_here = 0;

    EACH_MEMBER(m, p)
    {
        n_here += m->is_fresh && (m->id == s->holder || m->id == s->handover);
    }
    return s->handover != 0 && n_here == 2;
}

void
find_outage(const struct finder *f)
{
    static const char *const LEADS[PROBLEM_COUNT] = {
        [PROBLEM_NO_MAJORITY] = "No primary, writes wait",
        [PROBLEM_NO_PRIMARY] = "No primary, writes wait",
        [PROBLEM_PRIMARY_SICK] = "Writes fail",
        [PROBLEM_PRIMARY_UNREACHABLE] = "The primary is cut off",
        [PROBLEM_COMMITS_WAIT] = "Commits wait",
    };
    const struct picture *p = f->picture;
    const enum advice_problem problem = f->advice->problem;

    if (problem != f->kind->problem) {
        return;
    }
    json_t *advice = api_advice_json(p);
    json_t *finding = finding_add(f, NULL, "%s: %s", LEADS[problem], get_text(advice, "why"));

    finding_advise(finding, get_text(advice, "do"), get_text(advice, "command"));
    put_bool(finding, "has_advice", true);
    if (f->advice->risk[0] != 0) {
        put_text(finding, "risk", f->advice->risk);
    }
    if (problem == PROBLEM_NO_PRIMARY && is_switching(p)) {
        finding_set_planned(finding, SWITCHOVER_S);
    } else if (problem == PROBLEM_NO_PRIMARY &&
               (p->core->state.opened_reign == 0 || upgrade_is_live(&p->core->state))) {
        finding_set_planned(finding, LONG_WORK_S);
    }
    json_decref(advice);
}

void
find_rejected_clients(const struct finder *f)
{
    const struct picture_member *m = f->picture->leader;

    if (m != NULL && m->status.pg.rejects_clients) {
        finding_advise(
            finding_add(f, m->address, "%s: the primary rejects all clients", m->name),
            "It has yet to accept its access rules (pg_hba). Correct the rule that the line "
            "`Access` of `hactl status` names, in your HA_HBA_FILE or with `hactl hba`.",
            NULL);
    }
}

static const char *
name_at(const struct picture *p, const char *address)
{
    const struct picture_member *m = picture_member_at(p, address);

    return m != NULL ? m->name : address;
}

/* The reign that the newest one has replaced in a recent failover; or NULL. */
static const struct reign_row *
failed_reign(const struct picture *p)
{
    const struct state *s = &p->core->state;
    const struct reign_row *row = state_reign(s, s->opened_reign);
    const struct reign_row *before = NULL;

    for (const struct reign_row *r = s->history; row != NULL && r < row; r++) {
        before = r->timeline != 0 ? r : before;
    }
    return before == NULL || reign_cause_of(row) == REIGN_CAUSE_PLANNED ||
                   strcmp(before->holder_address, row->holder_address) == 0 ||
                   p->wall_ms > row->wall_ms + FAILOVER_SHOWN_MS
               ? NULL
               : before;
}

/* The only trace of a failover that went well, once the former primary is back. */
void
find_failover(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct state *s = &p->core->state;
    const struct reign_row *row = state_reign(s, s->opened_reign);
    const struct reign_row *before = failed_reign(p);
    char item[24];

    if (before == NULL) {
        return;
    }
    json_t *finding =
        finding_add(f,
                    row->holder_address,
                    "Failover: %s took over from %s%s",
                    name_at(p, row->holder_address),
                    name_at(p, before->holder_address),
                    reign_left_bytes(row) > 0 ? ", and some WAL was left behind" : "");

    if (row->consent == CONSENT_NONE && s->sync_count > 0 && reign_left_bytes(row) == 0) {
        put_text(finding, "risk", "At risk: no commit that waited for a standby");
        put_bool(finding, "is_lossless", true);
    }
    finding_blame(finding, before->holder_address);
    finding_advise(finding,
                   "Nothing is urgent if `hactl status` lists the former primary as a standby "
                   "again. On its machine, `uptime` shows a reboot, and `dmesg` a lack of memory "
                   "or a bad disk. To see what happened when:",
                   "hactl events");
    (void)snprintf(item, sizeof item, "%llu", (unsigned long long)row->reign);
    finding_set_item(finding, item);
}

void
find_lost_members(const struct finder *f)
{
    const struct picture_member *head = head_of(f->picture);
    const struct reign_row *failed = head == NULL ? NULL : failed_reign(f->picture);

    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh || m->is_unwatched || f->picture->core->state.cluster_id == 0) {
            continue;
        }
        const bool was_back = m->is_known && m->status.pg.is_streaming;
        const bool is_replaced =
            failed != NULL && !was_back && strcmp(failed->holder_address, m->address) == 0;
        const char *words = api_last_words(f->picture, m->address);
        json_t *finding = finding_add(f,
                                      m->address,
                                      "%s does not answer%s%s%s%s",
                                      m->name,
                                      is_replaced ? ", so the primary has moved to " : "",
                                      is_replaced ? head->name : "",
                                      words[0] != 0 ? "; its agent has ended: " : "",
                                      words);

        finding_advise(finding,
                       "Check that machine: switch it on, or repair its network; it then rejoins "
                       "by itself. If it is up, read its agent's log: `deploy/hawser logs` for a "
                       "stack, `docker compose logs`, or on Debian `journalctl -u hawser-agent`.",
                       NULL);
        if (m->is_known && (m->status.is_stopping || m->status.is_leaving)) {
            finding_set_planned(finding, REBOOT_S);
        }
    }
}

const char *
find_missing_voter(const struct picture *p, bool needs_database)
{
    const char *idle = NULL;

    EACH_MEMBER(m, p)
    {
        const bool is_standby = m->kind == MEMBER_DATABASE && m != head_of(p);

        if (!m->is_fresh && (is_standby || (m->kind == MEMBER_WITNESS && !needs_database))) {
            return m->address;
        }
        idle = is_standby && !m->status.pg.is_streaming ? m->address : idle;
    }
    return idle;
}

static bool
can_ever_fail_over(const struct core *core)
{
    return state_count_voters(&core->state) > core_majority(core);
}

void
find_not_ready(const struct finder *f)
{
    if (head_of(f->picture) != NULL && !f->readiness->is_ready &&
        can_ever_fail_over(f->picture->core)) {
        json_t *finding = finding_add(f, NULL, "NOT READY for a failover: %s", f->readiness->text);

        finding_advise(
            finding,
            "Keep the primary's machine running. Start any member that does not answer, and follow "
            "the other advice of `hactl status`. This says what each member waits for:",
            "hactl explain");
        finding_blame(finding, find_missing_voter(f->picture, false));
    }
}

void
find_too_few_members(const struct finder *f)
{
    if (head_of(f->picture) != NULL && !can_ever_fail_over(f->picture->core)) {
        finding_advise(finding_add(f, NULL, "NOT READY for a failover: %s", f->readiness->text),
                       "Add members until `hactl members` lists three. On a Swarm, put the address "
                       "into REPLICAS_IP in hawser.env, and deploy.",
                       NULL);
    }
}

void
find_pause(const struct finder *f)
{
    if (f->picture->core->state.is_paused) {
        finding_advise(
            finding_add(f, NULL, "Paused: no failover or switchover; hactl resume ends it"),
            NULL,
            "hactl resume");
    }
}

void
find_no_election(const struct finder *f)
{
    if (head_of(f->picture) != NULL && f->picture->core->raft.leader == 0) {
        json_t *finding = finding_add(f, NULL, "No agent can choose another primary now");

        finding_advise(finding,
                       "Start the members that do not answer in `hactl members`. If all run, open "
                       "TCP port 7420 (HA_PEER_PORT) between their machines.",
                       NULL);
        finding_blame(finding, find_missing_voter(f->picture, false));
    }
}

static bool
is_live_standby(const struct picture *p, const struct picture_member *m)
{
    return head_of(p) != NULL && m != head_of(p) && m->is_fresh && kind_has_database(m->kind);
}

void
find_idle_standbys(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct status *st = &m->status;

        if (!is_live_standby(f->picture, m) || (st->pg.run == PG_RUN_UP && st->pg.is_streaming) ||
            st->rule == RULE_DELAYING || find_has_rule_of(f, m)) {
            continue;
        }
        /* An empty member goes from one copy to the next, so its rule names no failure. */
        const char *failure = st->rule == RULE_COPYING ? api_last_failure(f->picture, m) : "";
        json_t *finding = finding_add(f,
                                      m->address,
                                      "%s does not stream: %s (rule %u)%s%s",
                                      m->name,
                                      st->why,
                                      st->rule,
                                      failure[0] != 0 ? "; the last try failed: " : "",
                                      failure);

        finding_advise(finding,
                       failure[0] != 0 ? "Repair what that error names; `hactl log --postgres` has "
                                         "all of it. The copy is tried again by itself."
                                       : rule_to_do(st->rule),
                       NULL);
        put_int(finding, "rule", st->rule);
        if (st->pg.clone_total_bytes != 0 && failure[0] == 0) {
            finding_set_planned(finding, LONG_WORK_S);
        }
    }
}

void
find_lagging_standbys(const struct finder *f)
{
    const uint64_t max_lag = f->picture->core->state.declaration.max_lag;

    EACH_MEMBER(m, f->picture)
    {
        if (is_live_standby(f->picture, m) && m->status.pg.is_streaming && m->has_lag &&
            m->status.delay_ms == 0 && max_lag > 0 && m->replay_lag > max_lag &&
            !find_has_rule_of(f, m)) {
            finding_advise(finding_add(f,
                                       m->address,
                                       "%s has %llu MB to replay, more than HA_MAX_LAG",
                                       m->name,
                                       (unsigned long long)(m->replay_lag >> 20)),
                           "Nothing if the lag shrinks in `hactl status --watch`. Otherwise pause "
                           "large imports, and stop other heavy work on that machine (`top`), or "
                           "give it a faster disk.",
                           NULL);
        }
    }
}

/* An agent of an earlier release says only how many warnings it has. */
void
find_unshared_outlooks(const struct finder *f)
{
    const struct api_board *board = f->picture->view->board;

    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && !m->is_self && m->status.pg.n_warnings > 0 &&
            (board == NULL || json_object_get(board->reports, m->address) == NULL)) {
            finding_advise(
                finding_add(f, m->address, "%s warns about its disks or its vacuum", m->name),
                "Type `hactl status`, which asks that member too, and follow the advice there. Its "
                "own page has the warning as well.",
                NULL);
        }
    }
}

void
find_unprotected_commits(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;
    const struct picture_member *m = f->picture->leader;
    const uint8_t phase = m == NULL ? SYNC_PHASE_NONE : m->status.sync;
    const uint16_t rule = phase == SYNC_PHASE_FOREIGN   ? RULE_SYNC_NAMES_CHANGED
                          : phase == SYNC_PHASE_UNASKED ? RULE_SYNC_COMMIT_OFF
                          : phase == SYNC_PHASE_ALONE   ? RULE_PRIMARY_ASYNCHRONOUS
                                                        : RULE_NONE;

    if (phase == SYNC_PHASE_ALONE && sync_is_suspended(s)) {
        finding_advise(finding_add(f,
                                   m->address,
                                   "HA_SYNC=%s is suspended since %s: new commits "
                                   "are only on %s",
                                   sync_mode_text(s->declaration.sync),
                                   sync_suspended_by(s),
                                   m->name),
                       "Wait: the mode returns by itself when a standby has caught up. If none is "
                       "being copied, start another member, or add one.",
                       "hactl status");
    } else if (rule != RULE_NONE) {
        json_t *finding = finding_add(f, m->address, "%s: %s", m->name, rule_text(rule));

        finding_advise(finding, rule_to_do(rule), NULL);
        finding_blame(finding,
                      phase == SYNC_PHASE_ALONE ? find_missing_voter(f->picture, true) : NULL);
    } else if (phase == SYNC_PHASE_LESS) {
        json_t *finding = finding_add(
            f, m->address, "Commits wait for fewer standbys than HA_SYNC_COUNT asks for");

        finding_advise(finding,
                       "Bring a standby back: start any machine that does not answer in `hactl "
                       "status`, or follow the advice there.",
                       NULL);
        finding_blame(finding, find_missing_voter(f->picture, true));
    }
}

void
find_no_backups(const struct finder *f)
{
    struct backup_record record;

    backup_record_read(f->picture->view->document, &record);
    if (record.repository == 0 && f->picture->core->state.cluster_id != 0) {
        finding_advise(finding_add(f, NULL, "No backups: standbys do not replace them"),
                       "Set HA_BACKUP in hawser.env (or compose.yml) to a directory that all "
                       "machines share, to sftp://USER@HOST/PATH or to s3://BUCKET/PATH, and "
                       "deploy; unless another tool makes the backups.",
                       NULL);
    }
}

/* The primary's agent is in charge of the backups. */
void
find_backup_problem(const struct finder *f)
{
    const struct picture *p = f->picture;
    struct backup_problem problems[BACKUP_PROBLEMS_MAX];
    const size_t n = p->leader == NULL ? 0 : backup_problems(p->view, problems);

    for (size_t i = 0; i < n; i++) {
        if (kinds_names(f->kind, problems[i].rule)) {
            (void)finding_warn(f, p->leader->address, problems[i].rule, "%s", problems[i].text);
        }
    }
}

void
find_unproven_backups(const struct finder *f)
{
    struct backup_record record;

    backup_record_read(f->picture->view->document, &record);
    const struct backup_result *drill = &record.results[TOPIC_DRILL];

    if (drill->is_skipped != 0) {
        json_t *finding =
            finding_add(f,
                        NULL,
                        "The backups are not proven, because a drill lacks room%s%s: %s",
                        drill->node[0] == '\0' ? "" : " on ",
                        drill->node,
                        drill->text);

        finding_set_label(finding);
        finding_advise(finding,
                       "A drill is a trial restore. Enlarge that disk, or set HA_BACKUP_DRILL_DIR "
                       "to a directory with room, and type `hactl backups drill`; or add --node "
                       "with a member that has room.",
                       NULL);
    }
}

void
find_dropped_wal(const struct finder *f)
{
    struct backup_record record;
    char until[TIMESTAMP_MAX];

    backup_record_read(f->picture->view->document, &record);
    if (record.drop_mb != 0 && f->picture->leader != NULL) {
        timestamp_format(record.until_s, until);
        finding_advise(finding_warn(f,
                                    f->picture->leader->address,
                                    RULE_NONE,
                                    "WAL was given up, so nothing after %s can be restored",
                                    until),
                       "Repair the backup storage that HA_BACKUP names: switch it on, mount it, or "
                       "make room on it. A backup then begins by itself; `hactl backups` shows it.",
                       NULL);
    }
}

void
find_pending_restarts(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const char *names = m->status.pg.settings.pending;

        if (m->is_fresh && names[0] != 0) {
            finding_advise(finding_add(f,
                                       m->address,
                                       "Pending restart: %s: %s (hactl restart --pending)",
                                       m->name,
                                       names),
                           NULL,
                           "hactl restart --pending");
        }
    }
}

void
find_missed_schedules(const struct finder *f)
{
    struct schedule s;

    for (size_t at = 0; schedule_next(f->picture->view->document, &at, &s);) {
        char text[SCHEDULE_TEXT_MAX];
        char command[40];

        if (s.phase != SCHEDULE_MISSED) {
            continue;
        }
        schedule_describe(f->picture, &s, text);
        (void)snprintf(command, sizeof command, "hactl flush %s", schedule_action_name(s.action));
        json_t *finding = finding_add(
            f, NULL, "Missed: %s: %s. Schedule it again, or type: %s", text, s.why, command);

        finding_advise(finding, NULL, command);
        finding_set_item(finding, text);
    }
}

void
find_nobody_told(const struct finder *f)
{
    json_t *told = api_receivers_json(f->picture);
    bool is_anybody_told = false;

    for (size_t i = 0; i < json_array_size(told); i++) {
        is_anybody_told |= !json_is_true(json_object_get(json_array_get(told, i), "is_heartbeat"));
    }
    if (!is_anybody_told && f->picture->core->state.cluster_id != 0) {
        finding_advise(
            finding_add(f, NULL, "Nobody is told of findings"),
            "Put a URL such as https://ntfy.sh/SECRET-TOPIC into a file that HA_NOTIFY_FILE names; "
            "on a Swarm, into a Docker secret that NOTIFY_SECRET in hawser.env names. Deploy, and "
            "type `hactl notify test`. Skip this if Prometheus tells you.",
            NULL);
    }
    json_decref(told);
}
