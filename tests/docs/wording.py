"""Words that the texts of this project do not use, and what to write instead.

PostgreSQL's manual and the Raft paper have a term for nearly everything here;
docs/internals/protocol.md lists the few others. Texts are what a reader meets who does not know the
code: documents, man pages, strings in C sources (log, errors, --help), the output of scripts, and
the comments of files that operators edit. Code in a document (backquotes, indented or fenced lines)
is not a text.
"""

import ast
import re
import subprocess

# Pattern -> what to write. "anew" and ?word= are names of the HTTP API.
DIALECT = {
    r'(?!^anew$)(?<!")\banew\b': "again, from scratch, as a new member",
    r"\bbeside\b": "next to, in addition to",
    r"\bfor ever\b": "permanently, indefinitely",
    r"\bheard of\b": "seen, not seen, answers",
    r"\bin vain\b": "without success",
    r"\blets? (\w+ )?go\b|\bletting go\b": "disconnects from, releases",
    r"\bmend(s|ed)?\b": "fix, repair",
    r"\bof (its|their|his|our|your) own(?=[.,;:)]|$| (for|that|which|to|in|on|and)\b)":
        "its own X, a separate X",
    r"\bon record\b": "recorded (in the log)",
    r"\ba person\b|\bfor people\b": "an operator, a user",
    r"\breign(ed|ing)\b|\b(it|one|who|that|which|primary|holder|member|another|nobody|%s) reigns\b":
        "is the primary; `reign` is a noun only",
    r"\bshall\b": "must, will, should",
    r"\bso many\b": "that number, at most N",
    r"\bthe way out\b": "the remedy, how to fix it",
    r"\btold\b": "notified, informed, logged, configured",
    r"(?<![?.\w])words?\b(?![=\[])": "declaration, confirmation, message, argument",
    r"(?-i:(^|[.;:] )Who)\b(?!:|[^.]*\?)|[;:] who\b(?! may\b|[^.]*\?)":
        "a member that ..., the one that ...",
}
# One for each pattern, in its order; and what none may find.
REFUSED = ["is copied anew", "the agent beside it", "keeps WAL for ever", "was not heard of",
           "told in vain", "the standbys let go", "mend the disk", "a file of its own",
           "the timeline is on record", "a person decides", "another reigns", "what shall run",
           "so many of them", "knows the way out", "was told to end", "the last words",
           "; who comes back is copied"]
FINE = ["a password", "whoami", '{"anew": true}', "GET /hawser/who?word=%s", "who may take over",
        "reigns 1 and 2 are opened", "a deadline on its own clock", "10 ms of its own clock",
        "keywords", "Who may write?", "## 2. Who: the replicated state", "a recorded set"]
PATTERN = re.compile("|".join(f"(?P<w{i}>{p})" for i, p in enumerate(DIALECT)), re.I)
BETTER = list(DIALECT.values())

ASSERTION = re.compile(r"\b(REQUIRE|ENSURE|_Static_assert|StaticAssert\w*)\s*\([^;{}]*$")
TOKEN = re.compile(r"//[^\n]*|/\*.*?\*/|\"(?:\\.|[^\"\\\n])*\"|'(?:\\.|[^'\\\n])+'", re.S)
PRODUCT = ("base/", "trust/", "store/", "raft/", "agent/", "fence/", "tools/")
SCRIPTS = ("demo", "Dockerfile", "deploy/", "tools/dev/")


def texts_of_c(source):
    """(line number, text) of each string but those of assertions; adjacent strings are one."""
    found, end = [], None
    for match in TOKEN.finditer(source):
        if match.group()[0] != '"' or \
                source[source.rfind("\n", 0, match.start()) + 1:match.start()].lstrip()[:1] == "#":
            continue
        if end is not None and re.fullmatch(r"\s*(PRI\w+\s*)?", source[end:match.start()]):
            found[-1][1] += match.group()[1:-1]
        else:
            found.append([source.count("\n", 0, match.start()) + 1, match.group()[1:-1],
                          ASSERTION.search(source, max(0, match.start() - 500), match.start())])
        end = match.end()
    return [(line, text) for line, text, assertion in found if not assertion]


def texts_of_markdown(source):
    """Paragraphs and rows of tables, less their code."""
    is_code, start, lines = False, 0, []
    for n, line in enumerate(source.splitlines() + [""], 1):
        is_fence = line.startswith("```")
        if is_fence or is_code or line.startswith("    ") or not line.strip():
            is_code = is_code != is_fence
            if lines:
                yield start, re.sub(r"`[^`]*`|\]\([^)]*\)", "`", "\n".join(lines))
            lines = []
        else:
            start = start if lines else n
            lines.append(line)


def texts_of_shell(source):
    """The comment at the head, which is its --help, and what has blanks between double quotes."""
    is_help = True
    for n, line in enumerate(source.splitlines(), 1):
        is_help = is_help and line.startswith("#")
        if is_help or not line.lstrip().startswith("#"):
            yield n, line if is_help else " ".join(re.findall(r'"[^"]* [^"]*"', line))


def texts_of_python(source):
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.lineno, node.value


def texts(path, source):
    if path.endswith((".c", ".h", ".def")):
        return texts_of_c(source)
    if path.endswith(".md"):
        return texts_of_markdown(source)
    if source.startswith(("#!/bin/bash", "# shellcheck")):
        return texts_of_shell(source)
    if source.startswith("#!/usr/bin/env python"):
        return texts_of_python(source)
    return [(1, source)]


def is_text(path):
    if path.startswith("tests/tidy/fixtures/"):
        return False
    return path.startswith(SCRIPTS) or path.endswith((".md", ".scd")) or \
        (path.endswith((".c", ".h", ".def")) and path.startswith(PRODUCT))


def check_patterns():
    for pattern, text in zip(DIALECT, REFUSED, strict=True):
        if not re.search(pattern, text, re.I):
            yield f'tests/docs/wording.py: {pattern} does not find "{text}"'
    for text in FINE:
        if PATTERN.search(text):
            yield f'tests/docs/wording.py: "{text}" is refused'


def check_wording(root):
    yield from check_patterns()
    paths = subprocess.run(["git", "ls-files", "-co", "--exclude-standard"], cwd=root, check=True,
                           stdout=subprocess.PIPE, text=True).stdout.split()
    for path in sorted(filter(is_text, paths)):
        with open(f"{root}/{path}", encoding="utf-8") as f:
            source = f.read()
        for n, text in texts(path, source):
            for match in PATTERN.finditer(text.replace("\n", " ")):
                line = n + text.count("\n", 0, match.start())
                yield f'{path}:{line}: "{match.group().strip()}": write ' \
                      f"{BETTER[int(match.lastgroup[1:])]}"
