"""Changes of members as the manual has them, with machines that come late, fail or stay away."""
import os
import random
import shutil
import subprocess

from clusters import create_by_force, labs, no_two_primaries_and_none_lost, wait_settled
from hadeploy_input import HADEPLOY, request
from harness import check, only_full, scenario
from members import members_by_hactl, redeploy, start_as_told, wait_members


def wipe(node):
    node.power_off()
    shutil.rmtree(f"{node.dir}/data")


def wait_status(lab, text):
    def said():
        return lab.hactl("status").stdout
    labs.wait_for(f"the status to say: {text}", lambda: text in said(), saw=said)


def seen_by_deployment(lab):
    """What deploy/hawser reads from the status."""
    given = request({}, {"status": lab.hactl("status", "--json").stdout.encode()})
    return subprocess.check_output([HADEPLOY, "watch"], input=given).decode()


@scenario
def one_member_grows_to_three_and_shrinks_to_one(run):
    """The first machine keeps its list of one throughout, and loses its disk on the way."""
    lab = run.cluster(nodes=4, failover="auto", env={"HA_SYNC": "on"}, start=False)
    n1, n2, n3, never = lab.nodes
    redeploy(lab, [n1])
    lab.wait_primary().sql("CREATE TABLE kept AS SELECT 7 AS n")
    for n in n2, n3:
        start_as_told(n, members_by_hactl(lab, "add", n.ip))
    wait_members(lab, [n1, n2, n3])

    said = members_by_hactl(lab, "replace", n3.name, never.ip, "--wait", "--timeout", "3", status=1)
    check("The change continues" in said, said)
    wait_status(lab, f"{n3.name}: this member is being removed from the list")
    wait_settled(lab)
    members_by_hactl(lab, "cancel", "--wait")
    wait_members(lab, [n1, n2, n3])

    wipe(n1)
    primary = lab.wait_successor(n1)
    n1.start()
    wait_members(lab, [n1, n2, n3])
    check(n1.sql("TABLE kept") == "7", "n1 has founded another cluster")

    said = members_by_hactl(lab, "remove", n1.name, "--wait")  # it runs on, and is asked first
    check("your data drops to 2" in said and "failover will not be possible" in said, said)
    last = n3 if primary is n2 else n2
    wipe(last)
    last.start()
    command = f"recover {primary.ip} --dead {last.ip}"
    wait_status(lab, "has lost its state directory")
    check(any(command in d["do"] for d in primary.drift()), primary.drift())
    check("was not sent" in members_by_hactl(lab, "remove", last.name, status=3), "it was sent")
    labs.wait_for(command, lambda: lab.hactl(*command.split()).returncode == 0)
    wait_members(lab, [primary, last])

    said = members_by_hactl(lab, "remove", last.name, "--wait")
    check("synchronous replication" in said, said)
    last.power_off()
    check(lab.hactl("pause").returncode == 0, "the last member is no majority")
    primary.sql("INSERT INTO kept VALUES (8)")


@only_full
def a_member_that_was_away_finds_members_that_it_never_knew(run):
    """Both others are replaced while it is cut off, and their machines are switched off."""
    lab = run.cluster(nodes=5, failover="auto", start=False)
    n1, n2, away, n4, n5 = lab.nodes
    redeploy(lab, [n1, n2, away])
    wait_settled(lab)
    lab.cut(away)
    for old, new in (n2, n4), (n1, n5):
        new.start(HA_JOIN="on", PRIMARY_IP=new.ip, REPLICAS_IP="")  # it knows nobody either
        members_by_hactl(lab, "replace", old.name, new.ip, "--wait")
        old.power_off()
        check(new.is_streaming(), "--wait has ended before the copy")
        check(lab.hactl("switchover", new.name).returncode == 0, "the new member cannot take over")
    lab.heal()
    wait_members(lab, [away, n4, n5])


@only_full
def a_cluster_is_founded_without_its_primary_only_by_command(run):
    """The missing primary may have founded one under another list."""
    lab = run.cluster(start=False)
    _, n2, n3 = lab.nodes
    for n in n2, n3:
        n.start()
    n2.wait_logged("rule=111")
    labs.wait_for("a deployment to see who answers without a cluster", lambda: [n2, n3] == [
        n for n in lab.nodes if f"answers.{n.ip}=1" in seen_by_deployment(lab)])
    create_by_force(lab)
    done = lab.hactl("declare", n2.ip, "--wait")
    check(done.returncode == 0, done.stderr)
    lab.wait_primary(n2)


@only_full
def a_machine_gets_a_new_address_and_keeps_its_data(run):
    """Its disk goes to another node of the lab, without the state directory."""
    lab = run.cluster(nodes=4, start=False)
    n1, n2, old, new = lab.nodes
    redeploy(lab, [n1, n2, old])
    wait_settled(lab)
    old.stop_agent()
    old.power_off()
    shutil.rmtree(f"{old.dir}/data/state")
    os.renames(f"{old.dir}/data", f"{new.dir}/data")
    start_as_told(new, members_by_hactl(lab, "replace", old.ip, new.ip))
    wait_members(lab, [n1, n2, new])
    check("clone: ok" not in new.log_text(), "the data were copied again")


def draw_change(dice, lab, members):
    """(who goes, who comes): three or four voters are left, and two databases among them."""
    primary = lab.primary()
    choices = []
    for goes in [None, *(n for n in members if n is not primary)]:
        for comes in [None, *(n for n in lab.nodes if n not in members)]:
            after = [n for n in [*members, comes] if n and n is not goes]
            is_alike = not (goes and comes) or goes.is_witness == comes.is_witness
            if (goes or comes) and is_alike and 3 <= len(after) <= 4 and sum(
                    not n.is_witness for n in after) >= 2:
                choices.append((goes, comes))
    return dice.choice(choices)


def strike(lab, victim, fault, seconds):
    if fault == "cut":
        lab.cut(victim)
    elif fault == "crash" and victim.postmaster(check=False):
        victim.kill_postmaster()
    else:
        victim.power_off()
    labs.let_pass(seconds)
    lab.heal()
    if not victim.init:
        victim.start()


@only_full
def random_changes_of_members_each_with_a_fault(run):
    """No commit is lost, and each change ends by itself. MEMBERS_SEED and MEMBERS_CHANGES choose
    another series; an odd seed has HA_SYNC=quorum, an even one strict."""
    seed = int(os.environ.get("MEMBERS_SEED", "1"))
    dice = random.Random(seed)
    lab = run.cluster(nodes=5, witnesses=2, failover="auto", start=False,
                      env={"HA_SYNC": "quorum" if seed % 2 else "strict", "WITNESS_IPS": ""})
    members = lab.nodes[:3]
    redeploy(lab, members)
    wait_settled(lab)
    writers = run.writers(lab, threads=2, seconds=36000, pause_us=50_000)
    n_changes = int(os.environ.get("MEMBERS_CHANGES", 100 if run.is_wanted else 6))
    for number in range(1, n_changes + 1):
        goes, comes = draw_change(dice, lab, members)
        words = (["remove", goes.name] if not comes else ["replace", goes.name, comes.ip] if goes
                 else ["add", comes.ip, "witness" if comes.is_witness else "voter"])
        involved = [n for n in [*members, comes] if n]
        victim = dice.choice([lab.primary(), *involved])
        fault = dice.choice(["cut", "crash", "power"])
        run.note(f"{number}: {' '.join(words)}; {fault} of {victim.name}")
        said = members_by_hactl(lab, *words)
        if comes:
            start_as_told(comes, said)
        labs.let_pass(dice.uniform(0, 3 if comes else 0.3))
        strike(lab, victim, fault, dice.uniform(0.5, 5))
        members = [n for n in involved if n is not goes]
        wait_members(lab, members)
        if goes:
            wipe(goes)
        wait_settled(lab)
        writers.wait_acks(labs.boottime_ns())
    acks, _ = no_two_primaries_and_none_lost(writers, lab)
    run.note(f"seed {seed}: none of {len(acks)} acknowledged commits is lost")
