"""What processes cost, from the scheduler's own counts: for the benchmarks `idle` and `scale`."""
import collections
import contextlib
import os
import re

import lab as labs

AGENT = ("agent, loop", "agent, other threads")
ENDED = "sessions that ended"
OURS = (*AGENT, "haguard", "ha_fence")


def read(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return f.read()


def kind_of(pid, thread):
    title = read(f"/proc/{pid}/cmdline").split("\0")[0]
    if title.endswith("/haagent"):
        return AGENT[thread != pid]
    if title.endswith("/postgres"):
        return "postmaster"
    found = re.match(r"postgres: (?:\S+: )?(ha_fence canary|ha_fence|wal\w+|startup|checkpointer)?",
                     title)
    return found[1] or "other server processes" if found else os.path.basename(title)


def count(roots):
    """Of these processes and all below them: (process, thread) -> kind, CPU seconds, wake-ups.
    The kernel has nanoseconds of those that live, and ticks of those that have ended."""
    counts = {}
    for pid in [p for root in roots for p in (root, *labs.descendants(root))]:
        with contextlib.suppress(OSError):
            ended = read(f"/proc/{pid}/stat").rpartition(")")[2].split()[13:15]
            counts[pid, 0] = ENDED, sum(map(int, ended)) / os.sysconf("SC_CLK_TCK"), 0
            for thread in map(int, os.listdir(f"/proc/{pid}/task")):
                task = f"/proc/{pid}/task/{thread}"
                sleeps = re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", read(f"{task}/status"))
                counts[pid, thread] = (kind_of(pid, thread),
                                       int(read(f"{task}/schedstat").split()[0]) / 1e9,
                                       int(sleeps[1]))
    return counts


class Cost:
    """Between two counts, by kind of process: CPU seconds a minute, and wake-ups a second."""

    def __init__(self, before, after, seconds):
        self.cpu = collections.Counter()
        self.wakes = collections.Counter()
        for counts, sign in ((after, 1), (before, -1)):
            for key, (kind, cpu_s, wakes) in counts.items():
                if key not in after:  # its parent has all of its time now
                    kind, wakes = ENDED, 0
                self.cpu[kind] += sign * cpu_s * 60 / seconds
                self.wakes[kind] += sign * wakes / seconds
        self.total = sum(self.cpu.values())
        self.agent = sum(self.cpu[kind] for kind in AGENT)


def measure(nodes, seconds):
    """Each node is a list of processes. -> a Cost for each"""
    before = [(count(roots), labs.boottime_ns()) for roots in nodes]
    labs.let_pass(seconds)
    return [Cost(counts, count(roots), (labs.boottime_ns() - at) / 1e9)
            for roots, (counts, at) in zip(nodes, before)]


def print_table(columns):
    """columns: title -> Cost"""
    kinds = sorted({k for c in columns.values() for k in c.cpu},
                   key=lambda k: -sum(c.cpu[k] for c in columns.values()))
    print(f"{'CPU ms a minute / wake-ups a second':36}" + "".join(f"{t:>14}" for t in columns))
    for kind in kinds:
        print(f"{kind:36}" + "".join(f"{c.cpu[kind] * 1000:7.1f} /{c.wakes[kind]:5.1f}"
                                     for c in columns.values()))
    print(f"{'all':36}" + "".join(f"{c.total * 1000:7.1f} /{sum(c.wakes.values()):5.1f}"
                                  for c in columns.values()), flush=True)


def memory_mb(pid):
    """Its own pages, and its share of those that it has in common with other processes."""
    return int(re.search(r"\nPss:\s*(\d+)", read(f"/proc/{pid}/smaps_rollup"))[1]) / 1024
