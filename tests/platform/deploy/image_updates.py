"""An image is known by its content, and `update` brings a stack to new release files."""
import contextlib
import copy
import itertools
import re
import shutil
import subprocess

import docker_model
from docker_model import DESCRIPTION, container_spec
from harness import ROOT, check, read
from rotations import MEMBERS, deployed
from wording import NO_RESTARTS

PATCHED = DESCRIPTION.replace("17.6", "17.7")
EXTENSION = "EXTENSIONS=postgresql-17-cron\n"


def says(said, *texts):
    return (f"no {text!r} in: {said}" for text in texts if text not in said)


def runs(swarm, service="database"):
    return swarm.find("images", swarm.task(service)["Image"])


def lacks(swarm, node, pattern):
    swarm.answer_of_task = lambda service, name: ("rejected", "no") if name == node and re.search(
        pattern, container_spec(service)["Image"]) else None


def release_files(swarm, day, description=PATCHED, suffix=""):
    """The model loads the image whose name a file holds."""
    place = swarm.dir / f"release-{day}"
    shutil.copytree(f"{ROOT}/deploy", place / "deploy")
    swarm.program = place / "deploy/hawser"
    for kind in "database", "pgpool":
        swarm.add_image(f"{kind}:{day}", day, description=description)
        (place / f"hawser-{kind}.tar.gz").write_text(f"{kind}:{day}")
    subprocess.run(f"sed -i '/^RELEASE_/s/$/:0.5.0/; /^RELEASE_DATABASE/s/$/{suffix}/' "
                   "deploy/lib/common.sh; sha256sum *.gz >SHA256SUMS",
                   shell=True, cwd=place, check=True)
    return place


def a_moved_tag_is_rolled_out_and_the_printed_command_goes_back():
    for is_distributed, form in (True, "hawser-database:latest-"), (False, "sha256:"):
        with deployed() as swarm:
            swarm.add_container()
            old, new = runs(swarm), swarm.add_image("hawser-database", 2, description=PATCHED)
            swarm.hawser("rotate pcp")
            check(swarm.task()["Image"] == "hawser-database:latest", "a rotation brings it")
            if is_distributed:
                swarm.hawser("distribute")
            said = swarm.hawser("deploy --wait")
            yield from says(said, "PostgreSQL: 17.6 -> 17.7", "Hawser: 0.5.0 -> 0.5.0",
                            "at a time: database, witness\n")
            check(runs(swarm) is runs(swarm, "witness") is new, said)
            check(swarm.task()["Image"].startswith(form), swarm.task())
            yield from says(swarm.hawser("deploy"), NO_RESTARTS)
            swarm.hawser("deploy", **dict(re.findall(r"(HAWSER_\w+)=(\S+)", said)))
            check(runs(swarm) is old, "the way back leads elsewhere")


def a_node_without_the_new_content_stops_an_update_and_no_emergency():
    with deployed() as swarm:
        swarm.add_image("hawser-database", 2)
        lacks(swarm, "node2", "sha256|latest-")
        swarm.hawser("deploy", "node2 does not have the image")
        swarm.hawser("distribute", "node2 needs the image hawser-database, but the SSH connection")
        swarm.status = swarm.healthy_status() | {"leader": None}
        yield from says(swarm.hawser("check"), "keeps its current version", NO_RESTARTS)


def a_deployment_of_each_nodes_own_build_is_repeated_before_its_tasks_are_replaced():
    with deployed() as swarm:
        swarm.add_container()
        former_tasks = copy.deepcopy(swarm.state["tasks"])
        swarm.add_image("mine", 20)
        lacks(swarm, "node2", "sha256")
        yield from says(swarm.hawser("deploy", HAWSER_DATABASE_IMAGE="mine"), "different images")
        swarm.state["tasks"] = former_tasks
        swarm.hawser("deploy", HAWSER_DATABASE_IMAGE="mine")
        check(swarm.task()["Image"] == "mine:latest", swarm.task())


def a_manager_that_has_lost_an_image_or_missed_an_update_changes_none():
    with deployed() as swarm:
        old, new = runs(swarm), swarm.add_image("hawser-database", 2)
        yield from says(swarm.hawser("distribute"), "the deploy directory is not copied to node2")
        swarm.hawser("deploy")
        for name in "hawser-database", "hawser-pgpool":  # docker image prune -a
            swarm.tag(None, name)
        yield from says(swarm.hawser("deploy"), NO_RESTARTS)
        swarm.state["images"].remove(new)
        swarm.tag(old, "hawser-database")
        yield from says(swarm.hawser("deploy"), "has an outdated copy", NO_RESTARTS)


def a_node_that_could_not_take_a_gateway_is_named():
    with deployed() as swarm:
        lacks(swarm, "node2", "pgpool")
        for words in "check", "deploy --wait":
            yield from says(swarm.hawser(words),
                            "note: node2 does not have the image hawser-pgpool")


def an_update_takes_the_variables_and_their_files_from_the_swarm():
    with deployed() as swarm:
        swarm.write("hba", "host all all all reject\n")
        swarm.write("hooks/tell", "true", 0o700)
        swarm.write("env", f"{MEMBERS}HA_HBA_FILE=hba\nHA_HOOKS=hooks\nAWS_SECRET='a $b'\n"
                           "HA_WEBHOOK_URL=https://192.0.2.81/hUsH\n")
        swarm.hawser("deploy")
        before, place = copy.deepcopy(swarm.task()), release_files(swarm, 2)
        for wanted in "at a time: database, witness, pgpool", NO_RESTARTS:
            done = swarm.run("update", program=swarm.program)
            check(done.returncode == 0 and "hUsH" not in done.stdout + done.stderr, done.stderr)
            yield from says(done.stderr, wanted)
        check("database:2" in runs(swarm)["RepoTags"], runs(swarm))
        check(swarm.task() | {"Image": ""} == before | {"Image": ""}, swarm.task())
        check((place / "deploy/hawser.env").stat().st_mode & 0o077 == 0, "others can read it")


def an_update_goes_through_the_registry_of_the_file():
    with deployed() as swarm:
        name = "example.org/a/hawser-database:0.5.1"
        swarm.registry[name] = swarm.add_image(name, version="0.5.1")
        swarm.write("env", f"{MEMBERS}export HAWSER_DATABASE_IMAGE = '{name}'\r\n")
        swarm.hawser("deploy")
        for day, versions in (2, "0.5.1 -> 0.5.0"), (3, "0.5.0 -> 0.5.0"):
            release_files(swarm, day)
            yield from says(swarm.hawser("update"), f"Hawser: {versions}")
            check(swarm.task()["Image"] == "example.org/a/hawser-database:0.5.0@" + swarm.find(
                "images", f"database:{day}")["Id"], swarm.task())
        check(swarm.find("images", "database:2") in swarm.registry.values(), "no way back")


def an_update_names_an_own_image_and_refuses_damage_and_a_lost_extension():
    with deployed() as swarm:
        swarm.add_image("mine", description=DESCRIPTION + EXTENSION)
        swarm.write("env", f"{MEMBERS}HAWSER_DATABASE_IMAGE=mine\n")
        swarm.hawser("deploy")
        place = release_files(swarm, 2)
        yield from says(swarm.hawser("update"), "IMAGE=mine is older than these release files",
                        "--target database --build-arg EXTENSIONS='postgresql-17-cron' -t mine .")
        swarm.write("env", MEMBERS)
        n_deployments = len(swarm.history)
        swarm.hawser("update", "the new image does not contain postgresql-17-cron")
        (place / "hawser-pgpool.tar.gz").write_text("pgp")
        swarm.hawser("update --force", "the release files do not match their checksums")
        check(len(swarm.history) == n_deployments, "it was deployed all the same")


def an_extension_for_another_major_is_not_called_lost():
    with deployed() as swarm:
        for day, major in (2, "17"), (3, "18"):
            swarm.add_image(f"mine:{major}", day,
                            description=DESCRIPTION + EXTENSION.replace("17", major))
            said = swarm.hawser("deploy", HAWSER_DATABASE_IMAGE=f"mine:{major}")
            if "image does not contain" in said:
                yield said


@contextlib.contextmanager
def with_client(swarm, line):
    real = swarm.env["CLIENT"]
    swarm.write("client", f"#!/bin/bash\nreal={real}\n{line}\nexec $real \"$@\"\n", 0o755)
    swarm.env["CLIENT"] = f"{swarm.dir}/client"
    yield
    swarm.env["CLIENT"] = real


def a_survey_that_is_cut_short_or_times_out_refuses_the_deployment():
    with deployed() as swarm:
        n_deployments = len(swarm.history)
        for question in (*(f"inspect --type {kind}" for kind in ("service", "node", "task")),
                         "inspect --type network", "secret ls", "config ls", "info",
                         "image inspect hawser-pgpool"):
            for fault in '$real "$@" | head -c -4; exit', "exit 124":
                with with_client(swarm, f'[[ $* != "{question}"* ]] || {{ {fault}; }}'):
                    swarm.hawser("deploy", "Try again")
        if len(swarm.history) != n_deployments:
            yield "it was deployed all the same"


def an_update_that_breaks_off_at_any_step_can_be_repeated():
    with deployed() as swarm:
        swarm.write("hba", "host all all all reject\n")
        swarm.hawser("deploy", HA_HBA_FILE="hba")
        configs = swarm.task()["Configs"]
        release_files(swarm, 2)
        for step in "tag pgpool", "config inspect", "tag hawser-pgpool", "stack deploy":
            with with_client(swarm, f'[[ $* != "{step}"* ]] || {{ $real "$@"; exit 1; }}'):
                check(swarm.run("update", program=swarm.program).returncode != 0, step)
        done = swarm.run("update", program=swarm.program)
        check(done.returncode == 0 and swarm.task()["Configs"] == configs, done.stderr)
        yield from (f"{name} has the former image" for name in ("database", "pgpool")
                    if f"{name}:2" not in runs(swarm, name)["RepoTags"])


def docker_reads_no_file_of_this_machine():
    """As a snap, it has a /tmp of its own."""
    with deployed() as swarm:
        swarm.write("tmp/text", "a:b\n")
        swarm.write("env", f"{MEMBERS}HA_HBA_FILE=tmp/text\nPGPOOL_USERS_FILE=tmp/text\n")
        with with_client(swarm, """exec unshare -rm sh -c 'mount -t tmpfs tmpfs "$TMPDIR" &&
                                   exec "$@"' sh $real "$@" """):
            swarm.hawser(f"rotate pcp --step --from {swarm.dir}/tmp/text", TMPDIR=swarm.dir / "tmp")
        if "pgpool_users" not in swarm.now()["pgpool"] or not swarm.task()["Configs"]:
            yield str(swarm.now())


def a_restart_waits_for_a_standby_that_replays():
    with deployed() as swarm:
        swarm.status = swarm.healthy_status() | {"readiness": {"awaits_replay_of": "192.0.2.12"}}
        later = {"BASH_FUNC_sleep%%": "() { SECONDS=$((SECONDS + 20)); }"}
        check("replay" not in swarm.hawser("deploy", **later), "nothing restarts, and it waits")
        yield from says(swarm.hawser("deploy", TZ="UTC", **later),
                        "192.0.2.12 is behind in replaying WAL and is not catching up")
        healthy, looks = swarm.healthy_status(), itertools.count()

        def catching_up():
            left = 20 - next(looks)
            healthy["members"][1] |= {"replay_lag": left, "replay_lsn": f"0/{100 - left}"}
            return healthy | {"readiness": {"awaits_replay_of": "192.0.2.12" * (left > 0)}}
        swarm.status, swarm.healthy_status = None, catching_up
        said = swarm.hawser("deploy", TZ="GMT", **{
            "BASH_FUNC_sleep%%": "() { [ $1 != 1 ] || SECONDS=$((SECONDS + 100)); }"})
        check("is not catching up" not in said and next(looks) > 20, f"a long replay: {said}")


def the_plan_names_networks_and_bounds():
    with deployed() as swarm:
        swarm.add_network("shop")
        said = swarm.hawser("check", HAWSER_NETWORKS="shop", HAWSER_MEMORY="1GB")
        yield from says(said, "HAWSER_NETWORKS: (none) -> shop", f"bytes: (none) -> {1 << 30}")
        check("options of the service" not in said, said)


def init_writes_only_the_members():
    with docker_model.Engine(2, has_secrets=False, is_new=True) as swarm:
        swarm.add_node(3, database="false", witness="true")
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (65)") if service["Spec"]["Name"].endswith("_machines") else None
        done = swarm.run("init", "--backup", "none", "--notify", "none", "--env", swarm.dir / "env")
        check(done.returncode == 0 and (swarm.dir / "env").read_text() == MEMBERS, done.stderr)
        yield from says(done.stderr, "PGPOOL_NUM_INIT_CHILDREN=100 ", "PGPOOL_ENDPOINT_MODE=dnsrr")


def init_keeps_the_owners_lines_of_the_example_file():
    with docker_model.Engine(3, has_secrets=False, is_new=True) as swarm:
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
        swarm.state["nodes"][0]["Status"]["Addr"] = "192.0.2.21"  # not the example's
        file, own = swarm.dir / "env", "PGBACKREST_REPO1_RETENTION_FULL=4\n"
        file.write_text(read(f"{ROOT}/deploy/hawser.env") + own)
        done = swarm.run("init", "--backup", "none", "--notify", "none", "--env", file)
        check(done.returncode == 0, done.stderr)
        yield from says(file.read_text(), f"{own}PRIMARY_IP=192.0.2.21\n")


CHECKS = (init_keeps_the_owners_lines_of_the_example_file,
          a_moved_tag_is_rolled_out_and_the_printed_command_goes_back,
          a_node_without_the_new_content_stops_an_update_and_no_emergency,
          a_deployment_of_each_nodes_own_build_is_repeated_before_its_tasks_are_replaced,
          a_manager_that_has_lost_an_image_or_missed_an_update_changes_none,
          a_node_that_could_not_take_a_gateway_is_named,
          an_update_takes_the_variables_and_their_files_from_the_swarm,
          an_update_goes_through_the_registry_of_the_file,
          an_update_names_an_own_image_and_refuses_damage_and_a_lost_extension,
          an_extension_for_another_major_is_not_called_lost,
          a_survey_that_is_cut_short_or_times_out_refuses_the_deployment,
          an_update_that_breaks_off_at_any_step_can_be_repeated,
          docker_reads_no_file_of_this_machine, a_restart_waits_for_a_standby_that_replays,
          the_plan_names_networks_and_bounds, init_writes_only_the_members)
