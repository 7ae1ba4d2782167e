"""Upgrades that are made."""
import glob
import os
import re
import shutil

import clusters
import lab as labs
import upgradelab as up
from gateways import GatewayLab
from harness import Missing, Skip, check, only_full, scenario, wait_for
from upgradelab import NEW, OLD, says, upgrade


def replaced_one_at_a_time(lab):
    """From setting its old data aside until it streams, no other standby does the same."""
    spans = []
    for n in lab.databases[1:]:
        text = n.log_text()
        text = text[text.rindex("\n", 0, text.index("rule=756")) + 1:]
        spans.append((text.split()[0], re.search(r"^(\S+) .*a standby, streaming", text, re.M)[1]))
    spans.sort()
    check(all(a[1] <= b[0] for a, b in zip(spans, spans[1:])), f"copied together: {spans}")


@scenario
def three_members_are_upgraded_under_a_writer(run):
    """The commands of docs/guide/upgrades.md; no write is lost, and the old data stay until
    told."""
    lab = up.cluster(run, failover="auto")
    n1, n2, _ = lab.nodes
    n1.alter_system("work_mem = '7MB'", reload=False)
    n1.sql("CREATE TABLE documents (body text)",
           "ALTER TABLE documents ALTER body SET STORAGE EXTERNAL",
           "INSERT INTO documents SELECT repeat('x', 100000) FROM generate_series(1, 20)")
    sums, sysid = up.checksums(n1), n1.status()["sysid"]
    writers = run.writers(lab, threads=2)

    says(upgrade(lab, NEW, "--check"), "has passed all checks")
    said = upgrade(lab, NEW)
    says(said, "can no longer be undone", "updated the extension citext in the database shop")
    check(up.wait_whole(lab, NEW, sums) is n1, "the primary has moved")
    writers.wait_acks(labs.boottime_ns())
    acks = writers.stop()
    check({a.host for a in acks} == {n1.ip}, "another member acknowledged writes")
    check(not labs.lost(acks, lab), "acknowledged writes are lost")
    system = n1.sql("SELECT system_identifier FROM pg_control_system()")
    check(n2.status()["sysid"] == system != sysid, "the new system identifier is not recorded")
    check(n1.sql("SHOW work_mem") == "7MB", "ALTER SYSTEM was not carried over")
    check(n1.sql("SHOW ha_fence.lease_file").endswith("/lease"), "the new server has no fence")
    check(n1.sql("SELECT count(*) FROM pg_stats WHERE tablename = 'item'", database="shop") == "4",
          "there are no statistics")
    wait_for("a TOAST table, which has lost its counters, to be vacuumed", lambda: n1.sql(
        "SELECT pg_stat_get_vacuum_count(reltoastrelid) FROM pg_class"
        " WHERE relname = 'documents'") == "1", 60)
    replaced_one_at_a_time(lab)

    says(upgrade(lab, "--undo", status=4), "can no longer be undone")
    says(lab.hactl("status").stdout, "its disk space, run: hactl upgrade --finish")
    says(lab.hactl("audit").stdout, "/hawser/upgrade", "can no longer be undone")
    check(n2.metric("hawser_upgrade_unfinished") == 1, "no metric tells of the old data")
    check(all(n.has_old_data() for n in lab.nodes), "old data were removed unasked")
    upgrade(lab, "--finish")
    wait_for("the old data to go", lambda: not any(n.has_old_data() for n in lab.nodes))

    clusters.wait_settled(lab)
    n1.power_off()
    check(up.checksums(lab.wait_successor(n1)) == sums, "the successor has other data")


@only_full
def clients_of_pgbouncer_wait_through_an_upgrade(run):
    """None of them gets an error, and all their rows are there."""
    lab = up.cluster(run, nodes=2, kind=GatewayLab, gateways=0, bouncers=1,
                     env={"HA_PAUSE_MS": "30000"})
    lab.bouncers[0].env["HA_WAIT_MS"] = "600000"
    lab.start_gateways()
    load = lab.bouncers[0].load()
    load.wait_all()
    upgrade(lab, NEW)
    load.wait_all()
    load.stop()
    check(lab.primary().major() == NEW, "nothing was upgraded")
    check(not load.errors and not load.lost(), f"lost {load.lost()}; {load.errors[:3]}")
    run.note(f"{load.transactions} transactions; the longest wait was {load.stall_ms():.0f} ms")


@only_full
def tablespaces_and_a_mounted_data_directory_with_synchronous_commits(run):
    """In copy mode; a member that is away meanwhile, and one with a new disk, follow later."""
    lab = up.cluster(run, is_data_mounted=True, failover="auto", env={"HA_SYNC": "quorum"})
    n1, n2, n3 = lab.nodes
    space = f"{run.dir}/space"
    os.mkdir(space)
    for n in lab.nodes:
        os.mkdir(f"{n.dir}/space")
        n.exec("sh", "-c", f"chown postgres: {n.dir}/space && mount --bind {n.dir}/space {space}")
    n1.sql(f"CREATE TABLESPACE far LOCATION '{space}'",
           "CREATE TABLE far TABLESPACE far AS SELECT generate_series(1, 999)", database="shop")
    sums = up.checksums(n1)
    wait_for("n3 to have it", lambda: "far" in n3.sql(up.TABLES, database="shop"))
    n3.stop_agent()
    wait_for("n3 to be missed", lambda: not n2.status()["members"][2]["is_fresh"])
    says(upgrade(lab, NEW, status=4), "n3 does not respond")

    says(upgrade(lab, NEW, "--mode", "copy", "--force"), "HA_SYNC=quorum, applications must wait")
    says(upgrade(lab, "--finish", status=4), "not every member runs the new version")
    n3.start()
    up.wait_whole(lab, NEW, sums)
    clusters.wait_commits(lab, "held")
    check(all(n.has_old_data() for n in lab.nodes), "old data were removed unasked")
    upgrade(lab, "--finish")
    wait_for("the old data to go", lambda: not any(
        n.has_old_data() or [d for d in os.listdir(f"{n.dir}/space") if d.startswith(f"PG_{OLD}")]
        for n in lab.nodes))
    up.wait_whole(lab, NEW, sums)


@only_full
def an_empty_member_takes_the_version_of_the_primary(run):
    """Not the newest one; the agent's restart keeps a secret that was given as a value."""
    lab = up.cluster(run)
    n3 = lab.nodes[2]
    sums = up.checksums(lab.primary())
    n3.power_off()
    labs.run("rm", "-r", f"{n3.dir}/data")
    n3.start(HA_PG_MAJOR=NEW, HA_CLUSTER_SECRET_FILE="", HA_CLUSTER_SECRET=lab.secret("cluster"))
    up.wait_whole(lab, OLD, sums)


def last_backup(node):
    return node.status().get("backups", {}).get("backup", {})


@only_full
def from_13_to_15_with_a_reader_and_backups(run):
    """The reader is copied too; the new data get a backup, with nothing of the old ones in it."""
    repository = f"{run.dir}/repository"
    os.mkdir(repository)
    shutil.chown(repository, "postgres", "postgres")
    lab = up.cluster(run, nodes=2, readers=1, old=13, new=15, is_data_mounted=True,
                     env={"HA_BACKUP": repository, "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    n1, _, reader = lab.nodes
    sums = up.checksums(n1)
    first = wait_for("the first backup", lambda: last_backup(n1), 120, every=0.5)
    upgrade(lab, 15)
    up.wait_whole(lab, 15, sums)
    check(reader.is_reader and reader.has_old_data(), "the reader has not kept its old data")
    wait_for("a backup of the new data", lambda: last_backup(n1).get("job", 0) > first["job"] and
             last_backup(n1)["is_good"], 180, every=0.5, saw=lambda: last_backup(n1))
    with open(max(glob.glob(f"{repository}/backup/*/*F/backup.manifest")), encoding="utf-8") as f:
        manifest = f.read()
    check('db-version="15"' in manifest and "pg_data/.hawser.before-upgrade/" not in manifest,
          "a restored cluster would believe that it has data from before an upgrade")
    says(lab.hactl("backups", "drill", check=True, seconds=240).stdout, "replayed to")


@only_full
def in_clone_mode_the_old_data_stay_whole(run):
    """On XFS; on a file system without reflinks the check refuses."""
    if not shutil.which("mkfs.xfs"):
        raise Missing("xfsprogs is not installed")
    lab = up.make(f"{run.dir}/c0", nodes=2)
    run.labs.append(lab)
    lab.up()
    n1, n2 = lab.nodes
    disk = f"{run.dir}/xfs"
    labs.run("mkfs.xfs", "-q", "-d", f"file,name={disk},size=1g")
    for n in lab.nodes:
        n.power_on()
    n2.exec("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", f"{n2.dir}/data")
    if n1.exec("mount", "-o", "loop", disk, f"{n1.dir}/data", check=False).returncode != 0:
        raise Skip("this kernel mounts no XFS")
    lab.start()
    clusters.wait_settled(lab).sql("CREATE DATABASE shop")
    n1.sql(*up.SHOP, database="shop")
    sums, path = up.checksums(n1), n1.sql("SELECT pg_relation_filepath('item')", database="shop")

    lab.hactl("switchover", n2.name, check=True)
    clusters.wait_settled(lab)
    says(upgrade(lab, NEW, "--mode", "clone", "--check", status=1), "clone")
    lab.hactl("switchover", n1.name, check=True)
    clusters.wait_settled(lab)
    upgrade(lab, NEW, "--mode", "clone")
    up.wait_whole(lab, NEW, sums)
    old = f"{n1.side('before-upgrade')}/data"
    check("shared" in n1.exec("filefrag", "-v", f"{old}/{path}").stdout, "no block is shared")
    before = n1.exec("md5sum", f"{old}/{path}").stdout
    n1.sql("DELETE FROM item", "CHECKPOINT", database="shop")
    check(n1.exec("md5sum", f"{old}/{path}").stdout == before, "a write has changed the old data")


@only_full
def from_15_to_18(run):
    """18 has checksums by default, and these data have none."""
    lab = up.cluster(run, nodes=2, new=18)
    sums = up.checksums(lab.primary())
    upgrade(lab, 18)
    up.wait_whole(lab, 18, sums).sql("CREATE TABLE afterwards ()")


@scenario
def full_standbys_are_upgraded_only_with_consent(run):
    """A copy must take longer than the 3 s for which a primary waits for a missing standby."""
    lab = up.make(f"{run.dir}/c0", failover="auto",
                  env={"HA_SYNC": "quorum", "HA_CLONE_RATE": "40M"})
    run.labs.append(lab)
    lab.up()
    for n in lab.nodes[1:]:
        n.power_on()
        n.exec("mount", "-t", "tmpfs", "-o", "size=600m,mode=755", "tmpfs", f"{n.dir}/data")
    lab.start()
    primary = clusters.wait_settled(lab)
    says(upgrade(lab, NEW, "--check"), "cannot log in until", "has passed all checks")
    primary.sql("CREATE TABLE filler WITH (fillfactor = 10) AS"
                " SELECT repeat('x', 420) FROM generate_series(1, 32000)", "CHECKPOINT",
                seconds=120)
    wait_for("the standbys to fill up", lambda: sum(
        m["disk_free"] < 320 << 20 for m in primary.status()["members"]) == 2, 120)

    says(upgrade(lab, NEW, status=1), "not enough disk space on", "--one-copy")
    check(primary.major() == OLD, "the old version does not serve")
    upgrade(lab, NEW, "--one-copy")
    check("ASYNCHRONOUS" in primary.log_text().rsplit("ev=upgrade ", 1)[1].upper(),
          "commits have waited for a copy")
    for n in lab.nodes:
        check(n.major() == NEW and n.sql("SELECT count(*) FROM filler") == "32000", n.name)
    wait_for("HA_SYNC to return", lambda: "is_suspended" not in primary.status()["sync"])
