"""pre_promote can keep a member from being promoted, and never leaves the cluster stuck."""
import re
import signal

import clusters
from clusters import labs
from eventslab import Outside, drop
from harness import check, only_full, read, scenario, wait_for

from cases_hooks import HANGS, processes_of


def on(node, text):
    return f'[ "$(uname -n)" = {node.name} ] || exit 0\n{text}'


def was_promoted(node, since):
    return "received promote request" in node.log_text()[since:]


def type_what_the_status_says(run, begins):
    def is_done():
        said = re.search(rf"[Rr]un: hactl ({begins} \S+)", run.lab.hactl("status").stdout)
        return said and run.lab.hactl(*said[1].split()).returncode == 0
    wait_for(f"hactl {begins} to be advised, and to work", is_done, 90, every=0.3,
             saw=lambda: run.lab.hactl("status").stdout)


@scenario
def after_a_veto_another_member_takes_over(run):
    old, wanted, _ = run.shared()
    since, reign = len(wanted.log_text()), old.status()["reign"]["reign"]
    run.order("pre_promote", on(wanted, f'echo "$*" >{Outside.dir}/asked; exit 1'))
    run.hactl("declare", wanted.ip)
    run.wait_recorded("promotion_vetoed", subject=wanted.name)
    primary = clusters.wait_settled(run.lab)
    check(primary is not wanted and not was_promoted(wanted, since), "the veto was ignored")
    check(read(f"{Outside.dir}/asked") == f"pre_promote replica billing {reign + 1}\n",
          "the hook has other arguments")
    run.order("pre_promote", None)


@only_full
def under_declared_a_veto_ends_with_what_to_type(run):
    """The hook hangs. Commits are synchronous, so the successor needs the vetoed member too."""
    drop()  # the primary has to be the declared one
    old, wanted, _ = run.shared()
    run.hactl("settings", "set", "HA_FAILOVER=declared", "HA_SYNC=on")
    clusters.wait_commits(run.lab, "held")
    writers = run.writers(run.lab, threads=2)
    since = len(wanted.log_text())
    run.order("pre_promote", on(wanted, HANGS))
    old.power_off()
    run.hactl("declare", wanted.ip)
    wait_for("the status to name the hook",
             lambda: "pre_promote hook refused the promotion (killed after"
             in run.lab.hactl("status").stdout, 90)
    check(not processes_of(wanted, "4242"), "a process of the hook is left")
    wait_for("the reason",
             lambda: "nofailover (rule 231)" in run.lab.hactl("status", "--verbose").stdout, 60)
    type_what_the_status_says(run, "switchover")
    check(run.lab.wait_primary() is not wanted and not was_promoted(wanted, since),
          "the veto was ignored")
    writers.wait_acks(labs.boottime_ns())
    clusters.no_two_primaries_and_none_lost(writers, run.lab)
    drop()


@only_full
def when_all_veto_the_cluster_goes_on_once_the_cause_is_gone(run):
    old, *others = run.shared()
    run.order("pre_promote", "exit 1")
    old.power_off()
    for n in others:
        run.wait_recorded("promotion_vetoed", subject=n.name)
    run.wait_recorded("primary_lost")
    check(not run.lab.writable(), "a veto was ignored")
    run.order("pre_promote", None)
    run.lab.wait_successor(old)
    check(others[0].status()["reign"]["reign"] < 10, "the vetoes use up reigns")
    drop()


@only_full
def a_holder_without_a_successor_asks_again_and_keeps_its_server(run):
    old, wanted, other = run.shared()
    run.hactl("tags", "set", other.name, "nofailover=true")
    wait_for("the tag", lambda: any(m.get("is_nofailover") for m in wanted.status()["members"]))
    run.order("pre_promote", f"echo >>{Outside.dir}/asks; exit 1")
    server = wanted.postmaster()
    old.power_off()
    wait_for("the status to say what to do", lambda: "no other member can take over. Fix the "
             "cause" in run.lab.hactl("status").stdout, 90)
    wait_for("a third question", lambda: read(f"{Outside.dir}/asks").count("\n") >= 3, 60)
    check(server.alive(), "a veto restarted the server")
    check(len(run.recorded("promotion_vetoed")) == 1, "each question is an event")
    check(not run.lab.writable(), "the veto was ignored")
    run.order("pre_promote", None)
    run.lab.wait_primary(wanted)
    wait_for("the problem to go", lambda: "hook_problem" not in wanted.status()["agent"])
    drop()


@only_full
def a_reload_ends_the_pause_after_a_veto(run):
    _, wanted, _ = run.shared()
    run.hactl("settings", "set", "HA_FAILOVER=declared")
    run.order("pre_promote", "exit 1")
    run.hactl("declare", wanted.ip)
    run.wait_recorded("promotion_vetoed", subject=wanted.name)
    run.order("pre_promote", None)
    type_what_the_status_says(run, "reload")
    check("hook_problem" not in wanted.status()["agent"], "the member still stands aside")
    run.lab.wait_primary(wanted)
    check(len(run.recorded("promotion_vetoed")) == 1, "a second veto")
    drop()


@only_full
def a_consent_that_comes_after_the_lease_promotes_nothing(run):
    """The agent is frozen while its hook runs, and finds the hook's exit status 0 when it wakes."""
    _, wanted, _ = run.shared()
    since = len(wanted.log_text())
    gate = f"{Outside.dir}/gate"
    run.order("pre_promote", on(wanted, f"while [ ! -e {gate} ]; do sleep 0.05; done"))
    run.hactl("declare", wanted.ip)
    wait_for("the hook", lambda: processes_of(wanted, "pre_promote"), every=0.01)
    wanted.kill_agent(signal.SIGSTOP)
    run.order("gate", "")
    run.lab.wait_successor(wanted)
    wanted.kill_agent(signal.SIGCONT)
    clusters.wait_settled(run.lab)
    check(not was_promoted(wanted, since), "it was promoted without a lease")
    drop()
