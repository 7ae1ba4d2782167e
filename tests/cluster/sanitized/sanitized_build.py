"""Our programs built with sanitizers, their reports, and a record of the commands that succeed."""
import os
import pathlib
import shlex
import shutil
import sys

import builds
import command_tables
import lab as labs
from harness import ROOT, Missing, read

VARIANT = "build-sanitized"
FOLDER = builds.ROOT / VARIANT
REPORTS = FOLDER / "reports"  # meson.build compiles this path into the programs
# What the labs use as their build: links to the programs, with RECORDER in the place of hactl.
VIEW = FOLDER / "view"
CALLS = VIEW / "calls"
RECORDER = """#!/bin/bash
{hactl} "$@" || exit
printf -v words ' %q' "$@"
echo "hactl$words" >>{calls}
"""
REPORT_CHARACTERS = 6000


def make():
    if not shutil.which("clang"):
        raise Missing("clang is not installed")
    labs.run("nice", sys.executable, "-B", f"{ROOT}/dev/builds.py", VARIANT)
    (VIEW / "tools/hactl").mkdir(parents=True, exist_ok=True)
    links = {name: FOLDER / name for name in ("agent", "fence", *(
        f"tools/{tool.name}" for tool in (FOLDER / "tools").iterdir() if tool.name != "hactl"))}
    for name, target in (links | {"tests": builds.ROOT / "build/tests"}).items():
        (VIEW / name).unlink(missing_ok=True)
        (VIEW / name).symlink_to(target)
    recorder = VIEW / "tools/hactl/hactl"
    recorder.write_text(RECORDER.format(hactl=shlex.quote(f"{FOLDER}/tools/hactl/hactl"),
                                        calls=shlex.quote(str(CALLS))))
    recorder.chmod(0o755)


def forget():
    """Removes all reports and records. Processes of any user must be able to write new ones."""
    shutil.rmtree(REPORTS, ignore_errors=True)
    REPORTS.mkdir()
    REPORTS.chmod(0o1777)
    CALLS.write_text("")
    CALLS.chmod(0o666)


def take_reports():
    """Returns the texts of the reports, and removes their files."""
    found = []
    for path in sorted(REPORTS.iterdir()):
        found.append(f"--- {path.name}\n{read(path)[:REPORT_CHARACTERS]}")
        path.unlink()
    return found


def recording(run):
    """Returns a replacement for docker_model.Engine.run that records the calls of hawser."""
    def run_and_record(engine, *words, **more):
        done = run(engine, *words, **more)
        if done.returncode == 0 and pathlib.Path(done.args[0]).name == "hawser":
            with CALLS.open("a") as calls:
                print("hawser", *(str(word).partition("\n")[0] for word in words), file=calls)
        return done
    return run_and_record


def all_commands():
    verbs = command_tables.rows("tools/hactl/verbs.def")
    return ({f"hactl {row[1]}" for macro, row in verbs if macro == "VERB"}
            | {f"hawser {command.name}" for command in command_tables.OWN})


def succeeded_commands():
    """Those of all_commands() that have exited with 0, apart from requests for their help."""
    known, found = all_commands(), set()
    with_value = {"-c", *(option.name for option in command_tables.COMMON if option.value)}
    for program, *words in map(str.split, read(CALLS).splitlines()):
        while words and words[0] in with_value:
            del words[:2]
        if not {"--help", "-h"} & set(words):
            found |= known & {" ".join([program, *words[:n]]) for n in (1, 2)}
    return found


def programs():
    """The paths of all programs and modules of the build."""
    return [FOLDER / path for path in builds.targets_for_servers(FOLDER)
            if os.access(FOLDER / path, os.X_OK)]
