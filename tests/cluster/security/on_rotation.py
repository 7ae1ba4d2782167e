"""Secrets are rotated as docs/guide/security.md says, under a writer; then a thief tries the old
ones."""
import contextlib
import os
import re
import shutil

from clusters import labs, no_two_primaries_and_none_lost, wait_settled
import gateways
from harness import check, only_full, scenario
from on_secrets import haagent
import pooler_login
import signing

CALM = {"lease_ms": 20000, "env": {"HA_SICK_MS": "0"}, "start": False}
ROLES = ("observer", "operator", "breakglass", "pooler")


def own_file(node, name):
    return f"{node.dir}/secret-{name}"


def give_own_files(lab, nodes):
    """As on separate machines, where the files do not change at the same moment."""
    for node in nodes:
        os.makedirs(node.dir, exist_ok=True)
        for name, (variable, _) in labs.SECRETS.items():
            if node.full_env().get(f"{variable}_FILE"):
                node.env[f"{variable}_FILE"] = shutil.copy(lab.secret_path(name),
                                                           own_file(node, name))


def start(lab):
    give_own_files(lab, lab.nodes)
    lab.start()
    wait_settled(lab)
    # The lab's clients must not depend on the password that is rotated.
    lab.wait_primary().sql("CREATE ROLE app LOGIN SUPERUSER PASSWORD 'of the application'",
                           "CREATE ROLE writer LOGIN PASSWORD 'of the application'",
                           "CREATE TABLE beats (host text)", "GRANT INSERT ON beats TO writer")
    labs.write_private(f"{lab.dir}/secrets/pgpass", "*:*:*:*:of the application")
    lab.user = "app"
    return lab


class Rotation:
    def __init__(self, lab, names):
        self.lab = lab
        self.old = {name: lab.secret(name) for name in names}
        self.new = {name: os.urandom(24).hex() for name in names}

    def put(self, step, node):
        for name, old in self.old.items():
            path, new = own_file(node, name), self.new[name]
            labs.write_private(f"{path}.other", new if step == 1 else old)
            labs.write_private(path, old if step == 1 else new)
            if step == 3:
                os.unlink(f"{path}.other")
            if step == 2:
                labs.write_private(self.lab.secret_path(name), new)

    def step(self, step, nodes):
        for node in nodes:
            self.put(step, node)
            check(node.read_secrets(), f"{node.name} refuses the files of step {step}")


@contextlib.contextmanager
def strict_writer(lab, to, *options):
    """A client that ends at its first error, and must still be writing in the end."""
    script = f"{lab.dir}/beat-{to.name}.sql"
    labs.write_private(script, f"INSERT INTO beats VALUES ('{to.name}');\n\\sleep 20 ms")
    p = lab.client_popen(f"{labs.BIN}/pgbench", "-n", "-T", "3600", "-f", script, "-h", to.ip, "-p",
                         str(to.sql_port), "-U", "writer", *options, lab.database)

    def writes():
        def count():
            return lab.primary().sql(f"SELECT count(*) FROM beats WHERE host = '{to.name}'")
        before = labs.wait_for("the rows", count)
        labs.wait_for("a write", lambda: p.poll() is not None or count() != before)
        check(p.poll() is None, f"the writer of {to.name} got an error")
    try:
        writes()
        yield writes
        writes()
    finally:
        p.kill()


def standbys_log_in_again(lab):
    """A stream that is open proves nothing about a password."""
    primary = lab.wait_primary()
    since = primary.sql("SELECT now()")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    labs.wait_for("all standbys to stream again", lambda: primary.sql(
        "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND "
        f"backend_start > '{since}'") == str(len(lab.databases) - 1), 60)


def login(lab, name, secret):
    """What the primary says, to a member's address: "" when it lets in."""
    user, password = pooler_login.derive(secret) if name == "pooler" else (
        {"superuser": "postgres", "replication": "replicator"}[name], secret)
    return lab.nodes[-1].exec(
        labs.PSQL, "-X", "-c", "", f"host={lab.primary().ip} user={user} dbname=postgres",
        check=False, timeout=30, env=os.environ | {"PGPASSWORD": password}).stderr


def old_ones_open_nothing(run, lab, rotation):
    for name, old in rotation.old.items():
        if name in ROLES:
            def answers(secret, name=name):
                return {signing.request(n, name, "POST", "/hawser/none", secret=secret)[0]
                        for n in lab.nodes}
            labs.wait_for(f"the new {name} secret to be known",
                          lambda name=name, ask=answers: 401 not in ask(rotation.new[name]))
            said = answers(old)
            run.repelled(f"a request with the former {name} secret", said == {401}, said)
        if name in ("superuser", "replication", "pooler"):
            labs.wait_for(f"the new {name} password to work",
                          lambda name=name: not login(lab, name, rotation.new[name]))
            said = labs.wait_for(f"the former {name} password to be refused",
                                 lambda name=name, old=old: login(lab, name, old))
            run.repelled(f"a login with the former {name} password", "FATAL" in said, said)


def old_cluster_secret_opens_nothing(run, lab, rotation):
    thief = lab.nodes[-1]
    thief.stop_agent()
    labs.write_private(own_file(thief, "cluster"), rotation.old["cluster"])
    before = len(thief.log_text())
    thief.start()
    said = labs.wait_for("its connections to be refused", lambda: [
        line for line in thief.log_text()[before:].splitlines() if "HA_CLUSTER_SECRET" in line], 60)
    heard = [m for m in thief.status()["members"] if m["is_fresh"] and not m["is_self"]]
    run.repelled("a member with the former cluster secret", not heard, said[0])


@scenario
def all_secrets_are_rotated_under_a_writer(run):
    """Standbys that are ahead of the primary, or behind it, log in; the writer sees no error."""
    lab = start(run.cluster(**CALM))
    n1, n2, n3 = lab.nodes
    rotation = Rotation(lab, labs.SECRETS)
    with strict_writer(lab, n1):
        rotation.step(1, lab.nodes)
        rotation.step(2, [n2])
        standbys_log_in_again(lab)
        rotation.step(2, [n1])
        labs.wait_for("the primary to set the password",
                      lambda: not login(lab, "replication", rotation.new["replication"]))
        standbys_log_in_again(lab)
        rotation.step(2, [n3])
        rotation.step(3, lab.nodes)
        standbys_log_in_again(lab)
        wait_settled(lab)
        old_ones_open_nothing(run, lab, rotation)
    old_cluster_secret_opens_nothing(run, lab, rotation)


@only_full
def each_secret_is_rotated_alone(run):
    """None depends on a change of another one to come into force."""
    lab = start(run.cluster(**CALM))
    with strict_writer(lab, lab.nodes[0], "--connect"):
        for name in labs.SECRETS:
            rotation = Rotation(lab, [name])
            for step in (1, 2, 3):
                rotation.step(step, lab.nodes)
                standbys_log_in_again(lab)
            old_ones_open_nothing(run, lab, rotation)
            wait_settled(lab)


def wait_authorities(gateway, count):
    labs.wait_for(f"{gateway.name} to trust {count} CAs", lambda: gateway.exec(
        "cat", "/run/hapool/ca.crt").stdout.count("BEGIN") == count, 60)


def give_to_gateway(rotation, gateway):
    said = len(gateway.log_text())
    for name in ("pooler", "pcp"):
        labs.write_private(own_file(gateway, name), rotation.new[name])
    labs.wait_for(f"{gateway.name} to reload", lambda: "reload" in gateway.log_text()[said:])


@only_full
def gateways_follow_a_rotation(run):
    """Both kinds, with a new login for each write; they never have two generations themselves."""
    lab = gateways.GatewayLab(f"{run.dir}/c0", gateways=1, bouncers=1, lease_ms=CALM["lease_ms"],
                              is_sync=True, env=CALM["env"])
    run.labs.append(lab)
    lab.up()
    pgpool, bouncer = both = lab.gateways + lab.bouncers
    give_own_files(lab, both)
    start(lab).start_gateways()
    check(not any(g.agent.may_dump() for g in both), "hapool may dump core")
    rotation = Rotation(lab, ("cluster", "pooler", "pcp"))
    with strict_writer(lab, pgpool, "--connect") as pgpool_writes, \
            strict_writer(lab, bouncer, "--connect") as bouncer_writes:
        for step in (1, 2, 3):
            rotation.step(step, lab.nodes)
            labs.wait_for("the new role", lambda: not login(lab, "pooler", rotation.new["pooler"]))
            for g in both:
                wait_authorities(g, 1 if step == 3 else 2)
                if step == 1:
                    give_to_gateway(rotation, g)
            pgpool_writes()
            bouncer_writes()
        old_ones_open_nothing(run, lab, rotation)
    labs.write_private(f"{lab.dir}/stolen", rotation.old["pcp"])
    said = labs.wait_for("PCP to answer", lambda: re.search(
        r"rc 0|authentication failed.*", lab.client(
            lab.pcp_ask, pgpool.ip, str(gateways.PCP_PORT), gateways.PCP_USER, f"{lab.dir}/stolen",
            "count", check=False).stdout), every=0.5)[0]
    run.repelled("a login with the former PCP password", said != "rc 0", said)
    check(not any("(PCP) refuses" in n.log_text() for n in lab.nodes), "an agent was locked out")
    lab.hactl("declare", lab.nodes[1].ip, "--wait", check=True)
    for g in both:
        g.wait_right()


@only_full
def a_half_done_rotation_survives_a_copy_and_a_failover(run):
    """And the member that was off until its end comes back with the new files."""
    lab = start(run.cluster(failover="auto", lease_ms=4000, start=False, env=CALM["env"]))
    old = wait_settled(lab)
    ahead, behind = [n for n in lab.nodes if n is not old]
    writers = run.writers(lab, threads=2)
    rotation = Rotation(lab, labs.SECRETS)
    rotation.step(1, lab.nodes)
    rotation.step(2, [ahead])
    ahead.power_off()
    shutil.rmtree(f"{ahead.dir}/data")
    ahead.start()
    wait_settled(lab)
    old.power_off()
    lab.wait_healthy()
    rotation.step(2, [behind])
    rotation.step(3, [ahead, behind])
    rotation.put(3, old)
    old.start()
    wait_settled(lab)
    no_two_primaries_and_none_lost(writers, lab, may_lose=True)


@scenario
def a_weak_password_and_a_removed_variable_stop_no_existing_cluster(run):
    """All other secrets are derived from the password, and change while all agents are stopped."""
    derived = {f"{variable}_FILE": "" for name, (variable, _) in labs.SECRETS.items()
               if name != "superuser"}
    lab = run.cluster(nodes=2, is_sync=False, env=derived)
    lab.nodes[0].sql("CREATE TABLE kept AS SELECT 7 AS n")
    for node in reversed(lab.nodes):
        node.stop_agent()
    lab.write_secret("superuser", "letmein")
    for node in lab.nodes:
        node.env["HA_LEGACY_SECRETS"] = "use"
        node.start()
    lab.wait_healthy()
    for node in lab.nodes:
        check(node.sql("TABLE kept") == "7", "the row is lost")
        for warning in "HA_LEGACY_SECRETS: this variable was removed", ": too weak":
            check(warning in node.log_text(), f"{node.name} has not logged {warning!r}")
    node = lab.nodes[0]
    for value, refusal in ("use", "HA_LEGACY_SECRETS: this variable"), ("", ": too weak"):
        status, said = haagent(node, "--check", HA_LEGACY_SECRETS=value)
        check(status == 1 and refusal in said, said)
    check(haagent(node, "--secret", "pooler")[0] == 0, "a gateway cannot get its secret")
    check(haagent(node, "--secret", "superuser")[0] == 1, "a rotation would accept a weak value")

    def hactl(*words):
        return lab.client(lab.hactl_path, "--url", f"https://{node.ip}:8008", *words, check=False,
                          env={**os.environ, **lab.secrets_env("superuser")})
    done = hactl("settings", "set", "HA_EVENTS=basic")
    check(done.returncode != 0 and "this variable was removed" in done.stderr, done.stderr)
    done = hactl("settings", "set", "HA_KEEP_OLD=1")
    check(done.returncode == 0, done.stderr)

    strong = labs.PASSWORD
    for used, other in ("letmein", strong), (strong, "letmein"), (strong, None):
        lab.write_secret("superuser", used)
        lab.write_secret("superuser", other, other=True)
        check(all(node.read_secrets() for node in lab.nodes), "a step of the rotation is refused")
    wait_settled(lab)
