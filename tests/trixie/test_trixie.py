"""Gateways and backups with PostgreSQL 17, Pgpool-II 4.6, PgBouncer 1.24 and pgBackRest 2.55.

The tree is built in a Debian 13, as the default image is, and ./test runs there. The wide tier
repeats the tests of the default tier so; --full repeats all ordinary ones of these suites.
"""
import re

import pytest

import clusters
import collect
import debian13
import lab as labs
import programs

TARGETS = ("agent/shell/haagent", "fence/haguard", "fence/ha_fence/ha_fence_17.so",
           "tools/hactl/hactl", "tools/habackup/habackup", "tools/hapool/hapool",
           "tools/hapool/pgpool_tls.so", "tests/lib/writer", "tests/lib/traffic",
           "tests/gateway/pcp_ask")


@pytest.fixture(scope="module")
def root():
    return debian13.make_root()


@pytest.fixture(scope="module")
def place_type():
    return clusters.Run


test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))


def test_it_has_the_versions_of_the_default_image(root):
    said = labs.run(*debian13.command_in(
        root, "sh", "-c", "psql -V; pgpool -v 2>&1; pgbackrest version")).stdout
    assert re.search(r"\) 17\..* 4\.6\..* 2\.55\.", said, re.S), said


@pytest.mark.parametrize("suite", ["gateway", "backup"])
def test_suite(suite, root, pytestconfig, record_property):
    labs.run(*debian13.command_in(root, "python3", "-B", "tools/dev/builds.py", "build", *TARGETS))
    tiers = ["default", "wide"] if pytestconfig.option.full else ["default"]
    programs.run_counting(record_property, *debian13.command_in(
        root, "./test", "--no-build", "--jobs=1", *tiers, suite))


@pytest.mark.full
def test_common_extensions(record_property):
    """Only Debian 13 has pgvector."""
    root = debian13.make_root(debian13.INSTALL + "apt-get install -q -y --no-install-recommends "
                              "postgresql-17-{cron,partman,pgaudit,pgvector,postgis-3,repack}")
    labs.run(*debian13.command_in(root, "python3", "-B", "tools/dev/builds.py", "build", *TARGETS))
    programs.run_counting(record_property, *debian13.command_in(
        root, "./test", "--no-build", "settings", "common_extensions_work_after_a_failover"))
