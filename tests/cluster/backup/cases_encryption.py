"""Encryption that is turned on later, and passphrases that do not match the repository."""
import glob
import os
import pathlib
import shutil

from backuplab import archive, close_segment, directory
from cases_open import MARKS, ask, now, typed
import clusters
from harness import check, scenario, wait_for

FOLDER = "hawser-encrypted"
CIPHER = {"PGBACKREST_REPO1_CIPHER_TYPE": "aes-256-cbc", "PGBACKREST_REPO1_CIPHER_PASS": "right"}


def files_in(folder):
    return {path: path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}


def check_unreadable(folder):
    """The repository must be written without compression, so that any leak is visible."""
    files = files_in(folder)
    readable = [str(path) for path, data in files.items() if any(
        sign in data + bytes(path) for sign in (b"a private row", b"SCRAM-SHA-256$", b"payroll"))]
    check(files and not readable, f"readable without the passphrase: {readable}")


def kinds(run):
    return [b["is_encrypted"] for b in run.listed() if b["repository"] == 1]


def wait_backup_after(run, job):
    wait_for("a backup", lambda: run.result().get("job", 0) > job and run.result()["is_good"],
             180, every=0.5, saw=run.backups)


def opened(node, moment):
    typed(node, f"hactl backups open --time {moment}")
    marks = ask(node, MARKS)
    typed(node, "hactl backups close")
    return marks


@scenario
def earlier_backups_stay_restorable_after_encryption_and_are_deleted_when_they_expire(run):
    second = directory(f"{run.dir}/second")
    lab = run.backed_up(HA_BACKUP_KEEP="3", HA_CLONE_FROM="backup", PGBACKREST_REPO2_PATH=second,
                        PGBACKREST_COMPRESS_TYPE="none")
    n1, n2, n3 = lab.nodes
    n1.sql("CREATE DATABASE payroll", "CREATE TABLE t AS SELECT 'a private row'")
    run.hactl("backup", "--full")
    archive(n1, 1)
    before, start, job = now(n1), run.backups()["restorable_from"], run.result()["job"]
    settings = {"HA_BACKUP": f"{run.repository}/{FOLDER}", **CIPHER}

    # The first encrypted backup stands still, so that only the earlier ones cover these commits.
    run.close_gate(*lab.nodes)
    for node in n2, n3, n1:
        if node is n1:
            close_segment(n1, 2)
        node.stop_agent()
        node.start(**settings)
        clusters.wait_settled(lab)
    primary = run.wait_held()
    archive(primary, 3)
    between = now(primary)
    archive(primary, 4)
    run.habackup("can be restored", "--target", between, "--repository", settings["HA_BACKUP"],
                 "check", **CIPHER)
    run.open_gate(*lab.nodes)
    wait_backup_after(run, job)
    check(kinds(run) == [False, False, True], run.listed())
    check(run.backups()["restorable_from"] == start, f"the range has shrunk: {run.backups()}")
    archive(primary, 5)
    for moment, marks in (before, "1"), (between, "1 2 3"):
        check(opened(primary, moment) == marks, f"the copy of {moment} does not have {marks}")
    run.hactl("backups", "verify")
    run.hactl("backups", "drill")
    run.habackup(f"are in {settings['HA_BACKUP']}", "--target", "latest", "check", status=1)
    run.habackup("can be restored", "--target", before, "check", **CIPHER)

    n1.power_off()
    shutil.rmtree(n1.pgdata)
    n1.start()
    n1.wait_logged("clone: ok", seconds=60)
    clusters.wait_settled(lab)
    label = pathlib.Path(n1.pgdata, "backup_label.old").read_text(encoding="utf-8")
    check("LABEL: pgBackRest" in label, f"the data is not from the repository: {label}")

    kept = shutil.copytree(run.repository, f"{run.dir}/kept", symlinks=True)
    run.hactl("backup", "--full")
    check(kinds(run) == [False, True, True], run.listed())
    check(opened(primary, between) == "1 2 3", "the expiry has removed WAL that is needed")
    run.hactl("backup", "--full")
    check(kinds(run) == [True] * 3, run.listed())
    check(not glob.glob(f"{run.repository}/[ab]*/*"), "unencrypted files are left")
    check_unreadable(run.repository)
    archive(primary, 6)
    run.hactl("backups", "verify")

    for path in kept, *glob.glob(f"{kept}/**", recursive=True):
        shutil.chown(path, "postgres")
    run.found_again(between, HA_RESTORE_FROM=f"{kept}/{FOLDER}", **settings)
    run.wait_status("Restored: ", 180)
    check(lab.wait_primary().sql(MARKS) == "1 2 3", "the restore has other rows")


@scenario
def a_passphrase_that_does_not_match_is_named_and_nothing_is_written(run):
    lab = run.backed_up(nodes=1, HA_BACKUP_WAL_MAX_AGE="2s", **CIPHER)
    n1 = lab.nodes[0]
    wrong = CIPHER | {"PGBACKREST_REPO1_CIPHER_PASS": "wrong"}
    run.habackup("passphrase is wrong", "list", status=1, **wrong)
    run.habackup("passphrase is missing", "--target", "latest", "check", status=1)
    n1.stop_agent()
    files = files_in(run.repository)
    n1.start(**wrong)
    lab.wait_primary()
    close_segment(n1)
    run.says("passphrase is wrong", "backups", "init", status=1)
    run.wait_status("passphrase is wrong")
    check(files_in(run.repository) == files, "the repository has changed")

    job, plain = run.result()["job"], directory(f"{run.dir}/plain")
    n1.stop_agent()
    n1.start(HA_BACKUP=plain, PGBACKREST_REPO1_CIPHER_TYPE="none", PGBACKREST_REPO1_CIPHER_PASS="")
    wait_backup_after(run, job)
    archive(n1)
    run.habackup("is not encrypted", "--repository", plain, "list", status=1, **CIPHER)
    run.habackup("passphrase is missing", "--repository", f"{plain}/{FOLDER}", "try", "-", "-",
                 status=1)
    check(not os.path.exists(f"{plain}/{FOLDER}"), "that folder was written without encryption")
