"""Objects of other stacks cannot block deploy/hawser, and its refusals quote Docker's error."""
from image_updates import says, with_client
from rotations import deployed
from wording import NO_RESTARTS

ERROR = "The swarm does not have a leader"  # what the model answers for a silent path


def break_inspection(swarm, kind, name):
    """Docker still lists the object."""
    thing = swarm.find(kind, name)
    swarm.silent = f"{kind}/{(thing.get('ID') or thing['Id'])[:12]}"


def a_broken_network_matters_only_if_the_stack_uses_it():
    with deployed() as swarm:
        network = swarm.add_network("proxy")
        break_inspection(swarm, "networks", "proxy")
        swarm.hawser("deploy --wait")
        for name in "proxy", network["Id"]:
            yield from says(swarm.hawser("deploy", ERROR, HAWSER_NETWORKS=name), f"network {name}")
        break_inspection(swarm, "networks", "hawser_default")
        swarm.hawser("secrets")
        yield from says(swarm.hawser("deploy", ERROR), "network hawser_default")


def a_broken_service_matters_only_if_it_belongs_to_the_stack():
    with deployed() as swarm:
        swarm.add("services", {"Name": "shop_odd", "Labels": {"binary": "a\0b"}})
        swarm.add("services", {"Name": "shop_web"})
        break_inspection(swarm, "services", "shop_web")
        yield from says(swarm.hawser("deploy --wait"), NO_RESTARTS)
        break_inspection(swarm, "services", "hawser_database")
        yield from says(swarm.hawser("deploy --force", ERROR), "service hawser_database")


def each_failed_question_quotes_the_error_of_docker():
    with deployed() as swarm:
        swarm.add_container()
        for question in ("service ls", "network ls", "secret ls", "config ls", "info",
                         *(f"inspect --type {kind}" for kind in
                           ("service", "node", "task", "network", "container")),
                         "service create"):
            with with_client(swarm, f'[[ $* != "{question}"* ]] || {{ echo oops >&2; exit 1; }}'):
                done = swarm.run("check", "--env", swarm.dir / "env")
            if done.returncode != 1 or "oops" not in done.stderr:
                yield f"{question}: {done.returncode}: {done.stderr}"


CHECKS = (a_broken_network_matters_only_if_the_stack_uses_it,
          a_broken_service_matters_only_if_it_belongs_to_the_stack,
          each_failed_question_quotes_the_error_of_docker)
