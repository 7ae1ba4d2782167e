"""Keeps a test run to itself, so that nothing of it stays, however it ends.

The run has its own mount namespace, with its own names of network namespaces and one directory
for all its files. Every process that it leaves behind becomes a child of this one, and is killed.
"""
import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

CLONE_NEWNS = 0x00020000
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
ENDS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
TEARDOWN_S = 60  # so long the tests may take their own things down
MEMORY_GB = 8    # with as much free, the clusters' files lie in memory
LIBC = ctypes.CDLL(None, use_errno=True)


class Unfit(Exception):
    """This machine cannot run the tests; the text says what it lacks."""


def want(lack: str, *command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Unfit(f"{lack} ({command[0]} says: {' '.join(done.stderr.split())})")


def enter_namespace() -> None:
    lack = "the nodes are namespaces, and this machine or container allows none"
    if LIBC.unshare(CLONE_NEWNS) != 0:
        raise Unfit(f"{lack} ({os.strerror(ctypes.get_errno())})")
    want(lack, "mount", "--make-rprivate", "/")
    os.makedirs("/run/netns", exist_ok=True)
    want(lack, "mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run/netns")
    want(lack, "unshare", "--net", "--pid", "--fork", "true")


def has_memory() -> bool:
    lines = Path("/proc/meminfo").read_text().splitlines()
    return next(int(x.split()[1]) for x in lines if x.startswith("MemAvailable:")) > MEMORY_GB << 20


def leave_room(place: Path, is_mounted: bool, keeps: bool) -> None:
    """What the tests have left on purpose moves to the disk, under the same path."""
    kept = [path for path in place.glob("hw*") if keeps]
    aside = Path(f"{place}.kept")
    if kept:
        aside.mkdir(0o755)
        subprocess.run(["cp", "-a", *kept, aside], check=False)
    if is_mounted:
        subprocess.run(["umount", "--lazy", place], check=False)
    subprocess.run(["rm", "-rf", "--one-file-system", place], check=False)
    if kept:
        shutil.move(aside, place)


class Room:
    """The directory of a run. Its name is short, because PostgreSQL's sockets lie below it."""

    def __init__(self) -> None:
        self.path = Path(tempfile.mkdtemp(prefix="hw", dir="/var/tmp"))
        self.keeps = False


@contextlib.contextmanager
def room(is_enclosed: bool) -> Iterator[Room]:
    made, is_mounted = Room(), is_enclosed and has_memory()
    try:
        if is_mounted:
            want("no file system can be mounted", "mount", "-t", "tmpfs", "tmpfs", str(made.path))
        made.path.chmod(0o1777)
        yield made
    finally:
        leave_room(made.path, is_mounted, made.keeps)


def kill_orphans(seconds: float = 20) -> None:
    """Each child that dies hands its own children to this process."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        orphans = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
        if not orphans:
            return
        for pid in map(int, orphans):
            with contextlib.suppress(ProcessLookupError, ChildProcessError):
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, os.WNOHANG)
        time.sleep(0.01)


def wait_reaping(child: int, seconds: float | None = None) -> int | None:
    """The child's exit status, or None after that time. Orphans that end meanwhile are reaped, as
    PID 1 would do it: tests wait for processes to be gone."""
    end = None if seconds is None else time.monotonic() + seconds
    while end is None or time.monotonic() < end:
        pid, status = os.waitpid(-1, 0 if end is None else os.WNOHANG)
        if pid == child:
            return os.waitstatus_to_exitcode(status)
        if pid == 0:
            time.sleep(0.05)
    return None


def interrupt_on_signals() -> None:
    """The first signal raises KeyboardInterrupt; no later one disturbs the clean-up."""
    def interrupt(*_: object) -> None:
        for each in ENDS:
            signal.signal(each, lambda *_: None)
        raise KeyboardInterrupt
    for each in ENDS:
        signal.signal(each, interrupt)


def adopt_orphans() -> None:
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1)


def run(command: Sequence[str], env: dict[str, str]) -> int:
    """The command's exit status. It has a session of its own, so it gets one signal: from here."""
    child = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, start_new_session=True,
                             preexec_fn=lambda: LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGINT))
    try:
        return wait_reaping(child.pid) or 0
    except KeyboardInterrupt:
        print("\ntest: interrupted; taking everything down", file=sys.stderr, flush=True)
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.killpg(child.pid, signal.SIGINT)
            wait_reaping(child.pid, TEARDOWN_S)
        raise
    finally:
        kill_orphans()
