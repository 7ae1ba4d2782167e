"""Damaged data are a fact about a member: found, told, avoided, and repaired."""
import contextlib
import os
import re
import subprocess

import clusters
from harness import check, let_pass, read, scenario, wait_for

PAGE = 8192
ROWS = 5000
METRIC = "hawser_data_damaged"


def fill(lab, *tables):
    """Makes tables that are on every disk and that nothing changes any more."""
    primary = lab.wait_primary()
    for table in tables:
        primary.sql(f"CREATE TABLE {table} WITH (autovacuum_enabled = off) AS"
                    f" SELECT i, md5(i::text) FROM generate_series(1, {ROWS}) i",
                    f"CREATE INDEX {table}_i ON {table} (i)", f"VACUUM FREEZE {table}")
    primary.sql("CHECKPOINT")
    lsn = primary.sql("SELECT pg_current_wal_lsn()")
    for node in lab.databases:
        if node is not primary:
            wait_for("replay",
                     lambda: node.sql(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t")


def hactl(lab, *words):
    done = lab.hactl(*words, seconds=180)
    check(done.returncode == 0, f"hactl {' '.join(words)}: {done.stdout}{done.stderr}")


def empty_buffers(lab, *nodes):
    for node in nodes:
        hactl(lab, "restart", node.name)
        clusters.wait_settled(lab)


def file_of(node, relation):
    return f"{node.pgdata}/" + node.sql(f"SELECT pg_relation_filepath('{relation}')")


def overwrite(path, offset, data):
    """-> what was there"""
    with open(path, "r+b") as f:
        before = os.pread(f.fileno(), len(data), offset)
        os.pwrite(f.fileno(), data, offset)
    return before


def rot(node, table):
    """One sector of block 3 goes bad. -> the arguments with which overwrite() repairs it"""
    place = (file_of(node, table), 3 * PAGE + 4096)
    return (*place, overwrite(*place, b"\xa5" * 512))


def stumble(node, *texts, database=None):
    """A client's statement fails, and the member finds out why."""
    check(node.sql(*texts, check=False, database=database) is None, f"{texts} has worked")
    wait_damage(node, 1)


def wait_damage(node, value):
    wait_for(f"{METRIC} of {node.name} to be {value}", lambda: node.metric(METRIC) == value, 90)


def wait_status(lab, pattern):
    def status():
        return " ".join(lab.hactl("status").stdout.split())
    return wait_for(f"the status to say {pattern}", lambda: re.search(pattern, status()), 60,
                    saw=status)


@contextlib.contextmanager
def locked(node, table):
    """As by a migration: whoever asks for a lock on the table waits."""
    command, env = node.psql(30)
    with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, text=True) as psql:
        print(f"BEGIN; LOCK {table};", file=psql.stdin, flush=True)
        wait_for("the lock", lambda: node.sql(
            f"SELECT granted FROM pg_locks WHERE relation = '{table}'::regclass") == "t")
        yield


def count(node, table="orders"):
    return node.sql(f"SELECT count(*) FROM {table}", check=False)


@scenario
def a_damaged_standby_is_named_gets_no_reads_and_does_not_take_over(run):
    """Also after its restart. It has the most WAL, which the sound standby fetches."""
    lab = run.cluster(failover="auto",
                      env={"HA_SYNC": "off", "HA_BOOT_GRACE_MS": "2000", "HA_HEAL": "off"})
    primary, damaged, sound = lab.nodes
    fill(lab, "orders")
    empty_buffers(lab, damaged)
    rot(damaged, "orders")
    stumble(damaged, "SELECT count(*) FROM orders")
    wait_status(lab, rf"Damaged: {damaged.name}: .*block 3 of base/.*hactl reinit {damaged.name}")
    doctor = lab.hactl("doctor")
    check(doctor.returncode == 1 and "Damaged" in doctor.stdout, doctor.stdout)
    wait_for("the event", lambda: "data_damaged" in lab.hactl("--json", "log").stdout)
    check(damaged.http("/replica")[0] == 503, "the damaged standby gets reads")
    wait_for("the sound standby to get reads", lambda: sound.http("/replica")[0] == 200)

    damaged.stop_agent()
    damaged.start()
    clusters.wait_settled(lab)
    check(damaged.metric(METRIC) == 1, "a restart has ended the damage")

    sender = primary.sql(f"SELECT pid FROM pg_stat_replication WHERE client_addr = '{sound.ip}'")
    primary.exec("kill", "-STOP", sender)
    primary.sql("CREATE TABLE newest AS SELECT 1")
    wait_for("the row", lambda: count(damaged, "newest") == "1")
    primary.power_off()
    check(lab.wait_primary() is sound, "the damaged standby has taken over")
    check((count(sound), count(sound, "newest")) == (str(ROWS), "1"), "rows are missing")

    wait_for("the copy", lambda: lab.hactl("reinit", damaged.name).returncode == 0, 120)
    wait_damage(damaged, 0)
    wait_for("the rows", lambda: count(damaged) == str(ROWS), 120)
    wait_for("the event", lambda: "data_repaired" in lab.hactl("--json", "log").stdout)


@scenario
def a_damaged_primary_hands_over_under_auto_until_all_are_damaged(run):
    """The successor's scrub finds its own damage. It serves on, and no data are replaced."""
    run.leaves_finding("data_damaged")
    lab = run.cluster(nodes=2, witnesses=1, failover="auto")
    first, second = lab.databases
    fill(lab, "orders", "items")
    empty_buffers(lab, second, first)
    writers = run.writers(lab, threads=2)
    rot(second, "items")
    rot(first, "orders")
    check(count(first) is None, "the damage has no effect")
    lab.wait_primary(second)
    check(count(second) == str(ROWS), "the successor lacks rows")

    lab.wait_healthy()
    wait_damage(second, 1)
    wait_status(lab, f"Damaged: {first.name}: .*to have intact data.*Damaged: {second.name}")
    done = lab.hactl("reinit", first.name)
    check(done.returncode != 0 and "damaged" in done.stdout + done.stderr, f"{done}")
    wait_for("reads of the standby", lambda: first.http("/replica")[0] == 200)
    writers.wait_acks(clusters.labs.boottime_ns())
    check(lab.primary() is second, "the role has gone back")
    check(count(first, "items") == str(ROWS), "the only sound copy of a table is gone")
    clusters.no_two_primaries_and_none_lost(writers, lab)


@scenario
def a_damaged_primary_is_not_copied_and_the_offered_commands_repair_it(run):
    """A base backup meets the damage. Under `declared` the primary keeps its role meanwhile."""
    lab = run.cluster(failover="declared", env={"HA_SYNC": "off", "HA_HEAL": "off"})
    primary, sound, other = lab.nodes
    fill(lab, "orders")
    rot(primary, "orders")
    lab.hactl("reinit", other.name, seconds=180)
    wait_damage(primary, 1)
    other.wait_log_line("info ev=clone ", sound.ip, seconds=120)
    check(clusters.wait_settled(lab) is primary, "the primary has moved by itself")
    label = read(f"{other.pgdata}/backup_label.old")
    check("BACKUP FROM: standby" in label, f"the damaged primary was copied: {label}")
    check(count(other) == str(ROWS), "the copy lacks rows")

    offer = wait_status(lab, r"run `hactl (switchover \w+)`, and then run: hactl (reinit \w+)")
    hactl(lab, *offer[1].split())
    clusters.wait_settled(lab)
    hactl(lab, *offer[2].split())
    wait_damage(primary, 0)
    wait_for("all rows everywhere", lambda: all(count(n) == str(ROWS) for n in lab.nodes), 120)


@scenario
def each_kind_of_damage_is_confirmed_and_ends_when_the_data_read_well(run):
    """Or when the table is dropped, truncated or rewritten."""
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    node.sql("CREATE DATABASE shop")
    fill(lab, "mended", "dropped", "missing", "closed", "short", "indexed", "caught")
    empty_buffers(lab, node)

    repair = rot(node, "mended")
    stumble(node, "SELECT count(*) FROM mended")
    with locked(node, "mended"):
        overwrite(*repair)
        wait_damage(node, 0)

    rot(node, "dropped")
    stumble(node, "SELECT count(*) FROM dropped")
    node.sql("DROP TABLE dropped")
    wait_damage(node, 0)

    os.unlink(file_of(node, "missing"))
    stumble(node, "SELECT count(*) FROM missing")
    node.sql("TRUNCATE missing")
    wait_damage(node, 0)

    os.chmod(file_of(node, "closed"), 0)
    stumble(node, "SELECT count(*) FROM closed")
    os.chmod(file_of(node, "closed"), 0o600)
    wait_damage(node, 0)

    os.truncate(file_of(node, "short"), 2 * PAGE)
    stumble(node, "SET enable_seqscan = off", f"SELECT md5 FROM short WHERE i = {ROWS}")
    node.sql("VACUUM FULL short")
    wait_damage(node, 0)

    overwrite(file_of(node, "indexed_i"), PAGE, bytes(PAGE))
    stumble(node, "SET enable_seqscan = off", "SELECT md5 FROM indexed WHERE i = 1")
    node.sql("REINDEX INDEX indexed_i")
    wait_damage(node, 0)

    repair = rot(node, "caught")
    node.sql("DO $$BEGIN PERFORM count(*) FROM caught; EXCEPTION WHEN OTHERS THEN NULL; END$$")
    wait_damage(node, 1)
    overwrite(*repair)
    wait_damage(node, 0)

    for name in ("shop", "postgres"):  # the agent's own sessions use the second
        oid = node.sql(f"SELECT oid FROM pg_database WHERE datname = '{name}'")
        place = (f"{node.pgdata}/base/{oid}/pg_filenode.map", 16)
        before = overwrite(*place, b"\xa5" * 8)
        stumble(node, "SELECT 1", database=name)
        wait_status(lab, f"cannot connect to database {name}")
        overwrite(*place, before)
        wait_damage(node, 0)


@scenario
def an_error_of_an_application_or_in_an_unlogged_table_marks_no_member(run):
    """Hints are taken in order, so the last one, which is true, shows that the others are done."""
    run.leaves_finding("data_damaged")
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    fill(lab, "orders", "items", "scratch")
    node.sql("ALTER TABLE scratch SET UNLOGGED")
    empty_buffers(lab, node)
    rot(node, "scratch")
    check(count(node, "scratch") is None, "the damage has no effect")
    path = node.sql("SELECT pg_relation_filepath('orders')")
    for state, text in (("XX001", f"invalid page in block 3 of relation {path}"),
                        ("XX001", f'could not read block 999 in file "{path}": read only 0 of 1'),
                        ("XX002", 'index "orders_i" contains unexpected zero page at block 999'),
                        ("58P01", 'could not open file "base/5/1": No such file or directory')):
        node.sql(f"DO $$BEGIN RAISE '{text}' USING ERRCODE = '{state}'; END$$", check=False)
    node.sql("SELECT pg_read_file('base/5/1')", check=False)
    node.sql("SELECT 1", database="none", check=False)
    # The function reads the index that is being built, and PostgreSQL itself reports a short file.
    node.sql("CREATE FUNCTION peek(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS"
             " 'BEGIN RETURN (SELECT i FROM public.orders WHERE i = $1); END'")
    node.sql("CREATE INDEX ON orders (peek(i))", check=False)
    node.wait_logged("read only 0 of 8192")

    rot(node, "items")
    stumble(node, "SELECT count(*) FROM items")
    node.wait_logged("ev=damage_found")
    found = re.findall(r"ev=damage_found .*", node.log_text())
    items = node.sql("SELECT pg_relation_filepath('items')")
    check(all(items in line for line in found), f"{found}")


@scenario
def a_switchover_to_a_damaged_member_needs_force_and_then_lasts(run):
    run.leaves_finding("data_damaged")
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", env={"HA_SYNC": "quorum"})
    primary, damaged = lab.databases
    fill(lab, "orders")
    empty_buffers(lab, damaged)
    rot(damaged, "orders")
    stumble(damaged, "SELECT count(*) FROM orders")
    wait_status(lab, f"Commits depend on this standby.*hactl reinit {damaged.name}")
    plan = lab.hactl("plan", damaged.name)
    check("read damaged data" in " ".join(plan.stdout.split()), f"{plan}")
    done = lab.hactl("switchover", damaged.name)
    check(done.returncode == 4 and "--force" in done.stderr, f"{done}")
    hactl(lab, "switchover", damaged.name, "--force")
    wait_for("the old primary to stream", primary.is_streaming)
    let_pass(5)
    check(lab.primary() is damaged, "the role has gone back")


@scenario
def a_wrong_checksum_that_is_not_logged_is_found_by_the_statistics(run):
    run.leaves_finding("data_damaged")
    lab = run.cluster(nodes=1, env={"POSTGRESQL_CONF": "log_min_messages=panic"})
    node = lab.nodes[0]
    fill(lab, "orders")
    empty_buffers(lab, node)
    rot(node, "orders")
    let_pass(3)
    node.sql("DO $$BEGIN PERFORM count(*) FROM orders; EXCEPTION WHEN OTHERS THEN NULL; END$$")
    wait_damage(node, 1)
