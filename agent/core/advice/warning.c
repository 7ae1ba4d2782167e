#include "agent/core/advice/warning.h"

#include <stdarg.h>
#include <stdio.h>

#include "agent/core/io/rules.h"
#include "base/manual.h"

#define GENERAL_LINK MANUAL_LINK("another-message")

/* What the status makes of a member that acts by a rule. */
enum weight { QUIET, NOTICE, WARNING };

static const struct entry {
    uint16_t rule;
    uint8_t weight;
    const char *link;
} ENTRIES[] = {
    {RULE_LOG_TAKES_NOTHING, WARNING, MANUAL_LINK("there-is-no-primary")},
    {RULE_RECOVERY_HANGS, WARNING, MANUAL_LINK("there-is-no-primary")},
    {RULE_FOUNDER_MISSING, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_FOUNDER_UNREADABLE, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_DATA_ELSEWHERE, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_NEWER_DATA_ELSEWHERE, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_DATA_OUTSIDE_PGDATA, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_NOT_A_MEMBER, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_PRIMARY_LOST, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_AWAITS_SLOTS, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_DECLARED_UNFIT, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_NO_STANDBY_FIT, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_COMMITS_UNACCOUNTED, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_SOURCE_CLOSED, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_ONLY_OTHER_TIMELINE, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_GRANTS_MISSING, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_LAGS_TOO_MUCH, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_LAST_RECORD_MISSING, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_AWAITS_COPY, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_BEST_COPY_STUCK, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_LAG_UNKNOWN, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_COMMITTED_ALONE, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_CONFIRMED_WAL_LOST, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_PRIMARY_NOT_UPDATED, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_INITDB_FAILS, WARNING, MANUAL_LINK("there-is-no-primary")},
    {RULE_ONLY_READER_FIT, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_NEEDS_CONSENT, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_LOSS_HAS_GROWN, QUIET, MANUAL_LINK("there-is-no-primary")},
    {RULE_CLIENTS_WAIT, NOTICE, MANUAL_LINK("commits-wait")},
    {RULE_COMMITS_WAIT, NOTICE, MANUAL_LINK("commits-wait")},
    {RULE_SICK, QUIET, MANUAL_LINK("sick-stuck-or-writes-fail")},
    {RULE_SICK_STEPS_DOWN, NOTICE, MANUAL_LINK("sick-stuck-or-writes-fail")},
    {RULE_SICK_KILLED, NOTICE, MANUAL_LINK("sick-stuck-or-writes-fail")},
    {RULE_BALLAST_REMOVED, QUIET, MANUAL_LINK("sick-stuck-or-writes-fail")},
    {RULE_KILL_HANGS, QUIET, MANUAL_LINK("sick-stuck-or-writes-fail")},
    {RULE_LOGINS_LOCKED, WARNING, MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_SESSION_LIBRARY_MISSING,
     WARNING,
     MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_WRAPAROUND_STOP, WARNING, MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_CONNECTIONS_TAKEN, WARNING, MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_TABLESPACE_FULL, WARNING, MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_READ_ONLY_BY_DEFAULT, WARNING, MANUAL_LINK("the-primary-runs-but-clients-cannot-write")},
    {RULE_LEASE_LAPSED, NOTICE, MANUAL_LINK("writes-stop-for-moments-on-a-busy-machine")},
    {RULE_SUPERUSER_LOCKED_OUT, WARNING, MANUAL_LINK("the-status-warns-of-logins")},
    {RULE_DATABASE_CLOSED, WARNING, MANUAL_LINK("the-status-warns-of-logins")},
    {RULE_GATEWAY_LOGINS_FAIL, WARNING, MANUAL_LINK("the-status-warns-of-logins")},
    {RULE_READS_REFUSED, NOTICE, MANUAL_LINK("a-read-on-a-standby-fails-or-warns")},
    {RULE_READS_UNABLE, NOTICE, MANUAL_LINK("a-read-on-a-standby-fails-or-warns")},
    {RULE_PRIMARY_SWEPT, WARNING, MANUAL_LINK("postgresql-does-not-start")},
    {RULE_REPLAYING_AT_START, WARNING, MANUAL_LINK("postgresql-does-not-start")},
    {RULE_PRIMARY_DATA_UNREADABLE, QUIET, MANUAL_LINK("postgresql-does-not-start")},
    {RULE_PRIMARY_DOES_NOT_START, WARNING, MANUAL_LINK("postgresql-does-not-start")},
    {RULE_STANDBY_DOES_NOT_START, WARNING, MANUAL_LINK("postgresql-does-not-start")},
    {RULE_WAL_ENDS_SHORT, QUIET, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_STANDBY_DATA_UNREADABLE, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_REBUILD_OVERDUE, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_REPLAY_PAUSED, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_REPLAY_DELAYED, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_REPLAY_BLOCKED, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_STANDBY_LACKS_SNAPSHOT, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_STANDBY_DATA_GONE, NOTICE, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_STREAM_REFUSED, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_CASCADE_FALLS_BACK, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_DELAY_SUSPENDED, WARNING, MANUAL_LINK("a-standby-does-not-follow")},
    {RULE_CANNOT_COPY, QUIET, MANUAL_LINK("a-copy-that-cannot-be-made")},
    {RULE_COPY_FAILED, QUIET, MANUAL_LINK("a-copy-that-cannot-be-made")},
    {RULE_WAL_GIVEN_UP, WARNING, MANUAL_LINK("a-member-will-be-rebuilt")},
    {RULE_PRIMARY_SORTS_OTHERWISE, WARNING, MANUAL_LINK("collation-version-differs")},
    {RULE_STANDBY_SORTS_OTHERWISE, WARNING, MANUAL_LINK("collation-version-differs")},
    {RULE_PRIMARY_LACKS, WARNING, MANUAL_LINK("a-member-lacks-something")},
    {RULE_STANDBY_LACKS, WARNING, MANUAL_LINK("a-member-lacks-something")},
    {RULE_DATA_DAMAGED, QUIET, MANUAL_LINK("a-member-has-damaged-data")},
    {RULE_DAMAGED_STEPS_DOWN, NOTICE, MANUAL_LINK("a-member-has-damaged-data")},
    {RULE_SCRUB_FAILED, QUIET, MANUAL_LINK("a-scrub-was-given-up")},
    {RULE_AWAITS_REGISTRATION, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_FOUNDERS_MISSING, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_FOUNDERS_DISAGREE, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_AWAITS_DECLARATION, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_ONLY_JOINS, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_AWAITS_MOVE, QUIET, MANUAL_LINK("members-have-other-addresses")},
    {RULE_AWAITS_OWN_CLUSTER, QUIET, MANUAL_LINK("empty-nodes-wait-for-their-cluster")},
    {RULE_OTHER_CLUSTER, QUIET, MANUAL_LINK("two-clusters")},
    {RULE_FALSE_CLAIM, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_KEY_LOST, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_RECOVERY_UNPROVEN, QUIET, MANUAL_LINK("members-do-not-find-each-other")},
    {RULE_STATE_DISK_LOW, QUIET, MANUAL_LINK("state-disk-low")},
    {RULE_STATE_DISK_FAILS, WARNING, MANUAL_LINK("state-disk-low")},
    {RULE_PRIMARY_ASYNCHRONOUS, NOTICE, MANUAL_LINK("not-guaranteed")},
    {RULE_SYNC_NAMES_CHANGED, QUIET, MANUAL_LINK("not-guaranteed")},
    {RULE_SYNC_COMMIT_OFF, QUIET, MANUAL_LINK("not-guaranteed")},
    {RULE_PRIMARY_LOST_WAL, QUIET, MANUAL_LINK("the-primary-has-lost-wal")},
    {RULE_DIVERGED_KEPT, QUIET, MANUAL_LINK("commits-are-not-in-the-clusters-history")},
    {RULE_DIVERGED_UNSAVED, QUIET, MANUAL_LINK("commits-are-not-in-the-clusters-history")},
    {RULE_SLOTS_LOST, QUIET, MANUAL_LINK("a-replication-slot-is-lost")},
    {RULE_SLOTS_GIVEN_UP, QUIET, MANUAL_LINK("a-replication-slot-has-filled-the-disk")},
    {RULE_SLOTS_FILL_DISK, QUIET, MANUAL_LINK("a-replication-slot-has-filled-the-disk")},
    {RULE_BACKUP_FAILS, QUIET, MANUAL_LINK("a-backup-fails-or-is-overdue")},
    {RULE_BACKUP_OVERDUE, QUIET, MANUAL_LINK("a-backup-fails-or-is-overdue")},
    {RULE_BACKUPS_DAMAGED, QUIET, MANUAL_LINK("a-backup-fails-or-is-overdue")},
    {RULE_DRILL_FAILS, QUIET, MANUAL_LINK("a-backup-fails-or-is-overdue")},
    {RULE_RESTORE_IGNORED, QUIET, MANUAL_LINK("a-backup-fails-or-is-overdue")},
    {RULE_ARCHIVER_FAILS, WARNING, MANUAL_LINK("wal-archiving-fails-or-the-archive-has-a-hole")},
    {RULE_ARCHIVE_HOLE, WARNING, MANUAL_LINK("wal-archiving-fails-or-the-archive-has-a-hole")},
    {RULE_SITE_BOTH_WRITE, WARNING, MANUAL_LINK("two-primaries")},
    {RULE_SITE_NO_PRIMARY, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_NO_STREAM, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_LACKS_WRITES, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_WENT_BACK, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_UNRELATED, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_UNNAMED, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_NEEDS_BACKUP, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_SITE_UNDECIDED, WARNING, MANUAL_LINK("the-other-site-is-not-followed")},
    {RULE_READERS_NEED_LEVEL, QUIET, MANUAL_LINK("the-deployment-differs-from-the-cluster")},
    {RULE_PRIMARY_NEEDS_RESTART, WARNING, MANUAL_LINK("pending-restart")},
    {RULE_STANDBY_NEEDS_RESTART, WARNING, MANUAL_LINK("pending-restart")},
    {RULE_SETTING_REFUSED, WARNING, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SETTINGS_SET_ASIDE, QUIET, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SETTINGS_NOT_USED, QUIET, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SETTINGS_FILE_WRONG, QUIET, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SETTINGS_UNREAD, QUIET, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SETTINGS_UNSAFE, QUIET, MANUAL_LINK("a-setting-is-refused")},
    {RULE_SWITCHOVER_WAITS, QUIET, MANUAL_LINK("a-stop-restart-or-switchover-waits")},
    {RULE_SWITCHOVER_PUT_OFF, WARNING, MANUAL_LINK("a-stop-restart-or-switchover-waits")},
    {RULE_STOP_AWAITS_TURN, QUIET, MANUAL_LINK("a-stop-restart-or-switchover-waits")},
    {RULE_PAUSED, QUIET, MANUAL_LINK("paused")},
    {RULE_UPGRADE_CONVERTS, WARNING, MANUAL_LINK("an-upgrade-is-not-finished")},
    {RULE_UPGRADE_HELD, WARNING, MANUAL_LINK("an-upgrade-is-not-finished")},
    {RULE_OLD_MAJOR_WAITS, WARNING, MANUAL_LINK("an-upgrade-is-not-finished")},
    {RULE_MAJOR_MISSING, WARNING, MANUAL_LINK("an-upgrade-is-not-finished")},
    {RULE_UPGRADE_STEP_FAILS, WARNING, MANUAL_LINK("an-upgrade-is-not-finished")},
    {RULE_SWEPT_RESTARTS, NOTICE, GENERAL_LINK},
    {RULE_HANDOVER_CANCELED, NOTICE, GENERAL_LINK},
    {RULE_NO_LEASE, NOTICE, GENERAL_LINK},
    {RULE_SYNC_SET_UNCONFIRMED, NOTICE, GENERAL_LINK},
    {RULE_MEMBERS_UNKNOWN, NOTICE, GENERAL_LINK},
    {RULE_UPGRADE_AWAITS_LOG, NOTICE, GENERAL_LINK},
    {RULE_READER_WAITS, NOTICE, GENERAL_LINK},
};

static struct entry
entry_of(uint16_t rule)
{
    for (size_t i = 0; i < HA_COUNT_OF(ENTRIES); i++) {
        if (ENTRIES[i].rule == rule) {
            return ENTRIES[i];
        }
    }
    return (struct entry){rule, QUIET, GENERAL_LINK};
}

const char *
warning_link_of(uint16_t rule)
{
    return entry_of(rule).link;
}

bool
warning_is_due_for(uint16_t rule)
{
    return entry_of(rule).weight == WARNING;
}

bool
warning_asks_attention(uint16_t rule)
{
    return entry_of(rule).weight != QUIET || rule_waits_for_operator(rule);
}

void
warn(const struct warning_sink *sink, struct warning w, const char *fmt, ...)
{
    const struct picture_member *m = picture_member_at(sink->picture, w.address);
    char what[2 * WARNING_TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(what, sizeof what, fmt, args);
    va_end(args);
    w.what = what;
    w.name = m != NULL ? m->name : w.address;
    w.code = w.code != NULL ? w.code : "rule";
    w.see = w.see != NULL ? w.see : warning_link_of(w.rule);
    w.to_do = w.to_do != NULL ? w.to_do : rule_to_do(w.rule);
    if (w.to_do[0] == 0) {
        w.to_do = "Nothing: it ends by itself.";
    }
    sink->take(sink->context, &w);
}
