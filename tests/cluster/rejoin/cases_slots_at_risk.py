"""Logical slots that were created without the option `failover`."""
from advice import findings, follow, wait_finding
from cases_slots import REQUESTED, Subscriber, check_fed, copied
from clusters import labs
from harness import Skip, check, scenario, wait_for
from rejoinlab import cluster

LOGICAL = {"POSTGRESQL_CONF": "wal_level=logical"}
FLAGS = ("SELECT string_agg(slot_name || '=' || failover, ' ' ORDER BY slot_name)"
         " FROM pg_replication_slots WHERE slot_type = 'logical'")


def need_failover_slots():
    if labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL has failover slots from 17 on")


def replication_command(lab, text):
    return lab.client(f"{labs.BIN}/psql", "-XAt", "-c", text, f"host={lab.primary().ip} "
                      f"user={lab.user} dbname=postgres replication=database "
                      f"passfile={lab.dir}/secrets/pgpass").stdout


@scenario
def a_slot_that_a_reboot_would_lose_is_a_warning_whose_advice_saves_it(run):
    need_failover_slots()
    lab = cluster(run, env=REQUESTED)
    old = lab.primary()
    writers = run.writers(lab, threads=1)
    old.sql("CREATE PUBLICATION feed FOR TABLE hawser_ledger")
    feed = Subscriber(lab)
    try:
        feed.subscribe(failover=False)
        follow(lab, "slot_at_risk")
        wait_for("a copy", lambda: any(copied(n) for n in lab.nodes if n is not old), 120)
        old.stop_agent(120)
        new = lab.wait_successor(old)
        writers.wait_acks(labs.boottime_ns(), new.ip)
        writers.stop()
        check_fed(lab, feed)
        check(not findings(new, "slot_lost"), "the converted slot was lost")
    finally:
        feed.stop()


@scenario
def a_new_installation_converts_every_slot_and_warns_of_missing_copies(run):
    need_failover_slots()
    lab = cluster(run, env={"POSTGRESQL_CONF": "wal_level=logical|hot_standby_feedback=off"})
    primary = lab.primary()
    primary.sql("SELECT pg_create_logical_replication_slot('polled', 'pgoutput')")
    replication_command(lab, "CREATE_REPLICATION_SLOT brief TEMPORARY LOGICAL pgoutput")
    replication_command(lab, "CREATE_REPLICATION_SLOT feed LOGICAL pgoutput")
    replication_command(lab, "CREATE_REPLICATION_SLOT prepared LOGICAL pgoutput (TWO_PHASE)")
    check(primary.sql(FLAGS) == "feed=true polled=true prepared=true", primary.sql(FLAGS))
    follow(lab, "slot_not_copied", after=lambda _finding: lab.hactl(
        "settings", "set", "hot_standby_feedback=on", check=True))


@scenario
def a_slot_is_not_at_risk_where_a_reboot_keeps_the_primary(run):
    lab = cluster(run, failover="declared", env=REQUESTED)
    primary = lab.primary()
    primary.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
    standby = next(n for n in lab.nodes if n is not primary)
    wait_for("the slot to be known", lambda: "feed" in lab.hactl("plan", standby.name).stdout)
    check(not findings(primary, "slot_at_risk"), "the standbys would wait for the primary")
    lab.hactl("settings", "set", "HA_RETURN=never", check=True)
    finding = wait_finding(lab, "slot_at_risk")
    check(("command" in finding) == (labs.PG_MAJOR >= 17), f"{finding}")
