"""The log and the pages without a login have no values of rows, and no names of an application."""
import json
import re
import subprocess

from advice import follow, wait_finding
from clusters import labs
from harness import check, scenario

PAGES = ("/hawser/status /hawser/events /hawser/history /hawser/explain /metrics /patroni /cluster "
         "/config /history").split()


def start_sql(node, text):
    command, env = node.psql(10)
    return subprocess.Popen([*command, "-c", text], env=env, stdout=subprocess.DEVNULL)


def wait_behind_lock(node, value):
    """-> the log's lines with that value"""
    holder = start_sql(node, "BEGIN; LOCK users; SELECT pg_sleep(2.5); COMMIT")
    labs.wait_for("the lock", lambda: node.sql(
        "SELECT count(*) FROM pg_locks WHERE relation = 'users'::regclass") == "1")
    node.sql(f"UPDATE users SET token = '{value}'", f"SELECT pg_sleep(1.1), '{value}'")
    holder.wait()
    node.sql(f"DO $$BEGIN RAISE LOG 'the end of {len(value)}'; END$$")
    node.wait_logged(f"the end of {len(value)}")
    return [line for line in node.log_text().splitlines() if value in line]


@scenario
def slow_statements_are_logged_by_their_id_unless_the_owner_sets_the_logging(run):
    lab = run.cluster(nodes=1, is_sync=False, lease_ms=6000)
    node, = lab.nodes
    node.sql("CREATE TABLE users AS SELECT '' AS token")
    check(not wait_behind_lock(node, "sk_1"), "the log has the value")
    check(re.search(r"still waiting for \w+ .* role: 'postgres'", node.log_text()), "no lock wait")
    query_id = re.findall(r"duration: 1\d{3}\.\d+ ms  role: 'postgres' .* query ID: (-?\d+)",
                          node.log_text())[-1]
    shown = lab.hactl("activity", "--", query_id, check=True).stdout
    check("pg_sleep($1), $2" in shown and "UPDATE" not in shown, shown)

    node.sql("SET log_min_duration_statement = 0", "SELECT 'chosen by a session'")
    node.wait_logged("statement: SELECT 'chosen by a session'")
    lab.hactl("settings", "set", "log_lock_waits=on", "log_min_duration_statement=1s",
              "log_min_error_statement=error", check=True)
    labs.wait_for("the settings", lambda: node.sql("SHOW ha_fence.hides_slow_statements") == "off")
    lines = "\n".join(wait_behind_lock(node, "sk_second"))
    check("STATEMENT:  UPDATE" in lines and "statement: SELECT pg_sleep" in lines, lines)
    node.sql("SELEKT 'a mistake'", check=False)
    node.wait_logged("STATEMENT:  SELEKT 'a mistake'")


@scenario
def pages_without_a_login_name_no_slot_and_no_table(run):
    lab = run.cluster(nodes=2, is_sync=False, lease_ms=6000, env={
        "HA_FAILOVER_SLOTS": "requested", "POSTGRESQL_CONF": "wal_level=logical"})
    node = lab.wait_primary()
    node.sql("CREATE UNLOGGED TABLE payroll_cache AS SELECT 1 AS n",
             "SELECT pg_create_logical_replication_slot('payroll_feed', 'pgoutput')")
    lab.hactl("databases", "set", "payroll", "owner=payroll_boss", "--timeout", "5")
    for code in "slot_at_risk", "not_as_declared":
        check("payroll" in wait_finding(lab, code, 120)["text"], f"an observer lacks {code}")
    check("payroll_feed" in lab.hactl("status").stdout, "hactl does not show the details")
    for member in lab.nodes:
        for page in PAGES:
            code, body = member.http(page, 10)
            check(code in (200, 503) and "payroll" not in body, f"{page} of {member.name}: {body}")
        status = json.loads(member.http("/hawser/status")[1])
        check(status["has_hidden_details"] and
              {"slot_at_risk", "not_as_declared"} <= {f["code"] for f in status["findings"]},
              status)


@scenario
def a_rule_that_a_gateway_defeats_is_refused_or_reported(run):
    lab = run.cluster(nodes=1, lease_ms=6000)
    gateway, node = lab.gateways[0].ip, lab.nodes[0].ip

    def hba(*words, **more):
        done = lab.hactl("hba", *words, **more)
        return done.returncode, done.stdout + done.stderr

    def refused(*words, **more):
        status, said = hba(*words, **more)
        check(status == 4 and "# direct only" in said, f"{words}: {status}: {said}")
        return said
    labs.wait_for("the gateway's address to be known", lambda: hba(
        "load", "--dry-run", "-", input=f"host all kim {gateway}/32 scram-sha-256\n")[0] == 4)
    refused("add", "host all kim 203.0.113.0 255.255.255.0 reject")
    said = refused("load", "-",
                   input=f"# old\nlocal all all peer\nhost all all {labs.NET}.0/24 md5\n")
    check("line 3" in said, said)
    for line in ("host all kim 203.0.113.7/32 scram-sha-256", f"host all lee {node}/32 md5",
                 "host all kim all reject", "host all max 203.0.113.0/24 reject # direct only"):
        check(hba("add", line)[0] == 0, f"{line} is refused")
    refused("add", "host all lee all reject")

    lab.secret_file("rules", "host all pat 203.0.113.0/24 reject\n")
    lab.nodes[0].stop_agent()
    lab.env["HA_HBA_FILE"] = f"{lab.dir}/secrets/rules"
    lab.nodes[0].start()

    def mark(finding):
        check("host all pat 203.0.113.0/24 reject" in finding["text"], finding)
        lab.secret_file("rules", "host all pat 203.0.113.0/24 reject # direct only\n")
        lab.hactl("reload", "--role", "any", check=True)
    lab.wait_primary()
    follow(lab, "rule_bypassed", mark)
