"""A receiver of notifications on a lab's switch, which keeps what it gets."""
import http.server
import threading
import time

from polling import socket_in

PORT = 8099


class Mock(http.server.ThreadingHTTPServer):
    """Takes every request. A path with `refuses` gets 404, and one with `hangs` no answer."""

    def __init__(self, namespace, address):
        super().__init__((address, PORT), Handler, bind_and_activate=False)
        self.socket.close()
        self.socket = socket_in(namespace)
        self.socket.bind(self.server_address)
        self.socket.listen()
        self.requests, self.is_repaired = [], False
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def at(self, word):
        return [r for r in self.requests if r["path"].startswith(f"/{word}/")]

    def down(self):
        self.is_repaired = True
        self.shutdown()
        self.server_close()

    nodes = ()  # it ends with the labs of its test


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        if "hangs" in self.path and not self.server.is_repaired:
            time.sleep(12)
            return
        is_refused = "refuses" in self.path and not self.server.is_repaired
        self.send_response(404 if is_refused else 200)
        self.end_headers()
        if is_refused:
            self.wfile.write(f"No hook at {self.path}".encode())
        else:
            self.server.requests.append({"path": self.path, "body": body, "method": self.command,
                                         "headers": self.headers, "from": self.client_address[0]})

    do_GET = do_POST = answer  # noqa: N815 - the library's names

    def log_message(self, *_):
        pass
