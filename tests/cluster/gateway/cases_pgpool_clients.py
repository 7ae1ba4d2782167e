"""Pgpool-II as applications use it: roles, their own writes, TLS, settings, and its stop.

The scenarios share two databases and one gateway, which has its defaults unless one restarts it.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import ssl
import struct
import subprocess
import sys
import threading
import time

from differential import address_of
from gatewaylab import SHARED, metric, new_lab, share
from harness import Missing, check, only_full
import clusters
import bouncers
import gateways
from gateways import labs
import polling
import pooler_login
import stale
from wire_session import PROTOCOL, message, strings

sys.path.insert(0, f"{labs.ROOT}/tests/cluster/fence")
import wire  # noqa: E402

SUPERUSER = ("postgres", gateways.SUPER)
DEFAULTS = {"PGPOOL_LOAD_BALANCE": "", "PGPOOL_CONF": "", "PGPOOL_HBA": "", "PGPOOL_DRAIN_MS": "",
            "PGPOOL_USERS_FILE": "", "HA_CLIENT_TLS": "",
            "HAPOOL_PGPOOL": gateways.PGPOOL, "HAPOOL_PRELOAD": "", "PGPOOL_QUEUE_MS": ""}
ODD = [("app", gateways.APP), ("Mixed Case", " blanks "), ("a:b'c\"d\\e", "TEXTa\\b"),
       ("ñandú", "md5" + "0" * 31), ("x" * 63, "y" * 500), ("all", "AES#=")]
WHERE = "SELECT host(inet_server_addr())"
STANDBY_ONLY = "backend_weight0=0"


def shared(run):
    lab = SHARED["lab"]
    if lab is None:
        lab = new_lab(run, nodes=2, lease_ms=20000)
        lab.is_kept = False
        SHARED["lab"] = lab
        lab.up()
        lab.start()
    lab.wait_healthy()
    return lab


def sharing(function):
    return share(shared, function)


def gateway(lab, **env):
    """The gateway, running with its defaults but for `env`."""
    g, env = lab.gateways[0], {**DEFAULTS, **env}
    if g.env != env or not g.agent or not g.agent.alive():
        g.power_off()
        clusters.wait_settled(lab)  # a standby that is attached later disturbs sessions
        g.env = {}
        g.start(**env)
    g.wait_right()
    labs.wait_for("a session", lambda: g.sql("SELECT 1", check=False), 60)
    return g


def users_file(lab, name, text):
    """A running gateway reads a changed file only later, and another name makes it restart."""
    lab.secret_file(name, text)
    return f"{lab.dir}/secrets/{name}"


def psql(g, login=SUPERUSER, database="postgres", **options):
    """(arguments, environment)"""
    where = " ".join(f"{k}={v}" for k, v in {"hostaddr": g.ip, "port": g.sql_port,
                                             "dbname": database, **options}.items())
    return ([labs.PSQL, "-XAtqw", where],
            {**os.environ, "PGUSER": login[0], "PGPASSWORD": login[1], "PGCLIENTENCODING": "UTF8"})


def ask(g, script, *how, **options):
    """All that one session prints."""
    words, env = psql(g, *how, **options)
    done = g.lab.client(*words, check=False, timeout=120, env=env, input=script)
    return (done.stdout + done.stderr).strip()


def logs_in(g, login, database="postgres"):
    return ask(g, "SELECT current_user", login, database) == login[0]


def wait_login(g, login, database="postgres"):
    labs.wait_for(f"{login[0]} to log in", lambda: logs_in(g, login, database), 30,
                  saw=lambda: ask(g, "", login, database))


def check_locked_out(g, login, database, change):
    """Logins go on meanwhile, so that the cached connection never lies idle. A slow machine cannot
    fail this: only one that began 5 s after the change counts."""
    until = time.monotonic() + 5
    while True:
        is_late = time.monotonic() > until
        if not logs_in(g, login, database):
            return
        check(not is_late, f"it logs in 5 s after {change}")


def open_session(g, begin="BEGIN;"):
    """psql inside a transaction; the rest of its script goes to communicate()."""
    words, env = psql(g)
    p = subprocess.Popen(["ip", "netns", "exec", f"{g.lab.prefix}-sw", *words], env=env, text=True,
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    g.lab.popen.append(p)
    print(f"{begin} SELECT 'begun';", file=p.stdin, flush=True)
    said = p.stdout.readline()
    check(said == "begun\n", said)
    return p


def requests(g, login, database="postgres"):
    """The numbers of the requests for authentication that a client with TLS gets, and its answer.
    It knows only the clear text."""
    return g.lab.client(sys.executable, f"{os.path.dirname(__file__)}/plain_client.py", g.ip,
                        str(g.sql_port), *login, database).stdout.strip()


def posing_as(lab, program, version):
    path = pathlib.Path(lab.dir, f"pooler-{version.split()[-1]}")
    path.write_text(f'#!/bin/sh\n[ "$1" != --version ] || echo {version}\nexec {program} "$@"\n')
    path.chmod(0o755)
    return str(path)


def connected(g):
    plain = polling.socket_in(f"{g.lab.prefix}-sw")
    plain.settimeout(120)
    plain.connect((g.ip, g.sql_port))
    return plain


def wire_session(g, login=SUPERUSER, plain=None):
    """In the database of the role's name."""
    plain = plain or connected(g)
    plain.sendall(struct.pack("!II", 8, 80877103))
    check(plain.recv(1) == b"S", "the gateway declines TLS")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return wire.Session(context.wrap_socket(plain), user=login[0], password=login[1],
                        database=login[0], timeout=15)


def wait_replayed(lab):
    lsn = lab.nodes[0].sql("SELECT pg_current_wal_lsn()")
    labs.wait_for("the standby to replay", lambda: lab.nodes[1].sql(
        f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t", 60)


@sharing
def every_role_logs_in_through_pgpool_until_it_is_locked(_run, lab):
    """In a database whose connections Pgpool would cache."""
    primary = lab.nodes[0]
    g = gateway(lab)
    primary.sql("CREATE DATABASE shop")
    for name, password in ODD:
        quoted = name.replace('"', '""')
        primary.sql(f'CREATE ROLE "{quoted}" LOGIN PASSWORD $p${password}$p$')
        wait_login(g, (name, password), "shop")
    check(not logs_in(g, ("app", "wrong"), "shop"), "a wrong password is taken")
    primary.sql("CREATE ROLE web")
    for change in ("ALTER ROLE web PASSWORD 'new'", "ALTER ROLE web NOLOGIN",
                   "ALTER ROLE web VALID UNTIL '2001-01-01'", "ALTER ROLE web PASSWORD NULL",
                   "SET password_encryption = md5; ALTER ROLE web PASSWORD 'old'", "DROP ROLE web"):
        primary.sql("ALTER ROLE web LOGIN PASSWORD 'old' VALID UNTIL 'infinity'")
        wait_login(g, ("web", "old"), "shop")
        primary.sql(change)
        check_locked_out(g, ("web", "old"), "shop", change)
        if "'new'" in change:
            wait_login(g, ("web", "new"), "shop")
    labs.wait_for("no connection to be kept for the next client", lambda: primary.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop'") == "0", 30)


def kept_role(lab, name):
    """A role with a database of that name, whose connections Pgpool caches."""
    lab.nodes[0].sql(f"CREATE ROLE {name} LOGIN PASSWORD $p${gateways.APP}$p$",
                     f"GRANT hawser_without_tls TO {name}", f"CREATE DATABASE {name} OWNER {name}")
    wait_replayed(lab)
    return name, gateways.APP


def server_pid(g, login, then="", **options):
    said = ask(g, f"SELECT pg_backend_pid(); {then}", login, login[0], **options)
    check(said.split()[0].isdigit(), said)
    return said.split()[0]


def wait_reused(g, login, **options):
    labs.wait_for("a connection to be reused", lambda: server_pid(
        g, login, **options) == server_pid(g, login, **options), 60)


@sharing
def a_cached_connection_of_pgpool_opens_to_no_wrong_password(_run, lab):
    """Each try comes right after a login that left a connection in the cache."""
    told, listed = kept_role(lab, "asked"), kept_role(lab, "scrammed")
    g = gateway(lab, PGPOOL_USERS_FILE=users_file(lab, "scrammed", f"scrammed:{listed[1]}\n"))
    for (name, right), sslmode in ((told, "require"), (listed, "require"), (listed, "disable")):
        for wrong in ("wrong", right[:1], right[:-1], right + "x"):
            wait_reused(g, (name, right), sslmode=sslmode)
            for _ in range(2):
                said = ask(g, "SELECT 'let in'", (name, wrong), name, sslmode=sslmode)
                check("authentication failed" in said and "let in" not in said, f"{name}: {said}")
    # Without TLS the library does not see the password: Pgpool's own check is all there is.
    labs.wait_for("a connection to be reused", lambda: local_pid(g, told) == local_pid(g, told), 60)
    said = local_pid(g, (told[0], "wrong"))
    check("authentication failed" in said, said)


def local_pid(g, login):
    done = g.exec("env", f"PGPASSWORD={login[1]}", labs.PSQL, "-XAtw", "-h", "/run/hapool", "-p",
                  str(g.sql_port), "-U", login[0], "-c", "SELECT pg_backend_pid()", check=False)
    return done.stdout + done.stderr


@sharing
def no_session_state_passes_to_the_next_client_of_pgpool(_run, lab):
    """On the primary and on the standby; also when the reset fails."""
    primary, standby = lab.nodes
    login = kept_role(lab, "tidy")
    primary.sql("CREATE ROLE other", "GRANT other TO tidy")
    wait_replayed(lab)
    g = gateway(lab, PGPOOL_LOAD_BALANCE="on", PGPOOL_CONF=STANDBY_ONLY)
    state = ("SELECT host(inet_server_addr()), pg_backend_pid(), current_user,"
             " current_setting('work_mem'), current_setting('statement_timeout'),"
             " (SELECT count(*) FROM pg_listening_channels());")
    look = (f"{state} /*NO LOAD BALANCE*/ {state} /*NO LOAD BALANCE*/ SELECT pg_my_temp_schema() IN"
            " (SELECT relnamespace FROM pg_class), (SELECT count(*) FROM pg_prepared_statements),"
            " (SELECT count(*) FROM pg_cursors), (SELECT count(*) FROM pg_locks"
            " WHERE locktype = 'advisory' AND pid = pg_backend_pid()), to_regclass('unfinished');")
    mess = ("SET work_mem = 77; PREPARE p AS SELECT 1; LISTEN x;"
            "SELECT pg_advisory_lock(pg_backend_pid()); DECLARE c CURSOR WITH HOLD FOR SELECT 1;")

    def pids(then):
        rows = [line.split("|") for line in ask(g, look + then, login, "tidy").splitlines()]
        check([r[:1] + r[2:] for r in rows[:2]] == [[n.ip, "tidy", "4MB", "0", "0"]
                                                    for n in (standby, primary)]
              and rows[2] == ["f", "0", "0", "0", ""], rows)
        return rows[0][1], rows[1][1]
    for then in ("SET ROLE other;", "BEGIN; CREATE TABLE unfinished ();", "BEGIN; SELECT 1 / 0;"):
        labs.wait_for("a connection to be reused",
                      lambda then=then: pids(mess + then) == pids(mess + then), 60)
    for _ in range(4):  # dropping these tables takes longer than the reset may
        pids("DO $$BEGIN FOR i IN 1..200 LOOP EXECUTE 'CREATE TEMP TABLE t' || i || ' (t text)';"
             " END LOOP; END$$; SET statement_timeout = 5;")


@sharing
def the_next_client_of_pgpool_reuses_a_server_connection(_run, lab):
    primary, login = lab.nodes[0], kept_role(lab, "kept")
    g = gateway(lab)
    wait_reused(g, login)
    for _ in range(4):
        said = ask(g, "SHOW application_name; SHOW work_mem", login, "kept",
                   application_name=r"'a\';SET work_mem=\'77'")
        check(said == "a';SET work_mem='77\n4MB", said)
    wait_reused(g, login)
    lab.hactl("hba", "insert", "1", "host kept kept all reject", check=True)
    check_locked_out(g, login, "kept", "a rule of pg_hba.conf")
    lab.hactl("hba", "remove", "1", check=True)
    wait_login(g, login, "kept")
    primary.sql("DROP DATABASE kept", "CREATE DATABASE kept")

    # As a version without the fix, of which nothing else is known.
    old = posing_as(lab, gateways.PGPOOL, "pgpool-II version 4.3.14")
    wait_replayed(lab)
    g = gateway(lab, HAPOOL_PGPOOL=old, PGPOOL_CONF="connection_cache=on")
    g.wait_logged("does not have the fix for CVE-2025-46801")
    check(len({server_pid(g, login) for _ in range(6)}) == 6, "it reuses connections all the same")


@sharing
def the_roles_of_pool_passwd_log_in_through_pgpool_by_scram(_run, lab):
    primary = lab.nodes[0]
    listed = [SUPERUSER, ("list ed", "TEXT a:b\\c " + "z" * 113), ("fenced", "x")]
    for name, password in listed[1:] + [("unlisted", "y")]:
        primary.sql(f'CREATE ROLE "{name}" LOGIN PASSWORD $p${password}$p$')
    primary.sql('GRANT hawser_without_tls TO postgres, "list ed", fenced, unlisted')
    lab.secret_file("users", "\ufeff# roles\r\n\n" + "".join(f"{n}:{p}\n" for n, p in listed))
    users = {"PGPOOL_USERS_FILE": f"{lab.dir}/secrets/users"}
    wait_replayed(lab)
    g = gateway(lab, PGPOOL_HBA='hostssl template1 nobody,"fenced" all password|'
                                "hostssl all fenced all reject", **users)

    def plain(login, database="postgres"):
        return ask(g, "SELECT current_user", login, database, sslmode="disable")
    for login in listed[:2]:
        check(plain(login) == login[0] and logs_in(g, login), plain(login))
        check(requests(g, login) == "10", f"{login[0]} is asked by {requests(g, login)}")
        check("authentication failed" in plain((login[0], login[1][:-1])), "a part of it is taken")
    check(all("pool_hba.conf" in plain(listed[2], d) for d in ("template1", "postgres"))
          and logs_in(g, listed[2], "template1"), "PGPOOL_HBA does not hold for it")
    check(plain(("unlisted", "y")) == "unlisted", plain(("unlisted", "y")))
    lab.hactl("hba", "add", "host all unlisted all password", check=True)
    check(requests(g, ("unlisted", "y")) == "3 0 ready", requests(g, ("unlisted", "y")))
    check(requests(g, ("unlisted", "y$")) == "3", "a password without its end is taken")
    lab.hactl("hba", "remove", "1", check=True)
    said = g.exec("sh", "-c", "cd /run/hapool; stat -c %a pool_passwd; stat -fc %T .").stdout
    check(said.split() == ["600", "tmpfs"], said)

    lab.secret_file("users", "postgres:x\nhUsH\n")
    g.wait_logged("/users: line 2: use the form ROLE:PASSWORD; "
                  "the gateway keeps using the previous files")
    check(plain(SUPERUSER) == "postgres" and "hUsH" not in g.log_text(), plain(SUPERUSER))
    for text in ("a:" + "hUsH" * 32, "a:hUsH\na:hUsH", ":hUsH", 'a"b:hUsH', "a:"):
        lab.secret_file("users", text)
        done = g.hapool("--check")
        check(done.returncode == 1 and "/users: line" in done.stderr
              and ("(role a)" in done.stderr) == text.startswith("a:")
              and "hUsH" not in done.stderr, f"{text}: {done.stderr}")
    lab.secret_file("users", f"\ufeff # ours\r\n \r\n postgres :{gateways.SUPER}\r\n")
    g = gateway(lab, HA_CLIENT_TLS="required", **users)
    check("SSL off" in plain(SUPERUSER) and requests(g, SUPERUSER) == "10", plain(SUPERUSER))


@sharing
def pgpool_is_small_and_quiet_and_speaks_only_tls(_run, lab):
    g = gateway(lab)
    before = len(g.log_text())
    ask(g, "SELECT 'row-data'::int; SELEC 'row-data'; INSERT INTO nowhere VALUES ('row-data');")
    g.wait_well()
    said = [line for line in g.log_text()[before:].splitlines() if not line.startswith("hapool")]
    check(not said, f"failing statements and a health check were logged: {said}")
    sizes = [int(line.split()[3])
             for line in g.exec("cat", "/proc/sysvipc/shm").stdout.splitlines()[1:]]
    check(0 < sum(sizes) < 20 << 20, f"its shared memory: {sizes}")
    said = ask(g, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", host="pgpool",
               sslmode="verify-full", sslrootcert=lab.save_ca())
    check(said == "t", said)
    said = ask(g, "SELECT 1", sslmode="disable")
    check("SSL off" in said, f"a client without TLS: {said}")


@sharing
def a_session_reads_its_own_writes_through_pgpool(run, lab):
    """The standby replays nothing, so every read from it would miss. With fresh reads it would be
    detached instead, so this is Pgpool's own rule for those who have `any`."""
    primary, standby = lab.nodes
    stale.set_mode(lab, "any")
    primary.sql("CREATE TABLE own (n int PRIMARY KEY)",
                "CREATE FUNCTION put(int) RETURNS void LANGUAGE sql AS"
                " 'INSERT INTO own VALUES ($1)'")
    writes = ("INSERT INTO own VALUES ({0})", "BEGIN; INSERT INTO own VALUES ({0}); COMMIT",
              "SELECT put({0})", "WITH w AS (INSERT INTO own VALUES ({0})) SELECT",
              "DO 'BEGIN PERFORM put({0}); END'")
    for first, env in ((0, {}), (1000, {"PGPOOL_LOAD_BALANCE": "on"})):
        wait_replayed(lab)
        g = gateway(lab, PGPOOL_CONF=STANDBY_ONLY, **env)
        standby.sql("SELECT pg_wal_replay_pause()")
        said = ask(g, WHERE)
        check(said == (standby.ip if env else primary.ip), f"a read went to {said}")
        for k, write in enumerate(writes):
            said = ask(g, "SET synchronous_commit = off;" + "".join(
                f"{write}; SELECT 'seen' FROM own WHERE n = {{0}};\n".format(n)
                for n in range(first + k, first + 1000, len(writes))))
            check(said.split() == ["seen"] * 200, f"{env}: {write}: {said.count('seen')} seen; "
                  f"{said.replace('seen', '').strip()[:300]}")
        standby.sql("SELECT pg_wal_replay_resume()")
        run.note(f"0 of 1,000 reads missed the write before, with {env or 'the defaults'}")
    stale.set_mode(lab, "fresh")


@sharing
def a_full_pgpool_is_well_and_says_that_it_is_full(_run, lab):
    """Four application instances with pools of ten."""
    g = gateway(lab, PGPOOL_NUM_INIT_CHILDREN="40", PGPOOL_QUEUE_MS="200")
    labs.wait_for("the agents to count", lambda: any(
        v.get("sessions") == 0 for v in lab.views()[1].values()), 60, 0.5, saw=lab.views)
    sessions = [open_session(g) for _ in range(40)]
    for sslmode in ("require", "disable", "prefer") * 2:
        said = ask(g, "", sslmode=sslmode)
        check("too many clients" in said, f"sslmode={sslmode}: {said}")
    g.wait_well("alive, but all connection slots are in use")
    labs.wait_for("the metric", lambda: metric(lab, "hawser_gateways_full") == 1, 60, 0.5)
    labs.wait_for("the doctor to say it",
                  lambda: "is full and refuses new clients: all 40 connections are in use"
                  in lab.hactl("doctor").stdout, saw=lambda: lab.hactl("doctor").stdout)
    said = {s.communicate("COMMIT; SELECT 'done';")[0] for s in sessions}
    check(said == {"done\n"}, said)
    g.wait_well("alive;")


@sharing
def clients_of_a_full_pgpool_wait_their_turn(_run, lab):
    g = gateway(lab, PGPOOL_NUM_INIT_CHILDREN="2", PGPOOL_QUEUE_MS="600000")
    first, second = wire_session(g), wire_session(g)
    first.start("SELECT pg_sleep(600)")
    labs.wait_for("the statement", lambda: lab.nodes[0].sql(
        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
    with connected(g) as request:
        request.sendall(struct.pack("!II", 16, 80877102) + first.key)
        check(first.collect().kind() == "57014", "a full gateway cancels nothing")
    served = []

    def visit(number, plain):
        with wire_session(g, plain=plain) as session:
            served.append(int(session.value(f"SELECT {number}")))
    with concurrent.futures.ThreadPoolExecutor(20) as pool, first, second:
        visits = [pool.submit(visit, number, connected(g)) for number in range(20)]
        g.wait_well("alive, but all connection slots are in use")
        check(not any(v.done() for v in visits), f"these did not wait: {served}")
        first.close()
        for v in visits:
            v.result()
        check(second.value("SELECT 1") == "1", "the queue has cost a session")
    check(sorted(served) == list(range(20)) and served[0] == 0, served)


@sharing
def a_client_that_leaves_pgpool_at_any_point_frees_its_locks(_run, lab):
    """And nothing that it has not finished is committed."""
    login = kept_role(lab, "leaver")
    g = gateway(lab)
    begin, insert = wire.unsynced("BEGIN"), wire.unsynced("INSERT INTO t VALUES (1)")
    error, copy = wire.unsynced("SELECT 1 / 0"), "COPY t FROM STDIN"
    points = {  # what it sends, and the kind of message that it then waits for
        "at rest": (b"", None),
        "in a transaction": (begin + insert + wire.SYNC, b"Z"),
        "before a Sync": (insert, None),
        "before a Sync in a transaction": (begin + insert, None),
        "after a Flush": (insert + wire.FLUSH, b"C"),
        "after a Flush in a transaction": (begin + insert + wire.FLUSH, b"C"),
        "before an error": (begin + error, None),
        "after an error": (error + wire.FLUSH, b"E"),
        "in a message": (insert[:12], None),
        "in a COPY": (wire.simple(copy), b"G"),
        "in an extended COPY": (wire.unsynced(copy) + wire.SYNC, b"G"),
        "in a result": (wire.simple("SELECT generate_series(1, 100000)"), b"D")}
    cases = [(point, last, True) for point in points for last in (b"", wire.TERMINATE)]
    cases += [(point, wire.TERMINATE, False) for point in points if "a Sync" in point]
    with wire_session(g, login) as observer:
        observer.value("CREATE TABLE t (v int)")
        for point, last, closes in cases:
            sent, awaited = points[point]
            with wire_session(g, login) as session:
                session.value("SELECT pg_advisory_lock(1)")
                session.sock.sendall(sent)
                if awaited:
                    session.collect(awaited)
                session.sock.sendall(last)
                if closes:
                    session.close()
                labs.wait_for(f"the lock of a client that left {point} ({last}, {closes})", lambda:
                              observer.value("SELECT pg_try_advisory_xact_lock(1)") == "t", 3)
            check(observer.value("SELECT count(*) FROM t") == "0", f"a commit {point}")
        observer.value("SELECT pg_sleep(0.6)")  # silence alone ends no session
        check(observer.extended("SELECT pg_sleep(0.6)").kind() == "ok", "a slow statement is cut")


@sharing
def rows_that_look_like_a_login_reach_a_client_without_tls(_run, lab):
    login = kept_role(lab, "plain")
    g = gateway(lab, PGPOOL_USERS_FILE=users_file(lab, "plain", f"plain:{login[1]}\n"))
    for columns, n in (("i, repeat('x', abs(hashint4(i)) % 60)", 60000),
                       ("repeat('y', 7900 + 7 * i)", 300)):
        said = ask(g, f"SELECT {columns} FROM generate_series(1, {n}) i", login, "plain",
                   sslmode="disable")
        check(len(said.splitlines()) == n, said[-200:])


@sharing
def a_pooler_that_the_library_does_not_fit_runs_only_without_it(_run, lab):
    login = kept_role(lab, "bare")
    g = gateway(lab, HAPOOL_PRELOAD="off")
    g.wait_logged("sends passwords to servers that it has not verified")
    check(len({server_pid(g, login) for _ in range(6)}) == 6, "it reuses connections unbounded")
    for kind, version, refusal in (
            ("pgpool", "pgpool-II version 4.6.1", "does not import SSL_accept()"),
            ("pgbouncer", "PgBouncer 1.25.0", "not tested with PgBouncer 1.25"),
            ("pgbouncer", "PgBouncer 1.24.0", "does not import connect()")):
        env = {"HA_GATEWAY": kind, f"HAPOOL_{kind.upper()}": posing_as(lab, "/bin/true", version)}
        g.env = env
        done = g.hapool("--check")
        check(done.returncode == 1 and refusal in done.stdout + done.stderr
              and "HAPOOL_PRELOAD=off" in done.stderr, done.stderr)
        g.env["HAPOOL_PRELOAD"] = "off"
        done = g.hapool("--check")
        check(done.returncode == 0, done.stderr)


@sharing
def an_unfit_version_of_a_pooler_is_refused_and_an_untested_pgbouncer_is_named(_run, lab):
    g = gateway(lab)
    for kind, version, preload, status, text in (
            ("pgpool", "pgpool-II version 4.8.0", "on", 1, "Pgpool-II 4.8"),
            ("pgpool", "pgpool-II version 4.8.0", "off", 0, ""),
            ("pgbouncer", "PgBouncer 1.25.2", "on", 0, "not tested with PgBouncer 1.25"),
            ("pgbouncer", "PgBouncer 1.26.0", "on", 1, "search_path"),
            ("pgbouncer", "PgBouncer 1.26.1", "off", 1, "search_path"),
            ("pgbouncer", "PgBouncer 1.27.0", "on", 0, "not tested with PgBouncer 1.27")):
        program = posing_as(lab, gateways.PGPOOL if kind == "pgpool" else bouncers.PGBOUNCER,
                            version)
        g.env = {"HA_GATEWAY": kind, f"HAPOOL_{kind.upper()}": program, "HAPOOL_PRELOAD": preload}
        done = g.hapool("--check")
        said = done.stdout + done.stderr
        check(done.returncode == status and text in said, f"{version}: {said}")
        check(status == 0 or "HAPOOL_PRELOAD" not in said, f"it suggests an unsafe setting: {said}")


@sharing
def pgpool_takes_the_users_settings_and_lines(_run, lab):
    primary, standby = lab.nodes
    primary.sql("CREATE ROLE near LOGIN PASSWORD 'x'", "CREATE ROLE \"far off\" LOGIN PASSWORD 'x'")
    wait_replayed(lab)
    g = gateway(lab, PGPOOL_LOAD_BALANCE="on",
                PGPOOL_CONF=f"{STANDBY_ONLY} | write_function_list='lower,up.*'|"
                            "disable_load_balance_on_write=off|child_life_time=10min",
                PGPOOL_HBA=f"hostssl all near,postgres {labs.NET}.0/24 password|"
                           'hostssl all "far off" fd00::/8 password | host all all all reject')
    said = ask(g, f"SELECT upper(host(inet_server_addr())); CREATE TABLE once (); {WHERE};")
    check(said.split() == [primary.ip, standby.ip], said)
    wait_login(g, ("near", "x"))
    said = ask(g, "", ("far off", "x"))
    check("pool_hba.conf" in said, said)
    g.wait_well()


@sharing
def a_login_that_fails_at_pgpool_names_its_cause(_run, lab):
    """Or the page on troubleshooting has Pgpool's words."""
    lab.nodes[0].sql("CREATE ROLE told LOGIN PASSWORD 'x'", "CREATE ROLE stale LOGIN PASSWORD 'x'",
                     "CREATE ROLE locked PASSWORD 'x'", "CREATE ROLE listed LOGIN PASSWORD 'x'",
                     "GRANT hawser_without_tls TO stale, listed")
    wait_replayed(lab)
    g = gateway(lab, PGPOOL_USERS_FILE=users_file(lab, "stale", "stale:old\nlisted:x\n"))
    for login, database, cause in (
            (("stale", "old"), "postgres", 'password authentication failed for user "stale"'),
            (("listed", "x"), "nowhere", 'database "nowhere" does not exist')):
        said = ask(g, "", login, database, sslmode="disable")
        check(cause in said, f"without TLS: {said}")
    for login, database, cause in (
            (("told", "y"), "postgres", 'password authentication failed for user "told"'),
            (("stale", "old"), "postgres", 'password authentication failed for user "stale"'),
            (("locked", "x"), "postgres", 'password authentication failed for user "locked"'),
            (("told", "x"), "nowhere", 'database "nowhere" does not exist')):
        said = ask(g, "", login, database, sslmode="require")
        check(cause in said, said)
    with open(f"{labs.ROOT}/docs/troubleshooting.md", encoding="utf-8") as f:
        page = f.read()
    for login, words in ((SUPERUSER, "SSL off"),
                         (("stale", "y"), "or password does not exist in backend")):
        said = ask(g, "", login, sslmode="disable")
        check(words in said and words in page, said)


@sharing
def a_warning_during_a_login_locks_nobody_out_of_pgpool(_run, lab):
    """After a change of the C library, every login to a database gets one about its collation. The
    version is wrong only for these logins, because a standby that notices it gets no reads."""
    def record_version(version):
        lab.nodes[0].sql(
            f"UPDATE pg_database SET datcollversion = {version} WHERE datname = 'warning'")
        wait_replayed(lab)

    lab.nodes[0].sql("CREATE ROLE warned LOGIN PASSWORD 'x' IN ROLE hawser_without_tls",
                     "ALTER ROLE warned SET default_text_search_config = 'nowhere.none'",
                     f"ALTER ROLE warned SET role = '{'r' * 63}'",
                     "CREATE DATABASE warning TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE en")
    users = users_file(lab, "warned", "warned:x\n")
    for balance in "", "on":
        g = gateway(lab, PGPOOL_LOAD_BALANCE=balance, PGPOOL_USERS_FILE=users)
        record_version("repeat('9', 5000)")
        for login, database, mode in ((("warned", "x"), "postgres", "require"),
                                      (("warned", "x"), "warning", "disable"),
                                      (SUPERUSER, "warning", "require")):
            said = ask(g, "DO $$ BEGIN RAISE WARNING 'later'; END $$; SELECT current_user",
                       login, database, sslmode=mode)
            check(said.split() == [login[0], "WARNING:", "later"], said)
        record_version("pg_database_collation_actual_version(oid)")
    lab.nodes[0].sql("DROP DATABASE warning (FORCE)")


@contextlib.contextmanager
def slow_forks(g):
    """As on a busy machine, a fork takes Pgpool long, and the new child runs late."""
    if shutil.which("strace") is None:
        raise Missing("it needs strace")
    g.exec("sh", "-c", "strace -fqq -o /dev/null -p $(cat /run/hapool/pgpool.pid)"
           " -e trace=clone,set_robust_list -e inject=clone:delay_exit=30ms"
           " -e inject=set_robust_list:delay_exit=200ms > /dev/null 2>&1 & echo $! > /run/tracer")
    try:
        labs.wait_for("strace", lambda: g.exec("sh", "-c", "grep 'TracerPid:.[1-9]'"
                      " /proc/$(cat /run/hapool/pgpool.pid)/status", check=False).stdout)
        yield
    finally:
        g.exec("sh", "-c", "kill $(cat /run/tracer)")


@contextlib.contextmanager
def failing_logins(g, n_clients):
    address, is_over = address_of(g), threading.Event()
    packet = message("", struct.pack("!i", PROTOCOL) + strings("user", "postgres", ""))

    def knock():
        while not is_over.is_set():
            with contextlib.suppress(OSError), address.connect(5) as sock:
                sock.sendall(packet)
                sock.recv(1)
    with concurrent.futures.ThreadPoolExecutor(n_clients) as pool:
        for _ in range(n_clients):
            pool.submit(knock)
        try:
            g.wait_logged("more refused logins were left out")
            yield
        finally:
            is_over.set()


@sharing
def pgpool_follows_the_primary_while_clients_end_its_children(_run, lab):
    """A failed login ends a child, and all logins fail while a dead server is attached."""
    primary, standby = lab.nodes
    g = gateway(lab, PGPOOL_LOAD_BALANCE="on")
    with slow_forks(g), failing_logins(g, 24):
        lab.hactl("declare", standby.ip, "--wait", check=True)
        labs.wait_for("the new primary", lambda: g.nodes().get(standby.ip) == ("up", "primary"),
                      20, every=0.3, saw=g.nodes)
    g.wait_well()
    lab.wait_healthy()
    lab.hactl("declare", primary.ip, "--wait", check=True)


@sharing
def no_open_session_reads_on_from_a_standby_that_was_detached(_run, lab):
    """Pgpool ends the sessions whose last read went there. With a choice for each statement, the
    others would go there with their next one."""
    primary, standby = lab.nodes
    g = gateway(lab, PGPOOL_LOAD_BALANCE="on", PGPOOL_CONF="statement_level_load_balance=on")
    sessions = [open_session(g, "") for _ in range(20)]
    lab.hactl("tags", "set", standby.ip, "noloadbalance=true", check=True)
    g.wait_detached(standby)
    wait_login(g, SUPERUSER)
    said = "".join(s.communicate(f"{WHERE};\n" * 20)[0] for s in sessions).split()
    lab.hactl("tags", "unset", standby.ip, "noloadbalance", check=True)
    check(standby.ip not in said, f"{said.count(standby.ip)} reads went to it")
    check(primary.ip in said, "the sessions on the primary were ended too")
    g.wait_logged("statement_level_load_balance is ignored")


@only_full
@sharing
def pgpool_lets_its_clients_finish_before_it_stops(_run, lab):
    g = gateway(lab, PGPOOL_DRAIN_MS="60000")
    session = open_session(g)
    g.kill_agent(signal.SIGTERM)
    g.wait_logged("hapool: drain:")
    check(logs_in(g, SUPERUSER), "a client that was still sent here is refused")
    said = session.communicate("COMMIT; SELECT 'done';")[0]
    check(said == "done\n", said)
    g.stop_agent(30)
    g = gateway(lab, PGPOOL_DRAIN_MS="200")
    session = open_session(g)
    g.stop_agent(30)
    session.communicate()


@only_full
@sharing
def pgpool_follows_new_secrets_and_certificates_without_a_restart(_run, lab):
    g = gateway(lab)
    session = open_session(g)
    old = {name: lab.secret(name) for name in ("pooler", "cluster", "pcp")}
    new = {name: os.urandom(24).hex() for name in old}
    for used, other in ((old, new), (new, old), (new, {})):
        for name in old:
            lab.write_secret(name, other.get(name), other=True)
            lab.write_secret(name, used[name])
        for n in lab.nodes:
            check(n.read_secrets(), f"{n.name} refuses the secrets")
        user = pooler_login.derive(used["pooler"])[0]
        labs.wait_for("the gateway to have the role and the CAs", lambda user=user, other=other: (
            user in g.exec("cat", "/run/hapool/pgpass").stdout
            and g.exec("cat", "/run/hapool/ca.crt").stdout.count("BEGIN") == 1 + bool(other)), 90)
        g.wait_well()

    def verified():
        return ask(g, "SELECT 1", host="pgpool", sslmode="verify-full", sslrootcert=lab.save_ca())
    labs.wait_for("a certificate of the new CA", lambda: verified() == "1", 60, saw=verified)
    said = session.communicate("COMMIT; SELECT 'done';")[0]
    check(said == "done\n", said)
    lab.nodes[1].stop_agent()  # an attach makes Pgpool search for the primary, as the new role
    g.wait_detached(lab.nodes[1])
    lab.nodes[1].start()
    lab.wait_healthy()
    g.wait_right()
