"""What the agent sees of its server, and what it does not need a session for."""
import time

from advice import follow
from clusters import labs
from files import sweep
from fieldlab import APP, DBA, row
from harness import check


def sockets_swept_declared(case):
    """The primary's sockets and shared memory are removed, and nobody may take over."""
    sweep(case.primary)
    case.says("shared memory was deleted; run: hactl restart", 40)
    case.hactl("restart", case.primary.ip)
    case.ask(case.primary, "SELECT 1")
    yield


def long_recovery(case):
    """A standby crashes with 100 segments to replay, and each takes half a second."""
    n = case.standbys[0]
    slow = f"{case.lab.dir}/slow"
    labs.run("touch", slow)
    case.alter(f"restore_command = 'test -f {slow} && sleep 0.5; false'",
               "log_connections = on", nodes=[n])
    # The standby is not consistent before the last table that it has dropped.
    case.ask(case.primary, *["SELECT pg_switch_wal()", "CREATE TABLE t (); DROP TABLE t"] * 100)
    end = case.ask(case.primary, "SELECT pg_current_wal_flush_lsn()")
    labs.wait_for("its replay",
                  lambda: case.ask(n, f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
    logged, begun = len(n.log_text()), time.monotonic()
    n.kill_postmaster()
    case.says(r"replaying WAL: [\d.]+ MB/s, about \d\d+ MB and \d+ s left", 60)
    labs.wait_for("the log to say it", lambda: "replaying WAL: " in n.log_text(), 60)
    knocks = n.log_text()[logged:].count("connection received: host=[local]")
    seconds = time.monotonic() - begun
    case.run.note(f"the agent connected {knocks} times in {seconds:.0f} s of recovery")
    check("connection received" in n.log_text()[logged:], "not even the writers are logged")
    check(knocks <= seconds, "a starting server was made to fork more than once a second")
    follow(case.lab, "recovers", before=lambda _: labs.run("rm", slow))
    case.reset("restore_command", "log_connections", nodes=[n])
    yield


def no_session_at_rest(case):
    """Nothing happens: the agents leave their servers alone."""
    for n in case.lab.nodes:
        labs.wait_for(f"no session of an agent on {n.name}", lambda n=n: case.ask(
            n, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'hawser'") == "0")
    yield


def roles_locked_for_long(case):
    """pg_authid is locked for more than twice HA_SICK_MS: the primary stays, and says it."""
    enough = f"{case.lab.dir}/enough"
    p = case.lab.client_popen(
        labs.PSQL, "-X", "-h", case.primary.ip, "-U", DBA, "-d", APP, "-c",
        "LOCK pg_authid; COPY (SELECT WHERE false) TO PROGRAM "
        f"'until test -f {enough}; do sleep 0.1; done'")
    case.says("new connections wait for a lock", 40)
    labs.let_pass(10)
    labs.run("touch", enough)
    labs.ends(p, 30)
    check(p.returncode == 0 and case.latest() is case.primary, "the lock has caused a failover")
    yield


def owned_setting_refused(case):
    """ALTER SYSTEM for a setting of the agent: an error that suggests no command."""
    def is_refused(text):
        try:
            case.primary.sql(f"ALTER SYSTEM {text}", user="postgres")
        except labs.LabError as e:
            check("is managed by" in str(e), str(e))
            return True
        return False
    for text in 'SET "Hot_Standby" = on', "SET recovery_target_timeline = latest":
        check(is_refused(text), text)
    for text in "SET hot_standby TO DEFAULT", "RESET hot_standby":
        check(not is_refused(text), text)
    yield


def fence_off(case):
    """HA_FENCE=off: the module is loaded for its pulse page, and fences nothing."""
    said = case.ask(case.primary, "SHOW ha_fence.status")
    check(said.startswith("not active"), said)
    yield


row(long_recovery, 4, full=True)
row(no_session_at_rest, 0, full=True)
# With so many places, a beat of the pulse page looks at a part of them.
row(roles_locked_for_long, 0, full=True, env={"POSTGRESQL_CONF": "max_connections=1100"})
row(owned_setting_refused, 0, full=True)
row(sockets_swept_declared, 4, full=True, failover="declared")
row(fence_off, 0, full=True, env={"HA_FENCE": "off", "HA_STANDBY_READS": "any"})
