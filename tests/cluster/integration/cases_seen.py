"""With synchronous replication, nothing that a client or a publisher was told is lost silently."""
import signal

from clusters import labs
from harness import check, only_full, scenario, wait_for
from cases_sync import cluster


def wait_guarantee(lab, text):
    wait_for(f"hactl guarantee to say: {text}", lambda: text in lab.hactl("guarantee").stdout,
             every=0.3, saw=lambda: lab.hactl("guarantee").stdout)


@scenario
def a_subscription_confirms_only_what_a_standby_has(run):
    """With PostgreSQL's default options. The publisher is another database of the same server.

    Its slot must not become a failover slot, which would send nothing while the standbys are cut.
    """
    lab = cluster(run, "quorum", env={"POSTGRESQL_CONF": "wal_level=logical",
                                      "HA_FAILOVER_SLOTS": "requested"})
    primary = lab.wait_primary()
    primary.sql("CREATE DATABASE shop", "CREATE TABLE t (n int)")
    primary.sql("CREATE TABLE t (n int)", "CREATE PUBLICATION p FOR TABLE t",
                "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", database="shop")
    primary.sql("CREATE ROLE feed SUPERUSER LOGIN PASSWORD 'feed'",
                f"CREATE SUBSCRIPTION s CONNECTION 'host={primary.ip} dbname=shop user=feed"
                " password=feed' PUBLICATION p WITH (create_slot = false, copy_data = false)")
    for n in 1, 2:
        primary.sql("ALTER SUBSCRIPTION s SET (synchronous_commit = off)")  # its worker rereads it
        cut_standbys(lab, primary)
        lsn = primary.sql("SET synchronous_commit = local", f"INSERT INTO t VALUES ({n})",
                          "SELECT pg_current_wal_lsn()", database="shop")
        wait_for("the worker to wait", lambda: primary.sql(
            "SELECT pid FROM pg_stat_activity JOIN pg_stat_subscription USING (pid)"
            " WHERE wait_event = 'SyncRep'"))
        confirmed = f"SELECT bool_or(confirmed_flush_lsn >= '{lsn}') FROM pg_replication_slots"
        check(primary.sql(confirmed) == "f", "the publisher was told of a row that no standby has")
        primary.exec("nft", "delete table inet lag")
        wait_for("the row", lambda n=n: primary.sql("SELECT max(n) FROM t") == str(n))
    wait_guarantee(lab, "every commit is stored on")


def cut_standbys(lab, primary):
    primary.exec("nft", "add table inet lag; add chain inet lag c { type filter hook output"
                 " priority 0; }; add rule inet lag c tcp sport 5432 ip daddr {"
                 + ",".join(n.ip for n in lab.databases if n is not primary) + "} drop")


def waiting_commit(lab, primary, *statements):
    """-> (psql, the pid of its backend)"""
    psql = lab.client_popen(labs.PSQL, "-Xh", primary.ip, "-U", "postgres",
                            *(word for s in statements for word in ("-c", s)))
    return psql, wait_for("the commit to wait", lambda: primary.sql(
        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query = "
        f"$${statements[-1]}$$"))


@scenario
def a_commit_whose_wait_is_cancelled_stays_invisible_until_the_standbys_have_it(run):
    """By its client, by a superuser, by a timeout, or by its client's end. A stop does not wait."""
    lab = cluster(run, "strict", env={"POSTGRESQL_CONF": "max_prepared_transactions=2"})
    primary = lab.wait_primary()
    primary.sql("CREATE TABLE pay (id int PRIMARY KEY)", *(
        s for i in (1, 2)
        for s in ("BEGIN", f"INSERT INTO pay VALUES ({i})", f"PREPARE TRANSACTION '{i}'")))
    cut_standbys(lab, primary)
    timeouts = "SELECT set_config(name, '1s', false) FROM pg_settings WHERE name IN " \
        "('statement_timeout', 'transaction_timeout', 'client_connection_check_interval')"
    psql, _ = waiting_commit(lab, primary, timeouts, "INSERT INTO pay VALUES (3)")
    psql.kill()
    for how, *statements in (
            ("cancel", "COMMIT PREPARED '1'"), ("terminate", "COMMIT PREPARED '2'"),
            ("cancel", "INSERT INTO pay VALUES (4)"), ("terminate", "INSERT INTO pay VALUES (5)"),
            ("", "SET statement_timeout = '3s'",  # a transaction_timeout would turn it off
             "DO 'BEGIN INSERT INTO pay VALUES (6); COMMIT; END'")):
        psql, pid = waiting_commit(lab, primary, *statements)
        if how:
            primary.sql(f"SELECT pg_{how}_backend({pid})")
        check(psql.wait(timeout=60) != 0, f"{statements} is acknowledged")
        check(primary.sql("SELECT count(*) FROM pay") == "0", f"{how} {statements}: a row is shown")
    primary.exec("nft", "delete table inet lag")
    wait_for("all commits", lambda: primary.sql("SELECT count(*) FROM pay") == "6")
    wait_for("their backends to end", lambda: primary.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^(COMMIT|INSERT|DO)'") == "0")
    after = primary.sql(
        "INSERT INTO pay VALUES (7)", "SET statement_timeout = 100",
        "DO 'BEGIN PERFORM pg_sleep(30); EXCEPTION WHEN query_canceled THEN END'", "SELECT 7")
    check(after == "7", "after a commit, a cancel ends the session")

    for n in lab.databases:
        if n is not primary:
            n.sql("SELECT pg_wal_replay_pause()")
    psql, _ = waiting_commit(lab, primary, "SET synchronous_commit = remote_apply",
                             "INSERT INTO pay VALUES (8)")
    primary.stop_agent()
    check(psql.wait(timeout=60) != 0, "a wait that a shutdown ends is acknowledged")
    check("database system is shut down" in primary.log_text() and
          "ev=postgres_kill" not in primary.log_text(), "the server did not stop in order")


@only_full
def a_session_with_remote_apply_outlasts_standbys_that_do_not_replay(run):
    """The replay of one is paused, and that of the other hangs. They count again afterwards."""
    lab = cluster(run, "on")
    primary = lab.wait_primary()
    paused, hung = (n for n in lab.databases if n is not primary)
    paused.sql("SELECT pg_wal_replay_pause()")
    startup = hung.process("startup")
    startup.kill(signal.SIGSTOP)
    psql, _ = waiting_commit(lab, primary, "SET synchronous_commit = remote_apply",
                             "CREATE TABLE pay (id int)")
    psql.wait(timeout=60)
    wait_guarantee(lab, "ASYNCHRONOUS")
    check(primary.sql("SET synchronous_commit = remote_apply", "INSERT INTO pay VALUES (1)",
                      "SELECT count(*) FROM pay") == "1", "the session cannot write")
    startup.kill(signal.SIGCONT)
    wait_guarantee(lab, "every commit is stored on")
