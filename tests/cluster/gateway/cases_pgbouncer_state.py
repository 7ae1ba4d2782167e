"""What a client of PgBouncer's transaction ports has set or was told holds in its next transaction.

Each pool has one server connection, so every client gets the one that another client has just left.
"""
import contextlib
import struct

import bouncers
from bouncers import PORT, READ_PORT
from cases_passing import outcome
from cases_pgbouncer import found, restarted, wait_reads
from clusters import wait_settled
from differential import address_of
from gatewaylab import SHARED, new_lab, others, share
from gateways import APP
from harness import check, wait_for
from wire_session import (DIRECT_TLS, PROTOCOL, SYNC, Broken, Session, bind, close, describe,
                          execute, parse, prepared, query, statement)

ONE_CONNECTION = "default_pool_size=1"
STATE = ("SELECT concat_ws(' ', current_setting('transaction_isolation'), current_user, "
         "current_setting('default_transaction_read_only'), current_setting('search_path'), "
         "current_setting('transaction_deferrable'))")
SETTINGS = ("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ",
            "SET default_transaction_read_only = on", "SET default_transaction_deferrable = on",
            'SET SESSION search_path TO "Ten\'ant\\ ä%41", public', "SET ROLE tenant")
N_KEPT = 256  # statements whose descriptions follow a client


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, nodes=2, gateways=0, bouncers=1, lease_ms=6000,
                                      env={"HA_PAUSE_MS": "30000"})
        lab.is_kept = False
        lab.bouncers[0].env["PGBOUNCER_CONF"] = ONE_CONNECTION
        found(lab).primary().sql(f"CREATE ROLE app LOGIN PASSWORD $p${APP}$p$",
                                 "CREATE ROLE tenant ROLE app", "CREATE DATABASE app OWNER app")
    lab = SHARED["lab"]
    wait_settled(lab)
    lab.bouncers[0].wait_right()
    standbys = others(lab, lab.primary())
    wait_reads(lab.bouncers[0], standbys)
    wait_for("the database", lambda: standbys[0].sql("SELECT 1", database="app"))
    return lab


def sharing(function):
    return share(shared, function)


def session_at(node, port=None, **more):
    return contextlib.closing(Session(address_of(node, port), APP, [],
                                      **{"user": "app", "database": "app", **more}))


def said(session, *messages):
    return outcome(session.exchange(*messages))


def switch_over(lab):
    lab.hactl("declare", others(lab, lab.primary())[0].ip, "--wait", check=True)


def check_refused(session, sql):
    usual = session.value(STATE)
    check(said(session, query(sql)) == "0A000 I", f"{sql}: {session.transcript[-3:]}")
    answers = dict(session.exchange(query(f"BEGIN; {sql}; COMMIT")))
    check("E" not in answers and b"C0A000" in answers.get("N", b""), f"{sql}: {answers}")
    check(session.value(STATE) == usual, f"{sql} is half kept")


def check_kept(lab, port):
    bouncer = lab.bouncers[0]
    with session_at(lab.primary()) as direct, session_at(bouncer, port) as mine, \
            session_at(bouncer, port) as other:
        usual = other.value(STATE)
        for sql in (*SETTINGS, "BEGIN; SET search_path = undone; ROLLBACK", "RESET ROLE",
                    "BEGIN; SET LOCAL search_path = local; COMMIT", "RESET ALL",
                    "SELECT set_config('search_path', '', false)", "DISCARD ALL", *SETTINGS):
            for session in direct, mine:
                session.value(sql)
            check(other.value(STATE) == usual, f"port {port}: {sql} has reached another client")
            check(mine.value(STATE) == direct.value(STATE), f"{sql}: {mine.transcript[-4:]}")
        if port == PORT:
            right = direct.value(STATE)
            switch_over(lab)
            check(mine.value(STATE) == right, f"after a switchover: {mine.transcript[-4:]}")
        check_refused(other, "SET search_path = " + ", ".join(["a_schema"] * 20))


@sharing
def a_drivers_settings_are_kept_or_refused_and_reach_no_other_client(_run, lab):
    for port in READ_PORT, PORT:
        if bouncers.version() >= (1, 20):
            check_kept(lab, port)
            continue
        with session_at(lab.bouncers[0], port) as session:
            for sql in SETTINGS:
                check_refused(session, sql)
            session.value("SET default_transaction_isolation = 'read committed'")


@sharing
def a_roles_new_default_reaches_clients_that_have_set_nothing(_run, lab):
    """PgBouncer would set a parameter that it tracks to the value of the pool's first login."""
    bouncer = lab.bouncers[0]
    for change, right in ("SET search_path = newer", "newer"), ("RESET ALL", '"$user", public'):
        with session_at(bouncer) as session:
            session.value("SELECT 1")
        lab.primary().sql(f"ALTER ROLE app {change}", "SELECT pg_terminate_backend(pid) "
                          "FROM pg_stat_activity WHERE usename = 'app'")

        def has_default():
            with session_at(bouncer) as session:
                return session.value("SHOW search_path") == right
        wait_for(f"the search path {right}", has_default)


@sharing
def a_connection_whose_reset_fails_goes_to_no_other_client(_run, lab):
    """Under SERIALIZABLE a standby refuses each snapshot, also that of DISCARD ALL."""
    spoil = ("BEGIN; SET work_mem = 77; SET default_transaction_isolation = serializable; COMMIT")
    with session_at(lab.bouncers[0], READ_PORT) as session:
        session.value(spoil)
    with session_at(lab.bouncers[0], READ_PORT) as session:
        check(session.value("SHOW work_mem") != "77kB", "the last client's setting has stayed")


@sharing
def the_unnamed_statement_waits_for_its_bind(_run, lab):
    """As Go's lib/pq sends it. The other client waits meanwhile, and must not for a named one."""
    for port in PORT, READ_PORT:
        with session_at(lab.bouncers[0], port) as mine, session_at(lab.bouncers[0], port) as other:
            for number in range(20):
                ready = mine.exchange(parse("SELECT $1::int"), describe("S"), SYNC)[-1]
                other.send(statement("SELECT -1"), SYNC)
                answers = dict(mine.exchange(bind(number), execute(), SYNC))
                check(ready == ("Z", b"I") and answers.get("D", b"")[6:] == b"%d" % number, answers)
                check(outcome(other.read_until()) == "SELECT 1 I", other.transcript[-3:])
            for unused in parse("SELECT 1", "named"), parse("SELEC"):
                mine.exchange(unused, SYNC)
                check(other.value("SELECT 1") == "1", "the connection is not lent again")


def prepare(session, name, sql):
    session.exchange(close("S", name), parse(sql, name), describe("S", name), SYNC)


def run_from_memory(session, name, *values):
    """As asyncpg and JDBC run a statement, without asking for its description again."""
    return session.exchange(bind(*values, name=name, binary=True), execute(), SYNC)


def keeps_statements():
    """Before 1.21 a named statement ends with its transaction, and its next use is an error."""
    return bouncers.version() >= (1, 21)


def check_stale(session, name, *values):
    for _ in range(2):
        answers = run_from_memory(session, name, *values)
        right = "0A000 I" if keeps_statements() else "26000 I"
        check(outcome(answers) == right and "D" not in dict(answers), f"{name}: {answers}")


MIGRATIONS = (  # a statement, its values, and a change after which PostgreSQL's types are others
    ("SELECT price FROM item", (), "ALTER TABLE item ALTER price TYPE float8"),
    ("SELECT sum(price) FROM item", (), "ALTER TABLE item ALTER price TYPE float8"),
    ("SELECT * FROM item", (), "ALTER TABLE item ADD note text"),
    ("SELECT * FROM item", (), "ALTER TABLE item DROP price, ADD weight bigint"),
    ("INSERT INTO item VALUES (2, 3) RETURNING price", (), "ALTER TABLE item ALTER price TYPE int"),
    ("UPDATE item SET price = $1", (7,), "ALTER TABLE item ALTER price TYPE float8"),
    ("CALL charge($1)", (7,), "DROP PROCEDURE charge; CREATE PROCEDURE charge(float8) "
                              "LANGUAGE sql AS 'DELETE FROM item'"))


def start_over(lab, *then):
    lab.primary().sql(
        "DROP TABLE IF EXISTS item; DROP PROCEDURE IF EXISTS charge;"
        "CREATE TABLE item AS SELECT 1 AS id, 100::bigint AS price;"
        "CREATE PROCEDURE charge(bigint) LANGUAGE sql AS 'SELECT'", *then, user="app",
        database="app")


def migrate(lab, sql):
    lab.primary().sql(sql, user="app", database="app")


@sharing
def a_statement_whose_types_have_changed_gets_an_error_and_no_other_value(_run, lab):
    """Another client's new description must not help, and nothing may be written."""
    bouncer = lab.bouncers[0]
    for sql, values, change in MIGRATIONS:
        start_over(lab)
        with session_at(bouncer) as old, session_at(bouncer) as new:
            prepare(old, "s", sql)
            migrate(lab, change)
            before = new.value("SELECT string_agg(item::text, '') FROM item")
            prepare(new, "s", sql)
            check_stale(old, "s", *values)
            check(new.value("SELECT string_agg(item::text, '') FROM item") == before, "a write")
            prepare(old, "s", sql)
            for session in (old, new) * keeps_statements():
                check("E" not in dict(run_from_memory(session, "s", *values)), f"{sql}, anew")
    start_over(lab)
    with session_at(bouncer) as writer, session_at(bouncer, READ_PORT) as reader:
        for session in writer, reader:  # JDBC describes the portal, and only the first one
            session.exchange(parse(MIGRATIONS[0][0], "s"), prepared("s"), SYNC)
        migrate(lab, MIGRATIONS[0][2])
        check_stale(reader, "s")
        switch_over(lab)
        check_stale(writer, "s")


@sharing
def a_migration_costs_no_error_where_the_client_cannot_be_misled(_run, lab):
    if not keeps_statements():
        return check_stale_at_once(lab)
    start_over(lab)
    with session_at(lab.bouncers[0]) as session:
        prepare(session, "price", "SELECT price FROM item WHERE id = $1")
        session.exchange(parse("TABLE item", "all"), prepared("all"), SYNC)
        migrate(lab, "ALTER TABLE item ADD note text, ALTER id TYPE bigint, "
                     "ALTER price SET NOT NULL")
        row = dict(run_from_memory(session, "price", 1)).get("D", b"")
        check(row[6:] == struct.pack("!q", 100), session.transcript[-3:])
        check(said(session, prepared("all"), SYNC) == "SELECT 1 I", "libpq asks each time")
        check(outcome(run_from_memory(session, "all")) == "SELECT 1 I", "the answer was forgotten")
        for number in range(3 * N_KEPT):  # a statement in use outlasts those that are not
            prepare(session, "passing", f"SELECT {number}")
            if number % (N_KEPT - 1) == 0:
                check(outcome(run_from_memory(session, "price", 1)) == "SELECT 1 I", number)
        migrate(lab, MIGRATIONS[0][2])
        check_stale(session, "price", 1)


@sharing
def an_answer_that_fills_pgbouncers_buffer_arrives(_run, lab):
    """The parameters behind the rows lie across the end of pkt_buf for one of these sizes."""
    with session_at(lab.bouncers[0]) as session:
        for size in range(3800, 4100, 5):
            answer = said(session, close("S", "s"), parse(f"SELECT repeat('x', {size})", "s"),
                          prepared("s"), SYNC)
            check(answer == "SELECT 1 I", (size, answer))


@sharing
def a_setting_behind_an_answer_that_fills_pgbouncers_buffer_arrives(_run, lab):
    """Successive paths differ in one place, so PgBouncer sets only some of their pieces."""
    with session_at(lab.bouncers[0]) as session:
        for size in range(3700, 4100, 5):
            names = ["schema"] * 14
            names[size // 5 % 14] = f"s{size}"
            path = ", ".join(names) if bouncers.version() >= (1, 20) else '"$user", public'
            answer = said(session, query(
                f"SELECT repeat('x', {size}), set_config('search_path', '{path}', false)"))
            check(answer == "SELECT 1 I", (size, answer))
            check(session.value("SHOW search_path") == path, session.transcript[-3:])


def check_stale_at_once(lab):
    with session_at(lab.bouncers[0]) as session:
        prepare(session, "s", "SELECT 1")
        check_stale(session, "s")


@sharing
def a_startup_packet_cannot_steer_the_look_up_of_passwords(_run, lab):
    """With this role, the look-up would be denied and the login would fail in another way."""
    with contextlib.suppress(Broken), session_at(lab.bouncers[0], **{
            "hawser_gateway.s4": "=tenant"}) as session:
        check(session.value("SELECT current_user") == "tenant", "the parameter is dropped")
    check("denied" not in lab.bouncers[0].log_text(), "the look-up has taken the parameter")
    for name in "t0", "s4":
        with contextlib.suppress(Broken), session_at(lab.bouncers[0], **{
                f"hawser_gateway.{name}": "=%f"}) as session:
            check(False, f"{name}: {session.value('SELECT 1')}")


@sharing
def own_parameters_stay_tracked_and_settings_need_no_reset(_run, lab):
    conf = f"{ONE_CONNECTION}|server_reset_query_always=0"
    tracks = bouncers.version() >= (1, 20)
    with restarted(lab.bouncers[0], PGBOUNCER_CONF=conf + tracks
                   * "|track_extra_parameters=IntervalStyle, default_transaction_read_only"), \
            session_at(lab.bouncers[0]) as mine, session_at(lab.bouncers[0]) as other:
        mine.value("SET search_path = mine")
        mine.value("SET IntervalStyle = iso_8601")
        show = "SELECT current_setting('search_path') || current_setting('IntervalStyle')"
        check(not tracks or other.value(show) == '"$user", publicpostgres', other.transcript[-3:])
        check(mine.value(show) == "mineiso_8601", mine.transcript[-3:])


@sharing
def newer_clients_log_in_at_pgbouncer_as_the_manual_says(_run, lab):
    for since, login in ((1, 25), {"tls": DIRECT_TLS}), ((1, 23), {"protocol": PROTOCOL + 2}):
        answer = None
        with contextlib.suppress(Broken), session_at(lab.bouncers[0], **login) as session:
            answer = session.value("SELECT 1")
        check((answer == "1") == (bouncers.version() >= since), f"{login}: {answer}")
