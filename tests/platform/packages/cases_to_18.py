"""From PostgreSQL 17 to 18 on real engines, with the three commands of docs/guide/upgrades.md."""
import contextlib
import itertools
import json
import os
import re
import threading

from harness import check, only_full
from wording import NO_RESTARTS
import cases_first_hour as hour
import cases_release
import lab as labs
import official
import pages

NEW = f"hawser-database:{cases_release.NAME.removeprefix('hawser-')}-pg18"


def release_files(command):
    """Those with 17, and those with 18. No registry has an image to pull."""
    return (cases_release.release(f"tools/make-release images --build-arg BASE={official.OLD}",
                                  (official.OLD,)),
            cases_release.release(command.removesuffix(" --pull"), (official.NEW,),
                                  f"{cases_release.NAME}-pg18"))


class Shop:
    """An application that connects to any gateway for each statement."""

    def __init__(self, lab, reader):
        self.lab, self.acknowledged = lab, []
        reader.shell("hawser app add shop")
        self.password = reader.shell("hawser app password shop 2>/dev/null").strip()
        labs.wait_for("the table", lambda: self.sql("CREATE TABLE orders (id int PRIMARY KEY)"))

    def sql(self, text):
        """The output, or None after an error."""
        with contextlib.suppress(labs.NoAnswer):
            done = self.lab.client(
                labs.PSQL, "-XAtw", "-h", ",".join(node.ip for node in self.lab.nodes), "-p",
                "9999", "-U", "shop", "-c", text, check=False, timeout=60,
                env={**os.environ, "PGPASSWORD": self.password})
            return done.stdout.strip() if done.returncode == 0 else None
        return None

    @contextlib.contextmanager
    def writing(self):
        is_over = threading.Event()

        def work():
            for number in itertools.takewhile(lambda _: not is_over.wait(0.2), itertools.count()):
                if self.sql(f"INSERT INTO orders VALUES ({number})"):
                    self.acknowledged.append(number)
        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()

    def check_major(self, major):
        """Also that writes continue, and that every acknowledged row is there."""
        n_before = len(self.acknowledged)
        labs.wait_for("a write", lambda: len(self.acknowledged) > n_before, 120)
        written = set(self.acknowledged)
        rows = labs.wait_for("the rows", lambda: self.sql("TABLE orders"))
        missing = written - set(map(int, rows.split()))
        check(not missing, f"these acknowledged rows are lost: {missing}")
        version = labs.wait_for("the version", lambda: self.sql("SHOW server_version"))
        check(version.startswith(f"{major}."), version)


def install(lab, reader):
    backups = f"{lab.dir}/backups"
    os.mkdir(backups)
    os.chown(backups, 999, 999)
    hour.begin(lab, reader)
    reader.shell(f"deploy/hawser init --backup {backups} --notify none --firewall off")
    reader.shell("deploy/hawser deploy --wait", seconds=900)


def start_upgrade(reader, shop, command, files):
    hour.refused(reader, f"hawser update {files}", "--postgres 17")
    said = hour.at_a_terminal(reader, re.sub(r"build-release/\S+", files, command), "y")
    check("[y/N]" in said, f"it has not asked: {said}")
    shop.check_major(18)
    backups = json.loads(reader.shell("hawser backups --json"))
    check({backup["major"] for backup in backups} == {17, 18}, backups)
    return said


def finish_elsewhere(lab, reader, shop, command):
    """On a manager that has no release files."""
    said = reader.shell(f"cd; {command}", lab.nodes[1], seconds=900)
    shop.check_major(18)
    for node in lab.nodes:
        majors = reader.shell(f"{hour.IN_DATABASE}ls /usr/lib/postgresql", node).split()
        check(majors == ["18"], f"{node.name} has {majors}")
        settings = reader.shell("cat ~/hawser-deploy/hawser.env", node)
        check(f"HAWSER_DATABASE_IMAGE={NEW}" in settings.splitlines(), f"{node.name}: {settings}")
    cases_release.wait_said(reader, "hawser status", "Ready for a failover")
    check(NO_RESTARTS in reader.shell("hawser check"), "a deployment would change the stack")
    return said


@only_full
def three_commands_upgrade_17_to_18_under_a_writing_application(run):
    build, start, finish = (
        text.strip() for _, text in pages.blocks("A major version", pages.UPGRADES)[:3])
    old, new = release_files(build)

    def follow(lab, reader):
        install(lab, reader)
        shop = Shop(lab, reader)
        with shop.writing():
            shop.check_major(17)
            run.note(start_upgrade(reader, shop, start, new))
            run.note(finish_elsewhere(lab, reader, shop, finish))
        hour.refused(reader, f"hawser update {old}", "--postgres 18")
        run.note(f"{len(shop.acknowledged)} acknowledged rows")
    cases_release.on_engines(run, 3, follow, files=old)
