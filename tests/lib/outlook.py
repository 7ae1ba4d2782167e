"""The warnings about disks and vacuum, as an operator meets them."""
import json
import re

from advice import findings, paste
from clusters import labs
from harness import check


def warnings(lab, **fields):
    drift = json.loads(lab.hactl("status", "--json").stdout or "{}").get("drift", [])
    return [w for w in drift if fields.items() <= w.items()]


def wait_warning(lab, node, code, **fields):
    """The warning, once the status, the doctor and the metrics have it, without a password."""
    found = labs.wait_for(f"the warning {code} {fields}",
                          lambda: warnings(lab, code=code, name=node.name, **fields), 120, every=1,
                          saw=lambda: (warnings(lab), node.status().get("outlook")))
    check(len(found) == 1, f"said more than once: {found}")
    advice = found[0]["do"]
    for n in lab.nodes:
        advice = advice.replace(n.ip, n.name)
    for verb in "status", "doctor":
        said = lab.hactl(verb).stdout
        check(advice in said, f"hactl {verb} lacks {advice}: {said}")
    topic = findings(node, code)[0]["topic"]
    check(not re.search(f"(?m)^ok +{topic} ", said), f"doctor calls {topic} ok: {said}")
    check(f'code="{code}"}} 1' in node.http("/metrics", seconds=10)[1], "no alert would fire")
    return found[0]


def wait_gone(lab, code):
    labs.wait_for(f"the end of {code}", lambda: not warnings(lab, code=code), 120, every=1,
                  saw=lambda: warnings(lab))


def type_command(lab, warning):
    return paste(lab, warning["command"])
