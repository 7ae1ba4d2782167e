"""Gateways and agents of different releases never work against each other."""
import pytest

import cases_hold
import cases_quiet
import clusters
import gateways
import mixed
import pool_clients
import release
from harness import wait_for
from waiting import holds_for

QUIET_S = 7  # longer than hapool waits for the agents


def test_gateways_of_either_release_follow_agents_of_either(place):
    checkout = release.tree(release.LEVEL_6)
    lab = gateways.GatewayLab(f"{place.dir}/c", gateways=2, lease_ms=6000, failover="auto",
                              env={"HA_SYNC": "on"})
    place.labs.append(lab)
    new, old = lab.gateways
    release.use(lab, checkout)
    lab.up()
    lab.start()
    clusters.wait_settled(lab)
    new.start()
    lab.hapool = f"{checkout}/build/tools/hapool/hapool"
    old.start()

    def stay_attached(*counts):
        def seen():
            return tuple(sum(state != "down" for state, _ in g.nodes().values())
                         for g in lab.gateways)

        def repairs():
            return [g.log_text().count("hapool: repair") for g in lab.gateways]
        wait_for(f"{counts} servers", lambda: seen() == counts and lab.views()[0] == 0, 90, 0.5,
                 saw=seen)
        before = repairs()
        holds_for("no gateway to object", lambda: repairs() == before, QUIET_S)
        assert seen() == counts
        new.wait_right()
        assert len(new.count_sessions(gateways.READ_PORT, 4)) == 2

    stay_attached(3, 3)
    mixed.update(lab, lab.nodes, lab.haagent)
    mixed.hactl_does(lab, "level", "release")
    mixed.wait_level(lab, mixed.LEVEL)
    stay_attached(1, 3)


def test_a_gateway_that_knows_no_hold_neither_blocks_nor_breaks_a_switchover(place):
    """If the agents waited for its open transaction, they would call the switchover off."""
    checkout = release.tree(release.LEVEL_7)
    lab = gateways.GatewayLab(f"{place.dir}/c", gateways=2, lease_ms=6000, failover="auto",
                              env={"HA_PAUSE": "call-off"})
    place.labs.append(lab)
    new, old = lab.gateways
    cases_hold.found(lab)
    new.start()
    lab.hapool = f"{checkout}/build/tools/hapool/hapool"
    old.start()
    for gateway in lab.gateways:
        gateway.wait_right()
    primary = clusters.wait_settled(lab)
    cases_quiet.wait_poolers(primary, "ready")
    held, cut = cases_hold.begin_clients(lab, ["pausing"] * 2)
    transaction = cases_hold.open_transaction(lab, old)

    successor = next(node for node in lab.databases if node is not primary)
    cases_quiet.switch_over(lab, successor)
    assert pool_clients.farewell(transaction)
    cut.wait_served()
    cut.stop()
    cases_hold.end_clients(place, lab, [held], 1)
    stored = successor.sql("SELECT n FROM requests", database="shop").split()
    assert set(cut.answered) <= set(map(int, stored))
    assert primary.metric("hawser_holds_total") == 1
    assert primary.metric("hawser_holds_forced_total") == 0


@pytest.mark.parametrize("agents", ["old", "new"])
def test_gateways_with_either_table_of_servers_follow_side_by_side(place, agents):
    """In 0.4.0, Pgpool-II had its own table."""
    checkout = release.tree(release.LEVEL_8)
    lab = gateways.GatewayLab(f"{place.dir}/c", gateways=2, lease_ms=4000, failover="auto",
                              env={"HA_SYNC": "on"})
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
