"""Divides a tier into slices of a few minutes, so that each run of CI can take another one."""
import itertools

from suites import SUITES, suite_of


def divide(nodeids):
    """Neighbours stay together, because they often share a cluster or a build."""
    for suite, group in itertools.groupby(sorted(nodeids), suite_of):
        tests, size = list(group), SUITES[suite].tests_in_slice
        yield from (tests[first:first + size] for first in range(0, len(tests), size))


def choose(nodeids, number):
    slices = list(divide(nodeids))
    return slices[number % len(slices)] if slices else []
