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
#include "base/command_name.h"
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
    (void)json_object_set(finding, "shown_command", json_object_get(advice, "shown_command"));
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

    if (m != NULL && m->status.pg.rejects_clients &&
        finding_with_id(f->list, "rules_awaited/") == NULL) {
        finding_advise(
            finding_add(
                f, m->address, "%s is the primary, but it rejects all client connections", m->name),
            named_text("Hawser has not been able to apply the access rules (pg_hba) on this server "
                       "yet. Run `hactl status`: the line that begins with `Access` shows the "
                       "invalid rule. Correct that rule in your HA_HBA_FILE or with `hactl hba`."),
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
    char to_do[512 + COMMAND_NAME_MAX];
    char item[24];

    if (before == NULL) {
        return;
    }
    json_t *finding = finding_add(
        f,
        row->holder_address,
        "Failover: %s has replaced %s as the primary%s",
        name_at(p, row->holder_address),
        name_at(p, before->holder_address),
        reign_left_bytes(row) > 0 ? ", but did not receive the old primary's last changes" : "");

    if (row->consent == CONSENT_NONE && s->sync_count > 0 && reign_left_bytes(row) == 0) {
        put_text(finding,
                 "risk",
                 "At risk: nothing. No commit was lost, unless synchronous_commit was set so that "
                 "it did not wait for a standby");
        put_bool(finding, "is_lossless", true);
    }
    finding_blame(finding, before->holder_address);
    (void)snprintf(
        to_do,
        sizeof to_do,
        "%s To find out why the old primary failed, run `uptime` on its machine to check for a "
        "reboot, and `dmesg` to check for memory or disk errors. To see the sequence of events, "
        "run:",
        reign_left_bytes(row) > 0
            ? named_text(
                  "Any commit in those changes is missing from the database. When the old primary "
                  "is back, `hactl diverged` lists the commits that Hawser has saved.")
            : named_text("No urgent action is needed if `hactl status` shows the old primary as a "
                         "standby again."));
    finding_advise(finding, to_do, "hactl events");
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
        json_t *finding =
            finding_add(f,
                        m->address,
                        "%s is unreachable%s%s%s%s",
                        m->name,
                        is_replaced ? ", so the primary has moved to " : "",
                        is_replaced ? head->name : "",
                        words[0] != 0 ? "; its Hawser agent exited with this error: " : "",
                        words);

        finding_advise(
            finding,
            named_text("Check that the machine is running and connected to the network. It rejoins "
                       "the cluster automatically when it is back. If the machine is running, read "
                       "the log of its Hawser agent: run `deploy/hawser logs` on a Swarm, `docker "
                       "compose logs` with Compose, or `journalctl -u hawser-agent` on Debian."),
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
            named_text("Keep the primary's machine running, because writes would stop without it. "
                       "Start any member that is unreachable, and fix the other problems that "
                       "`hactl status` shows. To see what each member is waiting for, run:"),
            "hactl explain");
        finding_blame(finding, find_missing_voter(f->picture, false));
    }
}

void
find_failed_trials(const struct finder *f)
{
    const struct core *core = f->picture->core;
    const struct picture_member *to = picture_member_at(f->picture, core->pg.trial.failed_at);

    if (to != NULL && to->is_fresh && core->pg.run == PG_RUN_UP) {
        json_t *finding =
            finding_add(f,
                        core->config.address,
                        "%s cannot open a replication connection to the standby %s: %s",
                        core->config.name,
                        to->name,
                        core->pg.trial.failure);

        finding_advise(finding,
                       "If the connection fails or times out, open PostgreSQL's port between these "
                       "two machines. If PostgreSQL refuses the connection, fix the cause in its "
                       "message. Hawser tests the connection again automatically.",
                       NULL);
        finding_blame(finding, to->address);
    }
}

void
find_too_few_members(const struct finder *f)
{
    if (head_of(f->picture) != NULL && !can_ever_fail_over(f->picture->core)) {
        finding_advise(
            finding_add(f, NULL, "NOT READY for a failover: %s", f->readiness->text),
            named_text("Add machines until `hactl members` lists three members. On a Swarm, add "
                       "each new address to REPLICAS_IP in hawser.env, and deploy again."),
            NULL);
    }
}

void
find_pause(const struct finder *f)
{
    if (f->picture->core->state.is_paused) {
        finding_advise(finding_add(f,
                                   NULL,
                                   "Paused: Hawser performs no failover or switchover, even if the "
                                   "primary fails. To end the pause, run: hactl resume"),
                       NULL,
                       "hactl resume");
    }
}

void
find_no_election(const struct finder *f)
{
    if (head_of(f->picture) != NULL && f->picture->core->raft.leader == 0) {
        json_t *finding =
            finding_add(f,
                        NULL,
                        "The Hawser agents have not elected a leader among themselves, probably "
                        "because too few of them can reach each other, so they cannot promote a "
                        "standby if the primary fails");

        finding_advise(
            finding,
            named_text(
                "Run `hactl members`, and start any member that is unreachable. If all members are "
                "running, open TCP port 7420 (HA_PEER_PORT) between their machines."),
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
                                      "%s is not replicating from the primary: %s (rule %u)%s%s",
                                      m->name,
                                      st->why,
                                      st->rule,
                                      failure[0] != 0 ? "; the last attempt failed: " : "",
                                      failure);

        finding_advise(
            finding,
            failure[0] != 0
                ? named_text("Fix the cause of that error. To see the complete error, run `hactl "
                             "log --postgres`. Hawser tries to copy the data again automatically.")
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
            finding_advise(
                finding_add(f,
                            m->address,
                            "The standby %s is lagging: it has %llu MB of changes (WAL) "
                            "left to apply, which is more than the limit HA_MAX_LAG",
                            m->name,
                            (unsigned long long)(m->replay_lag >> 20)),
                named_text("Watch the lag with `hactl status --watch`. If it shrinks, no action is "
                           "needed. Otherwise, pause large imports, stop other heavy work on that "
                           "machine (check with `top`), or give it a faster disk."),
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
                                   "Synchronous replication (HA_SYNC=%s) is suspended after %s, so "
                                   "new commits may exist only on %s",
                                   sync_mode_text(s->declaration.sync),
                                   sync_suspended_by(s),
                                   m->name),
                       "Synchronous replication resumes automatically when a standby has caught "
                       "up. If no standby is copying the data, start another member or add one. To "
                       "check the progress, run:",
                       "hactl status");
    } else if (rule != RULE_NONE) {
        json_t *finding = finding_add(f, m->address, "%s: %s", m->name, rule_text(rule));

        finding_advise(finding, rule_to_do(rule), NULL);
        finding_blame(finding,
                      phase == SYNC_PHASE_ALONE ? find_missing_voter(f->picture, true) : NULL);
    } else if (phase == SYNC_PHASE_LESS) {
        json_t *finding = finding_add(f,
                                      m->address,
                                      "Commits are confirmed by fewer standbys than you configured "
                                      "with HA_SYNC_COUNT, so new data has fewer copies");

        finding_advise(finding,
                       named_text("Run `hactl status`. Start any standby that is unreachable, or "
                                  "follow the advice shown for it."),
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
        finding_advise(finding_add(f,
                                   NULL,
                                   "No backups are configured. Standbys do not protect you from "
                                   "mistakes such as a wrong DELETE or DROP TABLE"),
                       "If another tool takes your backups, ignore this note. Otherwise, set "
                       "HA_BACKUP in hawser.env (or compose.yml) to a directory that all machines "
                       "share, to sftp://USER@HOST/PATH or to s3://BUCKET/PATH. Then deploy again.",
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
        json_t *finding = finding_add(f,
                                      NULL,
                                      "The backups are not fully tested, because there is not "
                                      "enough disk space for a test restore%s%s: %s",
                                      drill->node[0] == '\0' ? "" : " on ",
                                      drill->node,
                                      drill->text);

        finding_set_label(finding);
        finding_advise(
            finding,
            named_text("Enlarge that disk, or set HA_BACKUP_DRILL_DIR to a directory with more "
                       "free space. Then repeat the test restore with `hactl backups drill`. To "
                       "run it on a member with more disk space instead, add `--node NODE`."),
            NULL);
    }
}

void
find_unrestorable_apps(const struct finder *f)
{
    struct backup_record record;

    backup_record_read(f->picture->view->document, &record);
    if (record.repository != 0 && record.unrestorable[0] != '\0') {
        json_t *finding = finding_add(f,
                                      NULL,
                                      "A test restore found that `hactl app restore` cannot "
                                      "restore these databases completely: %s",
                                      record.unrestorable);

        finding_set_label(finding);
        finding_advise(
            finding,
            named_text("To see the statements that failed, run `hactl log --postgres`, and search "
                       "for \"app restore\". Change or drop those objects in the live database. "
                       "Then run `hactl backup` and `hactl backups drill`."),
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
                                    "changes (WAL) were discarded before they reached the backup "
                                    "storage, so you cannot restore to any time after %s",
                                    until),
                       named_text("Repair the backup storage (HA_BACKUP): start it, mount it, or "
                                  "free space on it. Hawser then takes a new backup automatically. "
                                  "To check on that backup, run `hactl backups`."),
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
            finding_advise(
                finding_add(f,
                            m->address,
                            "Pending restart: PostgreSQL on %s must restart to apply changed "
                            "settings: %s. Run: hactl restart --pending",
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
        (void)snprintf(
            command, sizeof command, UNNAMED("hactl flush %s"), schedule_action_name(s.action));
        json_t *finding = finding_add(f,
                                      NULL,
                                      "Missed: the scheduled %s did not happen: %s. Schedule it "
                                      "again, or clear this warning with: %s",
                                      text,
                                      s.why,
                                      command);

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
            finding_add(f,
                        NULL,
                        "Notifications are not configured, so Hawser cannot alert you when a "
                        "problem occurs"),
            named_text("If Prometheus already alerts you, ignore this note. Otherwise, write a URL "
                       "such as https://ntfy.sh/SECRET-TOPIC into a file, and set HA_NOTIFY_FILE "
                       "to its path. On a Swarm, store the URL in a Docker secret instead, and set "
                       "NOTIFY_SECRET in hawser.env to the name of that secret. Then deploy again, "
                       "and run `hactl notify test`."),
            NULL);
    }
    json_decref(told);
}
