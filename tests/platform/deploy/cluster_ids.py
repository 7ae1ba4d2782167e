"""deploy/hawser remembers the stack's cluster, and forgets it only by a person's act."""
import json
import re

from stack_files import THERE, hawser_on_a_swarm

OLD, NEW = "0123456789abcdef", "fedcba9876543210"
THREE = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
EMPTY, DATA = "Complete|node{}|", 'Failed|node{}|"task: non-zero exit (3)"'
MEMBER = 'Failed|node{}|"task: non-zero exit (4)"'


def status(cluster_id, **more):
    return json.dumps({"cluster_id": cluster_id, "leader": "192.0.2.11",
                       "declaration": {"primary": "192.0.2.11"}, **more})


def volumes(*states):
    return "\n".join(state.format(n + 1) for n, state in enumerate(states))


def deployed(*words, text=THREE, **swarm):
    """-> the exit status, the ID in each stack that Swarm got, the ID that was stored, the text"""
    got, said = hawser_on_a_swarm(text, *words, **swarm)
    return (got, re.findall(r"hawser.HA_CLUSTER_ID: '(\w*)'", said),
            re.findall(r"config create .*hawser.cluster=(\w+)", said)), said


def a_deployment_remembers_its_cluster():
    running = THERE | {"SETTINGS": THREE, "JSON": status(OLD), "AFTER": status(OLD)}
    two = status(OLD, notice={"code": "two_clusters"})
    for swarm, wanted in (({"AFTER": status(NEW)}, (0, ["", NEW], [NEW])),
                          (running, (0, [OLD], [OLD])),
                          (running | {"KEPT_ID": OLD}, (0, [OLD], [])),
                          (running | {"KEPT_ID": NEW}, (1, [], [])),
                          (running | {"JSON": two, "AFTER": two}, (0, [""], []))):
        got, said = deployed("deploy", **swarm)
        if got != wanted:
            yield f"{swarm}: {got}: {said[-600:]}"
    got, said = deployed("deploy", text=f"{THREE}HA_CLUSTER_ID={OLD}\n", KEPT_ID=NEW, **running)
    if got != (0, [OLD], [OLD]):
        yield f"the file's ID: {got}: {said[-600:]}"


def a_removed_stack_starts_over_only_on_request():
    anew, same, refused = (0, ["", NEW], [NEW]), (0, [OLD], []), (1, [], [])
    for states, has_volume, wanted in (((EMPTY, EMPTY, EMPTY), "", refused),
                                       ((DATA, EMPTY, EMPTY), "1", anew),
                                       ((EMPTY, EMPTY, EMPTY), "1", refused),
                                       ((EMPTY, EMPTY, MEMBER), "", same),
                                       ((EMPTY, EMPTY), "", same)):
        got, said = deployed("deploy", KEPT_ID=OLD, VOLUMES=volumes(*states), HAS_VOLUME=has_volume,
                             AFTER=status(NEW if wanted is anew else OLD))
        if got != wanted:
            yield f"{states}, {has_volume}: {got}: {said[-600:]}"
    for swarm, wanted in (({}, anew), (THERE | {"SETTINGS": THREE}, (1, [], []))):
        got, said = deployed("deploy", "--new-cluster", KEPT_ID=OLD, AFTER=status(NEW), **swarm)
        if got != wanted:
            yield f"--new-cluster, {swarm}: {got}: {said[-600:]}"


CHECKS = (a_deployment_remembers_its_cluster,
          a_removed_stack_starts_over_only_on_request)
