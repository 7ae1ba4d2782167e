"""An application moves in, changes its password and moves out, as docs/guide/roles.md has it."""
import json
import os
import re
import time

from harness import check, only_full, read
from wording import NO_RESTARTS
import cases_first_hour as hour
import cases_recipe
import cases_release
import lab as labs
import neighbours
import pages
import shop

PLAIN_PORT = 5544
PLAIN_SERVER = "initdb -N -A trust /tmp/d; echo host all all all trust >>/tmp/d/pg_hba.conf; " \
               "exec postgres -D /tmp/d -h '*'"
IN_PLAIN = "docker exec plain "
VECTORS = "CREATE EXTENSION vector; CREATE TABLE likes AS SELECT '[3,4]'::vector AS v"


def end(reader, app):
    reader.shell("docker stack rm reader")
    labs.wait_for("its end", lambda: not shop.containers(app.node, "reader_"), 60, 1)
    cases_release.wait_said(reader, "docker network inspect reader_default || echo gone", "gone")


def live_on_a_plain_server(lab, reader):
    """Leaves notes.dump. -> the titles in it"""
    first = lab.nodes[0]
    first.docker("run", "-d", "--name", "plain", "--network", "host", "-u", "postgres", "-e",
                 f"PGPORT={PLAIN_PORT}", "--no-healthcheck", "--entrypoint", "sh",
                 cases_release.NAME.replace("-", "-database:", 1), "-c", PLAIN_SERVER)
    cases_release.wait_said(reader, f"{IN_PLAIN}pg_isready || true", "accepting")
    reader.shell(f"{IN_PLAIN}createuser flux; {IN_PLAIN}createdb -O flux flux; "
                 f'{IN_PLAIN}psql -c "{VECTORS}" flux')
    app = neighbours.Miniflux(lab, json.dumps({"version": "3.8", "services": {"old": {
        "environment": {"DATABASE_URL": f"postgres://flux@{first.ip}:{PLAIN_PORT}/flux"
                                        "?sslmode=disable"}}}}), lab.nodes[1])
    titles = {app.write() for _ in range(20)}
    end(reader, app)
    reader.shell(f"{IN_PLAIN}pg_dump -Fc flux >notes.dump")
    return titles


def type_section(reader, heading):
    reader.open(heading, pages.ROLES)
    return reader.type()


def move_in(lab, reader, titles):
    type_section(reader, "Moving an application in")
    app = neighbours.Miniflux(lab, read(f"{reader.dir}/notes.yml"), lab.nodes[1])
    check(titles <= app.titles() and app.write(), "Miniflux lacks its data, or cannot write")
    said = reader.shell("""deploy/hawser app psql notes -At <<<"SELECT v <-> '[0,0]' FROM likes" \
        2>/dev/null""")
    check(said == "5\n", said)
    hour.refused(reader, "deploy/hawser app add photos --extension pgvector", "it has vector")
    check("photos" not in reader.shell("docker secret ls"), "a refusal has made a secret")
    type_section(reader, "Extensions and locales")
    check(re.search(r"photos .* C .* ok", reader.shell("deploy/hawser app list")), "not listed")
    return app


def password_of(reader):
    return reader.shell("deploy/hawser app password notes 2>/dev/null").strip()


def logs_in(lab, password):
    node = next(node for node in lab.nodes if shop.containers(node, "hawser_pgpool"))
    return not node.docker(
        "exec", "-e", f"PGPASSWORD={password}", shop.containers(node, "hawser_database")[0],
        "psql", "-w", "host=pgpool user=notes sslmode=require", "-c", "SELECT",
        check=False).returncode


def restarts_and_writes(app, act):
    before = shop.containers(app.node, "reader_")
    act()
    labs.wait_for("a new task that writes", lambda: shop.containers(app.node, "reader_")
                  not in (before, []) and app.write(), 180, 1)


def renew_password(lab, reader, app):
    old = password_of(reader)
    restarts_and_writes(app, lambda: type_section(reader, "Listing applications"))
    reader.shell("docker secret rm hawser_password_notes")  # as an interruption leaves it
    restarts_and_writes(app, lambda: reader.shell("deploy/hawser app password notes --new"))
    restarts_and_writes(app, app.deploy)
    check(logs_in(lab, password_of(reader)) and not logs_in(lab, old), "not the new one alone")


def move_out(lab, reader, app):
    titles, password = app.titles(), password_of(reader)
    hour.refused(reader, "deploy/hawser app dump notes - >/dev/full")
    hour.refused(reader, "deploy/hawser app dump absent absent.dump", "no database absent")
    check(not [name for name in os.listdir(reader.dir) if "absent" in name], "a file is left")
    hour.refused(reader, "deploy/hawser app remove replicator --drop-data", "no such application")
    check(app.service in reader.shell("deploy/hawser app remove notes"), "no service is named")
    check(not logs_in(lab, password) and not app.write(), "it goes on")
    end(reader, app)
    reader.shell("deploy/hawser app remove notes; deploy/hawser app add notes")
    check(logs_in(lab, password_of(reader)) and not logs_in(lab, password), "it does not return")
    type_section(reader, "Moving an application out")
    check("notes" not in reader.shell("deploy/hawser app list; docker secret ls"), "a rest stays")
    said = reader.shell("docker exec -i plain pg_restore -O -e -d postgres <notes-last.dump; "
                        f"{IN_PLAIN}psql -Atc 'SELECT title FROM categories'; docker rm -f plain")
    check(titles <= set(said.split()), said)


def live(lab, reader):
    app = move_in(lab, reader, live_on_a_plain_server(lab, reader))
    renew_password(lab, reader, app)
    move_out(lab, reader, app)


def all_tasks(lab):
    return [hour.tasks(lab.nodes[0], service) for service in ("database", "pgpool")]


@only_full
def miniflux_moves_in_and_out_and_another_application_notices_nothing(run):
    def follow(lab, reader):
        neighbours.load_image(lab)
        other = shop.Shop(reader, shop.install(lab, reader), lab.nodes[2])
        since, tasks = time.monotonic(), all_tasks(lab)
        live(lab, reader)
        check(not other.errors(since), other.errors(since))
        other.end()
        check(all_tasks(lab) == tasks, "a database or a gateway has restarted")
        check(NO_RESTARTS in reader.shell("deploy/hawser check"), "a deployment restarts")
    hour.on_engines(run, follow)


def take_over(lab, reader):
    """First its gateways keep their copies of the passwords, and then they do without."""
    reader.shell("deploy/hawser app add notes", seconds=900)
    old = password_of(reader)
    cases_recipe.take_new_files(reader, "new")
    reader.shell(cases_recipe.recipe_for_0_4(), seconds=1500)
    cases_recipe.work_without_ssh_and_prune(lab, reader)
    check(re.search(r"notes .* ok", reader.shell("deploy/hawser app list")), "it is not listed")
    reader.shell("deploy/hawser app password notes --new", seconds=900)
    new = password_of(reader)
    check(logs_in(lab, new) and not logs_in(lab, old), "a gateway has the old password")
    reader.shell("deploy/hawser app remove notes --drop-data")
    check("notes" not in reader.shell("docker secret ls"), "a secret stays")


@only_full
def an_application_of_release_0_4_is_taken_over(run):
    def follow(lab, reader):
        cases_recipe.install(lab, reader)
        take_over(lab, reader)
    cases_release.on_engines(run, 3, follow,
                             files=cases_release.earlier_release(cases_recipe.RELEASE_0_4))
