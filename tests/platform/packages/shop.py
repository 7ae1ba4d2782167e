"""An application from the lines of `app add`, which runs this machine's Python or Java."""
import glob
import json
import os
import time

import yaml

from harness import check
import cases_first_hour as hour
import cases_release
import lab as labs

IMAGE = "only-links"
PROGRAMS = f"{os.path.dirname(os.path.abspath(__file__))}/programs"
MOUNTS = [f"{path}:{path}:ro" for path in ("/usr", "/etc/alternatives", PROGRAMS,
                                           *glob.glob("/etc/java-*"))]
PYTHON = ["/usr/bin/python3", f"{PROGRAMS}/write_rows.py"]
JAVA = ["/usr/bin/java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
        "/usr/share/java/postgresql.jar", f"{PROGRAMS}/WriteRows.java"]


def load_image(lab):
    """Its programs are those of MOUNTS."""
    os.mkdir(f"{lab.dir}/links")
    for name in "bin", "lib", "lib64":
        os.symlink(f"usr/{name}", f"{lab.dir}/links/{name}")
    labs.run("tar", "-C", f"{lab.dir}/links", "-cf", f"{lab.dir}/links.tar", ".")
    for node in lab.nodes:
        node.docker("import", f"{lab.dir}/links.tar", IMAGE)


def containers(node, name, *filters):
    return node.docker("ps", "-qf", f"name={name}", *filters).stdout.split()


def install(lab, reader):
    """A new installation with the application shop. -> the lines for its stack"""
    hour.begin(lab, reader)
    load_image(lab)
    reader.shell("deploy/hawser init --backup none --notify none --firewall off; "
                 "deploy/hawser deploy --wait", seconds=1200)
    printed = reader.shell("deploy/hawser app add shop 2>/dev/null", seconds=900)
    reader.shell(f"{hour.IN_DATABASE}hactl query -d shop -c "
                 "'SET ROLE shop; CREATE TABLE orders (id serial)'")
    return printed


def status(reader):
    return json.loads(reader.shell(f"{hour.IN_DATABASE}hactl status --json || true"))


def wait_whole(reader, n_gateways):
    """-> the primary's node"""
    cases_release.wait_said(reader, "deploy/hawser status", "Ready for a failover")
    cases_release.wait_said(
        reader, f"{hour.IN_DATABASE}timeout 3 getent ahostsv4 tasks.pgpool | grep -c STREAM | "
        "sed 's/^/listed /'", f"listed {n_gateways}")
    holder = status(reader)["holder"]
    return next(node for node in reader.lab.nodes if node.ip == holder)


class Shop:
    def __init__(self, reader, printed, node, command=PYTHON, mounts=()):
        self.reader, self.node, self.name = reader, node, f"shop{os.urandom(3).hex()}"
        ca, stack = f"{reader.dir}/ca.crt", yaml.safe_load(printed)
        reader.shell(f"[ -s {ca} ] || {hour.IN_DATABASE}hactl ca >{ca}")
        stack["services"]["shop"] |= {
            "image": IMAGE, "command": command, "volumes": [*MOUNTS, *mounts, f"{ca}:/ca.crt:ro"],
            "stop_signal": "KILL",
            "deploy": {"endpoint_mode": "dnsrr",
                       "placement": {"constraints": [f"node.hostname == {node.name}"]}}}
        labs.wait_for("Swarm to take the stack", lambda: not node.docker(
            "stack", "deploy", "--resolve-image", "never", "-c", "-", self.name,
            input=json.dumps(stack), check=False).returncode, 120, 2)
        self.container, = labs.wait_for("its task", lambda: containers(node, self.name), 120, 1)
        self.wait_writing()

    def lines(self):
        said = self.node.docker("logs", self.container).stdout
        return [(name, float(at), outcome) for name, at, outcome in
                (line.split(" ", 2) for line in said.splitlines())]

    def wait_writing(self):
        since = time.monotonic() + 1

        def all_write():
            lines = self.lines()
            return lines and {name for name, *_ in lines} == {
                name for name, at, outcome in lines if at > since and outcome.isdigit()}
        labs.wait_for("each connection to write", all_write, 180, 2,
                      saw=lambda: self.node.docker("logs", "--tail", "9", self.container))

    def errors(self, since):
        return [outcome for _, at, outcome in self.lines() if at > since and not outcome.isdigit()]

    def gap(self, since):
        """The longest time in which one of its connections wrote no row."""
        last, longest = {}, 0
        for name, at, outcome in self.lines():
            if outcome.isdigit():
                longest = max(longest, (at - last.get(name, at)) * (at > since))
                last[name] = at
        return longest

    def end(self):
        rows = {outcome for *_, outcome in self.lines() if outcome.isdigit()}
        stored = self.reader.shell(f"{hour.IN_DATABASE}hactl query -d shop -c 'TABLE orders'",
                                   self.node)
        check(rows <= set(stored.split()), "an acknowledged row is lost")
        labs.wait_for("Swarm to remove the stack", lambda: not self.node.docker(
            "stack", "rm", self.name, check=False).returncode, 120, 2)
