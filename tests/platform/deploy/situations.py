"""One command of deploy/hawser on a model of three nodes, in a situation that keywords describe.

The stack:  SERVICES (their names), SETTINGS (the file that deployed them), ENV, LEVEL, IMAGE,
            VOLUME, SECRETS ("file secret"), ARGS (of the job), TASKS (their error), KEPT_ID
The Swarm:  LOST, HANGS ("long": and then refuses once), SILENT (paths), DOWN, LABELS, NO_SECRETS,
            SUBNET, HAS_VOLUME, MEMBER (a database runs here), NEWEST ("" = no image of this
            release), PROBED and VOLUMES ("state|node|error" of those probes), LOG, DEPLOYED (what
            a deployment prints)
The agents: JSON, AFTER (a deployment), MOVED (after a switchover), STATUS (as text), ANSWER (the
            exit status), DEAD (an address)
TELLS chooses the commands of Docker that are added to the text. All are in the environment too.
"""
import copy
import functools
import json
import re
import shlex
import tempfile

import docker_model
from docker_model import NAMESPACE, container_spec, printing

CHECKS = ()


@functools.cache
def deployed_services(settings):
    with docker_model.Engine(5) as engine:
        engine.write("env", settings)
        done = engine.run("deploy", "--gateway", "both", "--env", engine.dir / "env")
        assert done.returncode == 0, done.stderr
        return engine.services()


class Situation(docker_model.Engine):
    def __init__(self, given):
        super().__init__()
        self.given = given
        self.said = ""
        self.status = given.get("JSON", "")
        self.silent = "nodes|services" if "LOST" in given else given.get("SILENT", "^$")
        self.volumes = ["hawser_database"] * bool(given.get("HAS_VOLUME"))
        self.answer_of_task = self.given_answer
        self.add_node(3, "down")  # it has joined anew
        self.prepare_swarm(given)
        for name in given.get("SERVICES", "").split():
            self.add_service(*name.split("_"))
        if given.get("MEMBER"):
            self.add_container(given.get("SETTINGS", "").split())

    def prepare_swarm(self, given):
        nodes = {n["Description"]["Hostname"]: n for n in self.state["nodes"][:3]}
        for node, key, value in re.findall(r"(\w+) (.*?)=(.*)", given.get("LABELS", "")):
            nodes[node]["Spec"]["Labels"][key] = value
        for node in given.get("DOWN", "").split():
            nodes[node]["Status"]["State"] = "down"
        for name in "app", "backup", *(f"shop_{name}" for name in docker_model.SECRETS):
            self.add("secrets", {"Name": name})
        for name in given.get("NO_SECRETS", "").split():
            self.state["secrets"].remove(self.find("secrets", name))
        self.add_plain_defaults("shop")
        for name in "mine", "older", "far/away", "192.0.2.1:5000/hawser-database":
            self.add_image(name)
        if "NEWEST" in given:
            self.state["images"] = []
        self.add_image("former")["Config"]["Labels"]["hawser.hadeploy"] = "0.5"
        if "SUBNET" in given:
            self.add_network(*given["SUBNET"].split())
        if "KEPT_ID" in given:
            self.add("configs", {"Name": "hawser_cluster",
                                 "Labels": {"hawser.cluster": given["KEPT_ID"]}})

    def add_service(self, stack, name):
        services = deployed_services(self.given.get("SETTINGS", "PRIMARY_IP=192.0.2.11"))
        service = copy.deepcopy(services.get(name, services["declare"]))
        labels, task = service["Spec"]["Labels"], container_spec(service)
        labels |= {NAMESPACE: stack, "hawser.stack": self.given.get("LEVEL", "2"),
                   "hawser.HA_CLUSTER_ID": ""}
        task["Env"] = self.given.get("ENV", "").split() or task["Env"]
        if name == "declare" and "ARGS" in self.given:
            task["Args"][:2], labels["hawser.words"] = self.given["ARGS"].split(), ""
        if name == "database":
            task["Image"] = self.given.get("IMAGE", task["Image"])
            task["Mounts"][-1] |= zip(("Source", "Target"), self.given.get("VOLUME", "").split())
        for secret in task["Secrets"]:
            if self.given.get("SECRETS", "").startswith(secret["File"]["Name"]):
                secret["SecretName"] = self.given["SECRETS"].split()[1]
        self.add("services", service["Spec"] | {"Name": f"{stack}_{name}"})

    def given_answer(self, service, node):
        name = service["Spec"]["Name"]
        if "_check_" not in name:
            return ("failed", self.given["TASKS"]) if "TASKS" in self.given else None
        lines = self.given.get({"database": "PROBED", "volumes": "VOLUMES"}.get(
            name.split("_")[-1]), "")
        found = re.search(rf'(\w+)\|{node}\|"?([^"\n]*)', lines)
        if found:
            return found[1].lower(), found[2]
        return ("rejected", "") if lines and name.endswith("volumes") else None

    def note_deployment(self, services):
        if "database" not in services:  # the firewall comes first
            return
        job = dict(entry.split("=", 1) for entry in container_spec(services["declare"])["Env"]) \
            if "declare" in services else {}
        cluster = services["database"]["Spec"]["Labels"]["hawser.HA_CLUSTER_ID"]
        self.said += f"planned: {job.get('HACTL_PLANNED')}\nhawser.HA_CLUSTER_ID: '{cluster}'\n"
        if "switchover" not in self.said:
            self.status = self.given.get("AFTER") or json.dumps(self.healthy_status())

    def command(self, words):
        line = " ".join(words)
        if words[0] == "stack":
            self.note_deployment(self.services(words[-1]))
            return f"printf %s {shlex.quote(self.given.get('DEPLOYED', ''))} >&2"
        if words[0] in ("logs", "service"):
            return printing(f"{self.given.get('LOG', line) if words[0] == 'service' else line}\n")
        if not re.search(r" hactl (?!--needs)", line) and "--check" not in words:
            return super().command(words)
        if {f"HA_URL=http://{self.given.get('DEAD')}:8008", "HA_URL="} & set(words):
            return "exit 3"
        if words[-1] == "--json":
            return printing(self.status)
        if "switchover" in words:
            self.said += f"{line}\n"
            self.status = self.given.get("MOVED", self.status)
        return 'echo "labels: $HA_NODE_LABELS."; ' * ("LABELS" in self.given) + printing(
            f"{line}\n{self.given.get('STATUS', '')}", self.given.get("ANSWER", 0))


def hawser_on_a_swarm(text, *words, terminal=None, **given):
    """What deploy/hawser says to a file of variables: status and text."""
    with tempfile.NamedTemporaryFile(suffix=".env") as f, Situation(given) as engine:
        f.write(text if isinstance(text, bytes) else text.encode())
        f.flush()
        if "HANGS" in given:
            engine.write("client", f'#!/bin/sh\n! mkdir "$0.hung" 2>&- || exec sleep 100\n'
                                   f'[ "$HANGS" != long ] || ! mkdir "$0.refused" 2>&- || exit 1\n'
                                   f'exec {engine.env["CLIENT"]} "$@"\n', 0o755)
            engine.env["CLIENT"] = f"{engine.dir}/client"
        done = engine.run(*(words or ["check"]), "--env", f.name, terminal=terminal, **given)
        typed = re.findall(rf"^(?:{given.get('TELLS', 'config create|service update')}) .*\n",
                           engine.typed(), re.M)
    return done.returncode, done.stdout + (done.stderr or "") + engine.said + "".join(typed)


def printed(text, **given):
    """The stack and the messages in one line."""
    return " ".join(hawser_on_a_swarm(text, "check", "--print", **given)[1].split())
