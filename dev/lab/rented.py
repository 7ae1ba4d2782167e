"""The Swarm lab's profile "rented server": public addresses, a stranger, ufw and a VPN.

The lab's own network plays the VPN, which masquerades forwarded packets as Tailscale does. Each
node also has a public IPv4 and IPv6 address from the ranges for documentation. The stranger is one
more namespace on the switch, so no packet leaves the lab.

Debian's package of ufw is only unpacked, because installing it would add a service to this machine
and remove other firewall packages. Each node has its own copy, which runs in the node's namespace.
"""
import concurrent.futures
import glob
import os
import select
import shutil
import socket
import tempfile
import time
from collections.abc import Iterable

import engines
import polling
from lab import run

PUBLIC = {socket.AF_INET: ("203.0.113.", 24), socket.AF_INET6: ("2001:db8::", 64)}
STRANGER = 99  # the last part of its addresses
MARK = "0x40000/0xff0000"


def add_public_addresses(namespace: str, host: int) -> None:
    for family, (prefix, length) in PUBLIC.items():
        run("ip", "-n", namespace, "addr", "add", f"{prefix}{host}/{length}", "dev", "eth0",
            *["nodad"] * (family == socket.AF_INET6))


def host_of(node: engines.Node) -> int:
    return int(node.ip.rpartition(".")[2])


def unpacked_ufw() -> str:
    """Returns a directory with the package's files, as its installation script arranges them."""
    place = f"{engines.CACHE}/ufw"
    if not os.path.exists(place):
        os.makedirs(engines.CACHE, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=engines.CACHE) as work:
            root = f"{work}/root"
            run("apt-get", "download", "ufw", cwd=work)
            run("dpkg-deb", "-x", *glob.glob(f"{work}/*.deb"), root)
            for path in (*glob.glob(f"{root}/usr/share/ufw/iptables/*.rules"),
                         f"{root}/usr/share/ufw/ufw.conf"):
                shutil.copy(path, f"{root}/etc/ufw")
            run("sed", "-i", f"s,=/etc/ufw/,={place}/etc/ufw/,", f"{root}/etc/default/ufw")
            if not os.path.exists(f"{root}/lib"):  # Debian 13
                os.symlink("usr/lib", f"{root}/lib")
            os.rename(root, place)
    return place


class RentedServers(engines.Engines):
    """ufw is off on a node until a test enables it there, and then starts at each boot."""

    @property
    def stranger(self) -> str:
        return f"{self.prefix}-qx"

    def up(self) -> None:
        super().up()
        run("ip", "netns", "add", self.stranger)
        run("ip", "link", "add", "stranger", "netns", self.switch, "type", "veth", "peer", "name",
            "eth0", "netns", self.stranger)
        run("ip", "-n", self.switch, "link", "set", "stranger", "master", "br0", "up")
        run("ip", "-n", self.stranger, "link", "set", "eth0", "up")
        add_public_addresses(self.stranger, STRANGER)

    def down(self, keep_logs: bool = False) -> None:
        run("ip", "netns", "del", self.stranger, check=False)
        super().down(keep_logs)

    def prepare_network(self, node: engines.Node) -> None:
        inside = ("ip", "netns", "exec", node.ns)
        root = f"{node.dir}/data/ufw"
        if not os.path.exists(root):
            shutil.copytree(unpacked_ufw(), root, symlinks=True)
        run(*inside, f"{root}/lib/ufw/ufw-init", "--rootdir", root, "--datadir", root, "start",
            "quiet")
        add_public_addresses(node.ns, host_of(node))
        # Tailscale sets this mark in the table `filter`, where it works only while its chain comes
        # before Docker's. In the table `mangle` it always works, which is the worse case.
        run(*inside, "iptables", "-t", "mangle", "-A", "FORWARD", "-i", "eth0", "-s",
            f"{engines.NET}.0/24", "-j", "MARK", "--set-mark", MARK)
        run(*inside, "iptables", "-t", "nat", "-A", "POSTROUTING", "-m", "mark", "--mark", MARK,
            "-j", "MASQUERADE")

    @staticmethod
    def ufw(node: engines.Node, *words: str) -> str:
        root = f"{node.dir}/data/ufw"
        return str(run("ip", "netns", "exec", node.ns, "env", "-i", "PATH=/usr/sbin:/usr/bin",
                       f"PYTHONPATH={root}/usr/lib/python3/dist-packages", f"{root}/usr/sbin/ufw",
                       f"--rootdir={root}", f"--datadir={root}", *words, input="y\n").stdout)

    def ufw_on_all(self, commands: Iterable[str]) -> None:
        """Runs each line, which begins with `ufw`, on all nodes."""
        lines = [command.split()[1:] for command in commands]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: [self.ufw(node, *words) for words in lines], self.nodes))

    def open_to_stranger(self, ports: Iterable[int],
                         seconds: float = 1) -> set[tuple[str, int]]:
        """Returns each public address and port that accepts a connection within that time."""
        targets = [(family, (f"{prefix}{host_of(node)}", port)) for port in ports
                   for node in self.nodes for family, (prefix, _) in PUBLIC.items()]
        with polling.inside(self.stranger):
            calls = {socket.socket(family): target for family, target in targets}
        try:
            for call, target in calls.items():
                call.setblocking(False)
                call.connect_ex(target)
            time.sleep(seconds)
            return {calls[call] for call in select.select([], list(calls), [], 0)[1]
                    if call.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0}
        finally:
            for call in calls:
                call.close()
