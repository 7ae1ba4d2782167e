"""A pytest plugin: one queue over all suites, for the processes of xdist."""
import contextlib
import fcntl
import os

import pytest
from xdist.scheduler import LoadScopeScheduling
from xdist.workermanage import NodeManager

import enclosure
import harness
from naming import label_of
from suites import SUITES, suite_of

# A test whose name begins so waits for no clock. These follow each other in one process, on the
# processor time that the clusters leave.
COMPUTING = "::test_computing"


class Queue(LoadScopeScheduling):
    """A process takes the next test, together with those that share its cluster."""

    def _split_scope(self, nodeid):
        if COMPUTING in nodeid:
            return COMPUTING
        suite = suite_of(nodeid)
        return {"all": suite, "file": f"{suite} {label_of(nodeid).partition('.')[0]}",
                "none": nodeid}[SUITES[suite].together]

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


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    """A test that is marked `alone` waits for those that run, and none begins meanwhile."""
    with contextlib.ExitStack() as stack:
        if COMPUTING not in item.nodeid:
            with locked("entrance", fcntl.LOCK_EX):
                is_alone = item.get_closest_marker("alone")
                stack.enter_context(locked("machine", fcntl.LOCK_EX if is_alone else fcntl.LOCK_SH))
        yield
