"""Agents that are told to end: a rolling update costs next to nothing, and loses nothing.

Synchronous commits would hide a broken handover, so that is tried on asynchronous commits.
"""
import os
import signal

from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, only_full, scenario

LEASE_MS = 8000  # what it would cost if nobody handed over, however slow the machine is
AWAY_S = 3  # between a container's end and its successor's start


def roll(run, failover):
    """Each agent is stopped (SIGTERM) and started in turn under 8 writers."""
    lab = run.cluster(failover=failover, lease_ms=LEASE_MS, is_sync=failover == "auto")
    w = run.writers(lab)
    outages, stops = [], []
    for n in lab.nodes:
        was_primary = lab.wait_primary() is n
        at = labs.boottime_ns()
        n.stop_agent()
        stops.append((labs.boottime_ns() - at) / 1e9)
        labs.let_pass(AWAY_S)
        n.start()
        lab.wait_healthy()
        if failover == "declared":
            lab.wait_primary(lab.nodes[0])  # it gets its reign back by itself
            lab.wait_healthy()
        w.wait_acks(labs.boottime_ns())
        gap = labs.outage_ms(w.acks(), at, within_s=(labs.boottime_ns() - at) / 1e9)
        outages.append((n.name, gap, was_primary))
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"{failover}: outage ms " + ", ".join(
        f"{name}{' (primary)' if p else ''} {gap:.0f}" for name, gap, p in outages)
        + f"; agent gone after s {' '.join(f'{s:.1f}' for s in stops)}"
        + f"; {len(acks)} acknowledged, 0 lost")
    check(outages[0][2], "the first one that was stopped was no primary")
    for name, gap, _ in outages:
        check(gap < LEASE_MS, f"the lease was waited for when {name} was stopped: {gap:.0f} ms")
    return lab


@scenario
def rolling_restart_under_declared(run):
    """SIGTERM hands over also under `declared`, and the declared one returns: 0 lost."""
    lab = roll(run, "declared")
    whys = lab.hactl("history").stdout
    check("switchover" in whys, f"no switchover in the history: {whys}")


@scenario
def rolling_restart_under_auto(run):
    """SIGTERM hands over under `auto`, whoever reigns: 0 lost."""
    roll(run, "auto")


@scenario
def restart_and_reload_in_place(run):
    """hactl restart of standby and primary, auto: nobody takes over, nothing is lost."""
    lab = run.cluster(failover="auto")
    w = run.writers(lab)
    n1, n2, _ = lab.nodes
    plan = lab.hactl("plan", f"PRIMARY={n2.ip}")
    check(plan.returncode == 0 and "runs a checkpoint" in plan.stdout, f"hactl plan: {plan}")
    gaps = []
    for n in (n2, n1):
        before = n.sql("SELECT pg_postmaster_start_time()")
        at = labs.boottime_ns()
        done = lab.hactl("restart", n.name)
        check(done.returncode == 0, f"hactl restart: {done.stdout}{done.stderr}")
        check(n.sql("SELECT pg_postmaster_start_time()") != before, f"{n.name} was not restarted")
        wait_settled(lab)
        w.wait_acks(labs.boottime_ns())
        gaps.append(labs.outage_ms(w.acks(), at, within_s=(labs.boottime_ns() - at) / 1e9))
    before = n1.sql("SELECT pg_conf_load_time()")
    done = lab.hactl("reload", n1.name)
    check(done.returncode == 0, f"hactl reload: {done.stdout}{done.stderr}")
    labs.wait_for("the reload", lambda: n1.sql("SELECT pg_conf_load_time()") != before, 10)
    check(lab.wait_primary() is n1 and "reign 2" not in n1.log_text(), "the role moved")
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"outage ms: standby {gaps[0]:.0f}, primary {gaps[1]:.0f}; {len(acks)} acknowledged, "
             "0 lost")


@only_full
def on_stop_stop_hands_over_to_nobody(run):
    """HA_ON_STOP=stop under `declared`: writes wait for the same primary, nothing is lost."""
    lab = run.cluster(failover="declared", env={"HA_ON_STOP": "stop"})
    w = run.writers(lab)
    n1 = lab.wait_primary()
    n1.stop_agent()
    labs.let_pass(4)
    check(not lab.writable(), "somebody took over")
    n1.start()
    lab.wait_healthy()
    check(lab.wait_primary() is n1, "another one is the primary")
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@scenario
def no_stray_signal_ends_a_primary(run):
    """Every signal but faults and orders to stop, to the agent of a primary with writers."""
    lab = run.cluster(nodes=1)
    n1 = lab.nodes[0]
    w = run.writers(lab)
    started = n1.sql("SELECT pg_postmaster_start_time()")
    n1.alter_system("work_mem = '7MB'", reload=False)
    check(n1.sql("SHOW work_mem") != "7MB", "the setting was read before anybody said so")
    n1.agent.kill(signal.SIGHUP)
    labs.wait_for("SIGHUP to make PostgreSQL read its settings",
                  lambda: n1.sql("SHOW work_mem", check=False) == "7MB", 30)
    labs.wait_for("the log to say so", lambda: "ev=reload" in n1.log_text(), 30)
    stray = {signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGQUIT, signal.SIGVTALRM,
             signal.SIGPROF, signal.SIGIO, signal.SIGPWR, signal.SIGXCPU, signal.SIGTSTP,
             signal.SIGRTMIN, signal.SIGRTMAX}
    silent = {signal.SIGPIPE, signal.SIGWINCH, signal.SIGTTIN, signal.SIGTTOU, signal.SIGXFSZ,
              signal.SIGURG, signal.SIGCONT, signal.SIGCHLD}
    for number in [*silent, *stray]:
        n1.agent.kill(number)
    for number in stray:
        labs.wait_for(f"{number!r} to be told", lambda number=number: (
            f"signal {int(number)} (" in n1.log_text() or not n1.agent.alive()), 30)
        check(n1.agent.alive(), f"{number!r} ended the agent")
    w.wait_acks(labs.boottime_ns())
    check(n1.sql("SELECT pg_postmaster_start_time()") == started, "PostgreSQL was restarted")
    check("reign 2" not in n1.log_text(), "the reign ended")
    no_two_primaries_and_none_lost(w, lab)
    n1.stop_agent()


@scenario
def an_agent_that_is_closing_bears_further_signals(run):
    """A slow hook keeps it alive after its connections are closed, and the operator insists."""
    hooks = f"{run.dir}/hooks"
    os.mkdir(hooks)
    labs.write_private(f"{hooks}/slow", "#!/bin/sh\nexec sleep 20\n")
    os.chmod(f"{hooks}/slow", 0o755)
    lab = run.cluster(nodes=2, witnesses=1, env={"HA_HOOKS": hooks, "HA_HOOK_TIMEOUT_MS": "30000"})
    primary = wait_settled(lab)
    for n in [n for n in lab.nodes if n is not primary]:
        def has_ended(n=n):
            n.agent.kill(signal.SIGTERM)
            n.agent.kill(signal.SIGINT)
            n.agent.kill(signal.SIGHUP)
            return n.agent_popen.poll() is not None
        labs.wait_for(f"the agent of {n.name} to end", has_ended)
        check(n.agent_popen.returncode == 0, f"{n.name} ended with {n.agent_popen.returncode}")
