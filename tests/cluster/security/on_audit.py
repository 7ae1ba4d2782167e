"""The audit has who did what, and nobody floods that away."""
import http.client
import json
import os
import signal

import harness
from harness import check, scenario
import false_agent
from false_agent import ADDRESS, hactl
import lab as labs
import signing

KEPT_OF_STRANGERS = 200
NOISE = ("DO $$ BEGIN FOR i IN 1..3000 LOOP RAISE LOG E'noise FATAL:  x\\rhaguard: ends the "
         "server'; END LOOP; END $$")


def records(node, query=""):
    status, text = signing.request(node, "observer", "GET", f"/hawser/audit{query}")
    if status != 200:
        raise labs.NoAnswer(text)
    return json.loads(text)["records"]


def wait_record(node, **parts):
    """The newest one whose fields contain these texts."""
    return labs.wait_for(f"{node.name} to record {parts}", lambda: [
        r for r in records(node) if all(text in r.get(key, "") for key, text in parts.items())],
        60, every=0.2, saw=lambda: records(node)[-10:])[-1]


def file_of(node, source):
    return f"{node.full_env()['HA_STATE_DIR']}/audit-{source}.jsonl"


def wait_on_disk(node, source, record):
    labs.wait_for(f"{record} to be on disk", lambda: os.path.exists(file_of(node, source))
                  and f'"number":{record["number"]},' in harness.read(file_of(node, source)))


def does(node, *words):
    def attempt():
        done = hactl(node.lab, node.ip, *words, secrets=["observer", "operator", "breakglass"])
        if done.returncode != 0:
            raise labs.NoAnswer(done.stderr)
        return done.stdout
    return labs.wait_for(f"hactl {words[0]} to succeed", attempt, 90, every=0.3)


def flood_with_replays(run, node, record):
    line = signing.header(node, "operator", "POST", "/hawser/resume")
    signing.send(node, "POST", "/hawser/resume", line=line)

    def flood():
        for _ in range(1100):
            connection = http.client.HTTPConnection(node.ip, 8008)
            connection.request("POST", "/hawser/resume", headers=dict([line.split(": ")]))
            check(connection.getresponse().status == 401, "a replay is accepted")
            connection.close()
    false_agent.as_client(node.lab, flood)
    signing.send(node, "POST", '/last"\\')
    last = wait_record(node, who="stranger", what='/last"\\', outcome="401", address=ADDRESS)
    run.repelled("a flood of an operator's replayed requests displaces the audit",
                 record in records(node), record)
    wait_on_disk(node, "strangers", last)
    lines = harness.read(file_of(node, "strangers")).count("\n")
    logged = node.log_text().count("who=stranger")
    run.repelled("a flood of refusals fills the disk",
                 lines <= 2 * KEPT_OF_STRANGERS and logged < 500, f"{lines} kept, {logged} logged")


def hide_logins(run, node):
    node.sql("CREATE ROLE mallory")
    for user in ("postgres", "DEBUG:  x"):
        node.sql("SET ROLE mallory", NOISE,
                 f"\\! PGPASSWORD=wrong {labs.PSQL} -h {node.ip} -U '{user}' -c SELECT; true",
                 f"\\! PGAPPNAME=witness {labs.PSQL} -h {node.ip} -U postgres -c SELECT")
        said = f'FATAL:  password authentication failed for user "{user}"'
        node.wait_logged(said)
        run.repelled(f"a flood of PostgreSQL's log hides a failed login of {user}", True, said)
    labs.wait_for("both logins to be logged",
                  lambda: node.log_text().count("application_name=witness") == 2)
    posing = [line for line in node.log_text().splitlines()
              if "ev=postgres_fatal" in line and "LOG:  noise" in line]
    run.repelled("a message poses as FATAL to displace failed logins", not posing, len(posing))
    fences = [r for r in records(node) if r["what"] == "haguard: ends the server"]
    run.repelled("a message poses as the guardian's", not fences, f"{len(fences)} records")


def break_the_file(node):
    path = file_of(node, "operator")
    os.unlink(path)
    os.mkdir(path)
    does(node, "resume")
    labs.wait_for("the metric", lambda: any(
        line.startswith("hawser_audit_problem") and line.endswith(" 1")
        for line in node.http("/metrics")[1].splitlines()))
    labs.wait_for("the status to tell",
                  lambda: "audit-operator" in hactl(node.lab, node.ip, "status").stdout)
    os.rmdir(path)
    labs.wait_for("the problem to end", lambda: "audit_problem" not in node.status()["agent"])


@scenario
def the_audit_outlasts_floods_and_a_crash(run):
    lab = run.cluster(nodes=1, lease_ms=10000,
                      env={"HA_LOG_LEVEL": "info", "POSTGRESQL_CONF": "log_connections=on"})
    node = lab.nodes[0]
    does(node, "reload", node.ip)
    record = wait_record(node, who="operator", what="POST /hawser/reload", outcome="200 done",
                         key=signing.key_of("operator", lab.secret("operator"))[1], address=ADDRESS)
    check(records(node, f"?after={record['answers'] - 1}")[0]["outcome"] == "received", record)
    check(signing.request(node, "observer", "GET", "/hawser/audit?after=x")[0] == 400, "?after=x")
    wait_on_disk(node, "operator", record)
    break_the_file(node)
    signing.request(node, "operator", "POST", "/hawser/declare", " " * 999 + '{"primary": "::9"}')
    run.repelled("padding hides what was asked for", True,
                 wait_record(node, what='{"primary":"::9"}', outcome="422")["what"])
    signing.request(node, "observer", "POST", "/hawser/pause")
    wait_record(node, who="observer", what="/hawser/pause", outcome="403")
    flood_with_replays(run, node, record)
    hide_logins(run, node)
    node.power_off()
    with open(file_of(node, "operator"), "a", encoding="ascii") as f:
        f.write('{"number":9')
    node.start(HA_LOG_LEVEL="error")
    start = wait_record(node, kind="process", outcome="damaged lines")
    run.repelled("a crash erases the audit", record in records(node), record)
    node.wait_logged(f"ev=audit number={start['number']} ")


@scenario
def reinits_fences_and_forced_acts_are_on_record(run):
    lab = run.cluster(nodes=2)
    n1, n2 = lab.nodes
    wait_record(n2, kind="reinit", what="base backup", outcome="done")
    does(n2, "reinit", n2.ip)
    wait_record(n2, kind="reinit", what="an administrator requested it")
    both = f"{n1.ip},{n2.ip}"
    merged = json.loads(hactl(lab, both, "audit", "--json", secrets=["observer"]).stdout)
    check({r["agent"] for r in merged} == {n1.ip, n2.ip}, merged)
    before = records(n1)[-1]["number"]  # the lease ends soon after n2
    n2.power_off()
    n1.kill_agent(signal.SIGSTOP)
    labs.let_pass(2 * lab.lease_ms / 1000)
    n1.kill_agent(signal.SIGCONT)
    labs.wait_for("the fence to be recorded", lambda: any(
        r["kind"] == "fence" for r in records(n1, f"?after={before}")), 60, every=0.2)
    does(n1, "recover", n1.ip, "--dead", n2.ip)
    wait_record(n1, who="breakglass", what=f'recover {{"dead":["{n2.ip}"]', outcome="200")
    wait_record(n1, kind="forced")
    n2.power_on()  # without an agent; hactl() would take a silent machine for a slow one
    done = hactl(lab, both, "audit", secrets=["observer"])
    check(done.returncode == 1 and n2.ip in done.stderr, f"n2 is not missed: {done.stderr}")
    check("POST /hawser/recover" in does(n1, "audit", "n1"), done.stdout)
