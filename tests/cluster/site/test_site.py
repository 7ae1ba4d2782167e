"""A second site: two real clusters, and between them 50 ms and 1 % loss."""
import pytest

import collect
import sites


@pytest.fixture(scope="module")
def place_type():
    return sites.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
