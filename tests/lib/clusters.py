"""What scenarios on real nodes get: clusters of real agents and PostgreSQL (dev/lab/lab.py).

Each scenario has a cluster of its own, which is taken down afterwards. The logs of one that failed
stay, and the output names them.
"""
import os
import re
import shutil
import tempfile

from gateways import PCP, GatewayLab
import harness
from harness import check
import lab as labs
from polling import socket_in  # noqa: F401 - for the scenarios
import template

WRITER_PAUSE_US = 10_000  # hundreds of writes a second show a gap as well as thousands do
LOG_LINES = 25
# Why a cluster is not ready for a failover by its size, however long one waits.
COSTS = ("At risk", "Waiting does not lose", "A switchover will not lose")
NEVER_READY = ("a failover needs three members", "after a failover, ")
LACKS_LEDGER = ("SELECT to_regclass('hawser_ledger') IS NULL FROM pg_stat_wal_receiver"
                " WHERE status = 'streaming'")

# Who stops a second member in a scenario means it, and need not wait half a minute for that.
labs.Lab.lets_stops_wait = False


def has_synchronous_commits(nodeid):
    listed = re.sub("#.*", "", harness.read(f"{harness.ROOT}/tests/lib/asynchronous.txt")).split()
    file = re.search(r"::test\[(\w+)\.", nodeid) or re.search(r"(\w+)\.py::", nodeid)
    return file[1] not in listed


class NewInstallation(GatewayLab):
    """Its clients know one password for all roles, as those of a lab without gateways do."""

    def set_passwords(self, app=labs.PASSWORD, pcp=PCP):
        super().set_passwords(app, pcp)


class Run(harness.Place):
    def __init__(self, name, args):
        super().__init__(name, args)
        self.dir = tempfile.mkdtemp(prefix=f"hw-{name[:13]}-", dir=harness.ROOM)
        os.chmod(self.dir, 0o755)  # PostgreSQL runs as another user
        self.labs = []
        self.gateways = {}  # of each cluster that has one

    def cluster(self, nodes=3, failover=None, lease_ms=labs.LEASE_MS, witnesses=0, env=None,
                start=True, is_sync=None):
        """A cluster with the default settings and, with `start`, the default gateway.
        `is_sync=False` gives asynchronous commits, manual failover and no gateway."""
        is_sync = self.is_sync if is_sync is None else is_sync
        kind = NewInstallation if is_sync and start else labs.Lab
        lab = kind(f"{self.dir}/c{len(self.labs)}", nodes=nodes, witnesses=witnesses,
                   failover=failover, lease_ms=lease_ms, env=env, is_sync=is_sync)
        self.labs.append(lab)
        lab.up()
        if start:
            # A second cluster must have another system identifier.
            template.start(lab) if len(self.labs) == 1 else lab.start()
            if is_sync:
                lab.wait_healthy()
                lab.start_gateways()
                self.gateways[lab] = lab.gateways[0]
            wait_settled(lab)
        return lab

    def writers(self, lab, threads=8, seconds=600, pause_us=WRITER_PAUSE_US):
        lab.create_ledger()
        # A successor without the table would acknowledge nothing.
        labs.wait_for("the standbys to have the ledger", lambda: not any(
            n.init and n.sql(LACKS_LEDGER, check=False) == "t" for n in lab.databases))
        w = lab.write(threads=threads, pause_us=pause_us, seconds=seconds)
        w.wait_acks(labs.boottime_ns())
        if lab in self.gateways:
            w.at_gateway = lab.traffic(self.gateways[lab].ip, writers=1, readers=0)
            w.at_gateway.wait("W", labs.boottime_ns())
        return w

    def tell(self):
        for lab in self.labs:
            tell_logs(self, lab)

    def close(self, is_failed):
        for lab in self.labs:
            lab.down()
        if not is_failed and not self.is_kept:
            shutil.rmtree(self.dir, ignore_errors=True)


def create_by_force(lab):
    """The running agents create a cluster, although a member is off or an earlier one is known."""
    for n in lab.nodes:
        if n.init and n.agent and n.agent.alive():
            labs.wait_for(f"{n.name} to answer", n.status)
    labs.wait_for("a majority that can be forced",
                  lambda: lab.refusal("create-cluster") == "needs_force")
    lab.hactl("create-cluster", "--force", check=True)


def tell_logs(place, lab):
    for n in lab.nodes:
        place.note(f"--- {n.name}: {n.log}\n" + "\n".join(n.log_text().splitlines()[-LOG_LINES:]))


def unsettled(status, primary, has_canary):
    """What is still under way, as far as one agent knows."""
    declared, members, readiness = status["declaration"], status["members"], status["readiness"]
    if status["leader"] != primary.ip or not status["reign"]["is_opened"]:
        yield f"the reign of {primary.name} is not open"
    stays = declared["primary"] == primary.ip or (
        declared["failover"] == "auto" and declared["generation"] == declared["acted_generation"])
    if status["reign"]["handover"] or not stays:
        yield "a switchover is due"
    if len(members) > 1 and status["raft"]["leader"] in (None, primary.ip):
        yield "Raft has no leader beside the primary"
    if status["members_generation"] != status["settled_generation"]:
        yield "the members are changing"
    voters = [m["address"] for m in declared["members"] if not m.get("is_reader")]
    for m in members:
        if m.get("is_reader"):
            if m["address"] in voters:
                yield f"{m['address']} has no vote yet"
            continue  # not every agent hears it, and it is never fit
        if not m["is_fresh"] or (has_canary and m.get("health") == "unknown"):
            yield f"the health of {m['address']} is not known"
        elif m["kind"] == "database" and m["address"] != primary.ip and (
                m.get("unfit") or not m["is_streaming"]):
            yield f"{m['address']}: {m.get('unfit') or 'it does not stream'}"
    is_default = "HA_SYNC" in declared.get("by_default", ())
    if is_default and 0 < status["sync"]["count"] < status["sync"]["wanted"]:
        yield "the default of HA_SYNC waits for another standby"
    if not readiness["is_ready"] and not readiness["text"].startswith(NEVER_READY):
        yield readiness["text"]


def wait_settled(lab, seconds=120):
    """The primary of a whole cluster in which nothing moves by itself any more, and every agent
    knows it. SQL shows a healthy cluster earlier: before a new member votes, before a server's
    health is watched, before the reign or Raft's leadership has gone where it belongs."""
    def condition():
        primary = lab.primary()
        left = [f"{n.name}: {what}" for n in lab.nodes if n.init
                for what in unsettled(n.status(), primary, lab.env.get("HA_SICK_MS") != "0")]
        if left:
            raise labs.NoAnswer("; ".join(left))
        return primary
    lab.wait_healthy(seconds)
    return labs.wait_for("the cluster to settle", condition, seconds, every=0.1)


def sync_of(lab):
    """What the primary's agent says of its commits."""
    for n in lab.databases:
        status = n.status(check=False) if n.init else None
        if status and status["leader"] == n.ip:
            return status["sync"]
    return {}


def wait_commits(lab, word, seconds=60):
    def condition():
        sync = sync_of(lab)
        return sync if sync.get("commits") == word else None
    return labs.wait_for(f"commits to be: {word}", condition, seconds, saw=lambda: sync_of(lab))


def wait_said(lab, verb, text):
    """hactl may show what another agent knows, which hears of it with the next status message."""
    labs.wait_for(f"hactl {verb} to say: {text}", lambda: text in lab.hactl(verb).stdout, 15,
                  every=0.2, saw=lambda: lab.hactl(verb).stdout)


def wait_short_lease(primary, length_ms):
    labs.wait_for("a short lease", lambda: 0 < primary.status()["lease_left_ms"] <= length_ms, 120)


def raft_leader(lab):
    for n in lab.nodes:
        status = n.status(check=False) if n.init else None
        if status and status["raft"]["role"] == "leader":
            return n
    return None


def no_two_primaries_and_none_lost(writers, lab, may_lose=False):
    """The end of every scenario with writers."""
    acks = writers.stop()
    if through := getattr(writers, "at_gateway", None):
        through.wait("W", labs.boottime_ns())
        through.stop()
        acks = acks + through.acks()
    two = labs.two_primaries(acks)
    check(not two, "two primaries: " + "; ".join(two[:3]))
    gone = labs.lost(acks, lab)
    if not may_lose:
        check(not gone, f"{len(gone)} acknowledged writes are lost: {gone[:3]}")
    return acks, gone


def type_what_status_says(lab, wanted):
    """The first three lines of `hactl status` without a primary; its last command is typed."""
    def look():
        done = lab.hactl("status")
        first = "\n".join(done.stdout.split("\n")[:3])
        return (done, first) if all(w in first for w in wanted) else None
    done, first = labs.wait_for(f"the status to begin with {wanted}", look, 60)
    check(done.returncode == 1, f"exit status {done.returncode} without a primary")
    check(first.split("\n")[1].startswith(COSTS), f"no cost in: {first}")
    _, found, commands = first.rpartition(": hactl ")
    check(found, f"no command in: {first}")
    for command in commands.split("&& hactl "):
        done = lab.hactl(*command.split())
        check(done.returncode == 0, f"hactl {command}: {done.stdout}{done.stderr}")
    return first
