"""Machines with systemd as PID 1, on the switch of dev/lab/lab.py.

Each is a container of systemd-nspawn on an overlay of one Debian root, so its disk outlasts a
power cut. That root has what the packages depend on, and nothing of Hawser: the machines reach no
mirror. Debian's own cluster `main` and its poolers run there, as after a user's `apt-get install`.
"""
import contextlib
import fcntl
import hashlib
import os
import platform
import re
import shutil
import subprocess

from harness import ROOT, check, read
import engines
import lab as labs

TOOLS = ["systemd", "systemd-sysv", "dbus", "procps", "openssh-server", "pgpool2", "autopkgtest",
         "dpkg-dev"]
NEWER = "/var/cache/newer"  # PostgreSQL's newest packages
# The server is installed in its oldest minor version that the mirror has.
MAKE_ROOT = f"""
export DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp
apt-get update
server=postgresql-{labs.PG_MAJOR}
oldest=$(apt-cache madison $server | awk 'END {{print $3}}')
apt-get install -y --no-install-recommends $server=$oldest "$@"
mkdir {NEWER}
(cd {NEWER} && apt-get download $server)
rm -rf /usr/sbin/policy-rc.d /etc/apt/sources.list.d/* /var/lib/apt/lists/* /etc/resolv.conf
: >/etc/machine-id
echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/90yes
mkdir -p -m 700 ~root/.ssh
ssh-keygen -q -t ed25519 -N '' -f ~root/.ssh/id_ed25519
cp ~root/.ssh/id_ed25519.pub ~root/.ssh/authorized_keys
echo 'StrictHostKeyChecking accept-new' >~root/.ssh/config
systemctl mask console-getty.service apt-daily.timer apt-daily-upgrade.timer
"""
# systemd needs control groups that no other machine has, in the hierarchies that it manages.
BOOT = """
for group in $GROUPS_OF_MACHINE; do mkdir -p "$group"; echo $$ >"$group/cgroup.procs"; done
mount -t tmpfs tmpfs /run/systemd 2>/dev/null || true
mount -t overlay -o "lowerdir=$1,upperdir=$2/disk,workdir=$2/work" overlay "$2/root"
exec systemd-nspawn --quiet --boot --register=no --keep-unit --link-journal=no --console=pipe \
    --resolv-conf=off --timezone=off --directory "$2/root" --machine "$3" --hostname "$4" \
    --network-namespace-path "/run/netns/$3" --kill-signal=SIGKILL \
    --capability=CAP_IPC_LOCK,CAP_NET_ADMIN
"""
HIERARCHIES = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"]
ENVIRONMENT = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"]


def make_root(packages):
    """The directory of a Debian with these packages."""
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    wanted = sorted({*packages, *TOOLS} - {f"postgresql-{labs.PG_MAJOR}"})
    name = hashlib.sha256(f"{MAKE_ROOT}{wanted}".encode()).hexdigest()[:12]
    root, base = f"{engines.CACHE}/systemd-{suite}-{name}", f"{engines.CACHE}/base-{suite}.tar"
    os.makedirs(engines.CACHE, exist_ok=True)
    with open(f"{engines.CACHE}/systemd.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(root):
            part = f"{root}.part"
            labs.run(f"{ROOT}/dev/lab/base-image", suite, base, timeout=900)
            shutil.rmtree(part, ignore_errors=True)
            os.mkdir(part, 0o755)
            labs.run("tar", "-C", part, "--numeric-owner", "-xf", base)
            for file in ("resolv.conf", "hosts"):
                shutil.copy(f"/etc/{file}", f"{part}/etc/")
            labs.run("unshare", "--mount", "--pid", "--fork", f"--root={part}", "--mount-proc",
                     "bash", "-ec", MAKE_ROOT, "make-root", *wanted, timeout=900)
            labs.write_private(f"{part}/etc/hosts", "127.0.0.1 localhost n1 n2 n3")
            os.chmod(f"{part}/etc/hosts", 0o644)
            os.rename(part, root)
    return root


class Machine(labs.Node):
    outer = None

    def groups(self):
        return [f"{top}/{self.ns}" for top in HIERARCHIES if os.path.exists(f"{top}/cgroup.procs")]

    def boot(self):
        self.end_silence()
        for part in ("disk", "work", "root"):
            os.makedirs(f"{self.dir}/{part}", mode=0o755, exist_ok=True)
        with open(f"{self.dir}/console", "ab") as log:
            self.outer = engines.die_with_us(
                ["unshare", "--mount", "bash", "-ec", BOOT, "boot", self.lab.root, self.dir,
                 self.ns, self.name], log,
                env={**os.environ, "GROUPS_OF_MACHINE": " ".join(self.groups())})

    def power_on(self):
        def init():
            check(self.outer.poll() is None, f"{self.name}: {read(f'{self.dir}/console')[-2000:]}")
            return [p for p in labs.children(self.outer.pid)
                    if read(f"/proc/{p}/comm") == "systemd\n"]

        if self.outer is None:
            self.boot()
        self.init = labs.Process(labs.wait_for(f"systemd on {self.name}", init)[0])
        labs.wait_for(f"{self.name} to boot", lambda: self.shell(
            "systemctl is-system-running --wait", is_checked=False).stdout.strip() in
            ("running", "degraded"), 120, every=0.3)

    def power_off(self):
        if self.init:
            self.init.kill()
        elif self.outer:
            self.outer.kill()
        self.wait_off()

    def shut_down(self):
        self.shell("systemctl --no-block poweroff", is_checked=False)
        self.wait_off()

    def wait_off(self):
        check(self.outer is None or labs.ends(self.outer, 180), f"{self.name} does not go off")
        self.init = self.outer = None
        engines.remove_cgroups(self.ns)

    def enter(self):
        return ["nsenter", "--target", str(self.init.pid), "--all", "--root", "--wdns=/root",
                "env", "-i", *ENVIRONMENT]

    def shell(self, commands, is_checked=True, seconds=300, **more):
        """As root. What they print on both channels is in `stdout`."""
        done = labs.run(*self.enter(), "bash", "-ec", f"exec 2>&1\n{commands}", check=False,
                        timeout=seconds, **(more or {"stdin": subprocess.DEVNULL}))
        check(done.returncode == 0 or not is_checked,
              f"{self.name}: {commands}: status {done.returncode}: {done.stdout}{done.stderr}")
        return done

    def says(self, commands):
        return self.shell(commands).stdout.strip()

    def refuses(self, commands, text):
        """The commands fail with that text. -> all that they said"""
        done = self.shell(commands, is_checked=False)
        check(done.returncode != 0 and text in done.stdout,
              f"{commands}: not refused with {text!r}: status {done.returncode}: {done.stdout}")
        return done.stdout

    def give(self, paths):
        """These files take the place of the packages in root's directory."""
        self.shell("rm -f *.deb")
        for path in paths:
            shutil.copy(path, os.path.join(f"/proc/{self.init.pid}", "root", "root"))

    def unit(self, name, unit="hawser-agent"):
        """A property of a unit."""
        return self.says(f"systemctl show --value --property {name} {unit}")

    def processes(self, unit="hawser-agent"):
        """{process ID on the host: its name}"""
        return {pid: read(f"/proc/{pid}/comm").strip() for pid in labs.descendants(self.init.pid)
                if re.search(rf"/{unit}\.service$", read(f"/proc/{pid}/cgroup"), re.M)}

    def named(self, name, unit="hawser-agent"):
        return [labs.Process(pid) for pid, has in self.processes(unit).items() if has == name]

    def log_text(self, unit="hawser-*"):
        with contextlib.suppress(labs.LabError, AttributeError):
            return self.says(f"journalctl --no-pager -q -o short-precise -u '{unit}'")
        return ""


class Machines(labs.Lab):
    def __init__(self, directory, root, count=3):
        super().__init__(directory, prefix=labs.own_prefix() + f"m{count}")
        self.root = root
        self.nodes = [Machine(self, i + 1) for i in range(count)]

    def start(self):
        self.up()
        for machine in self.nodes:
            machine.boot()
        for machine in self.nodes:
            machine.power_on()
