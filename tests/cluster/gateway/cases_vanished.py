"""A session ends when its client or its gateway has vanished, and only then.

Each session holds an advisory lock, whose number tells which session is meant.
"""
import contextlib
import socket

import bouncers
from cases_scram import at, start
from differential import HAPROXY_PORT
from gatewaylab import sharing_one
import gateways
from harness import Skip, check, let_pass, only_full, wait_for
from wire_session import Session, query

GONE_S = 30
TCP_RTO_MAX_MS = 44
GATE = 0  # the lock for which some statements wait until the fault has happened
STATES = {
    "idle": None,
    "running": "SELECT pg_sleep(1000)",
    "answered after the fault": f"SELECT pg_advisory_xact_lock_shared({GATE})",
    "not reading": "SELECT repeat('x', 1 << 16) FROM generate_series(1, 2000)",
}


def start_all(lab):
    start(lab)
    lab.nodes[0].sql("CREATE ROLE holder LOGIN PASSWORD 'one' IN ROLE hawser_without_tls")
    lab.start_gateways()


sharing = sharing_one(start_all, nodes=1, gateways=2, bouncers=1, haproxies=1, lease_ms=20000,
                      env={"POSTGRESQL_CONF": "max_connections=150"},
                      pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": "12"})


def doors(lab):
    bouncer = lab.bouncers[0]
    return [at(lab.nodes[0]), at(lab.gateways[0]), at(lab.gateways[0], gateways.READ_PORT),
            at(bouncer), at(bouncer, bouncers.SESSION_PORT), at(lab.haproxies[0], HAPROXY_PORT)]


def doors_over(lab, machine):
    """The clients run on that machine, or go through its gateway."""
    return [at(machine), *(door._replace(namespace=machine.ns) for door in doors(lab))]


class Holders(contextlib.ExitStack):
    def __init__(self, lab):
        super().__init__()
        self.server, self.names, self.sessions = lab.nodes[0], {}, {}
        self.gate = self.begin(at(self.server), GATE)

    def begin(self, door, lock):
        s = wait_for(f"a login at {door}", lambda: Session(
            door, "one", [], tls=False, user="holder", database="postgres"))
        self.callback(s.sock.close)
        self.callback(s.input.close)
        s.value(f"BEGIN; SELECT pg_advisory_xact_lock({lock})")
        return s

    def open(self, addresses, states):
        """Returns the numbers of the new sessions' locks."""
        first = len(self.names) + 1
        for door in addresses:
            for state in states:
                lock = len(self.names) + 1
                self.names[lock] = f"{state}, at {door}"
                self.sessions[lock] = self.begin(door, lock)
                if STATES[state]:
                    self.sessions[lock].send(query(STATES[state]))
        return set(range(first, len(self.names) + 1))

    def held(self):
        return set(map(int, self.server.sql(
            "SELECT objid FROM pg_locks WHERE locktype = 'advisory' AND objid > 0").split()))

    def wait_ended(self, locks):
        with contextlib.suppress(gateways.labs.LabError):
            wait_for("the locks to be free", lambda: not locks & self.held(), GONE_S, every=0.5)
        left = [self.names[lock] for lock in sorted(locks & self.held())]
        check(not left, "these sessions keep their locks:\n" + "\n".join(left))

    def check_alive(self, locks):
        ended = [self.names[lock] for lock in sorted(locks - self.held())]
        check(not ended, "these sessions were ended:\n" + "\n".join(ended))


@contextlib.contextmanager
def lost(machine):
    machine.power_off()
    yield
    machine.start()
    machine.wait_right()


@sharing
def sessions_of_a_lost_machine_or_a_killed_client_end_and_no_others(_run, lab):
    machine = lab.gateways[1]
    with Holders(lab) as holders:
        alive = holders.open(doors(lab), ["idle", "running", "not reading"])
        half_closed = holders.open([at(lab.nodes[0])], ["running"])
        killed = holders.open(doors(lab), ["running"])
        vanished = holders.open(doors_over(lab, machine), STATES)
        for lock in half_closed:
            holders.sessions[lock].sock.shutdown(socket.SHUT_WR)
        for lock in killed:
            holders.sessions[lock].input.close()
            holders.sessions[lock].sock.close()
        with lost(machine):
            holders.gate.value("COMMIT")
            holders.wait_ended(vanished | killed)
        holders.check_alive(alive | half_closed)
    lab.nodes[0].sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                     " WHERE usename = 'holder'")


@only_full
@sharing
def a_client_may_read_nothing_for_minutes_and_its_loss_is_still_noticed(_run, lab):
    with socket.socket() as sock:
        try:
            sock.getsockopt(socket.IPPROTO_TCP, TCP_RTO_MAX_MS)
        except OSError as error:
            raise Skip("before Linux 6.15, such a client is probed only every 2 minutes") from error
    machine, haproxy = lab.gateways[1], lab.haproxies[0]
    haproxy.exec("sysctl", "-q", "-w", "net.ipv4.tcp_rto_max_ms=3000")  # as the manual advises
    haproxy.power_off()
    haproxy.start()
    with Holders(lab) as holders:
        paused = holders.open(doors_over(lab, machine), ["not reading"])
        let_pass(150)
        holders.check_alive(paused)
        with lost(machine):
            holders.wait_ended(paused)
