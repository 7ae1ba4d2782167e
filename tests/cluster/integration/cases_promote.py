"""What stands in the way of a promotion: a server that dies in it, settings that are too low."""
import signal

from clusters import labs, wait_settled
from harness import check, only_full, scenario


def settings(connections):
    return {"POSTGRESQL_CONF": f"max_connections={connections}"}


def runs_with(node, connections):
    return node.sql("SHOW max_connections", check=False) == str(connections)


def status_says(lab, text):
    return text in lab.hactl("status").stdout


@only_full
def max_connections_goes_down_and_up(run):
    """Lowered by a redeploy, then raised on the primary alone: two stream after each step, and one
    takes over at the end."""
    lab = run.cluster(failover="auto", env=settings(120))
    for n in lab.nodes:
        n.stop_agent()
        n.start(**settings(60))
        lab.wait_healthy()
    labs.wait_for("the status to tell what runs and what is configured",
                  lambda: status_says(lab, "running with max_connections 120, configured 60"))
    old = wait_settled(lab)
    others = [n for n in lab.nodes if n is not old]
    old.alter_system("max_connections = 200", reload=False)
    done = lab.hactl("restart", old.ip)
    check(done.returncode == 0, f"hactl restart: {done.stdout}{done.stderr}")
    labs.wait_for("both standbys to run with what the primary has",
                  lambda: all(runs_with(n, 200) for n in others))
    check(wait_settled(lab) is old, "the primary changed")
    old.power_off()
    new = lab.wait_primary()
    check(new is not old and runs_with(new, 200), "it lowered the setting while it runs")


def promoting(nodes):
    return [n for n in nodes if "rule=320" in n.log_text()]


@scenario
def a_server_that_dies_in_its_promotion(run):
    """kill -9 of the postmaster while it is promoted: the next candidate takes over in seconds."""
    lab = run.cluster(failover="auto")
    n1, *others = lab.nodes
    startup = {n: n.process("startup") for n in others}
    for n in others:  # a promotion ends with the replay: it lasts for as long as that stands still
        startup[n].kill(signal.SIGSTOP)
    n1.power_off()
    dead = labs.wait_for("one to be promoted", lambda: promoting(others))[0]
    for n in others:  # first: the next choice is made at once
        if n is not dead:
            startup[n].kill(signal.SIGCONT)
    at = labs.boottime_ns()
    dead.kill_postmaster()
    new = lab.wait_primary()
    run.note(f"a primary {(labs.boottime_ns() - at) / 1e9:.1f} s after the promotion died")
    check(new is not dead, "the one whose promotion died was chosen again")
    lab.wait_healthy()
