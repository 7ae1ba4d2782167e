"""A finding about slots or the archive ends when its advice is followed."""
from advice import findings, follow
from advice_words import asks_for, pasting, quoted
import clusters
from clusters import labs
from harness import scenario
from small_disk import WAL_SIZES, give_disk, leave_free, write_wal

CREATE_SLOT = "SELECT pg_create_physical_replication_slot('forgotten', true)"


@scenario
def advice_on_a_slot_that_has_filled_the_disk_ends_its_findings(run):
    lab = run.cluster(nodes=1, start=False, lease_ms=6000,
                      env={"POSTGRESQL_CONF": f"{WAL_SIZES}|hawser.give_up_slots=off"})
    node = lab.nodes[0]
    disk = give_disk(node)
    lab.start()
    lab.wait_primary().sql(CREATE_SLOT)
    write_wal(node, 18)
    leave_free(disk, 50)

    def is_full():
        node.sql("SELECT txid_current()", "SELECT pg_switch_wal()", check=False)
        if not (node.agent and node.agent.alive()):
            node.start()  # as its supervisor would
        return findings(node, "slots_fill_disk")
    labs.wait_for("the disk to fill", is_full, 120, 0.3, saw=lambda: lab.hactl("status").stdout)
    follow(lab, "slots_fill_disk",
           before=pasting(lab, "hactl settings set hawser.give_up_slots=on"))
    follow(lab, "slot_lost",
           before=asks_for("a new full copy", lambda: lab.wait_primary().sql(CREATE_SLOT)))


@scenario
def advice_on_a_failing_archive_and_its_hole_ends_their_findings(run):
    lab = run.cluster(nodes=2, lease_ms=6000, failover="declared", env={
        "POSTGRES_INITDB_ARGS": "--wal-segsize=1",
        "POSTGRESQL_CONF": "archive_mode=on|archive_command=true"})
    n1, n2 = lab.nodes
    lab.hactl("hba", "add", f"hostssl replication {lab.user} all scram-sha-256", check=True)

    def archive_by(command):
        n1.alter_system(f"archive_command = '{command}'")
        write_wal(n1, 4)
    archive_by("false")
    follow(lab, "archiver_fails", seconds=120,
           before=asks_for("repair it", lambda: archive_by("true")))

    # A copy lacks the WAL that waits for the archive, and then takes over.
    archive_by("false")
    lab.hactl("reinit", n2.name, "--wait", "--force", seconds=120, check=True)
    n2.sql("ALTER SYSTEM RESET archive_command", "SELECT pg_reload_conf()")
    clusters.wait_settled(lab)
    lab.hactl("switchover", n2.name, seconds=120, check=True)

    def take_base_backup():
        lab.client(f"{labs.BIN}/pg_basebackup", "-D", f"{run.dir}/base", "-c", "fast", "-N", "-d",
                   f"host={n2.ip} user={lab.user} passfile={lab.dir}/secrets/pgpass", timeout=120)

    def remove_mark(finding):
        n2.exec("env", f"PGDATA={n2.pgdata}", "sh", "-c",
                *quoted(finding, "rm $PGDATA/pg_wal/archive_status/hole"))
    follow(lab, "archive_hole", before=asks_for("base backup", take_base_backup), after=remove_mark)
