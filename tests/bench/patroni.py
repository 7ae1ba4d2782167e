"""The peer to compare with: three nodes of Debian's Patroni on loopback, each with an etcd.

The packages are not in packages.txt, for no suite needs them.
"""
import json
import shutil
import subprocess
import sys
import urllib.request

import lab as labs

HOSTS = [f"127.79.0.{n}" for n in (1, 2, 3)]
TIMINGS = {"default": {}, "fast": {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}}  # its least
PACKAGES = "patroni etcd-server python3-etcd"


def require():
    if not (shutil.which("patroni") and shutil.which("etcd")):
        sys.exit(f"Patroni or etcd is missing: apt-get install --no-install-recommends {PACKAGES}")


def spawn(undo, log, *command):
    with open(log, "wb") as out:
        p = subprocess.Popen(["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
                              "env", "-i", "-C", "/", "PATH=/usr/bin:/bin", *command],
                             stdout=out, stderr=out, start_new_session=True)
    undo.callback(p.wait)
    undo.callback(p.terminate)
    return p.pid


def start_etcd(place, undo, host):
    return spawn(undo, f"{place}/etcd-{host}.log", "etcd", "--name", host,
                 "--data-dir", f"{place}/etcd-{host}",
                 "--initial-cluster", ",".join(f"{h}=http://{h}:2380" for h in HOSTS),
                 "--listen-peer-urls", f"http://{host}:2380",
                 "--initial-advertise-peer-urls", f"http://{host}:2380",
                 "--listen-client-urls", f"http://{host}:2379",
                 "--advertise-client-urls", f"http://{host}:2379")


def start_patroni(place, undo, host, timing):
    settings = {
        "scope": "bench", "name": host,
        "restapi": {"listen": f"{host}:8008", "connect_address": f"{host}:8008"},
        "etcd3": {"hosts": [f"{h}:2379" for h in HOSTS]},
        "bootstrap": {"dcs": TIMINGS[timing], "initdb": ["no-sync"]},
        "postgresql": {"listen": f"{host}:5440", "connect_address": f"{host}:5440",
                       "data_dir": f"{place}/{host}", "bin_dir": labs.BIN,
                       "pgpass": f"{place}/{host}.pass",
                       "parameters": {"unix_socket_directories": ""},
                       "pg_hba": [f"host {what} all 127.0.0.0/8 trust"
                                  for what in ("all", "replication")],
                       "authentication": {"superuser": {"username": "postgres"},
                                          "replication": {"username": "replicator"}}}}
    with open(f"{place}/{host}.yml", "w", encoding="ascii") as f:
        json.dump(settings, f)  # JSON is YAML
    return spawn(undo, f"{place}/{host}.log", "patroni", f.name)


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
    stores = [start_etcd(place, undo, host) for host in HOSTS]
    agents = [start_patroni(place, undo, host, timing) for host in HOSTS]
    labs.wait_for("Patroni's standbys to stream", standbys_stream, 180, every=1)
    return [[store, agent, postmaster(place, host)]
            for store, agent, host in zip(stores, agents, HOSTS)]
