"""The release files: one command makes them in a clone, and Docker's pages install from them."""
import functools
import glob
import json
import os
import re
import shutil
import tempfile

from harness import ROOT, Missing, check, only_full, read
import clones
import engines
import lab as labs
import official
import pages
import sshd
import stack as stacks

NAME = f"hawser-{clones.VERSION}"
IMAGES = ("hawser-database", "hawser-pgpool", "hawser-pgbouncer")
COMPOSE = "docs/install/compose.md"


def make(clone, command, bases=()):
    builder = engines.Builder()
    try:
        engines.start(builder)
        builder.base_image("trixie")
        for image in bases:
            official.provide(builder, image)
        path = f"{os.path.dirname(engines.BUILD_DOCKER)}:{os.environ['PATH']}"
        builder.wait_build(builder.begin(["env", f"PATH={path}", "bash", "-c",
                                          f"{command} --network host"], "release", cwd=clone), 2100)
    finally:
        builder.down()


@functools.cache
def release(command="", bases=(), name=NAME):
    """Their directory; the clone is gone. They are kept while only tests change."""
    command = command or pages.blocks("Build the files", clones.RELEASE)[1][1].strip()
    if engines.missing():
        raise Missing(engines.missing())
    engines.sweep()
    place = f"{ROOT}/build/packages/{'-'.join(['release', *command.split()[1:]])}"
    with tempfile.TemporaryDirectory(dir="/var/tmp") as room:
        clone = clones.clone(room)
        made_of = os.environ.get("DEB_BUILD_OPTIONS", "") + re.sub(
            r".*\ttests\n", "", labs.run("git", "-C", clone, "ls-tree", "HEAD").stdout)
        if read(f"{place}/made-of").strip() != made_of.strip():
            shutil.rmtree(place, ignore_errors=True)
            make(clone, command, bases)
            check(os.listdir(f"{clone}/build-release") == [name], "a part of the work is left")
            check(not labs.run("git", "-C", clone, "status", "--short").stdout, "the clone changed")
            shutil.move(f"{clone}/build-release", place)
            labs.write_private(f"{place}/made-of", made_of)
    return f"{place}/{name}"


def earlier_release(commit):
    """The directory of that release's files, which is kept for all later runs."""
    place = f"{engines.CACHE}/release-files-{commit}"
    if not os.path.exists(place):
        os.makedirs(engines.CACHE, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=engines.CACHE) as clone:
            labs.run("git", "clone", "-q", ROOT, clone)
            labs.run("git", "-C", clone, "checkout", "-q", commit)
            make(clone, "tools/make-release images")
            os.rename(*glob.glob(f"{clone}/build-release/*"), place)
    return place


@only_full
def one_command_makes_the_release_files(run):
    """Each has a checksum, and the bills of materials name the version and the commit."""
    files = release()
    found = {path for path in glob.glob("**", root_dir=files, recursive=True)
             if os.path.isfile(f"{files}/{path}")}
    listed = {line[66:] for line in read(f"{files}/SHA256SUMS").splitlines()}
    check(found - listed == {"SHA256SUMS"}, f"without a checksum: {found - listed}")
    check("manual/search/search_index.js" in found, "the manual is missing")
    for image in IMAGES:
        packages = {p["name"]: p for p in
                    json.loads(read(f"{files}/{image}.spdx.json"))["packages"]}
        check(packages[image]["versionInfo"] == clones.VERSION and "libc6" in packages and
              packages["hawser"]["sourceInfo"] == f"revision {read(f'{files}/REVISION').strip()}",
              f"{image}: {packages['hawser']}")
        manifest = labs.run("tar", "-xOf", f"{files}/{image}.tar.gz", "manifest.json").stdout
        check([each["RepoTags"] for each in json.loads(manifest)] ==
              [[f"{image}:{clones.VERSION}"]], f"{image} has other tags: {manifest}")
        run.note(f"{image}.tar.gz: {os.path.getsize(f'{files}/{image}.tar.gz') / 1e6:.0f} MB")
    bare = labs.run("grep", "-rE", r"(:-|=)hawser-(database|pgpool|pgbouncer)($|[^:])|^ *build:",
                    f"{files}/deploy", check=False).stdout
    check(not bare, f"the stack files want images that the release has not: {bare}")


def reader_of(lab, files):
    """A reader who has the release files in place of a clone."""
    reader = pages.Reader(lab, {" exec db": " exec -T db"})
    shutil.rmtree(f"{reader.dir}/deploy")
    shutil.copytree(files, reader.dir, dirs_exist_ok=True)
    return reader


def on_engines(run, count, follow, engine_args="", files=None, profile=engines.Engines):
    files = files or release()
    lab = profile(nodes=count, managers=count, engine_args=engine_args)
    try:
        engines.start(lab)
        lab.up_others()
        follow(lab, reader_of(lab, files))
    finally:
        lab.down(keep_logs=run.is_kept)


def wait_said(reader, command, text):
    said = []

    def says():
        said.append(reader.shell(f"{command} || true"))
        return text in said[-1]
    labs.wait_for(f"`{command}` to say {text!r}", says, 240, 1, saw=lambda: said[-1])


def follow_swarm(lab, reader):
    def edit(*more):
        path = f"{reader.dir}/deploy/hawser.env"
        text = read(path)
        for line in (*reader.next_block("ini").splitlines(), *more):
            text, n = re.subn(rf"^#?{line.partition('=')[0]}=.*$", line, text, flags=re.M)
            check(n == 1, f"hawser.env has no place for {line}")
        labs.write_private(path, text)

    def wait_ready():
        wait_said(reader, "deploy/hawser status", "Ready for a failover")
    first, second, _ = lab.nodes
    reader.form_swarm()
    sshd.start(lab, *lab.nodes)
    reader.open("3.", pages.BY_HAND)
    edit("PGPOOL_DEPLOY_MODE=global",  # without a routing mesh, each machine needs a gateway
         "PGPOOL_NUM_INIT_CHILDREN=16", "HA_FAILOVER=declared",
         f"HAWSER_FIREWALL_ALLOW={engines.NET}.1",  # the lab's client
         *(f"{name}={value}" for name, value in stacks.WITHOUT_IPVS.items()))
    reader.type()
    reader.open("4.", pages.BY_HAND)
    reader.next_block("")  # a random password will do
    reader.type()
    for step in ("5.", "6.", "7."):
        reader.open(step, pages.BY_HAND)
        reader.type()
    wait_said(reader, reader.next_block("").strip(), "SELECT 1")
    wait_ready()
    reader.open("8.", pages.BY_HAND)
    reader.type()
    edit()
    reader.type()
    wait_ready()
    second.power_off()
    reader.open("9.", pages.BY_HAND)
    wait_said(reader, reader.next_block("").strip(), "No primary")
    edit()
    reader.type()
    ask = reader.next_block("").strip()
    wait_said(reader, ask.replace("TABLE notes", "CREATE TABLE later ()"), "CREATE TABLE\n")
    check("hello" in reader.shell(ask), "the table is gone")
    images = first.docker("ps", "--format", "{{.Image}}").stdout.split()
    check({image.rpartition("-")[0] for image in images} ==
          {f"{image}:{clones.VERSION}" for image in IMAGES[:2]}, f"{images} run")


@only_full
def a_swarm_from_the_release_files_fails_over(run):
    """An installation by hand, on three engines that have no image and reach no registry."""
    on_engines(run, 3, follow_swarm)


def follow_compose(lab, reader):
    if labs.run("docker", "compose", "version", check=False).returncode != 0:
        reader.names["docker compose"] = "docker-compose"
    reader.names["psql"] = f"nsenter --net=/proc/{lab.nodes[0].init.pid}/ns/net psql"
    reader.open("The images", COMPOSE)
    reader.type()
    reader.open("Start", COMPOSE)
    up, status = reader.next_block("").splitlines()
    reader.shell(up)
    wait_said(reader, status, "without data loss")
    reader.open("Connect", COMPOSE)
    login, write = reader.next_block("").splitlines()
    reader.shell(login)
    wait_said(reader, write, "SELECT 1")
    reader.open("A failure", COMPOSE)
    failure, ask, _ = reader.next_block("").splitlines()
    reader.shell(failure)
    wait_said(reader, write.replace("notes", "later"), "SELECT 1\n")
    wait_said(reader, ask, "hello")


@only_full
def compose_from_the_release_files_fails_over(run):
    on_engines(run, 1, follow_compose)
