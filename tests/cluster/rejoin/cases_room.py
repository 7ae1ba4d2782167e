"""Data that a copy must not replace, for it would destroy what lies among them."""
import os
import shutil

from rejoinlab import Since, check_same, wait_back, wait_idle, wait_ready
from clusters import labs
from harness import check, scenario


def same_pgdata(lab):
    """All nodes have their data at one and the same path, as in containers. Returns it."""
    volume = f"{lab.dir}/volume"
    os.makedirs(volume)
    for n in lab.nodes:
        mount_volume(n, volume)
        n.env["PGDATA"] = f"{volume}/pgdata"
    return f"{volume}/pgdata"


def mount_volume(node, volume):
    node.power_on()
    node.exec("mount", "--bind", f"{node.dir}/data", volume)


@scenario
def a_tablespace_inside_the_data_is_not_destroyed(run):
    """hactl reinit says why not; its standby can still take over; what it says to type works."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", start=False,
                      env={"HA_LAST_MILE": "0"})  # or the old primary needs no rewind
    pgdata = same_pgdata(lab)
    lab.start()
    lab.wait_healthy()
    n1, n2 = lab.databases
    for n in (n1, n2):
        os.makedirs(f"{n.pgdata}/inner")
        shutil.chown(f"{n.pgdata}/inner", "postgres", "postgres")
    n1.sql(f"CREATE TABLESPACE inner_space LOCATION '{pgdata}/inner'")
    n1.sql("CREATE TABLE spaced (i int) TABLESPACE inner_space; INSERT INTO spaced VALUES (1), (2)")
    labs.wait_for("n2 to have it", lambda: n2.sql("SELECT sum(i) FROM spaced", check=False) == "3")
    wait_ready(lab)
    wait_idle(n2)
    postmaster = n2.postmaster().pid
    done = lab.hactl("reinit", n2.name)
    said = done.stdout + done.stderr
    check(done.returncode == 4 and "inner_space" in said and "DROP TABLESPACE" in said,
          f"hactl reinit: {done.returncode}: {said}")
    check(n2.postmaster().pid == postmaster, "the standby was stopped")
    n1.sql("INSERT INTO spaced VALUES (10)")
    labs.wait_for("n2 to stream on", lambda: n2.sql("SELECT sum(i) FROM spaced",
                                                    check=False) == "13")
    n1.power_off()
    lab.wait_primary(n2)
    check(n2.sql("SELECT sum(i) FROM spaced") == "13", "rows of the tablespace are gone")

    mount_volume(n1, os.path.dirname(pgdata))
    log = Since(n1)
    n1.start()
    log.wait("rule=377 .*inner_space")
    check(os.listdir(f"{n1.pgdata}/inner"), "the tablespace of the last primary was touched")
    labs.wait_for("hactl status to say it", lambda: "inner_space" in lab.hactl("status").stdout)
    n2.sql("ALTER TABLE spaced SET TABLESPACE pg_default")
    n2.sql("DROP TABLESPACE inner_space")
    wait_back(lab, n1)
    lab.wait_healthy()
    check(n1.sql("SELECT sum(i) FROM spaced") == "13", "the copy lacks rows")
    check_same(lab)
