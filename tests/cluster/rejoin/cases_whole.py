"""A primary whose storage has lost WAL never replaces the complete copies of its standbys."""
import glob
import os
import shutil

from baddisk import (CUT_STREAM, ENV, MEND_STREAM, cases, next_page, put_back, reset_wal,
                     take_snapshot, zero)
from clusters import labs, wait_commits, wait_settled
from harness import check, let_pass, only_full, scenario, wait_for
from rejoinlab import Since, by_hand, check_same, cluster, fail_over, wait_replayed


def shop(run, failover="declared", nodes=3, witnesses=0, **env):
    """-> a cluster with 100 orders before the last checkpoint, and its primary"""
    lab = cluster(run, nodes=nodes, witnesses=witnesses, failover=failover, env={**ENV, **env})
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
    zero(n1, place, pages)
    logs = [Since(n) for n in lab.nodes]
    for n in off:
        n.start()
    wait_all_have(lab, 1000, n1 if lab.failover == "declared" else None)
    check(not any(log.said("ev=clone") for log in logs[1:]), "a complete standby was replaced")
    return logs[0]


@scenario
def a_primary_that_lost_the_end_of_its_wal_fetches_it_before_it_writes(run):
    check(loses_wal(run, None).said("rule=841"), "the loss is not said")


@scenario
def a_standby_that_lost_confirmed_wal_waits_for_the_primary(run):
    """All lose power, so only the log knows what the standby has confirmed."""
    lab, n1 = shop(run, "auto", nodes=2, witnesses=1, HA_SYNC="on", HA_BOOT_GRACE_MS="1000")
    _, n2, witness = lab.nodes
    wait_commits(lab, "held")
    place = next_page(n1)
    order(n1, 400)
    let_pass(3 * labs.stretch())
    for n in lab.nodes:
        n.power_off()
    zero(n2, place, None)
    logs = [Since(n2), Since(witness)]
    n2.start()
    witness.start()
    wait_for("a decision", lambda: n2.is_writable() or any(x.said("rule=247") for x in logs), 60)
    check(not n2.is_writable(), f"{n2.name} serves {count(n2)} of 500 orders")
    wait_for("the way out", lambda: f"hactl accept {n2.name}" in lab.hactl("status").stdout)
    n1.start()
    wait_all_have(lab, 500)


@only_full
def a_bad_page_before_the_last_segment_is_found(run):
    loses_wal(run, 1)


@only_full
def lost_wal_is_found_after_all_machines_lost_power(run):
    loses_wal(run, None, everybody=True, failover="auto", HA_SYNC="quorum")


@scenario
def old_data_wait_for_the_only_standby_after_a_power_cut(run):
    lab, n1 = shop(run, "auto", nodes=2, witnesses=1, HA_SYNC="on", HA_BOOT_GRACE_MS="3000")
    standby, witness = lab.nodes[1:]
    wait_settled(lab)
    labs.let_pass(3)  # the positions that follow a start are recorded
    take_snapshot(n1)
    order(n1, 900)
    labs.let_pass(3)
    for n in lab.nodes:
        n.power_off()
    put_back(n1, "pgdata")
    log = Since(n1)
    n1.start()
    witness.start()
    wait_for("the verdict on the old data",
             lambda: log.said("ev=wal_lost") or log.said("ev=role_change"))
    check(log.said("rule=841 "), "the old data go on without the standby's commits")
    standby.start()
    wait_all_have(lab, 1000)
    check(not cases(lab), "commits are called diverged")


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
    log.wait("rule=329 ")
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


def lose_what_only_the_last_member_has(lab, n1, behind=()):
    """500 orders. All machines lose their power, so nobody remembers how far the WAL reached."""
    wait_replayed(lab)
    for n in behind:
        n.exec("nft", CUT_STREAM)
    place = next_page(n1)
    order(n1, 500)
    wait_for("the orders on the last member", lambda: count(lab.nodes[-1]) == 600)
    for n in lab.nodes:
        n.power_off()
    zero(n1, place)
    for n in behind:
        n.power_on()
        n.exec("nft", MEND_STREAM)
    for n in lab.nodes[:-1]:
        n.start()


def check_kept(lab, node, commits):
    kept = wait_for("a case", lambda: cases(lab), 120)
    check([(c["node"], c["commits"]) for c in kept] == [(node.name, commits)], f"kept is {kept}")


def absent_member_has_more(run, is_paused):
    lab, n1 = shop(run, HA_BOOT_GRACE_MS="3000")
    if is_paused:
        lab.hactl("pause", check=True)
    lose_what_only_the_last_member_has(lab, n1, behind=[lab.nodes[1]])
    wait_for("a primary with a new timeline", lambda: n1.is_writable() and timeline(n1) > 1, 120)
    order(n1, 900)
    lab.nodes[2].start()
    check_kept(lab, lab.nodes[2], 5)
    wait_all_have(lab, 1000, n1)


@only_full
def commits_that_only_an_absent_member_has_are_kept(run):
    """Nobody can know that the primary has lost them, so it goes on with a new timeline."""
    absent_member_has_more(run, is_paused=False)


@only_full
def a_paused_cluster_begins_a_new_timeline_too(run):
    absent_member_has_more(run, is_paused=True)


@scenario
def of_two_members_the_absent_one_keeps_what_the_primary_has_lost(run):
    """The primary cannot begin a timeline alone, and writes over those positions."""
    lab, n1 = shop(run, nodes=2, HA_BOOT_GRACE_MS="3000",
                   POSTGRESQL_CONF="wal_keep_size=0|max_wal_size=2MB|min_wal_size=2MB")
    lose_what_only_the_last_member_has(lab, n1)
    lab.wait_primary(n1)
    # Only now, because a checkpoint could have taken the WAL from the standby's first copy.
    n1.alter_system("max_slot_wal_keep_size = 0")
    order(n1, 900)
    n1.sql(*["SELECT pg_switch_wal()", "CHECKPOINT"] * 3)  # no WAL is left to compare
    n1.power_off()
    n1.start()
    lab.wait_primary(n1)
    # Otherwise the checkpoint after each new segment takes the WAL from the copy that follows.
    n1.alter_system("max_slot_wal_keep_size = -1")
    lab.nodes[1].start()
    check_kept(lab, lab.nodes[1], 5)
    wait_all_have(lab, 1000, n1)


@only_full
def of_two_members_one_that_is_cut_off_takes_no_other_wal(run):
    lab, n1 = shop(run, nodes=2, HA_BOOT_GRACE_MS="3000")
    n2 = lab.nodes[1]
    place = next_page(n1)
    order(n1, 500)
    wait_replayed(lab)
    log = Since(n2)
    n1.power_off()
    log.wait("rule=843")
    lab.cut(n2)
    zero(n1, place)
    n1.start()
    lab.wait_primary(n1)
    order(n1, 900)
    lab.heal()
    check_kept(lab, n2, 5)
    wait_all_have(lab, 1000, n1)


@only_full
def of_two_members_a_standby_with_less_streams_on(run):
    lab, n1 = shop(run, nodes=2, HA_BOOT_GRACE_MS="3000")
    wait_replayed(lab)
    for n in reversed(lab.nodes):
        n.power_off()
    n1.start()
    lab.wait_primary(n1)
    order(n1, 900)
    log = Since(lab.nodes[1])
    lab.nodes[1].start()
    wait_all_have(lab, 1000, n1)
    check(not log.said("ev=clone") and not cases(lab), "a part of the primary's WAL was replaced")


def wait_heard(node, primary):
    written = primary.sql("SELECT pg_current_wal_flush_lsn()")
    wait_for(f"{node.name} to hear of {written}", lambda: any(
        primary.sql(f"SELECT '{m['lsn']}' >= '{written}'::pg_lsn") == "t"
        for m in node.status()["members"] if m["address"] == primary.ip))


@only_full
def synchronous_commits_wait_for_the_member_that_has_them(run):
    lab, n1 = shop(run, failover="auto", HA_SYNC="quorum")
    _, n2, n3 = lab.nodes
    wait_replayed(lab)
    n2.exec("nft", CUT_STREAM)
    place = next_page(n1)
    order(n1, 900)
    wait_heard(lab.nodes[1], n1)
    n3.power_off()
    n1.power_off()
    zero(n1, place)
    n2.exec("nft", MEND_STREAM)
    n1.start()
    wait_for("the loss to be known", lambda: n1.metric("hawser_wal_lost") == 1)
    wait_for("the wait for n3", lambda: n3.name in lab.hactl("status").stdout and count(n1))
    check(not lab.writable(), "writes go on without commits that were acknowledged")
    n3.start()
    wait_all_have(lab, 1000)


@only_full
def wal_that_no_member_has_is_given_up_only_with_consent(run):
    lab, n1 = shop(run)
    wait_replayed(lab)
    for n in lab.nodes[1:]:
        n.exec("nft", CUT_STREAM)
    place = next_page(n1)
    order(n1, 900)
    wait_heard(lab.nodes[1], n1)
    n1.power_off()
    zero(n1, place)
    for n in lab.nodes[1:]:
        n.exec("nft", MEND_STREAM)
    n1.start()
    wait_for("the status to ask", lambda: count(n1) == 100 and f"hactl switchover {n1.name}"
             in lab.hactl("status").stdout, 120)
    check(not lab.writable(), "writes go on without consent")
    lab.hactl("switchover", n1.name, check=True)
    wait_all_have(lab, 100, n1)


def write_on_old_data(node):
    """More WAL than the standbys have, so that no position shows what is missing."""
    put_back(node, "pgdata")
    node.power_on()
    with by_hand(node) as sql:
        sql("CREATE TABLE by_hand AS SELECT generate_series(1, 50000)")


@only_full
def old_data_that_were_started_by_hand_replace_nothing(run):
    lab, n1 = shop(run)
    take_snapshot(n1)
    order(n1, 900)
    wait_replayed(lab)
    n1.power_off()
    write_on_old_data(n1)
    n1.start()
    wait_all_have(lab, 1000, n1)
    check_kept(lab, n1, 1)
    check_same(lab)


@only_full
def a_fork_that_no_history_file_shows_is_not_rewound(run):
    """pg_rewind would keep what the data have before the failover's fork."""
    lab, n1 = shop(run, failover="auto")
    take_snapshot(n1)
    order(n1, 900)
    n1.sql("CHECKPOINT")
    wait_replayed(lab)
    fail_over(lab, n1)
    put_back(n1, "pgdata")
    n1.power_on()
    with by_hand(n1) as sql:
        sql("CREATE TABLE by_hand AS SELECT 1")
        sql("CHECKPOINT")
        sql("BEGIN; CREATE TABLE filler AS SELECT generate_series(1, 50000); ROLLBACK")
    log = Since(n1)
    n1.start()
    log.check_copied("same timeline")
    wait_all_have(lab, 1000)
    check_kept(lab, n1, 1)
    check_same(lab)


@only_full
def reset_data_can_be_accepted_and_an_absent_copy_is_kept(run):
    lab, n1 = shop(run, HA_BOOT_GRACE_MS="3000")
    wait_replayed(lab)
    for n in lab.nodes:
        n.power_off()
    shutil.rmtree(lab.nodes[1].pgdata)
    reset_wal(n1, n1.pgdata)
    for n in lab.nodes[:2]:
        n.start()
    wait_for("the loss to be known", lambda: n1.metric("hawser_wal_lost") == 1, 120)
    wait_for("the accept", lambda: lab.hactl("accept", n1.name, "--force").returncode == 0, 120)
    wait_all_have(lab, 100, n1)
    lab.nodes[2].start()
    kept = wait_for("a case", lambda: cases(lab), 120)
    check(kept[0]["node"] == "n3" and kept[0]["commits"] > 0, f"kept is {kept}")
    wait_all_have(lab, 100, n1)


@only_full
def a_clean_stop_that_the_log_has_missed_keeps_unlogged_rows(run):
    lab, n1 = shop(run, HA_BOOT_GRACE_MS="3000")
    n1.sql("CREATE UNLOGGED TABLE cache AS SELECT 1")
    for n in lab.nodes[1:]:
        n.stop_agent()
    n1.stop_agent()
    lab.nodes[2].power_off()
    for n in lab.nodes[:2]:
        n.start()
    wait_all_have(lab, 100, n1)
    check(n1.sql("SELECT count(*) FROM cache") == "1", "an orderly stop emptied an unlogged table")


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
