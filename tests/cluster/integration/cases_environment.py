"""A boot decides nothing: it agrees to no loss, and its defaults are no wish. An edit counts."""
from clusters import labs, wait_settled
from harness import check, scenario
from cases_standby_reads import wait_state

POLICY = {"HA_FAILOVER": "auto", "HA_SYNC": "quorum", "HA_MAX_LAG": "1MB",
          "HA_STANDBY_READS": "fresh"}
MINIMAL = dict.fromkeys([*POLICY, "HA_LEASE_MS"], "")


def policy_of(node):
    declaration = node.status()["declaration"]
    return {key: declaration[key] for key in ("failover", "sync", "max_lag", "lease_ms")}


def restart(lab, node, **changes):
    node.stop_agent()
    node.start(**changes)
    return wait_settled(lab)


@scenario
def a_minimal_file_takes_the_policy_of_the_cluster(run):
    lab = run.cluster(env=POLICY, lease_ms=4000)
    n1, _, n3 = lab.nodes
    before = policy_of(n1)
    restart(lab, n3, **MINIMAL)
    labs.wait_for("the status to have no warning", lambda: not n1.drift(), saw=n1.drift)
    check(policy_of(n1) == before, f"a restart has changed the policy: {policy_of(n1)}")
    wait_state(n3, "fresh")
    restart(lab, n3, HA_SYNC="on")
    labs.wait_for("the edit to count", lambda: policy_of(n1) == {**before, "sync": "on"})


@scenario
def lines_that_leave_all_files_give_the_defaults(run):
    lab = run.cluster(nodes=2, witnesses=1, env=POLICY, lease_ms=4000)
    n1, n2, _ = lab.nodes
    before = policy_of(n1)
    for node in reversed(lab.nodes):
        check(policy_of(n1) == before, f"{node.name} still has the lines: {policy_of(n1)}")
        restart(lab, node, **dict.fromkeys(POLICY, ""))
    defaults = {**before, "failover": "declared", "sync": "off", "max_lag": 16 << 20}
    labs.wait_for("the defaults", lambda: policy_of(n1) == defaults, saw=lambda: policy_of(n1))
    wait_state(n2, "any")


@scenario
def a_restart_with_another_primary_after_the_loss_is_a_consent(run):
    """Not across a boot, even if the run directory outlasts that."""
    lab = run.cluster(failover="declared", lease_ms=4000)
    n1, n2, n3 = lab.nodes
    n1.power_off()
    labs.wait_for("the status to ask for a consent",
                  lambda: "switchover" in lab.hactl("status").stdout)
    labs.holds_for("writes wait", lambda: not lab.writable(), 5)
    n3.stop_agent()
    n3.exec("sh", "-c", "test -s /run/hawser/fence/restart && echo another >/run/boot_id && "
            "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id")
    n3.start(PRIMARY_IP=n3.ip)
    labs.wait_for("the gate to refuse", lambda: "your confirm" in lab.hactl("status").stdout)
    n2.stop_agent()
    n2.start(PRIMARY_IP=n2.ip)
    labs.wait_for("n2 to take writes", n2.is_writable, 60, saw=lambda: lab.hactl("status").stdout)


@scenario
def an_edited_file_is_no_consent_and_a_repeated_declaration_is_one(run):
    """A stack's job that runs on a node which has booted is neither."""
    lab = run.cluster(nodes=2, witnesses=1, failover="declared", lease_ms=4000)
    n1, n2, _ = lab.nodes
    n2.power_off()
    lab.primary_ip = n2.ip
    n1.sql("CREATE TABLE only_on_n1 AS SELECT generate_series(1, 100000)")
    n1.power_off()
    n2.start()
    labs.wait_for("n2's file to be declared",
                  lambda: n2.status()["declaration"]["primary"] == n2.ip)
    for late in "HACTL_CONSENT_UNTIL=1", "HACTL_PLANNED=":
        n2.exec("env", late, *[f"{k}={v}" for k, v in n2.full_env().items()], lab.hactl_path,
                "declare", n2.ip, "--number", "0")
    n2.wait_logged("rule=130")
    labs.wait_for("the status to ask for a consent",
                  lambda: "switchover" in lab.hactl("status").stdout)
    labs.holds_for("writes wait", lambda: not lab.writable(), 8)
    lab.hactl("declare", n2.ip, "--wait", check=True)
    check(n2.is_writable(), "the command has ended before n2 takes writes")


@scenario
def a_conflict_drops_only_the_setting_that_conflicts(run):
    lab = run.cluster(env={"HA_STANDBY_READS": ""}, lease_ms=4000)
    _, n2, n3 = lab.nodes
    lab.hactl("settings", "set", "HA_SHORT_LEASE_MS=500", "HA_STANDBY_READS=fresh", check=True)
    restart(lab, n2, HA_LAPSE_MS="1000")
    wait_state(n2, "fresh")
    check(n2.metric("hawser_agent_settings_refused") == 1, "the metric does not show the conflict")
    check("HA_SHORT_LEASE_MS=500" in lab.hactl("status").stdout, "the status does not name it")
    restart(lab, n3, HA_FENCE="off")
    labs.wait_for("n3 to leave the read address", lambda: n3.http("/replica")[0] == 503)
    check(n3.is_streaming() and n2.http("/replica")[0] == 200, "more than n3's reads have ended")
