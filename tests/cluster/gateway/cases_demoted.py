"""A standby cluster has no primary by design, which is no fault of its gateways."""
from clusters import labs
from harness import scenario

DOUBT_S = 8  # so long an agent believes a gateway's last good probe


@scenario
def the_gateway_of_a_standby_cluster_is_well_until_it_is_lost(run):
    lab = run.cluster(nodes=1, lease_ms=6000, env={"HA_OTHER_SITE": f"{labs.NET}.16"})
    gateway, = lab.gateways
    lab.hactl("demote-cluster", check=True)
    labs.wait_for("a read from a standby", lambda: gateway.sql(
        "SELECT pg_is_in_recovery()", check=False) == "t", every=0.5)
    labs.let_pass(DOUBT_S)
    labs.wait_for("hactl gateway to be content", lambda: lab.views()[0] == 0, 20, every=0.5,
                  saw=lambda: lab.hactl("gateway").stdout)
    gateway.power_off()
    labs.wait_for("hactl gateway to miss it", lambda: lab.views()[0] == 1, every=0.5)
