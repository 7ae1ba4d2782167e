"""hactl activity with texts, sessions and databases that are too many, too long or not UTF-8."""
import concurrent.futures
import re

from activitylab import activity
from advice import paste
import clusters
from clusters import labs
import findingslab
from harness import alone, check, scenario

MB = 1 << 20
TEXTS_FILE = "pg_stat_tmp/pgss_query_texts.stat"
# A superuser may read this file, which describes the session's own process.
PEAK_MEMORY = "SELECT substring(pg_read_file('/proc/self/status', 0, 9999) FROM 'VmHWM:\\s*(\\d+)')"


def one_server(run, conf="", **env):
    lab, _ = findingslab.cluster(run, nodes=1, is_sync=True, lease_ms=10000,
                                 env={"POSTGRESQL_CONF": conf, **env})
    return lab, lab.nodes[0]


def psql(node, script, database="postgres", encoding="SQL_ASCII"):
    """-> the words of a psql that sends the bytes of `script` in that encoding"""
    path = f"{node.dir}/script-{abs(hash(script))}.sql"
    with open(path, "wb") as file:
        file.write(f"\\encoding {encoding}\n".encode() + script + b";\n")
    return [labs.PSQL, "-Xq", "-vON_ERROR_STOP=1", "-h", node.ip, "-U", "postgres", "-d", database,
            "-f", path]


def send(node, *arguments):
    check(node.lab.client_popen(*psql(node, *arguments)).wait() == 0, "a statement has failed")


def record_texts(node, n_statements, each_bytes):
    """A comment inside a statement is a part of its text. The columns make each one different."""
    send(node, b";".join(b"SELECT /* %s */ FROM pg_am a%s" % (
        b"x" * each_bytes, b"".join(b", pg_am b%d" % k for k in range(i))) + b" LIMIT 0"
        for i in range(n_statements)))


def texts_mb(node):
    return int(node.sql(f"SELECT size FROM pg_stat_file('{TEXTS_FILE}')")) / MB


def queries(server, key):
    return [row["query"] for row in server[key]]


def end_sessions(node):
    node.sql("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
             "WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()")


def check_every_encoding(lab, node):
    words = {"utf8": ("UTF8", "日本".encode(), "日本"),
             "latin": ("LATIN1", b"gr\xfcn", "grün"),
             "windows": ("WIN1252", b"\x80\x81", "€\ufffd"),
             "ascii": ("SQL_ASCII", b"a\xfcb", "a\ufffdb")}
    for database, (encoding, word, _) in words.items():
        node.sql(f"CREATE DATABASE {database} ENCODING {encoding} LOCALE 'C' TEMPLATE template0")
        send(node, b'CREATE TABLE "%s" WITH (autovacuum_enabled = off) AS '
             b'SELECT generate_series(1, 5000); DELETE FROM "%s"' % (word, word),
             database, encoding)
        lab.client_popen(*psql(node, b'SELECT pg_sleep(900) AS "%s"' % word, database, encoding))
    send(node, b"CREATE DATABASE \"caf\xe9\"; CREATE ROLE \"r\xf4le\"; SET ROLE \"r\xf4le\"; "
         b"SELECT 1 AS of_an_odd_role", "ascii")
    send(node, b"SELECT pg_sleep(0.2) AS huge /* %s */ FROM pg_am LIMIT 1" % (
        "é".encode() * 4 * MB), "utf8", "UTF8")

    def has_all():
        server = activity(lab)[0]
        return len(server["running"]) == len(server["tables"]) == len(words) and server
    server = labs.wait_for("every session and table", has_all, every=1, saw=lambda: activity(lab))
    check(not server["unread"], f"{server['unread']}")
    for database, (_, _, shown) in words.items():
        check(f'DELETE FROM "{shown}"' in queries(server, "statements"), f"{server['statements']}")
        check(f'SELECT pg_sleep(900) AS "{shown}";' in queries(server, "running"),
              f"{server['running']}")
        check((database, shown) in [(t["database"], t["table"]) for t in server["tables"]],
              f"{server['tables']}")
    huge, = (text for text in queries(server, "statements") if "huge" in text)
    check(len(huge.encode()) < 1300 and huge.endswith("é..."), huge)
    check("of_an_odd_role" in str(queries(server, "statements")), f"{server['statements']}")
    end_sessions(node)


@scenario
def no_statement_and_no_name_hides_another(run):
    lab, node = one_server(run)
    check_every_encoding(lab, node)

    # A function can build a text that is not valid even in its own database.
    send(node, b"SET pg_stat_statements.track = 'all'; DO $$ BEGIN EXECUTE 'SELECT 1 AS ' || "
         b"(SELECT quote_ident(max(rolname)) FROM pg_roles); END $$",
         "utf8", "UTF8")
    server = activity(lab)[0]
    check(len(server["statements"]) > 4 and all(s["query_id"] for s in server["statements"]),
          f"the totals are missing: {server}")
    check(len(server["unread"]) == 1, f"{server['unread']}")


@scenario
def the_activity_is_readable_on_a_cluster_that_is_not_utf8(run):
    check_every_encoding(*one_server(run, POSTGRES_INITDB_ARGS="--encoding=LATIN1 --locale=C"))


@scenario
def hawser_resets_its_own_statistics_when_their_texts_are_too_large(run):
    lab, _ = findingslab.cluster(run, nodes=2, witnesses=1, is_sync=True, lease_ms=10000)
    for node in lab.databases:
        record_texts(node, 19, MB)
    labs.let_pass(6)
    for server in activity(lab):
        check(server["statistics_reset_ago_s"] is None and "xxx..." in str(server["statements"]),
              f"the statistics are gone below the limit: {server}")
    for node in lab.databases:
        send(node, b"SELECT /* %s */ FROM pg_proc" % (b"x" * 2 * MB))
    labs.wait_for("the resets", lambda: all(texts_mb(node) < 1 for node in lab.databases), every=1)
    for node in lab.databases:
        node.sql("SELECT pg_sleep(0.1) AS afterwards")
        check("terminated" not in node.log_text(), "a process has ended")
    for server in activity(lab):
        check(server["statistics_reset_ago_s"] is not None and
              "afterwards" in server["statements"][0]["query"], f"{server}")


@scenario
def the_owners_statistics_are_never_reset_and_are_shown_without_large_texts(run):
    lab, node = one_server(run)
    paste(lab, "hactl settings set shared_preload_libraries=pg_stat_statements")
    node.wait_logged("hawser.settings_serial")

    def peak_mb():
        return int(node.sql("SELECT length(current_setting('ha_fence.top_statements'))",
                            PEAK_MEMORY).split()[-1]) / 1024
    node.sql("SELECT pg_sleep(0.5)")
    record_texts(node, 1, 19 * MB)
    run.note(f"with a text of 19 MB, reading takes {peak_mb():.0f} MB")
    check(peak_mb() < 100, f"reading takes {peak_mb()} MB")
    record_texts(node, 16, 8 * MB)
    labs.let_pass(11)
    check(texts_mb(node) > 130, "the owner's statistics were reset")
    check(peak_mb() < 100, f"reading takes {peak_mb()} MB")
    server = activity(lab)[0]
    check(server["are_texts_too_large"] and not any(queries(server, "statements")), f"{server}")
    slept = [s for s in server["statements"] if s["total_ms"] >= 500 and s["calls"] == 1]
    check(slept and slept[0]["query_id"] in lab.hactl("activity", "--verbose").stdout,
          f"{server['statements']}")


@alone
def the_activity_of_many_sessions_is_shortened(run):
    """The deadlock checks of so many sessions would stall the lock manager for a while."""
    n = 800
    lab, node = one_server(run, f"max_connections={n + 50}|track_activity_query_size=8kB|"
                                "deadlock_timeout=1h|log_min_error_statement=panic")
    node.sql("CREATE TABLE hot AS SELECT 1 AS n")
    with open(f"{run.dir}/wait.sql", "w", encoding="ascii") as script:
        script.write(f"BEGIN;\nUPDATE hot /* {chr(1) * 8000} */ SET n = 2;\n\\sleep 900 s\n")
    lab.client_popen(f"{labs.BIN}/pgbench", "-nt1", f"-c{n}", "-f", script.name, "-h", node.ip,
                     "-U", "postgres", "postgres")
    labs.wait_for("the sessions", lambda: node.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") == str(n - 1),
        180, every=1)
    queue, = activity(lab)[0]["queues"]
    check(len(queue["sessions"]) + queue["omitted"]["sessions"] == n, f"{queue['omitted']}")
    check(queue["sessions"][0]["state"] == "idle in transaction", f"{queue['sessions'][0]}")
    check(f"and {n - 4} more" in lab.hactl("activity", check=True).stdout, "the count is wrong")
    end_sessions(node)
    clusters.wait_settled(lab)


@scenario
def every_database_is_read_even_if_the_time_does_not_suffice_for_all(run):
    lab, node = one_server(run)
    names = [f"db{i:02}" for i in range(11)] + ["zz & 'ü'"]
    for name in names:
        node.sql(f'CREATE DATABASE "{name}"')
    send(node, b"CREATE TABLE t WITH (autovacuum_enabled = off) AS "
         b"SELECT generate_series(1, 5000); DELETE FROM t", names[-1])
    labs.wait_for("the statistics", lambda: activity(lab)[0]["tables"], every=1)
    node.alter_system("post_auth_delay = 1")
    labs.wait_for("slow logins", lambda: node.sql("SHOW post_auth_delay") == "1s")

    first = activity(lab)[0]
    unread = {u["database"] for u in first["unread"]}
    check(unread and first["tables"], f"the database with the most changes was not read: {first}")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        late = max(unread)
        answers = list(pool.map(lambda name: activity(lab, name)[0], (late, names[-1])))
    check(not any(a["unread"] for a in answers), f"a named database was not read: {answers}")
    check([len(a["tables"]) for a in answers] == [0, 1], f"{answers}")
    for _ in range(4):
        unread &= {u["database"] for u in activity(lab)[0]["unread"]} if unread else set()
    check(not unread, f"these databases are never read: {unread}")
    node.sql("ALTER SYSTEM RESET post_auth_delay", "SELECT pg_reload_conf()")


@scenario
def only_a_frequent_statement_gets_the_advice_about_an_index(run):
    lab, node = one_server(run)

    def has_advice():
        return re.search(r"\bEXPLAIN\b", lab.hactl("activity", check=True).stdout)
    node.sql("SELECT pg_sleep(2) AS once", *["SELECT 1"] * 20)
    check(not has_advice(), "a statement that ran once gets the advice")
    node.sql(*["SELECT pg_sleep(0.06) FROM pg_am LIMIT 1"] * 20)
    check(has_advice(), "a frequent statement gets no advice")
