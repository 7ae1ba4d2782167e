"""A printed rollback works, and an impossible one is refused before any task stops."""
import re
import shlex

from docker_model import DESCRIPTION
from harness import check
from image_updates import lacks, release_files, runs, says
from rotations import deployed


def printed_rollback(said):
    found = re.search("rollback command: (.*)", said)
    return found and found[1]


def run_as_printed(swarm, line):
    """In the directory of the previous release files. -> its output"""
    done = swarm.run("-ec", f"cd {swarm.dir}/release-2; {line}", program="bash")
    check(done.returncode == 0, f"{line}: {done.stderr}")
    return done.stdout + done.stderr


def an_image_below_the_level_of_the_cluster_is_refused_before_any_task_stops():
    with deployed() as swarm:
        n_deployments = len(swarm.history)
        for day, (version, level, refusal) in enumerate((("0.5.0", 10, "level 10"),
                                                         ("0.4.0", 9, "Hawser 0.4.0"),
                                                         ("0.1.0", 9, "Hawser 0.1.0")), 2):
            swarm.add_image(f"older:{day}", day, version)
            swarm.level = level
            for words in "check", "deploy --wait --force":
                swarm.hawser(words, refusal, HAWSER_DATABASE_IMAGE=f"older:{day}")
        swarm.status = {}
        swarm.hawser("deploy --force", "Hawser 0.4.0", HAWSER_DATABASE_IMAGE="older:3")
        if len(swarm.history) != n_deployments:
            yield "an image was deployed all the same"


def an_image_of_a_later_or_unknown_version_is_not_refused():
    with deployed() as swarm:
        swarm.level = 99
        for day, version in enumerate(("7.0.0", "nightly"), 2):
            image = swarm.add_image(f"other:{day}", day, version)
            swarm.hawser("deploy", HAWSER_DATABASE_IMAGE=f"other:{day}")
            if runs(swarm) is not image:
                yield f"{version} is not deployed"


def a_rollback_is_printed_only_while_the_level_allows_it():
    for level in 9, 10:
        with deployed() as swarm:
            swarm.add_image("newer", 2, "7.0.0")
            swarm.level = level
            said = swarm.hawser("deploy", HAWSER_DATABASE_IMAGE="newer")
            if bool(printed_rollback(said)) != (level == 9):
                yield f"at level {level}: {said}"


def prepare_second_update(swarm):
    """Updates once, and creates newer release files. -> the images that run"""
    place = release_files(swarm, 2)
    swarm.hawser("update")
    # As the real archives do, these load the tag of the release.
    (swarm.dir / "docker").rename(swarm.dir / "in-model")
    swarm.write("docker", f"""#!/bin/bash
        [ "$1 $2" != "load -i" ] || {{ kind=${{3#hawser-}}
            set -- tag "$(cat "$3")" "hawser-${{kind%.tar.gz}}:0.5.0"; }}
        exec {place.parent}/in-model "$@" """, 0o755)
    former = [runs(swarm), runs(swarm, "pgpool")]
    release_files(swarm, 3)
    return former


def prune(swarm, images):
    """The model keeps the content under the name that the archive contains."""
    for image in images:
        image["RepoTags"] = [tag for tag in image["RepoTags"] if not tag.startswith("hawser-")]


def a_rollback_whose_images_were_pruned_works_after_the_printed_commands():
    with deployed() as swarm:
        former = prepare_second_update(swarm)
        rollback = printed_rollback(swarm.hawser("update"))
        prune(swarm, former)
        done = swarm.run("-c", rollback, program="bash")
        check(done.returncode == 1 and "pull access denied" in done.stderr, done.stderr)
        for line in re.findall(r"(?m): (docker load .*|HAWSER_\S+ .* distribute .*)$", done.stderr):
            run_as_printed(swarm, line)
        run_as_printed(swarm, rollback)
        if [runs(swarm), runs(swarm, "pgpool")] != former:
            yield f"the previous images do not run: {done.stderr}"


def an_update_prints_no_rollback_to_an_image_that_is_gone():
    with deployed() as swarm:
        former = prepare_second_update(swarm)
        prune(swarm, former[1:])
        said = swarm.hawser("update")
        check(not printed_rollback(said), said)
        for line in re.findall(r"(?m): (docker load .*|HAWSER_\S+ .* deploy .*)$", said):
            run_as_printed(swarm, line)
        if [runs(swarm), runs(swarm, "pgpool")] != former:
            yield f"the previous images do not run: {said}"


def a_node_that_was_pruned_is_sent_the_image_of_the_rollback():
    with deployed() as swarm:
        prepare_second_update(swarm)
        rollback = printed_rollback(swarm.hawser("update"))
        variable = shlex.split(rollback)[0]
        lacks(swarm, "node2", re.escape(variable.split("=")[1]))
        done = swarm.run("-c", rollback, program="bash")
        if done.returncode != 1 or not re.search(f"{variable} .* distribute", done.stderr):
            yield done.stderr


def a_rollback_to_another_c_library_has_the_option_that_it_needs():
    with deployed() as swarm:
        swarm.add_container()
        former = runs(swarm)
        swarm.add_image("newer", 2, description=DESCRIPTION.replace("2.41", "2.42"))
        said = swarm.hawser("deploy --new-collations", HAWSER_DATABASE_IMAGE="newer")
        swarm.add_container()
        done = swarm.run("-c", printed_rollback(said), program="bash")
        if done.returncode != 0 or runs(swarm) is not former:
            yield done.stderr


def the_plan_shows_the_version_of_pgbackrest_and_warns_of_a_downgrade():
    with deployed() as swarm:
        swarm.add_container()
        for day, version in (2, "2.100.0"), (3, "2.55.1"):
            swarm.add_image(f"mine:{day}", day, description=DESCRIPTION.replace("2.60.0", version))
            said = swarm.hawser("check", HAWSER_DATABASE_IMAGE=f"mine:{day}")
            yield from says(said, f"pgBackRest: 2.60.0 -> {version}")
            if ("downgrades pgBackRest" in said) != (version == "2.55.1"):
                yield said


CHECKS = (an_image_below_the_level_of_the_cluster_is_refused_before_any_task_stops,
          an_image_of_a_later_or_unknown_version_is_not_refused,
          a_rollback_is_printed_only_while_the_level_allows_it,
          a_rollback_whose_images_were_pruned_works_after_the_printed_commands,
          an_update_prints_no_rollback_to_an_image_that_is_gone,
          a_node_that_was_pruned_is_sent_the_image_of_the_rollback,
          a_rollback_to_another_c_library_has_the_option_that_it_needs,
          the_plan_shows_the_version_of_pgbackrest_and_warns_of_a_downgrade)
