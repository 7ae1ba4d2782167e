"""A time means the same moment for deploy/hawser and for hactl in each member's container."""
from local_gateways import INIT, with_nodes
import rotations

RESTORE = "restore --from /mnt/old --time 2026-07-01T14:30"


def in_zone(zone):
    """The variables that give deploy/hawser a machine in that time zone."""
    return {"BASH_FUNC_readlink%%":
            f'() {{ [ "${{*: -1}}" = /etc/localtime ] && echo ../usr/share/zoneinfo/{zone} '
            '|| command readlink "$@"; }'}


def a_stack_has_one_zone_for_all_managers_and_members():
    with with_nodes("a", "b", "c") as swarm:
        swarm.state["nodes"][-1]["Spec"]["Labels"] = {"database": "false", "witness": "true"}
        swarm.hawser(INIT)
        swarm.hawser("deploy --witness", **in_zone("Asia/Kolkata"))
        for service in "database", "witness":
            if swarm.variables(service).get("HACTL_TZ") != "Asia/Kolkata":
                yield f"{service} has {swarm.variables(service)}"
        if swarm.variables()["TZ"] != "Etc/UTC":
            yield "PostgreSQL and pgBackRest get another time zone"
        said = swarm.hawser(RESTORE, "creates a new cluster", **in_zone("America/Chicago"))
        if "14:30:00 IST (UTC+05:30), " not in said or " ago\n" not in said:
            yield f"a manager in another zone: {said}"


def a_stack_gets_utc_for_a_zone_that_the_image_lacks():
    with with_nodes("a", "b", "c") as swarm:
        said = swarm.hawser(INIT, **in_zone("Mars/Olympus"))
        if "HACTL_TZ=Etc/UTC" not in said:
            yield said


def an_installation_without_a_zone_keeps_that_of_the_manager():
    with rotations.deployed() as swarm:
        said = swarm.hawser(RESTORE, "creates a new cluster", **in_zone("Europe/Madrid"))
        if "14:30:00 CEST (UTC+02:00), " not in said or " ago\n" not in said:
            yield said
        if swarm.variables()["HACTL_TZ"]:
            yield "the containers get a zone that nobody has chosen"


CHECKS = (a_stack_has_one_zone_for_all_managers_and_members,
          a_stack_gets_utc_for_a_zone_that_the_image_lacks,
          an_installation_without_a_zone_keeps_that_of_the_manager)
