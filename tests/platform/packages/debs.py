"""Builds the packages as docs/install/debian.md says, from a copy of the tree in build/."""
import functools
import glob
import hashlib
import os
import re
import shutil

from harness import ROOT, check, read
import lab as labs

PAGE = "docs/install/debian.md"
PROGRAMS = ("base/", "trust/", "store/", "raft/", "agent/", "fence/", "tools/", "debian/",
            "docs/man/", "docs/meson.build", "docs/troubleshooting.md", "meson")
BUILD_S = 1200


def blocks(heading):
    """The fenced blocks below the heading that begins so, for the lab's addresses and major."""
    section = read(f"{ROOT}/{PAGE}").split(f"\n## {heading}")[1].split("\n## ")[0]
    section = re.sub(r"\b15\b", str(labs.PG_MAJOR), section.replace("192.0.2.", f"{labs.NET}."))
    return re.findall(r"^```\w*\n(.*?)^```$", section, re.M | re.S)


def sources():
    found = []
    for top in os.listdir(ROOT):
        if not re.match(r"\.git$|build|obj-", top):
            found += [top, *glob.glob(f"{top}/**", root_dir=ROOT, recursive=True)]
    return sorted(p for p in found if os.path.isfile(f"{ROOT}/{p}") and "__pycache__" not in p)


def digest(paths, options):
    found = hashlib.sha256(options.encode())
    for path in paths:
        if path.startswith(PROGRAMS):
            with open(f"{ROOT}/{path}", "rb") as f:
                found.update(path.encode() + f.read())
    return found.hexdigest()


@functools.cache
def build(is_next=False):
    """The directory with the packages. They are kept while the programs' sources stay the same.
    The next version speaks one level more."""
    place = f"{ROOT}/build/packages/{'next' if is_next else 'this'}"
    options = os.environ.get("DEB_BUILD_OPTIONS", "")
    paths = sources()
    made_of = digest(paths, options)
    if read(f"{place}/made-of").strip() == made_of:
        return place
    shutil.rmtree(place, ignore_errors=True)
    tree = f"{place}/hawser"
    for path in paths:
        os.makedirs(os.path.dirname(f"{tree}/{path}"), exist_ok=True)
        shutil.copy2(f"{ROOT}/{path}", f"{tree}/{path}")
    command = blocks("1.")[1].strip()
    if is_next:
        labs.run("sed", "-i", "1s/)/+next)/", f"{tree}/debian/changelog")
        command += " --build=binary --build-profiles=pkg.hawser.next-level"
    done = labs.run("bash", "-ec", command, cwd=tree, check=False, timeout=BUILD_S,
                    env={**os.environ, "DEB_BUILD_OPTIONS": options})
    check(done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    shutil.rmtree(tree)
    labs.write_private(f"{place}/made-of", made_of)
    return place


def files(place):
    """The packages that a machine can install, without those of debugging symbols."""
    return sorted(path for path in glob.glob(f"{place}/*.deb") if "-dbgsym_" not in path
                  and re.search(rf"hawser-([a-z]+|fence-{labs.PG_MAJOR})_", path))


def dependencies(place):
    """What they need of Debian."""
    fields = ",".join(labs.run("dpkg-deb", "--field", path, "Depends").stdout
                      for path in files(place))
    return sorted({re.split(r"[(|]", each)[0].strip() for each in fields.split(",")
                   if "hawser-" not in each})
