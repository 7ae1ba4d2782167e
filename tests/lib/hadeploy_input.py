"""The input of hadeploy, as deploy/lib/reader.sh writes it."""
from docker_model import PROTOCOL
from harness import ROOT

HADEPLOY = f"{ROOT}/build/tools/hadeploy/hadeploy"
FIELDS = {"protocol": PROTOCOL, "lost": "no Swarm"}


def request(variables, parts, **fields):
    """`parts` has bytes by name."""
    def assignments(values):
        return "".join(f"{name}={value}\0" for name, value in values.items()) + "\0"
    index = "".join(f"{name}\0{len(text)}\0{644}\0" for name, text in parts.items())
    head = assignments(variables) + assignments(FIELDS | fields)
    return f"{head}{index}\0".encode() + b"".join(parts.values())
