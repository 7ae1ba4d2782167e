"""Events, hooks, the webhook and the log, on real nodes. eventslab.py says what a case gets.

The order counts: the last cases end the cluster.
"""
import pytest

import collect
import eventslab


@pytest.fixture(scope="module")
def place_type():
    yield eventslab.Run
    eventslab.drop()


test = collect.test_of(collect.scenarios(__file__, "cases_hooks.py", "cases_veto.py", "cases_*.py"))
