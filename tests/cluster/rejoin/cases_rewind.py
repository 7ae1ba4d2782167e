"""A rewind finds the WAL since the last common checkpoint, however much that is."""
from cases_diverged import lose, pair, rows
from harness import scenario, wait_for
from rejoinlab import Since, check_same, wait_back

SPREAD_AND_OVERTAKEN = """SELECT checkpoint_lsn - redo_lsn > 4 << 20
    AND pg_current_wal_lsn() - redo_lsn > 23 << 20 FROM pg_control_checkpoint()"""


def write_segment(primary):
    primary.sql("INSERT INTO filler SELECT generate_series(1, 5000)", "SELECT pg_switch_wal()")


@scenario
def a_rewind_needs_no_reserve_after_a_crash_between_slow_checkpoints(run):
    """One checkpoint spans several segments and the next is under way. The successor recycles."""
    lab = pair(run, POSTGRESQL_CONF="wal_keep_size=0|max_wal_size=32MB|min_wal_size=2MB|"
                                    "checkpoint_completion_target=0.5")
    old, new = lab.databases
    old.sql("CREATE TABLE filler (i int)")

    def write_until(sql):
        wait_for(sql, lambda: write_segment(old) or old.sql(sql) == "t", 120, every=0.3)
    write_until(SPREAD_AND_OVERTAKEN)
    lose(lab, *rows(3))
    for _ in range(3):
        write_segment(new)
        new.sql("CHECKPOINT")
    log = Since(old)
    old.start()
    wait_back(lab, old)
    log.check_rewound()
    check_same(lab)
