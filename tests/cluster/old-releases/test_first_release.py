"""A cluster of the release a9e51624, whose agents cannot hear later ones, is updated."""
import json

import pytest

import clusters
import lab as labs
import mixed
import release
from harness import ROOT, check, wait_for

# What that release's hactl accepted and ignored.
IGNORED = (("leader", "--wait"), ("reload", "n3", "--wait"), ("members", "--watch"))


def writable(lab):
    return [n for n in lab.nodes if n.sql("SELECT NOT pg_is_in_recovery()", check=False) == "t"]


def wait_served(lab):
    """Asked by SQL, because the lab cannot read that release's status."""
    def streams(node):
        return node.sql("SELECT status FROM pg_stat_wal_receiver", check=False) == "streaming"
    wait_for("a primary and two standbys", lambda: (
        len(writable(lab)) == 1 and sum(map(streams, lab.nodes)) == 2), 120)


def found(run, failover):
    lab = run.cluster(failover=failover, start=False)
    release.use(lab, release.tree(release.FIRST))
    lab.start()
    wait_served(lab)
    release.use(lab, ROOT)
    return lab, run.writers(lab, threads=mixed.WRITERS, seconds=mixed.WRITERS_S)


def old_page(node, path):
    return json.loads(node.lab.client("curl", "-sf", f"http://{node.ip}:8008{path}").stdout)


def check_goes_on(lab, writers, cluster_id):
    clusters.wait_settled(lab)
    check(lab.nodes[0].status()["cluster_id"] == cluster_id, "another cluster was founded")
    check("the first primary" in lab.hactl("history", check=True).stdout, "the history is gone")
    mixed.release_level(lab, mixed.LEVEL)
    primary = clusters.wait_settled(lab)
    lab.hactl("switchover", next(n.ip for n in lab.nodes if n is not primary), check=True)
    writers.wait_acks(labs.boottime_ns())
    clusters.no_two_primaries_and_none_lost(writers, lab)


def test_all_agents_are_stopped_and_updated(place):
    lab, writers = found(place, "declared")
    n1, n2, n3 = lab.nodes
    cluster_id = old_page(n1, "/hawser/status")["cluster_id"]
    for node in (n1, n3, n2):
        node.stop_agent()
    lab.start()
    check_goes_on(lab, writers, cluster_id)
    for words in IGNORED:
        check(lab.hactl(*words).returncode == 0, f"hactl {' '.join(words)} is refused")
    check(lab.wait_primary().metric("hawser_lease_left_milliseconds") > 10, "no milliseconds")
    check(n1.metric("hawser_log_lost") == 0, "hawser_log_lost is gone")


@pytest.mark.parametrize("failover", ["declared", "auto"])
def test_node_by_node_the_new_majority_waits_for_the_last_primary(place, failover):
    """That primary acknowledges commits that no standby gets, until its lease ends."""
    lab, writers = found(place, failover)
    n1 = lab.nodes[0]
    cluster_id = old_page(n1, "/hawser/status")["cluster_id"]
    n1.stop_agent()
    n1.start()
    last = wait_for("a successor", lambda: writable(lab))[0]
    other = next(n for n in lab.nodes[1:] if n is not last)
    said = wait_for("the status to tell", lambda: (
        "first release" in (text := lab.hactl("status").stdout) and text))
    check("--force" not in said, f"it advises force against running members: {said}")
    writers.wait_acks(labs.boottime_ns())

    other.stop_agent()
    other.start()
    wait_for("rule 248", lambda: any("rule=248" in n.log_text() for n in (n1, other)))
    check("first release" in lab.hactl("status").stdout, "the status does not say what to do")
    labs.let_pass(3)
    check(not set(writable(lab)) & {n1, other}, "a standby was promoted")

    last.stop_agent()
    last.start()
    check_goes_on(lab, writers, cluster_id)
