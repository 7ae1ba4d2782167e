"""Backups carry the settings and access rules, and a restored cluster applies them first."""
import glob
import os
import subprocess
import threading

from advice import follow
from backuplab import directory
from cases_app_reader import answer, url_of
from cases_open import typed
import clusters
from harness import check, scenario, wait_for
import lab as labs

RULE = "host all intern all reject"
MARK = "card 4000-0000-0000-0002"


def with_rules(run, nodes=1):
    lab = run.backed_up(nodes=nodes)
    node = lab.wait_primary()
    node.sql("CREATE ROLE intern LOGIN PASSWORD 'pw'", "CREATE ROLE shop LOGIN PASSWORD 'pw'",
             "CREATE DATABASE shop OWNER shop")
    run.hactl("hba", "add", RULE)
    run.hactl("settings", "set", "timezone=Pacific/Auckland", "restore_command=false")
    for member in lab.nodes:
        wait_for("the copy of the settings", lambda member=member: member.exec(
            "grep", "Auckland", f"{member.pgdata}/hawser.settings", check=False).stdout)
    return node


def logs_in(node, role):
    url = f"postgresql://{role}:pw@{node.ip}/shop?connect_timeout=2"
    return answer(node, url, "SELECT 1") == "1"


def restore(run, **env):
    """While the role `intern` keeps trying to log in at every member."""
    is_over, admitted = threading.Event(), []

    def knock(node):
        while not is_over.wait(0.02):
            if logs_in(node, "intern"):
                admitted.append(node.name)
    run.hactl("backup", "--full")
    threads = [threading.Thread(target=knock, args=(n,)) for n in run.lab.nodes]
    for node in run.lab.nodes:
        node.power_off()
    for thread in threads:
        thread.start()
    try:
        run.found_again("latest", **env)
        wait_for("the restore", lambda: "restored" in (run.lab.nodes[0].status(check=False) or {}),
                 240, every=0.5)
        node = run.lab.wait_primary()
        wait_for("all servers", lambda: all(n.sql("SELECT 1", check=False) for n in run.lab.nodes),
                 240, every=0.5)
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    return node, admitted


@scenario
def a_restored_cluster_has_its_rules_from_the_first_login(run):
    with_rules(run, nodes=2)
    node, admitted = restore(run)
    check(not admitted, f"a rejected role has logged in at {admitted}")
    for member in run.lab.nodes:
        wait_for("the application", lambda member=member: logs_in(member, "shop"))
        wait_for("the setting", lambda member=member: "Auckland" in member.sql("SHOW timezone"))
    check(node.sql("SHOW restore_command") == "false", "a replacement lacks a command")
    run.says("as they were when the backup was made", "status", status=None)
    run.hactl("hba", "remove", "1")
    node.stop_agent()
    node.start()
    clusters.wait_settled(run.lab)
    wait_for("the rule to stay removed", lambda: logs_in(node, "intern"))


@scenario
def a_copy_gets_the_rules_but_no_command_and_no_read_only_password(run):
    node = with_rules(run)
    url = url_of(node)
    key = node.sql("SELECT rolpassword FROM pg_authid WHERE rolname = 'hawser_reader_key'")
    node.exec("sh", "-c",
              f"echo \"ssl_passphrase_command = 'true'\" >>{node.pgdata}/postgresql.conf")
    node, admitted = restore(run, STACK="staging", HA_SCOPE="staging")
    wait_for("the setting", lambda: node.sql("SHOW timezone") == "Pacific/Auckland")
    wait_for("the application", lambda: logs_in(node, "shop"))
    commands = node.sql("SHOW restore_command") + node.exec(
        "grep", "^ssl_passphrase_command", f"{node.pgdata}/postgresql.conf", check=False).stdout
    check(not admitted and not commands, "the copy lacks a rule, or runs a command")
    check(answer(node, url, "SELECT 1") is None, "the original's password opens the copy")
    own = url_of(node)
    check(own != url and answer(node, own, "SELECT 1") == "1", "the copy has no own password")
    check(key not in node.sql("SELECT rolpassword FROM pg_authid"), "the copy has the key")


@scenario
def without_usable_rules_only_the_superuser_logs_in(run):
    """Saved rules that are yet to come, a damaged file, and a backup that never had the file."""
    with_rules(run)
    node, admitted = restore(run, HA_RESTORE_SETTINGS="supplied")
    check(not admitted and not logs_in(node, "shop"), "a role logs in before the saved rules")
    typed(node, "printf '[hba]\\nhost all shop all reject\\n' | hactl settings apply --force -")
    wait_for("the saved rules", lambda: logs_in(node, "intern"))
    check(not logs_in(node, "shop") and node.sql("SHOW timezone") != "Pacific/Auckland",
          "the backup's settings have won")

    for damage in "truncate -s 20", "rm":
        run.wait_first_backup()
        node.exec("sh", "-c", f"{damage} {node.pgdata}/hawser.settings")
        node, admitted = restore(run, HA_RESTORE_SETTINGS="backup",
                                 HA_RESTORE_CLUSTER=node.status()["cluster_id"])
        if damage == "rm":
            run.says("the backup has no access rules or settings", "status", status=None)
        else:
            check(not admitted and not logs_in(node, "shop"), "a role logs in without rules")
            follow(run.lab, "rules_awaited")
        wait_for("the application", lambda: logs_in(node, "shop"))


def is_readable(repository):
    segments = glob.glob(f"{repository}/archive/*/*/*/0*")
    check(segments, f"{repository} has no WAL")
    return any(MARK.encode() in subprocess.run(["zstd", "-dcf", path], capture_output=True,
                                               check=False).stdout for path in segments)


@scenario
def a_new_second_repository_is_encrypted_and_an_old_one_continues(run):
    second, old = directory(f"{run.dir}/second"), directory(f"{run.dir}/old")
    cipher = {"PGBACKREST_REPO1_CIPHER_PASS": os.urandom(24).hex()}
    lab = run.backed_up(nodes=1, PGBACKREST_REPO2_PATH=second, PGBACKREST_REPO3_PATH=old,
                        PGBACKREST_REPO3_CIPHER_TYPE="none", **cipher)
    node, = lab.nodes
    node.stop_agent()
    del lab.env["PGBACKREST_REPO3_CIPHER_TYPE"]
    node.start()
    clusters.wait_settled(lab)
    node.sql(f"CREATE TABLE cards AS SELECT '{MARK}' AS number")
    run.hactl("backup")
    check(not is_readable(run.repository) and not is_readable(second) and is_readable(old),
          "the wrong repositories are encrypted")
    run.wait_status("PGBACKREST_REPO3_CIPHER_PASS is not set")
    run.found_again("latest", HA_RESTORE_FROM=second)
    clusters.wait_settled(lab, 240)
    check(labs.wait_for("the row", lambda: node.sql("TABLE cards", check=False)) == MARK, "no row")
