"""S3: a read on a standby sees every commit that was acknowledged before it, or fails."""
import concurrent.futures
import pathlib
import random
import re
import struct
import sys

from clusters import labs, wait_said, wait_settled
from harness import ROOT, check, scenario

sys.path.insert(0, f"{ROOT}/tests/cluster/fence")
import wire  # noqa: E402

FRESH = {"HA_STANDBY_READS": "fresh", "POSTGRESQL_CONF": "max_prepared_transactions=2"}
PATIENT = {**FRESH, "HA_STANDBY_READS_WAIT_MS": "600000"}  # however slow this machine is
READ = "SELECT v FROM t"
COULD_BE_STALE = "40001"
SCHEMA = f"""CREATE TABLE t (v int); INSERT INTO t VALUES (0);
    CREATE FUNCTION f() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN ({READ}); END';
    SELECT lo_from_bytea(4711, '0')"""
RR = "BEGIN ISOLATION LEVEL REPEATABLE READ"
# What the session does before the commit, and after it. The last rows that it gets are the value.
WAYS = [
    ([], [READ]),
    ([f"PREPARE p AS {READ}", "EXECUTE p"], ["EXECUTE p"]),
    (["BEGIN", READ], [READ, "COMMIT"]),
    ([RR], [READ, "COMMIT"]),
    (["BEGIN", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"], ["SELECT 1", READ, "COMMIT"]),
    ([RR, READ], [f"COMMIT; {READ}"]),
    (["SET default_transaction_isolation = 'repeatable read'"], [READ]),
    (["BEGIN"], [f"DECLARE c CURSOR FOR {READ}", "FETCH c", "COMMIT"]),
    ([], ["COPY t TO STDOUT"]),
    ([], ["SELECT f()"]),
    ([], [f"{READ} /* {'longer than a buffer ' * 1000} */"]),
]
# What a standby answers, or refuses, whatever the setting is.
STANDBY_QUERIES = [
    "", ";", "SELECT 'a;b'", "TABLE t", "SHOW transaction_read_only", "SELECT txid_current()",
    "INSERT INTO t VALUES (1)", f"{READ} FOR SHARE", "CREATE TEMP TABLE x ()", "LISTEN a",
    "BEGIN ISOLATION LEVEL SERIALIZABLE", READ, "ROLLBACK", "BEGIN READ WRITE", "ABORT", "BEGIN",
    "LOCK t IN ACCESS SHARE MODE", "SAVEPOINT s", "SELECT 1/0", READ, "ROLLBACK TO s",
    f"DECLARE h SCROLL CURSOR WITH HOLD FOR {READ}", "END", "FETCH LAST h", "CLOSE h",
    f"EXPLAIN (COSTS OFF) {READ}", "DO 'BEGIN PERFORM f(); END'", "SELECT lo_get(4711)",
    "SELEKT", "VACUUM t", "DEALLOCATE ALL", "DISCARD PLANS", "CHECKPOINT"]


def session(node, **options):
    inside = f"/proc/{node.init.pid}/root"
    return wire.Session(f"{inside}/run/hawser/.s.PGSQL.5432", **options)


def careless(node):
    return session(node, options="-c hawser.standby_reads=any")


def state_of(node):
    return next(m.get("standby_reads") for m in node.status()["members"]
                if m["address"] == node.ip)


def wait_state(node, word):
    labs.wait_for(f"reads on {node.name} to be {word}", lambda: state_of(node) == word, 60,
                  saw=lambda: state_of(node))


def cluster(run, env, **more):
    lab = run.cluster(env=env, **more)
    lab.nodes[0].sql(SCHEMA)
    for n in lab.databases[1:]:
        wait_state(n, env["HA_STANDBY_READS"])
    return lab


def delay_replay(node, ms):
    """Every read that does not wait is stale then."""
    node.alter_system(f"recovery_min_apply_delay = {ms}")


def write(node):
    return node.sql("UPDATE t SET v = v + 1 RETURNING v")


def last_value(reader, statements):
    answers = [reader.query(text) for text in statements]
    check(all(a.kind() == "ok" for a in answers), f"{statements}: {[a.text for a in answers]}")
    row = [row for a in answers for row in a.rows][-1]
    return row.decode().strip() if isinstance(row, bytes) else row[0]


def execute(reader, name):
    reader.send(b"B", b"\0" + name + b"\0" + struct.pack("!hhh", 0, 0, 0))
    reader.send(b"E", b"\0" + struct.pack("!i", 0))
    return reader.sync()


def refuses(reader, statement, why):
    answer = reader.query(statement)
    check(answer.kind() == COULD_BE_STALE and why in answer.text,
          f"{statement}: {answer.kind()} {answer.text} {answer.rows}")


def wait_waiting(node, reader):
    with careless(node) as observer:
        event = f"SELECT wait_event_type FROM pg_stat_activity WHERE pid = {reader.pid}"
        labs.wait_for("the read to wait", lambda: observer.value(event) == "Extension")


def each_way_is_fresh(writer, standby):
    for before, after in WAYS:
        with session(standby) as reader:
            for text in before:
                reader.value(text)
            value = writer.value("UPDATE t SET v = v + 1 RETURNING v")
            check(last_value(reader, after) == value, f"stale: {before} {after[0][:40]}")
    with session(standby) as reader:
        reader.send(b"P", b"named\0" + READ.encode() + b"\0" + struct.pack("!h", 0))
        reader.sync()
        for read in (lambda: execute(reader, b"named"), lambda: reader.extended(READ),
                     lambda: reader.extended(READ), lambda: execute(reader, b"")):
            value = writer.value("UPDATE t SET v = v + 1 RETURNING v")
            check(read().rows == [[value]], "stale in the extended protocol")


def each_packet_is_fresh(writer, standby):
    """The end of a snapshot and a read, in one packet or cut at places that a seed chooses."""
    dice = random.Random(1)
    ends = ["/* a /* b */ */ COMMIT", "-- c\nEND", ";COMMIT", "\fROLLBACK", "COMMIT /* snapshot */",
            f"/* {'long ' * 2000} */ COMMIT", "COMMIT AND CHAIN"]
    for end in ends:
        for form in (wire.simple, lambda text: wire.unsynced(text) + wire.SYNC):
            with session(standby) as reader:
                last_value(reader, [RR, READ])
                value = writer.value("UPDATE t SET v = v + 1 RETURNING v")
                packet = form(end) + form(READ)
                cuts = sorted(dice.sample(range(1, len(packet)), dice.choice((0, 0, 6))))
                for a, b in zip([0, *cuts], [*cuts, None]):
                    reader.sock.sendall(packet[a:b])
                    labs.let_pass(0.002)
                answer = reader.collect() and reader.collect()
                check(answer.rows == [[value]], f"stale: {end[-30:]} {cuts} {answer.text}")
    with session(standby) as reader:
        bound = wire.unsynced("COPY t TO STDOUT")
        reader.sock.sendall(bound[:-10] + wire.FLUSH)
        reader.collect(b"2")
        value = writer.value("UPDATE t SET v = v + 1 RETURNING v")
        reader.sock.sendall(bound[-10:])
        check(reader.sync().rows == [f"{value}\n".encode()], "stale at a late Execute")


def each_commit_is_seen(writer, standby):
    with session(standby) as reader:
        for commits, read, seen in [
                (["CREATE TABLE new AS SELECT 1 AS a"], "TABLE new", ["1"]),
                (["ALTER TABLE new ADD b int DEFAULT 2"], "TABLE new", ["1", "2"]),
                (["TRUNCATE new; INSERT INTO new VALUES (3, 4)"], "TABLE new", ["3", "4"]),
                (["BEGIN; UPDATE new SET a = 5; PREPARE TRANSACTION 'x'", "COMMIT PREPARED 'x'"],
                 "SELECT a FROM new", ["5"]),
                (["SET LOCAL synchronous_commit = off; UPDATE new SET a = 6"],
                 "SELECT a FROM new", ["6"]),
                (["SELECT lo_put(4711, 0, '7')"], "SELECT lo_get(4711)", ["\\x37"])]:
            for text in commits:
                writer.value(text)
            answer = reader.query(read)
            check(answer.rows == [seen], f"after {commits}: {answer.rows} {answer.text}")


@scenario
def reads_on_a_standby_see_every_acknowledged_commit(run):
    """Although its replay is late, and across a switchover."""
    lab = cluster(run, PATIENT)
    n1, n2, n3 = lab.nodes
    delay_replay(n3, 150)
    with session(n1) as writer, careless(n3) as report:
        labs.wait_for("a stale read of a session that has chosen any", lambda: writer.value(
            "UPDATE t SET v = v + 1 RETURNING v") != report.value(READ))
        each_way_is_fresh(writer, n3)
        each_packet_is_fresh(writer, n3)
        each_commit_is_seen(writer, n3)
        with session(n3) as reader:
            reader.value(READ)
            for text in STANDBY_QUERIES:
                a, b = reader.query(text), report.query(text)
                check((a.kind(), a.tags, a.rows) == (b.kind(), b.tags, b.rows), f"{text}: {a.text}")
    value = write(n1)
    check(n3.sql("SET hawser.standby_reads = fresh", READ) == value, "stale over TLS")
    delay_replay(n3, 0)
    with session(n2) as successor, session(n3) as reader:
        switch_over_under(lab, n2, [successor, reader], value)
        value = write(n2)
        check(reader.value(READ) == value, "stale after the switchover")
    labs.wait_for("the metric", lambda: n3.metric("hawser_fresh_read_waits_total") > len(WAYS))
    check(n3.metric("hawser_fresh_read_refusals_total") == 0, "a read was refused")
    wait_said(lab, "guarantee", "sees every commit")


def switch_over_under(lab, to, readers, value):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        switchover = pool.submit(lab.hactl, "switchover", to.ip, check=True)
        while not switchover.done():
            check(all(r.value(READ) == value for r in readers), "stale during the switchover")
            labs.let_pass(0.01)
        switchover.result()


@scenario
def a_standby_that_cannot_be_fresh_refuses_and_comes_back(run):
    """Its replay is paused, late or blocked, or it is cut off."""
    lab = cluster(run, {**FRESH, "HA_STANDBY_READS_WAIT_MS": "3000",
                        "POSTGRESQL_CONF": "max_standby_streaming_delay=-1"})
    n1, _, n3 = lab.nodes

    def is_back():
        wait_state(n3, "fresh")
        check(n3.http("/replica")[0] == 200, "gateways do not get it back")
        value = write(n1)
        labs.wait_for("a read", lambda: reader.query(READ).rows == [[value]])

    with session(n3) as reader:
        reader.value(READ)
        reader.value("SELECT pg_wal_replay_pause()")
        wait_state(n3, "refused")
        write(n1)
        for text in (READ, "COPY t TO STDOUT", "SELECT f()", "SELECT lo_get(4711)"):
            refuses(reader, text, "replay is paused")
        for text in ("SELECT 1", "SELECT count(*) FROM pg_stat_activity", RR, "SELECT 1"):
            reader.value(text)
        n3.sql("SELECT pg_wal_replay_resume()")
        wait_state(n3, "fresh")
        refuses(reader, READ, "could be stale")  # its snapshot is of before
        reader.value("ROLLBACK")
        is_back()

        delay_replay(n3, 600000)
        labs.wait_for("a refusal", lambda: write(n1) and reader.query(READ).error == COULD_BE_STALE)
        wait_state(n3, "refused")
        check(n3.http("/replica")[0] == 503, "gateways keep it")
        check(n3.metric("hawser_fresh_reads_failing") == 1, "no metric says so")
        check(f"{n3.ip} currently refuses reads" in n3.status()["standby_reads"]["guarantee"],
              "no status")
        delay_replay(n3, 0)
        is_back()

        last_value(reader, ["BEGIN", READ])
        n1.sql("ALTER TABLE t ADD w int")
        refuses(reader, READ, "your own transaction blocks")
        reader.value("ROLLBACK")
        is_back()

        lab.cut(n3)
        write(n1)
        refuses(reader, READ, "cannot reach a working primary")
        wait_state(n3, "refused")
        lab.heal()
        is_back()
    check(n3.metric("hawser_fresh_read_refusals_total") >= 8, "refusals are not counted")


def only_reads_wait_and_only_once(primary, standby):
    with session(standby) as reader:
        for text in ("SELECT 1", "/* ping */ SELECT 1", "-- ping", "/* a */ BEGIN", "SELECT 1",
                     "COMMIT"):
            reader.sock.sendall(wire.unsynced(text) + wire.SYNC)
            check(reader.collect().kind() == "ok", text)
        reader.value(f"{READ} /* {'x' * 1000000} */")
        reader.start(*[READ] * 1000)
        check(all(reader.collect().rows for _ in range(1000)), "a pipeline fails")
    labs.wait_for("the metric", lambda: standby.metric("hawser_fresh_read_waits_total") >= 2)
    labs.let_pass(1)
    n = standby.metric("hawser_fresh_read_waits_total")
    check(n == 2, f"{n} waits for a long statement and a pipeline")
    check("newest_commit" not in primary.log_text(), "the primary logs the questions")
    check(primary.sql("SELECT count(*) FROM pg_stat_statements WHERE query ~ 'newest_[c]'") == "0",
          "other modules see the questions")


def the_blocker_ends_before_the_bystanders(primary, standby):
    """Their wait is longer than they may be idle."""
    primary.sql("CREATE TABLE jobs ()")
    with session(standby) as report, session(standby) as plain, session(standby) as within:
        report.value("BEGIN; TABLE jobs")
        last_value(within, ["BEGIN", READ])
        primary.sql("TRUNCATE jobs")
        value = write(primary)
        plain.start(READ)
        within.value("SET idle_in_transaction_session_timeout = '1500ms'")
        for answer in (within.query(READ), plain.collect()):
            check(answer.rows == [[value]], f"a bystander gets {answer.kind()} {answer.text}")
        check("conflict with recovery" in report.query(READ).text, "the blocker goes on")


def server_without_recv(path):
    """A copy of the server that imports read() in its place, which does the same without flags."""
    original = pathlib.Path(labs.PSQL).with_name("postgres")
    said = labs.run("readelf", "-W", "-S", "--dyn-syms", str(original)).stdout
    table = int(re.search(r"DYNSYM +\w+ (\w+)", said)[1], 16)
    recv, read = (table + 24 * int(re.search(rf"(\d+):.* UND {name}@", said)[1])
                  for name in ("recv", "read"))
    program = bytearray(original.read_bytes())
    program[recv:recv + 4] = program[read:read + 4]
    path.write_bytes(program)
    path.chmod(0o755)
    return str(path), str(original)


@scenario
def fresh_reads_spare_bystanders_and_the_primary(run):
    """And a standby that cannot serve them is taken out before a read has failed there."""
    lab = cluster(run, {**FRESH, "POSTGRESQL_CONF": "log_statement=all|log_min_duration_statement=0"
                                                    "|shared_preload_libraries=pg_stat_statements"})
    n1, n2, n3 = lab.nodes
    n1.sql("CREATE EXTENSION pg_stat_statements")
    n1.wait_logged("CREATE EXTENSION pg_stat_statements")
    only_reads_wait_and_only_once(n1, n3)
    the_blocker_ends_before_the_bystanders(n1, n3)

    lab.cut(n3, [n1])
    wait_state(n3, "refused")
    check(state_of(n2) == "fresh", "the other standby is taken out too")
    lab.heal()
    wait_state(n3, "fresh")

    n3.stop_agent()
    n3.exec("mount", "--bind", *server_without_recv(pathlib.Path(lab.dir, "postgres")))
    n3.start()
    n3.wait_logged("rule=450")
    check(state_of(n3) == "refused" and n3.http("/replica")[0] == 503, "gateways keep it")
    check(n3.metric("hawser_fresh_reads_failing") == 1, "no metric says so")
    with session(n3) as reader:
        refuses(reader, READ, "cannot make a read wait")


@scenario
def a_deposed_primary_makes_no_standby_look_fresh(run):
    """The two are cut off together, and the old primary's server lives on."""
    lab = cluster(run, {**FRESH, "HA_STANDBY_READS_WAIT_MS": "1000", "HA_LAPSE_MS": "600000",
                        "HA_SYNC": "off"}, witnesses=2)
    n1, n2, n3, *witnesses = lab.nodes
    with session(n3) as reader:
        labs.wait_for("the table", lambda: reader.query(READ).rows and n2.sql(READ, check=False))
        for n in (n1, n3):
            lab.cut(n, [n2, *witnesses])
        lab.wait_primary(n2)
        value = labs.wait_for("a write", lambda: write(n2))
        refuses(reader, READ, "cannot reach a working primary")
        lab.heal()

    def read():
        return n3.sql("SET hawser.standby_reads = fresh", READ, check=False)
    check(labs.wait_for("a read", read, 120) == value, "stale after it has come back")


@scenario
def a_read_that_waits_can_be_cancelled_and_waits_through_a_promotion(run):
    """It holds up neither a stop nor a promotion."""
    lab = cluster(run, PATIENT, failover="declared")
    n1, n2, n3 = lab.nodes
    with session(n3) as reader, session(n2) as successor:
        check(reader.value(READ) == successor.value(READ) == "0", "the table is not there")
        lab.cut(n3)
        reader.start(READ)
        wait_waiting(n3, reader)
        n3.sql("SET hawser.standby_reads = 'any'", f"SELECT pg_cancel_backend({reader.pid})")
        check(reader.collect().kind() == "57014", "the wait is not cancelled")
        reader.start(READ)
        wait_waiting(n3, reader)
        n3.stop_agent()
        check(reader.collect().kind() == "57P01", "the wait does not end with its server")
        lab.heal()
        n3.start()
        wait_settled(lab)
        n1.power_off()
        successor.start(READ)
        wait_waiting(n2, successor)
        lab.hactl("switchover", n2.ip, check=True)
        lab.wait_primary(n2)
        check(successor.collect().rows == [["0"]], "the read has not waited for the promotion")
    wait_state(n3, "fresh")
    with session(n3) as reader:
        value = write(n2)
        answer = reader.query(READ)
        check(answer.rows == [[value]] and not answer.notices, f"{answer.rows} {answer.notices}")


@scenario
def without_a_primary_a_fresh_read_fails_and_any_other_goes_on(run):
    """The primary has confirmed a commit that no standby has received."""
    lab = cluster(run, {**FRESH, "HA_STANDBY_READS_WAIT_MS": "1000", "HA_SYNC": "off",
                        "HA_LEASE_MS": "4000"}, failover="declared")
    n1, n2, n3 = lab.nodes
    with session(n1) as writer, session(n3) as reader, careless(n3) as report:
        check(reader.value(READ) == "0", "the table is not there")
        lab.cut(n1)
        writer.value("UPDATE t SET v = 1")
        n1.power_off()
        labs.wait_for("the standby to know", lambda: report.value(
            "SHOW ha_fence.has_primary") == "off")
        for _ in range(3):
            refuses(reader, READ, "has no primary")
        check(report.value(READ) == "0", "a session that accepts old data gets none")
        wait_state(n3, "refused")
        check(n3.http("/replica")[0] == 200, "gateways cannot send such a session here")
        lab.heal()
        n1.start()
        lab.wait_primary(n1)
        check(labs.wait_for("a read", lambda: reader.query(READ).rows) == [["1"]], "it is stale")


@scenario
def fresh_reads_are_turned_on_while_sessions_are_open(run):
    """A cascaded standby asks the primary. A delayed one, and a role that says so, do not ask."""
    lab = cluster(run, {"HA_STANDBY_READS": "any"})
    n1, n2, n3 = lab.nodes
    done = lab.hactl("settings", "set", "HA_STANDBY_READS=newest")
    check(done.returncode != 0 and "one of: any, fresh" in done.stderr, done.stderr)
    lab.hactl("tags", "set", n3.ip, f"upstream={n2.ip}", check=True)
    labs.wait_for("the cascade", lambda: n3.sql(
        "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'") == n2.ip)
    delay_replay(n3, 300)
    with session(n3) as reader:
        labs.wait_for("the table", lambda: reader.query(READ).rows)
        check(n3.metric("hawser_fresh_read_waits_total") == 0, "a read has waited")
        lab.hactl("settings", "set", "HA_STANDBY_READS=fresh", check=True)
        wait_state(n3, "fresh")
        check(write(n1) == reader.value(READ), "an open session is stale")
    n1.sql("CREATE DATABASE reports",
           "ALTER DATABASE reports SET hawser.standby_reads = 'any'")
    with session(n3) as reader:
        reader.value(READ)
    with session(n3, database="reports") as report:
        check(report.value("SHOW hawser.standby_reads") == "any", "a database cannot choose")
    lab.hactl("tags", "set", n3.ip, "delay=1h", check=True)
    wait_state(n3, "any")
    check(f"{n3.ip} is a delayed" in n3.status()["standby_reads"]["guarantee"], "it is not said")
    with session(n3) as reader:
        reader.value("SET hawser.standby_reads = fresh")
        refuses(reader, READ, "not enabled")
