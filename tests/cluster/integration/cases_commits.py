"""Acknowledged commits that only some copies have: the best copy wins, or an operator decides.

A commit that no standby has needs asynchronous commits: is_sync=False.
"""
import signal

from clusters import labs, wait_settled
from harness import check, only_full, scenario


def make_table(lab):
    """-> the primary, once every standby has the empty table."""
    primary = wait_settled(lab)
    primary.sql("CREATE TABLE t (i int, pad text)")
    for n in lab.databases:
        wait_rows(n, 0)
    return primary


def insert(node, rows):
    node.sql(f"INSERT INTO t SELECT generate_series(1, {rows}), repeat('x', 500)")


def wait_rows(node, rows):
    labs.wait_for(f"{rows} rows on {node.name}",
                  lambda: node.sql("SELECT count(*) FROM t", check=False) == str(rows), 60)


def wait_status(lab, text):
    """-> the output of `hactl status` that has this text."""
    return labs.wait_for(f"the status to say {text}", lambda: next(
        (said for said in [lab.hactl("status").stdout] if text in said), None), 60)


def check_rows(node, rows):
    found = int(node.sql("SELECT count(*) FROM t"))
    check(found == rows, f"{node.name} has {found} of {rows} acknowledged rows")


@scenario
def a_standby_without_the_end_of_an_orderly_stop_waits_for_the_primary(run):
    """The status names the wait and what a switchover would lose; the primary returns with all."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", is_sync=False,
                      env={"HA_BOOT_GRACE_MS": "0"})
    n1, n2 = lab.databases
    make_table(lab)
    n2.stop_agent()
    insert(n1, 20)
    n1.stop_agent()
    n2.start()
    wait_status(lab, "of WAL that the old primary wrote")
    wait_status(lab, f"At risk in a switchover: commits on {n1.name} that no standby")
    n1.start()
    check_rows(lab.wait_healthy(), 20)


@scenario
def a_switchover_typed_beside_a_serving_primary_gives_up_nothing(run):
    """The primary is cut off, and neither its agent nor the operator knows that yet."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared", is_sync=False,
                      env={"HA_LEASE_MS": "10000"})
    n1, n2 = lab.databases
    make_table(lab)
    lab.cut(n1)
    insert(n1, 20)
    lab.hactl("--url", f"{lab.hactl_scheme}://{n2.ip}:8008,{lab.hactl_scheme}://{n1.ip}:8008",
              "switchover", n2.ip, "--timeout", "2")
    wait_status(lab, "without your confirmation")
    lab.heal()
    check_rows(lab.wait_primary(n2), 20)


@only_full
def a_reader_gives_the_successor_its_wal(run):
    """Only a member without a vote has received the last commits of a primary that is lost."""
    lab = labs.Lab(f"{run.dir}/c0", nodes=2, readers=1, witnesses=1, failover="auto", is_sync=False)
    run.labs.append(lab)
    lab.up()
    lab.start()
    n1 = make_table(lab)
    n2, reader = (n for n in lab.databases if n is not n1)
    receiver = n2.process("walreceiver")
    receiver.kill(signal.SIGSTOP)
    insert(n1, 20000)  # more than its socket holds
    wait_rows(reader, 20000)
    n1.power_off()
    receiver.kill(signal.SIGTERM)
    receiver.kill(signal.SIGCONT)
    check_rows(lab.wait_primary(n2), 20000)


def damage_unreplayed(n1, n2):
    """101 rows, the first of which n2 has received with one wrong bit."""
    n1.sql("INSERT INTO t VALUES (0, 'DAMAGED HERE')")
    insert(n1, 100)
    lsn = n1.sql("SELECT pg_current_wal_flush_lsn()")
    segment = n1.sql(f"SELECT pg_walfile_name('{lsn}')")
    labs.wait_for("the WAL", lambda: n2.sql(f"SELECT pg_last_wal_receive_lsn() >= '{lsn}'") == "t")
    with open(f"{n2.pgdata}/pg_wal/{segment}", "r+b") as wal:
        wal.seek(wal.read().index(b"DAMAGED HERE"))
        wal.write(b"E")


@only_full
def a_successor_with_a_damaged_record_is_not_promoted(run):
    """One bit is wrong in WAL that it has received and not replayed."""
    lab = run.cluster(failover="auto", env={"HA_SYNC": "quorum"})
    n1, n2, _ = lab.nodes
    make_table(lab)
    n2.sql("SELECT pg_wal_replay_pause()")
    labs.wait_for("the pause", lambda: n2.status()["members"][1]["rule"] == 380)
    damage_unreplayed(n1, n2)
    n1.kill_postmaster()
    n2.wait_logged("rule=317", seconds=60)
    check_rows(lab.wait_healthy(), 101)


@only_full
def a_successor_whose_damage_shows_only_in_its_promotion_acknowledges_nothing(run):
    """A reader blocks its replay. tests/cluster/fence shows that the fence obeys the position."""
    lab = run.cluster(failover="auto", is_sync=False)
    n1, n2, _ = lab.nodes
    make_table(lab)
    n1.sql("CREATE TABLE held (i int)")
    labs.wait_for("the table", lambda: n2.sql("SELECT count(*) FROM held", check=False) == "0")
    n2.alter_system("max_standby_streaming_delay = -1")
    psql = labs.PSQL, "-XAth", n2.ip, "-U", "postgres"
    reader = lab.client_popen(*psql, "-c", "BEGIN; TABLE held; SELECT pg_sleep(600)")
    labs.wait_for("the reader", lambda: n2.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1")
    n1.sql("DROP TABLE held")
    damage_unreplayed(n1, n2)
    n1.kill_postmaster()
    n2.wait_logged("rule=317", seconds=60)
    reader.kill()
    least = n2.exec("od", "-An", "-tu8", "-j176", "-N8", "/run/hawser/fence/lease").stdout
    check(int(least) != 0, "the fence was not told the position")
    check("selected new timeline" in n2.log_text(), "it was not promoted")
    check("rule=328 " not in n2.log_text(), "the promotion was only given up")
    check_rows(lab.wait_healthy(), 101)


@only_full
def a_plan_names_the_logical_slots_that_are_lost(run):
    """And the status does not say that nothing is lost."""
    lab = run.cluster(env={"HA_SYNC": "quorum", "POSTGRESQL_CONF": "wal_level=logical",
                           "HA_FAILOVER_SLOTS": "requested"})
    n1, n2, _ = lab.nodes
    wait_settled(lab)
    n1.sql("SELECT pg_create_logical_replication_slot('orders', 'pgoutput')")
    wait_status(lab, "without losing commits; a failover would lose the logical replication slots")
    wait_status(lab, "slots orders")
    plan = lab.hactl("plan", n2.name).stdout
    check("At risk: the logical replication slots orders" in plan, f"the plan says: {plan}")
    n1.sql("SELECT pg_drop_replication_slot('orders')")
    wait_status(lab, "without data loss")
    n1.sql("CREATE DATABASE other")
    n1.exec(labs.PSQL, "-Xh", "/run/postgresql", "-U", "postgres", "other", "-c",
            "CREATE UNLOGGED TABLE cache AS SELECT 1")
    wait_status(lab, "without losing commits; a failover would lose the rows of unlogged tables")
    plan = lab.hactl("plan", n2.name).stdout
    check("At risk: nothing" in plan, f"the plan says: {plan}")
    n1.sql("DROP DATABASE other", "CREATE UNLOGGED TABLE empty (i text PRIMARY KEY)")
    wait_status(lab, "without data loss")


@scenario
def only_a_command_after_the_loss_promotes_a_standby_that_lacks_commits(run):
    """Neither a switchover that was waiting nor HA_FAILOVER=auto, set in the outage, agrees."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared", is_sync=False,
                      env={"HA_BOOT_GRACE_MS": "0"})
    n1, n2 = lab.databases
    make_table(lab)
    n2.power_off()
    insert(n1, 20)
    labs.wait_for("n2 to be declared", lambda: lab.hactl("declare", n2.ip).returncode == 0, 60)
    labs.let_pass(2)
    n1.power_off()
    n2.start()
    said = wait_status(lab, f"hactl switchover {n2.name}")
    check(f"commits on {n1.name} that no standby" in said, f"the loss is not shown: {said}")
    done = lab.hactl("settings", "set", "HA_FAILOVER=auto")
    labs.wait_for(f"the new policy ({done.stderr})",
                  lambda: n2.status()["declaration"]["failover"] == "auto", 60)
    labs.let_pass(3)
    check(n2.status()["reign"]["holder"] == n1.ip, "the standby took over without a consent")
    check(lab.hactl("switchover", n2.name).returncode == 0, "the named command fails")
    reign = n2.status()["reign"]
    check(reign["consent"] == "command" and " at " in reign["consent_by"], f"no record: {reign}")
    check_rows(n2, 0)
