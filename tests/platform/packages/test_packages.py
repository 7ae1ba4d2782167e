"""The Debian packages: built, linted, and installed on three machines with systemd.

Machines are containers of systemd-nspawn with this host's Debian release. Their root is made once,
from the mirror, in /var/cache/hawser.
"""
import shutil

import pytest

import collect
import harness
import packageslab


@pytest.fixture(scope="module")
def place_type():
    for tool in ("dh", "lintian", "systemd-nspawn"):
        if shutil.which(tool) is None:
            raise harness.Missing(f"{tool} is not installed")
    yield packageslab.Run
    packageslab.take_down()


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
