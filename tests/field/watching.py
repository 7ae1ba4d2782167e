"""What the agent sees of its server, and what it does not need a session for."""
from clusters import labs
from files import sweep
from frame import row
from harness import check


def sockets_swept_declared(case):
    """The primary's sockets and shared memory are removed, and nobody may take over."""
    sweep(case.primary)
    case.says("shared memory was removed: hactl restart", 40)
    case.hactl("restart", case.primary.ip)
    case.ask(case.primary, "SELECT 1")
    yield


def long_recovery(case):
    """A standby crashes with 100 segments to replay, and each takes half a second."""
    n = case.standbys[0]
    slow = f"{case.lab.dir}/slow"
    labs.run("touch", slow)
    case.alter(f"restore_command = 'test -f {slow} && sleep 0.5; false'", nodes=[n])
    # The standby is not consistent before the last table that it has dropped.
    case.ask(case.primary, *["SELECT pg_switch_wal()", "CREATE TABLE t (); DROP TABLE t"] * 100)
    end = case.ask(case.primary, "SELECT pg_current_wal_flush_lsn()")
    labs.wait_for("its replay",
                  lambda: case.ask(n, f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
    n.kill_postmaster()
    case.says(r"replays WAL: [\d.]+ MB/s, about \d\d+ MB and \d+ s left", 60)
    labs.wait_for("the log to say it", lambda: "replaying WAL: " in n.log_text(), 60)
    labs.run("rm", slow)
    case.reset("restore_command", nodes=[n])
    yield


def fence_off(case):
    """HA_FENCE=off: the module is loaded for its pulse page, and fences nothing."""
    said = case.ask(case.primary, "SHOW ha_fence.status")
    check(said.startswith("not active"), said)
    yield


row(long_recovery, 4, full=True)
row(sockets_swept_declared, 4, full=True, failover="declared")
row(fence_off, 0, full=True, env={"HA_FENCE": "off"})
