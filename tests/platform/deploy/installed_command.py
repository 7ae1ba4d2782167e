"""The command `hawser`: its installation, its stacks, its release and its settings file."""
import contextlib
import fnmatch
import os
import re
import shutil
import subprocess

import docker_model
import harness
from harness import ROOT, check
from wording import NO_RESTARTS

MEMBERS = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
# Each manager has its own home directory. All of them use the one engine.
SSH = """#!/bin/bash
while [ "$1" != -- ]; do shift; done
HOME=${0%/*}/node${2: -1}
[ ! -e "$HOME/is-down" ] && cd && SHELL=/bin/bash exec sh -c "${*:3}"
exit 255
"""
PROFILE = '[ ! -d ~/.local/bin ] || PATH=~/.local/bin:$PATH\n'  # as on Debian


class Managers(docker_model.Engine):
    def __enter__(self):
        super().__enter__()
        self.write("ssh", SSH, 0o755)
        for number in 1, 2, 3:
            self.write(f"node{number}/.profile", PROFILE)
        return self

    def home(self, number=1):
        return self.dir / f"node{number}"

    def settings(self, number=1):
        return self.home(number) / "hawser-deploy/hawser.env"

    def make_release(self, day, settings=None):
        """The model loads the image whose name a file holds."""
        place, version = self.dir / f"release-{day}", f"0.5.{day}"
        shutil.copytree(f"{ROOT}/deploy", place / "deploy")
        for kind in "database", "pgpool":
            self.add_image(f"{kind}:{day}", day, version, revision=f"r{day}")
            (place / f"hawser-{kind}.tar.gz").write_text(f"{kind}:{day}")
        subprocess.run(f"sed -i '/^RELEASE_/s/$/:{version}/' deploy/lib/common.sh\n"
                       f"sha256sum *.gz >SHA256SUMS; cp -r deploy ../image-r{day}\n"
                       f"rm ../image-r{day}/hawser.env", shell=True, cwd=place, check=True)
        if settings:
            (place / "deploy/hawser.env").write_text(settings)
        return place

    def command(self, words):
        if words[-4:] == ["-c", "-C", "/usr/share/hawser/deploy", "."]:
            release = self.find("images", words[-5])["Config"]["Labels"]["hawser.release"]
            return f"tar -c -C {self.dir}/image-{release.split()[1]} ."
        return super().command(words)

    def environment(self, number):
        home = self.home(number)
        return self.env | {"HOME": str(home), "SHELL": "/bin/bash",
                           "PATH": f"{home}/.local/bin:{self.env['PATH']}"}

    def shell(self, line, number=1, status=0, **env):
        """In the home directory of that manager. -> all that it has printed"""
        done = subprocess.run(
            ["bash", "-ec", line], cwd=self.home(number), stdin=subprocess.DEVNULL, text=True,
            capture_output=True, check=False, timeout=120 * harness.stretch(),
            env=self.environment(number) | env)
        check(done.returncode == status, f"{line}: {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def variables(self, stack="hawser"):
        task = docker_model.container_spec(self.services(stack)["database"])
        return dict(entry.split("=", 1) for entry in task["Env"])

    def deployed_release(self):
        return self.services()["database"]["Spec"]["Labels"].get("hawser.release")

    def release_of_scripts(self, number):
        common = (self.home(number) / "hawser-deploy/lib/common.sh").read_text()
        return re.search("RELEASE_DATABASE_IMAGE=.*:(.*)", common)[1]


@contextlib.contextmanager
def installed(settings=""):
    with Managers() as swarm:
        release = swarm.make_release(1, f"# my comment\n{MEMBERS}{settings}")
        swarm.shell(f"{release}/deploy/hawser distribute; hawser deploy")
        yield swarm


def lacks(said, *texts):
    return (f"no {text!r} in: {said}" for text in texts if text not in said)


def every_manager_gets_the_command_and_learns_what_its_path_needs():
    with Managers() as swarm:
        release = swarm.make_release(1, MEMBERS)
        swarm.write("node2/.profile", "PATH=~/bin:$PATH\n")
        swarm.write("node3/.profile", "")
        said = swarm.shell(f"{release}/deploy/hawser distribute", PATH=swarm.env["PATH"])
        yield from lacks(said, f"{swarm.home(1)}/.local/bin/hawser\n", str(swarm.settings()),
                         f"on node2: {swarm.home(2)}/bin/hawser\n", "log in again, or run: export")
        swarm.shell(re.search("on node3, then log in again: (.*)", said)[1], 3)
        shutil.rmtree(release)
        for number in 1, 2, 3:
            said = swarm.shell("cd /; . ~/.profile; hawser check; hawser help\n"
                               ". ~/.local/share/bash-completion/completions/hawser\n"
                               "COMP_LINE='hawser swi' COMP_POINT=10; _hawser hawser\n"
                               'echo "<$COMPREPLY>"', number, PATH=swarm.env["PATH"])
            yield from lacks(said, "everything is valid", str(swarm.settings(number)),
                             "<switchover>")


def root_gets_the_command_for_all_users():
    """The mounts hide this machine's own directories."""
    with Managers() as swarm:
        swarm.write("stage/.release", "")
        shutil.copytree(f"{ROOT}/deploy", swarm.dir / "stage", dirs_exist_ok=True)
        said = swarm.shell("""unshare -rm bash -ec 'for place in /usr/local ~root; do
            mount -t tmpfs tmpfs $place; done; export HOME=~root PATH=/usr/local/bin:/usr/bin:/bin
            bash ../stage/install-copy hawser; hawser help; find /usr/local -type f -perm -044'""")
        yield from lacks(said, "usage: hawser", "\n/usr/local/bin/hawser\n",
                         "\n/usr/local/share/bash-completion/completions/hawser\n",
                         *["\n/usr/local/share/zsh/site-functions/_hawser\n"]
                         * bool(shutil.which("zsh")))


def files_of_others_are_never_overwritten_and_fail_nothing():
    others = {"node1/.local/bin/hawser": 0o755, "node2/hawser-deploy/hawser.env": 0o644,
              "node3/.local/share/bash-completion/completions/hawser": 0o644}
    with Managers() as swarm:
        release = swarm.make_release(1, MEMBERS)
        for name, mode in others.items():
            swarm.write(name, "another program's\n", mode)
        said = swarm.shell(f"{release}/deploy/hawser distribute")
        yield from (f"{name} has changed" for name in others
                    if (swarm.dir / name).read_text() != "another program's\n")
        yield from lacks(said, "is another file with that name", "is not installed on node2",
                         "completion for bash is not installed on node3")
        swarm.shell("hawser-deploy/launcher check")
        swarm.shell("hawser check", 3)
        yield from lacks(swarm.shell(f"{release}/deploy/hawser distribute", HOME="/dev/null"),
                         "hawser is not installed")


def the_copies_of_earlier_releases_get_the_command():
    """Since 0.3.0, `distribute` has put the deploy directory into ~/hawser-deploy."""
    with Managers() as swarm:
        release = swarm.make_release(1, MEMBERS)
        for number, commit in enumerate(("4d05eeec", "5979ed81", "d04ca5df"), 1):
            swarm.shell(f"mkdir hawser-deploy; git -C {ROOT} archive {commit}:deploy >../old.tar\n"
                        "tar -x -f ../old.tar -C hawser-deploy\n"
                        "echo '# my comment' >>hawser-deploy/hawser.env", number)
        swarm.shell(f"{release}/deploy/hawser distribute")
        for number in 1, 2, 3:
            yield from lacks(swarm.shell("hawser check; cat hawser-deploy/*.before", number),
                             "everything is valid", "# my comment")


def with_several_stacks_the_user_names_one():
    with installed() as swarm:
        ports = "PORT_DATABASE=5433\nHA_PEER_PORT=7421\nHA_HTTP_PORT=8009\nPGPOOL_PORT=7777\n"
        swarm.write("shop.env", f"STACK=shop\n{MEMBERS}{ports}")
        yield from lacks(swarm.shell("hawser deploy --env ../shop.env", status=1), "stack shop")
        swarm.shell("../release-1/deploy/hawser distribute --env ../shop.env")
        for words in "deploy", "status", "switchover node2":
            yield from lacks(swarm.shell(f"hawser {words}", 2, 1), "hawser shop", "--stack")
        yield from lacks(swarm.shell("hawser --stack shpo status", status=1), "hawser shop")
        swarm.shell("hawser help; hawser deploy --help; hawser completion zsh")
        yield from lacks(swarm.shell("hawser deploy --stack shop", status=1),
                         "hawser --stack shop secrets")
        swarm.shell("echo HA_SYNC=on >>../shop.env; STACK=shop hawser secrets\n"
                    "hawser --stack=shop deploy; hawser --stack hawser deploy")
        wanted = {"shop": ("on", "hawser --stack shop"), "hawser": ("", "hawser")}
        yield from (f"{stack}: {got}" for stack in wanted if wanted[stack] != (got := tuple(
            swarm.variables(stack)[name] for name in ("HA_SYNC", "HAWSER_COMMAND"))))


def the_command_follows_an_update_and_a_rollback():
    with installed("HA_SYNC=on\n") as swarm:
        new = swarm.make_release(2)
        for words in "update", "update .", "update absent", "update hawser-deploy":
            yield from lacks(swarm.shell(f"hawser {words}", status=1), "hawser update DIRECTORY")
        swarm.write("node3/is-down", "")
        said = swarm.shell(f"hawser update {new}")
        check(swarm.deployed_release() == "0.5.2 r2", said)
        yield from lacks(swarm.settings().read_text(), "# my comment")
        releases = [swarm.release_of_scripts(number) for number in (1, 2, 3)]
        check(releases == ["0.5.2", "0.5.2", "0.5.1"], releases)
        yield from lacks(swarm.shell("hawser check", 3), NO_RESTARTS)
        check(swarm.release_of_scripts(3) == "0.5.2", "the manager that was down is not repaired")
        swarm.add_container()  # it keeps the new release, as during a rolling update
        swarm.shell(re.search("rollback command: (.*)", said)[1], 2)
        check(swarm.deployed_release() == "0.5.1 r1", swarm.deployed_release())
        yield from lacks(swarm.shell("hawser deploy", status=1), "Run this command again")
        swarm.add_container()
        for number in 1, 2:
            yield from lacks(swarm.shell("hawser deploy", number), NO_RESTARTS)
            check(swarm.release_of_scripts(number) == "0.5.1", f"node{number} has newer scripts")
        swarm.shell(f"cd {new}; hawser update")
        check(swarm.deployed_release() == "0.5.2 r2", "the current directory is not used")


def the_image_has_all_that_the_scripts_need_and_no_settings():
    left_out = {"hawser.env", "compose.yml", "monitoring.yml", "prometheus.yml", "alerts.yml",
                "grafana.json"}
    patterns = re.findall("^!deploy/(.*)", harness.read(f"{ROOT}/.dockerignore"), re.M)
    parts = {f"lib/{name}" for name in os.listdir(f"{ROOT}/deploy/lib")}
    for name in (set(os.listdir(f"{ROOT}/deploy")) | parts) - {"haproxy.rendered.cfg", "lib"}:
        if any(fnmatch.fnmatch(name, pattern) for pattern in patterns) == (name in left_out):
            yield f".dockerignore is wrong for deploy/{name}"


def outdated_scripts_deploy_nothing_if_the_image_is_missing():
    with installed() as swarm:
        swarm.write("node3/is-down", "")
        swarm.shell(f"hawser update {swarm.make_release(2)}")
        swarm.state["images"].remove(swarm.find("images", "database:2"))
        n_deployments = len(swarm.history)
        yield from lacks(swarm.shell("hawser deploy", 3, 1), "hawser distribute")
        swarm.shell("hawser status; hawser logs", 3)
        check(len(swarm.history) == n_deployments, "the old release was deployed")


def a_deleted_copy_comes_back_and_emergencies_need_no_leader():
    with installed("HA_SYNC=on\n") as swarm:
        swarm.add_container(MEMBERS.split())
        yield from lacks(swarm.shell("rm -r hawser-deploy ../release-1; hawser deploy"),
                         NO_RESTARTS)
        yield from lacks(swarm.settings().read_text(), "HA_SYNC=on")
        swarm.silent = "nodes|services"
        swarm.shell("hawser status; hawser logs; rm -r hawser-deploy; hawser status; hawser logs")
        yield from lacks(swarm.typed().rpartition("--entrypoint tar")[2], "http://192.0.2.13:8008")
        swarm.remove_stack()
        yield from lacks(swarm.shell("rm -r hawser-deploy; hawser status", status=1), "manager")


def a_deployment_keeps_what_another_manager_has_deployed():
    def add(line):
        return f"echo {line} >>hawser-deploy/hawser.env"

    with installed("HA_LEASE_MS=3000\n") as swarm:
        swarm.shell(f"sed -i /LEASE/d hawser-deploy/hawser.env; {add('HA_SYNC=on')}; hawser deploy")
        swarm.shell(f"{add('HA_LOG_LEVEL=debug')}; hawser deploy", 2)
        swarm.shell("hawser deploy")
        got = [swarm.variables()[name] for name in ("HA_SYNC", "HA_LOG_LEVEL", "HA_LEASE_MS")]
        check(got == ["on", "debug", ""], got)
        yield from lacks(swarm.settings(2).read_text(), "# my comment")
        said = swarm.shell(f"{add('HA_SYNC=quorum')}; hawser deploy", 3, 1)
        yield from lacks(said, "HA_SYNC=on", "HA_SYNC=quorum")
        check(swarm.variables()["HA_SYNC"] == "on", "a refusal has deployed")
        swarm.shell(f"hawser deploy {re.search('--env .*', said)[0]}", 3)
        check(swarm.variables()["HA_SYNC"] == "quorum", "the named file is not deployed")


def the_script_in_the_release_files_and_the_command_stay_in_step():
    with installed() as swarm:
        original = "../release-1/deploy/hawser.env"
        yield from lacks(swarm.shell(f"echo HA_SYNC=on >>{original}; hawser check"),
                         "ignores the newer file")
        swarm.shell("../release-1/deploy/hawser deploy")
        said = swarm.shell("hawser deploy")
        check(swarm.variables()["HA_SYNC"] == "on" and "note" not in said, said)
        swarm.write("env.py", "PORT_DATABASE='5433'\nPOSTGRES_PRIMARY_NODE='node1'\n")
        swarm.shell("../release-1/deploy/hawser distribute --env-py ../env.py; hawser deploy")
        check(swarm.variables()["PORT_DATABASE"] == "5433", "env.py is forgotten")
        os.remove(swarm.dir / "env.py")
        swarm.shell("hawser deploy", 2, 1)
        swarm.shell("hawser status", 2)


CHECKS = (every_manager_gets_the_command_and_learns_what_its_path_needs,
          root_gets_the_command_for_all_users,
          files_of_others_are_never_overwritten_and_fail_nothing,
          the_copies_of_earlier_releases_get_the_command,
          with_several_stacks_the_user_names_one, the_command_follows_an_update_and_a_rollback,
          the_image_has_all_that_the_scripts_need_and_no_settings,
          outdated_scripts_deploy_nothing_if_the_image_is_missing,
          a_deleted_copy_comes_back_and_emergencies_need_no_leader,
          a_deployment_keeps_what_another_manager_has_deployed,
          the_script_in_the_release_files_and_the_command_stay_in_step)
