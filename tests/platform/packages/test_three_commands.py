"""The README's way to a cluster on three real engines. cases_first_hour.py has the detours."""
import re

import pytest

import cases_first_hour as hour
import neighbours
import pages
from harness import ROOT, read


def commands_to_deploy():
    block = re.search(r"Deploy it.*?\n\n((?:    [^\n]*\n)+)", read(f"{ROOT}/README.md"), re.S)[1]
    return [line.partition("#")[0].strip() for line in block.splitlines()]


@pytest.mark.ci
def test_an_application_outlasts_a_power_loss(place):
    *making, init, deploy, add = commands_to_deploy()
    assert making == pages.blocks("2.", pages.DEPLOYING)[0][1].splitlines()

    def follow(lab, reader):
        neighbours.load_image(lab)
        nas = neighbours.Nas(lab)
        try:
            hour.begin(lab, reader)
            hour.refused(reader, f"{init} --backup {nas.repository} --notify none",
                         "must admit this key")
            nas.admit(f"{reader.dir}/deploy/backup-key.pub")
            hour.at_a_terminal(reader, init, nas.repository, nas.topic, "")
            assert "restored in a drill" in reader.shell(deploy, seconds=900)
            assert "CONNECTION LIMIT" in reader.shell(f"{add} 2>&1 >shop.yml")
            app = neighbours.Miniflux(lab, read(f"{reader.dir}/shop.yml"), lab.nodes[2])
            seconds = hour.lose_the_primary(lab, reader, nas, app)
            place.note(f"Miniflux wrote again after {seconds:.1f} s")
            reader.open("Typing hactl", pages.ROUTINE, reader.machines)
            reader.functions = reader.next_block("")
            hour.look_at_the_problem(reader)
        finally:
            lab.nodes.append(nas.node)
    hour.on_engines(place, follow)
