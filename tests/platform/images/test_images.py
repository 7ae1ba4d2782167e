"""The images of the Dockerfile, and deploy/compose.yml.

Goal:   the images are small; they build on other bases, with extensions and for arm64; each forms a
        cluster and keeps its data; another C library is reported, and the reported command helps.
Method: a real engine builds, and a second one in namespaces runs deploy/compose.yml
        (dev/lab/engines.py). No registry is reached, so the images of others are stand-ins
        from Debian's packages.
"""
import pytest

import collect
import compose_view
import engines
import harness
from machine import Machine


class Place(harness.Place):
    """Each scenario gets the same machine, and leaves it without containers and volumes."""

    machine = None

    def call(self, function):
        function(self.machine, self.note)
        compose_view.judge(self.machine, self.findings_left)

    def tell(self):
        self.note(self.machine.logs())

    def close(self, is_failed):
        self.machine.clear()


@pytest.fixture(scope="module")
def place_type(pytestconfig):
    options = pytestconfig.option
    if engines.missing():
        raise harness.Missing(engines.missing())
    engines.sweep()
    Place.machine = Machine(bool(options.full or options.names or options.named))
    try:
        Place.machine.up()
        yield Place
    except engines.NoEngine as why:
        raise harness.Missing(str(why)) from why
    finally:
        Place.machine.down(options.keep)


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
