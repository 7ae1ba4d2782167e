"""The ten years of operating.md, held against the tests that each part names.

A command counts as run if one of these tests takes its commands from below a heading that has it,
or has its verbs and options in the strings of one line. What it calls in its file or in engines.py
counts, too.
"""
import glob
import re

from statements import ROOT, read

PAGE = "docs/operating.md"
SUBJECTS = ("restore drill", "minor version", "major version", "lost disk", "lost site")
# A suite, or a test.
NAME = re.compile(r"\bin (?:the suite )?`(\w+)`|`([a-z0-9]+(?:_[a-z0-9]+){2,})`")


def functions_of(path):
    return {m[2]: m[0] for m in
            re.finditer(r"^( *)def (\w+)\(.*\n(?:(?:\1 .*)?\n)*", read(path), re.M)}


def source_of(suite, test):
    """None if the suite has no such test."""
    for path in glob.glob(f"tests/{suite}/*.py", root_dir=ROOT) + [f"tests/{suite}/run"]:
        functions = functions_of("tools/lab/engines.py") | functions_of(path)
        if test in functions:
            return "".join(text for name, text in functions.items()
                           if f"{name}(" in functions[test])
    return None


def is_typed(command, heading):
    return any(f"\n{command}\n" in section for path in glob.glob("docs/*.md", root_dir=ROOT)
               for section in re.split(r"\n###? ", read(path)) if section.startswith(heading))


def is_run(command, source):
    words = [w for w in command.split()[1:] if re.fullmatch(r"-*[a-z][a-z-]*", w)]
    headings = re.findall(r'(?:reader\.open|pages\.blocks)\("([^"]+)"', source)
    if any(is_typed(command, heading) for heading in headings):
        return True
    code = re.sub(r'""".*?"""|  # [^\n]*', "", source, flags=re.S)
    lines = [" ".join(re.findall(r'"([^"]*)"', line)) for line in code.splitlines()]
    return bool(words) and any(all(w in re.split(r"[\s;]+", line) for w in words) for line in lines)


def check_part(text):
    sources, suite = [], None
    for paragraph in re.findall(r"\bTests?, in .*?(?:\n\n|\Z)", text, re.S):
        for named, test in NAME.findall(" ".join(paragraph.split())):
            suite = named or suite
            source = source_of(suite, test) if test else ""
            if source is None:
                yield f"the suite {suite} has no test {test}"
            sources.append(source or "")
    commands = "".join(re.findall(r"^```\n(.*?)^```$", text, re.M | re.S)).splitlines()
    if not commands:
        yield "it has no commands"
    yield from (f"none of its tests runs {command}" for command in commands
                if not any(is_run(command, source) for source in sources))


def check_story():
    story = read(PAGE).partition("\n## Ten years\n")[2].partition("\n## ")[0]
    parts = dict(part.split("\n", 1) for part in story.split("\n### ")[1:])
    yield from (f"{PAGE}: the ten years lack a {subject}" for subject in SUBJECTS
                if not any(subject in heading for heading in parts))
    for heading, text in parts.items():
        yield from (f"{PAGE}: {heading}: {fault}" for fault in check_part(text))
