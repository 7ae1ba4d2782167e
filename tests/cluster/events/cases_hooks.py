"""Hooks and the webhook get each event once, and no receiver is in anybody's way."""
import contextlib
import json
import os
import shutil
import ssl

import clusters
from clusters import labs
from eventslab import TOKEN, Outside, Receiver, drop, lines_of
from harness import check, only_full, read, scenario, wait_for

# It ignores every polite signal, and leaves a process in another session without its descriptors.
HANGS = """trap '' TERM QUIT INT HUP
setsid python3 -c 'import os; os.closerange(0, 999); os.execvp("sleep", ["sleep", "4242"])' &
sleep 4242"""


def processes_of(node, text):
    found = []
    for pid in labs.descendants(node.agent.pid) + labs.descendants(node.init.pid):
        with contextlib.suppress(OSError):
            found += [pid] if text in read(f"/proc/{pid}/cmdline") else []
    return found


def failures(node, since=0):
    return [line["msg"] for line in lines_of(node, since) if line["event"] == "hook_failed"]


def check_switchover_was_announced(run, old, new, reign):
    end = run.wait_recorded("switchover_end", reign=reign)[0]
    check(end["arguments"] == ["switchover_end", "primary", "billing", str(reign)], end)
    check(end["user"] != "0" and end["node"] == end["subject"] == new.name, end)
    check(f"{new.name} replaced {old.name} as the primary" in end["text"], end)
    run.wait_recorded("role_change", node=new.name, role="primary", reign=reign)
    run.wait_recorded("role_change", node=old.name, role="stopped", reign=reign - 1)
    for kind, at in (("switchover_begin", reign - 1), ("switchover_end", reign)):
        run.wait_recorded(kind, reign=at)
        wait_for(f"{kind} at the webhook",
                 lambda: any(e["reign"] == at for e in run.webhook.events(kind)))
        got = (run.recorded(kind, reign=at),
               [e for e in run.webhook.events(kind) if e["reign"] == at])
        check([len(events) for events in got] == [1, 1], f"{kind} did not come once: {got}")


@scenario
def a_switchover_is_announced_once_although_receivers_fail_hang_and_flood(run):
    old, new, _ = run.shared()
    reign = old.status()["reign"]["reign"] + 1
    wait_for("the webhook's queues", lambda: run.webhook.events("first_primary") and not any(
        n.metric("hawser_hook_queue_events") for n in run.lab.nodes), 60)
    since = len(new.log_text())
    only_end = '[ "$1" = switchover_end ] || exit 0\n'
    run.order("moody", "echo the pager is broken; exit 3")
    run.order("hanging", only_end + HANGS)
    run.order("flooding", only_end + "yes flood")
    run.webhook.answers += [503, 429]
    run.hactl("switchover", new.name)
    check_switchover_was_announced(run, old, new, reign)

    refused = [r["id"] for r in run.webhook.requests if r["code"] != 204]
    wait_for("both to be sent again", lambda: len(refused) == 2 and set(refused) <= {
        r["id"] for r in run.webhook.requests if r["code"] == 204})
    check(all(r["is_right"] and r["id"] == r["event"]["id"] for r in run.webhook.requests),
          f"a wrong signature, id or path: {run.webhook.requests}")

    for hook in ("hanging", "flooding"):
        wait_for(f"{hook} to be ended", lambda h=hook: any(
            f"{h} failed to handle the event switchover_end: killed after" in text
            for text in failures(new, since)), 60, saw=lambda: failures(new, since))
    wait_for("the hook's processes to end", lambda: not processes_of(new, "4242"), 10)
    output = [line["msg"] for line in lines_of(new, since) if line["event"] == "hook_output"]
    check("moody: the pager is broken" in output, "a hook's output is not in the log")
    check(output.count("flooding: flood") == 20, f"{len(output)} lines of output are logged")
    check("hook_output" not in run.lab.hactl("log").stdout, "an observer reads what hooks print")
    clusters.wait_said(run.lab, "status", f"Hook on {old.name}: moody failed to handle the event ")
    check(new.metric("hawser_hook_failing") == 1 and new.metric("hawser_hook_failures_total") >= 3,
          "the metrics do not say it")
    check(new.status()["reign"]["reign"] == reign and new.is_writable(), "the primary has moved")
    check(not any(TOKEN in n.log_text() + json.dumps(n.status()) for n in run.lab.nodes),
          "the URL is shown")
    for hook in ("moody", "hanging", "flooding"):
        run.order(hook, None)


@scenario
def wrong_hooks_are_refused_before_a_start(run):
    node = run.shared()[0]

    def directory(*names, mode=0o755):
        path = f"{run.dir}/{len(os.listdir(run.dir))}"
        os.mkdir(path)
        for name in names:
            os.close(os.open(f"{path}/{name}", os.O_CREAT, mode))
        return path
    secret = {"HA_WEBHOOK_SECRET_FILE": ""}
    for wrong, words in (
            ({"HA_HOOKS": directory("notify", "notify~", ".git")}, None),
            ({"HA_HOOKS": "hooks"}, "HA_HOOKS=hooks: not an absolute path"),
            ({"HA_HOOKS": "/nowhere"}, "HA_HOOKS=/nowhere: No such file"),
            ({"HA_HOOKS": directory("README", mode=0o644)}, "README: not an executable file"),
            ({"HA_HOOKS": directory("a b")}, "a b: not a valid name for a hook"),
            ({"HA_HOOKS": directory("pre_promote", "pre_promote.sh")},
             "more than one hook named pre_promote"),
            ({"HA_HOOKS": directory(*map(str, range(17)))}, "too many hooks"),
            ({"HA_HOOK_TIMEOUT_MS": "60000"}, "HA_HOOK_TIMEOUT_MS=60000"),
            ({"HA_WEBHOOK_URL": f"file:///{TOKEN}"}, "HA_WEBHOOK_URL is not a valid URL"),
            ({"HA_WEBHOOK_URL": f"https://a:{TOKEN}/"}, "HA_WEBHOOK_URL is not a valid URL"),
            ({"HA_WEBHOOK_URL": f"https://a/{TOKEN}\nupload-file=/x"},
             "HA_WEBHOOK_URL is not a valid URL"),
            ({"HA_WEBHOOK_URL": f"https://{TOKEN}" * 99}, "HA_WEBHOOK_URL: too long"),
            ({"HA_WEBHOOK_URL": ""}, "HA_WEBHOOK_SECRET has no effect"),
            ({**secret, "HA_WEBHOOK_SECRET": TOKEN}, "HA_WEBHOOK_SECRET is not a valid key"),
            ({**secret, "HA_WEBHOOK_SECRET": f"whsec_{TOKEN * 4}"}, "SECRET is not a valid key")):
        env = [f"{name}={value}" for name, value in {**node.full_env(), **wrong}.items()]
        done = node.exec("env", "-i", *env, node.haagent, "--check", check=False)
        check(done.returncode == (words is not None) and (words or "") in done.stderr
              and TOKEN not in done.stderr, f"{wrong}: {done.stdout}{done.stderr}")


@only_full
def a_flood_of_events_drops_the_oldest_and_a_refusal_is_not_repeated(run):
    run.shared()
    announcer = run.lab.nodes[0]
    since, n_before = len(announcer.log_text()), len(run.recorded("resumed"))
    wait_for("the agent to catch up", lambda: announcer.status()["agent"]["uptime_ms"] > 3000)
    run.webhook.answers += [400]
    run.order("hanging", f"while [ -e {Outside.dir}/hanging ]; do sleep 0.1; done")
    n_rounds = 0
    while not any("too many events are queued" in text for text in failures(announcer, since)):
        check((n_rounds := n_rounds + 1) < 200, "no event is ever dropped")
        run.hactl("pause")
        run.hactl("resume")
    check(announcer.metric("hawser_hook_queue_events") <= 64, "the queue has no bound")
    wait_for("the good hook", lambda: len(run.recorded("resumed")) == n_before + n_rounds)
    run.order("hanging", None)
    wait_for("the queue to be empty", lambda: not announcer.metric("hawser_hook_queue_events"), 60)
    ids = [r["id"] for r in run.webhook.requests]
    refused = next(r["id"] for r in run.webhook.requests if r["code"] == 400)
    check(ids.count(refused) == 1, "a request that was refused is sent again")
    run.hactl("pause")
    run.hactl("resume")
    wait_for("the problem to be over", lambda: not announcer.metric("hawser_hook_failing"))


@only_full
def the_guarantee_the_archiver_and_the_end_of_an_agent_are_events(run):
    primary, near, far = run.shared()
    verdict = f"{Outside.dir}/archive"
    run.order("archive", "exit 1")
    run.hactl("settings", "set", "HA_SYNC=on", "archive_mode=on", f"archive_command=sh {verdict}")
    run.hactl("restart", primary.name)
    clusters.wait_settled(run.lab)
    for order, kind in (("exit 1", "archiver_failing"), ("exit 0", "archiver_back")):
        run.order("archive", order)
        primary.sql("SELECT pg_switch_wal() FROM pg_logical_emit_message(false, 'test', '')")
        run.wait_recorded(kind, subject=primary.name)
    check(run.recorded("archiver_failing")[0]["rule"] == 640, "it lacks its rule")

    primary.alter_system("synchronous_commit = off")
    run.wait_recorded("guarantee_lost", rule=336)
    primary.sql("ALTER SYSTEM RESET synchronous_commit", "SELECT pg_reload_conf()")
    run.wait_recorded("guarantee_back")

    n_stops = len(run.recorded("role_change", node=far.name, role="stopped"))
    far.stop_agent()
    check(len(run.recorded("role_change", node=far.name, role="stopped")) == n_stops + 1,
          "the agent has ended before its last hook")
    for kind in ("node_lost", "readiness_lost"):
        run.wait_recorded(kind)
    far.start()
    for kind in ("node_back", "readiness_back"):
        check(len(run.wait_recorded(kind)) == 1, f"{kind} came twice")
    check("first_primary" in run.hactl("events", "--node", far.name), "a restart loses events")

    run.order("hanging", HANGS)
    run.hactl("restart", near.name)
    wait_for("the hook", lambda: len(processes_of(near, "4242")) >= 2)
    hooks = [labs.Process(pid) for pid in processes_of(near, "4242")]
    near.kill_agent()
    wait_for("the hook to end with its agent", lambda: not any(p.alive() for p in hooks))
    drop()


def self_signed(path):
    labs.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=webhook", "-addext", f"subjectAltName=IP:{labs.NET}.1",
             "-keyout", f"{path}.key", "-out", path)
    os.chmod(path, 0o644)
    return path


@only_full
def a_webhook_over_https_gets_nothing_until_its_certificate_is_trusted(run):
    drop()
    env = Outside.environment()
    own, bundle = self_signed(f"{Outside.dir}/own"), self_signed(f"{Outside.dir}/bundle")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(own, f"{own}.key")
    lab = run.cluster(nodes=1, start=False, env={
        **env, "HA_WEBHOOK_URL": env["HA_WEBHOOK_URL"].replace("http:", "https:"),
        "CURL_CA_BUNDLE": bundle, "HA_SERVER_ENV": "CURL_CA_BUNDLE"})
    webhook = Outside.receiver = Receiver(lab, tls)
    lab.start()
    wait_for("the log to name the cause",
             lambda: "SSL certificate problem" in lab.nodes[0].log_text(), 60)
    check("the webhook failed" in lab.hactl("status").stdout, "the status is silent")
    check(not webhook.requests, "a receiver that nobody vouches for got an event")
    shutil.copyfile(own, bundle)
    wait_for("the event", lambda: webhook.events("first_primary"), 90)
    check(all(r["is_right"] for r in webhook.requests), "a wrong signature or path")
    drop()
