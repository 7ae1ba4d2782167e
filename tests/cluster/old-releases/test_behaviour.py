"""With the variables that a release shipped, clients see today what they saw with that release."""
import concurrent.futures
import os
import pathlib
import re

import pytest

import gateways
import lab as labs
import mixed
import release
import shipped
from harness import ROOT

ODD = ('shop.title="x"', "shop.motto=\u201cso\u201d")
SETTINGS = "SELECT name, setting FROM pg_settings WHERE name !~ '^(ha_fence|hawser)[.]'"
# CHANGELOG.md announces each.
ANNOUNCED = {"max_slot_wal_keep_size", "max_standby_streaming_delay", "max_standby_archive_delay"}
ANNOUNCED |= {"authentication_timeout"}  # a longer limit refuses nobody who got in before
ANNOUNCED |= {"tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_keepalives_count"}
ANNOUNCED_FOR_PRIMARY = {"wal_receiver_timeout", "wal_retrieve_retry_interval"}
SESSIONS = 2


def variables(checkout, service):
    """Those of the release's hawser.env, in the place of today's."""
    text = pathlib.Path(checkout, "deploy/hawser.env").read_text()
    old = dict(re.findall(r"^((?:HA|PGPOOL)_\w+)=(.*)$", text, re.M))
    stack = (shipped.DEPLOY / "stack.yml").read_text()
    prefix = "HA_" if service == "database" else "PGPOOL_"
    defaults = re.findall(rf"^ +({prefix}\w+): \$\{{\1:-([^}}]*)\}}$", stack, re.M)
    return {name: old.get(name, default) for name, default in defaults
            if name in old or name in shipped.swarm_defaults()}


def errors_of_a_burst(gateway):
    command, env = gateway.psql(60)
    with concurrent.futures.ThreadPoolExecutor(4 * SESSIONS) as pool:
        burst = list(pool.map(lambda _: labs.run(
            *command, "-c", "SELECT pg_sleep(0.5)", env=env, check=False), range(4 * SESSIONS)))
    return {done.stderr for done in burst if done.returncode != 0}


def observe(lab):
    primary, standby = lab.nodes
    gateway = lab.gateways[0]
    seen = {"errors of a burst": errors_of_a_burst(gateway),
            "servers that read": set(gateway.count_sessions(9999, 24)),
            "odd values": primary.sql("SHOW shop.title", "SHOW shop.motto"),
            "reads": standby.sql("SELECT current_setting('hawser.standby_reads', true) "
                                 "IS NOT DISTINCT FROM 'fresh'")}
    for node in lab.nodes:
        rows = (row.split("|", 1) for row in node.sql(SETTINGS).splitlines())
        announced = ANNOUNCED | (ANNOUNCED_FOR_PRIMARY if node is primary else set())
        seen |= {(node.name, name): value for name, value in rows
                 if name not in announced and os.sep not in value}
    return seen


@pytest.mark.parametrize("commit", [
    release.RELEASES["0.2.0"], pytest.param(release.RELEASES["0.1.0"], marks=pytest.mark.full)])
def test_clients_see_the_same_after_an_update(place, commit):
    checkout = release.tree(commit)
    lab = gateways.GatewayLab(
        f"{place.dir}/c", nodes=2, lease_ms=6000, env=variables(checkout, "database"),
        pgpool_env=variables(checkout, "pgpool") | {"PGPOOL_NUM_INIT_CHILDREN": str(SESSIONS)},
        is_sync=False)
    place.labs.append(lab)

    def start(tree):
        release.use(lab, tree)
        lab.hapool = f"{tree}/build/tools/hapool/hapool"
        lab.start()
        lab.wait_healthy(180)
        lab.gateways[0].start()
        labs.wait_for("the gateway", lambda: lab.gateways[0].sql("SELECT 1") == "1", 90)
        if lab.pgpool_env.get("PGPOOL_LOAD_BALANCE") == "on":
            labs.wait_for("balancing", lambda: len(lab.gateways[0].count_sessions(9999, 8)) == 2)

    lab.up()
    start(checkout)
    mixed.hactl_does(lab, "settings", "set", *ODD)
    saved = mixed.hactl_does(lab, "settings", "show")
    then = observe(lab)
    for node in lab.gateways + lab.nodes[::-1]:
        node.stop_agent()
        node.power_off()
    start(ROOT)
    done = lab.hactl("settings", "apply", "-", input=saved, check=True)
    assert "nothing to change" in done.stdout
    now = observe(lab)
    then["errors of a burst"] = set()  # 0.2.0 refused it
    changed = {key: (then[key], now.get(key)) for key in then if then[key] != now.get(key)}
    assert not changed, str(changed)
