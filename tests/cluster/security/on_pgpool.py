"""Attacks on Pgpool-II and on HAProxy's checks: by clients, by the owner of a database, and by
whoever is on the path to a server."""
import contextlib
import os
import subprocess
import sys

from harness import check, scenario
import gateways
import lab as labs
import on_sql
import pooler_login

HERE = os.path.dirname(os.path.abspath(__file__))
IMPOSTOR_PORT = 15432
EVE = ("eve", "eve")


@contextlib.contextmanager
def diverted(victim, port, to):
    """What the victim sends to that port of any server goes elsewhere."""
    victim.exec("nft", "-f", "-", input=f"""
        table ip divert {{
            chain output {{
                type nat hook output priority -100
                tcp dport {port} dnat to {to}
            }}
        }}""")
    yield
    victim.exec("nft", "delete", "table", "ip", "divert")


@contextlib.contextmanager
def impostor(victim, port, protocol, pem):
    """Runs pg_rogue.py in the place of a server. The list gets all that it was sent."""
    lab, heard = victim.lab, []
    with subprocess.Popen(["ip", "netns", "exec", f"{lab.prefix}-sw", sys.executable,
                           f"{HERE}/pg_rogue.py", protocol, str(IMPOSTOR_PORT), pem],
                          stdout=subprocess.PIPE, text=True) as p:
        try:
            check(p.stdout.readline() == "listening\n", "the impostor did not start")
            with diverted(victim, port, f"{labs.NET}.1:{IMPOSTOR_PORT}"):
                yield heard
        finally:
            p.kill()
            heard += p.stdout.read().splitlines()


def certificates(run, g, node):
    """What -> file with a certificate and its key."""
    labs.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", f"/CN={node.ip}", "-addext", f"subjectAltName=IP:{node.ip}",
             "-keyout", f"{run.dir}/own.pem", "-out", f"{run.dir}/own.pem")
    g.exec("cp", "/run/hapool/pgpool.pem", f"{run.dir}/stolen.pem")
    return {"no TLS": "", "a certificate of another CA": f"{run.dir}/own.pem",
            "a gateway's certificate": f"{run.dir}/stolen.pem"}


def attack_as_server(run, g, pems):
    for what, pem in pems.items():
        with impostor(g, 5432, "postgres", pem) as heard:
            on_sql.sql_as(g, ("eve", "hUsH"), "SELECT 1")
            on_sql.sql_as(g, ("eve", "hUsH"), "SELECT 1", database=f"options={'x' * 9000}")
        check(heard, "Pgpool did not reach the impostor")
        run.repelled(f"a false server with {what} asks Pgpool for a client's password",
                     not any("hUsH" in line or "eve" in line for line in heard), heard)
    g.wait_logged("hapool: tls:")


def attack_as_client(run, g):
    def log_in(how, user, password):
        return g.lab.client(sys.executable, f"{HERE}/pg_rogue.py", how, g.ip, str(g.sql_port), user,
                            password, timeout=60).stdout.strip()
    check(log_in("tls", *EVE).endswith("in"), f"the right password: {log_in('tls', *EVE)}")
    said = log_in("plain", *EVE)
    run.repelled("Pgpool is to ask for a password without TLS", "asked" not in said, said)
    said = log_in("broken", *EVE)
    run.repelled("the same after a TLS handshake that failed", "asked" not in said, said)
    said = log_in("tls", "replicator", "any")
    run.repelled("the replication role borrows the address of Pgpool's node", "asked" not in said,
                 said)
    user, password = pooler_login.derive(g.lab.secret("pooler"))
    said = log_in("tls", user, password[0] + "$")
    run.repelled("one byte of the password of Pgpool's own role, without an end",
                 said == "asked out", said)


def checks_of(h):
    """(state, result of the last check) of the server that takes writes."""
    rows = h.exec("curl", "-s", "http://127.0.0.1:7000/;csv", check=False).stdout.splitlines()
    return next(((r.split(",")[17], r.split(",")[36]) for r in rows
                 if r.startswith("write,node1,")), None)


def attack_haproxy(run, h, pems):
    for what, pem in pems.items():
        labs.wait_for("HAProxy to find the primary", lambda: checks_of(h) == ("UP", "L7OK"), 60,
                      every=0.1, saw=lambda: checks_of(h))
        with impostor(h, 8008, "http", pem) as heard:
            labs.wait_for("its handshakes to fail", lambda: checks_of(h) == ("DOWN", "L6RSP"), 30,
                          every=0.1, saw=lambda: checks_of(h))
        run.repelled(f"a false agent with {what} tells HAProxy that it is the primary",
                     not any("OPTIONS" in line for line in heard), "DOWN, L6RSP")
    done = h.lab.client("curl", "-sS", f"http://{h.ip}:7000/", check=False)
    run.repelled("a stranger reads HAProxy's statistics", done.returncode != 0, done.stderr)


@scenario
def pgpool_and_haproxy_give_nothing_away(run):
    lab = gateways.GatewayLab(f"{run.dir}/c", nodes=1, haproxies=1, lease_ms=20000)
    run.labs.append(lab)
    lab.up()
    lab.start()
    node, g = lab.wait_healthy(), lab.gateways[0]
    on_sql.lay_traps(node, "/usr/sbin/pgpool")
    lab.hactl("hba", "add", "host all eve all password", check=True)  # so that Pgpool asks for it
    g.env["POSTGRES_DB"] = "eves"
    lab.start_gateways()
    g.wait_well()
    run.repelled("eve's functions wait for Pgpool's search for the primary and its health check",
                 not on_sql.sprung(lab), on_sql.sprung(lab) or "no trap in the log")
    on_sql.check_traps_work(node)
    pems = certificates(run, g, node)
    for port in (gateways.PORT, gateways.READ_PORT):
        g.sql_port = port
        attack_as_client(run, g)
        attack_as_server(run, g, pems)
    attack_haproxy(run, lab.haproxies[0], pems)
