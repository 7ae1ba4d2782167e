"""Whatever makes PostgreSQL refuse a login holds at every port, and leaves one line in a log.

Each cell of the matrix has a role of its own, so all locks are set at once.
"""
import contextlib
import re
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import bouncers
from clusters import wait_settled
from differential import Port, address_of, ports_of
from gatewaylab import SHARED, new_lab, share
from gateways import labs
from harness import alone, check, only_full, wait_for
from wire_session import PROTOCOL, Broken, Session, message, strings

PASSWORD = "hUsH-hUsH"
CLIENT = f"{labs.NET}.1"
WITHIN_S = 5
BURST, PER_SECOND = 200, 10
# SQL, or lines of pg_hba.conf. {0} is the role, and also the database where a row has its own.
LOCKS = {
    "password": "ALTER ROLE {0} PASSWORD 'another'",
    "nologin": "ALTER ROLE {0} NOLOGIN",
    "expiry": "ALTER ROLE {0} VALID UNTIL '2001-01-01'",
    "connect": "REVOKE customers FROM {0}",
    "closed": "ALTER DATABASE {0} ALLOW_CONNECTIONS false",
    "database_limit": "ALTER DATABASE {0} CONNECTION LIMIT 0",
    "role_limit": "ALTER ROLE {0} CONNECTION LIMIT 0",
    "dropped": "DROP ROLE {0}",
    "group": "GRANT banned TO {0}",
    "rule": "host all {0} all reject",
    "method": "host all {0} all ident",
    "hostssl": "hostssl all {0} all scram-sha-256\nhost all {0} all reject",
    "hostnossl": "hostnossl all {0} all ident",
}
RULES = ["host all +banned all reject", "host locked all all reject"]


class Row(NamedTuple):
    lock: str
    is_warm: bool
    tls: bool

    @property
    def role(self):
        return f"{self.lock}_{'warm' if self.is_warm else 'cold'}_{'tls' if self.tls else 'plain'}"

    @property
    def database(self):
        return self.role if "DATABASE" in LOCKS[self.lock] else "shop"


def rows_of(tls):
    return [Row(lock, is_warm, tls) for lock in LOCKS for is_warm in (True, False)
            if not (tls and lock in ("hostssl", "hostnossl"))]


def log_in(port, role, database="shop", tls=True, password=PASSWORD, **more):
    """A session, or None after an error. Silence is no refusal."""
    transcript = []
    try:
        return Session(port.address, password, transcript, tls, WITHIN_S, user=role,
                       database=database, **more)
    except Broken as error:
        if "E" not in dict(transcript):
            raise Broken(f"{role} at {port}: {error}") from error
        return None


def gets_in(port, role, *how, **more):
    session = log_in(port, role, *how, **more)
    if session is None:
        return False
    with contextlib.closing(session):
        check(session.value("SELECT current_user") == role, f"{role} is another role at {port}")
    return True


def side_by_side(function, items):
    with ThreadPoolExecutor(6) as pool:
        return list(pool.map(lambda item: function(*item), items))


def wait_in(port, role, *how):
    wait_for(f"{role} to log in at {port}", lambda: gets_in(port, role, *how), 60, every=0.5)


def create_roles(lab, *roles):
    lab.nodes[0].sql(";".join(f"CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}' "
                              "IN ROLE customers, hawser_without_tls" for role in roles))


def load_rules(lab, *rules):
    lab.secret_file("rules", "\n".join([*RULES, *rules, "host all all all scram-sha-256", ""]))
    lab.hactl("hba", "load", f"{lab.dir}/secrets/rules", check=True)


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, nodes=2, lease_ms=20000, bouncers=1, haproxies=1,
                                      env={"POSTGRESQL_CONF": "max_connections=200"})
        lab.is_kept = False
        lab.up()
        listed = ["app", "wary", *(row.role for row in rows_of(tls=False) if row.is_warm)]
        lab.secret_file("users", "".join(f"{role}:{PASSWORD}\n" for role in listed))
        lab.pgpool_env.update(
            PGPOOL_USERS_FILE=f"{lab.dir}/secrets/users",
            PGPOOL_HBA="host postgres wary all scram-sha-256|hostssl all wary all password")
        lab.start()
        lab.wait_healthy()
        lab.nodes[0].sql("CREATE ROLE customers", "CREATE ROLE banned", "CREATE DATABASE shop",
                         "REVOKE CONNECT ON DATABASE shop FROM PUBLIC",
                         "GRANT CONNECT ON DATABASE shop TO customers")
        create_roles(lab, "app", "wary")
        load_rules(lab)
        wait_settled(lab)
        lab.start_gateways()
        lab.direct = Port("PostgreSQL", address_of(lab.nodes[0]), False)
        lab.poolers = lab.gateways + lab.bouncers
        lab.ports = [lab.direct,
                     *(p for g in lab.haproxies + lab.bouncers + lab.gateways for p in ports_of(g))]
    side_by_side(wait_in, [(port, "app") for port in SHARED["lab"].ports])
    return SHARED["lab"]


def sharing(function):
    return share(shared, function)


def lines_about(lab, port, role):
    """HAProxy does not read a login, so the servers log it, with HAProxy's address."""
    nodes = [g for g in lab.poolers if g.ip == port.address.host] or lab.nodes
    source = port.address.host if port.gateway == "HAProxy" else CLIENT
    return sum(n.log_text().count(f"refused a login from {source} as '{role}'") for n in nodes)


def waits_instead(port, row):
    """PgBouncer 1.18 tells a client nothing when the look-up cannot enter the database."""
    return (port.gateway.startswith("PgBouncer") and bouncers.version() < (1, 24)
            and not row.is_warm and row.database != "shop")


def check_matrix(run, lab, tls):
    primary, standby = lab.nodes
    rows = rows_of(tls)
    cells = [(port, row) for port in lab.ports for row in rows if not waits_instead(port, row)]
    create_roles(lab, *(row.role for row in rows))
    primary.sql(*(f"CREATE DATABASE {row.role}" for row in rows if row.database != "shop"))
    wait_for("the databases on the standby", lambda: all(standby.sql(
        "SELECT 1", database=row.role, check=False) for row in rows if row.database != "shop"), 60)
    side_by_side(wait_in, [(p, row.role, row.database, tls) for p, row in cells if row.is_warm])
    bystanders = [log_in(port, "app", tls=tls) for port in lab.ports]
    before = {(port, row): lines_about(lab, port, row.role) for port, row in cells}

    locks = [LOCKS[row.lock].format(row.role) for row in rows]
    load_rules(lab, *(lock for lock in locks if lock.startswith("host")))
    primary.sql(";".join(lock for lock in locks if not lock.startswith("host")))
    until = time.monotonic() + WITHIN_S

    def is_refused(port, row):
        """Only a login that began too late counts, so a slow machine cannot fail this."""
        while True:
            is_late = time.monotonic() > until
            if row.is_warm or is_late:
                session = log_in(port, row.role, row.database, tls)
                if session is None:
                    return True
                session.close()
                if is_late:
                    return False
            time.sleep(0.3)
    cells.sort(key=lambda cell: (not cell[1].is_warm, "Pgpool" not in cell[0].gateway))
    inside = [f"{row.role} at {port}" for (port, row), is_out in
              zip(cells, side_by_side(is_refused, cells)) if not is_out]
    check(not inside, f"still let in: {inside}")

    def miscounted():
        return {f"{row.role} at {port.gateway}": n for port, row in cells
                if (n := lines_about(lab, port, row.role) - before[port, row])
                != sum(p.gateway == port.gateway for p in lab.ports)}
    wait_for("a line for each port", lambda: not miscounted(), 10, every=1, saw=miscounted)
    check(not any(PASSWORD in n.log_text() for n in lab.everybody), "a log has the password")
    for session in bystanders:
        with contextlib.closing(session):
            check(session.value("SELECT 1") == "1", "another role's session has suffered")
    run.note(f"{len(cells)} cells")


@sharing
def every_lock_holds_at_every_port_with_tls(run, lab):
    check_matrix(run, lab, tls=True)


@sharing
def every_lock_holds_at_every_port_without_tls(run, lab):
    """Pgpool-II has the passwords of these roles, and judges a wrong one itself."""
    check_matrix(run, lab, tls=False)
    for port in lab.ports:
        check(gets_in(port, "hostssl_warm_plain"), f"TLS does not help at {port}")
        check(not gets_in(port, "hostssl_warm_plain", tls=False), f"a pool lends TLS at {port}")
        check(gets_in(port, "app", tls=False, extra_float_digits="0" * 1500),
              f"a long startup packet fails at {port}")
        for tls in (True, False):
            before = lines_about(lab, port, "app")
            check(not gets_in(port, "app", tls=tls, password="wrong"), f"a guess opens {port}")
            wait_for(f"a line of {port}", lambda: lines_about(lab, port, "app") == before + 1, 10)


@sharing
def a_new_rule_holds_at_every_port_beside_a_broken_file_of_settings(_run, lab):
    create_roles(lab, "late")
    side_by_side(wait_in, [(port, "late") for port in lab.ports])
    for node in lab.nodes:
        node.exec("sh", "-c", 'echo "= =" >>"$0"', f"{node.pgdata}/postgresql.auto.conf")
    try:
        load_rules(lab, "host all late all reject")
        for port in lab.ports:
            wait_for(f"a refusal at {port}", lambda port=port: not gets_in(port, "late"), 10, 0.3)
    finally:
        for node in lab.nodes:
            node.exec("sed", "-i", "/^= =$/d", f"{node.pgdata}/postgresql.auto.conf")
            node.sql("SELECT pg_reload_conf()")


@sharing
def an_owner_drops_a_database_by_force_while_the_agent_visits_it(_run, lab):
    """post_auth_delay keeps the agent's session in the new database until the statement waits."""
    primary = lab.nodes[0]
    primary.sql("ALTER ROLE app CREATEDB")
    with contextlib.closing(log_in(lab.direct, "app")) as owner:
        owner.sock.settimeout(60 * labs.stretch())
        primary.alter_system("post_auth_delay = 1")
        owner.value("CREATE DATABASE brief TEMPLATE template0")
        wait_for("the agent's visit", lambda: owner.value(
            "SELECT pid FROM pg_locks, pg_database d WHERE objid = d.oid AND datname = 'brief'"),
            30, every=0.05)
        owner.value("DROP DATABASE brief WITH (FORCE)")
    primary.sql("ALTER SYSTEM RESET post_auth_delay", "SELECT pg_reload_conf()")
    check(not primary.sql("SELECT 1 FROM pg_database WHERE datname = 'brief'"), "it is there")


def flood(node, port, database):
    """Each startup packet comes in two parts."""
    packet = message("", struct.pack("!i", PROTOCOL) + strings(
        "user", "x'\nforged\rforged\x1b", "database", database, ""))
    start, began, n_sent = len(node.log_text()), time.monotonic(), 0

    def knock(cut):
        with port.address.connect(WITHIN_S) as sock:
            sock.sendall(packet[:cut])
            time.sleep(0.005)
            sock.sendall(packet[cut:])
            check(sock.recv(1) == b"E", f"no error at {port}")

    def counts():
        check(gets_in(port, "app"), f"a right login fails at {port}")
        text = node.log_text()[start:]
        return (text.count(f"refused a login from {CLIENT} as 'x\\"),
                sum(map(int, re.findall(r"(\d+) more refused logins were left out", text))))
    while n_sent < 2000 and counts()[1] == 0:
        n_sent += len(side_by_side(knock, [(cut,) for cut in range(1, len(packet))]))
    allowed = BURST + 1 + PER_SECOND * (time.monotonic() - began)
    wait_for(f"{n_sent} logins to be accounted for at {port}", lambda: sum(counts()) == n_sent, 20,
             every=1, saw=counts)
    check(counts()[0] <= allowed and counts()[1] > 0, f"{port}: {counts()} of {n_sent}")
    check(not re.search(r"(?m)^forged|\x1b", node.log_text()), f"{node.name} logs raw text")


@alone
@only_full
@sharing
def a_flood_of_failed_logins_is_logged_within_a_rate_and_counted(_run, lab):
    flood(lab.nodes[0], lab.direct, "locked")  # alone: the server also counts Pgpool's refusals
    side_by_side(flood, [(lab.gateways[0], ports_of(lab.gateways[0])[0], "locked"),
                         (lab.bouncers[0], ports_of(lab.bouncers[0])[0], "shop")])


def restart_poolers(lab, **env):
    for g in lab.poolers:
        g.stop_agent()
        g.start(**env)


@sharing
def the_gateways_own_demands_for_tls_hold_at_every_port(_run, lab):
    g = lab.gateways[0]
    ports = [port for pooler in lab.poolers for port in ports_of(pooler)]
    for port in ports_of(g):
        check(gets_in(port, "wary") and gets_in(port, "wary", "postgres", False)
              and not gets_in(port, "wary", tls=False), f"PGPOOL_HBA does not hold at {port}")

    restart_poolers(lab, HA_CLIENT_TLS="required")
    for port in ports:
        wait_in(port, "app")
        before = lines_about(lab, port, "app")
        check(not gets_in(port, "app", tls=False), f"{port} does not require TLS")
        wait_for(f"a line of {port}", lambda: lines_about(lab, port, "app") > before, 10)
    restart_poolers(lab, HA_CLIENT_TLS="")
