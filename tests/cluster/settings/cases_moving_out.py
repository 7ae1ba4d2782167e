"""docs/install/moving-out.md, typed as it stands."""
import os
import re
import shutil
import signal

import plain
from clusters import labs, wait_settled
from harness import ROOT, check, read, scenario, wait_for
from logins import REJECTS, check_refused, wait_let_in

PAGE = f"{ROOT}/docs/install/moving-out.md"


def type_in(node, block, *variables):
    node.exec(*plain.AS_POSTGRES, *variables, f"PATH={labs.BIN}:/usr/bin:/bin", "bash", "-ec",
              f"set -o pipefail\n{block}")


@scenario
def the_page_on_moving_out_ends_with_a_plain_server_on_the_same_data(run):
    """From a primary that was a standby, with synchronous commits and an archive."""
    save, start, tidy = re.findall(r"^```\n(.*?)^```$", read(PAGE), re.M | re.S)
    os.mkdir(repository := f"{run.dir}/repository")
    shutil.chown(repository, "postgres")
    lab = run.cluster(failover="auto", env={
        "HA_SYNC": "quorum", "HA_BACKUP": repository,
        "POSTGRESQL_CONF": "shared_preload_libraries=pg_stat_statements|wal_level=logical"})
    run.hactl("settings", "set", "work_mem=7MB")
    run.hactl("hba", "add", "hostnossl all all all reject")
    lab.wait_primary().sql("CREATE ROLE app LOGIN PASSWORD 'pw'", 'CREATE DATABASE "a=b c"',
                           "CREATE TABLE t AS SELECT 1 AS n")
    node = lab.nodes[1]
    run.hactl("switchover", node.name)
    wait_settled(lab)
    node.sql("SELECT pg_create_logical_replication_slot('mine', 'pgoutput')")
    lookup = "SELECT count(*) FROM pg_proc WHERE proname ~ 'hawser'"
    wait_for("the gateways' function", lambda: node.sql(lookup, database="template1") == "1")

    run.hactl("pause", "--wait")
    type_in(node, save)
    node.sql("INSERT INTO t VALUES (2)")
    for member in lab.nodes:
        member.kill_agent(signal.SIGTERM)
    wait_for("all agents to end", lambda: not any(n.agent.alive() for n in lab.nodes), 90)
    for member in lab.nodes:
        member.power_off()
    shutil.rmtree(node.full_env()["HA_STATE_DIR"])
    node.power_on()
    for block in start, tidy:
        type_in(node, block, f"PGDATA={node.pgdata}")

    node.sql("INSERT INTO t VALUES (3)", seconds=20)
    for question, wanted in (
            ("SELECT sum(n) FROM t", "6"), ("SHOW work_mem", "7MB"), ("SHOW wal_level", "logical"),
            ("SHOW shared_preload_libraries", "pg_stat_statements"), ("SHOW archive_mode", "off"),
            ("SELECT string_agg(slot_name, ',') FROM pg_replication_slots", "mine"), (lookup, "0"),
            ("SELECT string_agg(rolname, ',') FROM (SELECT rolname FROM pg_roles WHERE "
             "rolcanlogin OR rolsuper OR rolreplication ORDER BY 1) r", "app,postgres"),
            ("SELECT count(*) FROM pg_file_settings WHERE name ~ 'ha_fence|synchron' "
             "OR setting ~ 'hawser|habackup' OR error IS NOT NULL", "0")):
        check(node.sql(question) == wanted, f"{question}: {node.sql(question)}")
    wait_let_in(node, "app", "pw", sslmode="require")
    check_refused(REJECTS, node, "app", "pw", sslmode="disable")
    check(not re.search("WARNING|ERROR|PANIC", log := read(f"{node.pgdata}/server.log")), log)
