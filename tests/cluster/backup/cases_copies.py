"""Drills and opened backups on a disk without room for all databases."""
import os

from advice import follow
from backuplab import add_pages, archive, directory, leave_free
from cases_open import SOCKET, now, says, typed
from clusters import wait_settled
from harness import check, only_full, scenario, wait_for

SPARE_MB = 256  # what a copy leaves free without a statement reserve


def with_room(run, megabytes, **env):
    room = run.mount(directory(f"{run.dir}/room"), f"size={SPARE_MB + megabytes}m,mode=755")
    lab = run.backed_up(nodes=1, HA_BACKUP_DRILL_DIR=room, HA_STATEMENT_RESERVE="off", **env)
    return lab.nodes[0], room


def add_database(node, name, megabytes=0):
    node.sql(f'CREATE DATABASE "{name}"')
    node.sql(f"CREATE TABLE t AS SELECT 'made in {name}' AS t", database=name)
    add_pages(node, megabytes, name)


def opens(node, name, moment, row):
    typed(node, f"hactl backups open --time {moment} --dbname '{name}'")
    says(node, row, "hactl backups dump --table t")
    typed(node, "hactl backups close")


@scenario
def one_database_opens_where_all_do_not_fit(run):
    n1, _ = with_room(run, 90)
    add_database(n1, "shop")
    add_pages(n1, 100, "postgres")
    run.hactl("backup")
    n1.sql("UPDATE pages SET i = 0 WHERE ctid < '(50,0)'")
    n1.sql("INSERT INTO t VALUES ('after the backup')", database="shop")
    moment = now(n1)
    n1.sql("DROP TABLE t", database="shop")
    says(n1, "--dbname", f"hactl backups open --time {moment}", status=4)
    says(n1, "only the database shop", f"hactl backups open --time {moment} --dbname shop")
    says(n1, "after the backup", "hactl backups dump")
    says(n1, "only a different database", "hactl backups dump --dbname postgres", status=4)
    says(n1, "FATAL", f"psql -h {SOCKET} -U postgres -c 'TABLE pages'", status=2)
    says(n1, "only the database shop", f"hactl backups open --time {moment}", status=4)
    typed(n1, "hactl backups close")


@only_full
def a_database_opens_by_the_name_that_it_had_at_that_time(run):
    n1 = run.backed_up(nodes=1).nodes[0]
    for name in "shop", "next":
        add_database(n1, name)
    run.hactl("backup")
    before = now(n1)
    odd = "host=x:é 1"
    n1.sql(f'ALTER DATABASE shop RENAME TO "{odd}"', "ALTER DATABASE next RENAME TO shop")
    add_database(n1, "young")
    has_strategy = int(n1.sql("SHOW server_version_num")) >= 150000
    n1.sql("CREATE DATABASE twin TEMPLATE shop" + " STRATEGY file_copy" * has_strategy)
    after = now(n1)
    n1.sql(f'DROP DATABASE "{odd}"')
    opens(n1, "shop", before, "made in shop")
    for name, origin in ("shop", "next"), (odd, "shop"), ("young", "young"), ("twin", "next"):
        opens(n1, name, after, f"made in {origin}")
    says(n1, "no database young", f"hactl backups open --time {before} --dbname young", status=4)


@only_full
def a_drill_takes_the_databases_in_turns_and_names_those_without_room(run):
    n1, room = with_room(run, 130, HA_BACKUP_DRILL_SQL="SELECT max(n) = 7 FROM marks")
    for name in "shop", "wiki":
        add_database(n1, name, 60)
    run.hactl("backup")
    run.says("HA_BACKUP_DRILL_SQL failed", "backups", "drill", status=1)
    archive(n1, 7)
    run.says("in 3 batches", "backups", "drill")

    add_pages(n1, 60, "wiki")
    run.hactl("backup")
    said = run.says("all backup checksums match", "backups", "drill", status=1)
    check("1 of 3 databases were not restored: wiki" in said, said)

    leave_free(room, (SPARE_MB + 200) << 20)
    n1.sql("CREATE INDEX wrong ON pages (i)",
           "UPDATE pg_index SET indoption = '3' WHERE indexrelid = 'wrong'::regclass",
           database="wiki")
    run.hactl("backup")
    run.says("pg_amcheck", "backups", "drill", status=1)  # the last turn is checked too


@only_full
def a_drill_without_room_is_a_finding_until_another_member_is_named(run):
    room = directory(f"{run.dir}/room")
    lab = run.backed_up(nodes=2, start=False, HA_BACKUP_DRILL_EVERY="", HA_BACKUP_DRILL_DIR=room)
    lab.nodes[1].power_on()
    lab.nodes[1].exec("mount", "-t", "tmpfs", "-o", "size=100m", "tmpfs", room)
    run.close_gate(lab.nodes[0])  # so that the standby is there for the first drill
    lab.start()
    wait_settled(lab)
    run.open_gate(lab.nodes[0])
    finding = follow(lab, "backups_unproven", seconds=120,
                     after=lambda _: run.hactl("backups", "drill", "--node", "n1"))
    check("on n2" in finding["text"] and "restored: postgres" in finding["text"], finding["text"])
    run.says("test restore on n1", "backups", "drill")
    run.says("unknown_member", "backups", "drill", "--node", "n9", "--json", status=4)


@scenario
def a_copy_gives_way_to_the_live_server(run):
    n1, room = with_room(run, 80)
    typed(n1, "hactl backups open --time latest")
    leave_free(room, (SPARE_MB - 1) << 20)
    n1.wait_logged("HA_BACKUP_DRILL_DIR")
    wait_for("its room", lambda: not os.listdir(f"{room}/hawser-open"))

    add_pages(n1, 100, "postgres")  # the backup knows nothing of these
    leave_free(room, (SPARE_MB + 60) << 20)
    says(n1, "copy was removed", "hactl backups open --time latest", status=4)
    check(not os.listdir(f"{room}/hawser-open"), "files are left")
