"""A repository in S3: rclone serves one, over TLS and with signed requests."""
import contextlib
import os
import signal
import subprocess

from advice import findings, follow, wait_finding
import lab as labs
from backuplab import archive, close_segment
from cases_encryption import check_unreadable
import clusters
from harness import check, only_full, scenario, wait_for
import programs

KEY = "hawser-test"
HOST = "s3.test"
PORT = 9000
PASSPHRASE = "PGBACKREST_REPO1_CIPHER_PASS"


@contextlib.contextmanager
def with_s3(run, nodes, secret="not-so-secret", **env):
    """-> a lab that has not started yet, and the server"""
    rclone = programs.find_rclone()
    os.makedirs(f"{run.dir}/s3/bucket")
    os.mkdir(f"{run.dir}/env", 0o700)
    for name, value in ("S3_KEY", KEY), ("S3_KEY_SECRET", secret):
        labs.write_private(f"{run.dir}/env/PGBACKREST_REPO1_{name}", value)
    labs.run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={HOST}",
             "-keyout", f"{run.dir}/s3.key", "-out", f"{run.dir}/s3.crt")
    lab = run.backed_up(
        nodes=nodes, start=False, HA_BACKUP="s3://bucket/hawser", HA_ENV_DIR=f"{run.dir}/env",
        HA_BACKUP_WAL_MAX_AGE="3s", PGBACKREST_REPO1_S3_ENDPOINT=f"{HOST}:{PORT}",
        PGBACKREST_REPO1_S3_REGION="here", PGBACKREST_REPO1_S3_URI_STYLE="path",
        PGBACKREST_REPO1_STORAGE_CA_FILE=f"{run.dir}/s3.crt", **env)
    with open(f"{lab.dir}/hosts", "w", encoding="ascii") as f:
        f.write(f"127.0.0.1 localhost\n{labs.NET}.1 {HOST}\n")
    server = lab.client_popen(
        rclone, "serve", "s3", "--config", "/dev/null", "--addr", f"{labs.NET}.1:{PORT}",
        "--cert", f"{run.dir}/s3.crt", "--key", f"{run.dir}/s3.key", "--auth-key",
        f"{KEY},{secret}", f"{run.dir}/s3")
    try:
        wait_for("the S3 server", lambda: f":{PORT}" in lab.client("ss", "-ltn").stdout)
        yield lab, server
    finally:
        server.kill()


def restart(node, **env):
    node.stop_agent()
    node.lab.env.update(env)
    node.start()
    clusters.wait_settled(node.lab)


def checked(node):
    return node.exec("env", "-i", *map("=".join, node.full_env().items()), node.haagent, "--check",
                     check=False)


def encrypt(run):
    labs.write_private(f"{run.dir}/env/{PASSPHRASE}", "a passphrase")
    restart(run.lab.nodes[0])


@only_full
def a_repository_in_s3_is_encrypted_survives_a_stall_and_restores(run):
    secret, phrase = os.urandom(16).hex(), os.urandom(16).hex()
    with with_s3(run, 2, secret, PGBACKREST_REPO1_CIPHER_TYPE="aes-256-cbc") as (lab, server):
        labs.write_private(f"{run.dir}/env/{PASSPHRASE}", phrase)
        n1 = lab.nodes[0]
        run.start()
        n1.sql("CREATE TABLE t AS SELECT 'before the stall'")
        run.says("backup on n2", "backup")

        server.send_signal(signal.SIGSTOP)
        close_segment(n1, 1)
        run.wait_status("WAL archiving fails or hangs")
        check(n1.sql("INSERT INTO marks VALUES (2) RETURNING n") == "2", "writes wait for it")
        server.send_signal(signal.SIGCONT)
        archive(n1, 3)
        run.says("no WAL is missing", "backups", "verify")
        found = subprocess.run(["grep", "-rlE", "db-system-id", f"{run.dir}/s3"], check=False,
                               capture_output=True, text=True).stdout
        check(not found, f"not encrypted: {found}")
        for n in lab.nodes:
            check(secret not in n.log_text() and phrase not in n.log_text(), "a secret is logged")
        run.found_again("latest")
        lab.wait_primary(n1, seconds=180)
        check(n1.sql("SELECT sum(n) FROM marks") == "6", "rows are missing")


@scenario
def a_new_cluster_writes_nothing_to_remote_storage_without_a_passphrase(run):
    with with_s3(run, 1, PGBACKREST_COMPRESS_TYPE="none") as (lab, _):
        n1, bucket = lab.nodes[0], f"{run.dir}/s3/bucket"
        n1.power_on()
        done = checked(n1)
        check(done.returncode == 1 and PASSPHRASE in done.stderr
              and "HA_BACKUP_ENCRYPTION=off" in done.stderr, f"the check: {done}")
        n1.start()
        lab.wait_primary().sql("CREATE TABLE t AS SELECT 'a private row'")
        close_segment(n1)
        finding = wait_finding(lab, "backups_need_passphrase")
        check(finding["severity"] == "critical", finding)
        run.says("HA_BACKUP_ENCRYPTION=off", "backup", status=1)
        check(wait_finding(lab, "repository_fails")["cause"] == finding["id"], findings(n1))
        run.note(run.hactl("status", status=None))
        check(not os.listdir(bucket), f"the bucket has files: {os.listdir(bucket)}")

        follow(lab, "backups_need_passphrase", before=lambda _: encrypt(run))
        archive(n1)
        check({b["is_encrypted"] for b in run.listed()} == {True}, run.listed())
        check_unreadable(bucket)


@scenario
def unencrypted_backups_continue_until_the_owner_chooses_but_not_after_a_restore(run):
    """With `off`, the cluster begins as one of an earlier release did."""
    with with_s3(run, 1, HA_BACKUP_ENCRYPTION="off") as (lab, _):
        n1, archives = lab.nodes[0], f"{run.dir}/s3/bucket/hawser/archive"
        run.start()
        restart(n1, HA_BACKUP_ENCRYPTION="")
        check(checked(n1).returncode == 0, f"a restart would be refused: {checked(n1)}")
        wait_finding(lab, "backups_unencrypted")
        run.hactl("backups", "init")  # as after a major upgrade
        archive(n1, 1)
        check(not findings(n1, "backups_need_passphrase"), findings(n1))
        follow(lab, "backups_unencrypted", before=lambda _: restart(n1, HA_BACKUP_ENCRYPTION="off"))

        before = os.listdir(archives)
        run.found_again("latest", HA_BACKUP_ENCRYPTION="")
        check(lab.wait_primary(seconds=180).sql("TABLE marks") == "1", "the row is missing")
        wait_finding(lab, "backups_need_passphrase")
        check(os.listdir(archives) == before, "the restored cluster archives unencrypted")
        follow(lab, "backups_need_passphrase", before=lambda _: encrypt(run))
        check({b["is_encrypted"] for b in run.listed()} == {True}, run.listed())
