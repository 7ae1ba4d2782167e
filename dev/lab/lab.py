"""A cluster of real nodes on one machine, for ./demo, the tests and the benchmarks.

Each node is a network namespace with an address of its own on one virtual
switch, and a PID and mount namespace, so that it can be cut off (packets are
really dropped), powered off (everything in it dies at once) and started again
from its directory. A client lives on the switch and is never cut off.

Needs root, iproute2, nftables, util-linux. Touches nothing but namespaces and
directories of its own; ends only processes that it started.
"""
import contextlib
import glob
import json
import os
import re
import shutil
import signal
import subprocess
import time

import polling
import shipped
import signing
from waiting import (LabError, NoAnswer, ends, holds_for, kept, let_pass, stretch,  # noqa: F401
                     wait_for)

NET = "10.79.0"
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# Debian's psql is a script around the real one, which is many times as fast to start.
PSQL = next(iter(sorted(glob.glob("/usr/lib/postgresql/*/bin/psql"), reverse=True)), "psql")
PSQL_NO_SESSION = 2  # its exit status when there was no session, or it broke
BIN = os.path.dirname(PSQL)
PG_MAJOR = int(BIN.split("/")[-2]) if BIN else 0  # what an agent finds here, too
DATABASE, WITNESS = shipped.environment("database"), shipped.environment("witness")
REMOVES = re.compile(r"members (remove|replace) |expel |diverged discard ")
LEASE_MS = int(shipped.default("HA_LEASE_MS"))
SILENCE = ("priority", "1")  # the routing rule of a node without power
PF_EXITING = 4  # among the flags of /proc/PID/stat

# Each secret's variable, and its file, which is named as in deploy/stack.yml.
SECRETS = {"superuser": ("POSTGRES_PASSWORD", "superadmin_pass"),
           "cluster": ("HA_CLUSTER_SECRET", "ha_secret"),
           "observer": ("HA_OBSERVER_SECRET", "observer_secret"),
           "operator": ("HA_OPERATOR_SECRET", "operator_secret"),
           "breakglass": ("HA_BREAKGLASS_SECRET", "breakglass_secret"),
           "pooler": ("HA_POOLER_SECRET", "pooler_secret"),
           "replication": ("REPLICATION_PASSWORD", "replication_pass"),
           "pcp": ("PCP_PASSWORD", "pcp_pass")}
PASSWORD = "it's a \"$ecret\" p\u00e4ss"  # the superuser's


def write_private(path, text):
    """A line in a file for its owner alone; a reader sees the old one or the new one."""
    with os.fdopen(os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w",
                   encoding="utf-8") as f:
        f.write(text + "\n")
    os.replace(f"{path}.new", path)


def run(*args, check=True, timeout=None, capture=True, **more):
    """The end of a command, or NoAnswer after the time-out, which stretches with the machine."""
    try:
        done = subprocess.run(args, capture_output=capture, text=True,
                              timeout=timeout and timeout * stretch(), **more)
    except subprocess.TimeoutExpired as e:
        raise NoAnswer(f"no answer in {e.timeout:.0f} s: {' '.join(args)}") from None
    if check and done.returncode != 0:
        raise LabError(f"{' '.join(args)}: {done.stderr.strip() or done.stdout.strip()}")
    return done


def own_prefix():
    """A name for the namespaces of this very run, so that two runs do not meet."""
    return f"h{os.getpid():x}"


def boottime_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def start_time(pid):
    """Field 22 of /proc/PID/stat, so that a process ID in use again is not taken for ours."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as f:
            return f.read().rsplit(")", 1)[1].split()[19]
    except OSError:
        return None


def children(pid):
    """Those of all its threads: a thread that ends leaves its children to the next. They are read
    twice, because the kernel may skip a child when the one before it ends meanwhile."""
    found = []
    for path in 2 * glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path, encoding="ascii") as f:
            found += map(int, f.read().split())
    return list(dict.fromkeys(found))


def descendants(pid):
    found = []
    todo = [pid]
    while todo:
        for child in children(todo.pop()):
            found.append(child)
            todo.append(child)
    return found


class Process:
    """A process of ours, known by its ID and its start time."""

    def __init__(self, pid, started=None):
        self.pid = pid
        self.started = started or start_time(pid)

    def stat(self):
        """The fields of /proc/PID/stat from the third on, or None when it is gone."""
        try:
            with open(f"/proc/{self.pid}/stat", encoding="ascii") as f:
                words = f.read().rsplit(")", 1)[1].split()
        except OSError:
            return None
        return words if words[19] == self.started else None

    def alive(self):
        """Until its last thread has ended: so long it has its locks, ports and children."""
        words = self.stat()
        return bool(words) and (words[0] not in "ZX" or int(words[17]) > 1)

    def can_act(self):
        """False as soon as the kernel takes it apart, which is before its files are closed."""
        words = self.stat()
        return bool(words) and not int(words[6]) & PF_EXITING

    def may_dump(self):
        """Whether its hard limit leaves room for a core dump."""
        with open(f"/proc/{self.pid}/limits", encoding="ascii") as f:
            return next(x for x in f if "core file" in x).split()[5] not in ("0", "1")

    def kill(self, sig=signal.SIGKILL):
        if self.alive():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, sig)


class Node:
    def __init__(self, lab, number):
        self.lab = lab
        self.number = number
        self.name = f"n{number}"
        self.ip = f"{NET}.{10 + number}"
        self.ns = f"{lab.prefix}-n{number}"
        self.port = f"{lab.prefix}p{number}"  # its port on the switch
        self.dir = f"{lab.dir}/n{number}"
        self.pgdata = f"{self.dir}/data/pgdata"
        self.log = f"{self.dir}/agent.log"
        self.env = {}
        self.haagent = lab.haagent  # a node may run the program of another build
        self.init = None  # PID 1 of the node
        self.agent = None
        self.is_witness = False
        self.is_reader = False
        self.sql_port = 5432
        self.connect_s = 2  # so long a poll waits for a session
        self.clock_s = None  # how far its clocks since boot are ahead; None: not at all
        self.on_boot = lambda: None

    # ---- power ----

    def power_on(self):
        """The node's PID 1: nothing but a place to live in. Its own IPC namespace, as a container
        has one: shared memory of a Pgpool or PostgreSQL that was killed ends with the node."""
        if self.init and self.init.alive():
            return
        self.end_silence()
        os.makedirs(self.dir, exist_ok=True)
        os.makedirs(f"{self.dir}/data", exist_ok=True)
        hosts = f"{self.lab.dir}/hosts"  # names that the nodes know, if a lab has any
        shell = (f"if [ -e {hosts} ]; then mount --bind {hosts} /etc/hosts; fi && "
                 "mount -t tmpfs tmpfs /dev/shm && "
                 # Many nodes share this machine: each sees a limit, which nothing enforces.
                 "mount -t tmpfs tmpfs /sys/fs/cgroup && "
                 f"echo {512 << 20} >/sys/fs/cgroup/memory.max && "
                 "mount -t tmpfs tmpfs /run && mkdir -p /run/hawser /run/postgresql && "
                 "chmod 1777 /run/postgresql && mount -t proc proc /proc && "
                 f"hostname {self.name} && echo ready && while :; do sleep 1000 & wait; done")
        clock = [] if self.clock_s is None else ["--time", "--boottime", str(self.clock_s),
                                                 "--monotonic", str(self.clock_s)]
        p = subprocess.Popen(
            ["ip", "netns", "exec", self.ns, "unshare", "--mount", "--uts", "--ipc", "--pid",
             *clock, "--fork", "--kill-child=SIGKILL", "sh", "-c", shell],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            text=True, start_new_session=True)
        if p.stdout.readline().strip() != "ready":
            raise LabError(f"{self.name} does not boot")
        inner = wait_for(f"{self.name} to boot", lambda: children(p.pid))
        self.init = Process(inner[0])
        self.lab.popen.append(p)
        self.lab.save()
        self.on_boot()

    def fall_silent(self) -> None:
        """Until the next boot no packet leaves the node, not even a TCP reset."""
        run("ip", "-n", self.ns, "rule", "add", *SILENCE, "blackhole", check=False)

    def end_silence(self) -> None:
        if run("ip", "-n", self.ns, "rule", "list", *SILENCE).stdout:
            # The sockets have outlived their processes, and would still send what they hold.
            run("ip", "netns", "exec", self.ns, "ss", "--kill", "--tcp", check=False)
            run("ip", "-n", self.ns, "rule", "del", *SILENCE)

    def power_off(self):
        """Everything on the node dies at once and without a word, as with a pulled plug."""
        if self.init:
            self.fall_silent()

            def is_off():
                self.kill_agent(signal.SIGCONT)  # nsenter may stop itself late
                self.init.kill()
                return not self.init.alive()
            wait_for(f"{self.name} to be off", is_off)
        self.init = None
        self.agent = None
        self.lab.save()

    def enter(self):
        """What runs a command inside the node."""
        clock = [] if self.clock_s is None else ["-T"]
        return ["nsenter", "-t", str(self.init.pid), "-m", "-u", "-i", "-n", "-p", *clock]

    def exec(self, *args, check=True, **more):
        return run(*self.enter(), *args, check=check, **more)

    # ---- the agent ----

    def start(self, **changes):
        """Starts the agent with its environment, changed for good by `changes`."""
        for key, value in changes.items():
            if value is None:
                self.env.pop(key, None)
            else:
                self.env[key] = str(value)
        self.power_on()
        with open(self.log, "ab") as log:
            p = subprocess.Popen(
                [*self.enter(), "env", "-i", *[f"{k}={v}" for k, v in self.full_env().items()],
                 *self.program()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.lab.popen.append(p)

        def found():
            if p.poll() is not None:
                return -1
            return (children(p.pid) or [0])[0]
        pid = wait_for(f"the agent of {self.name} to start", found)
        self.agent = Process(pid) if pid > 0 else None
        self.agent_popen = p
        self.lab.save()
        return p

    def program(self):
        """The agent, able to do what its container could, and no more."""
        return [f"{ROOT}/dev/lab/as-shipped", "witness" if self.is_witness else "database",
                self.haagent]

    def full_env(self):
        lab = self.lab
        others = [n for n in lab.nodes if not n.is_witness and not n.is_reader]
        primary = lab.primary_ip
        env = {
            **shipped.known_to(self.haagent, WITNESS if self.is_witness else DATABASE),
            "PATH": os.environ.get("PATH", "/usr/sbin:/usr/bin:/sbin:/bin"),
            "LANG": "C.UTF-8",
            "PRIMARY_IP": primary,
            "REPLICAS_IP": ",".join(n.ip for n in others if n.ip != primary),
            "NODE_IP": self.ip,
            **lab.secrets_env(*SECRETS),
            "PGDATA": self.pgdata,
            "HA_STATE_DIR": f"{self.dir}/data/state",
            "HA_RUN_DIR": "/run/hawser",
            **({"HA_FAILOVER": lab.failover} if lab.failover else {}),
            "HA_LEASE_MS": str(lab.lease_ms),
            "HA_LOG_LEVEL": "debug",  # a failure must be explained by its logs alone
        }
        env.pop("PGPOOL_HOSTS", None)  # a lab names the gateways that it has
        witnesses = [n.ip for n in lab.nodes if n.is_witness]
        if witnesses:
            env["WITNESS_IPS"] = ",".join(witnesses)
        readers = [n.ip for n in lab.nodes if n.is_reader]
        if readers:
            env["READER_IPS"] = ",".join(readers)
        env.update(lab.env)
        env.update(self.env)
        if "PRIMARY_IP" in self.env and "REPLICAS_IP" not in self.env:
            env["REPLICAS_IP"] = ",".join(n.ip for n in others if n.ip != env["PRIMARY_IP"])
        return env

    def kill_agent(self, sig=signal.SIGKILL):
        """After SIGKILL the agent is gone, unless a disk that hangs keeps it."""
        agent = self.agent
        if agent:
            agent.kill(sig)
        if agent and sig == signal.SIGKILL:
            with contextlib.suppress(LabError):
                wait_for("its end", lambda: not agent.alive(), 2, every=0.002)
        if sig == signal.SIGCONT and getattr(self, "agent_popen", None):
            # nsenter stopped itself with its child, and would never reap it
            if self.agent_popen.poll() is None:
                self.agent_popen.send_signal(signal.SIGCONT)

    def read_secrets(self):
        """SIGHUP, and until the agent has put its files in force (True) or refused them."""
        said = len(self.log_text())
        self.kill_agent(signal.SIGHUP)
        refused = "error ev=secrets "
        # A line that names a variable, such as HA_CLUSTER_SECRET, reports one new secret.
        accepted = r"info ev=secrets (?!.*[A-Z]_[A-Z]).*\n"
        result = wait_for(f"{self.name} to read its secrets",
                          lambda: re.search(f"{refused}|{accepted}", self.log_text()[said:]))
        return result[0] != refused

    def stop_agent(self, seconds=60):
        """SIGTERM, and until it has ended."""
        said = len(self.log_text())
        self.kill_agent(signal.SIGTERM)

        def has_ended():
            if not self.lab.lets_stops_wait and "ev=stop_waits" in self.log_text()[said:]:
                self.kill_agent(signal.SIGINT)
            return not (self.agent and self.agent.alive())
        wait_for(f"the agent of {self.name} to end", has_ended, seconds)
        self.agent = None
        self.lab.save()

    def drift(self):
        """Its warnings, without the one that every switchover leaves."""
        return [d for d in self.status()["drift"] if not d.get("is_undeployed")]

    def postmaster(self, check=True):
        """The postmaster's process. NoAnswer where none runs, or None (not `check`)."""
        roots = [p.pid for p in (self.agent, self.init) if p]  # the agent's parent is outside
        for pid in [d for root in roots for d in descendants(root)]:
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as f:
                    words = f.read().split(b"\0")
            except OSError:
                continue
            # The same program also judges settings.
            if words[0].endswith(b"/postgres") and b"-D" in words and not (
                    {b"-C", b"--boot", b"--config_file=/proc/self/fd/0"} & set(words)):
                return Process(pid)
        if check:
            raise NoAnswer(f"no postmaster runs on {self.name}")
        return None

    def process(self, title):
        """The one process of the node's PostgreSQL that bears that title."""
        def found():
            pids = []
            for pid in descendants(self.postmaster().pid):
                with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as f:
                    if title.encode() in f.read():
                        pids.append(pid)
            return [Process(p) for p in pids] if len(pids) == 1 else None
        return wait_for(f"one process {title} on {self.name}", found)[0]

    def kill_postmaster(self, sig=signal.SIGKILL):
        self.postmaster().kill(sig)

    # ---- questions ----

    def http(self, path, seconds=2):
        """(status, body) from the agent, asked by the client; (0, reason) when it is silent."""
        return polling.get(f"{self.lab.prefix}-sw", self.ip, 8008, path, seconds * stretch())

    def details(self, path, seconds=2):
        """The same with an observer's signature, so an open page also shows its details."""
        def sign(greeting):
            with contextlib.suppress(OSError, ValueError, KeyError):
                line = signing.header(self, "observer", "GET", path, greeting=json.loads(greeting))
                return line.partition(" ")[2]
            return ""
        return polling.get(f"{self.lab.prefix}-sw", self.ip, 8008, path, seconds * stretch(), sign)

    def status(self, check=True):
        """What the agent says of the cluster. NoAnswer when it is silent, or None (not `check`)."""
        code, body = self.details("/hawser/status", seconds=10 if check else 2)
        if code != 200 and check:
            raise NoAnswer(f"the agent of {self.name} does not answer: {code} {body}")
        return json.loads(body) if code == 200 else None

    def metric(self, name):
        """The number that /metrics has for it. NoAnswer when there is none."""
        found = re.search(rf"^{name}(?:{{.*}})? (\S+)$", self.http("/metrics", seconds=10)[1], re.M)
        if not found:
            raise NoAnswer(f"{self.name} has no metric {name}")
        return json.loads(found[1])

    def psql(self, connect_s, user=None, database=None):
        """(the client's command, its environment). It sees a standby as it is, without a wait."""
        options = {"PGOPTIONS": "-c hawser.standby_reads=any"} if self in self.lab.nodes else {}
        return (["ip", "netns", "exec", f"{self.lab.prefix}-sw", PSQL, "-X", "-A", "-t", "-q", "-v",
                 "ON_ERROR_STOP=1", "-h", self.ip, "-p", str(self.sql_port), "-U",
                 user or self.lab.user, "-d", database or self.lab.database],
                {**options, **os.environ, "PGPASSFILE": f"{self.lab.dir}/secrets/pgpass",
                 "PGCONNECT_TIMEOUT": str(max(2, int(connect_s * stretch())))})

    def sql(self, *texts, user=None, seconds=None, check=True, database=None):
        """What statements answer, in one session. A server that does not answer is NoAnswer after
        `seconds`, or None where nothing need answer (not `check`); a statement that fails is so,
        too."""
        seconds = seconds or (30 if check else 10)
        command, env = self.psql(seconds if check else self.connect_s, user, database)
        try:
            done = run(*command, *[w for text in texts for w in ("-c", text)], check=False, env=env,
                       timeout=seconds + 5)
        except NoAnswer:
            if check:
                raise
            return None
        if done.returncode != 0:
            if check:
                fault = NoAnswer if done.returncode == PSQL_NO_SESSION else LabError
                raise fault(f"{self.name}: {done.stderr.strip()}")
            return None
        return done.stdout.strip()

    def alter_system(self, *settings, reload=True, then=()):
        """Puts each "name = value" into postgresql.auto.conf, as another tool would. The module
        refuses the statement unless the session has emptied ha_fence.owned."""
        self.sql("SET ha_fence.owned = ''", *[f"ALTER SYSTEM SET {s}" for s in settings],
                 *["SELECT pg_reload_conf()"] * reload, *then)

    def poll(self, text):
        """The one line that a statement answers, or None. A session with a server stays open until
        the wait_for() that asks has ended; one with a gateway would stay with its first server."""
        sessions = kept()
        if sessions is None or self not in self.lab.nodes:
            return self.sql(text, check=False)
        answer = sessions[self].ask(text, self.connect_s * stretch()) if self in sessions else None
        if answer is None:
            sessions[self] = polling.Session(*self.psql(self.connect_s))
            answer = sessions[self].ask(text, 15 * stretch())
        if answer is None:
            del sessions[self]
        return answer

    def is_writable(self):
        return self.poll("SELECT NOT pg_is_in_recovery()") == "t"

    def is_streaming(self):
        return self.poll(
            "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") == "1"

    def log_text(self):
        try:
            with open(self.log, encoding="utf-8", errors="replace") as f:
                return f.read()
        except OSError:
            return ""

    def wait_logged(self, *texts, seconds=15):
        """Until one of the texts is in the log, which a thread writes after the deed."""
        wait_for(f"{self.name} to log {' or '.join(map(repr, texts))}",
                 lambda: any(text in self.log_text() for text in texts), seconds)

    def wait_log_line(self, *parts: str, seconds: float = 15) -> None:
        """Waits for one line that contains all parts, such as an event name and an address."""
        wait_for(f"{self.name} to log a line with {' and '.join(map(repr, parts))}",
                 lambda: any(all(part in line for part in parts)
                             for line in self.log_text().splitlines()), seconds)


class Lab:
    lets_stops_wait = True  # for their turn; else stop_agent() insists

    def __init__(self, directory, nodes=3, witnesses=0, failover=None, lease_ms=LEASE_MS,
                 prefix=None, build=None, env=None, readers=0, is_sync=True):
        """A lab has the default settings. `is_sync=False` chooses asynchronous commits and manual
        failover, unless `env` or `failover` say otherwise."""
        self.dir = os.path.abspath(directory)
        self.prefix = prefix or own_prefix()
        self.failover = failover or (None if is_sync else "declared")  # None: the default
        self.lease_ms = lease_ms
        self.env = {**({} if is_sync else {"HA_SYNC": "off"}), **(env or {})}
        self.user = self.database = "postgres"  # of writers and of whoever asks a node by SQL
        build = build or os.environ.get("HAWSER_BUILD", f"{ROOT}/build")
        self.haagent = f"{build}/agent/shell/haagent"
        self.hactl_path = f"{build}/tools/hactl/hactl"
        self.hactl_scheme = "https"  # agents of level 1 need "http"
        self.writer_path = f"{build}/tests/lib/writer"
        self.popen = []
        self.undo = contextlib.ExitStack()  # when the nodes are off for good
        self.nodes = [Node(self, i + 1) for i in range(nodes + readers + witnesses)]
        for n in self.nodes[nodes:nodes + readers]:
            n.is_reader = True
        for n in self.nodes[nodes + readers:]:
            n.is_witness = True
        self.primary_ip = self.nodes[0].ip
        self.writers = []

    # ---- secrets, by the names of SECRETS ----

    def secret_path(self, name, other=False):
        return f"{self.dir}/secrets/{SECRETS[name][1]}{'.other' if other else ''}"

    def secret(self, name):
        with open(self.secret_path(name), encoding="utf-8") as f:
            return f.read().rstrip("\n")

    def write_secret(self, name, text, other=False):
        """None removes the file. The lab's own clients follow the superuser's password."""
        if text is None:
            os.unlink(self.secret_path(name, other))
            return
        write_private(self.secret_path(name, other), text)
        if name == "superuser" and not other:
            write_private(f"{self.dir}/secrets/pgpass", f"*:*:*:*:{text}")

    def secrets_env(self, *names):
        return {f"{SECRETS[name][0]}_FILE": self.secret_path(name) for name in names}

    # ---- the switch ----

    def up(self):
        os.makedirs(f"{self.dir}/secrets", mode=0o755, exist_ok=True)
        for name in SECRETS:
            if not os.path.exists(self.secret_path(name)):
                self.write_secret(name, PASSWORD if name == "superuser" else os.urandom(24).hex())
        self.network_down()
        sw = f"{self.prefix}-sw"
        run("ip", "netns", "add", sw)
        run("ip", "-n", sw, "link", "set", "lo", "up")
        run("ip", "-n", sw, "link", "add", "br0", "type", "bridge", "forward_delay", "0")
        run("ip", "-n", sw, "addr", "add", f"{NET}.1/24", "dev", "br0")
        run("ip", "-n", sw, "link", "set", "br0", "up")
        run("ip", "netns", "exec", sw, "nft", "-f", "-", input="""
            table bridge lab {
                set pair { type ifname . ifname; }
                chain forward {
                    type filter hook forward priority 0;
                    iifname . oifname @pair drop
                }
            }""")
        for n in self.nodes:
            run("ip", "netns", "add", n.ns)
            run("ip", "-n", n.ns, "link", "set", "lo", "up")
            run("ip", "link", "add", n.port, "netns", sw, "type", "veth", "peer", "name", "eth0",
                "netns", n.ns)
            run("ip", "-n", n.ns, "addr", "add", f"{n.ip}/24", "dev", "eth0")
            run("ip", "-n", n.ns, "link", "set", "eth0", "up")
            run("ip", "-n", sw, "link", "set", n.port, "master", "br0", "up")
        os.chmod(self.dir, 0o755)
        self.save()

    def network_down(self):
        for ns in [n.ns for n in self.nodes] + [f"{self.prefix}-sw"]:
            run("ip", "netns", "del", ns, check=False)

    def down(self, purge=False):
        for w in self.writers:
            w.kill()
        for n in self.nodes:
            n.power_off()
        for p in self.popen:
            ends(p, 10)
            if p.stdout:
                p.stdout.close()
        self.popen = []
        self.network_down()
        self.undo.close()
        if purge:
            shutil.rmtree(self.dir, ignore_errors=True)

    def client(self, *args, check=True, **more):
        return run("ip", "netns", "exec", f"{self.prefix}-sw", *args, check=check, **more)

    def client_popen(self, *args):
        """The same, not waited for; with the superuser's password."""
        p = subprocess.Popen(
            ["ip", "netns", "exec", f"{self.prefix}-sw", *args], stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True,
            env={**os.environ, "PGPASSFILE": f"{self.dir}/secrets/pgpass"})
        self.popen.append(p)
        return p

    def cut(self, node, peers=None, one_way=None):
        """Drops every packet between a node and its peers (all others unless said). one_way:
        "out" drops only what it sends, "in" only what it would receive. The client is not cut."""
        pairs = []
        for p in peers or [n for n in self.nodes if n is not node]:
            pairs += [f"{node.port} . {p.port}"] if one_way != "in" else []
            pairs += [f"{p.port} . {node.port}"] if one_way != "out" else []
        run("ip", "netns", "exec", f"{self.prefix}-sw", "nft", "add", "element", "bridge", "lab",
            "pair", f"{{ {', '.join(pairs)} }}")

    def heal(self):
        run("ip", "netns", "exec", f"{self.prefix}-sw", "nft", "flush", "set", "bridge", "lab",
            "pair")

    # ---- the cluster ----

    def node(self, name):
        for n in self.nodes:
            if name in (n.name, n.ip):
                return n
        raise LabError(f"there is no node {name}; there are "
                       + ", ".join(n.name for n in self.nodes))

    @property
    def databases(self):
        return [n for n in self.nodes if not n.is_witness]

    def start(self):
        for n in self.nodes:
            n.start()

    def hactl(self, *args, check=False, seconds=60, consents=True, **more):
        """With `consents`, a command that removes a machine or data gets --force."""
        if consents and "--force" not in args and REMOVES.match(" ".join(map(str, args))):
            args += ("--force",)
        urls = ",".join(f"{self.hactl_scheme}://{n.ip}:8008" for n in self.nodes)
        return self.client(self.hactl_path, "--url", urls, *args, check=check,
                           timeout=seconds + 30, **more,
                           env={**os.environ,
                                **self.secrets_env("cluster", "observer", "operator",
                                                   "breakglass")})

    def refusal(self, *args):
        """Runs a command of hactl that must fail, and returns its code from base/reasons.def."""
        done = self.hactl(*args, "--json")
        if done.returncode == 0:
            raise LabError(f"hactl {' '.join(args)} was not refused: {done.stdout}")
        return json.JSONDecoder().raw_decode(done.stdout)[0].get("reason")

    def writable(self):
        """The nodes that take writes now: one, but for a moment."""
        return [n for n in self.databases if n.init and n.is_writable()]

    def primary(self):
        """The one writable node. Where there is none at this moment it is NoAnswer, never None."""
        found = self.writable()
        if len(found) != 1:
            raise NoAnswer(f"writable are {[n.name for n in found]}" if found
                           else "there is no primary")
        return found[0]

    def wait_primary(self, node=None, seconds=90):
        def condition():
            p = self.primary()
            if node not in (None, p):
                raise NoAnswer(f"{p.name} is the primary")
            return p
        return wait_for(f"{node.name if node else 'a node'} to be the primary", condition, seconds)

    def wait_successor(self, old, seconds=90):
        """Another node that takes writes, whatever the old one does."""
        return wait_for(f"another primary than {old.name}",
                        lambda: [n for n in self.writable() if n is not old], seconds)[0]

    def wait_healthy(self, seconds=120):
        """One primary, and every other database node that is on streams."""
        def condition():
            p = self.primary()
            rest = [n.name for n in self.databases
                    if n.init and n is not p and not n.is_streaming()]
            if rest:
                raise NoAnswer(f"{p.name} is the primary, and {rest} do not stream")
            # A fault that comes next is answered by what the agent knows, a moment later than SQL.
            on = [n.ip for n in self.databases if n.init and n is not p]
            unseen = [m["name"] for m in (p.status(check=False) or {}).get("members", [])
                      if m["address"] in on and m["is_fresh"] and m.get("is_streaming") is False]
            if unseen:
                raise NoAnswer(f"the agent of {p.name} has not heard yet that {unseen} stream")
            return p
        return wait_for("one primary and all others streaming", condition, seconds, every=0.2)

    def create_ledger(self):
        text = ("CREATE TABLE IF NOT EXISTS hawser_ledger "
                "(writer int, seq bigint, PRIMARY KEY (writer, seq))")
        wait_for("a primary to make the ledger", lambda: self.primary().sql(text) is not None, 90)

    def write(self, seconds=600, threads=8, name="acks", pause_us=2000):
        """Starts writers; see Writers."""
        return Writers(self, seconds, threads, f"{self.dir}/{name}-{len(self.writers)}.txt",
                       pause_us)

    # ---- state across calls of ./demo ----

    def save(self):
        if not os.path.isdir(self.dir):
            return
        state = {"nodes": [{"env": n.env, "init": [n.init.pid, n.init.started] if n.init else None,
                            "agent": [n.agent.pid, n.agent.started] if n.agent else None,
                            "witness": n.is_witness} for n in self.nodes],
                 "failover": self.failover, "lease_ms": self.lease_ms, "prefix": self.prefix,
                 "primary_ip": self.primary_ip, "env": self.env}
        with open(f"{self.dir}/lab.json.new", "w", encoding="utf-8") as f:
            json.dump(state, f)
        os.rename(f"{self.dir}/lab.json.new", f"{self.dir}/lab.json")

    @staticmethod
    def load(directory):
        with open(f"{directory}/lab.json", encoding="utf-8") as f:
            state = json.load(f)
        lab = Lab(directory, nodes=len(state["nodes"]), failover=state["failover"],
                  lease_ms=state["lease_ms"], prefix=state["prefix"], env=state["env"])
        lab.primary_ip = state["primary_ip"]
        for n, s in zip(lab.nodes, state["nodes"]):
            n.env = s["env"]
            n.is_witness = s["witness"]
            n.init = Process(*s["init"]) if s["init"] else None
            n.agent = Process(*s["agent"]) if s["agent"] else None
            if n.init and not n.init.alive():
                n.init = n.agent = None
        return lab


class Ack:
    __slots__ = ("sent", "received", "host", "timeline", "writer", "seq")

    def __init__(self, line):
        sent, received, self.host, timeline, self.writer, self.seq = line.split()
        self.sent, self.received = int(sent), int(received)
        self.timeline = int(timeline, 16)


class Writers:
    """Clients that write all the time, and what was acknowledged to them."""

    at = 0     # so many bytes of the file are read
    seen = ()  # what stands in them
    at_gateway = None  # more clients, which know only a gateway

    def __init__(self, lab, seconds, threads, path, pause_us):
        self.lab = lab
        self.path = path
        self.p = subprocess.Popen(
            # What counts is when an answer came, not when a busy machine let the client look at it.
            ["ip", "netns", "exec", f"{lab.prefix}-sw", "nice", "-n", "-15", lab.writer_path,
             "--hosts", ",".join(n.ip for n in lab.databases), "--threads", str(threads),
             "--seconds", str(seconds), "--pause-us", str(pause_us), "--out", path, "--user",
             lab.user, "--db", lab.database],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}, start_new_session=True)
        lab.writers.append(self)

    def acks(self):
        """All until now. It is asked often and the file grows long: only what is new is read."""
        if not os.path.exists(self.path):
            return []
        with open(self.path, "rb") as f:
            f.seek(self.at)
            new = f.read()
        new = new[:new.rfind(b"\n") + 1]  # without a line that is being written
        self.at += len(new)
        self.seen = [*self.seen, *map(Ack, new.decode("ascii").splitlines())]
        return self.seen

    def wait_acks(self, after_ns, host=None, seconds=60):
        """Until a write that was sent after that moment is acknowledged (by that host)."""
        return wait_for("a write to be acknowledged",
                        lambda: [a for a in self.acks() if a.sent > after_ns
                                 and (host is None or a.host == host)], seconds, every=0.1)

    def stop(self):
        self.p.send_signal(signal.SIGTERM)
        self.p.wait(timeout=30 * stretch())
        return self.acks()

    def kill(self):
        if self.p.poll() is None:
            self.p.kill()
        self.p.wait()


# ---- checking what was acknowledged ----

def outage_ms(acks, around_ns, within_s=120):
    """The longest time without an acknowledgement that ends after that moment."""
    times = sorted(a.received for a in acks if a.received > around_ns - 2_000_000_000
                   and a.received < around_ns + within_s * 1_000_000_000)
    gaps = [(b - a) / 1e6 for a, b in zip(times, times[1:]) if b > around_ns]
    return max(gaps) if gaps else None


def two_primaries(acks):
    """Acknowledgements that were asked for after a newer timeline had begun to answer: there must
    be none. One timeline belongs to one reign, hence to one server."""
    first = {}
    hosts = {}
    for a in acks:
        first[a.timeline] = min(first.get(a.timeline, a.received), a.received)
        hosts.setdefault(a.timeline, set()).add(a.host)
    bad = [f"timeline {t} was written by {sorted(h)}" for t, h in hosts.items() if len(h) > 1]
    for a in acks:
        for t, begun in first.items():
            if t > a.timeline and a.sent > begun:
                bad.append(f"{a.host} on timeline {a.timeline} acknowledged a write asked for "
                           f"{(a.sent - begun) / 1e6:.1f} ms after timeline {t} had begun")
                break
    return bad


def lost(acks, lab):
    """Acknowledged rows that the primary does not have. The reign may go back to the declared
    primary at this very moment and end the session: then the next primary is asked."""
    def answer():
        rows = lab.primary().sql("SELECT writer || ' ' || seq FROM hawser_ledger", seconds=60,
                                 check=False)
        return None if rows is None else [rows]
    rows = set(wait_for("a primary to tell its rows", answer, 120)[0].split("\n"))
    return [f"{a.writer} {a.seq}" for a in acks if f"{a.writer} {a.seq}" not in rows]
