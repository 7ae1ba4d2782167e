"""hactl lockouts names exactly the roles that the gateways of 0.6.0 let in and today's refuse."""
import contextlib
import os
import re
import shutil
from unittest import mock

import gateways
import release
from harness import wait_for
from wire_session import Address, Broken, Session

RULES = """hostssl all by_rule,+staff all scram-sha-256
host all by_rule,+staff all reject
hostnossl sameuser by_database {net}.0/24 reject
hostnossl closed elsewhere all reject
hostssl all by_family 0.0.0.0/0 scram-sha-256
host all by_family all reject
hostssl all tls_preferred all scram-sha-256
host all md5_app,md5_other,scram_app all md5
host all by_password all password
host all trusted all trust # without password
host all banned all reject
host all all all scram-sha-256
"""
APPS = ["by_database", "md5_app", "scram_app"]
ROLES = [*APPS, "by_rule", "by_group", "by_family", "by_password", "elsewhere", "tls_preferred",
         "md5_other", "trusted", "banned", "ordinary"]


def create_roles(lab, secrets):
    """Pgpool-II of 0.6.0 has the passwords of applications, and of declared roles."""
    os.makedirs(f"{secrets}/.apps")
    for name in ["declared", *(f".apps/{app}" for app in APPS)]:
        with open(f"{secrets}/{name}", "w", encoding="ascii") as f:
            f.write("one")
        shutil.chown(f.name, "postgres")
        os.chmod(f.name, 0o600)
    lab.nodes[0].sql(
        *(f"SET password_encryption = '{'md5' if 'md5' in role else 'scram-sha-256'}';"
          f"CREATE ROLE {role} LOGIN PASSWORD 'one'" for role in ROLES),
        "CREATE ROLE staff; CREATE ROLE team IN ROLE staff ROLE by_group",
        "ALTER ROLE trusted PASSWORD NULL", "CREATE DATABASE closed",
        "REVOKE CONNECT ON DATABASE closed FROM PUBLIC",
        *(f"CREATE DATABASE {app} OWNER {app}" for app in APPS))
    lab.hactl("roles", "set", "by_password", "login", "password_file=declared", check=True)


def gets_in(gateway, role, tls):
    address = Address(f"{gateway.lab.prefix}-sw", gateway.ip, gateway.sql_port)
    try:
        with contextlib.closing(Session(address, "one", [], tls, user=role,
                                        database=role if role in APPS else "postgres")) as s:
            return s.value("SELECT 1") == "1"
    except Broken:
        return False


def logins(lab, hapool, **env):
    lab.hapool = hapool
    poolers = lab.gateways + lab.bouncers
    for gateway in poolers:
        gateway.power_off()
        gateway.env = {}
        gateway.start(**env)
    for gateway in poolers:
        wait_for("a login", lambda g=gateway: gets_in(g, "ordinary", True), 60, 0.3)
    if "HA_ROLE_SECRETS_DIR" in env:
        wait_for("the declared role", lambda: gets_in(poolers[0], "by_password", False), 30, 0.3)
    return {(role, g.name, tls) for role in ROLES for g in poolers for tls in (False, True)
            if gets_in(g, role, tls)}


def test_lockouts_names_the_roles_that_an_update_would_refuse(place):
    checkout, secrets = release.tree(release.RELEASES["0.6.0"]), f"{place.dir}/roles"
    lab = gateways.GatewayLab(f"{place.dir}/c", nodes=1, bouncers=1, lease_ms=20000,
                              env={"HA_ROLE_SECRETS_DIR": secrets})
    place.labs.append(lab)
    hactl, hapool = lab.hactl_path, lab.hapool
    release.use(lab, checkout)
    lab.hactl_path = hactl
    lab.up()
    lab.start()
    lab.wait_healthy()

    def lockouts(*options, **env):
        with mock.patch.dict(os.environ, lab.secrets_env("superuser"), **env):
            done = lab.hactl("lockouts", *options)
        place.note(done.stdout + done.stderr)
        return done.returncode, set(re.findall(r"\w+", done.stdout)) & {*ROLES, "postgres"}
    both = "--was-lenient", "--was-listed"
    create_roles(lab, secrets)
    assert lockouts(*both) == (0, set())
    pool_hba = "hostssl all ordinary all password|hostssl all banned all reject"
    assert lockouts(*both, PGPOOL_HBA=pool_hba) == (1, {"ordinary"})
    assert lockouts("--was-listed", HAPOOL_PRELOAD="off") == (1, {*APPS, "by_password"})

    lab.hactl("hba", "load", "-", input=RULES.format(net=gateways.labs.NET), check=True)
    old = f"{checkout}/build/tools/hapool/hapool"
    lenient = logins(lab, old, HA_ROLE_SECRETS_DIR=secrets)
    strict = logins(lab, old, HA_ROLE_SECRETS_DIR=secrets, HA_GATEWAY_LOGINS="strict")
    now = logins(lab, hapool)
    assert lockouts(*both) == (1, {role for role, *_ in lenient - now})
    assert lockouts("--was-listed") == (1, {role for role, *_ in strict - now})
    assert lockouts("--was-lenient") == (1, {role for role, *_ in lenient - strict})
    assert lockouts("--was-lenient", HA_CLIENT_TLS="Required") == (0, set())
    assert lockouts() == (0, set())

    lab.nodes[0].sql(*(f"ALTER DATABASE {d} CONNECTION LIMIT 0" for d in ("postgres", "template1")))
    assert "postgres" in lockouts("--was-listed")[1]
    assert lockouts(*both, "--user", "ordinary", PGPASSWORD="one")[0] == 3
    lab.nodes[0].sql(*(f"ALTER DATABASE {d} CONNECTION LIMIT -1"
                       for d in ("postgres", "template1")))
