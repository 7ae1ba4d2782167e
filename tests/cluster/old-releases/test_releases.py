"""The two promises to users: programs written against a release keep working, and what it stored
opens in every later version.

interface.txt lists what the release offers. After a new release, set its commit in release.py and
run `./test releases test_the_list_is_that_of_the_release --record`. Keep a file that its `init`
has written, as test_files.py does.
"""
import pytest

import clusters
import furnished
import interface
import mixed
import release
from harness import ROOT, wait_for

OF_PROGRAMS = ("variable", "hactl", "hawser", "usage")
# Only a run that is slow enough has a finding that lasts until it becomes an event.
BY_CHANCE = {"json /hawser/events .records[].code", "json hactl events [].code"}


def at_rest(run, checkout):
    lab = furnished.found(run, checkout, gateways=1)

    def records_last_mile():
        """No release delays a switchover until the old primary has measured its WAL."""
        for node in lab.nodes[:2]:
            mixed.switch_over(lab, node)
        return "carried_bytes" in lab.nodes[1].status()["reign"]
    wait_for("a switchover with a last mile on record", records_last_mile, 120)
    clusters.wait_settled(lab)
    wait_for("the gateway to follow", lambda: lab.views()[0] == 0)
    return lab


def failures(lab):
    """Switches off one standby, then the other. Yields how many are off."""
    for count, node in enumerate((lab.nodes[2], lab.nodes[0]), 1):
        node.power_off()
        yield count


def wait_all(wanted, observe):
    """An agent may hear a fact a moment later."""
    gone = set(wanted)

    def has_seen_all():
        gone.difference_update(observe())
        return not gone
    assert gone
    wait_for("all that the release has", has_seen_all, 30, 0.5, saw=lambda: sorted(gone))


def check_cluster(run, checkout):
    lab = at_rest(run, checkout)
    lines = interface.recorded("route", "json", "metric", "exit")
    wait_all({x for x in lines if " off: " not in x}, lambda: interface.of_whole_cluster(lab))
    for count in failures(lab):
        wait_all({x for x in lines if f" {count} off: " in x},
                 lambda: interface.of_cluster_without(lab, count))


@pytest.mark.default
def test_no_variable_verb_or_option_is_gone():
    assert not interface.recorded(*OF_PROGRAMS) - interface.of_programs(ROOT)


@pytest.mark.ci
def test_no_route_key_metric_or_exit_code_is_gone(place):
    check_cluster(place, ROOT)


def record(run, checkout):
    """Only what several looks have in common counts."""
    lab = at_rest(run, checkout)
    found = interface.of_programs(checkout)
    found |= set.intersection(*(interface.of_whole_cluster(lab) for _ in range(2)))
    for count in failures(lab):
        wait_for("the status to tell", lambda: lab.hactl("status").returncode == (5, 1)[count - 1])
        found |= interface.of_cluster_without(lab, count)
    interface.RECORDED.write_text("".join(f"{line}\n" for line in sorted(found - BY_CHANCE)))


def test_the_list_is_that_of_the_release(place, pytestconfig):
    checkout = release.tree()
    if pytestconfig.option.record:
        record(place, checkout)
    else:
        assert interface.recorded(*OF_PROGRAMS) == interface.still_promised(
            interface.of_programs(checkout))
        check_cluster(place, checkout)


@pytest.mark.parametrize("commit", [release.COMMIT, release.RELEASES["0.5.0"]])
def test_a_cluster_of_the_release_is_updated_and_rolled_back(place, commit):
    """Node by node under a writer, with a failover between the two versions. Then for good, up to
    this level, where the release's backup must restore."""
    checkout = release.tree(commit)
    lab = furnished.found(place, checkout)
    old, new = lab.nodes[0].haagent, lab.haagent
    labels = furnished.backups(lab)
    writers = place.writers(lab, threads=mixed.WRITERS, seconds=mixed.WRITERS_S)
    mixed.hactl_does(lab, "level", "hold")

    mixed.update(lab, lab.nodes[:1], new)
    mixed.switch_over(lab, lab.nodes[0])
    mixed.fail_over(lab, writers)
    mixed.update(lab, lab.nodes[1:], new)
    furnished.check_whole(lab, labels)

    mixed.update(lab, lab.nodes, old)
    furnished.check_whole(lab, labels)

    mixed.update(lab, lab.nodes, new)
    release.use(lab, ROOT)
    mixed.hactl_does(lab, "level", "release")
    mixed.wait_level(lab, mixed.LEVEL)
    mixed.hactl_does(lab, "settings", "set", "HA_STANDBY_READS=fresh")
    clusters.labs.wait_for("fresh reads", lambda: lab.hactl("guarantee").stdout.endswith(
        "before the read began, or fails with an error\n"))
    mixed.fail_over(lab, writers)
    mixed.lose_disk(lab, next(n for n in lab.nodes if n is not mixed.wait_whole(lab)))
    furnished.check_whole(lab, labels)
    clusters.no_two_primaries_and_none_lost(writers, lab)
    lab.hactl("backups", "drill", check=True, seconds=240)


def test_secrets_with_a_byte_order_mark_keep_their_keys(place):
    """Release 0.1.0 derived its keys with the marks, and the last release still does."""
    lab = place.cluster(failover="auto", env={"HA_SYNC": "on"}, start=False)
    new = lab.haagent
    for name in clusters.labs.SECRETS:
        lab.write_secret(name, "\ufeff" + lab.secret(name))
    release.use(lab, release.tree())
    lab.start()
    clusters.wait_settled(lab)
    mixed.update(lab, lab.nodes[:2], new)
    mixed.switch_over(lab, lab.nodes[2])
    mixed.switch_over(lab, lab.nodes[1])
