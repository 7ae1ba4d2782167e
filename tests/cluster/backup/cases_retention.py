"""What a repository keeps, and the ways out when it is full or off."""
import datetime
import glob
import json
import os
import shutil

import clusters
from advice import findings, follow, wait_finding
from backuplab import add_noise, archive, close_segment, edit_backup_list, leave_free
from cases_open import MARKS, ask, now, says, typed
from harness import Skip, check, only_full, scenario, wait_for

IMPATIENT = {"PGBACKREST_JOB_RETRY": "0", "PGBACKREST_ARCHIVE_TIMEOUT": "15"}


def labels(run):
    return [b["label"] for b in run.listed()]


def stored(repository):
    return sorted(map(os.path.basename, glob.glob(f"{repository}/backup/*/2*")))


def check_range_begins_with(run, backup):
    begins, ended = map(datetime.datetime.fromisoformat,
                        (run.backups()["restorable_from"], backup["ended"]))
    check((begins - ended).total_seconds() == 1, f"the range begins at {begins}, not at {ended}")


def waiting(node):
    return glob.glob(f"{node.pgdata}/pg_wal/archive_status/{'?' * 24}.ready")


def age(run, *days_of_each):
    def edit(backups):
        for label, days in zip(backups, days_of_each):
            entry = json.loads(backups[label])
            for key in "backup-timestamp-start", "backup-timestamp-stop":
                entry[key] -= days * 86400
            backups[label] = json.dumps(entry, separators=(",", ":"))
        return backups
    edit_backup_list(run.repository, edit)


@scenario
def a_week_and_two_full_backups_are_kept_by_default(run):
    run.backed_up(nodes=1)
    for _ in range(2):
        run.hactl("backup", "--full")
    first = run.listed()
    check(len(first) == 3, f"a backup has expired: {first}")
    check_range_begins_with(run, first[0])
    run.wait_status(" to now")

    age(run, 15, 8, 6)
    run.hactl("backup", "--full")
    check(labels(run)[:-1] == [b["label"] for b in first[1:]], f"kept: {labels(run)}")

    # With rare full backups, a week needs only the newest one.
    newest = labels(run)[-2:]
    age(run, 60, 40, 20)
    run.hactl("backup")
    check(labels(run)[:-1] == newest, f"not two full backups: {labels(run)}")
    run.hactl("settings", "set", "HA_BACKUP_KEEP=7d")
    run.hactl("backup")
    check(labels(run)[0] == newest[1], f"more than a week is kept: {labels(run)}")


@only_full
def only_a_new_repository_gets_block_increments(run):
    if not run.has_pgbackrest(53):
        raise Skip("this pgBackRest has no block increments; that of Debian 13 has")
    n1 = run.backed_up(nodes=1, PGBACKREST_REPO1_BLOCK="n").nodes[0]
    add_noise(n1, 10)
    n1.sql("VACUUM FREEZE noise")
    n1.stop_agent()
    del run.lab.env["PGBACKREST_REPO1_BLOCK"]
    n1.start()
    run.lab.wait_primary()
    for is_new in False, True:
        run.hactl(*("backups", "init") if is_new else ("backup", "--full"))
        n1.sql("INSERT INTO noise VALUES ('')")
        run.hactl("backup")
        n_bytes = run.listed()[-1]["stored_bytes"]
        check((n_bytes < 2 << 20) == is_new, f"{n_bytes} bytes are stored")
        run.hactl("backups", "drill")
        for part in () if is_new else ("archive", "backup"):
            shutil.rmtree(f"{run.repository}/{part}")


def gets_out_of_a_full_repository(run):
    run.mount(run.repository, "size=200m,uid=postgres,mode=0700")
    lab = run.backed_up(nodes=2, **IMPATIENT)
    n1 = lab.nodes[0]
    run.hactl("backup", "--full")
    good = labels(run)
    archive(n1)
    leave_free(run.repository, 2 << 20)
    run.says(f"{run.repository} is full", "backup", "--full", status=1)
    check(stored(run.repository) == good, f"remains are left: {stored(run.repository)}")
    check("was not archived before" not in n1.log_text(), "the standby's remains held up the WAL")
    archive(n1)

    leave_free(run.repository, 0)
    close_segment(n1)

    def keep_less(finding):
        check(f"{run.repository} is full" in finding["text"]
              and "disks will be full" in finding["text"],
              finding["text"])
        check(n1.sql("SHOW archive_timeout") == "0", "segments are closed early")
        run.wait_status(" to about 20")
        run.hactl("settings", "set", "HA_BACKUP_KEEP=1")
        run.hactl("backup")
    follow(lab, "repository_fails", before=keep_less)
    check(labels(run)[0] == good[1], f"kept: {labels(run)}")
    check_range_begins_with(run, run.listed()[0])
    check("archive is missing" not in run.says("no WAL is missing", "backups", "verify"),
          "WAL was dropped")
    run.wait_no_warning()


@scenario
def a_full_repository_has_a_way_out(run):
    gets_out_of_a_full_repository(run)


@only_full
def a_full_repository_has_a_way_out_with_the_older_pgbackrest(run):
    run.use_trixie_pgbackrest()
    gets_out_of_a_full_repository(run)


@only_full
def the_last_good_backup_does_not_expire_before_the_next_one(run):
    n1 = run.backed_up(nodes=1).nodes[0]
    run.hactl("backup", "--full")
    both = labels(run)
    os.truncate(f"{run.repository}/backup/{n1.status()['cluster_id']}/{both[1]}/bundle/1", 100)
    run.hactl("backups", "verify", status=1)
    run.hactl("settings", "set", "HA_BACKUP_KEEP=1")
    run.close_gate(n1)
    run.hactl("backup", "--full", "--timeout", "3", status=1)
    run.wait_held()
    check(labels(run) == both, f"kept: {labels(run)}")
    run.open_gate(n1)
    wait_for("both to expire", lambda: not set(both) & set(labels(run)), 120, every=1)
    run.hactl("backups", "verify", status=0)


@only_full
def wal_is_dropped_only_with_consent_and_a_backup_ends_the_hole(run):
    lab = run.backed_up(**IMPATIENT)
    n1, n2, _ = lab.nodes
    run.says("not_found", "backups", "drop-wal", "--force", "--json", status=4)
    close_segment(n1, 1)
    before = now(n1)
    archive(n1, 2)
    os.chmod(run.repository, 0)
    for _ in range(8):
        close_segment(n1)
    finding = wait_finding(lab, "repository_fails")
    check("drop-wal --force" in finding["do"] and "denies access" in finding["text"], finding)
    run.says("needs_force", "backups", "drop-wal", "--json", status=4)
    check(all(len(waiting(n)) >= 8 for n in lab.nodes), "WAL was dropped without consent")
    run.hactl("backups", "drop-wal", "--force")
    wait_for("all members to let it go", lambda: all(len(waiting(n)) <= 2 for n in lab.nodes))
    later = [close_segment(n1) for _ in range(4)]
    run.hactl("switchover", "n2")
    clusters.wait_settled(lab)
    wait_for("the new primary to name the repository", lambda: [
        f["address"] for f in findings(n2, "repository_fails")] == [n2.ip], 90, every=1)

    def repair(_):
        os.chmod(run.repository, 0o755)
        close_segment(n2)
    follow(lab, "wal_dropped", before=repair, seconds=180)
    wait_for("the WAL from after the consent", lambda: all(
        glob.glob(f"{run.repository}/archive/*/*/*/{name}-*") for name in later), 90)
    check_range_begins_with(run, run.listed()[-1])
    run.wait_no_warning()
    run.wait_status(" to now")
    typed(n2, f"hactl backups open --time {before}")
    check(ask(n2, MARKS) == "1", "a time before the hole is lost")
    says(n2, "closed and deleted", "hactl backups close")
