"""Lets a browser and psql on this machine reach a lab, whose network is a namespace.

The ports are opened on this machine's loopback, and handed to a process in the lab's network that
passes the bytes on. TLS ends at the agent, whose certificate also names 127.0.0.1.
"""
import contextlib
import json
import os
import select
import socket
import subprocess
import sys
import threading

from gateways import READ_PORT
from lab import Process

FIRST_PORT = 8011
AGENT_PORT = 8008
CONNECT_S = 3


def running(directory):
    """(the relay's process, its ports), or (None, None)."""
    with contextlib.suppress(FileNotFoundError), \
            open(f"{directory}/relay.json", encoding="utf-8") as f:
        said = json.load(f)
        process = Process(*said["process"])
        if process.alive():
            return process, said["ports"]
    return None, None


def listen(port):
    try:
        return socket.create_server(("127.0.0.1", port))
    except OSError:  # it is in use: any other one
        return socket.create_server(("127.0.0.1", 0))


def ports(lab):
    """{name of a node or gateway: port on 127.0.0.1}. Starts the relay; stop() ends it."""
    process, found = running(lab.dir)
    if process:
        return found
    targets = {n.name: (n.ip, AGENT_PORT) for n in lab.nodes}
    doors = {n.name: listen(FIRST_PORT + i) for i, n in enumerate(lab.nodes)}
    for g in getattr(lab, "gateways", ()):
        for name, port in ((g.name, g.sql_port), (f"{g.name} reads", READ_PORT)):
            targets[name], doors[name] = (g.ip, port), listen(port)
    found = {name: door.getsockname()[1] for name, door in doors.items()}
    process = Process(subprocess.Popen(
        ["ip", "netns", "exec", f"{lab.prefix}-sw", sys.executable, os.path.abspath(__file__),
         *[f"{door.fileno()}={targets[name][0]}={targets[name][1]}"
           for name, door in doors.items()]],
        pass_fds=[door.fileno() for door in doors.values()], start_new_session=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).pid)
    for door in doors.values():
        door.close()
    with open(f"{lab.dir}/relay.json", "w", encoding="utf-8") as f:
        json.dump({"process": [process.pid, process.started], "ports": found}, f)
    return found


def stop(directory):
    process, _ = running(directory)
    if process:
        process.kill()


def pass_on(browser, address):
    with contextlib.suppress(OSError), browser, \
            socket.create_connection(address, CONNECT_S) as agent:
        agent.settimeout(None)
        other = {browser: agent, agent: browser}
        while True:
            for side in select.select(other, [], [])[0]:
                data = side.recv(65536)
                if not data:
                    return
                other[side].sendall(data)


def serve(pairs):
    doors = {socket.socket(fileno=int(fd)): (ip, int(port)) for fd, ip, port in pairs}
    while True:
        for door in select.select(doors, [], [])[0]:
            threading.Thread(target=pass_on, args=(door.accept()[0], doors[door])).start()


if __name__ == "__main__":
    serve(pair.split("=") for pair in sys.argv[1:])
