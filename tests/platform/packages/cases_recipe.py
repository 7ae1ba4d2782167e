"""The manual's update, on a stack of the last release, and its steps for a compromised node."""
import json
import re
import shutil
import threading
import time

from harness import check, only_full, read
from wording import NO_RESTARTS
import cases_first_hour as hour
import cases_release
import lab as labs
import neighbours
import pages

LAST_RELEASE = "afe9f5b3"
# The last release whose installations have two shared gateways, which keep copies of passwords.
RELEASE_0_4 = "5979ed81"
SERVICES = ("database", "pgpool")
# As if the release files were made again: the tags are the same, and one file is new.
PATCH = """for image in $(sed -nE 's/^RELEASE_(DATABASE|PGPOOL)_IMAGE=//p' deploy/lib/common.sh); do
    file=${image%:*}.tar.gz old=$(docker image inspect -f '{{.Id}}' $image)
    made=$(docker create $image)
    docker cp REVISION $made:/patched && docker commit $made $image && docker rm -v $made
    docker save $image | gzip -1 >$file && docker tag $old $image
    sed -i "/ $file/d" SHA256SUMS && sha256sum $file >>SHA256SUMS
done"""


def install(lab, reader):
    """With files beside hawser.env, and a lease for a machine that also loads images."""
    hour.begin(lab, reader)
    reader.shell("echo 'work_mem = 7MB' >deploy/my.conf; echo 'guest:a password' >deploy/users\n"
                 "printf '%s\\n' POSTGRESQL_CONF_FILE=my.conf PGPOOL_USERS_FILE=users "
                 "HA_LEASE_MS=6000 HA_SHORT_LEASE_MS=0 >>deploy/hawser.env\n"
                 "deploy/hawser init --backup none --notify none; deploy/hawser deploy --wait",
                 seconds=1200)


def take_new_files(reader, name):
    reader.dir = shutil.copytree(hour.release_files(), f"{reader.lab.dir}/{name}")
    labs.write_private(f"{reader.dir}/shell", "")
    reader.functions = "export HAWSER_FIREWALL=off PGPOOL_SCRAM=all; "  # an update's choices


def in_all_tasks(lab, line, n_gateways=3):
    said = [node.docker("exec", container, "sh", "-c", line).stdout.strip()
            for node in lab.nodes for service in SERVICES
            for container in node.docker("ps", "-qf", f"name=hawser_{service}").stdout.split()]
    check(len(said) == 3 + n_gateways, f"not three databases and {n_gateways} gateways: {said}")
    return set(said)


def revisions(lab, n_gateways=3):
    return in_all_tasks(lab, r"grep -oP 'revision \K.{8}' /usr/share/hawser/sbom.spdx.json",
                        n_gateways)


def reign(reader):
    cases_release.wait_said(reader, "deploy/hawser status", "Ready for a failover")
    return json.loads(reader.shell(f"{hour.IN_DATABASE}hactl status --json"))["reign"]["reign"]


def roll(reader, app, note, command):
    """Under the application's writes. -> what the command has said"""
    written, is_over, before = [], threading.Event(), reign(reader)
    times = [time.monotonic()]

    def work():
        while not is_over.wait(0.3):
            written.append(app.write())
            times.extend([time.monotonic()] * bool(written[-1]))
    thread = threading.Thread(target=work)
    thread.start()
    try:
        said = reader.shell(command, seconds=1500)
    finally:
        is_over.set()
        thread.join()
    n_moves = reign(reader) - before
    gap = max((b - a for a, b in zip(times, times[1:])), default=0)
    note(f"{command}: {n_moves} moves; {written.count(None)} of {len(written)} writes have failed; "
         f"the longest gap was {gap:.0f} s")
    check(any(written) and app.titles() >= set(written) - {None}, "a commit is lost")
    # Swarm chooses the order. If it begins with the primary, no successor is updated yet.
    check(n_moves <= 2 and "switching over" not in said, f"{n_moves} moves: {said}")
    return said


def recipe():
    return pages.blocks("If the command is not found", pages.COMMAND)[0][1].strip()


def recipe_for_0_4():
    return f"{recipe()} --force"


def update_and_go_back(lab, reader, app, note):
    take_new_files(reader, "new")
    said = roll(reader, app, note, recipe())
    check(re.search(r"Hawser: 0\.6\.0 -> 0\.\d.*\n +PostgreSQL: 17\.\d+ -> 17\.", said), said)
    check(re.search(r"pgBackRest: 2\.[\d.]+ -> 2\.", said), said)
    check(revisions(lab) == {read(f"{reader.dir}/REVISION")[:8]}, "a task runs the former image")
    check("secret pgpool_users" not in said and "config /run" not in said, "a file has changed")
    check(NO_RESTARTS in reader.shell("deploy/hawser deploy --wait"), "it is not settled")
    roll(reader, app, note, re.search("rollback command: (.*)", said)[1])
    check(revisions(lab) == {LAST_RELEASE}, "a task runs the new image")
    roll(reader, app, note, recipe())
    check(LAST_RELEASE not in revisions(lab), "a task runs the former image")


def patch_from_another_manager(lab, reader, app, note):
    reader.machines = lab.nodes[1:]
    take_new_files(reader, "patched")
    reader.shell(PATCH)
    former = re.findall(r"HAWSER_\w+=(\S+)", roll(reader, app, note, recipe()))
    check(in_all_tasks(lab, "ls /patched") == {"/patched"} and len(former) == 2, former)
    for node in lab.nodes:
        node.docker("image", "inspect", *former)


def work_without_ssh_and_prune(lab, reader):
    """In the home directory of the third manager, which has only got a copy. One node must run no
    gateway, so that it can lose that image."""
    there = f"cd {lab.nodes[2].dir}/home && deploy/hawser"
    said = reader.shell(f"{there} distribute --ssh-user absent", lab.nodes[2])
    check("the deploy directory is not copied" in said, said)
    spare = next(n for n in lab.nodes if not n.docker("ps", "-qf", "name=hawser_pgpool").stdout)
    spare.docker("system", "prune", "-af")
    said = reader.shell(f"{there} deploy --wait", spare)
    check(f"{spare.name} does not have the image hawser-pgpool" in said
          and NO_RESTARTS in said,
          said)
    said = reader.shell("deploy/hawser check")
    check("does not have the image hawser-database" not in said, "untagged")
    reader.shell("deploy/hawser distribute", next(n for n in lab.nodes if n is not spare))
    check("does not have" not in reader.shell("deploy/hawser check"), "the image has not come back")


def expel_and_rotate(lab, reader):
    lost, reader.machines = lab.nodes[2], lab.nodes[:2]
    reign(reader)
    lost.power_off()
    cases_release.wait_said(reader, f"{hour.IN_DATABASE}hactl expel n3 --force", "is expelled")
    cases_release.wait_said(reader, "docker node demote n3 && docker node rm -f n3 && echo gone",
                            "gone")
    said = reader.shell("deploy/hawser rotate cluster", seconds=1500)
    check("hawser_ha_secret is no longer accepted" in said, said)
    reader.shell(f"{hour.IN_DATABASE}hactl restart n1 n2 --force")
    reader.shell(f"sed -i 's/,{lost.ip}//' deploy/hawser.env; "
                 "deploy/hawser deploy --wait --force")
    reader.shell(f"{hour.IN_DATABASE}hactl query -c 'CREATE TABLE afterwards ()'")


@only_full
def a_stack_of_the_last_release_is_updated_taken_back_and_patched(run):
    def follow(lab, reader):
        neighbours.load_image(lab)
        install(lab, reader)
        app = neighbours.Miniflux(lab, reader.shell("deploy/hawser app add shop 2>/dev/null"),
                                  lab.nodes[2])
        update_and_go_back(lab, reader, app, run.note)
        patch_from_another_manager(lab, reader, app, run.note)
        expel_and_rotate(lab, reader)
    cases_release.on_engines(run, 3, follow, files=cases_release.earlier_release(LAST_RELEASE))


def status(reader):
    return json.loads(reader.shell(f"{hour.IN_DATABASE}hactl status --json || true"))


def update_with_all_members_stopped(lab, reader, app, note):
    take_new_files(reader, "new")
    reign(reader)
    before, tasks = status(reader), hour.tasks(lab.nodes[0], "database")
    said = hour.refused(reader, recipe(), "cannot be rolled back")
    note(said)
    check(hour.tasks(lab.nodes[0], "database") == tasks, "a task was replaced without consent")
    said = roll(reader, app, note, re.search("To continue, run: (.*)", said)[1])
    note(said)
    check("rollback command" not in said, said)
    after = status(reader)
    check((before["level"]["in_force"], after["level"]["in_force"]) == (8, 9), after["level"])
    check(after["leader"] == before["leader"], f"the primary has moved to {after['leader']}")
    check(not after["is_paused"] and app.write(), "the cluster is paused, or accepts no writes")
    check(NO_RESTARTS in reader.shell("deploy/hawser deploy --wait"), "it is not settled")
    hour.refused(reader, "HAWSER_DATABASE_IMAGE=hawser-database:0.4.0 deploy/hawser deploy --force",
                 "cannot be rolled back")
    check(revisions(lab, 2) == {read(f"{reader.dir}/REVISION")[:8]}, "a task runs the former image")


@only_full
def a_stack_of_release_0_4_is_updated_under_writes_and_loses_no_row(run):
    def follow(lab, reader):
        neighbours.load_image(lab)
        install(lab, reader)
        app = neighbours.Miniflux(lab, reader.shell("deploy/hawser app add shop 2>/dev/null"),
                                  lab.nodes[2])
        update_with_all_members_stopped(lab, reader, app, run.note)
    cases_release.on_engines(run, 3, follow, files=cases_release.earlier_release(RELEASE_0_4))
