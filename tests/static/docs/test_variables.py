"""A new row of variables.def reaches the reference and agent/postgres with no other edit."""
import pathlib
import shutil
import subprocess

import pytest

from harness import ROOT

pytestmark = pytest.mark.default
TABLE = "agent/config/variables.def"
PAGE = "docs/reference/configuration.md"
HEADER = "agent/config/pg_variables.h"


@pytest.fixture
def tree(tmp_path):
    for folder in ("dev", "agent/config", "docs/reference", "deploy"):
        shutil.copytree(pathlib.Path(ROOT, folder), tmp_path / folder)
    return tmp_path


def add_row(tree, options, kind="VARIABLE"):
    row = f'{kind}("HA_NEW", "1", "something new",\n    {options}.why_not = "a PORT, BYTES")\n'
    title = "/* ---- Failover ---- */\n"
    (tree / TABLE).write_text((tree / TABLE).read_text().replace(title, title + row))


def generate(tree, *words):
    return subprocess.run([tree / "dev/variables", *words], check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.mark.parametrize("kind", ["VARIABLE", "OTHER"])
def test_a_variable_without_a_row_in_the_reference_is_a_failure(tree, kind):
    add_row(tree, "", kind)
    done = generate(tree)
    assert done.returncode == 1 and PAGE in done.stdout
    assert generate(tree, "--write").returncode == 0
    assert (tree / PAGE).read_text().count("| `HA_NEW` | 1 | something new |") == 1


@pytest.mark.parametrize("options, wanted", [
    ("NUMBER(0, 4294967295), POSTGRES(it)", "uint32_t it;"),
    ("NUMBER_OR_0(1, 4294968), POSTGRES(it), .scale = 1000", "uint64_t it;"),
    ("INTERVAL, POSTGRES(it)", "uint32_t it;"),
    ("TEXT, POSTGRES(it)", "char it[4096];"),
    ('CHOICE("off, on"), POSTGRES(has_it)', "bool has_it;"),
    ('CHOICE("go, call-off"), POSTGRES(it)', "    PG_IT_GO,\n    PG_IT_CALL_OFF,\n")])
def test_the_member_holds_every_value_of_the_row(tree, options, wanted):
    add_row(tree, f"{options}, ")
    assert generate(tree, "--write").returncode == 0
    assert wanted in (tree / HEADER).read_text()


def test_a_member_without_a_type_is_refused(tree):
    add_row(tree, "POSTGRES(it), ")
    done = generate(tree, "--write")
    assert done.returncode == 1 and "HA_NEW: POSTGRES(it) has no type" in done.stdout
