"""Planned work costs the clients of PgBouncer no error, and no gateway makes it hang."""
import os
import signal
import statistics
import subprocess
import time

from clusters import wait_settled
from gatewaylab import claim, freeze, new_lab, others, sharing_one
from gateways import labs
from harness import check, only_full, scenario
import signing

LONGEST = "30000"  # HA_PAUSE_MS where it is not the subject: a slow machine never gets there
LEASE_MS = 4000


def start(lab):
    lab.up()
    lab.start()
    wait_settled(lab)
    for b in lab.bouncers:
        b.start()
    settle(lab)


sharing = sharing_one(start, gateways=0, bouncers=3, lease_ms=LEASE_MS, failover="declared",
                      env={"HA_PAUSE_MS": LONGEST})


def own(run, pause_ms=None, **more):
    """Not started yet. Without `pause_ms`: short, but enough for ordinary transactions."""
    claim(None)
    lab = new_lab(run, gateways=0, lease_ms=LEASE_MS, **more)
    lab.env["HA_PAUSE_MS"] = pause_ms or "5000"
    run.labs.append(lab)
    run.note(f"HA_PAUSE_MS={lab.env['HA_PAUSE_MS']}")
    return lab


def wait_poolers(node, *states):
    def seen():
        return sorted(p["state"] for p in node.status()["poolers"])
    labs.wait_for(f"the gateways of {node.name} to be {states}", lambda: seen() == sorted(states),
                  saw=seen)


def settle(lab):
    """The primary, once every agent has every gateway."""
    primary = wait_settled(lab)
    poolers = lab.gateways + lab.bouncers
    for n in lab.databases:
        wait_poolers(n, *["ready"] * len(poolers))
    for pooler in poolers:
        pooler.wait_right()
    return primary


def begin_loads(bouncers, clients=6):
    loads = [b.load(-(-clients // len(bouncers)), max(50, clients)) for b in bouncers]
    go_on(loads)
    return loads


def go_on(loads):
    for load in loads:
        load.wait_all()
        check(not load.said(), f"clients had errors: {load.said()[:3]}")


def end_loads(run, loads):
    go_on(loads)
    for load in loads:
        check(not load.stop().errors, f"clients had errors: {load.errors[:3]}")
        check(load.lost() == 0, "acknowledged rows are missing")
    run.note(f"0 errors in {sum(x.transactions for x in loads)} transactions; longest stall "
             f"{max(x.stall_ms() for x in loads):.0f} ms")


def declare(node):
    """Raft may be between two leaders."""
    def is_taken():
        answer = signing.request(node, "operator", "POST", "/hawser/declare",
                                 f'{{"primary": "{node.ip}", "anew": true}}')
        if answer[0] != 200:
            raise labs.NoAnswer(str(answer))
        return True
    labs.wait_for("the declaration", is_taken, every=0.2)


def switch_over(lab, node):
    declare(node)
    lab.wait_primary(node)


class Transaction:
    """One that stays open, through a gateway."""

    def __init__(self, lab, bouncer):
        self.p = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.prefix}-sw", labs.PSQL, "-XAtq", "-v", "ON_ERROR_STOP=1",
             "-h", bouncer.ip, "-p", str(bouncer.sql_port), "-U", lab.user, lab.database],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}, start_new_session=True)
        lab.writers.append(self)
        print("BEGIN; SELECT txid_current();", file=self.p.stdin, flush=True)
        said = self.p.stdout.readline()
        check(said.strip().isdigit(), f"the transaction did not begin: {said}")

    def commits(self):
        self.p.communicate("COMMIT;\n", timeout=60 * labs.stretch())
        return self.p.returncode == 0

    def kill(self):
        self.p.kill()
        self.p.wait()


@sharing
def switchovers_cost_no_error(run, lab):
    loads = begin_loads(lab.bouncers, 100 if run.is_full else 6)
    for _ in range(30 if run.is_full else 2):
        switch_over(lab, lab.nodes[lab.nodes.index(settle(lab)) - 1])
        go_on(loads)
    end_loads(run, loads)
    labs.wait_for("hactl to name the gateways",
                  lambda: lab.hactl("gateway").stdout.count("pauses client connections") == 3,
                  saw=lambda: lab.hactl("gateway"))


@sharing
def restarts_for_a_setting_cost_no_error(run, lab):
    loads = begin_loads(lab.bouncers, 100 if run.is_full else 6)
    for i in range(10 if run.is_full else 1):
        primary = settle(lab)
        primary.alter_system(f"shared_buffers = '{40 + i}MB'", reload=False)
        lab.hactl("restart", primary.ip, check=True)
        check(primary.sql("SHOW shared_buffers") == f"{40 + i}MB", "the setting is not in force")
        go_on(loads)
    end_loads(run, loads)


def restart_pending(lab, loads, setting, *options):
    """-> whether the primary has moved, and when that began and ended"""
    old = settle(lab)
    lab.hactl("settings", "set", setting, check=True)
    begun = time.time()
    lab.hactl("restart", "--pending", *options, check=True, seconds=300)
    go_on(loads)
    name, value = setting.split("=")
    check(all(n.sql(f"SHOW {name}") == value for n in lab.nodes), f"{setting} is not in force")
    return lab.primary() is not old, begun, time.time()


@sharing
def pending_restarts_cost_no_error(run, lab):
    """By a switchover and in place; at full size six times each, for the figures of decision 25."""
    lab.hactl("settings", "set", "HA_FAILOVER=auto", check=True)
    loads = begin_loads(lab.bouncers)
    rounds = []
    for i in range(6 if run.is_full else 1):
        rounds.append(restart_pending(lab, loads, f"max_connections={120 + 2 * i}"))
        check(rounds[-1][0], "there was no switchover")
        if run.is_full:
            rounds.append(restart_pending(lab, loads, f"max_connections={121 + 2 * i}",
                                          "--in-place"))
            check(not rounds[-1][0], "--in-place has moved the primary")
    rounds.append(restart_pending(lab, loads, "max_connections=100"))
    check(not rounds[-1][0], "the role went to a standby that still has the higher value")
    end_loads(run, loads)
    for way, has_moved in (("by a switchover", True), ("in place", False)):
        stalls = [max(x.stall_ms(*span) for x in loads) for moved, *span in rounds
                  if moved == has_moved]
        run.note(f"{way}: the longest stall is {statistics.median(stalls):.0f} ms in the median of "
                 f"{len(stalls)} ({min(stalls):.0f} to {max(stalls):.0f})")
    lab.hactl("settings", "unset", "HA_FAILOVER", "max_connections", check=True)
    settle(lab)


def update(run, lab, nodes):
    """The next is stopped as soon as the one before streams: the way back may be under way."""
    loads = begin_loads(lab.bouncers, 100 if run.is_full else 6)
    for node in nodes:
        node.stop_agent()
        node.start()
        lab.wait_healthy()
        labs.wait_for("its gateways", lambda n=node: len(n.status()["poolers"]) == len(loads))
    settle(lab)
    end_loads(run, loads)


@sharing
def a_rolling_update_and_the_way_back_cost_no_error(run, lab):
    primary = settle(lab)
    update(run, lab, lab.nodes * 3 if run.is_full else [primary])
    check(lab.primary() is primary, "the declared primary did not get its role back")


def in_a_hold(run, lab, fault):
    """A switchover waits for a transaction in the last gateway; then `fault(gateway, primary)`. The
    clients of the two others notice nothing, and nothing is left to HA_PAUSE_MS."""
    old, victim = settle(lab), lab.bouncers[-1]
    forced = old.metric("hawser_holds_forced_total")
    loads = begin_loads(lab.bouncers[:-1])
    transaction = Transaction(lab, victim)
    declare(others(lab, old)[0])
    wait_poolers(old, "quiet", "quiet", "busy")
    go_on(loads)
    fault(victim, old)
    lab.wait_successor(old)
    end_loads(run, loads)
    check(old.metric("hawser_holds_forced_total") == forced,
          "a gateway that was gone was waited for")
    transaction.kill()
    return victim


@sharing
def a_killed_gateway_is_not_waited_for(run, lab):
    in_a_hold(run, lab, lambda gateway, _: gateway.power_off()).start()
    settle(lab)


@only_full
@sharing
def a_gateway_cut_off_from_the_primary_follows_its_successor(run, lab):
    in_a_hold(run, lab, lambda gateway, primary: lab.cut(gateway, [primary])).wait_right()
    lab.heal()
    settle(lab)


@only_full
@sharing
def a_gateway_cut_off_from_all_is_not_waited_for(run, lab):
    in_a_hold(run, lab, lambda gateway, _: lab.cut(gateway, lab.nodes))
    lab.heal()
    settle(lab)


@only_full
@sharing
def a_gateway_cut_off_from_a_third_member_costs_no_error(run, lab):
    new, third = others(lab, settle(lab))
    lab.cut(lab.bouncers[0], [third])
    loads = begin_loads(lab.bouncers)
    switch_over(lab, new)
    end_loads(run, loads)
    lab.heal()
    settle(lab)


@only_full
def a_long_transaction_is_ended_or_calls_the_work_off(run):
    lab = own(run, nodes=2, bouncers=1)
    goes, yields = lab.nodes
    yields.env["HA_PAUSE"] = "call-off"
    start(lab)
    loads = begin_loads(lab.bouncers)
    transaction = Transaction(lab, lab.bouncers[0])
    switch_over(lab, yields)
    goes.wait_logged("rule=348")
    go_on(loads)
    check(not transaction.commits(), "a transaction outlived its server")

    settle(lab)
    transaction = Transaction(lab, lab.bouncers[0])
    check(lab.refusal("restart", yields.ip) == "transaction_open", "it has another cause")
    go_on(loads)
    declare(goes)
    yields.wait_logged("rule=356", seconds=60)
    go_on(loads)
    if run.is_full:
        labs.holds_for("the primary to stay", lambda: yields.metric("hawser_reign") == 2, 60,
                       every=1)
    else:
        declare(yields)
    check(transaction.commits(), "the transaction was ended")
    wait_settled(lab, 180)
    end_loads(run, loads)


@only_full
def a_frozen_gateway_delays_a_switchover_and_calls_none_off(run):
    lab = own(run, nodes=2, bouncers=2, env={"HA_PAUSE": "call-off"})
    start(lab)
    old, new = lab.nodes
    loads = begin_loads(lab.bouncers[:1])
    freeze(lab.bouncers[1])
    switch_over(lab, new)
    end_loads(run, loads)
    check(old.metric("hawser_holds_called_off_total") == 0, "silence called the switchover off")
    run.note(f"held for {old.metric('hawser_hold_last_seconds'):.3f} s")
    wait_poolers(old, "ready")
    freeze(lab.bouncers[1], signal.SIGCONT)
    settle(lab)


def held_by_one_node(run):
    """Its agent is stopping, and every client of the gateway waits but for one transaction."""
    lab = own(run, LONGEST, nodes=1, bouncers=1)
    start(lab)
    node, gateway = lab.nodes[0], lab.bouncers[0]
    first = Transaction(lab, gateway)
    loads = begin_loads([gateway])
    node.kill_agent(signal.SIGTERM)
    wait_poolers(node, "busy")
    Transaction(lab, gateway)  # it began after the notice, so the hold waits for it
    check(first.commits(), "the transaction was ended")
    labs.wait_for("the clients to wait", lambda: gateway.is_holding()
                  and gateway.count("cl_waiting") >= 6 and gateway.count("sv_active") == 1)
    return node, gateway, loads


@only_full
def a_hold_ends_though_its_agent_is_killed(run):
    node, _, loads = held_by_one_node(run)
    node.kill_agent()
    node.start()
    end_loads(run, loads)


@only_full
def a_gateway_that_hears_no_agent_ends_a_hold_at_its_deadline(run):
    node, gateway, loads = held_by_one_node(run)
    gateway.exec("nft", "add table inet deaf { chain in { type filter hook input priority 0; "
                 "tcp sport 8008 drop; }; }")
    node.stop_agent()
    node.start()
    end_loads(run, loads)
    gateway.exec("nft", "delete table inet deaf")


@only_full
def a_rolling_update_under_auto_and_quorum_costs_no_error(run):
    lab = own(run, LONGEST, bouncers=1, failover="auto", env={"HA_SYNC": "quorum"})
    start(lab)
    update(run, lab, lab.nodes * (3 if run.is_full else 1))


@only_full
def an_update_of_a_single_node_costs_no_error(run):
    lab = own(run, LONGEST, nodes=1, bouncers=1)
    start(lab)
    update(run, lab, lab.nodes * 2)
