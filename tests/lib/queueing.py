"""A pytest plugin: one queue over all suites, for the processes of xdist."""
import contextlib
import fcntl
import os
import time

import pytest
from xdist.scheduler import LoadScopeScheduling
from xdist.workermanage import NodeManager

import enclosure
import harness
import history
from naming import label_of
from suites import SUITES, WEIGHT_PER_PROCESSOR, suite_of

# A test whose name begins so waits for no clock. These follow each other in one process, on the
# processor time that the clusters leave.
COMPUTING = "::test_computing"
CAPACITY = WEIGHT_PER_PROCESSOR * len(os.sched_getaffinity(0))


class Queue(LoadScopeScheduling):
    """A process takes the next test, together with those that share its cluster."""

    def _split_scope(self, nodeid):
        if COMPUTING in nodeid:
            return COMPUTING
        suite = suite_of(nodeid)
        return {"all": suite, "file": f"{suite} {label_of(nodeid).partition('.')[0]}",
                "none": nodeid, "engines": "engines"}[SUITES[suite].together]

    def remove_node(self, node):
        """A test that has killed its process has failed. xdist would run it again and again."""
        work = self.assigned_work.pop(node)
        left = [(scope, nodeid) for scope, tests in work.items()
                for nodeid, is_done in tests.items() if not is_done]
        if not left:
            return None
        for scope, nodeid in left[1:]:
            self.workqueue.setdefault(scope, {})[nodeid] = False
        for other in self.assigned_work:
            self._reschedule(other)
        return left[0][1]


def pytest_xdist_make_scheduler(config, log):
    return Queue(config, log)


def pytest_configure():
    """After Ctrl-C, xdist would interrupt the teardown once more, and soon kill it."""
    NodeManager.EXIT_TIMEOUT = enclosure.TEARDOWN_S
    enclosure.interrupt_on_signals()


@contextlib.contextmanager
def locked(name, how):
    with open(f"{harness.ROOM}/lock-{os.getuid()}-{name}", "w", encoding="ascii") as lock:
        fcntl.flock(lock, how)
        yield


def weight_of(item):
    suite = SUITES[suite_of(item.nodeid)]
    if item.get_closest_marker("alone"):
        return CAPACITY
    return suite.weight if suite.needs_root else 0


def take_shares(stack, weight):
    """Each share of the machine is a lock, which a process that dies gives back. No other test
    begins while this one waits, or light tests would keep a heavy one out for ever."""
    with locked("entrance", fcntl.LOCK_EX):
        while weight:
            for share in range(CAPACITY):
                with contextlib.suppress(BlockingIOError):
                    stack.enter_context(locked(f"share{share}", fcntl.LOCK_EX | fcntl.LOCK_NB))
                    weight -= 1
                    break
            else:
                time.sleep(0.1)


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    with contextlib.ExitStack() as stack:
        if weight_of(item):
            take_shares(stack, weight_of(item))
        yield


@pytest.hookimpl(specname="pytest_runtest_protocol", tryfirst=True)
def pytest_leave_to_the_next_piece(item):
    return history.is_time_up(item.config.option) or None
