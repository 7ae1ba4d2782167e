"""Disks that lose what was not synced when their node's power is cut.

A node's data and state lie on a loop device that is mounted in that node alone, so the host does
not see them. A cut loses dirty pages and the part of the journal that was not committed. It tears
and reorders no sector.
"""
import contextlib
import fcntl
import os
import struct
import tempfile
from pathlib import Path
from typing import Any

from lab import run
from waiting import LabError, wait_for

SHUTDOWN = 0x8004587D  # XFS_IOC_GOINGDOWN, which ext4 has too
WITHOUT_LOG_FLUSH = 2
DISK_BYTES = 2 << 30  # sparse
IMAGES = os.environ.get("HAWSER_DISKS", "/var/tmp")  # on a tmpfs, the pace is the only limit
LOOP_ADD, LOOP_REMOVE = 0x4C80, 0x4C81
OWN_LOOPS = range(1000, 1100)  # far above those that the kernel hands out
THROTTLES = [Path(f"/sys/fs/cgroup/blkio/blkio.throttle.{way}_bps_device")
             for way in ("read", "write")]


def are_available() -> bool:
    return os.path.exists("/dev/loop-control")


def can_be_paced() -> bool:
    """Only version 1 of control groups can limit a device for all who use it."""
    return are_available() and all(os.access(path, os.W_OK) for path in THROTTLES)


def control_loop(request: int, number: int) -> bool:
    with open("/dev/loop-control", "rb") as control, contextlib.suppress(OSError):
        fcntl.ioctl(control, request, number)
        return True
    return False


class Disk:
    """Make it before the node's first start. Its image lies in `folder`, or with the node."""

    def __init__(self, node: Any, kind: str = "ext4", size: int = DISK_BYTES,
                 folder: str | None = None) -> None:
        self.node, self.kind, self.size = node, kind, size
        self.image = Path(folder or node.dir, f"{node.name}.img").resolve()
        self.image.parent.mkdir(parents=True, exist_ok=True)
        self.replace()
        self.power_on()

    def replace(self) -> None:
        """By an empty one, while the node is off."""
        self.image.unlink(missing_ok=True)
        with self.image.open("xb") as f:
            f.truncate(self.size)
        run(f"mkfs.{self.kind}", "-q", str(self.image))

    def is_on(self) -> bool:
        return bool(self.node.init and self.node.init.alive())

    def path(self) -> str:
        """By which the host reaches its files while the node is on."""
        return f"/proc/{self.node.init.pid}/root{self.node.dir}/data"

    def power_on(self) -> None:
        """The node runs, without its agent. Mounting replays the journal."""
        if not self.is_on():
            self.node.power_on()
            self.node.exec("mount", "-o", "loop", str(self.image), f"{self.node.dir}/data")

    def check_is_own(self, fd: int) -> None:
        """Any other file system would be one of the host's."""
        device = os.fstat(fd).st_dev
        backing = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
        if not backing.exists() or backing.read_text(encoding="utf-8").strip() != str(self.image):
            raise LabError(f"{self.node.name} does not run on {self.image}")

    def is_released(self) -> bool:
        return not run("losetup", "--associated", str(self.image)).stdout


class PacedDisk(Disk):
    """It has a loop device of its own, whose limit ends with the device. Each boot mounts it."""

    def __init__(self, node: Any, size: int) -> None:
        undo = node.lab.undo
        folder = undo.enter_context(tempfile.TemporaryDirectory(prefix="hw-disk-", dir=IMAGES))
        number = next(n for n in OWN_LOOPS if control_loop(LOOP_ADD, n))
        self.device = f"/dev/loop{number}"
        undo.callback(wait_for, f"{self.device} to go", lambda: control_loop(LOOP_REMOVE, number))
        node.on_boot = self.mount
        super().__init__(node, size=size, folder=folder)

    def replace(self) -> None:
        super().replace()
        run("tune2fs", "-m", "0", str(self.image))

    def power_on(self) -> None:
        self.node.power_on()

    def mount(self) -> None:
        wait_for(f"the kernel to release {self.image}", self.is_released)
        self.node.exec("mount", "-o", f"loop={self.device}", str(self.image),
                       f"{self.node.dir}/data")

    def pace(self, bytes_per_s: int) -> None:
        """Without effect unless can_be_paced()."""
        device = os.stat(self.device).st_rdev
        for path in THROTTLES if can_be_paced() else []:
            path.write_text(f"{os.major(device)}:{os.minor(device)} {bytes_per_s}\n",
                            encoding="ascii")


def cut_power(*disks: Disk) -> None:
    """Of all their nodes at once. A descriptor keeps a node's end from unmounting, which would
    write everything."""
    with contextlib.ExitStack() as stack:
        fds = []
        for disk in disks:
            fds.append(os.open(disk.path(), os.O_DIRECTORY))
            stack.callback(os.close, fds[-1])
            disk.check_is_own(fds[-1])
        for disk in disks:
            disk.node.fall_silent()
        for disk in disks:
            disk.node.init.kill()
        for disk, fd in zip(disks, fds):
            disk.node.power_off()
            fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
    for disk in disks:  # a mount before that would find the old cache
        wait_for(f"the kernel to release {disk.image}", disk.is_released)
