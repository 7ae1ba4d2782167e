"""A repository on an SFTP server: OpenSSH with its default host keys, on the lab's switch."""
import os

import clusters
from backuplab import archive
from cases_encryption import CIPHER
from harness import check, only_full, wait_for
from lab import NET
from nas import HOST, KEY, PIN, Server


@only_full
def a_repository_over_sftp_is_drilled_outlives_a_failover_and_restores(run):
    nas = Server(run)
    address = f"sftp://nobody@nas.test:2222{nas.files}/hawser"
    lab = run.backed_up(start=False, HA_BACKUP=address, HA_BACKUP_ENCRYPTION="off",
                        **{KEY: nas.key, PIN: nas.pins["ecdsa"]})
    nas.start(lab)
    run.habackup("was written", "--repository", address.replace("nas.test", f"{NET}.1"), "try",
                 "-", "-", is_in_lab=True, **{KEY: nas.key, PIN: nas.pins["ecdsa"]}, **CIPHER)
    run.start()
    n1 = lab.nodes[0]
    check(nas.has(archive(n1, 1)), "the server lacks the segment")
    run.says("backup on n", "backup")
    run.says("replayed to", "backups", "drill")

    n1.power_off()
    check(nas.has(archive(lab.wait_primary(seconds=60), 2)), "the successor does not archive")
    run.says("no WAL is missing", "backups", "verify")

    # The first pin is that of any other server, such as one for the new cluster's backups.
    run.found_again("latest", HA_BACKUP=run.repository,
                    **{PIN: f"{nas.pins['rsa']},nas.test={nas.pins['ecdsa']}"})
    primary = lab.wait_primary(seconds=180)
    check(primary.sql("SELECT sum(n) FROM marks") == "3", "rows are missing")
    wait_for("a backup in the new repository", lambda: run.result().get("is_good"), 120)
    run.segment(archive(primary, 4))


@only_full
def an_sftp_server_gets_nothing_without_the_right_pin_and_key(run):
    nas = Server(run)
    lab = run.backed_up(nodes=1, start=False, HA_BACKUP=f"sftp://nobody@{HOST}{nas.files}/hawser",
                        PGBACKREST_REPO1_SFTP_HOST_KEY_CHECK_TYPE="none",
                        HA_BACKUP_ENCRYPTION="off", **{KEY: nas.key, PIN: nas.pins["ed25519"]})
    nas.start(lab)
    n1 = lab.nodes[0]

    def restart(**env):
        n1.stop_agent()
        n1.start(**env)
        clusters.wait_settled(lab)

    n1.start()
    run.wait_status(f"The server presented {nas.pins['ecdsa']}")
    clusters.create_by_force(lab)
    clusters.wait_settled(lab)
    run.says(f"The server presented {nas.pins['ecdsa']}", "backups", status=4)
    check("HOST_KEY_CHECK_TYPE is ignored" in n1.log_text(), "an option is ignored silently")
    restart(**{PIN: nas.pins["ecdsa"], KEY: f"{nas.key}.lost"})
    run.says(f"{KEY}: {nas.key}.lost: No such file", "backups", status=4)
    check(not os.listdir(nas.files), "the server has got files")

    # As before there were such addresses: pgBackRest's own options, and a path.
    restart(HA_BACKUP=f"{nas.files}/hawser", PGBACKREST_REPO1_TYPE="sftp",
            PGBACKREST_REPO1_SFTP_HOST=HOST, PGBACKREST_REPO1_SFTP_HOST_USER="nobody",
            PGBACKREST_REPO1_SFTP_HOST_KEY_HASH_TYPE="sha1", **{PIN: None, KEY: nas.key})
    wait_for("the first backup", lambda: run.result().get("is_good"), 120, saw=run.backups)
    check(nas.has(archive(n1)), "the server lacks the segment")
