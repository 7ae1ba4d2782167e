"""The runner behind ./test: builds, runs suites, counts.

A suite is one of
- a Meson suite: tests/NAME/meson.build, tests registered with `suite: 'NAME'`;
- a folder with an executable `run`, called from the root as `tests/NAME/run [--full]` when build/
  is made, whose last line is "N passed, N failed, N skipped";
- both (their counts are added up);
- one of the functions below (clang, sanitizers).

Suites with real clusters mostly wait, and others only compute. The latter run in a second process,
on the processor time that the former leave.
"""

import argparse
import contextlib
import ctypes
import json
import multiprocessing
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import xml.etree.ElementTree

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/tools/lab")
from waiting import Deadline  # noqa: E402
BUILD = "build"
BUILD_ASAN = "build-asan"
LOGS = os.path.join(BUILD, "test-logs")
TAIL_LINES = 60
PR_SET_PDEATHSIG = 1
NAMED_LENGTH = 200  # of a failure that the end of the output repeats, in characters
NOT_SUITES = {"bench", "lib"}  # folders of tests/ that hold no tests

# name, what it shows, limit in seconds (six times that with --full). The order is the order of
# running: cheap and telling first. Together within 50 minutes on two cores.
SUITES = [
    ("tidy", "house rules of the source, and the checker's own tests", 420),
    ("docs", "links and commands in README.md and docs/", 180),
    ("deploy", "what hawser.env may hold, and that the files of deploy/ agree", 300),
    ("harness", "the frame of the suites with real programs: a failed check is a failure", 60),
    ("unit", "each part alone", 300),
    ("clang", "the whole tree compiles with clang -Werror", 300),
    ("fuzz", "no bytes of a disk or a peer end an agent: corpora, and a search for more", 1600),
    ("sim", "the real core on virtual time, seed by seed", 600),
    ("model", "the safety protocol, checked by Spin", 600),
    ("fence", "the PostgreSQL module against a real server", 600),
    ("raft", "groups of Raft nodes on virtual time", 300),
    ("rejoin", "every member comes back by itself: rewind, copy, tablespaces", 900),
    ("integration", "agents with real PostgreSQL and Pgpool-II", 1800),
    ("field", "ordinary events: each ends writable, and the next failover works", 1200),
    ("settings", "settings, access, roles and tags change while the cluster runs", 1200),
    ("api", "Patroni's pages, metrics and requests, and who may send them", 600),
    ("events", "events, hooks, the webhook and the log", 900),
    ("backup", "backups, the WAL archive and restores, with pgBackRest", 1800),
    ("starve", "the event loop stays on time when others take the machine", 900),
    ("site", "a second site behind a long, lossy line: following, and changing roles", 900),
    ("ui", "the status page in a real Chromium", 600),
    ("versions", "two versions next to each other: updates, and the way back", 900),
    ("upgrade", "major upgrades of PostgreSQL, the way back, and a failure at each step", 900),
    ("majors", "the fence and ordinary events with the other major versions of PostgreSQL", 2400),
    ("gateway", "PgBouncer, Pgpool-II and HAProxy follow the primary", 1500),
    ("security", "attacks on real agents, servers and gateways: each fails", 1200),
    ("swarm", "the stack on three real Docker engines, sentence by sentence", 1800),
    ("images", "sizes, other bases and extensions of the images; deploy/compose.yml", 1200),
    ("packages", "Debian packages: built, linted, and run by systemd on three machines", 2400),
    ("chaos", "seeded faults on real nodes; every attempt accounted for", 900),
    ("mutants", "the simulator notices deliberate breaks of what it runs", 600),
    ("sanitizers", "the unit suite under ASan and UBSan", 420),
]
# Nothing in these depends on the clock, so they may be left without a processor for minutes.
COMPUTING = ("tidy", "clang", "fuzz", "sim", "model", "mutants")
# Set while no other suite has the first claim to the processors. Only then do limits count.
HAS_MACHINE = multiprocessing.Event()
LIMIT_OF_OTHERS = 300
LAST_LINE = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$")


class Count:
    def __init__(self, passed=0, failed=0, skipped=0):
        self.passed, self.failed, self.skipped = passed, failed, skipped

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self):
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


def has_run(name):
    return os.access(f"tests/{name}/run", os.X_OK)


def has_meson(name):
    path = f"tests/{name}/meson.build"
    return os.path.exists(path) and f"suite: '{name}'" in open(path, encoding="utf-8").read()


def known_suites():
    """Names in order of running; folders that the table does not name come last."""
    names = [s[0] for s in SUITES if s[0] in BUILT_IN or has_run(s[0]) or has_meson(s[0])]
    for name in sorted(os.listdir("tests")):
        if name not in names and name not in NOT_SUITES and (has_run(name) or has_meson(name)):
            names.append(name)
    return names


def clean_environment():
    env = {k: v for k, v in os.environ.items() if not k.startswith("PG")}
    env["LC_ALL"] = "C.UTF-8"
    env["PYTHONDONTWRITEBYTECODE"] = "1"
    return env


def is_idle():
    return os.sched_getscheduler(0) == os.SCHED_IDLE


def become_idle():
    """This process and its children run only when nothing else wants to."""
    os.setsid()
    with contextlib.suppress(OSError), open("/proc/self/autogroup", "w", encoding="ascii") as f:
        f.write("19")  # where the kernel shares by session, a process's own priority counts little
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def kill_group(process):
    for sig, grace in ((signal.SIGTERM, 45), (signal.SIGKILL, 15)):
        try:
            os.killpg(process.pid, sig)
            process.wait(grace)
            return
        except ProcessLookupError:
            return
        except subprocess.TimeoutExpired:
            continue


def run_logged(command, log, limit):
    """Exit status of a command whose output goes to `log`; None when its time ran out."""
    # A new session would be a new scheduling group, with the normal priority.
    apart = {"process_group": 0} if is_idle() else {"start_new_session": True}
    process = subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT,
                               stdin=subprocess.DEVNULL, env=clean_environment(), **apart)
    deadline = Deadline(max(limit, 1))
    try:
        while not deadline.is_over():
            if is_idle() and not HAS_MACHINE.is_set():
                deadline = Deadline(max(limit, 1))
            with contextlib.suppress(subprocess.TimeoutExpired):
                return process.wait(1)
        kill_group(process)
        log.write(f"\n{command[0]}: stopped after {limit:.0f} s\n")
        log.flush()
        return None
    except BaseException:
        kill_group(process)
        raise


def read_log(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return f.read()


def count_run(name, full, log, limit):
    """A folder's `run`. Silence, a missing last line and a wrong status are failures."""
    start = log.tell()
    status = run_logged([f"tests/{name}/run"] + ["--full"] * full, log, limit)
    with open(log.name, encoding="utf-8", errors="replace") as f:
        f.seek(start)
        lines = [m for m in map(LAST_LINE.match, f.read().splitlines()) if m]
    count = Count(*map(int, lines[-1].groups())) if lines else Count()
    ran = count.passed + count.failed + count.skipped
    if count.failed == 0 and (status != 0 or ran == 0):
        count.failed = 1
    return count


def count_junit(path):
    count = Count()
    for case in xml.etree.ElementTree.parse(path).getroot().iter("testcase"):
        if case.find("failure") is not None or case.find("error") is not None:
            count.failed += 1
        elif case.find("skipped") is not None:
            count.skipped += 1
        else:
            count.passed += 1
    return count


def count_meson(name, build, log, limit):
    """A Meson suite: every case of every program counts, and a program that died counts as one."""
    base = f"{build}/meson-logs/{name}"
    for path in (f"{base}.json", f"{base}.junit.xml"):
        if os.path.exists(path):
            os.remove(path)
    status = run_logged(["meson", "test", "-C", build, "--no-rebuild", "--suite", name,
                         "--logbase", name, "--print-errorlogs"]
                        + ["--timeout-multiplier=0"] * is_idle(), log, limit)
    total = Count()
    try:
        total = count_junit(f"{base}.junit.xml")
        results = [json.loads(line)["result"] for line in open(f"{base}.json", encoding="utf-8")]
    except (OSError, ValueError, xml.etree.ElementTree.ParseError) as error:
        log.write(f"no result of meson: {error}\n")
        results = []
    died = sum(1 for r in results if r not in ("OK", "SKIP", "EXPECTEDFAIL"))
    total.failed = max(total.failed, died)
    if total.failed == 0 and (status != 0 or not results):
        total.failed = 1
    return total


def has_options(build, options):
    """True when the build directory is there and set up with these options."""
    try:
        with open(f"{build}/meson-info/intro-buildoptions.json", encoding="utf-8") as f:
            now = {o["name"]: o["value"] for o in json.load(f)}
    except (OSError, ValueError):
        return False
    return all(str(now.get(k)).lower() == v for k, v in options.items())


def configure(build, options, env=None):
    if has_options(build, options):
        return 0, ""
    verb = "configure" if os.path.exists(f"{build}/build.ninja") else "setup"
    done = subprocess.run(["meson", verb, build] + [f"-D{k}={v}" for k, v in options.items()],
                          env={**clean_environment(), **(env or {})}, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.returncode, done.stdout


def compile_in(build, options, env=None, targets=()):
    """None when it compiled, else the text that says why not."""
    status, text = configure(build, options, env)
    if status == 0:
        done = subprocess.run(["ninja", "-C", build, *targets], env=clean_environment(),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        status, text = done.returncode, done.stdout
    return None if status == 0 else text


def suite_clang(_full, log, _limit):
    """Its warnings, unlike gcc's, do not depend on optimization."""
    fault = compile_in("build-clang", {"werror": "true", "optimization": "0", "debug": "false"},
                       {"CC": "clang"})
    log.write(fault or "compiled\n")
    return Count(passed=1) if fault is None else Count(failed=1)


def compile_sanitized():
    return compile_in(BUILD_ASAN, {"b_sanitize": "address,undefined", "b_lundef": "false"})


def suite_sanitizers(_full, log, limit):
    fault = compile_sanitized()
    if fault is not None:
        log.write(fault)
        return Count(failed=1)
    return count_meson("unit", BUILD_ASAN, log, limit)


BUILT_IN = {"clang": suite_clang, "sanitizers": suite_sanitizers}


def run_suite(name, full):
    limit = next((s[2] for s in SUITES if s[0] == name), LIMIT_OF_OTHERS) * (6 if full else 1)
    path = os.path.join(LOGS, f"{name}.log")
    began = time.monotonic()
    count = Count()
    with open(path, "w", encoding="utf-8", buffering=1) as log:
        if name in BUILT_IN:
            count.add(BUILT_IN[name](full, log, limit))
        if has_meson(name):
            count.add(count_meson(name, BUILD, log, limit))
        if has_run(name):
            count.add(count_run(name, full, log, limit))
    where = ", in the background" * is_idle()
    print(f"{name:12} {count} ({time.monotonic() - began:.1f} s{where})", flush=True)
    if count.failed:
        show_tail(path)
    return count


def run_background(names, full, results):
    """The second process. `results` is the end of a pipe."""
    become_idle()
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    counts = {name: run_suite(name, full) for name in names if name in COMPUTING}
    if "sanitizers" in names:
        compile_sanitized()  # the suite itself reports a failure
    results.send(counts)


def run_suites(names, full):
    """{name: Count}"""
    waiting = [name for name in names if name not in (*COMPUTING, "sanitizers")]
    counts = {}
    if waiting and any(name in COMPUTING for name in names):
        results, theirs = multiprocessing.Pipe(duplex=False)
        second = multiprocessing.Process(target=run_background, args=(names, full, theirs),
                                         daemon=True)
        second.start()  # as a daemon, it gets SIGTERM when this process ends
        theirs.close()
        counts = {name: run_suite(name, full) for name in waiting}
        HAS_MACHINE.set()
        counts.update(results.recv())
    return {name: counts.get(name) or run_suite(name, full) for name in names}


def show_tail(path):
    print(f"---- the last {TAIL_LINES} lines of {path}")
    for line in read_log(path).splitlines()[-TAIL_LINES:]:
        print(f"     {line}")
    print("----", flush=True)


def failures(path):
    """What the log of a suite says of each test that failed: a line each, without the rest."""
    lines = [line.strip() for line in read_log(path).splitlines()]
    found = [line for line in lines if line.startswith("SURVIVED")]  # a broken seed is good there
    found = found or [line for line in lines
                      if re.search(r"\bFAILED.|\bFAIL$|^seed \d+:|error: Failure!$", line)]
    found = found or [line for line in lines if re.search(r"\b(FAIL|TIMEOUT|error:|stopped)", line)]
    return list(dict.fromkeys(line[:NAMED_LENGTH] for line in found)) or lines[-1:]


def name_failures(failed):
    """The end of a long output is what people, and CI, keep: each failure is named there again."""
    for name in failed:
        for line in failures(os.path.join(LOGS, f"{name}.log")):
            print(f"failed in {name}: {line}")


def parse_arguments(known):
    parser = argparse.ArgumentParser(prog="./test", description="Builds Hawser, runs its tests.")
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="all of them when none is named")
    parser.add_argument("--list", action="store_true", help="name the suites and stop")
    parser.add_argument("--full", action="store_true", help="run them at full size (hours)")
    parser.add_argument("--compose", action="store_true",
                        help="with swarm: deploy/compose.yml instead, which is the suite images")
    args = parser.parse_args()
    if args.compose and "swarm" not in args.suites:
        parser.error("--compose: allowed: with the suite swarm")
    args.suites = ["images" if args.compose and s == "swarm" else s for s in args.suites]
    for name in args.suites:
        if name not in known:
            parser.error(f"unknown suite {name!r}; there are: {' '.join(known)}")
    return args


def main():
    # Whoever ends this ends the suite that runs: else its clusters would load the machine on.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    os.chdir(ROOT)
    known = known_suites()
    args = parse_arguments(known)
    if args.list:
        what = {s[0]: s[1] for s in SUITES}
        for name in known:
            print(f"{name:12} {what.get(name, '')}".rstrip())
        return 0
    total = Count()
    began = time.monotonic()
    fault = compile_in(BUILD, {"werror": "true"})
    shutil.rmtree(LOGS, ignore_errors=True)
    if fault is not None:
        print(fault)
        total.failed = 1
    else:
        os.makedirs(LOGS)
        print(f"{'build':12} done ({time.monotonic() - began:.1f} s)", flush=True)
        # A suite that is named takes more time to search than one of many.
        os.environ["HA_TEST_IS_ALONE"] = "1" if args.suites else ""
        counts = run_suites(list(dict.fromkeys(args.suites)) or known, args.full)
        for count in counts.values():
            total.add(count)
        name_failures([name for name, count in counts.items() if count.failed])
        print(f"{'all':12} {(time.monotonic() - began) / 60:.0f} minutes")
    print(total)
    return 1 if total.failed else 0


if __name__ == "__main__":
    sys.exit(main())
