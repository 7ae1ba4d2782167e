"""The variants in which the tree is built. Each has one folder, which all its users share."""
import fcntl
import json
import os
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# Without the folder and the locale in its key, a clone or a scratch copy reuses what is compiled.
CCACHE = {"CCACHE_NOHASHDIR": "1", "CCACHE_SLOPPINESS": "locale"}
WERROR = {"werror": "true"}
# name: (compiler, Meson's options)
VARIANTS = {
    "build": ("cc", WERROR),
    "build-next": ("cc", {**WERROR, "test_next_level": "true"}),
    "build-raft": ("cc", WERROR),  # made under tests/sim/raft/with-0.22
    # One build serves clang's warnings, the sanitizers and libFuzzer.
    "build-clang": ("clang", {**WERROR, "optimization": "1", "b_sanitize": "address,undefined",
                              "b_lundef": "false", "c_args": "-fsanitize=fuzzer-no-link"}),
    # Only the programs, compiled quickly. On newer kernels, the AddressSanitizer of Debian 12 can
    # crash at the start of a position-independent program.
    "build-sanitized": ("clang", {"tests": "false", "optimization": "0", "b_pie": "false",
                                  "b_sanitize": "address", "b_lundef": "false",
                                  "test_sanitizer_reports": "true"}),
}
# Stands for the targets that tests on real servers need: all but those below these folders.
FOR_SERVERS = "--for-servers"
WITHOUT_SERVERS = re.compile(r"tests/(unit|sim)/")


class BuildError(Exception):
    """The text is what Meson or the compiler said."""


def has_options(folder: Path, options: dict[str, str]) -> bool:
    try:
        listed = json.loads((folder / "meson-info/intro-buildoptions.json").read_text())
    except (OSError, ValueError):
        return False
    now = {o["name"]: " ".join(o["value"]) if o["type"] == "array" else str(o["value"]).lower()
           for o in listed}
    return all(now.get(name) == value for name, value in options.items())


def environment(compiler: str) -> dict[str, str]:
    cache = "ccache " if os.access("/usr/bin/ccache", os.X_OK) else ""
    return {**os.environ, "CC": cache + compiler, **CCACHE}


def set_up(folder: Path, source: Path, options: dict[str, str], compiler: str = "cc") -> None:
    if has_options(folder, options):
        return
    again = ["--reconfigure"] if (folder / "build.ninja").exists() else []
    done = subprocess.run(["meson", "setup", *again, str(folder), str(source),
                           *(f"-D{name}={value}" for name, value in options.items())],
                          env=environment(compiler), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        raise BuildError(done.stdout)


def ninja(folder: Path, targets: Sequence[str] = (), shows_progress: bool = False) -> None:
    """Progress is a line for each tenth of the steps, so that a log stays short."""
    said, tenths = [], 0
    with subprocess.Popen(["ninja", "-C", str(folder), *targets], env=environment("cc"),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        for line in process.stdout or ():
            step = re.match(r"\[(\d+)/(\d+)\] ", line)
            if not step:
                said.append(line)
                continue
            done, steps = map(int, step.groups())
            if shows_progress and steps > 50 and 10 * done // steps > tenths:
                tenths = 10 * done // steps
                print(f"building: {10 * tenths} %", file=sys.stderr, flush=True)
    if process.returncode != 0:
        raise BuildError("".join(said))


def targets_for_servers(folder: Path) -> list[str]:
    listed = json.loads((folder / "meson-info/intro-targets.json").read_text())
    paths = [os.path.relpath(target["filename"][0], folder) for target in listed
             if target["build_by_default"] and target["type"] != "static library"]
    return [path for path in paths if not WITHOUT_SERVERS.match(path)]


def make(variant: str, targets: Sequence[str] = (), shows_progress: bool = False) -> Path:
    """Builds those targets, or all. Whoever wants the same variant meanwhile waits."""
    compiler, options = VARIANTS[variant]
    folder = ROOT / variant
    folder.mkdir(exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        set_up(folder, ROOT, options, compiler)
        if FOR_SERVERS in targets:
            ninja(folder, ["build.ninja"])
            targets, shows_progress = targets_for_servers(folder), True
        ninja(folder, targets, shows_progress)
    return folder


if __name__ == "__main__":
    try:
        make(sys.argv[1], sys.argv[2:])
    except BuildError as error:
        sys.exit(str(error))
