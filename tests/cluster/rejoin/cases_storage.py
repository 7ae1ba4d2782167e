"""Seeded faults of one member's storage, for each policy and each HA_SYNC. Every batch that some
other member had is afterwards on all members, or kept as a diverged commit. Nobody types anything,
but for a bad data page under `declared` or with two databases: then the command of the status.

A scenario deals one fault, and ten with --full. HAWSER_SEED chooses others."""
import os
import random
import re
import time

import baddisk
from clusters import labs, wait_settled
from harness import check, scenario, wait_for
from rejoinlab import by_hand, cluster

ROWS = 100  # of a batch, which is one commit and more than two pages of WAL
BATCHES = f"SELECT batch FROM orders GROUP BY 1 HAVING count(DISTINCT i) = {ROWS} ORDER BY 1"
OF_ANY_MEMBER = ["lost end", "bad WAL page", "old data", "old state", "old machine",
                 "bad data page"]
OF_A_PRIMARY = ["reset", "old data by hand"]
ALONE_S = 25  # a cluster that may go on without the absent member has done so by then


class Shop:
    def __init__(self, run, seed, **shape):
        self.run, self.chance = run, random.Random(seed)
        self.lab = cluster(run, **shape)
        self.is_synchronous = shape["env"]["HA_SYNC"] != "off"
        self.lab.wait_primary().sql("CREATE TABLE orders (batch int, i int, note text)")
        self.last = 0
        self.owed = self.order(self.lab.primary(), 2)

    def order(self, primary, n, seconds=60):
        """-> the batches that were acknowledged"""
        done = set()
        for self.last in range(self.last + 1, self.last + 1 + n):
            if primary.sql(f"INSERT INTO orders SELECT {self.last}, i, repeat('x', 200) FROM"
                           f" generate_series(1, {ROWS}) i", seconds=seconds, check=False) is None:
                break
            done.add(self.last)
        return done

    @staticmethod
    def batches(node):
        said = node.sql(BATCHES, check=False)
        return None if said is None else set(map(int, said.split()))

    def wait_have(self, nodes, batches):
        for n in nodes:
            wait_for(f"{n.name} to have the batches {sorted(batches)}",
                     lambda n=n: batches <= (self.batches(n) or set()), 180, every=0.3)

    def deal(self, victim, fault, place, table):
        if fault in ("lost end", "bad WAL page"):
            baddisk.zero(victim, place, 1 if fault == "bad WAL page" else None)
        elif fault == "bad data page":
            with open(f"{victim.pgdata}/{table}", "r+b") as f:
                os.pwrite(f.fileno(), b"\xa5" * 512, 4096)
        elif fault == "reset":
            baddisk.reset_wal(victim, victim.pgdata)
        else:
            baddisk.put_back(victim, *{"old state": ["state"], "old machine": ["pgdata", "state"]}
                             .get(fault, ["pgdata"]))
        if fault == "old data by hand":
            victim.power_on()
            with by_hand(victim) as sql:
                sql("SET synchronous_commit = local;"
                    " CREATE TABLE by_hand AS SELECT generate_series(1, 50000)")

    def write_if_possible(self):
        """-> the batches that a cluster acknowledges which does not wait for its absent member"""
        end = time.monotonic() + ALONE_S
        found = wait_for("a primary, or the end of the wait", lambda: self.lab.writable() or (
            time.monotonic() > end and [None]), 180, every=0.5)[0]
        return self.order(found, 8, seconds=3) if found else set()

    def draw(self, primary):
        draw, databases = self.chance, self.lab.databases
        victim = primary if draw.random() < 0.7 else draw.choice(
            [n for n in databases if n is not primary])
        fault = draw.choice(OF_ANY_MEMBER + OF_A_PRIMARY * (victim is primary))
        others = [n for n in databases if n is not victim]
        # A start by hand shows only in the WAL of a member that is there.
        away = [draw.choice(others)] * (draw.random() < 0.4 and "hand" not in fault)
        late = [n for n in others if n not in (primary, *away)][:1] * (
            draw.random() < 0.4 and len(others) > 1)
        off = self.lab.nodes if draw.random() < 0.3 else [victim, *away]
        return victim, fault, away, late, off

    def prepare(self):
        """-> None if the snapshot has taken so long that another member is the primary"""
        primary = wait_settled(self.lab, 240)
        victim, fault, away, late, off = self.draw(primary)
        table = primary.sql("VACUUM FREEZE orders", "CHECKPOINT",
                            "SELECT pg_relation_filepath('orders')")
        if fault.startswith("old"):
            baddisk.take_snapshot(victim)
            labs.let_pass(1)
        if wait_settled(self.lab, 240) is not primary:
            return None
        self.run.note(f"{fault} on {victim.name}; primary: {primary.name}" + "".join(
            f"; {what}: {' '.join(n.name for n in nodes)}"
            for what, nodes in (("off", off), ("away", away), ("late", late)) if nodes))
        return primary, table, victim, fault, away, late, off

    def round(self):
        lab = self.lab
        primary, table, victim, fault, away, late, off = wait_for("a plan", self.prepare, 600)
        for n in late:
            n.exec("nft", baddisk.CUT_STREAM)
        place = baddisk.next_page(primary)
        at_stake = self.order(primary, 6)
        self.wait_have([n for n in lab.databases if n not in late], at_stake)
        for n in off:
            n.power_off()
        self.deal(victim, fault, place, table)
        for n in late:
            n.power_on()
            n.exec("nft", baddisk.MEND_STREAM)
        for n in off:
            if n not in away:
                n.start()
        self.owed |= self.write_if_possible() if away else at_stake
        for n in away:
            n.start()
        if fault == "bad data page":
            wait_for("the healing", lambda: self.is_healed(victim), 300, every=1)
        self.judge(at_stake, fault)

    def is_healed(self, victim):
        """The query is the hint. Replay may have mended the page by chance."""
        lab = self.lab
        offer = re.search(r"run: hactl ((switchover|reinit) [\w.]*\w)",
                          " ".join(lab.hactl("status").stdout.split()))
        if offer and (lab.failover == "declared" or len(lab.databases) == 2):
            self.run.note(f"  typed: hactl {offer[1]} -> {lab.hactl(*offer[1].split()).returncode}")
        return self.batches(victim) is not None and victim.metric("hawser_data_damaged") == 0

    def judge(self, at_stake, fault):
        lab = self.lab
        self.owed |= wait_for("a commit", lambda: self.order(wait_settled(lab, 240), 1), 240)
        self.wait_have(lab.databases, self.owed)
        primary = wait_settled(lab, 240)
        served = self.batches(primary)
        for n in lab.databases:
            check(self.batches(n) == served, f"{n.name} has other rows than {primary.name}")
        kept = baddisk.cases(lab)
        n_kept = sum(c["commits"] for c in kept if c["is_saved"])
        check(len(at_stake - served) <= n_kept, f"{at_stake - served} are gone; kept is {kept}")
        check(not kept or at_stake - served or fault in OF_A_PRIMARY or self.is_synchronous,
              f"commits are called diverged although all are served: {kept}")
        self.run.note(f"  {len(at_stake & served)} of {len(at_stake)} served, {n_kept} kept")
        self.owed |= at_stake & served
        for case in kept:
            lab.hactl("diverged", "discard", case["id"], check=True)


def add(failover, sync, nodes=3, witnesses=0):
    def faults(run):
        shop = Shop(run, f"{faults.__name__} {os.environ.get('HAWSER_SEED', 0)}", nodes=nodes,
                    witnesses=witnesses, failover=failover, env={**baddisk.ENV, "HA_SYNC": sync})
        for _ in range(10 if run.is_full else 1):
            shop.round()
    faults.__name__ = f"one_bad_disk_of_{nodes}_under_{failover}_and_{sync}"
    scenario(faults)


for policy in ("declared", "auto"):
    for mode in ("off", "on", "quorum", "strict"):
        add(policy, mode)
add("declared", "off", nodes=2)
add("auto", "on", nodes=2, witnesses=1)
