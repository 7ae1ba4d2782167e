"""Members on unequal machines: their sizes, and the files and the room that they lack."""
import os
import shutil

import clusters
from cases_postgres import restart_pending, row, wait_shown, wait_status
from clusters import labs
from harness import check, only_full, scenario, wait_for

SIZED = ("shared_buffers", "effective_cache_size", "maintenance_work_mem")


def hide(node, directory, *names):
    """The node sees a copy of the directory without these files."""
    copy = f"{node.dir}/{os.path.basename(directory)}"
    node.power_on()
    shutil.copytree(directory, copy, ignore=shutil.ignore_patterns("bitcode", "postgis*", *names))
    node.exec("mount", "--bind", copy, directory)


def sizes(node):
    return node.sql(*[f"SHOW {name}" for name in SIZED]).split()


def restart_with_limit(run, node, limit):
    node.exec("sh", "-c", f"echo {limit} >/sys/fs/cgroup/memory.max")
    run.hactl("restart", node.name)
    node.lab.wait_primary()
    wait_for("the list of settings", lambda: row(node, "shared_buffers").get("value"))


@scenario
def sizes_follow_the_machine_unless_they_are_given(run):
    """By memory and /dev/shm; not with an unreadable limit, nor in an older cluster unasked."""
    node = run.cluster(nodes=1).nodes[0]
    conf = f"{node.pgdata}/postgresql.conf"
    check(sizes(node) == ["128MB", "384MB", "64MB"], f"{sizes(node)}")
    for setting, words in (("shared_buffers=1GB", "512 MB of memory"),
                           ("max_wal_size=900TB", "MB of disk"),
                           ("hawser.machine_percent=0", "1 to 100"), ("hawser.sizing=x", "on and")):
        check(words in run.hactl("settings", "set", setting, status=4), setting)
    restart_with_limit(run, node, "nonsense")
    check(sizes(node) == ["128MB", "4GB", "64MB"], f"{sizes(node)}")
    check("limit is unreadable" in run.hactl("settings"), "there is no note")

    node.exec("sed", "-i", "/^hawser.sizing/d", conf)  # as earlier releases leave the file
    node.exec("sed", "-i", "1i effective_cache_size = 77MB", conf)
    node.exec("mount", "-o", "remount,size=670m", "/dev/shm")
    restart_with_limit(run, node, 2 << 30)
    check(sizes(node) == ["128MB", "77MB", "64MB"], f"{sizes(node)}")
    run.hactl("settings", "set", "hawser.sizing=on")
    restart_pending(run)
    check(sizes(node) == ["512MB", "77MB", "80MB"], f"{sizes(node)}")
    check("25% of 2048 MB memory" in run.hactl("settings"), "no reason is shown")
    run.hactl("settings", "set", "maintenance_work_mem=9MB", "hawser.machine_percent=1")
    wait_shown([node], "maintenance_work_mem", "9MB")
    wait_shown([node], "max_wal_size", "256MB")


@scenario
def sizes_fit_a_limit_above_the_container(run):
    """With cgroup v1 only memory.stat tells that limit; with v2 a group further up may be seen."""
    node = run.cluster(nodes=1).nodes[0]

    def buffers_with(script):
        node.exec("sh", "-ec", f"cd /sys/fs/cgroup; rm -rf ./*; {script}")
        run.hactl("restart", node.name)
        node.lab.wait_primary()
        return sizes(node)[0]
    for own, above, wanted in (2 ** 63 - 4096, 1 << 30, "256MB"), (768 << 20, 1 << 30, "192MB"):
        got = buffers_with(
            f"mkdir memory; echo {own} >memory/memory.limit_in_bytes; printf 'cache 0\\n"
            f"hierarchical_memory_limit {above}\\nhierarchical_memsw_limit 1\\n' "
            ">memory/memory.stat")
        check(got == wanted, f"{got} under {own} and {above}")
    got = buffers_with(f"echo max >memory.max; echo {640 << 20} >memory.high")
    check(got == "160MB", f"{got} under memory.high")


@scenario
def parallel_maintenance_fits_dev_shm_or_is_warned_of(run):
    """Each of PostgreSQL's eight parallel workers may belong to another index build."""
    node = run.cluster(nodes=1).nodes[0]
    for shm_mb, wanted in (64, "64MB"), (256, "64MB"), (1024, "122MB"):
        node.exec("mount", "-o", f"remount,size={shm_mb}m", "/dev/shm")
        restart_with_limit(run, node, 4 << 30)
        check(sizes(node)[2] == wanted, f"{sizes(node)} with {shm_mb} MB")
    for value, is_warned in ("512MB", False), ("500000", False), ("600000", True), ("1 GB", True):
        said = run.hactl("settings", "set", f"maintenance_work_mem={value}")
        check(("/dev/shm, which has 1024 MB" in said) == is_warned, f"{value}: {said}")
    run.hactl("settings", "unset", "maintenance_work_mem")
    node.alter_system("maintenance_work_mem = '700MB'", reload=False)
    run.hactl("restart", node.name)
    node.wait_logged("with maintenance_work_mem=700MB a parallel")


@scenario
def a_member_that_lacks_files_is_named_and_chosen_last(run):
    """It has the most WAL, which the other standby fetches."""
    lab = run.cluster(failover="auto", start=False,
                      env={"HA_SYNC": "off", "HA_BOOT_GRACE_MS": "2000"})
    primary, lacking, whole = lab.nodes
    hide(lacking, os.path.realpath(f"{labs.BIN}/../lib"), "hstore.so", "pg_prewarm.so")
    hide(lacking, f"/usr/share/postgresql/{labs.PG_MAJOR}/extension", "citext.control")
    lab.start()
    clusters.wait_settled(lab)
    primary.sql("CREATE EXTENSION hstore", "CREATE EXTENSION citext", "CREATE TABLE t (h hstore)")
    wait_status(run, "the database needs: citext.control, hstore.so")
    check(lacking.metric("hawser_installation_incomplete") == 1, "the metric does not say it")
    check((lacking.http("/replica")[0], whole.http("/replica")[0]) == (503, 200), "its readers")
    wait_for("the plan's risk", lambda: "hstore.so" in lab.hactl("plan", lacking.name).stdout)

    run.hactl("settings", "set", "shared_preload_libraries=pg_prewarm,pg_stat_statements")
    wait_status(run, "the database needs: pg_prewarm, citext")
    run.hactl("restart", lacking.name)
    check(lacking.sql("SHOW shared_preload_libraries").endswith(",pg_stat_statements"),
          "one missing library has dropped the other")

    lab.wait_healthy()
    sender = primary.sql(f"SELECT pid FROM pg_stat_replication WHERE client_addr = '{whole.ip}'")
    primary.exec("kill", "-STOP", sender)
    primary.sql("INSERT INTO t VALUES ('a=>1')")
    wait_for("the row", lambda: lacking.sql("SELECT count(*) FROM t") == "1")
    primary.power_off()
    check(lab.wait_primary() is whole, "the member that lacks files has taken over")
    check(whole.sql("SELECT h -> 'a' FROM t") == "1", "its WAL was not fetched")


@scenario
def a_member_that_lacks_the_locale_of_a_database_is_named_and_chosen_last(run):
    """Until it has the locale. A copy would not help, so its data are not called damaged."""
    lab = run.cluster(start=False)
    primary, lacking, whole = lab.nodes

    def install(node):
        shutil.copytree("/usr/lib/locale/C.utf8", f"{node.dir}/locale/xx_XX.utf8")
    for node in lab.nodes:
        hide(node, "/usr/lib/locale")
    install(primary)
    install(whole)
    lab.start()
    clusters.wait_settled(lab)
    primary.sql("CREATE DATABASE laden TEMPLATE template0 LOCALE 'xx_XX.utf8'",
                "CREATE TABLE news AS SELECT generate_series(1, 10000)")  # standbys look after WAL
    wait_status(run, "the database needs: the locale of database laden")
    check(lacking.metric("hawser_installation_incomplete") == 1, "the metric does not say it")
    check((lacking.http("/replica")[0], whole.http("/replica")[0]) == (503, 200), "its readers")

    def ranks():
        return {m["name"]: m.get("switchover_rank") for m in lacking.status()["members"]}
    # The other standby is ranked last too while it is still replaying the new database.
    wait_for("the other standby to be first", lambda: ranks()[whole.name] == 1, saw=ranks)
    check(lacking.status()["alerts"] == [], "there is an alert")
    install(lacking)
    wait_for("the standby to get reads", lambda: lacking.http("/replica")[0] == 200, 90)


@only_full
def a_standby_with_a_full_tablespace_is_not_called_ready(run):
    """Until there is room again."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto")
    primary, standby = lab.databases
    for node in lab.databases:
        node.exec("sh", "-ec", "mkdir /run/space; mount -t tmpfs -o size=64m tmpfs /run/space; "
                               "chown postgres /run/space")
    primary.sql("CREATE TABLESPACE space LOCATION '/run/space'")
    standby.exec("fallocate", "-l", "64m", "/run/space/filler")
    wait_status(run, rf"(?s)is\s+missing.*{standby.name}\s+is\s+missing\s+room")
    standby.exec("rm", "/run/space/filler")
    wait_status(run, r"is\s+missing", is_there=False)
