"""Somebody else answers hactl: servers on threads of the test, in the network of a lab's client."""
import concurrent.futures
import contextlib
import ctypes
import http.server
import json
import select
import socket
import socketserver
import ssl
import threading

import lab as labs

ADDRESS = f"{labs.NET}.1"
CLONE_NEWNET = 0x40000000


def as_client(lab, function):
    """Calls it in the client's network. Its sockets, and threads that it starts, stay there."""
    def enter():
        with open(f"/run/netns/{lab.prefix}-sw", "rb") as ns:
            if ctypes.CDLL(None).setns(ns.fileno(), CLONE_NEWNET) != 0:
                raise labs.LabError("cannot enter the client's network")
        return function()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(enter).result()


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def handle_error(self, request, client_address):
        """Clients are expected to hang up."""


@contextlib.contextmanager
def serving(lab, handler, files=None):
    def start():
        server = Server(("", 0), handler)
        if files:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*files)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        return server
    with as_client(lab, start) as server:
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


def answering(lab, answer, files=None):
    """Yields a port that sends answer(target) as JSON; with TLS where `files` has a certificate."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def handle(self):
            if not files and self.rfile.peek(1)[:1] == b"\x16":  # as an agent of level 1 does
                self.wfile.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
                self.rfile.read()
            else:
                super().handle()

        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            body = json.dumps(answer(self.path)).encode()
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

        do_POST = do_GET
    return serving(lab, Handler, files)


def relaying(node):
    """Yields a port that passes all bytes on to a real agent."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.create_connection((node.ip, 8008)) as agent:
                other = {agent: self.request, self.request: agent}
                while data := (ready := select.select(list(other), [], [])[0][0]).recv(65536):
                    other[ready].sendall(data)
    return serving(node.lab, Handler)


def hactl(lab, url, *words, secrets=(), **env):
    """With only these secrets and variables. A slow machine may need more than one attempt."""
    def attempt():
        done = lab.client("env", "-i", *[f"{k}={v}" for k, v in
                                         {**lab.secrets_env(*secrets), **env}.items()],
                          lab.hactl_path, "--url", url, *words, check=False, timeout=90)
        if any(text in done.stderr for text in ("respond in time", "timed out", "timeout")):
            raise labs.NoAnswer(done.stderr)
        return done
    return labs.wait_for(f"hactl {words[0]} to end in time", attempt, 60)
