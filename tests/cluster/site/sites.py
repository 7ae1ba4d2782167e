"""Two clusters, each on a switch of its own, and a long line between them (chaos/wire.c)."""
import json
import os
import re
import shutil
import subprocess

import clusters
import lab as labs
from harness import check, wait_for

ONE_WAY_US = 25_000  # 50 ms there and back
LOSS = 100           # of 10,000 frames, each way
EXIT_UNREACHABLE = 3
# Small WAL segments: pg_rewind and base backups move whole ones, at the pace of a lossy line.
ENV = {"POSTGRES_INITDB_ARGS": "--wal-segsize=1", "HA_BOOT_GRACE_MS": "2000"}


class Sites:
    """`a` has nodes n1, n2, ... and `b` those from n6 on. Nothing is started."""

    def __init__(self, run, n_a, n_b, env=None, make_a=labs.Lab):
        self.wire = None
        self.a, self.b = (
            make(f"{run.dir}/{name}", nodes=n, failover="auto", env={**ENV, **(env or {})},
                 prefix=labs.own_prefix() + name)
            for make, name, n in ((make_a, "a", n_a), (labs.Lab, "b", n_b)))
        self.b.nodes = [labs.Node(self.b, 6 + i) for i in range(n_b)]
        self.b.primary_ip = self.b.nodes[0].ip
        self.a.env["HA_OTHER_SITE"] = addresses(self.b)
        self.b.env["STANDBY_OF"] = addresses(self.a)
        run.labs += [self.a, self.b]
        run.sites = self
        self.a.up()
        shutil.copytree(f"{self.a.dir}/secrets", f"{self.b.dir}/secrets")
        self.b.up()
        self.switch, far = f"{self.a.prefix}-sw", f"{self.b.prefix}-sw"
        labs.run("ip", "-n", far, "addr", "del", f"{labs.NET}.1/24", "dev", "br0")
        labs.run("ip", "-n", far, "addr", "add", f"{labs.NET}.2/24", "dev", "br0")
        for end, switch in (("enda", self.switch), ("endb", far)):
            labs.run("ip", "link", "add", end, "netns", self.switch, "type", "veth", "peer",
                     "name", "wan", "netns", switch)
            labs.run("ip", "-n", switch, "link", "set", "wan", "master", "br0", "up")
            labs.run("ip", "-n", self.switch, "link", "set", end, "up")

    def connect(self, loss=LOSS):
        self.cut()
        program = os.path.normpath(f"{os.path.dirname(self.a.writer_path)}/../cluster/chaos/wire")
        self.wire = subprocess.Popen(
            ["ip", "netns", "exec", self.switch, program, "--a", "enda", "--b", "endb",
             "--delay-us", str(ONE_WAY_US), "--loss", str(loss)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, start_new_session=True)
        check(self.wire.stdout.readline().strip() == "ready", "the wire does not start")

    def cut(self):
        if self.wire:
            self.wire.terminate()
            labs.ends(self.wire, 10)
            self.wire.stdout.close()
        self.wire = None


class Run(clusters.Run):
    sites = None

    def close(self, is_failed):
        if self.sites:
            self.sites.cut()
        super().close(is_failed)


def addresses(lab):
    return ",".join(n.ip for n in lab.databases)


def on(lab):
    return [n for n in lab.databases if n.init]


def hactl(lab, *args, status=0):
    """What it has printed. On a starved machine no agent may answer in time."""
    for _ in range(5):
        done = lab.hactl(*args, "--timeout", f"{120 * labs.stretch():.0f}", seconds=120)
        if done.returncode != EXIT_UNREACHABLE:
            break
    said = done.stdout + done.stderr
    check(done.returncode == status, f"hactl {' '.join(args)}: {done.returncode}: {said}")
    return said


def reason(lab, *args):
    """Why an agent refuses that command."""
    said = hactl(lab, *args, "--json", status=4)
    return json.JSONDecoder().raw_decode(said)[0].get("reason")


def rules(lab):
    """The rule of each member that is on, by its own word."""
    return {n: m["rule"] for n in on(lab) for m in n.status()["members"] if m["is_self"]}


def wait_rule(lab, rule, seconds=90):
    return wait_for(f"rule {rule}", lambda: [n for n, r in rules(lab).items() if r == rule],
                    seconds, every=0.3, saw=lambda: {n.name: r for n, r in rules(lab).items()})[0]


def wait_following(lab, source, seconds=240):
    """The standby leader, once it streams from `source`, and all others that are on from it."""
    def condition():
        members = [m for m in on(lab)[0].status()["members"] if lab.node(m["address"]).init]
        leaders = [m for m in members if m["role"] == "standby leader" and m["rule"] == 775]
        if not leaders or not all(
                m["is_fresh"] and m.get("is_streaming") and m["timeline"] == leaders[0]["timeline"]
                and m["upstream"] == (source.ip if m in leaders else leaders[0]["address"])
                for m in members):
            raise labs.NoAnswer("; ".join(f"{m['name']}: {m.get('why')}" for m in members))
        return lab.node(leaders[0]["address"])
    return wait_for(f"the cluster to follow {source.name}", condition, seconds, every=0.3)


def mark(primary, word, *readers):
    """Writes a row, and waits until these nodes have it."""
    primary.sql("CREATE TABLE IF NOT EXISTS marks (word text)",
                f"INSERT INTO marks VALUES ('{word}')")
    for n in readers:
        wait_for(f"{n.name} to have '{word}'", lambda n=n: word in marks(n), 120, every=0.3)


def marks(node):
    return (node.sql("SELECT word FROM marks", check=False) or "").split("\n")


def takes_no_writes(lab):
    for n in on(lab):
        check(n.sql("INSERT INTO marks VALUES ('forbidden') RETURNING 1", check=False) is None,
              f"{n.name} has acknowledged a write")


def switch(old, new, said=None):
    """The two commands of a planned switchover, or the second after `said`. -> the new primary"""
    after = re.search(r"hactl promote-cluster --after (\S+)", said or hactl(old, "demote-cluster"))
    check(after, "demote-cluster names no last record")
    takes_no_writes(old)
    said = hactl(new, "promote-cluster", "--after", after[1])
    check(f"all changes up to {after[1]}, so no data is lost unless" in said, said)
    return new.wait_primary()
