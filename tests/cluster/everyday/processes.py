"""What happens to processes: killed by the kernel, stopped by a person, frozen by Docker."""
import concurrent.futures
import signal

import fieldlab as frame
from fieldlab import labs, row


def as_postgres(node, *words):
    """What somebody types in the container, as PostgreSQL's user."""
    return node.exec("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", *words,
                     check=False)


def pg_ctl(node, *words):
    done = as_postgres(node, f"{labs.BIN}/pg_ctl", "-D", node.pgdata, *words)
    return done.stdout + done.stderr


def everything_of(node):
    """The agent and all that runs below it."""
    return [node.agent, *map(labs.Process, labs.descendants(node.agent.pid))]


# ---- killed ----

def postmaster_killed(case):
    """kill -9 of the primary's postmaster."""
    with frame.ending(case.primary):
        case.primary.kill_postmaster()
    yield


def agent_killed(case):
    """kill -9 of the primary's agent; Docker starts the container again."""
    with frame.ending(case.primary):
        case.primary.kill_agent()
        labs.let_pass(2)
    frame.start_all(case.lab)
    yield


def guardian_killed(case):
    """kill -9 of haguard, between agent and postmaster."""
    with frame.ending(case.primary):
        labs.Process(labs.children(case.primary.agent.pid)[0]).kill()
    yield


def backend_killed(case):
    """The kernel kills one session's process: PostgreSQL ends all sessions and recovers."""
    pid = next(p for p in labs.descendants(case.primary.postmaster().pid)
               if " app app " in title(p))
    checkpointer = case.primary.process("checkpointer")
    labs.Process(pid).kill()
    labs.wait_for("PostgreSQL to end its other processes", lambda: not checkpointer.alive(), 30)
    yield


def title(pid):
    try:
        with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as f:
            return f.read()
    except OSError:
        return ""


def backend_killed_without_restart(case):
    """The same with restart_after_crash=off: then the whole server ends."""
    case.alter("restart_after_crash = off")
    yield from backend_killed(case)
    case.reset("restart_after_crash")


def checkpointer_killed(case):
    """The kernel kills the checkpointer of the primary, and the one of a standby."""
    for n in case.primary, case.standbys[0]:
        n.process("checkpointer").kill()
    yield


def startup_processes_killed(case):
    """The processes that replay are killed on both standbys: their servers end."""
    for n in case.standbys:
        n.process("startup").kill()
    labs.let_pass(1)
    yield


def both_standbys_killed(case):
    """kill -9 of the postmasters of both standbys."""
    for n in case.standbys:
        n.kill_postmaster()
    yield


# ---- stopped by a person ----

def restarted_by_hand(case):
    """pg_ctl restart on the primary."""
    case.run.note(pg_ctl(case.primary, "restart", "-m", "fast", "-w", "-t", "5").strip()[-200:])
    yield


def restarted_by_hand_then_declared(case):
    """pg_ctl restart on the primary, and at once a switchover."""
    pg_ctl(case.primary, "restart", "-m", "fast", "-W")
    case.hactl("switchover", case.standbys[0].ip)
    yield


def standby_restarted_by_hand(case):
    """pg_ctl restart on a standby is faster than its agent."""
    n = case.standbys[0]
    n.kill_agent(signal.SIGSTOP)
    pg_ctl(n, "restart", "-m", "fast", "-w", "-l", "/dev/null")
    by_hand = n.postmaster()
    n.kill_agent(signal.SIGCONT)
    labs.wait_for("the agent to end it", lambda: not by_hand.alive(), 10, most=45)
    yield


def stopped_by_hand(case):
    """pg_ctl stop -m fast on the primary."""
    with frame.ending(case.primary):
        pg_ctl(case.primary, "stop", "-m", "fast", "-W")
    yield


def stopped_by_hand_smartly(case):
    """pg_ctl stop -m smart on the primary: it waits for clients that never go."""
    pg_ctl(case.primary, "stop", "-m", "smart", "-W")
    labs.let_pass(3)
    yield


def standbys_stopped_by_hand(case):
    """pg_ctl stop on both standbys."""
    for n in case.standbys:
        pg_ctl(n, "stop", "-m", "fast", "-W")
    yield


def promoted_by_hand(case):
    """pg_ctl promote on a standby."""
    with frame.ending(case.standbys[0]):
        pg_ctl(case.standbys[0], "promote", "-W")
    yield


# ---- frozen ----

def container_paused(case):
    """docker pause for ten seconds: the primary's agent and server stand still, then go on."""
    frozen = everything_of(case.primary)
    for p in frozen:
        p.kill(signal.SIGSTOP)
    labs.let_pass(10)
    case.primary.kill_agent(signal.SIGCONT)
    for p in frozen:
        p.kill(signal.SIGCONT)
    yield


def standby_paused(case):
    """docker pause of a standby for ten seconds."""
    frozen = everything_of(case.standbys[0])
    for p in frozen:
        p.kill(signal.SIGSTOP)
    labs.let_pass(10)
    case.standbys[0].kill_agent(signal.SIGCONT)
    for p in frozen:
        p.kill(signal.SIGCONT)
    yield


def postmaster_stopped(case):
    """SIGSTOP of the primary's postmaster: sessions go on, nobody can log in."""
    case.primary.postmaster().kill(signal.SIGSTOP)
    labs.wait_for("another primary", lambda: case.latest() is not case.primary, 30)
    yield


def hung_under_declared(case):
    """The same with HA_FAILOVER=declared: the status names a restart."""
    case.primary.postmaster().kill(signal.SIGSTOP)
    case.says("^Writes fail: n1, the primary, is unhealthy", 40)
    yield


def hung_under_declared_and_replaced(case):
    """All of the primary's server stands still, and the operator wants another primary."""
    server = case.primary.postmaster()
    for process in server, *map(labs.Process, labs.descendants(server.pid)):
        process.kill(signal.SIGSTOP)
    case.says("to another member, run: hactl switchover", 40)
    case.hactl("switchover", case.standbys[0].name)
    labs.wait_for("that primary", lambda: case.latest() is case.standbys[0], 60)
    yield


def hung_right_after_its_start(case):
    """The postmaster stands still before the agent has seen it run, or begin a session."""
    p = case.primary
    with open(p.log, encoding="utf-8", errors="replace") as log, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        log.read()
        pool.submit(case.hactl, "restart", p.ip)
        labs.wait_for("its start", lambda: "is running again" in log.read(), 60, every=0.002)
        server = p.postmaster()
        server.kill(signal.SIGSTOP)
    labs.wait_for("the agent to end it", lambda: not server.alive(), 30)
    yield


def stopped_and_unguarded(case):
    """The postmaster is stopped, then its guardian killed: nobody but the agent can end it."""
    with frame.ending(case.primary):
        case.primary.postmaster().kill(signal.SIGSTOP)
        labs.Process(labs.children(case.primary.agent.pid)[0]).kill()
    yield


# ---- power ----

def all_lose_power(case):
    """All machines lose their power, and come back in another order."""
    for n in case.lab.nodes:
        n.power_off()
    for n in reversed(case.lab.nodes):
        n.start()
    yield


def standbys_lose_power(case):
    """Both standbys lose their power; they are back after five seconds."""
    for n in case.standbys:
        n.power_off()
    labs.let_pass(5)
    frame.start_all(case.lab)
    yield


def primary_off(case):
    """The primary's node is gone, and the status says what to type."""
    case.primary.power_off()
    yield


def primary_off_while_paused(case):
    """hactl pause for some work, and then the primary's node is gone."""
    case.hactl("pause")
    case.primary.power_off()
    yield
    case.lab.hactl("resume")


def majority_lost(case):
    """The primary's node and another one are gone for good."""
    for n in case.primary, case.standbys[0]:
        n.power_off()
    yield


def crashed_under_declared(case):
    """HA_FAILOVER=declared, and the postmaster is killed: restarted in place."""
    with frame.ending(case.primary):
        case.primary.kill_postmaster()
    yield


row(postmaster_killed, 4)
row(agent_killed, 6)
row(guardian_killed, 4)
row(backend_killed, 4)
row(backend_killed_without_restart, 4, full=True)
row(checkpointer_killed, 4, full=True)
row(startup_processes_killed, 4, full=True)
row(both_standbys_killed, 4, full=True)
row(restarted_by_hand, 4, full=True)
row(standby_restarted_by_hand, 0, full=True)
row(restarted_by_hand_then_declared, 8)
row(stopped_by_hand, 4)
row(stopped_by_hand_smartly, 8, full=True)
row(standbys_stopped_by_hand, 4, full=True)
row(promoted_by_hand, 0)
row(container_paused, 6)
row(standby_paused, 4, full=True)
row(postmaster_stopped, 10, full=True)
row(hung_right_after_its_start, 12, full=True)
row(stopped_and_unguarded, 6)
row(all_lose_power, 30)
row(standbys_lose_power, 8, full=True)
row(crashed_under_declared, 6, failover="declared", full=True)
row(hung_under_declared, 40, command=True, failover="declared", full=True)
row(hung_under_declared_and_replaced, 30, failover="declared", full=True)
row(primary_off, 20, command=True, failover="declared")
row(primary_off_while_paused, 20, command=True)
row(majority_lost, 30, command=True, full=True)
