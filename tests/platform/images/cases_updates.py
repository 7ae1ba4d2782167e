"""Security updates reach the images, and a newer Pgpool-II works: docs/guide/security.md."""
import os
import pathlib
import re
import shlex
import tempfile

from harness import ROOM, Skip, check, only_full, wait_for
from cases_default import lines_of
import lab as labs
import pages
import programs

IMAGES = "docs/install/images.md"
FIXED_PGPOOL = (4, 7, 3)
# Of the suite gateway: the sessions, the logins, and the PCP that the agents speak.
GATEWAY_CASES = ("cases_advisories.", "cases_passing.", "cases_differential.",
                 "cases_pgpool_clients.", "cases_access_matrix.", "cases_pgpool.our_pcp",
                 "cases_pgpool.writes_follow")


def pending_updates(machine, image):
    said = machine.builder.docker(
        "run", "--rm", "--network", "host", "--entrypoint", "sh", image, "-ec",
        "apt-get update -qq --error-on=any; apt-get --simulate upgrade", seconds=300).stdout
    return re.findall(r"^Inst (\S+)", said, re.M)


@only_full
def a_rebuild_also_updates_the_packages_of_the_base(machine, note):
    """Without the cache, up to the stage with the packages. No registry has a base to pull."""
    behind = pending_updates(machine, machine.builder.base_image("trixie"))
    if not behind:
        raise Skip("Debian has no update for a package of the base image at present")
    note(f"the base lacks updates of {behind}")
    for target in "database", "pgpool", "pgbouncer":
        image = f"hawser-{target}-packages:updated"
        machine.build_as_shown(f"docker build --no-cache --target {target}-packages -t {image} .")
        behind = pending_updates(machine, image)
        check(not behind, f"the image {target} lacks updates of {behind}")


def newer_pgpool(machine):
    """Builds the image as the page says, and returns its name."""
    machine.builder.base_image("sid")
    command = pages.blocks("A newer Pgpool-II", IMAGES)[0][1]
    machine.build_as_shown(command)
    return re.search(r" -t (\S+)", command)[1]


@only_full
def an_image_with_a_newer_pgpool_serves_the_default_database(machine, note):
    image = newer_pgpool(machine)
    said = machine.run_in(image, "pgpool --version 2>&1")
    note(f"{said}; {machine.inspect(image)['Size'] / 1e6:.0f} MB")
    check(tuple(map(int, re.findall(r"\d+", said)[:3])) >= FIXED_PGPOOL, said)
    machine.load(image)
    machine.env["HAWSER_PGPOOL_IMAGE"] = image
    machine.compose("up -d", machine.build("database"))
    machine.wait_ready()
    connect = lines_of("Connect")[0]
    for table in "before", "after":
        wait_for("a write through the gateway", lambda table=table: machine.shell(
            connect.replace("notes", f"{table}_it"), check_status=False).returncode == 0, 90, 0.5)
        done = machine.exec("pgpool", "hapool", "--health")
        check(done.returncode == 0, f"sessions do not pass by: {done.stdout}{done.stderr}")
        if table == "before":
            machine.hactl("switchover", "db2")
    check(said in machine.exec("pgpool", "sh", "-c", "pgpool --version 2>&1").stdout,
          "Compose runs another image")


def export_programs(machine, image, place):
    """Scripts in `place` that run the image's Pgpool and its tools with the image's libraries,
    because this machine's C library is too old for them."""
    root = pathlib.Path(place, "root")
    root.mkdir()
    container = machine.builder.docker("create", image).stdout.strip()
    try:
        machine.builder.docker("export", "-o", f"{place}/root.tar", container, seconds=300)
    finally:
        machine.builder.docker("rm", container)
    labs.run("tar", "-C", str(root), "-xf", f"{place}/root.tar", "usr/lib", "usr/sbin")
    loader = next(root.glob("usr/lib/*-linux-gnu/ld-linux*"))
    libraries = f"{loader.parent}:{root}/usr/lib"  # The library of the PCP tools is in the second.
    for program in root / "usr/sbin/pgpool", *root.glob("usr/sbin/pcp_*"):
        # A process is named after the file that was run, and the tests look for these names.
        renamed = loader.with_name(program.name)
        os.link(loader, renamed)
        command = shlex.join(map(str, (renamed, "--library-path", libraries, program)))
        script = pathlib.Path(place, program.name)
        script.write_text(f'#!/bin/sh\nexec {command} "$@"\n', encoding="utf-8")
        script.chmod(0o755)


@only_full
def sessions_and_logins_work_with_the_newer_pgpool(machine, note):
    with tempfile.TemporaryDirectory(dir=ROOM) as place:
        os.chmod(place, 0o755)
        export_programs(machine, newer_pgpool(machine), place)
        env = {**os.environ, "HAWSER_PGPOOL": f"{place}/pgpool", "HAWSER_PCP_TOOLS": place}
        for cases in GATEWAY_CASES:
            programs.run_counting(lambda _, counts, cases=cases: note(f"{cases} {counts}"),
                                  "./test", "--no-build", "gateway", "--only", cases, env=env)
