"""The figures of tests/bench/gateway for sessions that pass Pgpool-II by. All clients use TLS."""
import argparse
import contextlib
import os
import re
from statistics import median
import sys

import bouncers
import cost
from differential import address_of
import gateways
from gateways import labs
import pgpool_cost
from wire_session import Session, query

EVENTS = ("cpu", "batch", "memory")
BATCH = """import asyncio, sys, time, asyncpg
async def main():
    session = await asyncpg.connect(host=sys.argv[1], port=sys.argv[2], user="listed",
                                    database="bench", ssl="require")
    await session.execute("DROP TABLE IF EXISTS batch; CREATE TABLE batch (id int, note text)")
    rows = [(i, f"row {i}" * 10) for i in range(100_000)]
    began = time.monotonic()
    await session.executemany("INSERT INTO batch VALUES ($1, $2)", rows)
    print(time.monotonic() - began)
    assert await session.fetchval("SELECT count(*) FROM batch") == len(rows)
asyncio.run(main())"""


class Bench(pgpool_cost.Bench):
    def __init__(self, args: argparse.Namespace) -> None:
        super().__init__(args)
        self.bouncer = bouncers.Bouncer(self.lab, 1)
        self.lab.bouncers.append(self.bouncer)

    def cpu_for_a_read(self, node, port, n_clients):
        before = cost.count([node.agent.pid])
        said = self.pgbench(node.ip, port, "listed", f"-nSc{n_clients}", "-Mprepared",
                            f"-T{self.seconds}")
        return (cost.Cost(before, cost.count([node.agent.pid]), 60).total
                / int(re.search(r"actually processed: (\d+)", said)[1]))

    def cpu(self):
        self.bouncer.start()
        self.bouncer.wait_right()
        for n, clients in (1, "one client"), (4, "four clients"):
            ratios = [self.cpu_for_a_read(self.ours, gateways.PORT, n)
                      / self.cpu_for_a_read(self.bouncer, bouncers.SESSION_PORT, n)
                      for _ in self.runs]
            yield (f"CPU for a prepared read / PgBouncer, {clients}", ratios, "<= 1.2",
                   median(ratios) <= 1.2)

    def batch(self):
        def seconds(node):
            return float(self.lab.client(
                sys.executable, "-c", BATCH, node.ip, str(node.sql_port), timeout=120,
                env={**os.environ, "PGPASSWORD": gateways.APP}).stdout)
        ratios = [seconds(self.ours) / seconds(self.primary) for _ in self.runs]
        yield ("time for an asyncpg batch of 100,000 rows / direct", ratios, "<= 1.3",
               median(ratios) <= 1.3)

    def peaks_kb(self):
        """Of the children that have a client."""
        found = []
        for pid in labs.descendants(self.ours.agent.pid):
            with contextlib.suppress(OSError):
                if "listed bench" in cost.read(f"/proc/{pid}/cmdline"):
                    found += re.findall(r"VmHWM:\s*(\d+)", cost.read(f"/proc/{pid}/status"))
        return list(map(int, found))

    def memory(self):
        """The client does not read at first."""
        pairs = []
        for _ in self.runs:
            labs.wait_for("the last client to leave", lambda: not self.peaks_kb())
            with contextlib.closing(Session(address_of(self.ours), gateways.APP, [], user="listed",
                                            database="bench", seconds=120)) as session:
                session.value("SELECT 1")
                (before,) = self.peaks_kb()
                session.send(query("SELECT repeat(repeat('x', 1000), 500000)"))
                labs.let_pass(3)
                assert len(dict(session.read_until())["D"]) > 500_000_000
                pairs.append((before, *self.peaks_kb()))
        growth_kb = median(after - before for before, after in pairs)
        print(f"  a child grows by {growth_kb} kB")
        yield ("peak memory of a process: after a 500 MB row / before it",
               [after / before for before, after in pairs], "+ 1 MB", growth_kb <= 1000)


def measure(events, args):
    return pgpool_cost.measure(events, args, Bench)
