"""What tests/bench/peers and tests/bench/follow share: Hawser's cluster, and a client's outage."""
import itertools
import os
from typing import Any
from unittest import mock

import gateways
import lab as labs
import rest

SESSIONS = 100     # of the gateway
RESTART_NS = 15e7  # no server is started again sooner


class HawserLab(gateways.GatewayLab):
    """A new installation, with the gateway that `deploy/hawser init` gives machines of 4 GB."""

    def __init__(self, directory: str, is_sync: bool = True) -> None:
        env = {"HA_LOG_LEVEL": "info", "POSTGRESQL_CONF": f"max_connections={3 * SESSIONS}"}
        super().__init__(directory, env=env, failover=None if is_sync else "auto", is_sync=is_sync,
                         pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": str(SESSIONS)})

    def wait_ready(self) -> Any:
        """Returns the primary."""
        if self.env.get("HA_SYNC") != "off":
            labs.wait_for("commits to wait for a standby",
                          lambda: self.primary().status()["sync"].get("commits") == "held", 120)
        primary = rest.wait(self)
        labs.wait_for("a short lease, if one is set, to be in force",
                      lambda: primary.metric("hawser_short_lease_suspended") == 0, 120, every=0.5)
        return primary

    def switch_over(self, _old: labs.Node, new: labs.Node) -> None:
        self.hactl("switchover", new.ip, check=True)

    def usual_clients(self, **how: int) -> Any:
        return self.traffic(self.gateways[0].ip, **how)


def listing_clients(lab: gateways.GatewayLab, **how: int) -> Any:
    """libpq finds the primary among all servers, and gives a silent machine up after a second."""
    lab.secret_file("services", "[all]\ntarget_session_attrs=read-write\ntcp_user_timeout=1000\n")
    with mock.patch.dict(os.environ, PGSERVICEFILE=f"{lab.dir}/secrets/services", PGSERVICE="all"):
        return lab.traffic(",".join(n.ip for n in lab.databases), 5432, **how)


def first_of_next(acks: list[labs.Ack], at: int, old: str,
                  may_restart: bool = False) -> labs.Ack | None:
    """After a crash, the next server may run on the same node. A session outlives its postmaster
    for a moment, so there it is the first acknowledgement after a pause."""
    pairs = itertools.pairwise(sorted(acks, key=lambda a: a.received))
    return next((a for before, a in pairs if a.sent > at and (
        a.host != old or (may_restart and a.received - before.received > RESTART_NS))), None)


def outage_s(acks: list[labs.Ack], at: int, first: labs.Ack) -> float:
    """The longest time without an acknowledgement, from that moment to the next server's first."""
    times = sorted(a.received for a in acks if at < a.received <= first.received)
    return float(max(b - a for a, b in itertools.pairwise([at, *times])) / 1e9)
