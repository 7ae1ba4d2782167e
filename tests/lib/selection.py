"""A pytest plugin: which tests run. Those of another tier are deselected, not skipped."""
import difflib

import pytest

import features
import sequel
import slices
from harness import ROOM
from naming import label_of, name_of
from suites import SUITES, suite_of

TIERS = ("quick", "default", "wide", "full")
PASSED = "hawser/passed-at-full-size"  # a key of pytest's cache


def tiers_of(item):
    return {tier for tier in TIERS if item.get_closest_marker(tier)}


def mark_tiers(items):
    wanted = {test for tests in features.TESTS.values() for test in tests}
    for item in items:
        if key_of(item) in wanted:
            item.add_marker("default")
        elif not tiers_of(item):
            item.add_marker("wide")


def is_named(item, name):
    return name in (name_of(item.nodeid), name_of(item.nodeid).partition("[")[0])


def is_chosen(item, options):
    suite = SUITES[suite_of(item.nodeid)]
    if options.only not in label_of(item.nodeid):
        return False
    if options.names:
        return any(is_named(item, name) for name in options.names)
    if options.full or (options.named and suite.is_whole_when_named):
        return tiers_of(item) != {"quick"}  # these are a part of other tests
    return bool(tiers_of(item) & set(options.tiers or ["default"]))


def in_slices(items, number):
    """The ids of one slice of the wide tier, and of one of the long tier."""
    return {nodeid for tier in ("wide", "full") for nodeid in slices.choose(
        [item.nodeid for item in items if tiers_of(item) == {tier}], number)}


def key_of(item):
    return f"{suite_of(item.nodeid)} {name_of(item.nodeid)}"


def is_on_debian_13(item):
    file = label_of(item.nodeid).partition(".")[0]
    return key_of(item) in features.ON_DEBIAN_13 or (
        SUITES[suite_of(item.nodeid)].is_on_debian_13
        and file not in features.FILES_ON_THIS_MACHINE)


def is_on_this_machine(item, options):
    is_repeated = options.full and "default" in tiers_of(item)
    return key_of(item) not in features.ON_DEBIAN_13 and (
        not is_on_debian_13(item) or key_of(item) in features.ON_BOTH_SYSTEMS or is_repeated)


def choose(items, options):
    if options.part == "second":
        left = sequel.take(ROOM, "tests")
        chosen = [item for item in items if item.nodeid in left]
        assert len(chosen) == len(left), "the Debian 13 collects other tests than this machine"
        return chosen
    refuse_unknown(items, options.names)
    sliced = in_slices(items, options.slice) if "slice" in options.tiers else set()
    chosen = [item for item in items if is_chosen(item, options) or item.nodeid in sliced]
    if options.part == "first":
        sequel.leave(ROOM, "tests", [item.nodeid for item in chosen if is_on_debian_13(item)])
        return [item for item in chosen if is_on_this_machine(item, options)]
    return chosen


def refuse_unknown(items, names):
    for name in names:
        if not any(is_named(item, name) for item in items):
            known = {name_of(item.nodeid) for item in items}
            nearest = difflib.get_close_matches(name, known, 1, 0)
            raise pytest.UsageError(f"there is no test {name!r}; the nearest is {nearest[0]!r}")


@pytest.hookimpl(trylast=True)
def pytest_generate_tests(metafunc):
    if metafunc.config.option.repeat > 1:
        metafunc.fixturenames.append("repetition")
        metafunc.parametrize("repetition", range(metafunc.config.option.repeat),
                             ids=lambda n: f"again{n}")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    options = config.option
    mark_tiers(items)
    done = set(config.cache.get(PASSED, [])) if options.resume else set()
    chosen = [item for item in choose(items, options) if item.nodeid not in done]
    for first in [item for item in items if item.get_closest_marker("prerequisite")]:
        if first not in chosen and any(item.module is first.module for item in chosen):
            chosen.append(first)
    config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
    # Those that need the machine to themselves come last, when the others have ended anyway.
    items[:] = sorted((item for item in items if item in chosen),
                      key=lambda item: bool(item.get_closest_marker("alone")))
    if options.collectonly:
        for item in items:
            print(f"{suite_of(item.nodeid):12} {name_of(item.nodeid)} "
                  f"({', '.join(sorted(tiers_of(item)))})")
        items.clear()  # or pytest would list them again in its own way
