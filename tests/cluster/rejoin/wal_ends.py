"""Makes a primary's flushed WAL end at a chosen byte, and reads a standby's WAL files.

The WAL writer flushes only whole pages of a record that no commit follows. So a message that ends
just behind a page's boundary leaves the standbys with a torn record, up to that boundary.
"""
import contextlib
import dataclasses
import random
import signal
import tempfile
from pathlib import Path

import lab as labs
from harness import wait_for

PAGE, SEGMENT = 8192, 1 << 20
MESSAGE_OVERHEAD = 55  # of a record of pg_logical_emit_message() with more than 255 bytes
COMMIT_BYTES = 40
SLEEPERS = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'"


@dataclasses.dataclass(frozen=True)
class Cell:
    last: str  # "torn", "commit" or "switch": the last record that the standbys get
    page: int = 0  # of its segment, at whose beginning the WAL ends
    # Torn: so many bytes of the record lie before that page. Else the record ends so far behind it.
    length: int = 0
    other: str = "equal"  # one standby's end: "equal", "before" the record, or at a "segment" in it
    death: str = "power"  # or "crash", after which the old primary's agent is there
    restarts: bool = False  # one standby loses power too


def draw(seed):
    chance = random.Random(seed)
    last = chance.choice(["torn"] * 5 + ["commit"] * 2 + ["switch"])
    lengths = ([8, 16, 24, 32, 3000, PAGE - 24, 200_000, SEGMENT + 8000, 3 * SEGMENT]
               if last == "torn" else [-16, -8, 0, 8, 16, 24])
    return Cell(last, chance.choice([0, 0, 0, 1, 64, SEGMENT // PAGE - 1]), chance.choice(lengths),
                chance.choice(["equal", "equal", "before", "segment"]),
                chance.choice(["power", "power", "crash"]), chance.random() < 0.2)


def payload(lsn):
    """The bytes of records before that position, without the headers of pages."""
    return lsn - 24 * -(-lsn // PAGE) - 16 * -(-lsn // SEGMENT)


def position(node, function):
    return int(node.poll(f"SELECT {function}() - '0/0'") or 0)


def message(length, commits=False):
    length -= MESSAGE_OVERHEAD + COMMIT_BYTES * commits
    return f"SELECT pg_logical_emit_message({commits}, 'x', repeat('x', {length}))"


def wait_received(node, lsn):
    wait_for(f"{node.name} to receive {lsn:X}",
             lambda: position(node, "pg_last_wal_receive_lsn") >= lsn, 30)


def arrange(cell, primary, ahead, other):
    """Leaves `ahead` with the cell's end of the WAL, and processes of the primary stopped. False if
    another session's record has moved that end; the primary then runs as before."""
    with contextlib.ExitStack() as undo:
        def stop(process):
            stop_at_rest(process)
            undo.callback(process.kill, signal.SIGCONT)
        undo.callback(primary.sql, f"SELECT pg_terminate_backend(pid) {SLEEPERS}")
        is_placed = place(cell, primary, ahead, other, stop)
        if is_placed:
            undo.pop_all()
        return is_placed


def place(cell, primary, ahead, other, stop):
    primary.sql("CHECKPOINT")
    for title in ("ha_fence canary", "background writer"):
        stop(primary.process(title))
    sender = primary.process(f" {other.ip}(")
    begin = position(primary, "pg_current_wal_insert_lsn")
    boundary = ((begin + abs(cell.length) + 4 * PAGE) // SEGMENT + 1) * SEGMENT + cell.page * PAGE
    room = payload(boundary) - payload(begin)
    if cell.other == "before" or (cell.other == "segment" and cell.last != "torn"):
        stop(sender)
    if cell.last == "torn":
        end = boundary
        primary.sql(message(room - cell.length, commits=True))
        writer = primary.process("walwriter")
        stop(writer)
        # The end of the transaction would flush the rest.
        primary.lab.client_popen(labs.PSQL, "-h", primary.ip, "-U", "postgres", "-c",
                                 f"{message(cell.length + 400)}; SELECT pg_sleep(300)")
        wait_for("the record to be written",
                 lambda: primary.poll(f"SELECT count(*) {SLEEPERS}") == "1")
        if payload(position(primary, "pg_current_wal_insert_lsn")) != payload(end) + 400:
            return False
        if cell.other == "segment":  # a backend whose buffers are full flushes whole segments
            wait_received(other, position(primary, "pg_current_wal_flush_lsn"))
            stop(sender)
        writer.kill(signal.SIGCONT)
    else:
        primary.sql(message(room + cell.length, commits=True))
        end = position(primary, "pg_current_wal_flush_lsn")
        if payload(end) != payload(boundary) + cell.length:
            return False
        if cell.last == "switch":
            primary.sql("SELECT pg_switch_wal()")
            end = position(primary, "pg_current_wal_flush_lsn")
    for node in [ahead] + [other] * (cell.other == "equal"):
        wait_received(node, end)
    return position(ahead, "pg_last_wal_receive_lsn") == end


def stop_at_rest(process):
    """A process that is stopped while it holds a lock of the WAL would stop all others."""
    def is_stopped_in_its_wait():
        with open(f"/proc/{process.pid}/wchan", encoding="ascii") as f:
            is_waiting = "poll" in f.read()
        if is_waiting:
            process.kill(signal.SIGSTOP)
        return is_waiting
    wait_for("a process to rest", is_stopped_in_its_wait, every=0.005)


def has_commit(standbys, primary, xid):
    """On one of them pg_waldump gets from the beginning of the primary's timeline to that commit.
    It reads copies, because the standbys go on."""
    history = max(Path(primary.pgdata).glob("pg_wal/*.history"))
    fork = [line.split()[1] for line in history.read_text().splitlines() if line[:1].isdigit()][-1]
    first = int(fork.removeprefix("0/"), 16) // SEGMENT
    with tempfile.TemporaryDirectory() as copies:
        for n in standbys:
            for name in (f"{history.stem}{first + i:016X}" for i in range(3)):
                with contextlib.suppress(FileNotFoundError):
                    data = Path(n.pgdata, "pg_wal", name).read_bytes()
                    if any(data[:2]):  # pg_waldump refuses a folder with an empty segment
                        Path(copies, n.name).mkdir(exist_ok=True)
                        Path(copies, n.name, name).write_bytes(data)
        return any("COMMIT" in labs.run(
            f"{labs.BIN}/pg_waldump", "-p", str(folder), "-t", str(int(history.stem, 16)), "-s",
            fork, "-x", xid, "-r", "Transaction", "-n", "1", check=False).stdout
            for folder in Path(copies).iterdir())
