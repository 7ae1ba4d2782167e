"""Founding, joining, restarting, losing a directory."""
import itertools
import os
import shutil

from clusters import create_by_force, labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, only_full, scenario


def sysids(lab):
    return {n.sql("SELECT system_identifier FROM pg_control_system()") for n in lab.databases}


def cluster_ids(lab):
    """What each member says of which cluster it is, once all of them know."""
    def said():
        ids = [n.status().get("cluster_id") for n in lab.nodes]
        return ids if all(ids) else None
    return set(labs.wait_for("each member to know its cluster", said))


def waits_alone(node):
    """It has looked around, and goes on waiting; it founds nothing."""
    node.wait_logged("rule=111", "rule=112", "rule=115", seconds=60)
    labs.let_pass(3)
    check("rule=115" not in node.log_text(), f"{node.name}, alone, founds a cluster")
    check(not os.path.exists(node.pgdata), f"{node.name}, alone, has made data")


@scenario
def one_member_is_a_cluster(run):
    """A single member founds, writes, and comes back from a restart."""
    lab = run.cluster(nodes=1)
    n1 = lab.nodes[0]
    n1.sql("CREATE TABLE t AS SELECT 7 AS x")
    n1.stop_agent()
    n1.start()
    lab.wait_primary(n1)
    check(n1.sql("SELECT x FROM t") == "7", "the row is gone after a restart")


@scenario
def synchronous_replication_does_not_block_the_founding(run):
    """HA_SYNC=strict with two members: founded without a standby, synchronous then."""
    lab = run.cluster(nodes=2, env={"HA_SYNC": "strict"})
    n1, n2 = lab.nodes
    labs.wait_for("commits to wait for the standby", lambda: n1.sql(
        "SELECT sync_state FROM pg_stat_replication") == "quorum")
    n2.power_off()
    try:
        n1.sql("CREATE TABLE t ()", seconds=2)
    except labs.NoAnswer as e:
        check("no answer in" in str(e), f"there was no session: {e}")
        return
    check(False, "a commit was acknowledged without a standby")


@scenario
def three_empty_members_in_any_order_found_one_cluster(run):
    """Whatever the order in which they come, there is one cluster with one system identifier."""
    orders = list(itertools.permutations(range(3)))
    for order in orders if run.is_full else [orders[0], orders[5]]:
        lab = run.cluster(start=False)
        for i in order:
            lab.nodes[i].start()
        ids = cluster_ids(lab)
        check(len(ids) == 1, f"order {order}: {len(ids)} clusters were founded")
        lab.wait_healthy()
        check(len(sysids(lab)) == 1, f"order {order}: more than one cluster was founded")
        lab.down(purge=True)
        run.labs.remove(lab)


@scenario
def a_minority_founds_nothing(run):
    """One of three waits, even if it is forced. Two found by force, and the third joins."""
    lab = run.cluster(start=False)
    n1, n2, n3 = lab.nodes
    n1.start()
    waits_alone(n1)
    check(lab.refusal("create-cluster", "--force") == "no_majority", "a minority can be forced")
    n2.start()
    create_by_force(lab)
    lab.wait_primary(n1)
    n3.start()
    lab.wait_healthy()
    check(len(sysids(lab)) == 1, "the late member founded a cluster of its own")


@scenario
def a_member_that_lost_everything_founds_no_second_cluster(run):
    """The primary's disk is lost while it is cut off: alone it founds nothing; healed, it joins."""
    lab = run.cluster(failover="auto")
    n1 = lab.nodes[0]
    before = sysids(lab)
    n1.power_off()
    new = lab.wait_primary()
    shutil.rmtree(f"{n1.dir}/data")
    lab.cut(n1)
    os.rename(n1.log, f"{n1.log}.before")  # there it founded, with the others
    n1.start()
    waits_alone(n1)
    lab.heal()
    lab.wait_healthy()
    check(lab.wait_primary() is new, "its return moved the primary")
    check(sysids(lab) == before, "the cluster's identity changed")


@scenario
def a_lost_state_directory_is_replaced(run):
    """A replica, then the primary, loses its state directory alone (PGDATA stays)."""
    lab = run.cluster()
    n1, n2, _ = lab.nodes
    w = run.writers(lab)
    n2.stop_agent()
    shutil.rmtree(f"{n2.dir}/data/state")
    n2.start()
    wait_settled(lab)  # n2 streams before it votes, and n3 alone would be no majority
    n1.stop_agent()
    shutil.rmtree(f"{n1.dir}/data/state")
    n1.start()
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@scenario
def the_whole_cluster_restarts(run):
    """All at once, in any order, cleanly and by power loss: the same primary, nothing lost."""
    lab = run.cluster(failover="declared")  # with auto, a successor would stay the primary
    n1 = lab.nodes[0]
    w = run.writers(lab)
    for n in lab.nodes:
        n.power_off()
    for n in reversed(lab.nodes):
        n.start()
    check(lab.wait_healthy() is n1, "power loss of all moved the declared primary")
    w.wait_acks(labs.boottime_ns())
    for n in lab.nodes:
        n.kill_agent(labs.signal.SIGTERM)
    for n in lab.nodes:
        labs.wait_for("the agents to end", lambda n=n: not n.agent.alive())
    for n in lab.nodes:
        n.start()
    lab.wait_primary(n1)  # it may have handed over to one that was not yet told to end
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@only_full
def five_members_and_a_witness_arbiter(run):
    """Two databases and a witness fail over; five databases lose two and go on."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto")
    w = run.writers(lab)
    lab.nodes[0].power_off()
    lab.wait_primary(lab.nodes[1])
    lab.nodes[0].start()
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab, may_lose=True)
    lab.down(purge=True)
    run.labs.remove(lab)
    lab = run.cluster(nodes=5, failover="auto")
    w = run.writers(lab, threads=4)
    lab.nodes[0].power_off()
    lab.nodes[4].power_off()
    lab.wait_primary()
    lab.nodes[0].start()
    lab.nodes[4].start()
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@scenario
def no_empty_cluster_is_founded_beside_data(run):
    """The volume of the official image of PostgreSQL 18, and PGDATA is forgotten."""
    lab = run.cluster(start=False)
    n1 = lab.nodes[0]
    volume = os.path.dirname(n1.pgdata)
    theirs, other = f"{volume}/18/docker", f"{volume}/copy"
    os.makedirs(theirs)
    shutil.chown(theirs, "postgres", "postgres")
    labs.run("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
             f"{labs.BIN}/initdb", "--no-sync", "-D", theirs, cwd="/")
    control = labs.run(f"{labs.BIN}/pg_controldata", theirs).stdout
    sysid = control.split("identifier:")[1].split()[0]
    shutil.copytree(theirs, other)
    lab.start()
    labs.wait_for("the status to name the data", lambda: any(
        "outside PGDATA" in line and ("/18/docker" in line or "/copy" in line)
        for line in lab.hactl("status").stdout.splitlines()))
    for path in (theirs, other):
        check(f"data directory at {path}," in n1.log_text(), f"the log does not name {path}")
    check(not any(os.path.exists(n.pgdata) for n in lab.nodes), "a database was made")

    n1.stop_agent()
    n1.env["PGDATA"] = theirs
    n1.start()
    wait_settled(lab)
    check(sysids(lab) == {sysid}, "the cluster has other data than the volume had")
