"""What a case of this suite gets: a running cluster of three nodes with hooks and a webhook.

The hooks are real scripts. What they do depends on files that a case makes: with
run.order("moody", "exit 3"), that hook runs `exit 3` on every node. The cases run in turn and share
the cluster, so each takes back what it changed, or calls drop().
"""
import base64
import glob
import hmac
import http.server
import json
import os
import shutil
import tempfile
import threading

import clusters
from clusters import labs
from harness import ROOM, check, read
from sharing import Shared

KEY = b"a key of 25 bytes, padded"
PORT = 8099
TOKEN = "hUsH-token"  # in the URL
ORDERED = ("moody", "hanging", "flooding", "pre_promote")


class Receiver(http.server.ThreadingHTTPServer):
    """The webhook, in the lab's network. `answers` are the next status codes; then it is 204.
    It has threads because a machine that is powered off leaves its connection open."""

    def __init__(self, lab, tls=None):
        super().__init__((f"{labs.NET}.1", PORT), Handler, bind_and_activate=False)
        self.socket.close()
        self.socket = clusters.socket_in(f"{lab.prefix}-sw")
        self.socket.bind(self.server_address)
        self.socket.listen()
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.answers, self.requests = [], []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def events(self, kind):
        """Those that it has accepted."""
        return [r["event"] for r in self.requests
                if r["code"] == 204 and r["event"]["event"] == kind]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):  # noqa: N802 - the library's name
        body = self.rfile.read(int(self.headers["Content-Length"]))
        signed = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode()
        signature = base64.b64encode(hmac.digest(KEY, signed + body, "sha256")).decode()
        code = self.server.answers.pop(0) if self.server.answers else 204
        self.send_response(code)
        self.end_headers()
        self.server.requests.append({
            "code": code, "event": json.loads(body), "id": self.headers["webhook-id"],
            "is_right": self.headers["webhook-signature"] == f"v1,{signature}"
            and self.path == f"/hook/{TOKEN}?a[0]=%22"})

    def log_message(self, *_):
        pass


class Outside:
    """The hooks' directory and the webhook of the shared cluster."""
    dir = receiver = None

    @classmethod
    def environment(cls):
        if cls.dir is None:
            cls.dir = tempfile.mkdtemp(prefix="hw-hooks-", dir=ROOM)
            os.chmod(cls.dir, 0o1777)
            os.mkdir(f"{cls.dir}/hooks")
            cls.script("record",
                       f'read -r json; echo "$(id -u) $* $json" >>{cls.dir}/said-$(uname -n)')
            for name in ORDERED:
                cls.script(name, f"[ ! -e {cls.dir}/{name} ] || . {cls.dir}/{name}")
            labs.write_private(f"{cls.dir}/key", f"whsec_{base64.b64encode(KEY).decode()}")
        return {"HA_HOOKS": f"{cls.dir}/hooks", "HA_WEBHOOK_SECRET_FILE": f"{cls.dir}/key",
                "HA_WEBHOOK_URL": f"http://{labs.NET}.1:{PORT}/hook/{TOKEN}?a[0]=%22",
                "HA_HOOK_TIMEOUT_MS": "4000", "HA_LOG_FORMAT": "json",
                "HA_LOG_LEVEL": "info", "STACK": "billing",
                "POSTGRES_INITDB_ARGS": "--wal-segsize=1"}

    @classmethod
    def script(cls, name, text):
        with open(f"{cls.dir}/hooks/{name}", "w", encoding="utf-8") as f:
            f.write(f"#!/bin/sh\n{text}\n")
        os.chmod(f"{cls.dir}/hooks/{name}", 0o755)


def drop(keeps_logs=False):
    if Outside.receiver:
        Outside.receiver.shutdown()
        Outside.receiver.server_close()
    Shared.drop(keeps_logs)
    if Outside.dir:
        shutil.rmtree(Outside.dir)
    Outside.dir = Outside.receiver = None


def lines_of(node, since=0):
    """The whole lines of its log, which must all be JSON."""
    return [json.loads(line) for line in node.log_text()[since:].split("\n")[:-1]]


class Run(clusters.Run):
    def __init__(self, name, args):
        super().__init__(name, args)
        self.lab = self.webhook = None

    def shared(self):
        """-> the primary and the two standbys of the settled cluster. Sets .lab and .webhook."""
        def prepare(lab):
            Outside.receiver = Receiver(lab)
        self.lab = Shared.get(prepare, env=Outside.environment())
        self.labs.append(self.lab)
        self.webhook = Outside.receiver
        primary = clusters.wait_settled(self.lab)
        return primary, *(n for n in self.lab.nodes if n is not primary)

    def hactl(self, *words, status=0):
        done = self.labs[-1].hactl(*words)
        check(done.returncode == status, f"hactl {' '.join(words)} ended with {done.returncode}, "
              f"not {status}: {done.stdout}{done.stderr}")
        return done.stdout

    @staticmethod
    def order(hook, text):
        """None: the hook does nothing again."""
        if text is None:
            os.unlink(f"{Outside.dir}/{hook}")
            return
        with open(f"{Outside.dir}/{hook}.new", "w", encoding="utf-8") as f:
            f.write(text + "\n")
        os.replace(f"{Outside.dir}/{hook}.new", f"{Outside.dir}/{hook}")

    @staticmethod
    def recorded(kind, **fields):
        """What the hook `record` has got on all nodes; each has its "user" and "arguments" too."""
        found = []
        for path in sorted(glob.glob(f"{Outside.dir}/said-*")):
            for line in read(path).split("\n")[:-1]:
                user, *arguments, text = line.split(" ", 5)
                found.append({**json.loads(text), "user": user, "arguments": arguments})
        return [e for e in found if e["event"] == kind and fields.items() <= e.items()]

    def wait_recorded(self, kind, **fields):
        return labs.wait_for(f"a hook to get {kind} {fields}",
                             lambda: self.recorded(kind, **fields), 60,
                             saw=lambda: self.lab.hactl("events").stdout)

    def close(self, is_failed):
        self.labs = [lab for lab in self.labs if lab is not self.lab]
        super().close(is_failed)
        if is_failed:
            drop(keeps_logs=True)
