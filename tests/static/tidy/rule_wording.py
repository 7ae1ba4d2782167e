"""No code branches on Hawser's own sentences: a message must be free to change.

A phrase that is searched for or compared with counts as our own if the product also writes it.
Phrases of PostgreSQL, pgBackRest and Docker are therefore not meant. What this rule cannot see, a
phrase that reaches the comparison through a table, tests/cluster/api/reworded finds.
"""

import re

import wording

PRODUCT = ("base/", "trust/", "store/", "raft/", "agent/", "fence/", "tools/")
SCRIPTS = ("deploy/", "container/", "debian/")
# Other programs write these, and a message of ours happens to have the same words.
FOREIGN = {
    'parameter \\"', "shut down", " failed: ", "configuration file", "not empty",  # PostgreSQL
    ", desc: ", "; rels:", ', prefix \\"',  # pg_waldump
    "Permission denied",  # the C library
    "status: error", ": repo",  # pgBackRest
    "PgBouncer ", "not paused", "version ",  # the gateways
}
FORMATS = {
    " ago",  # of a typed time
    " all all ",  # of pg_hba.conf
    "agent ",  # the author "agent ADDRESS" of a version, as the document stores it
    " (rule ",  # how any sentence cites a rule; hactl leaves that out where it shows plain words
}
JS_PATTERN = re.compile(r'''(?:includes|startsWith|endsWith|indexOf|match|split|[=!]==) ?\(?'''
                        r'''["/]([^"/\n]+)["/]|/([^/\n]+)/\w*\.(?:test|exec)\(''')
SHELL_MATCHES = re.compile(r"\b(?:grep|sed|awk) |=~|= \*|^\s*\*['\"]")


def searched_in_c(tree):
    """(path, offset, text) of each literal that a comparison gets; and all other literals."""
    searched, written = [], []
    for path in tree.named(".c", ".h", ".def"):
        if path.startswith(PRODUCT):
            for found in wording.literals(tree.text(path)):
                if found.calls[-1:] and found.calls[-1] in wording.COMPARISONS:
                    searched.append((path, found.start, found.text))
                else:
                    written.append(found.text)
    return searched, "\n".join(written)


def searched_in_scripts(tree):
    for path in tree.named(".js"):
        for found in JS_PATTERN.finditer(tree.text(path)) if path.startswith(PRODUCT) else ():
            yield path, found.start(), found[1] or found[2]
    for path in tree.scripts("bash"):
        for line in re.finditer(r".+", tree.text(path)) if path.startswith(SCRIPTS) else ():
            match = SHELL_MATCHES.search(line[0])
            if match and not line[0].lstrip().startswith("#"):
                # The pattern ends where the next command begins, which may print a message.
                pattern = re.split(r"\|\| |&& |; then|\) ", line[0][match.start():])[0]
                for phrase in re.findall(r"[a-z]{2,}(?: [a-z]+)+", pattern):
                    yield path, line.start(), phrase


def rule_wording(tree):
    searched, written = searched_in_c(tree)
    for path, at, text in [*searched, *searched_in_scripts(tree)]:
        phrase = max(re.split(r"%[\d*]*(?:\[.*?\]|\w+)", text), key=len)
        is_prose = re.search(r"[a-z]{2} | [a-z]{2}", phrase)
        if is_prose and phrase in written and phrase not in FOREIGN | FORMATS | wording.API_VALUES:
            yield (path, tree.text(path).count("\n", 0, at) + 1,
                   f'"{phrase}" is our own wording: decide by a code (base/reasons.def)')
