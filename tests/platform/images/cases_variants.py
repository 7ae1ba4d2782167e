"""Images with build arguments: docs/install/images.md. Each other base compiles Hawser once
more."""
import json
import os
import re
import shlex

from harness import ROOT, LabError, check, only_full, wait_for
from cases_default import check_images
from machine import NODES
import pages

HERE = os.path.dirname(os.path.abspath(__file__))
PAGE = "docs/install/images.md"
BOOKWORM = ("DEBIAN=bookworm",)
DIFFERS = "the collation version (text sort order)"
HAS_CHANGED = f"the primary, but {DIFFERS} has changed"
WORDS = "CREATE TABLE words AS SELECT md5(n::text) AS w FROM generate_series(1, 1000) n; " \
        "CREATE UNIQUE INDEX words_w ON words (w)"
# Of what compiles differently there: `char` has no sign, and the files are those of other machines.
ARM_TESTS = ("codec", "text", "form", "history", "message", "command", "document", "lease",
             "lease_page", "pulse_page", "pcp_wire", "secrets")


@only_full
def wrong_build_arguments_are_refused_with_what_is_allowed(machine, _note):
    for argument, wanted in (("EXTENSIONS=postgiz", r"postgiz: no such .*Choose from .*pgvector"),
                             ("PG_MAJOR=16", r"PG_MAJOR=16: .*a BASE such as postgres:16"),
                             ("PG_MAJOR=12", "13 to 19"), ("JIT=yes", "must be on or off")):
        try:
            machine.build("database-packages", "wrong", [argument])
        except LabError as e:
            check(re.search(wanted, str(e)), f"{argument}: {e}")
        else:
            check(False, f"{argument} is accepted")


@only_full
def extensions_of_the_page_survive_a_switchover(machine, _note):
    """PostGIS, pgvector and TimescaleDB; also another locale, and the JIT compiler."""
    build, declare = (text for _, text in pages.blocks("Extensions", PAGE))
    machine.build_as_shown(build.replace(
        " -t ", " --build-arg LOCALES=de_DE.UTF-8 --build-arg JIT=on -t "))
    machine.compose("up -d", "hawser-database:geo")
    machine.wait_ready()
    for line in declare.splitlines():
        machine.hactl(*shlex.split(line)[1:])
        machine.wait_ready()
    machine.sql("ALTER DATABASE maps SET search_path = public, extensions")
    machine.sql("CREATE TABLE places (at timestamptz NOT NULL, p geometry, v vector(2));"
                "SELECT create_hypertable('places', 'at');"
                "INSERT INTO places VALUES (now(), 'POINT(3 4)', '[3,4]')", "-d", "maps")
    machine.sql("CREATE DATABASE german TEMPLATE template0 LOCALE 'de_DE.UTF-8'")
    machine.hactl("switchover", "db2")
    said = machine.sql("SELECT ST_Distance(p, 'POINT(0 0)'), v <-> '[0,0]', pg_jit_available() "
                       "FROM places", "-d", "maps")
    check(said.lower().split() == ["5", "5", "true"], said)


def check_on_top_of_official(machine, major, debian, suite=""):
    """Its volume becomes the cluster's data, and new containers find them again."""
    machine.builder.base_image(debian)
    kept, data = (("/var/lib/postgresql", f"/var/lib/postgresql/{major}/docker") if major >= 18
                  else ("/var/lib/postgresql/data",) * 2)
    official = machine.build("official", str(major), folder=f"{HERE}/official", args=(
        f"DEBIAN={debian}", f"SUITE={suite}", f"MAJOR={major}", f"KEPT={kept}", f"DATA={data}"))
    command = pages.blocks("On top of another image", PAGE)[0][1]
    machine.build_as_shown(re.sub(r"BASE=\S+", f"BASE={official}", command).replace(
        "-t hawser-database", f"-t hawser-database:{major}"))
    image = f"hawser-database:{major}"
    volumes = list(machine.inspect(image)["Config"]["Volumes"])
    check(volumes == ["/var/lib/postgresql"], f"the image has the volumes {volumes}")

    machine.load(official)
    machine.node.docker("run", "--rm", "-v", f"old:{kept}", official,
                        f"initdb; pg_ctl start; psql -c '{WORDS}'; pg_ctl stop", seconds=300)
    with open(f"{machine.lab.dir}/old.yml", "w", encoding="ascii") as f:
        json.dump({"services": {"db1": {"volumes": [f"old:{kept}"]}},
                   "volumes": {"old": {"external": True}}}, f)
    machine.env["PGDATA"] = data
    machine.compose(f"-f {f.name} up -d", image)
    machine.wait_ready()
    check(DIFFERS not in machine.status(), "the same library is reported as another one")
    machine.hactl("switchover", "db2")
    machine.sql("INSERT INTO words VALUES ('new');"
                "UPDATE pg_collation SET collversion = '2.17' WHERE collname = 'en_US.utf8'" + (
                    "; UPDATE pg_database SET datcollversion = '2.17' WHERE datname = 'postgres'"
                    if major >= 15 else ""))
    machine.compose("down")
    machine.compose(f"-f {f.name} up -d")
    machine.wait_ready()
    said = machine.sql("SELECT count(*), current_setting('server_version_num')::int / 10000 "
                       "FROM words")
    check(said.split() == ["1001", str(major)], said)
    machine.wait_status("the recorded version",
                        lambda said: f"{HAS_CHANGED}: postgres (2.17" in said)
    check("REINDEX INDEX public.words_w" in machine.hactl("reindex"), "the index was left out")
    machine.wait_status("no more of it", lambda said: "Ready" in said and DIFFERS not in said)


@only_full
def on_top_of_an_official_image_of_15(machine, _note):
    check_on_top_of_official(machine, 15, "bookworm")


@only_full
def on_top_of_an_official_image_of_13(machine, _note):
    check_on_top_of_official(machine, 13, "bookworm", "bullseye")


@only_full
def on_top_of_an_official_image_of_18(machine, _note):
    check_on_top_of_official(machine, 18, "trixie", "forky")


@only_full
def the_images_of_debian_12_are_small_and_labelled(machine, note):
    machine.builder.base_image("bookworm")
    check_images(machine, note, 15, "bookworm", BOOKWORM)


def two_libraries(machine):
    """PostgreSQL 15 with glibc 2.36, and with 2.41."""
    machine.builder.base_image("bookworm")
    old = machine.build("database", "bookworm", BOOKWORM)
    return old, machine.build("newer-libc", args=[f"IMAGE={old}"], folder=f"{HERE}/newer-libc")


@only_full
def another_c_library_is_reported_until_all_have_it_and_reindex_has_run(machine, _note):
    """First on one standby, then on all members."""
    def who_differs():
        return [name for name in NODES if "1" == re.search(
            r"^hawser_collation_differs\S* (\d)$",
            machine.exec(name, "curl", "-s", f"http://{name}:8008/metrics").stdout, re.M)[1]]
    old, new = two_libraries(machine)
    machine.compose("up -d", old)
    machine.wait_ready()
    machine.sql(WORDS)
    machine.compose("up -d --no-deps db2", new)
    machine.wait_status("it of the standby", lambda said: re.search(
        rf"db2.*streaming, but {re.escape(DIFFERS)} differs: postgres \(2.36, here 2.41\)", said))
    check(who_differs() == ["db2"], f"these differ: {who_differs()}")
    check("nothing to do" in machine.hactl("reindex"), "the primary has the old library")
    machine.compose("up -d")
    machine.wait_status("it of the primary", lambda said: HAS_CHANGED in said)
    machine.wait_ready()
    for line in pages.blocks("Another C library", PAGE)[2][1].splitlines():
        check("postgres: REINDEX INDEX public.words_w" in machine.hactl(*line.split()[1:]), line)
    wait_for("no member to differ", lambda: not who_differs(), 90, 1, saw=machine.status)
    machine.sql("CREATE EXTENSION amcheck; SELECT bt_index_check('words_w', true)")


@only_full
def a_deployment_refuses_another_c_library_and_another_major(machine, _note):
    """On a Swarm of one node, before any task is replaced."""
    old, new = two_libraries(machine)
    machine.load(old, new, machine.build("database"), machine.build("pgpool"))
    machine.lab.join(machine.node)
    with open(f"{machine.lab.dir}/hawser.env", "w", encoding="ascii") as f:
        f.write(f"PRIMARY_IP={machine.node.ip}\nPGPOOL_PUBLISH_MODE=host\n"
                "PGPOOL_ENDPOINT_MODE=dnsrr\nHAWSER_FIREWALL=off\n")

    def hawser(command, image, status=0):
        done = machine.shell(f"HAWSER_DATABASE_IMAGE={image} {command} --env {f.name} "
                             "--resolve-image never", check_status=False)
        check(done.returncode == status, f"{command}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr
    hawser("deploy/hawser secrets", old)
    hawser("deploy/hawser deploy --wait", old)
    said = hawser("deploy/hawser deploy", new, 1)
    check(re.search(r"has glibc 2.41 .* have glibc 2.36 libicu.*--new-collations", said), said)
    said = hawser("deploy/hawser check", "hawser-database", 1)
    check("your data needs PostgreSQL 15, which this image does not contain" in said, said)
    hawser("deploy/" + pages.blocks("Another C library", PAGE)[1][1].strip(), new)
    wait_for("the status to say it", lambda: HAS_CHANGED in machine.shell(
        f"deploy/hawser status --env {f.name}", check_status=False).stdout, 180, 2)


@only_full
def it_compiles_for_arm64_and_debian_has_its_packages(machine, note):
    """Unoptimized, without a warning; the programs start and unit tests pass under QEMU."""
    image = machine.build("arm64", args=[f"IMAGE={machine.build('tools')}"], folder=f"{HERE}/arm64")
    amd64, arm64, arm64_next = (set(machine.run_in(image, f"cat /offered/{name}").split())
                                for name in ("amd64", "arm64", "arm64-next"))
    there = arm64 | (arm64_next - amd64)  # only what this release lacks can come from the next
    for target in ("database", "pgpool", "pgbouncer"):
        wanted = machine.run_in(machine.build(target), "dpkg-query -W -f '${Package} '").split()
        missing = [p for p in wanted if p not in there and not p.startswith("hawser-without-")]
        check(not missing, f"for arm64, Debian lacks these packages of {target}: {missing}")
    script = f"""
        meson setup /build /src --cross-file /cross.ini --buildtype debug -Dwerror=true \\
            -Dc_args="-Wno-format-truncation -mbranch-protection=standard" >/dev/null
        cd /build
        module=fence/ha_fence/ha_fence_$(ls /usr/lib/postgresql).so
        programs="agent/shell/haagent tools/hactl/hactl tools/hapool/hapool"
        tests="{' '.join(f'tests/unit/test_{name}' for name in ARM_TESTS)}"
        ninja --quiet $programs fence/haguard tools/habackup/habackup $module $tests
        readelf -h $module | grep -q AArch64
        qemu-aarch64 agent/shell/haagent --version
        qemu-aarch64 tools/hactl/hactl --version
        qemu-aarch64 tools/hapool/hapool --help 2>&1 | grep usage
        for test in $tests; do qemu-aarch64 $test; done"""
    done = machine.builder.docker("run", "--rm", "--network", "none", "-v", f"{ROOT}:/src:ro",
                                  image, "sh", "-ec", script, check=False, seconds=1800)
    said = done.stdout + done.stderr
    check(done.returncode == 0, said[-3000:])
    note(f"{len(re.findall(r'^ok | OK ]', said, re.M))} unit tests passed under QEMU")
