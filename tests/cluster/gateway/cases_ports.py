"""The two ports of Pgpool-II with the shipped settings: each session has one server.

The scenarios share four databases and two gateways.
"""
import collections
import contextlib
import signal

import psycopg

import balancer
from gatewaylab import SHARED, freeze, new_lab, others, share
from gateways import APP, BALANCED, PORT, READ_PORT, labs
from harness import check, only_full
import polling
import rest

WHERE = "SELECT host(inet_server_addr())"
HBA = f"host all banned {labs.NET}.1/32 reject"


def shared(run):
    lab = SHARED["lab"]
    if lab is None:
        lab = new_lab(run, nodes=4, gateways=2, failover="declared", lease_ms=6000,
                      pgpool_env={"PGPOOL_HBA": HBA})
        lab.is_kept = False
        SHARED["lab"] = lab
        lab.up()
        lab.start()
        lab.wait_healthy().sql(
            *(f"CREATE ROLE {role} LOGIN PASSWORD $p${APP}$p$" for role in ("app", "banned")),
            "CREATE DATABASE shop OWNER app")
        lab.start_gateways()
    rest.wait(lab)
    for g in lab.gateways:
        g.wait_right()
    return lab


def sharing(function):
    return share(shared, function)


def connect(g, port, **more):
    with polling.inside(f"{g.lab.prefix}-sw"):
        return psycopg.connect(**{"host": g.ip, "port": port, "user": "app", "password": APP,
                                  "dbname": "shop", "connect_timeout": 30, **more}, autocommit=True)


def where(session):
    """None if the session has ended."""
    with contextlib.suppress(psycopg.Error):
        return session.execute(WHERE).fetchone()[0]
    return None


def visit(g, port, **more):
    """The server of a new session, or the error."""
    try:
        with connect(g, port, **more) as session:
            return session.execute(WHERE).fetchone()[0]
    except psycopg.Error as error:
        return str(error)


@sharing
def the_read_port_spreads_whole_sessions_behind_the_same_door(_run, lab):
    g, primary = lab.gateways[0], lab.primary()
    spread = collections.Counter(visit(g, READ_PORT) for _ in range(18))
    check(set(spread) == {n.ip for n in others(lab, primary)} and max(spread.values()) <= 9, spread)
    with connect(g, PORT) as writer, connect(g, READ_PORT) as reader:
        check(where(writer) == primary.ip, "the usual port leads to a standby")
        reader.execute("SELECT set_config('TimeZone', 'UTC', false)")  # as Django begins
        check(where(reader) in spread, "the session has left its standby")
        writer.execute("CREATE TABLE large AS SELECT repeat('x', 3000000) AS x")
        check(reader.execute("SELECT x FROM large WHERE x = %s", ["x" * 3000000]).fetchone()
              == ("x" * 3000000,), "a read is stale, or damaged")
        refusal = reader.pgconn.exec_(b"DELETE FROM large")
        check(refusal.error_field(ord("C")) == b"25006", refusal.error_message)
    for port in (PORT, READ_PORT):
        for wrong, error in (({"user": "banned"}, "authentication failed"),
                             ({"user": "postgres", "sslmode": "disable"}, "SSL off"),
                             ({"password": "wrong"}, "password authentication failed")):
            said = visit(g, port, **wrong)
            check(error in said, f"{wrong} at port {port}: {said}")
    labs.wait_for("hactl gateway to explain the standbys", lambda: lab.hactl(
        "gateway").stdout.count("receives the connections of the read port") == 6
        and lab.views()[0] == 0)
    uri = lab.hactl("uri", "--read-only", "--gateway", f"{g.ip},other", check=True).stdout
    check(f"@{g.ip}:{READ_PORT},other:{READ_PORT}/" in uri, uri)
    g.wait_well(f"port {READ_PORT} routes connections to")


@contextlib.contextmanager
def restarted(lab, **env):
    def restart(changes):
        for g in lab.gateways:
            g.power_off()
            g.start(**changes)
    restart(env)
    for g in lab.gateways:
        g.wait_right()
    yield
    restart(dict.fromkeys(env))


@sharing
def a_cancel_request_works_at_either_gateway(_run, lab):
    for gateways in (lab.gateways, lab.gateways[:1]):
        with balancer.in_turn(lab, gateways):
            for port in (PORT, READ_PORT):
                balancer.check_cancels(lab, port, "shop")
    sockets = lab.gateways[0].exec("ss", "-Htnp", "dport = 8008").stdout
    check("hapool" in sockets and "pgpool" not in sockets, f"to the agents: {sockets}")


@sharing
def a_cancel_request_finds_a_balanced_session_of_a_full_gateway(_run, lab):
    """The hawser.env of 0.2.0 balances. Each request is copied once, and no copy comes back."""
    first, second = lab.gateways

    def copies(g):
        return int(g.exec("nft", "list table ip copies").stdout.split("packets")[1].split()[0])
    with restarted(lab, **BALANCED, PGPOOL_NUM_INIT_CHILDREN=1):
        for g in lab.gateways:
            g.exec("nft", "-f", "-", input=f"""table ip copies {{ chain out {{
                type filter hook output priority 0
                tcp dport {PORT} tcp flags == syn counter; }}; }}\n""")
        with balancer.in_turn(lab, [first, second]):
            balancer.check_cancels(lab, PORT, "shop")
            balancer.check_cancels(lab, READ_PORT, "shop")
        check([copies(first), copies(second)] == [0, 2], [copies(first), copies(second)])
        lab.cut(first, [second])
        with balancer.in_turn(lab, [first]):
            balancer.check_cancels(lab, PORT, "shop")
        lab.heal()


@sharing
def a_frozen_standby_ends_only_its_own_sessions(_run, lab):
    g, primary = lab.gateways[0], lab.primary()
    lost = next(n for n in others(lab, primary) if n.status()["raft"]["role"] != "leader")
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(connect(g, port)))
                    for port in (PORT, *[READ_PORT] * 6)]
        sessions[0].execute("BEGIN")
        before = [where(session) for session in sessions]
        check(lost.ip in before, before)
        freeze(lost)
        try:
            met = {visit(g, port) for port in (PORT, *[READ_PORT] * 3)}
            check(met <= {n.ip for n in others(lab, lost)}, f"logins meanwhile: {met}")
            check(where(sessions[before.index(lost.ip)]) is None, "a frozen server answers")
        finally:
            freeze(lost, signal.SIGCONT)
        labs.wait_for("sessions on it again", lambda: visit(g, READ_PORT) == lost.ip)
        after = [where(session) for session in sessions]
        check(after == [None if ip == lost.ip else ip for ip in before], f"{before}, then {after}")


@sharing
def the_read_ports_pgpool_is_replaced_and_writers_notice_nothing(_run, lab):
    g = lab.gateways[0]
    with connect(g, PORT) as writer:
        g.exec("sh", "-c", "kill -9 $(cat /run/hapool/read/pgpool.pid)")
        g.wait_log_line("hapool: start:", f" {READ_PORT} ")
        labs.wait_for("a read", lambda: visit(g, READ_PORT) in g.readers())
        g.wait_well()
        check(where(writer) == lab.primary().ip, "the writer's session has ended")


@only_full
@sharing
def without_a_standby_the_primary_serves_the_read_port(_run, lab):
    g, primary = lab.gateways[0], lab.primary()
    lab.cut(g, others(lab, primary))
    labs.wait_for("the primary to be chosen", lambda: g.readers() == {primary.ip})
    check(visit(g, READ_PORT) == primary.ip, "no read on the primary")
    lab.heal()


@sharing
def without_a_primary_the_usual_port_says_so_and_the_read_port_serves(_run, lab):
    """The second gateway has no read port."""
    (g, plain), old = lab.gateways, lab.primary()
    new = others(lab, old)[-1]
    plain.power_off()
    plain.start(PGPOOL_READ_PORT="", PGPOOL_LOAD_BALANCE="", HA_WAIT_MS=3000)
    plain.wait_right()
    lab.hactl("settings", "set", "HA_STANDBY_READS=any", check=True)
    old.power_off()
    g.wait_detached(old)
    standbys = {n.ip for n in others(lab, old)}
    said = visit(g, PORT)
    check("the cluster has no primary database server" in said, said)
    check(visit(g, READ_PORT) in standbys, "the read port does not serve")
    g.wait_well()
    check(plain.exec("grep", "^search_primary", "/run/hapool/pgpool.conf").stdout.endswith(" 1\n"),
          "a long search on one standby would delay the promotion of another")
    said = visit(plain, PORT)
    check("the cluster has no primary database server" in said, said)
    lab.hactl("declare", new.ip, "--wait", check=True)
    for each in lab.gateways:
        labs.wait_for("the new primary", lambda each=each: visit(each, PORT) == new.ip)
    old.start()
    lab.hactl("settings", "set", "HA_STANDBY_READS=fresh", check=True)
    plain.power_off()
    plain.start(PGPOOL_READ_PORT=READ_PORT)
