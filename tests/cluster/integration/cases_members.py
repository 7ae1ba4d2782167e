"""Members that come and go by declaration: another REPLICAS_IP, task by task, as Swarm does it."""
import json
import re

from members import members_by_hactl, redeploy, start_as_told, wait_members, without
from clusters import (labs, no_two_primaries_and_none_lost, raft_leader, type_what_status_says,
                      wait_settled)
from harness import ROOT, check, only_full, scenario


@only_full
def members_come_and_go_by_declaration(run):
    """3 -> 4 -> 3 members under writers; the one that went comes back under its old directory."""
    lab = run.cluster(nodes=4, start=False)
    n1, _, _, n4 = lab.nodes
    three = without(lab, n4)
    redeploy(lab, three)
    wait_members(lab, three)
    w = run.writers(lab)
    redeploy(lab, lab.nodes)
    wait_members(lab, lab.nodes)
    check(n4.is_streaming(), "the new member does not stream")
    redeploy(lab, three)  # n4 runs on, with the environment that it had
    wait_members(lab, three)
    w.wait_acks(labs.boottime_ns())
    redeploy(lab, lab.nodes)
    wait_members(lab, lab.nodes)
    check("rule=141" in n4.log_text(), "n4 did not find out that it was removed")
    check(lab.wait_primary() is n1, "a change of members moved the declared primary")
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@only_full
def two_members_become_three(run):
    """The third takes part: with the primary's node lost it takes over (auto)."""
    lab = run.cluster(nodes=3, failover="auto", start=False)
    redeploy(lab, lab.nodes[:2])
    wait_members(lab, lab.nodes[:2])
    wait_settled(lab)
    w = run.writers(lab)
    redeploy(lab, lab.nodes)
    wait_members(lab, lab.nodes)
    old = wait_settled(lab)  # under `auto` the one that was ready when the other restarted
    old.power_off()
    p = lab.wait_primary()
    w.wait_acks(labs.boottime_ns(), host=p.ip)
    old.start()
    lab.wait_healthy()
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@only_full
def a_dead_member_and_the_raft_leader_are_removed(run):
    """4 -> 3 with a dead one, then 3 -> 2 with Raft's leader, which is not the primary."""
    lab = run.cluster(nodes=4, failover="auto")
    n1, _, _, n4 = lab.nodes
    w = run.writers(lab)
    n4.power_off()
    three = without(lab, n4)
    redeploy(lab, three, primary=n1)
    wait_members(lab, three)
    leader = labs.wait_for("a Raft leader beside the primary",
                           lambda: next((n for n in three if n is raft_leader(lab)
                                         and n is not lab.primary()), None))
    two = without(lab, n4, leader)
    primary = lab.wait_primary()
    # The environment of one is enough: it is another word than its last one.
    other = next(n for n in two if n is not primary)
    other.stop_agent()
    other.start(PRIMARY_IP=primary.ip, REPLICAS_IP=other.ip)
    wait_members(lab, two)
    check(raft_leader(lab) in two, "a removed member leads Raft")
    leader.power_off()  # its voice is not missing
    w.wait_acks(labs.boottime_ns())
    n = lab.hactl("members", "--json")
    check(n.returncode == 0 and len(json.loads(n.stdout)) >= 2, f"hactl members: {n.stderr}")
    no_two_primaries_and_none_lost(w, lab)


def started(*nodes):
    return [n.sql("SELECT pg_postmaster_start_time()") for n in nodes]


@scenario
def hactl_adds_replaces_and_removes_members_and_restarts_no_other(run):
    """Two become three, the third is replaced by a fourth, and that one ends as a reader."""
    lab = run.cluster(nodes=4, start=False)
    n1, n2, n3, n4 = lab.nodes
    redeploy(lab, [n1, n2])
    wait_members(lab, [n1, n2])
    before = started(n1, n2)
    for words, wanted in ((["add", n2.ip], "is already in"), (["add", "db9"], "not an IP"),
                          (["add", n2.ip, "witness"], "cannot change between witness"),
                          (["remove", n1.name], "is the primary"),
                          (["remove", n4.ip], "not a member"),
                          (["replace", n2.ip, n1.ip], "is already in")):
        check(wanted in members_by_hactl(lab, *words, status=4), f"{words} does not say {wanted}")

    start_as_told(n3, members_by_hactl(lab, "add", n3.ip))
    wait_members(lab, [n1, n2, n3])
    n3.power_off()
    labs.wait_for("n3 to be missed", lambda: all(
        not m["is_fresh"] for n in (n1, n2) for m in n.status()["members"]
        if m["address"] == n3.ip))
    check("no majority" in members_by_hactl(lab, "remove", n2.name, status=4), "the wrong one goes")
    said = members_by_hactl(lab, "replace", n3.name, n4.ip)
    check(f"{n3.ip} still has a copy" in said and "rotate the secrets" in said, said)
    labs.wait_for("the status to miss n4", lambda: (
        f"Warning: {n4.ip}: this machine is in the list of members" in lab.hactl("status").stdout))
    start_as_told(n4, said)
    wait_members(lab, [n1, n2, n4])
    members_by_hactl(lab, "add", n4.name, "reader", "--wait")
    check(started(n1, n2) == before, "a server has restarted")
    check(n1.sql("SHOW max_wal_senders") == "80", "more readers would need a restart")
    asked = n1.exec("env", f"PRIMARY_IP={n1.ip}", f"{ROOT}/build/tools/hactl/hactl", "version")
    check(n4.name in asked.stdout or n4.ip in asked.stdout, f"hactl misses it: {asked.stdout}")

    n2.stop_agent()
    n2.start(HA_MAX_LAG="32MB")  # news, beside a list of two
    labs.wait_for("the setting", lambda: n1.status()["declaration"]["max_lag"] == 32 << 20)
    check(len(n1.status()["declaration"]["members"]) == 3, "an older environment undid the change")
    wait_members(lab, [n1, n2, n4])
    members_by_hactl(lab, "add", n4.name, "--wait")
    members_by_hactl(lab, "remove", n2.name, "--wait")
    labs.wait_for("its slot and its lines to go, though the primary's environment has it", lambda: (
        n1.sql("SELECT count(*) FROM pg_replication_slots",
               f"SELECT count(*) FROM pg_hba_file_rules WHERE address = '{n2.ip}'") == "1\n0"))
    check(started(n1) == before[:1], "the primary has restarted")


def lose_all_but_a_reader(run, sync):
    lab = run.cluster(nodes=2, witnesses=2, start=False, failover="declared",
                      env={"HA_SYNC": sync})
    n1, reader, *witnesses = lab.nodes
    for n in n1, *witnesses:
        n.start(REPLICAS_IP="")
    lab.wait_primary(n1)
    said = members_by_hactl(lab, "add", reader.ip, "reader")
    start_as_told(reader, said)
    n1.sql("CREATE TABLE kept AS SELECT 7 AS n")
    labs.wait_for("the reader to have it", lambda: reader.sql("TABLE kept", check=False) == "7", 60)
    n1.power_off()
    return lab, reader


@scenario
def the_status_says_how_a_reader_that_hactl_added_takes_over(run):
    """No file counts for the members any more, so the advice must not be to change one."""
    lab, reader = lose_all_but_a_reader(run, "off")
    run.note(type_what_status_says(lab, ["At risk if the reader", "members add", "switchover"]))
    lab.wait_primary(reader)
    check(reader.sql("UPDATE kept SET n = n + 1 RETURNING n").startswith("8"), "a row is lost")


@scenario
def the_status_advises_accept_for_a_reader_of_a_primary_that_committed_alone(run):
    lab, reader = lose_all_but_a_reader(run, "on")
    add, accept = labs.wait_for("the advice", lambda: re.search(
        r"hactl (members add .*) && hactl (.*)", lab.hactl("status").stdout), 30).groups()
    check(accept.startswith("accept "), f"the advice is: {accept}")
    lab.hactl(*add.split(), check=True)
    lab.hactl(*accept.split(), "--force", check=True)
    lab.wait_primary(reader)
    check(reader.sql("UPDATE kept SET n = n + 1 RETURNING n").startswith("8"), "a row is lost")


@scenario
def new_nodes_that_are_a_majority_found_no_cluster(run):
    """One member gets two more, which start before it knows of them. A deployment lists them."""
    lab = run.cluster(nodes=3, start=False, failover="declared", env={"HA_SYNC": "off"})
    n1, *new = lab.nodes
    redeploy(lab, [n1])
    wait_members(lab, [n1])
    before = started(n1)
    for n in new:
        n.start(HA_JOIN="on")
    for n in new:
        n.wait_logged("rule=119")

    def job(members):
        return n1.exec("env", f"HA_MEMBERS={members}", f"PRIMARY_IP={n1.ip}",
                       *(f"{k}={v}" for k, v in lab.secrets_env("operator").items()),
                       f"{ROOT}/build/tools/hactl/hactl", "declare", n1.ip, "--wait", check=False)
    done = job(f"{n1.ip} {new[0].ip} reader {new[0].ip}")
    check(done.returncode == 4 and "is listed twice" in done.stderr, done.stderr)
    done = job(f"{n1.ip} {new[0].ip},{new[1].ip} witness reader")
    check(done.returncode == 0 and not done.stderr, done.stderr)
    wait_members(lab, lab.nodes)
    check(started(n1) == before, "the primary has restarted")
    new[1].power_off()
    labs.wait_for("it to be missed", lambda: "is unreachable" in lab.hactl("status").stdout)
    job(f"{n1.ip} {new[1].ip}")
    labs.wait_for("the status to say that a needed one is to leave", lambda: (
        f"Warning: {new[0].name}: this member is being removed" in lab.hactl("status").stdout))
    members_by_hactl(lab, "add", new[0].name)
    new[1].start()
    wait_members(lab, lab.nodes)
    labs.wait_for("no drift", lambda: not n1.status()["drift"], saw=lambda: n1.status()["drift"])
