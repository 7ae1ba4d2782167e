"""A pytest plugin: a line for each test, a log for each suite, and the count in the last line.

A program with many cases, such as a cmocka test or the simulator, counts as these cases.
"""
import collections
import os
import pathlib
import shutil
import time

import pytest

import harness
import history
import sequel
from naming import name_of
from suites import suite_of

LOGS = pathlib.Path(harness.ROOT, "build/test-logs")
OUTCOMES = ("passed", "failed", "skipped")
REASON_MAX = 400
ABORTED = (pytest.ExitCode.INTERRUPTED, pytest.ExitCode.INTERNAL_ERROR)


def reason_of(report):
    if report.skipped:
        return report.longrepr[2].removeprefix("Skipped: ")
    crash = getattr(report.longrepr, "reprcrash", None)
    text = " ".join((crash.message if crash else report.longreprtext).split())[:REASON_MAX]
    return f"{text} [{report.load}]" if hasattr(report, "load") else text


class Summary:
    def __init__(self, config):
        self.config = config
        self.began = time.monotonic()
        self.reports = collections.defaultdict(list)
        self.counts = collections.Counter()
        self.seconds = collections.Counter()
        self.unusual = []
        self.history = history.History(config.option)
        self.n_done = 0
        self.is_finished = False
        self.is_second = config.option.part == "second"
        if self.is_second:
            self.began, counts, seconds, self.unusual, self.n_done = sequel.take(
                harness.ROOM, "results")
            self.counts.update(counts)
            self.seconds.update(seconds)

    def pytest_sessionstart(self):
        # A run within a test of another run must leave that one's logs.
        if not (self.config.option.resume or self.is_second or "PYTEST_CURRENT_TEST" in os.environ):
            shutil.rmtree(LOGS, ignore_errors=True)
        LOGS.mkdir(parents=True, exist_ok=True)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_report_teststatus(self):
        result = yield
        category, _, word = result.get_result()
        result.force_result((category, "", word))  # no dots between the lines

    def pytest_collectreport(self, report):
        if report.failed:
            self.counts["failed"] += 1

    def pytest_runtest_logreport(self, report):
        self.reports[report.nodeid].append(report)
        if report.when not in ("setup", "call"):  # the teardown, or the death of its process
            self.count(report.nodeid, self.reports.pop(report.nodeid))

    def count(self, nodeid, reports):
        odd = next((r for r in reports if r.failed), None) or next(
            (r for r in reports if r.skipped), None)
        outcome = odd.outcome if odd else "passed"
        said = dict(reports[-1].user_properties)
        cases = collections.Counter(dict(zip(OUTCOMES, said.get("cases", ()))))
        cases[outcome] = max(cases[outcome], 1)
        self.counts += cases
        name, suite, seconds = name_of(nodeid), suite_of(nodeid), sum(r.duration for r in reports)
        name += " on Debian 13" * self.is_second
        self.seconds[suite] += seconds
        if odd:
            self.unusual.append(f"{outcome.upper():8} {name}: {reason_of(odd)}")
        before = self.history.of(nodeid, self.is_second)
        is_same_commit = before["commit"] == self.config.option.commit
        if not odd and is_same_commit and before["outcome"] == "failed":
            self.unusual.append(f"UNSTEADY {name}: it has failed on this commit, and passes now")
        self.history.add(nodeid, self.is_second, outcome)
        # A prerequisite runs in each piece.
        self.n_done += outcome != "failed" and (not is_same_commit or before["outcome"] == "failed")
        line = f"{outcome:8} {name} ({suite}, {seconds:.1f} s)"
        story = "".join(f"    {text}\n" for text in reports[-1].capstdout.splitlines())
        with open(LOGS / f"{suite}.log", "a", encoding="utf-8") as log:
            log.write(f"{line}\n{story}{odd.longreprtext if odd and odd.failed else ''}\n")
        is_told = self.config.option.names and outcome == "passed"
        print(f"{line}\n{story if is_told else ''}", end="", flush=True)

    def pytest_sessionfinish(self, exitstatus):
        self.is_finished = True
        if exitstatus in ABORTED and not self.counts["failed"]:
            self.counts["failed"] = 1
            self.unusual.append("FAILED   the run was aborted before all tests had run")

    def pytest_unconfigure(self):
        """The end of a long output is what people and CI keep, so each reason is repeated there."""
        if history.is_time_up(self.config.option):
            sequel.leave(harness.ROOM, "tests", [])
        if self.config.option.part == "first" and sequel.take(harness.ROOM, "tests"):
            sequel.leave(harness.ROOM, "results",
                         [self.began, self.counts, self.seconds, self.unusual, self.n_done])
            return
        if (n_due := sequel.take(harness.ROOM, "n_due")) is not None:
            print(f"still to pass on {self.config.option.commit}: {max(0, n_due - self.n_done)}")
        if not self.is_finished or not self.counts:
            return
        by_suite = (f"{suite} {seconds:.0f}" for suite, seconds in self.seconds.most_common())
        print(f"seconds by suite: {', '.join(by_suite)}")
        print("".join(f"{line}\n" for line in sorted(self.unusual, reverse=True)), end="")
        if any(pathlib.Path(harness.ROOM).glob("hw*")) and (self.counts["failed"]
                                                            or self.config.option.keep):
            print(f"the files of what failed or was kept are in {harness.ROOM}")
        print(f"the tests took {(time.monotonic() - self.began) / 60:.1f} minutes")
        print(", ".join(f"{self.counts[outcome]} {outcome}" for outcome in OUTCOMES), flush=True)
