"""One case: something ordinary happens to a running cluster. What must follow is the same for all.

    1. The cluster takes writes again: without a person, or (command=True) because
       the test types exactly the command that the head of `hactl status` says.
    2. `hactl status` says that it is ready for a failover, or (not_ready=TEXT) why it is not. The
       primary's power goes, whatever the event has left behind: another node takes over.
    3. Everything streams again, and no acknowledged write is missing.

A case is an event and a row. The event is a generator: what happens stands before its `yield`, what
an operator tidies up afterwards behind it.

    def dropped_database(case):
        \"\"\"DROP DATABASE postgres.\"\"\"
        case.ask(case.primary, "DROP DATABASE postgres WITH (FORCE)")
        yield
        case.ask(case.latest(), "CREATE DATABASE postgres")

    row(dropped_database, 0)

Cases share a running cluster, and one that fails takes it along. The clients have a role and a
database to themselves (`app`), which no event touches.
"""
import contextlib
import json
import re
import shutil
import time

import clusters
from clusters import labs
from harness import check, only_full, scenario
from sharing import Shared

READY_S = 0.3
SETTINGS = {"HA_SICK_MS": "5000",
            "POSTGRESQL_CONF": "max_connections=40|max_prepared_transactions=5|archive_mode=on|"
                               "archive_command=true",
            "POSTGRES_INITDB_ARGS": "--wal-segsize=1"}  # a rewind copies all of pg_wal
APP = "app"  # the clients' role and database
DBA = "dba"  # a second superuser, for events that take the first one away
PINS = ("statement_timeout = 0", "lock_timeout = 0",
        *["idle_session_timeout = 0"] * (labs.PG_MAJOR >= 14),
        "idle_in_transaction_session_timeout = 0", "default_transaction_read_only = off",
        "default_transaction_isolation = 'read committed'", "search_path = public",
        "synchronous_commit = on",
        "ha_fence.owned = ''")  # ALTER SYSTEM SET gets through, and stands for an edit of the file


class Run(clusters.Run):
    """Finds the cluster that the case before has left, if it is what this one wants."""

    def cluster(self, **wanted):
        def prepare(lab):
            self.labs = [lab]  # for tell(), if it does not come up
            make_roles(lab)
        env = {**SETTINGS, **wanted.pop("env", {})}
        self.labs = [Shared.get(prepare, env=env, **wanted)]
        return self.labs[0]

    def tell(self):
        for lab in self.labs:
            self.note(lab.hactl("status").stdout + lab.hactl("explain").stdout)
        super().tell()

    def close(self, is_failed):
        shutil.rmtree(self.dir)
        if is_failed:
            Shared.drop(keeps_logs=True)


def make_roles(lab):
    with open(f"{lab.dir}/secrets/superadmin_pass", encoding="utf-8") as f:
        password = f.read().strip().replace("'", "''")
    pins = [f"ALTER ROLE {role} SET {pin}" for role in (APP, DBA) for pin in PINS]
    lab.wait_primary().sql(
        f"CREATE ROLE {DBA} SUPERUSER LOGIN PASSWORD '{password}'",
        f"CREATE ROLE {APP} LOGIN PASSWORD '{password}' IN ROLE pg_monitor",
        f"CREATE DATABASE {APP} OWNER {APP}", *pins)
    lab.user = lab.database = APP


class Case:
    """What an event works on: the nodes as they were before it, and means to change them."""

    def __init__(self, run, lab):
        self.run = run
        self.lab = lab
        self.primary = lab.wait_primary()
        self.standbys = [n for n in lab.nodes if n is not self.primary]
        self.primary.sql("DROP TABLE IF EXISTS hawser_ledger")
        self.writers = run.writers(lab, threads=2)
        self.at = labs.boottime_ns()
        self.wants_rewind = False  # of the primary whose power fails afterwards
        self.exit_status = 0  # of `hactl status` while a failover would work

    def latest(self):
        """Who acknowledged the newest write."""
        return self.lab.node(max(self.writers.acks(), key=lambda a: a.sent).host)

    def ask(self, node, *texts, **more):
        """As a superuser, once the server answers."""
        return labs.wait_for(f"{node.name} to answer", lambda: [
            node.sql(*texts, user=DBA, **more)], 30)[0]

    def everywhere(self, *texts):
        """On each server, as an operator's playbook does it."""
        for n in self.lab.nodes:
            self.ask(n, *texts)

    def alter(self, *settings, nodes=None):
        """ALTER SYSTEM SET each of them (on all nodes), and a reload."""
        for n in nodes or self.lab.nodes:
            self.ask(n, *[f"ALTER SYSTEM SET {s}" for s in settings], "SELECT pg_reload_conf()")

    def reset(self, *names, nodes=None):
        for n in nodes or self.lab.nodes:
            self.ask(n, *[f"ALTER SYSTEM RESET {name}" for name in names],
                     "SELECT pg_reload_conf()")

    def hactl(self, *words):
        done = self.lab.hactl(*words)
        check(done.returncode == 0, f"hactl {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout

    def says_no_more(self, text):
        labs.wait_for(f"hactl status to stop saying: {text}",
                      lambda: text not in self.lab.hactl("status").stdout, 40)

    def says(self, text, seconds=15):
        """Until `hactl status` names what is wrong."""
        labs.wait_for(f"hactl status to say: {text}",
                      lambda: re.search(text, self.lab.hactl("status").stdout, re.M), seconds,
                      saw=lambda: self.lab.hactl("status").stdout)


def printed_for(rule):
    """The commands that docs/reference/rules.md prints for a rule, in their order."""
    with open(f"{labs.ROOT}/docs/reference/rules.md", encoding="utf-8") as f:
        entry = re.search(rf"^- \*\*{rule}\*\*.*?<br>(.*?)(?=^- |^#|\Z)", f.read(), re.S | re.M)
    return [code for code in " ".join(entry[1].split()).split("`")[1::2] if " " in code]


def type_in_container(node, line, typed=""):
    """As after `docker exec`: root's shell with the task's environment; `typed` is its input."""
    env = [f"{k}={v}" for k, v in node.full_env().items()]
    done = node.exec("env", "-i", *env, "sh", "-c", line, input=typed, timeout=60)
    check(not done.stderr, f"{line}: {done.stderr}")


@contextlib.contextmanager
def ending(node):
    """Around what ends a node's server, and until it has: for a moment after a signal its sessions
    still acknowledge writes and the status is as before, which would be taken for the recovery."""
    server = node.postmaster()
    ended = [server, *map(labs.Process, labs.descendants(server.pid))]
    yield
    labs.wait_for(f"the server of {node.name} to end",
                  lambda: not any(p.alive() for p in ended), 20)


# ---- what must follow ----

def type_command(case):
    """Exactly what the head of `hactl status` says, until it is accepted."""
    def command():
        lines = case.lab.hactl("status").stdout.split("\n")
        if lines[0].startswith(("Writes work", "Writes are not confirmed")):
            del lines[0]
        line = lines[2 if lines[0].startswith(("No primary", "Writes fail")) else 0]
        found = re.search(r"\brun: (hactl (?!explain).+?)([,;] |$)", line, re.IGNORECASE)
        return found and found[1]

    def typed():
        line = labs.wait_for("the head of hactl status to name a command", command, 60,
                             saw=lambda: case.lab.hactl("status").stdout)
        done = [case.lab.hactl(*words.split()[1:]) for words in line.split("&&")]
        said.append(f"{line}: {' '.join((d.stdout + d.stderr).strip() for d in done)}"[:300])
        return all(d.returncode == 0 for d in done)
    said = []
    labs.wait_for("the command to be accepted", typed, 30, every=1, saw=lambda: said[-1])
    case.run.note(f"typed {said[-1]}")


def doubts(case):
    """hactl shows the view of one agent, and each of the others knows its own server sooner."""
    views = {n.name: n.status(check=False) for n in case.lab.nodes}
    primary = case.latest().ip
    return [f"{name}: {v and (v['leader'], v['readiness']['text'])}" for name, v in views.items()
            if not (v and v["leader"] == primary and v["readiness"].get("is_lossless"))]


def wait_ready(case):
    """The verdict is of a moment, and an event may take a moment to show: it must last."""
    def lasts():
        done = case.lab.hactl("status")
        is_ready = done.returncode == case.exit_status
        against = doubts(case) if is_ready else []
        said.append(done.stdout + "\n".join(against))
        if against or not is_ready:
            since.clear()
            return False
        since.append(time.monotonic())
        return since[-1] - since[0] >= READY_S
    said, since = [], []
    labs.wait_for("the cluster to be ready for a failover", lasts, 40, every=0.1,
                  saw=lambda: said[-1])


def wait_agreed(node, is_ready):
    """Monitors hear the verdict of `hactl status`."""
    def heard():
        return node.metric("hawser_ready"), node.http("/readiness?of=cluster")[0]
    labs.wait_for("the metric and /readiness to agree",
                  lambda: heard() == ((1, 200) if is_ready else (0, 503)), saw=heard)


def wait_whole(case, seconds=60):
    """The primary sees all others stream, and a failover would lose nothing."""
    def streaming():
        return case.latest().sql(
            "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND "
            "application_name ~ '^hawser_[0-9_]+$'", check=False)
    labs.wait_for("all others to stream", lambda: streaming() == str(len(case.lab.nodes) - 1),
                  seconds, every=0.1, saw=lambda: case.lab.hactl("status").stdout)
    wait_ready(case)


def wait_at_rest(case):
    """Nothing of the case before is still under way: it would count against this one's bound, or
    have a command refused."""
    def rests(node):
        code, body = node.http("/hawser/explain")
        own = json.loads(body) if code == 200 else None
        if not (own and own["operation"] == "none" and own["promise"]["quiet_ms"] == 0
                and own["raft"]["leader"] not in (None, case.primary.ip)):
            raise labs.NoAnswer(body)
        return True
    lsn = case.ask(case.primary, "SELECT pg_current_wal_flush_lsn()")
    for n in case.standbys:
        labs.wait_for(f"{n.name} to replay {lsn}",
                      lambda n=n: n.sql(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t")
        labs.wait_for(f"commits to count on {n.name}",
                      lambda n=n: n.ip in case.primary.status()["sync"]["set"])
    labs.wait_for("all agents to be at rest", lambda: all(map(rests, case.lab.nodes)), every=0.1)


def lose_primary(case):
    """The power of whoever is the primary now. -> ms until another one acknowledged a write"""
    old = case.latest()
    at = labs.boottime_ns()
    old.power_off()
    if case.lab.failover == "declared":
        for n in (n for n in case.lab.nodes if n is not old):
            wait_agreed(n, False)
        type_command(case)
    begun = labs.wait_for("another node to acknowledge writes", lambda: [
        a.received for a in case.writers.acks() if a.sent > at and a.host != old.ip], 30)
    return (min(begun) - at) / 1e6


def start_all(lab):
    """As Swarm does with tasks that ended."""
    for n in lab.nodes:
        if not (n.agent and n.agent.alive()):
            n.start()


def play(run, event, within_s, command, by_hand, not_ready, **cluster):
    lab = run.cluster(failover=cluster.pop("failover", "auto"), **cluster)
    case = Case(run, lab)
    wait_at_rest(case)
    wait_whole(case)
    case.at = labs.boottime_ns()
    tidy = event(case)
    try:
        next(tidy)
        if command:
            type_command(case)
        done = labs.boottime_ns()
        case.writers.wait_acks(done, seconds=within_s + 30)
        start_all(lab)
        if not_ready:
            case.says(f"^NOT READY.*{not_ready}")
        else:
            wait_ready(case)
        wait_agreed(case.latest(), not not_ready)
        outage = labs.outage_ms(case.writers.acks(), case.at)
        took = lose_primary(case)
        for n in lab.nodes:  # with the last mile, an old primary that lost nothing streams on
            if case.wants_rewind and not n.init:
                n.start(HA_LAST_MILE=0)
                del n.env["HA_LAST_MILE"]
        start_all(lab)
        back = labs.boottime_ns()
        if by_hand:
            next(tidy, None)
        wait_whole(case)
        back = (labs.boottime_ns() - back) / 1e9
        next(tidy, None)
    finally:
        tidy.close()
    wait_whole(case)
    acks, _ = clusters.no_two_primaries_and_none_lost(case.writers, lab)
    run.note(f"no write for {outage:.0f} ms; the next primary {took:.0f} ms after the power "
             f"failure, and all stream {back:.0f} s later; {len(acks)} acknowledged, 0 lost")


# ---- the table ----

def row(event, within_s, command=False, by_hand=False, full=False, not_ready="", **cluster):
    """A case: the event, and the seconds for which it is expected to stop writes. `command`: a
    person types what the status says. `by_hand`: a server waits until an operator has tidied up.
    `full`: for --full, or by its name. `cluster`: as Run.cluster()."""
    def play_it(run):
        play(run, event, within_s, command, by_hand or not_ready, not_ready, **cluster)
    play_it.__name__ = event.__name__
    play_it.__doc__ = event.__doc__
    play_it.__module__ = event.__module__
    return (only_full if full else scenario)(play_it)
