"""The figure of tests/bench/gateway for a node that is lost with the primary and a gateway on it.

Both fall silent at the same moment. One client lists the three servers and one the two gateways,
each with the lost one first. They are psql, which logs in anew for each write, gives up a login
after 2 s, and a silent connection after 1 s.
"""
import argparse
from concurrent.futures import ThreadPoolExecutor
import os
from statistics import median
import tempfile
import time

import gateways
from gateways import labs
import rest

EVENTS = ("node",)
PATIENCE = ("connect_timeout=2 tcp_user_timeout=1000 keepalives_idle=1 keepalives_interval=1 "
            "keepalives_count=1")
NEVER_S = 60
MORE_S = 1  # the goal: so much longer than a direct client


def first_write(lab: gateways.GatewayLab, conninfo: str) -> float:
    """Seconds from now."""
    begun = time.monotonic()
    while time.monotonic() < begun + NEVER_S:
        done = lab.client(labs.PSQL, "-Xq", f"{conninfo} user={lab.user} dbname={lab.database} "
                          f"{PATIENCE}", "-c", "INSERT INTO written DEFAULT VALUES", check=False,
                          env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
        if done.returncode == 0:
            break
        labs.let_pass(0.02)
    return time.monotonic() - begun


def lose_node(lab: gateways.GatewayLab) -> list[float]:
    """-> the gap of the direct client, and that of the gateways' client"""
    lost = (lab.wait_primary(), lab.gateways[0])
    servers = ",".join(n.ip for n in sorted(lab.databases, key=lambda n: n not in lost))
    clients = (f"host={servers} target_session_attrs=read-write",
               f"host={','.join(g.ip for g in lab.gateways)} port={gateways.PORT}")
    for node in lost:
        labs.run("ip", "-n", node.ns, "link", "set", "eth0", "down")
    with ThreadPoolExecutor() as threads:
        gaps = list(threads.map(lambda conninfo: first_write(lab, conninfo), clients))
    for node in lost:
        node.power_off()
        labs.run("ip", "-n", node.ns, "link", "set", "eth0", "up")
        node.start()
    return gaps


def measure(_events: list[str], args: argparse.Namespace) -> tuple[bool, dict[str, list[float]]]:
    """Prints a table. -> (whether the goal is met, the figures)"""
    lab = gateways.GatewayLab(tempfile.mkdtemp(prefix="hwgb-", dir="/var/tmp"), gateways=2,
                              failover="auto", env={"HA_BOOT_GRACE_MS": "0"}, is_sync=False)
    runs = []
    try:
        lab.up()
        lab.start()
        lab.wait_healthy()
        lab.wait_primary().sql("CREATE TABLE written ()")
        lab.start_gateways()
        for _ in range(args.runs or 5):
            rest.wait(lab)
            for gateway in lab.gateways:
                gateway.wait_right()
            runs.append(lose_node(lab))
    finally:
        lab.down(purge=True)
    figures = {"gap of a direct client": [direct for direct, _ in runs],
               "gap through Pgpool-II": [through for _, through in runs],
               "difference": [through - direct for direct, through in runs]}
    for what, seconds in figures.items():
        print(f"{what:24s} {median(seconds):5.2f} s ({min(seconds):.2f} to {max(seconds):.2f})")
    return median(figures["difference"]) <= MORE_S, figures
