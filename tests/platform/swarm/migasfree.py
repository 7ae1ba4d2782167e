"""Stands in for the command migasfree-swarm: migasfree.py STACK_CONF deploy | undeploy [SERVICE...]

As in version 5.0-beta18, every deployment has the old services unless POSTGRES_HOST is external,
and then a secret is missing that mcp-server still uses.
"""
import os
import pathlib
import runpy
import subprocess
import sys

import yaml


def render(values):
    stack = yaml.safe_load(pathlib.Path(__file__).with_suffix(".yml").read_text(encoding="utf-8"))
    if not values["PORT_DATABASE"]:
        del stack["services"]["database"]["ports"]
    if values["POSTGRES_HOST"] != "pgpool":
        del stack["services"]["pgpool"]
    if values["POSTGRES_HOST"] not in ("pgpool", "database"):
        del stack["services"]["database"], stack["secrets"]["inv_mcp_ro_pass"]
    return stack


def deploy(conf):
    values = {name: value for name, value in runpy.run_path(conf).items() if name.isupper()}
    address = subprocess.check_output(
        ["docker", "node", "inspect", "--format", "{{.ManagerStatus.Addr}}",
         values["POSTGRES_PRIMARY_NODE"]], text=True).split(":")[0]
    values.update(PRIMARY_IP=address, DATASHARE=os.path.dirname(conf))
    return subprocess.run(["docker", "stack", "deploy", "--resolve-image=never", "-c", "-", "inv"],
                          input=yaml.safe_dump(render(values)), text=True, check=False,
                          env=os.environ | values).returncode


def main(conf, verb, *services):
    if verb == "deploy":
        return deploy(conf)
    if not services:
        return subprocess.call(["docker", "stack", "rm", "inv"])
    subprocess.call(["docker", "service", "rm", *(f"inv_{name}" for name in services)])
    return 0  # a service that is not there is no error


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
