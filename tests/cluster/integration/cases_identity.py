"""Machines that pass for a member: each is refused by name, and the cluster does not notice."""
import contextlib
import os
import shutil

from members import redeploy, wait_members, without
from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, only_full


def three_and_a_spare(run):
    lab = run.cluster(nodes=4, failover="auto", start=False)
    three = without(lab, lab.nodes[3])
    redeploy(lab, three)
    wait_members(lab, three)
    wait_settled(lab)
    return lab


@contextlib.contextmanager
def unnoticed(run, lab):
    """Writes go on, and afterwards the members and their roles are as before."""
    n1, n2, n3 = lab.nodes[:3]
    w = run.writers(lab)
    before = n1.status()
    begun = labs.boottime_ns()
    yield
    w.wait_acks(labs.boottime_ns())
    after = n1.status()
    for key in ("members_generation", "holder"):
        check(after[key] == before[key], f"{key}: {before[key]}, then {after[key]}")
    check(after["reign"]["reign"] == before["reign"]["reign"], "the reign changed")
    check(n2.is_streaming() and n3.is_streaming(), "a standby does not stream")
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    gap = labs.outage_ms(acks, begun, within_s=600)
    run.note(f"writes stood still for {gap:.0f} ms")


def refuse_double(lab, double, victim):
    """An agent on a machine of its own says that it is `victim`; each side tells what is wrong."""
    sources = (victim.ip, double.ip)
    double.start(**{**victim.env, "NODE_IP": victim.ip})  # a copied file of variables
    labs.wait_for(f"the double of {victim.name} to tell what is wrong with it",
                  lambda: any(f"NODE_IP={victim.ip}" in x and double.ip in x
                              for x in double.log_text().splitlines()))
    others = [n for n in lab.nodes if n not in (double, victim)]
    for n in others:
        said = labs.wait_for(f"{n.name} to name the double of {victim.name}", lambda n=n: [
            x for x in n.log_text().splitlines()
            if "two agents" in x and all(ip in x for ip in sources)])
        check(len(said) == 1, f"{n.name} says it {len(said)} times")
    told = lab.hactl("status")
    check("NODE_IP" in told.stdout and double.ip in told.stdout,
          f"hactl status does not tell: {told}")


@only_full
def a_copied_node_ip_changes_nothing(run):
    """A further machine has the NODE_IP of a standby, then the primary's: it is refused."""
    lab = three_and_a_spare(run)
    n1, _, n3, n4 = lab.nodes
    with unnoticed(run, lab):
        for victim in (n3, n1):
            refuse_double(lab, n4, victim)
            n4.power_off()
            shutil.rmtree(f"{n4.dir}/data")


@only_full
def a_cloned_machine_changes_nothing(run):
    """The disk of a standby, then the primary's, is copied while it runs. The copy starts with the
    address that it got, and then with the NODE_IP of its original."""
    lab = three_and_a_spare(run)
    n1, _, n3, n4 = lab.nodes
    os.makedirs(n4.dir, exist_ok=True)
    with unnoticed(run, lab):
        for victim in (n3, n1):
            labs.run("cp", "-a", f"{victim.dir}/data", n4.dir, check=False)  # files come and go
            n4.env.clear()
            n4.start()
            n4.wait_logged(f"to the address {victim.ip}, but this node's address is {n4.ip}")
            labs.wait_for("the copy to wait", lambda: n4.metric("hawser_awaits_move") == 1)
            check(not n4.postmaster(check=False), f"the copy of {victim.name} runs a server")
            n4.power_off()
            refuse_double(lab, n4, victim)
            check(not n4.is_writable(), f"the copy of {victim.name} takes writes")
            n4.power_off()
            shutil.rmtree(f"{n4.dir}/data")


@only_full
def an_address_is_taken_over_by_another_cluster(run):
    """While a standby is away, its address goes to the primary of a cluster with the same secrets.
    Neither cluster takes the other's member for its own, and the standby has its place back."""
    lab = run.cluster(failover="auto")
    n1, _, n3 = lab.nodes
    wait_settled(lab)
    with unnoticed(run, lab):
        n3.power_off()
        os.rename(f"{n3.dir}/data", f"{n3.dir}/own")
        lab.cut(n3)
        n1.wait_log_line("ev=peer_dial_failed ", n3.ip)
        n3.start(PRIMARY_IP=n3.ip, REPLICAS_IP="", HA_SYNC="off")
        labs.wait_for("the other cluster's primary", n3.is_writable, 60)
        n3.sql("CREATE TABLE theirs (i int)")
        lab.heal()
        n3.wait_logged(f"{n3.ip} refuses an agent that is no member of its cluster; it claims")
        n1.wait_log_line("ev=peer_dial_failed ", n3.ip, "handshake: ")
        readiness = n1.status()["readiness"]
        check(not readiness["is_ready"] and n3.name in readiness["text"], f"{readiness}")
        n3.sql("INSERT INTO theirs VALUES (1)")
        check(n1.status()["leader"] == n1.ip, "the stranger is taken for the primary")
        n3.power_off()
        shutil.rmtree(f"{n3.dir}/data")
        os.rename(f"{n3.dir}/own", f"{n3.dir}/data")
        said = len(n3.log_text())
        n3.start(PRIMARY_IP=None, REPLICAS_IP=None, HA_SYNC="quorum")
        lab.wait_healthy()
        check("clone: ok" not in n3.log_text()[said:], "the standby needed a new base backup")
