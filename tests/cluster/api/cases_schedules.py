"""What is scheduled is shown, can be flushed, and happens once, whoever dies before."""
import datetime
import time

import clusters
from asking import change, expect, page, roles, send, wait_metrics, wait_page
from clusters import labs
from harness import check, only_full, scenario

SERVER_STARTS = "LOG:  starting PostgreSQL"
STARTED = "SELECT extract(epoch FROM pg_postmaster_start_time())"
FAR = "2099-01-01T00:00:00+00:00"


def in_seconds(seconds):
    """As Patroni's tests write it. A slow machine gets longer to deliver the request."""
    moment = time.time() + seconds * labs.stretch()
    return moment, datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


def schedule(node, path, key, body, seconds=2):
    """-> when it is due"""
    def accepted():
        moment, text = in_seconds(seconds)
        answer = send(node, "POST", path, {**body, key: text}, role="operator")
        if answer[0] in (412, 422, 503):  # too late for that time, or a busy moment
            raise labs.NoAnswer(str(answer))
        expect(f"POST {path}", answer, 202, "scheduled")
        return moment
    return labs.wait_for("the schedule to be accepted", accepted)


def wait_nothing_scheduled(*nodes):
    for node in nodes:
        wait_page(node, "/hawser/status", lambda p: "scheduled" not in p)


def counters(node):
    status = node.status()
    return status["declaration"]["generation"], status["reign"]["reign"]


def switch_over_without_raft_leader(run, wait_for_the_moment):
    lab = run.shared()
    primary, leader = lab.primary(), labs.wait_for("a leader", lambda: clusters.raft_leader(lab))
    candidate = next(n for n in lab.nodes if n not in (primary, leader))
    generation, _ = counters(leader)
    logged = len(leader.log_text())
    due = schedule(leader, "/switchover", "scheduled_at",
                   {"leader": primary.name, "candidate": candidate.name}, 3)
    wait_for_the_moment(lambda: leader.log_text()[logged:])
    leader.power_off()
    lab.wait_primary(candidate)
    wait_nothing_scheduled(primary, candidate)
    since = datetime.datetime.fromisoformat(candidate.status()["reign"]["since"]).timestamp()
    check(since >= due, f"it happened {due - since:.1f} s early")
    leader.start()  # it remembers a document that still has the schedule
    check(clusters.wait_settled(lab) is candidate, "the primary has moved again")
    wait_nothing_scheduled(leader)
    check(counters(leader)[0] == generation + 1, f"not declared once: {generation}, "
          f"now {counters(leader)}")


@scenario
def a_scheduled_switchover_happens_once_although_the_raft_leader_dies(run):
    switch_over_without_raft_leader(run, lambda _log: None)


@only_full
def a_switchover_that_has_begun_is_ended_by_the_next_raft_leader(run):
    switch_over_without_raft_leader(run, lambda log: labs.wait_for(
        "it to begin", lambda: "-> begun" in log(), every=0.001))


@scenario
def schedules_are_shown_survive_a_revert_and_can_be_flushed(run):
    primary, a, b = roles(run.shared())
    version = a.status()["document_version"]
    move = {"leader": primary.name, "candidate": a.name}
    change(b, "POST", "/switchover", {**move, "scheduled_at": "2099-01-01T01:00+01:00"}, 202,
           "Switchover scheduled")
    change(a, "POST", "/restart", {"schedule": FAR, "postgres_version": "99.1"}, 202,
           "Restart scheduled")
    change(a, "POST", "/restart", {"schedule": FAR}, 409, "Another restart is already scheduled")
    restart = {"schedule": FAR, "postgres_version": "99.1"}
    check(page(a, "/patroni")["scheduled_restart"] == restart, "its own page has it at once")
    run.hactl("settings", "revert", str(version))
    check("scheduled" not in run.hactl("settings", "show"), "it is shown as a setting")
    cluster = page(a, "/cluster")
    check(cluster["scheduled_switchover"] == {"at": FAR, "from": primary.name, "to": a.name}
          and [m.get("scheduled_restart") for m in cluster["members"] if m["name"] == a.name]
          == [restart], str(cluster))
    said = run.lab.hactl("status").stdout
    far = FAR.replace("+00:00", "Z")
    check(f"Scheduled: switchover from {primary.name} to {a.name} at {far}\n" in said and
          f"Scheduled: restart of {a.name} at {far}, if PostgreSQL is older than 99.1" in said,
          said)
    check(a.metric("hawser_schedules_waiting") == 2, "the metric")
    check("already scheduled" in run.hactl("restart", a.name, "--at", "+1h", status=4), "no force")
    run.hactl("restart", a.name, "--at", "+1h", "--force")
    check("flushed:" not in run.hactl("flush", b.name, "restart"), "another member's is flushed")
    change(a, "DELETE", "/restart", None, 200, "scheduled restart deleted")
    change(a, "DELETE", "/switchover", None, 200, "scheduled switchover deleted")
    wait_nothing_scheduled(primary, a, b)
    run.hactl("pause", "--wait")
    change(a, "POST", "/switchover", {**move, "scheduled_at": FAR}, 400, "in the paused state")
    run.hactl("resume", "--wait")


@scenario
def a_scheduled_restart_happens_once_and_only_if_its_conditions_hold(run):
    """The steps are those of the scenario "check the scheduled restart" of Patroni's tests."""
    primary, a, _ = roles(run.shared())
    started, logged = a.sql(STARTED), len(a.log_text())
    run.hactl("settings", "set", "max_files_per_process=800", "--on", a.name)
    wait_metrics(a, pending_restart=1)
    schedule(a, "/restart", "schedule", {"role": "primary"}, 1)
    wait_nothing_scheduled(a)
    check(a.sql(STARTED) == started and "skipped: " in a.log_text()[logged:],
          "a standby was restarted as the primary")
    due = schedule(a, "/restart", "schedule", {"restart_pending": "True"}, 1)
    wait_nothing_scheduled(a, primary)
    wait_metrics(a, pending_restart=0)
    check(float(a.sql(STARTED)) >= due, "it was restarted early, or not at all")
    check(a.log_text()[logged:].count(SERVER_STARTS) == 1, "not restarted once")
    run.hactl("settings", "unset", "max_files_per_process", "--on", a.name)
    wait_metrics(a, pending_restart=1)
    change(a, "POST", "/restart", None, 200)


@only_full
def restarts_of_one_time_take_turns_and_outlast_an_agent(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    logged = {n: len(n.log_text()) for n in lab.nodes}
    due, text = in_seconds(15)
    run.hactl("restart", "--role", "any", "--at", text)
    wait_page(a, "/patroni", lambda p: "scheduled_restart" in p)
    a.power_off()
    a.start()
    wait_nothing_scheduled(primary, a, b)
    check(clusters.wait_settled(lab) is primary, "the primary has changed")
    starts = {n: float(n.sql(STARTED)) for n in lab.nodes}
    check(due <= min(starts.values()) and max(starts, key=starts.get) is primary, str(starts))
    for n in lab.nodes:
        expected = 2 if n is a else 1  # `a` also started after its power cut
        count = n.log_text()[logged[n]:].count(SERVER_STARTS)
        check(count == expected, f"{n.name} started {count} times instead of {expected}")
    history = run.hactl("settings", "history").splitlines()
    moves = [line.strip()[0] for line in history if '"begun"' in line][-6:]
    check(moves == ["+", "-"] * 3, f"two restarts were under way at once: {history[-40:]}")
