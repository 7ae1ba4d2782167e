"""A gap in the WAL archive is reported by every later primary, until a backup follows it."""
import os

import clusters
from advice import wait_over
from backuplab import close_segment
from harness import check, scenario, wait_for
from lab import let_pass

RULE_GAP = 690
RECORD_S = 3  # a primary compares its mark with the cluster's record once a second


def rule_of(node):
    return next(m["rule"] for m in node.status()["members"] if m["is_self"])


def switch_over(run, node):
    clusters.wait_settled(run.lab)
    run.hactl("switchover", node.name)


def leave_a_gap(run):
    """While archiving fails, a new copy takes over, and then the first primary again."""
    n1, n2 = run.lab.nodes
    for value in range(4):
        close_segment(n1, value)
    run.hactl("reinit", n2.name, "--wait", "--force")
    for node in n2, n1:
        switch_over(run, node)
        wait_for(f"{node.name} to report the gap", lambda n=node: rule_of(n) == RULE_GAP, 15,
                 every=0.3, saw=lambda n=node: rule_of(n))
        let_pass(RECORD_S)


@scenario
def a_gap_is_reported_until_hawser_has_taken_a_backup(run):
    lab = run.backed_up(nodes=2)
    os.chmod(run.repository, 0)
    leave_a_gap(run)
    os.chmod(run.repository, 0o755)
    wait_for("a backup", lambda: lab.hactl("backup", seconds=240).returncode == 0, 120, every=1)
    wait_over(lab, "archive_hole")


@scenario
def a_gap_in_another_tools_archive_is_reported_until_its_mark_is_removed(run):
    lab = run.lab = run.cluster(nodes=2, lease_ms=6000, failover="declared", env={
        "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
        "POSTGRESQL_CONF": f"archive_mode=on|archive_command=test -e {run.notes_dir}/works"})
    n1, n2 = lab.nodes
    leave_a_gap(run)
    os.mkdir(f"{run.notes_dir}/works")
    os.unlink(f"{n1.pgdata}/pg_wal/archive_status/hole")
    wait_over(lab, "archive_hole")
    let_pass(RECORD_S)
    switch_over(run, n2)
    let_pass(RECORD_S)
    check(rule_of(n2) != RULE_GAP, "the next primary reports the gap again")
