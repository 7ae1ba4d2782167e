"""A mistake is undone on real engines: in one database, and in the whole cluster."""
from datetime import datetime, timezone
import os
import re
import time

from harness import check, only_full
from wording import NO_RESTARTS
import cases_first_hour as hour
import cases_release
import pages
import shop


def hactl(reader, words):
    return reader.shell(f"{hour.IN_DATABASE}hactl {words}")


def posts(reader):
    return hactl(reader, "query -d blog -c 'SELECT sum(n) FROM posts'").split()[1]


def command_of_page(reader, moment):
    return re.sub(r"--time ('.*'|\S+)", f"--time {moment}", reader.next_block("").strip())


def make_a_mistake(lab, reader):
    """-> the time before it"""
    os.mkdir(f"{lab.dir}/backups")
    os.chown(f"{lab.dir}/backups", 999, 999)
    reader.shell(f"sed -i /^HA_BACKUP=/d deploy/hawser.env; echo HA_BACKUP={lab.dir}/backups "
                 ">>deploy/hawser.env; deploy/hawser deploy --wait", seconds=1200)
    hactl(reader, f"hba add '{hour.RULE}'")
    hactl(reader, "query -c 'CREATE DATABASE blog'")
    hactl(reader, "query -d blog -c 'CREATE TABLE posts AS SELECT 7 AS n'")
    moment = datetime.now(timezone.utc).isoformat()
    hactl(reader, "query -d blog -c 'UPDATE posts SET n = 0'")
    return moment


def set_one_database_back(lab, reader, printed, moment):
    other, since = shop.Shop(reader, printed, lab.nodes[2]), time.monotonic()
    hour.refused(reader, "deploy/hawser app restore blog --time '3 weeks ago' --force",
                 "Nothing was changed")
    reader.open("Restore one database", pages.RECOVERY)
    hour.at_a_terminal(reader, command_of_page(reader, moment).replace("shop", "blog"), "y")
    check(posts(reader) == "7", "the mistake is not undone")
    reader.shell("deploy/hawser app restore blog --undo --force")
    check(posts(reader) == "0", "the former database is not back")
    check("blog_undone_" in reader.shell("deploy/hawser app restore blog --finish --force"), "kept")
    errors = other.errors(since)
    other.end()
    check(not errors, errors)


def set_all_back(lab, reader, moment):
    """-> the way back, as it is printed"""
    check("have not been saved" in reader.shell("deploy/hawser status"), "no file is asked for")
    reader.shell(f"deploy/hawser save {hour.SAVED}")
    said = reader.shell("deploy/hawser status")
    check("saved file" not in said and "been saved" not in said, "a new file is called old")
    before = hour.tasks(lab.nodes[0], "database")
    hour.refused(reader, "deploy/hawser restore --time '3 weeks ago' --force",
                 "nothing was stopped")
    check(hour.tasks(lab.nodes[0], "database") == before, "a refusal has stopped a database")
    reader.open("Restore the cluster", pages.RECOVERY)
    said = reader.shell(command_of_page(reader, moment), seconds=1200)
    shop.wait_whole(reader, 3)
    check(posts(reader) == "7" and hour.RULE in hactl(reader, "settings show"), "rows, or rules")
    check("out of date" in reader.shell("deploy/hawser status"), "the old file is not named")
    check(NO_RESTARTS in reader.shell("deploy/hawser deploy"), "a deployment restarts")
    return re.search(r"restore, run `(.*)`, set (\S+) and (\S+), and deploy", said).groups()


def take_the_way_back(reader, remove, *lines):
    reader.shell(f"{remove}; sed -i /^HAWSER_VOLUME=/d deploy/hawser.env; "
                 f"printf '%s\\n' {' '.join(lines)} >>deploy/hawser.env")
    cases_release.wait_said(reader, "docker network inspect hawser_default || echo gone", "gone")
    reader.shell("deploy/hawser deploy --wait", seconds=1200)
    check(posts(reader) == "0", "the former cluster is not back")


@only_full
def one_database_and_the_whole_cluster_are_set_back_and_nothing_is_deleted(run):
    def follow(lab, reader):
        printed = shop.install(lab, reader)
        moment = make_a_mistake(lab, reader)
        set_one_database_back(lab, reader, printed, moment)
        take_the_way_back(reader, *set_all_back(lab, reader, moment))
    hour.on_engines(run, follow)
