"""The figures of tests/bench/gateway for what Pgpool-II costs, on three servers at rest.

One client of pgbench with TLS logs in again and again, or four run its select-only script. "By
hand" is a Pgpool-II before the same servers with little more than their addresses and TLS. Neither
balances reads: tests/bench/reads has what a fresh one costs.
"""
import argparse
from functools import partial
import os
import re
import signal
from statistics import median
import subprocess
import tempfile
from typing import Iterator
from unittest import mock

import cost
import figures
import gateways
from gateways import labs
from pooler import POSTGRES
import rest

EVENTS = ("logins", "statements", "spread", "bystanders", "gap")
ROLES = {"unlisted": "SCRAM with a look-up", "listed": "SCRAM from pool_passwd"}
BY_HAND = """backend_clustering_mode = 'streaming_replication'
listen_addresses = '*'
load_balance_mode = off
sr_check_period = 0
ssl = on
ssl_cert = 'both.pem'
ssl_key = 'both.pem'
logdir = '/tmp'
pid_file_name = '/tmp/pgpool.pid'
"""
Row = tuple[str, list[float], str, bool]  # what, the ratio of each run, the goal, whether it is met


class Bench:
    def __init__(self, args: argparse.Namespace) -> None:
        self.runs, self.seconds = range(args.runs or 5), args.seconds
        self.lab = gateways.GatewayLab(tempfile.mkdtemp(prefix="hwgb-", dir="/var/tmp"),
                                       is_sync=False)
        self.ours, self.primary = self.lab.gateways[0], self.lab.nodes[0]
        self.hand = gateways.Gateway(self.lab, 2)
        self.lab.gateways.append(self.hand)  # on the switch; no agent knows its name

    def up(self) -> None:
        lab = self.lab
        lab.up()
        lab.start()
        lab.wait_healthy()
        self.primary.sql(*[f"CREATE ROLE {r} LOGIN PASSWORD $p${gateways.APP}$p$" for r in ROLES],
                         "CREATE DATABASE bench OWNER listed")
        self.pgbench(self.primary.ip, 5432, "listed", "-i")
        self.primary.sql("GRANT listed TO unlisted")
        lab.secret_file("users", f"listed:{gateways.APP}\n")
        self.ours.start(PGPOOL_USERS_FILE=f"{lab.dir}/secrets/users")
        self.ours.wait_right()
        self.start_by_hand()

    def start_by_hand(self) -> None:
        folder = f"{self.hand.dir}/data"
        self.hand.power_on()
        self.hand.exec("mount", "-t", "tmpfs", "tmpfs", "/tmp")
        servers = "".join(f"backend_hostname{i} = '{n.ip}'\nbackend_port{i} = 5432\n"
                          f"backend_weight{i} = 1\n" for i, n in enumerate(self.lab.nodes))
        files = {"pgpool.conf": f"{BY_HAND}{servers}sr_check_user = 'listed'\n", "pcp.conf": "",
                 "pool_passwd": f"listed:TEXT{gateways.escaped(gateways.APP)}\n",
                 "both.pem": self.ours.exec("sh", "-c", "cat /run/hapool/gateway.[ck][re]?").stdout}
        for name, text in files.items():
            labs.write_private(f"{folder}/{name}", text)
        self.hand.exec("chown", "-R", "postgres", folder)
        with open(self.hand.log, "ab") as log:
            self.lab.popen.append(subprocess.Popen(
                [*self.hand.enter(), *POSTGRES, gateways.PGPOOL, "-n", "-f",
                 f"{folder}/pgpool.conf", "-F", f"{folder}/pcp.conf"], stdout=log, stderr=log))
        labs.wait_for("the Pgpool-II by hand", lambda: "tps" in self.pgbench(
            self.hand.ip, gateways.PORT, "listed", "-nSt1", check=False), 60, every=0.5)

    def pgbench(self, host: str, port: int, role: str, *words: str, check: bool = True) -> str:
        return self.lab.client(
            f"{labs.BIN}/pgbench", "-h", host, "-p", str(port), "-U", role, *words, "bench",
            env={**os.environ, "PGPASSWORD": gateways.APP, "PGSSLMODE": "require"},
            input="SELECT 1", check=check, timeout=self.seconds + 120).stdout

    def rate(self, host: str, port: int, role: str, *words: str) -> tuple[float, float]:
        """Transactions a second, and the CPU seconds of all servers for one."""
        roots = [n.postmaster().pid for n in self.lab.nodes]
        before = cost.count(roots)
        said = self.pgbench(host, port, role, "-n", "-T", str(self.seconds), *words)
        cpu_s = cost.Cost(before, cost.count(roots), 60).total
        return (float(re.search(r"tps = ([\d.]+)", said)[1]),
                cpu_s / int(re.search(r"actually processed: (\d+)", said)[1]))

    def logins(self) -> Iterator[Row]:
        for role, how in ROLES.items():
            pairs = [(self.rate(self.ours.ip, gateways.PORT, role, "-C", "-f", "-"),
                      self.rate(self.primary.ip, 5432, role, "-C", "-f", "-")) for _ in self.runs]
            rates, cpus = ([ours[k] / direct[k] for ours, direct in pairs] for k in (0, 1))
            yield f"logins per second / direct, {how}", rates, ">= 0.7", median(rates) >= 0.7
            yield (f"PostgreSQL's CPU per login / direct, {how}", cpus, "<= 0.25",
                   median(cpus) <= 0.25)

    def statements(self) -> Iterator[Row]:
        ratios = [self.rate(self.ours.ip, gateways.PORT, "listed", "-Sc4")[0]
                  / self.rate(self.hand.ip, gateways.PORT, "listed", "-Sc4")[0] for _ in self.runs]
        yield ("statements per second / manually configured Pgpool-II", ratios, ">= 0.98",
               median(ratios) >= 0.98)

    def spread(self) -> Iterator[Row]:
        shares = [max(self.ours.count_sessions(gateways.READ_PORT, 200).values()) / 200
                  for _ in self.runs]
        yield "busiest standby's share of the read port", shares, "<= 0.65", median(shares) <= 0.65

    def bystanders(self) -> Iterator[Row]:
        lab = self.lab
        errors: list[float] = []
        for _ in self.runs:
            standby = next(n for n in lab.nodes if n is not rest.wait(lab))
            client = lab.traffic(self.ours.ip, writers=4, readers=4)
            client.wait("W", 0)

            def signal_all(number: int, node: labs.Node = standby) -> None:
                for pid in [node.agent.pid, *labs.descendants(node.agent.pid)]:
                    labs.Process(pid).kill(number)
            for harm, heal in (
                    (standby.stop_agent, standby.start),
                    (partial(signal_all, signal.SIGSTOP), partial(signal_all, signal.SIGCONT)),
                    (partial(standby.sql, "SELECT pg_wal_replay_pause()"),
                     partial(standby.sql, "SELECT pg_wal_replay_resume()"))):
                harm()
                labs.wait_for("it to be dropped", lambda n=standby: n.ip not in self.ours.readers())
                labs.let_pass(2)
                heal()
                rest.wait(lab)
                self.ours.wait_right()
            client.stop()
            errors.append(len(client.lines("w") + client.lines("r")))
        yield "errors while a standby restarts, freezes and lags", errors, "0", not any(errors)

    def switchover_gap(self, host: str, port: int, n_clients: int) -> float:
        lab = self.lab
        old = rest.wait(lab)
        new = next(n for n in lab.nodes if n is not old)
        with mock.patch.dict(os.environ, PGTARGETSESSIONATTRS="primary" if "," in host else "any"):
            clients = lab.traffic(host, port, writers=n_clients, readers=0, wait_ms=60000,
                                  pause_us=20000 if n_clients == 1 else 50000)
        labs.wait_for("all clients", lambda: len({w[5] for w in clients.lines("W")}) == n_clients)
        labs.let_pass(2)  # Pgpool takes no request for a second after the last one
        began = labs.boottime_ns()
        lab.hactl("declare", new.ip, "--wait", check=True)
        clients.wait("W", began, host=new.ip)
        clients.stop()
        return float(labs.outage_ms(clients.acks(), began))

    def gap(self) -> Iterator[Row]:
        """The same clients at the gateway and, in the next switchover, with all servers' names."""
        lab = self.lab
        lab.hactl("settings", "set", "max_connections=250", check=True)
        lab.hactl("restart", "--pending", check=True, seconds=300)
        self.ours.stop_agent()
        self.ours.start(PGPOOL_NUM_INIT_CHILDREN="100")
        self.ours.wait_right()
        ways = ((self.ours.ip, gateways.PORT), (",".join(n.ip for n in lab.nodes), 5432))
        for n_clients in (1, 100):
            ratios = []
            for _ in self.runs:
                gaps = [self.switchover_gap(*way, n_clients) for way in ways]
                print(f"  {n_clients} clients: {gaps[0]:.0f} ms, direct {gaps[1]:.0f} ms")
                ratios.append(gaps[0] / gaps[1])
            yield (f"gap in a switchover / direct, {n_clients} clients", ratios, "<= 2",
                   median(ratios) <= 2)


def measure(events: list[str], args: argparse.Namespace,
            kind: type[Bench] = Bench) -> tuple[bool, dict[str, list[float]]]:
    """Prints a table. -> (whether all goals are met, the figures)"""
    bench = kind(args)
    try:
        bench.up()
        bench.lab.create_ledger()
        rows = [row for event in events for row in getattr(bench, event)()]
    finally:
        bench.lab.down(purge=True)
    for what, ratios, goal, is_met in rows:
        figures.record(what, "ratio", ratios)
        print(f"{what:64s} {median(ratios):5.2f} ({min(ratios):.2f} to {max(ratios):.2f})  "
              f"{goal:8s}{'' if is_met else 'MISSED'}")
    return all(row[3] for row in rows), {row[0]: row[1] for row in rows}
