"""What programs can rely on, as a set of lines: read from a checkout's programs and its cluster."""
import contextlib
import http.client
import json
import pathlib
import re
import ssl

import lab as labs
import polling
import signing

RECORDED = pathlib.Path(__file__).with_name("interface.txt")
OPEN_PAGES = ("/patroni", "/cluster", "/config", "/history", "/hawser/status", "/hawser/history",
              "/hawser/events", "/hawser/explain", "/hawser/ca")
SIGNED_PAGES = ("/hawser/audit", "/hawser/document", "/hawser/settings/node", "/hawser/log")
OF_POOLERS = ("stream", "quiet", "certificate")
HEALTH = ("/ /primary /master /read-write /leader /replica /replica?lag=1GB /read-only /sync "
          "/synchronous /quorum /async /asynchronous /read-only-sync /read-only-quorum "
          "/standby-leader /health /liveness /readiness /readiness?of=cluster").split()
REQUESTS = ("accept backups declare demote-cluster document expel level/hold level/release pause "
            "plan promote-cluster readmit recover reinit reload restart resume schedule upgrade "
            "settings/adopted").split()
ROUTES = {"GET": [*HEALTH, *OPEN_PAGES, *SIGNED_PAGES, "/metrics", "/ui", "/hawser/watch",
                  "/hawser/log/all", "/hawser/document/history", "/hawser/backups",
                  "/hawser/stream", "/hawser/upgrade/report"],
          "HEAD": ["/primary", "/replica"], "OPTIONS": ["/primary", "/replica"],
          "POST": ["/switchover", "/failover", "/restart", "/reload", "/reinitialize",
                   *(f"/hawser/{name}" for name in (*REQUESTS, *OF_POOLERS[1:]))],
          "PUT": ["/config"], "PATCH": ["/config"], "DELETE": ["/switchover", "/restart"]}
JSON_VERBS = ("leader", "status", "list", "doctor", "members", "topology", "history", "explain",
              "plan n3", "settings", "settings history", "tags", "hba", "roles", "databases",
              "backups", "guarantee", "level", "gateway", "upgrade", "audit", "events", "version")
# One or more for each exit status, on a whole cluster.
COMMANDS = ("leader", "status", "gateway", "--help", "--version", "no-such-verb",
            "status --no-such", "switchover 192.0.2.99", "settings set no_such_setting=1",
            "reinit 192.0.2.99", "status --url 127.0.0.1:1 --timeout 1")
COMMANDS_WITHOUT_STANDBYS = ("leader", "status", "doctor")


# Of the release's interface. CHANGELOG.md has the upgrade step for each.
REMOVED = {"GATEWAY_USERS", "HA_EVENTS", "HA_LEGACY_SECRETS", "PGPOOL_MAX_POOL",
           "HA_GATEWAY_LOGINS", "PGPOOL_ROLE_SECRETS", "PGPOOL_SCRAM",
           ".import_keeps_sizes", "hawser_fresh_read_warnings_total",
           "hawser_lease_left_milliseconds", "hawser_log_lost"}


def still_promised(lines):
    return {line for line in lines if not REMOVED & set(line.split())}


def recorded(*kinds):
    return still_promised(x for x in RECORDED.read_text().splitlines() if x.split()[0] in kinds)


# ---- without a cluster ----

def variables(checkout):
    table = next(pathlib.Path(checkout, "agent").rglob("variables.def")).read_text()
    said = labs.run(f"{checkout}/build/agent/shell/haagent", "--help").stdout
    settable = pathlib.Path(checkout, "deploy/hawser.env").read_text()
    yield from (f"variable {name}"
                for name in re.findall(r'^(?:VARIABLE|OTHER)\("(\w+)"', table, re.M))
    yield from (f"variable {name} of haagent" for name in re.findall(r"^  ([A-Z]\w+)$", said, re.M))
    yield from (f"variable {name} of hawser.env"
                for name in re.findall(r"^#? ?([A-Z]\w+)=", settable, re.M))


def verbs_of_hactl(checkout):
    """The script for completion has the long options and their other names, the help the short."""
    hactl = f"{checkout}/build/tools/hactl/hactl"
    script = labs.run(hactl, "completion", "bash").stdout
    offers = dict(re.findall(r"^ +([\w-]*/-?\*)\) offer='(.*)' ;;$", script, re.M))
    common = offers["/-*"].split()
    yield from (f"hactl {option}" for option in common)
    for verb in offers["/*"].split():
        words = offers[f"{verb}/-*"].split() + offers[f"{verb}/*"].split()
        words += re.findall(r"^  (-\w), ", labs.run(hactl, verb, "--help").stdout, re.M)
        yield f"hactl {verb}"
        yield from (f"hactl {verb} {word}" for word in words
                    if word not in common and word not in ("NODE", "FILE"))


def verbs_of_the_script(checkout):
    said = labs.run(f"{checkout}/deploy/hawser", "--help").stdout
    return (f"hawser {word}" for word in re.findall(r"(?<=^  hawser )\w+|--[a-z-]+", said, re.M))


def of_programs(checkout):
    found = {*variables(checkout), *verbs_of_hactl(checkout), *verbs_of_the_script(checkout)}
    for command in ("deploy/hawser no-such-verb", "deploy/hawser check --env /no/such/file",
                    "build/agent/shell/haagent --check", "build/agent/shell/haagent --no-such",
                    "build/tools/hapool/hapool --check"):
        program, *words = command.split()
        done = labs.run(f"{checkout}/{program}", *words, check=False, env={"PATH": "/usr/bin"})
        found.add(f"usage {done.returncode} {command}")
    return found


# ---- with a cluster ----

def paths_in(value, path=""):
    if isinstance(value, list):
        for element in value:
            yield from paths_in(element, f"{path}[]")
    elif isinstance(value, dict):
        for key, member in value.items():
            yield f"{path}.{key}"
            yield from paths_in(member, f"{path}.{key}")


def json_keys(lab):
    """Of all nodes together, because a primary and a standby have different ones."""
    answers = [(f"hactl {verb}", lab.hactl(*verb.split(), "--json").stdout) for verb in JSON_VERBS]
    for node in lab.nodes:
        answers += [(page, node.http(page, seconds=10)[1]) for page in OPEN_PAGES]
    answers += [(page, signing.request(lab.nodes[1], "operator", "GET", page)[1])
                for page in SIGNED_PAGES]
    for source, text in answers:
        with contextlib.suppress(ValueError):  # then its keys are missed
            yield from (f"json {source} {path}" for path in paths_in(json.loads(text)))


def metrics(lab):
    for node in lab.nodes:
        for name, labels in re.findall(r"^(\w+)(?:{(.*)})? ", node.http("/metrics", 10)[1], re.M):
            yield f"metric {name}"
            yield from (f"metric {name} {label}" for label in re.findall(r'(\w+)="', labels)
                        if label not in ("scope", "name") or name == "patroni_primary")


def status_of(node, method, path):
    """A body is no JSON, so that a request is refused after its route is found. A stream is not
    read."""
    body = "" if method in ("GET", "HEAD", "OPTIONS") else "?"
    role = "pooler" if path.removeprefix("/hawser/") in OF_POOLERS else "breakglass"
    is_open = not body and path in (*HEALTH, *OPEN_PAGES, "/metrics", "/ui", "/hawser/watch")
    headers = dict([] if is_open else [signing.header(node, role, method, path, body).split(": ")])
    with contextlib.closing(http.client.HTTPConnection(node.ip)) as connection:
        plain = polling.socket_in(f"{node.lab.prefix}-sw")
        plain.settimeout(30)
        plain.connect((node.ip, 8008))
        connection.sock = ssl._create_unverified_context().wrap_socket(plain)
        connection.request(method, path, body or None, headers)
        return connection.getresponse().status


def routes(lab):
    """With the status of the primary; a health check also with that of a standby."""
    primary = lab.primary()
    for method, paths in ROUTES.items():
        for path in paths:
            nodes = [primary, lab.nodes[0]] if path in HEALTH else [primary]
            yield f"route {method} {path} " + " ".join(
                str(status_of(node, method, path)) for node in nodes)


def exit_codes(lab, commands, when):
    return {f"exit {lab.hactl(*command.split()).returncode} {when}: hactl {command}"
            for command in commands}


def of_whole_cluster(lab):
    return {*routes(lab), *json_keys(lab), *metrics(lab), *exit_codes(lab, COMMANDS, "whole")}


def of_cluster_without(lab, count):
    """With so many nodes switched off."""
    return exit_codes(lab, COMMANDS_WITHOUT_STANDBYS, f"{count} off")
