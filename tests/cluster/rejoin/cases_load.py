"""Work that grows with the data is judged by its progress."""
import contextlib
import re
import signal
import threading

from harness import check, scenario
from rejoinlab import Since, cluster, wait_replayed


@contextlib.contextmanager
def paced(process, bytes_per_s):
    """Stands for a slow disk: the process is paused while it has written more than its share."""
    is_over = threading.Event()

    def written():
        with open(f"/proc/{process.pid}/io", encoding="ascii") as f:
            return int(re.search(r"wchar: (\d+)", f.read())[1])

    def pace():
        with contextlib.suppress(OSError):
            before = written()
            while not is_over.wait(0.002):
                now = written()
                if now > before:
                    process.kill(signal.SIGSTOP)
                    is_over.wait(min(1, (now - before) / bytes_per_s))
                    process.kill(signal.SIGCONT)
                before = now

    thread = threading.Thread(target=pace)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


@scenario
def a_stop_waits_for_a_slow_checkpoint(run):
    lab = cluster(run, failover="auto", env={"POSTGRESQL_CONF": "shared_buffers=256MB"})
    primary = lab.wait_primary()
    primary.sql("CREATE TABLE bulk (pad text)",
                "INSERT INTO bulk SELECT repeat('x', 1900) FROM generate_series(1, 80000)",
                seconds=120)
    wait_replayed(lab)
    log = Since(primary)
    with paced(primary.process("checkpointer"), 8 << 20):
        primary.stop_agent(120)
    lab.wait_successor(primary)
    check(not log.said("ev=stop_overdue"), "clients were held before the checkpoint had ended")
    check(not log.said("ev=postgres_kill"), "PostgreSQL was killed")
