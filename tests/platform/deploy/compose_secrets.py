"""The service of compose.yml that makes the secrets, as confined as there, without an engine."""
import os
import subprocess
import tempfile

import yaml

from harness import ROOT, read


def compose_makes_its_secrets_without_capabilities():
    *shell, script = yaml.safe_load(
        read(f"{ROOT}/deploy/compose.yml"))["services"]["secrets"]["command"]
    confined = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] * (os.geteuid() == 0)
    script += "ls /gateway; cat ./* | wc -c"
    with tempfile.TemporaryDirectory() as folder:
        for volume in "/secrets", "/gateway":
            os.mkdir(folder + volume)
            script = script.replace(volume, folder + volume)
        done = subprocess.run([*confined, *shell, script.replace("$$", "$")], text=True,
                              capture_output=True, timeout=300, check=False)
    if done.stdout != f"pcp_pass\npooler_secret\n{8 * 48}\n":
        yield done.stdout + done.stderr


CHECKS = [compose_makes_its_secrets_without_capabilities]
