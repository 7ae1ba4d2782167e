"""The README's first commands, in a clone in which nothing has been built."""
import json
import os
import pathlib
import re

import pytest

import builds
import clones
import lab as labs
from harness import ROOT, read


def commands_to_try():
    block = re.search(r"Try it.*?\n\n((?:    [^\n]*\n)+)", read(f"{ROOT}/README.md"), re.S)[1]
    return [line.partition("#")[0].strip() for line in block.splitlines()]


def configure_like_this_tree(tree):
    """With the same compiler options, ccache has the objects. ./demo still chooses the targets."""
    options = json.loads(read(f"{ROOT}/build/meson-info/intro-buildoptions.json"))
    builds.set_up(tree / "build", tree, {option["name"]: str(option["value"]).lower()
                                         for option in options
                                         if option["name"] in ("werror", "debug")})


@pytest.mark.ci
def test_the_commands_to_try_work_in_a_fresh_clone(place):
    tree = pathlib.Path(clones.clone(place.dir))
    configure_like_this_tree(tree)
    env = {**os.environ, "HAWSER_DEMO": f"{place.dir}/demo"}
    env.pop("HAWSER_BUILD", None)
    said = {}
    try:
        for command in commands_to_try():
            done = labs.run("sh", "-c", command, cwd=tree, env=env, check=False)
            said[command] = done.stdout
            assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
            assert "warn ev=config " not in read(f"{place.dir}/demo/n1/agent.log")
        assert not os.path.exists(env["HAWSER_DEMO"])
    finally:
        labs.run("./demo", "down", cwd=tree, env=env, check=False)
    place.note(said["./demo tour"])
    assert re.search("takes over automatically.*is made the primary", said["./demo tour"], re.S)
    assert said["./demo tour"].splitlines()[-1] == "all checks passed"
    # On a busy machine the status may rightly warn of a late renewal.
    for warning in ("specifies this member as the primary", "Only one Pgpool-II",
                    "the cluster's history", "that the cluster does not have"):
        assert warning not in said["./demo tour"]
