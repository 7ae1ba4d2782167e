"""Agent, haguard and ha_fence of different versions: no write is taken, and it is said why."""
import os
import shutil
import signal

from clusters import check, labs, no_two_primaries_and_none_lost, wait_settled
from harness import ROOT, only_full, scenario
from cases_refuse import refuses

MODULE = f"ha_fence_{labs.PG_MAJOR}.so"
BOTH = ["version 2 (", "version 3 ("]


def installed(run, lab):
    """A directory for HA_LIB_DIR with haguard and ha_fence as they are built here."""
    place = f"{run.dir}/lib"
    fence = os.path.realpath(f"{os.path.dirname(lab.haagent)}/../../fence")
    os.makedirs(place)
    shutil.copy(f"{fence}/haguard", f"{place}/haguard")
    shutil.copy(f"{fence}/../tools/habackup/habackup", place)
    shutil.copy(f"{fence}/ha_fence/{MODULE}", f"{place}/{MODULE}")
    return place


def next_module(run):
    """The path of an ha_fence that is really of the next version."""
    source = f"{run.dir}/src"
    if not os.path.exists(source):
        for folder in ("base", "fence", "trust"):
            shutil.copytree(f"{ROOT}/{folder}", f"{source}/{folder}")
        labs.run("make", "-C", f"{source}/fence/ha_fence", "with_llvm=no", "USE_PGXS=1",
                 f"PG_CONFIG={labs.BIN}/pg_config", "COPT=-DHA_TEST_NEXT_LEVEL", timeout=120)
    return f"{source}/fence/ha_fence/ha_fence.so"


def replace(path, by):
    """As a package does it: the new file gets the old one's name."""
    shutil.copy(by, f"{path}.new")
    os.rename(f"{path}.new", path)


def rename_version(path, old, new):
    """The file says to be of another version than it is."""
    with open(path, "rb") as f:
        text = f.read()
    mark = b"lease pages of version "
    check(text.count(mark + old) == 1, f"{path} does not say its version")
    with open(f"{path}.new", "wb") as f:
        f.write(text.replace(mark + old, mark + new))
    shutil.copymode(path, f"{path}.new")
    os.rename(f"{path}.new", path)


@scenario
def a_fence_of_another_version_is_refused_at_the_start(run):
    """The module, then the guardian: the agent names both versions, and makes no data."""
    lab = run.cluster(nodes=1, start=False)
    n1 = lab.nodes[0]
    place = installed(run, lab)
    own = f"{run.dir}/own.so"
    shutil.copy(f"{place}/{MODULE}", own)
    replace(f"{place}/{MODULE}", next_module(run))
    refuses(lab, n1, [MODULE, *BOTH], HA_LIB_DIR=place)
    replace(f"{place}/{MODULE}", own)
    rename_version(f"{place}/haguard", b"2", b"3")
    refuses(lab, n1, ["haguard", *BOTH], HA_LIB_DIR=place)
    check(not os.path.exists(n1.pgdata), "data were made beside a fence of another version")
    rename_version(f"{place}/haguard", b"3", b"2")
    n1.start(HA_LIB_DIR=place)
    lab.wait_healthy()


@only_full
def a_fence_that_is_replaced_below_a_running_agent(run):
    """A package is upgraded in place and the server dies: the agent ends instead of starting one
    that no write would come out of, another takes over, and the next start is of one version."""
    lab = run.cluster(failover="auto", start=False)
    n1 = lab.nodes[0]
    place = installed(run, lab)
    own = f"{run.dir}/own.so"
    shutil.copy(f"{place}/{MODULE}", own)
    n1.env["HA_LIB_DIR"] = place
    lab.start()
    lab.wait_primary(n1)
    wait_settled(lab)
    writers = run.writers(lab)
    replace(f"{place}/{MODULE}", next_module(run))
    at = labs.boottime_ns()
    n1.kill_postmaster()
    check(labs.ends(n1.agent_popen, 60), "the agent goes on with a fence of another version")
    for word in ("fence_replaced", MODULE, *BOTH):
        check(word in n1.log_text(), f"the agent's log lacks '{word}'")
    new = lab.wait_successor(n1)
    writers.wait_acks(at, host=new.ip)
    replace(f"{place}/{MODULE}", own)
    n1.start()
    lab.wait_healthy()
    no_two_primaries_and_none_lost(writers, lab, may_lose=True)


@only_full
def a_fence_that_hides_its_version_refuses_by_itself(run):
    """It was replaced between the agent's look and the start of the server: no write is taken."""
    lab = run.cluster(nodes=1, start=False)
    n1 = lab.nodes[0]
    place = installed(run, lab)
    own = f"{run.dir}/own.so"
    shutil.copy(f"{place}/{MODULE}", own)
    replace(f"{place}/{MODULE}", next_module(run))
    rename_version(f"{place}/{MODULE}", b"3", b"2")
    n1.start(HA_LIB_DIR=place)
    labs.wait_for("the refusal to be told", lambda: "ev=postgres_failed" in n1.log_text(), 60)
    for word in BOTH:
        n1.wait_logged(word)
    check(lab.hactl("leader").returncode == 1, "a server that takes no write is the leader")
    check("rule=331" not in n1.log_text(), "a server that takes no write was the primary")
    replace(f"{place}/{MODULE}", own)
    lab.wait_healthy()  # the next try loads the right one


@only_full
def an_updated_agent_ends_the_server_of_the_one_before(run):
    """The old agent is gone, its guardian and server are frozen: the new one starts no second
    server beside them, but ends them first, and nobody else writes meanwhile."""
    lab = run.cluster(failover="auto")
    n1 = lab.wait_primary()
    writers = run.writers(lab)
    server = n1.postmaster()
    old = [labs.Process(pid) for pid in labs.descendants(n1.agent.pid)]
    for process in old:  # a session that is just ending ends all the same
        process.kill(signal.SIGSTOP)
    at = labs.boottime_ns()
    n1.kill_agent()
    check(server.alive(), "the frozen server is gone: nothing was tested")
    n1.start()
    labs.wait_for("the new agent to end the old server", lambda: not any(p.alive() for p in old))
    n1.wait_logged("ev=orphans")  # and not another than the new agent
    writers.wait_acks(at)
    lab.wait_healthy()
    no_two_primaries_and_none_lost(writers, lab, may_lose=True)
