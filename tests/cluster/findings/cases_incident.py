"""One incident is one message, its end is one more, and nothing stays in the status."""
import json
import os
import re
import subprocess

from advice import findings, live, wait_finding, wait_over
import clusters
from clusters import labs
from findingslab import MOCK, cluster, wait_healthy
from harness import check, only_full, scenario

URL = f"{MOCK}/json/x"
CONSEQUENCES_DUE_S = 65  # gateway_lost would be told after 60 s
LOST = """\
hawser: member lost (n1)
CRITICAL: n1 is unreachable, so the primary has moved to {new}
At risk: availability. Writes may stop if another member fails too
What to do: Check that the machine is running and connected to the network. It rejoins the \
cluster automatically when it is back. If the machine is running, read the log of its Hawser \
agent: run deploy/hawser logs on a Swarm, docker compose logs with Compose, or \
journalctl -u hawser-agent on Debian.
Since TIME UTC; member_lost; see docs/troubleshooting.md#a-member-does-not-answer

Current status: Writes work: {new} is the primary, reachable through 1 of 2 gateways
For the full status, run: hactl status
"""
BACK = """\
hawser: resolved: member lost (n1)
RESOLVED: n1 is unreachable, so the primary has moved to {new}

Current status: Writes work: {new} is the primary, reachable through 2 of 2 gateways
"""


def told(mock):
    bodies = [json.loads(r["body"]) for r in mock.at("json")]
    return [re.sub(r"Since \S+", "Since TIME", f"{m['title']}\n{m['text']}") for m in bodies]


def wait_told(mock, n):
    labs.wait_for(f"message {n}", lambda: len(told(mock)) >= n, 180, 1, saw=lambda: told(mock))


def lose_power_in_a_commit(lab, node, gateway):
    """No standby has the commit, and its client still waits."""
    standbys = ",".join(n.ip for n in lab.nodes if n is not node)
    node.exec("nft", "add table inet lag; add chain inet lag c { type filter hook output priority"
              f" 0; }}; add rule inet lag c tcp sport 5432 ip daddr {{{standbys}}} drop")
    command, env = node.psql(30)
    with subprocess.Popen([*command, "-c", "CREATE TABLE untold ()"], env=env) as client:
        try:
            labs.wait_for("the commit to wait", lambda: node.sql(
                "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query ~ 'untold'"))
            node.power_off()
            gateway.power_off()
        finally:
            client.kill()


@scenario
def a_lost_machine_is_one_message_and_its_return_one_more(run):
    """The machine has the primary, a gateway, and the member that sends."""
    def place_gateways(lab):
        for gateway, node in zip(lab.gateways, lab.nodes):
            gateway.env["MY_NODE_HOSTNAME"] = node.name
    lab, mock = cluster(run, gateways=2, urls=[URL], before=place_gateways, env={
        "HA_SYNC": "quorum", "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    n1, g1 = lab.nodes[0], lab.gateways[0]
    wait_healthy(lab)
    both = "reachable through 2 of 2 gateways"
    labs.wait_for("both gateways", lambda: both in lab.hactl("status").stdout)

    lose_power_in_a_commit(lab, n1, g1)
    new = lab.wait_successor(n1)
    gateway = wait_finding(lab, "gateway_lost")
    check((gateway["subject"], gateway["cause"]) == ("n1", f"member_lost/{n1.ip}"), f"{gateway}")
    labs.let_pass(CONSEQUENCES_DUE_S)
    wait_told(mock, 1)
    said = lab.hactl("status").stdout
    run.note(said + lab.hactl("doctor").stdout)
    check(said.count("  What to do: ") == 1 and "n1 is unreachable" in said, said)
    check('code="gateway_lost"' in new.http("/metrics", seconds=10)[1], "the metric hides it")

    n1.power_on()
    n1.exec("nft", "delete table inet lag")
    n1.start()
    g1.start()
    clusters.wait_settled(lab)
    kept = wait_finding(lab, "diverged")
    check(kept["severity"] == "note" and "no client received a confirmation" in kept["text"],
          f"{kept}")
    wait_healthy(lab)
    wait_told(mock, 2)
    lab.hactl("switchover", next(n.name for n in lab.nodes[1:] if n is not new), check=True)
    labs.let_pass(CONSEQUENCES_DUE_S)
    wait_healthy(lab)
    said = lab.hactl("status").stdout
    check("What to do" not in said, said)
    check(told(mock) == [text.format(new=new.name) for text in (LOST, BACK)], "\n".join(told(mock)))


@scenario
def a_switchover_to_a_member_that_can_archive_ends_the_finding(run):
    is_off = f"{run.dir}/is-off"
    lab, _ = cluster(run, nodes=2, witnesses=1, urls=[URL], env={
        "POSTGRESQL_CONF": f"archive_mode=on|archive_command='test ! -e {is_off}'"})
    n1, n2, _ = lab.nodes
    os.mkdir(is_off)
    n1.sql("CREATE TABLE t ()", "SELECT pg_switch_wal()")
    wait_finding(lab, "archiver_fails")
    lab.hactl("switchover", n2.name, check=True)
    os.rmdir(is_off)
    wait_over(lab, "archiver_fails", 60)  # without the proof of archiving, it would stay for 150 s


@only_full
def a_failing_archive_is_one_incident_across_a_switchover(run):
    is_off = f"{run.dir}/is-off"
    lab, mock = cluster(run, nodes=2, witnesses=1, urls=[URL], env={
        "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
        "POSTGRESQL_CONF": f"archive_mode=on|archive_command='test ! -e {is_off}'"})
    n1, n2, _ = lab.nodes
    labs.wait_for("an archive without a backlog", lambda: not n1.sql(
        "SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ 'ready$'"))
    os.mkdir(is_off)
    n1.sql("CREATE TABLE t ()", "SELECT pg_switch_wal()")
    wait_told(mock, 1)
    first = wait_finding(lab, "archiver_fails")
    check("Critical: n1: " in lab.hactl("status").stdout, "the status has another severity")

    def is_found_again():
        found = [findings(n, "archiver_fails") for n in live(lab)]
        check(all(found), f"the finding is gone: {found}")
        return all((f["subject"], f["id"]) == ("n2", first["id"]) for f, in found)
    lab.hactl("switchover", n2.name, check=True)
    labs.wait_for("the new primary to find it", is_found_again, 140, 0.5)
    os.rmdir(is_off)
    wait_over(lab, "archiver_fails", 180)
    wait_told(mock, 2)
    check([text.splitlines()[0] for text in told(mock)] == [
        "hawser: archiver fails (n1)", "hawser: resolved: archiver fails (n1)"],
        "\n".join(told(mock)))
