"""Debian 13's check_patroni, the plugin for Nagios, judges a cluster as it would Patroni's."""
import hashlib
import json

import debian13
from clusters import labs

INSTALL = """! command -v check_patroni || exit 0
apt-get update -q
apt-get install -q -y --no-install-recommends check-patroni
"""
OK, WARNING, CRITICAL = 0, 1, 2


def test_each_check_of_check_patroni_tells_the_truth(place):
    debian13.change(INSTALL)
    lab = place.cluster(env={"HA_SYNC": "quorum"})
    primary = lab.wait_primary()
    a, b = (n for n in lab.nodes if n is not primary)

    def gives(status, node, check):
        said = []

        def is_so():
            done = lab.client("chroot", debian13.SYSTEM, "check_patroni", "-e",
                              f"http://{node.ip}:8008", *check.split(), check=False)
            said.append(done.stdout + done.stderr)
            return done.returncode == status
        labs.wait_for(f"{check} on {node.name} to end with {status}", is_so, 60, every=0.3,
                      saw=lambda: said[-1])

    replicas = "cluster_has_replica -w 2: -c 1:"
    for check in ("cluster_node_count -w 3:3 --healthy-warning 3:3", "cluster_has_leader",
                  f"{replicas} --max-lag 16MB --sync-warning 2:", "cluster_is_in_maintenance",
                  "cluster_has_scheduled_action", "node_is_replica --max-lag 16MB",
                  "node_is_replica --is-sync --sync-type quorum", "node_is_pending_restart",
                  "node_tl_has_changed --timeline 1", "node_is_alive",
                  "node_patroni_version --patroni-version 4.1.0"):
        gives(OK, a, check)
    for check in ("node_is_primary", "node_is_leader"):
        gives(OK, primary, check)
        gives(CRITICAL, a, check)
    gives(CRITICAL, primary, "node_is_replica")

    digest = hashlib.md5(json.dumps(json.loads(a.http("/config")[1])).encode()).hexdigest()
    config = f"cluster_config_has_changed --hash {digest}"
    gives(OK, a, config)
    lab.hactl("settings", "set", "shared_buffers=33MB", check=True)
    lab.hactl("restart", a.name, "--at", "+1d", check=True)
    lab.hactl("pause", check=True)
    for check in ("node_is_pending_restart", "cluster_has_scheduled_action",
                  "cluster_is_in_maintenance", config):
        gives(CRITICAL, a, check)

    b.power_off()
    gives(WARNING, a, replicas)
    gives(WARNING, a, "cluster_node_count --healthy-warning 3:")
    primary.power_off()
    gives(CRITICAL, a, "cluster_has_leader")
    gives(CRITICAL, a, replicas)
