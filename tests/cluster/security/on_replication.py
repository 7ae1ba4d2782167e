"""Between servers: who may use the replication role, and whom a standby gives its password."""
import os
import sys

from company import Company
from harness import check, scenario
import lab as labs

HERE = os.path.dirname(os.path.abspath(__file__))
TLS = "/run/hawser/tls"
FALSE_PORT = 15432
# Connections that are open stay; new ones from that address reach the impostor.
DIVERSION = """table ip impostor {
    chain prerouting {
        type nat hook prerouting priority -100;
        ip saddr %s tcp dport 5432 tcp flags syn redirect to :%d
    }
}"""


def psql(where, password, conninfo, text="SELECT 1"):
    return where(labs.PSQL, "-XAt", conninfo, "-c", text, check=False, timeout=60,
                 env={**os.environ, "PGPASSWORD": password})


def stolen_password(run, lab):
    n1, n2 = lab.nodes
    n1.sql("CREATE DATABASE shop")
    role = n1.sql("SELECT usename FROM pg_stat_replication")

    def login(where, more):
        return psql(where, lab.secret("replication"),
                    f"host={n1.ip} user={role} dbname=postgres {more}",
                    "IDENTIFY_SYSTEM" if "replication" in more else "SELECT 1")
    done = login(n2.exec, "replication=true")
    check(done.returncode == 0, f"the password does not work for a member: {done.stderr}")
    for attack, where, more in (
            ("a stranger replicates", lab.client, "replication=true"),
            ("a stranger takes a backup through a database", lab.client, "replication=database"),
            ("a stranger uses SQL", lab.client, ""),
            ("a member replicates in clear", n2.exec, "replication=true sslmode=disable"),
            ("a member uses SQL in clear", n2.exec, "sslmode=disable"),
            ("a member enters an application's database", n2.exec, "dbname=shop"),
            ("a local user takes the socket", n1.exec, "host=/run/hawser replication=database")):
        done = login(where, more)
        run.repelled(f"with the replication password, {attack}",
                     done.returncode != 0 and "pg_hba.conf" in done.stderr,
                     done.stderr.partition("FATAL:")[2])
    done = n2.exec(f"{labs.BIN}/pgbench", "-n", "-c", "40", "-t", "1", "-f", "-",
                   f"host={n1.ip} user={role} dbname=postgres", input="SELECT 1", check=False,
                   env={**os.environ, "PGPASSWORD": lab.secret("replication")}, timeout=120)
    run.repelled("the replication role takes the clients' connections",
                 "too many connections for role" in done.stderr, done.stderr.partition("FATAL:")[2])


def sql_of_the_role(run, lab):
    """From a member, where it may log in; PUBLIC has all the rights that it would need."""
    n1, n2 = lab.nodes
    n1.sql("CREATE TABLE open (i int)", "GRANT ALL ON open TO PUBLIC",
           "CREATE FUNCTION mighty() RETURNS int SECURITY DEFINER IMMUTABLE LANGUAGE plpgsql "
           "AS 'BEGIN RETURN 1; END'")
    for attack, more, text in (
            ("writes to a table", "", "INSERT INTO open VALUES (1)"),
            ("writes in a WITH", "", "WITH w AS (DELETE FROM open RETURNING i) TABLE w"),
            ("reads a table", "", "TABLE open"),
            ("reads a table through a function", "", "SELECT table_to_xml('open', true, true, '')"),
            ("calls a user's function", "", "SELECT mighty()"),
            ("makes a large object", "dbname=template1", "SELECT lo_from_bytea(0, 'x')"),
            ("makes a temporary table", "", "CREATE TEMPORARY TABLE t AS SELECT 1"),
            ("holds an advisory lock", "", "SELECT pg_advisory_lock(1)"),
            ("changes its password", "", "ALTER ROLE CURRENT_USER PASSWORD 'mine'"),
            ("ends the standbys' senders", "",
             "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"),
            ("runs a block of code", "replication=database", "DO 'BEGIN END'")):
        done = psql(n2.exec, lab.secret("replication"),
                    f"host={n1.ip} user=replicator dbname=postgres {more}", text)
        run.repelled(f"the replication role {attack}",
                     "the replication role may not use" in done.stderr, done.stderr + done.stdout)


def clients(run, lab):
    n1, n2 = lab.nodes
    to = f"hostaddr={n1.ip} user=postgres"
    for who, where in ("a client", lab.client), ("a client on a member's machine", n2.exec):
        done = psql(where, labs.PASSWORD, f"{to} sslmode=disable")
        run.repelled(f"{who} connects in clear where TLS is required",
                     "no encryption" in done.stderr, done.stderr.partition("FATAL:")[2])
    n1.alter_system("ssl = off")
    source = n1.sql("SELECT setting, source FROM pg_settings WHERE name = 'ssl'")
    run.repelled("ALTER SYSTEM turns TLS off", source == "on|command line", source)
    for name in n1.ip, "n1", "db.example.org":
        done = psql(n2.exec, labs.PASSWORD,
                    f"{to} host={name} sslmode=verify-full sslrootcert={TLS}/ca.crt")
        check(done.returncode == 0, f"the server is not verified as {name}: {done.stderr}")


def disguises(run, lab):
    """(what it is, the impostor's arguments, how far a caller may go)"""
    n1, n2 = lab.nodes
    foreign = Company(run, "foreign").issue(n1.ip)
    labs.write_private(f"{run.dir}/foreign", foreign["CERT"] + foreign["KEY"])
    for n in n1, n2:
        labs.write_private(f"{run.dir}/{n.name}", n.exec("cat", f"{TLS}/server.pem").stdout)
    own = f"{run.dir}/n1"
    return [("has a foreign CA", ["password", f"{run.dir}/foreign"], "left"),
            ("has another member's certificate", ["password", f"{run.dir}/n2"], "left"),
            ("has the real key and asks for the password", ["password", own], "refused"),
            ("offers no TLS", ["password"], "left"),
            ("has the real key and asks for an MD5 hash", ["md5", own], "refused"),
            ("has the real key and offers SCRAM without binding", ["unbound", own], "refused"),
            ("has the real key and asks for nothing", ["nothing", own], "refused")]


def stolen_key(run, lab):
    """SQL can read the server's key, whose certificate is of the agents' CA and address."""
    n1, n2 = lab.nodes
    pem, ca = f"{run.dir}/stolen", f"{run.dir}/ca"
    labs.write_private(pem, n1.sql("SELECT pg_read_file(current_setting('ssl_key_file'))"))
    labs.write_private(ca, n1.exec("cat", f"{TLS}/ca.crt").stdout)
    n2.stop_agent()
    n2.start(HA_HTTP_CLIENT_CERT="required", HA_TLS_CA_FILE=ca)
    for port, refusal in (8008, "HTTP/1.1 403"), (7420, "alert"):
        def reply(port=port):
            done = n1.exec("openssl", "s_client", "-quiet", "-cert", pem, "-connect",
                           f"{n2.ip}:{port}", input="GET /hawser/status HTTP/1.0\r\n\r\n",
                           check=False, timeout=60, errors="replace")
            return done.stdout or "".join(done.stderr.partition("alert")[1:])
        said = labs.wait_for(f"port {port} to answer or refuse", reply, 60)
        run.repelled(f"PostgreSQL's key is presented to port {port}", said.startswith(refusal),
                     said)
    url = f"https://{n1.ip}:8443"
    n1.exec("sh", "-c", f"openssl s_server -www -accept 8443 -cert {pem} >/dev/null 2>&1 &")
    labs.wait_for("curl to believe the false agent", lambda: lab.client(
        "curl", "-sf", "--cacert", ca, url, check=False, timeout=30).returncode == 0, 60)

    def answer():
        said = lab.client(lab.hactl_path, "--url", url, "status", check=False, timeout=60,
                          env={**os.environ, "HA_TLS_CA_FILE": ca}).stderr
        return "time" not in said.lower() and said
    said = labs.wait_for("hactl to reach the false agent", answer, 60)
    run.repelled("PostgreSQL's key is shown to hactl as an agent's", "purpose" in said, said)


def pretend(run, node, victim, callers, tricks):
    for what, words, furthest in tricks:
        def outcomes(words=words, furthest=furthest):
            seen = node.exec(sys.executable, f"{HERE}/impostor.py", str(FALSE_PORT), str(callers),
                             *words, timeout=120).stdout.split()
            # On a slow machine a caller leaves by its timeout, which proves nothing.
            return seen if furthest == "left" or set(seen) != {"left"} else None
        seen = labs.wait_for(f"{victim} to call", outcomes, 120)
        run.repelled(f"{victim} calls an impostor that {what}", set(seen) <= {"left", furthest},
                     seen)


@scenario
def replication_is_for_verified_members(run):
    lab = run.cluster(nodes=2, lease_ms=10000,
                      env={"HA_CLIENT_TLS": "required", "HA_TLS_NAMES": "db.example.org"})
    n1, n2 = lab.nodes
    stolen_password(run, lab)
    sql_of_the_role(run, lab)
    clients(run, lab)
    tricks = disguises(run, lab)
    n1.exec("nft", "-f", "-", input=DIVERSION % (n2.ip, FALSE_PORT))
    # A standby's agent keeps asking the primary about a user's slot.
    n1.sql("SELECT pg_create_physical_replication_slot('users', true)")
    pretend(run, n1, "an agent", 1, tricks[:3])
    n1.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    pretend(run, n1, "a standby", 2, tricks)
    n1.exec("nft", "delete", "table", "ip", "impostor")
    lab.wait_healthy()
    stolen_key(run, lab)
