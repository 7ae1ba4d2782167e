"""Release 0.3.0 never dropped a forgotten slot, so the migration stores that as a setting."""
import contextlib
import os
import shlex

import pytest

import mixed
import outlook
import release
from harness import ROOT, LabError, wait_for
from small_disk import WAL_SIZES, give_disk, has_slot, leave_free, write_wal


def update_with_a_slot(place, commit, by_way_of=None):
    lab = place.cluster(nodes=1, start=False, lease_ms=6000, env={"POSTGRESQL_CONF": WAL_SIZES})
    disk = give_disk(lab.nodes[0])
    release.use(lab, release.tree(commit))
    lab.start()
    lab.wait_primary().sql("CREATE TABLE kept AS SELECT 1",
                           "SELECT pg_create_physical_replication_slot('forgotten', true)")
    lab.nodes[0].stop_agent()
    if by_way_of:
        release.use(lab, release.tree(by_way_of))
        lab.start()
        mixed.release_level(lab, mixed.LEVEL)
        lab.nodes[0].stop_agent()
    release.use(lab, ROOT)
    lab.start()
    lab.wait_healthy()
    leave_free(disk, 400)
    return lab, disk


def test_a_cluster_of_0_2_0_outlives_the_slot_as_before(place):
    lab, _ = update_with_a_slot(place, release.RELEASES["0.2.0"])
    write_wal(lab.nodes[0], 36, pause_s=0.5)
    assert not has_slot(lab.nodes[0], "forgotten")


def test_the_setting_is_stored_once_also_if_another_release_has_raised_the_level(place):
    lab, _ = update_with_a_slot(place, release.RELEASES["0.3.0"], by_way_of=release.COMMIT)
    node = lab.nodes[0]

    def is_stored():
        return "hawser.give_up_slots" in lab.hactl("settings", "show", check=True).stdout
    wait_for("the setting", is_stored)
    mixed.hactl_does(lab, "settings", "unset", "hawser.give_up_slots")
    mixed.replace(node)
    write_wal(node, 36, pause_s=0.5)
    assert not is_stored() and not has_slot(node, "forgotten")


def fill_to_the_last_block(disk):
    fd = os.open(f"{disk}/rest", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    with contextlib.suppress(OSError):
        while True:
            os.write(fd, bytes(4096))
    os.close(fd)


@pytest.mark.parametrize("is_restarted", [False, True], ids=["running", "restarted"])
def test_a_cluster_of_0_3_0_keeps_the_slot_until_the_offered_command(place, is_restarted):
    """Also when the agent finds no free block on the disk of its state directory."""
    lab, disk = update_with_a_slot(place, release.RELEASES["0.3.0"])
    node = lab.nodes[0]
    write_wal(node, 18)
    warning = outlook.wait_warning(lab, node, "slot_keeps_wal", holder="forgotten")
    assert "hawser.give_up_slots" in warning["do"]
    assert has_slot(node, "forgotten")

    def offered():
        with contextlib.suppress(LabError):
            write_wal(node, 1)
        if not node.agent.alive():
            node.start()  # as its supervisor would
        command = ((node.status(check=False) or {}).get("advice") or {}).get("command") or ""
        return "give_up_slots" in command and command
    command = wait_for("the status to offer a command", offered, 120, every=0.2,
                       saw=lambda: lab.hactl("status").stdout)
    assert command in lab.hactl("status").stdout
    if is_restarted:
        node.stop_agent()
        fill_to_the_last_block(disk)
        node.start()
        wait_for("the same offer", offered, 60, every=0.2)
    lab.hactl(*shlex.split(command)[1:], check=True)
    assert lab.wait_primary().sql("SELECT count(*) FROM kept") == "1"
    assert not has_slot(node, "forgotten")
    write_wal(node, 20)
    assert "has dropped these replication slots: forgotten" in lab.hactl("events").stdout
