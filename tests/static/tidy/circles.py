"""No file may need a second one that, over whatever detours, needs the first: read from what the
object files of build/ define and what they call.
"""

import ctypes
import json
import os
import re
import shutil
import subprocess
import tempfile

from rules import CODE_FOLDERS

LIBC = ctypes.CDLL(None)


def is_foreign(symbol):
    """A preloaded library hides functions of libc and OpenSSL. Who calls one means the original."""
    return symbol.startswith("SSL_") or hasattr(LIBC, symbol)


def objects(root):
    """{source: object file} of all product code, as build/ was set up to compile it."""
    with open(os.path.join(root, "build", "compile_commands.json"), encoding="utf-8") as f:
        commands = json.load(f)
    found = {}
    for c in commands:
        source = os.path.relpath(os.path.join(c["directory"], c["file"]), root)
        if source.startswith(CODE_FOLDERS):
            found[source] = os.path.join(c["directory"], c["output"])
    return found


def is_stale(root, source, path):
    return not os.path.exists(path) or \
        os.path.getmtime(path) < os.path.getmtime(os.path.join(root, source))


def symbols(paths):
    """{object file: (what it defines for others, what it wants of them)}. nm is slow to start."""
    found = {path: (set(), set()) for path in paths}
    for line in subprocess.check_output(["nm", "-PA", *paths], text=True).splitlines():
        path, _, rest = line.rpartition(": ")
        symbol, kind = rest.split()[:2]
        if re.fullmatch("[A-Z]", kind):
            found[path][kind == "U"].add(symbol)
    return found


def arrows(files):
    """{source: {source that it needs: one name used}}. Of namesakes the one next door is meant."""
    by_path = symbols(files.values())
    seen = {source: by_path[path] for source, path in files.items()}
    homes = {}
    for source, (defined, _) in seen.items():
        for symbol in defined:
            if not is_foreign(symbol):
                homes.setdefault(symbol, []).append(source)
    found = {}
    for source, (_, wanted) in seen.items():
        found[source] = {}
        for symbol in sorted(wanted):
            there = homes.get(symbol, [])
            near = [h for h in there if os.path.dirname(h) == os.path.dirname(source)]
            for home in near or there:
                found[source].setdefault(home, symbol)
    return found


def reachable(graph, start):
    seen, todo = set(), [start]
    while todo:
        for after in graph[todo.pop()]:
            if after not in seen:
                seen.add(after)
                todo.append(after)
    return seen


def circles(graph):
    """The largest sets of files in which each needs each other one."""
    reach = {source: reachable(graph, source) for source in graph}
    found = {tuple(sorted(b for b in reach[a] if a in reach[b])) for a in graph if a in reach[a]}
    return sorted(found)


def report(graph, circle):
    print(f"{circle[0]}:1: circles: {len(circle)} files need each other:")
    for source in circle:
        for needed in sorted(set(graph[source]) & set(circle)):
            print(f"    {source} -> {needed}: {graph[source][needed]}")


def check_circles(tally, root):
    """A build that is missing or older than the sources is a failure: it would prove nothing."""
    try:
        files = objects(root)
    except (OSError, ValueError):
        tally.fail("circles: no build/: meson setup build && ninja -C build")
        return
    stale = sorted(s for s, path in files.items() if is_stale(root, s, path))
    if stale or not files:
        tally.fail(f"circles: build/ lacks {', '.join(stale[:3]) or 'all'}: ninja -C build")
        return
    graph = arrows(files)
    bad = circles(graph)
    for circle in bad:
        report(graph, circle)
    tally.fail(f"circles: {len(bad)}") if bad else tally.ok()


# a needs b, b needs c, c needs a again; d needs them and is needed by nobody.
CIRCLE = {"a": "b", "b": "c", "c": "a", "d": "a"}


def check_circles_bite(tally, _root):
    """The check above sees a circle of three, and leaves out who only looks at it."""
    if not shutil.which("cc"):
        tally.fail("circles-bite: no compiler")
        return
    with tempfile.TemporaryDirectory(prefix="hawser-tidy-") as place:
        files = {}
        for own, other in CIRCLE.items():
            path = f"{place}/{own}"
            with open(f"{path}.c", "w", encoding="utf-8") as f:
                f.write(f"void {own}(void), {other}(void);\nvoid {own}(void) {{ {other}(); }}\n")
            subprocess.run(["cc", "-c", "-o", f"{path}.o", f"{path}.c"], check=True)
            files[f"{own}.c"] = f"{path}.o"
        found = circles(arrows(files))
        files.pop("c.c")
        opened = circles(arrows(files))
    if found == [("a.c", "b.c", "c.c")] and opened == []:
        tally.ok()
    else:
        tally.fail(f"circles-bite: {found}, {opened}")


CHECKS = {"circles": check_circles, "circles-bite": check_circles_bite}
