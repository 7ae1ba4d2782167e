"""Patroni's pages and metrics say what PostgreSQL says, when it is asked by SQL."""
import datetime
import re
import shutil
import time

import asking
from asking import SCOPE, configure, metrics, page, roles, wait_metrics, wait_page
from clusters import labs
from harness import Missing, Skip, check, only_full, scenario

METRICS = set("""version postgres_running postmaster_start_time primary xlog_location standby_leader
    replica sync_standby quorum_standby xlog_received_location xlog_replayed_location
    xlog_replayed_timestamp xlog_paused postgres_streaming postgres_in_archive_recovery
    postgres_server_version cluster_unlocked failsafe_mode_is_active failsafe_mode_enabled
    failsafe_member postgres_timeline dcs_last_seen pending_restart is_paused postgres_state
    failover_priority""".split())
NODE_KEYS = {"state", "role", "postmaster_start_time", "server_version", "xlog", "timeline",
             "database_system_identifier", "dcs_last_seen", "patroni", "agent"}
# Patroni's boards ask for these names, though Prometheus prefers others.
LINT = re.compile(r"^patroni_xlog\w+location counter metrics should have")


def epoch(node, function):
    return float(node.sql(f"SELECT extract(epoch FROM {function}())"))


def is_moment(text, seconds):
    return abs(datetime.datetime.fromisoformat(text).timestamp() - seconds) < 1e-5


def check_server(node):
    said, figures = page(node, "/patroni"), metrics(node)
    started = epoch(node, "pg_postmaster_start_time")
    version = int(node.sql("SHOW server_version_num"))
    check(set(figures) == METRICS, f"metrics: {set(figures) ^ METRICS} are missing or unknown")
    check(is_moment(said["postmaster_start_time"], started), f"started at {started}: {said}")
    check(abs(figures["postmaster_start_time"] - started) < 1e-5, f"started {started}: {figures}")
    check(said["server_version"] == figures["postgres_server_version"] == version,
          f"the version is {version}: {said}")
    check(said["database_system_identifier"] == node.sql(
        "SELECT system_identifier FROM pg_control_system()"), f"the identifier: {said}")
    check(said["patroni"] == {"version": "4.1.0", "scope": SCOPE, "name": node.name}, str(said))
    check(abs(figures["dcs_last_seen"] - time.time()) < 60, f"dcs_last_seen: {figures}")
    return said


def check_paused_replay(standby):
    standby.sql("SELECT pg_wal_replay_pause()")
    wait_metrics(standby, xlog_paused=1)
    lsn = int(standby.sql("SELECT pg_last_wal_replay_lsn() - '0/0'"))
    replayed = epoch(standby, "pg_last_xact_replay_timestamp")
    xlog = wait_page(standby, "/patroni", lambda p: p["xlog"]["received_location"] > lsn
                     == p["xlog"]["replayed_location"])["xlog"]
    check(xlog["paused"] and is_moment(xlog["replayed_timestamp"], replayed), f"{replayed}: {xlog}")
    wait_metrics(standby, xlog_replayed_location=lsn, xlog_replayed_timestamp=replayed)
    labs.wait_for("?lag= to notice", lambda: standby.http("/replica?lag=1")[0] == 503)
    standby.sql("SELECT pg_wal_replay_resume()")
    wait_metrics(standby, xlog_paused=0)


def check_format(run, node):
    if shutil.which("promtool") is None:
        raise Missing("promtool is not installed")
    done = labs.run("promtool", "check", "metrics", input=node.http("/metrics", seconds=10)[1],
                    check=False)
    found = [line for line in (done.stdout + done.stderr).splitlines() if not LINT.search(line)]
    check(done.returncode in (0, 3) and not found, f"promtool: {done.returncode} {found}")


def check_senders(primary):
    def by_page():
        keys = ("usename", "client_addr", "state", "sync_state", "sync_priority")
        return ["|".join(str(row[key]) for key in keys)
                for row in page(primary, "/patroni").get("replication", [])]
    labs.wait_for("the rows of pg_stat_replication", lambda: by_page() == primary.sql(
        "SELECT usename, host(client_addr), state, sync_state, sync_priority "
        "FROM pg_stat_replication ORDER BY 2").split(), saw=by_page)


@scenario
def pages_and_metrics_agree_with_sql(run):
    primary, a, b = roles(run.shared())
    timeline = int(primary.sql("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"), 16)
    zeros = dict.fromkeys(("standby_leader", "failsafe_mode_is_active", "failsafe_mode_enabled",
                           "failsafe_member", "cluster_unlocked", "is_paused", "pending_restart",
                           "xlog_paused", "postgres_in_archive_recovery", "sync_standby"), 0)
    both = {**zeros, "version": 40100, "postgres_running": 1, "postgres_state": 5,
            "postgres_timeline": timeline, "failover_priority": 100}
    wait_metrics(primary, **both, primary=1, replica=0, quorum_standby=0, postgres_streaming=0,
                 xlog_received_location=0, xlog_replayed_location=0, xlog_replayed_timestamp=0)
    wait_metrics(a, **both, primary=0, replica=1, quorum_standby=1, postgres_streaming=1,
                 xlog_location=0)
    said = check_server(primary)
    check(NODE_KEYS <= set(said) and said["role"] == "primary", str(said))
    check_senders(primary)
    before = int(primary.sql("SELECT pg_current_wal_flush_lsn() - '0/0'"))
    location = wait_page(primary, "/patroni", lambda p: p["xlog"]["location"] >= before)["xlog"]
    check(location["location"] <= metrics(primary)["xlog_location"] <= int(primary.sql(
        "SELECT pg_current_wal_lsn() - '0/0'")), "xlog_location is the primary's")
    said = check_server(a)
    check(NODE_KEYS <= set(said) and said["role"] == "replica", str(said))
    wait_page(a, "/patroni", lambda p: p.get("replication_state") == "streaming")
    check(page(b, "/cluster")["scope"] == b.status()["scope"] == SCOPE, "the cluster's name")
    check_paused_replay(a)
    check_format(run, a)
    wait_page(b, "/cluster", lambda p: [m["timeline"] for m in p["members"]] == [timeline] * 3)


@scenario
def roles_and_filters_follow_the_tags(run):
    primary, a, b = roles(run.shared())
    run.hactl("tags", "set", a.name, "nosync=true", "nofailover=true", "dc=berlin")
    run.hactl("tags", "set", b.name, "priority=7")
    wanted = {primary.name: "leader", a.name: "replica", b.name: "sync_standby"}
    wait_page(primary, "/cluster", lambda p: {m["name"]: m["role"] for m in p["members"]} == wanted)
    wait_metrics(a, sync_standby=0, quorum_standby=0, failover_priority=0)
    wait_metrics(b, sync_standby=1, quorum_standby=0, failover_priority=7)
    wait_page(a, "/replica?lag=1GB", lambda p: not {"sync_standby", "quorum_standby"} & set(p))
    wait_page(b, "/replica?lag=1GB", lambda p: p.get("sync_standby"))
    for path, passing in (("/replica?tag_dc=berlin", [a]), ("/read-only?tag_dc=berlin", [a]),
                          ("/health?tag_dc=berlin", [a]), ("/primary?tag_dc=berlin", [primary]),
                          ("/async?tag_nosync=true", [a]), ("/sync?tag_priority=7", [b]),
                          ("/read-only-sync", [primary, b]), ("/read-only-sync?tag_dc=rome", [])):
        labs.wait_for(f"{path} to pass on {[n.name for n in passing]} alone", lambda p=path,
                      nodes=passing: [n for n in (primary, a, b) if n.http(p, 10)[0] == 200]
                      == nodes)
    asking.change(b, "POST", "/switchover", {"leader": primary.name, "candidate": a.name}, 412,
                  "nofailover")
    run.hactl("tags", "unset", a.name, "nosync", "nofailover", "dc")
    run.hactl("tags", "unset", b.name, "priority")


@only_full
def a_standby_that_is_cut_off_says_so(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    configure(primary, {"postgresql": {"parameters": {"restore_command": "false"}}})
    labs.wait_for("the setting", lambda: a.sql("SHOW restore_command") == "false")
    lab.cut(a)
    a.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_wal_receiver")
    wait_metrics(a, postgres_streaming=0, postgres_in_archive_recovery=1, cluster_unlocked=1)
    check(page(a, "/patroni")["replication_state"] == "in archive recovery", "its state")
    labs.wait_for("dcs_last_seen to stay behind",
                  lambda: 2 < time.time() - metrics(a)["dcs_last_seen"] < 600)
    asking.change(a, "POST", "/failover", {"candidate": a.name}, 503, "reach a majority")
    wait_page(b, "/cluster", lambda p: sorted(m["state"] for m in p["members"]) == [
        "running", "streaming", "unreachable"])
    lab.heal()
    configure(primary, {"postgresql": {"parameters": {"restore_command": None}}})


@only_full
def a_server_without_a_pulse_is_asked_for_the_same(run):
    lab = run.cluster(nodes=1, start=False, env={"STACK": "other", "HA_SCOPE": SCOPE,
                                                 "HA_FENCE": "off", "HA_STANDBY_READS": "any"})
    node = lab.nodes[0]
    node.haagent = shutil.copy(lab.haagent, run.dir)  # away from the module
    node.start()
    lab.wait_primary()
    if "ha_fence" in node.sql("SHOW shared_preload_libraries"):
        raise Skip("ha_fence is installed on this machine")
    wait_metrics(node, postgres_running=1)
    check_server(node)
