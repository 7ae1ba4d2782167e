"""A cluster that holds what users declare and store: settings, access, a role, a tag, a backup."""
import json
import os
import shutil

import clusters
import lab as labs
import release
from gateways import GatewayLab
from harness import check, wait_for

DECLARED = (("settings", "set", "work_mem=8MB", "HA_MAX_LAG=32MB"),
            ("roles", "set", "clerk", "login"),
            ("databases", "set", "shop", "owner=clerk"),
            ("hba", "add", "hostssl shop clerk 192.0.2.0/24 scram-sha-256"),
            ("tags", "set", "n3", "rack=left"))


def make_repository(run):
    repository = f"{run.dir}/repository"
    os.mkdir(repository)
    shutil.chown(repository, "postgres", "postgres")
    return repository


def wait_first_backup(lab):
    wait_for("the first backup", lambda: all(
        n.status().get("backups", {}).get("backup", {}).get("is_good") for n in lab.nodes),
        120, every=0.5)


def found(run, checkout, gateways=0):
    """Commits wait for a standby, so that no failover may lose any."""
    repository = make_repository(run)
    lab = GatewayLab(f"{run.dir}/c", gateways=gateways, failover="auto", env={
        "HA_SYNC": "on", "HA_BACKUP": repository, "POSTGRES_INITDB_ARGS": "--wal-segsize=1"},
                     is_sync=False)
    run.labs.append(lab)
    release.use(lab, checkout)
    lab.hapool = f"{checkout}/build/tools/hapool/hapool"
    lab.up()
    lab.start()
    clusters.wait_settled(lab)
    # Its record changes the document, which would refuse another change at that moment.
    wait_first_backup(lab)
    for words in DECLARED:
        # The record of the first backup is in the same document, and may come in between.
        done = wait_for(f"{words[0]} to meet no other change", lambda words=words: (
            (said := lab.hactl(*words)) and "meanwhile" not in said.stderr
            and "in the meantime" not in said.stderr and said), 60, 0.5)
        check(done.returncode == 0, f"{words}: {done.stderr}")
    lab.start_gateways()
    return lab


def backups(lab):
    """The labels of those in the repository."""
    done = lab.hactl("backups", "--json")
    return done.returncode == 0 and {entry["label"] for entry in json.loads(done.stdout)}


def check_whole(lab, labels):
    """All that was declared is in force on every node, and those backups are there."""
    def seen(node):
        return node.sql("SHOW work_mem",
                        "SELECT datdba::regrole FROM pg_database WHERE datname = 'shop'",
                        "SELECT address FROM pg_hba_file_rules WHERE user_name = '{clerk}'")
    for node in lab.nodes:
        wait_for(f"{node.name} to have what was declared",
                 lambda node=node: seen(node) == "8MB\nclerk\n192.0.2.0",
                 saw=lambda node=node: seen(node))
    check("left" in lab.hactl("tags", check=True).stdout, "the tag is gone")
    check("32MB" in lab.hactl("settings", "show", check=True).stdout, "HA_MAX_LAG is gone")
    labs.wait_for("the backups to be listed", lambda: labels <= (backups(lab) or set()))
