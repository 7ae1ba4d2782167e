"""What the scenarios of all gateways have in common: their clusters, and the audit of clients."""
import os
import signal
import tempfile

from harness import ROOM, check, scenario
from gateways import GatewayLab, labs

SHARED = {"lab": None, "owner": None, "n": 0}


def new_lab(run, **more):
    """A cluster in a directory with a short path: PostgreSQL's sockets have little room."""
    SHARED["n"] += 1
    if os.path.isdir(run.dir) and not os.listdir(run.dir):
        os.rmdir(run.dir)
    run.dir = tempfile.mkdtemp(prefix="hwg-", dir=ROOM)
    os.chmod(run.dir, 0o755)
    more.setdefault("is_sync", run.is_sync)
    return GatewayLab(f"{run.dir}/c", prefix=f"{labs.own_prefix()}{SHARED['n']}", **more)


def drop_shared():
    lab, SHARED["lab"] = SHARED["lab"], None
    if lab is not None:
        lab.down()
        if not lab.is_kept:
            labs.shutil.rmtree(os.path.dirname(lab.dir), ignore_errors=True)


def claim(owner):
    """One shared cluster runs at a time: that of another owner is taken down."""
    if SHARED["owner"] is not owner:
        drop_shared()
    SHARED["owner"] = owner


def share(shared, function):
    """A scenario on the cluster that shared(run) keeps in SHARED, for the scenarios of one file. A
    failure takes it down, with its logs kept."""
    def wrapped(run):
        claim(shared)
        lab = shared(run)
        try:
            function(run, lab)
        except BaseException:
            lab.is_kept = True
            try:
                run.note(lab.autopsy())
                for n in lab.everybody:
                    run.note(f"--- {n.name}: {n.log}\n"
                             + "\n".join(n.log_text().splitlines()[-10:]))
            finally:  # a gateway that is stuck may spoil the autopsy; nothing may stay behind
                drop_shared()
            raise
        run.dir = run.dir if run.dir != os.path.dirname(lab.dir) else f"{run.dir}/nothing"
    wrapped.__name__ = function.__name__
    wrapped.__module__ = function.__module__
    wrapped.__doc__ = function.__doc__
    return scenario(wrapped)


def sharing_one(start, **options):
    """A decorator like share(), for a cluster with those options that start(lab) starts once."""
    def shared(run):
        if SHARED["lab"] is None:
            SHARED["lab"] = new_lab(run, **options)
            SHARED["lab"].is_kept = False
            start(SHARED["lab"])
        return SHARED["lab"]
    return lambda function: share(shared, function)


def others(lab, node):
    return [n for n in lab.databases if n is not node]


def metric(lab, name):
    """The highest value that an agent has: only Raft's leader asks the gateways."""
    return max(n.metric(name) for n in lab.nodes)


def audit(lab, *traffics, may_lose=0, refused=2, unaware=()):
    """What must be true of all that clients saw. Without synchronous replication a crash may lose
    what was in flight: `may_lose` rows. A write that a gateway sends to a standby is `refused`
    there; more than a few would mean that it takes that one for the primary. `unaware`: (traffic,
    from, until) while its gateway cannot know yet that the primary has become a standby."""
    acks = []
    for t in traffics:
        t.stop()
        acks += t.acks()
        wrong = [w for w in t.lines("w") if w[3] == "25006"
                 and not any(x is t and a <= int(w[2]) and int(w[1]) < b for x, a, b in unaware)]
        seen_at = [(int(w[1]), w[3]) for w in wrong]
        check(len(wrong) <= refused, f"writes were sent to a server in recovery: {seen_at[:5]}")
    two = labs.two_primaries(acks)
    check(not two, "two primaries: " + "; ".join(two[:3]))
    gone = labs.lost(acks, lab)
    check(len(gone) <= may_lose, f"acknowledged through a gateway and lost: {gone[:5]}")
    return acks, gone


def freeze(node, sig=signal.SIGSTOP):
    """Everything on the node; its guardian too."""
    for p in [node.agent] + [labs.Process(d) for d in labs.descendants(node.agent.pid)]:
        p.kill(sig)
