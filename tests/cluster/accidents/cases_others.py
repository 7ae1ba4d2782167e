"""Accidents with connections, locks, memory and files."""
import contextlib

import psycopg

import advice
import lab as labs
from accidentlab import READ_PORT, Cluster, at_once, outcome, situation
from harness import check, scenario, wait_for

LONGER_THAN_SICK_S = 16
ROOMY = (2000, 2000, 2000)


@scenario
def an_application_that_leaks_sessions_is_limited_or_named(run):
    with Cluster(run, children=16) as site, contextlib.ExitStack() as leaked:
        def leak():
            leaked.callback(site.connect().close)
        site.sql("ALTER ROLE shop CONNECTION LIMIT 12")
        said = at_once(*[lambda: {site.attempt("SELECT 1") for _ in range(60)}] * 3)
        check(said == [{"ok"}] * 3, f"kept connections have used the limit up: {said}")
        with contextlib.suppress(psycopg.OperationalError):
            for _ in range(16):
                leak()
        site.expect("ok", "SELECT 1", user="wiki")
        leaked.close()

        site.sql("ALTER ROLE shop CONNECTION LIMIT -1")
        with contextlib.suppress(psycopg.OperationalError):
            for _ in range(16):
                leak()
        status = site.wait_status("role shop has")
        first = status.partition("\n")[0]
        check("role shop has" in first and not first.startswith("Writes work"), status)
        advice.follow(site.lab, "gateways_full", before=lambda _: leaked.close())


def while_held(site, *statements, **where):
    with contextlib.closing(site.connect(**where)) as session:
        outcome(session, *statements)
        labs.let_pass(LONGER_THAN_SICK_S)


def loop(n, body):
    return f"DO $$ BEGIN FOR k IN 1..{n} LOOP {body} END LOOP; END $$"


ALL_LOCKS = "SELECT count(pg_advisory_lock(k)) FROM generate_series(1, 1000000) AS k"


@situation
def statements_that_run_out_of_memory_or_locks(site):
    site.begin(*ROOMY)
    site.expect("54001", "CREATE FUNCTION deep() RETURNS int LANGUAGE plpgsql"
                " AS 'BEGIN RETURN deep(); END'", "SELECT deep()")
    site.expect("XX000 54000", "SELECT repeat('x', 2000000000)")
    site.expect("ok", "SELECT pg_logical_emit_message(true, 'one record', repeat('x', 200000000))")
    site.expect("53200", loop(100000, "EXECUTE format('CREATE TABLE t%s ()', k);"))
    site.check_unharmed(wiki_may_get=["53200"])


@situation
def a_session_keeps_every_lock(site):
    site.begin(*ROOMY)
    while_held(site, ALL_LOCKS)
    wait_for("a login", lambda: site.attempt() == "ok")
    site.check_unharmed(wiki_may_get=["53200"])


@situation(has_plain=False)
def readers_keep_every_lock_on_the_standbys(site):
    """Replay needs a lock for each table that is made or changed."""
    site.begin(*ROOMY)
    with contextlib.ExitStack() as stack:
        for node in site.nodes[1:]:
            session = stack.enter_context(contextlib.closing(site.connect(node=node)))
            check(outcome(session, ALL_LOCKS) == "53200", "the locks have not run out")
        site.expect("ok", loop(50, "EXECUTE format('CREATE TABLE t%s ()', k);"))
        site.bystander.wait_writing()
    site.check_unharmed(may_end=site.nodes[1:])
    site.lab.wait_healthy()


@situation
def transactions_that_are_forgotten(site):
    site.table(1)
    site.begin(*ROOMY)
    while_held(site, "BEGIN", "LOCK big", loop(
        100000, "BEGIN INSERT INTO big VALUES (k); EXCEPTION WHEN OTHERS THEN NULL; END;"))
    site.sql("BEGIN", "LOCK pg_class", f"SELECT pg_sleep({LONGER_THAN_SICK_S})", "COMMIT",
             database="postgres")
    site.expect("ok", "SELECT count(*) FROM big", port=None if site.is_plain else READ_PORT)
    site.check_unharmed()


@situation
def floods_of_messages(site):
    site.begin(*ROOMY)
    site.expect("ok", loop(100000, "RAISE LOG '%', repeat('x', 300);"))
    with contextlib.closing(site.connect()) as deaf:
        outcome(deaf, "LISTEN news")
        site.expect("ok", loop(10000, "PERFORM pg_notify('news', k || repeat('x', 7000));"))
        site.bystander.wait_writing()
    site.check_unharmed()


@situation
def an_administrator_ends_every_other_process(site):
    site.begin(*ROOMY)
    site.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
             " WHERE pid <> pg_backend_pid() AND usename IS DISTINCT FROM 'wiki'")
    labs.let_pass(LONGER_THAN_SICK_S)
    site.check_unharmed()


@situation
def tables_take_the_last_inodes(site):
    site.begin(*ROOMY)
    for node in site.nodes:
        used = int(node.exec("df", "--output=iused", f"{node.dir}/data").stdout.split()[1])
        spare = 3000 if node is site.primary else 2950
        node.exec("mount", "-o", f"remount,nr_inodes={used + spare}", f"{node.dir}/data")
    site.expect("53100", loop(4000, "EXECUTE format('CREATE TABLE t%s ()', k);"))
    labs.let_pass(5)
    site.check_unharmed()
