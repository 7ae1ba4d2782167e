"""Clusters whose nodes have several major versions of PostgreSQL, as the image for an upgrade has.

Both come from conda-forge, into /var/cache/hawser: the host's may be of a later minor release than
conda-forge has of the other one, and pg_upgrade fails then. Only the nodes see them.
"""
import json
import os
import shutil
import subprocess

import clusters
import lab as labs
from harness import build_dir, check, wait_for
from majors import INSTALLED, provide

OLD, NEW = 15, 17

# Before and after the real program, a job waits for as long as a file of that name exists.
BREAKPOINTS = """pause() {{
    [ ! -e "$1" ] || echo "paused at ${{1##*/}}"
    while [ -e "$1" ]; do sleep 0.05; done
}}
pause "{dir}/before-$1"
sh "{program}" "$@" || exit
pause "{dir}/after-$1"
"""

SHOP = ("CREATE EXTENSION citext VERSION '1.4'",
        "CREATE TABLE item (id serial PRIMARY KEY, name citext UNIQUE, about jsonb, picture bytea)",
        "INSERT INTO item (name, about, picture) SELECT 'Größe ' || i, jsonb_build_object('i', i),"
        " CASE WHEN i % 100 = 0 THEN (SELECT string_agg(sha256((i * k)::text::bytea), '')"
        " FROM generate_series(1, 200) k) END FROM generate_series(1, 2000) i",
        "CREATE TABLE picture AS SELECT lo_from_bytea(0, 'large') AS object")
TABLES = ("SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND oid >= 16384"
          " AND relname <> 'hawser_ledger' ORDER BY relname")


class Node(labs.Node):
    is_data_mounted = False  # PGDATA is a mount point, which cannot be renamed

    def power_on(self):
        if self.init and self.init.alive():
            return
        super().power_on()
        self.exec("mount", "-t", "overlay", "overlay", "-o",
                  f"lowerdir={self.lab.dir}/majors:{INSTALLED}", INSTALLED)
        if self.is_data_mounted:
            os.makedirs(self.pgdata, exist_ok=True)
            self.exec("mount", "--bind", self.pgdata, self.pgdata)

    def side(self, name):
        return f"{self.pgdata}{'/.hawser.' if self.is_data_mounted else '.'}{name}"

    def stage(self):
        try:
            with open(f"{self.side('upgrade')}/stage", encoding="ascii") as f:
                return f.read().split()[1]
        except FileNotFoundError:
            return None

    def has_old_data(self):
        return os.path.exists(self.side("before-upgrade"))

    def major(self):
        return int(self.sql("SHOW server_version_num")) // 10000


def make(directory, old=OLD, new=NEW, env=None, kind=labs.Lab, **more):
    """A lab that is not started, and will found its data with the version `old`."""
    provided = {major: provide(major) for major in (old, new)}
    # A starved machine must not end a reign, and with it the upgrade.
    more.setdefault("lease_ms", 4000)
    lab = kind(directory, env={"HA_LIB_DIR": f"{directory}/lib", "HA_PG_MAJOR": str(old),
                               **(env or {})}, **more)
    for name in ("lib", "majors", "pauses"):
        os.makedirs(f"{directory}/{name}")
    for major, (prefix, module) in provided.items():
        shutil.copy(module, f"{directory}/lib")
        os.symlink(prefix, f"{directory}/majors/{major}")
    for program in "fence/haguard", "tools/habackup/habackup":
        shutil.copy(f"{build_dir()}/{program}", f"{directory}/lib")
    shutil.copy(f"{build_dir()}/tools/habackup/habackup", f"{directory}/lib")
    shutil.copy(f"{build_dir()}/agent/shell/upgrade-job", f"{directory}/lib/real-job")
    with open(f"{directory}/lib/upgrade-job", "w", encoding="utf-8") as f:
        f.write(BREAKPOINTS.format(dir=f"{directory}/pauses", program=f"{directory}/lib/real-job"))
    readers = [n.number for n in lab.nodes if n.is_reader]
    lab.nodes = [Node(lab, n.number) for n in lab.nodes]
    for n in lab.nodes:
        n.is_reader = n.number in readers
    return lab


def cluster(run, is_data_mounted=False, **more):
    """A running one, with the database shop."""
    lab = make(f"{run.dir}/c{len(run.labs)}", **{"is_sync": run.is_sync, **more})
    run.labs.append(lab)
    for n in lab.nodes:
        n.is_data_mounted = is_data_mounted
    lab.up()
    lab.start()
    primary = clusters.wait_settled(lab)
    primary.sql("CREATE DATABASE shop")
    primary.sql(*SHOP, database="shop")
    return lab


def checksums(node):
    """Of every table but the writers', and of the large objects."""
    sums = [f"SELECT '{table}', md5(string_agg(t::text, ',' ORDER BY t::text COLLATE \"C\"))"
            f" FROM {table} t" for table in node.sql(TABLES, database="shop").split("\n")]
    return node.sql(*sums, "SELECT lo_get(object) FROM picture", database="shop")


def upgrade(lab, *words, status=0, seconds=240):
    """What hactl upgrade has printed; it must end with that status."""
    done = lab.hactl("upgrade", *map(str, words), seconds=seconds, stdin=subprocess.DEVNULL)
    said = done.stdout + done.stderr
    check(done.returncode == status,
          f"hactl upgrade {' '.join(map(str, words))} ended with {done.returncode}:\n{said}")
    return said


def begin(lab, *words):
    """Asks for it, and leaves it to the agents."""
    said = upgrade(lab, *words, "--timeout", "1", status=1)
    check("continues in the background" in said, said)


def record(lab):
    return json.loads(lab.hactl("upgrade", "--json", check=True).stdout)


def says(said, *texts):
    for text in texts:
        check(text in said, f"{text!r} is not said in:\n{said}")


class Pause:
    """Jobs wait at that place, such as "after-convert", until the end of the `with`."""

    def __init__(self, lab, place):
        self.place, self.path = place, f"{lab.dir}/pauses/{place}"
        self.said = {n: len(n.log_text()) for n in lab.nodes}

    def __enter__(self):
        with open(self.path, "w", encoding="ascii"):
            return self

    def __exit__(self, *_):
        os.unlink(self.path)

    def reached(self, node):
        wait_for(f"{node.name} to get to {self.place}",
                 lambda: f"paused at {self.place}" in node.log_text()[self.said[node]:], 180)


def wait_whole(lab, major, sums):
    """All members run that version with those data, and nothing of an attempt is left."""
    primary = lab.wait_healthy(180)
    for n in lab.databases:
        check(n.major() == major, f"{n.name} runs PostgreSQL {n.major()}, not {major}")
        wait_for(f"{n.name} to have all data", lambda n=n: checksums(n) == sums)
        wait_for(f"{n.name} to have nothing left of it",
                 lambda n=n: not os.path.exists(n.side("upgrade")))
    return primary
