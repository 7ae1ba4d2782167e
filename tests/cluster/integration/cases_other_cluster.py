"""Nodes that boot without their volumes found no second cluster; where one exists, all say so."""
import os
import shutil

from advice import follow
from clusters import create_by_force, labs, wait_settled
from harness import check, read, scenario
from cases_refuse import refuses

AWAITS = "rule=871"


def boot_without_volumes(lab, nodes, **env):
    for n in lab.nodes:
        n.power_off()
    for n in nodes:
        os.rename(f"{n.dir}/data", f"{n.dir}/disk")
        n.start(**env)


def bring_volumes_back(lab, nodes):
    for n in nodes:
        n.power_off()
        shutil.rmtree(f"{n.dir}/data")
        os.rename(f"{n.dir}/disk", f"{n.dir}/data")
    for n in lab.nodes:
        if not n.init:
            n.start()


def found_nothing(lab, nodes):
    for n in nodes:
        n.wait_logged(AWAITS)
    labs.let_pass(4)  # founders listen for two seconds
    check(not any(n.status()["cluster_id"] for n in nodes), "a second cluster was founded")
    said = lab.hactl("status")
    check(said.returncode == 1 and said.stdout.startswith("EMPTY: "), said.stdout)
    check(nodes[0].metric("hawser_awaits_cluster") == 1, "the metric does not say so")


@scenario
def empty_nodes_wait_for_the_cluster_that_they_have_had(run):
    """n1 remembers the cluster in a file. Then all know it by the variable."""
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    n1.sql("CREATE TABLE t AS SELECT 1 i")
    cluster_id = n1.status()["cluster_id"]
    n1.power_off()
    n1.start(HA_CLUSTER_FILE=f"{n1.dir}/cluster-id")
    labs.wait_for("the file", lambda: read(f"{n1.dir}/cluster-id").startswith(cluster_id))
    boot_without_volumes(lab, [n1])
    found_nothing(lab, [n1])
    bring_volumes_back(lab, [n1])
    boot_without_volumes(lab, lab.nodes, HA_CLUSTER_ID=cluster_id)
    found_nothing(lab, lab.nodes)
    check(lab.refusal("create-cluster", "--force") == "refused", "the force overrides the variable")
    follow(lab, "awaits_cluster", before=lambda _: bring_volumes_back(lab, [n1, n2]))
    check(wait_settled(lab).sql("TABLE t") == "1", "the data are gone")  # and n3 is let in
    n3.power_off()
    refuses(lab, n3, ["HA_CLUSTER_ID", cluster_id], HA_CLUSTER_ID="1" * 16)


@scenario
def two_emptied_machines_wait_for_the_third(run):
    """Nothing remembers the cluster, and it has no backups."""
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    n1.sql("CREATE TABLE t AS SELECT 1 i")
    boot_without_volumes(lab, [n1, n2])
    labs.wait_for("both to answer", lambda: n1.status() and n2.status())
    labs.let_pass(4)
    check(not any(n.status()["cluster_id"] for n in (n1, n2)), "a second cluster was founded")
    said = lab.hactl("status").stdout
    run.note(said)
    check(n3.ip in said.splitlines()[0] and "hactl create-cluster --force" in said, said)
    check(lab.refusal("create-cluster") == "needs_force", "the command does not ask for --force")
    n3.start()
    labs.wait_for("the force to be refused", lambda: lab.refusal("create-cluster") == "refused")
    check(lab.refusal("create-cluster", "--force") == "refused", "it competes with a cluster")
    bring_volumes_back(lab, [n1, n2])
    check(wait_settled(lab).sql("TABLE t") == "1", "the data are gone")


@scenario
def a_remembered_cluster_is_replaced_only_by_force(run):
    lab = run.cluster(start=False)
    n3 = lab.nodes[2]
    for n in lab.nodes:
        n.start(HA_CLUSTER_FILE=f"{n.dir}/cluster-id")
    before = wait_settled(lab).status()["cluster_id"]
    boot_without_volumes(lab, lab.nodes)
    found_nothing(lab, lab.nodes)
    create_by_force(lab)
    after = wait_settled(lab).status()["cluster_id"]
    check(after != before and read(f"{n3.dir}/cluster-id").startswith(after), "the file is old")


@scenario
def where_two_clusters_meet_the_status_says_so_first(run):
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    boot_without_volumes(lab, [n1, n2])
    create_by_force(lab)
    lab.wait_primary(n1)
    n3.start()
    for n in n1, n3:
        labs.wait_for(f"{n.name} to notice", lambda n=n: n.metric("hawser_other_cluster_agents"))
        check("other_cluster" in [d["code"] for d in n.drift()], f"{n.name}: {n.drift()}")
    for words in (), ("--url", n1.ip), ("--url", n3.ip):
        said = lab.hactl("status", *words)
        check(said.returncode != 0 and said.stdout.startswith("TWO CLUSTERS: "), said.stdout)
    follow(lab, "other_cluster", before=lambda _: bring_volumes_back(lab, [n1, n2]),
           nodes=[n1, n3])
    wait_settled(lab)
    labs.wait_for("the warning to end",
                  lambda: lab.hactl("status").stdout.startswith("Writes work"))
