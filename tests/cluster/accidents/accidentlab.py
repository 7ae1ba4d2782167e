"""Two applications on small disks: in a cluster, or on one plain PostgreSQL."""
import collections
import concurrent.futures
import contextlib
import functools
import os
import shutil
import threading
import time

import psycopg

import clusters
import disks
import lab as labs
import plain
from gateways import GatewayLab
from harness import Skip, check, only_full, wait_for
from polling import inside

DISK_MB = 3000
FREE_MB = 450  # the reserve takes 256 of them
FULL = "53100"
READ_PORT = 9998


def rows(mb):
    return ("SELECT i, i::text || repeat('x', 970) AS body"
            f" FROM (SELECT generate_series(1, {int(mb * 1024)}) AS i) AS s")


def sort(mb):
    return f'SELECT count(*) FROM (SELECT FROM ({rows(mb)}) r ORDER BY body COLLATE "C") s'


def outcome(session, *statements):
    """"ok", an SQLSTATE, or "cut". The session keeps the error's words."""
    try:
        for statement in statements:
            statement(session) if callable(statement) else session.execute(statement)
    except psycopg.Error as error:
        session.said = str(error)
        return "cut" if session.closed or not error.sqlstate else error.sqlstate
    return "ok"


def at_once(*functions):
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(f) for f in functions]]


class Bystander(threading.Thread):
    """Commits ten rows a second, so wide that its table grows all the time."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.acks, self.errors = site, [], collections.Counter()
        self.is_over = threading.Event()
        self.start()

    def run(self):
        session = None
        for number in range(12000):
            try:
                session = self.site.connect("wiki") if not session or session.closed else session
                said = outcome(session, f"INSERT INTO pages VALUES ({number}, repeat('x', 1500))")
            except (psycopg.Error, OSError):
                said = "no login"
            self.acks.append(number) if said == "ok" else self.errors.update([said])
            if self.is_over.wait(0.1):
                return

    def wait_writing(self, seconds=60):
        before = len(self.acks)
        wait_for("wiki to write", lambda: len(self.acks) > before + 10, seconds,
                 saw=lambda: self.errors)


class Site:
    """Use it with `with`. `lab` has the nodes, and `door` is where the applications connect."""
    is_plain = False
    bystander = None

    def __init__(self, run, lab, file_system):
        self.run, self.lab, self.nodes, self.primary = run, lab, lab.nodes, lab.nodes[0]
        self.door, self.said = self.primary, ""
        if file_system != "tmpfs" and not disks.are_available():
            raise Skip("there are no loop devices")
        run.labs.append(lab)
        lab.up()
        for node in self.nodes:
            if file_system == "tmpfs":
                node.power_on()
                node.exec("mount", "-t", "tmpfs", "-o", f"mode=755,size={DISK_MB}m", "tmpfs",
                          f"{node.dir}/data")
            else:
                disks.Disk(node, file_system, DISK_MB << 20)
        self.file_system = file_system

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.bystander:
            self.bystander.is_over.set()

    def add_applications(self, sql):
        for name in ("shop", "wiki"):
            sql(f"CREATE ROLE {name} LOGIN CREATEDB PASSWORD 'secret'")
            sql(f"CREATE DATABASE {name} OWNER {name}")

    def connect(self, user="shop", port=None, database=None, node=None):
        node = node or self.door
        with inside(f"{self.lab.prefix}-sw"):
            return psycopg.connect(host=node.ip, port=port or node.sql_port, user=user,
                                   dbname=database or user, password="secret", autocommit=True,
                                   connect_timeout=30, sslmode="prefer", prepare_threshold=None)

    def attempt(self, *statements, **where):
        try:
            with contextlib.closing(self.connect(**where)) as session:
                said = outcome(session, "SET statement_timeout = '300s'", *statements)
                self.said = getattr(session, "said", "")
                return said
        except psycopg.OperationalError as error:
            self.said = str(error)
            return "no login"

    def expect(self, wanted, *statements, **where):
        said = self.attempt(*statements, **where)
        check(said in wanted.split(), f"{str(statements[-1])[:50]}: {said}, and not {wanted}; "
              f"{self.said}; free: {self.free()}")

    def sql(self, *statements, database="shop"):
        """As the superuser."""
        return self.primary.sql(*statements, database=database, seconds=300)

    def table(self, mb, kind="", options="", database="shop"):
        self.sql("SET ROLE shop", f"CREATE {kind} TABLE big (i int, body text)"
                 f" WITH (autovacuum_enabled = off {options})", f"INSERT INTO big {rows(mb)}",
                 database=database)

    def sparse_table(self, mb, **more):
        """It takes eight times as much room as its WAL."""
        self.table(mb / 8, options=", fillfactor = 10", **more)

    def disk(self, node):
        return f"/proc/{node.init.pid}/root{node.dir}/data"

    def free(self):
        return [shutil.disk_usage(self.disk(node)).free >> 20 for node in self.nodes]

    def leave(self, node, mb):
        """A tmpfs is made smaller, which takes no memory. Elsewhere a file takes the rest."""
        usage = shutil.disk_usage(self.disk(node))
        if self.file_system == "tmpfs":
            node.exec("mount", "-o", f"remount,size={usage.used + (mb << 20)}", f"{node.dir}/data")
            return
        self.resize_others(node, lambda size: size + usage.free - (mb << 20))

    def resize_others(self, node, new_size):
        with open(f"{self.disk(node)}/others", "ab") as f:
            size = new_size(f.tell())
            os.posix_fallocate(f.fileno(), f.tell(), max(size - f.tell(), 1))
            f.truncate(size)

    def make_disks_equal(self):
        most = max(os.path.getsize(f"{self.disk(node)}/others") for node in self.nodes)
        for node in self.nodes:
            self.resize_others(node, lambda _: most)

    def wait_replayed(self, but=()):
        lsn = self.sql("SELECT pg_current_wal_lsn()")
        for node in set(self.nodes) - {self.primary, *but}:
            wait_for(f"{node.name} to replay", lambda n=node: n.sql(
                f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'", check=False) == "t", 120, 0.3)

    def begin(self, *free_mb):
        """Leaves that much room on the disks, and begins to watch."""
        self.wait_replayed()
        for node, mb in zip(self.nodes, free_mb or [FREE_MB] * 3):
            self.leave(node, mb)
        self.wait_measured()
        self.sql("SET ROLE wiki", "CREATE TABLE pages (id int, body text)", database="wiki")
        self.servers = {node: node.process("checkpointer") for node in self.nodes}
        self.bystander = Bystander(self)
        self.bystander.wait_writing()

    def wait_measured(self):
        pass

    def fill(self, mb=0.5):
        """With small transactions, until they have been refused for some seconds."""
        def insert():
            with contextlib.closing(self.connect()) as session:
                n_refused = 0
                for _ in range(int(DISK_MB / mb)):
                    said = outcome(session, f"INSERT INTO big {rows(mb)}")
                    check(said in ("ok", FULL), f"a small INSERT: {said}")
                    n_refused = 0 if said == "ok" else n_refused + 1
                    if n_refused == 40:
                        return
                    time.sleep(0.2 if n_refused else 0)
            check(False, "no INSERT was refused")
        at_once(insert, insert)

    def check_unharmed(self, wiki_may_get=(), may_end=()):
        """DROP makes room, no server has ended, and wiki has lost nothing."""
        self.expect("ok", "DROP TABLE IF EXISTS big")
        self.bystander.wait_writing(10 if self.is_plain else 90)
        self.wait_replayed(but=may_end)
        ended = [n.name for n, p in self.servers.items() if n not in may_end and not p.alive()]
        check(not ended, f"PostgreSQL has ended on {ended}")
        check(self.primary.is_writable(), "the primary has moved")
        errors = dict(self.bystander.errors)
        check(set(errors) <= set(wiki_may_get), f"wiki has noticed: {errors}")
        acks = set(map(str, list(self.bystander.acks)))
        check(acks <= set(self.sql("SELECT id FROM pages", database="wiki").split()),
              "wiki has lost rows")


class Cluster(Site):
    def __init__(self, run, file_system="tmpfs", conf="", env=None, children=24):
        env = {"HA_LOG_LEVEL": "info", "POSTGRESQL_CONF": conf, **(env or {})}
        lab = GatewayLab(f"{run.dir}/c{len(run.labs)}", lease_ms=6000, env=env,
                         pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": str(children),
                                     "PGPOOL_READ_PORT": str(READ_PORT)})
        super().__init__(run, lab, file_system)
        lab.start()
        lab.wait_healthy()
        self.add_applications(self.primary.sql)
        self.door = lab.gateways[0]
        lab.start_gateways()
        clusters.wait_settled(lab)
        wait_for("both to log in", lambda: self.attempt() == self.attempt(user="wiki") == "ok",
                 saw=lambda: self.said)

    def wait_measured(self):
        def knows():
            told = [m.get("disk_free", 0) >> 20 for m in self.primary.status()["members"]]
            return all(abs(a - b) < 20 for a, b in zip(told, self.free()))
        wait_for("the primary to know the disks", knows, every=0.3)

    def wait_status(self, *texts):
        def said():
            return self.lab.hactl("status").stdout
        return wait_for(f"the status to say {texts}", lambda: (
            now if (now := said()) and all(t in now for t in texts) else None), 90, 0.5, saw=said)


class PlainServer(Site):
    is_plain = True

    def __init__(self, run, file_system="tmpfs", conf=""):
        super().__init__(run, labs.Lab(f"{run.dir}/p{len(run.labs)}", nodes=1), file_system)
        node = self.primary
        node.exec("chown", "postgres", f"{node.dir}/data")
        plain.append(node.log, "")
        plain.tool(node, "initdb", "-N", "-k", "-E", "UTF8", "--locale=C", node.pgdata)
        plain.append(f"{self.disk(node)}/pgdata/postgresql.conf",
                     f"listen_addresses = '*'\nmax_wal_size = {DISK_MB // 10}MB\n{conf}\n")
        plain.append(f"{self.disk(node)}/pgdata/pg_hba.conf", "host all all all trust\n")
        plain.tool(node, "pg_ctl", "-D", node.pgdata, "-l", node.log, "start")
        self.add_applications(node.sql)


def fault_on_plain(run, function, **more):
    """None if one plain server passes."""
    with PlainServer(run, **more) as site:
        try:
            function(site)
        except (labs.LabError, psycopg.Error) as error:
            return str(error)[:200]
        finally:
            site.lab.down()
    return None


def situation(function=None, has_plain=True, **more):
    """A long scenario of a function of a Site. The cluster must pass even if one server fails."""
    if function is None:
        return functools.partial(situation, has_plain=has_plain, **more)

    @functools.wraps(function)
    def in_both(run):
        if has_plain:
            run.note(f"one plain server: {fault_on_plain(run, function, **more) or 'passes'}")
        with Cluster(run, **more) as site:
            function(site)
    return only_full(in_both)
