"""Scenarios for the commands that no short scenario of another suite runs."""
import json
import os
import re
import tarfile
from unittest import mock

import app_secrets
import clusters
import findingslab
from harness import check, scenario, wait_for
import lab as labs

# The canonical spelling of a unit can be longer than the typed one: 4w becomes 28d.
SETTINGS = "[agent]\nHA_SCRUB_EVERY = 4w\nHA_START_TIMEOUT_MS = 5m\n[postgres]\nwork_mem = 8MB\n"


def hactl(lab, *words, shows="", **more):
    """Returns the output. An agent refuses a request while it is busy, so that is repeated."""
    def accepted():
        done = lab.hactl(*words, **more)
        if done.returncode != 0 or shows not in done.stdout:
            raise labs.NoAnswer(f"{done.returncode}: {done.stdout}{done.stderr}")
        return [done.stdout]
    return wait_for(f"hactl {' '.join(words)} to succeed and show {shows!r}", accepted, 30,
                    every=0.5)[0]


def inspect_cluster(lab, primary):
    for line, shows in (
            ("status -v", "Writes work"), ("leader", primary.ip), ("members", "n3"),
            ("doctor", primary.name), ("explain n2", "n2"), ("guarantee", "1 standby"),
            ("events", primary.name), ("log", "n3"), ("report", primary.ip), ("plan n2", "n2"),
            ("activity", primary.name), ("gateway", lab.gateways[0].ip), ("uri", primary.ip),
            ("ca", "BEGIN CERTIFICATE"), ("certificate monitor", "PRIVATE KEY"),
            ("ui --timeout 0.2", "http://127.0.0.1:"), ("help members", "members"),
            ("completion bash", "switchover")):
        hactl(lab, *line.split(), shows=shows)
    for verb in "status", "members", "explain", "events", "level", "activity", "doctor":
        check(json.loads(hactl(lab, verb, "--json")), f"hactl {verb} --json prints nothing")


def change_settings(lab, primary):
    hactl(lab, "settings", "apply", "-", "--force", input=SETTINGS)
    hactl(lab, "hba", "add", "host all intern all reject")
    hactl(lab, "ident", "add", "staff lena@example.org lena")
    hactl(lab, "roles", "set", "shop", "login", "connection_limit=5")
    hactl(lab, "databases", "set", "shop", "owner=shop")
    hactl(lab, "tags", "set", "n3", "priority=7")
    document = hactl(lab, "settings", "show", shows="priority")
    for text in "HA_SCRUB_EVERY", "work_mem", "intern", "lena", "connection_limit":
        check(text in document, f"the settings lack {text}: {document}")
    wait_for("the database and the setting", lambda: primary.sql(
        "SHOW work_mem", database="shop", check=False) == "8MB")


@scenario
def routine_commands_work_on_a_new_installation(run):
    lab, receiver = findingslab.cluster(run, [f"json+{findingslab.MOCK}/json/all"], gateways=1,
                                        bouncers=1, is_sync=True)
    n1, n2, _ = lab.nodes
    with mock.patch.dict(os.environ, lab.secrets_env("superuser")):
        inspect_cluster(lab, n1)
        change_settings(lab, n1)
        hactl(lab, "reindex")
        hactl(lab, "lockouts", "--was-lenient", "--was-listed")
    hactl(lab, "notify", "test")
    check(receiver.at("json"), "the test notification has not arrived")
    hactl(lab, "mute", "one_gateway", "4h")
    hactl(lab, "mute", shows="one_gateway")
    hactl(lab, "scrub", "start", n2.name, "--wait")
    hactl(lab, "declare", n2.ip, "--wait")
    check(clusters.wait_settled(lab) is n2, "the declared member is not the primary")
    hactl(lab, "audit", shows="declare")
    for gateway in lab.gateways + lab.bouncers:
        gateway.wait_right()
        check(gateway.sql("SELECT host(inet_server_addr())") == n2.ip, gateway.name)
    for node in *lab.gateways, *lab.bouncers, *lab.nodes:
        node.stop_agent()


class Swarm(app_secrets.Swarm):
    """Its session containers have the secrets that `hawser save` asks for."""

    def command(self, words):
        if "/run/secrets/saved" in words:
            self.write("secrets/hawser_ha_secret", "secret")
            return f"tar -c -C {self.dir}/secrets ."
        return super().command(words)


@scenario
def routine_commands_work_on_a_swarm(_):
    with Swarm(3, has_secrets=False) as swarm:
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
        for line in "init --backup /mnt --notify none", "secrets", "check", "deploy":
            swarm.hawser(line)
        swarm.add_container()
        swarm.hawser("app add shop")
        swarm.has_roles = True
        swarm.write("shop.sql", "SELECT 1;\n")
        for line in ("app list", "app psql shop", f"app dump shop {swarm.dir}/shop.dump",
                     f"app load shop {swarm.dir}/shop.sql", "app restore shop --undo",
                     "app alter shop --extension citext", "hactl doctor", "app remove shop"):
            swarm.write("typed", "")
            swarm.hawser(line)
            verb = " ".join(line.removeprefix("hactl ").split()[:2])
            check(re.search(rf"^exec .* {verb}\b", swarm.typed(), re.M), f"{line}: {swarm.typed()}")
        swarm.has_roles = False
        swarm.hawser("app add blog")
        swarm.has_roles = True
        for line, shows in (
                ("app url blog", "blog"), ("app password blog", "kept"),
                ("status", "save FILE"),
                ("firewall allow 203.0.113.0/24", ""), ("firewall on", ""),
                ("firewall list", "203.0.113.0/24"), ("firewall remove 203.0.113.0/24", ""),
                ("firewall off", ""), ("deployed", "HAWSER_FIREWALL=off"), ("logs", ""),
                ("declare node2", ""), ("distribute", ""), (f"save {swarm.dir}/saved.tar.gz", ""),
                ("help app add", "--extension"), ("completion bash", "_hawser")):
            said = swarm.hawser(line)
            check(shows in said, f"{line}: {said}")
        check("firewall" not in swarm.services(), "the firewall service is left")
        with tarfile.open(swarm.dir / "saved.tar.gz") as saved:
            check(any(name.endswith("hawser.env") for name in saved.getnames()), saved.getnames())
