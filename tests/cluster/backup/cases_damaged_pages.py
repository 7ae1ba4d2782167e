"""A backup with a damaged page can be restored, and repaired damage raises no further alarms."""
import clusters
from backuplab import archive, edit_backup_list
from cases_open import ask, now, says, typed
from harness import check, scenario, wait_for

ORDERS = "SELECT count(*) FROM orders"


def damage(node, table, fork="", offset=4000):
    """Changes three bytes of the first page. Returns the words with which a warning names it."""
    path = node.sql(f"VACUUM FREEZE {table}", "CHECKPOINT",
                    f"SELECT pg_relation_filepath('{table}')", database="shop") + fork
    with open(f"{node.pgdata}/{path}", "r+b") as f:
        f.seek(offset)
        f.write(b"rot")
    return f"page 0 of {path}"


def create_shop(run, nodes=1, **env):
    node = run.backed_up(nodes=nodes, **env).wait_primary()
    node.sql("CREATE DATABASE shop", "CREATE DATABASE wiki")
    node.sql("CREATE TABLE orders AS SELECT generate_series(1, 3) AS n",
             "CREATE TABLE old_log AS SELECT 1 AS n", "CREATE TABLE old_cache AS SELECT 1 AS n",
             database="shop")
    return node


def keep_only_a_damaged_backup(run):
    """Otherwise, a restore would start from the first backup, which has no damage."""
    run.hactl("backup", "--full")
    first, second = run.listed()
    check(second["has_bad_pages"], f"the backup has no damage: {second}")
    edit_backup_list(run.repository, lambda labels: {
        label: text for label, text in labels.items() if label != first["label"]})


def has_backup_finding(node):
    return any(finding["code"] == "backups_damaged" for finding in node.status()["findings"])


def is_restored_in_every_way(run):
    n1 = create_shop(run)
    page = damage(n1, "old_log", "_fsm")
    keep_only_a_damaged_backup(run)
    check(page in run.result()["text"], f"the alarm lacks the page: {run.result()}")
    moment = now(n1)
    n1.sql("DELETE FROM orders", database="shop")
    archive(n1)
    warning = f"{page} (shop.public.old_log)"

    says(n1, warning, f"hactl backups open --time {moment}")
    check(ask(n1, ORDERS, PGDATABASE="shop") == "3", "the copy lacks the orders")
    typed(n1, "hactl backups close")
    said = typed(n1, f"hactl backups open --time {moment} --dbname wiki && hactl backups close")
    check(page not in said, f"a copy of another database has the warning: {said}")
    run.says(warning, "backups", "drill")
    run.habackup(page, "--target", moment, "check")

    run.found_again(moment)
    run.wait_status(warning, 120)
    check(run.lab.wait_primary().sql(ORDERS, database="shop") == "3", "the orders are missing")


@scenario
def a_backup_with_a_damaged_page_is_restored_with_a_warning(run):
    is_restored_in_every_way(run)


@scenario
def the_pgbackrest_of_debian_13_also_restores_a_damaged_page(run):
    run.use_trixie_pgbackrest()
    is_restored_in_every_way(run)


@scenario
def app_restore_reads_past_damaged_pages_of_tables(run):
    """One page has only a wrong checksum. The other page also has an invalid header."""
    n1 = create_shop(run)
    page = damage(n1, "old_log")
    damage(n1, "old_cache", offset=12)
    keep_only_a_damaged_backup(run)
    moment = now(n1)
    n1.sql("DELETE FROM orders", database="shop")
    says(n1, f"{page} (shop.public.old_log) and 1 more",
         f"hactl app restore shop --time {moment} --force")
    counts = n1.sql(f"SELECT ({ORDERS}), (SELECT count(*) FROM old_log),"
                    " (SELECT count(*) FROM old_cache)", database="shop")
    check(counts == "3|1|0", f"the restored tables have {counts} rows")


@scenario
def a_restored_cluster_with_a_damaged_page_gets_its_standbys(run):
    primary = create_shop(run, nodes=3, HA_BACKUP_FROM="primary")
    page = damage(primary, "old_log")
    keep_only_a_damaged_backup(run)
    archive(primary)
    run.found_again("latest")
    run.wait_status(page, 120)
    clusters.wait_settled(run.lab)
    run.lab.wait_primary().sql("INSERT INTO orders VALUES (4)", database="shop")


@scenario
def repaired_damage_raises_no_alarm_and_expires_in_its_turn(run):
    def damaged():
        return [b["has_bad_pages"] for b in run.listed() if b["type"] == "full"]

    n1 = create_shop(run, HA_BACKUP_KEEP="2")
    damage(n1, "old_log")
    run.hactl("backup", "--full")
    wait_for("the finding", lambda: has_backup_finding(n1))
    n1.sql("DROP TABLE old_log", "CHECKPOINT", database="shop")
    run.hactl("backup", "--full")
    run.hactl("backups", "verify")
    run.hactl("backup")
    check(run.result("verify")["is_good"], f"a good backup raises an alarm: {run.backups()}")
    check(damaged() == [False, True, False], f"the older good backup has expired: {run.listed()}")

    # The damaged backup is now the oldest one, as if it had been the cluster's first.
    edit_backup_list(run.repository, lambda labels: dict(list(labels.items())[1:]))
    run.hactl("backup")
    check(run.result("verify")["is_good"], f"a good backup raises an alarm: {run.backups()}")
    run.hactl("backup", "--full")
    check(damaged() == [False, False], f"the damaged backup has not expired: {run.listed()}")
    wait_for("the finding to end", lambda: not has_backup_finding(n1))
