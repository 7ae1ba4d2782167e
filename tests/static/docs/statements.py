"""What the documents say about the source, held against the source: the commands that find
something, the names of variables, and the list of decisions.
"""

import os
import re
import shlex
import subprocess

ROOT = os.path.abspath(f"{os.path.dirname(os.path.abspath(__file__))}/../../..")

MAP = "docs/internals/architecture.md"
VARIABLE = re.compile(r"(?<![\w$])((?:HA|HAPOOL|HAWSER|POSTGRES|POSTGRESQL|PGPOOL|PCP)"
                      r"_[A-Z][A-Z0-9_]*)\b(?![*_])")
# Whatever reads variables: the agent, the gateway container, the deploy script, the images.
READERS = ["agent/shell", "agent/config", "tools", "deploy", "dev", "tests/platform/swarm",
           "tests/cluster/gateway", "tests/cluster/backup", "Dockerfile", "demo"]
# What a document quotes as a mistake.
MISTAKES = {"HA_FAILOVR", "POSTGRESQL_CONFIG"}


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def shown(doc):
    """(line number, text) of what stands in backquotes or in a block of commands."""
    for n, line in enumerate(read(doc).splitlines(), 1):
        for text in [line] if line.startswith("    ") else re.findall(r"`([^`]*)`", line):
            yield n, text.strip()


def check_greps(documents):
    """A grep that a document shows finds something."""
    for doc in documents:
        for n, text in shown(doc):
            if re.match(r"(git )?grep ", text):
                done = subprocess.run(shlex.split(text, comments=True), cwd=ROOT, check=False,
                                      stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
                if done.returncode != 0:
                    yield f"{doc}:{n}: finds nothing: {text}"


def known_variables():
    text = subprocess.run(["git", "grep", "-hIE", "[A-Z]+_[A-Z]", "--"] + READERS, cwd=ROOT,
                          check=True, stdout=subprocess.PIPE, text=True).stdout
    quoted = set(re.findall(r'"([A-Z][A-Z0-9_]+)=?"', text))          # C and Python
    expanded = set(re.findall(r"\$\{?([A-Z][A-Z0-9_]+)", text))       # shell, Compose, Dockerfile
    return quoted | expanded | {name + end for name in quoted for end in ("_FILE", "_OTHER_FILE")}


def check_variables(documents):
    """A variable that a document names is one."""
    known = known_variables() | MISTAKES
    for doc in documents:
        lines = read(doc).splitlines()
        for n, text in shown(doc):
            for name in VARIABLE.findall(text):
                before, is_other, _ = lines[n - 1].partition("not read")
                if name not in known and not (is_other and name in before):
                    yield f"{doc}:{n}: nothing reads a variable {name}"


def check_decisions(_documents):
    """architecture.md names every page of docs/internals/decisions/."""
    text = read(MAP)
    for name in sorted(os.listdir(os.path.join(ROOT, "docs/internals/decisions"))):
        if f"(decisions/{name})" not in text:
            yield f"{MAP}: does not name decisions/{name}"


def check_order(_documents):
    """architecture.md lists the rules of a step as decide_step() calls them."""
    step = read("agent/core/core.c").partition("\ndecide_step(")[2].partition("\n}")[0]
    called = re.findall(r"(\w+)\(core, fx\);", step)
    listed = read(MAP).partition("`decide_step`):\n\n")[2].partition("\n\n")[0]
    if not called or listed.split() != called:
        yield f"{MAP}: the order of a step is {' '.join(called)}"


CHECKS = {"greps": check_greps, "variables": check_variables,
          "decisions": check_decisions, "order": check_order}
