"""Two of three machines are lost for good, and the Swarm's majority with them."""
import re
import time

from harness import check, only_full
import pages
from cases_years import says, start_over
from shared import wait_gateways
import sshd
from stack import labs


def repair_swarm(reader, last, note):
    """Steps 1 and 2. Docker allows 15 s for its tasks and its manager to stop."""
    def restart_docker():
        last.shut_down()
        last.power_on()
    commands = reader.next_block("")
    try:
        reader.shell(commands, last, seconds=900)
    except labs.LabError as error:
        if "context deadline exceeded" not in str(error):
            raise
        note("step 1 ran into Docker's timeout, and is repeated after a restart")
        restart_docker()
        reader.shell(commands, last, seconds=900)
    restart_docker()


@only_full
def the_last_machine_takes_writes_and_gets_two_new_ones(stack, note, _is_full):
    """Every command is typed from the manual."""
    reader = stack.reader
    start_over(stack, HA_SYNC="quorum")
    reader.shell("deploy/hawser deploy --wait")
    *lost, last = stack.members
    stack.sql(stack.wait_ready().ip, "CREATE TABLE orders AS SELECT 1 AS n", check_status=True)
    stack.wait_replayed()
    for node in lost:
        node.reinstall()
    labs.wait_for("the status to offer the command", lambda: "--force --dead" in stack.hactl(
        last, "status", check_status=False).stdout, 90, 1)

    def type_block():
        return reader.shell(reader.next_block(""), last, seconds=900)

    def forced():
        said = reader.shell(f"{command} || true", last)
        return said if "is the primary" in said else None

    begun = time.monotonic()
    reader.open("On a Swarm", pages.SITES)
    repair_swarm(reader, last, note)
    command = reader.next_block("").strip()
    says(labs.wait_for("the forced failover", forced, 120, 2),
         "only one copy of the data", "will be suspended")
    stack.sql(last.ip, "INSERT INTO orders VALUES (2)", check_status=True)
    note(f"from the first command to a commit: {time.monotonic() - begun:.0f} s")
    labs.wait_for("a write through a gateway", lambda: stack.gateway(last)(
        "INSERT INTO orders VALUES (3) RETURNING n"), 180, 1)
    says(reader.shell("deploy/hawser status", last), "HA_SYNC=quorum is suspended")

    stack.primary = last
    variables = {k: v for k, v in stack.variables().items() if v is not None}
    reader.edit(variables)
    says(reader.shell(f"{reader.next_block('').strip()} --force", last, seconds=900),
         "the primary accepts writes")
    check(len(stack.status(last)["declaration"]["members"]) == 1, "a dead member is still listed")

    join = re.search(r"docker swarm join --token \S+ \S+", type_block())[0]
    for node in lost:
        node.power_on()
        reader.shell(f"{join} || true", node)
        labs.wait_for(f"{node.name} to join", lambda node=node: f"{node.name} Ready" in
                      stack.ask_swarm("node", "ls", "--format", "{{.Hostname}} {{.Status}}"),
                      180, 1)
    sshd.start(stack.lab, *lost)
    reader.edit(variables)
    says(type_block(), "has applied the new member list")
    wait_gateways(stack, stack.wait_ready(last))
    sync = stack.status(last)["sync"]
    check((sync["mode"], sync["count"], sync.get("is_suspended")) == ("quorum", 1, None), sync)
    for node in stack.members:
        check(stack.sql(node.ip, "SELECT count(DISTINCT n) FROM orders") == "3",
              f"{node.name} lacks a row")
