"""What comes from the past: a machine that is put back to a snapshot."""
import os

from cases_level import EXIT_LEVEL, SOON
from clusters import labs, no_two_primaries_and_none_lost
from harness import check, only_full
from mixed import LEVEL, cluster, fail_over, start, update, wait_level, wait_whole


@only_full
def a_machine_that_is_put_back_to_before_its_update(run):
    """Its old program meets an entry that it cannot read, and ends. The new one notices the old
    state directory, and joins as a new member."""
    lab, w = cluster(run, env=SOON)
    primary = wait_whole(lab)
    n = next(m for m in lab.nodes if m is not primary)
    state, snapshot = f"{n.dir}/data/state", f"{n.dir}/snapshot"
    n.power_off()
    labs.run("cp", "-a", state, snapshot)
    for _ in range(3):  # more starts than it will have after the snapshot is put back
        start(n)
        n.power_off()
    start(n)
    update(lab, [m for m in lab.nodes if m is not n] + [n], lab.programs.new)
    wait_level(lab, LEVEL + 1)

    n.power_off()
    labs.shutil.rmtree(state)
    os.rename(snapshot, state)
    said = len(n.log_text())
    n.haagent = lab.programs.old
    p = n.start()
    check(labs.ends(p, 60) and p.returncode == EXIT_LEVEL, f"the old program: {p.returncode}")
    for word in ("ev=raft_failed", f"version {LEVEL + 1}", "-next"):
        check(word in n.log_text()[said:], f"its log lacks {word!r}")
    w.wait_acks(labs.boottime_ns())

    n.haagent = lab.programs.new
    n.start()
    labs.wait_for("it to join as a new member", lambda: "ev=cluster_join" in n.log_text()[said:])
    check("rule=143" in n.log_text()[said:], "it does not say that it was put back")
    fail_over(lab, w)
    no_two_primaries_and_none_lost(w, lab)
