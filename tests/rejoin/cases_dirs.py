"""Volumes, links and leftovers: the cluster works with them, or the status says what to type."""
import os
import re

from rejoinlab import Since, check_same, wait_back
from clusters import labs
from harness import check, only_full


def status_says(lab, pattern):
    return labs.wait_for(f"hactl status to say {pattern!r}",
                         lambda: re.search(pattern, lab.hactl("status").stdout),
                         saw=lambda: lab.hactl("status").stdout)


def reinit(lab, node):
    log = Since(node)
    labs.wait_for("hactl reinit to be accepted",
                  lambda: lab.hactl("reinit", node.name).returncode == 0, every=1)
    return log


def is_locked(node, path):
    return node.exec("flock", "-n", "-E", "9", path, "true", check=False).returncode == 9


@only_full
def the_lock_is_on_the_volume(run):
    """Where PGDATA is a mount point or a link, another container shares nothing beside it."""
    lab = run.cluster(nodes=2, start=False)
    n1, n2 = lab.databases
    for n in lab.nodes:
        n.power_on()
        n.exec("mkdir", f"{n.dir}/volume")
    n1.exec("mount", "--bind", "--mkdir", f"{n1.dir}/volume", n1.pgdata)
    os.symlink(f"{n2.dir}/volume", n2.pgdata)
    lab.start()
    lab.wait_healthy()
    check(is_locked(n1, f"{n1.dir}/volume"), "the mounted volume is not locked")
    check(is_locked(n2, f"{n2.dir}/volume.lock"), "the linked directory is not locked")


@only_full
def what_keeps_a_primary_from_starting_is_named(run):
    """A closed directory above PGDATA, then recovery.signal; the command in the status helps."""
    lab = run.cluster(nodes=1, start=False)
    n1 = lab.databases[0]
    n1.power_on()
    n1.exec("mount", "--bind", f"{n1.dir}/data", "/mnt")  # a path as short as a container's
    n1.exec("mkdir", "-m", "700", "/mnt/v")
    n1.start(PGDATA="/mnt/v/data")
    n1.exec("sh", "-c", status_says(lab, r"chmod a\+x [/\w]+")[0])
    lab.wait_primary()
    n1.stop_agent()
    n1.exec("touch", "/mnt/v/data/recovery.signal")
    n1.start()
    n1.exec("env", "PGDATA=/mnt/v/data", "sh", "-c", status_says(lab, r"rm \S+\.signal")[0])
    lab.wait_primary()


@only_full
def a_disk_that_is_too_small_is_named(run):
    """Too small for the copy: the data serve on. Too small for both: a rule says that they go."""
    lab = run.cluster(nodes=2, start=False, env={"HA_DISK_RESERVE": "0",
                                                 "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    n2 = lab.databases[1]
    n2.power_on()
    n2.exec("mount", "-t", "tmpfs", "-o", "size=70m,mode=755", "tmpfs", "/mnt")
    n2.env["PGDATA"] = "/mnt/data"
    lab.start()
    lab.wait_healthy()
    log = reinit(lab, n2)
    missing = int(status_says(lab, r"Cannot be rebuilt: n2: free (\d+) MB")[1])
    wait_back(lab, n2)
    check(not log.said("rule=359"), "the data were removed in vain")
    n2.exec("mount", "-o", f"remount,size={70 + missing - 10}m", "/mnt")
    log.wait("clone: ok", 120)
    check(log.said("rule=359"), "no rule says that the old data were removed")
    wait_back(lab, n2)
    check_same(lab)
