"""The figures of tests/bench/gateway for PgBouncer, against the same steps by hand.

"By hand" is two plain servers with the cluster's settings for TLS and passwords, and a PgBouncer
with the gateway's own file. No agent, fence or hapool runs there, and the commands go through
sessions that are open already.
"""
from concurrent.futures import ThreadPoolExecutor
import os
import re
import signal
import statistics
import subprocess
import tempfile
import time

import bouncers
from gateways import GatewayLab, labs
import rest

EVENTS = ("switchover", "restart", "update", "throughput", "own-reads", "failover", "fault")
PAUSE_MS = 5000  # HA_PAUSE_MS
THINK_MS = 20  # of each client between its transactions
POSTGRES = ("setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups")


def new_lab(suffix, **more):
    lab = GatewayLab(tempfile.mkdtemp(prefix="hwgb-", dir="/var/tmp"), gateways=0,
                     prefix=labs.own_prefix() + suffix, **more)
    lab.up()
    return lab


def client(lab, program, host, *words, port=bouncers.PORT, **more):
    return lab.client(f"{labs.BIN}/{program}", "-h", host, "-p", str(port), *words,
                      env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass",
                           "PGUSER": "postgres", "PGDATABASE": "postgres"}, **more).stdout


class Line:
    """A psql that stays open, on a node's Unix socket."""

    def __init__(self, node, *words):
        self.p = subprocess.Popen([*node.enter(), *POSTGRES, labs.PSQL, "-XAt", *words], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)
        node.lab.popen.append(self.p)
        self.ask("\\echo open")

    def ask(self, text):
        self.p.stdin.write(f"{text};\n")
        return self.p.stdout.readline()


class ByHand:
    def __init__(self, lab, model):
        self.lab, self.b = lab, lab.bouncers[0]
        self.old, self.new = lab.nodes
        for n in lab.everybody:
            n.power_on()
            n.exec("chown", "postgres", f"{n.dir}/data")
        self.tls = f"{self.b.dir}/data"
        self.b.exec(*POSTGRES, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=hand", "-addext",
                    f"subjectAltName=IP:{self.old.ip},IP:{self.new.ip}", "-keyout",
                    f"{self.tls}/gateway.key", "-out", f"{self.tls}/ca.crt")
        ini = model.exec("cat", f"/run/hapool/pgbouncer-{bouncers.PORT}.ini").stdout
        self.ini = re.sub(r"pg_catalog.hawser_verifier\(.*\)", "pg_shadow WHERE usename = $1",
                          ini.replace("/run/hapool", self.tls).replace("gateway.crt", "ca.crt"))
        login = model.exec("cat", "/run/hapool/userlist.txt").stdout
        self.write(f"{self.tls}/userlist.txt", login)
        self.found(*login.replace('"', "").split())
        self.point()
        lab.popen.append(subprocess.Popen(
            [*self.b.enter(), *POSTGRES, bouncers.PGBOUNCER, "-q", f"{self.tls}/ini"]))
        labs.wait_for("the PgBouncer by hand", lambda: self.b.sql("SELECT 1"))
        self.console = Line(self.b, "-h", self.tls, "-p", str(bouncers.PORT), "-U", "pgbouncer")

    @staticmethod
    def write(path, text, mode="w"):
        with open(path, mode, encoding="utf-8") as f:
            f.write(text)
        os.chmod(path, 0o644)

    def start(self, node):
        node.exec(*POSTGRES, f"{labs.BIN}/pg_ctl", "-D", node.pgdata, "-l", f"{node.dir}/data/log",
                  "start")

    def found(self, user, password):
        data = self.old.pgdata
        self.old.exec(*POSTGRES, f"{labs.BIN}/initdb", "-k", "-E", "UTF8", "--locale=C", data)
        self.write(f"{data}/pg_hba.conf",
                   "host replication all all trust\nhost all all all scram-sha-256\n", "a")
        self.write(f"{data}/postgresql.conf", "listen_addresses = '*'\nwal_keep_size = 1GB\n"
                   f"ssl = on\nssl_cert_file = '{self.tls}/ca.crt'\n"
                   f"ssl_key_file = '{self.tls}/gateway.key'\n", "a")
        self.start(self.old)
        self.old.exec(*POSTGRES, labs.PSQL, input=(
            f"ALTER ROLE postgres PASSWORD $p${self.lab.secret('superuser')}$p$;"
            f"CREATE ROLE {user} LOGIN SUPERUSER PASSWORD '{password}'"))
        self.new.exec(*POSTGRES, f"{labs.BIN}/pg_basebackup", "-h", self.old.ip, "-c", "fast", "-D",
                      self.new.pgdata)
        self.follow()

    def follow(self):
        self.write(f"{self.new.pgdata}/standby.signal", "")
        self.new.exec("chown", "postgres", f"{self.new.pgdata}/standby.signal")
        self.write(f"{self.new.pgdata}/postgresql.auto.conf",
                   f"primary_conninfo = 'host={self.old.ip}'\n")
        self.start(self.new)
        labs.wait_for("the standby by hand to stream", self.new.is_streaming, 90, every=0.2)

    def point(self):
        self.write(f"{self.tls}/ini", re.sub(r"host=\S+", f"host={self.old.ip}", self.ini))

    def switch(self):
        successor = Line(self.new)
        self.old.sql("CHECKPOINT")
        self.console.ask("PAUSE")
        self.old.exec(*POSTGRES, f"{labs.BIN}/pg_ctl", "-D", self.old.pgdata, "stop")
        successor.ask("SELECT pg_promote()")
        self.old, self.new = self.new, self.old
        self.point()
        self.console.ask("RELOAD")
        self.console.ask("RESUME")
        successor.p.stdin.close()
        self.follow()


class Bench:
    """Each event yields rows: (what, figure, the goal in words, whether it is met)."""

    def __init__(self, args):
        self.args = args
        self.lab = self.plain = self.hand = None

    def up(self):
        # Two servers, as by hand; the witness makes a failover possible.
        self.lab = new_lab("a", nodes=2, witnesses=1, bouncers=2, failover="auto", lease_ms=4000,
                           env={"HA_LOG_LEVEL": "info", "HA_BOOT_GRACE_MS": "0"})
        self.b, self.second = self.lab.bouncers
        self.lab.start()
        rest.wait(self.lab)
        self.lab.create_ledger()
        self.b.start()
        self.b.wait_right()
        self.plain = new_lab("b", nodes=2, bouncers=1)
        self.hand = ByHand(self.plain, self.b)

    def down(self):
        for lab in filter(None, (self.lab, self.plain)):
            lab.down(purge=True)

    def times(self, default):
        return range(self.args.runs or default)

    def under_load(self, b, deed):
        """-> (errors and lost rows, the longest stall in ms)"""
        rest.wait(self.lab)
        load = b.load(self.args.clients, THINK_MS)
        load.wait_all()
        time.sleep(1)  # the pool reaches its size
        begun = time.time()
        deed()
        load.wait_all()
        load.stop()
        print(f"  {deed.__qualname__:28s} stall {load.stall_ms(begun):6.0f} ms, "
              f"{load.transactions} transactions, errors: {load.errors[:1]}", flush=True)
        return len(load.errors) + load.lost(), load.stall_ms(begun)

    def switch(self):
        self.lab.hactl("switchover", check=True)

    def switchover(self):
        ours, theirs = zip(*[(self.under_load(self.b, self.switch),
                              self.under_load(self.hand.b, self.hand.switch))
                             for _ in self.times(30)])
        errors = sum(n for n, _ in ours)
        yield f"errors in {len(ours)} switchovers", errors, "0", errors == 0
        yield "errors by hand", sum(n for n, _ in theirs), "", True
        a, b = (statistics.median(ms for _, ms in runs) for runs in (ours, theirs))
        yield f"median stall: {a:.0f} / {b:.0f} ms by hand", a / b, "<= 1.15", a <= 1.15 * b

    def restart_primary(self):
        primary, ask = self.lab.primary(), "SELECT pg_postmaster_start_time()"
        before = primary.sql(ask)
        self.lab.hactl("restart", primary.ip, check=True)
        labs.wait_for("the restart", lambda: primary.sql(ask) != before, 90, every=0.2)

    def replace_all(self):
        for n in self.lab.nodes:
            n.stop_agent(120)
            n.power_off()
            n.start()
            rest.wait(self.lab)

    def restart(self):
        errors = [self.under_load(self.b, self.restart_primary)[0] for _ in self.times(10)]
        yield f"errors in {len(errors)} restarts of the primary", sum(errors), "0", not any(errors)

    def update(self):
        errors = [self.under_load(self.b, self.replace_all)[0] for _ in self.times(3)]
        yield f"errors in {len(errors)} rolling updates", sum(errors), "0", not any(errors)

    def tps(self, b):
        b.sql("DROP TABLE IF EXISTS tps", "CREATE TABLE tps (a int)", "CHECKPOINT")
        said = client(b.lab, "pgbench", b.ip, "-n", "-f-", f"-c{self.args.clients}",
                      f"-T{self.args.seconds}", input="INSERT INTO tps VALUES (1)")
        return float(re.search(r"tps = ([\d.]+)", said)[1])

    def throughput(self):
        rest.wait(self.lab)
        ratios = [self.tps(self.b) / self.tps(self.hand.b) for _ in self.times(7)]
        ratio = statistics.median(ratios)
        yield (f"throughput / PgBouncer alone ({min(ratios):.2f} to {max(ratios):.2f})", ratio,
               ">= 0.98", ratio >= 0.98)

    def own_reads(self):
        said = client(self.lab, "psql", self.b.ip, "-XAtq", input="".join(
            f"INSERT INTO hawser_ledger VALUES (-1, {i});"
            f"SELECT count(*) FROM hawser_ledger WHERE writer = -1 AND seq = {i};\n"
            for i in range(1000)))
        missed = 1000 - said.split().count("1")
        yield "reads of 1000 that miss an own write", missed, "0", missed == 0

    def fail_once(self):
        """Ms from the end of recovery, which is before the reign opens, to the first write through
        the pool, less the time of a connection to that server."""
        lab = self.lab
        old = rest.wait(lab)
        new = next(n for n in lab.databases if n is not old)
        t = lab.traffic(self.b.ip, port=bouncers.PORT, writers=4, readers=0, watch=True)
        t.wait("W", labs.boottime_ns())
        begun = labs.boottime_ns()
        lab.cut_off(old)
        t.wait("W", begun, host=new.ip)
        first = min(int(w[2]) for w in t.lines("W") if w[3] == new.ip)
        opened = t.wait_opened(new, begun)
        t.stop()
        said = client(lab, "pgbench", new.ip, "-nC", "-f-", port=5432, input="SELECT 1")
        lab.heal()
        return (first - opened) / 1e6 - float(re.search(r"connection time = ([\d.]+)", said)[1])

    def failover(self):
        ms = statistics.median(self.fail_once() for _ in self.times(7))
        yield "failover: ms to the first write, over a connection", ms, "<= 100", ms <= 100

    def fault(self):
        took = []
        second = self.second

        def interrupted():
            """An open transaction keeps the second gateway from being quiet before its fault."""
            second.start()
            second.wait_right()
            self.lab.client_popen(labs.PSQL, "-h", second.ip, "-p", str(bouncers.PORT), "-U",
                                  "postgres", "-c", "SELECT pg_sleep(600)")
            labs.wait_for("its transaction", lambda: second.count("sv_active"))
            switching = ThreadPoolExecutor(1).submit(self.switch)
            labs.wait_for("the hold", second.is_holding, 60, every=0.005)
            begun = time.monotonic()
            for pid in [second.agent.pid, *labs.descendants(second.agent.pid)]:
                labs.Process(pid).kill((signal.SIGKILL, signal.SIGSTOP)[len(took) % 2])
            switching.result()
            took.append(1000 * (time.monotonic() - begun))
            second.power_off()
        errors = sum(self.under_load(self.b, interrupted)[0] for _ in [*self.times(2)] * 2)
        yield ("a gateway killed or frozen: longest switchover, ms", max(took),
               f"<= {PAUSE_MS + 1000}", max(took) <= PAUSE_MS + 1000)
        yield "errors and lost rows at the other gateway", errors, "0", errors == 0


def measure(events, args):
    """Prints a table. -> (whether all goals are met, the figures)"""
    bench = Bench(args)
    try:
        bench.up()
        rows = [row for event in events for row in getattr(bench, event.replace("-", "_"))()]
    finally:
        bench.down()
    for what, figure, goal, is_met in rows:
        print(f"{what:56s} {round(figure, 2):9g}  {goal:8s}{'' if is_met else 'MISSED'}")
    return all(row[3] for row in rows), {row[0]: row[1] for row in rows}
