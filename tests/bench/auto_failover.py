"""The second peer: three nodes of Debian's pg_auto_failover, and its monitor on a fourth.

The packages are not in packages.txt, for no suite needs them.
"""
import contextlib
import json
import os
import shutil
import sys

import gateways
import lab as labs
from outages import listing_clients
from plain import AS_POSTGRES

PROGRAM = "/usr/bin/pg_autoctl"
PACKAGES = f"pg-auto-failover-cli postgresql-{labs.PG_MAJOR}-auto-failover"
# It has no least values as Patroni has. "fast" divides all its time-outs by the same number.
DIVISORS = {"default": 1, "fast": 4}
MONITOR_MS = {"health_check_period": 5000, "health_check_timeout": 5000,
              "health_check_retry_delay": 2000, "node_considered_unhealthy_timeout": 20000,
              "primary_demote_timeout": 30000, "startup_grace_period": 10000}
KEEPER_S = {"network_partition_timeout": 20, "postgresql_restart_failure_timeout": 20}


def require():
    if not os.path.exists(PROGRAM):
        sys.exit(f"pg_auto_failover is missing: apt-get install --no-install-recommends {PACKAGES}")


def describe(timing):
    version = json.loads(labs.run(PROGRAM, "version", "--json").stdout)["pg_autoctl"]
    share = f"1/{DIVISORS[timing]} of " * (DIVISORS[timing] > 1)
    return (f"pg_auto_failover {version} was configured with {share}its default timeouts, and its "
            "monitor ran on a fourth node")


class AutoFailoverNode(labs.Node):
    """Its agent is pg_autoctl, which is three processes."""

    def command(self, *args):
        return [*AS_POSTGRES, f"PATH={labs.BIN}:/usr/bin:/bin", "USER=postgres",
                f"HOME={self.dir}/data", "XDG_RUNTIME_DIR=/run/postgresql",
                f"PGDATA={self.pgdata}", PROGRAM, *args]

    def program(self):
        return self.command("run")

    def autoctl(self, *args):
        return self.exec(*self.command(*args), timeout=300).stdout

    def create(self, *args):
        self.power_on()
        shutil.chown(f"{self.dir}/data", "postgres")
        self.autoctl("create", *args, "--hostname", self.ip, "--auth", "trust", "--no-ssl")

    def kill_agent(self, *sig):
        for pid in labs.descendants(self.agent.pid) if self.agent else []:
            with contextlib.suppress(OSError):
                if os.path.samefile(f"/proc/{pid}/exe", PROGRAM):
                    labs.Process(pid).kill(*sig)
        super().kill_agent(*sig)


class AutoFailoverLab(gateways.GatewayLab):
    def __init__(self, directory, timing, is_sync=False, **more):
        super().__init__(directory, gateways=0, witnesses=1, **more)
        self.nodes = [AutoFailoverNode(self, n.number) for n in self.nodes]
        self.monitor = self.nodes[-1]
        self.monitor.is_witness = True
        self.divisor, self.is_sync = DIVISORS[timing], is_sync

    def usual_clients(self, **how):
        return listing_clients(self, **how)

    def start(self):
        self.monitor.create("monitor")
        with open(f"{self.monitor.pgdata}/postgresql.auto.conf", "a", encoding="ascii") as f:
            f.writelines(f"pgautofailover.{name} = {ms // self.divisor}\n"
                         for name, ms in MONITOR_MS.items())
        self.monitor.start()
        labs.wait_for("the monitor", lambda: self.states() == {}, 60, every=0.5)
        for n in self.databases:
            n.create("postgres", "--name", n.name,
                     "--replication-quorum", str(self.is_sync).lower(), "--monitor",
                     f"postgres://autoctl_node@{self.monitor.ip}:5432/pg_auto_failover")
            for name, seconds in KEEPER_S.items():
                n.autoctl("config", "set", f"timeout.{name}", str(seconds // self.divisor))
            if n is self.nodes[0]:
                self.ask_clients_for_a_password(n)
            n.start()

    def ask_clients_for_a_password(self, first):
        """As the other clusters do. The standbys get it with their copies."""
        with open(f"{first.pgdata}/pg_hba.conf", "r+", encoding="utf-8") as f:
            rest = f.read()
            f.seek(0)
            f.write(f"host all all {labs.NET}.1/32 scram-sha-256\n{rest}")
        password = self.secret("superuser").replace("'", "''")
        first.exec(*AS_POSTGRES, f"{labs.BIN}/postgres", "--single", "-D", first.pgdata, "postgres",
                   input=f"ALTER ROLE postgres PASSWORD '{password}'\n", cwd="/")

    def states(self):
        """By address; None for a node that is on its way, or that the monitor does not reach."""
        try:
            nodes = json.loads(self.monitor.autoctl("show", "state", "--json"))
        except labs.LabError as e:
            raise labs.NoAnswer(str(e)) from e
        return {n["nodehost"]: n["current_group_state"] if n["health"] == 1
                and n["current_group_state"] == n["assigned_group_state"] else None for n in nodes}

    def wait_ready(self):
        """Until the monitor itself knows that both standbys follow. -> the primary"""
        def is_ready():
            states = self.states()
            if list(states.values()).count("secondary") < 2 or None in states.values():
                raise labs.NoAnswer(str(states))
            return self.wait_healthy(90)
        what = "pg_auto_failover to be ready for a failover"
        try:
            return labs.wait_for(what, is_ready, 45, every=1)
        except labs.LabError:
            # Between faults a node that follows can stay unhealthy for the monitor.
            print(f"its monitor is restarted: {self.monitor.autoctl('show', 'state')}",
                  file=sys.stderr)
            self.monitor.power_off()
            self.monitor.start()
            return labs.wait_for(what, is_ready, 180, every=1)

    def switch_over(self, _old, new):
        self.monitor.autoctl("perform", "promotion", "--name", new.name)
