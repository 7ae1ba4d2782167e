"""Other major versions of PostgreSQL than the host's, each with its ha_fence.

They come from conda-forge. A version that conda-forge lacks is unpacked from Debian's packages.
"""
import fcntl
import os
import pathlib
import re
import shutil
import tempfile

from harness import ROOT, Missing, build_dir
import debian_archive
import lab as labs

CACHE = "/var/cache/hawser"
INSTALLED = "/usr/lib/postgresql"
ONLY_IN_DEBIAN = (19,)


def install_from_conda(major, prefix):
    if not shutil.which("micromamba"):
        raise Missing(f"there is no micromamba to fetch PostgreSQL {major}")
    done = labs.run("micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge",
                    f"postgresql={major}", check=False, timeout=600, umask=0o022)
    if done.returncode != 0:
        shutil.rmtree(prefix, ignore_errors=True)
        raise Missing(f"conda-forge gives no PostgreSQL {major}: {done.stderr[-200:]}")


def download_from_debian(major, work):
    """-> the archives that have the server, its headers and all libraries that it needs"""
    packages = [f"{name}-{major}"
                for name in ("postgresql", "postgresql-client", "postgresql-server-dev")]
    archives = [debian_archive.Archive("sid", work / "sid")]
    try:
        archives[0].download(*packages)
    except labs.LabError:  # a new version stays in experimental until its release
        archives.append(debian_archive.Archive("experimental", work / "experimental"))
        archives[1].download(*packages)
    libraries = {"libpq-dev"}
    for package in packages[:2]:
        file, = archives[-1].downloads.glob(f"{package}_*.deb")
        libraries.update(re.findall(r"\bz?lib[\w.+-]+",
                                    labs.run("dpkg-deb", "--field", str(file), "Depends").stdout))
    archives[0].download_with_dependencies(*libraries)
    return archives


def install_from_debian(major, prefix):
    """The programs need a newer C library than the host's, so they are linked to their own."""
    root = pathlib.Path(f"{prefix}-root")
    shutil.rmtree(root, ignore_errors=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as work:
        for archive in download_from_debian(major, pathlib.Path(work)):
            archive.unpack(root)
    libraries = next(root.glob("usr/lib/*/libc.so.6")).parent
    loader = next(libraries.glob("ld-linux*"))
    for program in root.glob(f".{INSTALLED}/{major}/bin/*"):
        if program.read_bytes().startswith(b"\x7fELF"):
            labs.run("patchelf", "--set-interpreter", str(loader), str(program))
            labs.run("patchelf", "--force-rpath", "--set-rpath", str(libraries), str(program))
    pathlib.Path(prefix).unlink(missing_ok=True)
    os.symlink(f"{root}{INSTALLED}/{major}", prefix)


def provide(major):
    """(the directory of that version, its ha_fence)"""
    module = f"fence/ha_fence/ha_fence_{major}.so"
    prefix, build = f"{CACHE}/postgresql-{major}", f"{build_dir()}/postgresql-{major}"
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{prefix}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(f"{prefix}/bin/pg_upgrade"):
            (install_from_debian if major in ONLY_IN_DEBIAN else install_from_conda)(major, prefix)
        if os.path.exists(f"{build_dir()}/{module}"):
            return prefix, f"{build_dir()}/{module}"
        if not os.path.exists(f"{build}/build.ninja"):
            # conda-forge builds with a glibc that still had this header, now part of locale.h.
            if major not in ONLY_IN_DEBIAN:
                with open(f"{prefix}/include/server/xlocale.h", "w", encoding="ascii") as f:
                    f.write("#include <locale.h>\n")
            labs.run("meson", "setup", build, ROOT, "-Dtests=false", "-Dbuildtype=debug",
                     f"-Dpg_config={prefix}/bin/pg_config")
        labs.run("ninja", "-C", build, module)
    return prefix, f"{build}/{module}"
