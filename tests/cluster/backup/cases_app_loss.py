"""hactl app fails when the primary's machine is lost, also while it sends rows."""
import concurrent.futures
import pathlib

from cases_app_life import pg_dump, with_app
from cases_open import typed
from harness import check, scenario, wait_for

TIMEOUT_S = 100  # the kernel alone would retransmit for 15 minutes
ROWS = "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^COPY .*stdin'"


@scenario
def a_load_and_a_script_fail_when_the_primary_loses_power(run):
    nodes = with_app(run, 3)
    primary = run.lab.wait_primary()
    node = next(n for n in nodes if n is not primary)
    primary.sql("CREATE TABLE t AS SELECT 7 AS n; ALTER TABLE t OWNER TO shop", database="shop")
    dump = pg_dump(primary, "shop")
    pathlib.Path(node.dir, "head").write_bytes(dump[:dump.index(b"\n7\n") + 1])
    rows = f"while :; do seq 50000; sleep 0.2; done | cat {{}} - | timeout {TIMEOUT_S} hactl app"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(typed, node, f"{rows.format('head')} load shop -", 1)
        script = pool.submit(typed, node, f"{rows.format('')} psql shop -- -Xc 'COPY t FROM stdin'",
                             2, PGPASSWORD="secret")
        wait_for("both to send rows", lambda: load.done() or primary.sql(ROWS) == "2")
        primary.power_off()
        check("The live database is unchanged" in load.result(), load.result())
        script.result()
    primary.start()
    run.lab.wait_healthy()
