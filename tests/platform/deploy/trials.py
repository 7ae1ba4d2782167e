"""How long deploy/hawser waits for a task. Each look at the task takes a minute of Bash's clock."""
import subprocess

from breaks import ROOT

SWARM = r"""
. deploy/lib/trials.sh
rm -r "$scratch"
create_task_of_subshell() { :; }
sleep() { SECONDS=$((SECONDS + 60)); }
ask_docker() {
    if [[ $* = *desired-state=running* && $WANTED != running ]]; then return; fi
    if [ "$SECONDS" -lt 7200 ]; then echo "$STATE"; else echo Complete; fi
}
"""
LONG = ("TRIAL_SECONDS=0 try_in_task name && echo Complete", "probe_nodes name 0")


def is_awaited(call, state, wanted="running"):
    return "Complete" in subprocess.run(
        ["bash", "-c", f"STATE={state} WANTED={wanted}\n{SWARM}{call}"], cwd=ROOT, text=True,
        stdout=subprocess.PIPE, timeout=60, check=False).stdout


def work_that_grows_with_the_data_is_awaited_while_it_runs():
    for call in LONG:
        if not is_awaited(call, "Running"):
            yield f"{call} gives up"
        if is_awaited(call, "Preparing") or is_awaited(call, "Running", wanted="shutdown"):
            yield f"{call} awaits a task that never starts, or whose node is lost"
        if is_awaited(call.replace("0", "60"), "Running"):
            yield f"{call} ignores a limit"


CHECKS = [work_that_grows_with_the_data_is_awaited_while_it_runs]
