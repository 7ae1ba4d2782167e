"""Questions that are asked again and again, without a new process and a new login for each."""
import contextlib
import ctypes
import http.client
import os
import select
import socket
import subprocess
from collections.abc import Callable, Iterator, Sequence

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


@contextlib.contextmanager
def inside(namespace: str) -> Iterator[None]:
    """A socket stays in the network namespace in which it was made."""
    with open("/proc/thread-self/ns/net", "rb") as own, \
            open(f"/run/netns/{namespace}", "rb") as other:
        if LIBC.setns(other.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter {namespace}")
        try:
            yield
        finally:
            LIBC.setns(own.fileno(), CLONE_NEWNET)


def socket_in(namespace: str) -> socket.socket:
    with inside(namespace):
        return socket.socket()


def get(namespace: str, host: str, port: int, path: str, seconds: float,
        sign: Callable[[str], str] | None = None) -> tuple[int, str]:
    """(status, body), or (0, the reason) without an answer. `sign` turns the agent's greeting into
    the header Authorization, or into ""."""
    headers = {"Accept": "*/*", "User-Agent": "lab"}
    try:
        with contextlib.closing(http.client.HTTPConnection(host, port)) as connection:
            connection.sock = socket_in(namespace)
            connection.sock.settimeout(seconds)
            connection.sock.connect((host, port))
            if sign:
                connection.request("GET", "/hawser/ca", headers={"Connection": "keep-alive"})
                signature = sign(connection.getresponse().read().decode(errors="replace"))
                if connection.sock is None or not signature:
                    return get(namespace, host, port, path, seconds)
                headers["Authorization"] = signature
            connection.request("GET", path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)


class Session:
    """A psql that stays connected. Each statement must answer with one line."""

    def __init__(self, command: Sequence[str], env: dict[str, str]) -> None:
        self.process = subprocess.Popen(command, env=env, bufsize=0, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def ask(self, statement: str, seconds: float) -> str | None:
        """None if the session has ended or is silent; it is closed then."""
        stdin, stdout = self.process.stdin, self.process.stdout
        assert stdin and stdout
        with contextlib.suppress(BrokenPipeError):
            stdin.write(f"{statement};\n".encode())
            waiting = select.poll()
            waiting.register(stdout, select.POLLIN)
            if waiting.poll(1000 * seconds) and (line := os.read(stdout.fileno(), 4096)):
                return line.decode().strip()
        self.close()
        return None

    def close(self) -> None:
        """psql says goodbye at the end of its input, so that the server logs nothing."""
        if self.process.returncode is None:
            try:
                self.process.communicate(timeout=0.5)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.communicate()
