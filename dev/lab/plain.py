"""Two plain PostgreSQL servers on a lab's nodes, with no agent: what the same steps cost by hand.

Whoever types them knows of a fault at once, and knows that the old primary is dead. No automatic
system knows that, so these times are a lower limit.
"""
import shutil

import lab as labs

AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
               "env", "-i", "-C", "/", "PATH=/usr/bin:/bin")
# With the default of 5 s, a promotion can sleep through that interval.
SETTINGS = "listen_addresses = '*'\nwal_keep_size = 1GB\nwal_retrieve_retry_interval = 100ms\n"


def tool(node, name, *words, **more):
    return node.exec(*AS_POSTGRES, f"{labs.BIN}/{name}", *words, **more)


def append(path, text):
    with open(path, "a", encoding="utf-8") as f:
        f.write(text)
    shutil.chown(path, "postgres")


class PlainLab(labs.Lab):
    def __init__(self, directory, **more):
        super().__init__(directory, nodes=2, is_sync=False, **more)
        self.old, self.new = self.nodes

    def start(self):
        for node in self.nodes:
            node.power_on()
            shutil.chown(f"{node.dir}/data", "postgres")
        tool(self.old, "initdb", "--no-sync", "-E", "UTF8", "--locale=C", self.old.pgdata)
        append(f"{self.old.pgdata}/postgresql.conf", SETTINGS)
        append(f"{self.old.pgdata}/pg_hba.conf",
               "host replication all all trust\nhost all all all scram-sha-256\n")
        self.start_server(self.old)
        tool(self.old, "psql", input=f"ALTER ROLE postgres PASSWORD $p${labs.PASSWORD}$p$")
        tool(self.new, "pg_basebackup", "-h", self.old.ip, "-c", "fast", "-D", self.new.pgdata)
        self.follow()

    def start_server(self, node):
        """After a kill it fails until the old processes have gone."""
        labs.wait_for(f"PostgreSQL to start on {node.name}", lambda: tool(
            node, "pg_ctl", "-D", node.pgdata, "-l", f"{node.dir}/data/log", "start",
            check=False).returncode == 0)

    def follow(self):
        append(f"{self.new.pgdata}/standby.signal", "")
        append(f"{self.new.pgdata}/postgresql.auto.conf",
               f"primary_conninfo = 'host={self.old.ip}'\n")
        self.start_server(self.new)
        self.wait_streaming()

    def wait_streaming(self):
        labs.wait_for("the standby to stream", self.new.is_streaming, 90, every=0.2)

    def promote(self):
        tool(self.new, "pg_ctl", "-D", self.new.pgdata, "--no-wait", "promote")
        self.old, self.new = self.new, self.old

    def switch_over(self):
        self.old.sql("CHECKPOINT")
        tool(self.old, "pg_ctl", "-D", self.old.pgdata, "stop")
        self.promote()

    def crash_and_start(self):
        self.old.kill_postmaster()
        self.start_server(self.old)

    def power_off_and_promote(self):
        self.old.power_off()
        self.promote()
