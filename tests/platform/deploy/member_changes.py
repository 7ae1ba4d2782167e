"""deploy/hawser with another list of members: what is lost, the question, and who may found."""
import json
import os
import re

from stack_files import THERE, hawser_on_a_swarm

NO_FAILOVER = "n3, failover will not be possible"


def saved_commits(node):
    return f"n{node}, you lose the commits that it saved after a failover"


def copies_left(node, n):
    return f"n{node}, the number of copies of your data drops to {n}."


def listing(primary, *replicas):
    others = ",".join(f"192.0.2.1{n}" for n in replicas)
    return f"PRIMARY_IP=192.0.2.1{primary}\nREPLICAS_IP={others}\n"


def stack_of(*numbers, silent=(), keeper=None, cluster_id="c1"):
    status = {
        "cluster_id": cluster_id, "level": {"in_force": 9}, "declaration": {"sync": "on"},
        "members": [{"name": f"n{n}", "address": f"192.0.2.1{n}", "kind": "database",
                     "is_fresh": n not in silent, "timeline": 1} for n in numbers],
        "drift": [{"name": f"n{n}", "address": f"192.0.2.1{n}", "is_diverged": True,
                   "what": "it keeps 3 commits"} for n in numbers if n == keeper]}
    return THERE | {"SETTINGS": listing(*numbers), "JSON": json.dumps(status),
                    "DEPLOYED": "the stack is deployed\n"}


def a_removal_says_what_is_lost():
    for text, stack, wanted in (
            (listing(1, 2), stack_of(1, 2, 3, keeper=3),
             [saved_commits(3), copies_left(3, 2), NO_FAILOVER]),
            (listing(1, 2), stack_of(1, 2, 3, silent=[2]),
             [copies_left(3, 1), "no majority, because only 1 of the 2",
              "synchronous replication"]),
            (listing(1, 2) + "READER_IPS=192.0.2.13\n", stack_of(1, 2, 3, keeper=3),
             [NO_FAILOVER]),
            (listing(1, 2, 3), stack_of(1, 2, 3, 4, 5),
             [copies_left(4, 3), copies_left(5, 3)]),
            (listing(1, 2) + "WITNESS_IPS=192.0.2.14\n", stack_of(1, 2, 3), [copies_left(3, 2)]),
            (listing(1, 3), stack_of(1, 2, keeper=2), [saved_commits(2)]),
            (listing(1, 3), stack_of(1, 2), []),
            (listing(1, 2), stack_of(1, 2, 3) | {"JSON": ""}, ["192.0.2.13 will be removed"])):
        got, said = hawser_on_a_swarm(text, "deploy", "--force", **stack)
        lines = [x for x in said.splitlines() if "Without n" in x or " will be removed " in x]
        if (got != 0 or "is deployed" not in said or len(lines) != len(wanted)
                or any(w not in x for w, x in zip(wanted, lines))):
            yield f"{text}{wanted}: {got}: {lines}: {said[-600:]}"
        if ("hawser rotate cluster" in said) == ("READER_IPS" in text):  # a reader stays a member
            yield f"{text}the offer of a rotation: {said[-600:]}"


def with_terminal(typed, run):
    """-> the result of run(terminal), and what the terminal shows"""
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, typed.encode())
        result = run(terminal)
        os.write(terminal, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(keyboard, 4096)
    finally:
        os.close(keyboard)
        os.close(terminal)
    return result, shown.decode()


def at_a_terminal(typed, words, before=(1, 2, 3), **more):
    """-> the exit status, whether it asked, and whether it deployed"""
    (got, _), shown = with_terminal(typed, lambda terminal: hawser_on_a_swarm(
        listing(1, 2), *words.split(), terminal=terminal, **stack_of(*before), **more))
    return got, "[y/N]" in shown, "is deployed" in shown


def a_removal_asks_at_a_terminal():
    for *case, wanted in (("y\n", "deploy", (0, True, True)), ("n\n", "deploy", (1, True, False)),
                          ("\n", "deploy", (1, True, False)), ("\x04", "deploy", (1, True, False)),
                          ("", "deploy --force", (0, False, True)),
                          ("", "check", (0, False, False)),
                          ("", "deploy", (1, 3), (0, False, True))):
        if (got := at_a_terminal(*case)) != wanted:
            yield f"{case}: {got}"


def a_weaker_policy_asks_at_a_terminal():
    for typed, variable, wanted in (("n\n", "HA_SYNC=quorum", (1, True, False)),
                                    ("y\n", "HA_BACKUP=/b", (0, True, True)),
                                    ("", "HA_SYNC=off", (0, False, True))):
        got = at_a_terminal(typed, "deploy", (1, 2), ENV=listing(1, 2) + variable, MEMBER="c1")
        if got != wanted:
            yield f"{variable}: {got}"


def a_script_is_refused_and_gets_the_complete_command():
    for stack in stack_of(1, 2, 3), stack_of(1, 2) | {"ENV": listing(1, 2) + "HA_BACKUP=/b"}:
        got, said = hawser_on_a_swarm(listing(1, 2), "deploy", "--wait", **stack, TZ="UTC")
        if got != 1 or "is deployed" in said or not re.search(
                r"run: TZ=UTC \S+/hawser deploy --wait --env \S+ --force\n", said):
            yield f"{got}: {said[-900:]}"


def a_new_list_founds_no_cluster_beside_silent_members():
    """A first deployment that has founded nothing can still be corrected."""
    for before, silent, after, joins in (((1,), [1], (2, 1, 3), "on"),
                                         ((1, 2, 3), [1, 2], (3,), "on"),
                                         ((1, 2, 3), [1], (2, 3), ""),
                                         ((1, 2, 3), [2, 3], (2, 1), ""),
                                         ((1, 2, 3), [1, 2, 3], (1, 2), "")):
        said = hawser_on_a_swarm(listing(*after), "check", "--print",
                                 **stack_of(*before, silent=silent, cluster_id=None))[1]
        if (f'hawser.HA_JOIN: "{joins}"' not in said
                or ("will not create one" in said) != bool(joins)):
            yield f"{before} to {after}, {silent} silent: {said[-600:]}"


CHECKS = (a_removal_says_what_is_lost, a_removal_asks_at_a_terminal,
          a_weaker_policy_asks_at_a_terminal,
          a_script_is_refused_and_gets_the_complete_command,
          a_new_list_founds_no_cluster_beside_silent_members)
