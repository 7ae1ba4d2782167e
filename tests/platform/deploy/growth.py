"""A cluster that grows to three voting members, and machines that differ."""
import contextlib
import shutil

from docker_model import container_spec
from harness import check
from local_gateways import INIT, with_nodes
from member_changes import with_terminal

MEMBER_LINES = ("PRIMARY_IP", "REPLICAS_IP")


def settings(swarm):
    return dict(line.split("=", 1) for line in (swarm.dir / "env").read_text().splitlines())


def write_settings(swarm, values):
    """The last line has no end, as some editors leave it."""
    swarm.write("env", "\n".join(map("=".join, values.items())))


def with_declared_members(status):
    """The model's cluster applies a new member list immediately."""
    if status:
        status["declaration"]["members"] = status["members"]
    return status


@contextlib.contextmanager
def grown(**own):
    """Yields a deployed small cluster whose file lists three members."""
    with with_nodes("a", "b", "c") as swarm:
        swarm.healthy_status = lambda usual=swarm.healthy_status: with_declared_members(usual())
        nodes = swarm.state["nodes"]
        swarm.hawser(INIT)
        new = settings(swarm)
        (swarm.dir / "env").unlink()
        swarm.state["nodes"] = nodes[:1]
        swarm.hawser(INIT)
        swarm.state["configs"].clear()  # the first deployment has nothing to prove
        write_settings(swarm, settings(swarm) | own)
        check("smaller cluster" not in swarm.hawser("deploy"), "a small cluster gets a proposal")
        swarm.state["nodes"] = nodes
        write_settings(swarm, settings(swarm) | {k: new[k] for k in MEMBER_LINES})
        swarm.history.clear()
        yield swarm


def deploy_at_a_terminal(swarm, typed, *words):
    """-> the exit status, and what the terminal shows"""
    return with_terminal(typed, lambda terminal: swarm.run(
        "deploy", *words, "--env", swarm.dir / "env", terminal=terminal).returncode)


def a_grown_cluster_gets_the_gateways_of_a_new_one_after_its_members():
    with grown() as swarm:
        status, shown = deploy_at_a_terminal(swarm, "y\n")
        check(status == 0 and "PGPOOL_LOCAL" in settings(swarm), f"{settings(swarm)}: {shown}")
        first = next(each["database"] for each in swarm.history
                     if "192.0.2.13" in str(each["database"]["Spec"]["Labels"]))
        check("POSTGRESQL_CONF=max_connections=300" in container_spec(first)["Env"],
              "the only primary restarts")
        check(swarm.variables()["POSTGRESQL_CONF"] == "max_connections=350"
              and not swarm.variables()["HA_SYNC"], swarm.variables())
        check("Global" in swarm.services()["pgpool"]["Spec"]["Mode"], "too few gateways")
        check("growing" not in str(swarm.state["configs"]), swarm.state["configs"])
    return ()


def a_script_or_a_refusal_changes_no_setting_and_is_not_asked_again():
    for typed in None, "n\n":
        with grown(HA_FAILOVER="declared") as swarm:
            before = settings(swarm)
            said = deploy_at_a_terminal(swarm, typed)[1] if typed else swarm.hawser("deploy")
            for line in "HA_FAILOVER=declared: ", "PGPOOL_LOCAL=1", "connections=350":
                check(line in said, f"no {line} in: {said}")
            check(settings(swarm) == before, said)
            check("PGPOOL_LOCAL" not in swarm.hawser("check"), "the owner is asked again")
    return ()


def growth_keeps_the_owners_choices_and_survives_an_interruption():
    conf = "work_mem=8MB|max_connections=%d|my.key=hUsH"
    with grown(HA_SYNC="off", POSTGRESQL_CONF=conf % 300) as swarm:
        before = settings(swarm)
        swarm.update_state = "paused"
        check(deploy_at_a_terminal(swarm, "y\n", "--wait")[0] == 1, "it was not interrupted")
        check(settings(swarm) == before, settings(swarm))
        swarm.update_state = "completed"
        check("hUsH" not in swarm.hawser("check"), "a value of POSTGRESQL_CONF is shown")
        status, shown = deploy_at_a_terminal(swarm, "y\n")
        check(status == 0 and settings(swarm) == before | {
            "PGPOOL_LOCAL": "1", "POSTGRESQL_CONF": conf % 350}, shown)
    return ()


def a_node_of_another_processor_is_refused_with_both_types():
    with with_nodes("a", "b", "c") as swarm:
        swarm.hawser(INIT)
        swarm.hawser("deploy")
        for node, kind in zip(swarm.state["nodes"], ("x86_64", "x86_64", "aarch64")):
            node["Description"]["Platform"] = {"Architecture": kind}
        swarm.hawser("check")  # it may emulate the other processor
        usual = swarm.answer_of_task
        for state, stack in ("failed", "hawser"), ("rejected", "hawser"), ("failed", "other"):
            swarm.answer_of_task = lambda service, node, state=state: (
                state, "task: non-zero exit (255)") if node == "node3" else usual(service, node)
            if stack == "other":
                (swarm.dir / "env").unlink()
            swarm.hawser(INIT if stack == "other" else "check", STACK=stack,
                         refusal="is arm64, but the image on this manager is built for amd64")
    return ()


def distribute_accepts_a_new_host_key_and_explains_a_changed_one():
    with with_nodes("a", "b") as swarm:
        swarm.write("env", "PRIMARY_IP=192.0.2.11\n")
        swarm.answer_of_task = lambda _, node: ("rejected", "") if node == "node2" else None
        refuse = "echo Host key verification failed. >&2; exit 255"
        swarm.write("ssh", f"#!/bin/sh\n{refuse}\n", 0o755)
        swarm.hawser("distribute", "ssh-keygen -R 192.0.2.12")
        # The real client says which setting it would use.
        swarm.write("ssh", f'#!/bin/sh\n{shutil.which("ssh")} -G "$@" | '
                           f"grep -qx 'stricthostkeychecking accept-new' || {{ {refuse}; }}\n"
                           "cat >/dev/null\n", 0o755)
        check("node2 has the image" in swarm.hawser("distribute"), "nothing was sent")
    return ()


CHECKS = (a_grown_cluster_gets_the_gateways_of_a_new_one_after_its_members,
          a_script_or_a_refusal_changes_no_setting_and_is_not_asked_again,
          growth_keeps_the_owners_choices_and_survives_an_interruption,
          a_node_of_another_processor_is_refused_with_both_types,
          distribute_accepts_a_new_host_key_and_explains_a_changed_one)
