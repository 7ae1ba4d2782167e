"""Planned work ends the sessions of Pgpool-II between two transactions, and holds new logins."""
from concurrent.futures import ThreadPoolExecutor
import signal

from cases_quiet import LEASE_MS, LONGEST, declare, settle, switch_over, wait_poolers
from clusters import wait_settled
from gatewaylab import claim, freeze, new_lab, others, sharing_one
from gateways import APP, BALANCED, READ_PORT, labs
from harness import check, only_full
from pool_clients import Client, farewell, session, sqlstate
import wire_session as wire

SHUTDOWN = "57P01"


def found(lab):
    lab.up()
    lab.start()
    primary = wait_settled(lab)
    primary.sql(f"CREATE ROLE app LOGIN PASSWORD $p${APP}$p$")
    primary.sql("CREATE DATABASE shop OWNER app")
    primary.sql("SET ROLE app; CREATE TABLE requests (n int PRIMARY KEY)", database="shop")


def start(lab):
    found(lab)
    lab.start_gateways()
    return lab


sharing = sharing_one(start, gateways=2, bouncers=1, lease_ms=LEASE_MS, failover="auto",
                      env={"HA_PAUSE_MS": LONGEST})


def own(run, **more):
    claim(None)
    run.labs.append(new_lab(run, lease_ms=LEASE_MS, **more))
    return start(run.labs[-1])


def begin_clients(lab, manners=("pausing", "pausing", "busy", "pipeline"), gateways=None, **more):
    places = gateways or [[gateway] for gateway in lab.gateways]
    clients = [Client(lab, places[i % len(places)], manner, **more)
               for i, manner in enumerate(manners)]
    lab.writers += clients
    go_on(clients)
    return clients


def go_on(clients):
    for client in clients:
        client.wait_served()


def end_clients(run, lab, clients, n_holds):
    """A client without a pause gets one error for each hold, and its request has not run."""
    go_on(clients)
    for client in clients:
        client.stop()
    stored = set(map(int, lab.primary().sql("SELECT n FROM requests", database="shop").split()))
    for client in clients:
        allowed = 0 if client.manner == "pausing" else n_holds
        check(len(client.errors) <= allowed and set(client.errors) <= {SHUTDOWN},
              f"a {client.manner} client had these errors: {client.errors}")
        check(not stored & set(client.failed), f"a {client.manner} client's failed row is stored")
        check(client.port or stored >= set(client.answered), "acknowledged rows are missing")
    run.note(f"{sum(len(c.answered) for c in clients)} requests; "
             f"{sum(len(c.errors) for c in clients)} errors of clients without a pause")


def open_transaction(lab, gateway, port=None):
    opened = session(lab, gateway, port)
    opened.value("BEGIN")
    opened.value("SELECT 1")
    return opened


@sharing
def a_switchover_ends_sessions_between_their_transactions(run, lab):
    old = settle(lab)
    n_forced = old.metric("hawser_holds_forced_total")
    clients = begin_clients(lab)
    idle, transaction = session(lab, lab.gateways[0]), open_transaction(lab, lab.gateways[1])
    new = others(lab, old)[0]
    declare(new)
    wait_poolers(old, "busy", "quiet", "quiet")
    go_on(clients)
    check(idle.value("SELECT 1") == "1" and session(lab, lab.gateways[0]).value("SELECT 1") == "1",
          "clients are held while a long transaction runs")
    transaction.value("INSERT INTO requests VALUES (-1)")
    transaction.value("COMMIT")
    lab.wait_primary(new)
    check([farewell(idle), farewell(transaction)] == [SHUTDOWN] * 2, "sessions end otherwise")
    end_clients(run, lab, clients, 1)
    check(old.metric("hawser_holds_forced_total") == n_forced, "a session was waited for in vain")
    check(new.sql("DELETE FROM requests WHERE n = -1 RETURNING n", database="shop") != "",
          "the long transaction is lost")


@sharing
def a_restart_in_place_and_a_rolling_update_fail_no_pausing_client(run, lab):
    primary = settle(lab)
    clients = begin_clients(lab)
    lab.hactl("restart", primary.ip, check=True)
    go_on(clients)
    reign = settle(lab).metric("hawser_reign")
    first, last = others(lab, primary)[::-1]
    for node in (first, primary, last):
        node.stop_agent()
        node.start()
        settle(lab)
        go_on(clients)
    check(lab.primary() is first and first.metric("hawser_reign") == reign + 1,
          "the primary did not hand over once, to the member that was updated before")
    end_clients(run, lab, clients, 2)


def next_pid(gateway):
    return int(gateway.exec("sh", "-c", "echo $$").stdout)


@sharing
def a_switchover_replaces_no_idle_child_of_pgpool(run, lab):
    gateway, new = lab.gateways[0], others(lab, settle(lab))[0]
    with ThreadPoolExecutor() as threads:
        held = hold(lab, new)
        before = next_pid(gateway)
        login = threads.submit(session, lab, gateway)
        held.value("COMMIT")
        check(login.result().value("SELECT host(inet_server_addr())") == new.ip, "another server")
    started = next_pid(gateway) - before
    run.note(f"{started} processes started")
    check(started < 32 / 2, f"{started} processes started at a gateway with 32 sessions")


def hold(lab, new, meanwhile=lambda: None):
    """The gateways hold their clients until the returned transaction at PgBouncer ends."""
    old = lab.primary()
    first = open_transaction(lab, lab.gateways[1])
    declare(new)
    wait_poolers(old, "busy", "quiet", "quiet")
    second = open_transaction(lab, lab.bouncers[0])
    meanwhile()
    first.value("COMMIT")
    check(farewell(first) == SHUTDOWN and old.status()["hold"], "no hold has begun")
    return second


@sharing
def cancel_requests_and_the_health_check_pass_a_hold(_run, lab):
    old, gateway = settle(lab), lab.gateways[0]
    sleepers = [session(lab, gateway) for _ in range(2)]
    held = hold(lab, others(lab, old)[0],
                lambda: [s.send(wire.query("SELECT pg_sleep(600)")) for s in sleepers])
    with ThreadPoolExecutor() as threads:
        logins = [threads.submit(session, lab, gateway) for _ in range(3)]
        for sleeper, tls in zip(sleepers, (False, True)):
            sleeper.cancel(tls)
            sleeper.read_until()
            check(sqlstate(sleeper.transcript) == "57014", f"{sleeper.transcript}")
        gateway.wait_well()
        check(old.status()["hold"] and not any(login.done() for login in logins), "nobody is held")
        held.value("COMMIT")
        for login in logins:
            check(login.result().value("SELECT host(inet_server_addr())") != old.ip, "the old one")


@sharing
def a_stopping_standby_lets_its_readers_finish(run, lab):
    settle(lab)
    clients = begin_clients(lab, ["pausing"] * 4, port=READ_PORT, statement="SELECT {}")
    transaction = open_transaction(lab, lab.gateways[0], READ_PORT)
    address = transaction.value("SELECT host(inet_server_addr())")
    standby = next(node for node in lab.nodes if node.ip == address)
    with ThreadPoolExecutor() as threads:
        restart = threads.submit(lab.hactl, "restart", address, check=True)
        wait_poolers(standby, "busy", "quiet", "quiet")
        go_on(clients)
        transaction.value("COMMIT")
        check(farewell(transaction) == SHUTDOWN, f"{transaction.transcript}")
        restart.result()
    end_clients(run, lab, clients, 0)


@sharing
def a_stopping_gateway_ends_sessions_between_their_transactions(run, lab):
    settle(lab)
    leaving = lab.gateways[0]
    clients = begin_clients(lab, gateways=[lab.gateways])
    idle, transaction = session(lab, leaving), open_transaction(lab, leaving)
    leaving.agent.kill(signal.SIGTERM)
    check(farewell(idle) == SHUTDOWN, f"{idle.transcript}")
    transaction.value("COMMIT")
    labs.wait_for("the gateway to end", lambda: not leaving.agent.alive())
    end_clients(run, lab, clients, 1)
    leaving.start()


@only_full
def a_gateway_ends_while_pgpool_replaces_the_children_of_its_last_sessions(run):
    """About one stop in three meets a fork."""
    lab = own(run, nodes=1, pgpool_env={"PGPOOL_DRAIN_MS": "300"})
    gateway = lab.gateways[0]
    for _ in range(10):
        idle = [session(lab, gateway) for _ in range(20)]
        gateway.agent.kill(signal.SIGTERM)
        check({farewell(one) for one in idle} == {SHUTDOWN}, "sessions end otherwise")
        labs.wait_for("the gateway to end", lambda: not gateway.agent.alive(), 10)
        gateway.start()
        gateway.wait_right()


@only_full
def a_transaction_that_stays_open_is_ended_or_calls_the_work_off(run):
    lab = own(run, failover="auto", env={"HA_PAUSE_MS": "3000"})
    old, gateway = settle(lab), lab.gateways[0]
    clients = begin_clients(lab)
    transaction = open_transaction(lab, gateway)
    switch_over(lab, others(lab, old)[0])
    old.wait_logged("rule=348")
    check(farewell(transaction) == SHUTDOWN, f"{transaction.transcript}")
    end_clients(run, lab, clients, 1)

    lab.hactl("settings", "set", "HA_PAUSE=call-off", check=True)
    primary = settle(lab)
    idle, transaction = session(lab, gateway), open_transaction(lab, gateway)
    check(lab.refusal("restart", primary.ip) == "transaction_open", "it has another cause")
    transaction.value("COMMIT")
    check(idle.value("SELECT 1") == "1" and primary.metric("hawser_holds_total") == 0,
          "work that was called off has held clients")


@only_full
def a_frozen_pgpool_is_waited_for_before_anybody_is_held(run):
    lab = own(run, gateways=2, failover="auto", env={"HA_PAUSE_MS": "10000"})
    old = settle(lab)
    clients = begin_clients(lab, gateways=[lab.gateways[:1]])
    freeze(lab.gateways[1])
    declare(others(lab, old)[0])
    wait_poolers(old, "asked", "quiet")
    go_on(clients)
    check(old.status()["hold"] is None, "clients are held for a gateway that does not answer")
    lab.wait_successor(old)
    end_clients(run, lab, clients, 1)
    check(old.metric("hawser_hold_last_seconds") < 10, "the hold waited for the gateway again")
    freeze(lab.gateways[1], signal.SIGCONT)
    settle(lab)


@only_full
@sharing
def a_hold_of_pgpool_ends_though_its_agent_dies(_run, lab):
    old = settle(lab)
    clients = begin_clients(lab, ["pausing"] * 2)
    hold(lab, others(lab, old)[0])
    old.power_off()
    lab.wait_successor(old)
    go_on(clients)
    for client in clients:
        client.stop()
    old.start()
    settle(lab)


@only_full
def a_balancing_pgpool_takes_part_in_the_hold(run):
    lab = own(run, failover="auto", pgpool_env=BALANCED, env={"HA_PAUSE_MS": LONGEST})
    old = settle(lab)
    clients = begin_clients(lab)
    idle, transaction = session(lab, lab.gateways[0]), open_transaction(lab, lab.gateways[0])
    idle.value("SELECT 1")
    declare(others(lab, old)[0])
    wait_poolers(old, "busy")
    transaction.value("COMMIT")
    check([farewell(idle), farewell(transaction)] == [SHUTDOWN] * 2, "sessions end otherwise")
    lab.wait_successor(old)
    end_clients(run, lab, clients, 1)
    check(old.metric("hawser_holds_forced_total") == 0, "a session was waited for in vain")
