"""Tests that are programs: those that Meson lists, and those that count their own cases."""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from harness import ROOT, Missing, check
import lab as labs

LAST_LINE = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.M)
TELLING = re.compile(r"^.*(?:\bFAILED\b|SURVIVED|STALE|^seed \d+:|^not ok|\berror:).*$", re.M)
TAIL_LINES = 80


def become_idle():
    """This process and its children run only when nothing else wants to."""
    with contextlib.suppress(OSError), open("/proc/self/autogroup", "w", encoding="ascii") as f:
        f.write("19")  # where the kernel shares by session, a process's own priority counts little
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def run(command, is_idle=False, **more):
    """(exit status, all that it said). An interruption ends it, and lets it clean up."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace",
                          start_new_session=True, preexec_fn=become_idle if is_idle else None,
                          **{"cwd": ROOT, **more}) as process:
        try:
            said = process.communicate()[0]
        except BaseException:
            os.killpg(process.pid, signal.SIGTERM)
            process.communicate()
            raise
    return process.returncode, said


def judge(status, said, cases, record_property):
    """Silence, a wrong status and a failed case are all failures."""
    record_property("cases", cases)
    is_good = status == 0 and cases[1] == 0 and sum(cases) > 0
    print("\n".join(said.splitlines()[-TAIL_LINES if is_good else -5 * TAIL_LINES:]))
    check(is_good, f"exit status {status}: " + "; ".join(TELLING.findall(said)[:3] or
                                                         said.splitlines()[-1:]))


def run_counting(record_property, *command, is_idle=False, **more):
    """A program whose last line is "N passed, N failed, N skipped"."""
    status, said = run(command, is_idle, **more)
    counts = LAST_LINE.findall(said) or [(0, 0, 0)]
    judge(status, said, [int(n) for n in counts[-1]], record_property)


def build_when_idle(variant, *targets):
    status, said = run([sys.executable, "dev/builds.py", variant, *targets], is_idle=True)
    check(status == 0, f"{variant} does not compile: {said[-3000:]}")


def listed(build="build"):
    """{name of the program: what Meson knows of that test}"""
    with open(f"{ROOT}/{build}/meson-info/intro-tests.json", encoding="utf-8") as f:
        return {os.path.basename(test["cmd"][0]): test for test in json.load(f)}


def of_suite(suite):
    """Runs the test below once for each program, which it gets as `program`."""
    return pytest.mark.parametrize("program", [
        name for name, test in listed().items() if f"hawser:{suite}" in test["suite"]])


def run_listed(record_property, program, build="build"):
    test = listed(build)[program]
    status, said = run(test["cmd"], cwd=f"{ROOT}/{build}", env={
        **os.environ, "MALLOC_PERTURB_": "165", "UBSAN_OPTIONS": "halt_on_error=1", **test["env"]})
    cases = [int(status == 0), int(status != 0), 0]
    if test["protocol"] == "tap":
        results = re.findall(r"^(not )?ok \d+( # SKIP)?", said, re.M)
        cases = [results.count(("", "")), results.count(("not ", "")),
                 sum(1 for _, skip in results if skip)]
        planned = sum(map(int, re.findall(r"^1\.\.(\d+)$", said, re.M)))
        cases[1] += len(results) != planned
    judge(status, said, cases, record_property)


def find_seaweedfs():
    place = f"{ROOT}/build/seaweedfs"
    if not shutil.which(f"{place}/bin/weed"):
        if not shutil.which("micromamba"):
            raise Missing("it needs micromamba to get SeaweedFS from conda-forge")
        labs.run("micromamba", "create", "-y", "-q", "-p", place, "-c", "conda-forge", "seaweedfs")
    return f"{place}/bin/weed"


def find_rclone():
    """`rclone serve s3` is newer than the rclone of Debian 12 and 13."""
    place = f"{ROOT}/build/rclone"
    for path in filter(None, (shutil.which("rclone"), shutil.which(f"{place}/bin/rclone"))):
        if "--auth-key" in labs.run(path, "serve", "s3", "--help", check=False).stdout:
            return path
    if not shutil.which("micromamba"):
        raise Missing("it needs rclone 1.65 or later, or micromamba to get it from conda-forge")
    labs.run("micromamba", "create", "-y", "-q", "-p", place, "-c", "conda-forge", "rclone")
    return f"{place}/bin/rclone"
