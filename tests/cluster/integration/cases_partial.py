"""Faults of one link or one port that stay. Writes return all the same, by themselves or by the
command of the status, and they do so again after the primary's machine is reset.

A scenario of the matrix takes one seeded cell, and with --full each link and each port in each
direction, with each member as Raft's leader. HAWSER_SEED chooses another cell."""
import itertools
import os
import random
import re
import subprocess

from clusters import (labs, no_two_primaries_and_none_lost, raft_leader, wait_commits,
                      wait_settled)
from harness import check, let_pass, scenario, wait_for

AGENT, POSTGRES, HTTP = 7420, 5432, 8008
WRITES_AFTER_CUT_MS = 4000  # a short lease would end before a cut primary has taken one more write
ROLES = ("primary", "standby", "third")
FAULTS = ([("link", a, b) for a, b in itertools.combinations(ROLES, 2)]
          + [("one way", a, b) for a, b in itertools.permutations(ROLES, 2)]
          + [(way, role, port) for way in ("in", "out") for role in ROLES
             for port in (AGENT, POSTGRES, HTTP)])
SICK_S = 10  # HA_SICK_MS
REST_FROM_S = 60


def shut(node, way, port):
    hook, device = ("input", "iifname") if way == "in" else ("output", "oifname")
    labs.run("ip", "netns", "exec", node.ns, "nft", f"add table inet shut; add chain inet shut"
             f" {hook} {{ type filter hook {hook} priority 0; }};"
             f" add rule inet shut {hook} {device} eth0 tcp dport {port} drop")


def reopen(node):
    labs.run("ip", "netns", "exec", node.ns, "nft", "delete table inet shut", check=False)


def mend(lab):
    lab.heal()
    for n in lab.nodes:
        reopen(n)


def lead(lab, wanted):
    """Chance decides who leads Raft. A leader that restarts passes the leadership on."""
    for _ in range(30):
        wait_settled(lab)
        leader = wait_for("a leader", lambda: raft_leader(lab))
        if leader is wanted:
            return
        leader.stop_agent()
        leader.start()
    check(False, f"{wanted.name} does not become Raft's leader")


def offered(lab):
    """The last command in the first lines of the status."""
    found = re.findall(r"[Rr]un: hactl ([\w .=-]*\w)", lab.hactl("status").stdout.split("\n\n")[0])
    return found[-1].split() if found else None


class Cell:
    def __init__(self, run, lab, writers, fault, leader):
        self.run, self.lab, self.writers, self.fault = run, lab, writers, fault
        primary = wait_settled(lab)
        self.roles = dict(zip(ROLES, [primary, *(n for n in lab.nodes if n is not primary)]))
        lead(lab, self.roles[leader])
        self.name = f"{' '.join(map(str, fault))}, led by the {leader}"
        self.typed = []

    def begin(self):
        kind, role, other = self.fault
        if kind in ("in", "out"):
            shut(self.roles[role], kind, other)
        else:
            self.lab.cut(self.roles[role], [self.roles[other]], "out" if kind != "link" else None)

    def has_copies(self):
        """Of two databases, a commit that waits for a standby needs both, and their link."""
        kind, role, other = self.fault
        if len(self.lab.databases) == 3 or self.lab.env["HA_SYNC"] in ("off", "on"):
            return True
        return "third" in (role, other) or other == HTTP

    def has_writes(self):
        now = labs.boottime_ns()
        let_pass(1)
        return [a for a in self.writers.acks() if a.sent > now]

    def await_writes(self):
        """-> the gap in seconds"""
        begun = labs.boottime_ns()

        def goes_on():
            if self.has_writes():
                return True
            command = offered(self.lab) if self.lab.failover == "declared" else None
            if command and labs.boottime_ns() - begun > 2 * SICK_S * 1e9:
                self.typed.append(" ".join(command))
                self.lab.hactl(*command, *["--force"] * (command[0] == "accept"))
            return False
        let_pass(3 * self.lab.lease_ms / 1000)
        wait_for(f"writes with: {self.name}", goes_on, 120,
                 saw=lambda: self.lab.hactl("status").stdout)
        return labs.outage_ms(self.writers.acks(), begun) / 1000

    def moves(self):
        seen = [s for s in (n.status(check=False) for n in self.lab.nodes) if s]
        return max(s["reign"]["reign"] for s in seen), max(s["raft"]["term"] for s in seen)

    def play(self):
        begun = labs.boottime_ns()
        self.begin()
        gap = self.await_writes()
        if self.run.is_full:
            let_pass(max(0, REST_FROM_S - (labs.boottime_ns() - begun) / 1e9))
            before = self.moves()
            let_pass(SICK_S + 2)
            check(self.moves() == before, f"{self.name}: reign and term go on from {before}")
        self.run.note(f"{self.name}: a gap of {gap:.1f} s; typed: {self.typed or 'nothing'}")
        # With two databases, the other one may be the very member that nobody can reach.
        if len(self.lab.databases) == 3 and self.lab.env["HA_SYNC"] in ("quorum", "strict"):
            primary = self.lab.node(self.has_writes()[-1].host)
            primary.power_off()
            primary.start()
            self.await_writes()


def add_matrix(witnesses, failover, sync):
    def matrix(run):
        lab = run.cluster(nodes=3 - witnesses, witnesses=witnesses, failover=failover,
                          env={"HA_SYNC": sync, "HA_LOG_LEVEL": "info"},
                          is_sync=(failover, sync) == ("auto", "on" if witnesses else "quorum"))
        # The two standbys of three databases are alike.
        cells = list(itertools.product(FAULTS, ROLES[1:2 + witnesses]))
        random.Random(f"{matrix.__name__} {os.environ.get('HAWSER_SEED', 0)}").shuffle(cells)
        n_played = 0
        for fault, leader in cells:
            writers = run.writers(lab, threads=2, pause_us=50_000)
            cell = Cell(run, lab, writers, fault, leader)
            if cell.has_copies():
                cell.play()
                n_played += 1
            mend(lab)
            wait_settled(lab, 240)
            no_two_primaries_and_none_lost(writers, lab, may_lose=sync in ("off", "on"))
            lab.primary().sql("TRUNCATE hawser_ledger")
            if n_played and not run.is_full:
                break
    matrix.__name__ = f"lasting_faults_of_{3 - witnesses}_databases_under_{failover}_and_{sync}"
    scenario(matrix)


for shape in itertools.product((0, 1), ("auto", "declared"), ("off", "on", "quorum", "strict")):
    add_matrix(*shape)


@scenario
def a_broken_link_is_named_and_moves_the_leadership(run):
    lab = run.cluster(failover="declared")
    primary, leader = lab.primary(), raft_leader(lab)
    third = next(n for n in lab.nodes if n not in (primary, leader))
    lab.cut(primary, [leader])
    wait_for(f"{third.name} to lead Raft", lambda: raft_leader(lab) is third)
    wait_for("the metric", lambda: third.metric("hawser_broken_links") == 2)
    wait_for("the warning", lambda: f"messages from {leader.name}" in lab.hactl("status").stdout)
    primary.power_off()
    primary.start()
    lab.wait_primary(primary)
    lab.heal()
    wait_for("the warning to go", lambda: third.metric("hawser_broken_links") == 0)


@scenario
def a_primary_with_a_closed_port_gives_way_and_loses_nothing(run):
    """Asynchronous commits that no standby has got reach the successor through the agents."""
    lab = run.cluster(is_sync=False, env={"HA_SICK_MS": "3000"})
    n1 = lab.primary()
    n1.sql("CREATE TABLE t (i int)")
    for n in lab.nodes[1:]:
        shut(n, "out", POSTGRES)
    n1.sql("INSERT INTO t SELECT generate_series(1, 50000)")
    shut(n1, "in", POSTGRES)
    for n in lab.nodes[1:]:
        reopen(n)
    command = wait_for("the status to offer a switchover", lambda: offered(lab))
    check(n1.metric("hawser_sick") == 1, "the primary is not called sick")
    lab.hactl(*command, check=True)
    new = lab.wait_successor(n1)
    check(new.sql("SELECT count(*) FROM t") == "50000", "rows are lost")
    mend(lab)


@scenario
def in_a_ring_of_five_the_first_successor_takes_over(run):
    """Only the primary's neighbours have its last rows, and neither reaches a majority."""
    lab = run.cluster(nodes=5, failover="auto", env={"HA_SYNC": "quorum"})
    ring = lab.nodes
    primary = lab.primary()
    for i, n in enumerate(ring):
        lab.cut(n, [ring[(i + 2) % 5]])
    wait_for("a leader beside the primary", lambda: raft_leader(lab) in (ring[1], ring[4]), 60)
    primary.sql("CREATE TABLE t AS SELECT generate_series(1, 50000)", seconds=60)
    reign = primary.status()["reign"]["reign"]
    primary.power_off()
    new = lab.wait_successor(primary)
    check(new in ring[2:4] and new.status()["reign"]["reign"] == reign + 1,
          "a member without a majority was appointed")
    check(new.sql("SELECT count(*) FROM t") == "50000", "rows are lost")
    mend(lab)
    primary.start()
    wait_settled(lab)


@scenario
def a_successor_with_a_closed_port_gives_the_role_back(run):
    lab = run.cluster(failover="auto", env={"HA_SYNC": "quorum", "HA_SICK_MS": "3000"})
    n1, n2, n3 = lab.nodes
    lab.hactl("tags", "set", "n2", "priority=200", check=True)
    writers = run.writers(lab, threads=2)
    shut(n2, "in", POSTGRES)
    wait_for("n2 to be the first choice", lambda: all(
        m.get("switchover_rank") == 1 for n in lab.nodes for m in n.status()["members"]
        if m["address"] == n2.ip))
    n1.stop_agent()
    n1.start()
    n2.wait_logged("ev=sick ", seconds=60)
    writers.wait_acks(labs.boottime_ns(), seconds=90)
    mend(lab)
    wait_settled(lab)
    no_two_primaries_and_none_lost(writers, lab)


@scenario
def the_primary_before_brings_what_only_a_closed_port_has(run):
    """The third member lacks a commit, and the old primary has WAL beyond its successor's fork."""
    lab = run.cluster(lease_ms=WRITES_AFTER_CUT_MS, env={"HA_SICK_MS": "3000"})
    n1, n2, n3 = lab.nodes
    wait_commits(lab, "held")
    shut(n2, "in", POSTGRES)
    lab.cut(n1, [n3])
    n1.sql("CREATE TABLE t AS SELECT generate_series(1, 1000) AS i")
    lab.cut(n1)
    n1.sql("SET synchronous_commit = local; CREATE TABLE beyond ()", check=False)
    n1.power_off()
    wait_for("n2 to take over", lambda: n2.http("/primary")[0] == 200)
    check(n3.sql("SELECT to_regclass('t')") == "", "the third member has got the commit")
    lab.heal()
    n1.start()
    new = wait_for("a primary that its standbys reach",
                   lambda: next((n for n in (n1, n3) if n.http("/primary")[0] == 200), None), 90)
    new.sql("INSERT INTO t VALUES (0)")
    check(new.sql("SELECT count(*) FROM t") == "1001", "rows are lost")
    mend(lab)
    wait_settled(lab)


@scenario
def commits_that_wait_leave_room_for_the_standby_that_they_wait_for(run):
    """They are a superuser's, which takes the reserved connections too."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", lease_ms=WRITES_AFTER_CUT_MS,
                      env={"HA_SYNC": "quorum", "POSTGRESQL_CONF": "max_connections=20"})
    n1, n2, _ = lab.nodes
    wait_commits(lab, "held")
    n1.sql("CREATE TABLE t (i int)")
    lab.cut(n1)
    n1.sql("SET synchronous_commit = local; INSERT INTO t VALUES (0)", check=False)
    n1.power_off()
    wait_for("n2 to take over", lambda: n2.http("/primary")[0] == 200)
    lab.heal()  # not earlier, because the kernel would still deliver the last commit
    clients = []

    def is_full():
        clients.append(lab.client_popen(labs.PSQL, "-Xh", n2.ip, "-U", "postgres", "-c",
                                        "INSERT INTO t VALUES (1)"))
        try:
            return clients[-1].wait(0.3) != 0
        except subprocess.TimeoutExpired:
            return False
    wait_for("a login to be refused", is_full, every=0)
    n1.start()
    wait_for("the commits to end", lambda: all(c.poll() is not None for c in clients), 120)
    check(int(n2.sql("SELECT count(*) FROM t WHERE i = 1")) >= 10, "too few commits have waited")
    check("rewound" in n1.log_text(), "n1 has needed no ordinary connection")
