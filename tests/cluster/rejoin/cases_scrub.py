"""A scrub finds damage that nobody has read, raises no false alarm, and leads to a healing."""
import fcntl
import json
import os
import struct
import threading

import clusters
import disks
import lab as labs
from cases_damage import (METRIC, PAGE, ROWS, count, empty_buffers, file_of, fill, hactl, locked,
                          overwrite, rot, wait_damage, wait_status)
from harness import Skip, check, scenario, wait_for

FIBMAP = 1
CACHE_ATTEMPTS = 5
KINDS = {
    "byte": ("invalid block 9", lambda path: overwrite(path, 9 * PAGE + 8000, b"\xa5")),
    "garbage": ("invalid block 9", lambda path: overwrite(path, 9 * PAGE, b"\xaa" * PAGE)),
    "zeroes": ("empty block 9", lambda path: overwrite(path, 9 * PAGE, bytes(PAGE))),
    "short": ("missing block 9", lambda path: os.truncate(path, 9 * PAGE)),
    "missing": ("missing block 0", os.unlink)}


def scrub(lab, *nodes):
    """-> the exit status, and the members' rows by name"""
    done = lab.hactl("--json", "scrub", "start", *[n.name for n in nodes], "--wait", seconds=300)
    check(done.returncode in (0, 1), f"{done}")
    return done.returncode, {row["name"]: row for row in json.loads(done.stdout)}


def passes(lab, *nodes):
    status, rows = scrub(lab, *nodes)
    check(status == 0 and all("passed" in row for row in rows.values()), f"{rows}")


def passed(lab, node):
    rows = json.loads(lab.hactl("--json", "scrub").stdout)
    return next(row.get("passed") for row in rows if row["name"] == node.name)


def wait_healed(node):
    node.wait_logged("ev=discard", seconds=180)
    log = node.log_text()
    check(log.index("ev=heal") < log.rindex("ev=scrub_passed") < log.index("ev=discard"),
          "the old data were removed before the copy had passed")
    check((node.metric(METRIC), count(node)) == (0, str(ROWS)), "the copy lacks rows")


@scenario
def a_scrub_finds_a_page_of_zeroes_and_the_standby_is_healed(run):
    """No query fails on such a page. The time of the copy's pass outlasts a restart."""
    lab = run.cluster(env={"HA_SYNC": "quorum"})
    primary, damaged, _ = lab.nodes
    fill(lab, "orders")
    damaged.sql("CHECKPOINT")
    KINDS["zeroes"][1](file_of(damaged, "orders"))
    status, rows = scrub(lab, damaged)
    check(status == 1 and "empty block 9" in rows[damaged.name]["damage"], f"{rows}")
    damaged.wait_logged("ev=heal", seconds=120)
    check(passed(lab, primary), "the source has passed no scrub")
    wait_healed(damaged)

    before = wait_for("the time of the pass", lambda: passed(lab, damaged))
    damaged.stop_agent()
    damaged.start()
    clusters.wait_settled(lab)
    check(passed(lab, damaged) == before and before[:19] in lab.hactl("scrub").stdout,
          "a restart has lost the age")


def cached_pages(path):
    return int(labs.run("fincore", "--noheadings", "--output=PAGES", path).stdout)


def scrub_without_changing_the_cache(lab, hot, cold):
    """The kernel may evict pages at any time, but a faulty scrub would fail every attempt."""
    seen = []
    for _ in range(CACHE_ATTEMPTS):
        with open(hot, "rb") as kept, open(cold, "rb") as dropped:
            kept.read()
            os.fsync(dropped.fileno())
            os.posix_fadvise(dropped.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = cached_pages(hot), cached_pages(cold)
        result = scrub(lab)
        after = cached_pages(hot), cached_pages(cold)
        if before[0] > before[1] and after == before:
            return result
        seen.append((before, after))
    raise labs.LabError(f"the scrub has changed the cached pages of the two tables: {seen}")


@scenario
def a_scrub_reads_the_disk_and_leaves_the_cache_alone(run):
    """The standby's file system lies in memory, and has nothing but its cache."""
    run.leaves_finding("data_damaged")
    if not disks.are_available():
        raise Skip("there are no loop devices")
    lab = run.cluster(nodes=2, env={"HA_HEAL": "off", "HA_SCRUB_EVERY": "0"}, start=False)
    node, in_memory = lab.nodes
    disk = disks.Disk(node)
    in_memory.power_on()
    in_memory.exec("mount", "-t", "tmpfs", "tmpfs", f"{in_memory.dir}/data")
    lab.start()
    clusters.wait_settled(lab)
    fill(lab, "hot", "cold")
    hot, cold = (f"/proc/{node.init.pid}/root{file_of(node, table)}" for table in ("hot", "cold"))
    status, rows = scrub_without_changing_the_cache(lab, hot, cold)
    check(status == 0 and [n for n in rows if rows[n].get("has_read_cache")] == [in_memory.name],
          f"{rows}")
    check(f"{in_memory.name} does not allow reads that bypass" in lab.hactl("scrub").stdout,
          "hactl does not say that the cache was read")

    with open(hot, "rb") as f:
        size = os.fstatvfs(f.fileno()).f_bsize
        block, = struct.unpack("I", fcntl.ioctl(f, FIBMAP, struct.pack("I", 9 * PAGE // size)))
    overwrite(disk.image, block * size, b"\x55" * size)
    status, rows = scrub(lab, node)
    check(status == 1 and "invalid block 9" in rows[node.name]["damage"], f"{rows}")


@scenario
def a_scrub_finds_each_kind_of_damage_on_a_standby_and_on_the_primary(run):
    """The standby has just restarted, so its first invalid page waits for a checkpoint."""
    lab = run.cluster(nodes=2, witnesses=1, env={"HA_HEAL": "off", "HA_SCRUB_EVERY": "0"})
    primary, standby = lab.databases
    fill(lab, "orders")
    empty_buffers(lab, standby)
    for node in (standby, primary):
        path = file_of(node, "orders")
        with open(path, "rb") as f:
            sound = f.read()
        for kind, (text, spoil) in KINDS.items():
            spoil(path)
            status, rows = scrub(lab, node)
            check(status == 1 and text in rows[node.name].get("damage", ""), f"{kind}: {rows}")
            with open(path, "wb") as f:
                f.write(sound)
            os.chown(path, os.stat(node.pgdata).st_uid, -1)
            wait_damage(node, 0)
    standby.wait_log_line("ev=scrub ", "checkpoint")
    passes(lab)


@scenario
def writes_migrations_and_lag_are_no_damage_and_wait_for_no_scrub(run):
    """First each of the two has fewer pages than the other: by lag, and by a vacuum."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared", env={"HA_SYNC": "off"})
    hactl(lab, "settings", "set", "hot_standby_feedback=off", "wal_receiver_timeout=2min")
    primary, standby = lab.databases
    fill(lab, "orders", "items", "shrunk", "held")
    standby.sql("SELECT pg_wal_replay_pause()")
    primary.sql(f"INSERT INTO orders SELECT i, 'x' FROM generate_series(1, {ROWS}) i", "CHECKPOINT")
    passes(lab, standby)
    standby.sql("SELECT pg_wal_replay_resume()")

    sender = primary.sql("SELECT pid FROM pg_stat_replication")
    primary.exec("kill", "-STOP", sender)
    primary.sql("DELETE FROM shrunk WHERE i > 100", "VACUUM shrunk")
    check(os.path.getsize(file_of(primary, "shrunk")) == PAGE, "the vacuum has kept the pages")
    hactl(lab, "scrub", "start", primary.name)
    primary.wait_logged("debug ev=scrub ", "ev=damage_found", "ev=scrub_passed", seconds=120)
    primary.exec("kill", "-CONT", sender)
    primary.wait_log_line("debug ev=scrub ", standby.ip)  # it retries because of the standby

    rows = f"SELECT i, md5(i::text) FROM generate_series(1, {ROWS}) i"
    faults, is_over = [], threading.Event()

    def migrate():
        while not is_over.is_set() and not faults:
            try:
                primary.sql("SET lock_timeout = '2s'", f"INSERT INTO shrunk {rows}",
                            f"CREATE TABLE brief AS {rows}", "CREATE DATABASE brief", "CHECKPOINT",
                            "DELETE FROM shrunk WHERE i > 100", "VACUUM shrunk", "DROP TABLE brief",
                            "TRUNCATE items", f"INSERT INTO items {rows}", "VACUUM FULL orders",
                            "DROP DATABASE brief", seconds=120)
            except labs.LabError as fault:
                faults.append(fault)
    thread = threading.Thread(target=migrate)
    thread.start()
    try:
        for _ in range(3):
            passes(lab)
    finally:
        is_over.set()
        thread.join()
    with locked(primary, "held"):
        passes(lab)
    check(not faults, f"{faults}")
    check(not any("ev=damage_found" in n.log_text() for n in lab.databases), "a false alarm")


@scenario
def the_schedule_finds_a_damaged_primary_which_hands_over_and_is_healed(run):
    lab = run.cluster(failover="auto")
    damaged = lab.nodes[0]
    fill(lab, "orders")
    writers = run.writers(lab, threads=2)
    rot(damaged, "orders")
    hactl(lab, "settings", "set", "HA_SCRUB_EVERY=10s", "--on", damaged.name)
    wait_healed(damaged)
    check(lab.primary() is not damaged, "the primary was replaced in its role")
    clusters.no_two_primaries_and_none_lost(writers, lab)


@scenario
def a_scrub_says_what_it_cannot_find_and_why_it_gives_up(run):
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    node.stop_agent()
    node.exec("runuser", "-u", "postgres", "--", f"{labs.BIN}/pg_checksums", "-d", node.pgdata)
    node.start()
    lab.wait_primary()
    done = lab.hactl("scrub", "start", "--wait", seconds=120)
    check(done.returncode == 0 and "Data checksums are off" in done.stdout, f"{done}")

    node.sql("CREATE DATABASE shop",
             "UPDATE pg_database SET datcollate = 'none' WHERE datname = 'shop'")
    status, rows = scrub(lab)
    check(status == 1 and "failure" in rows[node.name], f"{rows}")
    wait_status(lab, "could not finish its background check")
    check((node.metric("hawser_scrub_failed"), node.metric(METRIC)) == (1, 0), "the metrics")


@scenario
def a_healing_removes_no_data_to_make_room(run):
    """An operator's reinit does."""
    lab = run.cluster(nodes=2, start=False, env={"HA_DISK_RESERVE": "0", "HA_SYNC": "off",
                                                 "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    node = lab.databases[1]
    node.power_on()
    node.exec("mount", "-t", "tmpfs", "-o", "size=115m,mode=755", "tmpfs", "/mnt")
    node.env["PGDATA"] = "/mnt/data"
    lab.start()
    lab.wait_healthy()
    fill(lab, "orders", "items")
    node.sql("CHECKPOINT")
    node.exec("truncate", "-s0", "/mnt/data/" + node.sql("SELECT pg_relation_filepath('orders')"))
    hactl(lab, "scrub", "start", node.name)
    node.wait_log_line("ev=postgres_failed ", "hactl reinit", seconds=120)
    wait_status(lab, f"not enough disk space for a second copy.*hactl reinit {node.name}")
    wait_for("the old data to serve", lambda: count(node, "items") == str(ROWS))
    wait_for("the copy", lambda: lab.hactl("reinit", node.name).returncode == 0, 120)
    wait_for("the rows", lambda: count(node) == str(ROWS), 120)
