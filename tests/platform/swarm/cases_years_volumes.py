"""The Swarm remembers its cluster, also over `docker stack rm`."""
from harness import check, only_full
from cases_years import start_over
from stack import NAME, labs

LABEL = '{{index .Spec.Labels "hawser.HA_CLUSTER_ID"}}'


@only_full
def empty_nodes_wait_for_the_cluster_of_a_removed_stack(stack, _note, _is_full):
    """It begins with a deployment after the loss of all volumes. Then all volumes are there and
    empty, as without their disks. No cluster is left, so this is the last scenario."""
    start_over(stack, is_forgotten=False)
    done = stack.script("deploy", check_status=False)
    check(done.returncode == 1 and "--new-cluster" in done.stderr, "the cluster is not remembered")
    stack.script("deploy", "--wait", "--new-cluster")
    own = stack.status(stack.wait_ready())["cluster_id"]
    check(stack.service("database", LABEL) == own, "the next task would not know its cluster")
    check(not stack.ask_swarm("service", "ps", "-q", "--filter", "desired-state=shutdown",
                              f"{NAME}_database"), "the label has replaced a task")
    stack.manager().docker("stack", "rm", NAME)
    labs.wait_for("the stack to be gone", lambda: not any(
        f"{NAME}_default" in n.docker("network", "ls").stdout
        or n.docker("ps", "-q", "--filter", f"name={NAME}_").stdout for n in stack.members), 200, 1)
    for node in stack.members:
        node.docker("run", "--rm", "--network", "none", "-v", f"{NAME}_database:/v", "-w", "/v",
                    stack.variables()["HAWSER_DATABASE_IMAGE"], "sh", "-ec",
                    "mkdir .away; mv hawser data .away")
    done = stack.script("deploy", check_status=False, HA_CLUSTER_ID=own)
    check(done.returncode == 1 and "EMPTY: " in done.stderr and not stack.writable(),
          done.stdout + done.stderr)
    check(stack.service("pgpool", LABEL) == own, "the gateways do not know their cluster")
