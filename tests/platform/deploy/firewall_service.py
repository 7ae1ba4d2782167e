"""The firewall service on the model of Docker. The suite findings tests the rules themselves."""
import copy

from harness import check
from local_gateways import INIT, with_nodes
import rotations
from wording import NO_RESTARTS

ON = "HAWSER_FIREWALL=on\n"


def firewall_list(swarm, name):
    return swarm.variables("firewall")[f"HAWSER_FIREWALL_{name}"]


def other_services(swarm):
    return copy.deepcopy({name: service["Spec"]["TaskTemplate"]
                          for name, service in swarm.services().items()
                          if name not in ("firewall", "declare")})


def the_firewall_is_on_unless_init_is_told_otherwise():
    for option, wanted in ("", "on"), ("--firewall off", "off"):
        with with_nodes("a") as swarm:
            swarm.hawser(f"{INIT} {option}")
            swarm.hawser("deploy")
            if (swarm.variables()["HAWSER_FIREWALL"], "firewall" in swarm.services()) != \
                    (wanted, wanted == "on"):
                yield f"{option!r}: {list(swarm.services())}"
            if wanted == "on":
                swarm.hawser("deploy", "opens Hawser's ports", HAWSER_FIREWALL="off")
                swarm.hawser("firewall allow 203.0.113.7")
                check("ALLOW=203.0.113.7" in swarm.hawser("deployed"), "managers cannot see it")
                swarm.hawser("firewall off")
                check("firewall" not in swarm.services(), "the command is no consent")


def the_firewall_starts_first_and_knows_each_port_and_node():
    text = "HA_PEER_PORT=7421\nHA_BACKUP=/mnt/b\nHA_OTHER_SITE=198.51.100.11\n"
    with rotations.deployed(ON + text) as swarm:
        witness = swarm.state["nodes"][2]["ID"]
        check(list(swarm.history[0]) == ["firewall"], f"first come {list(swarm.history[0])}")
        check(firewall_list(swarm, "PORTS") ==
              f'{{{{if not (eq .Node.ID "{witness}")}}}}5432,7421,8008,8432,9187{{{{end}}}},'
              f'{{{{if eq .Node.ID "{witness}"}}}}7421,8008{{{{end}}}},9999',
              firewall_list(swarm, "PORTS"))
        check(firewall_list(swarm, "NODES") == "192.0.2.11,192.0.2.12,192.0.2.13,198.51.100.11",
              firewall_list(swarm, "NODES"))
        for name in swarm.services():
            if ("CAP_NET_ADMIN" in swarm.task(name).get("CapabilityAdd", ())) != \
                    (name == "firewall"):
                yield f"the capabilities of {name}"
        check(NO_RESTARTS in swarm.hawser("deploy"), "a repeated deployment")

        before = other_services(swarm)
        swarm.add_node(4, database="false")
        swarm.state["nodes"][3]["ManagerStatus"] = {"Addr": "10.9.0.4:2377"}
        check("does not know the node node4" in swarm.hawser("status"), "a new node is not named")
        swarm.hawser("deploy")
        check({"10.9.0.4", "192.0.2.14"} <= set(firewall_list(swarm, "NODES").split(",")) and
              other_services(swarm) == before, firewall_list(swarm, "NODES"))
        check("firewall" not in swarm.hawser("status"), "the warning stays")

        swarm.write("env", rotations.MEMBERS + ON + text + "PGPOOL_PORT=9990\n")
        swarm.hawser("deploy --gateway both")
        check(firewall_list(swarm, "PORTS").endswith(",6432,6433,6434,9990,9999"),
              firewall_list(swarm, "PORTS"))


def a_network_is_allowed_and_removed_without_a_restart():
    with rotations.deployed(ON) as swarm:
        before, file = other_services(swarm), swarm.dir / "env"
        swarm.hawser("firewall allow 203.0.113.0/24,2001:DB8::7")
        text = file.read_text()
        for wrong in "203.0.113", "203.0.113.7/3", "1.2.3.4/33", "a;b", ",":
            swarm.hawser(f"firewall allow {wrong}", "203.0.113.0/24")
        swarm.hawser("firewall remove 198.51.100.1", "not one of the allowed")
        check(file.read_text() == text and
              firewall_list(swarm, "ALLOW") == "203.0.113.0/24,2001:db8::7/128", text)
        swarm.hawser("firewall remove 2001:db8::7")
        check("Allowed networks: 203.0.113.0/24\n" in swarm.hawser("firewall list"), "the list")
        check("ALLOW=203.0.113.0/24\n" in swarm.hawser("deployed"), "other managers cannot see it")
        swarm.hawser("deploy")
        if firewall_list(swarm, "ALLOW") != "203.0.113.0/24" or other_services(swarm) != before:
            yield f"after a deployment: {swarm.variables('firewall')}"
        swarm.write("env", rotations.MEMBERS + ON + "HAWSER_FIREWALL_ALLOW=10.0.0.1/8\n")
        swarm.hawser("deploy", "HAWSER_FIREWALL_ALLOW")


def a_node_without_nftables_needs_consent():
    with rotations.deployed() as swarm:
        before = other_services(swarm)
        swarm.answer_of_task = lambda service, node: ("failed", "exit (1)") if service["Spec"][
            "Name"].endswith("_nftables") and node == "node2" else None
        swarm.hawser("firewall on", "ports would be open on node2")
        check("firewall" not in swarm.services(), "it was deployed without consent")
        swarm.hawser("firewall on --force")
        check("firewall" in swarm.services() and swarm.variables()["HAWSER_FIREWALL"] == "on" and
              swarm.variables("witness")["HAWSER_FIREWALL"] == "on", "the agents do not expect it")
        swarm.hawser("firewall off")
        if "firewall" in swarm.services() or other_services(swarm) != before or \
                swarm.typed().count(" --remove\n") != 1:
            yield f"after `firewall off`: {list(swarm.services())}"
        swarm.remove_stack()
        swarm.hawser("firewall off")
        check(not swarm.services() and swarm.typed().count(" --remove\n") == 2, "without a stack")


CHECKS = (the_firewall_is_on_unless_init_is_told_otherwise,
          the_firewall_starts_first_and_knows_each_port_and_node,
          a_network_is_allowed_and_removed_without_a_restart,
          a_node_without_nftables_needs_consent)
