"""./test itself, on a copy of the runner with a suite that is made up: red is red."""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import ExitStack

import pytest

import breaks
import features
import lab as labs
import queueing
from harness import ROOT, wait_for
from suites import BY_FOLDER

pytestmark = pytest.mark.ci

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
A_DAY = """@scenario
def {}(run):
    import time
    time.time = lambda now=time.time: now() + 86400
"""
ENDLESS = """@scenario
def never_ends(run):
    subprocess.run("ip netns add left-behind; mkdir spot; mount -t tmpfs left-behind spot; "
                   "setsid -f sh -c 'echo $$ $TMPDIR >new; mv new began; exec sleep 600'",
                   shell=True)
    harness.wait_for("a signal", lambda: False, 600)
"""


@pytest.fixture
def copy(tmp_path):
    for name in ("dev", "tests/lib", "deploy", "agent/config"):
        shutil.copytree(f"{ROOT}/{name}", tmp_path / name)
    for name in ("test", "pytest.ini", "packages.txt", "tests/conftest.py"):
        shutil.copy(f"{ROOT}/{name}", tmp_path / name)
    (tmp_path / "tests/cluster/rejoin").mkdir(parents=True)
    return tmp_path


def begin(copy, scenarios, *words, **env):
    (copy / "tests/cluster/rejoin/test_rejoin.py").write_text(SUITE.format("".join(scenarios)))
    return subprocess.Popen(["./test", "--no-build", "--jobs=1", "rejoin", *words], cwd=copy,
                            env={"PATH": os.environ["PATH"], "HOME": copy, **env},
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def run(*args, **env):
    """(exit status, lines)"""
    process = begin(*args, **env)
    lines = process.communicate()[0].splitlines()
    return process.returncode, lines


@pytest.mark.parametrize("jobs", ["--jobs=1", "--jobs=2"])
def test_a_check_that_fails_makes_the_run_fail(copy, jobs):
    status, lines = run(copy, [GOOD, BAD], jobs)
    assert (status, lines[-1]) == (1, "1 passed, 1 failed, 0 skipped")
    assert re.search(r"FAILED   is_bad: waiting.LabError: one is not above two "
                     r"\[(OVERLOAD|no overload): load", "".join(lines[-4:]))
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


@pytest.mark.parametrize("words", [
    "-x is_good", "--timeout=60 is_good", "--timeout 60 is_good", "is_good -x wide",
    "is_good -x rejoin", "is_good -x tests/cluster/rejoin/", "-m wide is_good"])
def test_a_word_may_follow_an_option_of_pytest(copy, words):
    status, lines = run(copy, [GOOD, BAD], *words.split())
    assert (status, lines[-1]) == (0, "1 passed, 0 failed, 0 skipped")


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
    assert "_" in word or "tiers: quick default ci wide" in lines and " rejoin " in lines[-1]


@pytest.mark.parametrize("jobs, end", [("--jobs=1", signal.SIGTERM), ("--jobs=2", signal.SIGINT)])
def test_a_signal_leaves_no_process_namespace_mount_or_file(copy, jobs, end):
    with begin(copy, [ENDLESS, GOOD], jobs) as process:
        wait_for("it to begin", (copy / "began").exists)
        pid, room = (copy / "began").read_text().split()
        stray = labs.Process(int(pid))
        process.send_signal(end)
        lines = process.communicate()[0].splitlines()
    assert process.returncode == 130
    assert re.fullmatch(r"[01] passed, 1 failed, 0 skipped", lines[-1])
    assert "never_ends False" in (copy / "closed").read_text()
    assert not stray.alive() and not os.path.exists(room)
    assert "left-behind" not in os.listdir("/run/netns")
    assert "left-behind" not in pathlib.Path("/proc/mounts").read_text()


def test_a_second_run_in_a_checkout_waits_for_the_first(copy):
    with begin(copy, [ENDLESS, GOOD], "never_ends") as first:
        wait_for("it to begin", (copy / "began").exists)
        with begin(copy, [ENDLESS, GOOD], "is_good") as second:
            said = second.stdout.readline()
            has_run = (copy / "closed").exists()
            first.terminate()
            first.communicate()
            assert "waiting for another ./test" in said and not has_run
            assert second.communicate()[0].splitlines()[-1] == "1 passed, 0 failed, 0 skipped"


@pytest.mark.parametrize("without, lack", [("--reuid=65534", "need root"),
                                           ("--bounding-set=-sys_admin", "allows none")])
def test_a_machine_that_cannot_run_clusters_hears_one_sentence(place, without, lack):
    shutil.copytree(f"{ROOT}/dev", f"{place.dir}/dev")  # where anybody can read it
    done = labs.run("setpriv", without, sys.executable, "-B", f"{place.dir}/dev/run_tests.py",
                    check=False)
    assert done.returncode == 1 and lack in done.stderr and done.stderr.count("\n") == 1


def test_every_folder_with_tests_is_a_suite():
    files = pathlib.Path(ROOT).glob("tests/**/test_*.py")
    assert {os.path.relpath(path.parent, ROOT) for path in files} == {*BY_FOLDER}


@pytest.fixture(scope="module")
def in_ci():
    listed = labs.run("./test", "--no-build", "default", "ci", "--list", cwd=ROOT).stdout
    return {" ".join(line.split()[:2]) for line in listed.splitlines()}


def test_every_feature_has_a_test_in_ci(in_ci):
    for feature, tests in (features.TESTS | features.IN_CI).items():
        assert tests and not set(tests) - in_ci, feature


def test_the_breaks_of_guarantees_keep_their_tests_in_ci(in_ci):
    for suite, names in features.BREAKS_IN_CI.items():
        entries = {e["name"]: e for e in breaks.read_list(f"{ROOT}/tests/cluster/{suite}/breaks")}
        for name in names:
            tests = {f"{suite} {word}" for word in (*entries[name]["run"].split(),
                                                    entries[name]["check"])}
            assert tests & in_ci, name
    mutants = pathlib.Path(ROOT, "tests/sim/mutants/list").read_text()
    units = {f"unit {name}" for name in re.findall(r"\| tests/unit/(\w+)$", mutants, re.M)}
    assert units and not units - in_ci


def commit(copy):
    labs.run("git", "init", cwd=copy)
    labs.run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c",
             "commit.gpgsign=false", "commit", "--allow-empty", "-m", "next", cwd=copy)


def test_pieces_take_the_stalest_test_and_end_with_a_whole_pass(copy):
    both = [A_DAY.format(name) for name in ("is_first", "is_second")]
    for is_new_commit, n_left in (True, 1), (True, 1), (False, 0), (False, 0):
        if is_new_commit:
            commit(copy)
        status, lines = run(copy, both, "--full", "--resume", "--minutes=60")
        assert status == 0 and re.search(rf"still to pass on \w+: {n_left}", "".join(lines))
    assert (copy / "closed").read_text().split()[::2] == ["is_first", "is_second", "is_first"]


def test_only_the_chosen_tests_are_still_to_pass(copy):
    lines = run(copy, [GOOD, BAD, LONG], "--full", "--resume", "-k", "is_good or is_bad")[1]
    assert "still to pass on no commit: 1" in lines


def test_an_interrupted_run_keeps_its_results_and_a_second_try_is_named(copy):
    with begin(copy, [GOOD, BAD, ENDLESS], "--full", "--resume") as process:
        wait_for("it to begin", (copy / "began").exists)
        process.terminate()
        process.communicate()
    lines = run(copy, [GOOD, BAD.replace("1 > 2", "2 > 1")], "--full", "--resume")[1]
    assert lines[-1] == "1 passed, 0 failed, 0 skipped" and "UNSTEADY is_bad" in "".join(lines)


def test_a_test_waits_until_the_machine_can_carry_its_weight(tmp_path, monkeypatch):
    monkeypatch.setattr("harness.ROOM", tmp_path)
    with ExitStack() as heavy, ExitStack() as light:
        queueing.take_shares(heavy, queueing.CAPACITY - 3)
        queueing.take_shares(light, 2)
        third = threading.Thread(target=queueing.take_shares, args=(light, 2), daemon=True)
        third.start()
        labs.holds_for("the third test waits", third.is_alive, 0.5)
        heavy.close()
        wait_for("the third test to begin", lambda: not third.is_alive())
