"""Synchronous replication: nothing acknowledged is lost; nothing is shown before it could be."""
import os
import signal
import subprocess

from clusters import labs, no_two_primaries_and_none_lost, sync_of, wait_commits, wait_said
from harness import check, only_full, scenario


def local_sql(node, text):
    """On the agent's own socket, where no gate is."""
    done = node.exec("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "psql",
                     "-X", "-A", "-t", "-q", "-h", "/run/hawser", "-U", "postgres", "-c", text,
                     check=False)
    return done.stdout.strip() if done.returncode == 0 else None


def freeze_server(node, sig):
    """All processes of its PostgreSQL, and not its agent."""
    p = node.postmaster()
    p.kill(sig)  # first, so that it forks no more
    for pid in labs.descendants(p.pid):
        labs.Process(pid).kill(sig)


def cluster(run, mode, **more):
    env = {"HA_SYNC": mode, **more.pop("env", {})}
    lab = run.cluster(failover="auto", env=env, **more)
    # Commits are held as soon as enough standbys stream; the rule changes with each further one.
    labs.wait_for("every standby to be on record",
                  lambda: len(sync_of(lab).get("set", [])) == len(lab.databases) - 1,
                  saw=lambda: sync_of(lab))
    sync = wait_commits(lab, "held")
    check(sync["count"] == sync["wanted"], f"on record: {sync}")
    return lab


def primary_dies(run, mode, deed=lambda n: n.power_off(), **more):
    """The primary's end under 8 writers: who takes over has every acknowledged write."""
    lab = cluster(run, mode, **more)
    w = run.writers(lab)
    old = lab.wait_primary()
    at = labs.boottime_ns()
    deed(old)
    labs.wait_for("another node to acknowledge writes",
                  lambda: [a for a in w.acks() if a.sent > at and a.host != old.ip], 60)
    outage = labs.outage_ms(w.acks(), at)
    for n in lab.nodes:
        if not (n.agent and n.agent.alive()):
            n.start()
    lab.wait_healthy()
    wait_commits(lab, "held")
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"HA_SYNC={mode}: outage {outage:.0f} ms, {len(acks)} acknowledged, 0 lost")


@scenario
def sync_on_primary_dies(run):
    """HA_SYNC=on, the primary's power goes: 0 lost."""
    primary_dies(run, "on")


@only_full
def sync_quorum_primary_dies(run):
    """HA_SYNC=quorum, 2 of 5 members' disks: the primary's power goes, 0 lost."""
    primary_dies(run, "quorum", nodes=5)


@only_full
def sync_strict_primary_dies(run):
    """HA_SYNC=strict, kill -9 of the agent: 0 lost."""
    primary_dies(run, "strict", deed=lambda n: n.kill_agent())


@only_full
def sync_on_falls_back_says_so_and_comes_back(run):
    """The last standby of HA_SYNC=on ends: commits go on alone, loudly; then they wait again."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", env={"HA_SYNC": "on"})
    n1, n2 = lab.databases
    wait_commits(lab, "held")
    w = run.writers(lab)
    n2.power_off()
    at = labs.boottime_ns()
    sync = wait_commits(lab, "asynchronous")
    check(sync["count"] == 0, f"asynchronous, but on record: {sync}")
    w.wait_acks(labs.boottime_ns())
    run.note(f"writes stood still for {labs.outage_ms(w.acks(), at):.0f} ms")
    n1.wait_log_line(" error ", "ev=sync ")
    said = lab.hactl("guarantee")
    check("ASYNCHRONOUS" in said.stdout and said.returncode == 0, f"hactl: {said.stdout}")
    check("asynchronous" in lab.hactl("status").stdout, "hactl status does not say so")
    n2.start()
    lab.wait_healthy()
    wait_commits(lab, "held")
    wait_said(lab, "guarantee", "every commit is stored on")
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@only_full
def sync_strict_blocks_and_a_flapping_standby_changes_nothing(run):
    """HA_SYNC=strict without its standby acknowledges nothing; with it, writes go on."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", env={"HA_SYNC": "strict"})
    n1, n2 = lab.databases
    wait_commits(lab, "held")
    w = run.writers(lab)
    for _ in range(2):
        before = sync_of(lab)
        freeze_server(n2, signal.SIGSTOP)
        stopped = labs.boottime_ns()
        labs.holds_for("no write is acknowledged without a standby", lambda t=stopped: not any(
            a.sent > t + 500_000_000 for a in w.acks()), 5)
        after = sync_of(lab)
        check((after["set"], after["count"]) == (before["set"], before["count"]),
              f"the set changed: {before} {after}")
        freeze_server(n2, signal.SIGCONT)
        w.wait_acks(labs.boottime_ns())
    check(lab.wait_primary() is n1, "the role moved")
    no_two_primaries_and_none_lost(w, lab)


@only_full
def sync_switchovers_lose_nothing(run):
    """Switchovers with HA_SYNC=quorum: no write is missing, and commits are held again."""
    lab = cluster(run, "quorum")
    w = run.writers(lab)
    outages = []
    for i in range(2):
        to = lab.nodes[(i + 1) % 3]
        at = labs.boottime_ns()
        done = lab.hactl("declare", to.ip)
        check(done.returncode == 0, f"hactl declare: {done.stderr}")
        lab.wait_primary(to)
        w.wait_acks(labs.boottime_ns())
        outages.append(labs.outage_ms(w.acks(), at))
        lab.wait_healthy()
        wait_commits(lab, "held")
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"{len(acks)} acknowledged, outage ms " + " ".join(f"{o:.0f}" for o in outages))


@scenario
def a_commit_that_waited_is_not_shown_before_a_standby_has_it(run):
    """kill -9 of a primary in whose WAL lies a commit that no standby has: after the restart in
    place (declared) nobody sees the row before a standby has it."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared", env={"HA_SYNC": "strict"})
    n1, n2 = lab.databases
    wait_commits(lab, "held")
    n1.sql("CREATE TABLE seen (id int)")
    freeze_server(n2, signal.SIGSTOP)
    waiting = lab.client_popen("psql", "-X", "-q", "-h", n1.ip, "-U", "postgres", "-c",
                               "INSERT INTO seen VALUES (1)")
    labs.wait_for("the commit to wait",
                  lambda: local_sql(n1, "SELECT count(*) FROM pg_stat_activity"
                                        " WHERE wait_event = 'SyncRep'"
                                        " AND query LIKE 'INSERT INTO seen%'") == "1", 30)
    end = local_sql(n1, "SELECT pg_current_wal_flush_lsn()")
    old = n1.postmaster()
    n1.kill_postmaster()
    check(waiting.wait(30 * labs.stretch()) != 0, "the commit was acknowledged without a standby")
    labs.wait_for("the old server to be gone", lambda: not old.alive(), 30)
    labs.wait_for("the row to be recovered",
                  lambda: local_sql(n1, "SELECT count(*) FROM seen") == "1", 60)
    at = labs.boottime_ns()
    seen = []
    labs.wait_for("three seconds of clients that look",
                  lambda: seen.append(n1.sql("SELECT count(*) FROM seen", check=False))
                  or labs.boottime_ns() > at + 3_000_000_000)
    check(set(seen) == {None}, f"a client was let in before a standby had the row: {seen}")
    freeze_server(n2, signal.SIGCONT)
    labs.wait_for("clients to be let in", lambda: n1.sql("SELECT count(*) FROM seen",
                                                         check=False), 60)
    has = n2.sql(f"SELECT pg_last_wal_receive_lsn() >= '{end}'")
    check(has == "t", "clients were let in, and the standby has less")
    check(n1.sql("SELECT count(*) FROM seen") == "1", "the row is gone")
    check(lab.wait_primary() is n1, "the role moved")
    wait_commits(lab, "held")
    run.note(f"{len(seen)} attempts of clients were refused")


def alter_system(lab, node, text):
    """Changed and loaded in one session: what a look finds in between is put back unloaded."""
    done = lab.client(labs.PSQL, "-X", "-q", "-h", node.ip, "-U", "postgres", "-c",
                      "SET ha_fence.owned = ''", "-c",  # or the module refuses it
                      f"ALTER SYSTEM {text}", "-c", "SELECT pg_reload_conf()", check=False,
                      env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
    check(done.returncode == 0, f"ALTER SYSTEM {text}: {done.stderr}")


@scenario
def a_changed_rule_of_commits_is_put_back_and_the_guarantee_withdrawn(run):
    """HA_SYNC=on, and a superuser sets synchronous_standby_names: seen, said, put back; and what
    was set for psql in the container reaches none of the agent's own sessions."""
    lab = cluster(run, "on", env={
        "PGPASSWORD": "a person's", "PGOPTIONS": "-c statement_timeout=1"})
    n1 = lab.wait_primary()
    show = "SHOW synchronous_standby_names"
    rule = n1.sql(show)
    n1.sql("CREATE TABLE t (i int)")
    for value in "", "nosuch":
        said = f"synchronous_standby_names was set by ALTER SYSTEM ('{value}')"
        at = labs.boottime_ns()
        alter_system(lab, n1, f"SET synchronous_standby_names = '{value}'")
        labs.wait_for("the agent's word about it", lambda: said in n1.log_text(), 30, every=0.02)
        labs.wait_for("the agent's own rule", lambda: n1.sql(show) == rule, 30, every=0.02)
        run.note(f"'{value}' was put back after {(labs.boottime_ns() - at) / 1e6:.0f} ms")
        # With 'nosuch' it would wait for ever; the fence cuts one that did not wait.
        labs.wait_for("a commit", lambda: n1.sql("INSERT INTO t VALUES (1) RETURNING i",
                                                 check=False))
        wait_commits(lab, "held")
    n1.wait_logged(" error ev=sync ")
    wait_said(lab, "guarantee", "every commit is stored on")

    alter_system(lab, n1, "SET synchronous_commit = 'local'")  # anybody's choice: left, but said
    wait_commits(lab, "overridden")
    wait_said(lab, "guarantee", "NOT GUARANTEED: synchronous_commit")
    wait_said(lab, "status", "NOT GUARANTEED")
    check("hawser_sync_overridden" in n1.http("/metrics")[1], "nor do the metrics")
    alter_system(lab, n1, "RESET synchronous_commit")
    wait_commits(lab, "held")


@scenario
def foreign_standby_names_cost_no_promised_write(run):
    """Commits wait for two, and the agent cannot put the setting back: fewer, then a stranger."""
    lab = run.cluster(lease_ms=30000, failover="declared",
                      env={"HA_SYNC": "on", "HA_SYNC_COUNT": "2", "HA_SICK_MS": "0",
                                           "POSTGRESQL_CONF": "wal_sender_timeout=0"})
    n1, n2, n3 = lab.nodes
    wait_commits(lab, "held")
    n1.sql("CREATE TABLE t (i int)")
    receiver = subprocess.Popen(
        [*n2.enter(), f"{labs.BIN}/pg_receivewal", "--synchronous", "-h", n1.ip, "-U", "replicator",
         "-D", "/run"], env={**os.environ, "PGPASSWORD": lab.secret("replication")},
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    lab.popen.append(receiver)
    labs.wait_for("the stranger to stream", lambda: n1.sql(
        "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "3")
    n1.kill_agent(signal.SIGSTOP)
    logged = len(n1.log_text())
    for absent, names in (n3, "ANY 1 (*)"), (n2, "pg_receivewal"):
        absent.process("walreceiver").kill(signal.SIGSTOP)
        with open(f"{n1.pgdata}/postgresql.auto.conf", "a", encoding="utf-8") as f:
            f.write(f"synchronous_standby_names = '{names}'\n")
        n1.kill_postmaster(signal.SIGHUP)
        labs.wait_for("the foreign value",
                      lambda names=names: n1.sql("SHOW synchronous_standby_names") == names)
        check(n1.sql("INSERT INTO t VALUES (1) RETURNING i", check=False) is None,
              f"with '{names}' a commit was acknowledged that {absent.name} does not have")
    check(n1.sql("SELECT 1") == "1", "the lease has expired, so the refusals prove nothing")
    n1.kill_agent(signal.SIGCONT)
    labs.wait_for("the fence to log its refusal", lambda: "ha_fence: " in n1.log_text()[logged:])
    for n in n2, n3:
        n.process("walreceiver").kill(signal.SIGCONT)
    labs.wait_for("a commit", lambda: n1.sql("INSERT INTO t VALUES (2) RETURNING i", check=False),
                  60)


@scenario
def commits_go_on_without_a_standby_that_is_lost_in_silence(run):
    """PostgreSQL never gives its walsender up here. A standby with nothing to confirm stays."""
    lab = cluster(run, "on", nodes=2, witnesses=1, lease_ms=6000,
                  env={"POSTGRESQL_CONF": "wal_sender_timeout=0"})
    primary, standby = lab.databases
    labs.holds_for("an idle standby counts", lambda: sync_of(lab)["commits"] == "held", 5)
    standby.power_off()
    primary.sql("CREATE TABLE t (i int)")
    wait_commits(lab, "asynchronous")
    check(primary.sql("SELECT count(*) FROM pg_stat_replication") == "1", "the loss was not silent")
    standby.start()
    wait_commits(lab, "held")
