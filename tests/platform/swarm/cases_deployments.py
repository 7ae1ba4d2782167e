"""Deployments that are wrong in one way, or interrupted, and are then repeated uncorrected.

The seed chooses the nodes, the order and the moment; HAWSER_SEED repeats a run.
"""
import contextlib
import json
import os
import random
import shutil

from harness import check, only_full, read, scenario
import stack as stacks
from shared import other, task_ids, wait_gateways
from stack import labs
from wording import NO_RESTARTS

CHANGE = {"HA_HOOK_TIMEOUT_MS": 9000}  # it restarts the databases, and nothing else
DIRECTORY = "/run/backups"  # each node has its own /run
# In the place of `docker`: ends deploy/hawser as Ctrl-C does, after a number of calls or at a word.
INTERRUPTER = """#!/bin/bash
echo >>"$0.calls"
if [[ $(wc -l <"$0.calls") -ge {calls} || "$1 $2" = "{words}" ]] && mkdir "$0.done" 2>&-; then
    "{docker}" "$@"
    kill -TERM "$(cat "$0.pid")"
    exit 1
fi
exec "{docker}" "$@"
"""


@contextlib.contextmanager
def under_writers(stack, note):
    """-> the seed's choices"""
    seed = int(os.environ.get("HAWSER_SEED") or random.randrange(10 ** 6))
    note(f"HAWSER_SEED={seed}")
    stack.deploy(stack.wait_ready())
    writers = stack.write(pause_ms=50)
    at = labs.boottime_ns()
    writers.wait_acks(at)
    yield random.Random(seed)
    writers.wait_acks(labs.boottime_ns())
    note(f"longest write outage: {labs.outage_ms(writers.finish(), at, within_s=3600):.0f} ms")
    wait_gateways(stack, stack.wait_ready())


def fails(stack, wanted, *words, **changes):
    done = stack.script("deploy", *words, check_status=False, **changes)
    said = done.stdout + done.stderr
    check(done.returncode == 1 and all(text in said for text in wanted), f"no {wanted}: {said}")
    check(len(stack.writable()) == 1, f"no writes after: {said}")
    check("_check_" not in stack.ask_swarm("service", "ls"), "a service of the check is left")


def is_refused_twice(stack, wanted, **changes):
    def running():
        return [stack.container(n) for n in stack.members]
    before, version = running(), stack.service("database", "{{.Version.Index}}")
    for _ in range(2):
        fails(stack, [*wanted, "nothing was changed"], **changes)
    check(version == stack.service("database", "{{.Version.Index}}") and running() == before,
          f"{changes}: the databases were touched")


def interrupt(stack, calls=10 ** 6, words="", **changes):
    folder = f"{stack.dir}/interrupter"
    shutil.rmtree(folder, ignore_errors=True)
    os.mkdir(folder)
    for name, text in (
            ("docker", INTERRUPTER.format(calls=calls, words=words, docker=shutil.which("docker"))),
            ("hawser", f'#!/bin/sh\necho $$ >{folder}/docker.pid\n'
                       f'PATH={folder}:$PATH exec {stack.program} "$@"\n')):
        labs.write_private(f"{folder}/{name}", text)
        os.chmod(f"{folder}/{name}", 0o700)
    shipped, stack.program = stack.program, f"{folder}/hawser"
    try:
        done = stack.script("deploy", "--wait", check_status=False, **changes)
    finally:
        stack.program = shipped
    check(done.returncode != 0 and os.path.exists(f"{folder}/docker.done"),
          f"not interrupted after {len(read(f'{folder}/docker.calls'))} calls: {done.stderr}")


def lacks_directory(stack, victim):
    for node in stack.members:
        node.exec(*(["rm", "-rf"] if node is victim else ["mkdir", "-p"]), DIRECTORY)
    is_refused_twice(stack, [f"{victim.name} cannot start a task", "source path does not exist"],
                     HA_BACKUP=DIRECTORY)
    victim.exec("mkdir", DIRECTORY)
    stack.script("check", HA_BACKUP=DIRECTORY)


def lacks_image(stack, victim):
    for node in stack.members:
        if node is not victim:
            node.docker("tag", stacks.IMAGES[0], f"hawser-database:not-{victim.name}")
    is_refused_twice(stack, [f"{victim.name} does not have the image"],
                     HAWSER_DATABASE_IMAGE=f"hawser-database:not-{victim.name}")


def has_port_taken(stack, victim):
    victim.docker("run", "-d", "--name", "squatter", "-p", "7421:80", "--entrypoint", "sleep",
                  "--no-healthcheck", stacks.IMAGES[1], "600")
    try:
        is_refused_twice(stack, [f"port is already in use on {victim.name}"], HA_PEER_PORT=7421)
    finally:
        victim.docker("rm", "-f", "squatter")


def lacks_secret(stack, _victim):
    is_refused_twice(stack, ["Docker secret does not exist"], PCP_PASS_SECRET="nowhere")


@scenario
def a_deployment_that_one_node_cannot_run_stops_nobody(stack, note, _is_full):
    with under_writers(stack, note) as draw:
        for fault in draw.sample([lacks_directory, lacks_image, has_port_taken, lacks_secret], 4):
            fault(stack, draw.choice([n for n in stack.members if n is not stack.manager()]))


def check_is_explained(stack, cause):
    def status():
        said = stack.script("status", check_status=False).stdout
        return said if cause in said else None
    said = labs.wait_for(f"the status to say {cause!r}", status, 120, 1)
    check("systemctl" not in said, said)
    is_refused_twice(stack, [cause], **CHANGE)
    stack.script("deploy")
    fails(stack, [cause, "some of its tasks cannot start"], "--wait")


@only_full
def a_member_that_cannot_start_is_explained_and_no_other_is_stopped(stack, note, _is_full):
    with under_writers(stack, note):
        victim = other(stack, stack.primary, stack.manager())
        image = stack.service("database", "{{.Spec.TaskTemplate.ContainerSpec.Image}}")
        victim.docker("tag", image, "aside")
        victim.docker("rmi", image)
        try:
            is_refused_twice(stack, [f"{victim.name} does not have the image"], **CHANGE)
            stack.manager().docker("node", "update", "--availability", "drain", victim.name)
            labs.wait_for("the drain", lambda: not stack.container(victim), 120, 0.5)
            check_is_explained(stack, "the node's availability is drain")
            stack.manager().docker("node", "update", "--availability", "active", victim.name)
            check_is_explained(stack, "Swarm rejects its task: No such image")
        finally:
            victim.docker("tag", "aside", image)
            stack.manager().docker("node", "update", "--availability", "active", victim.name)
        stack.deploy()


@only_full
def a_task_that_fails_takes_its_deployment_back(stack, note, _is_full):
    """The images pass every check. The first try is interrupted as soon as Swarm has it."""
    with under_writers(stack, note):
        for service, image in zip(("database", "pgpool"), stacks.IMAGES):
            for node in stack.members:
                made = node.docker("create", image).stdout.strip()
                node.docker("commit", "--change", 'CMD ["sh", "-c", "echo last words; exit 7"]',
                            made, f"failing-{service}")
                node.docker("rm", "--volumes", made)
            wrong = {f"HAWSER_{service.upper()}_IMAGE": f"failing-{service}"}
            kept = stack.script("deployed").stdout
            interrupt(stack, words="stack deploy", **wrong)
            for _ in range(2):
                fails(stack, ["non-zero exit (7)", "last words", "rolled the service back"],
                      "--wait", **wrong)
                check("failing" not in stack.service(service, "{{json .Spec.TaskTemplate}}"),
                      "the service keeps the image")
            check(service != "database" or stack.script("deployed").stdout == kept,
                  "the Swarm keeps a file that does not run")
            check(NO_RESTARTS in stack.deploy().stderr, "the former file differs")


@only_full
def an_interrupted_deployment_is_repeated_and_an_old_file_is_named(stack, note, is_full):
    """It also shows that a change of the databases alone replaces no gateway."""
    with under_writers(stack, note) as draw:
        gateways = task_ids(stack, "pgpool")
        for calls in sorted(draw.sample(range(1, 70), 8 if is_full else 3)):
            interrupt(stack, calls, HA_SYNC="quorum")
        interrupt(stack, words="stack deploy", HA_SYNC="quorum")
        stack.deploy(HA_SYNC="quorum")
        for node in stack.members:
            check("HA_SYNC=quorum" in stack.in_container(node, "env").stdout, f"{node.name} is old")
        kept = stack.script("deployed").stdout
        check("\nHA_SYNC=quorum\n" in kept and "$HOME" not in kept, kept)
        said = stack.deploy(HA_SYNC="off").stderr
        check("HA_SYNC: quorum -> off" in said and "weakens synchronous commits" in said
              and "one task at a time: database\n" in said, said)
        events = json.loads(stack.hactl(stack.wait_ready(), "events", "--json").stdout)
        check(any(e["event"] == "policy_weakened" and "HA_SYNC" in e["text"] for e in events),
              f"no event: {events[-5:]}")
        check(task_ids(stack, "pgpool") == gateways, "a gateway was replaced")
        stack.deploy()
