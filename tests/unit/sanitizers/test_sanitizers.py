"""The unit tests under ASan and UBSan."""
import pytest

import builds
import programs


@pytest.fixture(scope="module")
def build():
    return builds.make("build-clang").name


@programs.of_suite("unit")
def test_program(program, build, record_property):
    programs.run_listed(record_property, program, build)
