"""The repository is away for long."""
import os
import time

from advice import follow
from backuplab import archive, close_segment
from harness import check, only_full
from outlook import type_command, wait_warning

SEGMENTS = 60  # archive_timeout closes one a minute


@only_full
def an_hour_of_wal_waits_for_the_repository_and_leaves_no_hole(run):
    lab = run.backed_up(nodes=1)
    node = lab.nodes[0]
    archive(node)
    os.chmod(run.repository, 0)
    names = [close_segment(node, 1) for _ in range(SEGMENTS)]
    for minutes, name in enumerate(reversed(names), 1):
        then = time.time() - 60 * minutes
        os.utime(f"{node.pgdata}/pg_wal/archive_status/{name}.ready", (then, then))
    node.sql("CHECKPOINT", "CHECKPOINT")

    warning = wait_warning(lab, node, "wal_unarchived")
    check(warning["full_in_s"] > 0, str(warning))
    check(names[0] in type_command(lab, warning), "the command does not show what fails")
    check(node.metric("hawser_unarchived_bytes") >= SEGMENTS << 20, "WAL was given up")

    follow(lab, "wal_unarchived", before=lambda _: os.chmod(run.repository, 0o755), seconds=180)
    archive(node, 1)
    run.says("no WAL is missing", "backups", "verify")
    run.found_again("latest")
    lab.wait_primary(node, seconds=180)
    check(node.sql("SELECT sum(n) FROM marks") == str(SEGMENTS + 1), "rows are missing")
