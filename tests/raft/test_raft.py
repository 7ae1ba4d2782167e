"""Groups of Raft nodes: the cmocka programs of meson.build."""
import pytest

import programs


@pytest.mark.default
@programs.of_suite("raft")
def test_program(program, record_property):
    programs.run_listed(record_property, program)
