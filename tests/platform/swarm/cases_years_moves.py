"""Data and members move, typed from the manual. Each scenario deploys a new stack."""
import contextlib
import shlex
from concurrent.futures import ThreadPoolExecutor

from harness import check, only_full
import pages
import sshd
import stack as stacks
from cases_years import edit, says, start_over, update
from shared import load_images, wait_gateways
from stack import USER, labs

IMPORT = "docs/install/import.md"


def remove_from_swarm(stack, dead):
    """-> the command with which a machine joins"""
    stack.reader.open("Replacing a dead machine", pages.MEMBERS, machines=stack.on())
    said = stack.reader.shell(stack.reader.next_block("").replace("NODE", dead.name))
    return next(line for line in said.splitlines() if "swarm join --token" in line)


@only_full
def a_dead_primary_is_replaced_by_a_machine_with_another_address(stack, _note, _is_full):
    reader = stack.reader
    start_over(stack)
    reader.shell("deploy/hawser deploy --wait")
    stack.create_ledger()
    dead = stack.wait_ready()
    dead.power_off()
    successor = stack.wait_primary()
    stack.members.remove(dead)
    writers = stack.write(threads=1, pause_ms=100)
    writers.wait_acks(labs.boottime_ns())
    stack.manager()
    join = remove_from_swarm(stack, dead)
    new = stack.lab.add_node()
    try:
        reader.shell(join, new)
        labs.wait_for(f"{new.name} to join", lambda: f"{new.name} Ready" in stack.ask_swarm(
            "node", "ls", "--format", "{{.Hostname}} {{.Status}}"), 180, 1)
        sshd.start(stack.lab, new)
        reader.shell("deploy/hawser distribute")
        stack.members.append(new)
        stack.primary = successor
        edit(stack)
        reader.shell("deploy/hawser deploy --wait --force")
        stack.wait_ready(successor)
        listed = {m["address"] for m in stack.status(successor)["members"]}
        check(listed == {n.ip for n in stack.members}, f"the members are {listed}")
        writers.finish()
        rows = stack.sql(successor.ip, "SELECT count(*) FROM hawser_ledger", check_status=True)
        reader.shell(f"deploy/hawser declare {new.name}")
        wait_gateways(stack, stack.wait_ready(new))
        check(stack.gateway(new)("SELECT count(*) FROM hawser_ledger") == rows, "rows are missing")
    finally:  # the later scenarios count on the first three machines
        dead.remove_disk()
        dead.power_on()
        load_images(stack, dead)
        reader.shell(join, dead)


@contextlib.contextmanager
def plain_server(node):
    """A PostgreSQL without Hawser and without TLS. -> a way to type there as its owner"""
    def type_there(script, **more):
        return node.docker("exec", "-i", "source", "sh", "-ec", script, **more).stdout.strip()

    node.docker("run", "--detach", "--rm", "--name", "source", "--network", "host", "--init",
                "--user", "postgres", "--workdir", "/tmp", "--env", "PGDATA=/tmp/data", "--env",
                f"PGUSER={USER}", "--env", "PGHOST=/tmp", "--no-healthcheck", "--entrypoint",
                "sleep", stacks.IMAGES[0], "infinity")
    try:
        type_there(f"initdb --no-sync -U {USER} --auth-host scram-sha-256\n"
                   "echo \"listen_addresses = '*'\" >>data/postgresql.conf\n"
                   "echo \"unix_socket_directories = '/tmp'\" >>data/postgresql.conf\n"
                   "echo 'logging_collector = on' >>data/postgresql.conf\n"
                   "pg_ctl -l log start; createdb")
        yield type_there
    finally:
        node.docker("kill", "source", check=False)


@only_full
def a_running_server_is_imported(stack, _note, _is_full):
    reader, far = stack.reader, stack.lab.nodes[2]
    start_over(stack, 2, STANDBY_OF=far.ip, HA_SOURCE_SSLMODE="disable")

    def type_block():
        return reader.shell(reader.next_block("").strip())

    def repeat_block():
        command = reader.next_block("").strip()
        labs.wait_for(command, lambda: "is well" in reader.shell(
            f"! {command} || echo is well"), 240, 1, saw=lambda: reader.shell(f"{command} || true"))

    def write(n):
        at_source("psql -c " + shlex.quote(f"INSERT INTO marks VALUES ({n})"))

    with plain_server(far) as at_source:
        at_source("psql -c 'CREATE TABLE marks AS SELECT 1 AS n'")
        reader.shell("deploy/hawser deploy")
        labs.wait_for("the cluster to look for the source", lambda: "other" in (
            stack.status(stack.primary) or {}).get("site", {}), 240, 1)
        reader.open("2.", IMPORT)
        type_block()
        at_source("cat >import.sql", input=reader.shell("cat import.sql"))
        at_source(reader.next_block(""))
        for step in "3.", "4.":
            reader.open(step, IMPORT)
            repeat_block()
        reader.next_block("text")
        write(2)
        labs.wait_for("the second member", lambda: reader.shell(
            "hactl list || true").count("streaming") == 2, 240, 1)

        reader.open("5.", IMPORT)
        cutover = ThreadPoolExecutor(1).submit(
            reader.shell, reader.next_block("").strip() + " 2>&1 | tee cutover.log")
        labs.wait_for("the cut-over to be ready", lambda: cutover.done() or "all checks passed" in
                      reader.shell("cat cutover.log 2>&1 || true"), 120, 1)
        write(4)
        at_source(reader.next_block("").replace("restart", "-l log restart"))
        says(cutover.result(), "no data was lost", f"{far.ip} is read-only")
        reader.next_block("text")
        reader.open("6.", IMPORT)
        repeat_block()  # the superuser gets its password a second after the promotion

    primary = update(stack, STANDBY_OF=None, HA_SOURCE_SSLMODE=None)
    through = stack.gateway(primary)
    labs.wait_for("a write through a gateway",
                  lambda: through("INSERT INTO marks VALUES (8) RETURNING n"), 120, 1)
    check(through("SELECT sum(DISTINCT n) FROM marks") == "15", "a row of the source is missing")
