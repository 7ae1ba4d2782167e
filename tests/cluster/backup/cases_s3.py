"""A repository in S3: rclone serves one, over TLS and with signed requests."""
import os
import signal
import subprocess

import lab as labs
from backuplab import archive, close_segment
from harness import check, only_full, wait_for
import programs

KEY = "hawser-test"
HOST = "s3.test"
PORT = 9000


@only_full
def a_repository_in_s3_is_encrypted_survives_a_stall_and_restores(run):
    rclone = programs.find_rclone()
    secret, phrase = os.urandom(16).hex(), os.urandom(16).hex()
    os.makedirs(f"{run.dir}/s3/bucket")
    os.mkdir(f"{run.dir}/env", 0o700)
    for name, value in (("S3_KEY", KEY), ("S3_KEY_SECRET", secret), ("CIPHER_PASS", phrase)):
        labs.write_private(f"{run.dir}/env/PGBACKREST_REPO1_{name}", value)
    labs.run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={HOST}",
             "-keyout", f"{run.dir}/s3.key", "-out", f"{run.dir}/s3.crt")
    lab = run.backed_up(
        nodes=2, start=False, HA_BACKUP="s3://bucket/hawser", HA_ENV_DIR=f"{run.dir}/env",
        HA_BACKUP_WAL_MAX_AGE="3s", PGBACKREST_REPO1_S3_ENDPOINT=f"{HOST}:{PORT}",
        PGBACKREST_REPO1_S3_REGION="here", PGBACKREST_REPO1_S3_URI_STYLE="path",
        PGBACKREST_REPO1_STORAGE_CA_FILE=f"{run.dir}/s3.crt",
        PGBACKREST_REPO1_CIPHER_TYPE="aes-256-cbc")
    n1 = lab.nodes[0]
    with open(f"{lab.dir}/hosts", "w", encoding="ascii") as f:
        f.write(f"127.0.0.1 localhost\n{labs.NET}.1 {HOST}\n")
    server = lab.client_popen(
        rclone, "serve", "s3", "--config", "/dev/null", "--addr", f"{labs.NET}.1:{PORT}",
        "--cert", f"{run.dir}/s3.crt", "--key", f"{run.dir}/s3.key", "--auth-key",
        f"{KEY},{secret}", f"{run.dir}/s3")
    try:
        wait_for("the S3 server", lambda: f":{PORT}" in lab.client("ss", "-ltn").stdout)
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
    finally:
        server.kill()
