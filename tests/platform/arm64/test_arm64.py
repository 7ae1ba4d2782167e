"""The release build for arm64 runs a cluster under qemu-user, in the tests' Debian 13.

Emulation shows faults in types, alignment and system calls. It keeps this machine's memory ordering
and page size, so it cannot replace a run on arm64 hardware.
"""
import platform
import subprocess
import tempfile

import pytest

import builds
import debian13
import lab as labs
import programs
from harness import ROOM, Missing, Skip, check

HERE = "tests/platform/arm64"
PACKAGES = "gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user"
ENVIRONMENT = {"PYTHONPATH": "tests/lib:dev/lab", "PYTHONDONTWRITEBYTECODE": "1",
               "HAWSER_ROOM": ROOM, **builds.CCACHE}


def require_private_binfmt_table():
    with tempfile.TemporaryDirectory() as folder:
        done = labs.run("unshare", "--user", "--map-root-user", "--mount", "mount", "-t",
                        "binfmt_misc", "binfmt_misc", folder, check=False)
    if done.returncode != 0:
        raise Skip("it needs binfmt_misc in a user namespace, which Linux has since 6.7: "
                   + " ".join(done.stderr.split()))


def install_packages():
    try:
        debian13.change("dev/install-packages default\n"
                        f"apt-get install -qq --no-install-recommends {PACKAGES}")
    except subprocess.CalledProcessError as error:
        raise Missing(f"the Debian 13 could not install {PACKAGES}") from error
    status, said = run_in_debian_13("python3", f"{HERE}/arm64_sysroot.py")
    if status != 0:
        raise Missing(f"the arm64 packages could not be downloaded: {said[-500:]}")


def run_in_debian_13(*command):
    return programs.run(debian13.command(*command, env=ENVIRONMENT))


@pytest.mark.full
@pytest.mark.alone
def test_an_arm64_cluster_accepts_logins_and_fails_over():
    if platform.machine() == "aarch64":
        raise Skip("this machine is arm64, so all other tests run there without emulation")
    require_private_binfmt_table()
    install_packages()
    status, said = run_in_debian_13("python3", "dev/builds.py", "build", "tests/lib/writer",
                                    "tests/lib/traffic")
    check(status == 0, f"the clients do not compile: {said[-3000:]}")
    status, said = run_in_debian_13(f"{HERE}/with-arm64", "python3", f"{HERE}/arm64_cluster.py")
    print(said)
    check(status == 0, f"exit status {status}: {said[-1500:]}")
