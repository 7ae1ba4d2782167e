"""Ten years of a cluster, typed from the manual. Each scenario deploys a new stack."""
import os
import re
import time

from harness import ROOT, check, only_full
import extras
import pages
import stack as stacks
from cases_swarm_pgbouncer import VARIABLES as PGBOUNCER
from shared import copy_at_a_quick_pace, task_ids, wait_gateways, wait_replaced, wait_update
from stack import NAME, USER, GatewayWriter, labs

HACTL = f'hactl() {{ docker exec $(docker ps -qf name=/{NAME}_database.) hactl "$@"; }}; '
POSTGRES_UID = 999
READ_PORT = 6433


def remove_volume(node):
    """After a power cut, Swarm may forget a stopped container, which then holds the volume."""
    node.docker("container", "prune", "--force", "--filter",
                f"label=com.docker.swarm.service.name={NAME}_database", check=False)
    return node.docker("volume", "rm", "--force", f"{NAME}_database", check=False).returncode == 0


def remove_stack(stack):
    stack.close()
    stack.manager().docker("stack", "rm", NAME, check=False)
    for node in stack.lab.nodes:
        labs.wait_for(f"{node.name} to have nothing of the stack", lambda node=node: (
            remove_volume(node) and not
            node.docker("network", "ls", "-q", "--filter", f"name={NAME}_").stdout), 200, 0.5)


def label(stack, node, is_database):
    stack.manager().docker("node", "update", "--label-add", f"database={str(is_database).lower()}",
                           node.name)


def edit(stack, **changes):
    stack.env.update(changes)
    stack.reader.write_file({k: v for k, v in stack.variables().items() if v is not None})


def start_over(stack, n_members=3, is_forgotten=True, **env):
    """No stack and no data; the reader's hawser.env has these variables."""
    remove_stack(stack)
    if is_forgotten:
        stack.manager().docker("config", "rm", f"{NAME}_cluster", f"{NAME}_defaults", check=False)
    stack.members, stack.primary = stack.lab.nodes[:n_members], stack.lab.nodes[0]
    stack.failover = "auto"
    stack.env = {k: v for k, v in stack.env.items()
                 if k.endswith("_SECRET") and k not in extras.VARIABLES}
    for node in stack.lab.nodes:
        label(stack, node, node in stack.members)
    copy_at_a_quick_pace(f"{stack.reader.dir}/deploy", health_s=10)
    stack.reader.functions = HACTL
    stack.reader.machines = list(stack.lab.nodes)
    edit(stack, **{"HA_LEASE_MS": "8000", **env})


def says(said, *texts):
    for text in texts:
        check(text in said, f"{text!r} is not said in:\n{said}")
    return said


def update(stack, command="deploy/hawser deploy", **changes):
    """A deployment that replaces every database."""
    old = task_ids(stack).values()
    edit(stack, **changes)
    stack.reader.shell(command)
    wait_replaced(stack, "database", len(stack.members), old)
    wait_update(stack, "completed")
    return stack.wait_healthy()


def repository(stack, name):
    path = f"{stack.dir}/{name}"
    stacks.remove(path)
    os.mkdir(path)
    os.chown(path, POSTGRES_UID, POSTGRES_UID)
    return path


def wait_backup(stack):
    """The first of these data, which nobody has asked for."""
    def backups():
        return (stack.status(stack.wait_primary()) or {}).get("backups", {})
    labs.wait_for("the first backup", lambda: backups().get("backup", {}).get("is_good") and
                  not backups()["job"]["kind"], 240, 1, saw=backups)


def archive(stack):
    primary = stack.wait_primary()
    name = stack.sql(primary.ip, "SELECT pg_walfile_name(pg_switch_wal())", check_status=True)
    labs.wait_for(f"{name} to be archived", lambda: stack.sql(
        primary.ip, f"SELECT last_archived_wal >= '{name}' FROM pg_stat_archiver") == "t", 120, 0.5)


@only_full
def a_dropped_table_comes_back_in_a_new_stack(stack, note, _is_full):
    """A standby's backup, the monthly drill, and a restore to the moment before a mistake."""
    reader, backups = stack.reader, repository(stack, "backups")
    start_over(stack, HA_BACKUP=backups)
    reader.shell("deploy/hawser deploy --wait")
    primary = stack.wait_ready()
    wait_backup(stack)
    stack.sql(primary.ip, "CREATE TABLE orders AS SELECT 1 AS n", check_status=True)
    says(reader.shell("hactl backup"), "(incr)")
    by = stack.status(primary)["backups"]["backup"]["node"]
    check(by != primary.name, "no standby could make the backup")
    stack.sql(primary.ip, "INSERT INTO orders VALUES (2)", check_status=True)
    moment = stack.sql(primary.ip, "SELECT to_json(now()) #>> '{}'", check_status=True)
    stack.sql(primary.ip, "DROP TABLE orders", check_status=True)
    archive(stack)

    reader.open("Checking backups", pages.BACKUPS)
    says(reader.type(), "full", "all checksums match", "replayed to")
    cluster = stack.status(primary)["cluster_id"]
    remove_stack(stack)
    begun = time.monotonic()
    reader.open("Point-in-time recovery", pages.BACKUPS)
    says(reader.shell(re.sub(r"s3://\S+ --time \S+", f"{backups} --time {moment}",
                             reader.next_block("").strip())), f"of cluster {cluster}")
    # The last block needs a bucket with versions. The suite backup tests that restore.
    check("--as-of" in reader.next_block(""), "the page has another block")
    note(f"deploy/hawser restore: {time.monotonic() - begun:.0f} s")
    primary = stack.wait_ready()
    check(stack.status(primary)["cluster_id"] != cluster, "it has the id of the old cluster")
    wait_gateways(stack, primary)
    check(stack.gateway(primary)("SELECT sum(n) FROM orders") == "3", "the table is not as it was")
    wait_backup(stack)
    # The end of the restore's variables restarts no task, so another change has to.
    primary = update(stack, HA_HOOK_TIMEOUT_MS="9000")
    check(stack.sql(primary.ip, "SELECT sum(n) FROM orders") == "3", "a deployment lost the data")


@only_full
def an_image_is_built_anew_and_deployed(stack, _note, _is_full):
    """As for a minor version, under a writer. No registry is reached, so nothing is pulled."""
    start_over(stack)
    stack.reader.shell("deploy/hawser deploy --wait")
    stack.create_ledger()
    build = "docker build --no-cache --target database -t hawser-database:NEW ."
    stack.builder.wait_build(pages.build(stack.builder, build, stack.build_args, tag="years"), 1800)
    stack.lab.load(stack.builder.run_dir, "hawser-database:NEW", name="anew")
    writers = stack.write(threads=1, pause_ms=100)
    writers.wait_acks(labs.boottime_ns())
    update(stack, HAWSER_DATABASE_IMAGE="hawser-database:NEW")
    writers.wait_acks(labs.boottime_ns())
    writers.finish()


def with_debians_majors(commands):
    """The page goes from 17 to 18, whose image needs a registry. Debian itself has 15 and 17."""
    commands = commands.replace("-t hawser-database:17 ",
                                "--build-arg DEBIAN=bookworm -t hawser-database:17 ")
    commands = commands.replace("--build-arg BASE=postgres:18-trixie ", "")
    return commands.replace("17", "15").replace("18", "17")


def build_both_majors(stack):
    """As docs/guide/upgrades.md says. -> the image with 15, and the one with 15 and 17"""
    page = pages.read(f"{ROOT}/{pages.UPGRADES}").replace("\\\n", "")
    lines = re.findall(r"^    (docker build .*)$", with_debians_majors(page), re.M)
    old, new, both = (re.search(r"-t (\S+)", line)[1] for line in lines)
    stack.builder.base_image("bookworm")
    stack.builder.base_image("trixie")
    for line in lines:
        stack.builder.wait_build(pages.build(stack.builder, line, tag="years"), 1800)
    stack.lab.load(stack.builder.run_dir, old, new, both, name="majors")
    return old, both


def check_all_run(stack, major, sums):
    for node in stack.members:
        seen = stack.sql(node.ip, "SELECT current_setting('server_version_num')::int / 10000, "
                         "md5(string_agg(word, '' ORDER BY word COLLATE \"C\")) FROM words")
        check(seen == f"{major}|{sums}", f"{node.name} has {seen}")


@only_full
def from_debian_12_and_postgresql_15_to_13_and_17(stack, note, _is_full):
    """The image with both, a new C library, the upgrade behind Pgpool, and backups throughout."""
    reader = stack.reader
    old, both = build_both_majors(stack)
    start_over(stack, HA_BACKUP=repository(stack, "backups"), HAWSER_DATABASE_IMAGE=old)
    reader.shell("deploy/hawser deploy --wait")
    primary = stack.wait_ready()
    stack.sql(primary.ip, "CREATE TABLE words (word text PRIMARY KEY); INSERT INTO words SELECT "
              "md5(i::text) FROM generate_series(1, 5000) i", check_status=True)
    sums = stack.sql(primary.ip, "SELECT md5(string_agg(word, '' ORDER BY word COLLATE \"C\")) "
                     "FROM words", check_status=True)
    wait_backup(stack)

    edit(stack, HAWSER_DATABASE_IMAGE=both)
    says(reader.shell("! deploy/hawser deploy"), "text may sort differently")
    update(stack, "deploy/hawser deploy --new-collations")
    check_all_run(stack, 15, sums)
    reader.shell("hactl reindex")
    says(reader.shell("hactl backup"), "(incr)")  # a later pgBackRest continues the repository

    primary = stack.wait_ready()
    wait_gateways(stack, primary)
    writer, begun = GatewayWriter(stack, primary), time.monotonic()
    writer.wait_write(begun)
    reader.open("An image with both versions", pages.UPGRADES)
    commands = with_debians_majors(reader.next_block("")).splitlines()
    says("".join(map(reader.shell, commands)),
         "has passed all checks", "can no longer be undone", "is deleting the old")
    writer.wait_write(time.monotonic())
    writer.stop()
    note(f"writes through Pgpool stood still for {writer.longest_gap(begun):.1f} s")
    primary = stack.wait_ready()
    rows = int(stack.sql(primary.ip, "SELECT count(*) FROM through", check_status=True))
    check(rows >= len(writer.acks), f"{rows} rows of {len(writer.acks)} acknowledged ones")
    check_all_run(stack, 17, sums)
    wait_gateways(stack, primary)

    wait_backup(stack)
    says(reader.shell("hactl backups --json"), '"major": 15', '"major": 17')
    says(reader.shell("hactl backup; hactl backups verify; hactl backups drill"),
         "(incr)", "all checksums match", "replayed to")
    update(stack, HAWSER_DATABASE_IMAGE="hawser-database:17")
    check_all_run(stack, 17, sums)


def roles(stack):
    return {m["address"]: m["role"] for m in stack.status(stack.wait_primary())["members"]}


@only_full
def a_reader_is_added_and_gets_a_vote(stack, _note, _is_full):
    """READER_IPS on a running stack: it is copied and read; as a voter it becomes the primary."""
    reader = stack.reader
    first, second, third = stack.lab.nodes[:3]
    start_over(stack, 2)
    reader.shell("deploy/hawser deploy --wait")
    stack.create_ledger()
    stack.wait_healthy()
    label(stack, third, True)
    stack.members.append(third)
    edit(stack, REPLICAS_IP=second.ip, READER_IPS=third.ip)
    reader.open("Adding readers", "docs/guide/read-replicas.md")
    reader.type()
    wait_gateways(stack, stack.wait_healthy())
    check(roles(stack)[third.ip] == "reader", f"the roles are {roles(stack)}")
    says(reader.shell("deploy/hawser status"), "Reader")
    says(reader.shell(f"! deploy/hawser declare {third.name}"), "is a reader")
    started = stack.sql(third.ip, "SELECT pg_postmaster_start_time()", check_status=True)
    labs.wait_for("a read of the reader through Pgpool", lambda: stack.sql(
        stack.with_gateway(first).ip, "SELECT pg_postmaster_start_time()",
        port=stacks.READ_PORT) == started, 120)

    writers = stack.write(threads=1, pause_ms=100)
    writers.wait_acks(labs.boottime_ns())
    edit(stack, REPLICAS_IP=f"{second.ip},{third.ip}", READER_IPS=None)
    reader.shell("deploy/hawser deploy --wait")
    labs.wait_for("the vote", lambda: roles(stack)[third.ip] != "reader", 120, 1)
    reader.shell(f"deploy/hawser declare {third.name}")
    writers.wait_acks(labs.boottime_ns(), third.ip)
    writers.finish()
    stack.wait_ready(third)


def start_other_site(stack, node, ours):
    """A cluster of one member in a plain container, with the secrets of the stack."""
    secrets = {variable: stack.in_container(ours[0], "cat", f"/run/secrets/{file}").stdout.strip()
               for variable, file in (labs.SECRETS[p] for p in ("superuser", "replication",
                                                                "cluster", "pooler"))}
    env = {"PRIMARY_IP": node.ip, "NODE_IP": node.ip, "POSTGRES_USER": USER, "HA_LEASE_MS": "8000",
           "HA_OTHER_SITE": ",".join(n.ip for n in ours), "REPLICATION_USER": "repuser", **secrets}
    node.docker("run", "--detach", "--rm", "--name", "other_site", "--network", "host",
                *[w for name in env for w in ("--env", name)], stacks.IMAGES[0], env=env)
    labs.wait_for("the other site", lambda: stack.sql(
        node.ip, "CREATE TABLE marks AS SELECT 1 AS n") is not None, 180, 1)


def wait_reads(stack, wanted):
    """Swarm prefers the nodes without a database for PgBouncer."""
    for port in (stacks.GATEWAY_PORT, READ_PORT):
        labs.wait_for(f"a read at port {port}", lambda port=port: wanted in [
            stack.sql(n.ip, "SELECT sum(n) FROM marks", port=port)
            for n in stack.lab.nodes], 180, 1)


@only_full
def a_standby_cluster_serves_reads_until_its_site_is_lost(stack, _note, _is_full):
    """deploy --wait, declare and rotate end there; both gateways read, and write afterwards."""
    reader = stack.reader
    first, second, far = stack.lab.nodes[:3]
    stack.build_and_load(ROOT, "pgbouncer", stack.build_args)
    start_over(stack, 2, STANDBY_OF=far.ip, HA_BACKUP=repository(stack, "backups"),
               **PGBOUNCER | {"HA_WAIT_MS": None})
    reader.shell("deploy/hawser deploy --gateway both")
    wait_replaced(stack, "database", 2)
    try:
        start_other_site(stack, far, stack.members)
        for _ in ("waits for the job", "has nothing new to declare"):
            reader.shell("deploy/hawser deploy --wait")
        says(reader.shell("deploy/hawser status"), "a standby cluster")
        wait_reads(stack, "1")
        check(stack.gateway(first)("INSERT INTO marks VALUES (8)") is None, "it has taken a write")
        reader.shell(f"deploy/hawser declare {second.name}")
        check(stack.status(second)["site"]["standby_leader"] == second.ip, "it has not moved")
        stack.primary = second
        edit(stack)
        says(reader.shell("! deploy/hawser rotate pooler"), "--from FILE at both sites")
        says(reader.shell("deploy/hawser rotate pcp", seconds=1200), "is no longer accepted")
        stack.sql(far.ip, "INSERT INTO marks VALUES (2)", check_status=True)
        wait_reads(stack, "3")
        labs.wait_for("both members in each Pgpool", lambda: all(
            [role for status, role in stack.pool_nodes(n).values() if status != "down"] ==
            ["standby"] and len(stack.pool_readers(n)) == 2 for n in stack.on()), 120, 1,
            saw=lambda: stack.pool_nodes(first))
    finally:
        far.docker("kill", "other_site", check=False)
    labs.wait_for("the loss to be seen", lambda: not stack.status(
        stack.primary)["site"].get("other", {}).get("primary"), 120, 1)
    reader.open("A lost site", pages.SITES)
    says(reader.type(), "last responded", "promoted")
    primary = stack.wait_healthy()
    wait_gateways(stack, primary)
    for port in (stacks.GATEWAY_PORT, 6432):
        labs.wait_for(f"a write at port {port}", lambda port=port: any(
            stack.sql(n.ip, "INSERT INTO marks VALUES (4) RETURNING n", port=port)
            for n in stack.lab.nodes), 120, 1)
    wait_backup(stack)
