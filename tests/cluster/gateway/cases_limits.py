"""An idle pooled connection never causes a refused login, and the limits still hold."""
import concurrent.futures
import contextlib
import itertools
import threading

import bouncers
from cases_scram import at, start
from gatewaylab import sharing_one
import gateways
from gateways import labs
from harness import check
from wire_session import Broken, Session

MAX_CONNECTIONS = 40
TOO_MANY = b"C53300"
NUMBERS = itertools.count()


def start_all(lab):
    start(lab)
    lab.start_gateways()


sharing = sharing_one(start_all, nodes=1, gateways=2, bouncers=1, lease_ms=20000,
                      env={"POSTGRESQL_CONF": f"max_connections={MAX_CONNECTIONS}"},
                      pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": str(MAX_CONNECTIONS)})


def create(lab, role_limit=-1, database_limit=-1):
    name = f"app{next(NUMBERS)}"
    lab.nodes[0].sql(f"CREATE ROLE {name} LOGIN CONNECTION LIMIT {role_limit} PASSWORD 'one'",
                     f"CREATE DATABASE {name} CONNECTION LIMIT {database_limit}")
    return name


def session(address, name, transcript=None):
    return contextlib.closing(Session(address, "one", [] if transcript is None else transcript,
                                      user=name, database=name))


def visit(address, name):
    """A request with a connection of its own. Returns the id of the server's process."""
    transcript = []
    try:
        with session(address, name, transcript) as s:
            return s.value("SELECT pg_backend_pid()")
    except Broken as why:
        raise Broken(f"{address}: {why}: {transcript}") from why


def is_refused(address, name):
    try:
        return not visit(address, name)
    except Broken as why:
        check(TOO_MANY.decode() in str(why), why)
        return True


def doors(lab):
    bouncer = lab.bouncers[0]
    return [*map(at, lab.gateways), at(bouncer), at(bouncer, bouncers.SESSION_PORT),
            at(lab.nodes[0])]


def use_bouncer(lab, conf):
    bouncer = lab.bouncers[0]
    bouncer.power_off()
    bouncer.start(PGBOUNCER_CONF=conf)
    bouncer.wait_right()


def count(lab, name):
    return int(lab.nodes[0].sql(f"SELECT count(*) FROM pg_stat_activity WHERE usename = '{name}'"))


def fill_pool(address, name, n):
    with contextlib.ExitStack() as sessions:
        for _ in range(n):
            sessions.enter_context(session(address, name)).value("SELECT 1")


@sharing
def one_client_passes_a_limit_of_one_whichever_gateway_it_has_used_before(_run, lab):
    for name in create(lab, role_limit=1), create(lab, database_limit=1):
        for before, after in itertools.product(doors(lab)[:-1], doors(lab)):
            visit(before, name)
            visit(after, name)


@sharing
def a_connection_in_use_counts_against_a_limit_and_is_left_alone(_run, lab):
    for name in create(lab, role_limit=1), create(lab, database_limit=1):
        for address in doors(lab):
            for _ in range(3):  # so that the session gets a pooled connection
                visit(address, name)
            with session(address, name) as s:
                if address.port == bouncers.PORT:
                    s.value("BEGIN")
                pid = s.value("SELECT pg_backend_pid()")
                check(is_refused(at(lab.nodes[0]), name), f"{address}: the limit does not hold")
                check(s.value("SELECT pg_backend_pid()") == pid, f"{address}: another connection")
                s.value("COMMIT")


@sharing
def connections_are_still_reused_at_a_limit(_run, lab):
    name = create(lab, role_limit=3)
    for address in doors(lab)[:-1]:
        seen = []
        labs.wait_for(f"reuse at {address}", lambda: seen.append(visit(address, name))
                      or seen[-1] in seen[:-1], every=0.05)


@sharing
def workers_that_connect_for_each_request_can_use_all_of_a_limit(_run, lab):
    n_workers = 8
    name = create(lab, role_limit=n_workers)

    def work(worker):
        for request in range(40):
            visit(at(lab.gateways[(worker + request // 3) % 2]), name)
    with concurrent.futures.ThreadPoolExecutor(n_workers) as pool:
        list(pool.map(work, range(n_workers)))


@sharing
def a_burst_of_logins_gets_into_a_server_that_is_full_of_pooled_connections(_run, lab):
    """The burst is larger than the reserve for superusers, which any login takes for a moment."""
    n, bouncer = MAX_CONNECTIONS - 12, lab.bouncers[0]
    use_bouncer(lab, f"default_pool_size={n}")
    for holder in at(lab.gateways[0]), at(bouncer, bouncers.SESSION_PORT):
        for address in at(lab.nodes[0]), at(lab.gateways[1]):
            idle, other, together = create(lab), create(lab), threading.Barrier(n)

            def stay(_):
                try:
                    with session(address, other) as s:
                        s.value("SELECT 1")
                        together.wait()
                finally:
                    together.abort()
            visit(address, other)
            fill_pool(holder, idle, n)
            with concurrent.futures.ThreadPoolExecutor(n) as pool:
                errors = [f.exception() for f in [pool.submit(stay, i) for i in range(n)]]
            refusals = [e for e in errors if e and not isinstance(e, threading.BrokenBarrierError)]
            check(not refusals, f"{holder}, then {address}: {refusals}")


@sharing
def a_client_of_pgbouncer_gets_no_error_while_logins_take_its_connections(_run, lab):
    for conf in "", "server_reset_query=RESET ALL", "server_reset_query_always=0":
        if conf.endswith("=0") and bouncers.version() < (1, 20):
            continue
        use_bouncer(lab, conf)
        name, is_over = create(lab, role_limit=3), threading.Event()

        def work():
            with session(at(lab.bouncers[0]), name) as s:
                while not is_over.wait(0.002):
                    check(s.value("SELECT 7") == "7", s.transcript[-3:])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            working = pool.submit(work)
            try:
                for _ in range(5):
                    fill_pool(at(lab.bouncers[0], bouncers.SESSION_PORT), name, 2)
                    fill_pool(at(lab.nodes[0]), name, 2)
            finally:
                is_over.set()
            working.result()
        visit(at(lab.bouncers[0]), name)
        fill_pool(at(lab.nodes[0]), name, 3)
    use_bouncer(lab, "")


@sharing
def the_idle_connections_of_a_lost_gateway_give_way(_run, lab):
    for node, port in (lab.gateways[0], gateways.PORT), (lab.bouncers[0], bouncers.PORT):
        name = create(lab, role_limit=1)
        visit(at(node, port), name)
        labs.wait_for("the reset", lambda: lab.nodes[0].sql(
            f"SELECT 1 FROM pg_stat_activity WHERE usename = '{name}' AND state = 'idle'"
            " AND query LIKE '/*%'") or not visit(at(node, port), name), every=0.1)
        node.power_off()
        check(count(lab, name) == 1, "the server has noticed the loss")
        visit(at(lab.nodes[0]), name)
        node.start()
        node.wait_right()
