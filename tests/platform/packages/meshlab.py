"""The release's stack on three engines, and a fourth node with IPVS where all clients enter."""
import json
import os
import re
import shutil

import application
import emulated
import engines
from harness import check, read
import lab as labs
import polling

PASSWORD = "choose-your-own"
IPVS_TIMEOUT_S = 20  # in the place of 900
IDLE_S = str(IPVS_TIMEOUT_S * 2)
# The image has only links. Its programs are the node's, so nothing large is loaded in emulation.
IMAGE = "localhost/links"


class Mesh:
    def __init__(self, lab, files):
        self.lab, self.files = lab, files
        self.members = list(lab.nodes)
        self.shared = f"{lab.dir}/application"
        self.apps = {}
        shutil.copytree(f"{files}/deploy", f"{lab.dir}/deploy")
        os.mkdir(self.shared)
        shutil.copy(application.PROGRAM, f"{self.shared}/app.py")
        if emulated.host_has_ipvs():
            self.entry = engines.Node(lab, len(lab.nodes) + 1)
            self.client = ["docker", "-H", f"unix://{self.entry.dir}/docker.sock"]
        else:
            self.entry = emulated.Node(lab, self.shared)
            self.client = self.entry.client

    def close(self):
        for app in self.apps.values():
            app.close()
        self.entry.power_off()
        if isinstance(self.entry, engines.Node):
            self.entry.remove_disk()

    def manager(self):
        return labs.wait_for("a manager that answers", self.lab.manager, 90, 0.5)

    def hawser(self, *words):
        return self.lab.client(f"{self.lab.dir}/deploy/hawser", *words, timeout=600, env={
            "PATH": self.lab.search_path(), "LANG": "C.UTF-8", "HOME": self.lab.dir,
            "DOCKER_HOST": f"unix://{self.manager().dir}/docker.sock"})

    def edit(self, primary, **variables):
        path = f"{self.lab.dir}/deploy/hawser.env"
        text = read(path)
        replicas = ",".join(n.ip for n in self.members if n is not primary)
        for name, value in {"PRIMARY_IP": primary.ip, "REPLICAS_IP": replicas, **variables}.items():
            text, n = re.subn(rf"^#?{name}=.*$", f"{name}={value}", text, flags=re.M)
            check(n == 1, f"hawser.env has no place for {name}")
        labs.write_private(path, text)

    def install(self):
        first = self.members[0]
        self.entry.boot()
        for name in ("database", "pgpool"):
            first.docker("load", "-i", f"{self.files}/hawser-{name}.tar.gz", seconds=400)
        self.lab.up_others()
        for node in self.members:
            self.lab.join(node)
        first.docker("swarm", "update", "--dispatcher-heartbeat", "30s")  # emulation is slow
        self.join_entry()
        self.edit(first, PGPOOL_REPLICAS="2", HAWSER_FIREWALL="off")
        self.hawser("secrets")
        self.hawser("deploy", "--wait")

    def join_entry(self):
        """Paused, so that the node gets no gateway."""
        manager, links = self.manager(), f"{self.lab.dir}/links"
        self.entry.power_on()
        os.mkdir(links)
        for name in ("bin", "lib", "lib64"):
            os.symlink(f"usr/{name}", f"{links}/{name}")
        labs.run("tar", "-C", links, "-cf", f"{links}.tar", ".")
        self.entry.docker("import", f"{links}.tar", IMAGE)
        token = manager.docker("swarm", "join-token", "-q", "worker").stdout.strip()
        self.entry.docker("swarm", "join", "--availability", "pause", "--advertise-addr",
                          self.entry.ip, "--token", token, f"{manager.ip}:2377")
        manager.docker("node", "update", "--label-add", "database=false", self.entry.name)

    def start_applications(self):
        """One in a stack of its own, and one outside the Swarm. They wait for their role."""
        program = ["/usr/bin/python3", f"{self.shared}/app.py"]
        stack = {"version": "3.8", "services": {"web": {
            "image": IMAGE, "command": [*program, "pgpool", "5432", "9998", IDLE_S],
            "environment": {"PGPASSWORD": PASSWORD}, "sysctls": application.sysctls(),
            "volumes": ["/usr:/usr:ro", f"{self.shared}:{self.shared}:ro"], "networks": ["hawser"],
            "deploy": {"placement": {"constraints": [f"node.hostname == {self.entry.name}"]}}}},
            "networks": {"hawser": {"external": True, "name": "hawser_default"}}}
        manager = self.manager()
        manager.docker("node", "update", "--availability", "active", self.entry.name)
        manager.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", "shop",
                       input=json.dumps(stack))
        web = labs.wait_for("the application's task", lambda: self.container(self.entry, "shop"),
                            200, 3, saw=lambda: manager.docker("stack", "ps", "--no-trunc", "shop"))
        manager.docker("node", "update", "--availability", "pause", self.entry.name)
        self.entry.docker(
            "run", "--rm", "--privileged", "--network", "none", "-v", "/usr:/usr:ro", "-v",
            "/run/docker/netns:/netns", IMAGE, "sh", "-ec", "for n in /netns/ingress_sbox "
            f"/netns/lb_*; do nsenter --net=$n ipvsadm --set {IPVS_TIMEOUT_S} 0 0; done")
        self.lab.client("sysctl", "-w", *map("=".join, application.sysctls().items()))
        self.apps["vip"] = application.Application(*self.client, "logs", "--follow", web)
        self.apps["ingress"] = application.Application(
            "ip", "netns", "exec", self.lab.switch, "env", f"PGPASSWORD={PASSWORD}", *program,
            self.entry.ip, "9999", "9998", IDLE_S)

    @staticmethod
    def container(node, name):
        return node.docker("ps", "-q", "--filter", f"name={name}").stdout.strip()

    def gateway_nodes(self):
        return [n for n in self.members if n.is_on() and n.docker(
            "ps", "-q", "-f", "name=hawser_pgpool", "-f", "health=healthy").stdout]

    def sql(self, *statements):
        node = self.wait_primary()
        return node.docker(
            "exec", self.container(node, "hawser_database"), "sh", "-c",
            'PGPASSWORD=$(cat /run/secrets/superadmin_pass) exec psql -XAtq -U postgres "$@"', "sh",
            "-h", "127.0.0.1", "-vON_ERROR_STOP=1", *(f"-c{text}" for text in statements)).stdout

    def has_role(self, node, role):
        return node.is_on() and polling.get(self.lab.switch, node.ip, 8008, f"/{role}", 3)[0] == 200

    def wait_primary(self):
        return labs.wait_for("a primary", lambda: [
            n for n in self.members if self.has_role(n, "primary")], 120, 0.2)[0]

    def wait_whole(self):
        def is_ready():
            node = self.wait_primary()
            said = node.docker("exec", self.container(node, "hawser_database"), "hactl", "status",
                               check=False).stdout
            if "Ready for a failover" not in said:
                raise labs.NoAnswer(said)
            return len(self.gateway_nodes()) == 2 and all(
                self.has_role(n, "replica") for n in self.members if n is not node)
        labs.wait_for("three members and two gateways", is_ready, 300, 2)
