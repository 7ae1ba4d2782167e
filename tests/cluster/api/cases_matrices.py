"""Each route with each caller, and secrets and users' data in everything that is emitted."""
import base64
import contextlib
import json
import pathlib
import urllib.parse

import routes
from asking import roles
from clusters import labs
from harness import check, scenario
from logins import attempt, give_secret, wait_let_in

# Whom each role of the table admits, by docs/reference/http-api.md.
OPERATORS = {"signed operator", "basic operator", "signed breakglass"}
ADMITTED = {"observer": {"signed observer", "basic observer", *OPERATORS}, "operator": OPERATORS,
            "breakglass": {"signed breakglass"}, "pooler": {"signed pooler"}}
CALLERS = {"nobody", "signed anyone", "forged breakglass", "basic breakglass", "basic pooler",
           "signed pooler", *ADMITTED["observer"]}
# Not from the table: a row that opens a further path to everybody has to be repeated here.
OPEN = {"/metrics", "/ui", "/ui/other", "/hawserother", "/patroni", "/cluster", "/history",
        "/config", "/other", *(f"/hawser/{page}" for page in (
            "status", "history", "explain", "watch", "events", "ca", "move"))}
VERBS = ("status", "doctor", "members", "explain", "guarantee", "history", "events", "log", "audit",
         "report", "settings", "settings show", "settings history", "hba", "roles", "backups",
         "gateway", "uri", "dsn", "show-config")
ROW = "marked-row-4711"


def admitted_to(route):
    if route.role != "anyone":
        return ADMITTED[route.role]
    return {"nobody", *ADMITTED["observer"]} if route.path == "/config" else CALLERS


@scenario
def each_route_admits_its_roles_and_no_other(run):
    node = run.shared().primary()
    table = routes.table()
    check({r[:2] for r in table if r.role == "anyone"} == {("GET", path) for path in OPEN},
          "other routes are open to everybody")
    cells = [(route, caller) for route in table for caller in sorted(CALLERS)]
    cells += [(route._replace(method=method), "nobody") for route in table
              for method in ("HEAD", "OPTIONS") if route.method == "GET"]
    wrong = []
    for route, caller in cells:
        status, text = routes.ask(node, caller, route)
        if (status in (401, 403)) == (caller in admitted_to(route)) or status == 500:
            wrong.append(f"{caller}: {route}: {status} {text[-200:]}")
    check(not wrong, "\n".join(wrong))
    run.note(f"{len(cells)} requests to {len(table)} routes")


def spellings(secret):
    data = secret.encode()
    return {secret, json.dumps(secret)[1:-1], json.dumps(secret, ensure_ascii=False)[1:-1],
            secret.replace("'", "''"), urllib.parse.quote(secret), data.hex(),
            base64.b64encode(data).decode().rstrip("=")}


def answers(node):
    """Of each route: what its role gets, and the error for a secret in the wrong place."""
    return {f"{route.path} by {route.method} of {node.name} for {caller}":
            routes.ask(node, caller, route)[1] for route in routes.table()
            for caller in ("signed " + route.role.replace("anyone", "observer"), "basic pooler")}


def processes(node):
    found = {}
    for pid in labs.descendants(node.agent.pid) + [node.agent.pid]:
        for part in ("cmdline", "environ"):
            with contextlib.suppress(OSError):
                found[f"{part} of {pid}"] = pathlib.Path(f"/proc/{pid}/{part}").read_text(
                    errors="replace")
    check(any("ha_fence.pulse_file" in text for text in found.values())
          and any("PATH=" in text for text in found.values()), "the server was not looked at")
    return found


@scenario
def no_secret_is_emitted_and_a_row_only_in_the_servers_log(run):
    """It runs before cases_report.py, which puts a secret into a tag."""
    lab = run.shared()
    primary, standby, _ = roles(lab)
    secrets = {name: lab.secret(name) for name in labs.SECRETS}
    secrets |= {name: f"marked-{name}-4711" for name in ("role", "guess", "ldap", "setting")}
    give_secret(lab, "marked", secrets["role"])
    run.hactl("settings", "set", "log_error_verbosity=verbose")
    emitted = {"the changes": "".join((
        run.hactl("roles", "set", "marked", "login", "password_file=marked"),
        run.hactl("hba", "insert", "1", "host all lena all ldap ldapserver=127.0.0.1 ldapport=1 "
                  f'ldapbasedn="dc=lab" ldapbinddn="cn=a" ldapbindpasswd={secrets["ldap"]}'),
        run.hactl("settings", "set", f"app.password={secrets['setting']}"),
        lab.hactl("roles", "set", "marked", f"password={secrets['guess']}").stderr))}
    wait_let_in(standby, "marked", secrets["role"])
    secrets["verifier"] = primary.sql("SELECT split_part(rolpassword, '$', 3) FROM pg_authid"
                                      " WHERE rolname = 'marked'")
    for user in ("marked", "lena"):
        emitted[f"the refusal of {user}"] = attempt(primary, user, secrets["guess"]).stderr
    primary.sql(f"SELECT '{ROW}'::int", check=False)
    for text in (ROW, 'parameter "app.password" changed'):
        primary.wait_logged(text)

    for node in (primary, standby):
        emitted |= answers(node) | processes(node)
    for verb in VERBS:
        done = lab.hactl(*verb.split())
        check(done.returncode != 2, f"hactl {verb}: {done.stderr}")
        emitted[f"hactl {verb}"] = done.stdout + done.stderr
    emitted |= {f"stdout of {node.name}": node.log_text() for node in lab.nodes}

    leaks = [f"{name} in {where}" for name, secret in secrets.items()
             for where, text in emitted.items() if any(s in text for s in spellings(secret))]
    check(not leaks, f"secrets are emitted: {leaks}")
    with_row = {where.split()[0] for where, text in emitted.items() if ROW in text}
    check(with_row == {"stdout", "/hawser/log/all"}, f"a user's data are in {with_row}")
    run.hactl("settings", "unset", "log_error_verbosity", "app.password")
    run.hactl("hba", "remove", "1")
    run.hactl("roles", "unset", "marked")
