"""A lease that runs out for a while costs the sessions, and not the server.

A short lease lets sessions wait, and synchronous commits hide a broken fence: is_sync=False.
"""
import os
import signal

from clusters import labs, no_two_primaries_and_none_lost, wait_commits
from harness import check, only_full, scenario
from cases_kill import guardian
from cases_sync import freeze_server

PATIENT = {"HA_LAPSE_MS": "600000"}  # however slow this machine is
SLEEP = "SELECT pg_sleep(3600)"


def begin(lab, node, statement, event):
    """A client whose statement waits for that event."""
    client = lab.client_popen(labs.PSQL, "-X", "-h", node.ip, "-U", lab.user, "-c", statement)
    labs.wait_for("the statement to wait", lambda: node.sql(
        f"SELECT count(*) FROM pg_stat_activity WHERE wait_event = '{event}'"
        f" AND query = '{statement}'") == "1")
    return client


def is_cut(client):
    return labs.ends(client, 60) and client.returncode == labs.PSQL_NO_SESSION


def connect(lab, hosts):
    """What libpq makes of a list of hosts."""
    return lab.client(
        labs.PSQL, "-XAt", "-c", "SELECT host(inet_server_addr())",
        f"host={','.join(n.ip for n in hosts)} user={lab.user} target_session_attrs=read-write",
        check=False, env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}, timeout=60)


@scenario
def a_lapse_cuts_the_clients_and_keeps_the_server(run):
    """The agent stands still. The guardian cuts the clients alone, and so does the module."""
    lab = run.cluster(is_sync=False, env=PATIENT)
    n1 = lab.nodes[0]
    w = run.writers(lab)
    server, took = n1.postmaster(), []
    for other in (guardian(n1), n1.process("postgres: ha_fence \0")):
        client = begin(lab, n1, SLEEP, "PgSleep")
        other.kill(signal.SIGSTOP)
        n1.kill_agent(signal.SIGSTOP)
        check(is_cut(client), "a client that waits is not cut")
        other.kill(signal.SIGCONT)
        refusal = connect(lab, [n1]).stderr
        check("as the primary) has expired" in refusal, f"a new client hears: {refusal}")
        at = labs.boottime_ns()
        n1.kill_agent(signal.SIGCONT)
        took.append((min(a.received for a in w.wait_acks(at, host=n1.ip)) - at) // 1_000_000)
        lab.wait_healthy()
        check(server.alive(), "the server was ended")
    no_two_primaries_and_none_lost(w, lab)
    run.note(f"from the agent's return to the first write, ms: {took}")


@only_full
def a_commit_that_waits_in_a_lapse_is_not_shown(run):
    """Its client is cut; after the lapse nobody sees the row before a standby has it."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared",
                      env={**PATIENT, "HA_SYNC": "strict"})
    n1, n2 = lab.databases
    wait_commits(lab, "held")
    n1.sql("CREATE TABLE seen (id int)")
    freeze_server(n2, signal.SIGSTOP)
    client = begin(lab, n1, "INSERT INTO seen VALUES (1)", "SyncRep")
    lab.cut(n1)
    check(is_cut(client), "a commit that waits is not cut")
    lab.heal()
    seen = labs.wait_for("the lease", lambda: n1.sql("SELECT count(*) FROM seen", check=False))
    check(seen == "0", "a commit is shown that no standby has")
    freeze_server(n2, signal.SIGCONT)
    labs.wait_for("the row", lambda: n1.sql("SELECT count(*) FROM seen") == "1")


@only_full
def clients_pass_by_a_server_in_a_lapse(run):
    """It is cut off, and first in their list. It is ended when it learns of its successor."""
    lab = run.cluster(failover="auto", is_sync=False, env=PATIENT)
    n1 = lab.nodes[0]
    w = run.writers(lab)
    server = n1.postmaster()
    lab.cut(n1)
    successor = lab.wait_successor(n1)
    done = connect(lab, lab.nodes)
    check(done.stdout.strip() == successor.ip, f"libpq: {done.stdout}{done.stderr}")
    check(server.alive() and n1.http("/primary")[0] == 503, "it is gone, or called the primary")
    lab.heal()
    lab.wait_healthy()
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@only_full
def a_lapse_that_lasts_ends_the_server_without_its_agent(run):
    """After HA_LAPSE_MS."""
    lab = run.cluster(env={"HA_LAPSE_MS": "3000"})
    n1 = lab.nodes[0]
    server = n1.postmaster()
    n1.kill_agent(signal.SIGSTOP)
    labs.wait_for("the server to be ended", lambda: not server.alive())
    n1.kill_agent(signal.SIGCONT)
    lab.wait_healthy()
