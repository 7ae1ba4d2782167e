"""Sessions that wait for a renewal of the lease hear nothing until it comes, and no error."""
import select

from bench import boot_ns, wait_for
from harness import let_pass

FOR_EVER = "wait 3600000"
LARGE = 4_000_000  # bytes of one value: far more than a socket holds


def begin(bench):
    """The module's worker runs, so that each process gets the signal at the end of the lease."""
    server = bench.server()
    server.initdb()
    stub = bench.stub(server)
    stub.hold()
    stub.order("lapse 3600000")
    stub.order(FOR_EVER)
    server.start()
    server.sql("CREATE TABLE t (i int)")
    return server, stub


def expire(stub):
    """Returns when the worker has had time to notice."""
    stub.hold(100)
    wait_for("the end of the lease", lambda: boot_ns() > stub.deadline_ns())
    let_pass(1)


def drain(session):
    """Reads what the server sends, until it has been silent for half a second."""
    while select.select([session.sock], [], [], 0.5)[0] and len(session.buffer) < LARGE:
        session.buffer += session.sock.recv(LARGE)


def sessions_wait_through_a_short_lapse(bench):
    server, stub = begin(bench)
    with (server.session() as idle, server.session() as writer, server.session() as open_one,
          server.session() as reader):
        assert open_one.query("BEGIN; INSERT INTO t VALUES (1)").kind() == "ok"
        reader.start(f"SELECT repeat('x', {LARGE})")
        wait_for("the reader's answer to begin", reader.received)
        expire(stub)
        writer.start("INSERT INTO t VALUES (2)")
        open_one.start("COMMIT")
        drain(reader)
        assert len(reader.buffer) < LARGE, "an answer went on leaving without a lease"
        assert not writer.received() and not open_one.received(), "an answer without a lease"
        stub.hold()
        assert [s.collect().kind() for s in (writer, open_one, reader)] == ["ok"] * 3
        assert idle.value("SELECT sum(i) FROM t") == "3"


def a_wait_in_vain_ends_every_session_without_a_commit(bench):
    server, stub = begin(bench)
    with server.session() as idle, server.session() as writer, server.session() as reader:
        reader.start(f"SELECT repeat('x', {LARGE})")
        wait_for("the reader's answer to begin", reader.received)
        expire(stub)
        writer.start("INSERT INTO t VALUES (1)")
        stub.order("wait 300")
        assert writer.collect().kind() in ("25006", "lost")
        assert reader.collect().kind() == "lost"
        assert idle.collect(None).is_lost
    stub.hold()
    assert server.sql("SELECT count(*) FROM t") == "0"


TESTS = [sessions_wait_through_a_short_lapse, a_wait_in_vain_ends_every_session_without_a_commit]
