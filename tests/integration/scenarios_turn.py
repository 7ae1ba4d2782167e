"""Agents that are told to stop at the same time take turns."""
import signal
import threading

from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, scenario

AWAY_S = 1  # between a container's end and its successor's start


def replace_all_at_once(lab):
    """What Swarm does when the labels of all nodes change during an update. Returns when each
    agent was away."""
    away = []

    def replace(node):
        agent = node.agent
        labs.wait_for(f"the agent of {node.name} to end", lambda: not agent.alive(), 120)
        ended = labs.boottime_ns()
        labs.let_pass(AWAY_S)
        away.append((ended, labs.boottime_ns(), node.name))
        node.start()
    threads = [threading.Thread(target=replace, args=(n,)) for n in lab.nodes]
    for node in lab.nodes:
        node.kill_agent(signal.SIGTERM)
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
    take_turns(run, run.cluster(nodes=2, witnesses=1))


@scenario
def a_shutdown_of_all_members_ends_without_the_long_wait(run):
    """Nobody returns, and the agents give up waiting long before their turn would be overdue."""
    lab = run.cluster(failover="auto")
    w = run.writers(lab)
    for node in lab.nodes:
        node.kill_agent(signal.SIGTERM)
    for node in lab.nodes:
        check(labs.ends(node.agent_popen, 120) and node.agent_popen.returncode == 0,
              f"{node.name} ended with {node.agent_popen.returncode}")
        check("ev=stop_overdue" not in node.log_text(), f"{node.name} waited to the end")
    for node in lab.nodes:
        node.start()
    wait_settled(lab)
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@scenario
def a_stop_that_waits_says_so_and_sigint_ends_the_wait(run):
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    n3.power_off()
    labs.wait_for("n3 to be missed", lambda: lab.hactl("status").returncode == 5)
    n2.kill_agent(signal.SIGTERM)
    labs.wait_for("the status to tell", lambda: (
        "Stop waits: n2: the other members would have no majority" in lab.hactl("status").stdout))
    check(n2.metric("hawser_restart_waits") == 1, "no metric tells of the wait")
    n1.sql("CREATE TABLE meanwhile ()")
    n2.kill_agent(signal.SIGINT)
    n2.wait_logged("stopping PostgreSQL")
    check(labs.ends(n2.agent_popen, 60), "SIGINT does not end the wait")
