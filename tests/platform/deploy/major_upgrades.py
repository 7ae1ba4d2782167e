"""`upgrade` takes a stack from one image to the next, around a model of the agents' part."""
import contextlib
import re

from docker_model import DESCRIPTION, printing
from harness import ROOT, check
from image_updates import EXTENSION, release_files, says, with_client
from rotations import MEMBERS, deployed

OLD, NEW = "hawser-database:0.5.0", "hawser-database:0.5.0-pg18"
BOTH = f"{NEW}-with-17"
OF_18 = DESCRIPTION.replace("17.6", "18.1")
HURRIED = {"BASH_FUNC_sleep%%": "() { [ $1 != 1 ] || SECONDS=$((SECONDS + 60)); }"}


class Agents:
    """They do what hactl asks, and `acts` lists that together with each build and new image."""

    def __init__(self, swarm):
        self.swarm, self.acts, self.fails = swarm, [], None
        self.major, self.upgrade, self.last_backup, self.standby = 17, {}, "yesterday", {}
        self.other_command, self.other_status = swarm.command, swarm.healthy_status
        swarm.command, swarm.healthy_status = self.command, self.status

    def image(self):
        return re.sub(r"-[0-9a-f]{12}$|@.*", "", self.swarm.task()["Image"])

    def description(self, image=None):
        return self.swarm.find("images", image or self.swarm.task()["Image"])["Comment"]

    def majors(self):
        return [int(m) for m in re.findall(r"[= ](1[78])\.\d\b", self.description())]

    def status(self):
        status = self.other_status()
        for member in status["members"][:2]:
            member |= {"kind": "database", "postgres": self.major, "is_streaming": True}
        status["members"][1] |= self.standby
        return status | {"upgrade": self.upgrade, "postgres_majors": self.majors(),
                         "backups": {"backup": {"last_good": self.last_backup}}}

    def build(self, words):
        given = dict(word.split("=", 1) for word in words if "=" in word)
        self.swarm.find("images", given["OLD_IMAGE"])
        image = self.swarm.add_image(
            words[-2], len(self.swarm.state["images"]),
            description=self.description(given["NEW_IMAGE"]).replace("servers=", "servers=17.6 "))
        image["Config"]["Labels"] |= given

    def hactl(self, words):
        """Returns the exit status."""
        if words == ["backup"]:
            self.last_backup = "today"
        elif "--undo" in words:
            if not self.upgrade.get("has_way_back"):
                return 4
            self.upgrade |= {"phase": "undone", "has_way_back": False}
        elif "--finish" in words:
            self.upgrade["keeps_old_data"] = False
        elif "18" in words and 18 not in self.majors():
            return 4
        elif "--hold" in words:
            self.upgrade = {"from": 17, "to": 18, "phase": "converted", "has_way_back": True}
        elif "18" in words and "--check" not in words and self.major == 17:
            self.upgrade = {"from": 17, "to": 18, "phase": "done", "keeps_old_data": True}
            self.major, self.last_backup = 18, None
        return 0

    def command(self, words):
        verbs = [i for i, word in enumerate(words) if word in ("upgrade", "backup")]
        if words[0] == "build":
            self.acts.append("build")
            self.build(words)
            return "cat >/dev/null"
        if words[0] == "exec" and verbs and "--needs" not in " ".join(words):
            self.acts.append(" ".join(words[verbs[0]:]))
            return printing("", 1 if self.acts[-1] == self.fails else self.hactl(words[verbs[0]:]))
        if words[0] == "stack" and self.image() != self.last_image:
            check(self.major in self.majors() and not self.upgrade.get("has_way_back"),
                  f"{self.image()} is deployed in the state {self.upgrade}")
            self.last_image = self.image()
            self.acts.append(self.last_image)
            self.swarm.add_container()
        return self.other_command(words).replace("data=17", f"data={self.major}")

    def did(self, words, *wanted, refusal=None, **env):
        """Runs the command, and returns its output."""
        self.acts, self.last_image = [], self.image()
        said = self.swarm.hawser(words, refusal, **env)
        check(self.acts == list(wanted), f"{words}: {self.acts}, instead of {wanted}: {said}")
        return said


def files_of_18(swarm, day, description=OF_18):
    place = release_files(swarm, day, description, "-pg18")
    (place / "upgrade.Dockerfile").write_text("FROM scratch\n")
    return place


@contextlib.contextmanager
def ready(name=OLD, **image):
    """A stack on 17, and the script of release files with 18."""
    with deployed() as swarm:
        swarm.add_image("hawser-pgpool:0.5.0")
        swarm.add_image(name, **image)
        if "/" in name:
            swarm.registry[name] = swarm.find("images", name)
        swarm.write("env", f"{MEMBERS}HAWSER_DATABASE_IMAGE={name}\n")
        swarm.hawser("deploy", HAWSER_PGPOOL_IMAGE="hawser-pgpool:0.5.0")
        swarm.add_container()
        files_of_18(swarm, 2)
        yield swarm, Agents(swarm)


def named(swarm):
    return re.findall(r"(?m)^HAWSER_DATABASE_IMAGE=(.*)", (swarm.dir / "env").read_text())


def two_commands_end_on_the_new_image_and_later_updates_need_the_same_major():
    with ready() as (swarm, agents):
        swarm.write("env", MEMBERS.strip())
        agents.did("upgrade", "build", BOTH, "upgrade 18 --check", "upgrade 18", "backup")
        agents.did("update", refusal="upgrade --finish")
        agents.did("upgrade", "upgrade 18")
        swarm.program = f"{ROOT}/deploy/hawser"
        agents.did("upgrade", "upgrade")
        agents.did("upgrade --finish", "upgrade --finish", NEW)
        check(named(swarm) == [NEW], named(swarm))
        agents.did("upgrade --finish")
        release_files(swarm, 3)
        agents.did("update", refusal="make-release images --postgres 18")
        check(named(swarm) == [NEW], "a refused update has changed the file")
        files_of_18(swarm, 4, OF_18.replace("18.1", "18.2"))
        agents.did("upgrade", "upgrade")
        yield from says(agents.did("update"), "PostgreSQL: 18.1 -> 18.2")


def only_release_files_of_a_later_major_start_an_upgrade():
    with ready() as (swarm, agents):
        yield from says(agents.did("update", refusal="--postgres 17"), "hawser upgrade")
        for words in "19", "--check --hold", "--mode move", "--finish --force":
            agents.fails = f"upgrade {words}"
            check(swarm.run(*agents.fails.split(), "--env", swarm.dir / "env",
                            program=swarm.program).returncode == 1, words)
        check(all(act.startswith("upgrade") for act in agents.acts), agents.acts)
        release_files(swarm, 3, OF_18)  # as with --build-arg BASE=postgres:18
        agents.did("upgrade", "upgrade")
        place = release_files(swarm, 4, DESCRIPTION, "-pg17")
        (place / "upgrade.Dockerfile").touch()
        check("loaded" not in agents.did("upgrade", "upgrade"), "it has loaded images")
        check(named(swarm) == [OLD], named(swarm))
        agents.did(f"upgrade {swarm.dir}/release-2 --check --force", "build", BOTH,
                   "upgrade 18 --check --force")
        agents.did("upgrade", "upgrade")
        (release_files(swarm, 5, suffix="-pg19") / "upgrade.Dockerfile").touch()
        agents.did("upgrade", refusal="upgrade --undo")


def a_directory_of_release_files_can_be_named():
    with ready() as (swarm, agents):
        plain, swarm.program = release_files(swarm, 3), f"{ROOT}/deploy/hawser"
        agents.did(f"upgrade {plain}", refusal="--postgres")
        agents.did(f"upgrade {swarm.dir}/missing", refusal="upgrade DIRECTORY")
        yield from says(agents.did(f"upgrade {swarm.dir}/release-2 --check --force", "build", BOTH,
                                   "upgrade 18 --check --force"), "release-2")


def an_upgrade_that_breaks_off_at_any_step_can_be_repeated():
    with ready() as (swarm, agents):
        agents.last_image = OLD
        for command, steps in (
                ("upgrade", ("load", "build", f"tag {BOTH}", "stack deploy", "upgrade 18 --check",
                             "upgrade 18", "backup")),
                ("upgrade --finish", ("upgrade --finish", f"tag {NEW}", "stack deploy"))):
            for step in steps:
                line = f'[[ $* != "{step}"* ]] || {{ $real "$@"; exit 1; }}'
                before, agents.fails = swarm.command, step
                if step in ("load", "build"):
                    swarm.command = lambda words, step=step, before=before: (
                        before(words) + "; exit 1" * (words[0] == step))
                with with_client(swarm, line):
                    done = swarm.run(*command.split(), "--env", swarm.dir / "env",
                                     program=swarm.program)
                check(done.returncode != 0, f"{step}: {done.stderr}")
                swarm.command, agents.fails = before, None
                agents.last_image = agents.image()
                swarm.add_container()
            swarm.hawser(command)
            check(agents.last_backup == "today", "there is no backup")
        if (agents.major, agents.image(), named(swarm)) != (18, NEW, [NEW]):
            yield f"{agents.major} {agents.image()} {named(swarm)}: {agents.acts}"


def an_upgrade_is_undone_until_the_data_is_converted():
    with ready() as (swarm, agents):
        agents.did("upgrade --check --force", "build", BOTH, "upgrade 18 --check --force")
        agents.did("upgrade --finish", refusal="upgrade --undo")
        agents.did("upgrade --undo", OLD)
        agents.did("upgrade 18 --hold --mode copy", "build", BOTH, "upgrade 18 --check --mode copy",
                   "upgrade 18 --hold --mode copy")
        agents.did("upgrade --undo", "upgrade --undo", OLD)
        check(named(swarm) == [OLD], named(swarm))
        agents.did("upgrade --hold", "build", BOTH, "upgrade 18 --check", "upgrade 18 --hold")
        agents.did("upgrade", "upgrade 18", "backup")
        done = swarm.run("upgrade", "--undo", "--env", swarm.dir / "env", program=swarm.program)
        if (done.returncode, agents.image()) != (4, BOTH):
            yield f"after the conversion: {done}"


def a_failed_check_is_repeated_with_newer_release_files():
    with ready() as (swarm, agents):
        agents.fails = "upgrade 18 --check"
        agents.did("upgrade", "build", BOTH, agents.fails, refusal=" ")
        agents.did("upgrade", agents.fails, refusal=" ")
        files_of_18(swarm, 3, OF_18.replace("18.1", "18.2"))
        yield from says(agents.did("upgrade", "build", agents.fails, refusal=" "), "17.6 18.2")
        agents.did("upgrade --undo", OLD)


def an_upgrade_is_refused_before_any_restart():
    with ready(description=DESCRIPTION + EXTENSION) as (swarm, agents):
        agents.did("upgrade", "build", refusal="--postgres 18 --build-arg EXTENSIONS='cron'")
        agents.did("upgrade --undo")
        check(named(swarm) == [OLD], named(swarm))
        labels = swarm.find("images", OLD)["Config"]["Labels"]
        labels["org.opencontainers.image.version"] = "0.4.0"
        agents.did("upgrade", refusal="hawser update")
        swarm.state["images"].remove(swarm.find("images", OLD))
        agents.majors = list
        agents.did("upgrade", refusal="docker load")
        swarm.status = {}
        yield from says(agents.did("upgrade", refusal="nothing was changed"), "status")


def the_old_version_stays_until_the_standbys_and_a_backup_have_the_new_data():
    with ready() as (swarm, agents):
        agents.fails = "backup"
        agents.did("upgrade", "build", BOTH, "upgrade 18 --check", "upgrade 18", "backup",
                   refusal="backup")
        agents.did("upgrade --finish", "backup", refusal="backup")
        agents.standby = {"postgres": 17, "is_streaming": False}
        yield from says(agents.did("upgrade --finish --force", "upgrade --finish --force"), "node2")
        agents.did("upgrade --finish", refusal="node2")
        agents.standby = {}
        swarm.tag(None, NEW)
        agents.did("upgrade --finish", NEW)


def a_check_that_was_interrupted_ends_before_the_next_one():
    with ready() as (swarm, agents):
        agents.did("upgrade --check --force", "build", BOTH, "upgrade 18 --check --force")
        agents.upgrade = {"from": 17, "to": 18, "goal": "check", "has_way_back": True}
        looks = []

        def status():
            looks.append(len(agents.acts))
            agents.upgrade["has_way_back"] = len(looks) < 12
            return agents.status()
        swarm.program, swarm.healthy_status = f"{ROOT}/deploy/hawser", status
        agents.did("upgrade 18", "upgrade 18 --check", "upgrade 18", "backup", **HURRIED)
        if looks[:12] != [0] * 12:
            yield f"hactl has run during the earlier check: {looks}"


def an_upgrade_goes_through_the_repository_of_the_deployed_image():
    with ready("example.org:5000/a/mine:17") as (swarm, agents):
        new = "example.org:5000/a/mine:0.5.0-pg18"
        agents.did("upgrade", "build", f"{new}-with-17", "upgrade 18 --check", "upgrade 18",
                   "backup")
        agents.did("upgrade --finish", "upgrade --finish", new)
        if "@sha256:" not in swarm.task()["Image"]:
            yield swarm.task()["Image"]


def an_own_image_with_both_versions_is_kept():
    with ready("mine", description=DESCRIPTION.replace("17.6", "17.6 18.1")) as (_, agents):
        agents.did("upgrade", "upgrade 18 --check", "upgrade 18", "backup")
        yield from says(agents.did("upgrade --finish", "upgrade --finish"), "HAWSER_DATABASE_IMAGE")


CHECKS = (two_commands_end_on_the_new_image_and_later_updates_need_the_same_major,
          only_release_files_of_a_later_major_start_an_upgrade,
          a_directory_of_release_files_can_be_named,
          an_upgrade_that_breaks_off_at_any_step_can_be_repeated,
          an_upgrade_is_undone_until_the_data_is_converted,
          a_failed_check_is_repeated_with_newer_release_files,
          an_upgrade_is_refused_before_any_restart,
          the_old_version_stays_until_the_standbys_and_a_backup_have_the_new_data,
          a_check_that_was_interrupted_ends_before_the_next_one,
          an_upgrade_goes_through_the_repository_of_the_deployed_image,
          an_own_image_with_both_versions_is_kept)
