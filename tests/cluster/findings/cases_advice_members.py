"""The advice about members that come, go, or are not who they say works."""
import contextlib
import fcntl
import os
import re
import shutil

from advice import follow, paste
from advice_words import asks_for, command_from, pasting_from
from advicelab import SMALL_WAL, wait_forcible, wait_offer
from clusters import labs, raft_leader, wait_settled
import disks
from harness import Skip, scenario
from members import members_by_hactl, redeploy, start_as_told, wait_members
import on_rotation
from cases_partial import POSTGRES, reopen, shut

SMALL_DISK_MB = 70
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878


@contextlib.contextmanager
def frozen(disk):
    """Writes to the disk wait. Yields the function that lets them go on."""
    with contextlib.ExitStack() as stack:
        fd = os.open(disk.path(), os.O_DIRECTORY)
        stack.callback(os.close, fd)
        disk.check_is_own(fd)
        fcntl.ioctl(fd, FIFREEZE)
        stack.callback(fcntl.ioctl, fd, FITHAW)
        yield stack.close


def empty_state(node):
    node.power_off()
    shutil.rmtree(f"{node.dir}/data/state")
    node.start()


@scenario
def the_advice_on_the_way_from_two_members_to_three_works(run):
    """The third one comes late, and at first cannot get its copy."""
    lab = run.cluster(nodes=4, start=False, env=SMALL_WAL)
    n1, n2, n3, never = lab.nodes
    redeploy(lab, [n1, n2])
    wait_members(lab, [n1, n2])
    shut(n3, "out", POSTGRES)

    def add_third():
        said = members_by_hactl(lab, "add", n3.ip)
        follow(lab, "member_missing",
               before=asks_for("Start the Hawser agent", start_as_told, n3, said))
        follow(lab, "member_learns", before=asks_for("Keep this member running", reopen, n3),
               seconds=120)
    follow(lab, "too_few_members", before=asks_for("Add machines", add_third), nodes=[n1, n2])
    wait_members(lab, [n1, n2, n3])

    members_by_hactl(lab, "replace", n2.name, never.ip)
    follow(lab, "member_leaves", before=pasting_from(lab, "hactl members cancel"))
    wait_members(lab, [n1, n2, n3])


@scenario
def the_advice_for_the_other_one_of_two_members_works(run):
    """At first its disk has room for one copy, and not for a second one."""
    lab = run.cluster(nodes=2, start=False,
                      env={**SMALL_WAL, "HA_SYNC": "off", "HA_DISK_RESERVE": "0"})
    n1, n2 = lab.nodes
    n2.power_on()
    n2.exec("mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK_MB}m,mode=755", "tmpfs", "/mnt")
    n2.env["PGDATA"] = "/mnt/data"
    lab.start()
    wait_settled(lab)

    def enlarge_disk(finding):
        missing = int(re.search(r"free (\d+) MB", finding["text"])[1])
        n2.exec("mount", "-o", f"remount,size={SMALL_DISK_MB + missing}m", "/mnt")
    labs.wait_for("hactl reinit", lambda: lab.hactl("reinit", n2.name).returncode == 0, every=1)
    follow(lab, "rebuild_fails", before=enlarge_disk, seconds=120)
    n2.wait_logged("rule=375", seconds=120)

    n2.power_off()
    del n2.env["PGDATA"]
    follow(lab, "no_election", before=asks_for("start any member", n2.start))
    wait_settled(lab)

    empty_state(n2)
    follow(lab, "state_lost", before=lambda _: wait_forcible(n1),
           after=pasting_from(lab, "hactl recover"), nodes=[n1], seconds=120)
    wait_members(lab, [n1, n2])


@scenario
def a_first_copy_that_fails_again_and_again_is_told_with_its_cause(run):
    lab = run.cluster(nodes=2, start=False,
                      env={**SMALL_WAL, "HA_SYNC": "off", "HA_DISK_RESERVE": "0"})
    n2 = lab.nodes[1]
    n2.power_on()
    n2.exec("mount", "-t", "tmpfs", "-o", "size=10m,mode=755", "tmpfs", "/mnt")
    n2.env["PGDATA"] = "/mnt/data"
    lab.start()
    wait_offer(lab, "standby_not_streaming", "No space left on device")
    n2.exec("mount", "-o", "remount,size=200m", "/mnt")
    wait_settled(lab)


@scenario
def the_advice_for_an_agent_with_the_wrong_address_or_key_works(run):
    lab = run.cluster(nodes=4, start=False, env=SMALL_WAL)
    *three, spare = n1, n2, n3, _ = lab.nodes
    redeploy(lab, three)
    wait_members(lab, three)

    def correct_address():
        spare.power_off()
        shutil.rmtree(f"{spare.dir}/data")
        spare.start(NODE_IP=None, HA_JOIN="on")
    spare.start(**n3.env, NODE_IP=n3.ip)
    follow(lab, "double", before=asks_for("set NODE_IP to", correct_address), nodes=[n1, n2])
    spare.power_off()

    def replace_member(_):
        n3.wait_logged("rule=161")
        empty_state(n3)
    n3.stop_agent()
    os.remove(f"{n3.dir}/data/state/key")
    n3.start()
    wait_offer(lab, "false_claim", "see rule 161", [n1, n2])
    follow(lab, "false_claim", before=replace_member, nodes=[n1, n2])
    wait_members(lab, three)


@scenario
def the_advice_for_an_expelled_member_works(run):
    lab = on_rotation.start(run.cluster(nodes=2, witnesses=1, **on_rotation.CALM))
    n1, n2, witness = lab.nodes
    lab.hactl("expel", n2.name, check=True)
    n2.power_off()

    def rotate_and_readmit(finding):
        rotation = on_rotation.Rotation(lab, labs.SECRETS)
        for step in 1, 2, 3:
            rotation.step(step, [n1, witness])
        paste(lab, f"{command_from(finding, 'hactl readmit')} {n2.ip}")
    follow(lab, "expelled", before=rotate_and_readmit)
    on_rotation.give_own_files(lab, [n2])
    empty_state(n2)
    wait_members(lab, lab.nodes)


@scenario
def a_change_of_votes_that_a_disk_holds_up_ends_by_itself(run):
    """The primary must record the new voters, and the disk of its agent stands still.

    A removal begins when a majority of those that stay have applied the new list. With libraft
    0.15, the primary applies nothing that its disk has not stored, so two others must stay."""
    if not disks.are_available():
        raise Skip("there are no loop devices")
    lab = run.cluster(nodes=4, start=False, lease_ms=30000, env={**SMALL_WAL, "HA_SYNC": "off"})
    n1 = lab.nodes[0]
    disk = disks.Disk(n1)
    n1.env["PGDATA"] = n1.pgdata = f"{n1.dir}/pgdata"
    lab.start()
    wait_settled(lab)
    leader = raft_leader(lab)
    leaving = next(n for n in lab.nodes if n not in (n1, leader))

    with frozen(disk) as thaw:
        members_by_hactl(lab, "remove", leaving.name)
        follow(lab, "vote_changes", before=asks_for("ends automatically", thaw), nodes=[leader])
    wait_members(lab, [n for n in lab.nodes if n is not leaving])
