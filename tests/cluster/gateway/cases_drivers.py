"""Real drivers, as Debian has them, through each gateway and a switchover.

Each program of drivers/ keeps a connection and adds a row with a parameter ten times a second. It
prints "ok ID SERVER" or "error TEXT", and connects again after an error.
"""
import contextlib
import os
import shutil
import subprocess

import bouncers
from clusters import wait_settled
from differential import HAPROXY_PORT, HAPROXY_READ_PORT, address_of
from gatewaylab import SHARED, new_lab, others, share
import gateways
from gateways import APP, labs
from harness import Missing, check
import node_pg

PROGRAMS = f"{os.path.dirname(os.path.abspath(__file__))}/drivers"
PYTHON = "/usr/bin/python3"
JAR = "/usr/share/java/postgresql.jar"
FORMATS = {"psycopg2": "psycopg", "psycopg": "psycopg", "jdbc": "jdbc", "node": "node"}
ROUNDS = 12  # psycopg 3 and JDBC prepare a statement on the server when it has run five times


def fetch_drivers(place):
    if not (shutil.which("node") and shutil.which("javac") and os.path.exists(JAR)) or labs.run(
            PYTHON, "-c", "import psycopg, psycopg2", check=False).returncode != 0:
        raise Missing("the drivers are not installed: dev/install-packages wide")
    os.mkdir(place)
    node_pg.unpack(place)
    labs.run("javac", "-d", place, f"{PROGRAMS}/JdbcClient.java", timeout=300)


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, nodes=2, gateways=1, bouncers=1, haproxies=1,
                                      lease_ms=6000, env={"HA_PAUSE_MS": "30000"})
        lab.is_kept = False
        lab.up()
        fetch_drivers(f"{lab.dir}/drivers")
        with open(f"{lab.dir}/drivers/hosts", "w", encoding="ascii") as f:
            f.write(f"127.0.0.1 localhost\n{lab.bouncers[0].ip} pgbouncer\n")
        lab.secret_file("users", f"app:{APP}\n")
        lab.gateways[0].env["PGPOOL_USERS_FILE"] = f"{lab.dir}/secrets/users"
        lab.start()
        p = wait_settled(lab)
        p.sql(f"CREATE ROLE app LOGIN PASSWORD $p${APP}$p$", "CREATE DATABASE shop OWNER app",
              "GRANT hawser_without_tls TO app")  # node-postgres has no TLS by default
        p.sql("CREATE TABLE rounds (id serial, driver text, "
              "server text DEFAULT host(inet_server_addr()))", user="app", database="shop")
        lab.start_gateways()
    return SHARED["lab"]


def routes(lab):
    return {"PgBouncer": f"{lab.bouncers[0].ip}:{bouncers.PORT}",
            "its session port": f"{lab.bouncers[0].ip}:{bouncers.SESSION_PORT}",
            "Pgpool-II": f"{lab.gateways[0].ip}:{gateways.PORT}",
            "HAProxy": f"{lab.haproxies[0].ip}:{HAPROXY_PORT}"}


class Client:
    def __init__(self, lab, driver, uri, *more):
        place = f"{lab.dir}/drivers"
        self.name, self.path = f"{driver} at {uri}", f"{place}/said-{len(lab.writers)}"
        program = {"jdbc": ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{JAR}:{place}",
                            "JdbcClient"],
                   "node": ["node", f"{PROGRAMS}/node_client.js"]}.get(
                       driver, [PYTHON, f"{PROGRAMS}/psycopg_client.py", driver])
        with open(self.path, "wb") as out:
            self.p = subprocess.Popen(
                ["ip", "netns", "exec", f"{lab.prefix}-sw", "unshare", "--mount", "sh", "-c",
                 'mount --bind "$0" /etc/hosts && exec "$@"', f"{place}/hosts",
                 *program, uri, *more],
                stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True,
                env={"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "PGPASSWORD": APP,
                     "NODE_PATH": f"{place}/usr/share/nodejs"})
        lab.writers.append(self)

    def lines(self):
        with open(self.path, encoding="utf-8", errors="replace") as f:
            return [line.strip() for line in f if line.endswith("\n")]

    def rows(self):
        """{id: server}"""
        return dict(line.split()[1:] for line in self.lines() if line.startswith("ok "))

    def errors(self):
        return [line for line in self.lines() if line.startswith("error")]

    def wait_writing(self, node):
        labs.wait_for(f"{self.name} to write on {node.name}",
                      lambda: list(self.rows().values()).count(node.ip) >= ROUNDS, 60, every=0.2,
                      saw=lambda: self.lines()[-3:])

    def kill(self):
        self.p.kill()
        self.p.wait()


def uri(lab, driver, *options):
    return lab.hactl("uri", "--format", FORMATS[driver], "--user", "app", "--database", "shop",
                     *options, check=True).stdout.strip()


def with_defaults(lab, driver, place):
    """Only PgBouncer 1.18 needs a setting, on its transaction port: docs/limits.md."""
    if place == routes(lab)["PgBouncer"] and bouncers.version() < (1, 21):
        if driver == "psycopg":
            return Client(lab, driver, f"postgres://app@{place}/shop", "unprepared")
        if driver == "jdbc":
            return Client(lab, driver, uri(lab, driver, "--gateway", place))
    return Client(lab, driver, f"jdbc:postgresql://{place}/shop?user=app" if driver == "jdbc"
                  else f"postgres://app@{place}/shop")


def wait_haproxy(lab):
    """It has no health check of its own that a lab could ask."""
    lab.haproxies[0].sql_port = HAPROXY_PORT
    labs.wait_for("HAProxy to lead to the primary", lambda: lab.haproxies[0].sql(
        bouncers.SERVER, check=False) == lab.primary().ip, 60)


def sharing(function):
    return share(shared, function)


@sharing
def drivers_with_their_defaults_go_through_each_gateway_and_a_switchover(run, lab):
    """Through PgBouncer without an error; elsewhere they connect again. No commit is lost."""
    old = wait_settled(lab)
    new = others(lab, old)[0]
    wait_haproxy(lab)
    clients = {}
    for route, place in routes(lab).items():
        for driver in FORMATS:
            clients[route, driver] = with_defaults(lab, driver, place)
    for c in clients.values():
        c.wait_writing(old)
        check(not c.errors(), f"{c.name}: {c.errors()[:3]}")
    lab.hactl("declare", new.ip, "--wait", check=True)
    for c in clients.values():
        c.wait_writing(new)
    for c in clients.values():
        c.kill()
    kept = dict(row.split() for row in new.sql(
        "SELECT id || ' ' || server FROM rounds", database="shop").splitlines())
    for (route, driver), c in clients.items():
        run.note(f"{route}, {driver}: {len(c.rows())} commits, {len(c.errors())} errors")
        check(c.rows().items() <= kept.items(), f"{c.name}: acknowledged rows are missing")
        check(route != "PgBouncer" or not c.errors(), f"{c.name}: {c.errors()[:3]}")


def knock_until_given_up(proxy, hook, rule):
    with contextlib.ExitStack() as stack:
        proxy.exec("nft", "add table inet gone; " + "".join(
            f"add chain inet gone {name} {{ type filter hook {name} priority 0; }}; "
            for name in ("input", "output")) + f"add rule inet gone {hook} {rule}")
        stack.callback(proxy.exec, "nft", "delete table inet gone")
        start, sockets = len(proxy.log_text()), []
        proxy.exec("nft", "add rule inet gone output tcp dport 8008 reject with tcp reset")

        def knock():
            for port in HAPROXY_PORT, HAPROXY_READ_PORT:
                sockets.append(stack.enter_context(address_of(proxy, port).connect(20)))
                sockets[-1].sendall(b"\0\0\0\x08\x04\xd2\x16\x2f")  # asks for TLS
            return proxy.log_text()[start:].count("has no server available") >= 2
        labs.wait_for("HAProxy to give up all servers", knock, every=0.05)
        for sock in sockets:
            with contextlib.suppress(ConnectionError):
                check(sock.recv(1) == b"", "a server has answered")


@sharing
def haproxy_leaves_no_client_waiting_for_a_server_that_it_gives_up(_run, lab):
    """Clients arrive between the end of a server or its machine and the check that notices it."""
    wait_settled(lab)
    for hook, rule in (("output", "tcp dport 5432 reject with tcp reset"),
                       ("input", "tcp sport 5432 drop")):
        wait_haproxy(lab)
        knock_until_given_up(lab.haproxies[0], hook, rule)
    wait_haproxy(lab)


@sharing
def drivers_connect_with_what_hactl_uri_prints(_run, lab):
    """To each gateway, and verified to the servers or, for Node.js, to PgBouncer by its name."""
    p, ca = wait_settled(lab), lab.save_ca()
    wait_haproxy(lab)
    for driver in FORMATS:
        one_host = ["--gateway", f"pgbouncer:{bouncers.PORT}"] if driver == "node" else []
        uris = [uri(lab, driver, "--gateway", place) for place in routes(lab).values()]
        uris.append(uri(lab, driver, "--ca-file", ca, *one_host))
        more = ["unprepared"] if driver == "psycopg" and bouncers.version() < (1, 21) else []
        for c in [Client(lab, driver, text, *more) for text in uris]:
            c.wait_writing(p)
            c.kill()
            check(not c.errors(), f"{c.name}: {c.errors()[:3]}")
