"""The gateways: real poolers and a real HAProxy in front of real PostgreSQL.

Goal:   a gateway sends writes to the primary and reads to standbys that are fit, whatever breaks.
Method: agents, PostgreSQL and hapool on nodes of their own (network namespaces), packets really
        dropped. The cases of one file share a cluster.
"""
import pytest

import clusters
import collect
import gatewaylab


@pytest.fixture(scope="module")
def place_type():
    yield clusters.Run
    gatewaylab.drop_shared()


test = collect.test_of(sorted(collect.scenarios(__file__, "cases_*.py"),
                              key=lambda f: (f.__module__, getattr(f, "cluster_number", 0))))
