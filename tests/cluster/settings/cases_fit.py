"""Settings that are right one by one, but not together, whichever way they have come."""
import json

from advice import findings, follow, wait_finding, wait_over
from cases_files import has_all
from cases_moving_in import imported, logins
from harness import check, scenario, wait_for

STOCK = {"max_connections": "100", "shared_buffers": "16384", "max_wal_size": "1024MB",
         "min_wal_size": "80MB"}
STOCK_FILE = "".join(f"{name} = {value}\n" for name, value in STOCK.items()) + "work_mem = 8MB\n"


def declared(run):
    entries = json.loads(run.hactl("settings", "show", "--json"))["entries"]
    return {e["name"] for e in entries if e["section"] == "postgres"}


@scenario
def too_few_connections_for_the_gateways_are_found_from_each_source(run):
    lab = run.cluster(nodes=1, env={"POSTGRESQL_CONF": "max_connections=45"})
    node = lab.nodes[0]
    has_all(follow(lab, "connections_short")["text"], "has max_connections=45")
    enough = int(node.sql("SHOW max_connections"))

    imported(run, f"max_connections = {enough - 1}\n")
    has_all(follow(lab, "connections_short")["text"], f"will have max_connections={enough - 1}")

    node.alter_system("max_connections = 44", reload=False)
    run.hactl("settings", "set", "superuser_reserved_connections=20")
    run.hactl("restart", node.name)
    wait_for("the reserve to count", lambda: any(
        "=44, and 20 of those" in f["text"] for f in findings(node, "connections_short")))
    follow(lab, "connections_short")
    wait_for("room for both", lambda: node.sql("SHOW max_connections") == str(enough + 12))


@scenario
def sizes_and_delays_that_do_not_fit_are_found_from_each_source(run):
    lab = run.cluster(nodes=2, env={"POSTGRESQL_CONF": "max_wal_size=900TB"})
    primary, standby = lab.nodes

    def cure(*words):
        return follow(lab, "settings_misfit", after=lambda _: run.hactl(*words))["text"]
    has_all(cure("settings", "set", "max_wal_size=64MB"), "max_wal_size=900TB", "MB of disk")

    primary.exec("mount", "-o", "remount,size=256m", "/dev/shm")
    run.hactl("restart", primary.name)
    lab.wait_healthy()
    for size, resource in ("1GB", "512 MB of memory"), ("200MB", "/dev/shm, which has 256 MB"):
        primary.alter_system(f"maintenance_work_mem = '{size}'")
        has_all(wait_finding(lab, "settings_misfit")["text"], primary.name, size, resource)
        primary.alter_system("maintenance_work_mem = '128MB'")
        wait_over(lab, "settings_misfit")

    run.hactl("settings", "set", "max_standby_streaming_delay=30s")
    has_all(cure("settings", "set", "HA_STANDBY_READS_WAIT_MS=60000"), standby.name, "delay=30s")
    run.hactl("settings", "set", "max_standby_streaming_delay=-1")
    has_all(cure("tags", "set", standby.name, "noloadbalance=true"), "delay=-1")

    run.hactl("tags", "set", standby.name, "delay=10min")
    primary.stop_agent()
    primary.start(HA_SLOT_TTL="600")
    has_all(cure("settings", "set", "HA_SLOT_TTL=601"), standby.name, "HA_SLOT_TTL=600")


@scenario
def an_import_leaves_the_stock_sizes_out_of_a_new_installation(run):
    run.cluster(nodes=1, env={"POSTGRESQL_CONF": "max_connections=300"})
    has_all(imported(run, STOCK_FILE), "Not imported:", *STOCK, "this cluster's 300")
    check(declared(run) == {"work_mem"}, declared(run))
    imported(run, "max_connections = 101\nshared_buffers = 129MB\n")
    check(declared(run) == {"work_mem", "max_connections", "shared_buffers"}, declared(run))


@scenario
def a_rule_that_is_added_after_an_import_admits_its_client(run):
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    node.sql("CREATE ROLE app LOGIN PASSWORD 'pw'", "CREATE ROLE kim LOGIN PASSWORD 'pw'")
    imported(run, {"postgresql": {"pg_hba": [f"host all {lab.user} all scram-sha-256"]}})
    run.hactl("hba", "add", "host all app all scram-sha-256")
    wait_for("only that role to get in",
             lambda: {line.split()[0] for _, line in logins(node, 5432)} == {"app"}, 10)
    ipv4 = f"host all {lab.user} all scram-sha-256\nhost all all 0.0.0.0/0 reject\n"
    has_all(run.hactl("hba", "load", "-", input=ipv4), "added at the end: host all all all")
    said = run.hactl("hba", "load", "-", input=f"{ipv4}host all all ::/0 reject\nlocal a b peer\n")
    check("added at the end: host" not in said, said)
    has_all(run.hactl("hba", "add", "host all kim all md5"), "hactl hba insert 2 ")
