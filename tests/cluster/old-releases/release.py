"""The releases, built from git's history. A build is kept for all later runs."""
import fcntl
import pathlib
import shutil

import builds
import engines
import lab as labs
from harness import ROOT, Missing

COMMIT = "afe9f5b3"
RELEASES = {"0.1.0": "12ec0e0c", "0.2.0": "c2818c85", "0.3.0": "d04ca5df", "0.4.0": "5979ed81",
            "0.5.0": "4d05eeec", "0.6.0": COMMIT}
FIRST = "a9e51624"


def export(commit, place, *paths):
    if labs.run("git", "-C", ROOT, "cat-file", "-e", commit, check=False).returncode != 0:
        raise Missing(f"this clone lacks the release {commit}: git fetch --unshallow")
    labs.run("bash", "-o", "pipefail", "-c", 'git -C "$1" archive "${@:3}" | tar -x -C "$2"',
             "bash", ROOT, str(place), commit, *paths)


def tree(commit=COMMIT):
    """Its checkout, with the programs in build/."""
    place = pathlib.Path(engines.CACHE, f"release-{commit}")
    place.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{place}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (place / "is-built").exists():
            shutil.rmtree(place, ignore_errors=True)
            place.mkdir()
            export(commit, place)
            # Only the last release is measured, so the others are compiled quickly.
            speed = {} if commit == COMMIT else {"optimization": "0"}
            builds.set_up(place / "build", place, {"tests": "false", "werror": "false", **speed})
            builds.ninja(place / "build")
            (place / "is-built").touch()
    return str(place)


def use(lab, checkout):
    """Agents and hactl of that checkout, from their next start on."""
    lab.hactl_path = f"{checkout}/build/tools/hactl/hactl"
    for node in lab.nodes:
        node.haagent = f"{checkout}/build/agent/shell/haagent"
