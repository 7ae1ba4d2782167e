"""What somebody without any secret can do to the three ports."""
import contextlib
import random
import re
import statistics
import time

import clusters
from clusters import labs
from harness import alone, check, only_full, scenario
import strangers
from strangers import say

LONG_LEASE_MS = 20000
LINES_A_MINUTE = 30


def refused(node, reason):
    found = re.search(rf'^hawser_http_refused_total.*"{reason}"}} (\d+)',
                      node.http("/metrics")[1], re.M)
    return int(found[1]) if found else 0


def took_ms(action):
    begun = time.monotonic()
    action()
    return (time.monotonic() - begun) * 1000


def scan(run, n):
    """Each first byte, with something of each class behind it; and other protocols' greetings."""
    noise = random.Random(1).randbytes
    tails = [b"", bytes(64), b"\xff" * 64, b"\r\n\r\n", b"\x1b[2J%n%s" * 9, noise(20000),
             "\u009b\u202e".encode() * 9]
    hello = strangers.client_hello()
    probes = [bytes([first]) + tails[first % len(tails)] for first in range(256)]
    probes += [head + tail for tail in tails for head in (
        hello[:5], hello[:60], hello, b"\0\0\0\x08\x04\xd2\x16\x2f", b"\0\0\0\x48\0\3\0\0",
        b"SSH-2.0-x\r\n", b"PRI * HTTP/2.0\r\n\r\n", b"GET /")]
    secrets = [n.lab.secret(name).encode() for name in ("cluster", "superuser", "replication")]
    server = n.postmaster()
    for port in (8008, 7420, 5432):
        heard = b"".join(say(n, port, probe, strangers.SOURCES[0]) for probe in probes)
        run.repelled(f"a scan of port {port} with every first byte",
                     n.agent.alive() and server.alive() and n.sql("SELECT 1") == "1"
                     and not any(word in heard for word in [b"200 OK", *secrets]),
                     f"after {len(probes)} probes the same agent and server answer")


def fill_log(run, n):
    begun = time.monotonic()
    say(n, 8008, strangers.UNSIGNED.replace(b"pause", "\u009b31m\u202e".encode()))
    n.sql("SELECT 1", user="\u009b31m\u202e", check=False)
    n.wait_logged(r"\u009b31m\u202e")
    run.repelled("terminal controls in a path and a user name",
                 not re.search("[\x1b\u009b\u202e]", n.log_text()), r"logged as \u009b31m\u202e")
    for _ in range(300):
        say(n, 8008, strangers.UNSIGNED)
    labs.wait_for("the refusals to be counted", lambda: refused(n, "denied") >= 300)
    lines = len(re.findall("ev=(http_|audit)", n.log_text()))
    run.repelled("filling the log with unsigned requests",
                 lines <= 2 * LINES_A_MINUTE * (2 + (time.monotonic() - begun) // 60),
                 f"300 are counted, in {lines} lines")


def fill_places(run, n):
    with contextlib.ExitStack() as held:
        def is_crowded():
            for _ in range(300):
                held.enter_context(strangers.connect(n, 8008, strangers.SOURCES[1]))
            answer = say(n, 8008, b"GET /primary HTTP/1.0\r\n\r\n", strangers.SOURCES[2])
            held.close()
            return refused(n, "crowded") and answer
        answer = labs.wait_for("all places to be taken", is_crowded)
    run.repelled("one address takes all places of the HTTP port", b" 200 " in answer, answer[:15])


def fill_server(run, n):
    n.sql("CREATE ROLE greedy LOGIN PASSWORD 'x'")

    def take_more():
        """A few at a time: of many at once, some would run into authentication_timeout."""
        is_full = "remaining connection slots are reserved" in n.log_text()
        for _ in range(4):
            n.lab.client_popen(labs.PSQL, f"host={n.ip} user=greedy password=x dbname=postgres",
                               "-c", "SELECT pg_sleep(600)")
        count = n.sql("SELECT count(*) FROM pg_stat_activity WHERE usename = 'greedy'")
        return is_full and count
    taken = labs.wait_for("the role to be refused", take_more)
    run.repelled("a role takes the agent's connections", int(taken) <= 32, f"it got {taken} of 40")
    for client in n.lab.popen:  # none would notice that the machine is powered off
        client.kill()


def say_nothing(run, n):
    before = len(labs.descendants(n.postmaster().pid))
    with contextlib.ExitStack() as held:
        for source in strangers.SOURCES:
            held.enter_context(strangers.connect(n, 5432, source))
        n.sql("SELECT 1")  # the postmaster accepts in order
        more = len(labs.descendants(n.postmaster().pid)) - before
    run.repelled("silent connections take PostgreSQL's processes", more < 10,
                 f"{len(strangers.SOURCES)} connections, {more} processes more")


@scenario
def a_stranger_gets_nothing_from_any_port(run):
    lab = run.cluster(nodes=1, lease_ms=LONG_LEASE_MS,
                      env={"POSTGRESQL_CONF": "max_connections=40"})
    n = lab.nodes[0]
    strangers.add_sources(lab)
    silent = {port: strangers.connect(n, port) for port in (8008, 7420, 5432)}
    say_nothing(run, n)
    fill_log(run, n)
    answer = say(n, 8008, b"GET / HTTP/1.1\r\nHost : a\r\n\r\n")
    run.repelled("a blank before a header's colon", b" 400 " in answer, answer[:24])
    check(say(n, 8008, b"GET / HTTP/1.0\r\n\r\n").count(b"Cache-Control") == 1, "a header twice")
    scan(run, n)
    fill_places(run, n)
    check(n.sql("SHOW authentication_timeout") == "30s", "a login may take longer than 30 s")
    for port, s in silent.items():
        with s:
            run.repelled(f"a silent connection stays on port {port}", not strangers.read_all(s),
                         "it was closed")
    fill_server(run, n)


def check_health(run, n):
    for who, ask in (
            ("the container", lambda: n.exec(n.haagent, "--health", env=n.full_env(),
                                             check=False).returncode == 0),
            ("a load balancer", lambda: n.http("/primary")[0] == 200)):
        ms = statistics.median(took_ms(lambda ask=ask: labs.wait_for("an answer", ask))
                               for _ in range(7))
        run.repelled(f"200 strangers on each port against the health check of {who}", True,
                     f"answered in {ms:.0f} ms")


def switch_over(lab):
    """How long it took."""
    old = clusters.wait_settled(lab)
    new = next(n for n in lab.databases if n is not old)
    return took_ms(lambda: lab.hactl("declare", new.ip, "--wait", check=True))


@contextlib.contextmanager
def half_logins(n, count, **more):
    """Each waits until it is asked for its password, or is refused, and gives none."""
    with contextlib.ExitStack() as held:
        logins = []
        for i in range(count):
            s = held.enter_context(
                strangers.connect(n, 5432, strangers.SOURCES[i % len(strangers.SOURCES)]))
            s.sendall(strangers.startup_packet(**more))
            with contextlib.suppress(ConnectionError):
                s.recv(1)
            logins.append(s)
        yield logins


def is_still_waiting(login):
    """A server that still waits for the password answers a wrong message with an error 08P01."""
    try:
        login.sendall(b"Q\0\0\0\5\0")
        return b"C08P01\0" in strangers.read_all(login)
    except ConnectionError:
        return False


@scenario
def strangers_who_begin_logins_leave_room(run):
    """More than max_connections and max_wal_senders, and no timeout ends them."""
    lab = run.cluster(nodes=2, lease_ms=LONG_LEASE_MS, env={
        "POSTGRESQL_CONF": "max_connections=40|max_wal_senders=10|authentication_timeout=600"})
    n1, n2 = lab.nodes
    strangers.add_sources(lab)
    n1.sql("CREATE ROLE app LOGIN PASSWORD $p$" + labs.PASSWORD + "$p$")
    # PostgreSQL alone would accept all of these. One connection is left for the agent's probe.
    room = 39 - int(n1.sql("SELECT sum(setting::int) FROM pg_settings"
                           " WHERE name LIKE '%reserved_connections'"))
    with half_logins(n1, room) as logins:
        check(all(map(is_still_waiting, logins)), "a login was ended although the server had room")
    with contextlib.ExitStack() as crowd:
        for n in n1, n2:
            crowd.enter_context(half_logins(n, 50))
            crowd.enter_context(half_logins(n, 15, replication="database"))
        run.repelled("unfinished logins take the applications' connections",
                     n1.sql("SELECT 1", user="app", check=False, seconds=60) == "1", "one logs in")
        run.repelled("unfinished logins against the health check",
                     n1.exec(n1.haagent, "--health", env=n1.full_env()).returncode == 0, "healthy")
        n1.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        lab.wait_healthy(60)
        run.repelled("unfinished logins take the standby's WAL sender", True, "it streams again")
        switch_over(lab)
        run.repelled("unfinished logins against a switchover", lab.wait_healthy(60) is n2,
                     "the former primary streams from the new one")


@alone
def two_hundred_strangers_on_each_port(run):
    lab = run.cluster(nodes=2, lease_ms=LONG_LEASE_MS)
    old = lab.primary()
    strangers.add_sources(lab)
    with strangers.crowd(lab, [old]):
        check_health(run, old)
        ms = switch_over(lab)
        run.repelled("200 strangers on each port against a switchover",
                     lab.wait_primary() is not old, f"done in {ms:.0f} ms")


@only_full
@alone
def strangers_cost_no_lease_and_little_time(run):
    """With the default lease, and against the same cluster without them."""
    lab = run.cluster(failover="auto")
    strangers.add_sources(lab)
    writers = run.writers(lab, threads=2)
    calm, crowded = [], []
    for _ in range(5):
        calm.append(switch_over(lab))
        n = clusters.wait_settled(lab)
        server = n.postmaster()
        with strangers.crowd(lab, [n]):
            labs.let_pass(1.5 * lab.lease_ms / 1000)
            check(server.alive() and lab.primary() is n, "the crowd cost the primary its lease")
            crowded.append(switch_over(lab))
    calm, crowded = statistics.median(calm), statistics.median(crowded)
    run.note(f"a switchover: {calm:.0f} ms, amid strangers {crowded:.0f} ms")
    delayed = sum(refused(n, "delayed") for n in lab.nodes)
    run.repelled("a flood of handshakes and reads against the lease",
                 not any("rule=318" in n.log_text() for n in lab.nodes),
                 f"no lease ran out; {delayed} requests had to wait")
    clusters.no_two_primaries_and_none_lost(writers, lab)
