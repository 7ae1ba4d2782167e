"""What the checks of check_patroni 2.2 ask of an agent, and what they make of its answers.

Debian 12 has no package of it, so each check is restated here. A missing key raises, as it does
there, where it gives the state UNKNOWN.
"""
import hashlib
import json

from asking import page


def is_ok(node, path):
    return node.http(path, seconds=10)[0] == 200


def cluster(node, max_lag=2 ** 24):
    """cluster_node_count, cluster_has_leader, cluster_has_replica, cluster_is_in_maintenance and
    cluster_has_scheduled_action."""
    said = page(node, "/cluster")
    members = said["members"]
    leaders = [m for m in members if m["role"] == "leader" and m["state"] == "running"]
    timeline = leaders[0]["timeline"] if leaders else page(node, "/history")[-1][0] + 1
    replicas = [m for m in members if m["role"] in ("replica", "sync_standby", "quorum_standby")]
    healthy = [m for m in replicas if m["lag"] != "unknown" and m["timeline"] == timeline
               and m["state"] in ("streaming", "in archive recovery") and m["lag"] <= max_lag]
    return {"members": len(members),
            "healthy_members": sum(m["state"] in ("running", "streaming") for m in members),
            "has_leader": bool(leaders), "healthy_replica": len(healthy),
            "sync_replica": sum(m["role"] != "replica" for m in healthy),
            "is_in_maintenance": bool(said.get("pause")),
            "has_scheduled_action": "scheduled_switchover" in said or any(
                "scheduled_restart" in m for m in members)}


def config_hash(node):
    """cluster_config_has_changed."""
    return hashlib.md5(json.dumps(page(node, "/config")).encode()).hexdigest()


def member(node):
    """node_is_primary, node_is_leader, node_is_replica with its options, node_is_pending_restart,
    node_tl_has_changed, node_patroni_version and node_is_alive."""
    said = page(node, "/patroni")
    replica = page(node, "/replica?lag=1GB") if is_ok(node, "/replica?lag=1GB") else None
    kinds = [kind for kind in ("sync", "quorum") if f"{kind}_standby" in (replica or {})]
    return {"is_primary": is_ok(node, "/primary"), "is_leader": is_ok(node, "/leader"),
            "is_standby_leader": is_ok(node, "/standby-leader"),
            "is_replica": replica and (kinds or ["async"])[0],
            "is_pending_restart": said.get("pending_restart", False), "timeline": said["timeline"],
            "version": said["patroni"]["version"], "is_alive": is_ok(node, "/liveness")}
