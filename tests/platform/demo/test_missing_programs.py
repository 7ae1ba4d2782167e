"""An incomplete installation: the agent names what is missing at once, and still starts."""
import glob
import os
import pathlib

import pytest

import lab as labs


def without(missing, place, lab):
    """The environment of an installation that has all programs but those."""
    build = pathlib.Path(lab.haagent).parents[2]
    programs = {"HA_PG_BIN": glob.glob(f"{labs.BIN}/*"),
                "HA_LIB_DIR": [f"{build}/fence/haguard", f"{build}/tools/habackup/habackup",
                               f"{build}/fence/ha_fence/ha_fence_{labs.PG_MAJOR}.so"]}
    env = {variable: f"{place.dir}/{variable}" for variable in programs}
    for variable, paths in programs.items():
        os.mkdir(env[variable])
        for path in paths:
            if os.path.basename(path) not in missing:
                os.symlink(path, f"{env[variable]}/{os.path.basename(path)}")
    module = programs["HA_LIB_DIR"][-1]
    # With HA_PG_BIN the agent does not know the major version when it looks for the module.
    os.symlink(module, f"{env['HA_LIB_DIR']}/ha_fence.so")
    return env


@pytest.mark.ci
def test_an_agent_names_the_programs_that_it_lacks_and_starts(place):
    lab = place.cluster(nodes=1, start=False)
    node = lab.nodes[0]
    node.power_on()

    def named(**env):
        said = node.exec(lab.haagent, "--check", env=node.full_env() | env).stderr
        return [line.split()[2] for line in said.splitlines() if " is missing, so " in line]

    for_rejoin = ["habackup", "pg_waldump", "pg_rewind"]
    env = without([*for_rejoin, "pg_amcheck", "pg_dumpall"], place, lab)
    assert named() == []
    assert named(**env) == for_rejoin
    assert named(**env, HA_DIVERGED="off") == ["pg_rewind"]
    node.start(**env)
    for name in for_rejoin:
        node.wait_logged(f"{name} is missing")
    lab.wait_primary()
