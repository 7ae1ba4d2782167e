"""Three plain PostgreSQL servers that are set up like a Hawser cluster, and an operator who loses
no time: a fault is known at once, and no program is started while clients wait."""
import contextlib
import os
import pwd
import select
import shutil
import signal
import subprocess

import lab as labs
import plain

SETTINGS = ("listen_addresses = '*'\nwal_keep_size = 512MB\nwal_log_hints = on\nssl = on\n"
            "ssl_cert_file = '../server.pem'\nssl_key_file = '../server.pem'\n"
            "log_timezone = UTC\nwal_retrieve_retry_interval = 200ms\n")
WAKE_S = 0.005


def signal_until_gone(process, number, every_s):
    """Its end is noticed at once."""
    with contextlib.suppress(ProcessLookupError), open(os.pidfd_open(process.pid), "rb") as end:
        process.kill(number)
        while not select.select([end], [], [], every_s)[0]:
            process.kill(number)


def seen_by(node, path):
    """A node may have a disk that the host does not see."""
    return f"/proc/{node.init.pid}/root{path}"


def append(node, name, text):
    plain.append(seen_by(node, f"{node.pgdata}/{name}"), text)


class ByHandLab(plain.PlainLab):
    def __init__(self, directory, like):
        """`like`: the running cluster whose certificates it takes."""
        labs.Lab.__init__(self, directory, nodes=len(like.nodes), prefix=f"{like.prefix}b")
        self.like = like
        self.postmasters = {}

    def give_certificate(self, node):
        key = seen_by(node, f"{node.dir}/data/server.pem")
        model = self.like.node(node.name)
        labs.write_private(key, model.exec("cat", "/run/hawser/tls/server.pem").stdout)
        shutil.chown(key, "postgres")
        shutil.chown(os.path.dirname(key), "postgres")

    @staticmethod
    def configure(node, more=""):
        append(node, "postgresql.conf", SETTINGS + more)
        append(node, "pg_hba.conf", "host all,replication all all scram-sha-256\n")

    def start_first(self, first):
        self.start_server(first)
        plain.tool(first, "psql", input=f"ALTER ROLE postgres PASSWORD $p${labs.PASSWORD}$p$;"
                   "CREATE ROLE replicator SUPERUSER LOGIN PASSWORD 'replicator'")

    def demand_quorum(self):
        self.wait_healthy()
        for node in self.nodes:
            node.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'",
                     "SELECT pg_reload_conf()")

    def start(self):
        first = self.nodes[0]
        for node in self.nodes:
            node.power_on()
            node.log = f"{node.dir}/data/log"
            self.give_certificate(node)
        plain.tool(first, "initdb", "-E", "UTF8", "--locale=C.UTF-8", first.pgdata)
        self.configure(first)
        self.start_first(first)
        for node in self.nodes[1:]:
            plain.tool(node, "pg_basebackup", "-d", self.conninfo(first), "-c", "fast", "-D",
                       node.pgdata)
            self.point(node, first)
            self.start_server(node)

    @staticmethod
    def conninfo(primary):
        return f"host={primary.ip} user=replicator password=replicator dbname=postgres"

    def point(self, node, primary):
        append(node, "standby.signal", "")
        append(node, "postgresql.auto.conf", f"primary_conninfo = '{self.conninfo(primary)}'\n")

    def wait_ready(self):
        primary = self.wait_healthy()
        self.postmasters = {n: n.postmaster() for n in self.nodes}
        return primary

    def stop_cleanly(self, node):
        node.sql("CHECKPOINT")
        signal_until_gone(self.postmasters[node], signal.SIGINT, 60)

    def promote(self, node, startup):
        """What pg_promote() does. Recovery may go to sleep for wal_retrieve_retry_interval after it
        has noticed that, so its process is woken until it has ended."""
        append(node, "promote", "")
        self.postmasters[node].kill(signal.SIGUSR1)
        signal_until_gone(startup, signal.SIGUSR2, WAKE_S)

    def send_after(self, node, primary):
        """Without waiting for it, as an agent does while clients log in."""
        self.point(node, primary)
        if self.postmasters[node].alive():
            self.postmasters[node].kill(signal.SIGHUP)
            return
        user = pwd.getpwnam("postgres")
        with open(node.log, "ab") as log:
            self.popen.append(subprocess.Popen(
                [*node.enter(), "-S", str(user.pw_uid), "-G", str(user.pw_gid),
                 f"{labs.BIN}/postgres", "-D", node.pgdata], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, env={"PATH": os.environ["PATH"]}, start_new_session=True))
        node.agent = labs.Process(self.popen[-1].pid)  # below which the postmaster is looked for

    def rejoin(self, node, primary, may_be_ahead):
        node.power_on()
        if may_be_ahead:
            plain.tool(node, "pg_ctl", "-D", node.pgdata, "stop", check=False)
            plain.tool(node, "pg_rewind", "--no-sync", "-D", node.pgdata, "--source-server",
                       self.conninfo(primary))
        self.point(node, primary)
        if node.postmaster(check=False):
            node.kill_postmaster(signal.SIGHUP)
        else:
            self.start_server(node)

    def repair(self, old, new, is_clean):
        new.sql("CHECKPOINT")  # pg_rewind reads the timeline from the control file
        with open(max(f"{new.pgdata}/pg_wal/{name}" for name in os.listdir(f"{new.pgdata}/pg_wal")
                      if name.endswith(".history")), encoding="ascii") as f:
            fork = f.read().strip().splitlines()[-1].split()[1]
        for node in self.nodes:
            if node is old:
                self.rejoin(node, new, not is_clean)
            elif node is not new:
                self.rejoin(node, new,
                            node.sql(f"SELECT pg_last_wal_replay_lsn() > '{fork}'") == "t")
