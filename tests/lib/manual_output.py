"""Compares the output that the manual shows with what the product prints.

A page marks an output block with a comment on the line before it:

    <!-- output: NAME -->
    ```text

The test that runs the command passes the real output to check_output(). Every line of the block
must be a line of the real output, so a page may leave lines out and write "..." in their place.
Numbers, units and the widths of columns may differ. dev/refresh-manual rewrites the blocks
that no longer match.
"""
import pathlib
import re

from harness import ROOT, check

BLOCK = re.compile(r"^<!-- output: ([\w-]+) -->\n```text\n(.*?)^```$", re.M | re.S)
# What differs between two runs, and what replaces it for the comparison.
VARYING = (
    (r"\b[0-9A-F]+/[0-9A-F]+\b", "0"),  # WAL positions
    (r"\b[0-9a-f]{8,}\b", "0"),  # identifiers
    (r"\d+(?:\.\d+)?(?: ?(?:ms|s|min|seconds?|minutes?|bytes|B|kB|MB|GB)\b)?", "0"),
    (r"-{2,}", "--"),
    (r"\s+", " "),
)


def comparable(line):
    for pattern, replacement in VARYING:
        line = re.sub(pattern, replacement, line)
    return line.strip()


def as_displayed(output):
    """The text that remains on a terminal, which overwrites its progress lines."""
    output = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", output)
    lines = [line.rstrip().rpartition("\r")[2] for line in output.split("\n")]
    return "\n".join(lines).strip("\n") + "\n"


def missing_lines(block, output):
    printed = {comparable(line) for line in as_displayed(output).splitlines()}
    return [line for line in block.splitlines()
            if line.strip() not in ("", "...") and comparable(line) not in printed]


def find_block(name):
    """Returns the path of the page that has the block, and the match."""
    found = [(path, block) for path in pathlib.Path(ROOT, "docs").rglob("*.md")
             for block in BLOCK.finditer(path.read_text()) if block[1] == name]
    check(len(found) == 1, f"the manual has {len(found)} output blocks with the name {name}")
    return found[0]


def check_output(run, name, output):
    path, block = find_block(name)
    missing = missing_lines(block[2], output)
    if block[2].strip(". \n") and not missing:
        return
    check(run.writes_output, f"{path.relative_to(ROOT)}: the output block {name} is empty or "
          f"outdated; run dev/refresh-manual. Lines that were not printed: {missing}\n"
          f"The real output:\n{output}")
    page = block.string
    path.write_text(page[:block.start(2)] + as_displayed(output) + page[block.end(2):])
