"""An application with its own role and database, whose sessions go through the gateway."""
import json
import os
import subprocess

from advice import findings, live
from clusters import labs
import findingslab
from harness import check

CODES = ("role_at_limit", "database_at_limit", "lock_queue")
LIMIT = 20
SCHEMA = """
CREATE TABLE customers (id int PRIMARY KEY, email text, credit int NOT NULL DEFAULT 0);
INSERT INTO customers SELECT g, 'c' || g || '@example.com' FROM generate_series(1, 500) g;
CREATE TABLE orders (id serial PRIMARY KEY, customer int, token text, total int);
INSERT INTO orders (customer, token, total)
    SELECT g % 500 + 1, md5(g::text), g % 90 FROM generate_series(1, 100000) g;
CREATE TABLE jobs (id serial PRIMARY KEY, is_done bool NOT NULL DEFAULT false);
ANALYZE
"""


def cluster(run, conf="", **more):
    """-> a new installation, and the receiver of its notifications"""
    return findingslab.cluster(
        run, urls=[f"ntfy+{findingslab.MOCK}/ntfy/owner"],
        env={"POSTGRESQL_CONF": f"max_prepared_transactions=5{conf and '|'}{conf}"},
        **{"gateways": 1, "is_sync": True, "lease_ms": 6000, **more})


class Application:
    nodes = ()  # it ends with the labs of its test

    def __init__(self, run, lab, name="shop", limit=LIMIT):
        run.labs.insert(0, self)
        self.lab, self.name, self.sessions = lab, name, []
        self.host, self.port = lab.gateways[0].ip, 9999
        lab.primary().sql(f"CREATE ROLE {name} LOGIN CONNECTION LIMIT {limit} PASSWORD 'secret'",
                          f"CREATE DATABASE {name} OWNER {name}")
        labs.wait_for(f"{name} to log in", self.can_connect)
        self.sql(SCHEMA)

    def env(self, application="web", node=None):
        return {**os.environ, "PGHOST": node.ip if node else self.host, "PGUSER": self.name,
                "PGPORT": str(5432 if node else self.port), "PGPASSWORD": "secret",
                "PGDATABASE": self.name, "PGAPPNAME": application}

    def tool(self, name, *words, application="web", **more):
        return self.lab.client(f"{labs.BIN}/{name}", *words, env=self.env(application), **more)

    def sql(self, *texts, **more):
        words = [word for text in texts for word in ("-c", text)]
        return self.tool("psql", "-XAtq", "-vON_ERROR_STOP=1", *words, **more).stdout.strip()

    def can_connect(self):
        return self.sql("SELECT 1", check=False) == "1"

    def start(self, name, *words, application="web", node=None):
        process = subprocess.Popen(
            ["ip", "netns", "exec", f"{self.lab.prefix}-sw", f"{labs.BIN}/{name}", *words],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, bufsize=0,
            start_new_session=True, env=self.env(application, node))
        self.sessions.append(process)
        return process

    def session(self, text, **more):
        """Sends the statements, and keeps the connection open."""
        process = self.start("psql", "-Xq", **more)
        process.stdin.write(text.encode(errors="surrogateescape") + b";\n")
        return process

    def wait_sessions(self, n, condition="true", node=None):
        def count():
            return int((node or self.lab.primary()).sql(
                "SELECT count(*) FROM pg_stat_activity "
                f"WHERE usename = '{self.name}' AND {condition}"))
        labs.wait_for(f"{n} sessions with {condition}", lambda: count() >= n, saw=count)

    def down(self):
        for process in self.sessions:
            process.kill()
            process.wait()
            if process.stdin:
                process.stdin.close()
        self.sessions = []

    def restart(self):
        self.down()
        self.lab.primary().sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                               f"WHERE usename = '{self.name}'")
        labs.wait_for(f"{self.name} to log in", self.can_connect)


def activity(lab, *words):
    """-> the servers, with the primary first"""
    return json.loads(lab.hactl("activity", "--json", *words, check=True).stdout)["servers"]


def check_no_alarm(lab):
    found = [f for node in live(lab) for f in findings(node) if f["code"] in CODES]
    check(not found, f"a false alarm: {found}")
