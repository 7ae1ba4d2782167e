"""The tables, the help and the reference page of deploy/hawser, for reference-pages.

They come from tools/hadeploy/commands.def, and from hactl's verbs.def and options.c.
"""
import json
import re
import shlex
import textwrap
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TEXT = r'"(?:[^"\\]|\\.)*"'
ARGUMENT = rf"(?:{TEXT}\s*)+|'.'|\w+(?:\([\w.]*\))?"
WIDTH, INDENT = 80, 30
GENERATED = "generated from `tools/hadeploy/commands.def` and hactl's tables"
PAGE_HEAD = f"""\
# hawser

The `hawser` command installs, updates and manages a cluster on Docker Swarm. Run it on a manager.
In the release files, it is `deploy/hawser`. To install the command, or to choose between several
stacks with `--stack NAME`, see [The hawser command](../guide/command.md).

Besides the commands on this page, `hawser` accepts the other [commands of `hactl`](hactl.md), such
as `hawser doctor` and `hawser switchover`. To list them all, run `hawser help all`.

This page is {GENERATED} by
`dev/reference-pages --write`.
"""


@dataclass
class Option:
    name: str
    value: str
    help: str  # empty for another spelling, which is not shown
    letter: str = ""

    def usage(self) -> str:
        return f"{self.letter and f'{self.letter}, '}{self.name} {self.value}".strip()


@dataclass
class Command:
    group: str
    name: str
    arguments: str
    summary: str
    options: list[Option]
    example: str
    description: str

    def usage(self) -> str:
        return f"hawser {self.name} {self.arguments}".strip()


def rows(path: str, start: str = r"[A-Z_]+\(") -> Iterator[tuple[str, list[str]]]:
    """Each entry's macro and arguments. Texts are decoded, and NULL and 0 are empty."""
    source = (ROOT / path).read_text("utf-8")
    for macro, body in re.findall(rf"^({start})((?:(?:{ARGUMENT}),\s*)*(?:{ARGUMENT}))[)}}]",
                                  source, re.M):
        yield macro.strip("( {"), [
            "".join(map(json.loads, re.findall(TEXT, each))) if each[0] == '"' else
            "" if each in ("NULL", "0") else each.strip("'") for each in re.findall(ARGUMENT, body)]


TABLE = list(rows("tools/hadeploy/commands.def"))


def entries(macro: str) -> list[list[str]]:
    return [row for name, row in TABLE if name == macro]


OPTIONS = {name: Option(f"--{name}", value, text) for name, value, text in
           [(row[2], row[3], row[5]) for row in entries("OPTION")]
           + [(row[1], row[2], row[3]) for row in entries("SCRIPT_OPTION")]}
OWN_HELP = {(command, name): replace(OPTIONS[name], help=text)
            for command, name, text in entries("OPTION_HELP")}


def own_commands() -> Iterator[Command]:
    group = ""
    known = OPTIONS | {f"hactl/{name}": option for name, option in
                       (OF_HACTL | {option.name[2:]: option for option in COMMON}).items()}
    for macro, row in TABLE:
        if macro == "GROUP":
            group = row[0]
        elif macro == "COMMAND":
            _, name, arguments, summary, options, example, description = row
            yield Command(group, name, arguments, summary,
                          [OWN_HELP.get((name, o), known[o]) for o in options.split()],
                          example, description)


def as_hawser(text: str) -> str:
    return re.sub(r"\bhactl\b", "hawser", text)


def hactl_options() -> tuple[dict[str, Option], list[Option]]:
    """By the names that verbs.def uses, and those of all verbs."""
    named, common = {}, [OPTIONS["env"]]
    for _, (name, letter, value, variant, _, text) in rows("tools/hactl/common/options.c",
                                                           r"    \{(?=\")"):
        option = Option(f"--{name}", value, as_hawser(text), letter and f"-{letter}")
        if variant != "ALL":
            named[name + variant.replace("SOME", "")] = option
        elif name not in ("help", "config-file"):
            common.append(option)
    return named, common


OF_HACTL, COMMON = hactl_options()
OWN = list(own_commands())
PARENTS = {c.name.split()[0]: [each for each in OWN if each.name.split()[0] == c.name.split()[0]]
           for c in OWN if " " in c.name}


def passed_commands() -> Iterator[Command]:
    """Where both programs have a command, that of the script counts."""
    group = ""
    for macro, row in rows("tools/hactl/verbs.def"):
        if macro == "GROUP":
            group = as_hawser(row[0])
        elif row[1] not in (command.name.split()[0] for command in OWN):
            _, name, arguments, _, _, summary, options, example, description = map(as_hawser, row)
            yield Command(group, name, arguments, summary, [OF_HACTL[o] for o in options.split()],
                          example, description)


PASSED = list(passed_commands())


# ---- deploy/lib/commands.sh ----

def mapping(name: str, items: dict[str, str]) -> str:
    return f"declare -A {name}=(\n" + "".join(
        f"    [{shlex.quote(key)}]={shlex.quote(value)}\n" for key, value in items.items()) + ")\n"


def array(name: str, items: list[str]) -> str:
    return f"{name}=(\n" + "".join(f"    {shlex.quote(item)}\n" for item in items) + ")\n"


def names(options: list[Option]) -> str:
    return " ".join(option.name for option in options)


def needed_values(prefix: str, options: list[Option]) -> dict[str, str]:
    return {prefix + name: option.value for option in options
            for name in (option.name, option.letter) if name and option.value[:1] not in ("", "[")}


def tables() -> str:
    options = entries("OPTION")
    values = needed_values("", COMMON)
    for command in PASSED:
        values |= needed_values(f"{command.name} ", command.options)
    accepted = " ".join(f"--{row[2]}" for row in options if row[4] == "ALL")
    return "".join([
        "# shellcheck shell=bash\n# shellcheck disable=SC2034 # the other parts read these\n"
        f"# Part of deploy/hawser, {GENERATED}.\n"
        "# Do not edit this file. Run dev/reference-pages --write instead.\n",
        array("COMMANDS", [c.name for c in OWN]),
        mapping("SUBCOMMANDS", {name: " ".join(c.name.split()[1] for c in children)
                                for name, children in PARENTS.items()}),
        mapping("USAGE", {c.name: c.arguments for c in OWN}),
        mapping("OPTIONS", {c.name: names(c.options) for c in OWN + PASSED}),
        f"ALWAYS_ACCEPTED={shlex.quote(accepted)}\n",
        mapping("VALUE_OF", {option.name: option.value for option in OPTIONS.values()}),
        mapping("FIELD_OF", {f"--{row[2]}": row[1] for row in options}),
        mapping("FUNCTION_OF", {f"--{row[1]}": row[0] for row in entries("SCRIPT_OPTION")}),
        array("CHOICES", [f"--{row[2]}" for row in options if row[0] == "CHOICE"]),
        array("FIELDS", [row[1] for row in options + entries("FIELD")]),
        array("WITH_HACTL_OPTIONS", [row[1] for row in entries("COMMAND") if "hactl/" in row[4]]),
        mapping("HACTL_USAGE", {c.name: c.arguments for c in PASSED}),
        mapping("HACTL_VALUE_OF", values),
        f"HACTL_COMMON_OPTIONS={shlex.quote(names(COMMON))}\n"])


# ---- deploy/lib/help.txt ----

def fill(text: str, first: str = "", indent: int = 0, width: int = WIDTH) -> str:
    return textwrap.fill(text, width, initial_indent=first, subsequent_indent=" " * indent,
                         break_on_hyphens=False, break_long_words=False) + "\n"


def entry(left: str, text: str) -> str:
    if len(left) + 4 > INDENT:
        return f"  {left}\n" + fill(text, " " * INDENT, INDENT)
    return fill(text, f"  {left}".ljust(INDENT), INDENT)


def grouped(commands: list[Command]) -> dict[str, list[Command]]:
    """The group of the help itself comes last."""
    last = next(c.group for c in OWN if c.name == "help")
    titles = sorted(dict.fromkeys(c.group for c in commands), key=last.__eq__)
    return {title: [c for c in commands if c.group == title] for title in titles}


def overview(commands: list[Command], end: str) -> str:
    parts = ["usage: hawser COMMAND [options]\n"]
    for title, members in grouped(commands).items():
        parts.append(f"{title}:\n" + "".join(
            entry(c.usage() if len(c.usage()) + 4 <= INDENT else f"hawser {c.name} ...", c.summary)
            if c.summary else f"  hawser {c.name}\n" for c in members))
    return "\n".join([*parts, end])


def option_entries(options: list[Option]) -> str:
    return "".join(entry(option.usage(), option.help) for option in options if option.help)


def command_help(c: Command) -> str:
    return "\n".join(filter(None, [
        f"usage: {c.usage()} [options]\n",
        *(fill(paragraph, "  ", 2) for paragraph in c.description.split("\n")),
        f"Options:\n{option_entries(c.options)}" if c.options else "",
        "For more options, such as --json and --force, run: hawser help options\n" * (c in PASSED),
        f"Example: {c.example}\n"]))


def help_text() -> str:
    everyday = entries("EVERYDAY")[0][0].split("|")
    by_name = {c.name: c for c in OWN + PASSED}
    more = "For the options and an example of a command, run: hawser help COMMAND\n"
    pages = {
        "everyday": overview([by_name[name] for name in everyday],
                             f"{more}To list all commands, run: hawser help all\n"),
        "all": overview(OWN + PASSED, "Options that some of these commands take:\n"
                        + fill(names(list(OPTIONS.values())), "  ", 2)
                        + f"\nIf you have several stacks, choose one with --stack NAME.\n{more}"),
        "options": "Options of the commands that hawser passes to hactl, such as doctor:\n"
                   + option_entries(COMMON),
        **{name: overview(children, more) for name, children in PARENTS.items()},
        **{name: command_help(c) for name, c in by_name.items()}}
    return f"The pages of `hawser help`, {GENERATED}.\n" + "".join(
        f"== {name}\n{text}" for name, text in pages.items())


# ---- docs/reference/hawser.md ----

def option_list(options: Iterable[Option]) -> str:
    return "".join(fill(f"- `{option.usage()}`: {option.help}", "", 2, 120) for option in options)


def page() -> str:
    parts = [PAGE_HEAD]
    for title, members in grouped(OWN).items():
        parts.append(f"## {title}\n")
        for c in members:
            usage = " ".join([c.usage(), *(f"[{option.name}]" for option in c.options)])
            parts += [f"### {c.name}\n", fill(f"`{usage}`", width=120),
                      *(fill(paragraph, width=120) for paragraph in c.description.split("\n")),
                      "" if c.example == c.usage() else f"    {c.example}\n",
                      option_list(o for o in c.options if o in OWN_HELP.values())]
    parts += ["## Options\n", option_list(OPTIONS.values())]
    return "\n".join(filter(None, parts))


def files() -> dict[str, str]:
    return {"deploy/lib/commands.sh": tables(), "deploy/lib/help.txt": help_text(),
            "docs/reference/hawser.md": page()}
