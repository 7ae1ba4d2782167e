"""The programs that judge settings and lines hang or fail: that costs neither Raft nor a line."""
import concurrent.futures
import errno
import os
import signal

from advice import wait_finding
from harness import check, scenario, wait_for
from logins import REJECTS, check_refused, problem, wait_let_in, wait_refused, write


def open_for_a_reader(fifo):
    """Waits until a judge opens the pipe. It then hangs until the returned descriptor is closed."""
    def opened():
        try:
            return os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
        except OSError as e:
            check(e.errno == errno.ENXIO, repr(e))
            return None
    return wait_for(f"a judge to open {fifo}", opened, 60)


def raft_commits_beside(run, fifo, *words):
    """The change in `words` hangs in its judge, which reads the pipe."""
    lab = run.labs[-1]
    os.mkfifo(fifo, 0o644)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        change = pool.submit(lab.hactl, *words)
        pipe = open_for_a_reader(fifo)
        try:
            run.hactl("pause")
            run.hactl("resume")
            # A pipe without a reader takes nothing: the judge was killed before Raft went on.
            os.write(pipe, b"x")
        except BrokenPipeError:
            check(False, "Raft waited for a judge")
        finally:
            os.unlink(fifo)
            os.close(pipe)
        change.result()


@scenario
def a_judge_that_hangs_or_fails_stops_no_raft_and_opens_no_door(run):
    """With one thread in libuv's pool, one judge there would be enough to stop Raft's log."""
    path = f"{run.dir}/hba.conf"
    write(path, "host all nobody all reject\n")
    lab = run.cluster(nodes=1, lease_ms=4000, env={
        "UV_THREADPOOL_SIZE": "1", "HA_HBA_FILE": path, "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    node = lab.nodes[0]
    state = node.full_env()["HA_STATE_DIR"]
    node.sql("CREATE ROLE guest LOGIN PASSWORD 'g'", "CREATE ROLE mallory LOGIN PASSWORD 'm'")
    raft_commits_beside(run, f"{run.dir}/hangs.so", "settings", "set",
                        f"shared_preload_libraries={run.dir}/hangs.so")
    conf = f"{state}/access-check/data/postgresql.auto.conf"
    os.unlink(conf)
    raft_commits_beside(run, conf, "hba", "add", "host all nobody all reject", "--dry-run")

    # A directory in the place of the judge's question is a failure that can pass.
    obstacle = f"{state}/access-check/question.tmp"
    os.mkdir(obstacle)
    write(path, "host all guest all reject\n")
    node.kill_agent(signal.SIGHUP)
    wait_for("the failure", lambda: "cannot check" in problem(node))
    wait_let_in(node, "guest", "g")
    os.rmdir(obstacle)
    wait_for("another attempt, without SIGHUP", lambda: not problem(node), 90)
    wait_refused(REJECTS, node, "guest", "g")

    # As a new member: it knows the declared lines, and has never accepted any.
    run.hactl("hba", "add", "host all mallory all reject")
    node.stop_agent()
    os.unlink(f"{state}/accepted.declared.hba")
    os.mkdir(obstacle)
    write(path, "")
    node.start()
    wait_refused(REJECTS, node, "guest", "g")
    check_refused(REJECTS, node, "mallory", "m")
    check("fixed, this node rejects all clients" in problem(node), problem(node))
    wait_finding(lab, "clients_rejected")
    os.rmdir(obstacle)
    wait_for("another attempt", lambda: not problem(node), 90)
    wait_let_in(node, "guest", "g")
    check_refused(REJECTS, node, "mallory", "m")


@scenario
def a_standby_that_rejects_all_clients_is_no_successor(run):
    lab = run.shared()
    primary = lab.primary()
    closed, other = (n for n in lab.nodes if n is not primary)
    state = closed.full_env()["HA_STATE_DIR"]
    obstacle = f"{state}/access-check/question.tmp"
    run.hactl("hba", "add", "host all mallory all reject")
    run.hactl("tags", "set", other.name, "nofailover=true")
    wait_for("the lines to be accepted", lambda: os.path.exists(f"{state}/accepted.declared.hba"))
    closed.stop_agent()
    os.unlink(f"{state}/accepted.declared.hba")
    os.mkdir(obstacle)
    closed.start()

    def verdict():
        return lab.hactl("status").stdout

    wait_for("the verdict to name the cause",
             lambda: f"{closed.name}: it rejects all clients" in verdict(), 60)
    check("NOT READY" in verdict() and closed.http("/replica")[0] == 503, verdict())
    os.rmdir(obstacle)
    wait_for("the verdict to recover", lambda: f"{closed.name} takes over" in verdict(), 90)
    run.hactl("tags", "unset", other.name, "nofailover")
    run.hactl("hba", "remove", "1")
