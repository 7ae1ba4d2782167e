"""Day two: what is declared reaches every node while the cluster runs, and what is wrong does not.

settingslab.py says what a case gets.
"""
import pytest

import collect
import settingslab


@pytest.fixture(scope="module")
def place_type():
    yield settingslab.Run
    settingslab.Shared.drop()


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
