"""Checks, the way back, and a failure at each step: the old or the new cluster is whole."""
import glob
import os
import shutil

import clusters
import lab as labs
import upgradelab as up
from harness import check, only_full, wait_for
from upgradelab import NEW, OLD, says, upgrade


@only_full
def a_held_upgrade_is_undone(run):
    """Also after pg_upgrade --link and a loss of power; no server accepts a write meanwhile."""
    lab = up.cluster(run, nodes=2)
    n1, n2 = lab.nodes
    sums = up.checksums(n1)
    says(upgrade(lab, NEW, "--hold"), "is on hold")
    check(os.path.exists(f"{n1.pgdata}/global/pg_control.old"), "pg_upgrade has linked nothing")
    n1.power_off()
    n1.start()
    wait_for("n1 to hold it again", lambda: n1.metric("hawser_rule") == 752)
    check(n1.postmaster(check=False) is None and not lab.writable(), "a primary runs")
    check(up.checksums(n2) == sums, "the standby does not serve reads meanwhile")
    says(lab.hactl("status").stdout, "To roll back, run")

    logged = len(n2.log_text())
    says(upgrade(lab, "--undo"), "was not performed: an administrator requested it")
    up.wait_whole(lab, OLD, sums).sql("CREATE TABLE afterwards ()")
    check("ev=clone" not in n2.log_text()[logged:], "the standby was copied anew")


@only_full
def the_check_names_each_obstacle_and_stops_nothing(run):
    lab = up.cluster(run, nodes=1)
    n1 = lab.nodes[0]
    sums, postmaster = up.checksums(n1), n1.postmaster()
    says(upgrade(lab, 16, "--check", status=4), "is not installed")
    says(upgrade(lab, OLD, status=4), "already runs this major version")
    says(upgrade(lab, "--undo", status=4), "no upgrade is in progress")
    for make, undo, text in (
            (lambda: n1.sql("CREATE TABLE bad (p regproc)"), "DROP TABLE bad", "public.bad.p"),
            (lambda: n1.alter_system("vacuum_defer_cleanup_age = 1", reload=False),
             "ALTER SYSTEM RESET ALL", "vacuum_defer_cleanup_age")):
        make()
        says(upgrade(lab, NEW, status=1), "was not performed", text)
        n1.sql(undo)
    says(upgrade(lab, NEW, "--check"), "has passed all checks; nothing was changed")
    up.wait_whole(lab, OLD, sums)
    check(postmaster.alive(), "the primary was stopped")


@only_full
def a_failure_before_the_switch_leaves_the_old_cluster(run):
    """The power goes after the check, within pg_upgrade and after its links; pg_upgrade fails."""
    lab = up.cluster(run, nodes=1)
    n1 = lab.nodes[0]
    sums = up.checksums(n1)

    def is_restoring():
        return glob.glob(f"{n1.side('upgrade')}/data/pg_upgrade_output.d/*/dump/*.custom")

    for place, is_there in (("after-prepare", None), ("after-convert", is_restoring),
                            ("after-convert", None)):
        with up.Pause(lab, place) as pause:
            up.begin(lab, NEW, "--mode", "link")
            if is_there:
                wait_for("pg_upgrade to work", is_there, 180)
            else:
                pause.reached(n1)
            n1.power_off()
        with up.Pause(lab, "after-discard") as pause:
            n1.start()
            pause.reached(n1)
            n1.power_off()
        n1.start()
        up.wait_whole(lab, OLD, sums)
        says(up.record(lab)["why"], "restarted")

    with up.Pause(lab, "after-prepare") as pause:
        up.begin(lab, NEW)
        pause.reached(n1)
        n1.sql("CREATE TABLE late (p regproc)")
    says(upgrade(lab, NEW, status=1), "was not performed: pg_upgrade failed")
    up.wait_whole(lab, OLD, sums)


@only_full
def a_failover_meanwhile_is_a_way_back(run):
    """The primary is cut off with its converted data, and never starts them."""
    lab = up.cluster(run, failover="auto", env={"HA_SYNC": "on"})
    n1 = lab.nodes[0]
    sums = up.checksums(n1)
    writers = run.writers(lab, threads=2)
    with up.Pause(lab, "after-convert") as pause:
        up.begin(lab, NEW)
        pause.reached(n1)
        lab.cut(n1)
    writers.wait_acks(labs.boottime_ns(), host=lab.wait_successor(n1).ip)
    check(n1.stage() == "converted" and n1.postmaster(check=False) is None, "n1 has gone on")
    lab.heal()
    up.wait_whole(lab, OLD, sums)
    clusters.no_two_primaries_and_none_lost(writers, lab)
    says(upgrade(lab), "was not performed: the primary changed")


@only_full
def a_failure_after_the_switch_leaves_the_new_cluster(run):
    """The power goes between the two renames, and while the statistics are made."""
    lab = up.cluster(run, nodes=2)
    n1, n2 = lab.nodes
    sums, old = up.checksums(n1), n1.side("before-upgrade")
    upgrade(lab, NEW, "--hold")
    os.makedirs(f"{old}/somebody")
    up.begin(lab, NEW)
    wait_for("n1 to say what is in the way", lambda: n1.metric("hawser_rule") == 759)
    says(upgrade(lab, "--undo", status=4), "can no longer be undone")
    n1.power_off()

    # As the agent leaves it after the first rename.
    os.rmdir(f"{old}/somebody")
    with open(f"{old}/hawser-side-directory", "w", encoding="ascii") as f:
        f.write("aside\n")
    shutil.chown(old, "postgres")
    os.rename(n1.pgdata, f"{old}/data")
    with open(f"{n1.side('upgrade')}/stage", "w", encoding="ascii") as f:
        f.write("1 moving-out\n")
    with up.Pause(lab, "before-tend") as pause:
        n1.start()
        pause.reached(n1)
        n2.wait_logged("rule=756", seconds=60)
        n1.power_off()
        n2.power_off()
    lab.start()
    says(upgrade(lab, NEW), "is complete", "statistics of all databases")
    up.wait_whole(lab, NEW, sums)


@only_full
def the_old_data_found_a_cluster_if_the_only_new_copy_is_lost(run):
    """As docs/guide/upgrades.md says it."""
    lab = up.cluster(run)
    n1, n2, n3 = lab.nodes
    sums = up.checksums(n1)
    upgrade(lab, NEW, "--hold")
    os.makedirs(f"{n1.side('before-upgrade')}/somebody")  # so that no standby is copied yet
    up.begin(lab, NEW)
    wait_for("n2 to stop", lambda: n2.postmaster(check=False) is None)
    n1.power_off()
    shutil.rmtree(f"{n1.dir}/data")
    says(lab.hactl("status").stdout, "if-the-only-new-copy-is-lost")

    for n in (n2, n3):
        n.stop_agent()
        shutil.rmtree(f"{n.dir}/data/state")
    shutil.rmtree(n3.pgdata)
    lab.primary_ip = n2.ip
    lab.start()
    check(up.wait_whole(lab, OLD, sums) is n2, "n2 is not the primary")
