"""What a scenario is, and what it gets. pytest runs it: collect.py.

    @scenario
    def a_standby_is_copied_anew(run):
        ...
        wait_for("n2 to stream", n2.is_streaming)
        check(n2.sql("SELECT 1") == "1", "n2 does not answer")

A scenario gets what its suite gives to each, a Place. It passes when it returns, is skipped by
Skip, and fails by any other exception.
"""
import contextlib
import os
import signal
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/dev/lab")
from waiting import LabError, let_pass, stretch, wait_for  # noqa: E402,F401

SCENARIOS = []
ROOM = os.environ.get("HAWSER_ROOM", "/var/tmp")  # for clusters; ./test has one in memory
ENDS = (signal.SIGTERM, signal.SIGHUP, signal.SIGINT)


class Skip(Exception):
    """This machine cannot run it; the text says why."""


class Missing(Skip):
    """A program is not installed. In CI that is a failure."""


def build_dir():
    return os.environ.get("HAWSER_BUILD", f"{ROOT}/build")


def check(condition, text):
    if not condition:
        raise LabError(text)


def scenario(function):
    if function not in SCENARIOS:
        SCENARIOS.append(function)
    return function


def alone(function):
    """A scenario that loads the machine: no other cluster runs beside it."""
    function.is_alone = True
    return scenario(function)


def only_full(function):
    """A long one: it runs with --full, or by its name."""
    function.is_long = True
    return scenario(function)


class Place:
    """What a scenario gets, and what is said of it. A suite derives its own."""

    is_sync = False  # whether its clusters have synchronous commits; conftest.py decides

    def __init__(self, name, args):
        self.name = name
        self.is_full = args.full
        self.is_wanted = args.full or name in args.names
        self.is_kept = args.keep
        self.pictures = getattr(args, "screenshots", None)
        self.writes_output = getattr(args, "write_output", False)
        self.notes = []
        self.findings_left = set()
        self.is_client_locked_out = False

    def call(self, function):
        function(self)

    def leaves_finding(self, *codes):
        """The scenario causes these critical findings, and may end without repairing them."""
        self.findings_left.update(codes)

    def locks_out_client(self):
        """The scenario ends with the test client's login refused, although applications work."""
        self.is_client_locked_out = True

    def note(self, text):
        """A line below the outcome."""
        self.notes.append(text)

    def tell(self):
        """After a failure: notes what a reader needs, before everything is taken down."""

    def close(self, is_failed):
        """Takes everything down."""


def read(path):
    with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as f:
        return f.read()
    return ""


def end_on_signals():
    """For a program of its own. A signal that ends it takes everything down; the next one does not
    disturb that."""
    def end(*_):
        for sig in ENDS:
            signal.signal(sig, signal.SIG_IGN)
        sys.exit(3)
    for sig in ENDS:
        signal.signal(sig, end)
