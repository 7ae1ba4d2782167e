"""An update from the last release locks out no client that logs in without TLS."""
import os

import clusters
import gateways
import lab as labs
import mixed
import release
from harness import ROOT, wait_for


def log_in(lab, door, role):
    return lab.client(labs.PSQL, "-XAtw", "-h", door.ip, "-p", str(door.sql_port), "-U", role, "-d",
                      "postgres", "-c", "SELECT current_user", check=False,
                      env={**os.environ, "PGPASSWORD": "one", "PGSSLMODE": "disable"})


def test_existing_roles_keep_clear_text_and_new_ones_need_tls(place):
    checkout = release.tree()
    lab = gateways.GatewayLab(f"{place.dir}/c", gateways=1, lease_ms=6000, failover="declared",
                              pgpool_env={"PGPOOL_SCRAM": "all"})
    place.labs.append(lab)
    release.use(lab, checkout)
    lab.up()
    lab.start()
    clusters.wait_settled(lab).sql("CREATE ROLE earlier LOGIN PASSWORD 'one'")
    lab.hapool = f"{checkout}/build/tools/hapool/hapool"
    lab.start_gateways()
    doors = [*lab.nodes, *lab.gateways]

    def check_admitted(*roles):
        for gateway in lab.gateways:
            gateway.wait_right()
        for done in (log_in(lab, door, role) for door in doors for role in roles):
            assert done.returncode == 0, done.stderr

    for node in reversed(lab.nodes):
        mixed.replace(node, f"{ROOT}/build/agent/shell/haagent")
        primary = clusters.wait_settled(lab)
        check_admitted("earlier")
    release.use(lab, ROOT)
    primary.sql("CREATE ROLE meanwhile LOGIN PASSWORD 'one'")
    mixed.release_level(lab, mixed.LEVEL)
    wait_for("the group", lambda: all(n.sql("SELECT to_regrole('hawser_without_tls')")
                                      for n in lab.nodes))
    check_admitted("earlier", "meanwhile")

    primary.sql("CREATE ROLE later LOGIN PASSWORD 'one'")
    wait_for("the replay", lambda: all(n.sql("SELECT to_regrole('later')") for n in lab.nodes))
    assert all(log_in(lab, door, "later").returncode for door in doors)
    wait_for("the warning", lambda: '"earlier" without TLS' in lab.hactl("status").stdout)
