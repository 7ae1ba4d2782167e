"""What clients of PgBouncer do besides transactions: sessions, Ctrl-C, restores, databases."""
import os
import signal

import balancer
from bouncers import PORT, READ_PORT, SERVER, SESSION_PORT, version
from cases_pgbouncer import Session, expect, found, once, reader_on, restarted, wait_reads
from gatewaylab import SHARED, freeze, new_lab, others, share
from gateways import APP, labs
from harness import check
import rest

OWNER = {"PGUSER": "app", "PGPASSWORD": APP}
PORTS = (PORT, READ_PORT, SESSION_PORT)
CANCELLED = "canceling statement due to user request"


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, gateways=0, bouncers=2, lease_ms=6000,
                                      failover="declared",
                                      env={"HA_SICK_MS": "0", "HA_PAUSE_MS": "30000"})
        lab.is_kept = False
        named, numbered = lab.bouncers
        for b in lab.bouncers:
            b.env["PGBOUNCER_PEERS"] = f"{named.name}, {numbered.ip}"
        found(lab).primary().sql(f"CREATE ROLE app LOGIN CREATEDB PASSWORD $p${APP}$p$")
        with open(f"{lab.dir}/hosts", "a", encoding="ascii") as f:
            f.write(f"{named.ip} {named.name}\n")
    lab = SHARED["lab"]
    rest.wait(lab)
    for b in lab.bouncers:
        b.wait_right()
        wait_reads(b, others(lab, lab.primary()))
    return lab


def sharing(function):
    return share(shared, function)


def tool(lab, name, *words):
    return lab.client(f"{labs.BIN}/{name}", *words, timeout=120, env={**os.environ, **OWNER})


@sharing
def pgbouncer_shows_no_client_the_session_of_another(_run, lab):
    """With one connection in each pool, so the next client gets the very same server process. On
    the session port, the temporary table makes that process end."""
    b = lab.bouncers[0]
    everywhere = ("SET search_path = ''; SET row_security = off; SET app.tenant = 'a'; "
                  "SET ROLE app; PREPARE p AS SELECT; SELECT pg_advisory_lock(1); "
                  "DECLARE c CURSOR WITH HOLD FOR SELECT")
    on_primary = "LISTEN news; CREATE TEMP TABLE secret ()"
    state = ("SELECT pg_backend_pid(), current_user, current_setting('search_path'), "
             "current_setting('row_security'), current_setting('app.tenant', true), "
             "(SELECT count(*) FROM pg_prepared_statements), (SELECT count(*) FROM pg_cursors), "
             "(SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'), "
             "(SELECT count(*) FROM pg_listening_channels()), to_regclass('pg_temp.secret')")
    with restarted(b, PGBOUNCER_CONF="default_pool_size=1|server_tls_sslmode=verify-full"):
        labs.wait_for("a standby", lambda: lab.primary().ip not in b.hosts(READ_PORT), 60)
        for port in PORTS:
            fresh, first = once(b, state, port), Session(b, port)
            said = first.ask(f"BEGIN; {everywhere}; {on_primary if port != READ_PORT else ''}; "
                             f"{state}; COMMIT")
            check("ERROR" not in said and "|app|" in said, said)
            if port == SESSION_PORT:
                expect(first.ask(state), "|off|a|1|1|1|1|secret")
            first.kill()
            later = once(b, state, port)
            if port == SESSION_PORT:
                later, fresh = (row.partition("|")[2] for row in (later, fresh))
            check(later == fresh, f"port {port}: a new client sees {later}, and not {fresh}")


@sharing
def pgbouncer_keeps_sessions_on_their_port_and_no_switchover_waits_for_them(_run, lab):
    """A listener hears all, until its server stops. A client that comes meanwhile waits."""
    b, old = lab.bouncers[0], lab.primary()
    new = others(lab, old)[0]
    listener, inside = Session(b, SESSION_PORT), Session(b)
    listener.ask("LISTEN news")
    once(b, "NOTIFY news, 'hello'")
    labs.wait_for("the notification", lambda: '"hello"' in listener.ask("SELECT"))
    forced = old.metric("hawser_holds_forced_total")
    expect(inside.ask(f"BEGIN; {SERVER}"), old.ip)
    paused = f"hapool: pause: port {SESSION_PORT}:"
    earlier = b.log_text().count(paused)
    lab.hactl("declare", new.ip, check=True)
    labs.wait_for("the pause", lambda: b.log_text().count(paused) > earlier, 60)
    comer = Session(b, SESSION_PORT).send(SERVER)
    labs.wait_for("the new client to wait", lambda: b.count("cl_waiting", SESSION_PORT) == 1)
    expect(listener.ask(SERVER), old.ip)
    inside.ask("COMMIT")
    expect(comer.answer(), new.ip)
    expect(listener.ask(SERVER), "connection to server was lost")
    check(old.metric("hawser_holds_forced_total") == forced, "the listener was waited for")
    for session in (listener, inside, comer):
        session.kill()


def sleepers(lab, nodes=None):
    return sum(int(n.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
               for n in nodes or lab.databases)


def sleep(lab, session):
    session.send("SELECT pg_sleep(600)")
    labs.wait_for("the query to run", lambda: sleepers(lab), 60)
    return session


def cancel(lab, *sessions):
    """Ctrl-C, once the query runs."""
    for session in sessions:
        sleep(lab, session).p.send_signal(signal.SIGINT)
        expect(session.answer(), CANCELLED)


@sharing
def pgbouncer_cancels_a_query_on_every_port(_run, lab):
    """On each standby twice, as PgBouncer takes its hosts in turn; also while the other hangs."""
    b = lab.bouncers[0]
    standbys = others(lab, lab.primary())
    for port in (PORT, SESSION_PORT):
        cancel(lab, Session(b, port))
    for n in standbys:
        cancel(lab, reader_on(b, n), reader_on(b, n))
    for hangs, works in (standbys, standbys[::-1]):
        bystander, reader = reader_on(b, hangs), sleep(lab, reader_on(b, works))
        hangs.kill_postmaster(signal.SIGSTOP)
        reader.p.send_signal(signal.SIGINT)
        labs.wait_for("the query to end", lambda at=works: not sleepers(lab, [at]), 60)
        hangs.kill_postmaster(signal.SIGCONT)  # libpq may be waiting for the end of its request
        expect(reader.answer(), CANCELLED)
        expect(bystander.ask(f"{SERVER}; COMMIT"), hangs.ip)
        bystander.kill()


@sharing
def pgbouncer_passes_a_cancel_request_to_the_gateway_that_has_the_client(_run, lab):
    """A load balancer takes the gateways in turn. Before 1.19 the log says that it cannot."""
    if version() < (1, 19):
        lab.bouncers[0].wait_logged("PGBOUNCER_PEERS is ignored, because it needs PgBouncer 1.19")
        return
    for order in (lab.bouncers, lab.bouncers[::-1]):
        with balancer.in_turn(lab, order):
            for port in PORTS:
                balancer.check_cancels(lab, port, "postgres")


@sharing
def pgbouncer_lets_an_owner_restore_copy_rename_and_drop_a_database(_run, lab):
    """Right after clients have used it through both gateways. A client that is there counts."""
    b, p = lab.bouncers[0], lab.primary()

    def use(database):
        for gateway in lab.bouncers:
            for port in (PORT, SESSION_PORT):
                for login in (OWNER, {}):
                    expect(once(gateway, "TABLE t", port, PGDATABASE=database, **login), "42")

    def does(statement):
        said = once(b, statement, **OWNER)
        check(said == "", f"{statement}: {said}")

    def pooled():
        return p.sql("SELECT array_agg(pid ORDER BY pid) FROM pg_stat_activity "
                     "WHERE datname = 'shop' AND client_addr IS NOT NULL")
    does("CREATE DATABASE shop TEMPLATE template0")
    once(b, "CREATE TABLE t AS SELECT 42 a", PGDATABASE="shop", **OWNER)
    dump = f"{lab.dir}/shop.dump"
    tool(lab, "pg_dump", "-Fc", "-f", dump, "-h", b.ip, "-p", str(SESSION_PORT), "shop")
    for port in (SESSION_PORT, PORT):
        tool(lab, "pg_restore", "--clean", "--create", "-h", b.ip, "-p", str(port), "-d",
             "postgres", dump)
        use("shop")
    before = pooled()
    p.sql("CREATE ROLE stranger LOGIN CREATEDB PASSWORD 'x'")
    expect(once(b, "DROP DATABASE shop", PGUSER="stranger", PGPASSWORD="x"), "must be owner")
    check(pooled() == before, "a stranger has ended connections")
    does("CREATE DATABASE copy TEMPLATE shop")
    use("copy")
    does("ALTER DATABASE copy RENAME TO renamed")
    use("renamed")
    does("DROP DATABASE renamed WITH (FORCE)")
    client = Session(b, SESSION_PORT, PGDATABASE="shop", **OWNER)
    expect(client.ask("TABLE t"), "42")
    expect(once(b, "DROP DATABASE shop", **OWNER), "is being accessed by other users")
    expect(client.ask("TABLE t"), "42")
    client.kill()
    does("DROP DATABASE shop")


@sharing
def pgbouncer_refuses_in_the_words_of_the_troubleshooting_page(_run, lab):
    """A wrong password, an unknown role or database, no TLS, a startup option, no primary."""
    b, p = lab.bouncers[0], lab.primary()
    with open(f"{labs.ROOT}/docs/troubleshooting.md", encoding="utf-8") as f:
        page = f.read()

    def refused(words, **env):
        expect(once(b, "SELECT", **env), words)
        check(words in page, f"the page lacks {words!r}")
    with restarted(b, HA_CLIENT_TLS="required", HA_WAIT_MS=3000):
        refused("SASL authentication failed", PGPASSWORD="wrong")
        refused("no such user", PGUSER="nobody")
        refused("SSL required", PGSSLMODE="disable")
        refused("unsupported startup parameter", PGOPTIONS="-c statement_timeout=5")
        refused("does not exist" if version() >= (1, 24) else "query_wait_timeout",
                PGDATABASE="none")
        freeze(p)
        labs.wait_for("writers to wait", b.is_holding, 90)
        refused("query_wait_timeout")
        freeze(p, signal.SIGCONT)
        lab.wait_healthy()
