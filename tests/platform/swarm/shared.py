"""What several scenarios on a Swarm do."""
import json
import os
import re
import shutil

from harness import check, read
import stack as stacks
from stack import APP, NAME, labs

NEXT = "hawser-database:next"  # what a rolling update brings in; the service may have it since


def other(stack, *nodes):
    return next(n for n in stack.members if n not in nodes and n.is_on())


def copy_at_a_quick_pace(copy, health_s=2):
    """Of deploy/: Swarm checks the health more often, and pauses less between two tasks."""
    shutil.copytree(f"{stacks.ROOT}/deploy", copy, dirs_exist_ok=True)
    text, n = re.subn(r"(delay|monitor): 15s", r"\1: 2s", read(f"{copy}/stack.yml"))
    check(n == 2, "stack.yml has another pace")
    with open(f"{copy}/stack.yml", "w", encoding="utf-8") as f:
        f.write(text.replace("    stop_grace_period:",
                             f"    healthcheck: {{interval: {health_s}s}}\n    stop_grace_period:"))


def task_ids(stack, name="database"):
    return {node: ident for node, (ident, _) in stack.tasks(name).items()}


def mounted_secrets(stack):
    """File -> the Docker secret that the databases have there."""
    return dict(pair.split("=") for pair in stack.service(
        "database", "{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}"
        "{{.File.Name}}={{.SecretName}} {{end}}").split())


def wait_replaced(stack, service, count, old=()):
    labs.wait_for(f"{count} new tasks of {service}", lambda: count == sum(
        state == "Running" and ident not in old for ident, state in stack.tasks(service).values()),
        400, 1)


def wait_gateways(stack, primary):
    """As many as are shipped, where all nodes are on."""
    least = min(2, len(stack.on())) if stack.on() == stack.members else 1
    labs.wait_for(f"{least} gateways", lambda: len(stack.gateway_nodes()) >= least, 240, 0.5)
    for node in stack.on():
        stack.wait_gateway(node, primary)


def load_images(stack, node):
    """What a registry would give to a node that is new, with the tags that `distribute` made."""
    stack.lab.load_saved(node)
    for image in stacks.IMAGES:
        for tag in stack.manager().docker("image", "inspect", "--format",
                                          "{{range .RepoTags}}{{.}} {{end}}", image).stdout.split():
            if tag.startswith(f"{image}-"):
                node.docker("tag", image, tag)
    node.docker("tag", stacks.IMAGES[0], NEXT)


def discard_diverged(stack):
    """A failover in an earlier scenario may have left commits out, which is rightly an alarm."""
    primary = stack.wait_ready()
    for case in json.loads(stack.hactl(primary, "diverged", "--json").stdout):
        stack.hactl(primary, "diverged", "discard", case["id"], "--force")


def timeline(stack, node):
    """What a primary writes on; its control file follows only with the next checkpoint."""
    return int(stack.sql(node.ip, "SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)",
                         check_status=True), 16)


def app_logs_in(stack):
    """An application's role, which is no superuser, through every gateway."""
    ask = f"DO $$ BEGIN CREATE ROLE {APP} LOGIN; EXCEPTION WHEN duplicate_object THEN END $$"
    stack.sql(stack.wait_primary().ip, ask, check_status=True)
    stack.sql(stack.wait_primary().ip, f"ALTER ROLE {APP} PASSWORD $p${stack.app_password}$p$",
              check_status=True)
    for node in stack.on():
        labs.wait_for(f"{APP} to log in through the gateway of {node.name}", lambda node=node:
                      stack.gateway(node)("SELECT current_user", user=APP) == APP, 60, 0.3)


def specifications(stack, *services):
    """What Swarm compares to tell whether a task is as its service says; order counts."""
    return {name: stack.service(name, "{{json .Spec.TaskTemplate}} {{json .Spec.EndpointSpec}}")
            for name in services}


def runs(stack):
    """The tasks of each service, and how often the job has run."""
    return {"database": task_ids(stack), "pgpool": task_ids(stack, "pgpool"),
            "declare": stack.service("declare", "{{.JobStatus.JobIteration.Index}}")}


def check_deploy_after_service_update(stack, services, *options, **changes):
    """`docker service update` writes a specification in an order of its own, and a deploy in that
    of the stack's files: the same, or Swarm replaces every task."""
    before = specifications(stack, *services)
    for name in services:
        stack.manager().docker("service", "update", "--detach", "--no-resolve-image", "--label-add",
                               "asked=once", f"{NAME}_{name}")
    updated = specifications(stack, *services)
    stack.script("deploy", *options, **changes)
    deployed = specifications(stack, *services)
    for name in services:
        for what, now in (("service update", updated[name]), ("the next deploy", deployed[name])):
            at = len(os.path.commonprefix([before[name], now])) - 20
            check(now == before[name], f"{what} made of {name}'s ...{before[name][at:][:120]}... "
                                       f"...{now[at:][:120]}...")


def update(stack, *words):
    stack.manager().docker(
        "service", "update", "--detach", "--no-resolve-image", "--update-delay", "2s",
        "--update-monitor", "5s", *words, f"{NAME}_database")


def wait_update(stack, want, seconds=300):
    """Until Swarm says that the update of the database ended so."""
    def condition():
        state = stack.service("database", "{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}")
        check(state in (want, "updating", "rollback_started", ""), f"the update is {state}")
        return state == want
    labs.wait_for(f"the update to be {want}", condition, seconds, every=0.5)
