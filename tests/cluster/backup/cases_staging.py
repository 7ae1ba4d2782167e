"""Clusters that share a repository, adopted roles, and databases that hactl app leaves."""
import hashlib
import json
import pathlib
import shutil
import time

from advice import findings, follow
from backuplab import archive
from cases_app_life import as_shop, with_app
from cases_open import typed
from clusters import create_by_force
from harness import Missing, check, scenario, wait_for
from lab import PG_MAJOR
from polling import Session


def wait_backup(run):
    wait_for("its first backup", lambda: run.result().get("is_good"), 120, every=0.5)
    return run.lab.nodes[0].status()["cluster_id"]


def listed(run):
    """-> {cluster: [stack, from, until, megabytes]}"""
    rows = [line.split() for line in run.habackup("", "clusters").splitlines()[1:]]
    return {row[0]: row[1:5] for row in rows}


def check_latest(run, cluster, *options, status=0, text=""):
    return run.habackup(text, "--cluster", cluster, *options, "--target", "latest", "check",
                        status=status)


@scenario
def a_cluster_of_another_stack_is_no_successor(run):
    n1 = run.backed_up(nodes=1, STACK="shop", POSTGRESQL_CONF="autovacuum=off").nodes[0]
    production = n1.status()["cluster_id"]
    time.sleep(2)
    run.hactl("backup")  # no commit follows it
    ended = run.listed()[-1]["ended"]
    check_latest(run, production, text=f" to {ended[:-2]}")
    run.found_again("latest", STACK="staging")
    staging = wait_backup(run)
    check_latest(run, production, text=f" to {ended[:-2]}")
    run.found_again("latest", STACK="shop", HA_RESTORE_CLUSTER=production)
    successor = wait_backup(run)
    check(check_latest(run, production, status=3) == successor, "the successor is not named")
    rows = listed(run)
    check({cluster: row[0] for cluster, row in rows.items()} ==
          {production: "shop", staging: "staging", successor: "shop"}, rows)
    _, first, last, megabytes = rows[production]
    check(first < ended <= last and int(megabytes) > 10, rows)


@scenario
def only_a_restore_under_the_same_name_keeps_the_jobs_of_pg_cron_active(run):
    if not pathlib.Path(f"/usr/share/postgresql/{PG_MAJOR}/extension/pg_cron.control").exists():
        raise Missing("the extension pg_cron: dev/install-packages full")
    n1 = run.backed_up(nodes=1, STACK="", POSTGRESQL_CONF="shared_preload_libraries=pg_cron|"
                       "cron.database_name=shop").nodes[0]
    production = n1.status()["cluster_id"]
    n1.sql('CREATE DATABASE "a=\'b\nñ"', "CREATE DATABASE shop",
           "ALTER DATABASE shop SET default_transaction_read_only = on")
    n1.sql("SET default_transaction_read_only = off", "CREATE EXTENSION pg_cron",
           "SELECT cron.schedule('0 3 1 1 *', 'SELECT 1')", database="shop")
    archive(n1)
    for scope, wanted in ("staging", "f"), ("", "t"):
        run.found_again("latest", HA_SCOPE=scope, HA_RESTORE_CLUSTER=production)
        wait_backup(run)
        active = n1.sql("SELECT active FROM cron.job", database="shop")
        check(active == wanted, f"with HA_SCOPE={scope}, the job's column active is {active}")
        said = n1.status()["restored"]
        check(("pg_cron" in said) == (wanted == "f"), said)


@scenario
def an_empty_cluster_is_restored_only_by_choice(run):
    n1 = run.backed_up(nodes=1, STACK="shop").nodes[0]
    lost = n1.status()["cluster_id"]
    archive(n1)

    def start_empty(stack):
        n1.power_off()
        shutil.rmtree(f"{n1.dir}/data")
        run.lab.env["STACK"] = stack
        n1.start()
        if stack == "shop":
            create_by_force(run.lab)
        return wait_backup(run)
    check_latest(run, start_empty("blog"))
    empty = start_empty("shop")
    for options in (), ("--chosen", "running"):
        check(check_latest(run, empty, *options, status=3) == lost, "the lost one is not named")
    check_latest(run, empty, "--chosen", "yes")
    check_latest(run, lost)
    run.found_again("latest", HA_RESTORE_CLUSTER=lost)
    check_latest(run, wait_backup(run))


@scenario
def only_the_plain_owner_of_a_database_is_adopted(run):
    n1, = with_app(run)
    n1.sql("CREATE ROLE model PASSWORD 'new'", "CREATE ROLE bare", "CREATE ROLE reader LOGIN",
           "CREATE ROLE admin LOGIN SUPERUSER", "CREATE ROLE heir LOGIN IN ROLE admin",
           "CREATE ROLE guest LOGIN", "CREATE DATABASE guest OWNER shop",
           *(f"CREATE DATABASE {name} OWNER {name}" for name in ("bare", "admin", "heir")))
    verifier = n1.sql("SELECT rolpassword FROM pg_authid WHERE rolname = 'model'")
    pathlib.Path(n1.dir, "hash").write_text(f"{verifier}\n")
    pathlib.Path(n1.dir, "adopt").write_text(f"{verifier}\nadopt\n")
    as_shop(n1, "CREATE TABLE orders AS SELECT 7 AS n")
    for name in "reader", "admin", "heir", "guest", "hawser_agent", "missing":
        typed(n1, f"hactl app add {name} adopt", 4)
    typed(n1, "hactl app add shop hash")
    as_shop(n1, "SELECT")
    check("password of that role has changed" in typed(n1, "hactl app add shop adopt"), "untold")
    as_shop(n1, "SELECT", 2)
    check(typed(n1, "hactl app psql shop -- -XAtc 'TABLE orders'", PGPASSWORD="new") == "7", "rows")
    typed(n1, "hactl app add bare hash --connection-limit 9")  # as app restore creates a role
    changed = n1.sql("SELECT rolname, rolcanlogin, rolconnlimit FROM pg_authid"
                     f" WHERE rolpassword = '{verifier}' AND rolname <> 'model' ORDER BY 1")
    check(changed.split() == ["bare|t|9", "shop|t|-1"], changed)
    said = typed(n1, "echo 'gone salt' | hactl app list -")
    check("gone" in said and "None" not in said, said)


def loading_name(application):
    return f"hawser_loading_{hashlib.sha256(application.encode()).hexdigest()[:12]}"


@scenario
def kept_and_half_loaded_databases_are_notes_with_a_command(run):
    n1, = with_app(run)
    lab, code = run.lab, "unused_database"
    old, marked, unknown, busy = map(loading_name, ("shop", "a.b", "gone", "busy"))
    before = lab.hactl("status").returncode, lab.hactl("doctor").returncode
    lock = Session(*n1.psql(10))
    lock.ask("SELECT pg_advisory_lock(hashtext('hactl app'), hashtext('busy'))", 30)
    as_shop(n1, "CREATE TABLE orders AS SELECT 7 AS n")
    typed(n1, "hactl app dump shop >dump; hactl app load shop dump --force")
    kept = n1.sql("SELECT datname FROM pg_database WHERE datname ~ '_before_'")
    n1.sql(*(f"CREATE DATABASE {name}"
             for name in (marked, old, unknown, "mine_before_20260101_000000")),
           f"ALTER DATABASE {marked} SET hawser.loading_for = 'a.b'", f"CREATE DATABASE {busy}",
           f"ALTER DATABASE {busy} SET hawser.loading_for = 'busy'")

    def commands():
        return {f["text"].split()[2]: f["command"] for f in findings(n1, code)}
    finish = "hactl app restore {} --finish".format
    wanted = {kept: finish("shop"), old: finish("shop"), marked: finish("a.b")}
    wait_for("the notes", lambda: commands() == wanted, 90, saw=commands)
    lock.ask("SELECT pg_advisory_unlock_all()", 30)
    wanted |= {busy: finish("busy"),
               unknown: f"hactl query --pinned -c 'DROP DATABASE \"{unknown}\"'"}
    wait_for("the end of the load", lambda: commands() == wanted, 30, saw=commands)
    status, doctor = lab.hactl("status"), lab.hactl("doctor")
    check((status.returncode, doctor.returncode) == before, status.stdout + doctor.stdout)
    size = n1.sql(f"SELECT pg_database_size('{kept}') >> 20")
    for said in status.stdout, doctor.stdout:
        check(all(text in " ".join(said.split()) for text in (kept, finish("shop"), f" {size} MB")),
              said)
    check(json.dumps(findings(n1, code)).count(" 0 MB") == 0, "a known size is lost")

    def drop_the_others(_):
        for command in f"{finish('shop')} --force", wanted[busy], wanted[unknown], wanted[marked]:
            typed(n1, command)
    follow(lab, "unused_database", after=drop_the_others, seconds=90)
