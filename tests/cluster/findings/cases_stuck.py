"""Incidents of an application: the printed advice finds the cause, and ends it.

With HAWSER_INCIDENTS=DIRECTORY, what an operator would have seen is saved there, one file for each.
"""
import os
import pathlib
import re

from activitylab import LIMIT, Application, activity, cluster
from advice import findings, follow, paste, wait_finding, wait_over
from advice_words import command_from
from clusters import labs
from harness import check, scenario
from manual_output import check_output

WAITING = "wait_event_type = 'Lock'"
IN_TRANSACTION = "state = 'idle in transaction'"


class Stage:
    def __init__(self, run, conf=""):
        self.lab, self.mock = cluster(run, conf, gateways=2)
        self.app = Application(run, self.lab)
        self.n_heard = 0

    def notification(self, code):
        def arrived():
            return [r for r in self.mock.requests[self.n_heard:]
                    if code in r["body"] and "What to do" in r["body"]]
        request = labs.wait_for(f"the notification of {code}", arrived, 60, 0.5)[0]
        self.n_heard = len(self.mock.requests)
        return f"{request['headers'].get('Title', '')}\n{request['body']}"

    def observe(self, number, code=None):
        """-> the notification, and the output of each command"""
        if code:
            wait_finding(self.lab, code)
        seen = {"notification": self.notification(code) if code else "(none)"}
        for command in ("status", "doctor", "activity"):
            seen[command] = paste(self.lab, f"hactl {command} || true")
        if directory := os.environ.get("HAWSER_INCIDENTS"):
            pathlib.Path(directory, f"{number:02}.txt").write_text(
                "\n".join(f"==== {name} ====\n{text}" for name, text in seen.items()))
        return seen

    def check_public(self, seen, named, statement):
        primary = self.lab.primary()
        for place in ("notification", "status", "doctor"):
            check(named in " ".join(seen[place].split()), f"no {named!r} in: {seen[place]}")
        public = [seen["notification"], seen["status"], seen["doctor"], str(primary.status()),
                  str(primary.http("/metrics"))]
        check(not any(statement in text for text in public), f"{statement!r} is public")


@scenario
def leaks_at_a_roles_and_a_databases_limit_are_named_and_ended(run):
    stage = Stage(run)
    lab, app = stage.lab, stage.app
    for _ in range(3):
        app.session("SELECT count(*) FROM customers")
    for _ in range(LIMIT - 3):
        app.session("SELECT email FROM customers WHERE id = 7", application="mailer")
    app.wait_sessions(LIMIT, "query ~ 'customers'")
    check(not app.can_connect(), "the role is not at its limit")
    seen = stage.observe(5, "role_at_limit")
    stage.check_public(seen, f"{LIMIT - 3} idle", "FROM customers")
    check_output(run, "slow-limit", seen["notification"])
    follow(lab, "role_at_limit")
    check(app.can_connect(), "the advice has freed no connection")
    app.restart()

    lab.primary().sql("ALTER DATABASE shop CONNECTION LIMIT 12")
    for _ in range(12):
        app.session("BEGIN; SELECT count(*) FROM jobs", application="importer")
    app.wait_sessions(12, IN_TRANSACTION)
    check(not app.can_connect(), "the database is not at its limit")
    stage.check_public(stage.observe(2, "database_at_limit"), "importer", "FROM jobs")
    check(not findings(lab.primary(), "role_at_limit"), "the role is blamed too")
    follow(lab, "database_at_limit", before=lambda f: paste(lab, command_from(f, "hactl query")))
    check(lab.primary().sql("SELECT max(datconnlimit) FROM pg_database") == "15", "not raised")
    check(app.can_connect(), "the advice has freed no connection")


@scenario
def the_head_of_a_lock_queue_is_named_and_ended(run):
    stage = Stage(run)
    lab, app = stage.lab, stage.app
    app.session("BEGIN; SELECT * FROM customers WHERE id = 42", application="console")
    app.wait_sessions(1, IN_TRANSACTION)
    app.session("ALTER TABLE customers ADD phone text", application="migrate")
    app.wait_sessions(1, WAITING)
    for i in range(8):
        app.session(f"SELECT email FROM customers WHERE id = {i + 1}")
    app.wait_sessions(9, WAITING)
    pid = lab.primary().sql(f"SELECT pid FROM pg_stat_activity WHERE {IN_TRANSACTION} "
                            "AND application_name = 'console'")
    seen = stage.observe(7, "lock_queue")
    stage.check_public(seen, f"process {pid}", "ALTER TABLE")
    check_output(run, "slow-lock", seen["notification"])
    check_output(run, "slow-activity", seen["activity"])
    depths = [s["depth"] for s in activity(lab, "shop")[0]["queues"][0]["sessions"]]
    check(depths == [0, 1] + [2] * 8, f"the tree has the depths {depths}")
    check("still waiting" in lab.hactl("log", "--postgres").stdout, "no lock wait is logged")
    follow(lab, "lock_queue")
    check(app.sql("SELECT count(phone) FROM customers") == "0", "the migration has not run")
    app.restart()

    app.session("BEGIN; UPDATE customers SET credit = credit - 5 WHERE id = 1; "
                "SELECT count(*), pg_sleep(600) FROM jobs", application="billing")
    app.wait_sessions(1, "wait_event = 'PgSleep'")
    for _ in range(6):
        app.session("UPDATE customers SET credit = credit + 1 WHERE id = 1")
    app.wait_sessions(6, WAITING)
    stage.check_public(stage.observe(1, "lock_queue"), "billing", "UPDATE customers")
    follow(lab, "lock_queue")
    check(app.sql("SELECT credit FROM customers WHERE id = 1") == "6", "the wrong one was ended")


@scenario
def a_prepared_transaction_is_named_and_a_standby_finds_its_queue(run):
    stage = Stage(run)
    lab, app = stage.lab, stage.app
    app.sql("BEGIN", "UPDATE orders SET total = 0 WHERE id = 1", "PREPARE TRANSACTION 'tx-1040'",
            "BEGIN", "UPDATE customers SET credit = 9 WHERE id = 3",
            "PREPARE TRANSACTION 'tx-1041'")
    for _ in range(3):
        app.session("UPDATE customers SET credit = credit + 1 WHERE id = 3")
    app.wait_sessions(3, WAITING)
    stage.check_public(stage.observe(4, "lock_queue"), "tx-1041", "UPDATE customers")
    follow(lab, "lock_queue")
    check(app.sql("SELECT gid FROM pg_prepared_xacts") == "tx-1040", "the wrong one was ended")
    app.sql("ROLLBACK PREPARED 'tx-1040'")
    app.restart()

    standby = next(n for n in lab.nodes if n is not lab.primary())
    app.session("BEGIN; ALTER TABLE jobs ADD note text", application="migrate")
    app.wait_sessions(1, IN_TRANSACTION)
    app.sql("UPDATE customers SET credit = 1 WHERE id = 9")  # flushes the lock's WAL record
    labs.wait_for("the standby to replay the lock", lambda: standby.sql(
        "SELECT count(*) FROM pg_locks WHERE mode = 'AccessExclusiveLock'") != "0")
    for _ in range(2):
        app.session("SELECT count(*) FROM jobs", node=standby)
    app.wait_sessions(2, WAITING, standby)
    finding = wait_finding(lab, "lock_queue")
    check(finding["subject"] == standby.name, f"{finding}")
    check("ALTER TABLE jobs" in paste(lab, finding["command"]), "the migration is not shown")
    paste(lab, activity(lab)[0]["running"][0]["command"])
    wait_over(lab, "lock_queue")


@scenario
def slow_statements_and_an_overdue_vacuum_are_found(run):
    stage = Stage(run)
    lab, app = stage.lab, stage.app
    app.sql(*[f"SELECT id, total FROM orders WHERE lower(token) = md5('{i}')" for i in range(200)])
    seen = stage.observe(3)
    check_output(run, "slow-statements", seen["activity"])
    first = activity(lab, "shop")[0]["statements"][0]
    check("lower(token) = md5($1)" in first["query"] and first["calls"] == 200, f"{first}")
    app.sql("CREATE INDEX CONCURRENTLY ON orders (lower(token))")
    lab.primary().sql("CREATE EXTENSION pg_stat_statements", "SELECT pg_stat_statements_reset()")

    app.session("SELECT sum(total), pg_sleep(600) FROM orders", application="report")
    app.wait_sessions(1, "now() - query_start > '11 s' AND state = 'active'")
    shown = re.search(r"hactl query .*", stage.observe(8)["activity"])
    check(shown, "no command ends the statement")
    paste(lab, shown[0])
    labs.wait_for("the statement to end", lambda: not activity(lab, "shop")[0]["running"])
    app.restart()

    app.sql("ALTER TABLE orders SET (autovacuum_enabled = false)",
            "DELETE FROM orders WHERE id > 30000")
    tables = labs.wait_for("an overdue table", lambda: activity(lab)[0]["tables"], every=1)
    check([(t["table"], t["is_autovacuum_off"]) for t in tables] == [("orders", True)], f"{tables}")
    check_output(run, "slow-vacuum", stage.observe(6)["activity"])
    paste(lab, tables[0]["command"])
    check(not activity(lab)[0]["tables"], "the table is still overdue")
    check(app.sql("SELECT reloptions IS NULL FROM pg_class WHERE relname = 'orders'") == "t",
          "autovacuum is still off")


@scenario
def a_slot_at_risk_and_a_server_without_free_connections_are_named(run):
    stage = Stage(run, "wal_level=logical|hawser.failover_slots=requested")
    lab, app = stage.lab, stage.app
    primary = lab.primary()
    primary.sql("SELECT pg_create_logical_replication_slot('search_index', 'pgoutput')",
                database="shop")
    check("search_index" in stage.observe(9, "slot_at_risk")["notification"], "no slot is named")
    primary.sql("SELECT pg_drop_replication_slot('search_index')", database="shop")
    wait_over(lab, "slot_at_risk")

    primary.sql("ALTER ROLE shop CONNECTION LIMIT -1")
    for _ in range(int(primary.sql("SHOW max_connections"))):
        app.session("SELECT count(*) FROM jobs", application="worker", node=primary)
    check("worker" in stage.observe(10, "writes_refused")["activity"], "no application is named")
    app.restart()
    wait_over(lab, "writes_refused")
