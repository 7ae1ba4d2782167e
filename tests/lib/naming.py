"""The short names of a test, from pytest's long one. People type and read these."""
import re


def label_of(nodeid):
    """file.name of a scenario, the name of a C program, or the function with its parameters."""
    own = re.sub(r"(\[again\d+\]|-again\d+(?=\]))", "", nodeid.partition("::")[2])
    found = re.fullmatch(r"test(?:_program)?\[(.*)\]", own)
    return found[1] if found else own


def name_of(nodeid):
    label = label_of(nodeid)
    return label if "[" in label else label.rpartition(".")[2]
