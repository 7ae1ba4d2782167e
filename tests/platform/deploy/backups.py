"""HA_BACKUP reaches the databases' service, and `restore` founds a stack."""
import shutil

from harness import check
import rotations

IGNORED = {"drift": [{"code": "rule", "rule": 734, "what": "in any words"}]}
IGNORED_BY_OLDER = {"drift": [{"what": "nothing was restored from HA_RESTORE_FROM, because this "
                                       "cluster had data already"}]}
RESTORED = {"restored": "backup", "leader": "192.0.2.11", "declaration": {"primary": "192.0.2.11"}}
FAILS = {"members": [{"is_fresh": True, "rule": 390, "why": "initdb fails: restore: x"}]}


def a_repository_is_mounted_and_a_restore_needs_a_new_stack():
    with rotations.deployed() as swarm:
        check(len(swarm.ports("database")) == 3, "the port of backups needs no HA_BACKUP")
        swarm.write("env", f"{rotations.MEMBERS}HA_BACKUP=/mnt/new\n")
        swarm.hawser("restore --from /mnt/old", "with --time TIME")
        swarm.hawser("restore --from /mnt/old --latest --lsn 0/1", "one of --time")
        swarm.hawser("restore --from /mnt/old --time yesterday", "--time yesterday: allowed")
        swarm.hawser("deploy --latest", "only for restore")
        swarm.hawser("restore --from /mnt/old --latest", "founds a new cluster")
        for status, refusal in ((IGNORED, "have data already"), (FAILS, "initdb fails: restore: x"),
                                (IGNORED_BY_OLDER, "have data already"),
                                ({"restore": {"failure": "y"}}, "Restore fails: y"),
                                (RESTORED, None)):
            swarm.remove_stack()
            swarm.status = status
            swarm.hawser("restore --from /mnt/old --lsn 0/3000060", refusal)
        swarm.status = FAILS
        swarm.hawser("restore --from /mnt/old --latest --cluster 00c0ffee --timeline 7",
                     "the restore fails")
        swarm.hawser("deploy")
        yield from map(str, {"HA_RESTORE_FROM": "/mnt/old", "HA_RESTORE_TO": "latest",
                             "HA_RESTORE_CLUSTER": "00c0ffee", "HA_RESTORE_TIMELINE": "7"}.items()
                       - swarm.variables().items())
        mounts = [(m["Source"], m["Target"], "ReadOnly" in m) for m in swarm.task()["Mounts"][-3:]]
        check(mounts == [("/mnt/new", "/mnt/new", False), ("/mnt/old", "/mnt/old", True),
                         ("hawser_database", "/var/lib/postgresql", False)], mounts)
        check((8432, 8432) in swarm.ports("database"), "the port of backups is not published")
        swarm.status = swarm.healthy_status() | RESTORED
        swarm.hawser("deploy")
        check("/mnt/old" not in str(swarm.task()), "a restore that has ended is deployed again")


def a_saved_file_is_restored_on_machines_with_other_addresses():
    with rotations.Swarm(has_secrets=False) as swarm:
        for name, text in {
                "format": "1\n", "cluster": "00c0ffee\n", "members": "10.9.0.1 10.9.0.2\n",
                "hawser.env": "STACK=shop\nPRIMARY_IP=10.9.0.1\nHA_BACKUP=/mnt\nHA_HBA_FILE=/a\n",
                "files/HA_HBA_FILE": "#\n", "secrets/shop_ha_secret.2": "x",
                "labels/shop_ha_secret.2": "", "settings": "[tags 10.9.0.2]\n"}.items():
            swarm.write(f"saved/{name}", text)
        saved = shutil.make_archive(f"{swarm.dir}/saved", "gztar", swarm.dir / "saved")
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
        swarm.status = RESTORED | {"cluster_id": "0123456789abcdef"}
        said = swarm.hawser(f"restore --from {saved} --latest") + str(swarm.services("shop"))
        said += next(swarm.dir.glob("restored/settings-*")).read_text()
        yield from (f"no {wanted} in {said}" for wanted in (
            "access rules and roles are in force", "HA_RESTORE_CLUSTER=00c0ffee",
            "shop_ha_secret.2", "shop_pg_hba.conf_", "[tags 192.0.2.12]") if wanted not in said)


CHECKS = (a_repository_is_mounted_and_a_restore_needs_a_new_stack,
          a_saved_file_is_restored_on_machines_with_other_addresses)
