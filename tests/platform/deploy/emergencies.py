"""deploy/hawser on a stack that runs: emergencies, waiting, and other members."""
import json

from situations import printed
from stack_files import RIGHT, THERE, hawser_on_a_swarm

TWO = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12\n"
THREE = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
CLUSTER = {"cluster_id": "c1", "declaration": {"primary": "192.0.2.11"}, "level": {"in_force": 9}}


def emergency_commands_run_with_an_outdated_file():
    for text in (RIGHT + "REPLICAS_IP=192.0.2.19\n", "POSTGRES_PRIMARY_NODE=removed\n",
                 RIGHT + "READER_IPS=192.0.2.12,192.0.2.11\n"):
        for words, wanted in (("status", "http://192.0.2.12:8008"), ("logs", "hawser_database"),
                              ("declare node2", "declare 192.0.2.12 --force")):
            got, said = hawser_on_a_swarm(text, *words.split(), **THERE, SETTINGS=TWO, MEMBER="c1")
            if got != 0 or wanted not in said:
                yield f"{text}{words}: {got}: {said}"


def emergency_commands_run_without_a_leader_of_the_swarm():
    for words, member, status, wanted in (
            ("status", "c1", 0, "HA_URL=http://192.0.2.11:8008,http://192.0.2.12:8008 "),
            ("logs", "c1", 0, "logs --tail 200 c1"), ("logs", "", 1, "is on this node"),
            ("declare node2", "c1", 0, "exec c1 hactl declare node2 --force --wait"),
            ("declare node2", "", 1, " switchover node2")):
        got, said = hawser_on_a_swarm("POSTGRES_PRIMARY_NODE=node1\n", *words.split(), LOST="1",
                                      MEMBER=member, SETTINGS=TWO)
        if got != status or wanted not in said:
            yield f"{words}, {member}: {got}: {said}"


def the_log_of_this_node_stands_in_where_swarm_gives_no_line():
    for log, is_local in (("error from daemon in stream: node x is not available", True),
                          ("hawser_database.0.x@node2    | ev=peer_down", False)):
        got, said = hawser_on_a_swarm(RIGHT, "logs", **THERE, SETTINGS=TWO, MEMBER="c1", LOG=log)
        if got != 0 or log not in said or ("logs --tail 200 c1" in said) != is_local:
            yield f"{log}: {got}: {said}"


def a_success_prints_no_errors():
    got, said = hawser_on_a_swarm(f"{TWO}HAWSER_PGPOOL_IMAGE=far/away\n", "deploy")
    if got != 0 or "database:latest could" in said or "far/away:latest could" not in said:
        yield f"{got}: {said}"


def other_members_restart_tasks_only_where_the_agents_cannot_take_a_list():
    for status, restarts, joins in ((CLUSTER, False, "on"), ({}, True, "")):
        there = THERE | {"SETTINGS": TWO, "JSON": json.dumps(status)}
        got, said = hawser_on_a_swarm(THREE, "deploy", **there)
        if got != 0 or ("--force hawser_database" in said) != restarts:
            yield f"{status}: {got}: {said[-600:]}"
        said = printed(THREE, **there)
        yield from (f"{status}: there is no {wanted}" for wanted in (
            f'hawser.HA_JOIN: "{joins}"', "hawser.REPLICAS_IP: 192.0.2.12,192.0.2.13")
            if wanted not in said)
    if 'hawser.HA_JOIN: "on"' not in printed(THREE, **THERE, ENV=f"{THREE}HA_JOIN=on"):
        yield "a later deployment lets the nodes found a cluster again"


CHECKS = (emergency_commands_run_with_an_outdated_file,
          emergency_commands_run_without_a_leader_of_the_swarm, a_success_prints_no_errors,
          the_log_of_this_node_stands_in_where_swarm_gives_no_line,
          other_members_restart_tasks_only_where_the_agents_cannot_take_a_list)
