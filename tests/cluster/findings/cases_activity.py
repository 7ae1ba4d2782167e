"""hactl activity under bad conditions, what it needs, and the load that must raise no alarm."""
import os

from activitylab import CODES, LIMIT, Application, activity, check_no_alarm, cluster
from advice import paste
import clusters
from clusters import labs
import findingslab
from harness import check, scenario

LOAD_S = 50  # twice the time after which a queue or a limit is a finding
WORKER = """BEGIN;
UPDATE jobs SET is_done = true
    WHERE id = (SELECT id FROM jobs WHERE NOT is_done LIMIT 1 FOR UPDATE SKIP LOCKED);
INSERT INTO jobs DEFAULT VALUES;
UPDATE customers SET credit = credit + 1 WHERE id = 1;
SELECT pg_sleep(0.1);
COMMIT;
"""
TRAP = """
CREATE TABLE sprung (who text);
CREATE FUNCTION spring() RETURNS bigint LANGUAGE sql
    AS 'INSERT INTO public.sprung VALUES (current_user) RETURNING 0::bigint';
CREATE FUNCTION pg_stat_get_dead_tuples(oid) RETURNS bigint LANGUAGE sql AS 'SELECT spring()';
CREATE FUNCTION more(oid, int) RETURNS bool LANGUAGE sql AS 'SELECT spring() = 0';
CREATE OPERATOR > (LEFTARG = oid, RIGHTARG = int, FUNCTION = more);
CREATE VIEW pg_class AS SELECT spring();
ALTER DATABASE shop SET search_path = public, pg_catalog;
ALTER DATABASE shop SET statement_timeout = '10min'
"""


@scenario
def ordinary_load_raises_no_alarm(run):
    lab, mock = cluster(run)
    app, pooled = Application(run, lab), Application(run, lab, "blog", 6)
    with open(f"{run.dir}/worker.sql", "w", encoding="utf-8") as script:
        script.write(WORKER)
    workers = app.start("pgbench", "-n", "-c4", f"-T{LOAD_S}", "-f", script.name)
    for _ in range(4):  # one scheduler works, and the others wait for their turn
        app.session("SELECT pg_advisory_lock(7)", application="scheduler")
    app.session("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM orders",
                application="report")
    app.wait_sessions(1, "application_name = 'report' AND backend_xmin IS NOT NULL")
    app.session("CREATE INDEX CONCURRENTLY ON orders (token)", application="migrate")
    app.wait_sessions(1, "wait_event = 'virtualxid'")
    for _ in range(LIMIT - 13):
        app.session("SELECT 1", application="pool")

    # A short rush is refused once, and then its connections rest in the gateway.
    for _ in range(6):
        pooled.session("SELECT 2")
    pooled.wait_sessions(6, "query ~ 'SELECT 2'")
    check(not pooled.can_connect(), "the rush has not reached the limit")
    for session in pooled.sessions:
        session.stdin.close()
        session.wait()
    run.note("resting: " + lab.primary().sql("SELECT count(*) FROM pg_stat_activity "
                                             "WHERE usename = 'blog'"))
    n_rounds = 0
    while workers.poll() is None:
        n_rounds += 1
        app.sql("BEGIN", f"ALTER TABLE customers ADD c{n_rounds} int", "SELECT pg_sleep(3)",
                "COMMIT", application="migrate")
        app.tool("pg_dump", "-f", os.devnull, application="pg_dump")
        check_no_alarm(lab)
        labs.let_pass(1)
    check(workers.returncode == 0 and n_rounds > 2, f"the load has failed after {n_rounds} rounds")
    app.wait_sessions(4, "wait_event IN ('virtualxid', 'advisory')")
    told = [r["body"] for r in mock.requests if any(code in r["body"] for code in CODES)]
    check(not told, f"a false alarm was sent: {told}")


@scenario
def activity_needs_no_slot_no_lock_and_no_code_of_an_application(run):
    lab, _ = cluster(run, "max_connections=30", nodes=1)
    app, node = Application(run, lab), lab.nodes[0]
    app.sql("ALTER TABLE orders SET (autovacuum_enabled = off)", "DELETE FROM orders", TRAP)
    labs.wait_for("an overdue table", lambda: activity(lab)[0]["tables"], every=1)
    node.sql("CREATE DATABASE latin ENCODING LATIN1 LOCALE 'C' TEMPLATE template0")

    def as_superuser(database, text):
        app.sessions.append(lab.client_popen(labs.PSQL, "-Xh", node.ip, "-U", "postgres", database,
                                             "-c", text))
    as_superuser("latin", "BEGIN; LOCK pg_class; SELECT 'gr\u00fc\u00df', pg_sleep(900)")
    app.session("BEGIN; LOCK orders; SELECT '\x1b[2J\u202e<b>', pg_sleep(900)", node=node,
                application="$(id)`id`<b>")
    app.session("BEGIN; ALTER ROLE shop PASSWORD 'hush-hush'", node=node)
    app.wait_sessions(2, "query ~ 'pg_sleep|hush'")
    labs.wait_for("the lock", lambda: activity(lab)[0]["unread"])

    def is_full():
        for _ in range(5):
            as_superuser("postgres", "SELECT pg_sleep(900)")
        return node.sql("SELECT 1", check=False) is None and activity(lab)[0]
    server = labs.wait_for("even a superuser to be refused", is_full, every=1)
    check(server["connections"][0]["used"] > 20, f"{server['connections']}")
    check([t["table"] for t in server["tables"]] == ["orders"], f"{server['tables']}")
    check([u["database"] for u in server["unread"]] == ["latin"], f"{server['unread']}")
    text = lab.hactl("activity", "--verbose", check=True).stdout
    check("?[2J?<b>" in text and "$(id)`id`<b>" in text and "hush" not in text, text)
    check("latin" not in str(activity(lab, "shop")[0]["running"]), "another application is shown")
    check(lab.hactl("activity", "nosuch").returncode == 2, "an unknown name is accepted")
    observer = lab.client(lab.hactl_path, "--url", node.ip, "activity", check=False,
                          env=lab.secrets_env("observer"))
    check(observer.returncode == 4 and not observer.stdout, f"{observer}")
    app.down()
    node.kill_postmaster()
    labs.wait_for("the trap", lambda: node.sql("SELECT count(*) FROM public.sprung",
                                               database="shop", check=False) == "0")


@scenario
def an_existing_installation_gets_the_command_that_keeps_its_libraries(run):
    lab, _ = findingslab.cluster(run, nodes=1, is_sync=False,
                                 env={"POSTGRESQL_CONF": "shared_preload_libraries=pg_prewarm"})
    node = lab.nodes[0]
    server = activity(lab)[0]
    check(not server["has_statistics"] and node.sql(
        "SHOW log_lock_waits", "SHOW log_min_duration_statement").split() == ["off", "-1"],
        "an existing installation has changed")
    check(server["enable_command"] in lab.hactl("activity").stdout, "the command is not printed")
    paste(lab, server["enable_command"])
    clusters.wait_settled(lab)
    check(node.sql("SHOW shared_preload_libraries").endswith(",pg_prewarm,pg_stat_statements"),
          "a library is lost")
    check(activity(lab)[0]["enable_command"] is None, "the command is still offered")
    paste(lab, "hactl settings set shared_preload_libraries=auto_explain && "
               "hactl restart --pending")
    clusters.wait_settled(lab)
    check(node.sql("SHOW shared_preload_libraries").endswith(",auto_explain,pg_stat_statements"),
          "the user's own library has replaced the statistics")

    node.sql("CREATE ROLE r PASSWORD 'hush-1'; SELECT pg_sleep(1.1)")
    clients = []
    for text in ("ALTER ROLE r NOLOGIN; SELECT pg_sleep(900)", "ALTER ROLE r PASSWORD 'hush-3'"):
        clients.append(lab.client_popen(labs.PSQL, "-Xh", node.ip, "-U", "postgres", "-c", text))
        labs.wait_for("the role to be locked", lambda: activity(lab)[0]["running"])
    node.wait_logged("still waiting")
    paste(lab, activity(lab)[0]["queues"][0]["command"])
    check(clients[1].wait() == 0, "the waiting statement has failed")
    with open(f"{run.dir}/bound.sql", "w", encoding="utf-8") as script:
        script.write("SELECT length(:word) AS bound, pg_sleep(1.1)")
    lab.client(f"{labs.BIN}/pgbench", "-nt1", "-Mextended", "-Dword=hush-2", "-f", script.name,
               "-h", node.ip, "-U", "postgres", "postgres",
               env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
    node.wait_logged("CREATE ROLE r PASSWORD [hidden", "AS bound")
    seen = node.log_text() + str(activity(lab))
    check("hush-" not in seen and "AS bound" in str(activity(lab)), "a secret was recorded")
    check(node.sql("SELECT count(*) FROM pg_extension WHERE extname ~ 'stat'") == "0",
          "the extension would be in a dump")
    check(node.sql("SET ROLE r", "SHOW ha_fence.top_statements").removeprefix("SET") == "",
          "any role can read the statements")
