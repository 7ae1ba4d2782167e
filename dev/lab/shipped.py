"""What deploy/ gives to a service when its user changes nothing. Labs begin with these values."""
import functools
import re
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
FILES = {"database": "stack.yml", "pgpool": "stack.yml", "witness": "witness.yml",
         "pgbouncer": "pgbouncer.yml", "haproxy": "haproxy.yml"}
# The stack and the Debian packages give this role different names; labs have that of the packages.
NAMES = {"REPLICATION_USER"}


def settings() -> dict[str, str]:
    """The lines of hawser.env that are in force."""
    return dict(re.findall(r"^(\w+)=(.*)$", (DEPLOY / "hawser.env").read_text(), re.M))


def default(name: str) -> str:
    """As variables.def has it."""
    table = (DEPLOY.parent / "agent/config/variables.def").read_text()
    row = re.search(rf'^(?:VARIABLE|OTHER)\("{name}",\s*"([^"]*)"', table, re.M)
    assert row, f"variables.def has no variable {name}"
    return row[1]


def swarm_defaults() -> dict[str, str]:
    """What the first deployment on the smallest machines gives the gateways."""
    table = (DEPLOY.parent / "agent/config/variables.def").read_text()
    read_port = re.search(r'"PGPOOL_READ_PORT",.*?\.preset = "(\d+)"', table, re.S)
    assert read_port, "variables.def has no read port for a Swarm"
    return {"PGPOOL_NUM_INIT_CHILDREN": "32", "PGPOOL_READ_PORT": read_port[1],
            **{name: default(name) for name in ("PGPOOL_REPLICAS", "PGPOOL_NETWORK_PORT")}}


def _definition(service: str) -> str:
    text = (DEPLOY / FILES[service]).read_text()
    block = re.search(rf"^  {service}:\n(?:    .*\n|\n)*", text, re.M)
    assert block, f"deploy/{FILES[service]} has no service {service}"
    return block[0]


def sysctls(service: str) -> list[str]:
    """As arguments of sysctl(8)."""
    return [f"{name}={value}" for name, value in
            re.findall(r"^      (net\.[\w.]+): (\d+)$", _definition(service), re.M)]


def environment(service: str, chosen: dict[str, str] | None = None) -> dict[str, str]:
    """The variables that a user can set, and that have a value, with `chosen` in the place of
    hawser.env. Addresses and the paths of secrets are not among them: a lab has its own."""
    chosen = swarm_defaults() if chosen is None else chosen
    found = {name: chosen.get(name, default) for name, default in
             re.findall(r"^      (\w+): \$\{\1:-([^}]*)\}$", _definition(service), re.M)}
    return {name: value for name, value in found.items() if value and name not in NAMES}


@functools.cache
def _unknown_to(agent: str) -> frozenset[str]:
    program = Path(agent).read_bytes() if Path(agent).is_file() else b""
    return frozenset(name for name in environment("database")
                     if b"HA_LEASE_MS" in program and name.encode() not in program)


def known_to(agent: str, values: dict[str, str]) -> dict[str, str]:
    """The agent of an earlier release refuses the variables that have come since."""
    return {name: value for name, value in values.items() if name not in _unknown_to(agent)}
