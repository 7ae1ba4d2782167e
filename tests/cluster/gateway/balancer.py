"""One address for several gateways. As in Swarm's mesh, new connections go to them in turn."""
import contextlib

import psycopg

from gateways import APP, labs
from harness import check
import polling
import wire_session

ADDRESS = f"{labs.NET}.250"
SLEEP = "SELECT pg_sleep(600)"


def deal(lab, gateways):
    """Open connections stay where they are."""
    targets = ", ".join(f"{i} : {g.ip}" for i, g in enumerate(gateways))
    lab.client("nft", "-f", "-", input=f"""add table ip mesh; flush table ip mesh
        table ip mesh {{ chain out {{
            type nat hook output priority -100
            ip daddr {ADDRESS} dnat to numgen inc mod {len(gateways)} map {{ {targets} }}
        }}; }}\n""")


@contextlib.contextmanager
def in_turn(lab, gateways):
    deal(lab, gateways)
    try:
        yield
    finally:
        lab.client("nft", "delete table ip mesh")


def wait_sleeping(lab):
    labs.wait_for("the query to run", lambda: any(
        n.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        for n in lab.databases))


def cancel_by_hand(lab, port, database, tls):
    address = wire_session.Address(f"{lab.prefix}-sw", ADDRESS, port)
    with contextlib.closing(wire_session.Session(address, APP, [], user="app",
                                                 database=database)) as session:
        session.send(wire_session.query(SLEEP))
        wait_sleeping(lab)
        session.cancel(tls)
        answers = dict(session.read_until())
        check(b"C57014" in answers.get("E", b""), f"port {port}, TLS {tls}: {answers}")
        check(session.value("SELECT 1 FROM pg_sleep(0.1)") == "1", "the next statement fails")


def cancel_by_libpq_17(lab, port, database):
    with polling.inside(f"{lab.prefix}-sw"), contextlib.closing(psycopg.connect(
            host=ADDRESS, port=port, user="app", password=APP, dbname=database,
            sslmode="require")) as session:
        session.pgconn.send_query(b"SELECT pg_sleep(60)")
        wait_sleeping(lab)
        session.cancel_safe()
        result = session.pgconn.get_result()
        check(result.error_field(ord("C")) == b"57014", f"port {port}, libpq 17: {result}")


def check_cancels(lab, port, database):
    """A login and its cancel request, with no connection between: in clear text, then in TLS."""
    cancel_by_hand(lab, port, database, tls=False)
    if hasattr(psycopg, "capabilities") and psycopg.capabilities.has_cancel_safe():
        cancel_by_libpq_17(lab, port, database)
    else:
        cancel_by_hand(lab, port, database, tls=True)
