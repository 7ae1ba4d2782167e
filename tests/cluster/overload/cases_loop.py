"""The event loop stays on time, on a busy machine too, and a stall names its cause."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import time

import starving
from clusters import labs
from harness import Missing, Skip, alone, check, only_full, read, scenario

TRACED = ("fsync,fdatasync,syncfs,sync,sync_file_range,getdents64,openat,connect,clock_nanosleep,"
          "wait4")
# Syncs, sleeps, the name service, a child that is waited for, and directories that grow with data.
FORBIDDEN = (r"^(f?sync|fdatasync|clock_nanosleep)|/etc/(passwd|group|hosts|resolv)|htons\(53\)"
             r"|^wait4(?!.*WNOHANG)|^getdents64\(\d+<[^>]*/(base|global|pg_wal)(/\d+)?>")
SYS_NICE_AND_IPC_LOCK = 1 << 23 | 1 << 14
OWNED = "primary_slot_name = 'foreign'"
FLOOD = """import socket, struct, sys
while True:
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        s.settimeout(0.05)
        s.connect_ex((sys.argv[1], 7420))
"""


@contextlib.contextmanager
def traced(node, *options):
    """The loop's thread alone; yields the file of its system calls."""
    if shutil.which("strace") is None:
        raise Missing("it needs strace")
    pid, path = node.agent.pid, f"{node.dir}/calls"
    with subprocess.Popen([*starving.WITH_ME, "strace", "-qq", "-y", "-o", path, "-p", str(pid),
                           *options]) as tracer:
        try:
            labs.wait_for("strace", lambda: starving.proc_number(pid, "status", "TracerPid"))
            yield path
        finally:
            tracer.terminate()


def niceness(pid):
    return {t: os.getpriority(os.PRIO_PROCESS, t) for t in map(int, os.listdir(f"/proc/{pid}/task"))
            if os.path.exists(f"/proc/{pid}/task/{t}")}


def check_urgency(node, is_urgent):
    """The loop and the guardian have it; no other thread, and nothing of PostgreSQL."""
    postmaster = node.postmaster()
    agent, guardian = node.agent.pid, int(postmaster.stat()[1])
    found = {**niceness(agent), **niceness(guardian), **niceness(postmaster.pid)}
    raised = {task for task, nice in found.items() if nice < 0}
    check(raised == ({agent, guardian} if is_urgent else set()), f"priorities: {found}")
    check(node.metric("hawser_loop_priority") == is_urgent, "the metric of the priority is wrong")
    if "libasan" in read(f"/proc/{agent}/maps"):
        return  # its mlockall() does nothing
    check(node.metric("hawser_memory_locked") == is_urgent, "the metric of the memory is wrong")
    for pid, wanted in ((agent, is_urgent), (guardian, is_urgent), (postmaster.pid, False)):
        stack = re.search(r"\[stack\].*?VmFlags:([^\n]*)", read(f"/proc/{pid}/smaps"), re.S)[1]
        check(("lo" in stack.split()) == wanted, f"the stack of process {pid}: {stack}")


def needs_normal_priority():
    has = int(re.search(r"CapEff:\s*(\w+)", read("/proc/self/status"))[1], 16)
    if has & SYS_NICE_AND_IPC_LOCK != SYS_NICE_AND_IPC_LOCK:
        raise Skip("it needs the capabilities SYS_NICE and IPC_LOCK")
    if os.sched_getscheduler(0) != os.SCHED_OTHER or os.getpriority(os.PRIO_PROCESS, 0) != 0:
        raise Skip("the agent keeps the priority with which this suite was started")


def wait_stall(node, cause, text):
    labs.wait_for(f"a stall: {text}", lambda: re.search(f"ev=loop_stall .*{text}", node.log_text()),
                  saw=lambda: re.findall("ev=loop_stall .*", node.log_text()))
    check(re.search(f'stalls_total.*cause="{cause}"}} [1-9]', node.http("/metrics", 30)[1]),
          f"no stall is counted as {cause}")


@scenario
def a_stall_names_its_cause(run):
    """One node, with the stack's capabilities and then without the two that it does not need."""
    needs_normal_priority()
    lab = run.cluster(nodes=1, lease_ms=10000)
    node = lab.nodes[0]
    check_urgency(node, True)
    with traced(node, "-e", "trace=renameat,renameat2",
                "-e", "inject=renameat,renameat2:delay_enter=1s:when=1"):
        node.alter_system(OWNED, reload=False)
        wait_stall(node, "blocked", r"blocked or stopped, during writing /\S+ ")
    last_s = node.metric("hawser_loop_stall_last_seconds")  # a shorter one is not logged
    node.kill_agent(signal.SIGSTOP)
    labs.let_pass(max(3, 1.5 * last_s))
    node.kill_agent(signal.SIGCONT)
    wait_stall(node, "blocked", r"by ([2-9]|\d\d+)\d{3} ms: it was blocked or stopped")
    node.stop_agent()
    starving.without_urgency(node)
    node.start()
    lab.wait_primary()
    node.wait_logged("without priority")
    check_urgency(node, False)
    check(starving.proc_number(node.agent.pid, "status", "VmLck") > 0
          or "libasan" in read(f"/proc/{node.agent.pid}/maps"), "its secrets are not locked")


@only_full
@alone
def a_loop_that_strangers_keep_busy_gives_up_its_priority(run):
    """And has it again when they are gone."""
    needs_normal_priority()
    lab = run.cluster(nodes=1, lease_ms=10000)
    node = lab.nodes[0]
    floods = [lab.client_popen("nice", "-n", "-20", sys.executable, "-c", FLOOD, node.ip)
              for _ in range(2)]
    begun, ticks = time.monotonic(), sum(map(int, node.agent.stat()[11:13]))
    try:
        labs.wait_for("the normal priority", lambda: niceness(node.agent.pid)[node.agent.pid] == 0,
                      20)
    except labs.LabError:
        ran_s = (sum(map(int, node.agent.stat()[11:13])) - ticks) / os.sysconf("SC_CLK_TCK")
        if ran_s < (time.monotonic() - begun) / 3:
            raise Skip("this machine is too busy to give the loop a third of a processor") from None
        raise
    finally:
        for flood in floods:
            flood.kill()
    labs.wait_for("its priority", lambda: niceness(node.agent.pid)[node.agent.pid] < 0)


@only_full
@alone
def a_stall_for_want_of_a_processor_says_so(run):
    """The loop gets the lowest priority there is, and one processor together with busy loops."""
    node = run.cluster(nodes=1, lease_ms=10000).nodes[0]
    pid, cpu = node.agent.pid, {min(os.sched_getaffinity(0))}
    with contextlib.ExitStack() as undo:
        group = starving.Group(undo)
        undo.callback(node.power_off)
        starving.write(f"{group.dirs[0]}/cgroup.procs", pid)
        with group.entered():
            hogs = [subprocess.Popen([*starving.WITH_ME, *words])
                    for words in starving.hogs_of(["cpu"], None, 2, False)]
        for hog in hogs:
            undo.callback(hog.wait)
            undo.callback(hog.kill)
        for task in (pid, *(hog.pid for hog in hogs)):
            os.sched_setaffinity(task, cpu)
        os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0))
        labs.wait_for("a stall", lambda: "waiting for CPU time" in node.log_text())
        os.sched_setscheduler(pid, os.SCHED_OTHER, os.sched_param(0))
        wait_stall(node, "cpu", "waiting for CPU time")


@scenario
def the_loop_waits_for_no_disk_and_no_name(run):
    """While its server runs: through foreign settings, a reload, hooks and a promotion."""
    os.mkdir(f"{run.dir}/hooks")
    shutil.copy("/usr/bin/true", f"{run.dir}/hooks/notify")
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", env={"HA_HOOKS": f"{run.dir}/hooks"})
    old, node = lab.databases
    with traced(node, "-e", f"trace={TRACED}") as path:
        old.power_off()
        lab.wait_primary(node)
        node.alter_system(OWNED, reload=False)
        node.wait_logged("ev=setting_removed")
        with open(f"{node.pgdata}/postgresql.conf", "a", encoding="utf-8") as f:
            f.write("work_mem = 5MB\n")
        labs.wait_for("the agent to move its include line to the end", lambda: read(
            f"{node.pgdata}/postgresql.conf").splitlines()[-1].startswith("include"))
        check(node.read_secrets(), "the secrets are refused")
        lab.hactl("status")
    calls = read(path).splitlines()
    check(any("/promote" in call for call in calls), "strace has not seen the promotion")
    found = [call for call in calls if re.search(FORBIDDEN, call)]
    check(not found, f"the loop may block: {found[:5]}")


def starve(run, seconds):
    harms, figures = starving.starve(run.dir, seconds)
    run.note(starving.table(harms, figures))
    check(not any(harms.values()), f"starvation did harm: {harms}")


@only_full
@alone
def starvation_costs_nothing(run):
    starve(run, 3600 if run.is_full else 30)
