"""Makes any lab look like a cluster that has run for a year.

    lab.up()
    year = aged.Year(lab, megabytes=2048)
    lab.start()

Each database node gets the same data: several databases with thousands of files, on a disk of its
own that is paced, and 60 % full once it has its WAL. The data are made once for each size, and
copied from the cache. The agents adopt them.
"""
import contextlib
import fcntl
import os
import shutil
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import disks
import lab as labs
import plain
from waiting import wait_for

MEGABYTES = int(os.environ.get("HAWSER_AGED_MB", "2048"))
CACHE = Path(os.environ.get("HAWSER_CACHE", "/var/cache/hawser"))
DATABASES = ("shop", "crm", "wiki", "logs")
SHARED_BUFFERS = "shared_buffers=512MB"
BYTES_PER_S = 125 << 20  # in each direction, as a cloud's cheapest SSD
TAKEN = 0.6
WAL_MB = 512  # that every member keeps
SMALLEST_DISK_MB = 3072
ROWS_PER_PAGE = 3  # of `orders`, with room for an update
N_SMALL_TABLES = 150  # in each database, of four files each


def count_orders(megabytes: int) -> int:
    return megabytes * 128 * ROWS_PER_PAGE // len(DATABASES)


def run_alone(programs: str, data: Path, database: str, *statements: str) -> None:
    labs.run(*plain.AS_POSTGRES, f"{programs}/postgres", "--single", "-F", "-D", str(data),
             "--exit_on_error=on", "--wal_level=minimal", "--max_wal_senders=0", database,
             input="\n".join(statements) + "\n")


def make_data(programs: str, data: Path, megabytes: int) -> None:
    data.mkdir()
    shutil.chown(data, "postgres", "postgres")
    labs.run(*plain.AS_POSTGRES, f"{programs}/initdb", "-N", "-E", "UTF8", "--locale=C",
             *["--no-data-checksums"] * (labs.PG_MAJOR >= 18), str(data))
    # A single-user server would hand out the OIDs of system objects, which pg_upgrade cannot keep.
    labs.run(*plain.AS_POSTGRES, f"{programs}/pg_resetwal", "--next-oid=16384", str(data))
    run_alone(programs, data, "postgres", f"ALTER ROLE postgres PASSWORD $p${labs.PASSWORD}$p$",
              *[f"CREATE DATABASE {name}" for name in DATABASES])
    for name in DATABASES:
        run_alone(programs, data, name,
                  "CREATE TABLE orders WITH (fillfactor = 75) AS SELECT id, 0 AS n,"
                  " repeat(md5(id::text), 59) AS pad"
                  f" FROM generate_series(1, {count_orders(megabytes)}) id",
                  "ALTER TABLE orders ADD PRIMARY KEY (id)",
                  *[f"CREATE TABLE t{i} (id int PRIMARY KEY, note text);"
                    f" INSERT INTO t{i} VALUES (1)" for i in range(N_SMALL_TABLES)])
        # Hint bits are set without WAL while there are no checksums.
        run_alone(programs, data, name, "VACUUM ANALYZE")
    labs.run(*plain.AS_POSTGRES, f"{programs}/pg_checksums", "--enable", "--no-sync", str(data))
    # A standby cannot start from a checkpoint of wal_level=minimal.
    labs.run(*plain.AS_POSTGRES, f"{programs}/postgres", "--single", "-D", str(data), input="")


def make_standby_control(programs: str, data: Path) -> None:
    """The agents replace data whose control file says that they were a primary's."""
    control = data / "global/pg_control"
    of_primary = control.read_bytes()
    pg_ctl = (*plain.AS_POSTGRES, f"{programs}/pg_ctl", "-D", str(data))
    plain.append(data / "standby.signal", "")
    labs.run(*pg_ctl, "-l", "/dev/null", "-o", f"-h '' -k {data}", "start")
    labs.run(*pg_ctl, "stop")
    (data / "standby.signal").unlink()
    data.with_suffix(".standby").write_bytes(control.read_bytes())
    control.write_bytes(of_primary)


def cached_data(programs: str, megabytes: int) -> Path:
    version = labs.run(f"{programs}/postgres", "--version").stdout.split()[2]
    data = CACHE / f"aged-{version}-{megabytes}".replace(".", "_")
    CACHE.mkdir(parents=True, exist_ok=True)
    with data.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not data.exists():
            shutil.rmtree(data.with_suffix(".new"), ignore_errors=True)
            make_data(programs, data.with_suffix(".new"), megabytes)
            make_standby_control(programs, data.with_suffix(".new"))
            data.with_suffix(".new").rename(data)
    return data


class Year:
    """Make it between the lab's up() and start(). It ends with the lab."""

    def __init__(self, lab: Any, megabytes: int = MEGABYTES, programs: str = labs.BIN) -> None:
        self.lab, self.megabytes = lab, megabytes
        self.disks: dict[Any, disks.PacedDisk] = {}
        data = cached_data(programs, megabytes)
        size_mb = max(int((megabytes + WAL_MB) / TAKEN), SMALLEST_DISK_MB)
        others_mb = int(size_mb * TAKEN) - megabytes - WAL_MB
        lab.env.setdefault("POSTGRESQL_CONF", SHARED_BUFFERS)
        for node in lab.databases:
            disk = self.disks[node] = disks.PacedDisk(node, size_mb << 20)
            node.exec("cp", "-a", str(data), node.pgdata)
            if node.ip != lab.primary_ip:
                plain.append(f"{disk.path()}/pgdata/standby.signal", "")
                node.exec("cp", f"{data}.standby", f"{node.pgdata}/global/pg_control")
            if others_mb > 0:
                node.exec("fallocate", "-l", f"{others_mb}M", f"{node.dir}/data/other-files")
            node.exec("sync", "-f", node.pgdata)
            disk.pace(BYTES_PER_S)

    def cut_power(self, *nodes: Any) -> None:
        disks.cut_power(*[self.disks[node] for node in nodes])

    def wait_replayed(self) -> None:
        primary = self.lab.wait_primary()
        lsn = primary.sql("SELECT pg_current_wal_flush_lsn()")
        wait_for("the standbys to replay", lambda: all(
            n.poll(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t"
            for n in self.lab.databases if n is not primary and n.init), 300, every=0.2)

    def dirty_buffers(self) -> None:
        """A tenth of the data, with as much WAL since every member's last checkpoint."""
        primary = self.lab.wait_primary()
        for node in [primary, *[n for n in self.lab.databases if n is not primary]]:
            node.sql("CHECKPOINT", seconds=300)
            self.wait_replayed()
        last = count_orders(self.megabytes) * len(DATABASES) // 10
        primary.sql(f"UPDATE orders SET n = n + 1 WHERE id <= {last} AND id % {ROWS_PER_PAGE} = 0",
                    database="crm", seconds=300)
        self.wait_replayed()

    @contextlib.contextmanager
    def busy_sessions(self, n: int = 16, per_second: int = 50) -> Iterator[None]:
        """They update random rows, and connect again after each failure."""
        script = Path(self.lab.dir, "busy.sql")
        script.write_text(f"\\set id random(1, {count_orders(self.megabytes)})\n"
                          "UPDATE orders SET n = n + 1 WHERE id = :id\n", encoding="ascii")
        hosts = ",".join(node.ip for node in self.lab.databases)
        is_over = threading.Event()

        def keep_busy() -> None:
            while not is_over.is_set():
                client = self.lab.client_popen(
                    f"{labs.BIN}/pgbench", "-n", f"-c{n}", f"-R{per_second}", "-L1000", "-T3600",
                    f"-f{script}", f"host={hosts} user={self.lab.user} dbname=shop"
                    " target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=5000")
                while not is_over.wait(2) and client.poll() is None:
                    pass
                client.kill()

        thread = threading.Thread(target=keep_busy)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
