"""The disk outlives a forgotten slot, and no slot goes for what it has not caused."""
import os
import signal

from clusters import labs
from harness import Skip, check, scenario, wait_for
from small_disk import WAL_SIZES, give_disk, has_slot, leave_free, write_wal


def cluster(run, nodes=1, small=0, settings=""):
    """-> the lab, and the disk of one member"""
    lab = run.cluster(nodes=nodes, start=False, lease_ms=6000, failover="declared",
                      env={"POSTGRESQL_CONF": f"{WAL_SIZES}|wal_level=logical{settings}"})
    disk = give_disk(lab.nodes[small])
    lab.start()
    lab.wait_healthy()
    return lab, disk


def wait_given_up(lab, node, name):
    for verb, text in (("events", f"{node.name} has dropped these replication slots: {name}"),
                       ("status", "was about to fill the disk")):
        wait_for(f"hactl {verb} to say so", lambda v=verb, t=text: t in lab.hactl(v).stdout,
                 every=0.3, saw=lambda v=verb: lab.hactl(v).stdout)
    check(node.metric("hawser_slots_lost") == 1, "the metric does not count one slot")


def check_stays(node, name):
    labs.let_pass(3)
    check(has_slot(node, name), f"the slot {name} is gone")


@scenario
def a_forgotten_slot_is_given_up_before_the_disk_is_full(run):
    lab, disk = cluster(run)
    n1 = lab.nodes[0]
    n1.sql("SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput')")
    write_wal(n1, 3)
    leave_free(disk, 40)
    check_stays(n1, "forgotten")  # other files have filled the disk
    leave_free(disk, 400)
    write_wal(n1, 11)
    n1.sql("SELECT pg_create_physical_replication_slot('younger', false)",
           "CHECKPOINT", "SELECT pg_create_physical_replication_slot('young', true)")
    write_wal(n1, 5, pause_s=0.5)
    wait_given_up(lab, n1, "forgotten")
    check(not has_slot(n1, "forgotten") and has_slot(n1, "young") and has_slot(n1, "younger"),
          n1.sql("TABLE pg_replication_slots"))
    n1.sql("SELECT pg_drop_replication_slot('young')")
    write_wal(n1, 14)


@scenario
def a_slot_stays_beside_a_failing_archive_and_under_a_limit_of_its_user(run):
    lab, disk = cluster(run, settings="|archive_mode=on|archive_command=false")
    n1 = lab.nodes[0]
    n1.sql("SELECT pg_create_physical_replication_slot('mine', true)")
    write_wal(n1, 18)
    leave_free(disk, 100)
    check_stays(n1, "mine")
    n1.alter_system("max_slot_wal_keep_size = -1", "archive_command = 'true'")
    wait_for("the archive", lambda: n1.sql(
        "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'") == "0", 90)
    check_stays(n1, "mine")
    n1.sql("ALTER SYSTEM RESET max_slot_wal_keep_size", "SELECT pg_reload_conf()")
    wait_given_up(lab, n1, "mine")


@scenario
def a_limit_that_is_set_in_the_last_moment_keeps_the_slot(run):
    """A lock keeps the agent between its look at the disk and its list of the slots to drop."""
    lab, disk = cluster(run, settings="|max_prepared_transactions=1")
    n1 = lab.nodes[0]
    n1.sql("SELECT pg_create_physical_replication_slot('mine', true)")
    write_wal(n1, 18)
    n1.sql("BEGIN", "ALTER VIEW pg_replication_slots RESET (security_barrier)",
           "PREPARE TRANSACTION 'held'")
    leave_free(disk, 100)
    wait_for("the agent to ask for the slots behind a position", lambda: n1.sql(
        "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
        " AND query ~ 'WHERE restart_lsn'"), every=0.05)
    n1.alter_system("max_slot_wal_keep_size = -1", then=["ROLLBACK PREPARED 'held'"])
    check_stays(n1, "mine")


@scenario
def a_standby_gives_up_its_copy_and_the_primary_a_slot_that_is_in_use(run):
    lab = run.cluster(nodes=2, start=False, lease_ms=6000, failover="declared", env={
        "POSTGRESQL_CONF": f"{WAL_SIZES}|wal_sender_timeout=0"})
    n1, n2 = lab.nodes
    disks = [give_disk(n) for n in lab.nodes]
    lab.start()
    lab.wait_healthy()
    lab.hactl("hba", "add", f"hostssl replication {lab.user} all scram-sha-256", check=True)
    n1.sql("SELECT pg_create_physical_replication_slot('stuck', true)")
    os.mkdir(f"{lab.dir}/received")
    n1.wait_logged("info ev=own_lines ")
    labs.let_pass(1)  # the reload reaches the postmaster
    consumer = lab.client_popen(
        f"{labs.BIN}/pg_receivewal", "-S", "stuck", "-D", f"{lab.dir}/received",
        "-d", f"host={n1.ip} user={lab.user} passfile={lab.dir}/secrets/pgpass")
    try:
        wait_for("the consumer and the copy", lambda: has_slot(n2, "stuck") and n1.sql(
            "SELECT active FROM pg_replication_slots WHERE slot_name = 'stuck'") == "t", 15)
        consumer.send_signal(signal.SIGSTOP)
        write_wal(n1, 20)
        leave_free(disks[1], 200)
        wait_given_up(lab, n2, "stuck")
        write_wal(n1, 16, pause_s=0.5)
        check(has_slot(n1, "stuck") and not has_slot(n2, "stuck"), "only the copy is to go")
        lab.wait_healthy()
        leave_free(disks[0], 200)
        wait_given_up(lab, n1, "stuck")
        wait_for("the slot to go", lambda: not has_slot(n1, "stuck"))
    finally:
        consumer.kill()


@scenario
def a_standby_gives_up_its_copy_of_a_slot_for_failover(run):
    """PostgreSQL lets nobody drop such a copy."""
    if labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL copies logical slots to standbys from 17 on")
    lab, disk = cluster(run, nodes=2, small=1)
    n1, n2 = lab.nodes
    n1.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput', failover => true)")
    wait_for("the copy", lambda: n1.sql(
        "SELECT pg_log_standby_snapshot()",
        "SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())") and
        has_slot(n2, "feed"), 120, every=0.5)
    write_wal(n1, 20)
    leave_free(disk, 200)
    wait_given_up(lab, n2, "feed")
    write_wal(n1, 16, pause_s=0.5)
    check(has_slot(n1, "feed") and not has_slot(n2, "feed"), "only the copy is to go")
    lab.wait_healthy()


@scenario
def one_command_brings_back_a_cluster_whose_disks_a_slot_has_filled(run):
    lab = run.cluster(start=False, lease_ms=6000, failover="auto", env={
        "POSTGRESQL_CONF": f"{WAL_SIZES}|hawser.give_up_slots=off"})
    disks = [give_disk(n) for n in lab.nodes]
    lab.start()
    lab.wait_healthy()
    lab.primary().sql("CREATE TABLE kept AS SELECT 1",
                      "SELECT pg_create_physical_replication_slot('forgotten', true)")
    wait_for("the copies", lambda: all(has_slot(n, "forgotten") for n in lab.nodes))
    write_wal(lab.primary(), 18)
    for disk in disks:
        leave_free(disk, 50)

    def is_offered():
        for n in lab.nodes:
            n.sql("SET synchronous_commit = local", "SELECT txid_current()",
                  "SELECT pg_switch_wal()", check=False)
            if not n.agent.alive():
                n.start()  # as its supervisor would
        said = lab.hactl("status").stdout
        return not lab.writable() and "hactl settings set hawser.give_up_slots=on" in said
    wait_for("the status to offer the command", is_offered, 40, every=0.3,
             saw=lambda: lab.hactl("status").stdout)
    lab.hactl("settings", "set", "hawser.give_up_slots=on", check=True)
    lab.wait_healthy(40)
    wait_for("the slot to go", lambda: not any(has_slot(n, "forgotten") for n in lab.nodes), 20)
    write_wal(lab.wait_primary(), 10, pause_s=0.5)
    check(lab.primary().sql("SELECT count(*) FROM kept") == "1", "a row is lost")
