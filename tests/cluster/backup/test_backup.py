"""Backups, the archive and restores: real nodes, pgBackRest, and a real repository."""
import pytest

import backuplab
import collect


@pytest.fixture(scope="module")
def place_type():
    return backuplab.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
