"""Unpacks packages of any Debian release or architecture, from the mirror that apt uses here.

Nothing is installed, and the machine's own package lists stay as they are.
"""
import contextlib
import fcntl
import tempfile
from collections.abc import Iterator
from pathlib import Path

from lab import run
from waiting import LabError

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
DOWNLOAD_S = 900


class Archive:
    """One release. apt keeps its state in the directory `work`."""

    def __init__(self, release: str, work: Path, architecture: str = "") -> None:
        mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").stdout
        if not mirrors:
            raise LabError("apt knows no Debian mirror; run: apt-get update")
        self.downloads = work / "archives"
        for folder in self.downloads, work / "lists":
            (folder / "partial").mkdir(parents=True)
        (work / "list").write_text(
            f"deb [signed-by={KEYRING}] {mirrors.split()[0]} {release} main\n")
        self.options = [
            f"Dir::Etc::SourceList={work}/list", "Dir::Etc::SourceParts=-", f"Dir::Cache={work}",
            f"Dir::State::Lists={work}/lists", "Dir::State::status=/dev/null",
            "Acquire::Languages=none", "Acquire::Retries=3", "APT::Sandbox::User=root"]
        if architecture:
            self.options += [f"APT::{name}={architecture}"
                             for name in ("Architecture", "Architectures")]
        self.apt("update", "--error-on=any")

    def apt(self, *words: str) -> None:
        run("apt-get", "-qq", *(f"-o{option}" for option in self.options), *words,
            cwd=self.downloads, timeout=DOWNLOAD_S)

    def download(self, *packages: str) -> None:
        self.apt("download", *packages)

    def download_with_dependencies(self, *packages: str) -> None:
        self.apt("install", "--download-only", "--no-install-recommends", *packages)

    def unpack(self, root: Path) -> None:
        """Unpacks all packages that have been downloaded."""
        for package in sorted(self.downloads.glob("*.deb")):
            run("dpkg-deb", "--extract", str(package), str(root))


@contextlib.contextmanager
def workspace(place: Path) -> Iterator[Path]:
    """Yields a temporary directory from which a result can be renamed to `place`. Only one process
    at a time gets one."""
    place.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{place}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with tempfile.TemporaryDirectory(dir=place.parent) as work:
            yield Path(work)
