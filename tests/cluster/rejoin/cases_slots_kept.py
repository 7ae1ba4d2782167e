"""With HA_FAILOVER_SLOTS=all, every logical slot follows the primary, and no change is missed."""
import re
import signal

from cases_slots_at_risk import LOGICAL, need_failover_slots, replication_command
from clusters import labs
from harness import check, scenario, wait_for
from rejoinlab import Since, cluster, fail_over, wait_ready

CREATE = "SELECT pg_create_logical_replication_slot('{}', 'test_decoding'{})"
COPIES = ("SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots"
          " WHERE slot_type = 'logical' AND NOT temporary AND invalidation_reason IS NULL")


def changes(node, slot, verb="peek"):
    return node.sql(f"SELECT data FROM pg_logical_slot_{verb}_changes('{slot}', NULL, NULL)")


def numbers(text):
    return [int(n) for n in re.findall(r"INSERT: n\[integer\]:(\d+)", text)]


def wait_copies(lab, names):
    lab.wait_healthy()
    for node in lab.nodes:
        wait_for(f"{node.name} to have all slots",
                 lambda n=node: n.sql(COPIES) == " ".join(sorted(names)), 30,
                 saw=lambda n=node: n.sql(COPIES))
    wait_ready(lab)


def switch_over(lab):
    new = next(n for n in lab.nodes if n is not lab.primary())
    lab.hactl("switchover", new.ip, check=True)
    return lab.wait_primary(new)


def start_reader(lab, slot, options="", gateway=None):
    primary = lab.primary()
    to = gateway or primary
    reader = lab.client_popen(
        f"{labs.BIN}/pg_recvlogical", "--start", "--no-loop", "-S", slot, "-f",
        f"{lab.dir}/{slot}.txt", "-d", f"host={to.ip} port={to.sql_port} user={lab.user}"
        f" dbname=postgres passfile={lab.dir}/secrets/pgpass options='{options}'")
    wait_for("the reader to stream", lambda: primary.sql(
        "SELECT pid FROM pg_stat_replication"
        " WHERE application_name = 'pg_recvlogical' AND state = 'streaming'"))
    return reader


@scenario
def slots_that_nobody_reads_survive_a_switchover_a_reboot_and_a_failover(run):
    """Before each change of the primary, one more slot is created at the last moment."""
    need_failover_slots()
    lab = cluster(run, failover="auto", env=LOGICAL)
    primary = lab.primary()
    primary.sql("CREATE TABLE t (n int)", CREATE.format("by_sql", ""),
                "SELECT pg_copy_logical_replication_slot('by_sql', 'copied')")
    replication_command(lab, "CREATE_REPLICATION_SLOT by_command LOGICAL test_decoding")
    primary.sql("INSERT INTO t VALUES (0)")
    wanted = {name: [0] for name in ("by_sql", "copied", "by_command")}

    def reboot(old):
        old.stop_agent(120)
        return lab.wait_successor(old)

    def lose_power(old):
        old.power_off()
        return lab.wait_successor(old)
    for n, move in enumerate((lambda _old: switch_over(lab), reboot, lose_power), 1):
        wait_copies(lab, wanted)
        old = primary
        old.sql(CREATE.format(f"late_{n}", ""), f"INSERT INTO t VALUES ({n})")
        wanted = {name: [*wanted.get(name, []), n] for name in (*wanted, f"late_{n}")}
        primary = move(old)
        got = {name: numbers(changes(primary, name)) for name in wanted}
        check(got == wanted, f"after move {n}: {got}")
        if n > 1:
            old.start()
    wait_copies(lab, wanted)
    primary.sql("SELECT pg_drop_replication_slot('copied')")
    wait_copies(lab, set(wanted) - {"copied"})


@scenario
def a_slot_from_before_the_setting_is_copied_where_its_reader_has_stopped(run):
    """The reader stops during an open transaction, and the table's columns change afterwards."""
    need_failover_slots()
    lab = cluster(run, env={"HA_FAILOVER_SLOTS": "requested",
                            "POSTGRESQL_CONF": "wal_level=logical|max_prepared_transactions=5"})
    old = lab.primary()
    old.sql("CREATE TABLE t (n int)", "CREATE TABLE u (n int)", CREATE.format("old", ""))
    for n in range(4):  # at each possible restart position, some transaction is open
        old.sql(f"BEGIN; INSERT INTO u VALUES ({n}); PREPARE TRANSACTION 'p{n}'",
                *([f"COMMIT PREPARED 'p{n - 1}'"] if n else []), "SELECT pg_log_standby_snapshot()")
        changes(old, "old", "get")
    old.sql("INSERT INTO t VALUES (10)", "ALTER TABLE t ADD m int", "COMMIT PREPARED 'p3'",
            "INSERT INTO t VALUES (11)")
    wanted = changes(old, "old")
    lab.hactl("settings", "set", "hawser.failover_slots=all", check=True)
    wait_copies(lab, ["old"])
    got = changes(switch_over(lab), "old")
    check(numbers(got) == [10, 3, 11] and got == wanted, got)


@scenario
def a_two_phase_slot_delivers_the_same_on_the_next_primary(run):
    """Two transactions are prepared, and the reader has received only the first of them."""
    need_failover_slots()
    lab = cluster(run, env={"POSTGRESQL_CONF": "wal_level=logical|max_prepared_transactions=5"})
    old = lab.primary()
    old.sql("CREATE TABLE t (n int)", CREATE.format("prepared", ", twophase => true"),
            "BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'read'")
    check(numbers(changes(old, "prepared", "get")) == [1], "PREPARE is not decoded")
    old.sql("BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'unread'")
    wait_copies(lab, ["prepared"])
    new = switch_over(lab)
    new.sql("COMMIT PREPARED 'read'", "COMMIT PREPARED 'unread'")
    got = changes(new, "prepared")
    check(numbers(got) == [2] and got.count("COMMIT PREPARED") == 2, got)


@scenario
def a_switchover_does_not_wait_for_a_reader_that_confirms_nothing(run):
    need_failover_slots()
    lab = cluster(run, env=LOGICAL)
    old = lab.primary()
    old.sql("CREATE TABLE t (n int)", CREATE.format("feed", ""))
    reader = start_reader(lab, "feed", "-c wal_sender_timeout=0", lab.gateways[0])
    try:
        reader.send_signal(signal.SIGSTOP)
        old.sql("INSERT INTO t VALUES (1)")
        log = Since(old)
        new = switch_over(lab)
        log.wait("database system is shut down|ev=stop_cut")
        check(not log.said("ev=hold_forced"), "the gateway has waited for the stream to end")
        check(numbers(changes(new, "feed")) == [1], "the unconfirmed change is gone")
    finally:
        reader.kill()


@scenario
def no_reader_gets_a_change_that_a_failover_can_lose(run):
    """The standbys get no WAL, and synchronized_standby_slots lists none of them."""
    def streamed():
        return numbers(labs.run("cat", f"{lab.dir}/feed.txt", check=False).stdout)
    need_failover_slots()
    lab = cluster(run, failover="auto", env=LOGICAL)
    old = lab.primary()
    old.sql("CREATE TABLE t (n int)", CREATE.format("polled", ""), CREATE.format("feed", ""),
            "INSERT INTO t VALUES (1)")
    wait_copies(lab, ["feed", "polled"])
    reader = start_reader(lab, "feed")
    wait_for("the first change", lambda: streamed() == [1])
    receivers = [n.process("walreceiver") for n in lab.nodes if n is not old]
    try:
        for receiver in receivers:
            receiver.kill(signal.SIGSTOP)
        old.sql("SET synchronous_commit = local", "INSERT INTO t VALUES (2)")
        wait_for("an empty list", lambda: old.sql("SHOW synchronized_standby_slots") == "", 90)
        polled = old.sql("SET statement_timeout = '2s'", "SELECT data FROM"
                         " pg_logical_slot_get_changes('polled', NULL, NULL)", check=False)
        check(not polled and streamed() == [1], f"polled: {polled}, streamed: {streamed()}")
        for receiver in receivers:
            receiver.kill(signal.SIGCONT)
        wait_for("the stream to continue", lambda: streamed() == [1, 2])
        check(numbers(changes(fail_over(lab, old), "polled")) == [1, 2], "a change is missing")
    finally:
        reader.kill()
