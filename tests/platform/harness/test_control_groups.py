"""Nested Docker engines need the real root of cgroup v2, and the tests say so if they lack it."""
import os
import sys

import pytest

import engines
import lab as labs
from harness import ROOT, Missing, Skip

SHOW_GROUP = """
mount -t cgroup2 none "$1" || exit 77
mkdir "$1/$2"
trap 'rmdir "$1/$2"' EXIT
mount --bind "$1/$3" /sys/fs/cgroup
"$4" -B -c 'import engines; print(engines.missing() or "")'
umount /sys/fs/cgroup
"""


def missing_with(group, folder):
    """What engines.missing() says where /sys/fs/cgroup shows that group of version 2."""
    done = labs.run("unshare", "--mount", "bash", "-ec", SHOW_GROUP, "bash", str(folder),
                    f"hw{os.getpid()}", group, sys.executable, cwd=f"{ROOT}/dev/lab", check=False)
    if done.returncode == 77:
        raise Skip("the kernel has no cgroup v2")
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.ci
def test_a_container_with_private_control_groups_is_told_the_option(tmp_path):
    if engines.missing():
        raise Missing(engines.missing())
    assert missing_with(".", tmp_path) == ""
    assert "--cgroupns=host" in missing_with(f"hw{os.getpid()}", tmp_path)
