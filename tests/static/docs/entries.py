"""Warnings and alerts link to entries of the troubleshooting page, and those entries exist."""
import pathlib
import re
import subprocess

import yaml

from statements import ROOT, read

PAGE = "docs/troubleshooting.md"
LINK = r'(?:troubleshooting\.(?:md|html)#|MANUAL_LI(?:NK|NE)\(\s*"|\bentry\(")([\w-]+)'
KIND = r'\nFINDING\("(\w+)", \w+, \w+, "[^"]+",\s+"([\w-]+)"'


def check_links(anchors):
    paths = subprocess.run(["git", "grep", "--untracked", "-lE", "troubleshooting|MANUAL_LI", "--",
                            "agent", "tools", "deploy", "fence"], cwd=ROOT, check=True,
                           stdout=subprocess.PIPE, text=True).stdout.split()
    for path in paths:
        yield from (f"{path}: {PAGE} has no entry #{anchor}"
                    for anchor in re.findall(LINK, read(path)) if anchor not in anchors)


def check_entries(anchors):
    yield from check_links(anchors)
    for code, anchor in re.findall(KIND, read("agent/api/findings/kinds.def")):
        if anchor not in anchors:
            yield f"{PAGE} has no entry #{anchor} for the finding {code}"
    for group in yaml.safe_load(read("deploy/alerts.yml"))["groups"]:
        yield from (f"deploy/alerts.yml: {rule['alert']} has no runbook_url to its entry"
                    for rule in group["rules"]
                    if "alert" in rule
                    and not re.search(LINK, rule["annotations"].get("runbook_url", "")))
    table, doctor = read("agent/api/findings/kinds.def"), read("tools/hactl/health/doctor.c")
    warned = {rule for path in pathlib.Path(ROOT, "agent/api/findings").glob("find_*.c")
              for rule in re.findall(r"finding_warn\([^\"]*?(RULE_\w+)", path.read_text())}
    yield from (f"agent/api/findings/kinds.def: no row names {rule}"
                for rule in sorted(warned - {"RULE_NONE", *re.findall(r"RULE_\w+", table)}))
    yield from (f"hactl doctor has no heading for the topic {topic}"
                for topic in set(re.findall(r'\nFINDING\("\w+", \w+, \w+, "([^"]+)"', table))
                if f'{{"{topic}",' not in doctor and f"'{topic}'," not in doctor)
    yield from (f"{PAGE}: users do not see `{number}`: quote the message"
                for number in re.findall(r"\brules?\s\d+|\(\d{3}\)", read(PAGE)))
