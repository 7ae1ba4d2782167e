"""PGPOOL_LOCAL on the model of Docker. tests/platform/packages/cases_local.py has real engines."""
import base64
import contextlib
import re

import docker_model
from harness import check
from wording import NO_RESTARTS
import rotations

INIT = "init --backup none --notify none"
SMALL = "PGPOOL_NUM_INIT_CHILDREN=8\n"


class Swarm(rotations.Swarm):
    """It changes no service's mode, as Docker does not, and its server has no application yet."""

    def update(self, kind, thing, spec):
        if kind == "services" and set(spec["Mode"]) != set(thing["Spec"]["Mode"]):
            raise docker_model.Refusal(501, "service mode change is not allowed")
        super().update(kind, thing, spec)

    def command(self, words):
        if "state" in words or words[-1] == "/run/secrets/value":
            return docker_model.printing("free" if "state" in words else "kept")
        return super().command(words)

    def url(self):
        spec = self.find("secrets", "hawser_url_shop")["Spec"]
        url = base64.b64decode(spec["Data"]).decode()
        check(("{{" in url) == ("Templating" in spec), spec)
        return url


@contextlib.contextmanager
def with_nodes(*ids, is_new=True):
    with Swarm(len(ids), has_secrets=False, is_new=is_new) as swarm:
        for node, beginning in zip(swarm.state["nodes"], ids):
            node["ID"] = beginning + node["ID"][len(beginning):]
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
        yield swarm


def the_first_deployment_gives_each_database_node_its_own_name():
    with with_nodes("aaax", "abby", "cbcz") as swarm:
        swarm.hawser(INIT)
        said = swarm.hawser("deploy")
        check("PGPOOL_LOCAL=3 " in said and "max_connections=350 " in said, said)
        check("PGPOOL_REPLICAS=2 " in said, "HAProxy, or PGPOOL_LOCAL=off, would get one gateway")
        check("the same host name" not in said, "a name is shared")
        host = "pg-{{slice .Node.ID 2 3}}.hawser-apps"
        spec = swarm.services()["pgpool"]["Spec"]
        check(swarm.task("pgpool")["Hostname"] == host and spec["Mode"] == {"Global": {}}
              and spec["UpdateConfig"]["Order"] == "start-first", spec)
        aliases = {swarm.find("networks", each["Target"])["Name"]: set(each["Aliases"])
                   for each in spec["TaskTemplate"]["Networks"]}
        check({"pgpool", "pg-z"} <= aliases["hawser-apps"]
              and {"pgpool", "pg-z.hawser-apps"} <= aliases["hawser_default"], aliases)
        said = swarm.hawser("app add shop")
        check(f"PGHOST: {host}" in said and "name: hawser-apps" in said, said)
        check(swarm.url().endswith(f"@{host}:5432/shop"), swarm.url())
        swarm.state["nodes"][2]["ID"] = "ddbd" + swarm.state["nodes"][2]["ID"][4:]
        said = swarm.hawser("check")
        check("node2 and node3 the same host name" in said and "Set PGPOOL_LOCAL=4" in said
              and NO_RESTARTS in said, said)
    return ()


def any_stack_has_names_for_a_url_and_a_certificate():
    stack = "the_stack_of_a_shop_with_a_long_name"
    with with_nodes("a", "b", "c") as swarm:
        swarm.hawser(INIT, "too long for the gateways' certificate", STACK=stack,
                     HA_GATEWAY_NAMES=",".join(f"db{n}.example.org" for n in range(20)))
        swarm.hawser("deploy")
        host = docker_model.container_spec(swarm.services(stack)["pgpool"])["Hostname"]
        check(re.fullmatch(r"pg-{{.*}}\.[a-z0-9-]{6,15}", host), host)
    with with_nodes("a", "b", "c") as swarm:
        check("PGPOOL_LOCAL" not in swarm.hawser(INIT, PGPOOL_REPLICAS="2"), "a choice is lost")
    return ()


def an_existing_stack_moves_over_and_back_only_with_consent():
    members = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
    with with_nodes("a", "b", "c", is_new=False) as swarm:
        swarm.write("env", members + SMALL)
        for words in "secrets", "deploy", "app add shop":
            swarm.hawser(words)
        for value, mode, host in (("1", "Global", "pg-{{slice .Node.ID 0 1}}.hawser-apps"),
                                  ("off", "Replicated", "pgpool")):
            swarm.write("env", f"{members}{SMALL}PGPOOL_LOCAL={value}\n")
            swarm.hawser("deploy", "applications have no gateway")
            swarm.hawser("rotate pooler --force", "First run")
            swarm.hawser("deploy --force")
            check(mode in swarm.services()["pgpool"]["Spec"]["Mode"], value)
            swarm.hawser("app add shop")
            check(swarm.url() == f"postgresql://shop:kept@{host}:9999/shop", swarm.url())
    return ()


def a_pool_without_a_subnet_for_the_second_network_is_named():
    with with_nodes("a", "b", "c") as swarm:
        swarm.hawser(INIT)
        del swarm.subnets[1:]
        swarm.hawser("deploy", "no free subnet")
        check(not swarm.services(), "tasks wait for a network")
        swarm.subnets.append("10.0.200.0/24")
        swarm.hawser("deploy")
        check(not swarm.subnets, "the network without a subnet was kept")
    return ()


def the_job_joins_no_network_on_engines_that_leave_its_task():
    for version, has_network in ("20.10.24+dfsg1", False), ("26.1.5", True):
        with with_nodes("a", "b", "c") as swarm:
            swarm.state["nodes"][1]["Description"]["Engine"] = {"EngineVersion": version}
            swarm.hawser(INIT)
            swarm.hawser("deploy")
            job = swarm.services()["declare"]["Spec"]["TaskTemplate"]
            check(bool(job.get("Networks")) == has_network, f"{version}: {job}")
    return ()


CHECKS = (a_pool_without_a_subnet_for_the_second_network_is_named,
          the_job_joins_no_network_on_engines_that_leave_its_task,
          the_first_deployment_gives_each_database_node_its_own_name,
          any_stack_has_names_for_a_url_and_a_certificate,
          an_existing_stack_moves_over_and_back_only_with_consent)
