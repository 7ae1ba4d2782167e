"""Agents that are told to stop take turns. When all are told to, the primary stops first.

Synchronous commits would hide a broken handover, so that is tried on asynchronous commits.
"""
import signal
import threading

from advice import wait_finding
from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, scenario

AWAY_S = 0.5  # between a container's end and its successor's start


def replace_all_at_once(lab):
    """What Swarm does when the labels of all nodes change while an update replaces its first
    task. Returns when each agent was away."""
    primary = lab.wait_primary()
    first = [n for n in lab.nodes if n is not primary][-1]
    away = []

    def replace(node):
        agent = node.agent
        labs.wait_for(f"the agent of {node.name} to end", lambda: not agent.alive(), 120)
        ended = labs.boottime_ns()
        if node is first:
            for other in set(lab.nodes) - {first}:
                other.kill_agent(signal.SIGTERM)
        labs.let_pass(AWAY_S)
        away.append((ended, labs.boottime_ns(), node.name))
        node.start()
    threads = [threading.Thread(target=replace, args=(n,)) for n in lab.nodes]
    first.kill_agent(signal.SIGTERM)
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    check(len(away) == len(lab.nodes), f"not every agent has ended: {away}")
    return sorted(away)


def take_turns(run, lab):
    primary = wait_settled(lab)
    w = run.writers(lab)
    away = replace_all_at_once(lab)
    for (_, back, name), (ended, _, other) in zip(away, away[1:]):
        check(back < ended, f"{other} ended while {name} was away")
    check(away[-1][2] == primary.name, f"the primary did not go last: {away}")
    wait_settled(lab)
    w.wait_acks(labs.boottime_ns())
    check(not any("ev=fence" in n.log_text() for n in lab.nodes), "a primary lost its lease")
    no_two_primaries_and_none_lost(w, lab)


@scenario
def members_that_are_stopped_together_take_turns(run):
    take_turns(run, run.cluster(failover="auto"))


@scenario
def a_witness_takes_its_turn_too(run):
    take_turns(run, run.cluster(nodes=2, witnesses=1, failover="declared"))


@scenario
def after_a_shutdown_of_all_the_only_standby_has_every_commit(run):
    """The standby is told first, and the primary boots last."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", is_sync=False,
                      env={"HA_BOOT_GRACE_MS": "3000"})
    primary, standby, witness = lab.nodes
    w = run.writers(lab)
    for node in standby, primary, witness:
        labs.let_pass(1)
        node.kill_agent(signal.SIGTERM)
    for node in lab.nodes:
        check(labs.ends(node.agent_popen, 120) and node.agent_popen.returncode == 0,
              f"{node.name} ended with {node.agent_popen.returncode}")
        check("ev=stop_overdue" not in node.log_text(), f"{node.name} waited to the end")
    standby.start()
    witness.start()
    lab.wait_primary(standby)
    primary.start()
    wait_settled(lab)
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@scenario
def after_a_shutdown_of_all_the_primary_resumes_with_its_unlogged_rows(run):
    lab = run.cluster(env={"HA_BOOT_GRACE_MS": "600000"})
    primary = wait_settled(lab)
    primary.sql("CREATE UNLOGGED TABLE cache AS SELECT generate_series(1, 1000)")
    for node in lab.nodes:
        node.kill_agent(signal.SIGTERM)
    for node in lab.nodes:
        check(labs.ends(node.agent_popen, 120), f"{node.name} does not end")
    for node in sorted(lab.nodes, key=lambda n: n is primary):
        node.start()
    check(wait_settled(lab) is primary, "another member is the primary")
    check(primary.sql("SELECT count(*) FROM cache") == "1000", "the table was emptied")


@scenario
def a_stop_that_waits_says_so_and_sigint_ends_the_wait(run):
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    n3.power_off()
    labs.wait_for("n3 to be missed", lambda: lab.hactl("status").returncode == 5)
    n2.kill_agent(signal.SIGTERM)
    finding = wait_finding(lab, "restart_waits", nodes=[n2])
    check("no majority" in finding["text"], finding["text"])
    check(n2.metric("hawser_restart_waits") == 1, "no metric tells of the wait")
    n1.sql("CREATE TABLE meanwhile ()")
    n2.kill_agent(signal.SIGINT)
    n2.wait_logged("rule=500")
    check(labs.ends(n2.agent_popen, 60), "SIGINT does not end the wait")
