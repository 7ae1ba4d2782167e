"""An SFTP server on the lab's switch: OpenSSH with its default host keys."""
import glob
import json
import os
import shutil
import sys

import lab as labs
from backuplab import directory
from harness import Missing, Skip, wait_for

SSHD = "/usr/sbin/sshd"
HOST = f"{labs.NET}.1"
KEY = "PGBACKREST_REPO1_SFTP_PRIVATE_KEY_FILE"
PIN = "PGBACKREST_REPO1_SFTP_HOST_FINGERPRINT"


def make_key(path, kind="ed25519"):
    """-> its fingerprint, as OpenSSH prints it"""
    labs.run("ssh-keygen", "-q", "-t", kind, "-N", "", "-f", path)
    return labs.run("ssh-keygen", "-lf", f"{path}.pub").stdout.split()[1]


class Server:
    """Its user is not PostgreSQL's, so the nodes reach the files in no other way."""

    def __init__(self, run):
        if not os.path.exists(SSHD):
            raise Missing("openssh-server is not installed")
        if "--repo-sftp-host " not in labs.run("pgbackrest", "help", "backup").stdout:
            raise Skip("this pgBackRest has no SFTP; that of Debian 13 has")
        self.dir = f"{run.dir}/nas"
        self.files = f"{self.dir}/files"
        os.makedirs(self.files, 0o700)
        os.chmod(self.dir, 0o755)
        shutil.chown(self.files, "nobody")
        self.pins = {kind: make_key(f"{self.dir}/{kind}", kind)
                     for kind in ("rsa", "ecdsa", "ed25519")}
        self.key = f"{directory(f'{run.dir}/keys')}/key"
        make_key(self.key)
        shutil.move(f"{self.key}.pub", f"{self.dir}/authorized")
        os.chmod(f"{self.dir}/authorized", 0o644)
        shutil.chown(self.key, "postgres")
        os.chmod(self.key, 0o400)

    def start(self, lab, more=""):
        host_keys = "".join(f"HostKey {self.dir}/{kind}\n" for kind in self.pins)
        labs.write_private(f"{self.dir}/config", f"""{host_keys}
ListenAddress {HOST}:22
ListenAddress {HOST}:2222
AuthorizedKeysFile {self.dir}/authorized
StrictModes no
Subsystem sftp internal-sftp
{more}
""")
        with open(f"{lab.dir}/hosts", "w", encoding="ascii") as f:
            f.write(f"127.0.0.1 localhost\n{HOST} nas.test\n")
        lab.client_popen("unshare", "--mount", "sh", "-ec",
                         "mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/sshd;"
                         f"exec {SSHD} -D -f {self.dir}/config -E {self.dir}/log")
        wait_for("the SFTP server", lambda: ":2222" in lab.client("ss", "-ltn").stdout)

    def has(self, segment):
        return bool(glob.glob(f"{self.files}/*/archive/*/*/*/{segment}-*"))


class Distant(Server):
    """With a quota and an idle limit, behind a line that has a delay and a rate."""

    def __init__(self, run):
        super().__init__(run)
        run.mount(self.files, "size=2g,mode=700,uid=nobody")
        self.line = {"delay_s": 0, "bytes_per_s": 0, "is_off": False}
        self.set_line()
        self.address = f"sftp://nobody@{HOST}:2223{self.files}/hawser"
        self.env = {"HA_BACKUP": self.address, "HA_BACKUP_ENCRYPTION": "off", KEY: self.key,
                    PIN: self.pins["ecdsa"]}

    def start(self, lab, idle_s=8):
        super().start(lab, f"ClientAliveInterval {idle_s // 2}\nClientAliveCountMax 1")
        lab.client_popen(sys.executable, f"{os.path.dirname(__file__)}/nas_line.py", HOST, self.dir)
        wait_for("the line", lambda: ":2223" in lab.client("ss", "-ltn").stdout)

    def set_line(self, **changes):
        self.line.update(changes)
        labs.write_private(f"{self.dir}/line.new", json.dumps(self.line))
        os.replace(f"{self.dir}/line.new", f"{self.dir}/line")

    def n_trips(self):
        return os.path.getsize(f"{self.dir}/trips")
