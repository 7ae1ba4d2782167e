"""The peer to compare with: three nodes of Debian's Patroni, each with an etcd.

start() runs them on loopback. PatroniLab runs them on the nodes of a lab, which can fail.
The packages are in the last group of packages.txt.
"""
import json
import os
import shutil
import subprocess
import sys
import urllib.request

import gateways
import lab as labs
from plain import AS_POSTGRES

HOSTS = [f"127.79.0.{n}" for n in (1, 2, 3)]
TIMINGS = {"default": {}, "fast": {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}}  # its least
PACKAGES = "patroni etcd-server python3-etcd haproxy"
PROXY_PORT = 5000
CHECK_MS = 250


def require():
    if not (shutil.which("patroni") and shutil.which("etcd")):
        sys.exit(f"Patroni or etcd is missing: apt-get install --no-install-recommends {PACKAGES}")


def describe(timing):
    version = labs.run("patroni", "--version").stdout.split()[-1]
    settings = ", ".join(f"`{k}` {v}" for k, v in TIMINGS[timing].items()) or "its defaults"
    return (f"For this comparison, Patroni {version} was configured with {settings}. It used etcd "
            "on each node, no watchdog device, and HAProxy with a health check every "
            f"{CHECK_MS} ms")


def spawn(undo, log, *command):
    with open(log, "wb") as out:
        p = subprocess.Popen([*AS_POSTGRES, *command], stdout=out, stderr=out,
                             start_new_session=True)
    undo.callback(p.wait)
    undo.callback(p.terminate)
    return p.pid


def etcd_command(place, host, hosts):
    return ["etcd", "--name", host, "--data-dir", f"{place}/etcd-{host}",
            "--initial-cluster", ",".join(f"{h}=http://{h}:2380" for h in hosts),
            "--listen-peer-urls", f"http://{host}:2380",
            "--initial-advertise-peer-urls", f"http://{host}:2380",
            "--listen-client-urls", f"http://{host}:2379",
            "--advertise-client-urls", f"http://{host}:2379"]


def patroni_command(place, host, hosts, timing, password=None, is_sync=False):
    """Writes its file. With a password, PostgreSQL has its usual port and asks for it."""
    address = f"{host}:{5432 if password else 5440}"
    login = {"password": password} if password else {}
    settings = {
        "scope": "bench", "name": host,
        "restapi": {"listen": f"{host}:8008", "connect_address": f"{host}:8008"},
        "etcd3": {"hosts": [f"{h}:2379" for h in hosts]},
        "bootstrap": {"dcs": {**TIMINGS[timing], "synchronous_mode": is_sync,
                              "postgresql": {"use_pg_rewind": True}},
                      "initdb": ["no-sync"]},
        "postgresql": {"listen": address, "connect_address": address,
                       "data_dir": f"{place}/{host}", "bin_dir": labs.BIN,
                       "pgpass": f"{place}/{host}.pass",
                       "parameters": {"unix_socket_directories": ""},
                       "pg_hba": [f"host {what} all all {'scram-sha-256' if password else 'trust'}"
                                  for what in ("all", "replication")],
                       "authentication": {"superuser": {"username": "postgres", **login},
                                          "replication": {"username": "replicator", **login}}}}
    with open(f"{place}/{host}.yml", "w", encoding="ascii") as f:
        json.dump(settings, f)  # JSON is YAML
    return ["patroni", f.name]


def standbys_stream():
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{HOSTS[0]}:8008/cluster", timeout=10) as answer:
            return sum(m.get("lag") == 0 for m in json.load(answer)["members"]) == len(HOSTS) - 1
    except OSError:
        return False


def postmaster(place, host):
    """Patroni lets go of it, so it is not among Patroni's descendants."""
    with open(f"{place}/{host}/postmaster.pid", encoding="utf-8") as f:
        return int(f.readline())


def start(place, undo, timing):
    """Until two standbys follow a primary. `undo` is an ExitStack that ends them all; `timing` is a
    key of TIMINGS.
    -> for each node, the processes below which everything of it runs"""
    labs.run("install", "-d", "-o", "postgres", place)
    stores = [spawn(undo, f"{place}/etcd-{host}.log", *etcd_command(place, host, HOSTS))
              for host in HOSTS]
    agents = [spawn(undo, f"{place}/{host}.log", *patroni_command(place, host, HOSTS, timing))
              for host in HOSTS]
    labs.wait_for("Patroni's standbys to stream", standbys_stream, 180, every=1)
    return [[store, agent, postmaster(place, host)]
            for store, agent, host in zip(stores, agents, HOSTS)]


class PatroniNode(labs.Node):
    """Its agent is Patroni."""

    def program(self):
        return [*AS_POSTGRES, *patroni_command(f"{self.dir}/data", self.ip, self.lab.hosts,
                                               self.lab.timing, self.lab.secret("superuser"),
                                               self.lab.is_sync)]

    def start(self, **_changes):
        self.power_on()
        shutil.chown(f"{self.dir}/data", "postgres")
        with open(f"{self.dir}/etcd.log", "ab") as log:
            self.lab.popen.append(subprocess.Popen(
                [*self.enter(), *AS_POSTGRES,
                 *etcd_command(f"{self.dir}/data", self.ip, self.lab.hosts)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True))
        return super().start()


class PatroniProxy(gateways.HAProxy):
    """One good check opens a server, and two failed ones end its sessions."""

    def configuration(self):
        return f"""
            global
                maxconn 200
            listen primary
                bind :{PROXY_PORT}
                mode tcp
                timeout connect 1s
                timeout check 1s
                timeout client 1h
                timeout server 1h
                retries 0
                option httpchk GET /primary
                default-server inter {CHECK_MS} fall 2 rise 1 on-marked-down shutdown-sessions
            """ + "".join(f"server {n.name} {n.ip}:5432 check port 8008\n" for n in self.lab.nodes)


class PatroniLab(gateways.GatewayLab):
    def __init__(self, directory, timing, is_sync=False, **more):
        super().__init__(directory, gateways=0, **more)
        self.nodes = [PatroniNode(self, n.number) for n in self.nodes]
        self.hosts = [n.ip for n in self.nodes]
        self.timing, self.is_sync = timing, is_sync
        self.haproxies = [PatroniProxy(self, 1)]

    def usual_clients(self, **how):
        return self.traffic(self.haproxies[0].ip, PROXY_PORT, **how)

    def up(self):
        super().up()
        self.write_secret("superuser", os.urandom(12).hex())

    def wait_ready(self):
        """Until Patroni itself knows that both standbys follow. -> the primary"""
        def is_ready():
            primary = self.wait_healthy(90)
            code, text = primary.http("/cluster")
            members = json.loads(text)["members"] if code == 200 else []
            known = [m for m in members if m["state"] in ("running", "streaming")
                     and (m["role"] == "leader") == (m["host"] == primary.ip)]
            return (len(known) == len(self.nodes) and len({m.get("timeline") for m in known}) == 1
                    and self.is_sync == any(m["role"] == "sync_standby" for m in known) and primary)
        return labs.wait_for("Patroni to be ready for a failover", is_ready, 90, every=0.5)

    def switch_over(self, old, new):
        if self.is_sync:  # only that standby may take over
            new = next(self.node(m["host"]) for m in json.loads(old.http("/cluster")[1])["members"]
                       if m["role"] == "sync_standby")
        self.client("curl", "-sS", "--fail-with-body", f"http://{old.ip}:8008/switchover", "-d",
                    json.dumps({"leader": old.ip, "candidate": new.ip}))
