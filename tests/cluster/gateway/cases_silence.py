"""A session gets an error when its server's machine is lost, and only then.

No failover is possible here, so the agents never tell a gateway to end a session.
"""
import concurrent.futures
import contextlib

import bouncers
from cases_scram import at, start
from differential import HAPROXY_PORT
from gatewaylab import sharing_one
import gateways
from gateways import labs
from harness import check
from waiting import let_pass
from wire_session import Broken, Session, message, query

PAUSE_S = 4
STALL_S = 45  # longer than any gateway's timeout for a lost machine
ERROR_S = 60  # the kernel alone would retransmit for 15 minutes
KERNEL_DEFAULTS = ("net.ipv4.tcp_keepalive_time=7200", "net.ipv4.tcp_keepalive_intvl=75",
                   "net.ipv4.tcp_keepalive_probes=9", "net.ipv4.tcp_syn_retries=6")


def start_all(lab):
    """The first Pgpool-II is that of a Swarm. The others run as under systemd, and one balances."""
    start(lab)
    lab.nodes[0].sql("CREATE ROLE app LOGIN PASSWORD 'one'", "CREATE DATABASE app OWNER app")
    lab.gateways[2].env.update(gateways.BALANCED, PGPOOL_READ_PORT="0")
    lab.start_gateways()
    for g in lab.gateways[1:]:
        g.exec("sysctl", "-qw", *KERNEL_DEFAULTS)


sharing = sharing_one(start_all, nodes=1, gateways=3, bouncers=1, haproxies=1, lease_ms=20000,
                      pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": "4"})


def doors(lab):
    bouncer = lab.bouncers[0]
    return [*map(at, lab.gateways), at(lab.gateways[1], gateways.READ_PORT), at(bouncer),
            at(bouncer, bouncers.SESSION_PORT), at(lab.haproxies[0], HAPROXY_PORT)]


def open_transactions(addresses, sessions):
    def begin(address):
        s = Session(address, "one", [], seconds=ERROR_S, user="app", database="app")
        sessions.callback(s.close)
        s.value("BEGIN")
        return s
    return [labs.wait_for(f"a session at {a}", lambda: begin(a)) for a in addresses]


def wait_for_locks(lab, n):
    labs.wait_for("the statements to wait", lambda: lab.nodes[0].sql(
        "SELECT count(*) FROM pg_locks WHERE NOT granted") == str(n))


def outcomes(sessions):
    """By address: `answer`, `error`, or `no answer`."""
    def outcome(s):
        try:
            return "error" if "E" in dict(s.read_until()) else "answer"
        except Broken as why:
            return "no answer" if str(why) == "no answer" else "error"
    with concurrent.futures.ThreadPoolExecutor(len(sessions)) as pool:
        return list(zip((s.address[1:] for s in sessions), pool.map(outcome, sessions)))


def interrupt(lab, sessions, fault):
    """At each door, one statement runs at the time of the fault, and one is sent after it."""
    locker, = open_transactions([at(lab.nodes[0])], sessions)
    running, late = (open_transactions(doors(lab), sessions) for _ in range(2))
    locker.value("SELECT pg_advisory_xact_lock(1)")
    for s in running:
        s.send(query("SELECT pg_advisory_xact_lock_shared(1)"))
    wait_for_locks(lab, len(running))
    fault()
    for s in late:
        s.send(query("SELECT 1"))
    return locker, running + late


@sharing
def sessions_survive_a_pause_of_the_servers_machine(_run, lab):
    with contextlib.ExitStack() as sessions:
        locker, waiting = interrupt(lab, sessions, lambda: lab.cut_off(lab.nodes[0]))
        let_pass(PAUSE_S)
        lab.heal()
        locker.value("COMMIT")
        got = outcomes(waiting)
        check({outcome for _, outcome in got} == {"answer"}, got)


@sharing
def sessions_survive_a_server_that_neither_answers_nor_reads(_run, lab):
    """A long statement, and behind it more bytes than the sockets on the way can hold."""
    def send_ahead(s):
        s.send(query(f"SELECT pg_sleep({STALL_S})"), *[message("d", bytes(1 << 20))] * 48,
               query("SELECT 1"))
    with contextlib.ExitStack() as sessions:
        passing = [a for a in doors(lab) if a.host != lab.gateways[2].ip]
        waiting = open_transactions(passing, sessions)
        with concurrent.futures.ThreadPoolExecutor(len(waiting)) as pool:
            list(pool.map(send_ahead, waiting))
        got = outcomes(waiting) + outcomes(waiting)
        check({outcome for _, outcome in got} == {"answer"}, got)


@sharing
def sessions_get_an_error_when_the_servers_machine_is_lost(_run, lab):
    with contextlib.ExitStack() as sessions:
        _, waiting = interrupt(lab, sessions, lab.nodes[0].power_off)
        got = outcomes(waiting)
        check({outcome for _, outcome in got} == {"error"}, got)
    lab.nodes[0].start()
    lab.wait_healthy()
    with contextlib.ExitStack() as sessions:
        open_transactions(doors(lab), sessions)
