"""A finding as an operator meets it: it begins, its advice is followed, and it ends.

Each code of agent/api/findings/kinds.def must stand in a call of follow() somewhere in tests/.
"""
import os
import shlex

from clusters import labs
from harness import check

SECRETS = ("cluster", "observer", "operator", "breakglass", "superuser")


def live(lab):
    return [n for n in lab.nodes if n.init and n.agent and n.agent.alive()]


def findings(node, code=None):
    return [f for f in node.status()["findings"] if code in (None, f["code"])]


def wait_finding(lab, code, seconds=60, nodes=None):
    """-> the finding, once every agent that runs has it, or each of `nodes`"""
    def everywhere():
        found = [findings(n, code) for n in nodes or live(lab)]
        return all(found) and found[0][0]
    return labs.wait_for(f"every agent to find {code}", everywhere, seconds, 0.5,
                         saw=lambda: lab.hactl("status", "--verbose").stdout)


def wait_over(lab, code, seconds=60, nodes=None):
    labs.wait_for(f"{code} to end", lambda: not any(findings(n, code) for n in nodes or live(lab)),
                  seconds, 0.5, saw=lambda: lab.hactl("status", "--verbose").stdout)


def paste(lab, command):
    """Through a shell, which has hactl as a database's container has. -> what it has printed"""
    urls = ",".join(f"{lab.hactl_scheme}://{n.ip}:8008" for n in lab.nodes)
    hactl = f'hactl() {{ {shlex.quote(lab.hactl_path)} --url {urls} "$@"; }}'
    command += " --force" if labs.REMOVES.match(command.removeprefix("hactl ")) else ""
    done = lab.client("sh", "-c", f"{hactl}; {command}", check=False, timeout=300,
                      env={**os.environ, **lab.secrets_env(*SECRETS)})
    check(done.returncode == 0, f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


def follow(lab, code, before=None, after=None, seconds=60, nodes=None):
    """Pastes the finding's command, if it has one. `before` and `after` get the finding, and do
    what its words ask for. -> the finding"""
    finding = wait_finding(lab, code, seconds, nodes)
    check("command" in finding or before or after, f"nothing to paste: {finding}")
    if before:
        before(finding)
    if "command" in finding:
        paste(lab, finding["command"])
    if after:
        after(finding)
    wait_over(lab, code, seconds, nodes)
    return finding
