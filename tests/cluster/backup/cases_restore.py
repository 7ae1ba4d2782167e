"""New clusters and standbys from the repository."""
import glob
import os
import pathlib
import shutil
import signal

import clusters
from advice import follow
from backuplab import archive, close_segment, directory
from harness import check, only_full, scenario, wait_for

SUM = "SELECT count(*), sum(hashtext(t::text)) FROM orders t"


@scenario
def a_dropped_table_is_restored_across_a_failover(run):
    """The commands of "Ten years". The old primary dies with WAL that it could not archive."""
    lab = run.backed_up()
    n1, n2, n3 = lab.nodes
    old_id = n1.status()["cluster_id"]
    n1.sql("CREATE TABLE orders AS SELECT g, md5(g::text) FROM generate_series(1, 5000) g")
    said = run.hactl("backup")
    check("(incr)" in said and "backup on n1" not in said, f"no standby has made it: {said}")
    wait_for("the port to close", lambda: ":8432" not in n1.exec("ss", "-ltn").stdout)
    check([b["type"] for b in run.listed()] == ["full", "incr"], f"listed: {run.listed()}")
    run.wait_status("Backup: last successful backup at 20")

    n1.process("archiver").kill(signal.SIGSTOP)
    for value in range(3):
        n1.sql(f"INSERT INTO orders VALUES ({-value}, 'never archived by n1')")
        close_segment(n1, value)
    wait_for("the standbys to have it",
             lambda: all(n.poll("SELECT count(*) FROM marks") == "3" for n in (n2, n3)))
    n1.power_off()
    new = lab.wait_successor(n1)
    new.sql("INSERT INTO orders VALUES (-9, 'on the next timeline')")
    wanted = new.sql(SUM)
    moment = new.sql("SET TimeZone = 'Asia/Kolkata'", "SELECT clock_timestamp()")
    new.sql("DROP TABLE orders")
    archive(new)
    run.says("timelines 1 to ", "backups", "verify")

    kept = n3 if new is n2 else n2  # a standby of the old cluster, which comes back
    end = new.sql("SELECT pg_current_wal_flush_lsn()")
    wait_for("that standby to be past the target",
             lambda: kept.sql(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
    run.found_again(moment, nodes=[n1, new], kept=[kept])
    lab.wait_primary(n1, seconds=180)
    check(n1.sql(SUM) == wanted, f"restored {n1.sql(SUM)}, wanted {wanted}")
    run.wait_status(f"of cluster {old_id}, replayed to")
    run.says("agent: restore -> backup", "audit", status=1)  # one agent is off
    check(n1.status()["cluster_id"] != old_id, "the cluster has the old id")
    wait_for("the new standby to stream", new.is_streaming, 120)
    n1.sql("CREATE TABLE restored ()")
    kept.start()
    wait_for("the new cluster's first backup", lambda: (
        n1.status().get("backups", {}).get("backup", {}).get("is_good")), 120, every=0.3)
    check(len(glob.glob(f"{run.repository}/backup/*")) == 2, "both clusters have one stanza")
    wait_for("the old member to see another cluster",
             lambda: kept.metric("hawser_other_cluster_agents") == 2)
    wait_for("the old member's server", lambda: kept.sql("SELECT 1", check=False))
    check(kept.status()["cluster_id"] == old_id, "the old member has joined the new cluster")
    wait_for("the old member to ask the new primary for no WAL",
             lambda: kept.sql("SHOW primary_conninfo") == "", 20)
    check(kept.sql("SELECT pg_is_in_recovery(), to_regclass('restored')") == "t|",
          "the old member takes writes, or has those of the new cluster")
    check(lab.writable() == [n1] and n1.sql(SUM) == wanted, "the old member has disturbed it")


@only_full
def restores_end_at_an_lsn_or_at_the_end_or_say_why_not(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    old_id = n1.status()["cluster_id"]
    archive(n1, 1)
    lsn = n1.sql("SELECT pg_current_wal_lsn()")
    n1.sql("CHECKPOINT")  # the record at the target is replayed, too
    archive(n1, 2)
    hole = archive(n1, 3)
    archive(n1, 4)
    marks = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM marks"

    for target, why in (("2020-01-01T00:00Z", "no backup can be restored to that target"),
                        ("2999-01-01T00:00Z", "the WAL archive ends before the target")):
        run.found_again(target)
        run.wait_status(why, 120)
    os.rename(run.segment(hole), f"{run.dir}/hole")
    run.found_again("latest")
    run.wait_status(f"the WAL archive is missing the file {hole}")
    path = glob.glob(f"{run.repository}/archive/*/*/{hole[:16]}")[0]
    shutil.copy(f"{run.dir}/hole", f"{path}/{hole}-{'0' * 40}.zst")
    os.truncate(run.segment(hole), 20)
    run.found_again("latest")
    n1.wait_logged("restore_failed", seconds=120)  # a damaged file is not the end of the archive
    shutil.copy(f"{run.dir}/hole", run.segment(hole))
    shutil.chown(run.segment(hole), "postgres")

    run.found_again(lsn)
    lab.wait_primary(seconds=120)
    check(n1.sql(marks) == "1", f"at {lsn}: {n1.sql(marks)}")
    wait_for("its first backup", lambda: run.result().get("is_good"), 120, every=0.3)
    run.says("replayed to", "backups", "drill")  # its archive begins on a later timeline
    run.found_again("latest")
    run.wait_status("setting HA_RESTORE_CLUSTER")
    run.found_again("latest", HA_RESTORE_CLUSTER=old_id)
    lab.wait_primary(seconds=120)
    check(n1.sql(marks) == "1 2 3 4", f"at the end: {n1.sql(marks)}")


@only_full
def a_restore_never_replaces_data_and_says_so(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    close_segment(n1, 7)
    run.found_again("latest", kept=[n1])
    run.wait_status("nothing was restored")
    check(n1.sql("SELECT n FROM marks") == "7", "the data were replaced")

    def deploy_without(_):
        n1.stop_agent()
        del lab.env["HA_RESTORE_FROM"], lab.env["HA_RESTORE_TO"]
        n1.start()
        lab.wait_primary()
    follow(lab, "restore_ignored", before=deploy_without)
    run.wait_no_warning()


@only_full
def a_standby_is_copied_from_the_repository(run):
    """It has what is not archived yet; and without a repository it is copied as ever."""
    lab = run.backed_up(HA_CLONE_FROM="backup")
    _, n2, n3 = lab.nodes
    run.hactl("switchover", "n2")
    archive(n2, 1)
    n2.sql("INSERT INTO marks VALUES (2)")

    def copy_n3():
        n3.power_off()
        shutil.rmtree(n3.pgdata)
        os.unlink(n3.log)
        n3.start()
        wait_for("n3 to stream", n3.is_streaming, 180)
        check(n3.sql("SELECT sum(n) FROM marks") == "3", "n3 lacks rows")
        return pathlib.Path(n3.pgdata, "backup_label.old").read_text(encoding="utf-8")

    check("pgBackRest" in copy_n3(), "the copy did not come from the repository")
    os.rename(f"{run.repository}/backup", f"{run.dir}/aside")
    check("pgBackRest" not in copy_n3(), "the copy did not come from the primary")
    check("ev=postgres_failed " in n3.log_text(), "the repository was not tried")
    clusters.wait_settled(lab)


@only_full
def a_drill_checks_a_copy_and_leaves_nothing(run):
    """With a tablespace, a prepared transaction, and a timeline number that was skipped."""
    lab = run.backed_up(nodes=2, POSTGRESQL_CONF="max_prepared_transactions=5",
                        HA_BACKUP_DRILL_SQL="SELECT max(n) = 2 FROM marks")
    n1, n2 = lab.nodes
    place = directory(f"{run.dir}/tablespace")
    run.hactl("settings", "set", "HA_BACKUP_FROM=primary")
    for n in lab.nodes:  # each node has its own disk at that path
        n.exec("mount", "--bind", directory(f"{n.dir}/tablespace"), place)
    n1.sql(f"CREATE TABLESPACE far LOCATION '{place}'", "CREATE TABLE t (n int) TABLESPACE far",
           "INSERT INTO t VALUES (1)", "BEGIN", "INSERT INTO t VALUES (2)",
           "PREPARE TRANSACTION 'p'")
    run.says("backup on n1", "backup", "--full")
    archive(n1, 1)
    run.says("HA_BACKUP_DRILL_SQL did not return true", "backups", "drill", status=1)
    run.wait_status("the test restore on n1 failed")
    with open(f"{n2.pgdata}/pg_wal/00000002.history", "w", encoding="ascii") as f:
        f.write("# as the agent skips a number\n")
    shutil.chown(f.name, "postgres")
    run.hactl("switchover", "n2")
    check(archive(n2, 2).startswith("00000003"), "no number was skipped")
    run.says("test restore on n2", "backups", "drill")
    run.says("last successful test restore on 20", "status", status=None)
    for n in lab.nodes:
        check(not os.listdir(f"{n.dir}/data/state/hawser-drill"), f"{n.name} keeps the copy")
    check(n2.sql("SELECT count(*) FROM t") == "1", "the drill has touched the tablespace")


@only_full
def what_the_database_needs_of_its_settings_is_restored_without_them(run):
    """More origins than PostgreSQL's default allows, commit timestamps, and an event trigger that
    fails as one does whose library is not loaded."""
    room = directory(f"{run.dir}/room")
    lab = run.backed_up(nodes=1, POSTGRESQL_CONF="track_commit_timestamp=on",
                        HA_BACKUP_DRILL_DIR=room)
    n1 = lab.nodes[0]
    when = "SELECT pg_xact_commit_timestamp(xmin) FROM marks WHERE n = 1"
    n1.sql("SELECT pg_replication_origin_create('o' || i),"
           " pg_replication_origin_advance('o' || i, '0/1') FROM generate_series(1, 11) i")
    archive(n1, 1)
    n1.sql("CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS"
           " $$ BEGIN RAISE 'must be preloaded'; END $$",
           "CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()")
    run.hactl("backup", "--full")
    wait_for("the hook to hear of both backups", lambda: len(run.events("backup_done")) >= 2)
    committed = n1.sql(when)
    run.hactl("settings", "set", "HA_BACKUP_DRILL_EVERY=1s")
    drill = wait_for("a drill", lambda: run.result("drill"), 120, every=0.5, saw=run.backups)
    check(drill["is_good"], f"the scheduled drill: {drill}")
    check(os.listdir(room) == ["hawser-drill"], "the drill was made elsewhere")
    run.found_again("latest")
    lab.wait_primary(seconds=120)
    check(n1.sql(when) == committed != "", f"committed at {committed}, now at {n1.sql(when)!r}")
    check(n1.sql("SELECT count(*) FROM pg_replication_origin_status") == "11", "origins are lost")
    n1.sql("DROP EVENT TRIGGER refuse")  # the closing judge makes a table
