"""Makes pytest's tests of a suite's scenarios. The file test_SUITE.py is:

    @pytest.fixture(scope="module")
    def place_type():
        ...                       # sets up what the scenarios share
        yield clusters.Run        # the harness.Place that each of them gets
        ...                       # takes it down

    test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
"""
import importlib
import pathlib

import pytest

import harness

MARKS = {"is_long": pytest.mark.full, "is_alone": pytest.mark.alone,
         "is_prerequisite": pytest.mark.prerequisite}


def modules(suite_file, *patterns):
    """The suite's files, in the order of the first pattern that fits each."""
    folder = pathlib.Path(suite_file).parent
    paths = dict.fromkeys(path for pattern in patterns for path in sorted(folder.glob(pattern)))
    for path in paths:
        if path != pathlib.Path(suite_file):
            module = importlib.import_module(path.stem)
            assert path.samefile(module.__file__), f"{module.__file__} has the name of {path}"
            yield module


def scenarios(suite_file, *patterns):
    return [function for module in modules(suite_file, *patterns)
            for function in harness.SCENARIOS if function.__module__ == module.__name__]


def parameter(function):
    marks = [mark for flag, mark in MARKS.items() if getattr(function, flag, False)]
    return pytest.param(function, id=f"{function.__module__}.{function.__name__}", marks=marks)


def test_of(functions):
    assert functions, "the suite has no scenarios"

    @pytest.mark.parametrize("scenario", [parameter(function) for function in functions])
    def test(scenario, place):
        place.call(scenario)
    return test
