"""Clients without any secret: single connections from the lab's switch, and crowds.

As a program, in the switch's namespace: strangers.py HOST... keeps a crowd at each port of each.
"""
import asyncio
import contextlib
import ctypes
import os
import resource
import socket
import ssl
import subprocess
import sys

PER_PORT = 200
SOURCES = [f"10.79.0.{n}" for n in range(150, 200)]
COME_BACK_S = 0.2  # without it they take the processors from the nodes, which no agent can help
WAIT_S = 120
STATUS = b"GET /hawser/status HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\n\r\n"
UNSIGNED = b"POST /hawser/pause HTTP/1.0\r\nContent-Length: 0\r\n\r\n"


def client_hello():
    out = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(
            ssl.MemoryBIO(), out, server_hostname="x").do_handshake()
    return out.read()


def startup_packet(**more):
    """The beginning of a login to PostgreSQL, which asks for a password then."""
    words = {"user": "postgres", "database": "postgres", **more}
    body = b"\0\3\0\0" + "".join(f"{k}\0{v}\0" for k, v in words.items()).encode() + b"\0"
    return (len(body) + 4).to_bytes(4, "big") + body


def add_sources(lab):
    lab.client("ip", "-batch", "-", input="".join(f"addr add {a}/24 dev br0\n" for a in SOURCES))


def connect(node, port, source=""):
    """A socket stays in the network namespace in which it was made."""
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net", "rb") as home, \
            open(f"/run/netns/{node.lab.prefix}-sw", "rb") as switch:
        if setns(switch.fileno(), 0) != 0:
            raise OSError("cannot enter the switch")
        try:
            s = socket.socket()
        finally:
            setns(home.fileno(), 0)
    s.settimeout(WAIT_S)
    s.bind((source, 0))
    s.connect((node.ip, port))
    return s


def read_all(s):
    heard = b""
    with contextlib.suppress(ConnectionError):
        while more := s.recv(65536):
            heard += more
    return heard


def say(node, port, data, source=""):
    """All that is answered to these bytes."""
    with connect(node, port, source) as s:
        with contextlib.suppress(OSError):  # it may be closed at the first byte
            s.sendall(data)
            s.shutdown(socket.SHUT_WR)
        return read_all(s)


@contextlib.contextmanager
def crowd(lab, nodes):
    """From when each stranger has connected once. It needs add_sources()."""
    with subprocess.Popen(["ip", "netns", "exec", f"{lab.prefix}-sw", "setpriv", "--pdeathsig",
                           "KILL", sys.executable, __file__, *[n.ip for n in nodes]],
                          stdout=subprocess.PIPE) as p:
        try:
            if not p.stdout.readline():
                raise OSError("the crowd did not gather")
            yield
            if p.poll() is not None:
                raise OSError("the crowd left early")
        finally:
            p.kill()


async def stranger(source, to, habit, has_come):
    data, does_stay = habit
    loop = asyncio.get_running_loop()
    while True:
        with socket.socket() as s, contextlib.suppress(OSError):
            s.setblocking(False)
            s.bind((source, 0))
            await loop.sock_connect(s, to)
            has_come.set()
            await loop.sock_sendall(s, data)
            while await loop.sock_recv(s, 65536) and does_stay:
                pass
        await asyncio.sleep(COME_BACK_S)


async def gather(hosts):
    hello = client_hello()
    at_tls = [(b"", True), (hello, False), (hello[:40], True), (os.urandom(99), True)]
    habits = {8008: [*at_tls, (STATUS * 50, True), (UNSIGNED, True), (b"GET /", True)],
              7420: at_tls,
              5432: [(b"", True), (b"\0\0", True)]}
    everybody = [(SOURCES[i % len(SOURCES)], (host, port), kinds[i % len(kinds)], asyncio.Event())
                 for host in hosts for port, kinds in habits.items() for i in range(PER_PORT)]
    running = asyncio.gather(*[stranger(*one) for one in everybody])
    await asyncio.wait_for(asyncio.gather(*[one[-1].wait() for one in everybody]), WAIT_S)
    print("gathered", flush=True)
    await running


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    asyncio.run(gather(sys.argv[1:]))
