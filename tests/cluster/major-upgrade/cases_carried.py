"""What pg_upgrade alone would lose, or find out too late."""
import os
import shutil

import lab as labs
import upgradelab as up
from disks import Disk, cut_power
from harness import Skip, check, only_full, scenario, wait_for
from upgradelab import NEW, says, upgrade

TABLE = '"Odd \'table"'


class Publisher:
    """A server beside the node's own, with a socket alone."""

    def __init__(self, node):
        self.node, self.dir = node, f"{node.lab.dir}/publisher"
        os.mkdir(self.dir)
        shutil.chown(self.dir, "postgres")
        self.run("initdb", "-D", f"{self.dir}/data", "-A", "trust", "-N")
        self.run("pg_ctl", "start", "-D", f"{self.dir}/data", "-l", f"{self.dir}/log", "-o",
                 f"-c listen_addresses= -k {self.dir} -c fsync=off -c wal_level=logical")

    def run(self, program, *args):
        return self.node.exec("runuser", "-u", "postgres", "--", f"{labs.BIN}/{program}", *args)

    def sql(self, text):
        self.run("psql", "-Xq", "-h", self.dir, "-c", text)


@scenario
def a_subscription_goes_on_where_it_was(run):
    lab = up.cluster(run, nodes=1)
    n1 = lab.nodes[0]
    publisher = Publisher(n1)
    publisher.sql(f"CREATE TABLE {TABLE} (n int); INSERT INTO {TABLE} VALUES (1);"
                  " CREATE PUBLICATION p FOR ALL TABLES")

    def rows():
        return n1.sql(f"SELECT string_agg(n::text, ' ' ORDER BY n) FROM {TABLE}", database="shop")

    n1.sql(f"CREATE TABLE {TABLE} (n int CHECK (n > 1))",
           f"CREATE SUBSCRIPTION \"my feed\" CONNECTION 'host={publisher.dir}' PUBLICATION p"
           " WITH (slot_name = feed)", database="shop")
    says(upgrade(lab, NEW, "--check", status=1), "the subscription my feed is still copying tables")
    n1.sql(f"ALTER TABLE {TABLE} DROP CONSTRAINT \"Odd 'table_n_check\"", database="shop")
    wait_for("the table to be copied", lambda: rows() == "1")
    publisher.sql(f"INSERT INTO {TABLE} VALUES (2)")
    wait_for("the subscription to be ready", lambda: rows() == "1 2" and n1.sql(
        "SELECT srsubstate FROM pg_subscription_rel", database="shop") == "r")
    position = "SELECT remote_lsn FROM pg_replication_origin_status"
    before = n1.sql(position)

    with up.Pause(lab, "after-convert") as pause:
        up.begin(lab, NEW)
        pause.reached(n1)
        publisher.run("pg_ctl", "stop", "-D", f"{publisher.dir}/data")
    n1.wait_logged("ev=exit")  # meanwhile no agent answers hactl
    lab.wait_primary()
    check("problem:" not in upgrade(lab, NEW), "the problem of the attempt before is repeated")
    check(n1.sql(position) == before != "0/0", f"at {n1.sql(position)}, was at {before}")
    publisher.run("pg_ctl", "restart", "-D", f"{publisher.dir}/data", "-l", f"{publisher.dir}/log")
    publisher.sql(f"INSERT INTO {TABLE} VALUES (3)")
    wait_for("each row to be there once", lambda: rows() == "1 2 3", saw=rows)


@scenario
def a_schema_that_the_new_version_rejects_stops_nothing(run):
    """As in some imported clusters, the agent's superuser is not the role of initdb."""
    lab = up.cluster(run, nodes=1, is_sync=True)
    n1 = lab.nodes[0]
    n1.sql("CREATE ROLE other SUPERUSER; SET SESSION AUTHORIZATION other;"
           " ALTER ROLE postgres RENAME TO founder; CREATE ROLE postgres SUPERUSER LOGIN;"
           " UPDATE pg_authid SET rolpassword = (SELECT rolpassword FROM pg_authid WHERE oid = 10)"
           " WHERE rolname = 'postgres'")
    n1.sql("ALTER ROLE founder NOLOGIN PASSWORD NULL")
    says(upgrade(lab, NEW, "--check", status=1), "ALTER ROLE founder LOGIN")
    n1.sql("ALTER ROLE founder LOGIN")
    sums, postmaster = up.checksums(n1), n1.postmaster()
    n1.sql("CREATE VIEW bad AS SELECT checkpoints_timed FROM pg_stat_bgwriter")
    for words in ["--check"], []:
        says(upgrade(lab, NEW, *words, status=1), "checkpoints_timed")
        up.wait_whole(lab, up.OLD, sums)
        check(postmaster.alive(), "the primary was stopped")
    rules = n1.sql("SELECT count(*) FROM pg_hba_file_rules WHERE 'founder' = ANY (user_name)")
    check(rules == "0", "the role of initdb can still log in without a password")
    n1.sql("DROP VIEW bad")
    upgrade(lab, NEW)
    up.wait_whole(lab, NEW, sums)


@only_full
def the_converted_data_outlast_a_power_cut(run):
    if not os.path.exists("/dev/loop-control"):
        raise Skip("there are no loop devices")
    lab = up.make(f"{run.dir}/c", nodes=1)
    run.labs.append(lab)
    lab.up()
    n1 = lab.nodes[0]
    disk = Disk(n1, "xfs")
    lab.start()
    lab.wait_primary().sql("CREATE TABLE t AS SELECT generate_series(1, 100)")
    with up.Pause(lab, "after-convert") as pause:
        up.begin(lab, NEW)
        pause.reached(n1)
        sums = f"cd {n1.side('upgrade')} && cat */global/pg_control */pg_logical/repl* | md5sum"
        before = n1.exec("sh", "-c", sums).stdout
        cut_power(disk)
    disk.power_on()
    check(n1.exec("sh", "-c", sums).stdout == before, "the cut has changed the new data")


@only_full
def the_check_names_a_logical_slot_that_nobody_reads(run):
    lab = up.cluster(run, nodes=1, old=17, new=18, env={"POSTGRESQL_CONF": "wal_level=logical"})
    lab.nodes[0].sql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
    says(upgrade(lab, 18, "--check"), "the logical slot cdc has no consumer")
