"""docs/install/migasfree.md, typed beside an application that writes all the time."""
import contextlib
import copy
import functools
import runpy
import shlex
import sys

from harness import ROOT, check, only_full, read
from cases_years import repository, says, start_over
from shared import task_ids
from stack import NAME, PASSWORD, SECRETS, USER, labs

PAGE = "docs/install/migasfree.md"
COMMAND = f"{ROOT}/tests/platform/swarm/migasfree.py"
DATASHARE = "/var/lib/docker/volumes/migasfree-swarm/_data/datashares/inv"


class Migasfree:
    """The stack `inv` and its operator. The application runs on the third node."""

    def __init__(self, stack):
        self.stack, self.reader, self.node = stack, stack.reader, stack.members[2]
        self.share = repository(stack, "datashare")
        self.variables = stack.variables(HA_FAILOVER="declared")
        self.conf = {}
        self.configure("STACK='inv' FQDN='inv.example.org' POSTGRES_HOST='pgpool' HTTP_PROXY='' "
                       "POSTGRES_PORT='5432' PORT_DATABASE='5432' POSTGRES_PRIMARY_NODE='n1'")

    def configure(self, lines):
        self.conf.update(line.split("=") for line in lines.split())
        labs.write_private(f"{self.share}/stack.conf",
                           "".join(f"# {k}\n{k}={v}\n\n" for k, v in self.conf.items()))

    def edit(self):
        self.variables.update(line.split("=", 1) for line in self.reader.edit(self.variables))

    def rows(self):
        with contextlib.suppress(FileNotFoundError):
            return read(f"{self.share}/rows").split()
        return []

    def wait_rows(self):
        n = len(self.rows())
        labs.wait_for("new rows", lambda: len(self.rows()) > n + 5, 120, 0.5, saw=lambda: (
            self.stack.ask_swarm("stack", "ps", "--no-trunc", "inv") + self.node.docker(
                "logs", "-n", "6", self.task("core"), check=False).stderr))

    def check_rows(self, node, port):
        """The application writes, and that server has every row that was ever acknowledged."""
        self.wait_rows()
        lost = set(self.rows()) - set(self.stack.sql(
            node.ip, "TABLE computers", port=port, check_status=True).split())
        check(not lost, f"{node.name}:{port} lacks {lost}")

    def task(self, service, node=None):
        return labs.wait_for(f"a task of {service}", lambda: (node or self.node).docker(
            "ps", "-qf", rf"name=/inv_{service}\.").stdout.split(), 120, 0.5)[0]

    def wait_in(self, service, command, node=None):
        """-> what the command prints in that task, once it succeeds"""
        def run():
            return (node or self.node).docker("exec", self.task(service, node), "bash", "-c",
                                              command, check=False)
        return labs.wait_for(command, lambda: (done := run()).returncode == 0 and done, 120, 1,
                             saw=run).stdout

    def wait_gone(self, *names):
        filters = [f"--filter=name=/{name}" for name in names]
        labs.wait_for(f"the end of {names}", lambda: not any(
            node.docker("ps", "-aq", *filters).stdout for node in self.stack.on()), 180, 1)


def remove_former_stack(stack, inv):
    stack.manager().docker("stack", "rm", "inv", check=False)
    inv.wait_gone("inv_")
    stack.manager().docker("secret", "rm", *(f"inv_{name}" for name in (*SECRETS, "mcp_ro_pass")),
                           check=False)
    for node in stack.members:
        node.docker("volume", "rm", "--force", "inv_database", "inv_hawser")


@contextlib.contextmanager
def migasfree(stack):
    start_over(stack)
    inv, reader, names = Migasfree(stack), stack.reader, stack.reader.names
    remove_former_stack(stack, inv)
    reader.names = names | {DATASHARE: inv.share, "worker-node-02": "n2",
                            "rm hawser": f"rm {NAME}", "STACK=hawser": f"STACK={NAME}"}
    reader.functions += (
        f'migasfree-swarm() {{ {sys.executable} -B {COMMAND} {inv.share}/stack.conf "$@"; }}; ')
    passfile = read(f"{stack.secrets}/pgpass")
    stack.write_passfile(PASSWORD)
    stack.write_secret("mcp_ro_pass", "of mcp")
    for name in "superadmin_pass", "replication_pass", "mcp_ro_pass":
        stack.create_secret(f"inv_{name}", name)
    for name, kind in ("inv_network", "--internal"), ("infra_network", "--attachable"):
        stack.manager().docker("network", "create", "-d", "overlay", kind, name, check=False)
    try:
        reader.shell("rm -f stack.conf; migasfree-swarm deploy")
        yield inv
    finally:
        reader.names = names
        stack.write_secret("pgpass", passfile)
        stack.manager().docker("stack", "rm", "inv", check=False)  # it publishes port 5432


def move_in(inv):
    reader = inv.reader
    reader.open("1.", PAGE)
    inv.edit()
    reader.type()
    inv.check_rows(inv.stack.primary, 5432)
    says(reader.shell("! deploy/hawser deploy --env-py stack.conf"), "--replace")
    reader.open("2.", PAGE)
    reader.type()
    query = reader.next_block("")
    labs.wait_for("the last client to leave", lambda: reader.shell(query) == "0\n", 60, 1)
    reader.type()
    reader.open("3.", PAGE)
    reader.type()
    inv.edit()
    reader.type()
    inv.wait_gone("inv_")
    inv.configure(reader.next_block("python"))
    labs.write_private(f"{inv.share}/settings.py", reader.next_block("python"))
    settings = runpy.run_path(f"{inv.share}/settings.py", {"DATABASES": {"default": {}}})
    return " ".join(f"{k}={v}" for k, v in settings["DATABASES"]["default"]["OPTIONS"].items())


def deploy_again(inv, port):
    """The old services run for a while, and get no row."""
    reader, tasks = inv.reader, task_ids(inv.stack)
    reader.open("Deploying migasfree", PAGE)
    deploy, undeploy = reader.next_block("").splitlines()
    reader.shell(deploy)
    inv.wait_in("core", "[ $POSTGRES_PORT = 9999 ] && : </dev/tcp/pgpool/5432")
    inv.wait_in("database", "pg_isready", inv.stack.primary)
    inv.check_rows(inv.stack.primary, port)
    reader.shell(undeploy)
    reader.shell(reader.next_block(""))
    inv.wait_in("mcp-server", "grep -qx 4 /proc/sys/net/ipv4/tcp_retries2")
    check(task_ids(inv.stack) == tasks, "migasfree's deployment has replaced a database")


def type_pcp_lines(inv, ours, primary):
    """At a terminal, which `docker exec -it` needs. Node 0 is a standby."""
    node = ours.gateway_nodes()[0]
    inv.reader.open("Pgpool's nodes", PAGE)
    for line, wanted in zip(inv.reader.next_block("").splitlines(),
                            (f"{primary.ip} 5433 ", "Command Successful"), strict=True):
        says(inv.reader.shell(f"script -qec {shlex.quote(line)} /dev/null", node), wanted)
    labs.wait_for("the primary alone to be attached", lambda: [primary.ip] == [
        ip for ip, (status, _) in ours.pool_nodes(node).items() if status != "down"], 60, 1)


def fail_over(inv, ours):
    """The application is held for the power cut, so that the standbys have all its rows."""
    old, new, third = ours.members
    core = inv.task("core")
    third.docker("pause", core)
    ours.wait_replayed()
    old.power_off()
    third.docker("unpause", core)
    ours.manager()
    inv.reader.open("Failing over", PAGE, [new])
    inv.configure(inv.reader.next_block("python"))
    inv.reader.type()
    inv.check_rows(new, 5433)
    old.power_on()
    check(inv.task("core") == core, "the application has restarted")
    return ours.wait_healthy(new)


def go_back(inv, primary):
    reader = inv.reader
    reader.open("Going back", PAGE, [primary])
    reader.type()
    inv.wait_gone(r"inv_database\.", "inv_pgpool", f"{NAME}_pgpool")
    reader.type()
    remove = reader.next_block("")
    for node in inv.stack.members:
        reader.shell(remove, node)
    reader.type()
    inv.wait_in("database", "pg_isready -h $HOSTNAME", primary)
    reader.type()
    inv.configure(reader.next_block("python"))
    reader.type()
    inv.check_rows(primary, 5432)


@only_full
def a_stack_of_migasfree_swarm_moves_in_fails_over_and_goes_back(stack, _note, _is_full):
    """With every row, and with the mission's pcp commands."""
    with migasfree(stack) as inv:
        ours = copy.copy(stack)
        ours.sql = functools.partial(stack.sql, port=5433)
        options = move_in(inv)
        deploy_again(inv, 5433)
        says(inv.wait_in("mcp-server", "PGPASSWORD=$(</run/secrets/inv_mcp_ro_pass) psql -U mcp_ro "
                         f"-h $POSTGRES_HOST -p $POSTGRES_PORT -d 'dbname={USER} {options}' "
                         "-c 'TABLE computers' -c 'SHOW pool_nodes' -c 'SHOW pool_backend_stats'"),
             inv.rows()[0], "replication_delay", "insert_cnt")
        primary = fail_over(inv, ours)
        type_pcp_lines(inv, ours, primary)
        inv.check_rows(primary, 5433)
        go_back(inv, primary)
