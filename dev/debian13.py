"""A Debian 13 on this machine, which has the programs of the default image, and commands in it.

    python3 dev/debian13.py COMMAND...    runs a command there, in the checkout
"""
import fcntl
import os
import platform
import shutil
import subprocess
import sys
from collections.abc import Mapping

from builds import ROOT

CACHE = os.environ.get("HAWSER_CACHE", "/var/cache/hawser")
SYSTEM = f"{CACHE}/debian13"
# Nodes enter mount namespaces, which would undo a chroot. The checkout is at /src, with a folder
# of its own for what is built there. micromamba gets the certificates that this machine trusts.
ENTER = """root=$1 checkout=$2
shift 2
mount --make-rprivate /
mount --bind "$root" "$root"
mkdir -p "$root/src" "$root/old" "$checkout"/{build,build-trixie}/test-logs
for folder in proc sys dev var/tmp; do mount --rbind "/$folder" "$root/$folder"; done
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mkdir "$root/run/netns"
mount --bind "$checkout" "$root/src"
mount --bind "$checkout/build-trixie" "$root/src/build"
mount --bind "$checkout/build/test-logs" "$root/src/build/test-logs"
cp /etc/resolv.conf /etc/hosts "$root/etc/"
if micromamba=$(command -v micromamba) && [ -f /etc/ssl/certs/ca-certificates.crt ]; then
    cp -u "$micromamba" "$root/usr/bin/"
    mkdir -p "$root/etc/conda"
    cp -u /etc/ssl/certs/ca-certificates.crt "$root/etc/conda/"
    echo "ssl_verify: /etc/conda/ca-certificates.crt" >"$root/etc/conda/.mambarc"
fi
cd "$root"
pivot_root . old
cd /src
umount --lazy /old
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 "$@"
"""
# As in the image. Debian 13's own program stays beside it, for the tests of both.
RENEW_PGBACKREST = """[ -x /usr/bin/pgbackrest ] && [ ! -e /opt/trixie/pgbackrest ] || exit 0
ALLOW_OLD_PGBACKREST=on UNPACK_IN=/opt/next container/renew-pgbackrest
cp -a /opt/next/usr/lib/*/*.so.* /usr/local/lib/ && ldconfig || exit 0
/opt/next/usr/bin/pgbackrest version || exit 0
mkdir -p /opt/trixie
dpkg-divert --local --rename --divert /opt/trixie/pgbackrest /usr/bin/pgbackrest
ln -s /opt/next/usr/bin/pgbackrest /usr/bin/
"""
# The large packages of packages.txt that no test in this system needs.
LEFT_OUT = ("chromium|clang|cppcheck|debhelper|debootstrap|docker|etcd|flake8|libclang|lintian|"
            "mkdocs|mypy|patchelf|patroni|prometheus|qemu|shellcheck|slapd|spin|systemd")


def is_this_machine() -> bool:
    return platform.freedesktop_os_release().get("VERSION_CODENAME") == "trixie"


def command(*words: str, env: Mapping[str, str] | None = None) -> list[str]:
    variables = [f"{name}={value}" for name, value in (env or {}).items()]
    return ["unshare", "--mount", "bash", "-ec", ENTER, "bash", SYSTEM, str(ROOT), *variables,
            *words]


def make() -> None:
    base, part = f"{CACHE}/base-trixie.tar", f"{SYSTEM}.part"
    print(f"making a Debian 13 in {SYSTEM}", file=sys.stderr, flush=True)
    subprocess.run([ROOT / "dev/lab/base-image", "trixie", base], check=True)
    shutil.rmtree(part, ignore_errors=True)
    os.mkdir(part, 0o755)
    subprocess.run(["tar", "-C", part, "--numeric-owner", "-xf", base], check=True)
    # The base has no manual pages, and Java's package fails without the folder for its own.
    os.makedirs(f"{part}/usr/share/man/man1", exist_ok=True)
    os.rename(part, SYSTEM)


def change(script: str) -> None:
    """Runs a script that uses apt, one at a time. The first one makes the system."""
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{SYSTEM}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(SYSTEM):
            make()
        # An earlier installation may have been interrupted.
        subprocess.run(command("bash", "-ec", f"dpkg --configure -a\n{script}", env={
            "DEBIAN_FRONTEND": "noninteractive", "LEFT_OUT": LEFT_OUT}), check=True)


def prepare(group: str) -> None:
    """Installs that group of packages.txt, and builds what the tests on real servers run."""
    change(f"dev/install-packages {group}\n{RENEW_PGBACKREST}")
    subprocess.run(command("python3", "-B", "dev/builds.py", "build", "--for-servers"),
                   check=True)


if __name__ == "__main__":
    sys.exit(subprocess.call(command(*sys.argv[1:])))
