"""./demo as a newcomer runs it, and the installation of packages on a machine that is made up."""
import os
import pathlib
import re
import signal
import socket
import subprocess

import pytest

import lab as labs
from harness import ROOT, wait_for

NOBODY = {"user": 65534, "group": 65534, "extra_groups": []}
# Stand-ins for dpkg and apt. Installing enables a service, as Debian's packages do.
FAKES = {
    "dpkg-query": '[ "${@: -1}" != pgpool2 ] && [ "${@: -1}" != chromium ] && echo -n installed',
    "apt-get": """echo "$*" >>/etc/asked
[[ $* = *install* ]] || exit 0
echo 'pmstatus:pgpool2:40.0000:Unpacking' >&3
ln -s /nowhere /etc/systemd/system/multi-user.target.wants/pgpool2.service
ln -s /nowhere /etc/rc2.d/S01pgpool2
[ -z "$FAULT" ] || { echo "E: $FAULT"; exit 100; }""",
}
MACHINE = """mount --bind "$1/etc" /etc
mount -t overlay -o "lowerdir=/usr/sbin,upperdir=$1/sbin,workdir=$1/work" overlay /usr/sbin
PATH=$1/bin:/usr/bin exec dev/install-packages $2"""


@pytest.fixture
def demo(place):
    """Starts ./demo with a directory and names of namespaces that a real one does not share."""
    env = {**os.environ, "HAWSER_DEMO": f"{place.dir}/demo"}

    def start(*words):
        return subprocess.Popen([f"{ROOT}/demo", *words], env=env, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, start_new_session=True)
    yield start
    start("down").communicate()


def namespaces():
    return [name for name in os.listdir("/run/netns") if name.startswith("hwd-")]


def test_the_last_line_of_the_demo_writes_a_row(demo):
    """For another user than root, although the gateway's usual port is taken."""
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            taken.bind(("127.0.0.1", 9999))
            taken.listen()
        except OSError:
            pass  # somebody else has it
        process = demo()
        said = process.communicate()[0]
    assert process.returncode == 0, said
    written = labs.run("sh", "-c", said.splitlines()[-1], cwd="/", env={"PATH": "/usr/bin"},
                       **NOBODY)
    assert "INSERT 0 1" in written.stdout
    read = next(line for line in said.splitlines() if "inet_server_addr" in line)
    assert re.search(r"\| +1\n", labs.run("sh", "-c", read).stdout)
    assert demo("status").communicate()[0].splitlines()[-1] == said.splitlines()[-1]
    demo("down").communicate()
    assert not namespaces()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", int(re.search(r":(\d+)/demo", said)[1])))


def test_the_demo_counts_stale_reads(demo):
    process = demo("reads")
    said = process.communicate()[0]
    assert process.returncode == 0 and re.search(r"=fresh: +0 stale reads", said), said


def test_ctrl_c_leaves_nothing_of_the_demo(demo, place):
    process = demo()
    wait_for("a node to have data", lambda: os.path.exists(f"{place.dir}/demo/n1/data/pgdata"))
    started = [labs.Process(pid) for pid in labs.descendants(process.pid)]
    os.killpg(process.pid, signal.SIGINT)
    assert "Traceback" not in process.communicate()[0]
    assert process.returncode == 130
    assert not namespaces() and not os.path.exists(f"{place.dir}/demo")
    wait_for("its processes to end", lambda: not any(p.alive() for p in started), 10)


def install(folder, fault="", fakes=(), words="demo"):
    for name in ("bin", "sbin", "work", "etc/rc2.d", "etc/systemd/system/multi-user.target.wants"):
        (folder / name).mkdir(parents=True)
    (folder / "etc/systemd/system/multi-user.target.wants/ssh.service").symlink_to("/nowhere")
    (folder / "bin/awk").symlink_to(os.path.realpath("/usr/bin/awk"))  # a link through /etc
    for name, text in {**FAKES, **dict(fakes)}.items():
        (folder / "bin" / name).write_text(f"#!/bin/bash\n{text}\n")
        (folder / "bin" / name).chmod(0o755)
    return labs.run("unshare", "--mount", "sh", "-ec", MACHINE, "sh", str(folder), words, cwd=ROOT,
                    check=False, env={**os.environ, "FAULT": fault})


def enabled(folder):
    return [path.name for pattern in ("systemd/system/*.wants/*", "rc2.d/S*")
            for path in pathlib.Path(folder, "etc").glob(pattern)]


@pytest.mark.default
def test_the_demo_installs_its_own_group_and_enables_no_service(tmp_path):
    done = install(tmp_path)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "etc/asked").read_text().endswith("--no-install-recommends pgpool2\n")
    assert "installing: 40 %" in done.stderr
    assert enabled(tmp_path) == ["ssh.service"]


@pytest.mark.default
@pytest.mark.parametrize("installed, known, major", [
    ("none", "postgresql*-16|docker-cli", 16), ("postgresql-14", "postgresql*-16", 16),
    ("postgresql-18", "postgresql*-1[68]", 18)])
def test_the_packages_are_those_of_the_distributions_postgresql(tmp_path, installed, known, major):
    """Its own is 16. An installed server counts if its headers can be had."""
    said = install(tmp_path, words="--check full", fakes={
        "dpkg-query": f'[ "${{@: -1}}" = {installed} ] && echo -n installed',
        "apt-cache": 'case $2 in postgresql) echo "  Depends: postgresql-16" ;; '
                     f'{known}) echo "Package: $2" ;; esac'}).stderr
    assert f" postgresql-server-dev-{major} " in said
    assert set(re.findall(r"postgresql-(?:[a-z]\w*-)*([0-9A-Z]+)", said)) == {str(major)}
    assert ("docker-cli" in said) == ("docker-cli" in known)


@pytest.mark.default
def test_a_failed_installation_says_why_in_one_sentence(tmp_path):
    done = install(tmp_path, fault="the disk is full")
    assert done.returncode == 1
    assert done.stderr.splitlines()[-1] == ("the packages pgpool2 could not be installed; "
                                            "apt-get install says: E: the disk is full")
    assert enabled(tmp_path) == ["ssh.service"]
