"""Holds the conversations of conversation_script.py directly and through a gateway, and compares
the answers and the stored rows."""
import collections
import contextlib
import random
import select
import socket
import ssl
import struct
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from conversation_script import PAUSE, SYNC, WAIT, IfCopying, Leave, Script, query
from harness import check
from waiting import stretch
from wire_session import ANSWER_S, Broken

CLIENTS = 4
GAP_S = 0.001  # lets the gateway see the parts of a message one by one
LAST_ANSWERS = {"P": "1", "B": "2", "C": "3", "D": "Tn", "E": "CIs"}


class Client:
    """Reads while it writes, as a pipelining driver must, and knows which answers are due."""

    def __init__(self, session, script, is_control):
        self.sock, self.is_control = session.sock, is_control
        self.habits = set() if is_control else script.features
        self.random = random.Random(script.seed)
        self.inbox, self.outbox, self.due = bytearray(), bytearray(), collections.deque()
        self.heard, self.written, self.confirmed = [], [], set()
        self.is_skipping = self.is_copying = self.has_failed = False
        self.gaps_left, self.n_unsent = 60, 0
        self.sock.setblocking(False)

    def hear(self, kind, body):
        content = body[4:] if kind == "A" else body  # a notification names the server's process
        self.heard.append((kind, content if len(body) < 400 else zlib.crc32(body)))
        request = self.due[0].kind if self.due else "?"
        self.has_failed |= kind == "E" or (kind, body) == ("C", b"ROLLBACK\0")
        if kind == "Z":
            self.hear_ready(body)
        elif kind == "G":
            self.is_copying = True
            if request == "E" and self.due[-1] == SYNC:
                self.due.pop()  # a server ignores a Sync during COPY
        elif kind == "E" and request in LAST_ANSWERS:
            while self.due and self.due[0] != SYNC:
                self.due.popleft()
            self.is_skipping = not self.due
        elif kind in LAST_ANSWERS.get(request, ""):
            self.written += self.due.popleft().ids

    def hear_ready(self, status):
        while self.due:
            done = self.due.popleft()
            self.written += done.ids
            if done.kind in "SQF":
                break
        if status == b"I":
            self.confirmed.update(() if self.has_failed else self.written)
            self.written, self.has_failed = [], False

    def dawdles(self, habit):
        if habit not in self.habits or self.gaps_left == 0:
            return False
        self.gaps_left -= 1
        time.sleep(GAP_S)
        return True

    def read(self):
        self.dawdles("slow_reader")
        data = self.sock.recv(1 << 14)
        if not data:
            raise Broken("closed")
        self.inbox += data
        while len(self.inbox) > max(4, size := int.from_bytes(self.inbox[1:5], "big")):
            self.hear(chr(self.inbox[0]), bytes(self.inbox[5:size + 1]))
            del self.inbox[:size + 1]

    def write(self):
        """TLS must repeat an unfinished write with the same bytes."""
        if not self.n_unsent:
            self.n_unsent = (self.random.randint(1, self.random.choice((6, 90)))
                             if self.dawdles("split") else 1 << 14)
        del self.outbox[:self.sock.send(self.outbox[:self.n_unsent])]
        self.n_unsent = 0

    def exchange(self, is_done):
        seconds = ANSWER_S * stretch()
        while not is_done():
            can_read, can_write, _ = select.select([self.sock], [self.sock] * bool(self.outbox), [],
                                                   seconds)
            if not can_read and not can_write:
                raise Broken("no answer")
            try:
                if can_write and (not can_read or "slow_reader" in self.habits):
                    self.write()
                else:
                    self.read()
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError, BlockingIOError):
                pass
            except OSError as error:
                raise Broken("closed") from error

    def leave(self, step):
        """The control lets the server run all that was sent, so it stores the most rows."""
        self.outbox += step.last_bytes
        try:
            self.exchange(lambda: not self.outbox)
            if self.is_control and step.how != "stay":
                with contextlib.suppress(OSError):
                    self.sock.shutdown(socket.SHUT_WR)
            self.exchange(lambda: not self.is_control and step.how != "stay")
        except Broken as why:
            if str(why) != "closed":
                raise
        if step.how == "reset":
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def play(self, steps):
        for step in steps:
            if step == WAIT:
                self.exchange(lambda: not self.outbox and (self.is_copying or not self.due))
            elif step == PAUSE:
                self.exchange(lambda: not self.outbox)
                time.sleep(GAP_S)
            elif isinstance(step, IfCopying):
                self.play(step.steps * self.is_copying)
                self.is_copying = False
            elif isinstance(step, Leave):
                self.leave(step)
            else:
                self.outbox += step.data
                self.is_skipping &= step != SYNC
                if step.kind in "PBDECSQF" and not self.is_skipping:
                    self.due.append(step)


class Outcome(NamedTuple):
    heard: list
    confirmed: set  # the rows whose transactions the client saw succeed
    stored: collections.Counter
    fault: str


def check_known_as_idle(client, script):
    """Pgpool answers its own command only if the library has kept its count of owed answers. A huge
    batch, or a pipeline behind a failed COPY, may leave that count too high."""
    if script.has_batch or {"pipeline", "extended_copy"} <= script.features:
        return
    n_heard = len(client.heard)
    client.play([query("ROLLBACK"), WAIT, query("SHOW pool_version"), WAIT])
    if client.heard[-2][0] != "C":
        raise Broken("not known as idle")
    del client.heard[n_heard:]


def hold(session, script, judge, is_control, is_for_reads):
    client, fault = Client(session, script, is_control), ""
    try:
        client.play(script.steps)
        if "leave" not in script.features:
            if not is_control:
                check_known_as_idle(client, script)
            session.close()
    except Broken as why:
        fault = str(why)
    session.input.close()
    session.sock.close()
    judge.value(f"SELECT pg_advisory_xact_lock({script.seed})")  # the session's locks are freed
    rows = "" if is_for_reads else judge.value(
        f"WITH gone AS (DELETE FROM talk WHERE seed = {script.seed} RETURNING id)"
        " SELECT string_agg(id::text, ' ') FROM gone")
    return Outcome(client.heard, client.confirmed, collections.Counter(map(int, rows.split())),
                   fault)


def difference(script, control, through):
    lost, invented = through.confirmed - set(through.stored), through.stored - control.stored
    if through.fault or lost or invented:
        return f"{through.fault} lost {sorted(lost)[:9]}, invented {sorted(invented)[:9]}"
    for at, (right, got) in enumerate(zip(control.heard, through.heard)):
        if right != got:
            return f"answer {at} is {got}, and directly {right}"
    if "leave" not in script.features and control != through:
        return "answers or rows are missing"
    return None


def compare(connect, server, gateway, seeds, is_for_reads=False):
    """A line for each conversation that differs. `connect` takes an address and `tls`."""
    found = []

    def compare_some(own_seeds):
        with contextlib.closing(connect(server, tls=False)) as judge:
            for script in map(Script, own_seeds):
                control = hold(connect(server, tls=False), script, judge, True, is_for_reads)
                check(not difference(script, control, control),
                      f"seed {script.seed} fails directly: {control.fault} {control.heard[-3:]}")
                through = hold(connect(gateway, tls="tls" in script.features), script, judge,
                               False, is_for_reads)
                if text := difference(script, control, through):
                    found.append(f"seed {script.seed} ({sorted(script.features)}): {text}")
                if len(found) >= 10:
                    return
                judge.transcript.clear()

    with ThreadPoolExecutor(CLIENTS) as threads:
        list(threads.map(compare_some, [seeds[i::CLIENTS] for i in range(CLIENTS)]))
    return found
