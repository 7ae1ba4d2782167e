"""Debian's packages of common extensions, set up by docs/install/images.md."""
import os

from cases_postgres import restart_pending
from clusters import labs
from harness import Missing, check, only_full, wait_for

PRELOADED = "pg_cron,pgaudit,pg_partman_bgw"
PARTITIONS = "SELECT count(*) FROM pg_inherits WHERE inhparent = 'events'::regclass"
# A gateway tests its connection as an ordinary client (tools/hapool/probe.c).
GATEWAYS_PROBE = "/*NO LOAD BALANCE*/ SELECT pg_catalog.pg_is_in_recovery()"


def is_installed(name):
    return os.path.exists(f"/usr/share/postgresql/{labs.PG_MAJOR}/extension/{name}.control")


@only_full
def pgaudit_and_pg_stat_statements_see_only_the_clients(run):
    """A missing file shows that the agents have asked their longest questions."""
    if not is_installed("pgaudit"):
        raise Missing("the extension pgaudit: dev/install-packages full")
    lab = run.cluster(env={"POSTGRESQL_CONF": "shared_preload_libraries=pg_stat_statements,pgaudit"
                                              "|pgaudit.log=all"})
    primary = lab.primary()
    primary.sql("CREATE EXTENSION pg_stat_statements", "SELECT pg_stat_statements_reset()")
    marks = {node: len(node.log_text()) for node in lab.nodes}  # behind the questions of the copies
    primary.sql("CREATE FUNCTION lost() RETURNS int LANGUAGE sql AS 'SELECT 1'",
                "UPDATE pg_proc SET probin = 'absent' WHERE proname = 'lost'",
                "CREATE TABLE audited AS SELECT generate_series(1, 10000)")
    primary.wait_logged("CREATE TABLE audited")
    wait_for("a standby's look", lambda: "absent.so" in lab.hactl("status").stdout, 120, every=1)
    for node in lab.nodes:
        seen = [line for line in node.log_text()[marks[node]:].splitlines() if "AUDIT" in line]
        seen += node.sql("SELECT query FROM pg_stat_statements").splitlines()
        ours = [text for text in seen if GATEWAYS_PROBE not in text
                and ("pg_catalog." in text or "lock_timeout" in text)]
        check(not ours, f"{node.name} has recorded the agent's {ours[:3]}")


@only_full
def common_extensions_work_after_a_failover(run):
    """pg_cron, pg_partman, pgaudit, pg_repack and PostGIS; pgvector where Debian has it."""
    names = ["pg_cron", "pg_partman", "pg_repack", "postgis", "pgaudit"]
    names += ["vector"] * (labs.PG_MAJOR >= 17)
    if not all(map(is_installed, names)):
        raise Missing(f"the extensions {names}: dev/install-packages full")
    lab = run.cluster(failover="auto", env={"HA_BOOT_GRACE_MS": "2000"})
    run.hactl("settings", "set", f"shared_preload_libraries={PRELOADED}",
              "pg_partman_bgw.dbname=postgres", "pg_partman_bgw.role=postgres",
              "pg_partman_bgw.interval=2")
    restart_pending(run)
    run.hactl("databases", "set", "postgres", *[f"extension={name}" for name in names],
              "--timeout", "300", seconds=300)
    run.hactl("settings", "set", "pgaudit.log=ddl")  # not for each statement of PostGIS's script
    old = lab.wait_healthy()
    wait_for("the extensions", lambda: set(names) <= set(
        old.sql("SELECT extname FROM pg_extension").split()), 120)
    old.sql("ALTER DATABASE postgres SET search_path = public, extensions")
    is_partman_4 = old.sql("SELECT extversion < '5' FROM pg_extension WHERE extname = 'pg_partman'")
    old.sql("CREATE TABLE runs (at timestamptz)",
            "SELECT cron.schedule('* * * * *', 'INSERT INTO runs VALUES (now())')",
            "CREATE TABLE events (id int NOT NULL) PARTITION BY RANGE (id)",
            "SELECT create_parent('public.events', 'id', p_interval => '10', "
            f"p_type => '{'native' if is_partman_4 == 't' else 'range'}')",
            "CREATE TABLE places (id int PRIMARY KEY, at geometry)",
            "CREATE INDEX ON places USING gist (at)")
    if "vector" in names:
        old.sql("CREATE TABLE items AS SELECT '[3,4]'::vector(2) v",
                "CREATE INDEX ON items USING hnsw (v vector_l2_ops)")
    old.sql("INSERT INTO places VALUES (1, 'POINT(3 4)')")
    wait_for("the standbys", lambda: all(n.sql("SELECT id FROM places") for n in lab.nodes))
    old.power_off()
    new = lab.wait_primary()

    partitions = new.sql(PARTITIONS)
    new.sql("TRUNCATE runs", "INSERT INTO events VALUES (45)", "CREATE TABLE audited ()")
    check(new.sql("SELECT ST_Distance(at, 'POINT(0 0)') FROM places") == "5", "PostGIS")
    if "vector" in names:
        check(new.sql("SELECT v <-> '[0,0]' FROM items ORDER BY 1 LIMIT 1") == "5", "pgvector")
    file = new.sql("SELECT pg_relation_filenode('places')")
    lab.client(f"{labs.BIN}/pg_repack", "-h", new.ip, "-U", lab.user, "-t", "places", "postgres",
               env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
    check(new.sql("SELECT pg_relation_filenode('places')") != file, "pg_repack")
    wait_for("pgaudit's line", lambda: "TABLE,public.audited" in new.log_text())
    wait_for("pg_partman's worker", lambda: new.sql(PARTITIONS) != partitions)
    wait_for("pg_cron's job", lambda: new.sql("SELECT 1 FROM runs"), 150, every=1)
    check("is missing" not in lab.hactl("status").stdout, "a complete member is said to lack files")
