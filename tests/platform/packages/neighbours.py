"""What a new installation has around it: places for backups and images, ntfy, and Miniflux."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile

import yaml

import engines
from harness import Missing, read
import lab as labs
import programs

IMAGE = "hawser-neighbours:test"
# The package of Miniflux would install itself into a local PostgreSQL.
DOCKERFILE = """FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends ntfy openssh-server \\
    && apt-get download miniflux && dpkg-deb -x miniflux_*.deb /tmp/m \\
    && cp /tmp/m/usr/bin/miniflux /usr/bin \\
    && useradd -md /srv/keeper --password '*' keeper && mkdir -p /run/sshd /srv/keeper/.ssh
"""
TOPIC = "hUsH-topic"
ADMIN = "admin:only-for-tests"


def load_image(lab):
    builder = engines.Builder(f"{lab.prefix}x")  # its end removes the control groups of its prefix
    try:
        engines.start(builder)
        builder.base_image("trixie")
        with tempfile.TemporaryDirectory() as folder:
            labs.write_private(f"{folder}/Dockerfile", DOCKERFILE)
            builder.wait_build(builder.begin(
                [engines.BUILD_DOCKER, "build", "--network", "host", "-t", IMAGE, folder], "more"))
        lab.load(builder.run_dir, IMAGE, name="neighbours")
    finally:
        builder.down()


@contextlib.contextmanager
def serving(lab, address, *command):
    server = engines.die_with_us(["ip", "netns", "exec", lab.switch, *command], subprocess.DEVNULL)
    try:
        labs.wait_for(command[0], lambda: address in lab.client("ss", "-ltn").stdout)
        yield
    finally:
        server.kill()
        server.wait()


@contextlib.contextmanager
def registry(lab, address):
    """Gives the password of the user `me`."""
    if not shutil.which("docker-registry"):
        raise Missing("docker-registry is not installed")
    password = os.urandom(8).hex()
    digest = labs.run("perl", "-e", f"print crypt('{password}', '$2b$04$' . 'u' x 22)").stdout
    labs.write_private(f"{lab.dir}/users", f"me:{digest}\n")
    labs.write_private(f"{lab.dir}/registry.yml", json.dumps({
        "version": "0.1", "http": {"addr": address},
        "storage": {"filesystem": {"rootdirectory": f"{lab.dir}/registry"}},
        "auth": {"htpasswd": {"realm": "lab", "path": f"{lab.dir}/users"}}}))
    with serving(lab, address, "docker-registry", "serve", f"{lab.dir}/registry.yml"):
        yield password


@contextlib.contextmanager
def bucket(lab):
    """Gives the address of an S3 server with the bucket `bucket`, and its key."""
    address, key, place = f"{engines.NET}.1:9000", ("one", os.urandom(16).hex()), f"{lab.dir}/s3"
    os.makedirs(f"{place}/bucket")
    labs.run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s3",
             "-keyout", f"{place}.key", "-out", f"{place}.crt")
    with serving(lab, address, programs.find_rclone(), "serve", "s3", "--config", "/dev/null",
                 "--addr", address, "--cert", f"{place}.crt", "--key", f"{place}.key",
                 "--auth-key", ",".join(key), place):
        yield address, key


class Nas:
    """A machine outside the Swarm."""

    def __init__(self, lab):
        self.lab = lab
        self.node = lab.add_node()
        lab.nodes.remove(self.node)
        lab.load_saved(self.node, name="neighbours")
        self.repository = f"sftp://keeper@{self.node.ip}:2222/srv/keeper/hawser"
        self.topic = f"ntfy+http://{self.node.ip}:8098/{TOPIC}"
        run = ("run", "-d", "--network", "host", "--name")
        self.node.docker(*run, "sftp", IMAGE, "/usr/sbin/sshd", "-De", "-p", "2222", "-o",
                         "PerSourcePenalties=no")
        self.node.docker(*run, "ntfy", IMAGE, "ntfy", "serve", "--listen-http", ":8098")
        labs.wait_for("ntfy", lambda: self.messages() is not None)

    def admit(self, key_path):
        self.node.docker("exec", "-i", "sftp", "tee", "/srv/keeper/.ssh/authorized_keys",
                         input=read(key_path))

    def messages(self, part="message"):
        done = self.lab.client("curl", "-sf", "-m", "5",
                               f"http://{self.node.ip}:8098/{TOPIC}/json?poll=1", check=False)
        if done.returncode == 0:
            return [json.loads(line)[part] for line in done.stdout.splitlines()]
        return None


class Miniflux:
    """From the lines that `app add` has printed. What is added here is not about the database."""

    def __init__(self, lab, printed, node):
        self.lab = lab
        self.node = node
        stack = yaml.safe_load(printed)
        service, = stack["services"].values()
        user, password = ADMIN.split(":")
        service["environment"] |= {"RUN_MIGRATIONS": "1", "CREATE_ADMIN": "1",
                                   "ADMIN_USERNAME": user, "ADMIN_PASSWORD": password,
                                   "LISTEN_ADDR": "0.0.0.0:8080"}
        service |= {"image": IMAGE, "command": ["miniflux"],
                    "ports": [{"target": 8080, "published": 8080, "mode": "host"}],
                    "deploy": {"endpoint_mode": "dnsrr",
                               "placement": {"constraints": [f"node.hostname == {node.name}"]}}}
        self.stack, self.service = stack, f"reader_{next(iter(stack['services']))}"
        self.deploy()

    def deploy(self):
        node = self.node
        node.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", "reader",
                    input=json.dumps(self.stack))
        labs.wait_for("Miniflux", lambda: self.ask("/v1/me"), 180, 1, saw=lambda: node.docker(
            "service", "logs", self.service, check=False, seconds=20))

    def ask(self, path, *options):
        done = self.lab.client("curl", "-sf", "-m", "20", "-u", ADMIN, *options,
                               f"http://{self.node.ip}:8080{path}", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def write(self):
        """The title of a new category, or None."""
        made = self.ask("/v1/categories", "-d", json.dumps({"title": os.urandom(6).hex()}))
        return made and made["title"]

    def titles(self):
        return {category["title"] for category in self.ask("/v1/categories") or ()}
