"""What the cases of two versions share: the other build, an update, who has which role."""
import os
import re
import signal
import sys

import harness
from clusters import labs
from harness import check

sys.path.insert(0, f"{harness.ROOT}/dev")
import builds  # noqa: E402

LEVEL = int(re.search(r"#define LEVEL_CURRENT (\d+)",
                      harness.read(f"{harness.ROOT}/base/level.h"))[1])
NEXT = f"{harness.ROOT}/build-next"
PROGRAMS = ["agent/shell/haagent", "tools/hactl/hactl", "fence/haguard", "tools/habackup/habackup",
            f"fence/ha_fence/ha_fence_{os.path.basename(os.path.dirname(labs.BIN))}.so"]
UNIT_TESTS = [f"tests/unit/test_{name}" for name in
              ("level", "form", "message", "command", "history", "raft_versions")]
WRITERS = 2       # for each node; sessions cost a starved machine more than writes do
WRITERS_S = 3600  # longer than any case
NOT_READY = 5  # of hactl status, for a moment after each move
STOP_S = 120  # stop_grace_period of deploy/stack.yml


def build_next():
    """The tree once more, as the version after this one."""
    builds.make("build-next", PROGRAMS + UNIT_TESTS)


class Programs:
    """The two builds that a node may run."""

    def __init__(self, lab):
        self.old, self.old_hactl = lab.haagent, lab.hactl_path
        self.new, self.new_hactl = f"{NEXT}/agent/shell/haagent", f"{NEXT}/tools/hactl/hactl"


def cluster(run, is_new=False, nodes=3, program=None, **more):
    """Nodes of this version, or of the next, and writers. Commits wait for a standby, so that no
    failover may lose any; and a server that a busy machine makes slow stays the primary."""
    env = {"HA_SYNC": "on", "HA_SICK_MS": "0", **more.pop("env", {})}
    lab = run.cluster(nodes=nodes, failover="auto", env=env, start=False, **more)
    lab.programs = Programs(lab)
    for n in lab.nodes:
        n.haagent = program or (lab.programs.new if is_new else lab.programs.old)
    lab.start()
    wait_whole(lab)
    return lab, run.writers(lab, threads=WRITERS, seconds=WRITERS_S)


def whole_under(node):
    """The primary's address, if the cluster is whole as that node's agent sees it."""
    seen = node.status()
    missing = [m["name"] for m in seen["members"] if m["address"] != seen["leader"]
               and not (m["is_fresh"] and m.get("is_streaming"))]
    commits = seen["sync"].get("commits")  # said only while there is a primary
    if missing or commits != "held" or not seen["readiness"]["is_ready"]:
        raise labs.NoAnswer(f"{node.name}: {missing} do not stream; commits: {commits}; "
                            f"{seen['readiness']['text']}")
    return seen["leader"]


def wait_whole(lab):
    """All stream and vote, commits are held, and every agent knows it: the next fault may come.
    -> the primary"""
    def condition():
        primaries = {whole_under(n) for n in lab.nodes}
        return len(primaries) == 1 and lab.node(primaries.pop())
    return labs.wait_for("one primary, all others streaming, and held commits", condition, 120)


# ---- an update of the image ----

def start(node):
    """Starts its agent, and waits until it says of itself that its server is in service."""
    node.start()

    def serves():
        seen = node.status()
        return any(m["is_self"] and (m.get("is_streaming") or seen["leader"] == node.ip)
                   for m in seen["members"])
    labs.wait_for(f"{node.name} to be in service", serves, 120)


def replace(node, program=None):
    """What Swarm does to a task: SIGTERM to the agent, which hands over what it has, then a new
    container on the same volumes; with another program, if one is given."""
    node.stop_agent(STOP_S)
    node.power_off()
    node.haagent = program or node.haagent
    start(node)


def update(lab, nodes, program):
    """One task after the other, each when the one before it is whole."""
    for n in nodes:
        replace(n, program)
        wait_whole(lab)


# ---- levels ----

def level_is(lab, level):
    """Every agent says that this level is in force."""
    return all(n.status()["level"]["in_force"] == level for n in lab.nodes)


def wait_level(lab, level):
    labs.wait_for(f"level {level} to be in force", lambda: level_is(lab, level), 60)


def release_level(lab, level):
    """Before a member has registered a higher level, the command only ends a hold."""
    labs.wait_for(f"all to speak level {level}",
                  lambda: lab.nodes[0].status()["level"]["common"] == level, 60)
    hactl_does(lab, "level", "release")
    wait_level(lab, level)


def hactl_does(lab, *words):
    done = lab.hactl(*words)
    check(done.returncode in (0, NOT_READY), f"hactl {' '.join(words)}: {done.stdout}{done.stderr}")
    return done.stdout


# ---- roles ----

def switch_over(lab, node):
    """The primary moves to that node, if it is not there."""
    if wait_whole(lab) is not node:
        hactl_does(lab, "switchover", node.ip)
    check(wait_whole(lab) is node, f"after a switchover {node.name} is not the primary")


def leads_raft(node):
    return (node.status(check=False) or {"raft": {"role": ""}})["raft"]["role"] == "leader"


def lead_raft(primary, leader, third):
    """Raft's leader becomes that standby: it leaves the primary by itself, and the third agent is
    frozen until then."""
    if leads_raft(leader):
        return
    third.kill_agent(signal.SIGSTOP)
    try:
        labs.wait_for(f"{leader.name} to lead Raft", lambda: leads_raft(leader),
                      saw=lambda: f"of {primary.name}: {primary.status()['raft']}")
    finally:
        third.kill_agent(signal.SIGCONT)


def take_places(lab, primary, leader, third):
    """The primary and Raft's leader are where a case wants them."""
    for _ in range(3):  # a restart moves both, and an election goes as it likes
        switch_over(lab, primary)
        lead_raft(primary, leader, third)
        if wait_whole(lab) is primary and leads_raft(leader):
            return
    raise labs.LabError(f"{primary.name} as the primary and {leader.name} as Raft's leader do not "
                        "last")


# ---- what may happen at any moment ----

def fail_over(lab, writers):
    """The primary's node loses its power, and comes back. -> ms without an acknowledgement"""
    old = wait_whole(lab)
    writers.wait_acks(labs.boottime_ns(), old.ip)  # the clients may not have found it yet
    at = labs.boottime_ns()
    old.power_off()
    first = min(labs.wait_for("another node to acknowledge writes", lambda: [
        a for a in writers.acks() if a.sent > at and a.host != old.ip], 60),
        key=lambda a: a.received)
    last = max(a.received for a in writers.acks() if a.host == old.ip)
    start(old)
    return (first.received - last) / 1e6


def lose_disk(lab, node):
    """Its volumes are gone: it joins again, and gets a base backup."""
    said = len(node.log_text())
    node.power_off()
    labs.shutil.rmtree(f"{node.dir}/data")
    start(node)
    labs.wait_for(f"{node.name} to log its copy", lambda: "clone: ok" in node.log_text()[said:], 10)
