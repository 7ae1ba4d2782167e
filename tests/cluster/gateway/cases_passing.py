"""After the login, a session's bytes pass Pgpool-II by, and what is Pgpool's own keeps working.

The scenarios share two databases and one gateway. The primary is Pgpool's second node, because
Pgpool often takes its first node's answer for the primary's.
"""
import contextlib
import pathlib
import struct

import clusters
import conversations
import gateways
from bouncers import SERVER
from conversation_script import SCHEMA
from differential import address_of
from gatewaylab import SHARED, metric, new_lab, share
from gateways import APP, BALANCED, PORT, READ_PORT, labs
from harness import check, only_full, wait_for
from wire_session import (DIRECT_TLS, FLUSH, PROTOCOL, SYNC, TLS, Broken, Session, message, query,
                          start_tls, statement, strings)

READS_ON_STANDBY = {**BALANCED, "PGPOOL_CONF": "backend_weight1=0"}
REFUSED_AT_COMMIT = "INSERT INTO talk VALUES (0, 0, 2)"
WARNING = "writes can be lost"


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, nodes=2, lease_ms=20000)
        lab.is_kept = False
        lab.primary_ip = lab.nodes[1].ip
        lab.up()
        lab.secret_file("users", f"app:{APP}\n")  # so that it can log in without TLS
        lab.pgpool_env["PGPOOL_USERS_FILE"] = f"{lab.dir}/secrets/users"
        lab.start()
        primary = clusters.wait_settled(lab)
        primary.sql(f"CREATE ROLE app LOGIN PASSWORD $p${APP}$p$", "CREATE DATABASE app OWNER app",
                    f"CREATE ROLE unlisted LOGIN PASSWORD $p${APP}$p$",
                    "GRANT hawser_without_tls TO app, unlisted")
        primary.sql(SCHEMA, user="app", database="app")
        wait_for("the standby", lambda: lab.nodes[0].sql("SELECT count(*) FROM talk",
                                                         database="app"))
    return SHARED["lab"]


def sharing(function):
    return share(shared, function)


def gateway(lab, **env):
    g = lab.gateways[0]
    if g.env != env or not g.agent:
        g.power_off()
        g.env = {}
        g.start(**env)
    g.wait_right()
    return g


def connect(address, **more):
    return Session(address, APP, [], **{"user": "app", "database": "app", **more})


def session_at(node, port=None, **more):
    return contextlib.closing(connect(address_of(node, port), **more))


def outcome(answers):
    """The SQLSTATE or the command's tag, and the status of the transaction."""
    last = dict(answers)
    said = last["E"].split(b"\0C")[1][:5] if "E" in last else last["C"][:-1]
    return f"{said.decode()} {last['Z'].decode()}"


def extended(session, sql):
    return session.exchange(statement(sql), SYNC)


def count_rows(lab, seed):
    return int(lab.nodes[1].sql(f"SELECT count(*) FROM talk WHERE seed = {seed}", database="app"))


def wait_unlocked(lab):
    wait_for("the session's lock to be free", lambda: lab.nodes[1].sql(
        "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'") == "0", 10)


def check_conversations(run, g, port, seeds):
    server = g.lab.nodes[port == PORT]
    found = conversations.compare(connect, address_of(server), address_of(g, port), seeds,
                                  is_for_reads=port == READ_PORT)
    check(not found, f"port {port}: " + "\n".join(found))
    run.note(f"port {port}: none of {len(seeds)} conversations differs")


@sharing
def seeded_conversations_get_a_direct_sessions_answers(run, lab):
    check_conversations(run, gateway(lab), PORT, range(1, 151))
    check_conversations(run, gateway(lab), READ_PORT, range(151, 191))
    check_conversations(run, gateway(lab, **BALANCED), PORT, range(191, 231))


@only_full
@sharing
def thousands_of_conversations_get_a_direct_sessions_answers(run, lab):
    n = 20000 if run.is_full else 2000
    check_conversations(run, gateway(lab), PORT, range(1000, 1000 + n))
    check_conversations(run, gateway(lab), READ_PORT, range(30000, 30000 + n // 20))


@sharing
def with_balancing_a_failed_commit_is_never_a_success(_run, lab):
    """With each statement of the transaction in either protocol. A simple COMMIT also goes to
    the standby, and Pgpool may end the session because the two answers differ."""
    g = gateway(lab, **READS_ON_STANDBY)
    for texts in ([REFUSED_AT_COMMIT], ["BEGIN", "SELECT 1", REFUSED_AT_COMMIT, "COMMIT"],
                  ["BEGIN", REFUSED_AT_COMMIT, "/* the end */ END"]):
        with session_at(g) as session:
            session.simple(*texts[:-1])
            said = session.exchange(query(texts[-1]), until="EZ")
            check(b"foreign_key_violation" in dict(said).get("E", b""), f"{texts}: {said}")
        for n_simple in range(len(texts)):
            with session_at(g) as session:
                session.simple(*texts[:n_simple])
                said = [extended(session, sql) for sql in texts[n_simple:]][-1]
                check(outcome(said) == "23503 I", f"{texts}, {n_simple} simple: {said}")
                check(session.value("SELECT 1") == "1", "the session is of no more use")


@sharing
def a_balanced_session_keeps_its_state_when_it_goes_to_the_primary(_run, lab):
    g, (standby, primary) = gateway(lab, **READS_ON_STANDBY), lab.nodes
    g.wait_well()
    with session_at(g) as session:
        session.simple("BEGIN")
        check(session.value(SERVER) == standby.ip, "a simple query is not balanced")
        session.simple("SET work_mem = 77")
        said = outcome(extended(session, "INSERT INTO talk VALUES (-1, 0, 0)"))
        check(said == "INSERT 0 1 T", said)
        check(session.value(f"{SERVER} || current_setting('work_mem')") == f"{primary.ip}77kB",
              session.transcript[-4:])
        wait_for("the standby's transaction to end", lambda: not standby.sql(
            "SELECT pid FROM pg_stat_activity WHERE usename = 'app' AND xact_start IS NOT NULL"))
        check(session.value("SHOW pool_version"), "Pgpool's commands are gone")
        session.simple("ROLLBACK")
    check(count_rows(lab, -1) == 0, "the row has outlived its transaction")
    for texts, sql, right in (
            (["-- one\n/* /* two */ */ prepare p AS SELECT 1"], "EXECUTE p", "SELECT 1 I"),
            (["BEGIN"], "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "SET T"),
            (["BEGIN", "SELECT 1 / 0"], "COMMIT", "ROLLBACK I"),
            (["BEGIN", "SAVEPOINT s", "SELECT 1 / 0"], "ROLLBACK TO s", "ROLLBACK T")):
        with session_at(g) as session:
            session.simple(*texts)
            said = outcome(extended(session, sql))
            check(said == right, f"{texts}, {sql}: {said}")


def report(session, name):
    """One of Pgpool's reports, as a dictionary for each row."""
    answers, rows = session.exchange(query(f"SHOW {name}")), []
    names = [c[0].decode() for c in dict(session.transcript)["T"]]
    for rest in (body[2:] for kind, body in answers if kind == "D"):
        rows.append({})
        for column in names:
            end = 4 + int.from_bytes(rest[:4], "big")
            rows[-1][column], rest = rest[4:end].decode(), rest[end:]
    return rows


@sharing
def pgpools_reports_count_what_passes_by(_run, lab):
    counts = {"SELECT 1": ("select", 11), "INSERT INTO mine VALUES (1)": ("insert", 2),
              "UPDATE mine SET v = 2": ("update", 3), "DELETE FROM mine": ("delete", 4),
              "ALTER TABLE mine ALTER v DROP DEFAULT": ("ddl", 5), "LISTEN x": ("other", 6),
              "SELECT 1 / 0": ("error", 7)}
    for env in {}, BALANCED:
        g = gateway(lab, **env)
        with session_at(g) as worker, session_at(g, tls=False) as manager:
            worker.extended("CREATE TEMP TABLE mine (v int)")
            # The gateway's own probe counts too, every few seconds.
            for _ in range(5):
                before = report(manager, "pool_backend_stats")
                for sql, (_, n) in counts.items():
                    worker.extended(*[sql] * n)
                nodes = report(manager, '"pool_nodes" ; -- as a person may write it')
                after = report(manager, "pool_backend_stats")
                is_exact = all(int(after[1][f"{kind}_cnt"]) - int(before[1][f"{kind}_cnt"]) == n
                               for kind, n in counts.values())
                if is_exact:
                    break
            check(is_exact and after[0] == before[0], f"{env}: {before} became {after}")
            check(nodes[1]["select_cnt"] == after[1]["select_cnt"], nodes)
    for port in PORT, READ_PORT:
        with session_at(g, port) as session:
            session.extended("BEGIN", "SELECT 1")
            for name in "nodes", "status", "pools", "processes", "health_check_stats":
                said = outcome(session.exchange(query(f"SHOW pool_{name}")))
                check(said.startswith("SELECT") and said.endswith(" T"), f"{name}: {said}")
            check(report(session, "pool_nodes")[-1]["select_cnt"] != "0", "no read is counted")
            said = outcome(session.exchange(query("SHOW pool_nodes; SELECT 1")))
            check(said == "42704 E", f"Pgpool has dropped the second statement: {said}")


def wait_closed(session):
    try:
        session.read_until("")
    except Broken as why:
        check(str(why) == "closed", why)


@sharing
def the_idle_limit_ends_only_idle_sessions_and_commits_nothing(_run, lab):
    g, insert = gateway(lab), "INSERT INTO talk VALUES (-2, 0, 0)"
    # Pgpool's Terminate has five bytes, which would complete the last of these.
    for sent in (b"", query(f"BEGIN; {insert}"), statement(insert) + FLUSH,
                 statement(insert) + FLUSH + query("SELECT 1 -- ......")[:-5]):
        with session_at(g) as session:
            session.value("SELECT pg_advisory_lock(1)")
            session.value("PGPOOL SET client_idle_limit = 1")
            if not sent:
                check(outcome(extended(session, "SELECT pg_sleep(3.5)")) == "SELECT 1 I", "cut")
            session.send(sent)
            wait_closed(session)
            wait_unlocked(lab)
        check(count_rows(lab, -2) == 0, f"a commit after {sent}")


@sharing
def only_a_clean_connection_is_reused(_run, lab):
    mess = "SET TimeZone = 'Asia/Tokyo'; PREPARE p AS SELECT 1"

    def visit(g, *last):
        with session_at(g) as session:
            check(session.parameters[b"TimeZone"] != b"Asia/Tokyo", "a parameter has stayed")
            pid = session.value(f"{mess}; SELECT pg_backend_pid()")
            session.extended("BEGIN", "INSERT INTO talk VALUES (-3, 0, 0)")
            session.send(*last)
        return pid
    for env in BALANCED, {}:
        g = gateway(lab, **env)
        wait_for("a connection to be reused", lambda: visit(g) == visit(g))
    for last in query("SELECT pg_sleep(9)"), statement("SELECT 1"), query("SELECT 1")[:3]:
        check(len({visit(g, last) for _ in range(6)}) == 6, f"a reuse after {last}")
    g = gateway(lab, PGPOOL_CONF="reset_query_list=ABORT")
    check(len({visit(g) for _ in range(6)}) == 6, "a reuse without a reset")
    check(count_rows(lab, -3) == 0, "an open transaction was committed")


@sharing
def newer_clients_log_in_at_pgpool(_run, lab):
    g = gateway(lab)
    for port in PORT, READ_PORT:
        for user, tls in ("app", False), ("app", DIRECT_TLS), ("unlisted", True):
            with session_at(g, port, user=user, tls=tls, protocol=PROTOCOL + 2,
                            **{"_pq_.future": "1", "work_mem": "77"}) as session:
                told = session.transcript[0]
                check(told == ("v", struct.pack("!ii", PROTOCOL, 1) + b"_pq_.future\0"), told)
                check(session.value("SHOW work_mem") == "77kB", "a parameter is lost")
    with contextlib.suppress(Broken), session_at(g, tls=TLS):
        check(False, "direct TLS is taken without ALPN")


def answers_to(g, data, tls):
    with address_of(g).connect(15) as plain, start_tls(plain) if tls else plain as sock:
        sock.sendall(data)
        return sock.makefile("rb").read()


@sharing
def a_login_may_be_slow_or_hasty_but_not_malformed(_run, lab):
    g, version = gateway(lab), struct.pack("!i", PROTOCOL)
    lab.hactl("hba", "add", "hostssl all unlisted all password", check=True)
    for tls in False, True:
        for body, sqlstate in ((version, b"08P01"), (version + b"user\0app", b"08P01"),
                               (version + b"user\0app\0name\0", b"08P01"), (b"\0\2\0\0", b"0A000")):
            said = answers_to(g, message("", body), tls)
            check(sqlstate in said, f"{body}: {said}")
    startup = message("", version + strings("user", "unlisted", "database", "app", ""))
    rest = message("p", strings(APP)) + statement("SELECT 'early'") + SYNC + message("X")
    said = answers_to(g, startup + rest, tls=True)
    check(b"early" in said, f"a statement that came with the password: {said}")
    with address_of(g).connect(15) as plain:
        labs.let_pass(7)
        with start_tls(plain) as sock:
            sock.sendall(startup)
            labs.let_pass(7)
            sock.sendall(rest)
            check(b"early" in sock.makefile("rb").read(), "a slow client cannot log in")
    lab.hactl("hba", "remove", "1", check=True)


@sharing
def a_gateway_that_interprets_sessions_says_that_writes_can_be_lost(_run, lab):
    for env, name in (({"PGPOOL_CONF": "log_statement=on"}, "log_statement"),
                      ({"PGPOOL_CONF": "memory_cache_enabled=ON"}, "memory_cache_enabled"),
                      ({"HAPOOL_PRELOAD": "off"}, "HAPOOL_PRELOAD"),
                      ({"PGPOOL_CONF": "log_statement=off"}, "")):
        g = gateway(lab, **env)
        g.wait_well()
        done = g.hapool("--check")
        check(done.returncode == 0 and (WARNING in done.stdout) == bool(name)
              and name in done.stdout, f"{env}: {done.stdout}{done.stderr}")
        wait_for("the agents to see it", lambda: lab.views()[0] == 0 and metric(
            lab, "hawser_gateways_interpreting") == bool(name), every=0.5)
        said = lab.hactl("status").stdout
        check((WARNING in said) == bool(name), said)
        if name == "log_statement":
            with session_at(g) as session:  # Pgpool would wait for the Sync for ever
                session.value("SELECT pg_advisory_lock(1)")
                session.send(statement("SELECT 1"), message("X"))
                wait_unlocked(lab)


@sharing
def the_health_check_fails_if_sessions_do_not_pass_by(_run, lab):
    """As with a release of Pgpool that waits by another call."""
    script = pathlib.Path(lab.dir, "other-pgpool")
    script.write_text(f'#!/bin/sh\nHAPOOL_PASSING=2 exec {gateways.PGPOOL} "$@"\n')
    script.chmod(0o755)
    done = gateway(lab, HAPOOL_PGPOOL=str(script)).hapool("--health")
    check(done.returncode == 1 and WARNING in done.stdout, done.stdout + done.stderr)
