"""Counts the reads on standbys that miss a commit which was acknowledged just before."""
import contextlib

import lab as labs
import polling
from waiting import LabError, wait_for

ANSWER_S = 60


def set_mode(lab: labs.Lab, mode: str) -> None:
    """HA_STANDBY_READS, and until every server has it."""
    lab.hactl("settings", "set", f"HA_STANDBY_READS={mode}", check=True)
    wait_for(f"reads to be {mode}", lambda: all(
        m["standby_reads"] == mode for m in lab.primary().status()["members"]))


def on_standby(door: labs.Node, port: int) -> polling.Session | None:
    """A gateway chooses the server for a session's reads, and may choose the primary."""
    command, env = door.psql(ANSWER_S)
    session = polling.Session([*command, "-p", str(port)], env)
    # Pgpool-II sends a query with a volatile function, such as pg_is_in_recovery(), to the primary.
    if session.ask("SELECT current_setting('transaction_read_only') FROM counted",
                   ANSWER_S) == "on":
        return session
    session.close()
    return None


def count(writes: labs.Node, reads: labs.Node, n_reads: int, port: int | None = None) -> int:
    """Through two gateways, or twice through the same one."""
    writes.lab.primary().sql("CREATE TABLE IF NOT EXISTS counted AS SELECT 0 AS n")
    n_stale = 0
    with contextlib.closing(polling.Session(*writes.psql(ANSWER_S))) as writer, \
            contextlib.closing(wait_for("a session on a standby", lambda: on_standby(
                reads, port or reads.sql_port))) as reader:
        for _ in range(n_reads):
            written = writer.ask("UPDATE counted SET n = n + 1 RETURNING n", ANSWER_S)
            seen = reader.ask("SELECT n FROM counted", ANSWER_S)
            if written is None or seen is None:
                raise LabError(f"no answer: wrote {written}, read {seen}")
            n_stale += seen != written
    return n_stale
