"""Pauses a node as a hypervisor pauses a virtual machine. Its processes stop, and the switch keeps
the packets for it until the pause is over. The node's clocks keep running."""
import contextlib
import os
import signal
import socket
import time

import lab as labs
import polling

# With this overhead, the token bucket passes one packet a minute, and queues the others.
HOLDING = "rate 8kbit burst 2000 overhead 60000"
PASSING = "rate 10gbit burst 10m overhead 0"
DISCARD_PORT = 9


def shape(node: labs.Node, bucket: str) -> None:
    """One more packet uses up the tokens of a slow bucket, and makes a fast one send its queue."""
    switch = f"{node.lab.prefix}-sw"
    labs.run("tc", "-n", switch, "qdisc", "replace", "dev", node.port, "root", "handle", "1:",
             "tbf", "limit", "10m", *bucket.split())
    with polling.inside(switch), socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        sender.sendto(b"", (f"{labs.NET}.255", DISCARD_PORT))  # a broadcast needs no ARP


def pids_of(node: labs.Node) -> set[int]:
    assert node.init, f"{node.name} is off"
    namespace = os.readlink(f"/proc/{node.init.pid}/ns/pid")
    found = set()
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if os.readlink(f"/proc/{name}/ns/pid") == namespace:
                found.add(int(name))
    return found


def pause(node: labs.Node, seconds: float) -> None:
    stopped: dict[int, labs.Process] = {}
    try:
        shape(node, HOLDING)
        until = time.monotonic() + seconds
        while running := pids_of(node) - stopped.keys():  # a process may have forked meanwhile
            for pid in sorted(running):
                stopped[pid] = labs.Process(pid)
                stopped[pid].kill(signal.SIGSTOP)
        time.sleep(max(0, until - time.monotonic()))
    finally:
        for process in reversed(stopped.values()):
            process.kill(signal.SIGCONT)
        shape(node, PASSING)
        for parent in node.lab.popen:  # nsenter stops itself together with its child
            parent.send_signal(signal.SIGCONT)
