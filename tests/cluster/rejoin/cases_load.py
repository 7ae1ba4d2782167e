"""Work that grows with the data is judged by its progress."""
import contextlib
import re
import signal
import threading
import time

from cases_diverged import hactl, wait_case
from clusters import labs
from harness import check, only_full, scenario, wait_for
from rejoinlab import Since, cluster, wait_back, wait_ready, wait_replayed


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


@scenario
def clients_do_not_wait_for_buffers_that_were_dirtied_during_the_checkpoint(run):
    lab = cluster(run, env={"POSTGRESQL_CONF": "shared_buffers=256MB|log_checkpoints=on"})
    primary = lab.wait_primary()
    fill = "INSERT INTO bulk SELECT repeat('x', 420) FROM generate_series(1, 8000)"
    primary.sql("CREATE TABLE bulk (pad text) WITH (fillfactor = 10, autovacuum_enabled = off)",
                fill)
    wait_replayed(lab)
    log = Since(primary)
    with paced(primary.process("checkpointer"), 8 << 20):
        primary.kill_agent(signal.SIGTERM)
        log.wait("checkpoint starting")
        primary.sql(fill)
        wait_for("the agent to end", lambda: not primary.agent.alive(), 120)
    lab.wait_successor(primary)
    written = re.findall(r"checkpoint complete: wrote (\d+)", primary.log_text())
    check(int(written[-1]) < 1000, f"the checkpoints have written {written} buffers")


@only_full
def a_restart_waits_for_a_checkpoint_of_minutes(run):
    lab = cluster(run, env={"POSTGRESQL_CONF": "shared_buffers=2GB|max_wal_size=8GB"})
    primary = lab.wait_primary()
    primary.sql("CREATE TABLE bulk (pad text) WITH (fillfactor = 10, autovacuum_enabled = off)",
                "INSERT INTO bulk SELECT repeat('x', 420) FROM generate_series(1, 150000)",
                seconds=300)
    wait_replayed(lab)
    before, begun = primary.postmaster(), time.monotonic()
    with paced(primary.process("checkpointer"), 8 << 20):
        lab.hactl("restart", primary.name, "--force", check=True, seconds=400)
    check(time.monotonic() - begun > 125, "the checkpoint was too short to show anything")
    check(not before.alive() and lab.wait_healthy() is primary, "it was not restarted in place")


@scenario
def a_standby_behind_a_slow_link_does_not_make_its_primary_sick(run):
    """A new stream repeats the last segment, and the standby's positions stand still meanwhile."""
    lab = cluster(run)
    old = lab.wait_primary()
    old.sql("SELECT pg_switch_wal()", "CREATE TABLE bulk AS"
            " SELECT repeat('x', 1900) AS pad FROM generate_series(1, 6500)")
    wait_replayed(lab)
    for n in lab.nodes:
        n.exec("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "4mbit", "burst", "16k",
               "latency", "50ms")
    logs = [Since(n) for n in lab.nodes if n is not old]
    old.power_off()
    new = lab.wait_successor(old)
    wait_for("the status to say so", lambda: "WAL file again" in lab.hactl("status").stdout, 30,
             every=0.5, saw=lambda: lab.hactl("status").stdout)
    new.sql("INSERT INTO bulk VALUES ('')", seconds=120)
    check(not any(log.said("ev=sick") for log in logs), "the primary counted as sick")


@scenario
def only_commits_that_a_client_was_told_of_get_a_copy_of_the_data(run):
    lab = cluster(run, lease_ms=6000)
    lab.wait_primary().sql("CREATE TABLE notes (n int)")
    for lowered in None, "off", "local":
        old = lab.wait_primary()
        wait_replayed(lab)
        lab.cut(old)
        if lowered:
            old.sql(f"SET synchronous_commit = {lowered}", "INSERT INTO notes VALUES (1)")
        waiting = lab.client_popen(labs.PSQL, "-h", old.ip, "-U", lab.user, "-c",
                                   "INSERT INTO notes VALUES (2)")
        wait_for("a commit to wait", lambda: old.poll(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1")
        old.power_off()
        waiting.kill()
        lab.wait_successor(old)
        lab.heal()
        old.start()
        wait_back(lab, old)
        case = wait_case(lab, node=old.name, is_saved=True)
        check(case["wal_bytes"] > 0 and (case["data_bytes"] > 0) == bool(lowered),
              f"with synchronous_commit={lowered or 'on'}: {case}")
        hactl(lab, "diverged", "discard", case["id"])
        wait_ready(lab)
