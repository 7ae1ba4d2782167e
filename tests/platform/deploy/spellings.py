"""Every accepted spelling of a value gives the checks and the stack of the canonical one."""
import glob
import itertools
import random
import re
import subprocess

import gateway_services
from hadeploy_input import HADEPLOY, request
import harness
from harness import ROOT
import rotations
from stack_files import hawser_on_a_swarm
import variable_rows

VALUES = {name: variable_rows.values(row) for name, row in variable_rows.rows().items()
          if ".why_not" not in row and variable_rows.values(row)}


def respell(rng, value):
    if value[0].isdigit():
        return "0" * rng.randint(1, 3) + value
    return value[0].upper() + "".join(rng.choice((c, c.upper())) for c in value[1:])


def lines(variables):
    return "".join(f"{name}={value}\n" for name, value in variables.items())


def outcome(variables, gateway="both", is_in_file=True):
    """The values that the script goes on with, and the refusals."""
    text, exported = (lines(variables), {}) if is_in_file else ("", variables)
    given = request(exported, {"env": text.encode()}, env_file="f", gateway=gateway)
    records = subprocess.check_output([HADEPLOY, "print_file"], input=given).decode().split("\0")
    return (exported | dict(r[4:].split("=", 1) for r in records if r.startswith("set ")),
            [r for r in records if r.startswith(("fault ", "die "))])


def hadeploy_passes_on_only_canonical_spellings():
    """All variables at once, until each two values of two variables have met."""
    rng = random.Random(1)
    each = [(name, value) for name in VALUES for value in VALUES[name]]
    unmet = {(a, b) for a, b in itertools.combinations(each, 2) if a[0] != b[0]}
    while unmet:
        chosen = {name: rng.choice(VALUES[name]) for name in VALUES} | dict(min(unmet))
        unmet -= set(itertools.combinations(chosen.items(), 2))
        typed = {name: respell(rng, value) for name, value in chosen.items()}
        how = rng.choice(("both", "haproxy")), rng.random() < 0.5
        (values, faults), wanted = outcome(typed, *how), outcome(chosen, *how)
        if (values, faults) != wanted or not chosen.items() <= values.items():
            yield f"{how}: {values.items() ^ chosen.items()}, {set(faults) ^ set(wanted[1])}"
            return


def addresses_and_labels_mean_what_they_mean_to_swarm():
    values, _ = outcome({"REPLICAS_IP": "FD00:0::2 fd00::3", "WITNESS_IPS": "fd00::4, fd00::5"})
    if (values["REPLICAS_IP"], values["WITNESS_IPS"]) != ("fd00::2,fd00::3", "fd00::4, fd00::5"):
        yield str(values)
    said = hawser_on_a_swarm("POSTGRES_PRIMARY_NODE=node1\n", LABELS="node2 database=False")[1]
    if "replicas 192.0.2.13, " not in said:
        yield f"database=False: {said}"


def a_word_that_the_scripts_compare_is_in_the_table():
    rows = variable_rows.rows()
    text = "".join(map(harness.read, [f"{ROOT}/deploy/hawser",
                                      *glob.glob(f"{ROOT}/deploy/lib/*.sh")]))
    compared = re.findall(r'\$\{?([A-Z_]+)(?::-\w*)?\}?"? [!=]?= "?([a-z-]+)"? [\]&|]', text)
    for path in glob.glob(f"{ROOT}/tools/hadeploy/**/*.c", recursive=True):
        compared += re.findall(r'\benv_equals\("([A-Z_]+)", "([a-z-]+)"\)', harness.read(path))
    assert compared
    for name, word in compared:
        if name in rows and ".why_not" not in rows[name] and word not in VALUES.get(name, ()):
            yield f"{name} is compared with {word}"


def other_spellings_give_the_same_stack():
    rng = random.Random(2)
    chosen = {"PGPOOL_DEPLOY_MODE": "global", "PGPOOL_PUBLISH_MODE": "host", "HA_SYNC": "on",
              "PGPOOL_ENDPOINT_MODE": "dnsrr", "PGPOOL_READ_PORT": "0", "PGPOOL_PORT": "7777",
              "HA_HTTP_TLS": "required", "HA_CLONE_FROM": "replica"}
    typed = {name: respell(rng, value) for name, value in chosen.items()}
    with rotations.deployed() as swarm:
        wanted, *others = (gateway_services.deploy(swarm, text, **env)[0]
                           for text, env in ((lines(chosen), {}), (lines(typed), {}), ("", typed)))
    for services, name in itertools.product(others, ("database", "pgpool")):
        if services[name] != wanted[name]:
            yield f"{typed}: {services[name]}, and not {wanted[name]}"


CHECKS = (hadeploy_passes_on_only_canonical_spellings,
          addresses_and_labels_mean_what_they_mean_to_swarm,
          a_word_that_the_scripts_compare_is_in_the_table, other_spellings_give_the_same_stack)
