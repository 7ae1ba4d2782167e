"""A second failover while a standby fetches the first segment of the new timeline."""
import os

from clusters import labs
from harness import check, only_full
from rejoinlab import cluster, unstall, wait_replayed


@only_full
def a_last_mile_continues_a_segment_that_was_half_fetched(run):
    lab = cluster(run, failover="auto", lease_ms=4000, env={"HA_LOG_LEVEL": "info"})
    n1, n2, n3 = lab.databases
    n1.sql("SELECT pg_switch_wal()", "CREATE TABLE t (i int)",
           "CREATE TABLE filler AS SELECT generate_series(1, 150000)")
    wait_replayed(lab)
    segment = n1.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")[8:]
    n3.exec("nft", "add table inet stall; add chain inet stall c { type filter hook input"
            f" priority 0; }}; add rule inet stall c ip saddr {n2.ip} tcp sport 5432"
            " limit rate over 500 kbytes/second drop")
    lab.hactl("tags", "set", n2.name, "priority=900", check=True)
    n1.power_off()
    lab.wait_primary(n2)
    labs.wait_for("n3 to begin the segment again",
                  lambda: os.path.exists(f"{n3.pgdata}/pg_wal/00000002{segment}"))
    n2.sql(*[f"INSERT INTO t VALUES ({i})" for i in range(15)])
    n2.kill_postmaster()
    unstall(n3)
    n3.wait_logged("ev=segment_completed")
    labs.wait_for("a primary with all rows",
                  lambda: lab.wait_primary().sql("SELECT count(*) FROM t") == "15")
    check("PANIC" not in n3.log_text() and "last_mile_failed" not in n3.log_text(),
          "the half segment was in the way")
