"""Clusters and pgBackRest options that are not the default ones."""
import glob
import subprocess

from backuplab import archive, directory
from harness import check, only_full, scenario, wait_for

# Until the standby has tried it.
HOLD_PORT = ("import socket, time; s = socket.create_server(('', 8432)); c = s.accept();"
             " time.sleep(1); open('/run/was-tried', 'w')")


def full_backups(repository):
    return len(glob.glob(f"{repository}/backup/*/*F"))


@scenario
def big_segments_and_settings_for_clients_break_no_backup_drill_or_restore(run):
    lab = run.backed_up(nodes=1, POSTGRES_INITDB_ARGS="--wal-segsize=64",
                        POSTGRESQL_CONF="min_wal_size=128MB",
                        HA_BACKUP_DRILL_SQL="SELECT n = 7 FROM marks, pg_sleep(0.1)")
    n1 = lab.nodes[0]
    archive(n1, 7)
    hostile = ("idle_session_timeout = 50", "statement_timeout = 50", "search_path = nowhere",
               "default_transaction_read_only = on", "session_preload_libraries = missing")
    n1.sql("ALTER DATABASE postgres SET statement_timeout = 50",
           *[f"ALTER ROLE postgres SET {setting}" for setting in hostile])
    run.hactl("backup")
    run.says("replayed to", "backups", "drill")
    run.found_again("latest")
    run.wait_status("Restored: ", 120)
    with open(f"{n1.pgdata}/postgresql.auto.conf", encoding="utf-8") as f:
        check("restore_command" not in f.read(), "pgBackRest's recovery settings are left")
    command, env = n1.psql(10)  # the closing judge logs in as that role
    options = "-c session_preload_libraries= -c default_transaction_read_only=off " \
              "-c statement_timeout=0 -c idle_session_timeout=0"
    subprocess.run([*command, "-c", "ALTER ROLE postgres RESET ALL; ALTER DATABASE postgres "
                    "RESET ALL"], env=env | {"PGOPTIONS": options}, check=True)


@scenario
def a_second_repository_is_backed_up_expired_drilled_and_restored_from(run):
    second = directory(f"{run.dir}/second")
    lab = run.backed_up(nodes=2, PGBACKREST_REPO1_RETENTION_FULL="3", PGBACKREST_REPO2_PATH=second,
                        PGBACKREST_REPO2_TYPE="cifs", PGBACKREST_REPO2_RETENTION_FULL="1",
                        PGBACKREST_ARCHIVE_ASYNC="y", PGBACKREST_DB_INCLUDE="one")
    n1, n2 = lab.nodes
    check("PGBACKREST_DB_INCLUDE is ignored" in n1.log_text(), "an option is ignored silently")
    run.hactl("switchover", "n2")
    for _ in range(2):
        run.says("repository 2: ", "backup", "--full")
    kept = full_backups(run.repository), full_backups(second)
    check(kept == (3, 1), f"full backups: {kept}")
    check([b["repository"] for b in run.listed()] == [1, 1, 1, 2], f"listed: {run.listed()}")
    archive(n2, 7)
    run.says("repository 2: all checksums match", "backups", "verify")
    run.says("repository 2: backup ", "backups", "drill")

    subprocess.run(["rm", "-r", *glob.glob(f"{run.repository}/*")], check=True)
    run.found_again("latest", nodes=lab.nodes, HA_RESTORE_FROM=second)
    check(lab.wait_primary(seconds=120).sql("SELECT n FROM marks") == "7", "the row is missing")


@only_full
def nothing_expires_while_two_options_say_how_much_is_kept(run):
    lab = run.backed_up(nodes=1, PGBACKREST_REPO1_RETENTION_FULL="2",
                        PGBACKREST_REPO1_TYPE="cifs")
    check(not glob.glob(f"{run.repository}/backup/*/latest"), "cifs has no links; this is posix")
    run.hactl("backup", "--full")
    run.hactl("settings", "set", "HA_BACKUP_KEEP=1")
    run.says("HA_BACKUP_KEEP and PGBACKREST_REPO1_RETENTION_FULL differ", "backup", "--full")
    run.wait_status("RETENTION_FULL differ")
    check(full_backups(run.repository) == 3, "a backup has expired")
    lab.nodes[0].stop_agent()
    lab.nodes[0].start(PGBACKREST_REPO1_RETENTION_FULL="", PGBACKREST_EXPIRE_AUTO="n")
    lab.wait_primary()
    run.hactl("backup", "--full")
    check(full_backups(run.repository) == 4, "a backup has expired in spite of expire-auto=n")


@only_full
def a_forgotten_option_does_not_leave_a_single_backup(run):
    lab = run.backed_up(nodes=1, PGBACKREST_REPO1_RETENTION_FULL="1")
    check("keeps at least 2" in lab.nodes[0].log_text(), "no warning names the option")
    run.hactl("backup", "--full")
    check(full_backups(run.repository) == 2, "a backup has expired")
    run.hactl("settings", "set", "HA_BACKUP_KEEP=1")
    run.hactl("backup", "--full")
    check(full_backups(run.repository) == 1, "more are kept than both options say")


@only_full
def the_primarys_port_is_opened_again_for_a_standbys_backup(run):
    """With pgBackRest 2.45 the agent does that; 2.55 tries again by itself."""
    n1 = run.backed_up(nodes=2).nodes[0]
    n1.exec("setsid", "-f", "sh", "-c", f"exec python3 -c \"{HOLD_PORT}\" >/dev/null 2>&1")
    wait_for("the port to be taken", lambda: ":8432" in n1.exec("ss", "-ltn").stdout)
    run.says("backup on n2", "backup")
    check(n1.exec("test", "-e", "/run/was-tried", check=False).returncode == 0, "the port was free")
    check(not run.events("backup_failed"), f"{run.events('backup_failed')}")
