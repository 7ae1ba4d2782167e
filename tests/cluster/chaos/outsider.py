"""Puts what clients and an operator saw before the judge of consent (judge.c)."""
import collections
import os
import subprocess

import checker

ROOT = os.path.abspath(f"{os.path.dirname(os.path.abspath(__file__))}/../../..")


def calls(acks, rows, diary, numbers):
    """The judge's input. An entry of the diary is a moment and then either a line for the judge,
    or "conditions" and the last four fields of the commits that follow."""
    entries = collections.deque(diary)
    conditions = (False, False, False, 0)
    term, lsn = None, 0
    for w in sorted(acks, key=lambda w: (checker.term(w), w.received)):
        while entries and entries[0][0] <= w.received:
            _, kind, *fields = entries.popleft()
            if kind == "conditions":
                conditions = fields
            else:
                yield kind, *fields
        if checker.term(w) != term:
            term, lsn = checker.term(w), 0
            yield "took-over", numbers[w.host]
        lsn = max(lsn, w.lsn)  # answers overtake each other
        yield ("acknowledged", numbers[w.host], w.received // 1000, lsn,
               int((w.writer, w.seq) in rows), *map(int, conditions))


def verdicts(lines):
    build = os.environ.get("HAWSER_BUILD", f"{ROOT}/build")
    text = "".join("\t".join(" ".join(str(x).split()) for x in line) + "\n" for line in lines)
    return subprocess.run([f"{build}/tests/cluster/chaos/judge"], input=text, text=True, check=True,
                          stdout=subprocess.PIPE).stdout.splitlines()
