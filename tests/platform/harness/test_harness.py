"""./test itself, on a copy of the runner with a suite that is made up: red is red."""
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import pytest

import features
import lab as labs
import slices
from harness import ROOT, wait_for
from suites import BY_FOLDER

pytestmark = pytest.mark.default

SUITE = """
import os, subprocess
import pytest
import collect, harness
from harness import Missing, Skip, check, only_full, scenario

class Place(harness.Place):
    def close(self, is_failed):
        with open("closed", "a") as f:
            print(self.name, is_failed, file=f)
        if self.name == "cannot_be_taken_down":
            raise OSError("it stays")

@pytest.fixture(scope="module")
def place_type():
    return Place

{}

test = collect.test_of(harness.SCENARIOS)
"""
GOOD = "@scenario\ndef is_good(run): pass\n"
BAD = "@scenario\ndef is_bad(run): check(1 > 2, 'one is not above two')\n"
SKIPPED = "@scenario\ndef needs_more(run): raise Skip('no such machine')\n"
LACKING = "@scenario\ndef needs_a_tool(run): raise Missing('no such tool')\n"
LONG = "@only_full\ndef takes_long(run): pass\n"
STUCK = "@scenario\ndef cannot_be_taken_down(run): pass\n"
DEAD = "@scenario\ndef is_killed(run): os.kill(os.getpid(), 9)\n"
ENDLESS = """@scenario
def never_ends(run):
    subprocess.run("ip netns add left-behind; mkdir spot; mount -t tmpfs left-behind spot; "
                   "setsid -f sh -c 'echo $$ $TMPDIR >new; mv new began; exec sleep 600'",
                   shell=True)
    harness.wait_for("a signal", lambda: False, 600)
"""


@pytest.fixture
def copy(tmp_path):
    for name in ("tools/dev", "tools/lab", "tests/lib", "deploy"):
        shutil.copytree(f"{ROOT}/{name}", tmp_path / name)
    for name in ("test", "pytest.ini", "packages.txt", "tests/conftest.py"):
        shutil.copy(f"{ROOT}/{name}", tmp_path / name)
    (tmp_path / "tests/cluster/rejoin").mkdir(parents=True)
    return tmp_path


def begin(copy, scenarios, *words, **env):
    (copy / "tests/cluster/rejoin/test_rejoin.py").write_text(SUITE.format("".join(scenarios)))
    return subprocess.Popen(["./test", "--no-build", "--jobs=1", "rejoin", *words], cwd=copy,
                            env={"PATH": os.environ["PATH"], **env}, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)


def run(*args, **env):
    """(exit status, lines)"""
    process = begin(*args, **env)
    lines = process.communicate()[0].splitlines()
    return process.returncode, lines


@pytest.mark.parametrize("jobs", ["--jobs=1", "--jobs=2"])
def test_a_check_that_fails_makes_the_run_fail(copy, jobs):
    status, lines = run(copy, [GOOD, BAD], jobs)
    assert (status, lines[-1]) == (1, "1 passed, 1 failed, 0 skipped")
    assert "FAILED   is_bad: waiting.LabError: one is not above two" in lines[-4:]
    assert "is_bad True" in (copy / "closed").read_text()


def test_a_skip_says_why_and_in_ci_a_missing_tool_is_a_failure(copy):
    status, lines = run(copy, [GOOD, SKIPPED, LACKING])
    assert (status, lines[-1]) == (0, "1 passed, 0 failed, 2 skipped")
    assert "SKIPPED  needs_more: no such machine" in lines
    status, lines = run(copy, [GOOD, SKIPPED, LACKING], CI="true")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed, 1 skipped")


@pytest.mark.parametrize("words, count", [((), 1), (("--full",), 2), (("--repeat=3",), 3),
                                          (("takes_long", "--repeat=4"), 4)])
def test_a_long_one_is_deselected_unless_it_is_asked_for(copy, words, count):
    assert run(copy, [GOOD, LONG], *words)[1][-1] == f"{count} passed, 0 failed, 0 skipped"


@pytest.mark.parametrize("words", [("--full", "--resume"), ("--lf",)])
def test_a_second_run_can_leave_out_what_passed(copy, words):
    run(copy, [GOOD, LONG, BAD], "--full", "--jobs=2")
    assert run(copy, [GOOD, LONG, BAD], *words)[1][-1] == "0 passed, 1 failed, 0 skipped"


@pytest.mark.parametrize("scenario", [DEAD, STUCK], ids=["its process", "its teardown"])
def test_a_failure_outside_the_scenario_is_one_failure(copy, scenario):
    status, lines = run(copy, [GOOD, scenario], "--jobs=2")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed, 0 skipped")


def test_a_file_that_cannot_be_imported_is_a_failure(copy):
    status, lines = run(copy, ["import no_such_module\n"])
    assert (status, lines[-1]) == (1, "0 passed, 1 failed, 0 skipped")


@pytest.mark.parametrize("word, nearest", [("wdie", "wide"), ("gatway", "gateway"),
                                           ("is_god", "is_good")])
def test_an_unknown_word_gets_the_nearest_name(copy, word, nearest):
    status, lines = run(copy, [GOOD, BAD], word)
    assert status == 2 and f"the nearest is {nearest!r}" in "".join(lines)


@pytest.mark.parametrize("jobs, end", [("--jobs=1", signal.SIGTERM), ("--jobs=2", signal.SIGINT)])
def test_a_signal_leaves_no_process_namespace_mount_or_file(copy, jobs, end):
    with begin(copy, [ENDLESS, GOOD], jobs) as process:
        wait_for("it to begin", (copy / "began").exists)
        pid, room = (copy / "began").read_text().split()
        stray = labs.Process(int(pid))
        process.send_signal(end)
        process.communicate()
    assert process.returncode == 130
    assert "never_ends False" in (copy / "closed").read_text()
    assert not stray.alive() and not os.path.exists(room)
    assert "left-behind" not in os.listdir("/run/netns")
    assert "left-behind" not in pathlib.Path("/proc/mounts").read_text()


@pytest.mark.parametrize("without, lack", [("--reuid=65534", "need root"),
                                           ("--bounding-set=-sys_admin", "allows none")])
def test_a_machine_that_cannot_run_clusters_hears_one_sentence(place, without, lack):
    shutil.copytree(f"{ROOT}/tools/dev", f"{place.dir}/tools/dev")  # where anybody can read it
    done = labs.run("setpriv", without, sys.executable, "-B", f"{place.dir}/tools/dev/run_tests.py",
                    check=False)
    assert done.returncode == 1 and lack in done.stderr and done.stderr.count("\n") == 1


def test_every_folder_with_tests_is_a_suite():
    files = pathlib.Path(ROOT).glob("tests/**/test_*.py")
    assert {os.path.relpath(path.parent, ROOT) for path in files} == {*BY_FOLDER}


def test_every_feature_has_a_test_in_the_default_tier():
    listed = labs.run("./test", "--no-build", "default", "--list", cwd=ROOT).stdout
    found = {" ".join(line.split()[:2]) for line in listed.splitlines()}
    for feature, tests in features.TESTS.items():
        assert tests and not set(tests) - found, feature
    assert not features.ON_BOTH_SYSTEMS - found


def test_the_slices_have_each_test_once():
    tests = [f"{folder}/test_it.py::test[{n}]" for folder in BY_FOLDER for n in range(21)]
    n_slices = len(list(slices.divide(tests)))
    chosen = [test for number in range(n_slices) for test in slices.choose(tests, 1000 + number)]
    assert sorted(chosen) == sorted(tests)


def test_a_slice_is_named_and_has_wide_and_long_tests(copy):
    many = [LONG.replace("takes_long", f"takes_long_{n}") for n in range(10)]
    status, lines = run(copy, [GOOD, *many], "slice", "--slice=1")
    assert (status, lines[-1]) == (0, "3 passed, 0 failed, 0 skipped")
    assert "--slice 1" in lines[0] and "rejoin       takes_long_9 (full)" in lines
