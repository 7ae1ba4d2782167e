"""What django_workers.py says, and the manual's sysctls for an application.

Two of its workers are nearly always inside a long query, two keep their connection and write twice
a second, and one connects for each request.
"""
import re
import subprocess
import threading
import time

from harness import ROOT, read
import lab as labs

PROGRAM = f"{ROOT}/tests/cluster/gateway/drivers/django_workers.py"
TABLE = "CREATE TABLE IF NOT EXISTS orders (id uuid DEFAULT gen_random_uuid())"
WORKERS = ("long1", "long2", "kept1", "kept2", "request")


def sysctls(page="docs/guide/applications.md"):
    return dict(re.findall(r"^ +(net\.ipv4\.\w+): (\d+)$", read(f"{ROOT}/{page}"), re.M))


class Application:
    """`command` runs the program, or follows its output."""

    def __init__(self, *command):
        self.lines = []
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command], text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            self.lines.append((time.monotonic(), line.split()))

    def results(self, kind):
        return [" ".join(words[2:]) for _, words in self.lines if words[:1] == [kind]]

    def times(self, kind, worker, after):
        return [at for at, words in self.lines if at > after and words[:2] == [kind, worker]]

    def back_at(self, worker, after):
        """When it wrote, after that moment and after its last error; or None."""
        last_error = max(self.times("error", worker, after), default=after)
        return min(self.times("ok", worker, last_error), default=None)

    def wait_writing(self, after, seconds=60):
        labs.wait_for("each worker to write", lambda: all(self.back_at(w, after) for w in WORKERS),
                      seconds, 0.2, saw=lambda: {tuple(w[:2]): (round(at - after), " ".join(w[2:]))
                                                 for at, w in self.lines})

    def gaps(self, after):
        """Seconds until each worker that has had an error was back."""
        return {w: round((self.back_at(w, after) or float("inf")) - after, 1)
                for w in WORKERS if self.times("error", w, after)}

    def close(self):
        self.process.kill()
        self.process.wait()
