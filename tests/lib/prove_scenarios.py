"""Breaks the agent on purpose, one way at a time; a scenario on real nodes must die of it.

    tests/cluster/SUBJECT/prove [--only NAME ...] [--tree DIR] [--broken-only]

Each entry of `breaks` is applied to a scratch copy of the tree and built there; the scenario that
it names must fail, and its reason must match the entry's pattern: dead for another reason is not
noticed. Before, the same scenario must pass on the unbroken copy (not with --broken-only). --tree
takes a copy that is set up and may be broken, and keeps it. The last line counts: passed = noticed.
A minute an entry; it is no part of ./test.
"""
import pathlib
import re
import subprocess
import sys

import breaks

LINE_MAX = 400


def run(suite, tree, entry):
    """(exit status, why the scenario failed or None, all that it said)"""
    done = subprocess.run(["./test", "--no-build", suite, *entry["run"].split()], cwd=tree,
                          capture_output=True, text=True, check=False)
    breaks.remove_kept(done.stdout)
    told = re.search(r"^FAILED +\w+: (.*)$", done.stdout, re.MULTILINE)
    return done.returncode, told and told[1][:LINE_MAX], done.stdout + done.stderr


def try_one(suite, tree, entry, sound):
    """(True when noticed, how); `sound` remembers which scenarios pass on the unbroken tree."""
    if sound is not None and entry["run"] not in sound:
        breaks.build(tree, breaks.ON_NODES)
        status, why, said = run(suite, tree, entry)
        if status != 0:
            return False, f"fails without any break: {why or said[-1500:]}"
        sound.add(entry["run"])
    with breaks.tree_broken(tree, entry, breaks.ON_NODES):
        status, why, said = run(suite, tree, entry)
    if status == 0:
        return False, "survived"
    if why is None or not re.search(entry["check"], why):
        return False, f"died, but not of it: {why or said[-1500:]}"
    return True, why


def main(suite):
    parser = breaks.parser_of(__doc__)
    parser.add_argument("--broken-only", action="store_true")
    args = parser.parse_args()
    passed = None if args.broken_only else set()
    return breaks.prove(args, pathlib.Path(sys.argv[0]).with_name("breaks"),
                        lambda tree, entry: try_one(suite, tree, entry, passed))
