"""A second site: two real clusters, and between them 50 ms and 1 % loss."""
import functools
import glob
import os
import re
import shutil
import signal
import time

import clusters
import harness
import lab as labs
from advice import follow
from bouncers import READ_PORT
from gateways import GatewayLab
from harness import check, only_full, scenario, wait_for
from sites import (LOSS, Sites, hactl, mark, marks, on, reason, rules, switch,
                   takes_no_writes, wait_following, wait_rule)

REWOUND = "ev=postgres_done rewind"
SENDERS = ("SELECT host(client_addr), ssl, slot_name FROM pg_stat_replication JOIN pg_stat_ssl"
           " USING (pid) JOIN pg_replication_slots ON active_pid = pid"
           " WHERE slot_name !~ '^hawser'")


def following(run, n_a, n_b, **env):
    """Both clusters, the second following. The first base backup meets losses only with --full."""
    s = Sites(run, n_a, n_b, env)
    s.connect(LOSS if run.is_full else 0)
    s.a.start()
    s.b.start()
    primary = s.a.wait_healthy()
    leader = wait_following(s.b, primary)
    s.connect()
    mark(primary, "first", *s.b.nodes)
    return s, primary, leader


def rewinds(lab):
    return sum(n.log_text().count(REWOUND) for n in lab.nodes)


@scenario
def sites_change_roles(run):
    """A switchover under writers loses nothing; a failover says what it loses; the rest rejoins."""
    s, primary, leader = following(run, 1, 2)
    other = next(n for n in s.b.nodes if n is not leader)
    wait_for("one sender, with TLS and the slot",
             lambda: primary.sql(SENDERS) == f"{leader.ip}|t|other_site")
    takes_no_writes(s.b)
    wait_for("the other standby to get reads", lambda: other.http("/replica")[0] == 200)
    codes = [n.http(path)[0] for n in (leader, other)
             for path in ("/standby-leader", "/leader", "/primary", "/replica")]
    check(codes == [200, 200, 503, 503, 503, 503, 503, 200], f"Patroni's checks: {codes}")
    check(leader.metric("patroni_standby_leader") == 1, "patroni_standby_leader")
    check("a standby cluster" in hactl(s.b, "status", status=5), "hactl status")  # two members
    hactl(s.b, "leader", status=1)
    check(reason(s.b, "promote-cluster", "--force") == "other_site_has_primary", "two primaries")
    check(reason(s.b, "promote-cluster", "--after", "1:0/100") == "wrong_last_record",
          "a made-up last record")

    writers = run.writers(s.a, threads=2)
    promoted = switch(s.a, s.b)
    acks = writers.stop()
    gone = labs.lost(acks, s.b)
    check(not gone, f"{len(gone)} of {len(acks)} acknowledged writes are lost")
    wait_following(s.a, promoted)
    mark(promoted, "second", primary)
    check(rewinds(s.a) == 0, "data were rewound after a planned switchover")
    check("promote-cluster" in hactl(s.b, "audit"), "the promotion is not audited")

    s.cut()
    mark(promoted, "lost")
    wait_rule(s.a, 778)
    said = hactl(s.a, "promote-cluster", status=4)
    check("loses what the other site wrote" in said and "last responded" in said, said)
    takes_no_writes(s.a)
    follow(s.a, "site_not_followed", after=lambda _: check(
        "loses what" in hactl(s.a, "promote-cluster", "--force"), "the loss is not said"))
    mark(primary, "third")
    s.connect()
    wait_rule(s.a, 787)  # nothing but a person fences the other site

    follow(s.a, "both_sites_write", after=lambda _: hactl(s.b, "demote-cluster"))
    leader = wait_rule(s.b, 780)
    takes_no_writes(s.b)
    check("lost" in marks(leader) and rewinds(s.b) == 0, "writes were given up without --force")
    hactl(s.b, "demote-cluster", "--force")
    wait_following(s.b, primary)
    mark(primary, "fourth", *s.b.nodes)
    check(rewinds(s.b) > 0 and "done clone" not in leader.log_text().rpartition(REWOUND)[2],
          "the standby leader was not rewound")
    for n in s.b.nodes:
        check(sorted(marks(n)) == ["first", "fourth", "second", "third"], f"{n.name}: {marks(n)}")


@scenario
def a_demotion_that_leaves_wal_unarchived_fails_and_can_be_canceled(run):
    archive = repository_of(run)
    s, primary, _ = following(run, 1, 1, POSTGRESQL_CONF=(
        f"archive_mode=on|archive_command=cp %p {archive}/%f"))
    os.chmod(archive, 0)
    mark(primary, "last")
    last = primary.sql("SELECT pg_walfile_name(pg_switch_wal())")
    said = hactl(s.a, "demote-cluster", status=1)
    takes_no_writes(s.a)
    check("promote-cluster --after" in said, f"no command accepts the gap: {said}")
    os.chmod(archive, 0o755)
    hactl(s.a, *re.search(r"hactl (promote-cluster --force .*)", said)[1].split())
    wait_for(f"{last} to be archived", lambda: os.path.exists(f"{archive}/{last}"))
    wait_following(s.b, primary)
    check("last" in marks(switch(s.a, s.b)), "a write is lost")


@scenario
def a_commit_that_only_the_second_site_has_is_discarded_only_by_force(run):
    s, primary, leader = following(run, 3, 1, HA_SYNC="off")
    clusters.wait_settled(s.a)
    senders = primary.sql("SELECT string_agg(pid::text, ' ') FROM pg_stat_replication"
                          f" WHERE client_addr <> '{leader.ip}'")
    primary.sql(f"COPY (SELECT WHERE false) TO PROGRAM 'kill -STOP {senders}'")
    mark(primary, "only", leader)
    primary.power_off()
    successor = s.a.wait_successor(primary)
    check("only" not in marks(successor), "the failover has lost nothing")
    wait_rule(s.b, 781, 30)
    check("only" in marks(leader) and rewinds(s.b) == 0, "a commit was undone without --force")
    hactl(s.b, "demote-cluster", "--force")
    wait_following(s.b, successor)
    mark(successor, "second", leader)


@only_full
def failovers_at_both_sites(run):
    """A standby cluster follows the other's failover, and replaces its leader; with HA_SYNC."""
    s, primary, leader = following(run, 3, 3, HA_SYNC="on")
    wait_for("the slot on the other site's standbys", lambda: all(n.sql(
        "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'other_site'") == "1"
        for n in s.a.nodes + s.b.nodes), every=0.5)
    clusters.wait_settled(s.a)
    writers = run.writers(s.a, threads=2)
    primary.power_off()
    successor = s.a.wait_successor(primary)
    wait_for("the leader to see it", lambda: rules(s.b)[leader] == 781 or
             leader.status()["site"]["timeline"] > 1, 90, every=0.3)
    if rules(s.b)[leader] == 781:  # it has received a commit that no standby has confirmed
        hactl(s.b, "demote-cluster", "--force")
    wait_following(s.b, successor)
    wait_for("readiness", lambda: s.b.hactl("status").returncode == 0, every=0.5)
    leader.power_off()
    second = wait_following(s.b, successor)
    leader.start()
    primary.start()
    mark(successor, "second", *s.b.nodes)
    wait_following(s.b, successor)
    check("is the standby leader" in hactl(s.b, "switchover", leader.name), "hactl switchover")
    check(wait_following(s.b, successor) is leader, f"{second.name} has not handed over")
    takes_no_writes(s.b)
    s.a.wait_healthy()
    promoted = switch(s.a, s.b)
    check(not labs.lost(writers.stop(), s.b), "acknowledged writes are lost")
    clusters.wait_commits(s.b, "held")
    wait_following(s.a, promoted)
    mark(promoted, "third")
    back = switch(s.b, s.a)
    check("third" in marks(back), "a write is lost on the way back")
    wait_following(s.b, back)


@only_full
def only_hactl_changes_the_role(run):
    """Neither a stale environment nor pg_promote() promotes or demotes a cluster."""
    s, primary, leader = following(run, 1, 1)
    logged = len(leader.log_text())
    check(leader.sql("SELECT pg_promote(false)") == "t", "pg_promote() is not taken")
    wait_for("the server's end", lambda: takes_no_writes(s.b) or
             "ev=postgres_kill " in leader.log_text()[logged:])
    wait_following(s.b, primary)

    leader.stop_agent()
    leader.start(STANDBY_OF="")
    wait_rule(s.b, 783)
    takes_no_writes(s.b)
    leader.stop_agent()
    leader.start(STANDBY_OF=None)
    wait_following(s.b, primary)

    hactl(s.a, "demote-cluster")
    hactl(s.a, "promote-cluster", "--force")  # the switchover is called off
    mark(primary, "again", leader)
    wait_following(s.b, primary)

    switch(s.a, s.b)
    wait_following(s.a, leader)
    for n in (primary, leader):  # their environments still have the roles of the first day
        n.stop_agent()
        n.start()
    mark(s.b.wait_primary(), "second", primary)
    takes_no_writes(s.a)

    leader.stop_agent()
    shutil.rmtree(f"{leader.dir}/data/state")
    leader.start()
    wait_rule(s.b, 785)
    leader.stop_agent()
    leader.start(STANDBY_OF="")
    check("second" in marks(s.b.wait_primary()), "the promoted data are gone")


@only_full
def strangers_are_refused(run):
    """Without HA_OTHER_SITE or the other's CA nothing is copied, and the status says why."""
    s = Sites(run, 1, 1)
    primary, leader = s.a.nodes[0], s.b.nodes[0]
    s.b.write_secret("cluster", os.urandom(24).hex())
    s.connect(0)
    primary.start(HA_OTHER_SITE="")
    s.a.wait_primary()
    leader.start()  # only the first of its problems in a row is logged
    check(reason(s.a, "demote-cluster") == "no_other_site", "demoted for nobody")

    def says(text):
        wait_for(text, lambda: text in s.b.hactl("status").stdout, every=0.3,
                 saw=lambda: leader.status()["site"])
        check(re.search(f"ev=other_site.*{text}", leader.log_text()), f"the log lacks {text}")
        check(not os.path.exists(f"{leader.pgdata}/PG_VERSION"), "it has data")
    says("certificate verify failed")
    with open(f"{run.dir}/ca.crt", "w", encoding="ascii") as f:
        f.write(s.a.hactl("ca", check=True).stdout)
    leader.stop_agent()
    leader.start(HA_TLS_CA_FILE=f"{run.dir}/ca.crt")
    says("pg_hba.conf")
    primary.stop_agent()
    primary.start(HA_OTHER_SITE=None)
    wait_following(s.b, primary)


@only_full
def follows_an_archive(run):
    """STANDBY_OF=archive: from a base backup on, over a new timeline, and to a promotion."""
    archive = f"{run.dir}/archive"
    os.mkdir(archive)
    os.chmod(archive, 0o777)
    s = Sites(run, 2, 2)
    s.a.env["POSTGRESQL_CONF"] = (f"archive_mode=on|archive_command=cp %p {archive}/new-%f && "
                                  f"mv {archive}/new-%f {archive}/%f")
    s.b.env.update(STANDBY_OF="archive",
                   POSTGRESQL_CONF=f"restore_command=sleep 0.25 && cp {archive}/%f %p")  # like S3
    s.a.start()
    s.b.start()
    primary = s.a.wait_healthy()
    leader = wait_rule(s.b, 784)
    leader.stop_agent()
    standby = next(n for n in s.a.nodes if n is not primary)
    standby.stop_agent()  # the data of a standby that has stopped are a base backup
    shutil.rmtree(leader.pgdata, ignore_errors=True)
    labs.run("cp", "-a", standby.pgdata, leader.pgdata)
    standby.start()
    leader.start()

    def archived(node, word):
        mark(node, word)
        node.sql("SELECT pg_switch_wal()")
        wait_for(f"'{word}' to come through the archive",
                 lambda: all(word in marks(n) for n in on(s.b)), 120, every=0.5)
    archived(primary, "first")
    wait_rule(s.b, 776)
    hactl(s.a, "switchover", standby.name)
    archived(standby, "second")
    wait_for("the timeline on record", lambda: leader.status()["site"]["timeline"] == 2)
    takes_no_writes(s.b)
    check("restore_hangs" not in leader.log_text(), "a slow archive is taken for one that hangs")
    for n in s.a.nodes:
        n.power_off()
    check("an unknown amount" in hactl(s.b, "promote-cluster", "--force"), "the loss is not said")
    mark(s.b.wait_primary(), "third", *s.b.nodes)


def repository_of(run):
    path = f"{run.dir}/repository"
    os.mkdir(path)
    shutil.chown(path, "postgres", "postgres")
    return path


def wait_backup(node):
    def backups():
        return node.status().get("backups", {})
    wait_for("a backup", lambda: "backup" in backups(), 180, every=0.5, saw=backups)
    check(backups()["backup"]["is_good"] and "verify" not in backups(), f"backups: {backups()}")


def archived(repository, node, name):
    return glob.glob(f"{repository}/archive/{node.status()['cluster_id']}/*/*/{name}-*")


def demote(lab, repository):
    """It fails if, and only if, the archive lacks the last write. -> what it has printed"""
    primary = lab.wait_primary()
    mark(primary, "last")
    last = primary.sql("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    done = lab.hactl("demote-cluster", "--timeout", "120", seconds=240)
    said = done.stdout + done.stderr
    check(done.returncode == ("was not archived" in said), f"{done.returncode}: {said}")
    check(archived(repository, primary, last) or
          "was not archived" in said and "ev=archive_hole" in primary.log_text(),
          f"{last} is not archived, and nobody says so: {said}")
    lsn = re.search(r"WAL from (\S+)/(\S+) onward was not archived", said)
    if lsn:
        name = f"{last[:8]}{int(lsn[1], 16):08X}{int(lsn[2], 16) >> 20:08X}"
        check(not archived(repository, primary, name) and f"--after {int(last[:8], 16)}:"
              f"{lsn[1]}/{int(lsn[2], 16) + 0x28:X}" not in said, f"a false alarm: {said}")
    return said


@only_full
def backups_gateways_and_a_reader_go_through_a_demotion(run):
    """A demoted site keeps no WAL for its archive, and serves reads; promoted, it backs up anew."""
    repository = repository_of(run)
    s = Sites(run, 2, 1, {"HA_BACKUP": repository, "HA_LEASE_MS": "6000"},
              functools.partial(GatewayLab, readers=1, bouncers=1))
    s.b.env["POSTGRESQL_CONF"] = "max_wal_senders=80"  # as readers make it
    s.connect(0)
    s.a.start()
    s.b.start()
    primary, pgpool, bouncer = s.a.wait_healthy(), s.a.gateways[0], s.a.bouncers[0]
    s.a.start_gateways()
    wait_following(s.b, primary)
    wait_backup(primary)
    check(reason(s.b, "backup") == "no_repository", "a backup of a standby cluster")
    mark(primary, "first")

    primary.process("archiver").kill(signal.SIGSTOP)
    begun = time.monotonic()
    said = demote(s.a, repository)
    check(time.monotonic() - begun >= 10, "the demotion has not waited for the archiver")
    far = switch(s.a, s.b, said)
    wait_backup(far)
    # Senders move the slots of the standby leader. Only another voter shows what its agent keeps.
    if wait_following(s.a, far) is not primary:
        hactl(s.a, "switchover", primary.name)
        check(wait_following(s.a, far) is primary, "the standby leader has not handed over")
    for word in ("second", "third", "fourth"):
        mark(far, word, *s.a.nodes)
        lsn = far.sql("SELECT pg_switch_wal()")
    far.sql("CHECKPOINT")
    for n in s.a.nodes:
        wait_for(f"{n.name} to release the other site's WAL", lambda n=n: n.sql(
            f"SELECT coalesce(bool_and(restart_lsn >= '{lsn}'), true) FROM pg_replication_slots"
            " WHERE slot_name ~ '^hawser'") == "t", 60, every=0.5,
            saw=lambda n=n: n.sql("SELECT slot_name, restart_lsn FROM pg_replication_slots"))
    check("backups" not in primary.status(), "backups become overdue at a standby cluster")
    everybody = {n.ip for n in s.a.nodes}

    def serve_reads():
        wait_for("Pgpool to read from all", lambda: pgpool.readers() == everybody
                 and sum(map(pgpool.is_attached, s.a.nodes)) == 1
                 and s.a.views()[0] == 0, 90, every=0.5, saw=pgpool.nodes)
        wait_for("a read through Pgpool", lambda: "fourth" in marks(pgpool), every=0.3)
        wait_for("PgBouncer to read from all", lambda: bouncer.hosts(READ_PORT) == everybody)
        wait_for("PgBouncer's writers to wait", bouncer.is_holding)
    serve_reads()
    for gateway in (pgpool, bouncer):
        gateway.stop_agent()
        logged = len(gateway.log_text())
        gateway.start(HA_WAIT_MS=600_000)
        wait_for(f"{gateway.name} to start without a primary",
                 lambda g=gateway, at=logged: "hapool: start: " in g.log_text()[at:], 60)
    serve_reads()

    primary = switch(s.b, s.a, demote(s.b, repository))
    for gateway in (pgpool, bouncer):
        gateway.wait_right()
        mark(gateway, gateway.name, *s.a.nodes)
    wait_backup(primary)
    check("replayed to" in hactl(s.a, "backups", "drill"), "the drill")
    check("no WAL is missing" in hactl(s.a, "backups", "verify"), "the archive")

    # A segment far ahead, and so a hole after the next backup.
    path = max(archived(repository, primary, "0" + "?" * 23))
    name = os.path.basename(path)
    os.link(path, f"{os.path.dirname(path)}/{name[:16]}{int(name[16:24], 16) + 99:08X}{name[24:]}")
    check("after that backup the WAL archive is missing" in hactl(s.a, "backups", "init"),
          "a first backup hides a hole after it")


@only_full
def follows_the_repository_of_backups(run):
    """The commands of docs/guide/disaster-recovery.md for an archive that HA_BACKUP fills."""
    repository = repository_of(run)
    s = Sites(run, 1, 2)
    s.a.env["HA_BACKUP"] = repository
    s.a.start()
    primary = s.a.wait_healthy()
    wait_backup(primary)
    page = harness.read(f"{harness.ROOT}/docs/guide/disaster-recovery.md")
    page = page.replace("/mnt/backups", repository)
    page = page.replace("=ID", f"={primary.status()['cluster_id']}")
    s.b.env.update(STANDBY_OF="archive", POSTGRESQL_CONF=re.search(
        r"^POSTGRESQL_CONF=(.*)$", page, re.M)[1].replace(
            "/usr/lib/hawser", f"{os.path.dirname(s.a.writer_path)}/../../tools/habackup"))
    s.b.start()
    leader = wait_rule(s.b, 784)
    leader.stop_agent()
    labs.run("install", "-d", "-o", "postgres", "-m", "700", leader.pgdata)
    labs.run("runuser", "-u", "postgres", "--", "env", f"PGDATA={leader.pgdata}", "sh", "-c",
             re.search(r"^pgbackrest .*$", page, re.M)[0], cwd="/")
    leader.start()
    mark(primary, "first")
    primary.sql("SELECT pg_switch_wal()")
    wait_for("the row to come through the repository",
             lambda: all("first" in marks(n) for n in s.b.nodes), 180, every=0.5)
    primary.power_off()
    hactl(s.b, "promote-cluster", "--force")
    mark(s.b.wait_primary(), "second", *s.b.nodes)


@only_full
def no_restart_is_pending_for_a_value_of_the_other_site(run):
    """No restart lowers it while the cluster follows. A higher declared value is pending."""
    both = Sites(run, 1, 1)
    both.a.env["POSTGRESQL_CONF"] = "max_connections=300"
    both.connect(loss=0)
    both.a.start()
    primary = both.a.wait_primary()
    both.b.start()
    mark(primary, "copied", *both.b.nodes)
    check("was restarted" not in hactl(both.b, "restart", "--pending"), "a restart in vain")
    check("restart --pending" not in both.b.hactl("status").stdout, "the status asks for a restart")
    hactl(both.b, "settings", "set", "max_connections=301")
    hactl(both.b, "restart", "--pending")
    check(both.b.nodes[0].sql("SHOW max_connections") == "301", "a higher value was not pending")


@only_full
def a_promotion_goes_by_the_codes_of_its_refusals(run):
    """It reads no sentence, so tests/cluster/api/reworded can run it."""
    s, primary, leader = following(run, 1, 1)
    check(reason(s.b, "promote-cluster", "--force") == "other_site_has_primary", "two primaries")
    primary.power_off()
    wait_rule(s.b, 778)
    check(reason(s.b, "promote-cluster") == "needs_force", "no --force is asked for")
    said = hactl(s.b, "promote-cluster", "--force")
    check(re.search(r" 1:[0-9A-F]+/[0-9A-F]+\b", said), f"the position is not said: {said}")
    mark(leader, "second")
