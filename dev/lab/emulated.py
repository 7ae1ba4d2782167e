"""A node for engines.py whose kernel has IPVS, on a host whose own kernel has none.

Swarm balances a connection on the node where it enters, so one such node gives a lab virtual
addresses and the routing mesh. It is Debian's kernel in QEMU's software emulation. It has no disk:
it runs the host's programs from /usr, and sees one folder of the lab, both read-only.
"""
import fcntl
import os
from pathlib import Path
import re
import shutil
import subprocess
import tempfile
from typing import Any

import engines
from lab import run
from waiting import wait_for

TOOLS = ("qemu-system-x86_64", "busybox", "depmod")
MODULES = ("net/9p", "net/802", "net/llc", "net/bridge", "net/ipv4", "net/ipv6", "net/netfilter",
           "net/xfrm", "net/core", "fs/9p", "fs/netfs", "fs/fscache", "lib", "crypto",
           "drivers/virtio", "drivers/net/vxlan", "drivers/net/veth", "drivers/net/virtio_net",
           "drivers/net/net_failover")
INIT = """#!/busybox sh
set -e
for module in virtio_pci virtio_net 9pnet_virtio 9p; do /busybox modprobe $module; done
/busybox mkdir -p /usr /proc /sys /run /tmp /var /etc/alternatives $shared
share="/busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000"
$share usr /usr
$share shared $shared
/busybox mount -t proc proc /proc
for name in bin sbin lib64 lib/x86_64-linux-gnu; do ln -s /usr/$name /$name; done
ln -s /run /var/run
ln -s /usr/sbin/iptables-legacy /etc/alternatives/iptables
echo root:x:0:0::/:/bin/sh >/etc/passwd
touch /etc/group /etc/resolv.conf /etc/hosts
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
mount -t cgroup2 cgroup2 /sys/fs/cgroup
/sbin/modprobe -a crc32c_generic br_netfilter ip_vs_rr xt_ipvs
hostname $node
ip link set lo up
ip address add $address/24 dev eth0
ip link set eth0 up
export PATH=/usr/sbin:/usr/bin DOCKER_RAMDISK=1
# The engine would wait only 15 s for a containerd of its own.
printf 'version = 2\\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\\n' >/etc/containerd.toml
containerd --config /etc/containerd.toml --log-level warn &
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
dockerd --host tcp://$address:2375 --tls=false --containerd /run/containerd/containerd.sock \
    --storage-driver vfs --bridge none --log-level warn
"""


def host_has_ipvs() -> bool:
    return not run("ipvsadm", "--list", "--numeric", check=False).returncode


def fetch_kernel() -> Path:
    """A folder with `vmlinuz`, and in `root` the modules that Docker needs."""
    place = Path(engines.CACHE, "emulated-kernel")
    place.parent.mkdir(exist_ok=True)
    with open(f"{place}.lock", "w", encoding="ascii") as lock, \
            tempfile.TemporaryDirectory(dir=place.parent) as work:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if place.exists():
            return place
        version = re.findall(r"Depends: linux-image-(\S+)",
                             run("apt-cache", "depends", "linux-image-amd64").stdout)[0]
        run("apt-get", "download", "-oAcquire::Retries=3", f"linux-image-{version}", cwd=work,
            timeout=600)
        run("bash", "-ec", 'dpkg-deb --fsys-tarfile ./*.deb | tar -x --wildcards "$@" || true\n'
            "mkdir -p new/root; mv boot/vmlinuz-* new/vmlinuz; [ -d lib ] || mv usr/lib .\n"
            "mv lib new/root",  # not every kernel has each of the modules
            "bash", "./boot/vmlinuz-*", "*/modules.*", *(f"*/kernel/{m}*" for m in MODULES),
            cwd=work, timeout=600)
        run("depmod", "--basedir", f"{work}/new/root", version)
        os.rename(f"{work}/new", place)
    return place


class Node:
    """The lab's next node. It has the folder `shared` at the same path as the host."""

    def __init__(self, lab: engines.Engines, shared: str) -> None:
        number = len(lab.nodes) + 1
        self.lab, self.shared = lab, shared
        self.name, self.ip = f"n{number}", f"{engines.NET}.{10 + number}"
        self.dir = f"{lab.dir}/{self.name}"
        self.client = ["ip", "netns", "exec", lab.switch, "docker", "-H", f"tcp://{self.ip}:2375"]
        self.qemu: subprocess.Popen[bytes] | None = None

    def boot(self) -> None:
        kernel, root = fetch_kernel(), Path(self.dir, "root")
        shutil.copytree(kernel / "root", root)
        shutil.copy("/bin/busybox", root)
        (root / "init").write_text(INIT)
        (root / "init").chmod(0o755)
        run("sh", "-c", "find . | busybox cpio -o -H newc >../initrd", cwd=root)
        run("ip", "-n", self.lab.switch, "tuntap", "add", self.name, "mode", "tap")
        run("ip", "-n", self.lab.switch, "link", "set", self.name, "master", "br0", "up")
        share = "local,security_model=none,readonly=on,multidevs=remap"
        with open(f"{self.dir}/log", "ab") as log:
            self.qemu = qemu = engines.die_with_us([
                "ip", "netns", "exec", self.lab.switch, TOOLS[0], "-accel", "tcg", "-m", "1024",
                "-cpu", "qemu64,+rdrand", "-nodefaults", "-display", "none", "-serial", "stdio",
                "-no-reboot", "-kernel", f"{kernel}/vmlinuz", "-initrd", f"{self.dir}/initrd",
                "-append", "console=ttyS0 quiet panic=-1 mitigations=off apparmor=0 no_timer_check "
                f"cryptomgr.notests node={self.name} address={self.ip} shared={self.shared}",
                "-virtfs", f"{share},path=/usr,mount_tag=usr",
                "-virtfs", f"{share},path={self.shared},mount_tag=shared",
                "-netdev", f"tap,id=eth,ifname={self.name},script=no,downscript=no",
                "-device", "virtio-net-pci,netdev=eth,romfile="], log)
        # It gets the share of the processors that the containers of another node have.
        for parent in Path("/sys/fs/cgroup/cpu"), Path("/sys/fs/cgroup"):
            group = parent / self.lab.prefix / self.name
            if group.parent.exists():
                group.mkdir(exist_ok=True)
                (group / "cgroup.procs").write_text(str(qemu.pid))

    def docker(self, *words: str, check: bool = True) -> Any:
        return run(*self.client, *words, check=check, timeout=300)

    def answers(self) -> bool:
        if self.qemu is None or self.qemu.poll() is not None:
            said = Path(self.dir, "log").read_text(errors="replace")
            raise RuntimeError(f"the emulated node has ended: {said[-4000:]}")
        return bool(self.docker("version", check=False).returncode == 0)

    def power_on(self) -> None:
        if self.qemu is None:
            self.boot()
        wait_for(f"the engine of {self.name}", self.answers, 300, every=2)

    def power_off(self) -> None:
        if self.qemu is not None:
            self.qemu.kill()
            self.qemu.wait()
            self.qemu = None
