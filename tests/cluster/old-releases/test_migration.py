"""What any release has stored opens with today's programs. A state below level 9 is migrated."""
import pathlib

import pytest

import clusters
import furnished
import lab as labs
import mixed
import release
from harness import ROOT, wait_for

BEFORE_LEVEL_9 = release.RELEASES["0.4.0"]
MIGRATED = 9  # LEVEL_OLDEST_RUN
EXIT_LEVEL = 3
SHORT_GRACE = {"HA_BOOT_GRACE_MS": "5000"}


def writable(lab):
    return [n for n in lab.nodes
            if n.init and n.sql("SELECT NOT pg_is_in_recovery()", check=False) == "t"]


def wait_served(lab, standbys):
    """Asked by SQL, because the lab cannot read the status of every release."""
    def streams(node):
        return node.init and node.sql("SELECT status FROM pg_stat_wal_receiver",
                                      check=False) == "streaming"
    wait_for(f"a primary and {standbys} standbys", lambda: (
        len(writable(lab)) == 1 and sum(bool(streams(n)) for n in lab.nodes) == standbys), 120)


def found(run, commit, started=3, **env):
    lab = run.cluster(failover="auto", start=False, env={**SHORT_GRACE, **env})
    release.use(lab, release.tree(commit))
    for node in lab.nodes[:started]:
        node.start()
    wait_served(lab, started - 1)
    return lab


def write(run, lab):
    return run.writers(lab, threads=mixed.WRITERS, seconds=mixed.WRITERS_S)


def cut_power_and_update(lab):
    for node in lab.nodes:
        if node.init:
            node.power_off()
    release.use(lab, ROOT)


def rule_of(node):
    return next(m["rule"] for m in node.status()["members"] if m["is_self"])


def check_goes_on(lab, writers):
    clusters.wait_settled(lab)
    assert mixed.level_is(lab, MIGRATED)
    mixed.release_level(lab, mixed.LEVEL)
    writers.wait_acks(labs.boottime_ns())
    clusters.no_two_primaries_and_none_lost(writers, lab)


@pytest.mark.parametrize("commit", [
    pytest.param(commit, id=name) for name, commit in release.RELEASES.items()])
def test_a_cluster_opens_after_a_power_cut_under_writes(place, commit):
    lab = furnished.found(place, release.tree(commit))
    labels, cluster_id = furnished.backups(lab), lab.nodes[0].status()["cluster_id"]
    writers = write(place, lab)
    cut_power_and_update(lab)

    lab.start()
    mixed.wait_whole(lab)
    assert lab.nodes[0].status()["cluster_id"] == cluster_id
    furnished.check_whole(lab, labels)
    mixed.fail_over(lab, writers)
    check_goes_on(lab, writers)
    lab.hactl("backups", "drill", check=True, seconds=240)
    assert furnished.backups(lab) == labels, "the restored backup is not that of the release"


def test_a_cluster_from_before_the_levels_opens_after_a_power_cut_under_writes(place):
    """That build has neither stored settings nor backups, so the first backup is today's."""
    lab = found(place, release.FIRST, HA_SYNC="on", POSTGRESQL_CONF="work_mem=8MB")
    system = "SELECT system_identifier FROM pg_control_system()"
    identifier, writers = lab.nodes[0].sql(system), write(place, lab)
    cut_power_and_update(lab)

    lab.env["HA_BACKUP"] = furnished.make_repository(place)
    lab.start()
    assert mixed.wait_whole(lab).sql(system, "SHOW work_mem") == f"{identifier}\n8MB"
    assert "the first primary" in lab.hactl("history", check=True).stdout
    furnished.wait_first_backup(lab)
    mixed.fail_over(lab, writers)
    check_goes_on(lab, writers)
    lab.hactl("backups", "drill", check=True, seconds=240)


def test_an_interrupted_migration_continues_without_a_member_and_then_refuses_its_old_agent(place):
    lab = found(place, BEFORE_LEVEL_9, HA_SYNC="on")
    n1, n2, n3 = lab.nodes
    old, writers = n3.haagent, write(place, lab)
    mixed.hactl_does(lab, "level", "hold")
    cut_power_and_update(lab)

    n1.start()
    wait_for("the migration to wait for a majority", lambda: rule_of(n1) == 279)
    assert not n1.postmaster(check=False)
    assert lab.refusal("pause") == "level_too_low"
    assert n1.status()["advice"]["steps"][0]["action"] == "update"
    n2.start()
    wait_for("a leader", lambda: any(map(mixed.leads_raft, (n1, n2))))
    cut_power_and_update(lab)
    n1.start()
    n2.start()
    writers.wait_acks(labs.boottime_ns(), seconds=120)

    new, n3.haagent = n3.haagent, old
    agent = n3.start()
    assert labs.ends(agent, 60) and agent.returncode == EXIT_LEVEL
    n3.haagent = new
    n3.start()
    check_goes_on(lab, writers)


def test_a_member_that_has_never_started_does_not_block_the_migration(place):
    lab = found(place, BEFORE_LEVEL_9, started=2, HA_SYNC="on")
    writers = write(place, lab)
    cut_power_and_update(lab)
    for node in lab.nodes[:2]:
        node.start()
    writers.wait_acks(labs.boottime_ns(), seconds=120)
    lab.nodes[2].start()
    check_goes_on(lab, writers)


def test_the_only_machine_that_is_left_is_recovered_and_then_migrated(place):
    lab = found(place, BEFORE_LEVEL_9)
    n1 = lab.nodes[0]
    n1.sql("CREATE TABLE kept AS SELECT 1")
    cut_power_and_update(lab)
    n1.start()
    wait_for("the migration to wait for a majority", lambda: rule_of(n1) == 279)
    dead = ",".join(n.ip for n in lab.nodes[1:])
    wait_for("the recovery", lambda: lab.hactl(
        "recover", n1.ip, "--force", "--dead", dead, seconds=120).returncode == 0, 60, every=1)
    assert lab.wait_primary(n1).sql("SELECT count(*) FROM kept") == "1"
    assert n1.status()["level"]["in_force"] == MIGRATED


@pytest.mark.parametrize("commit", [BEFORE_LEVEL_9, release.FIRST], ids=["heard", "not heard"])
def test_nobody_replaces_a_primary_that_still_runs_the_old_release(place, commit):
    """That primary acknowledges commits that no standby gets. Later agents cannot hear one of the
    first build, so they raise the level without it."""
    lab = found(place, commit, HA_SYNC="off")
    n1, *standbys = lab.nodes
    writers = write(place, lab)
    release.use(lab, ROOT)
    for node in standbys:
        node.stop_agent()
        node.start()
    if commit == release.FIRST:
        wait_for("the level", lambda: standbys[0].status()["level"]["in_force"] == MIGRATED, 60)
    else:
        wait_for("both to wait", lambda: all(rule_of(n) == 278 for n in standbys))
        writers.wait_acks(labs.boottime_ns())
    labs.let_pass(15)
    assert not set(writable(lab)) & set(standbys)

    n1.stop_agent()
    n1.start()
    check_goes_on(lab, writers)


@pytest.mark.parametrize("commit", [BEFORE_LEVEL_9, release.FIRST])
def test_a_damaged_state_is_refused_and_left_as_it_is(place, commit):
    """A start is still counted in `durable`, and copies the record in `vote` to its second slot."""
    lab = found(place, commit)
    node = lab.nodes[0]
    cut_power_and_update(lab)
    state = pathlib.Path(node.dir, "data/state")
    for name in "durable", "log":
        path = state / name
        whole = path.read_bytes()
        damaged = bytearray(whole)
        for at in range(60, len(whole), 4096):  # `durable` has a copy in each block
            damaged[at] ^= 0xff
        path.write_bytes(damaged)
        kept = {state / n: (state / n).read_bytes() for n in (name, "log", "state")}

        said, agent = len(node.log_text()), node.start()
        assert labs.ends(agent, 30) and agent.returncode == 1
        assert f"state/{name}" in node.log_text()[said:]
        assert kept == {path: path.read_bytes() for path in kept}
        path.write_bytes(whole)
    lab.start()
    clusters.wait_settled(lab)
