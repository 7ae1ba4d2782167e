"""The backups of the old major version stay usable after an upgrade."""
import json
import os
import re
import shutil
import time

import clusters
import lab as labs
import upgradelab as up
from harness import check, scenario, wait_for
from majors import INSTALLED
from upgradelab import says, upgrade

# Archiving fails, and a backup stands still, for as long as a file exists.
GATE = """#!/bin/bash
case "$*" in
*archive-push*) [ ! -e {dir}/no-archive ] || exit 1 ;;
*backup:local*) while [ -e {dir}/no-backup ]; do sleep 0.2; done ;;
esac
exec -a pgbackrest {real} "$@"
"""
TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\+00:00"


def majors_of_pgbackrest():
    """Debian 12's pgBackRest knows no PostgreSQL after 15."""
    minor = int(labs.run("pgbackrest", "version").stdout.split(".")[1])
    return (17, 18) if minor >= 57 else (13, 15)


def typed(node, program, *words, status=0):
    done = node.exec(program, *words, env=node.full_env(), check=False, timeout=180)
    said = done.stdout + done.stderr
    check(done.returncode == status, f"{words} ends with {done.returncode}: {said}")
    return said


def hactl(node, *words, status=0):
    return typed(node, node.lab.hactl_path, *words, status=status)


def now(node):
    """A backup must have ended in a second before the target."""
    time.sleep(1.1)
    return node.sql("SELECT clock_timestamp()").replace(" ", "T")


def wait_result(node, topic, after=0):
    def result():
        return node.status().get("backups", {}).get(topic, {})
    wait_for(f"a {topic}", lambda: result().get("job", 0) > after, 180, every=0.5, saw=result)
    check(result()["is_good"], f"{topic}: {result()}")
    return result()["job"]


def listed(node):
    return [(b["major"], b["type"]) for b in json.loads(hactl(node, "backups", "--json"))]


def check_restore(node, new, target, status):
    """As a restore on a Swarm does, before it stops anything."""
    return typed(node, "/usr/sbin/runuser", "-u", "postgres", "--", f"{node.lab.dir}/lib/habackup",
                 "--repository", node.lab.env["HA_BACKUP"], "--target", target,
                 "--bin-dir", f"{INSTALLED}/{new}/bin", "check", status=status)


@scenario
def backups_from_before_an_upgrade_are_restored_until_it_is_finished(run):
    """The old version ends on timeline 2, with WAL that it could not archive."""
    old, new = majors_of_pgbackrest()
    repository, gate = f"{run.dir}/repository", f"{run.dir}/gate"
    for path in repository, gate:
        os.mkdir(path)
        shutil.chown(path, "postgres", "postgres")
    with open(f"{gate}/pgbackrest", "w", encoding="ascii") as f:
        f.write(GATE.format(dir=gate, real=shutil.which("pgbackrest")))
    os.chmod(f"{gate}/pgbackrest", 0o755)
    env = {"PATH": f"{gate}:{os.environ['PATH']}", "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
           "HA_SHORT_LEASE_MS": "0"}
    lab = up.cluster(run, old=old, new=new, is_sync=True,
                     env={**env, "HA_BACKUP": repository, "HA_BACKUP_KEEP": "1"})
    n1, n2, n3 = lab.nodes
    last_job = wait_result(n1, "drill")
    lab.hactl("switchover", n2.name, check=True)
    clusters.wait_settled(lab)
    labs.run("touch", f"{gate}/no-archive", f"{gate}/no-backup")
    n2.sql("DELETE FROM item WHERE id > 1500", database="shop")
    sums, before = up.checksums(n2), now(n2)
    n2.sql("DELETE FROM item WHERE id > 10", database="shop")
    with up.Pause(lab, "after-convert") as pause:
        up.begin(lab, new)
        pause.reached(n2)
        os.unlink(f"{gate}/no-archive")
    upgrade(lab, new)
    between = now(n2)

    for moment in "latest", between:
        said = hactl(n2, "backups", "open", "--time", moment, status=4)
        says(said, f"upgrade from PostgreSQL {old}", "has not finished yet")
    os.unlink(f"{gate}/no-backup")
    wait_result(n2, "drill", after=last_job)
    check(all("backup_failed" not in n.log_text() for n in lab.nodes), "a backup job has failed")
    hactl(n2, "backup", "--full")
    hactl(n2, "backups", "verify")
    check(listed(n2) == [(old, "full"), (new, "full"), (new, "full")], listed(n2))

    said = hactl(n3, "backups", "open", "--time", between, status=4)
    until, since = re.search(f"before ({TIME}) or after ({TIME})", said).groups()
    run.note(said + check_restore(n3, new, before, status=0))
    says(check_restore(n3, new, between, status=1), until, since)
    for moment, major in (until, old), (since, new):
        hactl(n3, "backups", "open", "--time", moment)
        says(hactl(n3, "backups", "dump", "--dbname", "shop", "--table", "item"),
             f"database version {major}.", "Größe 1")
        hactl(n3, "backups", "close")
    hactl(n1, "app", "restore", "shop", "--time", before)
    check(up.checksums(n2) == sums and n2.major() == new, "shop has other rows")

    n3.exec("mount", "-t", "tmpfs", "tmpfs", f"{INSTALLED}/{old}/bin")
    said = hactl(n3, "app", "restore", "shop", "--time", before, status=4)
    run.note(said)
    says(said, f"needs PostgreSQL {old}", since)
    labs.run("cp", "-a", repository, f"{repository}-copy")
    upgrade(lab, "--finish")
    hactl(n2, "backup")
    check({major for major, _ in listed(n2)} == {new}, listed(n2))

    for n in lab.nodes:
        n.power_off()
    restored = up.make(f"{run.dir}/c1", old=old, new=new, nodes=2, is_sync=True, env={
        **env, "HA_PG_MAJOR": "", "HA_RESTORE_FROM": f"{repository}-copy", "HA_RESTORE_TO": before})
    run.labs.append(restored)
    restored.up()
    restored.start()
    up.wait_whole(restored, old, sums)
