"""A clone by URL, as docs/install/release.md begins, of the files as they are now."""
import re
import shutil

from harness import ROOT, read
import lab as labs
import pages

RELEASE = "docs/install/release.md"
SOURCE = "docs/install/source.md"
VERSION = re.search(r"version: '(.*)'", read(f"{ROOT}/meson.build"))[1]


def clone(place):
    """-> its directory. Changes that are not committed yet are in it; what git ignores is not."""
    origin = f"{place}/origin.git"
    labs.run("git", "init", "-q", "--bare", origin)
    git = ("git", "-C", ROOT, f"--git-dir={origin}", f"--work-tree={ROOT}", "-c", "user.name=test",
           "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false")
    labs.run(*git, "add", "--all")
    labs.run(*git, "commit", "-q", "-m", "the tree under test")
    typed = pages.blocks("Build the files", RELEASE)[0][1].replace("URL", f"file://{origin}")
    found = labs.run("bash", "-ec", f"{typed}pwd", cwd=place).stdout.strip()
    shutil.rmtree(origin)
    return found
