"""Readers: database nodes without a vote (docs/guide/read-replicas.md). With --full, 32 nodes."""
import json
import signal

from bouncers import READ_PORT
from gatewaylab import SHARED, audit, claim, drop_shared, new_lab
from gateways import BALANCED, labs
from harness import alone, check, scenario

LOGIN_S = 600
SMALL = f"shared_buffers=8MB|max_connections=50|autovacuum=off|authentication_timeout={LOGIN_S}"
UNFLUSHED = "SELECT count(*) FROM pg_stat_replication WHERE flush_lsn < '{}' OR flush_lsn IS NULL"


def member(asked, node):
    return next(m for m in asked.status()["members"] if m["address"] == node.ip)


def wait_whole(lab):
    """All stream, and the primary's agent has the kinds that the lab lists."""
    def condition():
        primary = lab.wait_healthy(600)
        status = primary.status()
        kinds = {m["address"]: m.get("is_reader", False) for m in status["members"]}
        return (kinds == {n.ip: n.is_reader for n in lab.nodes}
                and status["readiness"]["is_ready"] and primary)
    return labs.wait_for("the cluster to be whole", condition, 300, every=0.5)


def patient_traffic(lab):
    """Pgpool logs a client in at every server, one after the other. Clients that give up meanwhile
    and try again only add to that work, until no login gets through."""
    return lab.traffic(lab.gateways[0].ip, wait_ms=1000 * LOGIN_S)


def wait_reads(lab):
    """Both kinds of gateway lead to every reader."""
    readers = {n.ip for n in lab.nodes if n.is_reader}
    lab.gateways[0].wait_right(120)
    labs.wait_for("PgBouncer to lead to the readers",
                  lambda: readers <= lab.bouncers[0].hosts(READ_PORT), 60)
    traffic = patient_traffic(lab)
    for ip in readers:
        traffic.wait("R", 0, host=ip, seconds=180)
    audit(lab, traffic)


def they_are_shown(lab, primary, readers):
    status = json.loads(lab.hactl("status", "--json", check=True).stdout)
    shown = {m["address"] for m in status["members"]
             if m["role"] == "reader" and m["state"] == "streaming"}
    check(shown == {n.ip for n in readers}, f"hactl shows these readers: {shown}")
    check(primary.metric("hawser_readers_heard") == len(readers), "the metric misses a reader")
    check(member(readers[0], readers[1])["state"] == "not watched", "readers hear each other")
    called = readers[0].exec("ss", "-Htn", "dst", readers[1].ip).stdout
    check(not called, f"readers are connected: {called}")
    names = primary.sql("SHOW synchronous_standby_names")
    check(names.count("hawser_") == len(lab.nodes) - len(readers) - 1, f"commits wait for {names}")
    refused = lab.hactl("switchover", readers[0].ip, "--force")
    check(refused.returncode != 0 and "is a reader" in refused.stderr, refused.stderr)


def one_that_has_more_is_rewound(lab, old, reader):
    """The primary is cut off with a reader, which so gets WAL that no voter has."""
    rest = [n for n in lab.nodes if n not in (old, reader)]
    old.sql("CREATE TABLE lonely (n int)")
    lsn = old.sql("SELECT pg_current_wal_lsn()")
    labs.wait_for("all to have the table", lambda: old.sql(UNFLUSHED.format(lsn)) == "0")
    writer = lab.client_popen(
        labs.PSQL, "-h", old.ip, "-U", "postgres", "-c", "SET synchronous_commit = local", "-c",
        "DO $$ BEGIN LOOP INSERT INTO lonely SELECT generate_series(1, 50); COMMIT;"
        " PERFORM pg_sleep(0.05); END LOOP; END $$")
    lab.cut(old, rest)
    lab.cut(reader, rest)
    new = lab.wait_successor(old)
    check(not new.is_reader, f"the reader {new.name} took over")
    writer.kill()
    lab.heal()
    wait_whole(lab)
    reader.wait_logged("rule=374")
    return new


@scenario
def a_login_through_pgpool_may_be_as_slow_as_with_many_readers(run):
    """A reader that stands still for 7 s takes the place of 25 on a starved machine."""
    claim(a_login_through_pgpool_may_be_as_slow_as_with_many_readers)
    lab = new_lab(run, nodes=1, readers=1, lease_ms=6000, pgpool_env=BALANCED,
                  env={"HA_SICK_MS": "0", "POSTGRESQL_CONF": SMALL})
    run.labs.append(lab)
    lab.up()
    lab.start()
    lab.wait_healthy()
    lab.create_ledger()
    lab.start_gateways()
    lab.gateways[0].wait_right()
    lab.nodes[1].kill_postmaster(signal.SIGSTOP)
    traffic = patient_traffic(lab)
    labs.wait_for("a login to begin", lambda: lab.nodes[1].exec(
        "ss", "-Htn", "sport", "5432", "dst", lab.gateways[0].ip).stdout)
    labs.let_pass(7)
    lab.nodes[1].kill_postmaster(signal.SIGCONT)
    traffic.wait("R", 0, host=lab.nodes[1].ip)
    check(not traffic.lines("r"), f"reads have failed: {traffic.lines('r')}")


@alone
def readers_serve_reads_follow_a_failover_and_become_voters(run):
    """Copied, shown, behind both gateways, rewound; one changes places with a voter."""
    claim(readers_serve_reads_follow_a_failover_and_become_voters)
    n_voters, n_readers = (7, 25) if run.is_full else (3, 2)
    lab = SHARED["lab"] = new_lab(
        run, nodes=n_voters, readers=n_readers, bouncers=1, failover="auto", lease_ms=4000,
        pgpool_env=BALANCED,
        env={"HA_SYNC": "quorum", "HA_LOG_LEVEL": "info", "POSTGRESQL_CONF": SMALL})
    lab.is_kept = True
    lab.up()
    lab.start()
    readers = lab.nodes[n_voters:]
    primary = wait_whole(lab)
    lab.create_ledger()
    lab.start_gateways()
    wait_reads(lab)
    they_are_shown(lab, primary, readers)
    primary = one_that_has_more_is_rewound(lab, primary, readers[0])
    wait_reads(lab)

    # The environment of one member is a declaration; a deploy would go on with the others.
    voter = next(n for n in lab.nodes[:n_voters] if n is not primary)
    identity = member(primary, readers[1])["id"]
    lab.primary_ip, voter.is_reader, readers[1].is_reader = primary.ip, True, False
    voter.stop_agent()
    voter.start()
    wait_whole(lab)
    check(member(primary, readers[1])["id"] == identity, "the new voter is another member")
    lab.hactl("switchover", readers[1].ip, "--force", check=True)
    check(wait_whole(lab) is readers[1], "the new voter is not the primary")
    lab.is_kept = False
    drop_shared()
