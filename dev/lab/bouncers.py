"""A node on which hapool runs PgBouncer, and pgbench as its clients. GatewayLab has them."""
import csv
import glob
import os
import re
import signal
import subprocess

import lab as labs
import shipped

PORT, READ_PORT, SESSION_PORT = 6432, 6433, 6434
PGBOUNCER = os.environ.get("HAWSER_PGBOUNCER", "/usr/sbin/pgbouncer")  # for another version
SERVER = "SELECT host(inet_server_addr())"


def version():
    """Of PgBouncer, such as (1, 18)."""
    return tuple(map(int, re.findall(r"\d+", labs.run(PGBOUNCER, "--version").stdout)[:2]))


class Bouncer(labs.Node):
    """start() runs hapool, with the capabilities of its container."""
    has_served = False

    def __init__(self, lab, number):
        super().__init__(lab, lab.last_number + 20 + number)
        self.name = f"b{number}"
        self.sql_port = PORT
        self.log = f"{self.dir}/hapool.log"

    def full_env(self):
        lab = self.lab
        return {**shipped.environment("pgbouncer"),
                "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
                "HA_GATEWAY": "pgbouncer", "HAPOOL_PGBOUNCER": PGBOUNCER,
                "PRIMARY_IP": lab.primary_ip,
                "REPLICAS_IP": ",".join(n.ip for n in lab.first
                                        if n.ip != lab.primary_ip and not n.is_reader),
                "READER_IPS": ",".join(n.ip for n in lab.first if n.is_reader),
                **lab.secrets_env("pooler"), **self.env}

    def program(self):
        return [f"{labs.ROOT}/dev/lab/as-shipped", "pgbouncer", self.lab.hapool]

    def hapool(self, *args, **changes):
        """hapool by hand, with the environment of the one that runs."""
        env = {**self.full_env(), **changes}
        return self.exec("env", "-i", *[f"{k}={v}" for k, v in env.items()], *self.program(), *args,
                         check=False)

    def console(self, command, port=PORT):
        """The rows that the admin console answers, as dictionaries."""
        done = self.exec("setpriv", "--reuid", "postgres", labs.PSQL, "-X", "--csv", "-h",
                         "/run/hapool", "-p", str(port), "-U", "pgbouncer", "-c", command,
                         check=False, timeout=30)
        if done.returncode != 0:
            raise labs.NoAnswer(f"the console of {self.name}: {done.stderr.strip()}")
        return list(csv.DictReader(done.stdout.splitlines()))

    def count(self, column, port=PORT):
        """A column of SHOW POOLS, summed over the applications' pools."""
        return sum(int(p[column]) for p in self.console("SHOW POOLS", port)
                   if p["database"] != "pgbouncer")

    def hosts(self, port=PORT):
        """The addresses that a port leads to."""
        return {host for d in self.console("SHOW DATABASES", port) if d["name"] == "template1"
                for host in d["host"].split(",")}

    def is_holding(self):
        """Writers wait. By hapool's log: the console of PgBouncer 1.18 does not show it."""
        said = re.findall(rf"hapool: (start: [\d.]+ |(?:pause|resume): port {PORT})",
                          self.log_text())
        return bool(said) and said[-1].startswith("pause")

    def wait_right(self, seconds=60):
        """Until a client gets to the primary, and the other processes listen too."""
        def is_right():
            if not (self.agent and self.agent.alive()):
                raise labs.LabError(f"hapool of {self.name} has ended: {self.log_text()[-600:]}")
            return (self.sql(SERVER, check=False) == self.lab.primary().ip and self.hosts(READ_PORT)
                    and self.hosts(SESSION_PORT))
        labs.wait_for(f"{self.name} to lead to the primary", is_right, seconds, every=0.1,
                      saw=lambda: self.log_text()[-600:])
        self.has_served = True

    def load(self, clients=8, pause_ms=20, is_reading=False):
        return Load(self.lab, self.ip, clients, pause_ms, is_reading)


class Load:
    """pgbench: clients that keep their connection, and a probe that opens one for each transaction.
    Each transaction adds a row, or reads at the read port. None has a timeout and none tries again:
    a client ends at its first error.
    stop() sets `errors` (lines), `transactions` and `gaps`."""
    count = 0

    def __init__(self, lab, host, clients, pause_ms, is_reading=False):
        Load.count += 1
        self.is_reading = is_reading
        self.primary = lab.primary
        self.table = f"hawser_load_{Load.count}"
        self.path = f"{lab.dir}/{self.table}"
        self.clients = clients
        self.errors, self.transactions, self.gaps = [], 0, []
        self.primary().sql(f"CREATE TABLE {self.table} (client int, at timestamptz DEFAULT now())")
        self.runs = [self.pgbench(lab, host, "kept", ":client_id", pause_ms, f"-c{clients}"),
                     self.pgbench(lab, host, "probe", "-1", max(10, pause_ms), "-C")]
        lab.writers.append(self)

    def pgbench(self, lab, host, name, client, pause_ms, option):
        work, port = ("SELECT pg_sleep(0.01)", READ_PORT) if self.is_reading else (
            f"INSERT INTO {self.table} VALUES ({client})", PORT)
        with open(f"{self.path}.{name}.sql", "w", encoding="ascii") as f:
            f.write(f"\\sleep {pause_ms} ms\nBEGIN;\n{work};\nCOMMIT;\n")
        with open(f"{self.path}.err", "ab") as said:
            return subprocess.Popen(
                ["ip", "netns", "exec", f"{lab.prefix}-sw", f"{labs.BIN}/pgbench", "-n", "-h", host,
                 "-p", str(port), "-U", lab.user, option, "-T", "86400", "-f", f.name, "-l",
                 f"--log-prefix={self.path}.log", lab.database],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=said,
                env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"},
                start_new_session=True)

    def said(self):
        with open(f"{self.path}.err", encoding="utf-8", errors="replace") as f:
            return [x.strip() for x in f if "error:" in x and "Run was aborted" not in x]

    def wait_all(self, seconds=90):
        """Until every client has committed from now on, or one has had an error."""
        now = labs.wait_for("a primary", lambda: self.primary().sql("SELECT now()"), seconds)
        ask = f"SELECT count(DISTINCT client) FROM {self.table} WHERE at > '{now}'"
        labs.wait_for("every client to commit",
                      lambda: self.said() or int(self.primary().sql(ask)) > self.clients, seconds,
                      every=0.2)

    def stop(self):
        for p in self.runs:
            p.send_signal(signal.SIGALRM)  # the end of -T: each client finishes its transaction
        for p in self.runs:
            p.wait(timeout=120 * labs.stretch())
        self.errors, self.transactions, self.gaps = self.said(), 0, []
        for path in glob.glob(f"{self.path}.log.*"):
            last = {}
            with open(path, encoding="ascii") as f:
                for client, _, _, _, seconds, micros in map(str.split, f):
                    at = int(seconds) + int(micros) / 1e6
                    self.gaps.append((at, at - last.get(client, at)))
                    self.transactions += 1
                    last[client] = at
        return self

    def stall_ms(self, begun=0, ended=float("inf")):
        """The longest time between two commits of one client, of those that ended in that span of
        time.time()."""
        return 1000 * max((gap for at, gap in self.gaps if begun <= at <= ended), default=0)

    def lost(self):
        """How many acknowledged rows the primary lacks."""
        rows = int(self.primary().sql(f"SELECT count(*) FROM {self.table}"))
        return max(0, self.transactions - rows)

    def kill(self):
        for p in self.runs:
            p.kill()
            p.wait()
