"""The real core on virtual time, with faults that a seed chooses."""
import pytest

import programs


@pytest.mark.parametrize("seeds", [pytest.param("1..30", marks=pytest.mark.quick),
                                   pytest.param("1..150", marks=pytest.mark.default)])
def test_computing_some_histories(seeds, record_property):
    programs.run_counting(record_property, "build/tests/sim/sim", "--seeds", seeds, "--quiet")


@pytest.mark.default
@pytest.mark.parametrize("world", ["--drills", "--storage"])
def test_computing_some_drills(world, record_property):
    programs.run_counting(record_property, "build/tests/sim/sim", world, "--seeds", "1..60",
                          "--quiet")


@pytest.mark.ci
def test_computing_some_histories_of_every_kind(record_property):
    programs.run_counting(record_property, "tests/sim/run", "--short", is_idle=True)


def test_computing_histories_of_every_kind(pytestconfig, record_property):
    programs.run_counting(record_property, "tests/sim/run", *["--full"] * pytestconfig.option.full,
                          is_idle=True)
