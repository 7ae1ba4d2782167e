"""tools/make-release and container/renew-pgbackrest, with mocks of Docker and apt."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from clones import VERSION
from harness import ROOT, check

DOCKER = """case "$*" in
*--target*) echo "$*" >>builds ;;
*"--entrypoint test plain"*) exit 1 ;;
run* | save*) echo "$BUILD_NAME" ;;
esac"""
NEWER = "Inst pgbackrest [2.55.1-1] (2.60.0-1 Debian:testing [amd64])"
APT = f"""case "$*" in
*"${{FAILS:-nothing fails}}"*) exit 100 ;;
indextargets*) echo "${{MIRROR-file:/mirror}}" ;;
*--simulate*) echo "${{PLAN:-{NEWER}}}" ;;
*confold*) echo is installed ;;
esac"""
OBSTACLES = ({"FAILS": " update "}, {"FAILS": "--simulate"}, {"FAILS": "--download-only"},
             {"MIRROR": ""}, {"PLAN": f"Inst libc6 [2.41-12] (2.42-1 Debian:testing)\n{NEWER}"},
             {"PLAN": f"Remv libxml2 [2.12]\n{NEWER}"},
             {"PLAN": NEWER.replace("2.60", "2.58")}, {"PLAN": NEWER.replace("2.60", "3.0")})


@contextlib.contextmanager
def with_mocks(mocks):
    """-> a directory, and a function that runs a shell command there"""
    with tempfile.TemporaryDirectory() as name:
        place = pathlib.Path(name)
        for program, text in mocks.items():
            (place / program).write_text(f"#!/bin/sh\n{text}\n")
            (place / program).chmod(0o755)
        yield place, lambda line, **env: subprocess.run(
            ["bash", "-ec", line], cwd=place, text=True, capture_output=True, check=False,
            env={"PATH": f"{place}:{os.environ['PATH']}", "HOME": name, **env})


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@contextlib.contextmanager
def in_a_clone():
    with with_mocks({"docker": DOCKER, "mkdocs": "exit 1"}) as (place, run):
        for folder in "deploy", "docs":
            shutil.copytree(f"{ROOT}/{folder}", place / folder)
        done = run(f"cp {ROOT}/{{*.md,LICENSE,meson.build,Dockerfile}} .; mkdir tools\n"
                   f"cp {ROOT}/tools/make-release tools; git init -q; git add .\n"
                   "git -c user.name=test -c user.email=test@example.org commit -qm test")
        check(done.returncode == 0, done.stderr)
        yield place, run


def release_files_are_made_again_beside_the_earlier_ones():
    with in_a_clone() as (place, run):
        for name in "first", "second", "third":
            before = contents(place / "build-release")
            done = run("tools/make-release images --no-cache --pull", BUILD_NAME=name)
            check(done.returncode == 0, done.stderr)
            result = place / re.search(r"release files are in (\S+)", done.stderr)[1]
            check((result / "hawser-database.spdx.json").read_text() == f"{name}\n", done.stderr)
            if not before.items() <= contents(place / "build-release").items():
                yield f"the {name} run has changed earlier release files"
            if (f"cd {result} && deploy/hawser update" in done.stderr) != bool(before):
                yield done.stderr
            (result / "deploy/hawser.env").write_text(f"# the owner's {name} file\n")


def another_postgresql_changes_only_the_database_image():
    pin = "BASE=mirror.example.org/debian@sha256:0a"
    with in_a_clone() as (place, run):
        for options, suffix, of_database, of_gateways in (
                ("", "", "", ""),
                ("--postgres 18", "-pg18", "BASE=postgres:18-trixie PG_MAJOR=18", ""),
                ("--postgres=17", "-pg17", "PG_MAJOR=17", "PG_MAJOR=17"),
                ("--postgres 16 --build-arg DEBIAN=bookworm", "-pg16",
                 "BASE=postgres:16-bookworm PG_MAJOR=16 DEBIAN=bookworm", "DEBIAN=bookworm"),
                ("--build-arg=BASE=gis:18 --postgres 18", "-pg18", "BASE=gis:18 PG_MAJOR=18", ""),
                ("--build-arg BASE=postgres:18-trixie", "", "BASE=postgres:18-trixie", ""),
                ("--build-arg BASE", "", "BASE=postgres:14", ""),
                ("--build-arg BASE=plain", "", "BASE=plain", "BASE=plain"),
                (f"--build-arg {pin}", "", pin, pin)):
            done = run(f"rm -rf builds build-release; tools/make-release images {options}",
                       BASE="postgres:14")
            check(done.returncode == 0, done.stderr)
            builds = (place / "builds").read_text().splitlines()
            given = [" ".join(re.findall(r"(?:BASE|PG_MAJOR|DEBIAN)=\S+", b)) for b in builds]
            if given != [of_database, of_gateways, of_gateways]:
                yield f"{options}: {given}"
            files = place / f"build-release/hawser-{VERSION}{suffix}"
            tags = [re.search(r" -t (\S+)", build)[1] for build in builds]
            named = re.findall(r"(?m)^RELEASE_\w+=(.*)",
                               (files / "deploy/lib/common.sh").read_text())
            if not named == tags == [f"hawser-database:{VERSION}{suffix}",
                                     f"hawser-pgpool:{VERSION}", f"hawser-pgbouncer:{VERSION}"]:
                yield f"{options}: {tags} are built, and {named} are deployed"
        for words in ("images --postgres", "images --postgres 18.1", "images --postgres 12",
                      "images --postgres --no-cache", "packages --postgres 18",
                      "images --postgres 18 --build-arg PG_MAJOR=17"):
            done = run(f"rm -f builds; tools/make-release {words}")
            if done.returncode != 1 or "--postgres" not in done.stderr or run("ls builds").stdout:
                yield f"{words}: {done.stderr}"


def the_build_keeps_an_older_pgbackrest_only_with_consent():
    mocks = {"apt-get": APT, "dpkg-query": 'echo "${INSTALLED:-2.55.1-1}"'}
    with with_mocks(mocks) as (_, run):
        def renew(release="trixie", **env):
            done = run(f"echo VERSION_CODENAME={release} >os-release; unshare -rm sh -ec 'mount "
                       f"--bind os-release /etc/os-release; {ROOT}/container/renew-pgbackrest'",
                       **env)
            return (done.returncode, "is installed" in done.stdout,
                    "ALLOW_OLD_PGBACKREST" in done.stderr)
        rows = [({}, (0, True, False)), ({"ALLOW_OLD_PGBACKREST": "on"}, (0, True, False)),
                ({"ALLOW_OLD_PGBACKREST": "yes"}, (1, False, True)),
                ({"INSTALLED": "2.59.0-1"}, (0, False, False)),
                ({"release": "bookworm"}, (0, False, False))]
        for obstacle in OBSTACLES:
            rows += [(obstacle, (1, False, True)),
                     (obstacle | {"ALLOW_OLD_PGBACKREST": "on"}, (0, False, True))]
        for given, wanted in rows:
            if (got := renew(**given)) != wanted:
                yield f"{given}: {got}, instead of {wanted}"


CHECKS = (release_files_are_made_again_beside_the_earlier_ones,
          another_postgresql_changes_only_the_database_image,
          the_build_keeps_an_older_pgbackrest_only_with_consent)
