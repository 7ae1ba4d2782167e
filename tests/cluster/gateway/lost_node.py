"""A default Django behind one address, while the primary and one of two gateways lose power."""
import contextlib
import time

import application
import balancer
from gateways import APP, PORT, labs
import rest

DOCKER_NOTICES_S = 7  # then IPVS forgets the gateway, and its clients' next packets get a reset


def prepare(lab):
    """The lab has two gateways and HA_FAILOVER=auto. Its clients get the manual's sysctls."""
    lab.up()
    lab.start()
    primary = lab.wait_healthy()
    primary.sql(f"CREATE ROLE app LOGIN PASSWORD $p${APP}$p$", "CREATE DATABASE shop OWNER app")
    primary.sql(application.TABLE, user="app", database="shop")
    lab.start_gateways()
    lab.client("sysctl", "-w", *map("=".join, application.sysctls().items()))


def cut_power(lab):
    """-> (the server's gap, {worker: its gap})"""
    rest.wait(lab)
    for gateway in lab.gateways:
        gateway.wait_right()
    old, (lost, survivor) = lab.primary(), lab.gateways
    with balancer.in_turn(lab, lab.gateways), contextlib.closing(application.Application(
            "ip", "netns", "exec", f"{lab.prefix}-sw", "env", f"PGPASSWORD={APP}",
            "/usr/bin/python3", application.PROGRAM, balancer.ADDRESS, str(PORT))) as app:
        app.wait_writing(0)
        labs.wait_for("both long queries", lambda: old.sql(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' "
            "AND query_start < now() - interval '0.5 s'") == "2")
        for node in (lost, old):
            labs.run("ip", "-n", node.ns, "link", "set", "eth0", "down")
        cut_at = time.monotonic()
        for node in (lost, old):
            node.power_off()
        lab.wait_primary()
        server_gap = time.monotonic() - cut_at
        labs.let_pass(max(0, DOCKER_NOTICES_S - server_gap))
        balancer.deal(lab, [survivor])
        lab.client("nft", "add chain ip mesh lost { type filter hook output priority 0; }; "
                   f"add rule ip mesh lost ip daddr {lost.ip} reject with tcp reset")
        noticed_at = time.monotonic()
        labs.wait_for("a new request", lambda: app.back_at("request", noticed_at))
        app.wait_writing(cut_at + server_gap / 2)
        gaps = {"request": round(app.back_at("request", cut_at + server_gap / 2) - cut_at, 1),
                **app.gaps(cut_at)}
    for node in (lost, old):
        labs.run("ip", "-n", node.ns, "link", "set", "eth0", "up")
        node.start()
    return server_gap, gaps
