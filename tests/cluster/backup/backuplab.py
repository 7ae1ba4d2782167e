"""What the cases of backups get: a cluster with a repository, and questions about both."""
import glob
import hashlib
import json
import os
import shutil

import clusters
import lab as labs
import template
from harness import Skip, check, wait_for

# pgBackRest copies files in processes that it starts by its name. So a real backup stands
# still, after it has begun, for as long as a file exists.
GATE = """#!/bin/bash
case "$*" in *backup:local*)
    while [ -e {dir}/closed-$(hostname) ]; do touch {dir}/held-$(hostname); sleep 0.2; done
esac
exec -a pgbackrest {real} "$@"
"""
TRIXIE_PGBACKREST = "/opt/trixie/pgbackrest"  # dev/debian13.py
HOOK = """#!/bin/sh
case $1 in backup_*) {{ cat; echo; }} >>{dir}/events; esac
"""


def directory(path):
    os.makedirs(path, exist_ok=True)
    shutil.chown(path, "postgres", "postgres")
    return path


def program(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, 0o755)
    return path


class Run(clusters.Run):
    def __init__(self, name, args):
        super().__init__(name, args)
        self.repository = directory(f"{self.dir}/repository")
        self.notes_dir = directory(f"{self.dir}/notes")
        self.lab = None
        self.pgbackrest = os.environ.get("HAWSER_PGBACKREST") or shutil.which("pgbackrest")
        self.mounts = []

    def close(self, *args, **more):
        for path in self.mounts:
            labs.run("umount", "--lazy", path, check=False)
        return super().close(*args, **more)

    def mount(self, path, options):
        """A tmpfs, for the nodes that start afterwards."""
        labs.run("mount", "-t", "tmpfs", "-o", options, "tmpfs", path)
        self.mounts.append(path)
        return path

    def use_trixie_pgbackrest(self):
        """What an image has that could not get a later one."""
        if not os.path.exists(TRIXIE_PGBACKREST):
            raise Skip("this system has only one pgBackRest")
        self.pgbackrest = TRIXIE_PGBACKREST

    def has_pgbackrest(self, minor):
        return int(labs.run(self.pgbackrest, "version").stdout.split(".")[1]) >= minor

    def habackup(self, text, *args, status=0, is_in_lab=False, **env):
        """As in a container of its own. -> its standard output"""
        path = os.path.join(os.path.dirname(self.lab.hactl_path), "../habackup/habackup")
        execute = self.lab.client if is_in_lab else labs.run
        done = execute(
            "runuser", "-u", "postgres", "--", "env", f"PATH={self.lab.env['PATH']}",
            *map("=".join, env.items()), path, "--repository", self.repository,
            "--bin-dir", labs.BIN, *args, cwd="/", check=False)
        check(done.returncode == status and text in done.stderr.splitlines()[-1],
              f"habackup {args} ends with {done.returncode}: {done.stderr}")
        return done.stdout.strip()

    def backed_up(self, nodes=3, start=True, witnesses=0, **env):
        """A cluster that has made its first backup by itself."""
        program(f"{self.dir}/hooks/note", HOOK.format(dir=self.notes_dir))
        program(f"{self.dir}/gate/pgbackrest",
                GATE.format(dir=self.notes_dir, real=self.pgbackrest))
        self.lab = self.cluster(nodes, failover="auto", lease_ms=4000, start=False,
                                witnesses=witnesses, env={
            "HA_BACKUP": self.repository, "HA_HOOKS": f"{self.dir}/hooks", "HA_LOG_LEVEL": "info",
            "HA_BACKUP_EVERY": "0", "HA_BACKUP_DRILL_EVERY": "0", "HA_SICK_MS": "60000",
            "PATH": f"{self.dir}/gate:{os.environ['PATH']}",
            "POSTGRES_INITDB_ARGS": "--wal-segsize=1", **env})
        if start:
            self.start()
        return self.lab

    def start(self):
        template.start(self.lab)
        self.wait_first_backup()

    def wait_first_backup(self):
        clusters.wait_settled(self.lab)
        first = wait_for("the first backup", self.result, 120, every=0.5, saw=self.backups)
        check(first["is_good"], f"the first backup: {first}")

    def backups(self):
        """Of the agent that knows most."""
        pages = [n.status(check=False) for n in self.lab.nodes if n.init and n.agent]
        return max(filter(None, pages), key=lambda s: s["document_version"],
                   default={}).get("backups", {})

    def result(self, topic="backup"):
        return self.backups().get(topic, {})

    def hactl(self, *args, status=0):
        done = self.lab.hactl(*args, seconds=240)
        said = done.stdout + done.stderr
        check(status is None or done.returncode == status,
              f"hactl {' '.join(args)} ends with {done.returncode}: {said}")
        return said

    def says(self, text, *args, status=0):
        said = self.hactl(*args, status=status)
        check(text in said, f"hactl {' '.join(args)} does not say {text!r}: {said}")
        return said

    def wait_status(self, text, seconds=60):
        wait_for(f"the status to say {text!r}", lambda: text in self.hactl("status", status=None),
                 seconds, every=0.5, saw=lambda: self.hactl("status", status=None))

    def wait_no_warning(self):
        def warnings():
            drift = json.loads(self.hactl("status", "--json", status=None))["drift"]
            return [d for d in drift if not d.get("is_undeployed")]
        wait_for("the status to warn no more", lambda: not warnings(), 60, every=0.5, saw=warnings)

    def listed(self):
        return json.loads(self.lab.hactl("backups", "--json", check=True).stdout)

    def events(self, name):
        """As the hook has got them."""
        if not os.path.exists(f"{self.notes_dir}/events"):
            return []
        with open(f"{self.notes_dir}/events", encoding="utf-8") as f:
            events = [json.loads(line) for line in f if line.endswith("}\n")]
        return [e for e in events if e["event"] == name]

    def close_gate(self, *nodes):
        for n in nodes:
            program(f"{self.notes_dir}/closed-{n.name}", "")

    def open_gate(self, *nodes):
        for n in nodes:
            os.unlink(f"{self.notes_dir}/closed-{n.name}")

    def wait_held(self):
        """The node on which a backup stands at its gate."""
        path = wait_for("a backup to reach its gate",
                        lambda: glob.glob(f"{self.notes_dir}/held-*"), 120, saw=self.backups)[0]
        return self.lab.node(path.rpartition("-")[2])

    def segment(self, name):
        """Its file in the repository."""
        found = glob.glob(f"{self.repository}/archive/*/*/*/{name}-*")
        check(len(found) == 1, f"the repository has {found} of {name}")
        return found[0]

    def found_again(self, target, nodes=None, kept=(), **env):
        """All machines are lost. New ones, at the same addresses, restore to the target."""
        for n in self.lab.nodes:
            n.power_off()
            if n not in kept:
                shutil.rmtree(f"{n.dir}/data", ignore_errors=True)
                if os.path.exists(n.log):
                    os.replace(n.log, f"{n.log}.before")
        self.lab.env.update(
            {"HA_RESTORE_FROM": self.lab.env["HA_BACKUP"], "HA_RESTORE_TO": target, **env})
        for n in nodes or self.lab.nodes:
            n.start()
        if nodes and len(nodes) < len(self.lab.nodes):
            clusters.create_by_force(self.lab)


def close_segment(node, value=0):
    """Writes a row, and ends the segment that has it. -> its name"""
    return node.sql("CREATE TABLE IF NOT EXISTS marks (n int)",
                    f"INSERT INTO marks VALUES ({value})",
                    "SELECT pg_walfile_name(pg_switch_wal())")


def archive(node, value=0):
    """The same, and waits until that segment is archived."""
    name = close_segment(node, value)
    wait_for(f"{name} to be archived",
             lambda: not os.path.exists(f"{node.pgdata}/pg_wal/archive_status/{name}.ready") and
             node.sql(f"SELECT last_archived_wal >= '{name}' FROM pg_stat_archiver") == "t", 90)
    return name


def metric(node, name, kind):
    page = node.http("/metrics", seconds=10)[1].splitlines()
    found = [x for x in page if x.startswith(name + "{") and f'kind="{kind}"' in x]
    if not found:
        raise labs.NoAnswer(f"{node.name} has no metric {name}")
    return int(found[0].split()[-1])


def edit_backup_list(repository, edit):
    """`edit` maps {label: its JSON} to another such. pgBackRest checks the SHA-1 of its list."""
    path = glob.glob(f"{repository}/backup/*/backup.info")[0]
    sections = {}
    with open(path, encoding="ascii") as f:
        for line in f.read().splitlines():
            if line.startswith("["):
                section = sections.setdefault(line[1:-1], {})
            elif line and not line.startswith("backrest-checksum"):
                section.update([line.split("=", 1)])
    sections["backup:current"] = edit(sections["backup:current"])
    whole = ",".join(json.dumps(name) + ":{" + ",".join(f'"{k}":{v}' for k, v in rows.items()) + "}"
                     for name, rows in sections.items())
    checksum = hashlib.sha1(f"{{{whole}}}".encode()).hexdigest()
    with open(path, "w", encoding="ascii") as f:
        for name, rows in sections.items():
            f.write(f"[{name}]\n" + "".join(f"{k}={v}\n" for k, v in rows.items()) + "\n")
        f.write(f'[backrest]\nbackrest-checksum="{checksum}"\n')


def leave_free(mount, n_bytes):
    labs.run("mount", "-o", f"remount,size={shutil.disk_usage(mount).used + n_bytes}", mount)


def add_noise(node, megabytes, database="postgres"):
    """Rows that do not compress."""
    node.sql("CREATE TABLE IF NOT EXISTS noise (b bytea)",
             "CREATE EXTENSION IF NOT EXISTS pgcrypto",
             "INSERT INTO noise SELECT gen_random_bytes(1000)"
             f" FROM generate_series(1, {int(megabytes * 1000)})", database=database, seconds=300)


def add_pages(node, megabytes, database):
    """One short row on each page: the files get their size with little WAL."""
    node.sql("CREATE TABLE IF NOT EXISTS pages (i int, t text)"
             " WITH (fillfactor = 10, autovacuum_enabled = off)",
             f"INSERT INTO pages SELECT generate_series(1, {megabytes * 128}), repeat('x', 420)",
             database=database, seconds=900)
