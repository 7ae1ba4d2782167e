"""The audit of the event loop: every call in the agent that waits for a disk, a name service or a
program, and why no lease suffers by it. A new one fails until it has a row; so does a row that is
not needed any more. tests/cluster/overload watches the loop of real agents.
"""

import rules
from source import Tree

BLOCKING = """fsync fdatasync syncfs posix_fallocate statvfs pg_file_write pg_side_sync fs_replace
    pg_file_write_standby_signal durable_save state_cache_save document_file_save
    opendir fdopendir scandir nftw glob pg_file_remove_tree
    getpwuid getpwnam getgrgid getgrnam getgrouplist getaddrinfo gethostbyname
    small_file_replace small_file_sync proc_list_all program_start program_run conf_files_walk
    fork popen pg_judge_run pg_judge_ask PQconnectdb PQconnectdbParams PQexec PQcancel""".split()
FOLDERS = ("agent/", "raft/", "trust/")  # store/ has no loop; its callers are listed

# Files are named from agent/ on.
AUDIT = {
    "in another thread, or before the loop runs": """
        audit/trail.c fs_replace
        events/hook_files.c scandir
        postgres/access/access_judge.c pg_file_remove_tree pg_judge_run
        postgres/access/pg_access.c pg_file_remove_tree pg_file_write
        postgres/access/pg_carried.c pg_file_write
        postgres/backup/pg_archive_marks.c fsync
        postgres/backup/pg_archiver.c opendir
        postgres/process/pg_child.c getgrouplist getpwuid
        postgres/server/pg_find.c getpwuid pg_judge_ask
        postgres/settings/pg_judge.c pg_file_remove_tree pg_judge_ask pg_judge_run
        postgres/settings/pg_given_file.c conf_files_walk
        postgres/process/pg_judge_run.c program_run pg_judge_ask pg_judge_run
        postgres/wal/pg_mile_files.c fdatasync fdopendir fsync posix_fallocate
        postgres/health/pg_disks.c nftw opendir statvfs
        postgres/health/pg_probe_host.c opendir posix_fallocate statvfs
        postgres/bootstrap/pg_scripts.c pg_judge_ask
        postgres/replication/pg_unlogged.c opendir
        config/config_find.c getpwnam
        config/config_members.c getaddrinfo
        config/config_passed.c opendir
        shell/settings/document.c document_file_save
        shell/membership/identity.c fs_replace
        shell/membership/cluster_file.c small_file_replace
        shell/membership/move_disk.c document_file_save durable_save state_cache_save
        shell/findings/reports.c small_file_replace
        shell/main.c durable_save
        shell/memory.c durable_save state_cache_save statvfs
        shell/room.c statvfs
        shell/own_dir.c opendir""",
    "in a job's thread (postgres/process/pg_job.h)": """
        postgres/backup/pg_backup.c pg_file_write
        postgres/bootstrap/pg_clone.c pg_file_write_standby_signal
        postgres/bootstrap/pg_diverged.c pg_side_sync
        postgres/bootstrap/pg_initdb.c pg_file_write
        postgres/bootstrap/pg_rewind.c pg_file_write_standby_signal
        postgres/bootstrap/pg_scripts.c opendir scandir
        postgres/datadir/pg_dirs.c opendir
        postgres/datadir/pg_room.c nftw statvfs
        postgres/datadir/pg_side.c small_file_sync pg_file_remove_tree pg_file_write pg_side_sync
        postgres/datadir/pg_swap.c pg_side_sync
        postgres/datadir/pg_swap_old.c pg_file_remove_tree
        postgres/datadir/pg_tblspc.c opendir pg_file_remove_tree
        postgres/settings/pg_sizes.c pg_file_write
        postgres/datadir/upgrade_dirs.c pg_file_write pg_side_sync""",
    "helpers, whose callers are listed": """
        postgres/common/pg_file.c fdopendir fsync pg_file_remove_tree pg_file_write
        postgres/common/pg_file.c pg_file_write_standby_signal small_file_replace""",
    "on the loop while no server runs: small files that must be durable before a start": """
        postgres/settings/pg_machine.c statvfs
        postgres/wal/pg_wal_reset.c opendir
        postgres/replication/pg_slots_rescue.c fsync
        postgres/health/pg_full.c statvfs
        postgres/wal/pg_history.c pg_file_write
        postgres/settings/pg_owned.c pg_file_write
        postgres/server/pg_server.c pg_file_write_standby_signal""",
    "on the loop of an agent that serves nothing, or stops next": """
        shell/membership/move_disk.c fs_replace""",
    "on the loop: the kernel's counters, about once a second": """
        postgres/replication/pg_surplus.c statvfs""",
    "on the loop, while a disk is nearly full: the names in pg_wal, once a second": """
        postgres/replication/pg_surplus.c fdopendir""",
    "on the loop of a standby, after its stream broke at a fork: up to a segment": """
        postgres/wal/pg_fork.c fdatasync""",
    "on the loop: a few entries are read; whole trees go in the pool or in a job": """
        postgres/settings/pg_adopt.c conf_files_walk
        postgres/bootstrap/pg_diverged.c opendir
        postgres/datadir/pg_neighbours.c opendir
        postgres/datadir/pg_side.c opendir
        postgres/replication/pg_slots_lost.c opendir""",
    "on the loop: no disk; the agent is small, and the child is not waited for": """
        postgres/process/pg_child.c fork
        postgres/process/pg_proc.c opendir proc_list_all""",
    "on the loop at a promotion and at a clean stop; the pool keeps the directory in the cache": """
        postgres/backup/pg_archive_marks.c fdopendir""",
}


def differences(root, audit):
    tree = Tree(root)
    rows = [row.split() for text in audit.values() for row in text.strip().splitlines()]
    listed = {(f"agent/{row[0]}", name) for row in rows for name in row[1:]}
    found = {(path, name): line for path in tree.named(".c") if path.startswith(FOLDERS)
             for line, name in rules.calls(tree, path, BLOCKING)}
    for (path, name), line in sorted(found.items()):
        if (path, name) not in listed:
            yield (f"{path}:{line}: blocking: {name} may stall the event loop; use the thread "
                   "pool, and list it in tests/static/tidy/blocking.py")
    for path, name in sorted(listed - set(found)):
        yield f"tests/static/tidy/blocking.py:1: blocking: {path} does not call {name}"


def check_blocking(tally, root):
    found = list(differences(root, AUDIT))
    for text in found:
        print(text)
    tally.fail(f"blocking: {len(found)}") if found else tally.ok()


def check_blocking_bites(tally, root):
    found = "\n".join(differences(root, {"": "shell/step.c fsync"}))
    bites = "fork may stall" in found and "step.c does not call fsync" in found
    tally.ok() if bites else tally.fail("blocking-bite")


CHECKS = {"blocking": check_blocking, "blocking-bite": check_blocking_bites}
