"""The safety protocol, checked by Spin; README.md explains the rows of `run`."""
import shutil

import harness
import programs


def test_computing_the_rows_of_the_model(pytestconfig, record_property):
    if shutil.which("spin") is None:
        raise harness.Missing("spin is not installed")
    programs.run_counting(record_property, "tests/sim/model/run",
                          *["--full"] * pytestconfig.option.full, is_idle=True)
