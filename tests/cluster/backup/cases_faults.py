"""Repositories that are damaged, full or gone; and what an operator may get wrong."""
import concurrent.futures
import glob
import os
import shutil

import clusters
import lab as labs
from backuplab import archive, close_segment, metric
from harness import check, only_full, scenario, wait_for


@scenario
def a_hole_and_a_lost_repository_are_reported(run):
    """In the status, the metrics, and to a hook; what the status says to type repairs it."""
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    run.says("test restore on n1", "backups", "drill")
    hole = archive(n1)
    archive(n1)
    os.unlink(run.segment(hole))
    run.says(f"the WAL archive is missing the file {hole}", "backups", "verify", status=1)
    run.wait_status("What to do: Run `hactl backup --full`")
    check(metric(n1, "hawser_backup_failures", "verify") == 1, "the metric does not show it")
    run.says(f"before that backup the WAL archive is missing the file {hole}", "backup", "--full")
    run.says(f"before that time, the archive is missing {hole}", "backups", "verify")

    os.rename(run.repository, f"{run.dir}/gone")
    run.says(f"{run.repository} does not contain this cluster's files", "backup", status=1)
    check(not os.path.exists(run.repository), "a new repository was made without a question")
    events = wait_for("the hook", lambda: run.events("backup_failed")[2:] and
                      run.events("backup_failed"))
    check([e["rule"] for e in events] == [732, 732, 730], f"{events}")
    os.mkdir(run.repository)
    os.chown(run.repository, os.stat(n1.pgdata).st_uid, -1)
    run.says("(full)", "backups", "init")
    run.wait_no_warning()
    run.says("POST /hawser/backups", "audit")


@only_full
def damaged_files_are_found(run):
    lab = run.backed_up(nodes=1)
    n1 = lab.nodes[0]
    last = archive(n1)
    os.rename(run.segment(last), f"{run.dir}/last")
    # No later one shows it, only how far the archiver is, which the agent reads now and then.
    wait_for("the check to miss it", lambda: lab.hactl("backups", "verify").returncode == 1, 20)
    run.says(f"the WAL archive is missing the file {last}", "backups", "verify", status=1)
    bundle = max(glob.glob(f"{run.repository}/backup/*/*F/bundle/*"), key=os.path.getsize)
    run.hactl("backup")
    with open(bundle, "r+b") as f:
        f.seek(os.path.getsize(bundle) // 2)
        f.write(os.urandom(64))
    run.says("files are damaged or missing", "backups", "verify", status=1)
    run.hactl("backups", "drill", status=1)


@only_full
def damaged_pages_expire_nothing_and_are_not_restored(run):
    lab = run.backed_up(nodes=1, HA_BACKUP_KEEP="1", HA_BACKUP_DRILL_SQL=(
        "SELECT n = 7 AND NOT rolsuper FROM marks, pg_roles WHERE rolname = session_user"))
    n1 = lab.nodes[0]
    n1.sql("CREATE SUBSCRIPTION s CONNECTION 'host=/nowhere' PUBLICATION p WITH (connect = false)",
           "ALTER SUBSCRIPTION s ENABLE")
    close_segment(n1, 7)
    path = n1.sql("CHECKPOINT", "SELECT pg_relation_filepath('marks')")
    with open(f"{n1.pgdata}/{path}", "r+b") as f:
        f.seek(4000)
        f.write(b"rot")
    run.hactl("backup", "--full")
    run.wait_status("corrupted pages (wrong checksums)")
    check([b["has_bad_pages"] for b in run.listed()] == [False, True], f"{run.listed()}")
    run.hactl("backups", "drill")
    run.found_again("latest")
    run.wait_status("subscriptions disabled: 1", 120)
    check(n1.sql("SELECT n, subenabled FROM marks, pg_subscription") == "7|f", "it subscribes")


@only_full
def a_full_repository_stops_no_write_and_loses_no_wal(run):
    labs.run("mount", "-t", "tmpfs", "-o", "size=40M,uid=postgres,mode=0700", "tmpfs",
             run.repository)
    try:
        lab = run.backed_up(nodes=1, PGBACKREST_ARCHIVE_TIMEOUT="5")
        n1 = lab.nodes[0]
        labs.run("sh", "-c", f"cat /dev/zero >{run.repository}/filler", check=False)
        close_segment(n1)
        run.wait_status("WAL archiving fails")
        run.says("failed: backup on n1", "backup", "--full", status=1)
        run.hactl("settings", "set", "HA_BACKUP_MAX_AGE=1s")
        run.wait_status("no backup has succeeded since")
        check(n1.metric("hawser_backup_overdue") == 1, "the metric does not show it")
        os.unlink(f"{run.repository}/filler")
        archive(n1)
        run.hactl("settings", "unset", "HA_BACKUP_MAX_AGE")
        wait_for("the next attempt", lambda: run.result()["is_good"], 120, every=1)
        said = run.says("no WAL is missing", "backups", "verify")
        check("archive is missing" not in said, said)
        run.wait_no_warning()
    finally:
        labs.run("umount", "--lazy", run.repository)


@scenario
def wrong_variables_are_refused(run):
    n1 = run.backed_up(nodes=1, start=False).nodes[0]
    n1.power_on()
    for text, more in (
            ("HA_BACKUP: invalid", {"HA_BACKUP": "s3://key:secret@bucket"}),
            ("HA_BACKUP: invalid", {"HA_BACKUP": "/a;rm"}),
            ("HA_BACKUP: invalid", {"HA_BACKUP": "backups"}),
            ("PGBACKREST_REPO1_S3_ENDPOINT", {"HA_BACKUP": "s3://bucket/path"}),
            ("HA_BACKUP: invalid", {"HA_BACKUP": "sftp://user:secret@nas/path"}),
            ("HA_BACKUP: invalid", {"HA_BACKUP": "sftp://user@nas/a;rm"}),
            ("the host key of nas is unknown", {"HA_BACKUP": "sftp://user@nas/path"}),
            ("HA_RESTORE_FROM: an SFTP repository needs an SSH key",
             {"HA_RESTORE_FROM": "sftp://user@nas/path",
              "PGBACKREST_REPO1_SFTP_HOST_FINGERPRINT": "0" * 64}),
            ("is inside PGDATA", {"HA_BACKUP": f"{n1.pgdata}/backups"}),
            ("HA_BACKUP_EVERY=daily", {"HA_BACKUP_EVERY": "daily"}),
            ("HA_BACKUP_AT=25:00", {"HA_BACKUP_AT": "25:00"}),
            ("HA_BACKUP_KEEP=0", {"HA_BACKUP_KEEP": "0"}),
            ("HA_BACKUP_ENCRYPTION=yes", {"HA_BACKUP_ENCRYPTION": "yes"}),
            ("have no passphrase", {"HA_BACKUP_ENCRYPTION": "on"}),
            ("PGBACKREST_REPO2_CIPHER_PASS", {"PGBACKREST_REPO2_TYPE": "s3"}),
            ("HA_BACKUP_PORT=8008", {"HA_BACKUP_PORT": "8008"}),
            ("HA_BACKUP manages WAL archiving", {"POSTGRESQL_CONF": "archive_command=true"}),
            ("HA_CLONE_FROM=backup", {"HA_BACKUP": "", "HA_CLONE_FROM": "backup"}),
            ("but one is missing", {"PATH": "/nowhere"}),
            ("only together with HA_RESTORE_FROM", {"HA_RESTORE_TO": "latest"}),
            ("HA_RESTORE_TIMELINE=last", {"HA_RESTORE_FROM": "/old", "HA_RESTORE_TO": "latest",
                                          "HA_RESTORE_TIMELINE": "last"}),
            ("HA_RESTORE_TO=:", {"HA_RESTORE_FROM": "/old"}),
            ("with a time zone", {"HA_RESTORE_FROM": "/old", "HA_RESTORE_TO": "2027-01-31 03:00"}),
            ("HA_RESTORE_CLUSTER=../x", {"HA_RESTORE_FROM": "/old", "HA_RESTORE_TO": "0/1",
                                         "HA_RESTORE_CLUSTER": "../x"}),
            ("the environment is valid", {})):
        done = n1.exec("env", "-i", *[f"{k}={v}" for k, v in {**n1.full_env(), **more}.items()],
                       n1.haagent, "--check", check=False)
        said = done.stdout + done.stderr
        check(text in said and "secret@" not in said and (done.returncode != 0) == bool(more),
              f"{more}: {said}")


@only_full
def an_empty_cluster_expires_nothing_and_a_new_system_continues_the_repository(run):
    """The second half is what a major upgrade leaves: this cluster's id, another system's data."""
    n1 = run.backed_up(nodes=1, HA_BACKUP_KEEP="1").nodes[0]
    old_id, old = n1.status()["cluster_id"], run.listed()[0]["label"]
    n1.power_off()
    shutil.rmtree(f"{n1.dir}/data")
    n1.start()
    clusters.create_by_force(run.lab)
    run.wait_first_backup()
    check(os.path.isdir(f"{run.repository}/backup/{old_id}/{old}"), "the old backup has expired")
    for part in "archive", "backup":
        shutil.rmtree(f"{run.repository}/{part}/{n1.status()['cluster_id']}")
        os.rename(f"{run.repository}/{part}/{old_id}",
                  f"{run.repository}/{part}/{n1.status()['cluster_id']}")
    run.hactl("settings", "set", "HA_BACKUP_KEEP=2")
    run.hactl("backups", "init")
    check([b["label"] == old for b in run.listed()] == [True, False], f"{run.listed()}")
    run.says("no WAL is missing", "backups", "verify")
    run.hactl("backups", "drill")


@scenario
def a_backup_waits_for_the_job_before_it(run):
    lab = run.backed_up()
    first = run.result()["job"]
    run.close_gate(*lab.nodes)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            jobs = [pool.submit(run.hactl, "backup", "--full")]
            run.wait_held()
            jobs.append(pool.submit(run.hactl, "backup", "--full"))
            wait_for("the second to be refused",
                     lambda: any(" -> 409 " in n.log_text() for n in lab.nodes))
        finally:
            run.open_gate(*lab.nodes)
        for job in jobs:
            job.result()
    check(run.result()["job"] == first + 2, run.backups())
