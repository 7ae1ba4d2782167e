"""HA_BACKUP reaches the databases' service, and `restore` founds a stack.

The real Docker client reads and merges the compose files (kept-stack); no engine runs them.
"""
import json
import os
import shutil

import additions as extras
import harness
from harness import check
import rotations

IGNORED = {"drift": [{"code": "rule", "rule": 734, "what": "in any words"}]}
IGNORED_BY_OLDER = {"drift": [{"what": "nothing was restored from HA_RESTORE_FROM, because this "
                                       "cluster had data already"}]}
RESTORED = {"restored": "backup", "leader": "192.0.2.11", "declaration": {"primary": "192.0.2.11"}}
FAILS = {"members": [{"is_fresh": True, "rule": 390, "why": "initdb fails: restore: x"}]}


def a_repository_is_mounted_and_a_restore_needs_a_new_stack():
    with rotations.deployed() as swarm:
        def merged():
            return " ".join(harness.read(f"{swarm.dir}/merged").split())

        check("8432" not in merged(), "the port of backups is published without HA_BACKUP")
        extras.write(swarm, "env", f"{rotations.MEMBERS}HA_BACKUP=/mnt/new\n")
        swarm.hawser("restore --from /mnt/old", "with --time TIME")
        swarm.hawser("restore --from /mnt/old --latest --lsn 0/1", "one of --time")
        swarm.hawser("restore --from /mnt/old --time yesterday", "--time yesterday: allowed")
        swarm.hawser("deploy --latest", "only for restore")
        swarm.hawser("restore --from /mnt/old --latest", "founds a new cluster")
        for status, refusal in ((IGNORED, "have data already"), (FAILS, "initdb fails: restore: x"),
                                (IGNORED_BY_OLDER, "have data already"),
                                ({"restore": {"failure": "y"}}, "Restore fails: y"),
                                (RESTORED, None)):
            shutil.rmtree(f"{swarm.dir}/services")
            os.mkdir(f"{swarm.dir}/services")
            extras.write(swarm, "status", json.dumps(status))
            swarm.hawser("restore --from /mnt/old --lsn 0/3000060", refusal)
        extras.write(swarm, "variables", "HA_RESTORE_FROM=/mnt/old\nHA_RESTORE_TO=0/3000060\n")
        swarm.hawser("deploy")
        check("/mnt/old" not in merged(), "a restore that has ended is deployed again")
        extras.write(swarm, "status", json.dumps(FAILS))
        swarm.hawser("restore --from /mnt/old --latest --cluster 00c0ffee --timeline 7",
                     "the restore fails")
        if 'HA_RESTORE_TIMELINE: "7"' not in merged():
            yield f"--timeline is not in {merged()}"
        if "HA_RESTORE_CLUSTER: 00c0ffee" not in merged():
            yield f"--cluster is not in {merged()}"
        swarm.hawser("deploy")
        for wanted in ("HA_RESTORE_FROM: /mnt/old", "HA_RESTORE_TO: 0/3000060",
                       "source: /mnt/new target: /mnt/new", "target: /mnt/old read_only: true",
                       "mode: host target: 8432", "mode: host target: 7420",
                       "target: /var/lib/postgresql "):
            if wanted not in merged():
                yield f"{wanted} is not in {merged()}"


CHECKS = (a_repository_is_mounted_and_a_restore_needs_a_new_stack,)
