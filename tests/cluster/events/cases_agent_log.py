"""The log is silent at rest, short in a failover, and keeps its helpful sentence in sight."""
import json
import os
import re
import subprocess

import clusters
from clusters import labs
from eventslab import drop, lines_of
from harness import ROOT, check, let_pass, only_full, read, scenario, wait_for

LINES_OF_A_FAILOVER = 45  # of one agent, with room for an election that is repeated
LINES_WITHOUT_THE_SENTENCE = 200
REFUSED_CLIENT = "INSERT INTO precious VALUES ('s3cret row');\nSELECT pg_sleep(0.03);\n" * 2000


def documented_fields():
    table = read(f"{ROOT}/docs/guide/monitoring.md").split("| field |")[1].split("\n\n")[0]
    return set(re.findall(r"^\| `(\w+)` \|", table, re.M))


def own(lines):
    return [line for line in lines if line["event"] not in ("postgres_log", "postgres_fatal")]


def follow(run, *words):
    """-> the process of `hactl log -f`, and a function that returns what it has printed."""
    lab, path = run.lab, f"{run.dir}/followed"
    urls = ",".join(f"https://{n.ip}:8008" for n in lab.nodes)
    with open(path, "w", encoding="utf-8") as out:
        process = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.prefix}-sw", lab.hactl_path, "--url", urls, "log", "-f",
             *words], stdout=out, stderr=out, env={**os.environ, **lab.secrets_env("observer")})
    return process, lambda: read(path)


def check_story(run, old, new, reign):
    story = json.loads(run.hactl("events", "--json", status=1))  # one agent is missing
    times = [e["wall_ms"] for e in story]
    check(times == sorted(times), "the events are not in order")
    failovers = [e for e in story if e["event"] == "failover" and e["reign"] == reign]
    check(len(failovers) == 1 and len(failovers[0]["seen_by"]) == 2, failovers)
    said = run.hactl("events", status=1)
    check(" failover " in said and "  reign " not in said and "(rule 250)" not in said, said)
    said = run.hactl("events", "--tail", "10", "--verbose", status=1)
    for sentence in (rf"node_lost +{old.name} \({old.ip}\) is unreachable",
                     rf"failover +{new.name} replaced {old.name} as the primary.* \(rule 250\)",
                     rf"reign {reign} +role_change +{new.name} changed from replica to primary"):
        check(re.search(sentence, said), said)


@scenario
def a_failover_tells_its_story_in_few_lines(run):
    old, *others = run.shared()
    reign = old.status()["reign"]["reign"] + 1
    follower, followed = follow(run, "--tail", "1")
    try:
        wait_for("hactl log -f to begin", followed)
        since = {n: len(n.log_text()) for n in others}
        old.power_off()
        new = run.lab.wait_successor(old)
        run.lab.wait_healthy()
        run.wait_recorded("node_lost", subject=old.name)
        wait_for("hactl log -f", lambda: "ev=failover rule=250" in followed()
                 and f"{old.ip}:8008" in followed(), 60, saw=followed)
    finally:
        follower.kill()
        follower.wait()
    check(followed().count("ev=failover") == followed().count(f"https://{old.ip}:8008") == 1,
          f"hactl log -f repeats itself: {followed()}")
    check(len(run.wait_recorded("failover", reign=reign)) == 1, "the failover is announced twice")
    check_story(run, old, new, reign)

    for n in others:
        lines = own(lines_of(n, since[n]))
        run.note(f"{n.name}: {len(lines)} lines")
        check(len(lines) < LINES_OF_A_FAILOVER, "\n".join(map(str, lines)))
    lines = lines_of(new)
    check({key for line in lines for key in line} == documented_fields(), "other fields")
    check([line for line in lines if line.get("rule") == 320 and line["reign"] == reign],
          "the promotion lacks its rule or its reign")
    served = [json.loads(line) for line in
              run.hactl("log", "--node", new.name, "--json").splitlines()]
    check({line["node"] for line in served} == {new.name} and own(served) == served
          and {**served[0], "agent": 0} == {**lines[0], "agent": 0}, served[:3])
    drop()


@only_full
def the_helpful_sentence_is_not_drowned_by_a_refused_client(run):
    old, near, far = run.shared()
    run.hactl("settings", "set", "HA_FAILOVER=declared")
    old.sql("CREATE TABLE precious (secret text)")
    wait_for("the table", lambda: near.sql("SELECT FROM precious", check=False) is not None)
    with open(f"{run.dir}/client.sql", "w", encoding="utf-8") as f:
        f.write(REFUSED_CLIENT)
    client = run.lab.client_popen(labs.PSQL, "-h", near.ip, "-U", "postgres", "-f", f.name)
    old.power_off()
    check(run.wait_recorded("primary_lost")[0]["rule"] == 230, "the event lacks its rule")
    since = len(near.log_text())
    wait_for("a flood", lambda: len(lines_of(near, since)) > 400, 60, every=0.5)
    client.kill()
    events = "".join("!" if line["event"] == "outage" and line["rule"] == 230 and
                     "Start that member again, or choose another primary" in line["msg"] else "."
                     for line in lines_of(near, since))
    longest = max(map(len, events.split("!")))
    run.note(f"at most {longest} lines without the sentence")
    check(longest < LINES_WITHOUT_THE_SENTENCE, "the sentence is drowned")
    said = run.hactl("log", "--tail", "5", status=1)
    check("rule=230 no primary, writes wait" in said, said)

    check("s3cret row" not in run.hactl("log", status=1), "the agent's lines have a client's data")
    check("s3cret row" in run.hactl("log", "--postgres", "--node", near.name), "no line of it")
    observer = run.lab.client(run.lab.hactl_path, "--url", f"https://{near.ip}:8008", "log",
                              "--postgres", check=False, env=run.lab.secrets_env("observer") | {
                                  "PATH": os.environ["PATH"]})
    check(observer.returncode == 4 and not observer.stdout, "an observer reads PostgreSQL's log")
    run.hactl("log", "--node", "nobody", status=4)
    run.hactl("events", "--tail", "many", status=2)

    run.hactl("switchover", far.name)
    run.wait_recorded("failover", subject=far.name)
    since = len(near.log_text())
    near.sql("DO $$ BEGIN FOR i IN 1..200 LOOP RAISE LOG 'later'; END LOOP; END $$")
    let_pass(2)
    check('"outage"' not in near.log_text()[since:], "the sentence outlasts the outage")
    drop()


@only_full
def at_rest_nothing_is_logged(run):
    """Checkpoints are due ten times as often as by default: the canary must not cause one."""
    lab = run.cluster(env={"HA_LOG_LEVEL": "info", "HA_SYNC": "on",
                           "POSTGRESQL_CONF": "checkpoint_timeout=30s|autovacuum_naptime=1s"})
    clusters.wait_commits(lab, "held")
    let_pass(5 * labs.stretch())  # what the founding has written is vacuumed, and then checkpointed
    for n in lab.nodes:
        n.sql("CHECKPOINT")
        let_pass(1)
    since = {n: len(n.log_text()) for n in lab.nodes}
    let_pass(65)
    said = "".join(line for n, at in since.items() for line in n.log_text()[at:].splitlines(True)
                   if "ev=loop_stall" not in line)  # that speaks of the machine
    run.note(f"{len(said.splitlines())} lines of all three nodes")
    check(not said, said)
