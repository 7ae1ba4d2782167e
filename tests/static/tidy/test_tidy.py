"""The house rules over the whole tree, each rule over snippets that break it, and the linters.

Each file of fixtures/ is a test: its first line says which rule must complain about which file
("expect: nothing" when none may), then "== PATH" begins each file of a small tree; "%repeat N TEXT"
stands for N such lines. A rule that no fixture breaks is a failure: nobody knows whether it still
bites.
"""
import os
import pathlib
import re

import pytest

import analyzers
import blocking
import circles
import linters
import permissions
import tools
from harness import ROOT, Missing
from rules import RULES, check
from source import Tree

FIXTURES = sorted(pathlib.Path(ROOT, "tests/static/tidy/fixtures").iterdir())
CHECKS = {**tools.CHECKS, **circles.CHECKS, **permissions.CHECKS, **blocking.CHECKS}


class Verdict:
    """What a check reports to."""

    def __init__(self):
        self.faults = []
        self.n_good = 0

    def ok(self):
        self.n_good += 1

    def fail(self, what):
        self.faults.append(what)

    @staticmethod
    def skip(what):
        raise Missing(what)


def refuse(complaints):
    if complaints:
        pytest.fail(complaints, pytrace=False)


def judge(function):
    verdict = Verdict()
    function(verdict, ROOT)
    assert not verdict.faults
    assert verdict.n_good


@pytest.fixture(scope="module")
def tree():
    return Tree(ROOT)


@pytest.mark.default
@pytest.mark.parametrize("name", RULES)
def test_rule(name, tree):
    refuse("\n".join(f"{path}:{line}: {text}" for path, line, text in check(tree, name)))


@pytest.mark.default
@pytest.mark.parametrize("name", CHECKS)
def test_check(name):
    judge(CHECKS[name])


@pytest.mark.parametrize("name", [
    *(pytest.param(name, marks=pytest.mark.ci if name == "clang-tidy" else ())
      for name in analyzers.CHECKS),
    *(pytest.param(name, marks=pytest.mark.full) for name in analyzers.CHECKS_FULL)])
def test_computing_analysis(name):
    judge({**analyzers.CHECKS, **analyzers.CHECKS_FULL}[name])


@pytest.mark.default
@pytest.mark.parametrize("linter", [linters.flake8, linters.mypy])
def test_new_python(linter, tree):
    refuse(linter(tree, tree.paths))


@pytest.mark.default
def test_the_list_of_older_python_names_only_files_that_exist(tree):
    assert not linters.older() - set(tree.scripts("python"))


@pytest.mark.default
@pytest.mark.parametrize("linter, text", [(linters.flake8, "import os\n"),
                                          (linters.mypy, "def f(x):\n    return x\n")],
                         ids=["flake8", "mypy"])
def test_a_new_file_with_a_fault_is_found(linter, text, tmp_path):
    (tmp_path / "new.py").write_text(text)
    assert "new.py:1" in linter(Tree(str(tmp_path)), ["new.py"])


@pytest.mark.quick
@pytest.mark.parametrize("linter", [linters.flake8, linters.mypy, linters.shellcheck,
                                    linters.clang_format])
def test_changed_files(linter, tree):
    refuse(linter(tree, linters.changed(ROOT)))


def unpack(text, root):
    """A fixture's files under `root`; its expectations."""
    expected = set()
    path = None
    for line in text.splitlines(keepends=True):
        if path is None and line.startswith("expect: "):
            expected.add(line[len("expect: "):].strip())
        elif line.startswith("== "):
            path = os.path.join(root, line[3:].strip())
            os.makedirs(os.path.dirname(path), exist_ok=True)
        elif path is not None:
            if line.startswith("%repeat "):
                _, n, text_line = line.split(" ", 2)
                line = text_line * int(n)
            with open(path, "a", encoding="utf-8", newline="") as f:
                f.write(line)
    return expected - {"nothing"}


@pytest.mark.default
@pytest.mark.parametrize("path", FIXTURES, ids=lambda path: path.name)
def test_fixture(path, tmp_path):
    expected = unpack(path.read_bytes().decode(), tmp_path)
    small = Tree(str(tmp_path))
    assert {f"{rule} {found[0]}" for rule in RULES for found in check(small, rule)} == expected


@pytest.mark.default
def test_a_fixture_breaks_each_rule():
    bitten = {rule for path in FIXTURES for rule in re.findall(r"^expect: (\w+)", path.read_text(),
                                                               re.M)}
    assert not set(RULES) - bitten
