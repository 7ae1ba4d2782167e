"""Programs decide by codes. No check here reads a sentence, so ./reworded can run these, too."""
import json
import os
import re
import subprocess
import sys

import clusters
import signing
from asking import page, roles
from clusters import labs
from harness import check, only_full, scenario

PAST, FUTURE = "2001-01-01T00:00Z", "2099-01-01T00:00Z"


def refusal(node, path, body, role="breakglass", **forged):
    """(status, reason)"""
    status, text = signing.request(node, role, "POST", f"/hawser/{path}", json.dumps(body),
                                   **forged)
    return status, json.loads(text).get("reason")


def expect_refusals(*rows):
    for node, path, body, *wanted in rows:
        got = refusal(node, path, body)
        check(got == tuple(wanted), f"{path} {body} at {node.name}: {got}, not {wanted}")


@scenario
def each_refusal_has_its_code(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    expect_refusals(
        (a, "nothing", {}, 404, "not_found"),
        (a, "pause", {"now": True}, 400, "bad_request"),
        (a, "declare", {"primary": "n"}, 422, "invalid"),
        (a, "declare", {"primary": "192.0.2.1"}, 422, "unknown_member"),
        (a, "accept", {"force": False}, 409, "primary_alive"),
        (a, "recover", {"dead": [primary.ip], "failover": False}, 409, "majority_alive"),
        (a, "readmit", {"address": b.ip}, 409, "not_expelled"),
        (primary, "reinit", {}, 409, "is_primary"),
        (a, "restart", {"role": "primary"}, 412, "condition_unmet"),
        (a, "demote-cluster", {"force": False}, 409, "no_other_site"),
        (a, "promote-cluster", {"force": False}, 409, "not_standby_cluster"),
        (a, "upgrade", {"step": "undo"}, 409, "wrong_upgrade_step"),
        (a, "backups", {"action": "full"}, 409, "no_repository"),
        (a, "schedule", {"action": "restart", "member": a.ip, "at": PAST}, 422, "time_passed"))
    for forged, wanted in (({"role": "observer"}, (403, "role_too_low")),
                           ({"ahead": -120}, (401, "signature_stale")),
                           ({"secret": "0" * 48}, (401, "unauthenticated"))):
        got = refusal(a, "pause", {}, **forged)
        check(got == wanted, f"{forged}: {got}, not {wanted}")

    run.hactl("pause")
    labs.wait_for("the pause to be known", lambda: page(a, "/config")["pause"])
    expect_refusals(
        (a, "accept", {"force": True}, 409, "paused"),
        (a, "schedule", {"action": "restart", "member": a.ip, "at": FUTURE}, 400, "paused"))
    run.hactl("resume")
    done = lab.hactl("reinit", primary.name, "--force", "--json")
    check((done.returncode, json.loads(done.stdout).get("reason")) == (4, "is_primary"), done)


@scenario
def wrong_rules_and_options_are_found_by_their_fields(run):
    lab = run.shared()
    path = f"{run.dir}/file"

    def wrong_lines(text, *words):
        labs.write_private(path, text)
        said = run.hactl(*words, path, status=4)
        return [int(n) for n in re.findall(re.escape(path) + r": \w+ (\d+): ", said)], said

    # Hawser refuses the first and the third, and PostgreSQL the second.
    rules = "# ours\n\nhost all @a all reject\nhost all all all md6\n\nhost all @b all reject\n"
    lines, said = wrong_lines(rules, "hba", "load")
    check(lines == [3, 4, 6] and "md6" in said, said)
    lines, said = wrong_lines(f"[role]\na=login superusr\nb=login hunter2\n[hba]\n{rules}",
                              "settings", "apply")
    check(lines == [2, 3, 7, 8, 10] and "superusr" in said and "hunter2" not in said, said)

    many = [{"op": "add", "section": "hba", "value": f"host all @{i} all md5"} for i in range(20)]
    answer = json.loads(signing.request(lab.primary(), "operator", "POST", "/hawser/document",
                                        json.dumps({"changes": many}))[1])
    check((answer["reason"], answer["fault_count"], answer["faults"][1]["line"]) ==
          ("invalid_rules", 20, 2), answer)


@scenario
def events_tell_a_planned_change_from_a_failover(run):
    lab = run.cluster(failover="auto")

    def event_of_next_reign(old, cause):
        reign = old.status()["reign"]["reign"]
        cause()
        new = lab.wait_successor(old)
        return labs.wait_for("the event of the new reign", lambda: [
            e["event"] for e in page(new, "/hawser/events")["records"]
            if e["reign"] > reign and e["event"] in ("switchover_end", "failover")])

    old, standby, _ = roles(lab)
    got = event_of_next_reign(old, lambda: run.hactl("switchover", standby.name))
    check(got == ["switchover_end"], f"after a switchover: {got}")
    old = clusters.wait_settled(lab)
    got = event_of_next_reign(old, old.stop_agent)
    check(got == ["switchover_end"], f"after an orderly stop: {got}")
    old.start()
    old = clusters.wait_settled(lab)
    got = event_of_next_reign(old, old.power_off)
    check(got == ["failover"], f"after a power cut: {got}")


@scenario
def hactl_makes_a_certificate_when_an_agent_demands_one(run):
    lab = run.cluster(nodes=1, env={"HA_HTTP_CLIENT_CERT": "required"}, start=False)
    lab.start()
    labs.wait_for("hactl to be let in", lambda: lab.hactl("leader").returncode == 0, 90)
    status, text = signing.send(lab.nodes[0], "GET", "/hawser/status")
    check((status, json.loads(text)["reason"]) == (403, "certificate_required"), text)


@only_full
def all_this_holds_with_other_words(_run):
    program = os.path.join(os.path.dirname(__file__), "reworded")
    done = subprocess.run([sys.executable, program], capture_output=True, text=True, check=False)
    check(done.returncode == 0, (done.stdout + done.stderr)[-3000:])
