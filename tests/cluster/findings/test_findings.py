"""Findings: green means that an application can write, and somebody is told when it cannot.

Goal:   every agent, the status and the metric give one answer, and each receiver gets it.
Method: real agents and gateways. ntfy and the mail server are real; the hosted chats are mocks.
"""
import pytest

import clusters
import collect


@pytest.fixture(scope="module")
def place_type():
    return clusters.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
