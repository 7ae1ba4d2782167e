"""An SQL superuser runs programs as PostgreSQL's user: what that gives beyond the database."""
import os
import re
import shutil

import clusters
from clusters import labs
from harness import check, only_full, read, scenario

# CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID, IPC_LOCK, SYS_NICE, and NET_BIND_SERVICE where
# it is given.
CAPABILITIES = 0x8044eb


def by_sql(n, command):
    return n.sql("CREATE TEMP TABLE said (line text)",
                 f"COPY said FROM PROGRAM '({command}) 2>&1 && echo succeeded; true'", "TABLE said")


def make_root_read_only(n):
    """For this node alone. Its volume stays writable, and /run is a tmpfs."""
    n.power_on()
    n.exec("mount", "--bind", f"{n.dir}/data", f"{n.dir}/data")
    n.exec("mount", "-o", "remount,bind,ro", "/")


def refusal(n):
    before = len(n.log_text())
    p = n.start()
    labs.wait_for("a refusal, or a start", lambda: p.poll() is not None or n.status(check=False))
    return n.log_text()[before:].splitlines()[-1] if p.poll() else "the agent runs"


def try_from_sql(run, n, volume):
    for attack, command in (
            ("moves the agent's state away", f"mv {volume}/state {volume}/stolen"),
            ("moves the whole volume away", f"mv {volume} {n.dir}/stolen"),
            ("takes the volume back", f"chmod -t {volume}"),
            ("adds a file to the agent's state", f"touch {volume}/state/x"),
            ("removes the volume's lock", f"rm -f {n.pgdata}.lock"),
            ("moves the lease page away", "mv /run/hawser/fence /run/hawser/stolen"),
            ("changes what the health check believes", "echo >/run/hawser/fence/http.sha256")):
        said = by_sql(n, command)
        run.repelled(f"SQL {attack}", re.search("not permitted|denied|Read-only", said), said)
    check(by_sql(n, f"mkdir {volume}/tablespace") == "succeeded", "the volume is of no use to SQL")
    os.chmod(shutil.copy("/usr/bin/id", volume), 0o4755)
    said = by_sql(n, f"{volume}/id; grep -c NoNewPrivs:.1 /proc/self/status")
    run.repelled("SQL runs a setuid program", "root" not in said and "succeeded" in said, said)
    for pid in (n.agent.pid, int(n.postmaster().stat()[1])):
        has = int(re.search(r"CapPrm:\s*(\w+)", read(f"/proc/{pid}/status"))[1], 16)
        check(has & ~CAPABILITIES == 0, f"{read(f'/proc/{pid}/comm')} keeps capabilities {has:x}")


@scenario
def sql_cannot_reach_the_agents_state(run):
    """On a volume as earlier images made it, and in a container that drops no privileges."""
    lab = run.cluster(nodes=1, lease_ms=4000, start=False)
    n = lab.nodes[0]
    volume, state = f"{n.dir}/data", f"{n.dir}/data/state"
    make_root_read_only(n)
    n.program = lambda: [n.haagent]
    n.exec("chown", "postgres:", volume, "/run/hawser")
    n.start()
    clusters.wait_settled(lab)
    cluster = n.status()["cluster_id"]
    try_from_sql(run, n, volume)
    n.stop_agent()
    del n.program

    labs.run("chown", "-R", "postgres:", volume)
    said = refusal(n)
    run.repelled("a state directory of PostgreSQL's user", f"chown -R root {state}" in said, said)
    labs.run("chown", "-R", "root", state)
    os.rename(state, f"{state}.real")
    os.symlink("state.real", state)
    labs.run("chown", "-h", "postgres", state)
    said = refusal(n)
    run.repelled("a link in the place of the state directory", "chown -h root" in said, said)
    labs.run("chown", "-h", "root", state)
    n.start()
    lab.wait_primary()
    check(n.status()["cluster_id"] == cluster, "the advice led to another cluster")


@only_full
def a_whole_life_needs_no_writable_root(run):
    """Founding, a copy, a failover and a rewind, with the capabilities of the stack."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", lease_ms=4000, start=False)
    for n in lab.nodes:
        make_root_read_only(n)
        shutil.chown(f"{n.dir}/data", "postgres", "postgres")
    lab.start()
    old = clusters.wait_settled(lab)
    lab.cut(old)
    old.sql("CREATE TABLE diverged ()", check=False)
    lab.wait_successor(old)
    lab.heal()
    lab.wait_healthy()
    check(not any("Read-only" in n.log_text() for n in lab.nodes), "something writes elsewhere")
