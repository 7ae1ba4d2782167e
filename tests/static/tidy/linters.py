"""Linters over a list of files. Each takes those of its language, and returns its complaints."""
import pathlib
import shutil
import subprocess
import sys

from harness import ROOT, Missing
from rules import C


def older():
    """The Python files that get no lint or typing pass."""
    lines = pathlib.Path(ROOT, "tests/static/tidy/older-python.txt").read_text().splitlines()
    return {line for line in lines if not line.startswith("#")}


def changed(root):
    """Files that differ from the upstream branch; without one, from the commit before."""
    def git(*words):
        return subprocess.run(["git", *words], cwd=root, capture_output=True, text=True,
                              check=False).stdout.splitlines()
    base = git("merge-base", "HEAD", "@{upstream}") or git("rev-parse", "HEAD^")
    return git("diff", "--name-only", *base) + git("ls-files", "--others", "--exclude-standard")


def complaints(tree, command, files):
    if not files:
        return ""
    if shutil.which(command[0]) is None:
        raise Missing(f"{command[0]} is not installed")
    done = subprocess.run([*command, *sorted(files)], cwd=tree.root, capture_output=True, text=True,
                          check=False)
    return "" if done.returncode == 0 else f"{done.stdout}{done.stderr}status {done.returncode}"


def new_python(tree, paths):
    return set(paths) & set(tree.scripts("python")) - older()


def flake8(tree, paths):
    return complaints(tree, [sys.executable, "-m", "flake8", f"--config={ROOT}/.flake8"],
                      new_python(tree, paths))


def mypy(tree, paths):
    """Calls into older files are allowed, and those are not looked at."""
    return complaints(tree, ["env", f"MYPYPATH={ROOT}/dev:{ROOT}/dev/lab", sys.executable,
                             "-m", "mypy", "--strict", "--allow-untyped-calls",
                             "--follow-imports=silent", "--scripts-are-modules",
                             f"--cache-dir={ROOT}/build/mypy-cache"],
                      [path for path in new_python(tree, paths) if not path.startswith("tests/")])


def shellcheck(tree, paths):
    """All scripts or none, because they include each other."""
    scripts = tree.scripts("bash")
    return complaints(tree, ["shellcheck"], scripts if set(paths) & set(scripts) else [])


def clang_format(tree, paths):
    return complaints(tree, ["clang-format-14", "--dry-run", "-Werror"],
                      set(paths) & set(tree.named(*C)))
