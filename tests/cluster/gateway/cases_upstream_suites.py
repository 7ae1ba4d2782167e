"""The test suites of PostgreSQL, psycopg and Django, directly and through Pgpool's usual port.

What passes directly must pass through the gateway, unless docs/reference/gateway-differences.md
lists it. The suites come from Debian's source packages.
"""
import fnmatch
import os
import pathlib
import re

from clusters import wait_settled
import debian_sources
from differential import address_of, listed, ports_of
from gatewaylab import SHARED, new_lab, share
from gateways import labs
from harness import check, only_full

PYTHON = "/usr/bin/python3"
# The parts of Django's suite that are about the database.
DJANGO_PARTS = ("aggregation", "backends", "basic", "bulk_create", "constraints", "expressions",
                "get_or_create", "introspection", "migrations.test_operations", "postgres_tests",
                "queries", "raw_query", "schema", "select_for_update", "timezones",
                "transaction_hooks", "transactions")
DJANGO_SETTINGS = """
DATABASES = {alias: {"ENGINE": "django.db.backends.postgresql", "NAME": f"django_{alias}"}
             for alias in ("default", "other")}
SECRET_KEY = "only for tests"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False
"""


def shared(run):
    if SHARED["lab"] is None:
        # With feedback from the standbys, it depends on timing whether VACUUM marks the pages as
        # visible to all, and PostgreSQL's suite compares plans that depend on that.
        lab = SHARED["lab"] = new_lab(run, gateways=1,
                                      env={"POSTGRESQL_CONF": "hot_standby_feedback=off"})
        lab.is_kept = False
        lab.up()
        lab.start()
        wait_settled(lab)
        lab.start_gateways()
    return SHARED["lab"]


def sharing(function):
    return only_full(share(shared, function))


def compare(run, lab, command, cwd, passed, at_least, **env):
    """`passed` is the pattern that finds the names of the tests that passed in the output."""
    port, primary, names = ports_of(lab.gateways[0])[0], lab.primary(), []
    for address in address_of(primary), port.address:
        primary.sql("DROP DATABASE IF EXISTS suite (FORCE)", "CREATE DATABASE suite")
        done = lab.client(*command, cwd=cwd, check=False, timeout=1200, errors="replace", env={
            "PATH": os.environ["PATH"], "LANG": "C.UTF-8", "PGHOST": address.host,
            "PGPORT": str(address.port), "PGUSER": "postgres",
            "PGPASSFILE": f"{lab.dir}/secrets/pgpass", **env})
        output = pathlib.Path(f"{lab.dir}/{run.name}-{address.port}.txt")
        output.write_text(done.stdout + done.stderr)
        names.append({"".join(found) for found in re.findall(passed, output.read_text(), re.M)})
    direct, through = names
    run.note(f"{len(direct)} tests pass directly; of these, through {port}: "
             f"{len(direct & through)}, and not {sorted(direct - through)}")
    check(len(direct) >= at_least, f"the suite does not run directly; its output is in {lab.dir}")
    known = listed(port, "Other test suites")
    wrong = sorted(name for name in direct - through
                   if not any(fnmatch.fnmatch(name.partition("[")[0], f"*{k}") for k in known))
    check(not wrong, f"these pass only directly: {wrong}; see {output}")


@sharing
def postgresqls_regression_suite_passes_through_pgpool(run, lab):
    tree = debian_sources.unpack(f"postgresql-{labs.PG_MAJOR}", lab.dir)
    suite = pathlib.Path(tree, "src/test/regress")
    headers, modules = labs.run(f"{labs.BIN}/pg_config", "--includedir-server",
                                "--pkglibdir").stdout.split()
    labs.run("cc", "-shared", "-fPIC", f"-I{headers}", "regress.c", "-o", "regress.so", cwd=suite)
    for name in "autoinc.so", "refint.so":
        (suite / name).symlink_to(f"{modules}/{name}")
    (suite / "results").mkdir()
    (suite / "results").chmod(0o777)  # the server writes there too
    compare(run, lab, [f"{modules}/pgxs/src/test/regress/pg_regress", f"--bindir={labs.BIN}",
                       "--dlpath=.", "--schedule=parallel_schedule", "--max-connections=3"],
            suite, r"(\S+) +\.\.\. ok |^ok \d+ +[-+] (\S+)", 190)


def unpack_installed(lab, package, module):
    version = labs.run(PYTHON, "-c", f"import {module}; print({module}.__version__)").stdout
    return debian_sources.unpack(package, lab.dir, re.match(r"\d+\.\d+", version)[0])


def compare_driver(run, lab, package, module, *options, at_least, **env):
    """The tests of the source package, against the driver that is installed."""
    tree = unpack_installed(lab, package, module)
    compare(run, lab, [PYTHON, "-P", "-m", "pytest", "-v", "--tb=native", "tests", *options,
                       f"--timeout={40 * labs.stretch():.0f}", "--continue-on-collection-errors"],
            tree, r"^tests/(.*) PASSED", at_least, **env)


@sharing
def psycopg2s_suite_passes_through_pgpool(run, lab):
    compare_driver(run, lab, "psycopg2", "psycopg2", at_least=600, PSYCOPG2_TESTDB="suite")


@sharing
def psycopg3s_suite_passes_through_pgpool(run, lab):
    """Without the tests that measure time, and those that connect to other hosts."""
    compare_driver(run, lab, "psycopg3", "psycopg", "-m", "not (slow or timing or mypy or dns)",
                   "-k", "not async", "--ignore=tests/pool", "--ignore=tests/crdb",
                   "--ignore=tests/types", "--ignore=tests/test_conninfo_attempts.py",
                   at_least=600, PSYCOPG_TEST_DSN="dbname=suite")


@sharing
def djangos_suite_passes_through_pgpool(run, lab):
    tree = unpack_installed(lab, "python-django", "django")
    pathlib.Path(tree, "tests/on_postgresql.py").write_text(DJANGO_SETTINGS)
    compare(run, lab, [PYTHON, "tests/runtests.py", "--settings=on_postgresql", "--noinput",
                       "--parallel=1", "--verbosity=2", *DJANGO_PARTS],
            tree, r"^test\w* \((\S+)\)(?:\n.*)? \.\.\. ok$", 1500, PYTHONPATH=tree)
