"""A literal that suggests a command gets the name that its reader runs (base/command_name.h).

It must be the argument of named_text(), or the format of a function that calls named_format(fmt).
"""

import re

from source import TOKEN

# The gateways and the module write to SQL clients, and do not know the name.
NAMING_FOLDERS = ("base/", "trust/", "store/", "raft/", "agent/", "tools/hactl/",
                  "tools/habackup/", "tools/hadeploy/")
# The code that prints the texts of these tables names them.
TABLES = ("agent/core/io/rules.def", "agent/config/variables.def", "tools/hactl/verbs.def",
          "tools/hactl/common/options.c", "tools/hactl/import/check_sql.h")
# These texts are stored, or go into a file, a statement, Prometheus or the manual.
UNNAMED = ("store/commands/", "agent/postgres/health/pg_unused.c",
           "agent/postgres/bootstrap/pg_scripts.c", "agent/api/metrics/", "base/reasons.def",
           "tools/hadeploy/commands.def")
# Markers, and wrappers around a naming function: the position of the argument that is named.
MARKERS = {"named_text": 0, "named_format": 0, "named_fputs": 0, "named_fprintf": 1,
           "named_snprintf": 2, "NAMED_LATER": 0, "UNNAMED": 0, "reason_refuse": 2, "SAY": 1,
           "STEP": 3, "TELL": 0, "DIE": 0, "log_write": 2, "log_write_rule": 3,
           "pg_text_add": 1,  # writes configuration files
           "api_answer_error": 2, "api_answer_refuse": 3,
           "finding_advise": 2, "add_command": 2}  # these two add the named command as another key
COMMAND = re.compile(r"(?:(?<![a-z/._-])(?<!the )|(?<=%s))"
                     r"(?:(?:hactl|deploy/hawser) (?:[a-z%-]|$)|hactl:)")
FORMATTER = re.compile(r"(\w+)\(([^();]*)\bconst char \*fmt\b[^();]*\)\s*\{(.*?)^\}", re.S | re.M)
LITERALS = re.compile(r'" *"(?:[\s\\]*" *")*')
IN_SHELL = re.compile(r'''(?:run|with|to|by)\b:? +`?hactl [a-z$]|"hactl [a-z]''')
IN_PAGE = re.compile(r"`hactl [a-z]")


def formatters(tree, path):
    return {found[1]: found[2].count(",") for found in FORMATTER.finditer(tree.code(path))
            if "named_format(fmt)" in found[3]}


def enclosing_call(code, at):
    """The function whose argument is at that offset, and the position of that argument."""
    depth = position = 0
    while at > 0 and not (depth == 0 and code[at - 1] in ";{"):
        at -= 1
        depth += (code[at] in ")}") - (code[at] in "({")
        position += depth == 0 and code[at] == ","
        if depth < 0:
            return re.search(r"\w*$", code[max(at - 60, 0):at])[0], position
    return "", 0


def unnamed_in_c(tree):
    """(path, start, end, function, position) of each literal that nothing names."""
    paths = [p for p in tree.named(".c", ".h", ".def") if p.startswith(NAMING_FOLDERS)]
    naming = [p for p in paths if "named_format(fmt)" in tree.text(p)]
    shared = {name: position for p in naming for name, position in formatters(tree, p).items()
              if tree.has(p[:-1] + "h") and f"{name}(" in tree.code(p[:-1] + "h") or
              p == "tools/hadeploy/common/text.c"}
    for path in (p for p in paths if not p.startswith(TABLES + UNNAMED)):
        known = {**MARKERS, **shared, **(formatters(tree, path) if path in naming else {})}
        for found in LITERALS.finditer(tree.code(path)):
            pieces = TOKEN.findall(tree.text(path), found.start(), found.end())
            text = "".join(p[1:-1] for p in pieces if p[0] == '"').replace("\\n", "\n")
            if COMMAND.search(text):
                function, position = enclosing_call(tree.code(path), found.start())
                if known.get(function) != position:
                    yield path, found.start(), found.end(), function, position


def rule_command_name(tree):
    for path, start, *_ in unnamed_in_c(tree):
        yield (path, tree.text(path).count("\n", 0, start) + 1,
               "this text suggests hactl to every reader: see base/command_name.h")
    for paths, pattern, cure in (
            ([p for p in tree.named(".sh") if p.startswith("deploy/")], IN_SHELL, "$(me ...)"),
            ([p for p in tree.named(".js") if p.startswith("agent/")], IN_PAGE, "commandName()")):
        for path in paths:
            for n, line in enumerate(tree.lines(path), 1):
                if pattern.search(re.sub(r"(^| )(#|//) .*", "", line)):
                    yield path, n, f"this text suggests hactl to every reader: use {cure}"
