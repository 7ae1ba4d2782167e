"""A Debian 13 on this machine, which has the programs of the default image, and commands in it."""
import fcntl
import hashlib
import os
import pathlib
import shutil

import engines
import lab as labs
from harness import ROOT

# Nodes enter mount namespaces, which would undo a chroot. The checkout is at /src, with a folder
# of its own for what is built there.
ENTER = """root=$1 checkout=$2
shift 2
mount --make-rprivate /
mount --bind "$root" "$root"
mkdir -p "$root/src" "$root/old" "$checkout/build-trixie" "$checkout/build"
for folder in proc sys dev var/tmp; do mount --rbind "/$folder" "$root/$folder"; done
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount --bind "$checkout" "$root/src"
mount --bind "$checkout/build-trixie" "$root/src/build"
cp /etc/resolv.conf /etc/hosts "$root/etc/"
cd "$root"
pivot_root . old
cd /src
umount --lazy /old
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 CI="${CI:-}" "$@"
"""
INSTALL = """tools/dev/install-packages demo
DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends ccache curl haproxy \
    openssl pgbackrest python3-pytest python3-pytest-timeout python3-pytest-xdist \
    default-jdk-headless libpostgresql-jdbc-java nodejs python3-psycopg python3-psycopg2
"""


def command_in(root, *command):
    return ["unshare", "--mount", "bash", "-ec", ENTER, "bash", root, ROOT, *command]


def make_root(install=INSTALL):
    """Once for each list of packages. The groups after [demo] are not installed there."""
    wanted = install + pathlib.Path(ROOT, "packages.txt").read_text().partition("\n[quick]")[0]
    root = f"{engines.CACHE}/trixie-{hashlib.sha256(wanted.encode()).hexdigest()[:12]}"
    base, part = f"{engines.CACHE}/base-trixie.tar", f"{root}.part"
    os.makedirs(engines.CACHE, exist_ok=True)
    with open(f"{engines.CACHE}/trixie.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(root):
            labs.run(f"{ROOT}/tools/lab/base-image", "trixie", base, timeout=900)
            shutil.rmtree(part, ignore_errors=True)
            os.mkdir(part, 0o755)
            labs.run("tar", "-C", part, "--numeric-owner", "-xf", base)
            labs.run(*command_in(part, "bash", "-ec", install), timeout=900)
            os.rename(part, root)
    return root
