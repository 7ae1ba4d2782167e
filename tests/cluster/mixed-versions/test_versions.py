"""Two versions side by side: nodes that run the program of this tree, or of the next version.

The next version is this tree built again with -Dtest_next_level=true, in build-next/.
"""
import pytest

import clusters
import collect
import mixed


@pytest.fixture(scope="module")
def place_type():
    mixed.build_next()
    return clusters.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
