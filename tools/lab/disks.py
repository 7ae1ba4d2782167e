"""Disks that lose what was not synced when their node's power is cut.

A node's data and state lie on a loop device that is mounted in that node alone, so the host does
not see them. A cut loses dirty pages and the part of the journal that was not committed. It tears
and reorders no sector.
"""
import fcntl
import os
import struct
from pathlib import Path
from typing import Any

from lab import run
from waiting import LabError, wait_for

SHUTDOWN = 0x8004587D  # XFS_IOC_GOINGDOWN, which ext4 has too
WITHOUT_LOG_FLUSH = 2
DISK_BYTES = 2 << 30  # sparse


class Disk:
    """Make it before the node's first start."""

    def __init__(self, node: Any, kind: str = "ext4") -> None:
        self.node = node
        self.image = Path(node.dir, "disk.img").resolve()
        self.image.parent.mkdir(parents=True, exist_ok=True)
        with self.image.open("xb") as f:
            f.truncate(DISK_BYTES)
        run(f"mkfs.{kind}", "-q", str(self.image))
        self.power_on()

    def power_on(self) -> None:
        """The node runs, without its agent. Mounting replays the journal."""
        self.node.power_on()
        self.node.exec("mount", "-o", "loop", str(self.image), f"{self.node.dir}/data")

    def cut(self) -> None:
        """The descriptor keeps the node's end from unmounting, which would write everything."""
        fd = os.open(f"/proc/{self.node.init.pid}/root{self.node.dir}/data", os.O_DIRECTORY)
        try:
            self.check_is_own(fd)
            self.node.power_off()
            fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
        finally:
            os.close(fd)
        # A mount before that would find the old cache.
        wait_for(f"the kernel to release {self.image}",
                 lambda: not run("losetup", "--associated", str(self.image)).stdout)

    def check_is_own(self, fd: int) -> None:
        """Any other file system would be one of the host's."""
        device = os.fstat(fd).st_dev
        backing = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
        if not backing.exists() or backing.read_text(encoding="utf-8").strip() != str(self.image):
            raise LabError(f"{self.node.name} does not run on {self.image}")
