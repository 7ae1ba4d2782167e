"""A primary whose storage has lost WAL never replaces the complete copies of its standbys."""
import glob
import json
import os
import shutil

from clusters import labs, wait_settled
from harness import check, only_full, scenario, wait_for
from rejoinlab import BIN, Since, as_postgres, by_hand, cluster, wait_replayed

PAGE = 8192
ENV = {"HA_LOG_LEVEL": "info", "POSTGRES_INITDB_ARGS": "--wal-segsize=1"}
CUT_STREAM = ("add table inet lag; add chain inet lag c { type filter hook input priority 0; }; "
              "add rule inet lag c tcp sport 5432 drop")


def shop(run, failover="declared", **env):
    """-> a cluster with 100 orders before the last checkpoint, and its primary"""
    lab = cluster(run, failover=failover, env={**ENV, **env})
    primary = lab.wait_primary()
    primary.sql("CREATE TABLE orders (note text)")
    order(primary, 100)
    primary.sql("CHECKPOINT")
    return lab, primary


def order(primary, n):
    primary.sql(*["INSERT INTO orders SELECT repeat('x', 200) FROM generate_series(1, 100)"]
                * (n // 100))


def count(node):
    said = node.sql("SELECT count(*) FROM orders", check=False)
    return None if said is None else int(said)


def next_page(primary):
    """-> the file and the offset of a page that the next hundred orders will fill"""
    name, offset = primary.sql(
        f"SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn() + {PAGE})").split("|")
    return f"{primary.pgdata}/pg_wal/{name}", int(offset) // PAGE * PAGE


def zero(place, pages=None):
    """Those pages, or all WAL from there on."""
    path, offset = place
    for later in glob.glob(f"{os.path.dirname(path)}/{'?' * 24}"):
        if pages is None and later > path:
            os.remove(later)
    with open(path, "r+b") as f:
        f.seek(offset)
        f.write(bytes(PAGE * pages if pages else os.path.getsize(path) - offset))


def wait_all_have(lab, orders, primary=None):
    """No server takes writes with fewer, at any moment."""
    def condition():
        on = [n for n in lab.databases if n.init]
        for n in on:
            if n.is_writable():
                has = count(n)
                check(has in (None, orders), f"{n.name} takes writes with {has} of {orders} orders")
        return (primary or lab.primary()).is_writable() and all(count(n) == orders for n in on)
    wait_for(f"every member to have {orders} orders", condition, 120, every=0.2)


def cases(lab):
    return json.loads(lab.hactl("diverged", "--json").stdout or "[]")


def timeline(node):
    return int(node.sql("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"), 16)


def loses_wal(run, pages, everybody=False, **env):
    lab, n1 = shop(run, **env)
    place = next_page(n1)
    order(n1, 400)
    n1.sql("SELECT pg_switch_wal()")
    order(n1, 500)
    wait_replayed(lab)
    off = lab.nodes if everybody else [n1]
    for n in off:
        n.power_off()
    zero(place, pages)
    logs = [Since(n) for n in lab.nodes]
    for n in off:
        n.start()
    wait_all_have(lab, 1000, n1 if lab.failover == "declared" else None)
    check(not any(log.said("ev=clone") for log in logs[1:]), "a complete standby was replaced")
    return logs[0]


@scenario
def a_primary_that_lost_the_end_of_its_wal_fetches_it_before_it_writes(run):
    check(loses_wal(run, None).said("rule=841"), "the loss is not said")


@only_full
def a_bad_page_before_the_last_segment_is_found(run):
    loses_wal(run, 1)


@only_full
def lost_wal_is_found_after_all_machines_lost_power(run):
    loses_wal(run, None, everybody=True, failover="auto", HA_SYNC="quorum")


def reset_wal(node, pgdata):
    node.power_on()
    os.remove(f"{pgdata}/postmaster.pid")
    as_postgres(node, f"{BIN}/pg_resetwal", "-f", pgdata)


@only_full
def a_primary_whose_wal_was_reset_is_rebuilt_and_gets_its_role_back(run):
    lab, n1 = shop(run)
    order(n1, 900)
    wait_replayed(lab)
    n1.power_off()
    reset_wal(n1, n1.pgdata)
    with by_hand(n1) as sql:
        sql("INSERT INTO orders VALUES ('by hand')")
    n1.start()
    wait_all_have(lab, 1000, n1)
    kept = cases(lab)
    check([(c["node"], c["commits"], c["is_saved"]) for c in kept] == [(n1.name, 1, True)],
          f"what was written by hand is not kept: {kept}")


@only_full
def a_reset_between_two_attempts_to_start_is_noticed(run):
    lab, n1 = shop(run)
    order(n1, 900)
    wait_replayed(lab)
    n1.power_off()
    for path in glob.glob(f"{n1.pgdata}/pg_wal/0*"):
        os.truncate(path, 0)
    # A copy is reset, so that the change takes no time and fits between two attempts.
    labs.run("cp", "-a", n1.pgdata, f"{n1.dir}/data/reset")
    reset_wal(n1, f"{n1.dir}/data/reset")
    log = Since(n1)
    n1.start()
    log.wait("does not start")
    Since(n1).wait("ev=postgres_failed")
    os.rename(n1.pgdata, f"{n1.dir}/broken")
    os.rename(f"{n1.dir}/data/reset", n1.pgdata)
    wait_all_have(lab, 1000, n1)


def restored(run, write_on):
    """The primary's volume is put back to a copy that was made after an orderly stop."""
    lab, n1 = shop(run, HA_ON_STOP="stop", POSTGRESQL_CONF="wal_keep_size=0|max_wal_size=2MB|"
                   "min_wal_size=2MB")
    n1.stop_agent()
    labs.run("cp", "-a", f"{n1.dir}/data", f"{n1.dir}/copy")
    n1.start()
    wait_settled(lab)
    order(n1, 900)
    write_on(lab, n1)
    wait_replayed(lab)
    n1.power_off()
    shutil.rmtree(f"{n1.dir}/data")
    os.rename(f"{n1.dir}/copy", f"{n1.dir}/data")
    n1.start()
    wait_all_have(lab, 1000, n1)


@only_full
def a_primary_that_is_restored_from_a_snapshot_catches_up(run):
    restored(run, lambda lab, primary: None)


@only_full
def a_restored_primary_is_rebuilt_if_the_standbys_have_removed_its_wal(run):
    def until_removed(lab, primary):
        name = primary.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")

        def is_gone():
            primary.sql("SELECT pg_switch_wal()", "CHECKPOINT")
            for n in lab.nodes[1:]:
                n.sql("CHECKPOINT")
            return not any(os.path.exists(f"{n.pgdata}/pg_wal/{name}") for n in lab.nodes[1:])
        wait_for("the standbys to remove that WAL", is_gone, 120, every=0.5)
    restored(run, until_removed)


@only_full
def commits_that_only_an_absent_member_has_are_kept(run):
    """Nobody can know that the primary has lost them, so it goes on with a new timeline."""
    lab, n1 = shop(run)
    _, n2, n3 = lab.nodes
    wait_replayed(lab)
    n2.stop_agent()
    n2.exec("nft", CUT_STREAM)
    n2.start()
    wait_for("n2 to run without a stream", lambda: count(n2) == 100)
    place = next_page(n1)
    order(n1, 500)
    wait_for("the orders on n3", lambda: count(n3) == 600)
    n3.power_off()
    n1.power_off()
    zero(place)
    n2.exec("nft", "delete table inet lag")
    n1.start()
    wait_for("a primary with a new timeline", lambda: timeline(n1) > 1, 120)
    n3.start()
    kept = wait_for("a case", lambda: cases(lab), 120)
    check([(c["node"], c["commits"]) for c in kept] == [(n3.name, 5)], f"kept is {kept}")


@only_full
def a_whole_primary_starts_in_place(run):
    lab, n1 = shop(run, HA_ON_STOP="stop")
    order(n1, 900)
    n1.power_off()
    n1.start()
    wait_all_have(lab, 1000, n1)
    wait_settled(lab)
    n1.sql("CREATE UNLOGGED TABLE cache AS SELECT 1")
    lab.nodes[2].power_off()
    n1.stop_agent()
    n1.start()
    wait_all_have(lab, 1000, n1)
    check(timeline(n1) == 1, "a primary with all its WAL began a new timeline")
    check(n1.sql("SELECT count(*) FROM cache") == "1", "an orderly stop emptied an unlogged table")


@only_full
def a_slow_archive_holds_up_no_election(run):
    """A standby without an upstream must find the end of its WAL, although its restore_command
    is always busy."""
    lab, n1 = shop(run, POSTGRESQL_CONF="restore_command=sleep 0.3 && false")
    lab.nodes[2].power_off()
    n1.power_off()
    n1.start()
    wait_all_have(lab, 100, n1)
    check(timeline(n1) > 1, "it went on with its timeline, although n3 may have more of that")
