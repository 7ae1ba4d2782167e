"""A cluster whose owner has set neither HA_SYNC nor HA_FAILOVER."""
from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from harness import check, scenario
from members import members_by_hactl, redeploy, start_as_told, wait_members

FAILOVERS = 30


def wait_policy(lab, sync, failover):
    def policies():
        declared = [n.status()["declaration"] for n in lab.nodes if n.init]
        return {(d["sync"], d["failover"]) for d in declared}
    labs.wait_for(f"HA_SYNC={sync} and HA_FAILOVER={failover}",
                  lambda: policies() == {(sync, failover)}, 60, saw=policies)


def cut_replication_and_power(lab, primary, lagging):
    """One standby falls behind first, then both, while the clients still reach the primary."""
    lab.cut(primary, [lagging])
    labs.let_pass(0.5)
    lab.cut(primary)
    labs.let_pass(1)
    primary.power_off()
    lab.heal()


@scenario
def three_machines_with_only_their_addresses_lose_no_commit(run):
    """In every other round, the owner also names the standby that is behind, as the mission
    describes a failover."""
    lab = run.cluster(start=False)
    check(not {"HA_SYNC", "HA_FAILOVER"} & lab.nodes[0].full_env().keys(), "the lab has chosen")
    lab.start()
    wait_settled(lab)
    writers = run.writers(lab, threads=2, seconds=3600)
    declared = lab.nodes[0]  # naming it again would change nothing
    for round_number in range(FAILOVERS if run.is_full else 2):
        old = wait_settled(lab)
        lagging = next(n for n in lab.nodes if n not in (old, declared))
        cut_replication_and_power(lab, old, lagging)
        if round_number % 2 == 1:
            labs.wait_for("the declaration to be accepted",
                          lambda named=lagging: lab.hactl("declare", named.ip).returncode in (0, 5))
            declared = lab.wait_primary(lagging)
        writers.wait_acks(labs.boottime_ns())
        old.start()
    wait_settled(lab)
    acks, _ = no_two_primaries_and_none_lost(writers, lab)
    run.note(f"{len(acks)} confirmed commits, none lost")


@scenario
def a_cluster_that_grows_becomes_safe_without_an_edit(run):
    lab = run.cluster(start=False)
    n1, n2, n3 = lab.nodes
    redeploy(lab, [n1])
    lab.wait_primary().sql("CREATE TABLE orders (n int)")
    wait_policy(lab, "off", "declared")
    start_as_told(n2, members_by_hactl(lab, "add", n2.ip))
    wait_members(lab, [n1, n2])
    wait_policy(lab, "off", "declared")
    check("can be lost" in lab.hactl("status").stdout, "the status hides the risk of two machines")

    told = members_by_hactl(lab, "add", n3.ip)
    wait_policy(lab, "on", "auto")
    n1.sql("INSERT INTO orders VALUES (1)")
    start_as_told(n3, told)
    wait_members(lab, lab.nodes)
    wait_policy(lab, "quorum", "auto")

    wait_settled(lab)
    n1.power_off()
    check(lab.wait_successor(n1).sql("TABLE orders") == "1", "the row is lost")
    wait_policy(lab, "quorum", "auto")


@scenario
def the_defaults_follow_tags_and_never_consent_to_a_loss(run):
    lab = run.cluster(start=False)
    n1, n2, n3 = lab.nodes
    lab.start()
    wait_settled(lab)
    wait_policy(lab, "quorum", "auto")
    lab.hactl("tags", "set", n3.name, "delay=1h", check=True)
    wait_policy(lab, "on", "auto")
    lab.hactl("tags", "set", n2.name, "nosync=true", check=True)
    n1.sql("CREATE TABLE without_a_standby ()")
    check(lab.hactl("settings", "set", "HA_SYNC=strict").returncode != 0, "commits would wait")
    lab.hactl("tags", "unset", n2.name, "nosync", check=True)
    lab.hactl("tags", "unset", n3.name, "delay", check=True)
    wait_policy(lab, "quorum", "auto")

    lab.hactl("settings", "set", "HA_SYNC=off", check=True)
    wait_policy(lab, "off", "declared")
    wait_settled(lab)
    n1.power_off()
    labs.holds_for("no standby takes over", lambda: not lab.writable(), 3 * lab.lease_ms / 1000)
    n1.start()
    check(wait_settled(lab) is n1, "the primary has moved")
