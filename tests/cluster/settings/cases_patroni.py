"""Configurations with the traits of those that Patroni's distributions generate are imported."""
import json
import pathlib

from cases_files import has_all, put
from harness import check, scenario, wait_for

FILES = pathlib.Path(__file__).parent / "patroni"
# All that is declared, some of what is left out, and all that is said to cost time.
WANTED = {
    "container": (
        {"HA_LEASE_MS": "30000", "HA_MAX_LAG": "50000000", "HA_REWIND": "on", "work_mem": "6MB",
         "wal_level": "replica", "log_line_prefix": "%m [%p]: %u ", "bg_mon.port": "8081",
         "tcp_keepalives_interval": "30", "autovacuum_vacuum_scale_factor": "0.03",
         "shared_preload_libraries": "pg_stat_statements"},
        {"wal_keep_segments": "unrecognized", "max_wal_senders": "at least 10", "ssl": "manages",
         "bg_mon in shared_preload_libraries": "bg_mon.so", "restore_command": "HA_BACKUP",
         "rule 1 of pg_hba": "trust", "postgresql.callbacks": "HA_HOOKS", "kubernetes": "DCS"},
        {"HA_LEASE_MS"}),
    "playbook": (
        {"HA_LEASE_MS": "30000", "HA_MAX_LAG": "1048576", "HA_REWIND": "off", "jit": "off",
         "timezone": "Europe/Madrid", "auto_explain.log_analyze": "on", "wal_keep_size": "3GB",
         "auto_explain.log_min_duration": "12s", "checkpoint_timeout": "20min",
         "max_connections": "150", "random_page_cost": "1.2",
         "shared_preload_libraries": "pg_stat_statements,auto_explain"},
        {"synchronous_mode": "stronger", "slots": "SQL", "log_directory": "HA_POSTGRES_LOG"},
        {"HA_LEASE_MS", "HA_MAX_LAG", "HA_REWIND", "checkpoint_timeout", "wal_keep_size"}),
    "tuned": (
        {"HA_MAX_LAG": "1", "HA_SLOT_TTL": "2700", "HA_SYNC": "strict",
         "track_commit_timestamp": "on", "hash_mem_multiplier": "4.0",
         "max_standby_streaming_delay": "2min", "wal_receiver_timeout": "45s",
         "shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.track": "all",
         "not_in_this_image.telemetry": "off"},
        {"ttl": "60000", "shared_buffers": "memory", "max_wal_size": "disk", "pg_shard": "no ",
         "ssl_ca_file": "old machines", "bootstrap.users": "hactl roles"},
        {"HA_MAX_LAG", "max_standby_streaming_delay", "wal_receiver_timeout"})}


def document(run):
    return json.loads(run.hactl("settings", "show", "--json"))


@scenario
def one_command_imports_each_configuration_of_patroni(run):
    lab = run.cluster(nodes=2, env={"HA_SYNC": "on"})
    before = document(run)
    for name, (taken, left_out, slow) in WANTED.items():
        run.hactl("settings", "revert", str(before["version"]))
        done = lab.hactl("settings", "import", f"{FILES}/{name}.yml", "--json", check=True)
        answer, entries = json.loads(done.stdout), document(run)["entries"]
        check("hUsH" not in done.stdout + done.stderr, "a password is shown")
        got = {e["name"]: e["value"] for e in entries if e["name"] and e not in before["entries"]}
        check(got == taken, f"{name}: {got.items() ^ taken.items()}\n{done.stderr}")
        for key, why in left_out.items():
            check(why in answer["left_out"].get(key, ""), f"{key}: {done.stderr}")
        check({w.split()[-1] for w in answer["warnings"] if "To undo" in w} == slow, done.stderr)
        has_all(done.stderr, "Imported:", "Not imported:", *taken, *left_out)
        if name == "container":
            methods = [e["value"].partition("#")[0].split()[-1] for e in entries
                       if e["section"] == "hba"]
            check(methods == ["scram-sha-256", "pam", "md5", "reject", "md5", "reject", "reject"],
                  f"{methods}")
            has_all(run.hactl("settings", "import", f"{FILES}/{name}.yml"), "nothing to change")
    run.hactl("hba", "load", put(run, "none", "\n"))  # the last file admits only standbys
    run.hactl("settings", "unset", "HA_SYNC")  # under strict, commits need the only standby
    run.hactl("restart", "--pending")
    wait_for("all servers to run with it", lambda: all(
        n.sql("SHOW track_commit_timestamp", "SHOW pg_stat_statements.max") == "on\n5000"
        for n in lab.nodes))


@scenario
def an_import_that_is_refused_or_dry_changes_nothing(run):
    run.shared()
    before = document(run)
    bomb = "a0: &a0 [x, x]\n" + "".join(f"a{i + 1}: &a{i + 1} [*a{i}, *a{i}]\n" for i in range(60))
    for text, status, wanted in (
            ("ttl: 9\npostgresql: {pg_hba: ['host all @interns all reject']}", 4, "rule 1 of pg"),
            ("postgresql: {pg_hba: [{type: host}]}", 2, "lists of strings"),
            ("services: {web: {}}", 2, "no settings to import"),
            ("ttl: *lease", 2, "line 1: this alias"), (bomb, 2, "64 kB")):
        has_all(run.hactl("settings", "import", put(run, "yml", text), status=status), wanted)
    local = put(run, "yml", "postgresql: {pg_hba: ['host all all ::1/128 md5']}")
    has_all(run.hactl("settings", "import", "--dry-run", local), "change is valid",
            "+ host all all all reject")
    has_all(run.hactl("hba", "load", "--dry-run", "-", input="local all all peer"),
            "+ host all all all reject")
    has_all(run.hactl("edit-config", "--apply", f"{FILES}/playbook.yml", status=4),
            "warning: ttl=30s", "hactl settings import")
    check(document(run) == before, "something was declared")


@scenario
def the_saved_settings_of_another_cluster_apply_and_remove_nothing(run):
    run.shared()
    before = document(run)["version"]
    run.hactl("settings", "set", "work_mem=7MB")
    line = "shop.crew = \U0001f469\u200d\U0001f680"
    saved = put(run, "saved", f"# version {before + 23}\n[postgres]\n{line}\n")
    has_all(run.hactl("settings", "apply", "--force", saved), "never had")
    has_all(run.hactl("settings", "show"), line, "work_mem = 7MB")
    run.hactl("settings", "revert", str(before))
