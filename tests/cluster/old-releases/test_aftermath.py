"""The check that ends every scenario finds a real fault: 0.2.0 stops vacuum by a switchover."""
import contextlib

import pytest

import aftermath
import mixed
import release
from harness import ROOT, LabError, wait_for

STOPS_VACUUM = "c2818c85"


def judge(lab, **how):
    """A server on a loaded machine may answer too late for a verdict."""
    for _ in range(5):
        with contextlib.suppress(aftermath.NoVerdict):
            return aftermath.check_cluster(lab, **how)
    return aftermath.check_cluster(lab, **how)


def test_the_end_check_fails_after_a_switchover_of_0_2_0_until_the_update(place):
    lab = place.cluster(start=False, env={"HA_SYNC": "on"})
    n1, n2, _ = lab.nodes
    release.use(lab, release.tree(STOPS_VACUUM))
    new, lab.haagent = lab.haagent, n1.haagent  # only the lab's own build is judged
    lab.start()
    lab.wait_healthy()
    judge(lab)

    wait_for("feedback", lambda: n1.sql("SELECT count(xmin) FROM pg_replication_slots") == "2")
    mixed.switch_over(lab, n2)
    lab.wait_healthy()
    wait_for("feedback", lambda: n2.sql("SELECT count(xmin) FROM pg_replication_slots") == "2")
    with pytest.raises(LabError, match="vacuum leaves a dead row"):
        judge(lab, seconds=10)

    lab.haagent = new
    for node in lab.nodes:
        node.power_off()
    release.use(lab, ROOT)
    lab.start()
    lab.wait_healthy()
    judge(lab)
