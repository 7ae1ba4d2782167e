"""Runs the corpus directly and through the ports of the gateways, and compares the transcripts."""
import contextlib
import functools
import itertools
import pathlib
import re
from typing import NamedTuple

import bouncers
from clusters import wait_settled
from corpus import CASES
import gateways
from gateways import APP, SUPER, labs
from harness import ROOT, check, wait_for
from wire_session import ANSWER_S, Address, Broken, Session

PAGE = "docs/reference/gateway-differences.md"
DATABASE = "corpus"
HAPROXY_PORT, HAPROXY_READ_PORT = 5000, 5001
# A session that hangs would make the next cases fail too.
END_LEFTOVERS = """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE application_name = 'corpus' AND (wait_event = 'PgSleep' OR pid IN (
        SELECT pid FROM pg_locks WHERE relation IN ('accounts'::regclass, 'notes'::regclass)))"""


class Port(NamedTuple):
    gateway: str  # as the manual calls it, with its version
    address: Address
    is_for_reads: bool

    def __str__(self):
        return f"{self.gateway}, port {self.address.port}"


def address_of(node, port=None):
    return Address(f"{node.lab.prefix}-sw", node.ip, port or node.sql_port)


@functools.cache
def version_of(program):
    done = labs.run(program, "--version")
    return re.search(r"\d+\.\d+", done.stdout + done.stderr)[0]


def ports_of(node):
    if node in node.lab.gateways:
        name = f"Pgpool-II {version_of(gateways.PGPOOL)}"
        numbers = {gateways.PORT: False, gateways.READ_PORT: True}
    elif node in node.lab.bouncers:
        name = f"PgBouncer {version_of(bouncers.PGBOUNCER)}"
        numbers = {bouncers.PORT: False, bouncers.READ_PORT: True, bouncers.SESSION_PORT: False}
    else:
        name, numbers = "HAProxy", {HAPROXY_PORT: False, HAPROXY_READ_PORT: True}
    return [Port(name, address_of(node, number), reads) for number, reads in numbers.items()]


def listed(port, heading="What differs"):
    """The names that the manual's table has for a port. A row is
    `| GATEWAY [VERSION][: PORTS] | text | names |`."""
    section = pathlib.Path(ROOT, PAGE).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    found = set()
    for where, names in re.findall(r"^\| (.*?) \|.*\|(.*)\|$", section, re.M):
        gateway, _, numbers = where.partition(":")
        if (gateway == "all" or port.gateway.startswith(gateway)) and (
                not numbers or str(port.address.port) in numbers):
            found.update(re.findall(r"`(.*?)`", names))
    return found


def connect(address, user="app", transcript=None, password=None, **more):
    return Session(address, password or (SUPER if user == "postgres" else APP),
                   [] if transcript is None else transcript,
                   **{"user": user, "database": DATABASE, "application_name": "corpus", **more})


def server_behind(port):
    with contextlib.closing(connect(port.address, seconds=2)) as session:
        return session.value(bouncers.SERVER)


class Application:
    """What a case gets: sessions at one address, which write into one transcript."""

    def __init__(self, comparison, address, seconds):
        self.comparison, self.address, self.seeds = comparison, address, comparison.seeds
        self.seconds, self.transcript, self.sessions = seconds, [], []

    def connect(self, user="app", **more):
        self.sessions.append(connect(self.address, user, self.transcript, **more))
        self.sessions[-1].sock.settimeout(self.seconds * labs.stretch())
        return self.sessions[-1]

    def record(self, value):
        self.transcript.append(("recorded", value))

    def on_primary(self, sql):
        return self.comparison.observers[self.comparison.primary].value(sql)

    def wait_event(self, name):
        wait_for(f"a session to wait for {name}", lambda: any(
            observer.value(f"SELECT pid FROM pg_stat_activity WHERE wait_event = '{name}'")
            for observer in self.comparison.observers.values()), 20, every=0.01)


def first_difference(direct, through):
    for at, (a, b) in enumerate(itertools.zip_longest(direct, through)):
        if a != b:
            sent = [what for kind, what in direct[:at] if kind == "sent"]
            return (f"at line {at}, after {sent[-2:]!s:.900}\n"
                    f"    direct:  {direct[at:at + 3]!s:.400}\n"
                    f"    gateway: {through[at:at + 3]!s:.400}")
    return None


class Comparison:
    """Knows what direct sessions answer, on the primary and on a standby."""

    def __init__(self, lab, seeds):
        self.lab, self.seeds, self.primary, self.observers = lab, seeds, wait_settled(lab), {}
        self.primary.sql(f"CREATE ROLE app LOGIN CREATEDB PASSWORD $p${APP}$p$",
                         f"CREATE ROLE strict LOGIN PASSWORD $p${APP}$p$",
                         "ALTER ROLE strict SET default_transaction_isolation = serializable",
                         f"CREATE ROLE warned LOGIN PASSWORD $p${APP}$p$",
                         "ALTER ROLE warned SET default_text_search_config = nowhere",
                         "GRANT hawser_without_tls TO app, strict, warned",
                         "CREATE ROLE tenant_a ROLE app", f"CREATE DATABASE {DATABASE} OWNER app")
        self.primary.sql(pathlib.Path(__file__).with_name("corpus.sql").read_text(), user="app",
                         database=DATABASE)
        self.standbys = [n for n in lab.databases if n is not self.primary]
        self.observe(lab.databases)
        self.direct = {
            reads: {name: self.transcript(name, address_of(node)) for name, case in CASES.items()
                    if not (reads and case.needs_primary)}
            for reads, node in ((False, self.primary), (True, self.standbys[0]))}
        for name, transcript in self.direct[False].items():
            answers = str([line for line in transcript if line[0] != "sent"])
            check(all(text in answers for text in CASES[name].shows),
                  f"{name} does not show {CASES[name].shows} on the primary: {answers:.3000}")

    def observe(self, nodes):
        """Keeps a direct session on each server that the cases may reach."""
        for session in self.observers.values():
            session.close()
        self.observers = {n: wait_for(f"a session on {n.name}", lambda n=n: connect(
            address_of(n), "postgres", application_name="observer")) for n in nodes}

    def transcript(self, name, address, seconds=ANSWER_S):
        app = Application(self, address, seconds)
        app.on_primary("CALL start_over()")
        try:
            CASES[name](app)
        except Broken as why:
            app.record(f"broken: {why}")
            for observer in self.observers.values():
                observer.value(END_LEFTOVERS)
        finally:
            for session in app.sessions:
                session.close()
        return app.transcript

    def differences(self, port, names, seconds=ANSWER_S):
        """{case: where its answers part}"""
        found = {name: first_difference(direct, self.transcript(name, port.address, seconds))
                 for name, direct in self.direct[port.is_for_reads].items() if name in names}
        return {name: text for name, text in found.items() if text}

    def unlisted(self, port, names=CASES):
        return [f"{port}: {name} differs {text}" for name, text
                in self.differences(port, set(names) - listed(port)).items()]

    def wait_leading(self, port, without=None):
        """Until new sessions reach the right servers, several times in a row."""
        servers = self.standbys if port.is_for_reads else [self.primary]
        right = {n.ip for n in servers if n is not without}
        wait_for(f"{port} to lead to {right}",
                 lambda: all(server_behind(port) in right for _ in range(6)), every=0.2)
