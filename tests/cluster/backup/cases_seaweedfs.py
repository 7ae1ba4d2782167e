"""A bucket with versioning in SeaweedFS: its errors, its folders, and files that were deleted."""
import json
import time

import advice
from backuplab import archive
from cases_encryption import CIPHER, FOLDER, wait_backup_after
from cases_open import MARKS, now
from harness import Skip, check, only_full, read, wait_for
import lab as labs
import programs

URL = f"http://{labs.NET}.1:8333"
PLACE = "s3://bucket/hawser"
S3 = {f"PGBACKREST_REPO1_S3_{name}": value for name, value in {
    "ENDPOINT": URL, "REGION": "here", "URI_STYLE": "path", "KEY": "owner",
    "KEY_SECRET": "secret"}.items()}
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def request(lab, method, path, *more):
    return lab.client("curl", "-sf", "--aws-sigv4", "aws:amz:here:s3", "-u", "owner:secret",
                      "-X", method, f"{URL}/{path}", *more, check=False)


def keys(lab):
    page = request(lab, "GET", "bucket?list-type=2").stdout
    return [key for part in page.split("<Key>")[1:] if (key := part.split("<")[0])[-1] != "/"]


def start_seaweedfs(run, lab):
    labs.write_private(f"{run.dir}/s3.json", json.dumps({"identities": [
        {"name": name, "actions": actions,
         "credentials": [{"accessKey": name, "secretKey": "secret"}]}
        for name, actions in (("owner", ["Admin"]), ("reader", ["Read", "List"]))]}))
    server = lab.client_popen(
        "sh", "-c", f'exec "$@" >{run.dir}/weed.log 2>&1', "sh", programs.find_seaweedfs(),
        "server", f"-dir={run.notes_dir}", f"-ip={labs.NET}.1", "-master.telemetry=false",
        "-master.volumeSizeLimitMB=64", "-volume.max=40", "-s3", f"-s3.config={run.dir}/s3.json")
    for path, more in (("bucket", ()), ("bucket?versioning=", ("-d", VERSIONING)),
                       ("bucket/first", ("-d", "x" * 9999))):
        wait_for(f"SeaweedFS to accept {path}", lambda path=path, more=more: (
            request(lab, "PUT", path, *more).returncode == 0), 90, every=0.5,
            saw=lambda: read(f"{run.dir}/weed.log")[-2000:])
    return server


def check_trials(run):
    def trial(text, place=PLACE, status=1, **changes):
        run.habackup(text, "--repository", place, "try", "-", "-", status=status,
                     is_in_lab=True,
                     **S3 | {f"PGBACKREST_REPO1_{k}": v for k, v in changes.items()})
    trial("error code SignatureDoesNotMatch", S3_KEY_SECRET="other")
    trial("error code InvalidAccessKeyId", S3_KEY="other")
    trial("error code AccessDenied", S3_KEY="reader")
    trial("error code NoSuchBucket", "s3://other/hawser")
    trial("was written", status=0, CIPHER_TYPE="aes-256-cbc", CIPHER_PASS="for the trial")


@only_full
def a_versioned_bucket_is_tried_encrypted_and_restored_after_a_deletion(run):
    if not run.has_pgbackrest(60):
        raise Skip("this pgBackRest cannot use S3 without TLS")
    lab = run.backed_up(nodes=1, start=False, HA_BACKUP=PLACE, HA_BACKUP_KEEP="1",
                        HA_BACKUP_ENCRYPTION="off", **S3)
    n1 = lab.nodes[0]
    settings = {"HA_BACKUP": f"{PLACE}/{FOLDER}", **CIPHER}

    def encrypt(_finding):
        """What `hawser encrypt-backups` does to a member."""
        n1.stop_agent()
        n1.start(**settings)
    server = start_seaweedfs(run, lab)
    try:
        check_trials(run)
        run.start()
        archive(n1, 1)
        run.hactl("backups", "drill")
        job = run.result()["job"]
        n1.stop_agent()
        lab.env["HA_BACKUP_ENCRYPTION"] = ""
        n1.start()
        advice.follow(lab, "backups_unencrypted", before=encrypt)
        wait_backup_after(run, job)
        run.hactl("backups", "verify")
        left = [key for key in keys(lab) if FOLDER not in key]
        check(left == ["first"], f"unencrypted files are left: {left}")

        archive(n1, 2)
        as_of = now(n1)
        n1.power_off()
        time.sleep(2.1)  # the bucket's times are whole seconds, and as_of is rounded up
        for key in keys(lab):
            request(lab, "DELETE", f"bucket/{key}")
        check(not keys(lab), "the bucket is not empty")
        run.found_again("latest", HA_RESTORE_FROM=settings["HA_BACKUP"], HA_RESTORE_AS_OF=as_of)
        run.wait_status("Restored: ", 180)
        check(n1.sql(MARKS) == "1 2", "rows are missing")
        wait_backup_after(run, 0)
    finally:
        server.kill()
