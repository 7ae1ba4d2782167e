"""A gateway that Docker has not entered under its service's name, with a stand-in for Docker's
resolver. tests/platform/packages/cases_local.py has the real one."""
import contextlib
import signal
import socket
import struct
import threading
import time

from advice import findings
from clusters import labs
from findingslab import cluster
from harness import check, scenario
from polling import inside

SERVFAIL, NXDOMAIN, NOTIMP = 2, 3, 4


class Resolver(threading.Thread):
    """It knows the gateway under `names`. With `failure`, that is its answer to all."""

    def __init__(self, gateway, names=(), failure=None):
        super().__init__(daemon=True)
        self.gateway, self.names, self.failure = gateway, names, failure
        with inside(gateway.ns):
            self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.11", 53))
        self.socket.settimeout(120)
        self.start()

    def run(self):
        with self.socket, contextlib.suppress(OSError):
            while True:
                query, client = self.socket.recvfrom(512)
                is_status = query[2] >> 3 == 2
                is_known = query[13:13 + query[12]].decode() in self.names
                code = self.failure or (NOTIMP if is_status else 0 if is_known else NXDOMAIN)
                record = struct.pack("!3HIH4s", 0xc00c, 1, 1, 600, 4,
                                     socket.inet_aton(self.gateway.ip))
                self.socket.sendto(query[:2] + struct.pack("!2B4H", query[2] | 128, code, 1,
                                                           code == 0, 0, 0)
                                   + query[12:] + record * (code == 0), client)


def as_task(gateway, more_names="", **resolver):
    gateway.stop_agent()
    gateway.power_on()
    resolver = Resolver(gateway, **resolver)
    gateway.start(HA_GATEWAY_NAMES=f"pgpool,tasks.pgpool,{more_names}")
    gateway.wait_right()
    return resolver


def serving(lab):
    return {g["host"] for g in lab.primary().status()["expected_gateways"] if g["is_serving"]}


@scenario
def only_a_gateway_that_docker_has_not_entered_is_replaced(run):
    lab, _ = cluster(run, nodes=1, gateways=4, bouncers=1, lease_ms=6000,
                     pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": "4", "PGPOOL_READ_PORT": "0"})
    missing, late, renamed, without_dns = lab.gateways
    lost = missing, lab.bouncers[0]
    resolver = as_task(late, late.name)
    as_task(renamed, names=[renamed.name])
    as_task(without_dns, failure=SERVFAIL)
    for gateway in lost:
        as_task(gateway)
    labs.wait_for("new tasks not to count",
                  lambda: serving(lab) == {renamed.name, without_dns.name},
                  saw=lambda: serving(lab))
    resolver.names = ["tasks"]
    labs.wait_for("the entered task to count", lambda: late.name in serving(lab))
    resolver.names = []
    for gateway in late, renamed, without_dns, *lost:
        labs.wait_for("a good check", lambda g=gateway: g.hapool("--health").returncode == 0)
    for code in "gateway_lost", "no_gateway":
        labs.wait_for(code, lambda code=code: "DNS does not list it" in str(
            findings(lab.primary(), code)), 60, 0.3)
    labs.wait_for("both to end", lambda: not any(g.agent.alive() for g in lost), 60)
    check(serving(lab) == {late.name, renamed.name, without_dns.name}, serving(lab))

    # Clients know `late` by its host name, and may remember that address.
    stopped_at = time.monotonic()
    for gateway in late, renamed:
        gateway.agent.kill(signal.SIGTERM)
    labs.wait_for("the usual gateway to end", lambda: not renamed.agent.alive())
    check(late.sql("SELECT 1") == "1", "a client that remembers the address is refused")
    labs.wait_for("the local gateway to end", lambda: not late.agent.alive(), 60)
    check(time.monotonic() - stopped_at >= 30, "it ends before Java forgets its address")
