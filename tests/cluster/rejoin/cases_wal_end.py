"""A failover is right wherever the WAL ends: the first commit after it is in the standby's files.

HAWSER_WAL_END_SEEDS=A..B gives the sweep other cells.
"""
import concurrent.futures
import os
import shutil
import signal
import time

import clusters
import lab as labs
from harness import check, only_full, scenario, wait_for
from rejoinlab import Since
from wal_ends import SEGMENT, Cell, arrange, draw, has_commit, position, stop_at_rest

INSERT = "INSERT INTO cells VALUES (txid_current()) RETURNING xid"
SETTINGS = "autovacuum=off|wal_buffers=64kB|wal_writer_delay=10ms|wal_keep_size=32MB"
DIVERGED = "missing from the current database"


def cluster(run, has_archive=False, awaited=""):
    """The lease is the long one, so that only the test makes failovers. Nothing is restored until
    the archive has a file that matches `awaited`."""
    env = {"POSTGRES_INITDB_ARGS": "--wal-segsize=1", "POSTGRESQL_CONF": SETTINGS,
           "HA_SHORT_LEASE_MS": "0", "HA_LOG_LEVEL": "info"}
    if has_archive:
        archive = f"{run.dir}/archive"
        os.mkdir(archive)
        shutil.chown(archive, "postgres")
        env["POSTGRESQL_CONF"] += (
            f"|archive_mode=on|restore_command='ls {archive}/{awaited} >/dev/null 2>&1 && "
            f"cp {archive}/%f %p 2>/dev/null'"
            f"|archive_command='cp %p {archive}/%f.new && mv {archive}/%f.new {archive}/%f'")
    lab = run.cluster(env=env, start=False)
    lab.start()
    wait_whole(lab).sql("CREATE TABLE cells (xid bigint)")
    return lab


def wait_whole(lab):
    primary = clusters.wait_settled(lab)
    clusters.wait_commits(lab, "held")
    return primary


def play(run, lab, cell):
    old = wait_whole(lab)
    ahead, other = (n for n in lab.nodes if n is not old)
    logs = {n: Since(n) for n in lab.nodes}
    check(any(arrange(cell, old, ahead, other) for _ in range(5)), f"{cell} cannot be arranged")
    if cell.restarts:
        other.power_off()
    old.power_off() if cell.death == "power" else old.kill_postmaster()
    if cell.restarts:
        other.start()
    new = lab.wait_primary() if cell.restarts else lab.wait_successor(old)
    began = time.monotonic()
    xid = new.sql(INSERT, seconds=20)
    new.power_off()
    run.note(f"{cell}: a commit after {time.monotonic() - began:.1f} s")
    check(has_commit([n for n in lab.nodes if n is not new], new, xid),
          f"{cell}: no standby has the commit")
    for n in (ahead, other):
        check(not logs[n].said("PANIC|ev=clone|ev=rewind|ev=postgres_stopped"),
              f"{cell}: {n.name} has not simply followed")
    for n in lab.nodes:
        if not n.init:
            n.start()
    check(wait_whole(lab).sql(f"SELECT count(*) FROM cells WHERE xid = {xid}") == "1",
          f"{cell}: the row is lost")
    check(not any(log.said("PANIC") for log in logs.values()), f"{cell}: a server has panicked")


@scenario
def a_failover_inside_a_record_loses_no_later_commit(run):
    lab = cluster(run)
    play(run, lab, Cell("torn", length=200_000))
    play(run, lab, Cell("torn", length=16, death="crash"))
    play(run, lab, Cell("torn", page=1, length=3 * SEGMENT, other="segment", restarts=True))


@scenario
def a_standby_with_a_gap_at_the_fork_confirms_no_commit(run):
    """An agent follows no link in pg_wal, and so cannot void the torn record here."""
    lab = cluster(run)
    old, *standbys = lab.nodes
    check(any(arrange(Cell("torn", length=500_000), *lab.nodes) for _ in range(5)), "no torn end")
    for n in standbys:
        name = f"{1:08X}{position(n, 'pg_last_wal_receive_lsn') // SEGMENT:016X}"
        labs.run("truncate", "-s", str(SEGMENT), f"{n.dir}/zeroes")
        labs.run("ln", "-sf", f"{n.dir}/zeroes", f"{n.pgdata}/pg_wal/{name}")
    old.power_off()
    new = lab.wait_successor(old)
    other, = (n for n in standbys if n is not new)
    other.wait_logged("is ahead of the")

    def commit():
        xid = new.sql(INSERT, check=False, seconds=30)
        return xid is None or has_commit([other], new, xid)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        is_right = threads.submit(commit)
        wait_for("the commit to wait", lambda: new.poll(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") != "0")
        new.sql("SELECT pg_switch_wal()")
        check(is_right.result(), "the only standby lacks an acknowledged commit")
    check(has_commit([other], new, wait_for("a commit", lambda: new.sql(INSERT, check=False))),
          "the standby has not closed its gap")


def silence(node):
    """Stops the process that writes the pulse page, so that the agent has to ask over SQL."""
    writer = node.process("ha_fence \0")
    stop_at_rest(writer)
    wait_for("a silent page", lambda: node.metric("hawser_pulse_age_seconds") > 3)
    return writer


def fork_from_the_archive(run, is_silent):
    """The new timeline's first record ends in the next segment, which the standby then asks for."""
    lab = cluster(run, has_archive=True, awaited="00000002" + "?" * 16)
    old, *standbys = lab.nodes
    writers = {n: silence(n) for n in standbys if is_silent}
    check(any(arrange(Cell("commit", length=-8), *lab.nodes) for _ in range(5)), "no such end")
    for n, peer in zip(standbys, reversed(standbys)):
        n.exec("nft", "add table inet shut; add chain inet shut input { type filter hook input "
               f"priority 0; ip saddr {peer.ip} tcp dport 5432 reject with tcp reset; }}")
    logs = {n: Since(n) for n in standbys}
    old.power_off()
    new = lab.wait_successor(old)
    other, = (n for n in standbys if n is not new)
    if is_silent:
        writers[new].kill(signal.SIGCONT)
    logs[other].wait(r'restored log file "00000002\w{16}"')
    later = Since(other)
    tries = 20 if is_silent else 4  # five a second, and a silent server is asked once a second
    wait_for("the agent to have looked", lambda: (
        logs[other].said(DIVERGED) or later.text().count("refused") >= tries))
    check(position(other, "pg_last_wal_receive_lsn") > position(other, "pg_last_wal_replay_lsn"),
          "the standby has not asked for the next segment")
    new.exec("nft", "delete table inet shut")
    check(not logs[other].said(DIVERGED), "it is taken for diverged")
    check(has_commit([other], new, new.sql(INSERT, seconds=20)), "no standby has the commit")


@scenario
def a_standby_that_gets_the_fork_from_the_archive_has_not_diverged(run):
    fork_from_the_archive(run, is_silent=False)


@scenario
def a_silent_standby_that_gets_the_fork_from_the_archive_has_not_diverged(run):
    fork_from_the_archive(run, is_silent=True)


def sweep(run, has_archive):
    usual = f"{labs.PG_MAJOR * 100}..{labs.PG_MAJOR * 100 + 51}"
    first, last = map(int, os.environ.get("HAWSER_WAL_END_SEEDS", usual).split(".."))
    lab = cluster(run, has_archive)
    for seed in range(first + has_archive, last + 1, 2):
        play(run, lab, draw(seed))


@only_full
def a_failover_is_right_wherever_the_wal_ends(run):
    sweep(run, has_archive=False)


@only_full
def a_failover_is_right_wherever_the_wal_ends_with_an_archive(run):
    sweep(run, has_archive=True)
