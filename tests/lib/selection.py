"""A pytest plugin: which tests run. Those of another tier are deselected, not skipped."""
import difflib

import pytest

import features
import sequel
from harness import ROOM
from history import History
from naming import label_of, name_of
from suites import SUITES, suite_of

TIERS = ("quick", "default", "ci", "wide", "full")


def tiers_of(item):
    marked = {tier for tier in TIERS if item.get_closest_marker(tier)}
    return marked - {"default"} if key_of(item) in keys_of(features.IN_CI) else marked


def keys_of(table):
    return {test for tests in table.values() for test in tests}


def pytest_itemcollected(item):
    if key_of(item) in keys_of(features.TESTS):
        item.add_marker("default")
    elif key_of(item) in keys_of(features.IN_CI):
        item.add_marker("ci")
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


def key_of(item):
    return f"{suite_of(item.nodeid)} {name_of(item.nodeid)}"


def is_on_debian_13(item):
    file = label_of(item.nodeid).partition(".")[0]
    return key_of(item) in features.ON_DEBIAN_13 or (
        SUITES[suite_of(item.nodeid)].is_on_debian_13
        and file not in features.FILES_ON_THIS_MACHINE)


def divide(items, options):
    """(the tests for this machine, those for the Debian 13). ./test runs its scenarios with this
    machine's versions, so the tier ci repeats them with those of the image."""
    chosen = [item for item in items if is_chosen(item, options)]
    if not options.part:
        return chosen, []
    twice = [item for item in items if key_of(item) in keys_of(features.TESTS)]
    again = twice if options.tiers == ["ci"] and not (options.names or options.only) else []
    return ([item for item in chosen
             if not is_on_debian_13(item) or (options.full and item in twice)],
            [item for item in items if is_on_debian_13(item) and item in chosen + again])


def stalest_first(here, there, options):
    """The Debian 13 comes last in a piece, so tests that are fresher than its own must wait."""
    if not here and not there:
        raise pytest.UsageError("no test fits that choice")
    history = History(options)
    here, there = history.due(here, False), history.due(there, True)
    sequel.leave(ROOM, "n_due", len(here) + len(there))
    if options.minutes and there:
        here = {item: ran for item, ran in here.items() if ran <= min(there.values())}
    return sorted(here, key=here.get), sorted(there, key=there.get)


def choose(items, options):
    if options.part == "second":
        by_id = {item.nodeid: item for item in items}
        return [by_id[nodeid] for nodeid in sequel.take(ROOM, "tests")]
    if items:
        refuse_unknown(items, options.names)
    # Those that need the machine to themselves come last, when the others have ended anyway.
    here, there = divide(sorted(items, key=lambda item: bool(item.get_closest_marker("alone"))),
                         options)
    if options.resume:
        here, there = stalest_first(here, there, options)
    if options.part:
        sequel.leave(ROOM, "tests", [item.nodeid for item in there])
    return here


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


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """After pytest has applied -k, so that only what will run counts as due."""
    options = config.option
    chosen = choose(items, options)
    for first in [item for item in items if item.get_closest_marker("prerequisite")]:
        at = next((i for i, item in enumerate(chosen) if item.module is first.module), None)
        if at is not None:
            chosen[at:] = [first, *(item for item in chosen[at:] if item is not first)]
    config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
    items[:] = chosen
    if options.collectonly:
        for item in items:
            print(f"{suite_of(item.nodeid):12} {name_of(item.nodeid)} "
                  f"({', '.join(sorted(tiers_of(item)))})")
        items.clear()  # or pytest would list them again in its own way
