"""Seeded conversations of PostgreSQL's protocol: valid, but unlike those of any one driver."""
import itertools
import random
from typing import NamedTuple

import wire_session as wire

# The value v of a row decides its fate: 1 fails at once, 2 and 3 at the commit, 4 gives a notice.
SCHEMA = """
CREATE TABLE talk (seed int, id int, v int CHECK (v <> 1));
CREATE INDEX ON talk (seed);
CREATE FUNCTION say(v int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
    IF v = 2 THEN RAISE foreign_key_violation; ELSIF v = 3 THEN RAISE serialization_failure; END IF;
    RAISE NOTICE 'v %', v;
    RETURN v;
END $$;
CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    PERFORM say(NEW.v);
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON talk INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.v > 1) EXECUTE FUNCTION late()"""
# What an earlier client of the same connection could have left.
STATE = ("SELECT current_setting('TimeZone'), current_setting('DateStyle'),"
         " (SELECT count(*) FROM pg_prepared_statements),"
         " (SELECT count(*) FROM pg_listening_channels())")
# How likely a conversation is to use each feature.
FEATURES = {
    **dict.fromkeys(
        "parse_error bind_error execute_error commit_error conflict unknown_name query_before_sync "
        "flush extra_sync portal named copy extended_copy wide notice setting notify empty call "
        "split slow_reader leave".split(), 0.17),
    "batch": 0.02, "pipeline": 0.5, "transaction": 0.4, "simple": 0.4, "tls": 0.5}
VALUES = {"bind_error": "x", "execute_error": 1, "commit_error": 2, "conflict": 3, "notice": 4}
INT4_DIVIDE = 154


class Send(NamedTuple):
    data: bytes  # one message
    ids: tuple = ()  # of the rows that it writes

    @property
    def kind(self):
        return chr(self.data[0])


class IfCopying(NamedTuple):
    """Sent only if the server has begun a COPY."""
    steps: list


class Leave(NamedTuple):
    last_bytes: bytes
    how: str  # close, reset, or stay until the other side closes


WAIT, PAUSE = "wait for the answers", "send, but do not wait"
SYNC, FLUSH = Send(wire.SYNC), Send(wire.FLUSH)


def query(sql, ids=()):
    return Send(wire.query(sql), ids)


class Script:
    """`steps` depend on the seed alone. The session holds the advisory lock of its seed."""

    def __init__(self, seed):
        self.seed, self.random, self.ids = seed, random.Random(seed), itertools.count(1)
        self.features = {name for name, odds in FEATURES.items() if self.random.random() < odds}
        self.insert = f"INSERT INTO talk VALUES ({seed}, $1, $2)"
        self.has_batch = False
        self.steps = [Send(wire.parse(f"{STATE}, pg_advisory_lock({seed})")), Send(wire.bind()),
                      Send(wire.execute()), SYNC, WAIT]
        if "named" in self.features:
            self.steps += [Send(wire.parse(self.insert, "put")), SYNC, WAIT]
        if "notify" in self.features:
            self.steps += [query(f"LISTEN c{seed}"), WAIT]
        body = self.body()
        self.steps += (self.cut(body) if "leave" in self.features
                       else body + [WAIT, query("SELECT 'end'"), WAIT])

    def uses(self, feature, odds=0.3):
        return feature in self.features and self.random.random() < odds

    def one_of(self, *choices):
        return self.random.choice(choices)

    def value(self):
        return next((v for feature, v in VALUES.items() if self.uses(feature, 0.2)), 0)

    def extended(self, sql, ids=(), *values):
        return [Send(wire.parse(sql)), *self.one_of([], [], [Send(wire.describe("S"))]),
                Send(wire.bind(*values)), *self.one_of([], [Send(wire.describe("P"))]),
                Send(wire.execute(), ids)]

    def text(self):
        """A statement, and the rows that it writes."""
        special = {
            "parse_error": ("SELEC 1", "SELECT nothing FROM talk"), "empty": ("", "-- nothing"),
            "execute_error": ("SELECT 6 / (3 - g) FROM generate_series(1, 5) g",),
            "conflict": ("SELECT say(3)",), "notify": (f"NOTIFY c{self.seed}, 'hello'",),
            "notice": ("SELECT say(g) FROM generate_series(4, 6) g",),
            "setting": ("SET TimeZone = 'Asia/Tokyo'", "SET DateStyle = German", "SHOW TimeZone"),
            "wide": (f"SELECT '{'w' * self.random.randrange(70000)}'",),
            "slow_reader": ("SELECT repeat(g::text, 50000) FROM generate_series(1, 9) g",)}
        for feature, choices in special.items():
            if self.uses(feature, 0.2):
                return self.one_of(*choices), ()
        if self.random.random() < 0.3:
            return f"SELECT count(*), sum(id) FROM talk WHERE seed = {self.seed}", ()
        row = next(self.ids)
        sql = self.insert.replace("$1", str(row)).replace("$2", f"'{self.value()}'")
        return sql + self.one_of("", " RETURNING id"), (row,)

    def portal(self, name):
        fetch = [Send(wire.execute(name, self.random.randint(1, 4))),
                 *self.one_of([], [FLUSH, WAIT])]
        return [Send(wire.parse("SELECT generate_series(1, 7)", name)),
                Send(wire.bind(name=name, portal=name)), *fetch * self.random.randint(1, 3),
                Send(wire.close("P", name))]

    def statement(self):
        row = next(self.ids)
        if self.uses("unknown_name", 0.2):
            return self.one_of([Send(wire.bind(name="none")), Send(wire.execute())],
                               [Send(wire.execute("none"))], [Send(wire.close("S", "none"))])
        if self.uses("query_before_sync"):
            return [query(*self.text())]
        if self.uses("call"):
            return [Send(wire.call(INT4_DIVIDE, 6, self.one_of(0, 2)))]
        if self.uses("named", 0.6):
            return [Send(wire.bind(row, self.value(), name="put")), Send(wire.execute(), (row,))]
        if self.uses("portal"):
            return self.portal(f"p{row}")
        if self.random.random() < 0.4:
            return self.extended(self.insert, (row,), row, self.value())
        return self.extended(*self.text())

    def copy(self, is_extended):
        is_in = self.random.random() < 0.6
        sql = "COPY talk FROM STDIN" if is_in else "COPY (SELECT generate_series(1, 50)) TO STDOUT"
        start = self.extended(sql) + [SYNC] if is_extended else [query(sql)]
        data = [Send(wire.message("d", f"{self.seed}\t{row}\t{self.value()}\n".encode()))
                for row in itertools.islice(self.ids, self.random.randint(0, 4))]
        end = Send(self.one_of(*[wire.message("c")] * 3, wire.message("f", b"no\0")))
        return start + [WAIT, IfCopying(data + [end] + [SYNC] * is_extended)] * is_in

    def batch(self):
        """More bytes in each direction than the sockets hold, or very many messages."""
        padding, n = self.one_of(("b" * 20000, 1200), ("b", 3000))
        steps = [Send(wire.parse(f"{self.insert} RETURNING $3::text"))]
        for row in itertools.islice(self.ids, n):
            steps += [Send(wire.bind(row, 0, padding)), Send(wire.execute(), (row,))]
        return steps + [SYNC]

    def request(self):
        if not self.has_batch and self.uses("batch", 0.5):
            self.has_batch = True
            return self.batch()
        for feature in "copy", "extended_copy":
            if self.uses(feature):
                return self.copy(is_extended=feature == "extended_copy")
        if self.uses("simple", 0.4):
            texts, ids = zip(*(self.text() for _ in range(self.one_of(1, 1, 2))))
            return [query("\n;".join(texts), sum(ids, ()))]
        steps = []
        for _ in range(self.one_of(1, 1, 2, 4)):
            steps += self.statement()
            if self.uses("flush", 0.5):
                steps += self.one_of([FLUSH], [FLUSH, WAIT])
        return steps + [SYNC] * (1 + self.uses("extra_sync"))

    def control(self, sql):
        return [query(sql)] if self.uses("simple", 0.7) else self.extended(sql) + [SYNC]

    def body(self):
        steps = []
        for _ in range(self.random.randint(3, 7)):
            parts = [self.request()]
            if self.uses("transaction", 0.4):
                parts = [self.control("BEGIN"), *parts, self.request(),
                         self.control(self.one_of("COMMIT", "COMMIT", "ROLLBACK"))]
            for part in parts:
                steps += part
                steps += self.one_of([], [], [PAUSE]) if "pipeline" in self.features else [WAIT]
        return steps

    def cut(self, steps):
        """The client leaves before any step, or at any byte of a message."""
        at = self.random.randrange(len(steps))
        data = steps[at].data if isinstance(steps[at], Send) else wire.message("d", b"1\t2\t0\n")
        part = data[:self.one_of(self.random.randrange(len(data)), len(data) - 5, len(data) - 1)]
        false_length = data[:1] + self.one_of(b"\0\0\0\3", b"\0\0\0\0", b"\xff" * 4)
        return steps[:at] + [self.one_of(
            Leave(part, "close"), Leave(part, "reset"), Leave(wire.message("X"), "close"),
            Leave(wire.message("X"), "stay"), Leave(false_length, "stay"))]
