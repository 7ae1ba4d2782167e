"""A cluster of the last release whose owner has chosen nothing gets today's defaults."""
import pytest

import clusters
import lab as labs
import mixed
import release
from harness import ROOT, wait_for

# What the release's `init` wrote for three machines, and what its stack file passed without `init`.
OF_INIT = {"HA_FAILOVER": "auto", "HA_SYNC": "quorum", "HA_STANDBY_READS": "fresh",
           "HA_STATEMENT_RESERVE": "auto", "HA_DIVERGED": "acknowledged",
           "HA_FAILOVER_SLOTS": "all", "HA_BACKUP_KEEP": "7d", "POSTGRESQL_QUERY_STATISTICS": "on"}
OF_THE_STACK_FILE = {"HA_FAILOVER": "declared", "HA_SYNC": "off"}


def policy(lab):
    declared = [n.status()["declaration"] for n in lab.nodes]
    return {(d["sync"], d["failover"], d["primary"]) for d in declared}


def deploy(lab, checkout, env):
    lab.env = env
    for node in lab.nodes:
        mixed.replace(node, f"{checkout}/build/agent/shell/haagent")
        clusters.wait_settled(lab)
    release.use(lab, checkout)


@pytest.mark.parametrize("old_env, new_env", ids=["debian", "swarm", "init", "compose"],
                         argvalues=[({}, {}), (OF_THE_STACK_FILE, {}), (OF_INIT, OF_INIT),
                                    (OF_INIT, {})])
def test_the_safe_defaults_begin_when_the_rollback_ends(place, old_env, new_env):
    """The owner has moved the primary with a command, so a restart must not look like an edit."""
    lab = place.cluster(start=False, env=old_env)
    release.use(lab, release.tree())
    lab.start()
    clusters.wait_settled(lab)
    mixed.hactl_does(lab, "switchover", lab.nodes[1].ip)
    assert clusters.wait_settled(lab) is lab.nodes[1]
    before = policy(lab)
    writers = place.writers(lab, threads=mixed.WRITERS, seconds=mixed.WRITERS_S)

    for checkout, env in (ROOT, new_env), (release.tree(), old_env), (ROOT, new_env):
        deploy(lab, checkout, env)
        assert policy(lab) == before
    mixed.release_level(lab, mixed.LEVEL)
    is_edited = old_env == OF_INIT and not new_env  # an edited file names its primary again
    wanted = {("quorum", "auto", lab.nodes[0 if is_edited else 1].ip)}
    wait_for("the defaults", lambda: policy(lab) == wanted, saw=lambda: policy(lab))

    old = clusters.wait_settled(lab)
    lab.cut(old)
    labs.let_pass(1)
    old.power_off()
    lab.heal()
    writers.wait_acks(labs.boottime_ns())
    old.start()
    clusters.wait_settled(lab)
    clusters.no_two_primaries_and_none_lost(writers, lab)
