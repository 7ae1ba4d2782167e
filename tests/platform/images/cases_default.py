"""The images as they are built without arguments, and docs/install/compose.md."""
import json
import re

from harness import ROOT, check, only_full, read, scenario, wait_for
import engines
from machine import AS_PLUGIN, COMPOSE, NODES
import pages

LIMITS_MB = {"database": 380, "pgpool": 120, "pgbouncer": 120}
LABELS = ("title", "description", "licenses", "version", "revision", "base.name")
PAGE = "docs/install/compose.md"
NEAREST_VECTOR = """cd /tmp
runuser -u postgres -- sh -ec 'initdb -N -A trust data; pg_ctl -D data -l log start' >/dev/null
psql -qAt -U postgres -c 'CREATE EXTENSION vector' \\
    -c "SELECT '[3,4]'::vector <-> '[0,0]', pg_jit_available()"
find /usr/lib -name 'libLLVM*' -o -name '*.bc'
"""


def check_images(machine, note, major, tag="latest", args=()):
    for target, limit in LIMITS_MB.items():
        image = machine.build(target, tag, args)
        about = machine.inspect(image)
        note(f"{image}: {about['Size'] / 1e6:.0f} MB")
        check(about["Size"] <= limit * 1e6, f"{image} is larger than {limit} MB")
        for name in LABELS:
            check(about["Config"]["Labels"].get(f"org.opencontainers.image.{name}"),
                  f"{image} has no label {name}")
        check("--health" in about["Config"]["Healthcheck"]["Test"], f"{image} has no health check")
        # What was left out must not keep a derived image from installing packages.
        programs = ("test -e /usr/share/zoneinfo/US/Eastern && pgbackrest version >/dev/null && "
                    "postgres -V" if target == "database" else "psql -V")
        said = machine.run_in(image, f"dpkg --audit; apt-get -qq check; {programs}")
        check(re.fullmatch(rf"\w+ \(PostgreSQL\) {major}\..*", said), f"{image}: {said}")


@scenario
def the_images_are_small_and_labelled(machine, note):
    """Debian 13 with PostgreSQL 17 and pgvector, and without the JIT compiler."""
    check_images(machine, note, 17)
    said = machine.run_in(machine.build("database"), NEAREST_VECTOR)
    check(said == "5|f", f"the distance, and what there is of the JIT compiler: {said}")


def lines_of(heading):
    """The blocks below a heading of the page. Nobody is at a terminal here."""
    return [text.replace(" exec db", " exec -T db") for _, text in pages.blocks(heading, PAGE)]


def check_as_confined_as_the_stack(machine):
    in_stack = re.findall(r"cap_add: \[(.*)\]", read(f"{ROOT}/deploy/stack.yml"))
    for service, wanted in zip(("db1", "pgpool"), in_stack):
        host = json.loads(machine.node.docker("inspect", machine.container(service)).stdout)[0][
            "HostConfig"]
        check({name.removeprefix("CAP_") for name in host["CapAdd"]} == set(wanted.split(", "))
              and host["CapDrop"] == ["ALL"] and host["ReadonlyRootfs"], f"{service}: {host}")
        check(all(port[0]["HostIp"] == "127.0.0.1" for port in host["PortBindings"].values()),
              f"{service} is open to the network")
        modes = machine.exec(service, "sh", "-c", "stat -c '%a %U' /run/secrets/*").stdout
        check(set(modes.splitlines()) == {"400 root"}, f"the secrets of {service}: {modes}")
    known = machine.exec("pgpool", "ls", "/run/secrets").stdout.split()
    check(known == ["pcp_pass", "pooler_secret"], f"the gateway has {known}")


@scenario
def compose_forms_a_cluster_that_fails_over_and_keeps_its_data(machine, _note):
    """The page's commands. A plain ./test has no time for those that stop it."""
    machine.load(machine.build("database"), machine.build("pgpool"))
    up, status = lines_of("Start")[0].splitlines()
    machine.shell(up)
    machine.wait_ready()
    check("Ready for a failover" in machine.shell(status).stdout, "the status is not ready")
    check_as_confined_as_the_stack(machine)
    wait_for("the defaults of three members", lambda: all(
        line in machine.status() for line in ("(HA_FAILOVER=auto)", "(HA_SYNC=quorum)")),
        90, 0.5, saw=machine.status)

    export, write = lines_of("Connect")[0].splitlines()
    login = f"export PGPASSWORD={machine.shell(export + '; echo $PGPASSWORD').stdout.strip()}\n"

    def through_gateway(command):
        said = []

        def works():
            said.append(machine.shell(login + command, check_status=False))
            return said[-1].returncode == 0
        wait_for("an answer through the gateway", works, 90, 0.5, saw=lambda: said[-1].stderr)
        return said[-1].stdout
    through_gateway(write)

    failure, ask, start = lines_of("A failure")[0].splitlines()
    machine.shell(failure)
    through_gateway(write.replace("notes", "later"))
    check("hello" in through_gateway(ask), "the table is gone")
    machine.shell(start)
    machine.wait_ready()
    if not machine.is_thorough:
        return

    down, remove = lines_of("Stop")[0].splitlines()
    machine.shell(down)
    machine.shell(up)
    check("hello" in through_gateway(ask.replace("notes", "later")), "the later table is gone")
    machine.node.docker("kill", *map(machine.container, (*NODES, "pgpool")))  # saves time
    machine.shell(remove)
    check(not machine.node.docker("volume", "ls", "-q").stdout, "volumes are left")


@only_full
def compose_founds_no_second_cluster_on_empty_volumes(machine, _note):
    """Two members start without their data, while the one that has them is off."""
    machine.load(machine.build("database"), machine.build("pgpool"))
    machine.compose("up --detach db1 db2 db3")
    machine.wait_ready()
    machine.sql("CREATE TABLE marks AS SELECT 1 AS n")
    wait_for("the row on db2", lambda: machine.sql("TABLE marks", "-m", "db2") == "1")
    machine.compose("down")
    machine.node.docker("volume", "rm", *[name for name in machine.node.docker(
        "volume", "ls", "-q").stdout.split() if name.endswith(("_db1", "_db3"))])
    machine.compose("up --detach --no-deps db1 db3")
    machine.wait_status("that the empty members wait", lambda said: "EMPTY" in said)
    check(machine.exec("db3", "hactl", "leader").returncode != 0, "an empty database serves")


@only_full
def compose_builds_the_same_images(machine, _note):
    """The builder reaches Debian's packages only in the host's network."""
    with open(f"{machine.lab.dir}/host.yml", "w", encoding="ascii") as f:
        f.write("services: {secrets: {build: {network: host}}, pgpool: {build: {network: host}}}\n")
    machine.builder.wait_build(machine.builder.begin(
        ["env", f"PATH={engines.BUILD_DOCKER.rpartition('/')[0]}",
         "HAWSER_DATABASE_IMAGE=hawser-database:compose",
         "HAWSER_PGPOOL_IMAGE=hawser-pgpool:compose",
         "bash", "-c", f"{AS_PLUGIN}; {COMPOSE} -f {f.name} build"], "compose", cwd=ROOT))
    for target in ("database", "pgpool"):
        check(machine.inspect(f"hawser-{target}:compose")["Id"] ==
              machine.inspect(machine.build(target))["Id"], f"Compose builds another {target}")
