"""What a member holds back on the others has a bound (docs/reference/bounds.md)."""
import contextlib
import os
import shutil
import signal
from unittest import mock

from advice import follow
import aftermath
import clusters
import disks
import polling
from harness import LabError, Skip, check, only_full, scenario, wait_for


def slot(node, member, column):
    return node.sql(f"SELECT {column} FROM pg_replication_slots"
                    f" WHERE slot_name = 'hawser_{member.ip.replace('.', '_')}'")


def delete_a_row(primary):
    primary.sql("CREATE TABLE IF NOT EXISTS queue (i int)", "INSERT INTO queue VALUES (1)",
                "DELETE FROM queue")


def is_vacuumed(primary):
    return primary.sql("VACUUM queue", "SELECT pg_relation_size('queue')") == "0"


@scenario
def vacuum_goes_on_after_a_switchover_and_without_a_standby(run):
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    wait_for("feedback", lambda: slot(n1, n3, "xmin"))
    lab.hactl("switchover", n2.ip, check=True)
    clusters.wait_settled(lab)
    wait_for("feedback", lambda: slot(n2, n1, "xmin") and slot(n2, n3, "xmin"))
    delete_a_row(n2)
    wait_for("vacuum after the switchover", lambda: is_vacuumed(n2), 20, every=0.3)
    n3.power_off()
    wait_for("the slot to be idle", lambda: slot(n2, n3, "active") == "f")
    kept = slot(n2, n3, "restart_lsn")
    delete_a_row(n2)
    wait_for("vacuum without the standby", lambda: is_vacuumed(n2), 30, every=0.5)
    check(slot(n2, n3, "restart_lsn") == kept, "the absent standby's WAL went with its xmin")
    n3.start()
    lab.wait_healthy()


@only_full
def a_reader_or_a_paused_replay_delays_vacuum_for_a_limited_time(run):
    lab = run.cluster(env={"HA_SLOT_TTL": "10"})
    n1, n2, n3 = lab.nodes
    wait_for("feedback", lambda: slot(n1, n2, "xmin") and slot(n1, n3, "xmin"))
    with contextlib.closing(polling.Session(*n2.psql(10))) as reader:
        check(reader.ask("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1", 30), "no snapshot")
        n3.sql("SELECT pg_wal_replay_pause()")
        delete_a_row(n1)
        check(not is_vacuumed(n1), "the reader is not protected")
        wait_for("vacuum", lambda: is_vacuumed(n1), 30, every=0.5)
    with contextlib.suppress(LabError):  # the replay may cancel this very statement
        n3.sql("SELECT pg_wal_replay_resume()")
    wait_for("feedback again", lambda: slot(n1, n2, "xmin") and slot(n1, n3, "xmin"))
    aftermath.check_cluster(lab)


def on_a_disk_that_has_filled(run, more_settings="", free_mb=400):
    """The primary has `free_mb` left, which were far more when its agent started."""
    if not disks.are_available():
        raise Skip("there are no loop devices")
    lab = run.cluster(start=False, lease_ms=6000, env={
        "POSTGRESQL_CONF": "wal_keep_size=0|max_wal_size=64MB|min_wal_size=32MB|"
                           "wal_sender_timeout=0" + more_settings})
    path = disks.Disk(lab.nodes[0]).path()
    lab.start()
    clusters.wait_settled(lab)
    clusters.labs.run("fallocate", "-l", str(shutil.disk_usage(path).free - (free_mb << 20)),
                      f"{path}/growth")
    return lab


def write_segments(primary, n):
    for _ in range(n):
        primary.sql("SET synchronous_commit = local", "SELECT txid_current()",
                    "SELECT pg_switch_wal()", "SELECT pg_sleep(0.4)")


def wait_announced(lab, member):
    wait_for("the status to announce it", lambda: (
        f"{member.name}, which will be rebuilt" in lab.hactl("status").stdout), 20, every=0.5,
        saw=lambda: lab.hactl("status").stdout)


@only_full
def an_absent_members_wal_is_given_up_but_not_a_users(run):
    lab = on_a_disk_that_has_filled(run, "|hawser.give_up_slots=off")
    n1, _, n3 = lab.nodes
    n1.sql("SELECT pg_create_physical_replication_slot('mine', true)")
    mine = "SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'mine'"
    kept = n1.sql(mine)
    n3.stop_agent()
    write_segments(n1, 15)
    check(n1.sql("SELECT pg_sleep(2)", "CHECKPOINT", mine) == kept, "the user's slot has moved")
    check(n1.metric("hawser_wal_given_up") == 0, "a member was given up for no gain")
    n1.sql("SELECT pg_drop_replication_slot('mine')")
    write_segments(n1, 15)
    wait_announced(lab, n3)
    follow(lab, "wal_given_up", before=lambda _: n3.start(), seconds=120)
    lab.wait_healthy()
    wait_for("the warning to end", lambda: n1.metric("hawser_wal_given_up") == 0)


@only_full
def a_connected_standby_that_takes_no_wal_is_given_up(run):
    lab = on_a_disk_that_has_filled(run)
    n1, _, n3 = lab.nodes
    receiver = n3.process("walreceiver")
    receiver.kill(signal.SIGSTOP)
    write_segments(n1, 30)
    wait_announced(lab, n3)
    wait_for("the cap to be lifted", lambda: n1.sql("SHOW max_slot_wal_keep_size") == "-1")
    receiver.kill(signal.SIGCONT)
    wait_for("the warning to end", lambda: n1.metric("hawser_wal_given_up") == 0, 90)


@scenario
def an_invalidated_slot_holds_nothing_and_is_not_blamed(run):
    if clusters.labs.PG_MAJOR < 18:
        raise Skip("PostgreSQL invalidates idle slots from 18 on")
    lab = on_a_disk_that_has_filled(run, "|wal_level=logical")
    n1, _, n3 = lab.nodes
    n1.sql("SELECT pg_create_logical_replication_slot('dead', 'pgoutput')")
    n1.alter_system("idle_replication_slot_timeout = '2s'")
    wait_for("the slot to time out", lambda: n1.sql(
        "CHECKPOINT", "SELECT wal_status = 'lost' AND restart_lsn IS NOT NULL"
        " FROM pg_replication_slots WHERE slot_name = 'dead'") == "t", every=0.5)
    n1.sql("ALTER SYSTEM RESET idle_replication_slot_timeout", "SELECT pg_reload_conf()")
    n3.stop_agent()
    write_segments(n1, 18)
    wait_announced(lab, n3)
    check("dead" not in str(n1.status()["outlook"]), f"it is blamed: {n1.status()['outlook']}")
    with mock.patch.dict(os.environ, lab.secrets_env("superuser")):
        said = lab.hactl("doctor").stdout
    check("dead (keeps 0 bytes of WAL)" in said, said)


@only_full
def a_connected_standby_holds_back_a_failover_slot_within_its_bound(run):
    """The status blames the standby, and not the consumer that waits for it.

    With 1,200 MB free, the warning begins at a lag of 240 MB, a quarter of what is then free.
    Decoding continues at 315 MB, half of what is then free beyond the statement reserve.
    """
    if clusters.labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL has failover slots from 17 on")
    lab = on_a_disk_that_has_filled(run, "|wal_level=logical", free_mb=1200)
    n1, _, n3 = lab.nodes
    n1.sql("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)")
    lab.client_popen(f"{clusters.labs.BIN}/pg_recvlogical", "-h", n1.ip, "-U", lab.user, "-d",
                     "postgres", "-S", "cdc", "--start", "-s1", "-F1", "-f", f"{lab.dir}/changes")

    def is_awaited():
        return n3.ip.replace(".", "_") in n1.sql("SHOW synchronized_standby_slots")

    def wait_consumed():
        lsn = n1.sql("SELECT pg_current_wal_lsn()")
        wait_for("the slot to advance", lambda: n1.sql(
            "SELECT pg_log_standby_snapshot()", f"SELECT restart_lsn >= '{lsn}'"
            " FROM pg_replication_slots WHERE slot_name = 'cdc'").endswith("t"), every=0.5)
    wait_for("the standby to be waited for", is_awaited)
    wait_consumed()
    receiver = n3.process("walreceiver")
    receiver.kill(signal.SIGSTOP)
    write_segments(n1, 18)
    wait_for("the status to blame the standby", lambda: (
        f"waiting for the standby {n3.name}" in lab.hactl("status").stdout), 120, every=1,
        saw=lambda: lab.hactl("status").stdout)
    write_segments(n1, 5)
    wait_for("decoding to go on without the standby", lambda: not is_awaited())
    for _ in range(3):
        wait_consumed()
        write_segments(n1, 4)
    wait_announced(lab, n3)
    receiver.kill(signal.SIGCONT)
