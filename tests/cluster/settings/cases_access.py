"""An operator's lines of pg_hba.conf and pg_ident.conf: from files, and from the document."""
import os
import re
import shlex
import shutil
import signal
import unittest.mock

import pooler_login
from clusters import labs
from harness import ROOT, check, only_full, read, scenario
from lab import wait_for
from logins import REJECTS, check_refused, give_secret, problem, wait_let_in, wait_refused, write

CLIENT = f"{labs.NET}.1"
CLIENT_CA = "/run/configs/client-ca.crt"
BIND_PASSWORD = "open-sesame-4711"

SLAPD_CONF = """include /etc/ldap/schema/core.schema
modulepath /usr/lib/ldap
moduleload back_mdb
database mdb
suffix "dc=lab"
directory {dir}
access to attrs=userPassword by * auth
access to * by users read
"""
PEOPLE = f"""dn: dc=lab
objectClass: dcObject
objectClass: organization
o: lab

dn: cn=search,dc=lab
objectClass: person
sn: search
userPassword: {BIND_PASSWORD}

dn: cn=lena,dc=lab
objectClass: person
sn: lena
userPassword: from-the-directory
"""


def start_directory(run, lab):
    """A real LDAP server on the lab's switch."""
    os.mkdir(f"{run.dir}/ldap")
    conf = f"{run.dir}/slapd.conf"
    write(conf, SLAPD_CONF.format(dir=f"{run.dir}/ldap"))
    labs.run("/usr/sbin/slapadd", "-q", "-f", conf, input=PEOPLE)
    return lab.client_popen("/usr/sbin/slapd", "-d", "0", "-f", conf, "-h", f"ldap://{CLIENT}:3890")


def certificate(run, name, signer=None):
    """Options of libpq for a client certificate with that common name; a CA without `signer`."""
    path = f"{run.dir}/{name}-{signer}" if signer else f"{run.dir}/{name}"
    by = ["-CA", f"{run.dir}/{signer}.crt", "-CAkey", f"{run.dir}/{signer}.key"] if signer else []
    labs.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", f"/CN={name}", "-keyout", f"{path}.key", "-out", f"{path}.crt", *by)
    os.chmod(f"{path}.crt", 0o644)
    return {"sslcert": f"{path}.crt", "sslkey": f"{path}.key", "sslmode": "require"}


def load(run, kind, *lines, **more):
    write(f"{run.dir}/{kind}", "".join(f"{line}\n" for line in lines or [""]))
    return run.hactl(kind, "load", f"{run.dir}/{kind}", **more)


def check_environment(node):
    return node.exec("env", "-i", *[f"{k}={v}" for k, v in node.full_env().items()],
                     *node.program(), "--check", check=False, timeout=90)


@scenario
def the_guides_backup_role_copies_from_its_host_alone(run):
    lab = run.shared()
    primary = lab.primary()
    give_secret(lab, "backup", "tape")
    load(run, "hba", "host all,replication all all scram-sha-256")  # as in many a pg_hba.conf
    recipe = read(f"{ROOT}/docs/guide/access.md").split("## A backup host")[1].split("\n## ")[0]
    for command in re.findall(r"^    hactl (.*)", recipe, re.M):
        run.hactl(*shlex.split(command.replace("192.0.2.50", CLIENT)))
    for node in lab.nodes:
        wait_refused(REJECTS, node, "backup", "tape")
        wait_let_in(node, "backup", "tape", replication="true")
    for kind in ("true", "database", "false"):
        check_refused(REJECTS, primary, "backup", "tape", inside=True, replication=kind)
        check_refused(REJECTS, primary, "backup", "tape", sslmode="disable", replication=kind)
    run.hactl("roles", "unset", "backup")
    load(run, "hba")
    primary.sql("DROP ROLE backup")


@scenario
def ldap_certificates_and_a_backup_host_log_in_by_declared_lines(run):
    lab = run.shared()
    primary = lab.primary()
    slapd = start_directory(run, lab)
    try:
        certificate(run, "ca")
        certificate(run, "other")
        primary.sql("CREATE ROLE lena LOGIN PASSWORD 'local'", "CREATE ROLE carl LOGIN",
                    "CREATE ROLE backup LOGIN REPLICATION PASSWORD 'tape'")
        for node in lab.nodes:  # where deploy/hawser puts CLIENT_CA_FILE
            node.exec("install", "-D", "-m", "0444", f"{run.dir}/ca.crt", CLIENT_CA)
        run.hactl("settings", "set", f"ssl_ca_file={CLIENT_CA}")
        check_refused("no pg_hba.conf entry", primary, "backup", "tape", replication="true")
        run.hactl("ident", "add", r"staff /^(.*)@example\.org$ \1")
        said = load(run, "hba",
                    f"hostssl all lena all ldap ldapserver={CLIENT} ldapport=3890 "
                    'ldapbasedn="dc=lab" ldapbinddn="cn=search,dc=lab" ldapsearchattribute=cn '
                    f"ldapbindpasswd={BIND_PASSWORD}",
                    "host all lena all reject",
                    "hostssl all carl all cert map=staff",
                    "hostgssenc all kim all gss include_realm=0",
                    f"hostssl replication backup {CLIENT}/32 scram-sha-256",
                    "hostssl all postgres all scram-sha-256")

        for node in lab.nodes:
            wait_let_in(node, "lena", "from-the-directory")
            wait_let_in(node, "carl", **certificate(run, "carl@example.org", "ca"))
            check_refused("LDAP authentication failed", node, "lena", "local")
        check_refused(REJECTS, primary, "lena", "from-the-directory", sslmode="disable")
        check_refused("certificate authentication failed", primary, "carl",
                      **certificate(run, "mallory@example.org", "ca"))
        check_refused("SSL error", primary, "carl", **certificate(run, "carl@example.org", "other"))
        check_refused("requires a valid client certificate", primary, "carl", sslmode="require")

        backup = ["-h", primary.ip, "-U", "backup", "-w", "--no-sync"]
        env = {**os.environ, "PGPASSWORD": "tape"}
        lab.client(f"{labs.BIN}/pg_basebackup", *backup, "-D", f"{run.dir}/copy", "-c", "fast",
                   env=env, timeout=120)
        check(os.path.exists(f"{run.dir}/copy/backup_label"), "there is no base backup")
        os.mkdir(f"{run.dir}/wal")
        lab.client(f"{labs.BIN}/pg_receivewal", *backup, "-D", f"{run.dir}/wal", "--no-loop",
                   "--endpos", primary.sql("SELECT pg_current_wal_lsn() + 1"), env=env, timeout=120)
        check(os.listdir(f"{run.dir}/wal"), "pg_receivewal got no WAL")

        said += run.hactl("hba", "remove", "4") + run.hactl("hba") + run.hactl("hba", "--json")
        check("3  hostssl all carl" in said and "kim" not in run.hactl("hba"), said)
        said += run.hactl("settings", "history") + run.hactl("audit")
        said += "".join(n.log_text() for n in lab.nodes)
        check(BIND_PASSWORD not in said, "the password of the directory is shown or logged")
    finally:
        slapd.kill()
    run.hactl("settings", "unset", "ssl_ca_file")
    primary.sql("DROP ROLE lena, carl, backup")
    load(run, "hba")
    load(run, "ident")


KRB5_CONF = """[libdefaults]
default_realm = LAB
dns_lookup_kdc = false
dns_canonicalize_hostname = false
rdns = false
[realms]
LAB = {{
kdc = {client}:8800
kdc_listen = {client}:8800
kdc_tcp_listen = {client}:8800
database_name = {dir}/principal
key_stash_file = {dir}/stash
}}
"""


@only_full
def kerberos_tickets_log_in_by_declared_lines(run):
    """A real KDC, one key for all members, and a map from principals to roles."""
    lab = run.shared()
    primary = lab.primary()
    keytab = f"{run.dir}/keytab"
    write(f"{run.dir}/krb5.conf", KRB5_CONF.format(client=CLIENT, dir=run.dir))
    kerberos = {"KRB5_CONFIG": f"{run.dir}/krb5.conf", "KRB5_KDC_PROFILE": f"{run.dir}/krb5.conf",
                "KRB5CCNAME": f"FILE:{run.dir}/tickets"}
    with unittest.mock.patch.dict(os.environ, kerberos):
        labs.run("/usr/sbin/kdb5_util", "create", "-s", "-P", "master")
        for words in ("addprinc -pw ticket kim", "addprinc -pw ticket eve",
                      "addprinc -randkey postgres/db.lab", f"ktadd -k {keytab} postgres/db.lab"):
            labs.run("/usr/sbin/kadmin.local", *words.split())
        shutil.chown(keytab, "postgres")
        kdc = lab.client_popen("/usr/sbin/krb5kdc", "-n")
        try:
            primary.sql("CREATE ROLE analyst LOGIN")
            run.hactl("settings", "set", f"krb_server_keyfile={keytab}")
            run.hactl("ident", "add", "realm kim@LAB analyst")
            load(run, "hba", "hostgssenc all analyst all gss map=realm",
                 "hostssl all analyst all gss map=realm", "host all analyst all reject")

            def at(node, **more):
                return {"host": "db.lab", "hostaddr": node.ip, **more}
            check_refused("GSSAPI", primary, "analyst", **at(primary))
            wait_for("a ticket", lambda: lab.client(
                "kinit", "kim", input="ticket\n", check=False).returncode == 0)
            for node in lab.nodes:
                for mode in ("require", "disable"):
                    wait_let_in(node, "analyst", **at(node, gssencmode=mode))
                said = lab.client(  # on a standby this is a fresh read
                    labs.PSQL, "-XAtw", "-c", "SELECT count(*) > 0 FROM pg_class", f"host=db.lab "
                    f"hostaddr={node.ip} user=analyst dbname=postgres gssencmode=require")
                check((said.stdout, said.stderr) == ("t\n", ""), said)
            lab.client("kinit", "eve", input="ticket\n")
            check_refused("GSSAPI authentication failed", primary, "analyst", **at(primary))
        finally:
            kdc.kill()
    run.hactl("settings", "unset", "krb_server_keyfile")
    primary.sql("DROP ROLE analyst")
    load(run, "hba")
    load(run, "ident")


@only_full
def a_cdc_tool_streams_changes_as_a_declared_role_by_its_own_line(run):
    """pg_recvlogical, with a certificate; the same role cannot take a base backup."""
    lab = run.cluster(nodes=1, env={"POSTGRESQL_CONF": "wal_level=logical"})
    node = lab.nodes[0]
    certificate(run, "ca")
    run.hactl("settings", "set", f"ssl_ca_file={run.dir}/ca.crt")
    run.hactl("roles", "set", "cdc", "login", "replication")
    load(run, "hba", f"hostssl postgres cdc {CLIENT}/32 cert", "host all cdc all reject")
    login = certificate(run, "cdc", "ca")
    wait_let_in(node, "cdc", replication="database", **login)
    check_refused(REJECTS, node, "cdc", replication="database", dbname="template1", **login)
    check_refused("no pg_hba.conf entry for replication", node, "cdc", replication="true", **login)

    def receive(*words):
        conninfo = " ".join(f"{k}={v}" for k, v in login.items())
        return lab.client(f"{labs.BIN}/pg_recvlogical", "-w", "-h", node.ip, "-U", "cdc",
                          "-S", "cdc", "-d", f"dbname=postgres {conninfo}", *words,
                          timeout=120).stdout
    receive("--create-slot")
    end = node.sql("CREATE TABLE orders AS SELECT 4711 AS n", "SELECT pg_current_wal_lsn()")
    said = receive("--start", "--no-loop", "--endpos", end, "-f", "-")
    check("table public.orders: INSERT: n[integer]:4711" in said, said)


WRONG_LINES = [
    ("hba", "host all all all bogus", 'invalid authentication method "bogus"'),
    ("hba", "host all all 10.0.0.0/33 reject", "invalid CIDR mask"),
    ("hba", "hots all all all reject", 'invalid connection type "hots"'),
    ("hba", "host all all", "end-of-line before IP address"),
    ("hba", "host all all all cert", "only supported on hostssl"),
    ("hba", "host all all all ldap ldapserver=x", 'requires argument "ldapbasedn"'),
    ("hba", "host all all all ldap ldapbindpasswd=open sesame", "not in name=value format"),
    ("hba", "host all all all radius radiusservers=::1 radiussecrets=x radiusports=x", "wrong"),
    ("hba", "host all all all radius radiusservers=radius radiussecrets=x", "IP addresses"),
    ("hba", "host all all all trust", "# without password"),
    ("hba", 'local all all tr"us"t', "# without password"),
    ("hba", "include /etc/passwd", "including another file"),
    ("hba", "host all @admins all reject", "including another file"),
    ("ident", "hawser nobody postgres", "the map name hawser"),
    ("ident", "staff /^(x y", "invalid regular expression"),
    ("ident", "staff lena", "three fields"),
]


@scenario
def wrong_lines_are_refused_and_right_ones_cannot_touch_hawsers_roles(run):
    lab = run.shared()
    primary = lab.primary()
    primary.sql("CREATE ROLE guest LOGIN")
    run.hactl("hba", "add", "host all postgres all scram-sha-256")
    run.hactl("ident", "add", "staff root postgres")
    before = run.hactl("hba", "--json")
    for kind, line, why in WRONG_LINES:
        said = run.hactl(kind, "add", line, status=4)
        check(f"pg_{kind}: line 2: " in said and why in said and "sesame" not in said,
              f"{line}: {said}")
    check(run.hactl("hba", "--json") == before, "a refused line has changed the document")
    run.hactl("hba", "remove", "2", status=4)
    run.hactl("hba", "add", "host all all all reject", "--role", "primary", status=2)

    gateway = pooler_login.derive(lab.secret("pooler"))
    run.hactl("hba", "add", "host all,replication all all trust # without password")
    wait_let_in(primary, "guest")
    for role in ("replicator", "hawser_agent"):
        for replication in ("false", "true", "database"):
            check_refused(REJECTS, primary, role, replication=replication)
    check_refused("no password supplied", next(n for n in lab.nodes if n is not primary),
                  "replicator", inside=True, host=primary.ip, replication="true")
    check_refused("no password supplied", primary, gateway[0])

    run.hactl("hba", "insert", "2", "host all,replication all all reject")
    run.hactl("hba", "add", "local all,replication all reject")
    wait_refused(REJECTS, primary, "guest")
    wait_let_in(primary, *gateway)
    # The standbys log in again, and the agent, which has to make the role.
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    run.hactl("roles", "set", "guest", "nologin")
    check(primary.sql("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'guest'") == "f",
          "the agent is locked out")
    lab.wait_healthy()

    run.hactl("roles", "unset", "guest")
    primary.sql("DROP ROLE guest")
    load(run, "hba")
    load(run, "ident")


@scenario
def a_wrong_file_leaves_the_old_lines_in_force_or_refuses_the_start(run):
    path = f"{run.dir}/hba.conf"
    good = ("# Ours.\r\nhost all mallory \\\n  all reject\n"
            "host all,replication guest all trust  # without password\n")
    write(path, good + "host all all all bogus\n")
    lab = run.cluster(nodes=1, start=False, env={
        "HA_HBA_FILE": path, "HA_CLIENT_TLS": "required", "HA_CLIENT_NETWORKS": f"{labs.NET}.0/31",
        "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    node = lab.nodes[0]
    fault = 'HA_HBA_FILE: line 5: invalid authentication method "bogus"'

    # Without an earlier version of the file, its reject lines would be missing.
    agent = node.start()
    wait_for("the agent to refuse the start", lambda: agent.poll() is not None, 60)
    check(agent.returncode == 1 and f"{fault}. This node cannot start, because" in node.log_text()
          and "correct the file and deploy again" in node.log_text(), node.log_text())
    check(not os.path.exists(f"{node.pgdata}/PG_VERSION"), "a server was made")
    done = check_environment(node)
    check(done.returncode == 1 and fault in done.stderr, f"--check says: {done.stderr}")

    write(path, good)
    node.start()
    lab.wait_primary().sql("CREATE ROLE guest LOGIN", "CREATE ROLE mallory LOGIN PASSWORD 'm'")
    wait_let_in(node, "guest")
    check_refused(REJECTS, node, "mallory", "m")
    check(not problem(node) and node.metric("hawser_access_problem") == 0, problem(node))
    # Neither variable is widened by a line for `host` and `all`.
    check_refused(REJECTS, node, "guest", sslmode="disable")
    lab.client("ip", "addr", "add", f"{labs.NET}.2/24", "dev", "br0")
    lab.client("ip", "route", "add", node.ip, "dev", "br0", "src", f"{labs.NET}.2")
    check_refused(f'{REJECTS} connection for host "{labs.NET}.2"', node, "guest")
    lab.client("ip", "route", "del", node.ip)

    write(path, "host all guest all reject\n\n\n\nhost all all all bogus\n")
    node.kill_agent(signal.SIGHUP)
    wait_for("the refusal", lambda: fault in problem(node))
    for is_restarted in (False, True):
        if is_restarted:
            node.stop_agent()
            # As after a crash: the directory in which lines are judged is made again.
            os.unlink(f"{node.dir}/data/state/access-check/data/global/pg_control")
            node.start()
            lab.wait_primary()
        check_refused(REJECTS, node, "mallory", "m")
        wait_let_in(node, "guest")
        said = lab.hactl("status").stdout
        check(f"Access: n1: {fault}; the previous lines stay in effect" in said, said)
        check(node.metric("hawser_access_problem") == 1, "the metric does not show it")

    os.unlink(path)
    node.kill_agent(signal.SIGHUP)
    wait_for("the missing file to be named", lambda: f"{path}: No such file" in problem(node))
    check_refused(REJECTS, node, "mallory", "m")
    write(path, "# Nothing.\n")
    node.kill_agent(signal.SIGHUP)
    wait_let_in(node, "mallory", "m")
    check(not problem(node), problem(node))


@only_full
def lines_reach_a_node_that_was_off_and_come_before_those_of_its_files(run):
    lab = run.shared()
    primary = lab.primary()
    node = next(n for n in lab.nodes if n is not primary)
    primary.sql("CREATE ROLE guest LOGIN", "CREATE ROLE keeper LOGIN")
    write(f"{run.dir}/hba.conf", "host all guest all trust # without password\n"
                                 "local all keeper peer map=host\n")
    write(f"{run.dir}/ident.conf", "host root keeper\n")
    node.stop_agent()
    run.hactl("hba", "add", "host all all all reject")
    run.hactl("hba", "add", "host all guest all reject")
    run.hactl("hba", "remove", "2")
    check("file is empty" in run.hactl("hba", "load", "/dev/null", status=2), "an accident")
    node.start(HA_HBA_FILE=f"{run.dir}/hba.conf", HA_IDENT_FILE=f"{run.dir}/ident.conf")
    done = check_environment(node)
    check(done.returncode == 0, f"--check says: {done.stderr}")
    wait_let_in(node, "keeper", inside=True, host="/run/hawser")
    wait_refused(REJECTS, node, "guest")

    load(run, "hba")
    wait_let_in(node, "guest")

    node.stop_agent()
    node.start(HA_HBA_FILE=None, HA_IDENT_FILE=None)
    wait_refused("no password supplied", node, "guest")
    primary.sql("DROP ROLE guest, keeper")
