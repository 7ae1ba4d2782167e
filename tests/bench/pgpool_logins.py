"""The figures of tests/bench/gateway for the CPU that a login costs in a gateway.

A new installation's Pgpool-II with 100 sessions takes turns with PgBouncer's session port. Each
client logs in with TLS and runs one statement. Either 50 clients stay, as after a failover, so that
each needs a new server connection, or 200 come and go one after the other.
"""
import argparse
import contextlib
from statistics import median
from typing import Iterator

import bouncers
import cost
import gateways
from gateways import labs
import pgpool_cost
import pgpool_passing
from wire_session import Address, Session

EVENTS = ("login_cpu",)
RATIO_MAX = 2.2


class Bench(pgpool_passing.Bench):
    def cpu_for_a_login(self, node: labs.Node, port: int, do_stay: bool) -> float:
        address, n = Address(f"{self.lab.prefix}-sw", node.ip, port), 50 if do_stay else 200
        with contextlib.ExitStack() as sessions:
            before = cost.count([node.agent.pid])
            for _ in range(n):
                session = Session(address, gateways.APP, [], user="unlisted", database="bench")
                sessions.callback(session.close)
                session.value("SELECT 1")
                if not do_stay:
                    sessions.close()
                    labs.let_pass(0.005)
            cpu_s = cost.Cost(before, cost.count([node.agent.pid]), 60).total
            self.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                             " WHERE usename = 'unlisted'")
            labs.let_pass(1)  # Pgpool replaces those children
        return cpu_s / n

    def login_cpu(self) -> Iterator[pgpool_cost.Row]:
        self.ours.stop_agent()
        self.ours.start(PGPOOL_USERS_FILE="", PGPOOL_NUM_INIT_CHILDREN="100")
        self.bouncer.start(PGBOUNCER_CONF="default_pool_size=60")
        self.ours.wait_right()
        self.bouncer.wait_right()
        for do_stay, how in (True, "new connection"), (False, "pooled connection"):
            pairs = [(self.cpu_for_a_login(self.ours, gateways.PORT, do_stay),
                      self.cpu_for_a_login(self.bouncer, bouncers.SESSION_PORT, do_stay))
                     for _ in self.runs]
            print(f"  {how}:", " against ".join(f"{median(s) * 1000:.1f} ms" for s in zip(*pairs)))
            ratios = [ours / theirs for ours, theirs in pairs]
            yield (f"CPU for a login / PgBouncer, {how}", ratios, f"<= {RATIO_MAX}",
                   median(ratios) <= RATIO_MAX)


def measure(events: list[str], args: argparse.Namespace) -> tuple[bool, dict[str, list[float]]]:
    return pgpool_cost.measure(events, args, Bench)
