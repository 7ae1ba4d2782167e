"""Clients that keep one session and replace it, as the pool of an application does."""
import itertools
import select
import threading

from gateways import APP, labs
import wire_session as wire

NUMBERS = itertools.count(1)
PAUSE_S = 0.3  # longer than the pause in which a gateway ends a session
PIPELINE = 8


def session(lab, gateway, port=None, **more):
    address = wire.Address(f"{lab.prefix}-sw", gateway.ip, port or gateway.sql_port)
    return wire.Session(address, APP, [], seconds=60, user="app", database="shop", **more)


def sqlstate(answers):
    """Of the last error among a session's answers; None without one."""
    fields = [field for kind, body in answers if kind == "E" for field in body if field[:1] == b"C"]
    return fields[-1][1:].decode() if fields else None


def farewell(ended):
    """The SQLSTATE with which the session ends."""
    try:
        ended.read_until("never")
    except wire.Broken:
        pass
    return sqlstate(ended.transcript)


def is_ended(candidate):
    return bool(select.select([candidate.sock], [], [], 0)[0])


class Client(threading.Thread):
    """A `pausing` one looks at its session before each request. A `busy` one makes no pause, and
    one with a `pipeline` never waits for all answers. A request stores a number."""

    def __init__(self, lab, gateways, manner="pausing", port=None, statement=None):
        super().__init__(daemon=True)
        self.lab, self.gateways, self.manner, self.port = lab, gateways, manner, port
        # A pipeline of quick statements runs empty by itself now and then.
        self.statement = statement or ("INSERT INTO requests SELECT {}"
                                       + " FROM pg_sleep(0.02)" * (manner == "pipeline"))
        self.answered, self.failed, self.errors, self.unanswered = [], [], [], []
        self.over = threading.Event()
        self.session = None
        self.start()

    def connect(self):
        """Like libpq, it goes on to the next host."""
        for gateway in self.gateways[:-1]:
            try:
                return session(self.lab, gateway, self.port)
            except wire.Broken:
                pass
        return session(self.lab, self.gateways[-1], self.port)

    def request(self):
        if self.session is None or (self.manner == "pausing" and is_ended(self.session)):
            self.session = None
            self.session = self.connect()
        self.session.transcript.clear()
        while len(self.unanswered) < (PIPELINE if self.manner == "pipeline" else 1):
            self.unanswered.append(next(NUMBERS))
            try:
                self.session.send(wire.statement(self.statement.format(self.unanswered[-1])),
                                  wire.SYNC)
            except wire.Broken:
                break  # answers may still be there to read
        if "E" in dict(self.session.read_until()):
            raise wire.Broken("an error")
        self.answered.append(self.unanswered.pop(0))

    def run(self):
        while not self.over.wait(PAUSE_S if self.manner == "pausing" else 0.002):
            try:
                self.request()
            except wire.Broken as why:
                self.errors.append(self.session and sqlstate(self.session.transcript) or str(why))
                self.failed += self.unanswered
                self.session, self.unanswered = None, []

    def wait_served(self):
        before = len(self.answered)
        labs.wait_for(f"a {self.manner} client to be served",
                      lambda: len(self.answered) > before + PIPELINE * (self.manner == "pipeline"),
                      60, saw=lambda: self.errors)

    def stop(self):
        self.over.set()
        self.join(90 * labs.stretch())
        if self.session:
            self.session.close()

    kill = stop
