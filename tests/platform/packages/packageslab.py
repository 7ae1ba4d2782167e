"""What the cases get: the packages, and one cluster that was set up by typing the page."""
import concurrent.futures
import os
import tempfile

import harness
from harness import check
import clusters
import debs
import machines

# The operator's own lines. With them only a handover moves the primary, none may lose a write, and
# a server that a busy host makes slow stays the primary.
SETTINGS = {"HA_FAILOVER": "declared", "HA_SYNC": "on", "HA_SICK_MS": "0", "HA_LAPSE_MS": "5000",
            "HA_LEVEL_PAUSE_MS": "3600000"}


def on_all(lab, commands):
    """At the same time, as a tool such as Ansible does. -> what each machine said"""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(lambda machine: machine.says(commands), lab.nodes))


def follow_page(lab, packages):
    """Steps 2 to 5, and what is refused on the way."""
    first = lab.nodes[0]
    install, make_way = debs.blocks("2.")
    init, lines, allow = debs.blocks("3.")
    for machine in lab.nodes:
        machine.give(debs.files(packages))
    on_all(lab, install)
    check(first.unit("ActiveState") == "inactive" and first.unit("UnitFileState") == "disabled",
          "the agent is started before it is configured")
    first.refuses("hawser-node check", "PRIMARY_IP is not set")
    for machine in lab.nodes:
        machine.shell("cat >>/etc/hawser/hawser.env", input="".join(
            f"{name}={value}\n" for name, value in SETTINGS.items()))
        written = machine.says(f"{init.strip()} 2>/dev/null").splitlines()
        check(written == lines.splitlines(), f"the page has other lines than {written}")
    on_all(lab, allow)  # the page's application server is the lab's client
    first.refuses(init, "already specifies a primary")
    first.refuses("hawser-node check", "ha_secret is missing")
    first.shell(debs.blocks("4.")[0])
    lab.write_secret("superuser", first.says("cat /etc/hawser/secrets/superadmin_pass"))
    for service, text in (("agent", "also uses port 5432"), ("pgbouncer", "port 6432 is in use")):
        said = first.refuses(f"hawser-node check {service}", text)
        for command in said.strip().rpartition(": ")[2].split(" && "):
            check(command in make_way, f"the page does not have what the message says: {command}")
    on_all(lab, make_way)
    on_all(lab, debs.blocks("5.")[0])


class Run(clusters.Run):
    shared = None

    def packages(self, is_next=False):
        return debs.build(is_next)

    def machines(self, directory, count):
        if os.geteuid() != 0:
            raise harness.Skip("it needs root: machines are containers")
        return machines.Machines(directory, machines.make_root(debs.dependencies(self.packages())),
                                 count)

    def one_machine(self):
        lab = self.machines(f"{self.dir}/one", 1)
        self.labs.append(lab)
        lab.start()
        return lab.nodes[0]

    def three(self):
        """The shared cluster, whole, with the first machine as its primary."""
        if Run.shared is None:
            Run.shared = self.machines(tempfile.mktemp(prefix="hw-packages-", dir="/var/tmp"), 3)
            Run.shared.env = SETTINGS
            Run.shared.start()
            follow_page(Run.shared, self.packages())
        lab = Run.shared
        if whole(lab) is not lab.nodes[0]:
            lab.nodes[0].shell(f"hactl switchover {lab.nodes[0].ip}")
            whole(lab)
        return lab

    def writers(self, lab):
        return super().writers(lab, threads=2, seconds=3600, pause_us=20_000)

    def tell(self):
        for lab in [*self.labs, *filter(None, [Run.shared])]:
            for machine in lab.nodes:
                self.note(f"--- {machine.name}\n" + "\n".join(
                    machine.log_text().splitlines()[-clusters.LOG_LINES:]))

    def close(self, is_failed):
        super().close(False)
        if is_failed:
            take_down()


def whole(lab):
    """-> the primary, when all stream and commits wait for a standby"""
    clusters.wait_settled(lab, 180)
    clusters.wait_commits(lab, "held")
    return clusters.wait_settled(lab)


def take_down():
    lab, Run.shared = Run.shared, None
    if lab is not None:
        lab.down(purge=True)
