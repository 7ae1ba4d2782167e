"""The stack's gateways when the primary's machine pauses or is lost, and no failover follows."""
import os

from harness import only_full
from cases_swarm_pgbouncer import VARIABLES as PGBOUNCER
from shared import other, wait_gateways
import silence
import stack as stacks
from stack import GATEWAY_PORT, NAME, engines, labs
from wire_session import Address


def check_sessions(stack, **ports):
    """`ports` has the published port of each service."""
    def door(service):
        return labs.wait_for(f"a task of {service} on a standby's node", lambda: next(
            (server._replace(host=n.ip, port=ports[service]) for n in stack.lab.nodes
             if n is not primary and n.is_on() and stack.container(n, service)), None), 120, 0.5)
    primary = stack.wait_ready(stack.primary)
    server = Address(stack.lab.switch, primary.ip, 5432)
    doors = [door(service) for service in ports]
    stack.sql(primary.ip, silence.CREATE_ROLE, check_status=True)

    stack.hactl(primary, "settings", "set", f"HA_LEASE_MS={silence.LEASE_MS}")
    try:
        labs.wait_for("the long lease", lambda: (stack.status(primary) or {}).get(
            "lease_left_ms", 0) > silence.LEASE_MS / 2)
        silence.check_pause_is_survived(server, doors, lambda: stack.lab.cut(primary),
                                        stack.lab.heal, silence.STALL_S)
    finally:
        stack.hactl(primary, "settings", "unset", "HA_LEASE_MS")

    standby = other(stack, primary)
    container = stack.container(standby)
    standby.docker("pause", container)
    try:
        for returns_early in (True, False):
            silence.check_loss_is_an_error(server, doors, primary.power_off, primary.power_on,
                                           returns_early)
    finally:
        standby.docker("unpause", container)
    stack.wait_ready(primary)


def deploy(stack, gateway, **variables):
    stack.primary = stack.wait_ready()
    stack.script("deploy", "--gateway", gateway, "--wait", HA_FAILOVER="declared", **variables)


def restore_gateways(stack, service):
    stack.primary.power_on()
    engines.wait_for_managers(stack.members)
    stack.manager().docker("service", "rm", f"{NAME}_{service}", check=False)
    stack.deploy()
    wait_gateways(stack, stack.wait_ready())


@only_full
def poolers_end_a_session_only_when_its_server_is_lost(stack, _note, _is_full):
    stack.build_and_load(stacks.ROOT, "pgbouncer", stack.build_args)
    try:
        deploy(stack, "both", **PGBOUNCER | {"HA_WAIT_MS": None})  # so Pgpool-II keeps its tasks
        check_sessions(stack, pgpool=GATEWAY_PORT, pgbouncer=6432)
    finally:
        restore_gateways(stack, "pgbouncer")


@only_full
def haproxy_ends_a_session_only_when_its_server_is_lost(stack, _note, _is_full):
    stack.builder.base_image("bookworm")
    stack.build_and_load(os.path.join(os.path.dirname(__file__), "haproxy"), "haproxy")
    try:
        deploy(stack, "haproxy", HAWSER_HAPROXY_IMAGE="hawser-haproxy:test")
        # Its only task may run on the primary's node.
        stack.manager().docker("service", "scale", "--detach", f"{NAME}_haproxy=2")
        check_sessions(stack, haproxy=5000)
    finally:
        restore_gateways(stack, "haproxy")
