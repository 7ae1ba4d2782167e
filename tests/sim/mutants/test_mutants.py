"""The simulator and the unit tests notice the deliberate breaks of `list`."""
import pytest

import programs


@pytest.mark.default
def test_every_break_still_fits_the_source(record_property):
    programs.run_counting(record_property, "tests/sim/mutants/run", "--fit")


def test_computing_the_mutants(pytestconfig, record_property):
    programs.run_counting(record_property, "tests/sim/mutants/run",
                          *["--full"] * pytestconfig.option.full, is_idle=True)
