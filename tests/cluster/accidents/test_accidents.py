"""S6: what costs one statement on a single PostgreSQL costs no more on a cluster.

Goal:   the application shop has an accident, and the application wiki does not notice.
Method: a new installation on small disks, behind its gateway. A situation runs on one plain
        PostgreSQL with the same disk too, and the notes say how that one fared.
"""
import pytest

import clusters
import collect


@pytest.fixture(scope="module")
def place_type():
    return clusters.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
