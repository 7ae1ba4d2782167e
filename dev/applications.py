"""Fetches the programs of tests/cluster/gateway/cases_unnoticed.py that Debian does not have.

    python3 dev/applications.py    on a Debian 13; ./test does this for its own Debian 13
"""
import shutil
import subprocess
from pathlib import Path

from debian13 import CACHE

PLACE = f"{CACHE}/applications"
FROM_CONDA_FORGE = ("gitea", "nodejs=22")
FROM_NPM = ("pg@8", "knex@3", "postgres@4", "postgres3@npm:postgres@3", "graphile-worker@0.17")


def fetch(root: str = "") -> None:
    """Into the system at `root`. Without the two fetchers, the test says what is missing."""
    place = Path(root + PLACE)
    if (place / "complete").exists() or not (shutil.which("micromamba") and shutil.which("npm")):
        return
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    subprocess.run(["micromamba", "create", "-y", "-q", "-p", place / "conda", "-c", "conda-forge",
                    *FROM_CONDA_FORGE], check=True, umask=0o022)
    subprocess.run(["npm", "install", "--prefix", place, "--no-audit", "--no-fund",
                    "--ignore-scripts", *FROM_NPM], check=True, umask=0o022)
    (place / "complete").touch()


if __name__ == "__main__":
    fetch()
