"""Whoever has the cluster's secret, or a whole member, against the peer link of the others."""
import contextlib
import os
import re
import signal
import subprocess
import sys

import harness
from clusters import labs
from harness import check, only_full, scenario

LEASE_MS = 30000  # a busy machine must not end the reign
TERM = 1000       # later than any of these clusters, and no leap
FORCED_ONCE = 1 << 48


@contextlib.contextmanager
def running(node, *command, env=None):
    """A program on that node's network. -> a function for what it has printed"""
    path = f"{node.lab.dir}/attacker.log"
    with open(path, "wb") as log:
        p = subprocess.Popen(["ip", "netns", "exec", node.ns, *map(str, command)], stdout=log,
                             stderr=log, env={**os.environ, **(env or {})})
    try:
        yield lambda: harness.read(path)
    finally:
        p.kill()
        p.wait()


def wait_keys(nodes):
    labs.wait_for("all keys to be on record", lambda: all(
        sum(m.get("has_key", False) for m in n.status()["members"]) == len(nodes)
        for n in nodes), 90)


class Attacker:
    """It has the machine `node`, whose agent is stopped, and a copy of its state directory."""

    def __init__(self, run, node):
        self.run, self.node, self.lab = run, node, node.lab
        self.others = [n for n in self.lab.nodes if n is not node]
        self.loot = f"{node.dir}/loot"
        self.secret = self.lab.secret("cluster")
        labs.shutil.copytree(f"{node.dir}/data/state", self.loot)

    def lying(self, to, lie, number=TERM, key="stolen", name=None, member=None):
        name = name or self.node.ip
        return running(self.node, f"{os.path.dirname(self.lab.writer_path)}/fake_member", name,
                       to.ip, self.loot, key, lie, member or name, number,
                       env={"HA_CLUSTER_SECRET": self.secret})

    def leader(self):
        """Raft's, once it has left the primary."""
        witness = self.others[-1]
        labs.wait_for("the witness to lead Raft", lambda: witness.status()["raft"]["is_ready"], 120)
        return witness

    def tries(self, attack, to, sign, *lie, **how):
        """Until `sign` is in the victim's log. "claim": until it counts false claims; "heard":
        until it has answered what came behind the lie."""
        said, claims = len(to.log_text()), to.metric("hawser_false_claims_total")
        before = self.picture(to)

        def proof():
            if self.picture(to) != before:
                return f"{before} became {self.picture(to)}"
            if sign == "claim":
                n = to.metric("hawser_false_claims_total") - claims
                return n >= 10 and f"{n} false claims were counted"
            if sign == "heard":
                return "heard\n" in printed() and "it was read, and nothing changed"
            return next((x[x.find("ev="):] for x in to.log_text()[said:].splitlines() if sign in x),
                        None)
        with self.lying(to, *lie, **how) as printed:
            # A log that has used up its lines is silent for the rest of a minute.
            found = labs.wait_for(f"the outcome of: {attack}", proof, 120, saw=printed)
        self.run.repelled(attack, self.picture(to) == before, found)

    @staticmethod
    def picture(node):
        seen = node.status()
        return (seen["raft"]["term"] < TERM, seen["reign"]["reign"], seen["reign"]["is_vacant"],
                seen["members_generation"], node.log_text().count("ev=start "))

    def is_shut_out(self, attack, to, **how):
        with self.lying(to, "append", **how) as printed:
            labs.wait_for("a handshake", lambda: re.search("peer_up|handshake:", printed()), 60,
                          saw=printed)
            self.run.repelled(attack, "peer_up" not in printed(), printed())


def with_the_secret(a, n1, witness):
    a.tries("the name of a member that lives elsewhere", n1, "claim", "append", name=witness.ip)
    a.tries("a member's id with a key of another life", n1, "claim", "append", key="new")
    a.tries("a member's id without a key, as of level 1", n1, "claim", "append", key="none")
    a.tries("a new era under a member's id", n1, "claim", "status", FORCED_ONCE, key="new")
    a.tries("a new era under a new id", n1, "rule=163", "status", FORCED_ONCE, key="new",
            member="next")
    # Of an old term: during an election they are heard. test_raft_sender has a new one.
    for lie, to in (("append", n1), ("vote", witness)):
        a.tries(f"{lie} from outside the configuration", to, "not in the configuration", lie, 1,
                key="new", member="next")
    n1.wait_logged("rule=160")


def with_a_members_key(a, n1, witness):
    a.tries("a heartbeat of term 2^48-1", n1, "ev=raft_leap", "append", (1 << 48) - 1)
    a.tries("a candidate of the last term", witness, "ev=raft_leap", "vote", (1 << 62) - 1)
    a.tries("era 2^64-1", witness, "rule=146", "status", (1 << 64) - 1)
    a.tries("the id of another member", n1, "claim", "append", member=witness.ip)
    a.tries("a second id for one key", n1, "claim", "vote", member="next")
    a.tries("the primary is told that it was removed", n1, "heard", "removed", 5)
    for lie, sign in (("snapshot-impossible", "INV-9: no more"),
                      ("snapshot-foreign", "another cluster"), ("snapshot-old", "older than"),
                      ("snapshot-leap", "grown faster"), ("snapshot-era", "than its sender"),
                      ("snapshot-address", "in it is not an IP"), ("snapshot-reign", "its reign"),
                      ("append-address", "whose address is not"),
                      ("append-rubbish", "no command"), ("append-force", "than its own")):
        a.tries(f"as a leader: {lie}", n1, sign, lie)
    for lie, sign in (("propose-counter", "name of another"),
                      ("propose-appoint", "only the leader"),
                      ("propose-address", "whose address is not"),
                      ("propose-vacate", "name of another"), ("propose-timeline", "timeline far")):
        a.tries(f"to the leader: {lie}", a.leader(), sign, lie, 1 << 62)
    begun = labs.boottime_ns()
    a.tries("messages that cannot be read", n1, "heard", "rubbish")
    minutes = 1 + (labs.boottime_ns() - begun) // 60_000_000_000
    n1.wait_logged("ev=bad_message")
    lines = n1.log_text().count("ev=bad_message")
    a.run.repelled("a log full of bad messages", lines <= 21 * minutes, f"{lines} lines")


def hactl_does(lab, *words):
    def condition():
        done = lab.hactl(*words)
        if done.returncode != 0:
            raise labs.NoAnswer(done.stderr)
        return True
    labs.wait_for(f"hactl {' '.join(words)}", condition, 60)


def wait_expelled(node):
    labs.wait_for(f"{node.name} to be expelled and removed", lambda: all(
        n.status().get("expelled") == [node.ip] and n.status()["members_generation"] > 1
        for n in node.lab.nodes if n is not node), 120)


def rotate_cluster_secret(lab, nodes):
    old, new = lab.secret("cluster"), os.urandom(24).hex()
    for used, other in ((old, new), (new, old), (new, None)):
        lab.write_secret("cluster", used)
        lab.write_secret("cluster", other, other=True)
        for n in nodes:
            check(n.read_secrets(), f"{n.name} refuses the secrets")


@scenario
def a_taken_member_is_bounded_and_expelled(run):
    """First with the cluster's secret alone, then with the member's key, then after hactl expel and
    after a rotation. The primary stays; the machine comes back as a new member."""
    lab = run.cluster(nodes=2, witnesses=1, lease_ms=LEASE_MS)
    n1, n2, witness = lab.nodes
    wait_keys(lab.nodes)
    n2.stop_agent()
    a = Attacker(run, n2)
    a.leader()
    with_the_secret(a, n1, witness)
    with_a_members_key(a, n1, witness)

    for words, why in ((("expel", witness.name), "a majority"), (("expel", "n9"), "neither"),
                       (("expel", "10.9.9.9"), "not a member"),
                       (("readmit", n2.ip), "not expelled")):
        labs.wait_for("n2 to be missed", lambda: n1.metric("hawser_members_heard") == 2)
        done = lab.hactl(*words)
        check(done.returncode == 4 and why in done.stderr, f"{words}: {done.stdout}{done.stderr}")
    n2.start()
    lab.wait_healthy()
    n2.kill_agent(signal.SIGSTOP)  # its server does not let go by itself
    hactl_does(lab, "expel", n2.name)
    wait_expelled(n2)
    labs.wait_for("its replication to end", lambda: n1.sql("TABLE pg_stat_replication") == "", 90)
    run.repelled("an expelled standby goes on streaming", not n1.sql(
        f"SELECT 1 FROM pg_hba_file_rules WHERE address = '{n2.ip}' AND auth_method <> 'reject'"),
        "no sender, no pg_hba line that admits it")
    done = n2.exec(lab.hactl_path, "--url", n1.ip, "readmit", n2.ip, check=False,
                   env={**os.environ, **lab.secrets_env("breakglass")})
    run.repelled("it readmits itself", "expelled from" in done.stderr, done.stderr)
    n2.power_off()
    n2.power_on()  # without an agent; the attacker needs the machine's network
    labs.wait_for("hactl status to tell", lambda: "expelled" in lab.hactl("status").stdout)
    a.is_shut_out("an expelled member with its key", n1)
    a.is_shut_out("an expelled member as if it had lost its disk", n1, key="new", member="next")
    a.tries("an expelled member under another name", n1, "claim", "append", name=witness.ip,
            member="next")
    rotate_cluster_secret(lab, a.others)
    a.is_shut_out("the secret of before a rotation", n1, name=witness.ip)

    hactl_does(lab, "readmit", n2.ip)
    labs.shutil.rmtree(f"{n2.dir}/data/state")
    n2.start()
    wait_keys(lab.nodes)
    check(lab.wait_healthy() is n1, "the primary has moved")


@only_full
def an_expelled_primary_is_replaced(run):
    """Nobody renews its lease. Readmitted with its old disk, it joins as a new member."""
    lab = run.cluster(failover="auto", env={"HA_SYNC": "on"})
    old = lab.primary()
    w = run.writers(lab, threads=2)
    hactl_does(lab, "expel", old.name)
    wait_expelled(old)
    w.wait_acks(labs.boottime_ns(), lab.wait_successor(old).ip)
    run.repelled("an expelled primary goes on", not labs.two_primaries(w.stop()), "it was replaced")
    hactl_does(lab, "readmit", old.ip)
    old.wait_logged("rule=141", seconds=120)
    wait_keys(lab.nodes)
    lab.wait_healthy()


@only_full
def a_member_without_its_key_says_so(run):
    """A damaged file ends the start; without the file it is not heard. The advice helps."""
    lab = run.cluster(nodes=2, witnesses=1)
    n1, _, n3 = lab.nodes
    wait_keys(lab.nodes)
    n3.stop_agent()
    key = f"{n3.dir}/data/state/key"
    check(os.stat(key).st_mode & 0o077 == 0, "others can read the key")
    os.truncate(key, 5)
    check(labs.ends(n3.start(), 60), "it runs with half a key")
    n3.wait_logged("ev=start_failed")
    check(key in n3.log_text(), "the log does not name the file")
    os.remove(key)
    n3.start()
    n3.wait_logged("rule=161")
    labs.wait_for("the status to tell", lambda: "rule 160" in str(n1.status()["drift"]))
    n3.stop_agent()
    labs.shutil.rmtree(f"{n3.dir}/data/state")
    n3.start()
    labs.wait_for("its replacement", lambda: n3.status()["members_generation"] == 2, 90)
    wait_keys(lab.nodes)


RELAY = """
import select, socket, sys
doors = [socket.create_server(("", port)) for port in (8008, 7420, 5432)]
print("ready", flush=True)
while True:
    for door in select.select(doors, [], [])[0]:
        with door.accept()[0] as guest, socket.create_connection(
                (sys.argv[1], door.getsockname()[1]), source_address=(sys.argv[2], 0)) as victim:
            victim.sendall(guest.recv(512))
            guest.sendall(victim.recv(512))
"""


@scenario
def a_relayed_address_is_not_taken_for_the_own(run):
    """A listed machine passes an agent's question for its own address back to it."""
    lab = run.cluster(nodes=2, start=False)
    victim, relay = lab.nodes
    unlisted, second, true = (f"{labs.NET}.{n}" for n in (66, 67, 68))
    for address in (unlisted, second):
        labs.run("ip", "-n", relay.ns, "addr", "add", f"{address}/24", "dev", "eth0")
    victim.power_on()

    def tries(attack, source, other, sign):
        env = {**victim.full_env(), "PRIMARY_IP": relay.ip, "REPLICAS_IP": other}
        del env["NODE_IP"]

        def outcome():
            with running(relay, sys.executable, "-c", RELAY, victim.ip, source) as printed:
                labs.wait_for("the relay", lambda: "ready" in printed())
                done = victim.exec(lab.haagent, "--check", env=env, check=False)
            if sign not in done.stderr:  # the relay may have been too slow
                raise labs.NoAnswer(f"the attack succeeded? {done.stdout}{done.stderr}")
            return done
        done = labs.wait_for(f"the refusal of: {attack}", outcome, 60)
        run.repelled(attack, done.returncode == 1, done.stderr)

    tries("a listed machine relays the question", relay.ip, true, "another machine forwards it")
    tries("two addresses lead back", unlisted, second, "forwards one of them")
    victim.start()
    labs.wait_for("its agent", victim.status)
    victim.stop_agent()
    tries("a hidden relay, at a later start", unlisted, true, f"address was {victim.ip}")
