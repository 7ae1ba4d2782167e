"""What a deployment makes of the primary, and what `check` makes of the nodes' answers."""
import json

from emergencies import TWO
from stack_files import THERE, hawser_on_a_swarm

RUNNING = {"SERVICES": THERE["SERVICES"] + "hawser_declare", "SETTINGS": TWO, "MEMBER": "c1"}
SWITCHOVER = "hactl switchover 192.0.2.11 --leader 192.0.2.12 "


def cluster(leader, silent=None, **more):
    address = leader and f"192.0.2.1{leader}"
    return json.dumps({
        "cluster_id": "c1", "leader": address, "holder": address, "raft": {"leader": "192.0.2.12"},
        "declaration": {"primary": address, "failover": "auto", "number": 7},
        "members": [{"name": f"node{n}", "address": f"192.0.2.1{n}", "is_fresh": n != silent}
                    for n in (1, 2)]} | more)


def a_repeated_file_brings_its_primary_back_by_a_switchover():
    text = TWO + "HA_FAILOVER=declared\n"
    got, said = hawser_on_a_swarm(text, "deploy", **RUNNING | {"SETTINGS": text}, JSON=cluster(2),
                                  AFTER=cluster(2), MOVED=cluster(1), ARGS="declare 192.0.2.12")
    yield from (f"there is no {wanted!r}: {got}: {said[-900:]}" for wanted in (
        SWITCHOVER, "primary 192.0.2.11, replicas 192.0.2.12, failover auto\n", "planned: 1",
        " settings unset HA_FAILOVER", "the primary accepts writes")
        if got != 0 or wanted not in said)


def under_auto_a_repeated_primary_leaves_the_cluster_alone():
    auto = TWO + "HA_FAILOVER=auto\n"
    stack = RUNNING | {"SETTINGS": auto}
    for status in cluster(2), cluster(2, silent=1):
        got, said = hawser_on_a_swarm(auto, "deploy", **stack, JSON=status, AFTER=status)
        if got != 0 or "switchover" in said or "hawser: primary 192.0.2.12" not in said:
            yield f"{got}: {said[-900:]}"
    got, said = hawser_on_a_swarm(auto, "deploy", **stack, JSON=cluster(2),
                                  AFTER=cluster(2), MOVED=cluster(1),
                                  ARGS="declare 192.0.2.12")
    if got != 0 or SWITCHOVER not in said:
        yield f"another primary in the file: {got}: {said[-900:]}"


def under_auto_a_primary_that_the_restarts_have_moved_stays_there():
    auto = TWO + "HA_FAILOVER=auto\n"
    got, said = hawser_on_a_swarm(auto + "TZ=UTC\n", "deploy", "--wait", JSON=cluster(1),
                                  AFTER=cluster(2), **RUNNING | {"SETTINGS": auto})
    if got != 0 or "switchover" in said or "hawser: primary 192.0.2.12" not in said:
        yield f"{got}: {said[-900:]}"


def distribute_fails_when_it_leaves_a_node_out():
    for nodes, status in ("node2", 1), ("", 0):
        got, said = hawser_on_a_swarm(TWO, "distribute", DOWN=nodes)
        if got != status or ("because they are down: node2" in said) != bool(status):
            yield f"{nodes}: {got}: {said}"


def a_deployment_after_the_loss_is_not_planned():
    """The others still count on the primary, whose own agent is silent."""
    got, said = hawser_on_a_swarm(TWO, "deploy", **RUNNING, JSON=cluster(2), DEAD="192.0.2.12",
                                  ARGS="declare 192.0.2.12")
    if got != 0 or "planned: \n" not in said:
        yield f"{got}: {said[-900:]}"


def a_stack_that_swarm_does_not_describe_is_not_taken_for_a_new_one():
    for silent, words, wanted in (("tasks", ["deploy"], (1, True, False)),
                                  ("tasks", ["check"], (1, True, False)),
                                  ("tasks", ["deploy", "--force"], (0, True, True))):
        got, said = hawser_on_a_swarm(TWO, *words, **RUNNING, JSON=cluster(1), SILENT=silent)
        if (got, "could not be read from Swarm" in said, "planned:" in said) != wanted:
            yield f"{silent}, {words}: {got}: {said[-900:]}"


def members_restart_with_a_warning_when_no_agent_answers():
    """The deployment may be what brings the cluster back."""
    for status in "", cluster(1):
        got, said = hawser_on_a_swarm(TWO + "TZ=UTC", "deploy", **RUNNING, JSON=status)
        if got != 0 or ("no agent responds, so" in said) == bool(status):
            yield f"{status}: {got}: {said[-900:]}"


def a_primary_that_stays_another_is_a_failure():
    for line, status, wanted, switches in (
            ("HA_DECLARATION=6", cluster(2), "the cluster already has the higher number 7", False),
            ("", cluster(2), "to keep it as the primary, set PRIMARY_IP=192.0.2.12 and", True),
            ("", cluster(2, silent=1), "not the primary: its agent does not respond", False),
            ("", cluster(2, is_paused=True), "not the primary: the cluster is paused", False),
            ("", cluster(None), "an unchanged file does not start a failover", False),
            ("", cluster(None, at_risk_bytes=0), "not the primary: it might not have all commits",
             False)):
        # Each pause of the script puts its clock forward.
        got, said = hawser_on_a_swarm(TWO + line, "deploy", **RUNNING, JSON=status, AFTER=status,
                                      ARGS="declare 192.0.2.12",
                                      **{"BASH_FUNC_sleep%%": "() { SECONDS=$((SECONDS + 40)); }"})
        if got != 1 or wanted not in said or (SWITCHOVER in said) != switches or "accepts" in said:
            yield f"{wanted}: {got}: {said[-900:]}"


def a_cluster_that_may_take_hours_to_begin_is_not_waited_for():
    for more in {"site": {"role": "standby"}}, {"holder": "192.0.2.11", "reign": {"reign": 1}}:
        got, said = hawser_on_a_swarm(TWO, "deploy", AFTER=cluster(
            None, declaration={"primary": "192.0.2.11"}, **more))
        if got != 0 or "does not accept connections yet" not in said:
            yield f"{more}: {got}: {said[-900:]}"


def status_and_declare_ask_no_swarm():
    for words in "status", "declare node2":
        got, said = hawser_on_a_swarm(TWO, *words.split(), **RUNNING, JSON=cluster(1), LOST="1")
        if got != 0 or "Swarm" in said:
            yield f"{words}: {got}: {said}"


def the_status_names_the_edit_that_keeps_a_moved_primary():
    """Also beside the agents' own warning, which cannot know the file's variables."""
    status = cluster(2, drift=[{"is_undeployed": True}])
    for settings, edit in ((TWO, "PRIMARY_IP=192.0.2.12 and REPLICAS_IP=192.0.2.11"),
                           (TWO + "POSTGRES_PRIMARY_NODE=node1\n", "POSTGRES_PRIMARY_NODE=node2")):
        got, said = hawser_on_a_swarm(settings, "status", **RUNNING, JSON=status)
        if got != 0 or f"set {edit} there, then deploy." not in said:
            yield f"{edit}: {got}: {said}"


def under_auto_the_status_warns_only_of_a_file_that_has_changed():
    auto = TWO + "HA_FAILOVER=auto\n"
    deployed = {"is_undeployed": True, "address": "192.0.2.11", "name": "node1"}
    for status, warns in ((cluster(2, drift=[deployed]), False), (cluster(2), True), (cluster(
            2, declaration={"primary": "192.0.2.11", "failover": "auto"}), False)):
        got, said = hawser_on_a_swarm(auto, "status", **RUNNING, JSON=status)
        if got != 0 or ("can move the primary" in said) != warns:
            yield f"{status}: {got}: {said}"


def a_question_to_a_lost_leader_is_repeated_aloud():
    for election in "short", "long":
        got, said = hawser_on_a_swarm(TWO, "secrets", HANGS=election)
        if got != 0 or "... waiting for the leader of the Swarm" not in said:
            yield f"a {election} election: {got}: {said}"


def what_a_node_lacks_stops_only_what_is_new():
    image, ipvs = 'Rejected|node2|"No such image: x"', 'Failed|node2|"task: non-zero exit (96)"'
    for answer, words, stack, status, wanted in (
            (image, "deploy", {}, 1, "node2 does not have the image hawser-database"),
            ('Rejected|node2|"in any words"', "check", {}, 1, "node2 does not have the image"),
            (image, "check --ssh-user ann", {}, 1, "ssh-copy-id ann@192.0.2.12"),
            (image, "check", RUNNING, 0, "note: node2 does not have the image"),
            (image, "deploy", RUNNING | {"IMAGE": "older"}, 1, "node2 does not have the image"),
            (image.replace("2", "3"), "deploy", {}, 0, "note: node3 does not have the image"),
            (ipvs, "check", {}, 1, "PGPOOL_PUBLISH_MODE=host PGPOOL_ENDPOINT_MODE=dnsrr"),
            (ipvs, "deploy", {}, 0, "note: node2 has no IPVS"),
            (ipvs, "check", RUNNING, 0, "note: node2 has no IPVS"),
            (ipvs.replace("96", "66"), "deploy", {}, 1,
             "=7420: this port is already in use on node2"),
            (ipvs.replace("96", "127"), "check", {}, 1, "node2 cannot run the image"),
            (ipvs.replace("96", "1").replace("2", "3"), "check", {}, 0, "have not passed")):
        got, said = hawser_on_a_swarm(TWO, *words.split(), **stack, PROBED=answer, DEPLOYED="out!")
        if got != status or wanted not in said or (status and "out!" in said):
            yield f"{answer}, {words}: {got}: {said[-900:]}"


CHECKS = (a_repeated_file_brings_its_primary_back_by_a_switchover,
          under_auto_a_repeated_primary_leaves_the_cluster_alone,
          under_auto_a_primary_that_the_restarts_have_moved_stays_there,
          distribute_fails_when_it_leaves_a_node_out,
          a_deployment_after_the_loss_is_not_planned, a_primary_that_stays_another_is_a_failure,
          a_stack_that_swarm_does_not_describe_is_not_taken_for_a_new_one,
          members_restart_with_a_warning_when_no_agent_answers,
          status_and_declare_ask_no_swarm, a_question_to_a_lost_leader_is_repeated_aloud,
          a_cluster_that_may_take_hours_to_begin_is_not_waited_for,
          the_status_names_the_edit_that_keeps_a_moved_primary,
          under_auto_the_status_warns_only_of_a_file_that_has_changed,
          what_a_node_lacks_stops_only_what_is_new)
