"""With what `app add` prints, no row is readable on the network or in a log."""
import os
import shutil
import subprocess

from harness import Missing, check, only_full, read
import cases_first_hour as hour
import lab as labs
import neighbours
import node_pg
import shop

MARK = "card-4000-0000-0000-0002"
CONTROL = "a-word-in-clear-text"


def install(lab, reader, nas):
    """-> the stack that `app add` prints"""
    hour.begin(lab, reader)
    shop.load_image(lab)
    init = f"deploy/hawser init --backup {nas.repository} --notify none --save recovery"
    hour.refused(reader, init, "must be authorized")
    nas.admit(f"{reader.dir}/deploy/backup-key.pub")
    reader.shell(f"{init}; deploy/hawser deploy --wait", seconds=1800)
    printed = reader.shell("deploy/hawser app add shop 2>/dev/null", seconds=900)
    reader.shell("deploy/hawser app psql shop -c 'CREATE TABLE orders (id serial, note text)'")
    return printed


def start_applications(lab, reader, printed):
    """On the standbys' machines, so that their rows cross the network."""
    os.mkdir(f"{lab.dir}/node")
    node = ["/usr/bin/env", f"NODE_PATH={node_pg.unpack(f'{lab.dir}/node')}", "node",
            f"{shop.PROGRAMS}/node_rows.js"]
    mounts = [f"{lab.dir}/node:{lab.dir}/node:ro"]
    django = ["/usr/bin/python3", f"{shop.PROGRAMS}/django_rows.py"]
    return [shop.Shop(reader, printed, machine, command, mounts)
            for machine, command in zip(lab.nodes[1:], (node, django))]


def wait_writing(applications):
    """A rotation replaces their containers."""
    for app in applications:
        app.container, = labs.wait_for("its task",
                                       lambda app=app: shop.containers(app.node, app.name))
        app.wait_writing()


def work(lab, reader, applications):
    for command in (f"switchover {lab.nodes[1].ip} --force", "backup --full"):
        reader.shell(f"deploy/hawser {command}", seconds=900)
        wait_writing(applications)
    reader.shell("docker service update --quiet --force hawser_pgpool", seconds=900)
    wait_writing(applications)
    before = reader.shell("deploy/hawser ca")
    said = reader.shell("deploy/hawser rotate cluster", seconds=2400)
    check(all(app.name in said.partition("step 1 of 3")[0] for app in applications),
          f"the rotation does not announce the restarts: {said}")
    check(reader.shell("deploy/hawser ca") != before, "the CA has not changed")
    wait_writing(applications)
    reader.shell("deploy/hawser backup", seconds=900)


def check_logs(lab):
    for machine in lab.nodes:
        for container in machine.docker("ps", "-aqf", "name=hawser_").stdout.split():
            done = machine.docker("logs", container, check=False)
            lines = [line for line in (done.stdout + done.stderr).splitlines() if MARK in line]
            check(not lines, f"a log on {machine.name} has: {lines[:3]}")


def follow(lab, reader):
    neighbours.load_image(lab)
    nas = neighbours.Nas(lab)
    packets = f"{lab.dir}/packets.pcap"
    try:
        printed = install(lab, reader, nas)
        with open(f"{lab.dir}/tcpdump.log", "wb") as log, subprocess.Popen(
                ["ip", "netns", "exec", lab.switch, "tcpdump", "-i", "br0", "-U", "-B", "65536",
                 "-Z", "root", "-w", packets], stdin=subprocess.DEVNULL, stderr=log) as tcpdump:
            try:
                labs.wait_for("tcpdump", lambda: "listening on" in read(log.name))
                applications = start_applications(lab, reader, printed)
                lab.nodes[0].exec("bash", "-c", f"echo {CONTROL} >/dev/udp/{lab.nodes[1].ip}/9")
                work(lab, reader, applications)
            finally:
                tcpdump.terminate()
        check_logs(lab)
        stored = reader.shell("deploy/hawser app psql shop -Atc 'SELECT DISTINCT note FROM orders'")
        check(MARK in stored, f"the rows lack the marked value: {stored}")
        found = {word: labs.run("grep", "-caF", word, packets, check=False).stdout.strip()
                 for word in (MARK, CONTROL)}
        check(found[MARK] == "0" and found[CONTROL] != "0", f"the packets have: {found}")
        check("TLS" not in reader.shell("deploy/hawser status || true"), "a role has lacked TLS")
    finally:
        lab.nodes.append(nas.node)


@only_full
def no_packet_and_no_log_has_the_rows_of_an_application(run):
    """node-postgres and Django, through a switchover, a gateway's update, a rotation, backups."""
    if not (shutil.which("node") and shutil.which("tcpdump")):
        raise Missing("node or tcpdump is not installed: dev/install-packages wide")
    hour.on_engines(run, follow)
