"""pytest's options and fixtures for all suites. ./test passes the options."""
import os
import traceback

import pytest

import aftermath
import clusters
import harness
import queueing
import selection
import summary
import waiting
from naming import name_of

HAS_FAILED = pytest.StashKey[bool]()


def pytest_addoption(parser):
    add = parser.getgroup("hawser").addoption
    add("--tier", dest="tiers", action="append", default=[], choices=selection.TIERS)
    add("--history", default=os.devnull)
    add("--commit")
    add("--began", type=float, default=0)
    add("--minutes", type=float, default=0)
    add("--part", choices=["first", "second"], help="of a run that goes on in the Debian 13")
    add("--name", action="append", default=[])
    add("--only", default="")
    add("--repeat", type=int, default=1)
    for flag in ("--full", "--resume", "--keep", "--named"):
        add(flag, action="store_true")
    add("--screenshots", help="write the pictures of the documents into this directory")
    add("--write-output", action="store_true", help="rewrite the manual's outdated output blocks")
    add("--bookworm", action="store_true", help="swarm: with the images of Debian 12")
    add("--record", action="store_true", help="releases: write interface.txt anew")
    add("--reps", type=int, default=0, help="fence: repeat each fault so often")
    add("--results", help="fence: a file that the faults of the cluster are added to")


def pytest_configure(config):
    config.option.names = config.option.name  # pytest allows no option of that name
    aftermath.watch_labs()
    config.pluginmanager.register(selection)
    config.pluginmanager.register(queueing)
    if not hasattr(config, "workerinput") and not config.option.collectonly:
        config.pluginmanager.register(summary.Summary(config))
    if config.option.full or config.option.named:
        config.option.timeout = 0  # some of these take hours


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item):
    """After a test with the fixture `place` has passed, and as a part of that test."""
    if "place" in getattr(item, "funcargs", {}):
        aftermath.check_all(item.funcargs["place"])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    error = call.excinfo and call.excinfo.value
    report = (yield).get_result()
    is_fault = isinstance(error, harness.Missing) and os.environ.get("CI")
    if isinstance(error, harness.Skip) and not is_fault:
        report.outcome, report.longrepr = "skipped", (*item.location[:2], str(error))
    if report.failed:
        report.load = waiting.MACHINE.verdict(since=call.start)
    item.stash[HAS_FAILED] = item.stash.get(HAS_FAILED, False) or report.failed


@pytest.fixture(scope="module")
def place_type():
    """Clusters of the test's own, unless its suite says otherwise."""
    return clusters.Run


@pytest.fixture
def place(request, place_type):
    """What a scenario gets. After a failure it tells what a reader needs, and keeps the logs."""
    place = place_type(name_of(request.node.nodeid), request.config.option)
    place.is_sync = clusters.has_synchronous_commits(request.node.nodeid)
    yield place
    is_failed = request.node.stash.get(HAS_FAILED, False)
    try:
        if is_failed:
            place.tell()
    except Exception:  # the failure itself is what counts
        place.note(traceback.format_exc())
    finally:
        place.close(is_failed)
        print("".join(f"{note}\n" for note in place.notes), end="")
