"""The rows of agent/config/variables.def, with valid values for those that have a type."""
import re

import harness


def rows():
    text = harness.read(f"{harness.ROOT}/agent/config/variables.def")
    return {row[1]: row[0] for row in re.finditer(r'^(?:VARIABLE|OTHER)\("(\w+)".*?(?=^\S)', text,
                                                  re.M | re.S)}


def values(row):
    """Each word, both ends of a range, or an example."""
    if words := re.search(r'(?:CHOICE\(|\.words = )"(.*?)"', row):
        return words[1].split(", ")
    if bounds := re.search(r'(?:NUMBER\(|\.range = )"(.*?)"', row):
        return re.findall(r"\d\w*", bounds[1])
    kind = re.search(r"^    (PORT|BYTES|INTERVAL),", row, re.M)
    return [{"PORT": "6543", "BYTES": "32MB", "INTERVAL": "2h"}[kind[1]]] if kind else []
