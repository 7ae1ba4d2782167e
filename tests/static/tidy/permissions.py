"""What the rules allow and nobody does: a permission that is not used is dropped, so that the lists
in rules.py say how the house is built, not how it might have been.
"""

import re

import rules
from source import Tree, includes


def unused_arrows(tree, arrows):
    """(folder, header or folder) that no file there includes."""
    included = {folder: set() for folder in arrows}
    for path in tree.named(*rules.C):
        folder = rules.longest_prefix(path, arrows)
        if folder is not None:
            included[folder].update(n for _, is_system, n in includes(tree, path) if not is_system)
    for folder, allowed in arrows.items():
        for a in allowed:
            if not any(n == a or (a.endswith("/") and n.startswith(a)) for n in included[folder]):
                yield folder, a


def unused_owners(tree, owners):
    """(pattern of a library's headers, owner) where the owner includes none of them."""
    seen = [(path, name) for path in tree.named(*rules.C) for _, _, name in includes(tree, path)
            if not tree.has(name)]
    for pattern, places in owners.items():
        for place in places:
            if not any(path.startswith(place) and re.match(pattern, name) for path, name in seen):
                yield pattern, place


def unused_exceptions(tree, exceptions):
    for rule, path in exceptions:
        if not any(found[0] == path for found in rules.RULES[rule](tree)):
            yield rule, path


def check_permissions(tally, root):
    tree = Tree(root)
    unused = [*unused_arrows(tree, rules.ARROWS), *unused_owners(tree, rules.OWNERS),
              *unused_exceptions(tree, rules.EXCEPTIONS)]
    for where, what in unused:
        print(f"tests/static/tidy/rules.py:1: permissions: nobody uses {where}: {what}")
    tally.fail(f"permissions: {len(unused)}") if unused else tally.ok()


def check_permissions_bites(tally, root):
    tree = Tree(root)
    found = [*unused_arrows(tree, {"base": ["base/", "store/state/state.h"]}),
             *unused_owners(tree, {r"uv\.h": ["raft/", "store/"]}),
             *unused_exceptions(tree, {("sleep", "store/disk/lock.c"): "",
                                       ("sleep", "base/err.c"): ""})]
    wanted = [("base", "store/state/state.h"), (r"uv\.h", "store/"), ("sleep", "base/err.c")]
    tally.ok() if found == wanted else tally.fail(f"permissions-bite: {found}")


CHECKS = {"permissions": check_permissions, "permissions-bite": check_permissions_bites}
