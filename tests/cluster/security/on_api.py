"""Attacks on signed requests, on the roles, and on hactl as their client."""
import json
import os
import re
import time

import harness
from harness import check, scenario
import false_agent
from false_agent import ADDRESS, hactl
import lab as labs
import signing

LEASE_MS = 10000
OPERATORS = {"operator", "breakglass"}
ROUTES = {
    **{f"POST /hawser/{path}": OPERATORS for path in (
        "declare", "pause", "resume", "restart", "reload", "reinit", "level/hold", "level/release",
        "scrub", "scrub/cancel", "accept-damage", "create-cluster", "unknown")},
    **{f"POST /hawser/{path}": {"breakglass"}
       for path in ("recover", "accept", "expel", "readmit")},
    **{f"POST /hawser/{path}": {"pooler"} for path in ("quiet", "certificate")},
    "GET /hawser/stream?gateway=%21": {"pooler"},
    "GET /hawser/audit": {"observer", *OPERATORS},
    "GET /hawser/log": {"observer", *OPERATORS},
    "GET /hawser/log/all": OPERATORS,
    "GET /hawser/activity": OPERATORS,
    "GET /hawser/document": {"observer", *OPERATORS},
    "GET /hawser/document/history": {"observer", *OPERATORS},
    "POST /hawser/document": OPERATORS,
    "GET /hawser/at-risk": {"observer", *OPERATORS},
    "POST /hawser/plan": {"observer", *OPERATORS},
}
RELOAD = ("POST", "/hawser/reload")


def refused(run, attack, answer, reason):
    run.repelled(attack, answer[0] == 401 and json.loads(answer[1])["reason"] == reason, answer)


def try_every_role_on_every_route(run, node):
    """The requests are not valid, so those that are let in change nothing."""
    for role in (None, "anyone", "observer", "operator", "breakglass", "pooler"):
        secret = role and node.lab.secret("cluster" if role == "anyone" else role)
        refusals = {}
        for route, allowed in ROUTES.items():
            request = (*route.split(), "[]" if route.startswith("POST") else "")
            answer = (signing.request(node, role, *request, secret=secret) if role
                      else signing.send(node, *request))
            if role in allowed:
                check(answer[0] in (200, 400, 404, 422), f"{role} is kept from {route}: {answer}")
            else:
                refusals[route] = answer[0]
        run.repelled(f"{role or 'a stranger'} asks for all that is not for that role",
                     set(refusals.values()) == {403 if role else 401}, refusals)
    for path in ("/hawser/recover?x", "/hawser/recover/", "//hawser/recover", "/hawser/%72ecover",
                 "/hawser/pause/../recover"):
        answer = signing.request(node, "operator", "POST", path, "[]")
        check(answer[0] in (403, 404), f"an operator reaches {path}: {answer}")
    run.repelled("an operator spells the path of a recovery otherwise", True, answer)
    refused(run, "the observer's secret is used as an operator's", signing.request(
        node, "operator", *RELOAD, secret=node.lab.secret("observer")), "unauthenticated")


def replay(run, n1, n2):
    line = signing.header(n2, "operator", *RELOAD)
    check(signing.send(n2, *RELOAD, line=line)[0] != 401, "a good request is refused")
    refused(run, "a request for n2 is sent to n1", signing.send(n1, *RELOAD, line=line),
            "signature_stale")
    refused(run, "a request is sent twice", signing.send(n2, *RELOAD, line=line), "signature_stale")
    to = signing.greeting(n1)["to"]
    refused(run, "its recipient is rewritten", signing.send(
        n1, *RELOAD, line=re.sub("to=[^,]*", f"to={to}", line)), "unauthenticated")
    refused(run, "a request for another cluster with the same secrets", signing.request(
        n1, "operator", *RELOAD, to=re.sub("/.*/", f"/{1:016x}/", to)), "signature_stale")
    line = signing.header(n1, "operator", *RELOAD)
    for part, request in (("path", ("POST", "/hawser/restart")), ("body", (*RELOAD, "{}"))):
        refused(run, f"a request's {part} is changed", signing.send(n1, *request, line=line),
                "unauthenticated")
    for ahead in -11, -120, 120:
        refused(run, f"a request is dated {ahead:+} s",
                signing.request(n1, "operator", *RELOAD, ahead=ahead), "signature_stale")
    now, nonce = int(time.time()), os.urandom(16).hex()
    old = signing.mac(signing.hkdf(n1.lab.secret("cluster"), "hawser http v1"), *RELOAD, now,
                      nonce, "")
    refused(run, "a signature of level 1, which names no agent", signing.send(
        n1, *RELOAD, line=f"Authorization: Hawser t={now},n={nonce},h={old}"), "unauthenticated")
    line = signing.header(n2, "operator", *RELOAD, ahead=9)
    check(signing.send(n2, *RELOAD, line=line)[0] != 401, "a request from ahead is refused")
    n2.kill_agent()
    n2.start()
    labs.wait_for("n2 to know its cluster", lambda: n2.status()["cluster_id"])
    refused(run, "a request dated ahead is repeated after a restart",
            signing.send(n2, *RELOAD, line=line), "signature_stale")


@scenario
def a_request_is_good_once_for_one_agent_and_one_role(run):
    lab = run.cluster(nodes=2, lease_ms=LEASE_MS)
    n1, n2 = lab.nodes
    replay(run, n1, n2)
    try_every_role_on_every_route(run, n1)
    answer = signing.send(n1, "GET", f"/hawser/ca?nonce={0:032x}&key={0:016x}")
    run.repelled("a stranger asks for an HMAC to guess secrets with", "proof" not in answer[1],
                 list(json.loads(answer[1])))
    for secret, words, needed in (("observer", ["pause"], "OPERATOR"),
                                  ("cluster", ["pause"], "OPERATOR"),
                                  ("operator", ["accept", n1.ip, "--force"], "BREAKGLASS")):
        done = hactl(lab, n1.ip, *words, secrets=[secret])
        run.repelled(f"hactl {words[0]} with the {secret} secret",
                     done.returncode == 4 and f"HA_{needed}_SECRET_FILE" in done.stderr,
                     done.stderr)


def save(run, name, done):
    check(done.returncode == 0, f"no {name}: {done.stderr}")
    labs.write_private(f"{run.dir}/{name}", done.stdout)
    return f"{run.dir}/{name}"


def ask_honest_agent(run, node):
    """Returns the file of the CA."""
    lab = node.lab
    ca = save(run, "ca.crt", hactl(lab, node.ip, "ca", secrets=["observer"]))
    lab.client("curl", "-sSf", "--cacert", ca, f"https://{node.ip}:8008/liveness")
    for how in ({"secrets": ["observer"]}, {"secrets": ["cluster"]}, {"HA_TLS_CA_FILE": ca}):
        done = hactl(lab, node.ip, "members", **how)
        check(done.returncode == 0 and not done.stderr, f"with {how}: {done.stderr}")
    done = hactl(lab, node.ip, "members")
    check(done.returncode == 0 and "cannot verify" in done.stderr, f"no warning: {done.stderr}")
    digest = labs.run("openssl", "x509", "-in", ca, "-noout", "-fingerprint", "-sha256").stdout
    labs.wait_for("a fingerprint to compare",
                  lambda: digest.split("=")[1] in hactl(lab, node.ip, "ca").stderr, 30,
                  saw=lambda: hactl(lab, node.ip, "ca").stderr)
    for name, path in (("HA_TLS_CA_FILE", node.log), ("HA_TLS_CA_FILE", "/none"),
                       ("HA_TLS_CERT_FILE", "/none")):
        done = hactl(lab, node.ip, "members", **{name: path})
        check(done.returncode == 2 and f"{name}={path}" in done.stderr, done.stderr)
    uri = hactl(lab, node.ip, "uri", "--ca-file", ca).stdout.strip()
    check("sslmode=verify-full" in uri, uri)
    lab.client(labs.PSQL, "-Xw", uri, "-c", "SELECT", env={
        **os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}, check=True)
    return ca


def pose_as_agent(run, node, client):
    lab = node.lab
    own = (f"{run.dir}/own.crt", f"{run.dir}/own.key")
    labs.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=x", "-addext", "subjectAltName=DNS:localhost", "-out", own[0],
             "-keyout", own[1])
    server = [f"/proc/{node.init.pid}/root{node.sql(f'SHOW ssl_{part}_file')}"
              for part in ("cert", "key")]

    def relayed(target):
        return json.loads(signing.send(node, "GET", target)[1])

    def proven_by_observer(target):
        return greeting(lab, "observer", target, {**relayed(target), "ca": harness.read(own[0])})

    for attack, files, greet, words in (
            ("has a certificate of its own", own, relayed, "self-signed"),
            ("puts its CA into a real answer", own,
             lambda t: {**relayed(t), "ca": harness.read(own[0])}, "could not prove"),
            ("repeats an earlier answer", own,
             lambda t: relayed(re.sub("nonce=[^&]*", f"nonce={0:032x}", t)), "could not prove"),
            ("proves its CA with the observer's secret", own, proven_by_observer, "not accept"),
            ("has PostgreSQL's key, which SQL can read", server, relayed, "purpose"),
            ("has a client's certificate", [client], relayed, "purpose"),
            ("pretends to be of level 1", None, relayed, "without TLS")):
        seen = []

        def answer(target, greet=greet, seen=seen):
            seen.append(target.split("?")[0])
            return greet(target) if seen[-1] == "/hawser/ca" else {"text": "done"}
        with false_agent.answering(lab, answer, files) as port:
            both = [hactl(lab, f"localhost:{port}", verb, secrets=["observer", "operator"])
                    for verb in ("leader", "pause")]
        run.repelled(f"a false agent {attack}", set(seen) <= {"/hawser/ca"} and all(
            done.returncode > 2 and words in done.stderr for done in both), both[1].stderr)
    done = hactl(lab, node.ip, "leader", secrets=["operator"], HA_TLS_CA_FILE=own[0])
    run.repelled("an agent is not of the CA in HA_TLS_CA_FILE", done.returncode == 3, done.stderr)
    with false_agent.relaying(node) as port:
        for scheme, words in (("https", "subject name"), ("http", "a different agent")):
            done = hactl(lab, f"{scheme}://{ADDRESS}:{port}", "pause", secrets=["operator"])
            run.repelled(f"hactl's {scheme} is led to another agent", words in done.stderr,
                         done.stderr)


def greeting(lab, role, target, said):
    key, key_id = signing.key_of(role, lab.secret(role))
    nonce = re.search("nonce=([^&]*)", target)[1]
    return {**said, "key": key_id,
            "proof": signing.mac(key, "greeting", nonce, said["to"], said["time"], said["ca"])}


def poisoned(value):
    if isinstance(value, dict):
        return {"\x9b": 1, **{key: poisoned(v) for key, v in value.items()}}
    if isinstance(value, list):
        return [poisoned(v) for v in value]
    is_text = isinstance(value, str) and value != "database"
    return f"{value}\x1b[2J\x9b\u202e\r\nFORGED host=x" if is_text else value


def send_control_characters(run, node):
    def answer(target):
        if target.startswith("/hawser/ca"):
            said = signing.greeting(node)
            return greeting(node.lab, "operator", target,
                            {**said, "ca": poisoned(said["ca"]), "time": said["time"] - 120})
        return poisoned(json.loads(signing.request(node, "observer", "GET", target)[1]))
    printed = {}
    with false_agent.answering(node.lab, answer) as port:
        for verb in ("status", "status --json", "leader", "members", "topology", "history", "ca",
                     "explain", "guarantee", "gateway", "level", "version", "audit", "dsn", "uri"):
            done = hactl(node.lab, f"http://localhost:{port}", *verb.split(), secrets=["operator"])
            printed[verb] = done.stdout + done.stderr
    raw = [verb for verb, text in printed.items() if re.search("[\x1b\x9b\u202e]|\nFORGED", text)]
    run.repelled("an answer steers the terminal", not raw and "?[2J" in printed["status"],
                 raw or printed["leader"])
    run.repelled("an address adds parameters to a connection string",
                 "host=x" not in printed["dsn"] + printed["uri"], printed["dsn"])
    check(re.search(r"clock is 1\d\d s ahead of", printed["audit"]), printed["audit"][-300:])


def demand_certificates(run, node, ca, client):
    lab = node.lab
    node.stop_agent()
    node.start(HA_HTTP_TLS="required", HA_HTTP_CLIENT_CERT="required")
    for how in ({"secrets": ["operator", "cluster"]},
                {"secrets": ["operator"], "HA_TLS_CA_FILE": ca, "HA_TLS_CERT_FILE": client}):
        labs.wait_for(f"a change with {how}",
                      lambda how=how: hactl(lab, node.ip, "resume", **how).returncode == 0, 60)
    done = hactl(lab, node.ip, "pause", secrets=["operator"])
    run.repelled("a stolen secret is used without a client certificate",
                 done.returncode == 4 and "HA_HTTP_CLIENT_CERT" in done.stderr, done.stderr)
    audit = hactl(lab, node.ip, "audit", secrets=["observer", "cluster"]).stdout
    for name in ("hactl", "localhost"):
        check(f"certificate {name}: POST /hawser/resume -> 200" in audit, audit)
    for name, secret in (("a b", "cluster"), ("x" * 65, "cluster"), ("", "cluster"),
                         (node.ip, "cluster"), ("alice", "breakglass")):
        done = hactl(lab, node.ip, "certificate", name, secrets=[secret])
        check(done.returncode == 2 and not done.stdout, f"{secret} got one for {name!r}")


@scenario
def hactl_believes_only_the_agent_that_it_asks(run):
    lab = run.cluster(nodes=1, lease_ms=LEASE_MS)
    node = lab.nodes[0]
    ca = ask_honest_agent(run, node)
    client = save(run, "client.pem",
                  hactl(lab, node.ip, "certificate", "localhost", secrets=["cluster"]))
    pose_as_agent(run, node, client)
    send_control_characters(run, node)
    demand_certificates(run, node, ca, client)
