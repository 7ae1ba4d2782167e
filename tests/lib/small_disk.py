"""A member whose data and state lie on a disk that WAL fills within seconds."""
import os
import shutil

import disks
from clusters import labs
from harness import Skip

WAL_SIZES = "wal_keep_size=0|max_wal_size=64MB|min_wal_size=32MB"


def give_disk(node):
    """Before the node's first start. -> the path by which this process reaches the disk"""
    if not disks.are_available():
        raise Skip("there are no loop devices")
    return disks.Disk(node).path()


def leave_free(disk, mb):
    """Another file takes the rest."""
    with open(f"{disk}/growth", "wb") as f:
        os.posix_fallocate(f.fileno(), 0, shutil.disk_usage(disk).free - (mb << 20))


def write_wal(primary, segments, pause_s=0.1):
    for _ in range(segments):
        primary.sql("SET synchronous_commit = local", "SELECT txid_current()",
                    "SELECT pg_switch_wal()")
        labs.let_pass(pause_s)


def has_slot(node, name):
    return node.sql("SELECT count(*) FROM pg_replication_slots WHERE NOT temporary AND"
                    f" wal_status IS DISTINCT FROM 'lost' AND slot_name = '{name}'") == "1"
