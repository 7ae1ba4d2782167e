"""A new cluster next to servers that are not Hawser's, and the commands of the page on imports."""
import copy
import re
import shutil
import subprocess

import lab as labs
import plain
from harness import ROOT, check, read, wait_for

PAGE = f"{ROOT}/docs/install/import.md"


def commands(heading, page=PAGE):
    """The blocks of commands in that section of the page."""
    section = read(page).split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [text for kind, text in re.findall(r"^```(\w*)\n(.*?)^```$", section, re.M | re.S)
            if kind != "text"]


def variables(heading, page=PAGE):
    return dict(line.split("=", 1) for line in commands(heading, page)[0].splitlines())


class Import:
    """`lab` has the members, `sources` are on its switch, and `whole` has both. Nothing runs."""

    def __init__(self, run, members=1, sources=1, make=labs.Node, **env):
        self.lab = lab = labs.Lab(f"{run.dir}/c{len(run.labs)}", nodes=members, is_sync=False)
        self.sources = [make(lab, 7 + i) for i in range(sources)]
        self.source, self.member = self.sources[0], lab.nodes[0]
        self.bin = labs.BIN
        lab.env.update({**variables("1. Deploy the cluster"), "HA_BOOT_GRACE_MS": "2000",
                        "STANDBY_OF": ",".join(n.ip for n in self.sources), **env})
        self.whole = copy.copy(lab)
        self.whole.nodes = self.sources + lab.nodes
        run.labs.append(self.whole)
        self.whole.up()
        self.desk = f"{lab.dir}/desk"  # where commands are typed
        labs.run("install", "-d", "-o", "postgres", self.desk)

    def at_source(self, script, node=None):
        """Its output goes to a file, which a server that it starts may keep."""
        node = node or self.source
        with open(f"{node.dir}/typed.log", "a+", encoding="utf-8") as log:
            begin = log.tell()
            status = subprocess.call(
                [*node.enter(), *plain.AS_POSTGRES, f"PATH={self.bin}:/usr/bin:/bin",
                 "LANG=C.UTF-8", f"PGDATA={node.pgdata}", f"PGHOST={node.ip}",
                 f"PGPORT={node.sql_port}", f"PGUSER={self.lab.user}", "PGDATABASE=postgres",
                 f"PGPASSWORD={self.lab.secret('superuser')}",
                 f"PATRONICTL_CONFIG_FILE={node.dir}/data/{node.ip}.yml",
                 "sh", "-ec", f"cd {self.desk}\n{script}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, timeout=120 * labs.stretch())
            log.seek(begin)
            said = log.read()
        check(status == 0, f"{script}: {said}")
        return said

    def start_source(self, settings="", then=""):
        """A server as initdb makes it, which lets only its superuser in."""
        node = self.source
        node.power_on()
        shutil.chown(f"{node.dir}/data", "postgres")
        self.at_source('echo "$PGPASSWORD" >password; '
                       'initdb --no-sync -U "$PGUSER" -A scram-sha-256 --pwfile password')
        plain.append(f"{node.pgdata}/postgresql.conf",
                     f"listen_addresses = '*'\nport = {node.sql_port}\n{settings}\n")
        plain.append(f"{node.pgdata}/pg_hba.conf", f"host all {self.lab.user} all scram-sha-256\n")
        self.at_source(then or "pg_ctl start")

    def deploy(self):
        self.lab.start()
        wait_for("the cluster to look for the source", lambda: "other" in self.member.status().get(
            "site", {}), 60, every=0.3)

    def begin(self, script, **env):
        """Commands on a member, with its environment."""
        env = {**self.member.full_env(), **env}
        env["PATH"] = f"{self.lab.hactl_path.rpartition('/')[0]}:{env['PATH']}"
        typed = subprocess.Popen(
            [*self.member.enter(), "env", "-i", *[f"{k}={v}" for k, v in env.items()], "sh", "-ec",
             f"cd {self.desk}\n{script}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.lab.popen.append(typed)
        return typed

    def at_member(self, script, *wanted, status=0, **env):
        return end(self.begin(script, **env), *wanted, status=status)

    def let_in(self):
        print_sql, run_sql = commands("2. Allow replication from the source")
        self.at_member(print_sql)
        self.at_source(run_sql)

    def wait_following(self):
        said = []

        def streams():
            typed = self.begin(commands("4. Watch the lag")[0])
            said[:] = [typed.communicate()[0]]
            return typed.returncode == 0 and re.search(
                r"takes writes; its WAL ends at .*streaming from .*Lag: \d+ bytes", said[0], re.S)
        wait_for("the cluster to stream", streams, 120, every=0.5, saw=lambda: said)
        for node in self.lab.nodes:
            wait_for(f"{node.name} to stream", node.is_streaming, 120, every=0.3)

    def begin_cutover(self, more=""):
        waiting = self.begin(commands("5. Cut over")[0].strip() + more)
        line = waiting.stdout.readline()
        is_ready = "all checks passed" in line
        check(is_ready, line if is_ready else line + waiting.stdout.read())
        return waiting

    def cut_over(self, *wanted):
        waiting = self.begin_cutover()
        self.at_source(commands("5. Cut over")[1])
        return end(waiting, f"{self.source.ip} is read-only", *wanted)

    def write(self, threads=2):
        """Clients that write wherever they may."""
        self.whole.user = self.lab.user
        self.whole.create_ledger()
        writers = self.whole.write(threads=threads)
        writers.wait_acks(labs.boottime_ns())
        return writers


def end(typed, *wanted, status=0):
    said = typed.communicate(timeout=120 * labs.stretch())[0]
    check(typed.returncode == status, f"exit status {typed.returncode}: {said}")
    for text in wanted:
        check(text in said, f"'{text}' is not in: {said}")
    return said
