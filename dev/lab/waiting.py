"""Waiting for conditions, with deadlines that stretch: a starved machine makes tests slow, not red.

How slow the machine is gets measured: by how long it takes to start 20 PostgreSQL processes, one
after the other. That needs no server. It is done once a run, and again when the load has changed
a lot; in a thread, because some tests are about moments.
"""
import contextlib
import glob
import os
import subprocess
import threading
import time

POSTGRES = next(iter(sorted(glob.glob("/usr/lib/postgresql/*/bin/postgres"), reverse=True)), "true")
STARTS = 20
QUIET_S = 0.6     # what they take on two quiet cores, for which the deadlines were written
STRETCH_MAX = 8   # what never ends must be found on the same day
LOAD_CHANGE = 1.5  # the load average moved by this factor: measure again
AGAIN_S = 10      # but not more often than this
OVERLOAD_SLOWNESS = 4
OVERLOAD_LOAD = 10  # for each processor


class LabError(Exception):
    """Something that a person should read."""


class NoAnswer(LabError):
    """Nobody answered, or not yet. wait_for() asks again; anywhere else it is a failure."""


class Machine:
    """How many times longer things take here than on a quiet machine."""

    def __init__(self):
        self.slowness = 1.0
        self.load = None  # at the last measurement
        self.at = 0.0
        self.thread = None
        self.seen = []  # (time of day, slowness, load) of each measurement

    def measure(self):
        self.load, self.at = os.getloadavg()[0], time.monotonic()
        for _ in range(STARTS):
            subprocess.run([POSTGRES, "--version"], stdout=subprocess.DEVNULL, check=False)
        self.slowness = min(STRETCH_MAX, max(1.0, (time.monotonic() - self.at) / QUIET_S))
        self.seen.append((time.time(), self.slowness, self.load))
        return self.slowness

    def verdict(self, since):
        """Whether the machine was overloaded between that time of day and now."""
        self.measure()
        _, slowness, load = map(max, zip(self.seen[-1], *(s for s in self.seen if s[0] >= since)))
        n = len(os.sched_getaffinity(0))
        is_overloaded = slowness >= OVERLOAD_SLOWNESS or load >= OVERLOAD_LOAD * n
        return (f"{'OVERLOAD' if is_overloaded else 'no overload'}: load {load:.0f} on {n} "
                f"processors, deadlines stretched {slowness:.1f} times")

    def has_changed(self):
        if self.load is None:
            return True
        now, then = os.getloadavg()[0] + 1, self.load + 1
        return (time.monotonic() - self.at > AGAIN_S
                and max(now, then) > LOAD_CHANGE * min(now, then))

    def look(self):
        """Measures beside what goes on, if it is time to."""
        if self.has_changed() and not (self.thread and self.thread.is_alive()):
            self.thread = threading.Thread(target=self.measure, daemon=True)
            self.thread.start()
        return self.slowness


MACHINE = Machine()


def stretch():
    """The factor for a deadline that begins now."""
    return MACHINE.look()


class Deadline:
    """So many seconds of a machine that has time for what is waited for. `most` is for a deadline
    that must not stretch further, because beyond it something else would bring about the same."""

    def __init__(self, seconds, most=None):
        self.left = seconds
        self.at = self.begun = time.monotonic()
        self.most = most

    def took(self):
        return time.monotonic() - self.begun

    def is_over(self):
        now = time.monotonic()
        self.left -= (now - self.at) / stretch()
        self.at = now
        return self.left < 0 or (self.most is not None and self.took() > self.most)


WAITS = threading.local()


def kept():
    """A dictionary of things that are closed when this thread's wait_for() ends; else None."""
    return getattr(WAITS, "kept", None)


@contextlib.contextmanager
def keeping():
    outer, WAITS.kept = kept(), {}
    try:
        yield
    finally:
        things, WAITS.kept = WAITS.kept, outer
        for thing in things.values():
            thing.close()


@keeping()
def wait_for(what, condition, seconds=60, every=0.05, most=None, saw=None):
    """Until condition() is true; returns its value. Too late, it raises a LabError that says what
    was waited for and what was seen last: by condition() itself, or else by `saw()`."""
    deadline = Deadline(seconds, most)
    while True:
        try:
            last = value = condition()
        except NoAnswer as silence:
            last, value = str(silence), None
        if value:
            return value
        if deadline.is_over():
            with contextlib.suppress(NoAnswer):
                last = saw() if saw else last
            raise LabError(f"waited {seconds} s for {what} ({deadline.took():.0f} s by the clock); "
                           f"seen last: {last}")
        time.sleep(every)


def ends(process, seconds):
    """Does a subprocess.Popen end by itself within the time?"""
    with contextlib.suppress(LabError):
        return wait_for("its end", lambda: process.poll() is not None, seconds)
    return False


def holds_for(what, condition, seconds, every=0.1):
    """condition() stays true so long, looked at again and again; or a LabError that names what."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if not condition():
            raise LabError(f"not for {seconds} s: {what}")
        time.sleep(every)


def let_pass(seconds):
    """A state or a fault lasts for so long; nothing is waited for."""
    time.sleep(seconds)
