"""While the way back is open, this version takes only the settings that the release takes.

A setting or a word that is new in variables.def fails here until it has a level.
"""
import json

import clusters
import mixed
import release
import variable_rows
from harness import ROOT


def settings():
    for name, row in variable_rows.rows().items():
        if "LIVE_NODE" in row or "LIVE_CLUSTER" in row:
            example = row.partition('.example = "')[2].split('"')[0] or row.split('"')[3]
            yield from (f"{name}={value}" for value in variable_rows.values(row) or [example])
    yield "wal_receiver_timeout=20s"


def refusals(lab, asked):
    answers = {word: lab.hactl("settings", "set", word, "--dry-run") for word in asked}
    return {word: done.stderr for word, done in answers.items() if done.returncode != 0}


def change_to(lab, checkout):
    release.use(lab, checkout)
    mixed.replace(lab.nodes[0])
    lab.wait_healthy(120)


def test_only_what_the_release_knows_is_declared_before_the_level_rises(place):
    checkout = release.tree()
    lab = place.cluster(nodes=1, start=False)
    name = lab.nodes[0].name
    release.use(lab, checkout)
    lab.start()
    clusters.wait_settled(lab)
    mixed.hactl_does(lab, "level", "hold")
    of_release = refusals(lab, settings())

    change_to(lab, ROOT)
    assert refusals(lab, settings()).keys() == of_release.keys()
    mixed.hactl_does(lab, "tags", "set", name, "clonefrom=True")
    mixed.hactl_does(lab, "settings", "set", "HA_CLONE_FROM=Replica")

    change_to(lab, checkout)
    assert json.loads(lab.hactl("tags", "--json").stdout)[name]["clonefrom"]
    mixed.hactl_does(lab, "settings", "set", "HA_KEEP_OLD=1")
