"""Groups of Raft nodes: the cmocka programs of meson.build."""
import os
import sys

import pytest

import programs
from harness import ROOT


@pytest.mark.default
@programs.of_suite("raft")
def test_program(program, record_property):
    programs.run_listed(record_property, program)


@pytest.mark.parametrize("program", [
    name for name in programs.listed() if name.startswith(("test_raft_", "test_consensus"))])
def test_computing_with_libraft_0_22(program, record_property):
    target = os.path.relpath(programs.listed()[program]["cmd"][0], f"{ROOT}/build")
    status, said = programs.run(
        ["tests/sim/raft/with-0.22", sys.executable, "dev/builds.py", "build-raft", target])
    assert status == 0, said
    programs.run_listed(record_property, program, "build-raft")
