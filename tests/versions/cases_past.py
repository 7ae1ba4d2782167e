"""What comes from the past: a machine that is put back to a snapshot, and the previous release."""
import os

import harness
import mixed
from cases_level import EXIT_LEVEL, SOON
from clusters import labs, no_two_primaries_and_none_lost
from harness import Skip, check, only_full, scenario
from mixed import (LEVEL, cluster, fail_over, hactl_does, start, switch_over, update, wait_level,
                   wait_whole)


@only_full
def a_machine_that_is_put_back_to_before_its_update(run):
    """Its old program meets an entry that it cannot read, and ends. The new one notices the old
    state directory, and joins as a new member."""
    lab, w = cluster(run, env=SOON)
    primary = wait_whole(lab)
    n = next(m for m in lab.nodes if m is not primary)
    state, snapshot = f"{n.dir}/data/state", f"{n.dir}/snapshot"
    n.power_off()
    labs.run("cp", "-a", state, snapshot)
    for _ in range(3):  # more starts than it will have after the snapshot is put back
        start(n)
        n.power_off()
    start(n)
    update(lab, [m for m in lab.nodes if m is not n] + [n], lab.programs.new)
    wait_level(lab, LEVEL + 1)

    n.power_off()
    labs.shutil.rmtree(state)
    os.rename(snapshot, state)
    said = len(n.log_text())
    n.haagent = lab.programs.old
    p = n.start()
    check(labs.ends(p, 60) and p.returncode == EXIT_LEVEL, f"the old program: {p.returncode}")
    for word in ("ev=raft_failed", f"level {LEVEL + 1}", "-next"):
        check(word in n.log_text()[said:], f"its log lacks {word!r}")
    w.wait_acks(labs.boottime_ns())

    n.haagent = lab.programs.new
    n.start()
    labs.wait_for("it to join as a new member", lambda: "ev=cluster_join" in n.log_text()[said:])
    check("rule=143" in n.log_text()[said:], "it does not say that it was put back")
    fail_over(lab, w)
    no_two_primaries_and_none_lost(w, lab)


def build_previous():
    """The newest release before this commit, or what HA_TEST_PREVIOUS names. -> its agent"""
    git = ("git", "-C", harness.ROOT)
    name = os.environ.get("HA_TEST_PREVIOUS") or labs.run(
        *git, "describe", "--tags", "--match=v[0-9]*", "--abbrev=0", "HEAD^",
        check=False).stdout.strip()
    if not name:
        raise Skip("there is no release yet")
    commit = labs.run(*git, "rev-parse", "--short", f"{name}^{{commit}}").stdout.strip()
    tree = f"{harness.ROOT}/build-previous/{commit}"
    if not os.path.exists(f"{tree}/build/build.ninja"):
        os.makedirs(tree, exist_ok=True)
        labs.run(*git, "archive", f"--output={tree}.tar", commit)
        labs.run("tar", "-xf", f"{tree}.tar", "-C", tree)
        labs.run("meson", "setup", f"{tree}/build", tree)
    labs.run("ninja", "-C", f"{tree}/build", *mixed.PROGRAMS)
    return f"{tree}/build/agent/shell/haagent"


@scenario
def the_previous_release_is_updated_and_rolled_back(run):
    """With a failover and a switchover after each node. Then for good, up to this level."""
    previous = build_previous()
    lab, w = cluster(run, program=previous)
    lab.hactl_scheme = "http"
    hactl_does(lab, "level", "hold")
    for n in lab.nodes:
        update(lab, [n], lab.programs.old)
        fail_over(lab, w)
        switch_over(lab, n)
    update(lab, lab.nodes, previous)
    update(lab, lab.nodes, lab.programs.old)
    lab.hactl_scheme = "https"
    hactl_does(lab, "level", "release")
    wait_level(lab, LEVEL)
    labs.wait_for("each member's key to be recorded", lambda: all(
        m.get("has_key") for m in lab.nodes[0].status()["members"]))
    fail_over(lab, w)
    mixed.lose_disk(lab, next(n for n in lab.nodes if n is not wait_whole(lab)))
    no_two_primaries_and_none_lost(w, lab)
