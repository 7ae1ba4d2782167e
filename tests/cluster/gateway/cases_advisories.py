"""What docs/guide/security.md says of the poolers' advisories is true of the gateways."""
import contextlib
import re

import bouncers
import gateways
from differential import address_of
from gatewaylab import SHARED, new_lab, share
from harness import check
from wire_session import Broken, Session, query


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, nodes=1, bouncers=1, lease_ms=20000)
        lab.is_kept = False
        lab.up()
        lab.start()
        lab.wait_healthy()
    return SHARED["lab"]


def sharing(function):
    return share(shared, function)


def restart(gateway, **env):
    gateway.power_off()
    gateway.env = {}
    gateway.start(**env)
    gateway.wait_right()
    return gateway


def session_at(gateway, port, **more):
    return contextlib.closing(Session(address_of(gateway, port), gateways.SUPER, [],
                                      user=gateway.lab.user, database="postgres", **more))


def listening_ports(gateway):
    return {int(line.split()[4].rpartition(":")[2])
            for line in gateway.exec("ss", "-Hlntu").stdout.splitlines()}


@sharing
def pgpool_runs_no_watchdog_and_takes_no_certificate_for_a_login(_run, lab):
    """CVE-2026-92868 needs the method cert, and the others from 92867 to 92873 the watchdog."""
    for env in {}, gateways.BALANCED, {"HAPOOL_PRELOAD": "off"}:
        g = restart(lab.gateways[0], **env)
        check(listening_ports(g) == {gateways.PORT, gateways.READ_PORT, gateways.PCP_PORT},
              f"{env}: the gateway listens at {listening_ports(g)}")
        rules = g.exec("grep", "-v", "^#", "/run/hapool/pool_hba.conf").stdout
        check(set(re.findall(r"\S+$", rules, re.M)) <= {"reject", "password", "scram-sha-256"},
              f"{env}: {rules}")
    for name, value, why in (("PGPOOL_CONF", "use_watchdog=on", "Hawser manages it"),
                             ("PGPOOL_CONF", " Use_Watchdog = 1", "Hawser manages it"),
                             ("PGPOOL_CONF", "include=/dev/null", "Hawser manages it"),
                             ("PGPOOL_CONF", "wd_authkey=a\nuse_watchdog=on", "control character"),
                             ("PGPOOL_HBA", "hostssl all all all cert", "the method reject")):
        g.env = {name: value}
        done = g.hapool("--check")
        check(done.returncode == 1 and why in done.stderr, f"{name}={value}: {done.stderr}")


@sharing
def pgpool_reports_its_settings_at_the_read_port(_run, lab):
    """Before 4.6.5, Pgpool formats the flag of that port's server with a wrong bound, and a build
    with _FORTIFY_SOURCE=3 ends there."""
    with session_at(restart(lab.gateways[0]), gateways.READ_PORT) as session:
        rows = [body for kind, body in session.exchange(query("SHOW pool_status")) if kind == "D"]
        check(any(b"|ALWAYS_PRIMARY" in row for row in rows), f"{len(rows)} rows lack the flag")


@sharing
def an_option_without_a_name_does_not_stop_pgbouncer(_run, lab):
    """CVE-2026-107349 needs no password, only a setting that the gateway has."""
    bouncer = restart(lab.bouncers[0])
    try:
        with session_at(bouncer, bouncers.PORT, options="-c="):
            check(False, "the option is accepted")
    except Broken as why:
        check(str(why) == "closed", f"PgBouncer lacks the fix of CVE-2026-107349: {why}")
    with session_at(bouncer, bouncers.PORT) as session:
        check(session.value("SELECT 1") == "1", "the next client is not served")
