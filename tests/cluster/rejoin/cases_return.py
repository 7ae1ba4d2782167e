"""Members that were away: who may be elected, who comes back, in every order."""
import itertools
import os

from rejoinlab import (Since, check_same, cluster, fail_over, unstall, wait_back, wait_idle,
                       wait_replayed)
from clusters import labs, no_two_primaries_and_none_lost
from harness import check, only_full, scenario


@scenario
def a_stale_standby_is_not_elected_after_a_rolling_outage(run):
    """It missed a switchover; when it alone is left, nobody reigns until who has more is back."""
    lab = cluster(run, failover="auto", witnesses=2, env={"HA_BOOT_GRACE_MS": "1000"})
    n1, n2, stale = lab.databases
    stale.power_off()
    done = lab.hactl("declare", n2.ip)
    check(done.returncode == 0, f"hactl declare: {done.stdout}{done.stderr}")
    lab.wait_primary(n2)
    lab.wait_healthy()
    n2.sql("CREATE TABLE kept AS SELECT generate_series(1, 100) AS i")
    labs.wait_for("n1 to have it",
                  lambda: n1.sql("SELECT count(*) FROM kept", check=False) == "100", 30)
    n1.power_off()
    n2.power_off()
    stale.start()

    def reason():
        leaders = [n for n in lab.nodes if n.init and "rule=233" in n.log_text()]
        return leaders and "timeline" in " ".join(
            m.get("unfit") or "" for m in leaders[0].status()["members"]
            if m["address"] == stale.ip)
    labs.wait_for("the governor to say that it lacks the newest timeline", reason, 60)
    labs.holds_for("the stale standby is not elected", lambda: not stale.is_writable(), 3)
    n1.start()
    lab.wait_primary(n1)
    check(n1.sql("SELECT count(*) FROM kept") == "100", "what was acknowledged is gone")
    n2.start()
    lab.wait_healthy()
    check_same(lab)


@scenario
def a_copy_that_a_person_asks_for(run):
    """hactl reinit of a standby: copied, streaming; of the primary: refused, nothing happens."""
    lab = cluster(run)
    n1, _, n3 = lab.nodes
    n1.sql("CREATE TABLE kept AS SELECT generate_series(1, 100) AS i")
    check(lab.refusal("reinit", n1.name) == "is_primary", "the primary may be rebuilt")
    log = Since(n3)
    wait_idle(n3)
    done = lab.hactl("reinit", n3.name)
    check(done.returncode == 0, f"hactl reinit: {done.stdout}{done.stderr}")
    log.wait(r"clone: ok", 120)
    wait_back(lab, n3)
    log.check_copied("rule=371 ")
    check(n3.sql("SELECT count(*) FROM kept") == "100", "the copy lacks rows")
    lab.wait_healthy()
    check_same(lab)


@scenario
def away_for_longer_than_the_wal(run):
    """The primary has removed the WAL that it needs: it says so, and is copied anew."""
    lab = cluster(run, env={"POSTGRESQL_CONF": "wal_keep_size=0|max_slot_wal_keep_size=16MB|"
                                               "max_wal_size=48MB|min_wal_size=32MB"})
    n1, _, n3 = lab.nodes
    n3.stop_agent()
    n1.sql("CREATE TABLE filler AS SELECT repeat('x', 1000) AS t FROM generate_series(1, 60000)",
           seconds=60)
    for _ in range(4):
        n1.sql("SELECT pg_switch_wal()")
        n1.sql("CHECKPOINT", seconds=60)
    log = Since(n3)
    n3.start()
    wait_back(lab, n3)
    log.check_copied("rule=371 .*WAL")
    lab.wait_healthy()
    check_same(lab)


def wait_follows(node, primary):
    labs.wait_for(f"{node.name} to stream from {primary.name}", lambda: node.sql(
        "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'",
        check=False) == primary.ip, 60)


@scenario
def three_failovers_in_a_row(run):
    """Three primaries die one after the other, come back in each order; all stream in the end."""
    lab = cluster(run, nodes=4, witnesses=3, failover="auto")
    w = run.writers(lab, threads=2)
    wait_replayed(lab)
    orders = list(itertools.permutations(range(3)))
    if not run.is_full:
        orders = [(2, 0, 1)]
    for order in orders:
        dead = []
        for _ in range(3):
            old = lab.wait_primary()
            w.wait_acks(labs.boottime_ns())
            for n in lab.databases:  # who is to be next knows of its timeline
                if n is not old and n not in dead:
                    wait_follows(n, old)
            dead.append(old)
            fail_over(lab, old)
        logs = [Since(n) for n in dead]
        for i in order:
            dead[i].start()
            wait_back(lab, dead[i])
        lab.wait_healthy()
        check(all(not log.said("rule=321 ") for log in logs),
              "an old primary started as one")
        w.wait_acks(labs.boottime_ns())
    acks, gone = no_two_primaries_and_none_lost(w, lab, may_lose=True)
    run.note(f"{len(orders)} orders, {len(acks)} acknowledged, {len(gone)} lost (asynchronous)")
    check_same(lab)


def dies_while_fetched(lab, old, new, standby, file):
    """`new` succeeds `old`, and dies when `standby` has begun to fetch that file from it."""
    standby.exec("nft", "-f", "-", input=f"""
        table inet stall {{
            chain input {{
                type filter hook input priority 0;
                ip saddr {new.ip} tcp sport 5432 limit rate over 1 mbytes/second drop
            }}
        }}""")
    old.power_off()
    lab.hactl("switchover", new.name, check=True)
    labs.wait_for(f"{standby.name} to begin {file}",
                  lambda: os.path.exists(f"{standby.pgdata}/pg_wal/{file}"), 120)
    new.power_off()
    unstall(standby)


@only_full
def a_primary_dies_while_its_timeline_is_being_fetched(run):
    """A standby fetches the segment of the fork again under the next timeline's name. Half of that
    file hides the whole one from PostgreSQL, which then fails, or ends its recovery too early. A
    standby from before the fork is served from that file later."""
    lab = cluster(run, nodes=4, witnesses=3)
    n1, n2, n3, behind = lab.databases
    n1.sql("SELECT pg_switch_wal()", "CREATE TABLE filler (i int)")
    wait_replayed(lab)
    behind.stop_agent()
    n1.sql("INSERT INTO filler SELECT generate_series(1, 150000)")
    lsn = n1.sql("SELECT pg_current_wal_flush_lsn()")
    for n in n2, n3:
        labs.wait_for(f"{n.name} to replay {lsn}",
                      lambda n=n: n.sql(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t")
    segment = n1.sql(f"SELECT pg_walfile_name('{lsn}')")[8:]
    dies_while_fetched(lab, n1, n2, n3, f"00000002{segment}")
    lab.hactl("switchover", n3.name)
    lab.wait_primary(n3, seconds=30)
    check(n3.sql("SELECT count(*) FROM filler") == "150000", "it has lost what it had")
    n3.wait_logged("ev=segment_completed")
    log = Since(behind)
    for n in behind, n1, n2:
        n.start()
        wait_back(lab, n)
    check(not log.said("clone: ok"), "the standby from before the fork had to be copied")
    check_same(lab)
