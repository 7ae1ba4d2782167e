"""Attacks on real agents, servers and gateways: each with the line that proves that it failed."""
import pytest

import attacks
import collect


@pytest.fixture(scope="module")
def place_type():
    return attacks.Run


test = collect.test_of(collect.scenarios(__file__, "on_*.py"))
