"""A cluster with gateways, for ./demo, the tests and the benchmarks: nodes of lab.py, on which
hapool or HAProxy runs instead of an agent; and clients that know a gateway's address alone."""
import collections
import json
import os
import re
import subprocess
import sys

from bouncers import Bouncer
import lab as labs
import shipped

ROOT = labs.ROOT

PCP_USER = "migasfree"
PORT, READ_PORT, PCP_PORT = 9999, 9998, 9898
# Another Pgpool-II than the machine's, and the folder of its pcp_* tools: their wire differs.
PGPOOL = os.environ.get("HAWSER_PGPOOL", "/usr/sbin/pgpool")
PGPOOL_CONF = os.environ.get("HAWSER_PGPOOL_CONF", "/etc/pgpool2/pgpool.conf"
                             if PGPOOL == "/usr/sbin/pgpool" else "")
PCP_TOOLS = os.environ.get("HAWSER_PCP_TOOLS", "/usr/sbin")
BALANCED = {"PGPOOL_LOAD_BALANCE": "on"}  # one port for writes and for reads on standbys
SUPER = "it's a \"$ecret\" p\u00e4ss"
APP = "app's \"$ecret\" p\u00e4ss:word"
PCP = "p:c\\p 'it' \"$x\" \u00f1"


def escaped(password):
    """As a password file has it."""
    return password.replace("\\", "\\\\").replace(":", "\\:")


class Gateway(labs.Node):
    """A node with a Pgpool-II; start() runs hapool."""
    has_served = False

    def __init__(self, lab, number):
        super().__init__(lab, lab.last_number + number)
        self.name = f"g{number}"
        self.sql_port = PORT
        self.connect_s = 3
        self.log = f"{self.dir}/hapool.log"

    def full_env(self):
        lab = self.lab
        env = {**shipped.environment("pgpool"),
               "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "HOME": "/root",
               "PRIMARY_IP": lab.primary_ip,
               "REPLICAS_IP": ",".join(n.ip for n in lab.first if n.ip != lab.primary_ip),
               **lab.secrets_env("pooler"),
               "PCP_USER": PCP_USER, "PCP_PASSWORD_FILE": f"{lab.dir}/secrets/pcp_pass",
               "HAPOOL_PGPOOL": PGPOOL, **lab.pgpool_env}
        env.update(self.env)
        return env

    def power_on(self):
        """A home and a network's settings of its own, as a container has them."""
        was_on = self.init and self.init.alive()
        super().power_on()
        if not was_on:
            self.exec("sysctl", "-q", "-w", *shipped.sysctls("pgpool"))
            self.exec("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/root")

    def program(self):
        return [f"{labs.ROOT}/dev/lab/as-shipped", "pgpool", self.lab.hapool]

    def hapool(self, *args):
        """hapool by hand, with the environment of the one that runs."""
        return self.exec("env", "-i", *[f"{k}={v}" for k, v in self.full_env().items()],
                         self.lab.hapool, *args, check=False)

    def tool(self, name, *args):
        """Pgpool's own tool, called as the manual says."""
        return self.exec(f"{PCP_TOOLS}/pcp_{name}", "-h", "localhost", "-U", PCP_USER, "-w", *args,
                         check=False)

    def nodes(self):
        """{ip: (status, role)} as the real pcp_node_info sees it."""
        found = {}
        for line in self.tool("node_info").stdout.splitlines():
            words = line.split()
            if len(words) > 8:
                found[words[0]] = (words[4], words[6])
        return found

    def is_attached(self, node):
        return self.nodes().get(node.ip, ("?",))[0] in ("up", "waiting")

    def wait_detached(self, node, seconds=30):
        """Until it says so. After each change Pgpool restarts its PCP process, and says nothing."""
        labs.wait_for(f"{self.name} to let go of {node.name}",
                      lambda: self.nodes().get(node.ip, ("?",))[0] == "down", seconds, every=0.1,
                      saw=self.nodes)

    def wait_well(self, text="alive"):
        """Until its health check, which asks by PCP too, passes with these words."""
        def is_well():
            done = self.hapool("--health")
            if done.returncode != 0 or text not in done.stdout:
                raise labs.NoAnswer(done.stdout + done.stderr)
            return True
        labs.wait_for(f"the health check of {self.name}", is_well, 10, every=0.2)

    def readers(self) -> set[str]:
        """The addresses of the servers that get new sessions of the read port."""
        said = self.exec("cat", "/run/hapool/read/servers", check=False).stdout
        return set(said.split(",")) - {""}

    def count_sessions(self, port: int, n: int) -> collections.Counter[str]:
        """How many of n new sessions, one after the other, ran on each server."""
        command, env = self.psql(30)
        return collections.Counter(labs.run(
            *command, "-p", str(port), "-c", "SELECT host(inet_server_addr())",
            env=env).stdout.strip() for _ in range(n))

    def is_right(self):
        """It takes the primary as such, and reads on exactly the streaming standbys, if on any."""
        primary = self.lab.primary()
        seen = self.nodes()
        if any(n.ip not in seen for n in self.lab.databases) or seen[primary.ip][1] != "primary":
            return False
        attached = {n.ip for n in self.lab.databases if seen[n.ip][0] in ("up", "waiting")}
        standbys = {n.ip for n in self.lab.databases
                    if n is not primary and n.init and n.is_streaming()}
        conf = self.exec("cat", "/run/hapool/pgpool.conf", check=False).stdout
        mark = re.search(r"hawser read_port=(\d+)", conf)  # earlier releases leave none
        if mark and mark[1] != "0" and not (
                self.readers() == (standbys or {primary.ip})
                and self.exec("ss", "-Hltn", f"sport = {mark[1]}").stdout):
            return False
        is_one_server = (mark and "load_balance_mode = off" in conf
                         and primary.status()["level"]["in_force"] >= 7)
        return attached == {primary.ip} | (set() if is_one_server else standbys)

    def wait_right(self, seconds=60):
        self.has_served = labs.wait_for(f"{self.name} to see what is", self.is_right, seconds,
                                        every=0.1, saw=self.nodes)
        return self.has_served


class HAProxy(labs.Node):
    """A node with the real HAProxy and deploy/haproxy.cfg, its addresses replaced."""

    def __init__(self, lab, number):
        super().__init__(lab, lab.last_number + 10 + number)
        self.name = f"h{number}"
        self.log = f"{self.dir}/haproxy.log"

    def configuration(self) -> str:
        with open(f"{ROOT}/deploy/haproxy.cfg", encoding="utf-8") as f:
            text = f.read()
        for i, n in enumerate(self.lab.databases):
            text = text.replace(f"192.0.2.{11 + i}", n.ip)
        text = "".join(line for line in text.splitlines(True) if "192.0.2." not in line)
        return text.replace("/usr/local/etc/haproxy/ca.crt", self.lab.save_ca())

    def start(self, **_changes):
        self.power_on()
        self.exec("sysctl", "-q", "-w", *shipped.sysctls("haproxy"))
        with open(f"{self.dir}/haproxy.cfg", "w", encoding="utf-8") as f:
            f.write(self.configuration())
        with open(self.log, "ab") as log:
            p = subprocess.Popen(
                ["nsenter", "-t", str(self.init.pid), "-m", "-u", "-n", "-p", "haproxy", "-W",
                 "-db", "-f", f"{self.dir}/haproxy.cfg"],
                env={"PATH": os.environ["PATH"],
                     **shipped.environment("haproxy", self.lab.nodes[0].full_env())},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.lab.popen.append(p)


class GatewayLab(labs.Lab):
    """`silent`: one more gateway whose PCP port accepts and says nothing, at the client's address.
    `pgpool_env`: what every Pgpool-II gets otherwise than the shipped stack has it."""

    def __init__(self, directory, gateways=1, haproxies=0, silent=False, bouncers=0,
                 pgpool_env=None, **more):
        super().__init__(directory, **more)
        self.pgpool_env = dict(pgpool_env or {})
        build = os.environ.get("HAWSER_BUILD", f"{ROOT}/build")
        self.hapool = f"{build}/tools/hapool/hapool"
        self.pcp_ask = f"{build}/tests/cluster/gateway/pcp_ask"
        self.traffic_path = f"{build}/tests/lib/traffic"
        self.last_number = max(20, len(self.nodes))  # of the members
        self.first = list(self.databases)  # whom the gateways' environment names
        self.gateways = [Gateway(self, i + 1) for i in range(gateways)]
        self.haproxies = [HAProxy(self, i + 1) for i in range(haproxies)]
        self.bouncers = [Bouncer(self, i + 1) for i in range(bouncers)]
        self.is_silent = silent
        self.named = [g.ip for g in self.gateways] + ([f"{labs.NET}.1"] if silent else [])
        self.env.update({"PGPOOL_HOSTS": "tasks.pgpool", "PCP_USER": PCP_USER,
                         "PCP_PASSWORD_FILE": f"{self.dir}/secrets/pcp_pass"})
        if bouncers and not self.named:
            del self.env["PGPOOL_HOSTS"]

    @property
    def everybody(self):
        return self.nodes + self.gateways + self.haproxies + self.bouncers

    def secret_file(self, name, text):
        path = f"{self.dir}/secrets/{name}"
        with os.fdopen(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w",
                       encoding="utf-8") as f:
            f.write(text)
        os.rename(path + ".new", path)

    def set_passwords(self, app=APP, pcp=PCP):
        self.secret_file("pcp_pass", pcp + "\n")
        self.secret_file("pgpass", f"*:*:*:app:{escaped(app)}\n*:*:*:*:{escaped(SUPER)}\n")

    def save_ca(self):
        """The path of a copy of the CA certificates that the primary has now."""
        text = self.wait_primary().exec("cat", "/run/hawser/tls/ca.crt").stdout
        self.secret_file("ca.crt", text)
        return f"{self.dir}/secrets/ca.crt"

    def name_gateways(self, addresses):
        """What the nodes find behind the name tasks.pgpool."""
        with open(f"{self.dir}/hosts", "w", encoding="ascii") as f:  # in place: nodes mount it
            f.write("127.0.0.1 localhost\n" + "".join(f"{a} tasks.pgpool\n" for a in addresses))
        os.chmod(f"{self.dir}/hosts", 0o644)

    def up(self):
        nodes = self.nodes
        os.makedirs(f"{self.dir}/secrets", mode=0o755, exist_ok=True)
        self.name_gateways(self.named)
        self.secret_file("superadmin_pass", SUPER + "\n")
        self.set_passwords()
        self.nodes = self.everybody  # one switch for all
        try:
            super().up()
        finally:
            self.nodes = nodes
        if self.is_silent:
            self.popen.append(self.listen_silently())

    def listen_silently(self):
        code = ("import socket; s = socket.create_server(('', %d)); print('ready', flush=True)\n"
                "kept = []\nwhile True:\n    kept.append(s.accept())" % PCP_PORT)
        p = subprocess.Popen(["ip", "netns", "exec", f"{self.prefix}-sw", sys.executable, "-c",
                              code], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                             start_new_session=True)
        self.silent_popen = p
        p.stdout.readline()
        return p

    def down(self, purge=False):
        if getattr(self, "silent_popen", None):
            self.silent_popen.kill()
        for g in self.gateways + self.haproxies + self.bouncers:
            g.power_off()
        super().down(purge)
        for g in self.gateways + self.haproxies + self.bouncers:
            labs.run("ip", "netns", "del", g.ns, check=False)

    def start_gateways(self):
        for g in self.gateways + self.haproxies + self.bouncers:
            g.start()
        for g in self.gateways + self.bouncers:
            g.wait_right()

    def save(self):
        super().save()
        path = f"{self.dir}/lab.json"
        if os.path.exists(path) and hasattr(self, "gateways"):
            with open(path, encoding="utf-8") as f:
                state = json.load(f)
            state["gateways"] = [
                {"init": [g.init.pid, g.init.started] if g.init else None,
                 "agent": [g.agent.pid, g.agent.started] if g.agent else None}
                for g in self.gateways]
            with open(f"{path}.new", "w", encoding="utf-8") as f:
                json.dump(state, f)
            os.rename(f"{path}.new", path)

    @staticmethod
    def load(directory):
        with open(f"{directory}/lab.json", encoding="utf-8") as f:
            state = json.load(f)
        plain = labs.Lab.load(directory)
        lab = GatewayLab(directory, gateways=len(state["gateways"]), nodes=len(plain.nodes),
                         failover=plain.failover, lease_ms=plain.lease_ms, prefix=plain.prefix,
                         env=plain.env)
        lab.primary_ip = plain.primary_ip
        for n, was in zip(lab.nodes, plain.nodes):
            n.env, n.is_witness, n.init, n.agent = was.env, was.is_witness, was.init, was.agent
        for g, s in zip(lab.gateways, state["gateways"]):
            g.init = labs.Process(*s["init"]) if s["init"] else None
            g.agent = labs.Process(*s["agent"]) if s["agent"] else None
            if g.init and not g.init.alive():
                g.init = g.agent = None
        return lab

    def cut_off(self, node):
        """From everybody, the gateways too; only a client that asks it directly still hears it."""
        self.cut(node, [n for n in self.everybody if n is not node])

    def autopsy(self):
        """What each gateway sees, and where its processes wait: for a scenario that failed."""
        text = [f"hactl gateway: {self.views()}"]
        for g in [g for g in self.gateways if g.init and g.init.alive()]:
            text.append(f"--- {g.name}: {g.nodes()}")
            text.append(g.exec("ss", "-tnpo", check=False).stdout)
            text.append(g.exec("ps", "-eo", "pid,ppid,etimes,stat,wchan:24,args",
                               check=False).stdout)
        return "\n".join(text)

    def views(self):
        """What `hactl gateway` says: (exit status, {address: gateway})."""
        done = self.hactl("gateway", "--json")
        return done.returncode, {g["address"]: g for g in json.loads(done.stdout or "[]")}

    def traffic(self, host, port=PORT, writers=2, readers=2, seconds=86400, **more):
        """Until it is stopped, or the lab is: it must outlast every deadline that stretches."""
        return Traffic(self, host, port, writers, readers, seconds, **more)


class Traffic:
    """Clients of one gateway (tests/lib/traffic.c), and what they saw."""
    count = 0

    def __init__(self, lab, host, port, writers, readers, seconds, watch=False, wait_ms=None,
                 pause_us=None, pipeline=0):
        Traffic.count += 1
        self.lab = lab
        self.first_writer = 1000 * Traffic.count
        self.where = f"{host}:{port}"
        self.path = f"{lab.dir}/traffic-{Traffic.count}.txt"
        words = ["--host", host, "--port", str(port), "--writers", str(writers), "--readers",
                 str(readers), "--first", str(self.first_writer), "--seconds", str(seconds),
                 "--out", self.path]
        if wait_ms:
            words += ["--wait-ms", str(wait_ms)]
        if pause_us:
            words += ["--pause-us", str(pause_us)]
        if pipeline:
            words += ["--pipeline", str(pipeline)]
        if watch:
            words += ["--watch", ",".join(n.ip for n in lab.databases)]
        self.p = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.prefix}-sw", lab.traffic_path, *words],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}, start_new_session=True)
        lab.writers.append(self)

    def lines(self, kind, after=0):
        """The lines of that kind whose first time is later, as lists of words."""
        if not os.path.exists(self.path):
            return []
        found = []
        with open(self.path, encoding="ascii") as f:
            for line in f:
                words = line.split()
                if line.endswith("\n") and words[0] == kind and int(words[1]) > after:
                    found.append(words)
        return found

    def acks(self):
        return [labs.Ack(" ".join(w[1:])) for w in self.lines("W")]

    def wait(self, kind, after, seconds=60, host=None):
        """The first such line that was begun after that moment (and came from that server)."""
        def found():
            return [w for w in self.lines(kind, after) if host is None or w[3] == host]
        what = "a write" if kind == "W" else "a read"
        return labs.wait_for(f"{what} through {self.where}, on {host or 'any server'}", found,
                             seconds, saw=self.latest)[0]

    def wait_opened(self, node, after):
        """When the prober saw that server out of recovery."""
        seen = labs.wait_for("the promotion to be seen",
                             lambda: [w for w in self.lines("O", after) if w[2] == node.ip], 10)
        return int(seen[0][1])

    def latest(self):
        """The last line of each kind and its age: what a failure needs to be understood."""
        now = labs.boottime_ns()
        return "; ".join(f"{' '.join(w[3:])} {kind} {(now - int(w[1])) / 1e6:.0f} ms ago"
                         for kind in "WwRrOC" for w in self.lines(kind)[-1:])

    def gap_ms(self, kind, after):
        """The longest time without an answer of that kind that ended later than that moment."""
        times = sorted(int(w[2]) for w in self.lines(kind))
        return max([(b - a) / 1e6 for a, b in zip(times, times[1:]) if b > after] or [0])

    def stop(self):
        if self.p.poll() is None:
            self.p.terminate()
            self.p.wait(timeout=30 * labs.stretch())

    def kill(self):
        if self.p.poll() is None:
            self.p.kill()
        self.p.wait()
