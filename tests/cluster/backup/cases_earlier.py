"""Empty machines create no cluster while the repository has an earlier one, or might have."""
import json
import os
import shutil

import clusters
from backuplab import archive, directory, edit_backup_list
from cases_encryption import CIPHER, FOLDER
from harness import check, scenario, wait_for

HAS_EARLIER, UNREADABLE = 873, 874


def reinstall(lab, nodes, **env):
    for n in lab.nodes:
        n.power_off()
    for n in nodes:
        shutil.rmtree(f"{n.dir}/data")
        n.start(**env)


def wait_rule(node, rule):
    def finding():
        status = node.status()
        check(not status["cluster_id"], "an empty cluster was created")
        return next((f for f in status["findings"] if f.get("rule") == rule), None)
    return wait_for(f"{node.name} to wait by rule {rule}", finding)


@scenario
def reinstalled_machines_wait_while_the_repository_has_their_cluster(run):
    lab = run.backed_up(nodes=2, witnesses=1)
    n1, n2, _ = lab.nodes
    old = n1.status()["cluster_id"]
    archive(n1, 7)
    reinstall(lab, lab.nodes)
    for n in n1, n2:
        wait_rule(n, HAS_EARLIER)
    said = run.hactl("status", status=1)
    run.note(said)
    check(said.startswith("EMPTY: ") and old in said and "create-cluster --force" in said, said)
    run.note(run.says(old, "create-cluster", status=4))
    wait_rule(n1, HAS_EARLIER)

    run.note(run.hactl("create-cluster", "--force"))
    run.wait_first_backup()
    check(n1.status()["cluster_id"] != old, "the cluster has the old ID")
    reinstall(lab, lab.nodes)  # the force has applied to one cluster only
    wait_rule(n1, HAS_EARLIER)
    run.found_again("latest", HA_RESTORE_CLUSTER=old)
    check(lab.wait_primary(seconds=180).sql("SELECT n FROM marks") == "7", "the row is missing")


@scenario
def only_an_unreadable_repository_delays_the_first_start(run):
    lab = run.backed_up(nodes=1, start=False, HA_BACKUP=f"{run.repository}/not/created")
    n1 = lab.nodes[0]
    os.chmod(run.repository, 0)
    n1.start()
    finding = wait_rule(n1, UNREADABLE)
    run.note(run.hactl("status", status=1))
    check("Permission denied" in finding["text"], finding)
    os.chmod(run.repository, 0o755)
    run.wait_first_backup()

    n1.power_off()
    shutil.rmtree(f"{n1.dir}/data/state")  # its data directory is adopted
    n1.start()
    clusters.wait_settled(lab)
    reinstall(lab, [n1])
    wait_rule(n1, HAS_EARLIER)
    reinstall(lab, [n1], HA_BACKUP=directory(f"{run.dir}/empty"))
    run.wait_first_backup()


@scenario
def an_earlier_cluster_is_found_by_its_name_in_each_part_of_the_repository(run):
    n1 = run.backed_up(nodes=1, STACK="shop").nodes[0]
    old = n1.status()["cluster_id"]

    def find(name, place=run.repository, status=0, **env):
        said = run.habackup("", "--repository", place, "--stack", name, "earlier", status=status,
                            **env)
        return said and json.loads(said)["earlier"]
    for place, env in ((run.repository, {}), (run.repository, CIPHER),
                       (f"{run.repository}/{FOLDER}", CIPHER),
                       (f"{run.dir}/new", {"PGBACKREST_REPO2_PATH": run.repository})):
        check(find("shop", place, **env) == old, f"not found in {place} with {list(env)}")
        check(not find("blog", place, **env) and not find("", place, **env), "another name counts")
    edit_backup_list(run.repository, lambda backups: {
        label: text.replace('"hawser-stack"', '"other"') for label, text in backups.items()})
    check(find("blog") == old, "a backup without a name does not count")

    encrypted = directory(f"{run.dir}/encrypted")
    reinstall(run.lab, [n1], HA_BACKUP=f"{encrypted}/{FOLDER}", **CIPHER)
    run.wait_first_backup()
    check(find("shop", f"{encrypted}/{FOLDER}", **CIPHER) == n1.status()["cluster_id"], "not found")
    find("blog", encrypted, status=1)
    find("blog", f"{encrypted}/{FOLDER}", status=1,
         **{**CIPHER, "PGBACKREST_REPO1_CIPHER_PASS": "another passphrase"})
