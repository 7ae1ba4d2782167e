"""docs/internals/invariants.md tells the truth: what it names under "asserted in" asserts that
invariant."""

import re

from source import functions

PAGE = "docs/internals/invariants.md"
ROW = re.compile(r"^- \*\*((?:INV-|S)\d+)\*\* is asserted in (.*?)Watched by", re.M | re.S)
PLACE = re.compile(r"`([\w/]+\.c)` \(((?:`\w+`(?:, )?)+)\)")


def asserts(tree, path, function, name):
    """The body cites it in a REQUIRE or ENSURE; or a table of checks names the function and it."""
    lines = tree.lines(path)
    cites = rf'"{name}: [^"]*"'
    body = "\n".join(lines[function.body_line - 1:function.body_line - 1 + len(function.body)])
    return re.search(rf"\b(REQUIRE|ENSURE)\([^;]*{cites}", body) or \
        re.search(rf"\{{{cites}, {function.name}\}}", tree.text(path))


def rule_invariants(tree):
    if not tree.has(PAGE):
        return
    text = tree.text(PAGE)
    if not ROW.search(text):
        yield PAGE, 1, "it names no invariant"
    for row in ROW.finditer(text):
        number = text.count("\n", 0, row.start()) + 1
        name, places = row.groups()
        found = PLACE.findall(" ".join(places.split()))
        if not found:
            yield PAGE, number, f"{name}: no function is named that asserts it"
        for path, names in found:
            known = {f.name: f for f in functions(tree, path)} if tree.has(path) else {}
            for function in re.findall(r"\w+", names):
                if function not in known:
                    yield PAGE, number, f"{name}: {path} has no function {function}"
                elif not asserts(tree, path, known[function], name):
                    yield PAGE, number, f"{name}: {function} asserts nothing that cites it"
