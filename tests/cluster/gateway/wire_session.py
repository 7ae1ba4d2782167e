"""A client that speaks PostgreSQL's protocol and keeps a transcript of the answers.

A driver would hide what a gateway can get wrong: the order of messages, named portals, Flush, and
the state of the transaction after each step.
"""
import contextlib
import re
import socket
import ssl
import struct
from typing import NamedTuple

from polling import socket_in
import scram_client
from waiting import NoAnswer, stretch

ANSWER_S = 15
PROTOCOL, CANCEL_REQUEST, TLS_REQUEST = 196608, 80877102, 80877103
CLEARTEXT, SASL, SASL_CONTINUE = 3, 10, 11
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
DIRECT_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # for a session that does not ask for TLS
DIRECT_TLS.check_hostname, DIRECT_TLS.verify_mode = False, ssl.CERT_NONE
DIRECT_TLS.set_alpn_protocols(["h2", "postgresql"])


class Address(NamedTuple):
    namespace: str  # of the client
    host: str
    port: int

    def connect(self, seconds):
        sock = socket_in(self.namespace)
        sock.settimeout(seconds * stretch())
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.connect((self.host, self.port))
        return sock


class Broken(NoAnswer):
    """The session has ended, or hangs."""


def strings(*texts):
    return b"".join((t if isinstance(t, bytes) else t.encode()) + b"\0" for t in texts)


def message(kind, body=b""):
    return kind.encode() + struct.pack("!i", len(body) + 4) + body


def counted(values):
    return struct.pack("!h", len(values)) + b"".join(
        struct.pack("!i", -1) if v is None else struct.pack("!i", len(v)) + v
        for v in (None if v is None else str(v).encode() for v in values))


def query(sql):
    return message("Q", strings(sql))


def parse(sql, name=""):
    return message("P", strings(name, sql) + b"\0\0")


def bind(*values, name="", portal="", binary=False):
    return message("B", strings(portal, name) + b"\0\0" + counted(values)
                   + struct.pack("!hh", 1, binary))


def describe(kind, name=""):
    return message("D", strings(kind + name))


def execute(portal="", rows=0):
    return message("E", strings(portal) + struct.pack("!i", rows))


def close(kind, name):
    return message("C", strings(kind + name))


def call(oid, *values):
    return message("F", struct.pack("!ih", oid, 0) + counted(values) + b"\0\0")


def prepared(name, *values, binary=False):
    """What libpq sends to run a prepared statement, without the Sync."""
    return bind(*values, name=name, binary=binary) + describe("P") + execute()


def statement(sql, *values, binary=False):
    return parse(sql) + prepared("", *values, binary=binary)


SYNC, FLUSH = message("S"), message("H")


def columns(body):
    """Names, types and formats. The OID of a new table differs from run to run."""
    found, rest = [], body[2:]
    while rest:
        name, rest = rest.split(b"\0", 1)
        found.append((name, *struct.unpack("!ihih", rest[6:18])))
        rest = rest[18:]
    return found


def start_tls(sock):
    sock.sendall(message("", struct.pack("!i", TLS_REQUEST)))
    sock.recv(1)
    return TLS.wrap_socket(sock)


class Session:
    def __init__(self, address, password, transcript, tls=True, seconds=ANSWER_S,
                 protocol=PROTOCOL, **startup):
        self.address, self.transcript = address, transcript
        self.error_fields = b"SCM"  # the severity, the SQLSTATE and the text
        self.parameters, self.notifications, self.key = {}, [], b""
        with self.watching():
            self.sock = address.connect(seconds)
            if isinstance(tls, ssl.SSLContext):
                self.sock = tls.wrap_socket(self.sock)
            elif tls:
                self.sock = start_tls(self.sock)
        self.input = self.sock.makefile("rb")
        self.send(message("", struct.pack("!i", protocol) + strings(*sum(startup.items(), ()), "")))
        self.log_in(password.encode())

    @contextlib.contextmanager
    def watching(self):
        try:
            yield
        except OSError as error:
            raise Broken("no answer" if isinstance(error, TimeoutError) else "closed") from error

    def log_in(self, password):
        scram = scram_client.Exchange()
        while (answer := self.read_until("RZ")[-1])[0] == "R":
            method, challenge = struct.unpack("!i", answer[1][:4])[0], answer[1][4:]
            if method == CLEARTEXT:
                self.send(message("p", strings(password)))
            elif method == SASL:
                self.send(message("p", scram.begin()))
            elif method == SASL_CONTINUE:
                self.send(message("p", scram.prove(password, challenge)))

    def send(self, *messages):
        with self.watching():
            self.sock.sendall(b"".join(messages))

    def record(self, kind, body):
        """Notifications and parameters may arrive at any moment, so they are kept apart."""
        if kind in "EN":
            wanted = self.error_fields if kind == "E" else b"SCMDH"
            self.transcript.append((kind, sorted(f for f in body.split(b"\0")
                                                 if f and f[0] in wanted)))
        elif kind == "S":
            self.parameters.update([body.split(b"\0")[:2]])
        elif kind == "A":
            self.notifications.append(body[4:])
        elif kind == "K":
            self.key = body
        elif kind != "R":
            self.transcript.append((kind, columns(body) if kind == "T" else body))

    def read_until(self, kinds="Z"):
        """The messages up to the first of those kinds, each as (kind, body)."""
        answers = []
        with self.watching():
            while not answers or answers[-1][0] not in kinds:
                head = self.input.read(5)
                if len(head) < 5:
                    raise Broken("closed")
                answers.append((chr(head[0]), self.input.read(int.from_bytes(head[1:], "big") - 4)))
                self.record(*answers[-1])
        return answers

    def exchange(self, *messages, until="Z"):
        self.transcript.append(("sent", [re.sub(rb"[^ -~]+", b".", m[:100]) for m in messages]))
        self.send(*messages)
        return self.read_until(until)

    def simple(self, *texts):
        """Each text is one message of the simple protocol."""
        for sql in texts:
            self.exchange(query(sql))

    def extended(self, *texts):
        for sql in texts:
            self.exchange(statement(sql), SYNC)

    def value(self, sql):
        """The one column of the last row, or None. The statement must succeed."""
        answers = dict(self.exchange(query(sql)))
        if "E" in answers:
            raise Broken(f"{sql}: {answers['E']}")
        return answers["D"][6:].decode() if "D" in answers else None

    def cancel(self, tls=False):
        with self.watching(), self.address.connect(ANSWER_S) as plain, \
                start_tls(plain) if tls else plain as sock:
            sock.sendall(message("", struct.pack("!i", CANCEL_REQUEST) + self.key))
            sock.recv(1)

    def close(self):
        with contextlib.suppress(Broken):
            self.send(message("X"))
        self.input.close()
        self.sock.close()
