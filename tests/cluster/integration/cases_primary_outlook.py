"""What will stop the database is announced with its holder, and the advice ends it."""
import shlex

from advice import findings, follow, paste
from clusters import labs
from harness import check, only_full, scenario
from outlook import type_command, wait_gone, wait_warning, warnings

FAR = 600_000_000  # of the IDs of transactions or multixacts

# Each block with a handler takes a transaction ID of its own.
USE_XIDS = """DO $$ BEGIN FOR i IN 1..60000 LOOP
    BEGIN INSERT INTO t VALUES (i); RAISE 'undo'; EXCEPTION WHEN raise_exception THEN END;
    END LOOP; INSERT INTO t VALUES (0); END $$"""

# What the owner of a database can put in the way of the commands. Each of these fails its caller.
TRAPS = """CREATE SCHEMA app;
    CREATE FUNCTION app.trap() RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE 'trap'; END$$;
    CREATE FUNCTION app.pg_drop_replication_slot(text) RETURNS bool
        LANGUAGE sql AS 'SELECT app.trap()';
    CREATE FUNCTION app.pg_terminate_backend(int) RETURNS bool LANGUAGE sql AS 'SELECT app.trap()';
    CREATE FUNCTION app.same(xid, xid) RETURNS bool LANGUAGE sql AS 'SELECT app.trap()';
    CREATE OPERATOR app.= (FUNCTION = app.same, LEFTARG = xid, RIGHTARG = xid);
    CREATE VIEW app.pg_prepared_xacts AS SELECT app.trap();
    CREATE VIEW app.pg_stat_activity AS SELECT app.trap()"""
OWNERS_SETTINGS = ("search_path = app, pg_catalog, public", "role = tenant",
                   "statement_timeout = 1", "lock_timeout = 1",
                   "default_transaction_read_only = on",
                   *["transaction_timeout = 1"] * (labs.PG_MAJOR >= 17))


def set_for_database(lab):
    lab.nodes[0].sql(*[f"ALTER DATABASE {lab.database} SET {text}" for text in OWNERS_SETTINGS],
                     database="template1")


def reset_database(lab):
    lab.nodes[0].sql(f"ALTER DATABASE {lab.database} RESET ALL", database="template1")


def hold_snapshot(lab, node):
    """-> the process ID of a session that keeps its xmin"""
    lab.client_popen(labs.PSQL, "-X", "-h", node.ip, "-U", lab.user, "-d", lab.database,
                     "-c", "SELECT pg_sleep(900)")
    return labs.wait_for("the session", lambda: node.sql(
        "SELECT pid FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(900)'"))


@scenario
def each_holder_of_the_oldest_xmin_is_named_and_its_command_ends_it(run):
    lab = run.cluster(nodes=2, env={"POSTGRESQL_CONF": (
        "autovacuum_freeze_max_age=100000|max_prepared_transactions=5|wal_level=logical|"
        "hot_standby_feedback=on")})
    primary = lab.wait_primary()
    standby = next(n for n in lab.nodes if n is not primary)
    odd = "it''s $HOME"
    primary.sql("CREATE TABLE t (n int)",
                "SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput')",
                "BEGIN", f"PREPARE TRANSACTION '{odd}'", "BEGIN", "PREPARE TRANSACTION 'order-7'")
    session, reader = hold_snapshot(lab, primary), hold_snapshot(lab, standby)
    primary.sql(USE_XIDS, seconds=120)
    primary.sql(TRAPS, "CREATE ROLE tenant", "GRANT USAGE ON SCHEMA app TO tenant")
    set_for_database(lab)

    def held_by(kind, **fields):
        return wait_warning(lab, primary, "xmin_held", holder_kind=kind, **fields)

    warning = held_by("prepared", holder=None)
    labs.wait_for("the standby's page to know", lambda: [primary.name] == [
        m["name"] for m in standby.status()["members"] if m.get("has_local_warnings")])
    check("HOME" not in str(warning), f"a user's text is in a command: {warning}")
    check("it's $HOME" in type_command(lab, warning), "the command does not show the name")
    paste(lab, warning["command"].replace('"TABLE pg_catalog.pg_prepared_xacts"',
                                          shlex.quote(f"ROLLBACK PREPARED '{odd}'")))
    type_command(lab, held_by("prepared", holder="order-7"))
    type_command(lab, held_by("session", holder=session))
    warning = held_by("standby")
    check(f"the standby {standby.name} " in warning["what"], str(warning))
    check(reader in type_command(lab, warning), "the standby's session is not listed")
    standby.sql(f"SELECT pg_catalog.pg_terminate_backend({reader})", database="template1")
    held_by("slot", holder="forgotten")
    labs.wait_for("every agent to blame the slot alone", lambda: all(
        ["forgotten" in f["text"] for f in findings(n, "xmin_held")] == [True] for n in lab.nodes))
    follow(lab, "xmin_held", seconds=120)
    check("xids" in standby.status()["outlook"], "the standby is not measured")
    reset_database(lab)


def use_up_ids(lab, option, file):
    """With that option of pg_resetwal, and the file that the next ID needs. -> what ends the hold
    on vacuum"""
    node = lab.nodes[0]
    # A table without its file cannot be vacuumed, so its IDs stay old.
    table = node.sql("DROP TABLE IF EXISTS stuck", "CREATE TABLE stuck AS SELECT 1 AS a",
                     "SELECT pg_relation_filepath('stuck')")
    node.stop_agent()
    node.exec("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "sh", "-ec",
              f"cd {node.pgdata}; mv {table} away; truncate -s 256k {file}; "
              f"{labs.BIN}/pg_resetwal {option} .")
    node.start()
    lab.wait_primary()
    for database in "template0", "template1":
        node.sql("VACUUM", database=database, seconds=120)
    labs.wait_for("the database to be named", lambda: warnings(lab, database=lab.database), 120, 1)

    def release(finding):
        check(" 27% of the" in finding["text"], str(finding))
        set_for_database(lab)
        node.exec("mv", f"{node.pgdata}/away", f"{node.pgdata}/{table}")
    return release


@only_full
def wraparound_and_a_forgotten_slot_are_announced_while_writes_go_on(run):
    """Autovacuum naps, so that it does not do the work of the command."""
    lab = run.cluster(nodes=1, start=False, env={"POSTGRESQL_CONF": "autovacuum_naptime=1h"})
    node = lab.nodes[0]
    node.power_on()
    node.exec("mount", "-t", "tmpfs", "-o", "size=900m", "tmpfs", f"{node.dir}/data")
    lab.start()
    lab.wait_primary().sql("CREATE ROLE tenant", "ALTER DATABASE template0 ALLOW_CONNECTIONS true")
    release = use_up_ids(lab, f"-x {FAR}", f"pg_xact/{FAR >> 20:04X}")
    wait_warning(lab, node, "xid_wraparound")
    follow(lab, "xid_wraparound", before=release, seconds=120)
    reset_database(lab)
    release = use_up_ids(lab, f"-m {FAR},1", f"pg_multixact/offsets/{FAR >> 16:04X}")
    wait_warning(lab, node, "multixact_wraparound")
    follow(lab, "multixact_wraparound", before=release, seconds=120)
    reset_database(lab)

    node.sql("SELECT pg_create_physical_replication_slot('forgotten', true)",
             *["CREATE TABLE t (); DROP TABLE t", "SELECT pg_switch_wal()"] * 13)
    warning = wait_warning(lab, node, "slot_keeps_wal", holder="forgotten")
    check(warning["bytes"] >= 12 << 24, str(warning))
    follow(lab, "slot_keeps_wal", seconds=120)
    disk = node.status()["outlook"]["disks"][0]
    check(disk["total_bytes"] == 900 << 20 and disk["wal_bytes"] >= 1 << 24 and
          10 << 20 < disk["table_bytes"] < 100 << 20, str(disk))


@only_full
def a_warning_outlasts_its_server_but_not_its_role(run):
    lab = run.cluster(failover="declared", env={"POSTGRESQL_CONF": (
        "autovacuum_freeze_max_age=100000|max_prepared_transactions=5")})
    primary = lab.wait_primary()
    other = next(n for n in lab.nodes if n is not primary)
    primary.sql("CREATE TABLE t (n int)", "BEGIN", "PREPARE TRANSACTION 'order-7'")
    primary.sql(USE_XIDS, seconds=120)
    wait_warning(lab, primary, "xmin_held")

    def held():
        return [w for w in primary.status()["drift"] if w["code"] == "xmin_held"]

    def has_figures():
        return "\nhawser_xid_age{" in primary.http("/metrics", seconds=10)[1]

    check(has_figures(), "a running server has no metrics")
    primary.exec("chmod", "0", f"{primary.pgdata}/pg_notify")  # no start gets past that
    lab.hactl("restart", primary.name, "--timeout", "5")
    labs.wait_for("the age", lambda: held()[0].get("measured_ago_s", 0) > 10, 60, saw=held)
    check("order-7" in held()[0]["command"] and " ago)" in held()[0]["what"], str(held()))
    check(not has_figures(), "old figures are given as current")
    lab.hactl("declare", other.ip)
    lab.wait_primary(other)
    labs.wait_for("the former primary to forget", lambda: not held() and not any(
        m.get("has_local_warnings") for m in primary.status()["members"] if m["is_self"]), saw=held)
    primary.exec("chmod", "700", f"{primary.pgdata}/pg_notify")
    lab.wait_healthy()


@only_full
def a_disk_without_inodes_is_announced_and_then_counts_as_full(run):
    lab = run.cluster(nodes=1, start=False)
    node = lab.nodes[0]
    disk = f"{node.dir}/data"
    node.power_on()
    node.exec("mount", "-t", "tmpfs", "-o", "size=20g,nr_inodes=5000", "tmpfs", disk)
    lab.start()
    lab.wait_primary()

    def leave_free(n):
        node.exec("sh", "-ec", f"mkdir -p {disk}/junk; cd {disk}/junk; "
                  f"seq -f {n}.%g $(($(stat -fc %d .) - {n})) | xargs touch")

    def is_said(text):
        return text in lab.hactl("status").stdout

    def remove_junk(_):
        node.exec("rm", "-r", f"{disk}/junk")

    leave_free(300)
    check("of 5000 inodes" in wait_warning(lab, node, "disk_fills")["what"], "inodes are not named")
    check(not is_said("Unhealthy"), "a disk that takes new files counts as full")
    follow(lab, "disk_fills", before=remove_junk, seconds=120)
    leave_free(5)
    labs.wait_for("the server to be sick", lambda: is_said("Unhealthy: n1: its disk is"))
    node.wait_log_line("rule=340 ", "inodes")
    labs.wait_for("the state's disk to be low", lambda: is_said("State disk low"))
    follow(lab, "state_disk_low", before=remove_junk)
    wait_gone(lab, "disk_fills")
    labs.wait_for("the server to be well", lambda: not is_said("Unhealthy"))
