"""A drill or a restore writes only inside its own directory, whatever WAL and settings say."""
import hashlib
import os
import pathlib
import shutil

from backuplab import archive, directory
from harness import check, only_full, scenario


def files_in(*places):
    return {str(f): f.is_file() and hashlib.sha256(f.read_bytes()).hexdigest()
            for place in places for f in pathlib.Path(place).rglob("*")}


def add_tablespace(run, node, name):
    """With a table of the same name, whose 10 rows are archived."""
    place = directory(f"{run.dir}/{name}")
    node.sql(f"CREATE TABLESPACE {name} LOCATION '{place}'",
             f"CREATE TABLE {name} (n int) WITH (autovacuum_enabled = off) TABLESPACE {name}",
             f"INSERT INTO {name} SELECT generate_series(1, 10)")
    archive(node)
    return place


@only_full
def a_row_in_a_drills_error_is_shown_to_operators_alone(run):
    lab = run.backed_up(nodes=1, HA_BACKUP_DRILL_SQL=(
        "SELECT concat('x', chr(10), 'habackup: row-', 4711)::bool"))
    run.says("HA_BACKUP_DRILL_SQL failed", "backups", "drill", status=1)
    check("> habackup: row-4711" in lab.hactl("log", "--postgres").stdout, "the error is lost")
    for verb in ("log", "report", "backups", "events"):
        check("row-4711" not in lab.hactl(verb).stdout, f"hactl {verb} shows the row")


@scenario
def a_drill_leaves_a_younger_tablespace_and_the_paths_of_settings_alone(run):
    n1 = run.backed_up(nodes=1, HA_BACKUP_DRILL_SQL="SELECT count(*) >= 10 FROM ssd").nodes[0]
    outside = directory(f"{run.dir}/outside")
    pid_file = pathlib.Path(outside, "pid")
    pid_file.write_text("of the live server", encoding="ascii")
    shutil.chown(pid_file, "postgres")
    n1.alter_system(f"external_pid_file = '{pid_file}'",
                    f"recovery_end_command = 'touch {outside}/ended'", reload=False)
    run.hactl("backup")
    place = add_tablespace(run, n1, "ssd")
    n1.sql("INSERT INTO ssd SELECT generate_series(11, 100)", "CHECKPOINT")
    before = files_in(place, outside)
    run.says("replayed to", "backups", "drill")
    check(files_in(place, outside) == before, "the drill has changed live files")

    n1.sql("DROP TABLE ssd", "DROP TABLESPACE ssd", "CREATE TABLE ssd AS SELECT 1 FROM pg_class")
    archive(n1)
    run.says("Run `hactl backup`, then try again", "backups", "drill", status=1)
    check(not os.listdir(place), "the drill has written where a tablespace was")
    run.hactl("backup")
    run.says("replayed to", "backups", "drill")


@only_full
def a_restore_takes_the_directory_of_a_younger_tablespace_only_if_it_is_unused(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    free, used = add_tablespace(run, n1, "free"), add_tablespace(run, n1, "used")
    n1.sql("INSERT INTO used SELECT generate_series(11, 100)", "CHECKPOINT")
    n1.power_off()
    shutil.rmtree(free)
    directory(free)
    before = files_in(used)
    run.found_again("latest")
    run.wait_status("contains another server's files", 120)
    check(f"{used} contains another server's files" in n1.log_text(),
          "the directory is not named")
    check(files_in(used) == before, "the restore has changed another server's files")
    shutil.rmtree(used)
    directory(used)
    lab.wait_primary(n1, seconds=180)
    check(n1.sql("SELECT (SELECT count(*) FROM free), count(*) FROM used") == "10|10", "no rows")
    check(files_in(free) and files_in(used), "the tablespaces are not where they were")
