"""A compressed year: the events of a cluster's life under writes, beside a plain server.

HAWSER_YEAR_EVENTS is their number. The agent of n3 is never restarted, so that a leak adds up.
"""
import itertools
import os

import aftermath
import clusters
import plain
from clusters import labs
from harness import check, only_full, read, wait_for

RATIO_MAX = 1.2
# Raft's log, the audit, the events and the old versions are far from full after ten events.
STATE_KB_MAX = 1024 + 4096  # the second part is the fixed file of store/disk/reserve_file.h
FREEZE_AGE = 100_000  # the least that PostgreSQL allows
SETTINGS = (f"autovacuum_freeze_max_age={FREEZE_AGE}", "autovacuum_naptime=2s",
            "wal_keep_size=192MB", "min_wal_size=32MB", "max_wal_size=64MB")
TABLES = ("CREATE TABLE queue WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 5000) i",
          "CREATE TABLE untouched AS SELECT 1 i")
SPEND_XIDS = "DO $$ BEGIN FOR i IN 1..{} LOOP PERFORM txid_current(); ROLLBACK; END LOOP; END $$"


def standby_of(lab):
    return next(n for n in lab.nodes[:2] if not n.is_writable())


def switchover(run, number):
    others = [n for n in run.lab.nodes if not n.is_writable()]
    run.hactl("switchover", others[number // len(KINDS) % 2].ip)


def failover(run, _):
    if run.lab.wait_primary() is run.lab.nodes[2]:
        run.hactl("switchover", run.lab.nodes[0].ip)
    old = clusters.wait_settled(run.lab)
    clusters.wait_commits(run.lab, "held")
    old.power_off()
    run.lab.wait_successor(old)
    old.start()


def reboot(run, _):
    node = standby_of(run.lab)
    node.stop_agent()
    node.power_off()
    node.start()


def absence(run, _):
    node, primary = standby_of(run.lab), run.lab.wait_primary()
    node.power_off()
    primary.sql(*2 * ("SELECT txid_current()", "SELECT pg_switch_wal()", "CHECKPOINT"))
    node.start()


def backup(run, _):
    run.hactl("backup")


def setting(run, number):
    run.hactl("settings", "set", f"work_mem={4096 + number}kB")


KINDS = (switchover, failover, reboot, absence, backup, setting)


def plain_server(run):
    lab = plain.PlainLab(f"{run.dir}/plain", prefix=f"{labs.own_prefix()}y")
    run.labs.append(lab)
    lab.up()
    lab.start()
    lab.new.power_off()
    plain.tool(lab.old, "pg_ctl", "-D", lab.old.pgdata, "stop")
    plain.append(f"{lab.old.pgdata}/postgresql.conf", "\n".join(SETTINGS) + "\n")
    lab.start_server(lab.old)
    return lab.old


def wait_clean(lab):
    def has_verdict():
        try:
            aftermath.check_cluster(lab)
        except aftermath.NoVerdict as why:
            raise labs.NoAnswer(str(why)) from None
        return True
    wait_for("a verdict on what is held back", has_verdict, 120, every=1)


def agent_sizes(node):
    proc = f"/proc/{node.agent.pid}"
    return {"memory, kB": int(read(f"{proc}/status").split("VmRSS:")[1].split()[0]),
            "descriptors": len(os.listdir(f"{proc}/fd")),
            "files of the state": len(os.listdir(f"{node.dir}/data/state"))}


def server_sizes(server):
    """After more WAL than wal_keep_size, so that the size of pg_wal has settled."""
    for _ in range(16):
        server.sql("SELECT txid_current()", "SELECT pg_switch_wal()", "CHECKPOINT")
    return {"queue, bytes": int(server.sql("SELECT pg_relation_size('queue')")),
            "pg_wal, bytes": int(server.sql("SELECT sum(size) FROM pg_ls_waldir()"))}


@only_full
def a_compressed_year_leaves_nothing_behind(run):
    n_events = int(os.environ.get("HAWSER_YEAR_EVENTS", 200 if run.is_wanted else 12))
    spend_xids = SPEND_XIDS.format(max(5000, 2 * FREEZE_AGE // n_events))
    lab = run.backed_up(POSTGRESQL_CONF="|".join(SETTINGS), HA_SYNC="on",
                        POSTGRES_INITDB_ARGS="--wal-segsize=16")
    primary, yardstick = lab.wait_primary(), plain_server(run)
    for server in primary, yardstick:
        server.sql(*TABLES)
    writers = run.writers(lab, threads=2, seconds=120 * n_events, pause_us=50_000)
    for number, event in zip(range(1, n_events + 1), itertools.cycle(KINDS)):
        for server in primary, yardstick:
            server.sql("VACUUM queue", "UPDATE queue SET i = i + 1", spend_xids, seconds=120)
        event(run, number)
        primary = clusters.wait_settled(lab)
        wait_clean(lab)
        if number <= 10:
            wanted = agent_sizes(lab.nodes[2])
    found = agent_sizes(lab.nodes[2])
    clusters.no_two_primaries_and_none_lost(writers, lab)
    wait_for("autovacuum to freeze all databases", lambda: int(primary.sql(
        "SELECT max(age(datfrozenxid)) FROM pg_database")) <= FREEZE_AGE, 120, every=1)
    found |= server_sizes(primary)
    wanted |= server_sizes(yardstick)
    yardstick.power_off()
    for what, size in found.items():
        run.note(f"{what}: {size} against {wanted[what]}, {size / wanted[what]:.2f}")
    grown = [what for what, size in found.items() if size > RATIO_MAX * wanted[what]]
    check(not grown, f"more than {RATIO_MAX} times as large: {grown}")
    kb = labs.run("du", "-sk", f"{lab.nodes[2].dir}/data/state", check=False).stdout.split()[0]
    check(int(kb) <= STATE_KB_MAX, f"the state directory has {kb} kB")
