"""The status page in a real Chromium, on a real cluster. uilab.py says what a case gets.

The order counts: the last case ends the cluster.
"""
import pytest

import browser
import collect
import harness
import uilab


@pytest.fixture(scope="module")
def place_type():
    if not browser.find_chromium():
        raise harness.Missing("it needs chromium and certutil")
    yield uilab.Run
    uilab.drop()


test = collect.test_of(collect.scenarios(__file__, "cases_page.py", "cases_watch.py", "cases_*.py"))
