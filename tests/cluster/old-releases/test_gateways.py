"""Gateways and agents of different releases never work against each other."""
import pytest

import cases_hold
import cases_quiet
import clusters
import gateways
import release
from harness import wait_for


@pytest.mark.parametrize("agents", ["old", "new"])
def test_gateways_of_both_releases_follow_side_by_side(place, agents):
    checkout = release.tree()
    lab = gateways.GatewayLab(f"{place.dir}/c", gateways=2, lease_ms=4000, failover="auto",
                              env={"HA_SYNC": "on"}, is_sync=False)
    place.labs.append(lab)
    if agents == "old":
        release.use(lab, checkout)
    cases_hold.found(lab)
    new, old = lab.gateways
    new.start()
    lab.hapool = f"{checkout}/build/tools/hapool/hapool"
    old.start()
    for gateway in lab.gateways:
        gateway.wait_right()
    cases_quiet.wait_poolers(lab.primary(), "ready", "ready")
    at_new, at_old = clients = cases_hold.begin_clients(lab, ["pausing"] * 2)
    cases_quiet.switch_over(lab, lab.nodes[1])
    cases_hold.go_on(clients)
    assert not at_new.errors

    lost = clusters.wait_settled(lab)
    clusters.wait_commits(lab, "held")
    lost.power_off()
    successor = lab.wait_successor(lost)
    cases_hold.go_on(clients)
    wait_for("the agents to be content", lambda: lab.views()[0] == 0, 60, 0.5, saw=lab.views)
    for client in clients:
        client.stop()
    stored = successor.sql("SELECT n FROM requests", database="shop").split()
    assert {*at_new.answered, *at_old.answered} <= set(map(int, stored))
    assert len(at_new.errors) <= 1 and "hapool: repair" not in new.log_text()
