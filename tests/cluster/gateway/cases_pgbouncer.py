"""PgBouncer: who may log in, where each port leads, a failover, and the gateway's own life.

Most scenarios share three databases and one gateway. Nobody is promoted unless a scenario declares
it, so "while there is no primary" lasts for as long as a slow machine needs.
"""
import concurrent.futures
import contextlib
import os
import resource
import signal
import subprocess
import sys
import time

from bouncers import PORT, READ_PORT, SERVER, SESSION_PORT
from gatewaylab import SHARED, claim, freeze, new_lab, others, share
from gateways import labs
from harness import Skip, check, only_full, scenario
import rest

HERE = os.path.dirname(os.path.abspath(__file__))
LEASE_MS = 6000
ROW = f"INSERT INTO rows DEFAULT VALUES RETURNING ({SERVER})"


def found(lab):
    lab.up()
    lab.start()
    lab.wait_healthy().sql("CREATE TABLE rows (id serial PRIMARY KEY)")
    lab.start_gateways()
    return lab


def patient_lab(run, nodes):
    lab = new_lab(run, nodes=nodes, gateways=0, bouncers=1, lease_ms=LEASE_MS, failover="declared",
                  env={"HA_SICK_MS": "0", "HA_PAUSE_MS": "30000"})
    lab.bouncers[0].env["HA_WAIT_MS"] = "600000"
    return lab


def shared(run):
    if SHARED["lab"] is None:
        SHARED["lab"] = patient_lab(run, 3)
        SHARED["lab"].is_kept = False
        found(SHARED["lab"])
    lab = SHARED["lab"]
    rest.wait(lab)
    lab.bouncers[0].wait_right()
    return lab


def sharing(function):
    return share(shared, function)


@contextlib.contextmanager
def restarted(b, **changes):
    """The gateway with other variables, for a while."""
    before = dict(b.env)
    b.power_off()
    b.start(**changes)
    b.wait_right()
    yield
    b.power_off()
    b.env = before
    b.start()


class Session:
    """psql through a gateway, a statement at a time. `env` is libpq's: PGUSER and the like."""

    def __init__(self, b, port=PORT, **env):
        self.path = f"{b.dir}/session-{len(b.lab.writers)}.txt"
        self.n_sent = 0
        with open(self.path, "wb") as out:
            self.p = subprocess.Popen(
                ["ip", "netns", "exec", f"{b.lab.prefix}-sw", labs.PSQL, "-XAtqw", "-p", str(port)],
                stdin=subprocess.PIPE, stdout=out, stderr=out, bufsize=0,
                env={**os.environ, "PGUSER": "postgres", "PGDATABASE": "postgres",
                     "PGHOST": "pgbouncer", "PGHOSTADDR": b.ip,
                     "PGPASSWORD": b.lab.secret("superuser"), **env}, start_new_session=True)
        b.lab.writers.append(self)

    def send(self, text):
        self.n_sent += 1
        with contextlib.suppress(BrokenPipeError):  # answer() tells why
            self.p.stdin.write(f"{text};\n\\echo <end>\n".encode())
        return self

    def answer(self):
        """What the last statement has printed, or why the session has ended."""
        def parts():
            with open(self.path, encoding="utf-8", errors="replace") as f:
                return f.read().split("<end>")
        labs.wait_for("an answer", lambda: self.p.poll() is not None or len(parts()) > self.n_sent,
                      90, every=0.01)
        return parts()[:self.n_sent][-1].strip()

    def ask(self, text):
        return self.send(text).answer()

    def kill(self):
        self.p.kill()
        self.p.wait()
        self.p.stdin.close()


def once(b, text, port=PORT, **env):
    session = Session(b, port, **env)
    said = session.ask(text)
    session.kill()
    return said


def expect(said, wanted):
    check(wanted in said, f"wanted {wanted!r}, got {said!r}")


def wait_reads(b, nodes):
    labs.wait_for(f"reads to go to {[n.name for n in nodes]}",
                  lambda: b.hosts(READ_PORT) == {n.ip for n in nodes}, 60, every=0.1,
                  saw=lambda: b.hosts(READ_PORT))


def pooler(b, port):
    """The PgBouncer of that port."""
    for pid in labs.children(b.agent.pid):
        with open(f"/proc/{pid}/cmdline", "rb") as f:
            if f"pgbouncer-{port}.ini".encode() in f.read():
                return labs.Process(pid)
    raise labs.NoAnswer(f"no PgBouncer has port {port}")


# ---- who may log in ----

@sharing
def pgbouncer_lets_in_the_roles_that_postgresql_would(_run, lab):
    """Created, altered, locked, expired, dropped; odd names and passwords; a new database."""
    b, p = lab.bouncers[0], lab.primary()

    def login(user, password, port=PORT, **env):
        return once(b, "SELECT 'in as ' || current_user", port, PGUSER=user, PGPASSWORD=password,
                    **env)
    for name, password in (("Mixed Case", "it's \"$x\" \\ :;"), ("o'q\"; --", "p\u00e4ss \u5bc6"),
                           ("\u00f1and\u00fa", "x" * 200), ("n" * 63, "md5"), ("app", "one")):
        quoted = name.replace('"', '""')
        p.sql(f'CREATE ROLE "{quoted}" LOGIN PASSWORD $p${password}$p$')
        expect(login(name, password), f"in as {name}")
        expect(login(name, password + "!"), "authentication failed")
    labs.wait_for("the role to read", lambda: login("app", "one", READ_PORT) == "in as app")
    p.sql("CREATE DATABASE \"new one\" TEMPLATE template0")
    labs.wait_for("a login to the new database",
                  lambda: login("app", "one", PGDATABASE="new one") == "in as app", 60, every=0.2)
    p.sql("ALTER ROLE app PASSWORD 'two'")
    expect(login("app", "one"), "authentication failed")
    for lock in ("ALTER ROLE app NOLOGIN", "ALTER ROLE app VALID UNTIL '2001-01-01'",
                 "ALTER ROLE app PASSWORD NULL",
                 "SET password_encryption = md5; ALTER ROLE app PASSWORD 'two'", "DROP ROLE app"):
        p.sql("ALTER ROLE app LOGIN VALID UNTIL 'infinity' PASSWORD 'two'")
        expect(login("app", "two"), "in as app")  # so the pool has a connection of this role
        p.sql(lock)
        expect(login("app", "two"), "FATAL")
    for database in ("pgbouncer", "template1"):
        expect(once(b, "SHOW VERSION", PGDATABASE=database), "FATAL")
    expect(login("pgbouncer", "x", PGDATABASE="pgbouncer"), "FATAL")
    expect(p.sql("SELECT count(*) = 0 FROM pg_stat_activity WHERE datname = 'template1' "
                 f"AND client_addr = '{b.ip}'"), "t")
    kept = b.exec("grep", "-r", "-D", "skip", "", "/run/hapool").stdout + b.log_text()
    check(not [s for s in labs.SECRETS if lab.secret(s) in kept], "a file or the log has a secret")


@sharing
def pgbouncer_has_verified_tls_on_both_sides(_run, lab):
    """Required of clients when it is asked for; a server of another CA gets no connection."""
    b = lab.bouncers[0]
    ca = f"{b.dir}/ca.crt"
    labs.write_private(ca, lab.primary().exec("cat", "/run/hawser/tls/ca.crt").stdout)
    behind = "SELECT 'tls ' || ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
    lab.primary().sql("GRANT hawser_without_tls TO postgres")
    expect(once(b, behind, PGSSLMODE="disable"), "tls true")
    with restarted(b, HA_CLIENT_TLS="required"):
        for port in (PORT, READ_PORT):
            expect(once(b, behind, port, PGSSLMODE="verify-full", PGSSLROOTCERT=ca), "tls true")
            expect(once(b, behind, port, PGSSLMODE="disable"), "SSL required")
        b.exec("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=other",
               "-keyout", "/dev/null", "-out", "/run/hapool/ca.crt")
        for command in ("RELOAD", "RECONNECT"):
            b.console(command)
        Session(b).send(behind)
        b.wait_logged("certificate verify failed", seconds=60)


@sharing
def pgbouncer_takes_settings_and_refuses_wrong_ones_by_name(_run, lab):
    """The installed PgBouncer judges names and values; prepared statements where it has them."""
    b = lab.bouncers[0]
    for name, value, words in (
            ("PGBOUNCER_CONF", "default_pool_size=3|pool_sise=3", "pool_sise=3: PgBouncer 1."),
            ("PGBOUNCER_CONF", "pool_mode=fast", "does not accept this value"),
            ("PGBOUNCER_CONF", "AUTH_TYPE=trust", "auth_type cannot be set here"),
            ("PGBOUNCER_CONF", "verbose=0\nauth_type=trust", "control character"),
            ("PGBOUNCER_CONF", "%include /etc/passwd", "entry 1"),
            ("PGBOUNCER_CONF", "verbose=0|verbose=1", "twice"),
            ("PGBOUNCER_CONF", "server_tls_sslmode=disable", "set it to verify-full"),
            ("PGBOUNCER_PORT", "0", "65535"), ("PGBOUNCER_READ_PORT", PORT, "the same"),
            ("PGBOUNCER_SESSION_PORT", READ_PORT, "PGBOUNCER_READ_PORT uses the same port"),
            ("PGBOUNCER_PEERS", "a,b:6432", "b:6432 is not"), ("PGBOUNCER_PEERS", "a'b", "a'b"),
            ("HA_WAIT_MS", "soon", "whole number"), ("HA_CLIENT_TLS", "yes", "required"),
            ("HA_GATEWAY", "pgcat", "pgbouncer"), ("HAPOOL_PGBOUNCER", "/bin/true", "cannot run"),
            ("HA_POOLER_SECRET_FILE", "", "not set"), ("HA_TLS_CA_FILE", "/nowhere", "")):
        done = b.hapool("--check", **{name: value})
        check(done.returncode == 1 and name in done.stderr and words in done.stderr,
              f"{name}={value}: {done.stdout}{done.stderr}")
    with restarted(b, PGBOUNCER_CONF=" default_pool_size = 2 |server_tls_sslmode=verify-full|"):
        labs.wait_for("reads to go to a standby",
                      lambda: lab.primary().ip not in b.hosts(READ_PORT))
        has = {row["key"]: row["value"] for row in b.console("SHOW CONFIG", READ_PORT)}
        check(has["default_pool_size"] == "2" and has["pool_mode"] == "transaction", f"{has}")
        labs.wait_for("a standby", lambda: lab.primary().ip not in b.hosts(READ_PORT), 60)
        expect(once(b, "SELECT 'standby ' || pg_is_in_recovery()", READ_PORT), "standby true")
        lab.client(f"{labs.BIN}/pgbench", "-n", "-h", b.ip, "-p", str(PORT), "-Upostgres", "-c6",
                   "-t5", "-f-", "-Mprepared" if "max_prepared_statements" in has else "-Mextended",
                   "postgres", input="SELECT :client_id::int", timeout=60,
                   env={**os.environ, "PGPASSWORD": lab.secret("superuser")})


# ---- where the ports lead ----

@sharing
def pgbouncer_reads_own_writes_and_stale_ones_only_on_request(_run, lab):
    """While no standby replays anything. The read port uses them all, and lets a lost one go."""
    b = lab.bouncers[0]
    standbys = others(lab, lab.primary())
    wait_reads(b, standbys)
    for n in standbys:
        n.sql("SELECT pg_wal_replay_pause()")
    pair = ("INSERT INTO rows DEFAULT VALUES RETURNING id \\gset\n"
            "SELECT count(*) FROM rows WHERE id = :id;\n")
    check(once(b, 200 * pair).split() == 200 * ["1"], "a session missed its own row")
    for n in standbys:
        n.sql("SELECT pg_wal_replay_resume()")
    readers = {}

    def are_spread():
        session = Session(b, READ_PORT)
        readers[session.ask(f"BEGIN; {SERVER}")] = session
        # The primary stands in for as long as both standbys count as paused.
        return set(readers) >= {n.ip for n in standbys}
    labs.wait_for("a transaction on each standby", are_spread, 60, saw=lambda: list(readers))
    expect(once(b, ROW, READ_PORT), "read-only transaction")
    lost, kept = standbys
    lab.cut(lost, [b])
    lost.power_off()
    expect(readers[lost.ip].ask(SERVER), "connection to server was lost")
    expect(readers[kept.ip].ask(SERVER), kept.ip)
    lab.heal()
    lost.start()
    wait_reads(b, standbys)
    for session in lab.writers:
        session.kill()


def reader_on(b, node):
    """A session of the read port, in a transaction on that standby."""
    def found():
        session = Session(b, READ_PORT)
        return session if session.ask(f"BEGIN; {SERVER}") == node.ip else elsewhere.append(session)
    elsewhere = []
    reader = labs.wait_for(f"a transaction on {node.name}", found, 60)
    for session in elsewhere:
        session.ask("COMMIT")
        session.kill()
    return reader


@sharing
def pgbouncer_moves_readers_before_their_standby_stops(_run, lab):
    """hactl restart, then SIGTERM: the stop waits for a transaction, the next runs elsewhere."""
    b = lab.bouncers[0]
    n, other = standbys = others(lab, lab.primary())
    said = len(n.log_text())
    for stop in (lambda: lab.hactl("restart", n.ip, check=True)), n.stop_agent:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            wait_reads(b, standbys)
            reader, server = reader_on(b, n), n.postmaster()
            stopping = pool.submit(stop)
            labs.wait_for("the read port to leave it", lambda: b.hosts(READ_PORT) == {other.ip}
                          or not server.alive(), 60, every=0.1)
            expect(reader.ask(f"{SERVER}; COMMIT"), n.ip)
            expect(reader.ask(SERVER), other.ip)
            stopping.result()
            expect(reader.ask("SELECT 'still here'"), "still here")
            reader.kill()
    check("ev=hold_" not in n.log_text()[said:], "the stop has waited for HA_PAUSE_MS")
    n.start()
    wait_reads(b, standbys)


@only_full
@sharing
def pgbouncer_leaves_a_standby_that_it_cannot_reach(_run, lab):
    """The agents find it well. A reader that hangs there gets an error, the others read on."""
    b = lab.bouncers[0]
    far, near = standbys = others(lab, lab.primary())
    wait_reads(b, standbys)
    reader = reader_on(b, far)
    lab.cut(far, [b])
    reader.send(SERVER)
    wait_reads(b, [near])
    expect(reader.answer(), "connection to server was lost")
    expect(once(b, SERVER, READ_PORT), near.ip)
    lab.heal()
    wait_reads(b, standbys)


@only_full
@sharing
def pgbouncer_readers_see_no_error_in_a_rolling_restart(run, lab):
    """Busy readers, while each standby is restarted by hactl and by its agent's end."""
    b = lab.bouncers[0]
    standbys = others(lab, lab.primary())
    wait_reads(b, standbys)
    load = b.load(8, is_reading=True)
    for n in standbys:
        lab.hactl("restart", n.ip, check=True)
        wait_reads(b, standbys)
        n.stop_agent()
        n.start()
        wait_reads(b, standbys)
    load.stop()
    check(load.transactions > 0 and not load.errors, f"{load.errors[:3]}")
    run.note(f"{load.transactions} transactions, no error; longest stall {load.stall_ms():.0f} ms")


@only_full
@sharing
def pgbouncer_reads_from_no_standby_that_lags_or_is_tagged(_run, lab):
    """With none left, the read port leads to the primary."""
    b, p = lab.bouncers[0], lab.primary()
    slow, tagged = others(lab, p)
    tagged.stop_agent()
    tagged.start(HA_NOLOADBALANCE="on")
    lab.wait_healthy()
    wait_reads(b, [slow])
    slow.sql("SELECT pg_wal_replay_pause()")
    p.sql("SELECT count(pg_logical_emit_message(true, 'lag', repeat('x', 1 << 20))) "
          "FROM generate_series(1, 24)")
    wait_reads(b, [p])
    expect(once(b, SERVER, READ_PORT), p.ip)
    slow.sql("SELECT pg_wal_replay_resume()")
    tagged.stop_agent()
    tagged.start(HA_NOLOADBALANCE=None)
    wait_reads(b, [slow, tagged])


# ---- a failover ----

def lose_primary(lab, b):
    """Frozen: its kernel acknowledges every packet, so no timeout of TCP ends a connection."""
    old = lab.primary()
    freeze(old)
    labs.wait_for("writers to wait", b.is_holding, 90)
    return old, others(lab, old)[0]


def bring_back(node):
    node.power_off()
    node.start()


@sharing
def pgbouncer_lets_writers_wait_through_a_failover(_run, lab):
    """Only the client in a transaction gets an error, though it has the pool's only connection."""
    b = lab.bouncers[0]
    with restarted(b, PGBOUNCER_CONF="default_pool_size=1"):
        wait_reads(b, others(lab, lab.primary()))
        wait_reads(b, others(lab, lab.primary()))  # none is added while there is no primary
        idle, inside = Session(b), Session(b)
        idle.ask(ROW)
        inside.ask(f"BEGIN; {ROW}")
        old, new = lose_primary(lab, b)
        inside.send("COMMIT")
        waiting = [idle.send(ROW), Session(b).send(ROW)]
        labs.wait_for("both to wait", lambda: b.count("cl_waiting") == 2, 60)
        expect(once(b, "SELECT 'standby ' || pg_is_in_recovery()", READ_PORT), "standby true")
        labs.wait_for("the health check to count them",
                      lambda: "waiting clients: 2" in b.hapool("--health").stdout)
        lab.hactl("declare", new.ip, check=True)
        answers = [session.answer() for session in waiting]
        check(answers == [new.ip, new.ip], f"those who waited got {answers}")
        expect(inside.answer(), "connection to server was lost")
        bring_back(old)


@only_full
@sharing
def pgbouncer_bounds_the_wait_and_does_without_pidfd_getfd(_run, lab):
    """HA_WAIT_MS; and in a container without SYS_PTRACE the old connections end all the same."""
    b = lab.bouncers[0]
    program = b.program()
    b.program = lambda: [sys.executable, f"{HERE}/without_getfd.py", *program]
    with restarted(b, HA_WAIT_MS=3000):
        del b.program
        inside = Session(b)
        inside.ask(f"BEGIN; {ROW}")
        old, new = lose_primary(lab, b)
        begun = time.monotonic()
        expect(once(b, ROW), "query_wait_timeout")
        check(time.monotonic() - begun > 3, "it did not wait")
        lab.hactl("declare", new.ip, check=True)
        expect(inside.ask("COMMIT"), "connection to server was lost")
        b.wait_logged("SYS_PTRACE")
        expect(once(b, ROW), new.ip)
        bring_back(old)


# ---- the gateway's own life ----

@sharing
def pgbouncer_reloads_revives_and_drains(_run, lab):
    """No writer notices a reload, or the end of another process. After SIGTERM clients are
    served until they leave; one that does not leave cannot keep the gateway."""
    b, p = lab.bouncers[0], lab.primary()
    with restarted(b, PGBOUNCER_DRAIN_MS=60000):
        session = Session(b)
        expect(session.ask(f"BEGIN; {ROW}"), p.ip)
        reloads = b.log_text().count("RELOAD command")
        b.kill_agent(signal.SIGHUP)
        labs.wait_for("the reload", lambda: b.log_text().count("RELOAD command") > reloads + 2, 60)
        for port in (READ_PORT, SESSION_PORT):
            pooler(b, port).kill()
            labs.wait_for(f"port {port} again", lambda at=port: once(b, "SELECT 1", at) == "1", 60,
                          every=0.1)
        b.kill_agent(signal.SIGSTOP)
        labs.wait_for("a frozen hapool to fail its health check", lambda: b.exec(
            "touch", "-d", "-1 min", "/run/hapool") and "stalled" in b.hapool("--health").stdout)
        b.kill_agent(signal.SIGCONT)
        labs.wait_for("it to be well again", lambda: b.hapool("--health").returncode == 0)
        b.kill_agent(signal.SIGTERM)
        b.wait_logged("hapool: drain:")
        check(session.ask(f"COMMIT; {ROW}") == once(b, ROW) == p.ip, "a client was not served")
        session.kill()
        b.stop_agent(30)
        b.start(PGBOUNCER_DRAIN_MS=200)
        b.wait_right()
        expect(Session(b).ask(f"BEGIN; {ROW}"), p.ip)
        b.stop_agent(30)
        check(b.agent_popen.wait() == 0, "a gateway that was told to end reports a failure")
        check(b.hapool("--health").returncode == 1, "a gateway without PgBouncer is well")


@only_full
@sharing
def pgbouncer_interrupts_no_login_to_a_server(_run, lab):
    """It would count as failed, and the next clients would be refused."""
    b, p = lab.bouncers[0], lab.primary()
    session = Session(b)
    session.ask(SERVER)
    b.console("RECONNECT")
    p.kill_postmaster(signal.SIGSTOP)
    session.send("SELECT inet_client_port()")
    login = labs.wait_for("a login", lambda: [
        s for s in b.console("SHOW SERVERS") if s["state"] == "new"])[0]
    begun, reloads = time.monotonic(), b.log_text().count("RELOAD command")
    b.kill_agent(signal.SIGHUP)
    labs.wait_for("another port's reload", lambda: b.log_text().count("RELOAD command") > reloads)
    p.kill_postmaster(signal.SIGCONT)
    port = session.answer()
    if time.monotonic() - begun > 3:
        raise Skip("the login took longer than hapool waits for one")
    expect(port, login["local_port"])


@only_full
@sharing
def pgbouncer_takes_two_thousand_clients_through_a_switchover(run, lab):
    """Started with the usual limit of 1024 descriptors."""
    b = lab.bouncers[0]
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, most))
    with restarted(b):
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        load = b.load(2000, pause_ms=2000)
        load.wait_all(300)
        lab.hactl("declare", others(lab, lab.primary())[0].ip, "--wait", check=True)
        load.wait_all()
        load.stop()
        check(not load.errors and not load.lost(), f"lost {load.lost()}; {load.errors[:3]}")
        run.note(f"{load.transactions} transactions, no error")


@only_full
@sharing
def pgbouncer_follows_only_its_own_cluster(run, lab):
    """Two clusters with the same addresses: a gateway with the other's secret serves nobody."""
    second = patient_lab(run, 1)
    run.labs.append(second)
    found(second)
    which = "SELECT system_identifier FROM pg_control_system()"
    for c in (lab, second):
        expect(c.bouncers[0].sql(which), c.primary().sql(which))
    b = second.bouncers[0]
    b.power_off()
    b.start(**lab.secrets_env("pooler"))
    b.wait_logged("HA_POOLER_SECRET", seconds=60)
    expect(once(b, which), "Connection refused")
    check(b.hapool("--health").returncode == 1, "Swarm would send clients to it")


@scenario
def clients_wait_in_pgbouncer_until_their_roles_can_be_looked_up(run):
    """The data lack the lookup at a start, as after an upgrade, and a lock delays its repair."""
    claim(clients_wait_in_pgbouncer_until_their_roles_can_be_looked_up)
    lab = patient_lab(run, 1)
    lab.env["POSTGRESQL_CONF"] = "max_prepared_transactions=2"
    run.labs.append(lab)
    b, p = found(lab).bouncers[0], lab.primary()
    databases = ("template1", "postgres")

    def held_through_a_start():
        for name in databases:  # first the lock that a repair needs: the running agent may try one
            p.sql("BEGIN", "LOCK pg_event_trigger IN SHARE MODE", f"PREPARE TRANSACTION '{name}'",
                  database=name)
            p.sql("UPDATE pg_proc SET proname = 'lost_' || oid WHERE proname = 'hawser_verifier'",
                  database=name)
        p.stop_agent()
        labs.wait_for("clients to wait", b.is_holding)
        session, n_timeouts = Session(b).send(ROW), p.log_text().count("lock timeout")
        p.start()
        labs.wait_for("a repair to fail", lambda: p.log_text().count("lock timeout") > n_timeouts)
        return session

    session = held_through_a_start()
    for name in databases:
        p.sql(f"ROLLBACK PREPARED '{name}'", database=name)
    check(session.answer() == p.ip, f"the client got {session.answer()!r}")

    # A database that resists for good does not keep the clients of the others out.
    p.sql("CREATE DATABASE other")
    held_through_a_start().kill()
    expect(once(b, "SELECT 'in ' || current_database()", PGDATABASE="other"), "in other")
