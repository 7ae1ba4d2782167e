"""The drills of tests/sim/drills.c on real servers: a policy, a chore, a backlog, a blow to the
primary, and an operator who meddles during the wait and then types what the status says."""
import random
import re
import time

import lab as labs
import trial

# Five policies and four blows: twenty drills in a row have every pair.
POLICIES = (("declared", "off"), ("auto", "on"), ("auto", "off"), ("declared", "quorum"),
            ("auto", "strict"))
BLOWS = ("cut", "node_off", "shutdown", "stop")
SETTINGS = ("HA_SYNC=off", "HA_SYNC=on", "HA_SYNC=quorum", "HA_SYNC=strict", "HA_FAILOVER=auto",
            "HA_FAILOVER=declared", "HA_MAX_LAG=0", "HA_MAX_LAG=1GB")
HARMLESS = (*(f"settings set {x}" for x in SETTINGS), "pause && resume", "reload NODE",
            "accept NODE", "plan NODE", "tags set NODE priority=500", "tags set NODE dc=berlin",
            *(f"tags set NODE {x}=true && tags unset NODE {x}"
              for x in ("nofailover", "nosync", "noloadbalance", "clonefrom")))
BACKLOG_S = 8  # HA_SYNC=on falls back meanwhile
PATIENCE_S = 7  # more than a lease, and than HA_BOOT_GRACE_MS
STALL = ("table inet stall { chain input { type filter hook input priority 0; "
         "tcp sport 5432 drop; }; }\n")


class Drills(trial.Trial):
    CLIENTS = ("--writers", "2", "--readers", "1")
    max_lag_bytes = 1 << 62  # the ledger judges what may be lost

    def __init__(self, seed, n_drills):
        super().__init__(seed, 3, 0, "async")
        self.n_drills = n_drills
        self.n_witnesses = 1 - seed // 20 % 2
        self.dice = random.Random(seed)
        self.env["HA_RETURN"] = "never"
        self.env["HA_SICK_MS"] = "600000"  # the standbys fall behind because their streams are cut

    @property
    def command(self):
        return f"tests/cluster/chaos/run --seed {self.seed} --drills {self.n_drills}"

    def stays(self, primary):
        """Under HA_RETURN=never it need not be the declared one."""
        pages = [n.status() for n in self.lab.nodes]
        return all(p and p["leader"] == primary.ip and not p["reign"]["handover"]
                   for p in pages) and primary

    def note(self, *entry):
        self.diary.append((labs.boottime_ns(), *entry))

    def hactl(self, *words):
        done = self.lab.hactl(*words)
        self.say(f"hactl {' '.join(words)}: {done.stdout}{done.stderr}".rstrip())
        return done.stdout + done.stderr

    def takes_writes(self):
        since = labs.boottime_ns()
        self.let_pass(0.4)
        return self.tail.acknowledged_since(since)

    def set_policy(self, failover, sync):
        labs.wait_for("the policy to be taken", lambda: self.lab.hactl(
            "settings", "set", f"HA_FAILOVER={failover}", f"HA_SYNC={sync}",
            f"HA_MAX_LAG={trial.MAX_LAG}").returncode == 0)
        labs.wait_for("the policy to be in force", lambda: all(
            (n.status()["declaration"]["failover"], n.status()["declaration"]["sync"])
            == (failover, sync) for n in self.lab.nodes))
        labs.wait_for("the guarantee", lambda: sync == "off"
                      or "each commit is also stored on" in self.lab.hactl("status").stdout)

    def terminate(self, nodes):
        """Returns what lets each of them start again."""
        holds = {n: self.faults.hold(n) for n in nodes}
        for n in nodes:
            self.faults.agent_restarted(None, n)
        labs.wait_for("the agents to end", lambda: not any(n.agent.alive() for n in nodes), 120)
        return holds

    def nft(self, nodes, rules):
        for n in nodes:
            labs.run("ip", "netns", "exec", n.ns, "nft", "-f", "-", input=rules)

    def strike(self, blow, primary):
        """Returns what brings the primary back."""
        if blow in ("cut", "node_off"):
            return getattr(self.faults, blow)(None, primary)
        holds = self.terminate(self.lab.nodes if blow == "shutdown" else [primary])
        self.note("stopped", primary.number)
        self.faults.cut_power([primary])
        undo = holds.pop(primary)
        for release in holds.values():
            release()
        return undo

    def meddle(self, standbys):
        end = time.monotonic() + PATIENCE_S
        for line in self.dice.sample(HARMLESS, len(HARMLESS)):
            if self.takes_writes() or time.monotonic() > end:
                return
            for command in line.replace("NODE", self.dice.choice(standbys).name).split(" && "):
                self.hactl(*command.split())

    def obey(self):
        """Types what the status names. A majority is up, so no member is called dead."""
        status = self.hactl("status")
        named = re.search(r"hactl (resume|(?:switchover|accept) [\w.]+|settings set \w+=\w+)",
                          status)
        head = " ".join(status.split("\n")[:2])
        if not named or "should resolve automatically" in status or "for a failover" in head:
            return
        verb, *words = named[1].split()
        if verb == "accept":
            self.note("typed", self.lab.node(words[0]).number, "accept --force",
                      self.hactl(verb, *words))
            words.append("--force")
        elif verb == "switchover":
            risk = re.search(r"(?:At risk[^:]*: |(?=A switchover will not lose))(.*)", status)
            self.note("typed", self.lab.node(words[0]).number, verb, risk[1] if risk else "")
        self.hactl(verb, *words)

    def drill(self, failover, sync, blow):
        self.say(f"fault {len(self.plan)}: {blow} under {failover} and HA_SYNC={sync}")
        self.plan.append(blow)
        policy = failover == "auto", sync != "off", trial.MAX_LAG_BYTES
        self.set_policy(failover, sync)
        self.note("conditions", False, *policy)
        primary = self.heal()
        if failover == "declared":  # a reboot leaves the declared primary a standby
            self.terminate([primary])[primary]()
            primary = self.heal()
        standbys = [n for n in self.lab.databases if n is not primary]
        stalled = [] if blow == "shutdown" else standbys
        self.note("conditions", True, *policy)
        self.nft(stalled, STALL)
        if stalled:
            primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
            self.let_pass(0.5)
            primary.sql("SELECT pg_logical_emit_message(false, 'bulk', repeat('x', "
                        f"{self.dice.choice((1, 3 * trial.MAX_LAG_BYTES))}))", check=False)
            self.let_pass(BACKLOG_S)
        self.note("conditions", False, *policy)
        undos = [self.strike(blow, primary)]
        # The kernel of a dead machine would still deliver what its server had sent.
        undos.append(self.faults.cut(None, primary))
        self.nft(stalled, "delete table inet stall\n")
        self.let_pass(2 * trial.LEASE_MS / 1000)
        self.meddle(standbys)
        labs.wait_for("writes, or a command in the status that brings them back",
                      lambda: self.takes_writes() or self.obey(), 60, every=2)
        for undo in undos:
            undo()
        self.hactl("resume")
        self.hactl("switchover", self.heal().name)

    def break_things(self):
        begun = time.monotonic()
        for i in range(self.seed, self.seed + self.n_drills):
            self.drill(*POLICIES[i % len(POLICIES)], BLOWS[i % len(BLOWS)])
        self.seconds = round(time.monotonic() - begun)
