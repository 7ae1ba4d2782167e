"""Gateways lead nobody to another cluster that has come up at their servers' addresses."""
import os
import shutil

from clusters import create_by_force
from gatewaylab import SHARED, new_lab, share
from gateways import labs
from harness import check


def shared(run):
    lab = SHARED["lab"] = new_lab(run, gateways=1, bouncers=1)
    lab.is_kept = False
    lab.up()
    lab.start()
    lab.wait_healthy()
    lab.start_gateways()
    return lab


def gateways_refuse_another_cluster_and_return_to_their_own(run, lab):
    """Two members boot without their volumes, and are forced to found a cluster at the same
    addresses. One gateway of each kind has run all the time; later one starts with the ID."""
    n1, n2, _ = lab.nodes
    both = lab.gateways + lab.bouncers
    cluster_id = n1.status()["cluster_id"]
    n1.sql("CREATE TABLE own AS SELECT 1 i")
    for g in both:
        labs.wait_for(f"{g.name} to serve", lambda g=g: g.sql("TABLE own", check=False) == "1")
    for n in lab.nodes:
        n.power_off()
    for n in n1, n2:
        os.rename(f"{n.dir}/data", f"{n.dir}/disk")
        n.start()
    create_by_force(lab)
    labs.wait_for("the second cluster", lambda: n1.is_writable() and n2.is_streaming(), 120)
    for g in both:
        check(g.sql("SELECT 1", check=False, seconds=3) is None, f"{g.name} serves the other one")
        g.wait_log_line("hapool: cluster:", n1.ip)
    bouncer = lab.bouncers[0]
    bouncer.power_off()
    said = len(bouncer.log_text())
    bouncer.start(HA_CLUSTER_ID=cluster_id)
    labs.wait_for("its refusal", lambda: any(
        "hapool: cluster:" in line and n1.ip in line
        for line in bouncer.log_text()[said:].splitlines()))
    check(bouncer.sql("SELECT 1", check=False, seconds=3) is None, "the ID does not bind it")
    for n in n1, n2:
        n.power_off()
        shutil.rmtree(f"{n.dir}/data")
        os.rename(f"{n.dir}/disk", f"{n.dir}/data")
    lab.start()
    for g in both:
        labs.wait_for(f"{g.name} to serve again",
                      lambda g=g: g.sql("TABLE own", check=False) == "1", 120)


share(shared, gateways_refuse_another_cluster_and_return_to_their_own)
