"""Three whole programs and nine small services, each with a database and a light load."""
import glob
import http.client
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import threading

from cases_drivers import PROGRAMS, PYTHON
from engines import CACHE
from gateways import labs
from harness import Missing, check
import pages
from polling import socket_in

FETCHED = f"{CACHE}/applications"  # by dev/applications.py
NODE_LIBRARIES = ("postgres-3", "postgres-4", "knex", "graphile", "pg-guide", "pg-bare")
TWELVE = ("gitea", "miniflux", "exporter", "rails", "hikari", "asyncpg", *NODE_LIBRARIES)
JARS = [f"/usr/share/java/{name}.jar" for name in ("postgresql", "HikariCP", "slf4j-api")]
TABLES = {"gitea": "label", "miniflux": "categories", "exporter": None, "graphile": None}
NUMBERS, PORTS = itertools.count(), itertools.count(20000)
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
GITEA = """RUN_USER = nobody
WORK_PATH = {dir}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = postgres
HOST = {address}
NAME = {database}
USER = shop
PASSWD = shop
SSL_MODE = require
[security]
INSTALL_LOCK = true
[oauth2]
JWT_SIGNING_ALGORITHM = HS256
[cron.update_checker]
ENABLED = false
"""


def unpack_servers(place):
    """Their packages would start them."""
    if not (os.path.exists(f"{FETCHED}/complete") and all(map(os.path.exists, JARS))
            and shutil.which("ruby")):
        raise Missing("it needs Debian 13, dev/install-packages full, and "
                      "dev/applications.py")
    os.mkdir(place)
    labs.run("apt-get", "download", "-o", "Acquire::Retries=3", "miniflux",
             "prometheus-postgres-exporter", cwd=place, timeout=300)
    for package in glob.glob(f"{place}/*.deb"):
        labs.run("dpkg-deb", "--extract", package, place)


class Application:
    """`hikari-guide` is HikariCP with the option of docs/guide/applications.md."""

    def __init__(self, lab, name, address):
        self.lab, self.name, self.port = lab, name, next(PORTS)
        self.database = name.replace("-", "_")
        self.dir, self.headers = f"{lab.dir}/{name}", {}
        self.outcomes = []  # None for an answered request, else its error
        self.over = threading.Event()
        os.mkdir(self.dir)
        shutil.chown(self.dir, "nobody")
        lab.primary().sql(f"CREATE DATABASE {self.database} OWNER shop")
        self.sql("SET ROLE shop; CREATE TABLE items (id serial PRIMARY KEY, v int)")
        url = f"postgres://shop:shop@{address}/{self.database}?sslmode=require"
        host, port = address.split(":")
        self.env = {"PATH": f"{os.environ['PATH']}:{FETCHED}/conda/bin", "HOME": self.dir,
                    "USER": "nobody", "NODE_PATH": f"{FETCHED}/node_modules", "PGHOST": host,
                    "PGPORT": port, "PGUSER": "shop", "PGPASSWORD": "shop",
                    "PGDATABASE": self.database, "PGSSLMODE": "require", "DATA_SOURCE_NAME": url}
        if name == "miniflux":
            self.env.update(DATABASE_URL=url, RUN_MIGRATIONS="1", CREATE_ADMIN="1",
                            ADMIN_USERNAME="admin", ADMIN_PASSWORD="secret123",
                            LISTEN_ADDR=f"127.0.0.1:{self.port}")
        if name == "gitea":
            labs.write_private(f"{self.dir}/app.ini", GITEA.format(
                dir=self.dir, port=self.port, address=address, database=self.database))
            shutil.chown(f"{self.dir}/app.ini", "nobody")
        self.command = ["ip", "netns", "exec", f"{lab.prefix}-sw", "sh", "-c",
                        'mount --bind "$0" /etc/hosts && exec "$@"', f"{lab.dir}/hosts",
                        *self.program()]
        self.start()
        lab.writers.append(self)

    def program(self):
        unpacked, port = f"{self.lab.dir}/unpacked/usr/bin", str(self.port)
        if self.name.startswith("hikari"):
            page = "".join(text for _, text in pages.blocks("Spring", "docs/guide/applications.md"))
            options = re.findall(r"-D\S+", page) if self.name == "hikari-guide" else []
            return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", *options, "-cp",
                    ":".join(JARS), f"{PROGRAMS}/HikariService.java", port]
        return {"gitea": [*NOBODY, f"{FETCHED}/conda/bin/gitea", "-c", "app.ini", "web"],
                "miniflux": [f"{unpacked}/miniflux"],
                "exporter": [f"{unpacked}/prometheus-postgres-exporter",
                             f"--web.listen-address=127.0.0.1:{port}"],
                "rails": ["ruby", f"{PROGRAMS}/rails_service.rb", port],
                "asyncpg": [PYTHON, f"{PROGRAMS}/asyncpg_service.py", port]}.get(
                    self.name, [f"{FETCHED}/conda/bin/node", f"{PROGRAMS}/service.js", self.name,
                                port])

    def start(self):
        with open(f"{self.dir}.log", "ab") as log:
            self.process = subprocess.Popen(self.command, env=self.env, cwd=self.dir, stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL,
                                            start_new_session=True)

    def sql(self, text):
        return self.lab.primary().sql(text, database=self.database)

    def call(self, path="/", body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        with socket_in(f"{self.lab.prefix}-sw") as connection.sock:
            connection.sock.settimeout(60)
            connection.sock.connect(("127.0.0.1", self.port))
            connection.request("POST" if body else "GET", path, body and json.dumps(body),
                               {"Content-Type": "application/json", **self.headers})
            answer = connection.getresponse()
            text = answer.read().decode()
        if answer.status >= 300:
            raise labs.NoAnswer(f"{answer.status} {' '.join(text.split())[:100]}")
        return text

    def prepare(self):
        labs.wait_for(f"{self.name} to listen", lambda: self.process.poll() is not None or labs.run(
            *self.command[:4], "ss", "-Hltn", f"sport = {self.port}").stdout, 120, every=0.5)
        check(self.process.poll() is None, labs.run("tail", "-n30", f"{self.dir}.log").stdout)
        if self.name == "miniflux":
            self.sql("INSERT INTO api_keys (user_id, token, description) VALUES (1, 'key', 'key')")
            self.headers = {"X-Auth-Token": "key"}
        if self.name == "gitea":
            said = labs.run(*self.command[:-1], "admin", "user", "create", "--username=shop",
                            "--password=secret123A", "--email=shop@example.com", "--access-token",
                            "--must-change-password=false", env=self.env, cwd=self.dir).stdout
            self.headers = {"Authorization": "token " + re.search("[0-9a-f]{40}", said)[0]}
            self.call("/api/v1/user/repos", {"name": "shop"})
        self.rows_before = self.count_rows()

    def count_rows(self):
        table = TABLES.get(self.name, "items")
        return table and int(self.sql(f"SELECT count(*) FROM {table}"))

    def request(self):
        if self.name == "miniflux":
            self.call("/v1/categories", {"title": f"c{next(NUMBERS)}"})
        elif self.name == "gitea":
            self.call("/api/v1/repos/shop/shop/labels",
                      {"name": f"l{next(NUMBERS)}", "color": "#000000"})
        elif self.name != "exporter":
            self.call()
        elif re.search(r"^pg_up 0|collector_success\S+ 0", self.call("/metrics"), re.M):
            raise labs.NoAnswer("a collector has failed")

    def load(self):
        while not self.over.wait(2 if self.name == "exporter" else 0.4):
            try:
                self.request()
                self.outcomes.append(None)
            except (labs.NoAnswer, OSError, http.client.HTTPException) as error:
                self.outcomes.append(str(error))

    def begin_load(self):
        self.threads = [threading.Thread(target=self.load, daemon=True)
                        for _ in range(1 if self.name == "exporter" else 2)]
        for thread in self.threads:
            thread.start()

    def wait_served(self):
        """Like a container, it is started again when it has exited."""
        before = len(self.outcomes)

        def is_served():
            if self.process.poll() is not None:
                self.outcomes.append("it exited")
                self.start()
            return self.outcomes[before:][-3:] == [None] * 3
        labs.wait_for(f"{self.name} to answer", is_served, 120, saw=lambda: self.outcomes[-3:])

    def end_load(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def kill(self):
        self.over.set()
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
