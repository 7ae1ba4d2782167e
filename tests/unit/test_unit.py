"""Each part alone: the cmocka programs of meson.build."""
import pytest

import programs


@pytest.mark.quick
@pytest.mark.default
@programs.of_suite("unit")
def test_program(program, record_property):
    programs.run_listed(record_property, program)
