"""A company's own PKI, made with the program `openssl`: good certificates and bad ones."""
import os
import time

import harness
import lab as labs

DAY = 86400
P256 = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
CONFIG = """[ca]
default_ca = it
[it]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
copy_extensions = copy
default_md = default
policy = any
[any]
organizationalUnitName = optional
commonName = supplied
"""


def date(seconds_from_now):
    return time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds_from_now))


class Company:
    """A root CA, or with `parent` an intermediate one. `root` is the PEM to believe."""

    def __init__(self, run, name, key=P256, parent=None):
        self.dir = f"{run.dir}/ca-{name}"
        os.mkdir(self.dir)
        labs.write_private(f"{self.dir}/config", CONFIG)
        os.mknod(f"{self.dir}/index")
        signer = ("-CA", f"{parent.dir}/ca.crt", "-CAkey", f"{parent.dir}/ca.key") if parent else ()
        self.openssl("req", "-x509", "-newkey", *key, "-nodes", "-keyout", "ca.key", "-out",
                     "ca.crt", "-days", "400", "-subj", f"/CN={name}", *signer)
        own = harness.read(f"{self.dir}/ca.crt")
        self.root, self.chain = (parent.root, own) if parent else (own, "")

    def openssl(self, *words, **more):
        return labs.run("openssl", *words, cwd=self.dir, **more).stdout

    def issue(self, address, life=(-DAY, 60 * DAY), unit="it", usage="serverAuth", key=P256):
        """{"CERT", "KEY", "CA"}: the texts of the files that HA_TLS_*_FILE name."""
        self.openssl("req", "-newkey", *key, "-nodes", "-keyout", "key", "-out", "request", "-subj",
                     f"/OU={unit}/CN=db", "-addext", f"subjectAltName=IP:{address}", "-addext",
                     f"extendedKeyUsage={usage}")
        cert = self.openssl("ca", "-batch", "-notext", "-config", "config", "-cert", "ca.crt",
                            "-keyfile", "ca.key", "-in", "request", "-startdate", date(life[0]),
                            "-enddate", date(life[1]))
        return {"CERT": cert + self.chain, "KEY": harness.read(f"{self.dir}/key"), "CA": self.root}


def install(node, files):
    """Writes such texts for a node; None is a file that is missing. -> its variables"""
    os.makedirs(node.dir, exist_ok=True)
    paths = {name: f"{node.dir}/{name.lower()}.pem" for name in files}
    for name, text in files.items():
        labs.write_private(paths[name], text or "")
        if text is None:
            os.unlink(paths[name])
    return {f"HA_TLS_{name}_FILE": path for name, path in paths.items()}
