"""What a bad disk, or a hurried operator, does to the files of a member."""
import glob
import json
import os
import shutil
import signal

from clusters import labs
from rejoinlab import BIN, as_postgres

PAGE = 8192
# A primary whose only stream is cut must not give way before its disk fails.
ENV = {"HA_LOG_LEVEL": "info", "POSTGRES_INITDB_ARGS": "--wal-segsize=1", "HA_SICK_MS": "600000"}
CUT_STREAM = ("add table inet lag; add chain inet lag c { type filter hook input priority 0; }; "
              "add rule inet lag c tcp sport 5432 drop")
MEND_STREAM = "delete table inet lag"


def next_page(primary):
    """-> the segment and the offset of a page that the next 20 kB of WAL will fill"""
    name, offset = primary.sql(
        f"SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn() + {PAGE})").split("|")
    return name, int(offset) // PAGE * PAGE


def zero(node, place, pages=None):
    """Those pages, or all WAL from there on."""
    path, offset = f"{node.pgdata}/pg_wal/{place[0]}", place[1]
    for later in glob.glob(f"{node.pgdata}/pg_wal/{'?' * 24}"):
        if pages is None and later > path:
            os.remove(later)
    with open(path, "r+b") as f:
        f.seek(offset)
        f.write(bytes(PAGE * pages if pages else os.path.getsize(path) - offset))


def reset_wal(node, pgdata):
    node.power_on()
    os.remove(f"{pgdata}/postmaster.pid")
    as_postgres(node, f"{BIN}/pg_resetwal", "-f", pgdata)


def take_snapshot(node):
    """Of the whole volume at one instant, as a hypervisor takes it."""
    on = [labs.Process(pid) for p in (node.agent, node.init) if p
          for pid in (p.pid, *labs.descendants(p.pid))]
    shutil.rmtree(f"{node.dir}/snapshot", ignore_errors=True)
    for process in on:
        process.kill(signal.SIGSTOP)
    try:
        labs.run("cp", "-a", f"{node.dir}/data", f"{node.dir}/snapshot")
    finally:
        for process in reversed(on):
            process.kill(signal.SIGCONT)


def put_back(node, *parts):
    """`parts` are "pgdata" and "state"."""
    for part in parts:
        shutil.rmtree(f"{node.dir}/data/{part}")
        os.rename(f"{node.dir}/snapshot/{part}", f"{node.dir}/data/{part}")


def cases(lab):
    return json.loads(lab.hactl("diverged", "--json").stdout or "[]")
