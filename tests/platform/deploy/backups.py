"""HA_BACKUP reaches the databases' service, and `restore` founds a stack."""
import gzip
import shutil

import docker_model
from harness import check
from wording import NO_RESTARTS
import rotations

IGNORED = {"drift": [{"code": "rule", "rule": 734, "what": "in any words"}]}
RESTORED = {"restored": "backup", "leader": "192.0.2.11", "declaration": {"primary": "192.0.2.11"}}
FAILS = {"members": [{"is_fresh": True, "rule": 390, "why": "initdb fails: restore: x"}]}


def restore_of(swarm):
    labels = swarm.services()["database"]["Spec"]["Labels"]
    return {name: labels[f"hawser.{name}"] for name in swarm.variables() if "_RESTORE_" in name}


def a_repository_is_mounted_and_a_restore_needs_a_new_stack():
    with rotations.deployed() as swarm:
        check(len(swarm.ports("database")) == 3, "the port of backups needs no HA_BACKUP")
        swarm.write("env", f"{rotations.MEMBERS}HA_BACKUP=/mnt/new\n")
        swarm.hawser("restore --from /mnt/old", "with --time TIME")
        swarm.hawser("restore --from /mnt/old --latest --lsn 0/1", "one of --time")
        swarm.hawser("restore --from /mnt/old --time yesterday", "yesterday: not a valid time")
        swarm.hawser("deploy --latest", "only an option of app restore, restore")
        swarm.hawser("restore --from /mnt/old --latest", "creates a new cluster")
        for status, refusal in ((IGNORED, "already contain data"),
                                (FAILS, "initdb fails: restore: x"),
                                ({"restore": {"failure": "y"}}, "Restore fails: y"),
                                (RESTORED, None)):
            swarm.remove_stack()
            swarm.status = status
            swarm.hawser("restore --from /mnt/old --lsn 0/3000060", refusal)
        swarm.status = FAILS
        swarm.hawser("restore --from /mnt/old --latest --cluster 00c0ffee --timeline 7",
                     "the restore failed")
        swarm.hawser("deploy")
        yield from map(str, {"HA_RESTORE_FROM": "/mnt/old", "HA_RESTORE_TO": "latest",
                             "HA_RESTORE_CLUSTER": "00c0ffee", "HA_RESTORE_TIMELINE": "7"}.items()
                       - restore_of(swarm).items())
        mounts = [(m["Source"], m["Target"], "ReadOnly" in m) for m in swarm.task()["Mounts"][-3:]]
        check(mounts == [("/mnt/new", "/mnt/new", False), ("/mnt/old", "/mnt/old", True),
                         ("hawser_database", "/var/lib/postgresql", False)], mounts)
        check((8432, 8432) in swarm.ports("database"), "the port of backups is not published")
        swarm.status = swarm.healthy_status() | RESTORED
        swarm.hawser("deploy")
        check("/mnt/old" not in str(swarm.task()), "a restore that has ended is deployed again")


def a_bucket_is_read_as_of_a_time_only_during_the_restore():
    with rotations.deployed("HA_BACKUP=/mnt\n") as swarm:
        tasks = []
        swarm.answer_of_task = lambda service, _: tasks.append(str(service))
        swarm.remove_stack()
        swarm.status = RESTORED
        swarm.hawser("restore --latest --as-of soon", "--as-of soon: ")
        swarm.hawser("restore --latest --as-of 2026-07-01T14:30Z")
        check("2026-07-01T14:30" in restore_of(swarm)["HA_RESTORE_AS_OF"], restore_of(swarm))
        check(any("'--as-of', '2026-07-01T14:30" in task for task in tasks), "it is not checked")
        swarm.status = swarm.healthy_status() | RESTORED
        swarm.hawser("deploy")
        check(not restore_of(swarm)["HA_RESTORE_AS_OF"], "the time stays after the restore")
    return ()


def a_saved_file_is_restored_on_machines_with_other_addresses():
    with rotations.Swarm(has_secrets=False) as swarm:
        for name, text in {
                "format": "1\n", "cluster": "00c0ffee\n", "members": "10.9.0.1 10.9.0.2\n",
                "hawser.env": "\ufeffPRIMARY_IP=10.9.0.1\r\nSTACK=shop\r\nHA_BACKUP=/mnt\r\n"
                              "HA_HBA_FILE=/a\r\n"
                              "HAWSER_DATABASE_IMAGE=example.org/hawser-database:0.4.0\r\n",
                "files/HA_HBA_FILE": "#\n", "secrets/shop_ha_secret.2": "x",
                "labels/shop_ha_secret.2": "", "settings": "[tags 10.9.0.2]\n"}.items():
            swarm.write(f"saved/{name}", text)
        saved = shutil.make_archive(f"{swarm.dir}/saved", "gztar", swarm.dir / "saved")
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
        swarm.status = RESTORED | {"cluster_id": "0123456789abcdef"}
        said = swarm.hawser(f"restore --from {saved} --latest --as-of 2026-07-01T14:30Z")
        said += str(swarm.services("shop"))
        plain = gzip.decompress(swarm.dir.joinpath(saved).read_bytes())
        swarm.write("plain", plain)
        swarm.write("twice", gzip.compress(gzip.compress(plain)))
        swarm.write("short", gzip.compress(plain)[:-99])
        shutil.make_archive(f"{swarm.dir}/again", "tar", swarm.dir, "saved")
        for name in "plain", "twice", "again.tar", "saved", "short":
            swarm.hawser(f"restore --from {swarm.dir}/{name} --latest",
                         "damaged" if name == "short" else "not a Swarm manager",
                         DOCKER_HOST="unix:///none")
        said += next(swarm.dir.glob("restored/settings-*")).read_text()
        yield from (f"no {wanted} in {said}" for wanted in (
            "applied the saved settings, access rules and roles", "HA_RESTORE_CLUSTER': '00c0ffee",
            "HA_RESTORE_AS_OF': '2026-07-01T",
            "shop_ha_secret.2", "shop_pg_hba.conf_", "[tags 192.0.2.12]") if wanted not in said)


def a_cluster_is_set_back_beside_its_volumes():
    restore = "restore --time 2026-07-01T14:30 --force"

    def failing(name, status):
        swarm.answer_of_task = lambda service, _: (
            status, "exit (4)") if service["Spec"]["Name"].endswith(name) else None

    def volumes():
        return [swarm.task(name)["Mounts"][-1]["Source"] for name in ("database", "witness")]
    with rotations.deployed("HA_BACKUP=/mnt\nTZ=Europe/Madrid\n") as swarm:
        before = str(swarm.services())
        failing("_volumes", "failed")
        swarm.hawser(restore, "node2 does not have enough disk space")
        failing("_restore", "rejected")
        swarm.hawser(restore, "nothing was stopped")
        failing("none", "")
        swarm.hawser("restore --latest", "/env --force")
        check(str(swarm.services()) == before, "a refusal has changed the stack")
        swarm.healthy_status = lambda: docker_model.Engine.healthy_status(swarm) | (
            RESTORED if swarm.services() and "restored" in volumes()[0] else {})
        said = swarm.hawser(restore)
        check("14:30:00 CEST" in said and "applied the saved settings" in said and
              "HAWSER_VOLUME=hawser_database and HA_CLUSTER_ID=0123456789abcdef" in said, said)
        check(all("-restored-" in name for name in volumes()), volumes())
        check(restore_of(swarm).items() > {"HA_RESTORE_TO": "2026-07-01T14:30:00+02:00",
                                           "HA_RESTORE_CLUSTER": "0123456789abcdef"}.items(), said)
        check(NO_RESTARTS in swarm.hawser("deploy") and not any(restore_of(swarm).values()),
              "the next deployment restarts the databases, or restores again")
    return ()


CHECKS = (a_bucket_is_read_as_of_a_time_only_during_the_restore,
          a_cluster_is_set_back_beside_its_volumes,
          a_repository_is_mounted_and_a_restore_needs_a_new_stack,
          a_saved_file_is_restored_on_machines_with_other_addresses)
