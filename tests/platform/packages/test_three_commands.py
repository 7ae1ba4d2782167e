"""The README and the "Start here" pages on three real engines, with the output that they show.

A user without root types them in a terminal. After `init`, that user works in the home directory of
the second manager. cases_first_hour.py has the detours.
"""
from datetime import datetime, timezone
import functools
import json
import os
import re

import pytest
import yaml

import cases_first_hour as hour
import cases_release
import cases_rented
import docker_releases
import engines
import lab as labs
import manual_output
import neighbours
import owner
import pages
import rented
from harness import ROOT, read

PROGRESS = re.compile(r"^(hawser: \.\.\. .*|\d+ s)\n", re.M)


def commands_to_deploy():
    block = re.search(r"Deploy it.*?\n\n((?:    [^\n]*\n)+)", read(f"{ROOT}/README.md"), re.S)[1]
    return [line.partition("#")[0].strip() for line in block.splitlines()]


class Tutorial:
    def __init__(self, place, lab, reader):
        self.place, self.lab, self.reader = place, lab, reader

    def check_output(self, name, output):
        """The manual has the reader's addresses and directory, and no progress lines."""
        output = PROGRESS.sub("", manual_output.as_displayed(output))
        output = output.replace(f"{engines.NET}.", "192.0.2.")
        output = output.replace(self.reader.release_files,
                                f"/opt/hawser/build-release/{cases_release.NAME}")
        output = re.sub(rf"{self.lab.dir}/n\d/home", "~", output)
        manual_output.check_output(self.place, name, output)

    def install(self, nas):
        reader = self.reader
        cases_rented.enable_ufw(self.lab, reader)
        cases_rented.allow_containers(self.lab, reader)
        hour.begin(self.lab, reader)
        init = hour.step(reader, "3.")
        hour.refused(reader, f"{init} --backup {nas.repository} --notify none --encrypt off "
                     "</dev/null", "must be authorized")
        nas.admit(f"{reader.dir}/deploy/backup-key.pub")
        self.check_output("init", hour.at_a_terminal(reader, init, nas.repository, nas.topic, ""))
        reader.log_in(self.lab.nodes[1])
        assert os.stat(f"{reader.dir}/.local/bin/hawser").st_uid != 0
        assert "app add" in reader.shell("hawser help")
        self.check_output("deploy", reader.shell(hour.step(reader, "4."), seconds=900))
        status = reader.next_block("").strip()
        cases_release.wait_said(reader, status, "Ready for a failover")
        self.check_output("status-healthy", reader.shell(status))

    def add_application(self):
        """Returns the stack file that `app add` has printed."""
        self.check_output("app-add", self.reader.shell(hour.step(self.reader, "5.")))
        stack = read(f"{self.reader.dir}/shop.yml")
        self.check_output("app-stack", stack)
        self.reader.shell(hour.step(self.reader, "6."))
        return stack

    def start_writer(self):
        reader = self.reader
        reader.open("7.")
        stack = yaml.safe_load(reader.next_block("yaml"))
        # The kernel of the test machine may have no IPVS.
        stack["services"]["shop"]["deploy"]["endpoint_mode"] = "dnsrr"
        labs.write_private(f"{reader.dir}/writer.yml", json.dumps(stack))
        reader.own(f"{reader.dir}/writer.yml")
        reader.type()
        self.check_output("writer", self.wait_for_rows(reader.next_block("").strip()))

    def wait_for_rows(self, show_log):
        """Returns the end of the writer's log, when it has only new rows."""
        earlier = set(self.reader.shell(show_log).splitlines())

        def new_rows():
            log = self.reader.shell(show_log)
            return log.count("saved a row") == 3 and not earlier & set(log.splitlines()) and log
        return labs.wait_for("the writer to save rows", new_rows, 120, 1,
                             saw=lambda: self.reader.shell(show_log))

    def change_a_setting(self):
        reader = self.reader
        reader.open("Changing a setting", pages.ROUTINE)
        self.check_output("settings-set", reader.type())
        reader.type()
        assert "16MB" in reader.shell("hawser query -c 'SHOW work_mem'")

    def check_after_failover(self):
        reader = self.reader
        reader.open("8.", pages.DEPLOYING, reader.machines)
        self.check_output("status-after-failover", reader.type())
        self.wait_for_rows(reader.next_block("").strip())
        reader.type()
        status, doctor, *_ = hour.look_at_the_problem(reader)
        self.check_output("status-problem", status)
        self.check_output("doctor", doctor)

    def switch_on_again(self):
        self.reader.switch_on(self.lab.nodes[0])
        engines.wait_for_managers(self.lab.nodes)
        cases_release.wait_said(self.reader, "hawser status", "Ready for a failover")

    def restore_the_database(self, app):
        reader = self.reader
        titles, moment = app.titles(), datetime.now(timezone.utc).isoformat()
        assert app.write()
        reader.open("Restore one database", pages.RECOVERY)
        said = reader.shell(reader.next_block("").strip().replace("10 minutes ago", moment))
        assert "[y/N] y" in said
        labs.wait_for("the earlier rows", lambda: app.titles() == titles, saw=app.titles)
        reader.shell("hawser app restore shop --finish")


def check_docker(place, lab):
    """The nodes really run the release and the image store that the test has chosen."""
    info = json.loads(lab.nodes[0].docker("info", "--format", "{{json .}}").stdout)
    place.note(f"Docker {info['ServerVersion']}, with the storage driver {info['Driver']}")
    assert ("io.containerd.snapshotter" in str(info["DriverStatus"])) == lab.has_containerd_store
    if lab.release == docker_releases.OLDEST:
        oldest = re.search(r"Docker Engine (\S+) or newer", read(f"{ROOT}/README.md"))[1]
        assert info["ServerVersion"].startswith(f"{oldest}.")


def follow_the_tutorial(place, release):
    tutorial_commands = [line.removesuffix(" >shop.yml") for step in ("2.", "3.", "4.", "5.")
                         for line in pages.blocks(step)[0][1].splitlines()]
    assert commands_to_deploy() == tutorial_commands

    def follow(lab, root):
        check_docker(place, lab)
        reader = owner.Owner(root)
        neighbours.load_image(lab)
        nas = neighbours.Nas(lab)
        tutorial = Tutorial(place, lab, reader)
        try:
            tutorial.install(nas)
            app = neighbours.Miniflux(lab, tutorial.add_application(), lab.nodes[2])
            cases_rented.check_stranger(lab)
            tutorial.start_writer()
            tutorial.change_a_setting()
            seconds = hour.lose_the_primary(lab, reader, nas, app)
            place.note(f"Miniflux wrote again after {seconds:.1f} s")
            tutorial.check_after_failover()
            tutorial.switch_on_again()
            hour.get_a_table_back(reader, app)
            tutorial.restore_the_database(app)
            hour.update_to_the_same_release(reader, reader.release_files)
        finally:
            lab.nodes.append(nas.node)
    hour.on_engines(place, follow, profile=functools.partial(rented.RentedServers, release=release))


@pytest.mark.ci
def test_an_application_outlasts_a_power_loss(place):
    follow_the_tutorial(place, engines.RELEASE)


def test_the_tutorial_works_on_the_oldest_supported_docker(place):
    follow_the_tutorial(place, docker_releases.OLDEST)
