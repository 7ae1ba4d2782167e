"""Replication slots: of members, and of people."""
import json
import os
import signal
import time

from rejoinlab import Since, cluster, wait_ready
from clusters import labs
from harness import Skip, check, only_full, scenario, wait_for

# Only the slots that were created with the option `failover` follow the primary.
REQUESTED = {"POSTGRESQL_CONF": "wal_level=logical", "HA_FAILOVER_SLOTS": "requested"}


def slots(node):
    """What the server says; one that says nothing is asked again."""
    def said():
        text = node.sql("SELECT slot_name, restart_lsn FROM pg_replication_slots", check=False)
        return None if text is None else [dict(x.split("|") for x in text.splitlines())]
    return labs.wait_for(f"{node.name} to say which slots it has", said, 60)[0]


def wait_lost(lab, node, name):
    for verb in "events", "status", "doctor":
        labs.wait_for(f"hactl {verb} to name the slot", lambda verb=verb: (
            f"has lost the replication slots {name}" in lab.hactl(verb).stdout), 30, every=0.3)
    # Another member may have reported the slot before this one.
    labs.wait_for("the metric to count one slot", lambda: node.metric("hawser_slots_lost") == 1, 30)


@only_full
def a_slot_that_a_copy_takes_from_a_standby_is_reported_also_after_a_restart(run):
    """A consumer streams from the standby. The cluster's slots come back by themselves."""
    lab = cluster(run)
    n1, n2, _ = lab.nodes
    n1.sql("SELECT pg_create_physical_replication_slot('archive', true)")
    labs.wait_for("the standby to have the slot", lambda: "archive" in slots(n2), 30)
    n2.sql("SELECT pg_create_physical_replication_slot('own', true)")
    done = lab.hactl("reinit", n2.name, "--wait", "--force", seconds=120)
    check(done.returncode == 0, f"hactl reinit: {done.stdout}{done.stderr}")
    wait_lost(lab, n2, "own")
    n2.stop_agent()
    n2.start()
    lab.wait_healthy()
    wait_lost(lab, n2, "own")
    said = n2.log_text().count("ev=slots rule=745")
    check(said == 1, f"the loss was announced {said} times")


@only_full
def a_slot_for_failover_is_at_risk_until_the_standby_can_use_its_copy(run):
    if labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL copies logical slots to standbys from 17 on")
    lab = cluster(run, env=REQUESTED)
    n1, n2, n3 = lab.nodes

    def wait_risk(node, text):
        def plan():
            return lab.hactl("plan", node.name).stdout
        wait_for(f"the plan to risk {text}", lambda: f"At risk: {text}" in plan(), 60, every=0.3,
                 saw=plan)
    n3.alter_system("hot_standby_feedback = off")
    n1.sql("SELECT pg_create_logical_replication_slot('plain', 'pgoutput')",
           "SELECT pg_create_logical_replication_slot('feed', 'pgoutput', failover => true)")

    def advance():
        n1.sql("SELECT pg_log_standby_snapshot()",
               "SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())")
        return copied(n2)
    labs.wait_for("the copy", advance, 90, every=1)
    wait_risk(n2, "the logical replication slots plain, whose")
    wait_risk(n3, "the logical replication slots plain, feed, whose")
    done = lab.hactl("declare", n2.ip)
    check(done.returncode == 0, f"hactl declare: {done.stdout}{done.stderr}")
    lab.wait_primary(n2)
    wait_lost(lab, n2, "plain")


@scenario
def slots_outlive_a_switchover(run):
    """People's physical slots are on every member; lost logical ones are named; who is away for
    longer than HA_SLOT_TTL has none."""
    lab = cluster(run, env={**REQUESTED, "HA_SLOT_TTL": "20"})
    n1, n2, n3 = lab.nodes
    of = {n: "hawser_" + n.ip.replace(".", "_") for n in lab.nodes}
    n1.sql("SELECT pg_create_physical_replication_slot('archive', true)")
    n1.sql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
    n1.sql("CREATE TABLE filler AS SELECT repeat('x', 1000) AS t FROM generate_series(1, 5000)")
    at = n1.sql("SELECT pg_current_wal_flush_lsn()")  # no slot is advanced beyond that
    n1.sql(f"SELECT pg_replication_slot_advance('archive', '{at}')")
    for n in (n2, n3):
        labs.wait_for(f"{n.name} to have the slot where it is",
                      lambda n=n: slots(n).get("archive") == at, 30)
    begun = n2.sql("SELECT pg_last_wal_replay_lsn()")

    def follows():
        n1.sql("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 8 << 20))")
        return n2.sql(f"SELECT restart_lsn >= '{begun}' FROM pg_replication_slots"
                      f" WHERE slot_name = '{of[n3]}'", check=False) == "t"
    labs.wait_for("a standby's slot for another one to follow it after 16 MB", follows, 30, every=2)
    log = Since(n2)
    done = lab.hactl("declare", n2.ip)
    check(done.returncode == 0, f"hactl declare: {done.stdout}{done.stderr}")
    lab.wait_primary(n2)
    check(slots(n2).get("archive") == at, "the slot did not outlive the switchover")
    log.wait(r'ev=slot_lost .*logical replication slot "cdc" ')
    check(not log.said(r'slot_lost .*"archive"'), "a slot that is here is called lost")
    wait_lost(lab, n2, "cdc")
    lab.wait_healthy()
    labs.wait_for("the old primary to hold back no WAL for the logical one",
                  lambda: "cdc" not in slots(n1), 30)
    check("archive" in slots(n1), "the old primary dropped a slot of the cluster")
    n2.sql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
    labs.wait_for("the warning to end", lambda: n2.metric("hawser_slots_lost") == 0, 30)
    n2.sql("SELECT pg_drop_replication_slot('archive')")
    for n in (n1, n3):
        labs.wait_for(f"{n.name} to drop what the primary dropped",
                      lambda n=n: "archive" not in slots(n), 30)
    n3.stop_agent()
    check(of[n3] in slots(n2), "a slot went before its time")
    for n in (n1, n2):
        labs.wait_for(f"{n.name} to have no slot for who is away",
                      lambda n=n: of[n3] not in slots(n), 60)
    n3.start()
    labs.wait_for("it to be back", lambda: of[n3] in slots(n1) and of[n3] in slots(n2), 60)
    lab.wait_healthy()


@scenario
def a_logical_slot_outlives_a_crash_but_not_a_switchover_and_back(run):
    """The successor never tells the demoted server its slots, as if the role came back first."""
    lab = cluster(run, failover="declared", env=REQUESTED)
    n1, n2, _ = lab.nodes
    n1.sql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')",
           "SELECT pg_create_physical_replication_slot('archive', true)")
    wait_for("the standby to know the slots", lambda: "archive" in slots(n2))
    n1.power_off()
    n1.start()
    lab.wait_healthy()
    check("cdc" in slots(n1), "a primary without a successor has dropped its slot")
    n1.sql("REVOKE SELECT ON pg_replication_slots FROM PUBLIC")
    for node in n2, n1:
        lab.hactl("switchover", node.ip, check=True)
        lab.wait_healthy()
    check("cdc" not in slots(n1), "the slot that was called lost is back")
    check("archive" in slots(n1), "a physical slot was dropped")
    wait_lost(lab, n1, "cdc")


@only_full
def slots_of_people_cost_nothing_at_rest(run):
    """Nobody asks for them, and the agents wake up about as often as without them. A change is
    copied all the same."""
    def wake_ups():
        woken = []
        for n in lab.nodes:
            with open(f"/proc/{n.agent.pid}/status", encoding="utf-8") as f:
                woken.append(int(f.read().split("\nvoluntary_ctxt_switches:")[1].split()[0]))
        return woken

    def logins():
        return n1.log_text().count("connection authorized: user=replicator")

    def wake_ups_per_second(seconds):
        before, begun = wake_ups(), time.monotonic()
        labs.let_pass(seconds)
        return max(a - b for a, b in zip(wake_ups(), before)) / (time.monotonic() - begun)

    def rests():
        before = logins()
        return wake_ups_per_second(8) < without_slots + 5 and logins() == before
    lab = cluster(run, env={"POSTGRESQL_CONF": "log_connections=on"})
    n1, n2, _ = lab.nodes
    without_slots = min(wake_ups_per_second(4) for _ in range(3))
    n1.sql("SELECT pg_create_physical_replication_slot('first', true)")
    labs.wait_for("the standby to have the slot", lambda: "first" in slots(n2), 30)
    check(logins() > 0, "the log does not show the standbys' sessions")
    labs.wait_for("eight seconds of rest", rests, 120)
    n1.sql("SELECT pg_create_physical_replication_slot('second', true)")
    labs.wait_for("the standby to have the next one", lambda: "second" in slots(n2), 30)


class Subscriber:
    """A PostgreSQL beside the cluster that takes the ledger from whoever is its primary."""

    def __init__(self, lab):
        self.lab = lab
        self.dir = f"{lab.dir}/subscriber"
        os.makedirs(self.dir)
        labs.shutil.copy(f"{lab.dir}/secrets/pgpass", f"{self.dir}/pgpass")
        labs.run("chown", "-R", "postgres", self.dir)
        self.run("initdb", "-D", f"{self.dir}/data", "-A", "trust", "-N")
        self.run("pg_ctl", "-w", "-D", f"{self.dir}/data", "-l", f"{self.dir}/log", "-o",
                 f"-c listen_addresses='' -c unix_socket_directories={self.dir} -c fsync=off",
                 "start")

    def run(self, program, *args, check=True):
        return self.lab.client("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
                               "env", "-i", "LC_ALL=C.UTF-8", f"{labs.BIN}/{program}", *args,
                               check=check, stdin=labs.subprocess.DEVNULL)

    def sql(self, text):
        return self.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", self.dir, "-d", "postgres",
                        "-c", text).stdout.strip()

    def subscribe(self, failover=True):
        """With the manual's options. In this order, a member without power precedes the primary."""
        hosts = ",".join(n.ip for n in reversed(self.lab.databases))
        self.sql("CREATE TABLE hawser_ledger (writer int, seq bigint, PRIMARY KEY (writer, seq))")
        self.sql(f"CREATE SUBSCRIPTION feed CONNECTION 'host={hosts} user=postgres dbname=postgres"
                 f" passfile={self.dir}/pgpass target_session_attrs=read-write"
                 f" tcp_user_timeout=10000' PUBLICATION feed WITH (failover = {failover})")

    def rows(self):
        return set(self.sql("SELECT writer || ' ' || seq FROM hawser_ledger").split("\n"))

    def stop(self):
        self.run("pg_ctl", "-D", f"{self.dir}/data", "-m", "immediate", "stop", check=False)


def copied(node):
    return node.sql("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed' AND synced"
                    " AND NOT temporary", check=False) == "1"


def waited_for(node):
    return set(filter(None, (node.sql("SHOW synchronized_standby_slots", check=False) or "")
                      .split(",")))


def check_fed(lab, feed, seconds=60):
    """All that the primary has arrives, and nothing else ever did."""
    def rows():
        return set(lab.wait_primary().sql("SELECT writer || ' ' || seq FROM hawser_ledger",
                                          seconds=60).split("\n"))
    want = rows()
    labs.wait_for("the subscriber to have all rows", lambda: want <= feed.rows(), seconds)
    extra = feed.rows() - rows()  # a write may be committed after its client has gone
    check(not extra, f"the subscriber has {len(extra)} rows that the primary has not: "
          f"{sorted(extra)[:3]}")
    return len(want)


@scenario
def a_subscriber_goes_on_after_switchover_and_failover(run):
    """PostgreSQL 17: a logical slot with failover = true is on every standby, so a subscriber goes
    on where it was; it never has what the next primary lacks; and an absent standby stops it for
    seconds only."""
    if labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL copies logical slots to standbys from 17 on")
    lab = cluster(run, failover="auto", env={"POSTGRESQL_CONF": "wal_level=logical"})
    n1, n2, n3 = lab.nodes
    of = {n: "hawser_" + n.ip.replace(".", "_") for n in lab.nodes}
    writers = run.writers(lab, threads=4)
    n1.sql("CREATE PUBLICATION feed FOR TABLE hawser_ledger")
    feed = Subscriber(lab)
    try:
        check(waited_for(n1) == set(), "standbys are named though no slot is to survive a failover")
        feed.subscribe()
        labs.wait_for("both standbys to be waited for",
                      lambda: waited_for(n1) == {of[n2], of[n3]}, 60)
        for n in (n2, n3):
            labs.wait_for(f"{n.name} to have the slot", lambda n=n: copied(n), 60)
        log = Since(n2)
        done = lab.hactl("declare", n2.ip)
        check(done.returncode == 0, f"hactl declare: {done.stdout}{done.stderr}")
        lab.wait_primary(n2)
        writers.wait_acks(labs.boottime_ns(), n2.ip)
        check(not log.said("slot_lost"), "a slot that came along is called lost")
        labs.wait_for("the old primary to have a copy instead of its own slot",
                      lambda: copied(n1), 60)
        labs.wait_for("the others to be waited for",
                      lambda: waited_for(n2) == {of[n1], of[n3]}, 60)

        # Failover: the power of the primary is cut while rows flow.
        wait_ready(lab)
        n2.power_off()
        new = lab.wait_primary()
        check(new is not n2, "the dead one is the primary")
        writers.wait_acks(labs.boottime_ns(), new.ip)
        writers.stop()
        run.note(f"{check_fed(lab, feed)} rows")
        third = n3 if new is n1 else n1
        labs.wait_for("the one that is left to be waited for",
                      lambda: waited_for(new) == {of[third]}, 60)

        # Who comes back has the slot again, whatever its own was on the timeline that it left.
        n2.start()
        lab.wait_healthy()
        labs.wait_for("it to have the slot", lambda: copied(n2), 60)
        labs.wait_for("both to be waited for",
                      lambda: waited_for(new) == {of[n2], of[third]}, 60)

        # One goes silent with its connections open: rows stop for a while, not for good.
        # The primary then needs n2's grants, which begin when n2's promise to itself has expired.
        labs.wait_for("n2 to grant the primary's lease", lambda: (
            json.loads(n2.http("/hawser/explain")[1])["promise"]["holder"] == new.ip), 30)
        frozen = [third.agent, third.postmaster()]
        frozen += [labs.Process(pid) for pid in labs.descendants(third.postmaster().pid)]
        for process in frozen:
            process.kill(signal.SIGSTOP)
        began = time.monotonic()
        new.sql("INSERT INTO hawser_ledger VALUES (99, 1)")
        labs.wait_for("the row to arrive all the same", lambda: "99 1" in feed.rows(), 60)
        run.note(f"an absent standby: {time.monotonic() - began:.1f} s")
        check(waited_for(new) == {of[n2]}, "the absent one is waited for")
        third.power_off()
        third.start()
        lab.wait_healthy()
        labs.wait_for("both to be waited for again", lambda: len(waited_for(new)) == 2, 60)

        # A planned move right after a standby died: the server's end waits for nobody.
        wait_ready(lab)
        third.power_off()
        began = time.monotonic()
        done = lab.hactl("switchover", n2.ip)
        check(done.returncode == 0, f"hactl switchover: {done.stdout}{done.stderr}")
        lab.wait_primary(n2)
        run.note(f"a move beside a dead standby: {time.monotonic() - began:.1f} s")
        n2.sql("INSERT INTO hawser_ledger VALUES (99, 2)")
        labs.wait_for("the row to arrive", lambda: "99 2" in feed.rows(), 60)
        check_fed(lab, feed)
    finally:
        feed.stop()


def advance_until(primary, what, condition):
    """As a consumer of the slot `feed` does."""
    def advance():
        primary.sql("SELECT txid_current()", "SELECT pg_log_standby_snapshot()",
                    "SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())", check=False)
        return condition()
    wait_for(what, advance, 120, every=0.5)


@scenario
def a_restart_of_the_declared_primary_loses_no_slot_for_failover(run):
    """The first standby by rank has no copy, and at first neither has the returning primary."""
    if labs.PG_MAJOR < 17:
        raise Skip("PostgreSQL copies logical slots to standbys from 17 on")
    lab = cluster(run, failover="declared", env=REQUESTED)
    n1, n2, n3 = lab.nodes
    n2.alter_system("sync_replication_slots = off")
    n1.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput', failover => true)")
    advance_until(n1, "the copy", lambda: copied(n3) and
                  "feed" in lab.hactl("plan", n2.name).stdout and
                  "feed" not in lab.hactl("plan", n3.name).stdout)
    n1.alter_system("hot_standby_feedback = off", reload=False)
    n1.stop_agent()
    check(lab.wait_successor(n1) is n3, "the successor is the standby without the slot")
    n3.sql("SELECT txid_current()")
    n1.start()
    wait_for("the status to say why the role stays", lambda: any(
        f.get("rule") == 220 and "slot" in f["text"] for f in n3.status()["findings"]), every=0.3,
        saw=lambda: lab.hactl("status").stdout)
    n1.sql("ALTER SYSTEM RESET hot_standby_feedback", "SELECT pg_reload_conf()")
    advance_until(n3, "the role to return", n1.is_writable)
    n1.sql("SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())")
    check(n1.metric("hawser_slots_lost") == 0, "a slot is called lost")


@scenario
def a_logical_slot_outlives_a_restart_of_the_declared_primary(run):
    """If the primary stays away, an operator need not wait for it."""
    lab = cluster(run, failover="declared", env=REQUESTED)
    n1, n2, _ = lab.nodes
    n1.sql("CREATE TABLE t (i int)",
           "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')",
           "INSERT INTO t VALUES (1)")
    wait_for("the slot to be known", lambda: "cdc" in n1.status().get("at_risk", ""))
    n1.stop_agent()
    n1.start()
    lab.wait_primary(n1).sql("INSERT INTO t VALUES (2)")
    lab.wait_healthy()
    changes = n1.sql("SELECT data FROM pg_logical_slot_get_changes('cdc', NULL, NULL)")
    check("i[integer]:1" in changes and "i[integer]:2" in changes, changes)
    check(all(n.metric("hawser_slots_lost") == 0 for n in lab.nodes), "a slot is called lost")
    n1.stop_agent()
    wait_for("the status to say what writes wait for", lambda: all(
        text in lab.hactl("status").stdout for text in ("replication slots", "hactl switchover")),
        every=0.3, saw=lambda: lab.hactl("status").stdout)
    lab.hactl("switchover", n2.ip, check=True)
    check(n2.sql("SELECT count(*) FROM t") == "2", "a row is lost")


@scenario
def each_command_that_hands_over_names_what_was_made_a_moment_ago(run):
    lab = cluster(run, failover="declared", env=REQUESTED)
    n1, n2, _ = lab.nodes

    def check_says(text, *words):
        done = lab.hactl(*words, check=True, seconds=120)
        check(text in done.stdout + done.stderr, f"hactl {words}: {done.stdout}{done.stderr}")
    n1.sql("CREATE PUBLICATION keeps_tables_unlogged")
    for _ in range(2):
        n1.sql("CREATE UNLOGGED TABLE cache AS SELECT 1")
        check_says("At risk: the rows of unlogged tables", "plan", n2.name)
        n1.sql("DROP TABLE cache", "CHECKPOINT")
        check_says("At risk: nothing", "plan", n2.name)
    n1.sql("SELECT pg_create_logical_replication_slot('first', 'pgoutput')")
    check_says("slots first,", "switchover", n2.name, "--scheduled", "2099-01-01T00:00:00Z")
    lab.hactl("flush", "switchover", check=True)
    n1.sql("SELECT pg_create_logical_replication_slot('second', 'pgoutput')")
    check_says("slots first, second,", "switchover", n2.name)
    lab.wait_healthy()
    check(any("ev=at_risk" in n.log_text() for n in lab.nodes), "no log names the loss")
    n2.sql("CREATE UNLOGGED TABLE cache AS SELECT 1")
    check_says("the rows of unlogged tables", "declare", n1.ip)
