"""Updates of three nodes in every order, and all that may happen while an update is paused."""
import itertools

from clusters import labs, no_two_primaries_and_none_lost
from harness import only_full, scenario
from mixed import (cluster, fail_over, lose_disk, replace, switch_over, take_places, update,
                   wait_whole)

ROLES = ("primary", "leader", "third")
PAUSE_S = 4  # an update that stands still halfway


def by_role(lab):
    """Of a new cluster: the primary, Raft's leader, which is another, and the third."""
    primary = wait_whole(lab)
    leader, third = [n for n in lab.nodes if n is not primary]
    take_places(lab, primary, leader, third)
    return dict(zip(ROLES, (primary, leader, third)))


def update_in_order(run, order):
    lab, w = cluster(run)
    nodes = by_role(lab)
    begun = labs.boottime_ns()
    for role in order:
        replace(nodes[role], lab.programs.new)
        wait_whole(lab)
        at = labs.boottime_ns()
        labs.let_pass(PAUSE_S)
        w.wait_acks(at)
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"{len(acks)} acknowledged, 0 lost, the longest outage "
             f"{labs.outage_ms(acks, begun, within_s=600):.0f} ms")


def pause_halfway(run, new):
    lab, w = cluster(run)
    unmixed_ms = fail_over(lab, w)
    nodes = by_role(lab)
    primary, leader, third = nodes.values()
    update(lab, [nodes[role] for role in new], lab.programs.new)
    take_places(lab, primary, leader, third)
    ms = fail_over(lab, w)
    take_places(lab, primary, leader, third)
    switch_over(lab, third)
    take_places(lab, primary, leader, third)
    lose_disk(lab, third)
    for n in (third, leader, primary):
        replace(n)
        wait_whole(lab)
    w.wait_acks(labs.boottime_ns())
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    run.note(f"failover {ms:.0f} ms, {ms / unmixed_ms:.2f} times that of one version; "
             f"{len(acks)} acknowledged, 0 lost")


def register(name, what, case, roles, is_quick):
    """A scenario for each choice of roles, so that two can run at a time."""
    def function(run):
        case(run, roles)
    function.__name__ = name
    function.__module__ = __name__
    function.__doc__ = what
    (scenario if is_quick else only_full)(function)


# Each role is the first once, and the last once.
QUICK_ORDERS = [("leader", "third", "primary"), ("primary", "leader", "third")]
for o in itertools.permutations(ROLES):
    register(f"update_{'_'.join(o)}", "The tasks get the new image in this order; writes go on.",
             update_in_order, o, o in QUICK_ORDERS)

# Raft's leader is never the primary for long: these are all states there are.
QUICK_HALVES = [("leader",), ("primary",)]
for n_new in (1, 2):
    for r in itertools.combinations(ROLES, n_new):
        register(f"paused_with_new_{'_'.join(r)}",
                 "A failover, a switchover, a lost disk and restarts go as ever.",
                 pause_halfway, r, r in QUICK_HALVES)
