"""With synchronous replication, nothing that a client or a publisher was told is lost silently."""
import signal

from clusters import labs
from harness import check, scenario, wait_for
from scenarios_sync import cluster


def wait_guarantee(lab, text):
    wait_for(f"hactl guarantee to say: {text}", lambda: text in lab.hactl("guarantee").stdout,
             every=0.3, saw=lambda: lab.hactl("guarantee").stdout)


@scenario
def an_asynchronous_subscription_withdraws_the_guarantee(run):
    lab = cluster(run, "quorum")
    primary = lab.wait_primary()
    primary.sql("CREATE SUBSCRIPTION \"S 1\" CONNECTION 'host=/nowhere' PUBLICATION p"
                " WITH (connect = false)", 'ALTER SUBSCRIPTION "S 1" ENABLE')
    wait_guarantee(lab, "NOT GUARANTEED")
    wait_guarantee(lab, "ALTER SUBSCRIPTION")
    repair = 'ALTER SUBSCRIPTION "S 1" SET (synchronous_commit = on)'
    wait_for("the log to name the subscription", lambda: repair in primary.log_text())
    primary.sql(repair)
    wait_guarantee(lab, "no acknowledged write is lost")


@scenario
def a_commit_whose_wait_is_cancelled_stays_invisible_until_the_standbys_have_it(run):
    lab = cluster(run, "strict", env={"POSTGRESQL_CONF": "max_prepared_transactions=2"})
    primary = lab.wait_primary()
    primary.sql("CREATE TABLE pay (id int PRIMARY KEY)", "BEGIN", "INSERT INTO pay VALUES (2)",
                "PREPARE TRANSACTION 'p'")
    primary.exec("nft", "add table inet lag; add chain inet lag c { type filter hook output"
                 " priority 0; }; add rule inet lag c tcp sport 5432 ip daddr {"
                 + ",".join(n.ip for n in lab.databases if n is not primary) + "} drop")
    for statement in "INSERT INTO pay VALUES (1)", "COMMIT PREPARED 'p'":
        psql = lab.client_popen(labs.PSQL, "-Xh", primary.ip, "-U", "postgres", "-c", statement)
        waits = ("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query = "
                 f"$${statement}$$")
        wait_for("the commit to wait", lambda waits=waits: primary.sql(waits) == "1")
        psql.send_signal(signal.SIGINT)
        check(psql.wait(timeout=60) != 0, "a cancelled wait is acknowledged")
        check(primary.sql("SELECT count(*) FROM pay") == "0", "a row is shown that no standby has")
    primary.exec("nft", "delete table inet lag")
    wait_for("both commits", lambda: primary.sql("SELECT count(*) FROM pay") == "2")
    after = primary.sql(
        "INSERT INTO pay VALUES (3)", "SET statement_timeout = 100",
        "DO 'BEGIN PERFORM pg_sleep(30); EXCEPTION WHEN query_canceled THEN END'", "SELECT 7")
    check(after == "7", "after a commit, a cancel ends the session")
