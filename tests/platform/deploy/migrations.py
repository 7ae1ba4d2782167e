"""A cluster below level 9 is updated with all members stopped, and only with consent."""
import contextlib
import copy
import json
import os
import pty
import re

from harness import ROOT, check, read
from image_updates import lacks, release_files, runs, says, with_client
from release_scripts import with_mocks
from rollbacks import printed_rollback
from rotations import deployed

MIGRATION = ["pause", "node1 stops", "node2 stops", "node3 stops", "node1 starts", "node2 starts",
             "node3 starts", "resume"]
MOCKS = {"hactl": "case $1 in status) cat ${0%/*}/status ;; --read-env) printf '%s\\0' "
                  "1 PRIMARY_IP 192.0.2.11 2 NODE_IP 192.0.2.11 ;; *) exit 1; esac",
         "systemctl": "case $1 in *restart) echo $2 >>${0%/*}/restarted ;; show) echo 1; esac",
         "haagent": "", "pg_lsclusters": "", "sleep": ""}


class Agents:
    """Their status follows the tasks. `events` has what happened to them, in its order."""

    def __init__(self, swarm, level):
        self.swarm, self.level, self.old = swarm, level, runs(swarm)
        self.healthy, self.usual_command = swarm.healthy_status, swarm.command
        self.usual_update = swarm.update
        self.events, self.is_paused, self.changes = [], False, {}
        swarm.healthy_status, swarm.command, swarm.update = self.status, self.command, self.update

    def images(self):
        """The image of each node that runs a member."""
        ids = [self.swarm.services()[name]["ID"] for name in ("database", "witness")]
        return {self.swarm.find("nodes", task["NodeID"])["Description"]["Hostname"]:
                self.swarm.find("images", task["Spec"]["ContainerSpec"]["Image"])
                for task in self.swarm.state["tasks"] if task["ServiceID"] in ids}

    def update(self, *arguments):
        before = self.images()
        self.usual_update(*arguments)
        for node, image in sorted((before | self.images()).items()):
            if node not in self.images():
                self.events.append(f"{node} stops")
            elif image is not before.get(node):
                self.events.append(f"{node} {'is replaced' if node in before else 'starts'}")

    def status(self):
        images = self.images()
        if not images:
            return {}
        status = self.healthy() | {"is_paused": self.is_paused}
        for member in status["members"]:
            member["is_fresh"] = member["name"] in images
        if self.old in images.values():
            status |= {"level": self.level and {"in_force": self.level}} | self.changes
        return status if "node1" in images else status | {"leader": None}

    def command(self, words):
        if words[-1] in ("pause", "resume"):
            self.events.append(words[-1])
            self.is_paused = words[-1] == "pause"
        return self.usual_command(words)


@contextlib.contextmanager
def old_cluster(version="0.4.0", level=8):
    """Two databases and a witness, beside new release files."""
    with deployed("HA_FAILOVER=auto\n") as swarm:
        swarm.add_container()
        runs(swarm)["Config"]["Labels"]["org.opencontainers.image.version"] = version
        agents = Agents(swarm, level)
        release_files(swarm, 2)
        yield swarm, agents


def judge_result(swarm, agents, said):
    for name in "database", "witness", "pgpool":
        service = swarm.services()[name]["Spec"]
        if not any(tag.endswith(":2") for tag in runs(swarm, name)["RepoTags"]):
            yield f"{name} has the old image: {said}"
        if service["UpdateConfig"]["FailureAction"] == "rollback":
            yield f"Swarm would roll {name} back"
    if len(agents.images()) != 3 or printed_rollback(said) or \
            "hawser_migration" in str(swarm.state["configs"]):
        yield f"{agents.events}: {said}"


def without_consent_nothing_changes_and_the_printed_command_migrates():
    for words, version, level in (("update", "0.4.0", 8), ("deploy --wait", "0.1.0", None),
                                  ("update", "0.5.0", 8)):
        with old_cluster(version, level) as (swarm, agents):
            before = copy.deepcopy([swarm.services(), swarm.state["configs"]])
            chosen = {f"HAWSER_{kind.upper()}_IMAGE": f"{kind}:2" for kind in ("database", "pgpool")
                      if words != "update"}
            said = swarm.hawser(words, "--force", **chosen)
            yield from says(said, "Writes stop briefly", "cannot roll back")
            check([swarm.services(), swarm.state["configs"]] == before and not agents.events, said)
            done = swarm.run("-c", re.search("To continue, run: (.*)", said)[1], program="bash")
            check(done.returncode == 0 and agents.events == MIGRATION, f"{agents.events}: {done}")
            yield from judge_result(swarm, agents, done.stdout + done.stderr)


def a_migration_that_might_not_finish_is_refused():
    with old_cluster() as (swarm, agents):
        members = agents.status()["members"]
        for changes, words, refusal in (
                ({"leader": None}, "update", "no primary or no majority"),
                ({"raft": {}}, "update", "no primary or no majority"),
                ({"members": members[:2]}, "update", "the witness on node3 is not running"),
                ({"members": [*members, {"address": "192.0.2.19", "is_fresh": True}]},
                 "update --force", "192.0.2.19 runs outside the stack"),
                ({}, "rotate pcp --force", "must be updated before")):
            agents.changes = changes
            swarm.hawser(words, refusal)
        swarm.state["nodes"][1]["Status"]["State"] = "down"
        swarm.hawser("update", "the node is down")
        swarm.state["nodes"][1]["Status"]["State"] = "ready"
        lacks(swarm, "node3", "database")
        swarm.hawser("update --force", "node3 needs the image")
        lacks(swarm, "", "")
        for word, refusal in ("--check", "would not start"), ("pause", "could not be paused"):
            swarm.command = lambda words, word=word: "exit 1" if word in words[-2:] else \
                agents.command(words)
            swarm.hawser("update --force", refusal)
        check(not agents.events, agents.events)
        swarm.command, agents.changes = agents.command, {"members": members[:2]}
        swarm.hawser("update", "--force")
        yield from judge_result(swarm, agents, swarm.hawser("update --force"))


def an_interrupted_migration_continues_without_a_question():
    """The image of a cluster with a held level does not show that the cluster is old."""
    for step in ("service?update*node.id!=*", "service?update*stopped*_database",
                 "service?update*stopped*_witness", "stack?deploy*"):
        with old_cluster("0.5.0") as (swarm, agents):
            with with_client(swarm, f'case $* in {step}) $real "$@"; exit 1; esac'):
                done = swarm.run("update", "--force", "--env", swarm.dir / "env",
                                 program=swarm.program)
            check(done.returncode != 0 and agents.is_paused, f"{step}: {done}")
            said = swarm.hawser("update")
            check(not agents.is_paused and "node1 is replaced" not in agents.events and
                  agents.events[:4] == MIGRATION[:4], f"{step}: {agents.events}")
            yield from judge_result(swarm, agents, said)


def without_an_answer_the_deployed_image_shows_that_the_cluster_is_old():
    with old_cluster() as (swarm, agents):
        swarm.healthy_status = lambda: {} if agents.old in agents.images().values() else \
            agents.status()
        swarm.hawser("update", "no primary or no majority")
        said = swarm.hawser("update --force")
        check(agents.events == MIGRATION[1:-1], agents.events)
        yield from judge_result(swarm, agents, said)


def a_terminal_needs_a_yes_and_the_owners_pause_stays():
    with old_cluster() as (swarm, agents):
        agents.is_paused = True
        for answer, wanted in ("", []), ("yes", MIGRATION[1:-1]):
            keyboard, terminal = pty.openpty()
            os.write(keyboard, f"{answer}\n".encode())
            done = swarm.run("update", "--env", swarm.dir / "env", program=swarm.program,
                             terminal=terminal)
            os.close(terminal)
            os.close(keyboard)
            if (done.returncode == 0, agents.events) != (bool(answer), wanted):
                yield f"{answer!r}: {done.returncode}: {agents.events}"


def a_cluster_of_level_9_is_updated_one_machine_at_a_time():
    with old_cluster("0.5.0", 9) as (swarm, agents):
        said = swarm.hawser("update")
        if sorted(agents.events) != [f"node{n} is replaced" for n in (1, 2, 3)] or \
                not printed_rollback(said):
            yield f"{agents.events}: {said}"


def hawser_node_restarts_no_agent_below_level_9():
    level = int(re.search(r"LEVEL_OLDEST_RUN (\d+)", read(f"{ROOT}/base/level.h"))[1])
    script = read(f"{ROOT}/debian/local/hawser-node")
    for words, unit in ("restart", "hawser-agent"), ("upgraded", "hawser-restart"):
        for in_force in level - 1, level:
            status = {"cluster_id": "c1", "level": {"in_force": in_force}, "leader": "192.0.2.11",
                      "members": [{"address": "192.0.2.11", "is_fresh": True}]}
            with with_mocks(MOCKS) as (place, run):
                (place / "status").write_text(json.dumps(status))
                (place / "hawser-node").write_text(re.sub(
                    r"/(etc/hawser|usr/lib/hawser|usr/sbin|run|proc)\b", str(place), script))
                done = run("mkdir -p secrets systemd/system 1; touch hawser.env secrets/ha_secret\n"
                           "echo /hawser-agent.service >1/cgroup; chmod +x hawser-node\n"
                           "echo '/usr/sbin/haagent (deleted)' >1/maps\n"
                           f"unshare -r ./hawser-node {words}")
                is_old = in_force < level
                if (unit in read(f"{place}/restarted"), "debian.md" in done.stderr) != (
                        not is_old, is_old) or done.returncode != (is_old and words == "restart"):
                    yield f"{words} at level {in_force}: {done}"


CHECKS = (without_consent_nothing_changes_and_the_printed_command_migrates,
          hawser_node_restarts_no_agent_below_level_9,
          an_interrupted_migration_continues_without_a_question,
          a_migration_that_might_not_finish_is_refused,
          without_an_answer_the_deployed_image_shows_that_the_cluster_is_old,
          a_terminal_needs_a_yes_and_the_owners_pause_stays,
          a_cluster_of_level_9_is_updated_one_machine_at_a_time)
