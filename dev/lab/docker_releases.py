"""The Docker engine of a Debian release, with its client, Compose and runtimes, in the cache.

Each release is downloaded once. To get its later updates, remove its directory from the cache.
"""
import glob
import os
import shutil
from pathlib import Path
from typing import NamedTuple

import debian_archive
from lab import run


class Release(NamedTuple):
    packages: str  # besides docker.io, containerd and runc
    has_containerd_store: bool


# Debian 12 has Docker 20.10, the oldest version that Hawser supports.
OLDEST, NEWEST = "bookworm", "forky"
RELEASES = {OLDEST: Release("tini", False),
            "trixie": Release("docker-cli docker-compose tini", False),
            NEWEST: Release("docker-cli docker-compose tini-static", True)}
PROGRAMS = ("dockerd", "docker", "docker-proxy", "containerd", "containerd-shim-runc-v2", "runc")
LIBRARIES = ("libc6", "libseccomp2")


def link_to_own_libraries(program: Path, libraries: Path) -> None:
    """For a program that needs a newer C library than this machine has. A wrapper script would not
    work, because runc and dockerd start themselves again as /proc/self/exe."""
    loader = Path(run("patchelf", "--print-interpreter", str(program)).stdout.strip()).name
    run("patchelf", "--set-interpreter", str(libraries / loader), str(program))
    run("patchelf", "--set-rpath", str(libraries), str(program))


def unpack(release: str, work: Path, place: Path) -> None:
    archive = debian_archive.Archive(release, work)
    archive.download("docker.io", "containerd", "runc", *RELEASES[release].packages.split(),
                     *LIBRARIES)
    root, new = work / "root", work / "new"
    archive.unpack(root)
    (new / "bin").mkdir(parents=True)
    shutil.move(next(root.rglob("libc.so.6")).parent, new / "lib")
    for library in root.rglob("libseccomp.so.*"):  # Debian 12 has it in another directory
        shutil.copy(library, new / "lib")
    shutil.copy(root / "usr/bin/tini-static", new / "bin/docker-init")
    sources = [sorted(glob.glob(f"{root}/usr/*bin/{name}"), key=os.path.islink)[0]
               for name in PROGRAMS]
    # Debian 12's Compose 1.29 is installed on the machine. It fails on the newer engines when it
    # recreates a container.
    for source in sources + glob.glob(f"{root}/usr/libexec/docker/cli-plugins/docker-compose"):
        program = new / "bin" / os.path.basename(source)
        shutil.copy(source, program)
        needs = run("ldd", str(program), check=False)
        if "not found" in needs.stdout + needs.stderr:
            link_to_own_libraries(program, place / "lib")
    run("chmod", "-R", "a+rX", str(new))  # some tests run the client without root
    new.rename(place)


def provide(release: str, cache: str) -> str:
    """Returns the directory with the programs of that release."""
    place = Path(cache, f"docker-{release}").absolute()
    with debian_archive.workspace(place) as work:
        if not place.exists():
            unpack(release, work, place)
    return str(place / "bin")
