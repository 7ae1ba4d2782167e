"""A finding about an upgrade ends when its advice is followed."""
import os
import shutil

import upgradelab as up
from advice import follow
from advice_words import asks_for, pasting
from harness import scenario
from upgradelab import NEW, OLD, upgrade


@scenario
def advice_on_a_held_and_a_failing_upgrade_ends_their_findings(run):
    lab = up.cluster(run, nodes=1)
    n1 = lab.nodes[0]
    sums, aside = up.checksums(n1), n1.side("before-upgrade")
    upgrade(lab, NEW, "--hold")
    follow(lab, "upgrade_runs", after=pasting(lab, "hactl upgrade --undo"))
    up.wait_whole(lab, OLD, sums)

    upgrade(lab, NEW, "--hold")
    os.makedirs(f"{aside}/somebody")
    up.begin(lab, NEW)
    follow(lab, "upgrade_fails", before=asks_for("Fix the cause", lambda: shutil.rmtree(aside)))
    up.wait_whole(lab, NEW, sums)
