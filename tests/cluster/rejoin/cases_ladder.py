"""The ladder: stream on, else pg_rewind, else a copy; and whatever can go wrong on it."""
import glob
import os
import shutil

from rejoinlab import (Since, by_hand, check_same, cluster, fail_over, process, stall_after,
                       unstall, wait_back, wait_ready, wait_replayed, write_by_hand)
from clusters import labs, no_two_primaries_and_none_lost
from harness import check, only_full, scenario

BIG = ("CREATE TABLE big AS SELECT i, repeat(md5(i::text), 30) AS t"
       " FROM generate_series(1, 60000) i")  # some 60 MB


@scenario
def each_rung_of_the_ladder(run):
    """Rewound; without the rights for it, and without the WAL for it, copied; never writable."""
    lab = cluster(run, failover="auto")
    old = lab.wait_primary()
    w = run.writers(lab)
    wait_replayed(lab)
    new = fail_over(lab, old)
    write_by_hand(old)
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_rewound()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab, may_lose=True)
    lab.wait_healthy()

    logs = {n: Since(n) for n in lab.databases}
    old, new = new, fail_over(lab, new)
    logs[new].wait(r"debug ev=rewind_source ")  # it gives the right, once for each promotion
    right = "pg_read_binary_file(text, bigint, bigint, boolean)"
    new.sql(f"REVOKE EXECUTE ON FUNCTION {right} FROM replicator")
    write_by_hand(old)
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_copied(r"rewind: .*permission denied")
    lab.wait_healthy()

    logs = {n: Since(n) for n in lab.databases}
    old, new = new, fail_over(lab, new)
    logs[new].wait(r"debug ev=rewind_source ")  # the right that was revoked is back
    write_by_hand(old, more=["CHECKPOINT", "SELECT pg_switch_wal()", "CREATE TABLE x (i int)",
                             "CHECKPOINT", "SELECT pg_switch_wal()"])
    segments = sorted(glob.glob(f"{old.pgdata}/pg_wal/0000*[0-9A-F]"))
    for path in segments[:-2]:
        os.remove(path)
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_copied(r"rewind: .*(could not find previous WAL record|could not open file)")
    lab.wait_healthy()
    check_same(lab)


@scenario
def a_rewind_that_is_killed_in_the_middle(run):
    """Half-rewound data are never started: a copy takes their place, and they are kept aside."""
    lab = cluster(run, failover="auto", env={"HA_KEEP_OLD": "1"})
    old = lab.wait_primary()
    new = fail_over(lab, old)
    write_by_hand(old)
    new.sql(BIG, seconds=60)
    stall_after(old, new, 8)
    log = Since(old)
    old.start()
    log.wait(r"ev=swap .*\.old/data", 120)
    rewind = labs.wait_for("pg_rewind to start", lambda: process(old, "pg_rewind", ".old/data"))
    labs.wait_for("pg_rewind to stand in the middle", lambda: new.sql(
        "SELECT wait_event FROM pg_stat_activity WHERE application_name = 'hawser_copy'"
        " ORDER BY backend_start DESC LIMIT 1", check=False) == "ClientWrite", 60, every=0.1)
    check(rewind.alive(), "pg_rewind has ended")
    old.power_off()
    check(not os.path.exists(f"{old.pgdata}/PG_VERSION"), "a half-rewound PGDATA could be started")
    with open(f"{old.pgdata}.old/hawser-side-directory", encoding="ascii") as f:
        check(f.read() == "rewinding\n", "the marker does not say that it is being rewound")
    os.mkdir(f"{old.pgdata}.old/wal")  # as a rewind of release 12ec0e0c leaves it
    os.link(f"{old.pgdata}.old/data/PG_VERSION", f"{old.pgdata}.old/wal/000000010000000000000001")
    shutil.chown(f"{old.pgdata}.old/wal", "postgres")
    unstall(old)
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_copied("rule=371 .*pg_rewind")
    check(not log.said(r"rewind: ok"), "it was rewound a second time")
    labs.wait_for("what was replaced to be kept as the one before",
                  lambda: os.path.isdir(f"{old.pgdata}.old.1/data")
                  and not os.path.exists(f"{old.pgdata}.old"), 30)
    check(not os.path.exists(f"{old.pgdata}.old.1/wal"), "the links to its WAL still hold room")
    lab.wait_healthy()
    check_same(lab)


def wait_half_copied(node):
    """What the node says of itself when a fifth of the copy is there."""
    def progress():
        status = node.status()
        me = [m for m in status["members"] if m["is_self"]]
        return me and me[0].get("clone_percent", 0) >= 20 and me[0]
    return labs.wait_for("the copy to be in the middle", progress, 60, every=0.1)


@scenario
def a_half_copied_standby_is_not_elected_though_it_is_alone(run):
    """The primary dies while its only standby is copied from it: nobody reigns until it is back."""
    lab = cluster(run, nodes=2, witnesses=1, failover="auto")
    old, half = lab.databases
    old.sql(BIG, seconds=60)
    wait_replayed(lab)
    half.power_off()
    shutil.rmtree(half.pgdata)
    half.start(HA_CLONE_RATE="4MB")
    wait_half_copied(half)
    old.power_off()

    def reason():
        return [m["unfit"] for m in half.status()["members"] if m["is_self"] and m["unfit"]]
    said = labs.wait_for("the members to say why they elect nobody", reason, 60)
    run.note(f"unfit: {said[0]}")
    labs.holds_for("a half-copied standby is not elected", lambda: not half.is_writable(), 5)
    check(not os.path.exists(f"{half.pgdata}/PG_VERSION"), "half a copy took the place of PGDATA")
    old.start()
    lab.wait_primary(old)
    wait_back(lab, half)
    lab.wait_healthy()
    check_same(lab)


@scenario
def a_source_that_dies_in_the_middle_of_a_copy(run):
    """The half-copied member is nobody's candidate; it copies from the next primary."""
    lab = cluster(run, failover="auto")
    old = lab.wait_primary()
    old.sql(BIG, seconds=60)
    wait_replayed(lab)
    half = lab.nodes[2]
    half.power_off()
    shutil.rmtree(half.pgdata)
    log = Since(half)
    half.start(HA_CLONE_RATE="4MB")
    me = wait_half_copied(half)
    check(me["clone_done_bytes"] > 0 and me["clone_bytes_per_second"] < 8 << 20,
          f"progress: {me.get('clone_done_bytes')} at {me.get('clone_bytes_per_second')} B/s")
    new = fail_over(lab, old)
    check(new is lab.nodes[1], "the half-copied member was elected")
    log.wait("ev=postgres_failed ")
    check(not log.said(r"clone: ok"), "a copy without its end counts")
    half.power_off()
    half.start(HA_CLONE_RATE=None)  # what is half is removed, and copied anew
    wait_back(lab, half)
    check(log.said(rf"rule=371 .*\b{new.ip}\b"), "it did not copy from the new primary")
    old.start()
    lab.wait_healthy()
    check_same(lab)


@scenario
def tablespaces_are_copied_and_rewound(run):
    """Tables in a tablespace survive a copy from a replica, a second copy, and a rewind."""
    lab = run.cluster(failover="auto", start=False)
    space = f"{lab.dir}/space"
    os.makedirs(space)
    for n in lab.nodes:
        n.power_on()
        own = f"{n.dir}/space"
        os.makedirs(own)
        shutil.chown(own, "postgres", "postgres")
        n.exec("mount", "--bind", own, space)
    lab.start()
    lab.wait_healthy()
    old = lab.wait_primary()
    old.sql(f"CREATE TABLESPACE far LOCATION '{space}'")
    old.sql("CREATE TABLE spaced (i int) TABLESPACE far; INSERT INTO spaced VALUES (1), (2)")
    wait_replayed(lab)
    wait_ready(lab)
    third = lab.nodes[2]
    for _ in range(2):  # the second time the first copy's directory is in the way
        third.stop_agent()
        shutil.rmtree(third.pgdata)
        log = Since(third)
        third.start(HA_CLONE_FROM="replica")
        wait_back(lab, third)
        log.check_copied(rf"rule=371 .*\b{lab.nodes[1].ip}\b")
        check(third.sql("SELECT sum(i) FROM spaced") == "3", "the tablespace did not come along")
    wait_ready(lab)
    server = [labs.Process(pid) for pid in labs.descendants(old.agent.pid)]
    old.kill_agent()
    new = lab.wait_successor(old)
    labs.wait_for("the old server to end", lambda: not any(p.alive() for p in server))
    with by_hand(old) as sql:
        sql("INSERT INTO spaced VALUES (1000)")
    new.sql("INSERT INTO spaced VALUES (10)")
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_rewound()
    labs.wait_for("the tablespace to be the new primary's",
                  lambda: old.sql("SELECT sum(i) FROM spaced", check=False) == "13", 30)
    lab.wait_healthy()
    check_same(lab)


@only_full
def the_primary_dies_before_rewound_data_are_consistent(run):
    """They wait for WAL that the dead one will never send, and get it from its successor."""
    lab = cluster(run, failover="auto")
    old = lab.wait_primary()
    new = fail_over(lab, old)
    write_by_hand(old)
    new.sql(BIG, seconds=60)
    stall_after(old, new, 8)
    log = Since(old)
    old.start(HA_START_TIMEOUT_MS=600_000)  # so that no timeout ends the start
    rewind = labs.wait_for("pg_rewind to start", lambda: process(old, "pg_rewind", ".old/data"))
    labs.wait_for("pg_rewind to have listed the files", lambda: new.sql(
        "SELECT wait_event FROM pg_stat_activity WHERE application_name = 'hawser_copy'"
        " ORDER BY backend_start DESC LIMIT 1") == "ClientWrite")
    old.kill_agent(labs.signal.SIGSTOP)
    new.sql(*["CREATE TABLE later (); DROP TABLE later", "SELECT pg_switch_wal()"] * 8)
    unstall(old)
    labs.wait_for("pg_rewind to end", lambda: not rewind.alive())
    new.power_off()
    log = Since(old)
    old.kill_agent(labs.signal.SIGCONT)
    log.wait("ev=postgres_kill ")
    lab.wait_healthy()
