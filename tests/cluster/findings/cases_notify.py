"""Receivers hear of findings, in their own formats, from whichever member can tell them."""
import contextlib
import email
import email.policy
import json
import os
import shutil
import subprocess
import time

from advice import findings, follow, wait_finding
import clusters
from clusters import labs
from findingslab import MOCK, TOKEN, cluster, wait_healthy
from harness import Missing, check, only_full, read, scenario

JSON_URL = f"{MOCK}/json/{TOKEN}"
SWITCH = f"{labs.NET}.1"
JOIN_S = 5  # JOIN_MS of ledger.c
HOSTILE = "@everyone <!channel> ``` Bcc: x"
MAIL_SERVER = """
import ssl, sys, time
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
host, folder = sys.argv[1:]
class Keeper:
    async def handle_DATA(self, server, session, envelope):
        with open(f"{folder}/mail-{time.time_ns()}.eml", "wb") as f:
            f.write(f"X-Rcpt: {' '.join(envelope.rcpt_tos)}\\r\\n".encode() + envelope.content)
        return "250 OK"
    async def auth_GSSAPI(self, server, args):
        return AuthResult(success=False, handled=False)
def judge(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login, data.password) == (b"me@example.org", b"hUsH-token;@"))
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
tls.load_cert_chain(f"{folder}/mail.crt", f"{folder}/mail.key")
Controller(Keeper(), hostname=host, port=2587, tls_context=tls, require_starttls=True,
           authenticator=judge, auth_required=True, server_hostname="mail",
           ready_timeout=60).start()
Controller(Keeper(), hostname=host, port=2525, server_hostname="mail", ready_timeout=60).start()
time.sleep(900)
"""


def messages(mock):
    return [json.loads(r["body"]) for r in mock.at("json")]


def wait_message(mock, key, code, seconds=120):
    def found():
        return next((m for m in messages(mock) if any(f["code"] == code for f in m.get(key, ()))),
                    None)
    return labs.wait_for(f"a message in which {code} has {key}", found, seconds, 0.5,
                         saw=lambda: [m["text"] for m in messages(mock)])


def check_no_token(lab):
    texts = [n.log_text() for n in lab.nodes]
    texts += [lab.hactl(*words).stdout for words in (["report"], ["status", "--json"], ["audit"])]
    check(not any(TOKEN in text for text in texts), "the token shows")


@scenario
def a_test_message_reaches_each_format_and_a_bad_receiver_is_a_finding(run):
    lab, mock = cluster(run, nodes=1, env={"HA_HOOK_TIMEOUT_MS": "4000"}, urls=[
        "# as people write it\r", f"  slack+{MOCK}/slack/{TOKEN} \r", f"discord+{MOCK}/discord/x",
        f"teams+{MOCK}/teams/x", f"telegram+{MOCK}/telegram/bot{TOKEN}/sendMessage?chat_id=-17",
        JSON_URL, f"heartbeat+{MOCK}/beat/{TOKEN}", f"ntfy+{MOCK}/refuses/{TOKEN}",
        f"slack+{MOCK}/hangs/{TOKEN}"])
    done = lab.hactl("notify", "test")
    check(done.returncode == 1 and "Teams: delivered" in done.stderr
          and 'ntfy: it responds with the status 404: "No hook at /*/*-*"' in done.stderr
          and "Slack 2: it does not respond in time" in done.stderr, done.stdout + done.stderr)
    slack, discord, teams, telegram = (json.loads(mock.at(word)[0]["body"])
                                       for word in ("slack", "discord", "teams", "telegram"))
    card = teams["attachments"][0]["content"]
    texts = [slack["text"], discord["content"], json.dumps(card["body"]), telegram["text"],
             messages(mock)[0]["text"]]
    check(all("This is a test notification from n1" in text for text in texts), f"{texts}")
    check(telegram["chat_id"] == "-17" and mock.at("beat")[0]["method"] == "GET", f"{telegram}")
    wait_finding(lab, "receiver_fails")
    check("Notifications: Slack, Discord, Teams, Telegram, JSON, heartbeat, ntfy, Slack 2\n"
          in lab.hactl("status").stdout, "the status does not say who is told")
    check_no_token(lab)
    follow(lab, "receiver_fails", before=lambda _: setattr(mock, "is_repaired", True))


@scenario
def a_url_with_an_unused_part_works_and_fails_only_the_test_message(run):
    """Release 0.4.0 accepted such URLs, so they must not stop an update or cause a finding."""
    lab, mock = cluster(run, nodes=1, urls=[f"{JSON_URL}#phone"])
    done = lab.hactl("notify", "test")
    check(done.returncode == 1 and "line 1" in done.stderr, done.stdout + done.stderr)
    check(any(message.get("is_test") for message in messages(mock)), f"{messages(mock)}")
    receivers = lab.nodes[0].status()["receivers"]
    check(len(receivers) == 1 and "problem" not in receivers[0], f"{receivers}")
    check(not findings(lab.nodes[0], "receiver_fails"), "a delivered message causes a finding")
    check_no_token(lab)


@only_full
def a_lost_primary_and_its_return_give_few_messages_and_an_update_none(run):
    """The primary is the member that sends, too."""
    lab, mock = cluster(run, bouncers=1, urls=[JSON_URL, f"heartbeat+{MOCK}/beat/x"],
                        env={"HA_WEBHOOK_URL": f"{MOCK}/events/x"})
    wait_healthy(lab)
    lost = lab.nodes[0]
    labs.wait_for("a heartbeat", lambda: mock.at("beat"))
    lost.power_off()
    text = wait_message(mock, "began", "member_lost")["text"]
    check("n1 is unreachable" in text and "At risk: " in text and "What to do: " in text, text)
    wait_message(mock, "began", "failed_over")
    labs.wait_for("another member's heartbeat",
                  lambda: any(r["from"] != lost.ip for r in mock.at("beat")), 120, 1)
    lost.start()
    wait_message(mock, "ended", "member_lost")
    wait_healthy(lab)
    # A sender that stops before it has told the others has its message repeated.
    labs.wait_for("all members to know that the end was told", lambda: not any(
        '"code":"member_lost"' in read(f"{n.dir}/data/state/findings") for n in lab.nodes))
    n_incident = len(messages(mock))
    for node in lab.nodes:
        node.stop_agent()
        node.start()
        clusters.wait_settled(lab)
    time.sleep(45)
    run.note("\n".join(m["title"] + "\n" + m["text"] for m in messages(mock)))
    check(len(messages(mock)) == n_incident == 2, f"{[m['title'] for m in messages(mock)]}")
    kinds = {json.loads(r["body"])["event"] for r in mock.at("events")}
    check({"failover", "finding_began"} <= kinds, f"{kinds}")
    check("finding_began" in lab.hactl("events", "--json").stdout, "no event is recorded")


@only_full
def a_members_own_finding_is_shared_outlasts_it_and_can_be_muted(run):
    """n1, which would send, cannot reach the receiver."""
    lab, mock = cluster(run, urls=[JSON_URL], env={"HA_WEBHOOK_URL": f"{MOCK}/all/x"})
    n1, n2, n3 = lab.nodes
    n1.exec("iptables", "-I", "OUTPUT", "-p", "tcp", "--dport", "8099", "-j", "REJECT")
    lab.hactl("mute", "restart_pending", "1h", check=True)
    lab.hactl("settings", "set", "shared_buffers=41MB", check=True)
    check(lab.hactl("mute", "no_such_code", "1h").returncode == 4, "any code can be muted")
    lab.hactl("databases", "set", "shop", "owner=nobody_at_all")
    finding = wait_finding(lab, "not_as_declared")
    check(finding["reporter"] == n1.ip, f"{finding}")
    lab.hactl("settings", "set", "fsync=off", check=True)
    message = wait_message(mock, "began", "setting_unsafe", 150)
    check(message["node"] == "n2" and "restart_pending" not in json.dumps(messages(mock)),
          f"{messages(mock)}")
    check(all(f.get("muted_until") for n in lab.nodes for f in findings(n, "restart_pending"))
          and "(muted until " in lab.hactl("status").stdout, "the mute is not shown")
    n3.power_off()
    wait_finding(lab, "member_lost")
    kept = [f for f in findings(n2, "setting_unsafe") if f["subject"] == "n3"]
    check(kept and kept[0]["last_known"], f"what n3 knew is gone: {findings(n2)}")
    n1.exec("iptables", "-F", "OUTPUT")
    labs.wait_for("the webhook to hear of a finding", lambda: any(
        json.loads(r["body"]).get("code") == "setting_unsafe" for r in mock.at("all")), 120, 1)


@scenario
def a_deployment_that_gives_up_a_protection_is_told(run):
    lab, mock = cluster(run, nodes=1, urls=[JSON_URL])
    lab.hactl("events", "--weakened", "a deployment ends the backups", check=True)
    text = wait_message(mock, "began", "policy_weakened")["text"]
    check("a deployment ends the backups" in text, text)

    def deploy_again(_):
        lab.nodes[0].stop_agent()
        lab.nodes[0].start()
    follow(lab, "policy_weakened", after=deploy_again)


@only_full
def an_idle_cluster_sends_only_heartbeats(run):
    minutes = 60 if run.is_full else 3
    lab, mock = cluster(run, gateways=2, bouncers=1, urls=[JSON_URL, f"heartbeat+{MOCK}/beat/x"],
                        env={"HA_SYNC": "quorum"})
    wait_healthy(lab)
    labs.let_pass(60 * minutes)
    run.note(f"{len(messages(mock))} messages and {len(mock.at('beat'))} heartbeats")
    check(not messages(mock), f"{[m['text'] for m in messages(mock)]}")
    check(minutes - 1 <= len(mock.at("beat")) <= 1.5 * minutes + 2, "not one heartbeat a minute")


@contextlib.contextmanager
def on_the_switch(lab, *command):
    process = subprocess.Popen(["ip", "netns", "exec", f"{lab.prefix}-sw", *command],
                               stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def ask_ntfy(lab):
    done = labs.run("ip", "netns", "exec", f"{lab.prefix}-sw", "curl", "-s", "--noproxy", "*",
                    f"http://{SWITCH}:8098/{TOKEN}/json?poll=1", check=False)
    return [json.loads(line) for line in done.stdout.splitlines()]


def mails(folder):
    return [email.message_from_string(read(f"{folder}/{name}"), policy=email.policy.default)
            for name in sorted(os.listdir(folder)) if name.endswith(".eml")]


@only_full
def a_real_ntfy_and_a_real_mail_server_get_names_as_text(run):
    if not shutil.which("ntfy") or subprocess.run(
            ["/usr/bin/python3", "-c", "import aiosmtpd"], check=False).returncode != 0:
        raise Missing("ntfy and python3-aiosmtpd")
    labs.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mail",
             "-addext", f"subjectAltName=IP:{SWITCH}", "-keyout", f"{run.dir}/mail.key",
             "-out", f"{run.dir}/mail.crt")
    addresses = "?from=db@example.org&to=a@example.org,b+x@example.org"
    lab, mock = cluster(run, nodes=1, urls=[
        f"ntfy+http://{SWITCH}:8098/{TOKEN}", f"slack+{MOCK}/slack/x",
        f"smtp://me@example.org:{TOKEN};@@{SWITCH}:2587{addresses}",
        f"smtp://{SWITCH}:2525{addresses}"],
        env={"CURL_CA_BUNDLE": f"{run.dir}/mail.crt", "HA_SERVER_ENV": "CURL_CA_BUNDLE"})
    with on_the_switch(lab, "ntfy", "serve", "--listen-http", f"{SWITCH}:8098", "--cache-file",
                       f"{run.dir}/ntfy.db"), \
            on_the_switch(lab, "/usr/bin/python3", "-c", MAIL_SERVER, SWITCH, run.dir):
        lab.hactl("databases", "set", HOSTILE, "owner=nobody_at_all")
        since_s = wait_finding(lab, "not_as_declared")["since_ms"] / 1000
        labs.wait_for("it to be old enough to go along", lambda: time.time() > since_s + JOIN_S)
        lab.hactl("settings", "set", "default_transaction_read_only=on", check=True)
        labs.wait_for("all three to be told", lambda: mails(run.dir) and ask_ntfy(lab)
                      and mock.at("slack"), 120, 1, saw=lambda: lab.hactl("status").stdout)
        pushed, mail = ask_ntfy(lab)[0], mails(run.dir)[0]
        check("mail 2: it does not support TLS" in wait_finding(lab, "receiver_fails")["text"]
              or len(findings(lab.nodes[0], "receiver_fails")) > 1, "mail goes without TLS")
    text = next(part for part in mail.walk() if not part.is_multipart()).get_content()
    plain = HOSTILE.replace("`", "")
    run.note(f"{pushed}\n{mail}")
    check(pushed["priority"] == 4 and "writes refused" in pushed["title"]
          and plain in pushed["message"], f"{pushed}")
    check(mail["X-Rcpt"] == "a@example.org b+x@example.org" and mail["Subject"] == pushed["title"]
          and mail["Bcc"] is None and plain in text and mail["Date"], f"{mail}")
    slack = json.loads(mock.at("slack")[0]["body"])["text"]
    check("@everyone" not in slack and "<!" not in slack and slack.count("```") == 2, slack)
    check_no_token(lab)
