"""A role without an exemption cannot connect without TLS, at any port."""
import os
import subprocess

from advice import findings, follow, paste, wait_finding
from cases_access_matrix import PASSWORD, gets_in, sharing, side_by_side, wait_in
from gateways import labs
from harness import check, wait_for


def psql(lab, port, role, text="SELECT 1", **env):
    host, number = port.address[-2:]
    done = lab.client(f"{labs.BIN}/psql", "-XAtw", "-h", host, "-p", str(number), "-U", role, "-d",
                      "shop", "-c", text, check=False, stdin=subprocess.DEVNULL,
                      env={**os.environ, "PGPASSWORD": PASSWORD, **env})
    return done.stdout + done.stderr


def wait_refused(port, role):
    wait_for(f"a refusal at {port}", lambda: not gets_in(port, role, tls=False), 30, every=0.3)


@sharing
def clear_text_needs_an_exemption_at_every_port(_run, lab):
    """The lab's rules end with a `host` rule, and the role inherits from an exempt one."""
    primary = lab.nodes[0]
    primary.sql(f"CREATE ROLE modern LOGIN PASSWORD '{PASSWORD}' IN ROLE app")
    side_by_side(wait_in, [(port, "modern") for port in lab.ports])
    for port in lab.ports:
        said = psql(lab, port, "modern", PGSSLMODE="disable")
        check("TLS (SSL)" in said and "PGSSLMODE=require" in said, f"{port}: {said}")

    def is_about_modern(finding):
        check('"modern"' in finding["text"], finding)
    follow(lab, "login_needs_tls", is_about_modern)
    side_by_side(wait_in, [(port, "modern", "shop", False) for port in lab.ports])

    wait_finding(lab, "login_without_tls")
    check("modern" not in primary.http("/hawser/status")[1], "the role is named without a login")
    for command in {f["command"] for f in findings(primary, "login_without_tls")} - {
            "hactl app alter modern --tls"}:
        paste(lab, command)  # the roles of the other scenarios, which get their exemption back
    wait_for("one role to be left", lambda: all(
        '"modern"' in f["text"] for n in lab.nodes for f in findings(n, "login_without_tls")), 60)
    follow(lab, "login_without_tls", is_about_modern)
    side_by_side(wait_refused, [(port, "modern") for port in lab.ports])
    primary.sql("DO $$BEGIN EXECUTE (SELECT 'GRANT hawser_without_tls TO ' || "
                "string_agg(member::regrole::text, ',') FROM pg_auth_members "
                "WHERE roleid = 'customers'::regrole); END$$")


@sharing
def data_without_the_group_exempt_their_roles_and_no_later_one(_run, lab):
    """As after an update, an import, or the restore of an older backup."""
    primary = lab.nodes[0]
    primary.sql(f"CREATE ROLE earlier LOGIN PASSWORD '{PASSWORD}' IN ROLE customers;"
                "DROP ROLE hawser_without_tls")
    wait_for("the group", lambda: primary.sql("SELECT to_regrole('hawser_without_tls')"))
    primary.sql(f"CREATE ROLE later LOGIN PASSWORD '{PASSWORD}' IN ROLE customers")
    side_by_side(wait_in, [(port, "later") for port in lab.ports])
    for port in lab.ports:
        check(gets_in(port, "earlier", tls=False), f"an existing role is locked out at {port}")
        check(not gets_in(port, "later", tls=False), f"a new role needs no TLS at {port}")
    primary.sql("DROP ROLE later")


@sharing
def no_log_has_the_values_of_a_failed_or_slow_statement(_run, lab):
    lab.nodes[0].sql("CREATE TABLE cards (number text PRIMARY KEY); GRANT ALL ON cards TO app;"
                     "INSERT INTO cards VALUES ('4000-0002')", database="shop")
    texts = ("INSERT INTO cards VALUES ('4000-0002')", "SELECT pg_sleep(1.1), '4000-0002'",
             "SELEKT '4000-0002'")
    said = side_by_side(lambda port, text: psql(lab, port, "app", text),
                        [(port, text) for port in lab.ports for text in texts])
    check("Key (number)=(4000-0002)" in said[0], f"the client lacks the detail: {said[0]}")
    lab.nodes[0].wait_logged("role: 'app'  database: 'shop'")
    for machine in lab.nodes + lab.poolers:
        lines = [line for line in machine.log_text().splitlines() if "4000-0002" in line]
        check(not lines, f"the log of {machine.name} has: {lines}")
