"""hactl backups open and dump: yesterday's rows, on the member where the commands are typed."""
import glob
import json
import os
import re
import shlex
import signal
import time

import clusters
from advice import follow, wait_over
from backuplab import archive, directory
from harness import check, only_full, scenario, wait_for
from lab import BIN
from manual_output import check_output
import pages

SOCKET = "/run/hawser/open"
SUM = "SELECT count(*), sum(hashtext(t::text)) FROM orders t"
MARKS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM marks"


def typed(node, command, status=0, seconds=180, **more):
    """As in that member's container, where hactl does not find its own address in a variable."""
    env = {**node.full_env(), "NODE_IP": "", **more,
           "PATH": f"{os.path.dirname(node.lab.hactl_path)}:{BIN}:/usr/bin"}
    done = node.exec("env", "-i", "-C", node.dir, *[f"{k}={v}" for k, v in env.items()],
                     "sh", "-ec", command, check=False, timeout=seconds)
    said = done.stdout + done.stderr
    check(done.returncode == status, f"{command} ends with {done.returncode}: {said}")
    return said.strip()


def says(node, text, command, status=0):
    said = typed(node, command, status)
    check(text in said, f"{command} does not say {text!r}: {said}")
    return said


def ask(node, sql, status=0, **env):
    return typed(node, f"psql -XAt -h {SOCKET} -U postgres -c {shlex.quote(sql)}", status, **env)


def now(node):
    """A backup must have ended in a second before the target."""
    time.sleep(1.1)
    return node.sql("SELECT clock_timestamp()").replace(" ", "T")


def left_over(node):
    files = glob.glob(f"{node.dir}/data/state/hawser-open/*")
    return files + [x for x in node.exec("ps", "-eo", "args").stdout.splitlines() if SOCKET in x]


def wait_gone(run, node):
    wait_for("the copy to go", lambda: not left_over(node), 60, saw=lambda: left_over(node))
    wait_over(node.lab, "backups_open", 30)


@scenario
def a_dropped_table_comes_back_as_the_manual_says(run):
    """On a standby, from WAL that is not archived yet."""
    lab = run.backed_up(nodes=2, POSTGRESQL_CONF="archive_timeout=0")
    n1, n2 = lab.nodes
    n1.sql("CREATE DATABASE shop")
    n1.sql("CREATE TABLE orders (id serial PRIMARY KEY, t text)", "CREATE TABLE other ()",
           "INSERT INTO orders (t) SELECT md5(g::text) FROM generate_series(1, 5000) g",
           database="shop")
    archive(n1)
    n1.sql("INSERT INTO orders (t) VALUES ('in no archive')", database="shop")
    wanted, moment = n1.sql(SUM, database="shop"), now(n1)
    n1.sql("DROP TABLE orders", database="shop")
    before = glob.glob(f"{run.repository}/**", recursive=True)

    opening, dump, _, close = (text.strip().replace("hawser ", "hactl ", 1) for _, text in
                               pages.blocks("Restore a dropped table", pages.RECOVERY))
    said = typed(n2, re.sub(r"2027\S+", moment, opening) + " 2>&1", HACTL_AS="hawser")
    check(f"psql -h {SOCKET}" in said, f"no command for psql in: {said}")
    check_output(run, "backups-open", said)
    run.wait_status("n2 holds a temporary copy")
    says(n2, "read-only", f"psql -h {SOCKET} -U postgres -c 'SET default_transaction_read_only"
         " = off' -c 'CREATE TABLE t ()' shop", status=1)
    check(ask(n2, "SHOW listen_addresses", PGDATABASE="shop") == "", "the copy has a port")
    says(n2, "denied", f"/usr/sbin/runuser -u nobody -- psql -h {SOCKET} -U postgres -l", status=2)
    typed(n2, dump)
    check(glob.glob(f"{run.repository}/**", recursive=True) == before, "the repository has changed")
    typed(n2, f"psql -h {n1.ip} -U postgres -d shop -1 -v ON_ERROR_STOP=1 -f orders.sql",
          PGPASSFILE=f"{lab.dir}/secrets/pgpass")
    check(n1.sql(SUM, database="shop") == wanted, "the table has other rows")
    check(n1.sql("INSERT INTO orders DEFAULT VALUES RETURNING id > 5001", database="shop") == "t",
          "the sequence is not restored")
    says(n1, "no backup copy is open on n1", dump.partition(">")[0], status=4)
    typed(n2, close)
    check(not left_over(n2), f"left: {left_over(n2)}")
    wait_gone(run, n2)


@only_full
def a_time_without_a_later_commit_opens_where_all_wal_is(run):
    lab = run.backed_up(nodes=2, witnesses=1, HA_SICK_MS="0", POSTGRESQL_CONF="archive_timeout=0")
    n1, n2 = lab.databases
    archive(n1, 1)
    run.hactl("switchover", "n2")
    clusters.wait_settled(lab)
    n2.sql("INSERT INTO marks VALUES (2)")
    moment = now(n2)
    for node in n1, n2:
        typed(node, f"hactl backups open --time {moment}")
        check(ask(node, MARKS) == "1 2", f"{node.name} lacks the last commit")
        typed(node, "hactl backups close")

    n2.exec("nft", "add table inet lag; add chain inet lag c { type filter hook output priority 0;"
            f" }}; add rule inet lag c tcp sport 5432 ip daddr {n1.ip} drop")
    n2.sql("SET synchronous_commit = local", "INSERT INTO marks VALUES (3)")
    moment = now(n2)
    says(n1, "is missing the newest WAL", f"hactl backups open --time {moment}", status=4)
    check(not left_over(n1), f"left: {left_over(n1)}")
    run.says("run on n2", "backups", "open", "--node", "n2", "--time", "latest")
    check(ask(n2, MARKS) == "1 2 3", "the latest data lack a commit")
    n2.exec("nft", "delete table inet lag")
    follow(lab, "backups_open")
    check(not left_over(n2), f"left: {left_over(n2)}")


@only_full
def an_open_copy_runs_nothing_and_waits_for_no_lock(run):
    lab = run.backed_up(nodes=1, HA_SICK_MS="0", POSTGRESQL_CONF=(
        "max_prepared_transactions=2|shared_preload_libraries=pg_prewarm"))
    n1 = lab.nodes[0]
    place = directory(f"{run.dir}/far")
    n1.sql(f"CREATE TABLESPACE far LOCATION '{place}'", "CREATE DATABASE shop",
           "CREATE TABLE marks TABLESPACE far AS SELECT 1 AS n",
           "CREATE SUBSCRIPTION s CONNECTION 'host=/nowhere' PUBLICATION p WITH (connect = off)",
           "ALTER SUBSCRIPTION s ENABLE")
    n1.alter_system("autovacuum = on", reload=False)
    n1.sql("CREATE TABLE t AS SELECT 'in the shop' AS t", database="shop")
    run.hactl("backup")
    n1.sql("INSERT INTO marks VALUES (2)", "BEGIN", "DROP TABLE marks", "PREPARE TRANSACTION 'p'")
    moment = now(n1)
    n1.sql("DROP DATABASE shop WITH (FORCE)")
    live = glob.glob(f"{place}/**", recursive=True)
    typed(n1, f"hactl backups open --time {moment}")
    says(n1, "in the shop", "hactl backups dump --dbname shop")
    says(n1, "\n1\n2\n", "hactl backups dump --table marks")
    kinds = set(ask(n1, "SELECT backend_type FROM pg_stat_activity").splitlines())
    check(kinds == {"startup", "checkpointer", "background writer", "client backend"}, f"{kinds}")
    check(glob.glob(f"{place}/**", recursive=True) == live, "the live tablespace has changed")


@only_full
def a_dump_takes_names_as_text_and_partitions_along(run):
    n1 = run.backed_up(nodes=1).nodes[0]
    odd, database = 'a.b "C"* $(x)', "host=nowhere dbname=x"
    n1.sql(f'CREATE DATABASE "{database}"', "CREATE SCHEMA s",
           """CREATE TABLE "a.b ""C""* $(x)" AS SELECT 'odd row' AS t""",
           """CREATE TABLE "a.b ""C""d $(x)" AS SELECT 'neighbour' AS t""",
           "CREATE TABLE twice AS SELECT 'in public' AS t", "CREATE TABLE s.twice (t text)",
           "CREATE TABLE parts (t text) PARTITION BY LIST (t)",
           "CREATE TABLE s.rest PARTITION OF parts DEFAULT", "INSERT INTO parts VALUES ('parted')",
           f'ALTER DATABASE "{database}" SET session_preload_libraries = missing')
    typed(n1, "hactl backups open --time latest")
    said = says(n1, "odd row", f"hactl backups dump --table {shlex.quote(odd)}")
    check("neighbour" not in said, "the name was taken for a pattern")
    said = says(n1, "parted", "hactl backups dump --table parts --table public.twice")
    check("in public" in said and "s.twice" not in said, f"other tables: {said}")
    says(n1, "public.twice, s.twice", "hactl backups dump --table twice", status=4)
    says(n1, "had no table", "hactl backups dump --table 'tw*'", status=4)
    says(n1, f"dbname: {database}", f"hactl backups dump --dbname '{database}' --format custom"
         " | pg_restore --list")
    says(n1, "does not exist", "hactl backups dump --dbname lost", status=4)
    says(n1, "No space left", "hactl backups dump >/dev/full", status=1)
    says(n1, "usage", "hactl backups dump --time latest", status=2)
    n1.sql(f'DROP DATABASE "{database}"')


@only_full
def a_copy_is_refused_early_and_removes_itself(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    for moment in "2001-01-01T00:00:00Z", "2999-01-01T00:00:00Z":
        said = says(n1, "cover the time from", f"hactl backups open --time {moment}", status=4)
    first = re.search(r"cover the time from (\S+)", said)[1]
    says(n1, "03:00:00 UTC", "TZ=UTC hactl backups open --time '2001-01-31 03:00'", status=4)
    says(n1, "no restored copy is open", "hactl backups close", status=4)
    run.says("--node", "backups", "open", "--time", "latest", status=2)
    place = f"{n1.dir}/data/state/hawser-open"
    n1.exec("mount", "-t", "tmpfs", "-o", "size=200m,mode=777", "tmpfs", place)
    says(n1, "HA_BACKUP_DRILL_DIR has 200 MB", "hactl backups open --time latest", status=4)
    n1.exec("umount", place)

    time.sleep(1)  # that time may be the next second
    typed(n1, f"hactl backups open --time {first} --idle 3")
    check(ask(n1, "SELECT pg_sleep(6), 1") == "|1", "a session does not keep the copy")
    wait_gone(run, n1)

    typed(n1, "hactl backups open --time latest")
    check(json.loads(typed(n1, "hactl backups open --time latest --json"))["done"], "not again")
    says(n1, "hactl backups close", f"hactl backups open --time {first}", status=4)
    run.says("replayed to", "backups", "drill")
    check(ask(n1, "SELECT 1") == "1", "the drill has ended the copy")
    n1.agent.kill(signal.SIGKILL)
    wait_for("the copy's server to end", lambda: len(left_over(n1)) == len(os.listdir(place)))
    check(left_over(n1), "a crash leaves nothing for the next start")
    n1.start()
    lab.wait_primary()
    wait_gone(run, n1)
