"""The last mile: the primary's server dies with acknowledged writes that no standby has.

Only asynchronous commits leave such writes, hence is_sync=False.
"""
import json
import os
import signal

from clusters import labs, wait_said, wait_settled
from harness import check, only_full, scenario
from cases_sick import fill, small_disk, wait_ballast

ROWS = 150_000  # more than a segment of WAL
# A slow machine must not make the mile too short.
ENV = {"HA_LAST_MILE_MS": "60000"}


class Lag:
    """The standbys' WAL receivers are held while the primary acknowledges rows."""

    def __init__(self, lab, rows=ROWS):
        self.lab, self.rows = lab, rows
        self.old = wait_settled(lab)
        self.postmaster = self.old.postmaster()
        self.old.sql("DROP TABLE IF EXISTS mile", "CREATE TABLE mile (i int, t text)")
        standbys = [n for n in lab.databases if n is not self.old]
        labs.wait_for("the table to be everywhere", lambda: all(
            n.sql("SELECT count(*) FROM mile", check=False) == "0" for n in standbys))
        self.logged = len(self.old.log_text())
        self.receivers = [n.process("walreceiver") for n in standbys]
        for r in self.receivers:
            r.kill(signal.SIGSTOP)
        self.switched = self.old.sql(
            f"INSERT INTO mile SELECT generate_series(1, {rows}), repeat('x', 80)",
            "SELECT pg_walfile_name(pg_switch_wal())",
            "SELECT pg_logical_emit_message(true, 'over pages', repeat('x', 600000))").split()[0]

    def release(self):
        """Once the old server takes no connections. What was on its way to them is dropped."""
        for r in self.receivers:
            r.kill(signal.SIGTERM)
            r.kill(signal.SIGCONT)

    def kill(self):
        self.postmaster.kill()
        self.release()

    def outcome(self):
        """-> the rows on the successor, and its reign."""
        new = self.lab.wait_successor(self.old)
        reign = labs.wait_for("the reign to be open", lambda: next(
            (r for r in [new.status()["reign"]] if r["is_opened"]), None))
        return int(new.sql("SELECT count(*) FROM mile")), reign

    def check_nothing_lost(self, run):
        rows, reign = self.outcome()
        check(rows == self.rows, f"{self.rows - rows} acknowledged rows are lost")
        check(reign["left_bytes"] == 0 and reign["carried_bytes"] > 0, f"the record says {reign}")
        run.note(f"{rows} rows that no standby had, {reign['carried_bytes']} bytes carried")

    def was_rebuilt(self):
        self.lab.wait_healthy()
        log = self.old.log_text()[self.logged:]
        return "rewind: ok" in log or "clone: ok" in log


@scenario
def a_killed_postmaster_loses_nothing(run):
    """kill -9 with held WAL receivers: all rows are there, also in the archive; no rewind."""
    archive = f"{run.dir}/archive"
    os.mkdir(archive)
    os.chmod(archive, 0o777)
    lab = run.cluster(failover="auto", is_sync=False, env={**ENV, "POSTGRESQL_CONF": (
        f"archive_mode=on|archive_command=test ! -e {archive}/down && cp %p {archive}/%f")})
    said = lab.hactl("guarantee").stdout
    check("unless only the PostgreSQL process crashes" in said and "may lose" in said, said)
    for _ in range(2):  # the second one has made no checkpoint of its own timeline
        labs.write_private(f"{archive}/down", "")
        lag = Lag(lab)
        lag.kill()
        os.remove(f"{archive}/down")
        lag.check_nothing_lost(run)
        labs.wait_for("the archive to get the last mile", lambda name=lag.switched: os.path.exists(
            f"{archive}/{name}"), 90)
        check(not lag.was_rebuilt(), "the old primary was rebuilt")
    check(not any("archive_hole" in n.log_text() for n in lab.nodes), "the archive has a hole")
    wait_said(lab, "history", "bytes copied, 0 bytes not copied")


@only_full
def a_process_that_the_kernel_kills_loses_nothing(run):
    """Out of memory, the kernel takes a child of the postmaster; the whole server ends with it."""
    lag = Lag(run.cluster(failover="auto", is_sync=False, env=ENV))
    lag.old.process("background writer").kill()
    labs.wait_for("the server to end", lambda: not lag.postmaster.alive())
    lag.release()
    lag.check_nothing_lost(run)


@only_full
def a_hung_server_loses_nothing_once_it_is_killed(run):
    """SIGSTOP of the postmaster: its agent kills it, and hands its WAL over."""
    lag = Lag(run.cluster(failover="auto", is_sync=False, env={**ENV, "HA_SICK_MS": "3000"}))
    lag.postmaster.kill(signal.SIGSTOP)
    lag.release()
    lag.check_nothing_lost(run)
    check(not lag.was_rebuilt(), "the old primary was rebuilt")


@only_full
def a_stop_that_cannot_be_clean_loses_nothing(run):
    """The server dies while its agent is being stopped: the agent stays for the last mile."""
    lag = Lag(run.cluster(failover="auto", is_sync=False, env=ENV))
    lag.postmaster.kill(signal.SIGSTOP)
    lag.release()
    lag.old.agent.kill(signal.SIGTERM)
    lag.old.wait_logged("rule=500", "rule=502", "rule=350")
    lag.postmaster.kill()
    lag.check_nothing_lost(run)
    check(labs.ends(lag.old.agent_popen, 60), "the agent does not end")


@only_full
def a_slow_stop_is_waited_for_and_a_killed_one_hands_over(run):
    """A switchover's sessions end one a second, the last one never: no crash recovery follows."""
    lab = run.cluster(failover="declared", is_sync=False)
    old = wait_settled(lab)
    new = next(n for n in lab.databases if n is not old)
    for _ in range(45):
        lab.client_popen(labs.PSQL, "-X", "-h", old.ip, "-U", lab.user, "-d", lab.database, "-c",
                         "SELECT pg_sleep(3600)")
    pids = labs.wait_for("the sessions", lambda: old.sql(
        "SELECT string_agg(pid::text, ' ' ORDER BY pid) FROM pg_stat_activity "
        "WHERE wait_event = 'PgSleep' HAVING count(*) = 45"), every=0.5).split()
    old.sql("CREATE TABLE mile AS SELECT 1")
    logged = len(old.log_text())
    old.exec("sh", "-c", f"kill -STOP {' '.join(pids)}")
    lab.hactl("declare", new.ip, check=True)
    old.wait_logged("rule=351")
    for pid in pids[-13:]:
        labs.let_pass(1)
        old.exec("sh", "-c", f"kill -CONT {pid}", check=False)
        check("postgres_kill" not in old.log_text()[logged:], "a stop that goes on was killed")
    check(lab.wait_successor(old) is new and new.sql("TABLE mile") == "1", "the row is lost")
    said = old.log_text()[logged:]
    check("postgres_kill" in said and "rule=355" not in said, "the switchover was called off")
    lab.wait_healthy()


@only_full
def a_server_that_dies_of_a_full_disk_loses_nothing(run):
    """Its disk has no byte left, and the WAL ends with a torn record."""
    lab = run.cluster(failover="auto", is_sync=False, env=ENV, start=False)
    small_disk(lab.nodes[0], 400)
    lab.start()
    wait_ballast(wait_settled(lab))
    lag = Lag(lab)
    fill(lag.old, 0)
    lag.old.sql("SELECT pg_logical_emit_message(true, 'too much', repeat('x', 60000000))",
                check=False)
    labs.wait_for("the server to end", lambda: not lag.postmaster.alive())
    lag.release()
    lag.check_nothing_lost(run)


@only_full
def what_the_last_mile_leaves_is_said(run):
    """HA_LAST_MILE is too small: status, history, log and metric say how much is lost."""
    lab = run.cluster(failover="auto", is_sync=False,
                      env={**ENV, "HA_LAST_MILE": "1MB", "HA_MAX_LAG": "0"})
    lag = Lag(lab)
    lag.kill()
    rows, reign = lag.outcome()
    left, new = reign["left_bytes"], lab.primary()
    check(rows == 0 and reign["carried_bytes"] == 1 << 20 and left > 1 << 23, f"{rows}, {reign}")
    check(f"final {left} bytes" in lab.hactl("status").stdout, "the status is silent")
    history = json.loads(lab.hactl("history", "--json").stdout)
    check(history["reigns"][-1]["left_bytes"] == left, f"the history says {history}")
    check(new.metric("hawser_last_mile_left_bytes") == left, "the metric says otherwise")
    new.wait_logged("rule=804")
    check(lag.was_rebuilt(), "the old primary streams with WAL that its successor lacks")


@only_full
def max_lag_judges_what_the_last_mile_leaves(run):
    """More than HA_MAX_LAG would be lost: nobody is appointed until less is."""
    lab = run.cluster(failover="auto", is_sync=False,
                      env={**ENV, "HA_LAST_MILE": "1MB", "HA_MAX_LAG": "4MB"})
    Lag(lab).kill()
    labs.wait_for("rule 241", lambda: any("rule=241" in n.log_text() for n in lab.nodes), 60)
    reign = wait_settled(lab).status()["reign"]
    # A record that is cut counts, too.
    check(reign["left_bytes"] < 5 << 20, f"the record says {reign}")
