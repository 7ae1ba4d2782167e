"""Disks that differ, standbys that lag, other programs' files, and clusters without a reserve."""
import concurrent.futures
import contextlib
import os
import shutil
import signal
import time

import advice
import clusters
import lab as labs
from accidentlab import FREE_MB, FULL, Cluster, outcome, rows, situation, sort
from harness import check, only_full, scenario, wait_for

of_cluster = situation(has_plain=False)
without_reserve = situation(has_plain=False, env={"HA_STATEMENT_RESERVE": "off"})
ANY_ERROR = (FULL, "cut", "no login", "57P01", "25006")


def rewrite_fails(site, *free_mb):
    site.sparse_table(FREE_MB + 150)
    site.begin(*free_mb)
    site.expect(FULL, "VACUUM FULL big")
    check("the standby" in site.said, site.said)
    site.check_unharmed()


@of_cluster
def one_small_standby(site):
    rewrite_fails(site, 1500, 1500, FREE_MB)


@of_cluster
def two_small_standbys(site):
    rewrite_fails(site, 1500, FREE_MB, FREE_MB)


@situation(has_plain=False, env={"HA_SYNC": "on"})
def unequal_disks(site):
    rewrite_fails(site, 800, 700, 350)


@of_cluster
def small_standbys_that_replay_later(site):
    site.sparse_table(FREE_MB + 150)
    site.begin(1500, FREE_MB, FREE_MB)
    for node in site.nodes[1:]:
        node.sql("SELECT pg_wal_replay_pause()")
    site.expect(FULL, "VACUUM FULL big")
    for node in site.nodes[1:]:
        node.sql("SELECT pg_wal_replay_resume()")
    site.check_unharmed()


@of_cluster
def small_inserts_beside_small_standbys(site):
    site.table(0)
    site.begin(1500, FREE_MB, FREE_MB)
    site.fill()
    site.check_unharmed(wiki_may_get=[FULL])


@contextlib.contextmanager
def foreign_file(site, node):
    """Another program takes all that is or becomes free, for two minutes at most."""
    path = f"{site.disk(node)}/foreign"

    def write(f):
        for _ in range(1200):
            with contextlib.suppress(OSError):
                f.write(bytes(10 << 20))
            if not os.path.exists(path):
                return
            time.sleep(0.1)
    with open(path, "wb", buffering=0) as f, concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(write, f)
        try:
            wait_for("a full disk", lambda: shutil.disk_usage(site.disk(node)).free < 1 << 20)
            yield
        finally:
            os.unlink(path)


@of_cluster
def a_foreign_file_moves_the_primary_to_where_room_is(site):
    n1, _, n3 = site.nodes
    site.begin(FREE_MB, 200, 900)
    with foreign_file(site, n1):
        site.primary = site.lab.wait_successor(n1)
        check(site.primary is n3, f"{site.primary.name} has taken over")
        site.bystander.wait_writing()
        check(n1.agent.alive(), "the agent has ended")
        check("nearly full" in advice.wait_finding(site.lab, "stepped_down")["text"], "the cause")
    site.lab.wait_healthy()
    site.check_unharmed(wiki_may_get=ANY_ERROR, may_end=[n1])
    advice.follow(site.lab, "stepped_down",
                  after=lambda _: advice.paste(site.lab, "hactl switchover n1"))


@scenario
def a_full_standby_stays_down_and_votes(run):
    with Cluster(run) as site:
        _, n2, n3 = site.nodes
        site.begin(1200, 1200, 700)
        # Only replay ends a server for want of room. A WAL receiver that fails is started again.
        n3.sql("SELECT pg_wal_replay_pause()")
        site.sparse_table(200)
        lsn = site.sql("SELECT pg_current_wal_flush_lsn()")
        wait_for("n3 to receive", lambda: n3.sql(
            f"SELECT pg_last_wal_receive_lsn() >= '{lsn}'") == "t")
        with foreign_file(site, n3):
            n3.sql("SELECT pg_wal_replay_resume()", check=False)
            wait_for("n3 to stay down", lambda: advice.findings(n2, "standby_full"), 90, 0.5)
            check(not site.bystander.errors, f"wiki has noticed: {site.bystander.errors}")
            n_ends = n3.log_text().count("ev=server_gone")
            n2.kill_agent(signal.SIGSTOP)  # so that the change needs the vote of n3
            try:
                wait_for("a change of the log", lambda: site.lab.hactl("pause").returncode == 0)
            finally:
                n2.kill_agent(signal.SIGCONT)
            check(n3.agent.alive(), "the agent has ended")
            check(n3.log_text().count("ev=server_gone") == n_ends, "PostgreSQL was started again")
            wait_for("the pause to end", lambda: site.lab.hactl("resume").returncode == 0)
        site.lab.wait_healthy()
        advice.wait_over(site.lab, "standby_full")


@of_cluster
def a_commit_that_waits_stays_unanswered(site):
    site.table(0)
    site.begin()
    receivers = [node.process("walreceiver") for node in site.nodes[1:]]
    with contextlib.closing(site.connect()) as session, \
            concurrent.futures.ThreadPoolExecutor(1) as pool:
        check(outcome(session, "BEGIN", f"INSERT INTO big {rows(40)}") == "ok", "the INSERT")
        site.wait_replayed()
        try:
            for receiver in receivers:
                receiver.kill(signal.SIGSTOP)
            commit = pool.submit(outcome, session, "COMMIT")
            wait_for("the commit to wait", lambda: site.sql(
                "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query = 'COMMIT'"))
            for node in reversed(site.nodes):
                site.leave(node, 50)
            labs.let_pass(3)
            check(not commit.done() and site.sql("SELECT count(*) FROM big") == "0", "it went on")
        finally:
            for receiver in receivers:
                receiver.kill(signal.SIGCONT)
        check(commit.result(60) == "ok", "the commit has failed")
    for node in site.nodes:
        site.leave(node, FREE_MB)
    site.check_unharmed(wiki_may_get=[FULL])


@of_cluster
def a_failover_while_all_disks_are_full(site):
    old = site.primary
    site.table(0)
    site.begin()
    site.fill()
    site.lab.cut(old)
    old.kill_agent()
    site.primary = site.lab.wait_successor(old)
    site.lab.heal()
    old.start()
    site.lab.wait_healthy()
    site.door.wait_right()
    site.check_unharmed(wiki_may_get=ANY_ERROR, may_end=[old])


@only_full
def a_repository_that_is_off(run):
    """No segment is closed early meanwhile. Rows stop in the end, and go on when it is back."""
    repository = f"{run.dir}/repository"
    os.mkdir(repository)
    shutil.chown(repository, "postgres")
    with Cluster(run, env={"HA_BACKUP": repository, "HA_BACKUP_DRILL_EVERY": "0"}) as site:
        site.wait_status("Backup: last successful")
        site.table(0)
        site.begin()
        os.chmod(repository, 0)
        site.fill()
        wait_for("no time limit", lambda: site.sql("SHOW archive_timeout") == "0", 120, 1)
        os.chmod(repository, 0o755)
        wait_for("the time limit", lambda: site.sql("SHOW archive_timeout") == "1min", 180, 1)
        site.bystander.wait_writing(180)
        site.check_unharmed(wiki_may_get=[FULL])


@without_reserve
def without_a_reserve_a_sort_moves_no_primary(site):
    site.begin(200, FREE_MB, FREE_MB)
    site.expect("ok", "BEGIN", f"DECLARE c SCROLL CURSOR FOR {rows(165)}", "MOVE ALL IN c",
                "SELECT pg_sleep(6)", "COMMIT")
    site.expect(FULL, sort(3000))
    advice.wait_finding(site.lab, "statement_lacked_room")
    site.check_unharmed(wiki_may_get=[FULL])
    advice.follow(site.lab, "statement_lacked_room",  # the note would end after 15 minutes
                  after=lambda _: advice.paste(site.lab, "hactl restart n1"))
    check(site.sql("SHOW ha_fence.statement_reserve") == "-1", "the command has set no reserve")


@situation(has_plain=False, env={"HA_STATEMENT_RESERVE": "off"}, file_system="ext4")
def without_a_reserve_full_standbys_are_rebuilt(site):
    """Replay never reaches the abort, so only a new copy helps."""
    site.sparse_table(500)
    site.begin(900, 150, 150)
    site.expect("ok", "BEGIN", "ALTER TABLE big ALTER i TYPE bigint", "ROLLBACK")

    def full_standbys():
        """If its WAL receiver is the first to lack space, a standby is rebuilt automatically."""
        return [n for n in site.nodes[1:] if "rule=372" not in n.log_text()]
    wait_for("the advice to rebuild each full standby", lambda: all(
        f"hactl reinit {n.name}" in site.lab.hactl("status").stdout for n in full_standbys()), 90)
    for node in full_standbys()[:-1]:
        advice.paste(site.lab, f"hactl reinit {node.name} --wait")
    if full_standbys():
        advice.follow(site.lab, "standby_full")
    clusters.wait_settled(site.lab)
    site.check_unharmed(wiki_may_get=ANY_ERROR, may_end=site.nodes[1:])


@only_full
def unknown_room_refuses_nothing_and_is_told(run):
    """A tmpfs without a limit has no size."""
    lab = run.cluster(nodes=1, start=False)
    node = lab.nodes[0]
    node.power_on()
    node.exec("mount", "-t", "tmpfs", "-o", "mode=755,size=0", "tmpfs", f"{node.dir}/data")
    lab.start()
    lab.wait_primary().sql(f"CREATE TABLE big AS {rows(10)}")
    advice.follow(lab, "room_unknown", before=lambda _: lab.hactl(
        "settings", "set", "HA_STATEMENT_RESERVE=off", check=True))


@scenario
def a_reserve_that_the_disk_cannot_hold_is_refused_at_the_start(run):
    node = run.cluster(nodes=1, start=False).nodes[0]
    node.power_on()
    node.exec("mount", "-t", "tmpfs", "-o", "mode=755,size=900m", "tmpfs", f"{node.dir}/data")
    node.start(HA_STATEMENT_RESERVE="1GB")
    node.wait_logged("too large for a disk of 900 MB")
