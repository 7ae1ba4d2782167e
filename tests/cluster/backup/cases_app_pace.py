"""hactl app load and --finish wait for a standby that is behind, but not for one that is stuck."""
import concurrent.futures
import signal
import time

from cases_app_life import as_shop, with_app
from cases_app_restore import interrupt, names
from cases_open import says, typed
from harness import check, scenario, wait_for

LAG = "SELECT max(pg_current_wal_lsn() - replay_lsn)::int8 >> 20 FROM pg_stat_replication"
ROWS = "CREATE TABLE orders AS SELECT g, repeat('x', 900) FROM generate_series(1, 120000) g"
TABLES = "DO $$BEGIN FOR i IN 1..300 LOOP " \
         "EXECUTE format('CREATE TABLE t%s (i serial PRIMARY KEY)', i); END LOOP; END$$"


def with_dump(run, statement):
    n1, n2, n3 = with_app(run, 3)
    as_shop(n1, statement)
    typed(n1, "hactl app dump shop >dump")
    wait_for("the replay", lambda: n1.sql(LAG) == "0")
    return n1, n2, n3


@scenario
def a_load_waits_for_a_slow_standby_and_not_for_a_stuck_one(run):
    n1, n2, n3 = with_dump(run, ROWS)
    slow, lags = n2.process("startup"), []
    n3.sql("SELECT pg_wal_replay_pause()")
    of_slow = f"{LAG} WHERE application_name ~ '{n2.ip.replace('.', '.?')}$'"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(typed, n1, "hactl app load shop dump")
        while not load.done():
            slow.kill(signal.SIGSTOP)
            time.sleep(1.2)
            lags.append(int(n1.sql(of_slow)))
            slow.kill(signal.SIGCONT)
            time.sleep(0.1)
        load.result()
    n3.sql("SELECT pg_wal_replay_resume()")
    run.note(f"the slow standby's lags in MB: {lags}")
    check(max(lags) < 30, f"the slow standby was {max(lags)} MB behind")
    check(as_shop(n1, "SELECT count(*), (SELECT relallvisible > 0 FROM pg_class "
                  "WHERE relname = 'orders') FROM orders") == "120000|t", "rows, or not frozen")


@scenario
def a_load_does_not_wait_again_and_again_for_a_standby_that_stays_behind(run):
    n1, _, n3 = with_dump(run, TABLES)
    run.hactl("tags", "set", n3.name, "delay=1s")
    wait_for("the delay", lambda: n3.sql("SHOW recovery_min_apply_delay") == "1s")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(typed, n1, "timeout 300 hactl app load shop dump")
        while not load.done():
            n1.sql("SELECT pg_logical_emit_message(true, 'busy', repeat('x', 30000))")
        load.result()
    check(as_shop(n1, "SELECT count(*) FROM t300") == "0", "the last table is missing")


@scenario
def an_interrupted_finish_leaves_nothing_to_switch_back_to(run):
    n1, n2, _ = with_dump(run, TABLES)
    typed(n1, "hactl app load shop dump")
    n1.sql("CREATE DATABASE shop_before_20200101_000000")
    replay = n2.process("startup")

    def kill():
        typed(n1, "kill -KILL $(cat pid)")
        replay.kill(signal.SIGCONT)
    replay.kill(signal.SIGSTOP)
    interrupt(n1, n1, "hactl app restore shop --finish", "SELECT pg_sleep", kill,
              128 + signal.SIGKILL)
    says(n1, "nothing to undo", "hactl app restore shop --undo", 4)
    typed(n1, "hactl app restore shop --finish")
    check(names(n1) == ["shop", "shop_before_20200101_000000"], names(n1))
