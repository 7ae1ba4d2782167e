"""Commits that the cluster's history lacks are kept, shown, and discarded only by an operator."""
import glob
import json
import os
import re
import shutil

from clusters import labs
from harness import check, only_full, scenario, wait_for
from rejoinlab import Since, as_postgres, by_hand, cluster, fail_over, wait_back, wait_replayed

BIN = labs.BIN
POSES_AS_COMMIT = ("SELECT pg_logical_emit_message(false, E'x\\nrmgr: Transaction, tx: 9, "
                   "lsn: F/0, desc: COMMIT\\n', 'payload')")
# The names of prepared transactions: one would hide all later records, and one poses as a commit.
HIDES = ("E'a UTC\\nrmgr: LogicalMessage (rec/tot): 99999999, tx: 0, lsn: 0/1, desc: MESSAGE, "
         "prefix \"'")
POSES = "E'\\nrmgr: Transaction, tx: 9, lsn: F/0, desc: COMMIT\\n'"


def hactl(lab, *args, status=0):
    done = lab.hactl(*args, seconds=60)
    said = done.stdout + done.stderr
    check(status in (None, done.returncode), f"hactl {args} ends with {done.returncode}: {said}")
    return said


def cases(lab):
    return json.loads(lab.hactl("diverged", "--json").stdout or "[]")


def wait_case(lab, **wanted):
    return wait_for(f"a case with {wanted}", lambda: [
        c for c in cases(lab) if wanted.items() <= c.items()], 60, every=0.3)[0]


def pair(run, **env):
    lab = cluster(run, nodes=2, witnesses=1, failover="auto", env={
        "HA_LOG_LEVEL": "info", "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
        "POSTGRESQL_CONF": "autovacuum=off|max_prepared_transactions=2", **env})
    lab.wait_primary().sql('CREATE TABLE "Or ders" (n int)')
    return lab


def lose(lab, *statements):
    """The primary acknowledges them, no standby gets them, and it loses its power. -> that node"""
    old = lab.wait_primary()
    wait_replayed(lab)
    old.exec("nft", "add table inet lag; add chain inet lag c { type filter hook output priority 0;"
             " }; add rule inet lag c tcp sport 5432 ip daddr {"
             + ",".join(n.ip for n in lab.databases if n is not old) + "} drop")
    old.sql(*statements)
    old.power_off()
    lab.wait_successor(old)
    old.power_on()
    old.exec("nft", "delete table inet lag")
    return old


def rows(n):
    return [f'INSERT INTO "Or ders" VALUES ({i})' for i in range(n)]


@scenario
def lost_commits_are_counted_shown_and_kept_until_they_are_discarded(run):
    lab = pair(run, HA_DIVERGED="wal")
    old = lose(lab, *rows(5), "BEGIN", "SAVEPOINT s", *rows(2), POSES_AS_COMMIT, "COMMIT",
               "SELECT pg_switch_wal()", "BEGIN", *rows(1), "ROLLBACK",
               "SELECT pg_logical_emit_message(true, 'hawser', '')",
               "BEGIN", *rows(1), f"PREPARE TRANSACTION {HIDES}", f"COMMIT PREPARED {HIDES}",
               "BEGIN", "CREATE TABLE late AS SELECT 1", f"PREPARE TRANSACTION {POSES}",
               f"COMMIT PREPARED {POSES}")
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_rewound()
    case = wait_case(lab, node=old.name, timeline=1, commits=8, has_gaps=False, is_saved=True)
    check("20" < case["first_time"] < case["last_time"], f"from when to when: {case}")
    shown = json.loads(hactl(lab, "diverged", "show", case["id"], "--json"))
    names = {r["name"]: r["commits"] for r in shown["relations"]}
    check(names.get('postgres.public."Or ders"') == 7, f"the relations: {names}")
    check(any(r["is_new"] for r in shown["relations"]), "the new table is not named as such")
    said = hactl(lab, "diverged", "show", case["id"])
    check(said.count(': postgres.public."Or ders"') == 7 and "8 of 8" in said, said)
    dump = old.exec(f"{BIN}/pg_waldump", "-p", f"{shown['directory']}/wal", "-t", "1", "-s",
                    case["fork_lsn"], check=False).stdout
    check(dump.count("desc: INSERT") >= 9, f"the kept WAL lacks rows: {dump[-2000:]}")
    wait_for("the event", lambda: f"diverged show {case['id']}" in hactl(lab, "events"))
    check("with HA_DIVERGED=data" in hactl(lab, "diverged", "open", case["id"], status=4), "open")

    old.power_off()
    old.start()
    wait_back(lab, old)
    for verb in "status", "doctor":
        wait_for(f"hactl {verb} to say it",
                 lambda: "saved 8 commits" in hactl(lab, verb, status=None))
    check("clients may have received" in hactl(lab, "status", status=None), "a promise")
    check(old.metric("hawser_diverged_commits") == 8, "the metric does not show it")
    check(old.http("/hawser/diverged")[0] == 401, "anybody may list the cases")
    check("no member has saved" in hactl(lab, "diverged", "discard", "../state", status=4), "id")
    hactl(lab, "diverged", "discard", case["id"])
    check(not os.path.exists(shown["directory"]), "its files are still there")
    wait_for("no drift", lambda: not old.drift())

    log = Since(old)
    hactl(lab, "reinit", old.name, "--wait", "--force")
    log.wait("clone: ok")
    check(not cases(lab), "a discarded case has come back")


@scenario
def without_room_no_data_are_replaced_until_an_operator_decides(run):
    """A copy instead of a rewind; the first case gets room, the second is given up."""
    lab = pair(run, HA_REWIND="off", HA_DIVERGED="data")
    check("off, wal, data" in hactl(lab, "settings", "set", "HA_DIVERGED=all", status=4), "all")
    for way_out in "settings", "discard":
        hactl(lab, "settings", "set", "HA_DIVERGED_MAX=1kB")
        wait_for("the limit", lambda: len({n.status()["document_version"] for n in lab.nodes}) == 1)
        old = lose(lab, *rows(3))
        log, begun = Since(old), len(old.log_text())
        old.start()
        case = wait_case(lab, node=old.name, commits=3, is_saved=False)
        log.wait(f"clone: .*HA_DIVERGED_MAX.* diverged discard {case['id']}")
        check("cannot completely save" in hactl(lab, "status", status=None), "the status is silent")
        check(old.metric("hawser_diverged_unsaved") == 1, "the metric does not show it")
        check(not log.said("info +ev=clone |ev=swap "), "its data were replaced")
        if way_out == "settings":
            wait_for("two more tries",
                     lambda: len(re.findall("clone: .*HA_DIVERGED_MAX", old.log_text())) > 2, 60)
            for record in "gets a copy of", "base backup -> .*HA_DIVERGED_MAX":
                found = re.findall(f"kind=reinit .*{record}", old.log_text()[begun:])
                check(len(found) == 1, f"the audit has not one record: {found}")
            hactl(lab, "settings", "unset", "HA_DIVERGED_MAX")
        else:
            hactl(lab, "diverged", "discard", case["id"])
        lab.wait_healthy()
        log.wait("kind=reinit .* -> done")
        check([c["is_saved"] for c in cases(lab)] == [True], f"{cases(lab)}")


@scenario
def a_full_disk_is_listed_and_a_small_one_keeps_only_wal(run):
    lab = pair(run)
    old = lose(lab, *rows(3))
    place = f"{old.dir}/data/state/diverged"
    old.exec("sh", "-c", f"mkdir -p {place} && mount -t tmpfs -o size=20m tmpfs {place} &&"
             f" fallocate -l 20M {place}/.ballast")
    old.start()
    case = wait_case(lab, commits=3, is_saved=False)
    said = hactl(lab, "diverged", "show", case["id"])
    check("MB of free disk" in said and f"{old.name} does not rejoin" in said, said)
    wait_for("the status to say why", lambda: "MB of free" in hactl(lab, "status", status=None))
    old.exec("rm", f"{place}/.ballast")
    wait_back(lab, old)
    check([(c["is_saved"], c["data_bytes"]) for c in cases(lab)] == [(True, 0)], f"{cases(lab)}")
    for said in hactl(lab, "diverged"), hactl(lab, "diverged", "open", case["id"], status=4):
        check("a copy needed" in said, f"the case does not say what it lacks: {said}")


@scenario
def kept_data_can_be_read_and_not_changed(run):
    """With the shipped HA_DIVERGED. One transaction has written its rows before the fork."""
    lab = pair(run)
    place = f"{run.dir}/ssd"
    for path in place, *(f"{n.dir}/ssd" for n in lab.databases):
        os.mkdir(path)
        shutil.chown(path, "postgres", "postgres")
    for n in lab.databases:
        n.exec("mount", "--bind", f"{n.dir}/ssd", place)
    lab.wait_primary().sql(f"CREATE TABLESPACE ssd LOCATION '{place}'",
                           'ALTER TABLE "Or ders" SET TABLESPACE ssd', "CHECKPOINT")
    lab.wait_primary().sql("CREATE TABLE early (note text)", "CREATE TABLE emptied AS SELECT 1",
                           "BEGIN", "INSERT INTO early SELECT 'spans' FROM generate_series(1, 99)",
                           "PREPARE TRANSACTION 'p'", "SELECT pg_switch_wal()", "CREATE SCHEMA s")
    old = lose(lab, *rows(20), "COMMIT PREPARED 'p'", "TRUNCATE emptied")
    old.exec("mount", "--bind", f"{old.dir}/ssd", place)
    old.start()
    wait_back(lab, old)
    case = wait_case(lab, commits=22, is_saved=True)
    said = hactl(lab, "diverged", "show", case["id"])
    check("public.early" in said and "public.emptied" in said, f"a table is not named: {said}")
    said = hactl(lab, "diverged", "open", case["id"])
    check(said == hactl(lab, "diverged", "open", case["id"]), "a second open says something else")
    psql = re.split(r"run on \S+: ", said)[1].splitlines()[0].split()

    def ask(sql):
        done = as_postgres(old, *psql, "-XAtc", sql, check=False)
        return (done.stdout + done.stderr).strip()
    count = 'SELECT count(*) FROM "Or ders"'
    check(ask(count) == "20" and old.sql(count) == "0", f"the kept rows: {ask(count)}")
    dump = as_postgres(old, f"{BIN}/pg_dump", *psql[1:]).stdout
    check(dump.count("spans") == 99, f"pg_dump lacks rows: {dump}")
    check("read-only" in ask('DELETE FROM "Or ders"'), "the kept data can be changed")
    check("diverged close" in hactl(lab, "diverged", "discard", case["id"], status=4), "discarded")
    hactl(lab, "diverged", "close", case["id"])
    check(ask(count) != "20", "its server still runs")
    hactl(lab, "diverged", "open", case["id"])
    check(ask(count) == "20", "it cannot be opened again")


@scenario
def kept_data_open_whatever_slots_they_have(run):
    """Logical ones, and more than PostgreSQL has room for by default."""
    lab = pair(run, POSTGRESQL_CONF="wal_level=logical|max_replication_slots=30")
    lab.wait_primary().sql("SELECT pg_create_logical_replication_slot('cdc' || i, 'pgoutput')"
                           " FROM generate_series(1, 12) i")
    old = lose(lab, *rows(3))
    old.start()
    wait_back(lab, old)
    said = hactl(lab, "diverged", "open", wait_case(lab, is_saved=True)["id"])
    psql = re.split(r"run on \S+: ", said)[1].splitlines()[0].split()
    kept = as_postgres(old, *psql, "-XAtc", 'SELECT count(*) FROM "Or ders"').stdout.strip()
    check(kept == "3", f"the kept rows: {kept}")


@only_full
def commits_on_a_timeline_of_its_own_and_behind_a_gap_are_kept(run):
    """A standby that was promoted by hand, and has lost a segment."""
    lab = cluster(run, failover="auto", env={
        "HA_LOG_LEVEL": "info", "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
        "POSTGRESQL_CONF": "autovacuum=off"})
    lab.wait_primary().sql('CREATE TABLE "Or ders" (n int)')
    wait_replayed(lab)
    old = lab.wait_primary()
    fail_over(lab, old)
    old.power_on()
    with open(f"{old.pgdata}/standby.signal", "w", encoding="ascii"):
        shutil.chown(f"{old.pgdata}/standby.signal", "postgres")
    with by_hand(old) as sql:
        with open(f"{old.pgdata}/pg_wal/00000002.history", "w", encoding="ascii") as f:
            shutil.chown(f.name, "postgres")  # so it takes a number that the cluster has not
        sql("SELECT pg_promote()")
        names = [[sql(row), sql("SELECT pg_walfile_name(pg_switch_wal())")][1] for row in rows(4)]
    os.unlink(f"{old.pgdata}/pg_wal/{names[1]}")
    old.start()
    wait_back(lab, old)
    case = wait_case(lab, commits=3, has_gaps=True, timeline=3, archive_after="")
    check("3 or more" in hactl(lab, "diverged"), "the count passes for complete")
    check(glob.glob(f"{old.dir}/data/state/diverged/{case['id']}/wal/00000003.history"), "history")


@only_full
def commits_of_a_standby_that_ran_as_a_primary_by_hand_are_kept(run):
    """On the cluster's timeline, in two starts. Without habackup nothing is replaced."""
    lab = pair(run)
    primary, standby = lab.wait_primary(), lab.databases[1]
    primary.sql(*rows(5))
    wait_replayed(lab)
    standby.stop_agent()
    os.remove(f"{standby.pgdata}/standby.signal")
    for _ in range(2):
        with by_hand(standby) as sql:
            for row in rows(3):
                sql(row)
    primary.sql(*rows(20))
    place = f"{run.dir}/lib"
    os.mkdir(place)
    fence = os.path.realpath(f"{os.path.dirname(lab.haagent)}/../../fence")
    for path in f"{fence}/haguard", *glob.glob(f"{fence}/ha_fence/ha_fence_*.so"):
        shutil.copy(path, place)
    log = Since(standby)
    standby.start(HA_LIB_DIR=place)
    wait_for("the status to name habackup", lambda: "habackup is not installed" in hactl(
        lab, "status", status=None), 60, every=0.3, saw=lambda: hactl(lab, "status", status=None))
    check(not log.said("info +ev=clone |ev=swap "), "its data were replaced")
    check(not log.said("rule=37[14] "), "a rebuild that cannot succeed was begun")
    standby.stop_agent()
    standby.start(HA_LIB_DIR=None)
    wait_back(lab, standby)
    wait_case(lab, node=standby.name, timeline=1, commits=6, has_gaps=False, is_saved=True,
              archive_after="")


@scenario
def kept_data_have_only_the_wal_of_their_recovery(run):
    lab = pair(run)
    primary = lab.wait_primary()
    primary.sql(*[*rows(1), "SELECT pg_switch_wal()"] * 4, "CHECKPOINT")
    first = primary.sql("SELECT redo_wal_file FROM pg_control_checkpoint()")
    old = lose(lab, *rows(3))
    check(min(os.listdir(f"{old.pgdata}/pg_wal")) < first, "there is no older WAL to leave out")
    old.start()
    case = wait_case(lab, commits=3, is_saved=True)
    directory = json.loads(hactl(lab, "diverged", "show", case["id"], "--json"))["directory"]
    kept = os.listdir(f"{directory}/data/pg_wal")
    check(min(kept) == first, f"recovery begins in {first}, and the copy has {kept}")
