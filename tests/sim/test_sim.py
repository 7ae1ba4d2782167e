"""The real core on virtual time, with faults that a seed chooses."""
import pytest

import programs
import seed_record


@pytest.mark.parametrize("seeds", [pytest.param("1..10", marks=pytest.mark.quick),
                                   pytest.param("1..90", marks=pytest.mark.default)])
def test_computing_some_histories_of_the_owner(seeds, record_property):
    programs.run_counting(record_property, "build/tests/sim/sim", "--owner", "--seeds", seeds,
                          "--quiet")


@pytest.mark.parametrize("seeds", [pytest.param("1..20", marks=pytest.mark.quick),
                                   pytest.param("1..100", marks=pytest.mark.default)])
def test_computing_some_histories(seeds, record_property):
    programs.run_counting(record_property, "build/tests/sim/sim", "--seeds", seeds, "--quiet")


@pytest.mark.default
@pytest.mark.parametrize("world", ["--drills", "--storage", "--sparse"])
def test_computing_some_drills(world, record_property):
    programs.run_counting(record_property, "build/tests/sim/sim", world, "--seeds", "1..40",
                          "--quiet")


@pytest.mark.ci
def test_computing_some_histories_of_every_kind(record_property):
    programs.run_counting(record_property, "tests/sim/run", "--short", is_idle=True)


def test_computing_histories_of_every_kind(pytestconfig, record_property):
    programs.run_counting(record_property, "tests/sim/run", *["--full"] * pytestconfig.option.full,
                          is_idle=True)


@pytest.mark.default
def test_a_soak_starts_beyond_every_recorded_seed(tmp_path):
    (tmp_path / "kept").write_text("# 9000\n12345678 700 --members\n")
    (tmp_path / "soaked").write_text("# 1..9000\n200..299 then\n1..99 before\n")
    assert seed_record.first_new(tmp_path) == 701
    for first, note in ((701, "today"), (801, "today"), (901, "tomorrow")):
        seed_record.add(tmp_path, first, first + 99, note)
        assert seed_record.first_new(tmp_path) == first + 100
    assert seed_record.entries(tmp_path / "soaked") == [
        "200..299 then", "1..99 before", "701..900 today", "901..1000 tomorrow"]
    (tmp_path / "soaked").write_text("<<<<<<< HEAD\n")
    with pytest.raises(ValueError):
        seed_record.first_new(tmp_path)
