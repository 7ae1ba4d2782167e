"""A backup is good once it was restored, and people see how far a job is."""
import json
import os
import re
import shlex

from backuplab import archive, directory, program
from harness import check, only_full, scenario, wait_for
from lab import BIN

PROGRESS = r"\d+ of \d+ MB, \d+ %"
# Reads pgBackRest's log at a pace at which a small database takes some seconds.
SLOW = """#!/bin/bash
set -o pipefail
case "$*" in *:local*|*:remote*|*archive-*|*info*|*repo-*) exec -a pgbackrest {real} "$@" ;; esac
(exec -a pgbackrest {real} "$@") | while read -r line; do
    echo "$line"
    ((++n % 100)) || sleep 0.3
done
"""


def doctor_of_backups(run):
    findings = json.loads(run.lab.hactl("doctor", "--json").stdout)
    return next(f for f in findings if f["topic"] == "Backups")


def at_a_terminal(run, node, *words):
    """What hactl writes there, on that node."""
    urls = ",".join(f"https://{n.ip}:8008" for n in run.lab.nodes)
    command = shlex.join([run.lab.hactl_path, "--url", urls, *words])
    return node.exec("script", "-qec", command, "/dev/null", timeout=240, env={
        **os.environ, **run.lab.secrets_env("cluster", "observer", "operator")}).stdout


@scenario
def the_first_backup_is_drilled_by_itself_if_there_is_room(run):
    room = directory(f"{run.dir}/room")
    lab = run.backed_up(nodes=1, start=False, HA_BACKUP_DRILL_EVERY="", HA_BACKUP_DRILL_DIR=room)
    n1 = lab.nodes[0]
    n1.power_on()
    n1.exec("mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", room)
    run.start()
    run.wait_status("no successful test restore yet (the latest test restore was skipped: "
                    "not enough disk space)")
    run.wait_status("The backups are not fully tested")
    check(doctor_of_backups(run)["verdict"] != "ok", doctor_of_backups(run))
    said = run.says("MB are needed", "backups", "drill", status=1)
    check(said.count("The test restore has failed") == 1, "no verdict")

    n1.exec("umount", room)
    run.hactl("settings", "set", "HA_BACKUP_DRILL_EVERY=0")
    n1.stop_agent()
    n1.start(HA_BACKUP=directory(f"{run.dir}/next"))
    wait_for("a backup in the next repository", lambda: not run.result("drill") and run.result(),
             120, every=0.5, saw=run.backups)
    run.wait_status("no successful test restore yet")
    run.hactl("settings", "unset", "HA_BACKUP_DRILL_EVERY")
    run.wait_status("last successful test restore on 20", 120)
    check(doctor_of_backups(run)["verdict"] == "ok", doctor_of_backups(run))


@only_full
def jobs_show_their_progress_at_a_terminal(run):
    lab = run.backed_up(nodes=2)
    n1, n2 = lab.nodes
    program(f"{run.dir}/gate/pgbackrest", SLOW.format(real="/usr/bin/pgbackrest"))
    said = at_a_terminal(run, n1, "backup", "--full")
    check(re.search(PROGRESS + r", \d+ s left", said), f"the backup: {said!r}")
    said = at_a_terminal(run, n1, "backups", "drill")
    check(re.search(PROGRESS, said) and "has passed" in said, f"the drill: {said!r}")
    check(not re.search(PROGRESS, run.hactl("backup")), "a pipe gets the progress too")
    run.hactl("settings", "set", "HA_CLONE_RATE=8MB")
    said = at_a_terminal(run, n1, "reinit", "n2", "--wait", "--force")
    check(re.search(PROGRESS, said), f"the copy: {said!r}")
    run.found_again("latest")
    wait_for("the status to show the restore", lambda: re.search(
        f"Restoring: {PROGRESS}", run.hactl("status", status=None)), 120)
    restore = n1.status()["restore"]
    check(restore["phase"] in ("restoring_files", "replaying_wal", "finishing"), restore)


@only_full
def a_restore_has_the_room_for_prepared_transactions_that_came_after_the_backup(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    run.hactl("settings", "set", "max_prepared_transactions=150")
    run.hactl("restart", "n1", "--force")
    lab.wait_primary()
    n1.sql(*[f"BEGIN; CREATE TABLE t{i} (); PREPARE TRANSACTION 'p{i}'" for i in range(120)])
    archive(n1)
    run.says("passed", "backups", "drill")
    run.found_again("latest")
    found = lab.wait_primary(seconds=120).sql(
        "SELECT count(*), current_setting('max_prepared_transactions'),"
        " current_setting('max_locks_per_transaction') FROM pg_prepared_xacts")
    check(found == "120|150|256", found)


def restores_whole(run, initdb, conf="", has_checksums=True):
    lab = run.backed_up(nodes=1, POSTGRES_INITDB_ARGS=initdb, POSTGRESQL_CONF=conf)
    n1 = lab.nodes[0]
    if not has_checksums:
        n1.stop_agent()
        n1.exec("runuser", "-u", "postgres", "--", f"{BIN}/pg_checksums", "--disable", n1.pgdata)
        n1.start()
        lab.wait_primary()
    facts = ("SET client_encoding = UTF8", "SELECT concat_ws(' ', string_agg(w, '' ORDER BY w),"
             " current_setting('server_encoding'), current_setting('data_checksums'),"
             " current_setting('wal_segment_size'), current_setting('max_connections'),"
             " current_setting('max_locks_per_transaction')) FROM words")
    n1.sql("CREATE TABLE words (w text PRIMARY KEY)")
    run.hactl("backup", "--full")
    n1.sql(facts[0], "INSERT INTO words VALUES ('z'), ('é'), ('A'), ('b')")
    archive(n1)
    before = n1.sql(*facts)
    run.says("passed", "backups", "drill")
    run.found_again("latest")
    after = lab.wait_primary(seconds=120).sql(*facts)
    check(after == before, f"{before}, and restored {after}")


@only_full
def a_cluster_with_icu_and_raised_limits_restores(run):
    restores_whole(run, "--locale-provider=icu --icu-locale=sv-SE --wal-segsize=256",
                   "max_connections=600|max_locks_per_transaction=200|min_wal_size=512MB")


@only_full
def a_cluster_in_latin1_with_preloaded_libraries_restores(run):
    restores_whole(run, "--encoding=LATIN1 --locale=C",
                   "shared_preload_libraries=pg_stat_statements,auto_explain|"
                   "pg_stat_statements.max=1000")


@only_full
def a_cluster_in_sql_ascii_without_checksums_restores(run):
    restores_whole(run, "--encoding=SQL_ASCII --locale=C", has_checksums=False)
