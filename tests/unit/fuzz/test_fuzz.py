"""No bytes of a disk or a peer end an agent: each corpus is replayed, and `run` looks for more."""
import pytest

import programs


@pytest.mark.default
@programs.of_suite("fuzz")
def test_program(program, record_property, monkeypatch):
    # Each input allocates megabytes, and fresh pages from the kernel would take half of the time.
    monkeypatch.setenv("MALLOC_MMAP_THRESHOLD_", str(32 << 20))
    monkeypatch.setenv("MALLOC_TRIM_THRESHOLD_", str(256 << 20))
    programs.run_listed(record_property, program)


def test_computing_a_search_with_libfuzzer(pytestconfig, record_property):
    is_thorough = pytestconfig.option.full or pytestconfig.option.named
    programs.run_counting(record_property, "tests/unit/fuzz/run",
                          f"--seconds={60 if is_thorough else 3}", is_idle=True)
