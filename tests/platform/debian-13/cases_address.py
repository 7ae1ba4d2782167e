"""A floating address by the vip-manager of Debian 13, as docs/install/vip-manager.md sets it up."""
import os
import re
import shlex
import string
import subprocess

import debian13
import lab as labs
from harness import ROOT, check, read, scenario, wait_for

ADDRESS = f"{labs.NET}.100"
PAGE = read(f"{ROOT}/docs/install/vip-manager.md").replace("192.0.2.10", ADDRESS)


def unpacked():
    """The package's files. Its program needs only a C library, so it runs outside Debian 13."""
    debian13.change("[ ! -d /opt/vip-manager2 ] || exit 0; cd $(mktemp -d); apt-get -q update; "
                    "apt-get download vip-manager2; dpkg-deb -x *.deb files; "
                    "mv files /opt/vip-manager2")
    return f"{debian13.SYSTEM}/opt/vip-manager2"


def block(first_word):
    return re.search(rf"^```\w*\n({first_word}.*?)^```$", PAGE, re.M | re.S)[1]


def variables(first):
    return dict(line.split("=", 1) for line in block(first).splitlines())


class Service:
    """What systemd does with the package's unit and the page's addition to it."""

    def __init__(self, node):
        self.node, self.env = node, variables("VIP_IP")
        self.unit = read(f"{unpacked()}/usr/lib/systemd/system/vip-manager.service") + PAGE
        program, *words = self.command("ExecStart")
        with open(f"{node.dir}/vip-manager.log", "ab") as log:
            self.entered = subprocess.Popen(
                [*node.enter(), "env", "-i", "PATH=/usr/sbin:/usr/bin",
                 *[f"{k}={v}" for k, v in self.env.items()], unpacked() + program, *words],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        node.lab.popen.append(self.entered)

    def command(self, key):
        line = re.search(rf"^{key}=-?(.*)$", self.unit, re.M)[1]
        return shlex.split(string.Template(line).substitute(self.env))

    def stop(self):
        labs.Process(labs.children(self.entered.pid)[0]).kill()
        self.entered.wait()
        self.node.exec(*self.command("ExecStopPost"))


@scenario
def a_floating_address_follows_the_primary_and_is_verified(run):
    unpacked()
    lab = run.cluster(failover="auto", env={**variables("HA_LISTEN"), "NODE_IP": ""}, start=False)
    lab.start()
    first = lab.wait_healthy()
    services = {n: Service(n) for n in lab.nodes}
    save_ca, connect = block("hactl ca").splitlines()
    env = {**os.environ, **lab.secrets_env("observer"), "HA_URL": first.ip,
           "PATH": f"{os.path.dirname(lab.hactl_path)}:{os.environ['PATH']}",
           "PGPASSFILE": f"{lab.dir}/secrets/pgpass", "PGCONNECT_TIMEOUT": "2"}

    def typed(command):
        done = lab.client("sh", "-c", command, check=False, env=env, cwd=run.dir, timeout=30)
        return done.stdout + done.stderr

    def holders():
        return [n for n in lab.nodes if f" {ADDRESS}/" in labs.run("ip", "-n", n.ns, "addr").stdout]

    def wait_at(primary):
        wait_for(f"only {primary.name} to have the address", lambda: holders() == [primary], 30,
                 every=0.2, saw=lambda: [n.name for n in holders()])
        ask = f"{connect} -At -c \"SELECT pg_read_file('/proc/sys/kernel/hostname')\""
        wait_for(f"a verified session with {primary.name}",
                 lambda: typed(ask).split() == ["f", primary.name], 30, every=0.2,
                 saw=lambda: typed(ask))
    typed(save_ca)
    wait_at(first)
    said = typed(connect.replace("host=", "host=other.example hostaddr="))
    check("does not match" in said, f"the name is not verified: {said}")

    second = next(n for n in lab.nodes if n is not first)
    lab.hactl("switchover", second.name, check=True)
    wait_at(second)
    lab.wait_healthy()
    wait_for("readiness", lambda: lab.hactl("status").returncode == 0, 60, every=0.3)

    second.kill_agent()
    third = lab.wait_successor(second)
    wait_for("the reason for the page's addition", lambda: set(holders()) == {second, third}, 30)
    services[second].stop()
    wait_at(third)
