"""What applications do in their sessions. differential.py runs each case and compares the answers.

A case asserts nothing itself. `shows` names what the primary must answer in a direct session, so
that a typing error cannot turn a case into two equal syntax errors. A case that the manual lists
as different does only that one thing, because the rest of it would go unchecked.
"""
import contextlib
import random
import secrets

from wire_session import (FLUSH, SYNC, Broken, bind, call, close, describe, execute, message,
                          parse, prepared, query, statement, strings)

CASES = {}
ACCOUNTS = "SELECT * FROM accounts ORDER BY id"
NOTES = "SELECT * FROM notes ORDER BY id, note"
DOCUMENTS = "SELECT * FROM documents ORDER BY id"
INT4PL = 177  # the OID of the function


def case(*shows, needs_primary=False):
    def register(function):
        function.shows, function.needs_primary = shows, needs_primary
        CASES[function.__name__] = function
        return function
    return register


# ---- isolation and locks ----

@case("C40001", needs_primary=True)
def lost_update(app):
    a, b = app.connect(), app.connect()
    a.extended(ACCOUNTS, "BEGIN ISOLATION LEVEL REPEATABLE READ", ACCOUNTS)
    b.simple("UPDATE accounts SET balance = balance + 50")
    a.extended("UPDATE accounts SET balance = 90", "COMMIT", ACCOUNTS)


def skew(sessions, read):
    for s in sessions:
        s.extended("SELECT 1", "BEGIN ISOLATION LEVEL SERIALIZABLE")
        s.exchange(read, SYNC)
    for number, s in enumerate(sessions, 1):
        s.extended(f"UPDATE accounts SET balance = 0 WHERE id = {number}")
    for s in sessions:
        s.extended("COMMIT", ACCOUNTS)


@case("C40001", needs_primary=True)
def write_skew(app):
    skew([app.connect(), app.connect()], statement(ACCOUNTS))


@case("C40001", needs_primary=True)
def prepared_write_skew(app):
    sessions = [app.connect(), app.connect()]
    for s in sessions:
        s.exchange(parse(ACCOUNTS, "read"), SYNC)
    skew(sessions, prepared("read"))


@case("BEGIN")
def isolation_level_first(app):
    for s in [app.connect() for _ in range(8)]:
        s.extended("BEGIN ISOLATION LEVEL REPEATABLE READ", "ROLLBACK")


@case("101", "102")
def snapshots(app):
    s = app.connect()
    for level in "READ COMMITTED", "REPEATABLE READ":
        s.simple(f"BEGIN ISOLATION LEVEL {level}", ACCOUNTS)
        app.on_primary("UPDATE accounts SET balance = balance + 1")
        s.simple(ACCOUNTS, "/* traced */ COMMIT", ACCOUNTS)


@case("serializable", needs_primary=True)
def serializable_role(app):
    app.connect("strict").simple(ACCOUNTS, "SHOW transaction_isolation")


@case("C25006")
def transaction_modes(app):
    s = app.connect("postgres")
    for run in s.simple, s.extended:
        run("BEGIN READ ONLY", "DELETE FROM accounts", "ROLLBACK",
            "BEGIN", "SET transaction_read_only = 0", "SHOW transaction_read_only", "ROLLBACK",
            "BEGIN READ WRITE", "ROLLBACK", "BEGIN ISOLATION LEVEL SERIALIZABLE", "ROLLBACK",
            "BEGIN", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "COMMIT AND CHAIN",
            "SHOW transaction_isolation", "BEGIN", "END", "END")


@case("C55P03", needs_primary=True)
def locks(app):
    a, b = app.connect(), app.connect()
    a.simple("BEGIN", "SELECT pg_advisory_xact_lock(1)", "TABLE reserving")
    b.simple("TABLE locking", f"{ACCOUNTS} FOR UPDATE SKIP LOCKED", f"{ACCOUNTS} FOR SHARE NOWAIT",
             "SET LOCAL lock_timeout = 10; DELETE FROM accounts")
    a.simple("ROLLBACK")
    b.simple("TABLE locking")


@case("C40P01", needs_primary=True)
def deadlock(app):
    a, b = app.connect("postgres"), app.connect("postgres")
    a.simple("BEGIN", "SET LOCAL deadlock_timeout = '1h'", "DELETE FROM accounts WHERE id = 1")
    b.simple("BEGIN", "SET LOCAL deadlock_timeout = 10", "DELETE FROM accounts WHERE id = 2")
    a.send(query("DELETE FROM accounts WHERE id = 2"))
    app.wait_event("transactionid")
    b.extended("DELETE FROM accounts WHERE id = 1", "ROLLBACK")
    a.read_until()
    a.simple("COMMIT", ACCOUNTS)


@case("100", needs_primary=True)
def client_leaves(app):
    other = app.connect()
    for last in b"", statement("SELECT 1"), statement("SELECT 1 / 0") + FLUSH:
        s = app.connect()
        s.extended("BEGIN", "UPDATE accounts SET balance = 0")
        s.send(last)
        s.close()
        other.simple(f"{ACCOUNTS} FOR UPDATE")


# ---- rights and state ----

@case("tenant_b", "C42501")
def row_security(app):
    for opening in (["BEGIN; SET LOCAL ROLE tenant_a"], ["BEGIN", "SET LOCAL ROLE tenant_a"],
                    ["BEGIN", "SELECT set_config('role', 'tenant_a', true)"],
                    ["BEGIN", "DO $$BEGIN SET LOCAL ROLE tenant_a; END$$"]):
        app.connect().simple(*opening, DOCUMENTS, ACCOUNTS, "ROLLBACK")
    s = app.connect()
    s.simple("BEGIN", "SET LOCAL ROLE tenant_a")
    s.exchange(parse(DOCUMENTS, "documents"), SYNC)
    s.exchange(statement("SELECT set_config('app.tenant', $1, true)", "tenant_b"), SYNC)
    s.exchange(prepared("documents"), SYNC)
    s.simple("COMMIT")


@case("Asia/Tokyo", "FETCH 1")
def session_state(app):
    s = app.connect()
    s.simple("SELECT 1; SET search_path = other", ACCOUNTS, "RESET ALL",
             "SET ROLE tenant_a", DOCUMENTS, "RESET ROLE", "SET TimeZone = 'Asia/Tokyo'",
             "SELECT pg_advisory_lock(2)", "SELECT pg_advisory_unlock(2)",
             "CREATE TEMP TABLE own AS SELECT 1", "TABLE own", "SELECT nextval('tickets')",
             "SELECT lastval()", f"DECLARE c CURSOR WITH HOLD FOR {ACCOUNTS}", "FETCH c",
             "PREPARE p (int) AS SELECT $1", "EXECUTE p (1)", "DEALLOCATE p", "EXECUTE p (1)")
    app.record(s.parameters[b"TimeZone"])
    s.simple("DISCARD ALL", "TABLE own")
    app.record(s.parameters[b"TimeZone"])


@case("C42P01")
def next_client(app):
    for _ in range(3):
        s = app.connect()
        app.record(s.parameters[b"TimeZone"])
        s.simple("SELECT current_user, current_setting('work_mem')", "TABLE left_over",
                 "CREATE TEMP TABLE left_over ()",
                 "SET work_mem = 77; SET TimeZone = 'Asia/Tokyo'")
        s.send(query("SELECT; SET ROLE tenant_a"))
        said = len(app.transcript)
        s.read_until()
        del app.transcript[said:]  # PgBouncer 1.18 adds a notice that the role is not kept
        s.close()


@case("LATIN1", "24.12.2020")
def startup_parameters(app):
    s = app.connect(application_name="it's \\ mine", client_encoding="LATIN1",
                    DateStyle="German, DMY")
    s.simple(b"SELECT length('\xe4'), chr(246), date '2020-12-24'", "SHOW application_name")
    app.record(sorted(p for p in s.parameters.items() if not p[0].startswith(b"hawser_gateway.")))


@case("77kB")
def startup_options(app):
    app.connect(options="-c work_mem=77").simple("SHOW work_mem")


@case("C28P01")
def wrong_password(app):
    app.connect(password="wrong")


@case("C3D000")
def unknown_database(app):
    """PgBouncer remembers a refusal for a minute, so each run asks for another database."""
    name = f"nowhere_{secrets.token_hex(4)}"
    try:
        app.connect(database=name, seconds=app.seconds)
    finally:
        app.transcript[:] = [(kind, str(what).replace(name, "nowhere"))
                             for kind, what in app.transcript]


@case("C3D000")
def repeated_refusal(app):
    with contextlib.suppress(Broken):
        app.connect(database="nowhere")
    app.connect(database="nowhere")


@case("C22023")
def login_warning(app):
    app.connect("warned")


@case("10.79.0.1")
def identity(app):
    app.connect().simple("SELECT host(inet_client_addr())")


@case("INSERT 0 1")
def reads_that_write(app):
    for sql in "TABLE writing", "TABLE scratch", "SELECT txid_current() > 0":
        app.connect().simple(sql)
    app.connect().simple("WITH d AS (DELETE FROM notes RETURNING id) TABLE d",
                         "CALL two_transactions()", "INSERT INTO notes VALUES (5)", NOTES)


@case("ALTER TABLE", needs_primary=True)
def migration(app):
    app.on_primary("SELECT nextval('tickets')")
    app.connect().simple("SELECT last_value FROM tickets", "CREATE TABLE moved AS SELECT 1 AS a",
                         "BEGIN", "TABLE moved", "ALTER TABLE moved ADD b timestamptz",
                         "UPDATE moved SET b = now()", "SELECT b = now() FROM moved", "COMMIT",
                         "VACUUM moved", "DROP TABLE moved")


# ---- messages ----

@case("C22012", "C42601")
def several_statements(app):
    app.connect().simple(
        "", ";", "-- nothing", f"SELECT 1; INSERT INTO notes VALUES (1); {NOTES}",
        "INSERT INTO notes VALUES (2); SELECT 1 / 0; SELECT 3", "SELECT 1; SELEC 2",
        "BEGIN; DELETE FROM notes; SAVEPOINT s", "SELECT 1 / 0", "ROLLBACK TO s; SELECT 4",
        "ROLLBACK; BEGIN; SELECT 5; COMMIT; SELECT ';'", NOTES)


@case("naccounts_balance_check", "Ha hint")
def errors_and_notices(app):
    s = app.connect()
    s.error_fields = b"SVCMDHPWstcdn"
    for run in s.simple, s.extended:
        run("UPDATE accounts SET balance = -1 WHERE id = 1", "SELECT nothing FROM accounts",
            "SELECT noisy(i), 1 / (3 - i) FROM generate_series(1, 5) i", b"SELECT '\xff'",
            f"SELECT 1 AS {'n' * 70}", NOTES)


@case("C23505", needs_primary=True)
def failed_commit(app):
    s = app.connect()
    s.simple("BEGIN", "INSERT INTO seats VALUES (1), (1)", "COMMIT", NOTES)


@case("C23505", needs_primary=True)
def extended_failed_commit(app):
    s = app.connect()
    s.extended("BEGIN", "INSERT INTO seats VALUES (1), (1)", "COMMIT", NOTES)


@case("C23505", needs_primary=True)
def failed_autocommit(app):
    app.connect().extended("INSERT INTO seats VALUES (1), (1)", NOTES)


@case("C25P02")
def failed_transaction(app):
    s = app.connect()
    for run in s.simple, s.extended:
        run("BEGIN", "SAVEPOINT s", "SELECT 1 / 0", "SELECT 1", "RELEASE s", "ROLLBACK TO s",
            "SELECT 2", "SELECT 1 / 0", "COMMIT", "SELECT 3")


@case("C22012")
def error_beside_begin(app):
    s = app.connect()
    s.exchange(statement("SELECT 1 / 0"), statement("BEGIN"), SYNC)
    s.simple("SELECT 1", "ROLLBACK", "BEGIN", "COMMIT; SELECT 1 / 0", "SELECT 1")


@case("C42601")
def no_statement_after_error(app):
    app.connect().simple("BEGIN", "SELECT 1 / 0", "", "SELEC", "ROLLBACK")


@case("C57P01", "C53300")
def errors_that_sound_fatal(app):
    s = app.connect()
    for code in "57P01", "57P02", "53300", "08006", "40001", "25P03":
        for run in s.simple, s.extended:
            run(f"DO $$BEGIN RAISE SQLSTATE '{code}'; END$$", "SELECT 1")


@case("SELECT 50")
def pipeline(app):
    s = app.connect()
    s.exchange(*(statement("INSERT INTO notes VALUES ($1)", i) for i in range(50)),
               statement(NOTES), SYNC)
    s.exchange(statement("DELETE FROM notes"), statement("SELECT 1 / $1", 0), statement(NOTES),
               SYNC)
    s.exchange(statement(NOTES), FLUSH, until="CE")
    s.exchange(statement(""), SYNC)
    s.exchange(SYNC)


@case("tenant_a")
def pipeline_is_one_transaction(app):
    app.connect().exchange(statement("SELECT set_config('role', 'tenant_a', true)"),
                           statement(DOCUMENTS), SYNC)


def send_ahead(app, *batches):
    s = app.connect()
    s.simple("BEGIN")
    s.send(*batches)
    for _ in batches:
        s.read_until()
    s.simple("ROLLBACK")


@case("SELECT 2")
def several_syncs(app):
    send_ahead(app, *[statement(ACCOUNTS) + SYNC] * 5)


@case("C22012")
def several_syncs_with_error(app):
    send_ahead(app, *[statement(sql) + SYNC for sql in (
        "SAVEPOINT s", "SELECT 1 / 0", "ROLLBACK TO s", ACCOUNTS)])


@case("SELECT 2")
def queries_sent_ahead(app):
    send_ahead(app, query("SELECT 1"), query(ACCOUNTS), statement("SELECT 2") + SYNC,
               query("SELECT 3"))


@case("SELECT 2")
def query_before_sync(app):
    """The JDBC driver sets its automatic savepoints like this."""
    s = app.connect()
    s.exchange(statement("BEGIN"), query("SAVEPOINT s"), statement(ACCOUNTS), SYNC)
    s.read_until()
    s.simple("COMMIT")


@case("C22012")
def error_before_sync(app):
    s = app.connect()
    s.exchange(statement("SELECT 1 / $1", 0), FLUSH, until="E")
    s.exchange(statement("SELECT 1"), SYNC)
    s.extended("SELECT 2")


@case("C22P02", "SELECT 1")
def prepared_statements(app):
    s = app.connect()
    s.exchange(parse("SELECT * FROM accounts WHERE id = $1", "one"), describe("S", "one"), SYNC)
    for number, value in enumerate((1, 2, None, "x", 1, 2, 1, 2)):
        s.exchange(prepared("one", value, binary=number % 2), SYNC)
    s.exchange(close("S", "one"), SYNC)
    s.exchange(parse("SELECT 2", "one"), prepared("one"), SYNC)


@case("C26000")
def unknown_statement(app):
    s = app.connect()
    s.exchange(prepared("unknown"), SYNC)
    s.simple("SELECT 1")


@case("C34000")
def unknown_portal(app):
    s = app.connect()
    s.exchange(execute("unknown"), SYNC)
    s.simple("SELECT 1")


@case("SELECT 1")
def portals(app):
    s = app.connect()
    s.simple("BEGIN")
    s.exchange(parse("SELECT generate_series(1, 5)"), bind(portal="p"), execute("p", 2), SYNC)
    s.extended(ACCOUNTS)
    s.exchange(execute("p", 2), SYNC)
    s.exchange(execute("p", 2), close("P", "p"), SYNC)
    s.simple("COMMIT")


@case("'s'")
def flushed_portal(app):
    s = app.connect()
    s.exchange(parse(ACCOUNTS), bind(), execute(rows=1), FLUSH, until="sE")
    s.exchange(SYNC)


@case("FETCH 2")
def described_cursor(app):
    """The named cursors of psycopg 3."""
    s = app.connect()
    s.extended("BEGIN", f"DECLARE c CURSOR FOR {ACCOUNTS}")
    s.exchange(describe("P", "c"), SYNC)
    s.simple("FETCH ALL c", "COMMIT")


@case("42", "C22P02")
def function_call(app):
    """libpq reads and writes large objects with this message."""
    s = app.connect()
    s.exchange(call(INT4PL, 40, 2))
    s.exchange(call(INT4PL, "x", 2))
    s.simple("SELECT 1")


# ---- bulk ----

def copy_in(s, opening, sync):
    rows = "".join(f"{i}\t{'z' * (i % 97)}\n" for i in range(500)).encode()
    for data, ending in ((rows, message("c")), (b"x\ty\n", message("c")),
                         (b"-1\tone\n", message("f", strings("given up")))):
        if s.exchange(opening, sync, until="GZ")[-1][0] == "G":
            s.exchange(*(message("d", data[i:i + 8191]) for i in range(0, len(data), 8191)),
                       ending, sync)
    s.simple("SELECT count(*), sum(length(note)) FROM notes")


@case("COPY 500", "C57014", "C22P02")
def copy_from(app):
    copy_in(app.connect(), query("COPY notes FROM STDIN"), b"")


@case("COPY 500", needs_primary=True)
def extended_copy_from(app):
    copy_in(app.connect(), statement("COPY notes FROM STDIN"), SYNC)


@case("COPY 300", "C22012")
def copy_to(app):
    app.connect().simple(
        "COPY (TABLE irregular LIMIT 300) TO STDOUT (FORMAT binary)",
        "COPY (SELECT noisy(i), 1 / (3 - i) FROM generate_series(1, 5) i) TO STDOUT")


@case("COPY 2")
def extended_copy_to(app):
    app.connect().extended(f"COPY ({ACCOUNTS}) TO STDOUT", "SELECT 1")


def read_much(s):
    s.simple("SELECT i, md5(i::text) FROM irregular", "SELECT i, short FROM irregular",
             "SELECT long FROM irregular LIMIT 200", "SELECT FROM accounts",
             f"SELECT {', '.join(map(str, range(1600)))}", f"SELECT md5('{'q' * 100_000}')")
    s.exchange(statement("SELECT $1::text, NULL, ''", "p" * 1_000_000, binary=True), SYNC)


@case("SELECT 6000")
def large_results(app):
    read_much(app.connect())


@case("SELECT 6000")
def large_results_without_tls(app):
    read_much(app.connect(tls=False))


# ---- what happens beside a statement ----

@case("C57014")
def cancel(app):
    s = app.connect()
    for sleep in query("SELECT pg_sleep(300)"), statement("SELECT pg_sleep(300)") + SYNC:
        s.send(sleep)
        app.wait_event("PgSleep")
        s.cancel()
        s.read_until()
        s.simple("SELECT 1")


@case("to itself", "while idle", needs_primary=True)
def listen(app):
    s = app.connect()
    s.simple("LISTEN news", "NOTIFY news, 'to itself'")
    if s.value("SELECT pg_listening_channels()"):
        app.connect().extended("BEGIN", "NOTIFY news, 'never'", "ROLLBACK",
                               "SELECT pg_notify('news', 'while idle')")
        s.read_until("A")
    app.record(s.notifications)


@case("C57014")
def statement_timeout(app):
    s = app.connect()
    # The time-out ends with the error, and covers no other statement that a busy machine delays.
    s.simple("BEGIN; SET LOCAL statement_timeout = 200; DO 'BEGIN PERFORM pg_sleep(300); END'",
             "ROLLBACK", "SELECT 1")


@case("C25P03")
def idle_timeout(app):
    s = app.connect()
    s.error_fields = b"SC"  # Pgpool-II has its own words for this error
    s.simple("BEGIN", "SET LOCAL idle_in_transaction_session_timeout = 100")
    s.read_until("E")


@case("C57P01")
def terminated(app):
    s = app.connect()
    s.exchange(query("DO 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); END'"), until="E")


# ---- seeded sessions ----

# These are sent alone, because of the difference that error_beside_begin shows.
BOUNDARIES = ("BEGIN", "BEGIN", "START TRANSACTION READ ONLY", "COMMIT", "COMMIT", "ROLLBACK")
IN_TRANSACTION = (
    ACCOUNTS, NOTES, DOCUMENTS, "INSERT INTO notes VALUES ({n}, 'a') RETURNING *",
    "UPDATE accounts SET balance = balance - 9 * {n} WHERE id = 1", "SELECT 6 / {n}",
    "DELETE FROM notes WHERE id > {n}", "TABLE writing", "SELECT noisy({n})", "SAVEPOINT s",
    "ROLLBACK TO s", "SET LOCAL ROLE tenant_a", "SET LOCAL search_path = other, public",
    "SELECT repeat('r', 2731 * {n})")
IN_SESSION = (
    "SET ROLE tenant_a", "RESET ROLE", "RESET ROLE", "SET work_mem = 10{n}", "SHOW work_mem",
    "CREATE TEMP TABLE own AS SELECT {n}", "TABLE own", "DISCARD TEMP", "RESET ALL",
    "PREPARE p AS SELECT {n}", "EXECUTE p", "DEALLOCATE ALL")


def wander(app, choices):
    for seed in app.seeds:
        app.record(f"seed {seed}")
        chance, s = random.Random(seed), app.connect(tls=seed % 2)
        for _ in range(40):
            texts = [sql.format(n=chance.randrange(6))
                     for sql in chance.choices(choices, k=chance.choice((1, 1, 2, 4)))]
            if chance.random() < 0.3:
                texts = [chance.choice(BOUNDARIES)]
            if chance.random() < 0.5:
                s.simple("; ".join(texts))
            else:
                s.exchange(*(statement(sql, binary=chance.random() < 0.3) for sql in texts), SYNC)
        s.simple("ROLLBACK")
        s.close()


@case("INSERT 0 1", "C25P02")
def random_transactions(app):
    wander(app, IN_TRANSACTION)


@case("INSERT 0 1", "RESET")
def random_sessions(app):
    wander(app, IN_TRANSACTION + IN_SESSION)
