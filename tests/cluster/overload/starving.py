"""A cluster that shares its processors, its disk and its memory with programs that take them all.

The nodes and these hogs live in one control group, as PostgreSQL's sessions and the agent do in a
container. The disk is a file system of their own with a limit of speed, and the memory has a limit,
so the rest of the machine goes on working. Without swap, a swap file is added for the time.
"""
import collections
import contextlib
import itertools
import os
import re
import signal
import subprocess
import sys
import time

import clusters
from clusters import labs
from harness import Skip, read

CGROUPS = "/sys/fs/cgroup"
DISK_BYTES_PER_S, DISK_REQUESTS_PER_S = 20 << 20, 400
DISK_HOGS = 4
MEMORY_BYTES = 400 << 20  # the hog alone uses as much
SWAP_BYTES = 1 << 30
PHASES = (("cpu",), ("disk",), ("memory",), ("cpu", "disk", "memory"))
PHASE_S = 30
STALL_S = 10
WITH_ME = ("setpriv", "--pdeathsig", "KILL")
MEMORY_HOG = """import mmap, sys
open("/proc/self/oom_score_adj", "w").write("1000")
pages = mmap.mmap(-1, int(sys.argv[1]), flags=mmap.MAP_PRIVATE)
while True:
    for at in range(0, len(pages), 4096):
        pages[at] = 1
"""
# What must not happen, and what the log says of it.
HARMS = {"false verdicts": r" ev=sick ", "servers ended": r"received \w+ shutdown request"}


def write(path, text):
    with open(path, "w", encoding="ascii") as f:
        f.write(str(text))


class Group:
    """One control group in each hierarchy that is needed, of version 1 or 2."""

    def __init__(self, undo):
        own = {name: path for line in read("/proc/self/cgroup").splitlines()
               for _, names, path in [line.split(":", 2)] for name in names.split(",")}
        name = f"hawser-starve-{os.getpid()}"
        self.is_v2 = "memory" not in own
        if self.is_v2:  # there a group with processes has no children
            write(f"{CGROUPS}/cgroup.subtree_control", "+cpu +io +memory")
            self.homes, self.dirs = [CGROUPS + own[""]], 3 * [f"{CGROUPS}/{name}"]
        else:
            self.homes = [f"{CGROUPS}/{c}{own[c]}" for c in ("cpu", "blkio", "memory")]
            self.dirs = [f"{home}/{name}" for home in self.homes]
        _, self.disk, self.memory = self.dirs
        for path in set(self.dirs):
            os.mkdir(path)
            undo.callback(self.remove, path)

    @staticmethod
    def remove(path):
        labs.wait_for(f"{path} to be empty", lambda: not read(f"{path}/cgroup.procs"))
        os.rmdir(path)

    @contextlib.contextmanager
    def entered(self):
        """What is started meanwhile stays in it."""
        for path in self.dirs:
            write(f"{path}/cgroup.procs", 0)
        try:
            yield
        finally:
            for path in self.homes:
                write(f"{path}/cgroup.procs", 0)

    def limit_disk(self, device, is_on):
        for unit, most in (("bps", DISK_BYTES_PER_S), ("iops", DISK_REQUESTS_PER_S)):
            for way in ("read", "write"):
                if self.is_v2:
                    write(f"{self.disk}/io.max",
                          f"{device} {way[0]}{unit}={is_on * most or 'max'}")
                else:
                    write(f"{self.disk}/blkio.throttle.{way}_{unit}_device",
                          f"{device} {is_on * most}")

    def limit_memory(self, is_on):
        name, none = ("memory.max", "max") if self.is_v2 else ("memory.limit_in_bytes", -1)

        def is_set():
            with contextlib.suppress(OSError):  # busy: not enough could be reclaimed yet
                write(f"{self.memory}/{name}", MEMORY_BYTES if is_on else none)
                return True
            return False
        labs.wait_for("the limit of memory to be set", is_set)

    def major_faults(self):
        return int(re.search(r"^pgmajfault (\d+)", read(f"{self.memory}/memory.stat"), re.M)[1])


def make_disk(directory, undo):
    """-> its mount point and its device"""
    image, mount = f"{directory}/disk.img", f"{directory}/disk"
    os.mkdir(mount)
    labs.run("truncate", "-s", "16G", image)
    undo.callback(os.unlink, image)
    labs.run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", image)
    labs.run("mount", "-o", "loop,noinit_itable", image, mount)
    undo.callback(labs.run, "umount", "--lazy", mount)
    undo.callback(labs.run, "sh", "-c", f"cd {mount}; cp --parents */agent.log {directory}",
                  check=False)
    device = os.stat(mount).st_dev
    return mount, f"{os.major(device)}:{os.minor(device)}"


def has_swap(directory, undo):
    path = f"{directory}/swap"
    if len(read("/proc/swaps").splitlines()) == 1:
        labs.run("fallocate", "-l", str(SWAP_BYTES), path)
        undo.callback(os.unlink, path)
        os.chmod(path, 0o600)
        labs.run("mkswap", path)
        if labs.run("swapon", path, check=False).returncode != 0:
            return False
        undo.callback(labs.run, "swapoff", path)
    return True


def proc_number(pid, file, name):
    return int(re.search(rf"^{name}:\s*(\d+)", read(f"/proc/{pid}/{file}"), re.M)[1])


def without_urgency(node):
    shipped = node.program()
    node.program = lambda: ["prlimit", "--memlock=4194304", "--nice=0", "setpriv",
                            "--bounding-set=-sys_nice,-ipc_lock", *shipped]


def hogs_of(kinds, mount, n_hogs, is_swapping):
    if "cpu" in kinds:
        yield from n_hogs * [["sh", "-c", "while :; do :; done"]]
    for i in range(DISK_HOGS if "disk" in kinds else 0):
        yield ["sh", "-c", f"while :; do {' '.join(WITH_ME)} dd if=/dev/zero of={mount}/hog{i} "
               "bs=256k count=256 oflag=direct,dsync status=none; done"]
    if "memory" in kinds:
        yield [sys.executable, "-c", MEMORY_HOG, str(MEMORY_BYTES // (1 if is_swapping else 2))]


def stall(mount):
    labs.run("fsfreeze", "--freeze", mount)
    try:
        labs.let_pass(STALL_S)
    finally:
        labs.run("fsfreeze", "--unfreeze", mount)


def lose_packets(lab, percent):
    labs.run("ip", "netns", "exec", f"{lab.prefix}-sw", "nft", "-f", "-", input=f"""
        table bridge lossy {{
            chain forward {{
                type filter hook forward priority 0
                numgen random mod 10000 < {round(100 * percent)} drop
            }}
        }}""")


class PatientClient:
    """Two sessions that write, wait for as long as it takes, and end at their first error."""

    def __init__(self, lab, undo):
        lab.primary().sql("CREATE TABLE patient ()")
        write(f"{lab.dir}/patient.sql", "INSERT INTO patient DEFAULT VALUES")
        self.pgbench = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.prefix}-sw", f"{labs.BIN}/pgbench", "-n", "-c2", "-R20",
             "-T86400", "-f", f"{lab.dir}/patient.sql", "-h", lab.primary().ip, "-U", lab.user,
             lab.database], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
        undo.callback(self.pgbench.wait)
        undo.callback(self.pgbench.kill)

    def errors(self):
        self.pgbench.send_signal(signal.SIGALRM)  # as when its time is over
        said = self.pgbench.communicate(timeout=60)[1]
        return said.splitlines()[0] if self.pgbench.returncode != 0 else 0


class Watch:
    """What the agents count, and what the machine shows meanwhile."""

    def __init__(self, lab):
        self.lab = lab
        self.before = self.counters()
        self.said = {n: len(n.log_text()) for n in lab.nodes}
        self.queues = collections.defaultdict(list)
        self.margin_s = float("inf")
        self.agent_kb = {"Pss": 0, "Swap": 0}

    def counters(self):
        found = collections.Counter()
        for n in self.lab.nodes:
            page = n.http("/metrics", seconds=30)[1]
            for name, labels, value in re.findall(r"^hawser_(\w+_total){(.*)} (\d+)$", page, re.M):
                found[name + "".join(re.findall(r',cause="\w+"', labels))] += int(value)
        found["reign"] = max(n.metric("hawser_reign") for n in self.lab.nodes)
        return found

    def look(self, kinds):
        self.queues[kinds].append(int(read("/proc/loadavg").split()[3].split("/")[0]) - 1)

    def end_phase(self):
        for n in self.lab.nodes:
            for name, most in self.agent_kb.items():
                self.agent_kb[name] = max(most, proc_number(n.agent.pid, "smaps_rollup", name))
            with contextlib.suppress(labs.NoAnswer):
                self.margin_s = min(self.margin_s, n.metric("hawser_lease_margin_seconds"))

    def result(self):
        grown = self.counters() - self.before
        log = "".join(n.log_text()[at:] for n, at in self.said.items())
        harms = {"leases lost": grown["lease_lapses_total"], "failovers": grown["reign"],
                 "fences": grown["fence_refusals_total"] + grown["fence_cuts_total"],
                 **{name: len(re.findall(text, log)) for name, text in HARMS.items()}}
        queues = {" + ".join(kinds): seen for kinds, seen in self.queues.items()}
        queues["all phases"] = sum(queues.values(), [])
        return harms, {
            **{f"mean run queue, {name}": round(sum(q) / len(q), 1) for name, q in queues.items()},
            "least margin of the lease, s": self.margin_s,
            "elections, summed over agents": grown["raft_elections_total"],
            **{f"stalls of a loop: {cause}": grown[f'loop_stalls_total,cause="{cause}"']
               for cause in ("cpu", "work", "memory", "blocked")},
            "an agent's memory (PSS), at most, kB": self.agent_kb["Pss"],
            "in swap, kB": self.agent_kb["Swap"]}


def starve(directory, seconds, n_hogs=None, is_urgent=True, short_lease_ms=0, phases=PHASES,
           loss_percent=0):
    """-> (what must be 0, other figures), both by name. The agents' logs stay in `directory`."""
    n_hogs = 2 * os.cpu_count() if n_hogs is None else n_hogs
    n_phases = len(phases) * max(1, round(seconds / PHASE_S / len(phases)))
    with contextlib.ExitStack() as undo:
        try:
            group = Group(undo)
            mount, device = make_disk(directory, undo)
        except (OSError, labs.LabError) as e:
            raise Skip(f"it needs control groups and a loop device: {e}") from None
        is_swapping = has_swap(directory, undo)
        lab = labs.Lab(mount, env={"HA_LOG_LEVEL": "info",
                                                "HA_SHORT_LEASE_MS": str(short_lease_ms)})
        undo.callback(lab.down)
        lab.up()
        for n in [] if is_urgent else lab.nodes:
            without_urgency(n)
        with group.entered():
            lab.start()
        clusters.wait_settled(lab)
        lab.create_ledger()
        writers = lab.write(seconds=int(2 * seconds) + 600, threads=2, pause_us=50_000)
        begun = labs.boottime_ns()
        writers.wait_acks(begun)
        patient = PatientClient(lab, undo)
        watch = Watch(lab)
        if loss_percent:
            lose_packets(lab, loss_percent)
        for kinds in itertools.islice(itertools.cycle(phases), n_phases):
            with contextlib.ExitStack() as phase:
                phase.callback(group.limit_disk, device, False)
                phase.callback(group.limit_memory, False)
                group.limit_memory("memory" in kinds)
                with group.entered():
                    for words in hogs_of(kinds, mount, n_hogs, is_swapping):
                        hog = subprocess.Popen([*WITH_ME, *words])
                        phase.callback(hog.wait)
                        phase.callback(hog.kill)
                group.limit_disk(device, "disk" in kinds)
                end = time.monotonic() + seconds / n_phases
                if "stall" in kinds:
                    stall(mount)
                while time.monotonic() < end:
                    labs.let_pass(0.25)
                    watch.look(kinds)
                watch.end_phase()
        writers.wait_acks(labs.boottime_ns())
        harms, figures = watch.result()
        if short_lease_ms:  # clients wait through a lapse, unless the fence counts an error
            figures["pauses"] = harms.pop("leases lost")
        harms["a client's error"] = patient.errors()
        acks = writers.stop()
        harms["second primaries"] = len(labs.two_primaries(acks))
        harms["rows lost"] = len(labs.lost(acks, lab))
        return harms, {**figures, "swap": "on" if is_swapping else "not allowed here",
                       "pages that were read back": group.major_faults(), "commits": len(acks),
                       "longest time without one, ms":
                           round(labs.outage_ms(acks, begun, 10 * seconds + 600))}


def table(harms, figures):
    return "\n".join(f"{name:40s} {value}" for name, value in {**harms, **figures}.items())
