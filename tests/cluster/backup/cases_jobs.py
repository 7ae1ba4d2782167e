"""Who makes a backup, when, and what happens if a node dies meanwhile."""
import concurrent.futures

import clusters
from backuplab import archive
from harness import check, only_full, wait_for


def in_background(function, *args):
    return concurrent.futures.ThreadPoolExecutor().submit(function, *args)


def only_the_key_opens_the_port(run, runner):
    """A client that trusts the primary, with a certificate of the right name and another key."""
    n1, real, forged = run.lab.nodes[0], "/run/hawser/backup.pem", "/run/forged.pem"
    runner.exec("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={n1.ip}",
                "-keyout", forged, "-out", forged)
    runner.exec("chown", "postgres", forged)
    for key in real, forged:
        done = runner.exec(
            "runuser", "-u", "postgres", "--", "pgbackrest", "--no-config", "check",
            "--no-archive-check", "--io-timeout=10", f"--stanza={n1.status()['cluster_id']}",
            f"--repo1-path={run.repository}", f"--pg1-host={n1.ip}", "--pg1-host-type=tls",
            f"--pg1-path={n1.pgdata}", "--pg1-socket-path=/run/hawser",
            f"--pg1-host-ca-file={real}", f"--pg1-host-cert-file={key}",
            f"--pg1-host-key-file={key}", check=False)
        check((done.returncode == 0) == (key == real), f"with {key}: {done.stdout}{done.stderr}")


@only_full
def another_node_resumes_the_backup_of_a_dead_standby(run):
    lab = run.backed_up()
    run.close_gate(*lab.nodes[1:])
    backup = in_background(run.hactl, "backup", "--full")
    first = run.wait_held()
    other = next(n for n in lab.nodes[1:] if n is not first)
    only_the_key_opens_the_port(run, first)
    first.power_off()
    run.open_gate(other)
    check(f"backup on {other.name}" in backup.result(), backup.result())
    check("resumable backup" in other.log_text(), "it has begun from nothing")
    check(not run.events("backup_failed"), f"{run.events('backup_failed')}")
    run.says("replayed to", "backups", "drill")


@only_full
def a_failover_during_a_backup_loses_neither(run):
    lab = run.backed_up(HA_SYNC="on")
    n1, *standbys = lab.nodes
    writers = run.writers(lab, threads=2, pause_us=50_000)
    run.close_gate(*standbys)
    backup = in_background(run.hactl, "backup")
    run.wait_held()
    n1.power_off()
    new = lab.wait_successor(n1)
    run.open_gate(*standbys)
    backup.result()
    clusters.no_two_primaries_and_none_lost(writers, lab)
    check(not run.events("backup_failed"), f"{run.events('backup_failed')}")
    check([b["timeline"] > 1 for b in run.listed()] == [False, True], f"{run.listed()}")
    rows = new.sql("SELECT count(*) FROM hawser_ledger")
    archive(new)
    check("archive is missing" not in run.says("timelines 1 to", "backups", "verify"),
          "there is a hole")
    run.found_again("latest", nodes=lab.nodes[:2])
    lab.wait_primary(n1, seconds=180)
    check(n1.sql("SELECT count(*) FROM hawser_ledger") == rows, "acknowledged rows are missing")


@only_full
def the_primary_backs_up_if_its_port_is_closed_and_a_job_can_be_canceled(run):
    lab = run.backed_up(nodes=2, PGBACKREST_IO_TIMEOUT="5")
    n1, n2 = lab.nodes
    run.close_gate(n2)
    backup = in_background(lambda: run.hactl("backup", "--full", status=1))
    run.wait_held()
    run.hactl("backups", "cancel")
    check("canceled" in backup.result(), backup.result())
    wait_for("its processes to end",
             lambda: n2.exec("pgrep", "pgbackrest", check=False).returncode == 1)
    run.open_gate(n2)
    n1.exec("nft", "add table inet t; add chain inet t c { type filter hook input priority 0; };"
            "add rule inet t c tcp dport 8432 drop")
    run.says("backup on n1", "backup")
    events = wait_for("the hook", lambda: run.events("backup_failed"))
    check([e["subject"] for e in events] == ["n2"], f"{events}")


@only_full
def the_schedule_and_the_retention_follow_the_declaration(run):
    lab = run.backed_up(nodes=1)
    first = run.listed()[0]["label"]
    run.says("while HA_BACKUP is set", "settings", "set", "archive_command=true", status=4)
    run.hactl("settings", "set", "HA_BACKUP_EVERY=10s", "HA_BACKUP_KEEP=1", "HA_BACKUP_MAX_AGE=1h")
    wait_for("an incremental backup", lambda: run.listed()[-1]["type"] == "incr", 120, every=2)
    check(run.listed()[0]["label"] == first, "the only full backup is gone")
    run.hactl("settings", "set", "HA_BACKUP_FULL_EVERY=1s", "HA_BACKUP_VERIFY_EVERY=1s")
    wait_for("the first backup to expire", lambda: run.listed()[0]["label"] != first, 120, every=2)
    run.hactl("settings", "set", "HA_BACKUP_EVERY=0")
    wait_for("a check", lambda: run.result("verify").get("is_good"), 120, every=1, saw=run.backups)
    run.hactl("settings", "unset", "HA_BACKUP_VERIFY_EVERY")
    check("scheduled" not in run.hactl("settings", "history"), "the history shows the record")
    check(lab.nodes[0].http("/hawser/backups")[0] == 401, "anybody may list the backups")
