"""Builds Hawser and runs its tests. The last line is "N passed, N failed, N skipped".

    ./test quick                     unit tests and lint, without root
    ./test                           also the mission and the guarantees, on real servers
    ./test ci                        what .ci/run adds to that
    ./test wide                      the other ordinary tests
    ./test --full                    everything at full size; takes hours
    ./test --full --resume --minutes 30   a piece of that, the stalest tests first
    ./test fence gateway             those suites, by name or folder; --list has all
    ./test integration agent_frozen  one test; `./test integration --list` names all

Six suites run last, in a Debian 13 like the default image: fence, integration, gateway, backup,
findings and accidents. The default tier alone needs no Debian 13.
Other options go to pytest, such as --lf, -x or --durations=20.
"""
import argparse
import difflib
import fcntl
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NoReturn

import applications
import builds
import debian13
import enclosure
import sequel
from suites import BY_FOLDER, SUITES, TIERS, suite_of

GROUPS = ("quick", "default", "wide", "full")  # of packages.txt; each needs those before it
QUICK = ("tidy", "sim", "unit")
PYTEST_FAILED, PYTEST_USAGE, PYTEST_NO_TESTS = 1, 4, 5
PYTEST_TAKES_WORD = ("-m", "-p", "--tier")  # their values look like tiers or names of tests
PASSED_TO_DEBIAN_13 = ("CI", "HAWSER_", "MEMBERS_", "CCACHE_NOHASHDIR", "CCACHE_SLOPPINESS",
                       "LC_ALL", "PYTHONDONTWRITEBYTECODE", "TMPDIR")
EXIT_USAGE, EXIT_INTERRUPTED = 2, 130


def refuse(text: str, status: int = 1) -> NoReturn:
    print(f"test: {text}", file=sys.stderr)
    sys.exit(status)


def is_word(text: str) -> bool:
    """A tier, a suite, or what looks like the name of a test."""
    return (text in TIERS or text in SUITES or text.rstrip("/") in BY_FOLDER
            or (text.isidentifier() and "_" in text))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./test", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("words", nargs="*", metavar="WORD", help="a tier, suites, and names of tests")
    add("--list", action="store_true", help="name the tiers and suites, or the chosen tests")
    add("--full", action="store_true", help="also the long tests, and all at full size")
    add("--resume", action="store_true", help="with --full: leave out what passed on this commit")
    add("--minutes", type=float, metavar="N", help="with --resume: begin no test after that time")
    add("--only", metavar="TEXT", help="the tests whose file.name contains this text")
    add("--repeat", type=int, default=1, metavar="N", help="run each test so often")
    add("--jobs", type=int, metavar="N", help="so many tests at a time")
    add("--keep", action="store_true", help="leave the directories of the clusters")
    add("--no-build", action="store_true", help="install nothing, and use only build/, as it is")
    add("--bookworm", action="store_true", help="with the versions and images of Debian 12")
    add("--compose", action="store_true", help="with swarm: the suite images instead")
    add("-k", metavar="EXPRESSION", help="pytest's choice of tests")
    args, args_of_pytest = parser.parse_known_intermixed_args()
    args.pytest = ["-k", args.k] if args.k else []
    # argparse takes no more words once an unknown option has followed the first ones.
    for before, word in zip(["", *args_of_pytest], args_of_pytest):
        is_ours = is_word(word) and before not in PYTEST_TAKES_WORD
        (args.words if is_ours else args.pytest).append(word)
    if args.resume and not args.full:
        parser.error("--resume needs --full")
    if args.minutes is not None and not (args.resume and args.minutes > 0):
        parser.error("--minutes needs --full --resume, and a number above 0")
    if args.repeat < 1 or (args.jobs is not None and args.jobs < 1):
        parser.error("--repeat and --jobs need a number from 1 on")
    words = ["images" if args.compose and word == "swarm" else word for word in args.words]
    words = [BY_FOLDER.get(word.rstrip("/"), word) for word in words]
    for word in words:
        if word not in TIERS and word not in SUITES and "_" not in word:
            nearest = difflib.get_close_matches(word, [*TIERS, *SUITES], 1, 0)[0]
            refuse(f"unknown suite or tier {word!r}; the nearest is {nearest!r}\n"
                   f"tiers: {' '.join(TIERS)}\nsuites: {' '.join(sorted(SUITES))}", EXIT_USAGE)
    args.tiers = [word for word in TIERS if word in words]
    args.suites = [word for word in SUITES if word in words]
    args.names = [word for word in words if "_" in word]
    return args


def options_of_history() -> list[str]:
    """The Debian 13 sees neither the file's folder nor git, but it sees this process."""
    path = Path(os.environ.get("HAWSER_RESULTS") or Path.home() / ".cache/hawser/results.jsonl")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o644)
    except OSError as error:
        refuse(f"the results cannot be kept (HAWSER_RESULTS): {error}")
    commit = subprocess.getoutput("git describe --always --dirty --abbrev=12 2>/dev/null")
    return [f"--history=/proc/{os.getpid()}/fd/{fd}", f"--commit={commit or 'no commit'}",
            f"--began={time.time()}"]


def chosen_suites(args: argparse.Namespace) -> list[str]:
    return args.suites or [s for s in SUITES if args.tiers != ["quick"] or s in QUICK]


def group_of_packages(args: argparse.Namespace) -> str:
    if args.full:
        return "full"
    if args.tiers:
        return max(("wide" if tier == "ci" else tier for tier in args.tiers), key=GROUPS.index)
    if args.suites:
        return max((SUITES[name].packages for name in args.suites), key=GROUPS.index)
    return "wide" if args.names else "default"


def files_of(suite: str) -> list[str]:
    """pytest would take a folder with the suites that lie below the folder."""
    return sorted(map(str, Path("tests", SUITES[suite].folder).glob("test_*.py")))


def pytest_command(args: argparse.Namespace, suites: Sequence[str], *more: str) -> list[str]:
    # Clusters mostly wait, so more tests run at a time than there are processors.
    jobs = args.jobs or (1 if args.names or args.only else len(os.sched_getaffinity(0)) + 2)
    tiers = args.tiers or (["default", "ci", "wide"] if args.suites else ["default"])
    words = [f"--tier={tier}" for tier in tiers] + [f"--name={name}" for name in args.names]
    words += [f"--only={args.only}"] * bool(args.only) + [f"--repeat={args.repeat}"]
    words += [f"--{flag}" for flag in ("full", "resume", "keep", "bookworm") if vars(args)[flag]]
    words += [f"--minutes={args.minutes or 0}", *more]
    words += ["--named"] * bool(args.suites and not args.tiers)
    if args.list:
        words += ["--collect-only", "-qqq"]
    elif jobs > 1:
        words += [f"--numprocesses={min(jobs, 8)}", "--dist=loadscope"]
    return [sys.executable, "-m", "pytest", "-q", "--durations=10", *words, *args.pytest,
            *(file for name in suites for file in files_of(name))]


def prepare(args: argparse.Namespace) -> None:
    if subprocess.call(["dev/install-packages", group_of_packages(args)]) != 0:
        sys.exit(1)  # it has said why
    began = time.monotonic()
    builds.make("build", shows_progress=True)
    print(f"built in {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


def run_on_debian_13(args: argparse.Namespace, tests: Sequence[str], env: dict[str, str]) -> int:
    suites = [name for name in SUITES if name in map(suite_of, tests)]
    print(f"{len(tests)} more in a Debian 13, with the versions of the default image", flush=True)
    try:
        is_ci = args.tiers == ["ci"] and not args.full
        debian13.prepare("default" if is_ci else group_of_packages(args))
        if any("cases_unnoticed" in test for test in tests):
            applications.fetch(debian13.SYSTEM)
    except subprocess.CalledProcessError:
        raise builds.BuildError("the Debian 13 could not be prepared, for the reason above; "
                                "--bookworm does without it") from None
    passed = {name: value for name, value in env.items() if name.startswith(PASSED_TO_DEBIAN_13)}
    return enclosure.run(
        debian13.command(*pytest_command(args, suites, "--part=second"), env=passed), env)


def run_pytest(args: argparse.Namespace, room: Path, env: dict[str, str]) -> int:
    """On this machine, and then what that run has left to the Debian 13."""
    suites = chosen_suites(args)
    is_default = not (args.full or args.names) and (args.tiers == ["default"] or not args.words)
    if is_default or args.list or args.no_build or args.bookworm or debian13.is_this_machine():
        return enclosure.run(pytest_command(args, suites), env)
    first = enclosure.run(pytest_command(args, suites, "--part=first"), env)
    left = sequel.take(room, "tests")
    if not left or first not in (0, PYTEST_FAILED, PYTEST_NO_TESTS):
        return first
    ran = {first, run_on_debian_13(args, left, env)} - {PYTEST_NO_TESTS}
    return max(ran, key=abs, default=PYTEST_NO_TESTS)


def wait_for_other_run() -> None:
    """The runs in one checkout share the build and the logs. The lock lasts until this process
    ends. It is on a file that every user can open, and that the Debian 13 sees too."""
    lock = os.open("pytest.ini", os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("test: waiting for another ./test in this checkout to finish", file=sys.stderr,
              flush=True)
        fcntl.flock(lock, fcntl.LOCK_EX)


def run(args: argparse.Namespace) -> int:
    needs_root = not args.list and any(SUITES[s].needs_root for s in chosen_suites(args))
    if needs_root and os.geteuid() != 0:
        refuse("these tests need root, because their nodes are namespaces; `./test quick` "
               "needs none")
    if needs_root:
        enclosure.enter_namespace()
    if not args.list and "PYTEST_CURRENT_TEST" not in os.environ:  # a test may start a run itself
        wait_for_other_run()
    if not args.no_build:
        prepare(args)
    if args.full:
        args.pytest += options_of_history()
    with enclosure.room(needs_root) as room:
        env = {name: value for name, value in os.environ.items()
               if not name.startswith(("PG", "PYTEST_XDIST"))}
        env.update(LC_ALL="C.UTF-8", PYTHONDONTWRITEBYTECODE="1", TMPDIR=str(room.path),
                   HAWSER_ROOM=str(room.path), **builds.CCACHE)
        try:
            status = run_pytest(args, room.path, env)
        finally:
            if needs_root:  # Docker engines have control groups and a bridge outside the room
                subprocess.call([sys.executable, "-B", "-c", "import engines; engines.sweep()"],
                                cwd="dev/lab", start_new_session=True)
        room.keeps = status != 0 or args.keep
    if (args.list or args.resume) and status == PYTEST_NO_TESTS:
        return 0
    return EXIT_USAGE if status in (PYTEST_USAGE, PYTEST_NO_TESTS) else int(status != 0)


def main() -> int:
    os.chdir(builds.ROOT)
    args = parse()
    if args.list and not args.words:
        for name, what in TIERS.items():
            print(f"{name:12} {what}")
        for name, suite in sorted(SUITES.items(), key=lambda row: row[1].folder):
            print(f"{name:12} {suite.what} (tests/{suite.folder})")
        return 0
    enclosure.adopt_orphans()
    enclosure.interrupt_on_signals()
    try:
        return run(args)
    except enclosure.Unfit as lack:
        refuse(str(lack))
    except builds.BuildError as error:
        print(f"{error}\n0 passed, 1 failed, 0 skipped")
        return 1
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    finally:
        enclosure.kill_orphans()


if __name__ == "__main__":
    sys.exit(main())
