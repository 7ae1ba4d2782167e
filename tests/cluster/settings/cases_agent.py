"""The agent's own settings change while it runs: by declaration, and from a file at SIGHUP."""
import signal

import clusters
from advice import findings
from clusters import labs
from harness import check, only_full, scenario

REFUSED = 4
HBA = "SELECT count(*) FROM pg_hba_file_rules WHERE address = '198.51.100.0'"


def wait_declared(lab, **wanted):
    labs.wait_for(f"the declaration to say {wanted}", lambda: all(
        wanted.items() <= n.status()["declaration"].items() for n in lab.nodes), 60,
        saw=lambda: lab.nodes[0].status()["declaration"])


def logs_versions(run, node, witness):
    """Whether the node logs a change at the level info; the witness does."""
    begins = {n: len(n.log_text()) for n in (node, witness)}
    for verb, word in (("set", "HA_KEEP_OLD=1"), ("unset", "HA_KEEP_OLD")):
        run.hactl("settings", verb, word)
    labs.wait_for(f"{witness.name} to log both",
                  lambda: witness.log_text()[begins[witness]:].count("ev=document") >= 2, 30)
    return "ev=document" in node.log_text()[begins[node]:]


@scenario
def the_agents_settings_count_without_a_restart(run):
    lab = run.shared()
    primary = lab.primary()
    a, b = (n for n in lab.nodes if n is not primary)
    agents = [n.agent.pid for n in lab.nodes]
    run.hactl("settings", "set", "HA_LOG_LEVEL=error", "--on", a.name)
    run.hactl("settings", "set", "HA_CLIENT_NETWORKS=0.0.0.0/0,198.51.100.0/24", "HA_SICK_MS=20000")
    labs.wait_for("pg_hba.conf to have the network",
                  lambda: all(n.sql(HBA) != "0" for n in lab.nodes), 30)
    check(not logs_versions(run, a, b), "it logs errors only")
    run.hactl("settings", "set", "HA_HTTP_NETWORKS=198.51.100.0/24", "--on", a.name)
    labs.wait_for("its HTTP port to refuse the client", lambda: a.http("/patroni")[0] != 200, 30)
    run.hactl("settings", "unset", "HA_LOG_LEVEL", "HA_HTTP_NETWORKS", "--on", a.ip)
    run.hactl("settings", "unset", "HA_CLIENT_NETWORKS", "HA_SICK_MS")
    labs.wait_for("all to be as deployed", lambda: a.http("/patroni")[0] == 200 and all(
        n.sql(HBA) == "0" for n in lab.nodes), 30)
    labs.wait_for("it to log again", lambda: logs_versions(run, a, b), 30)
    check(agents == [n.agent.pid for n in lab.nodes], "no agent was restarted")


@scenario
def the_declarations_settings_are_pinned_and_are_no_drift(run):
    lab = run.shared()
    primary = lab.primary()
    reign = primary.status()["reign"]
    run.hactl("settings", "set", "HA_LEASE_MS=4000", "HA_MAX_LAG=1GB", "HA_SYNC=on")
    wait_declared(lab, lease_ms=4000, max_lag=1 << 30, sync="on")
    labs.wait_for("a longer lease", lambda: max(
        m["lease_left_ms"] for m in primary.status()["members"]) > 2000, 30)
    labs.wait_for("no drift", lambda: not primary.drift(), 30)
    said = lab.hactl("status").stdout
    check("the deployed values: HA_LEASE_MS, HA_MAX_LAG, HA_SYNC\n" in said, said)
    run.hactl("settings", "unset", "HA_LEASE_MS", "HA_MAX_LAG", "HA_SYNC")
    wait_declared(lab, lease_ms=2000, max_lag=16 << 20, sync="quorum")
    check(primary.status()["reign"] == reign, "the primary stayed")
    check_refusals(run, lab)


def check_refusals(run, lab):
    for words, wanted in ((["HA_LEASE_MS=5"], "500 to 60000"),
                          (["HA_PEER_PORT=7421"], "cannot be changed while the agent runs"),
                          (["HA_LOG_LEVL=debug"], "did you mean HA_LOG_LEVEL?"),
                          (["HA_LEASE_MS=3000", "--on", lab.nodes[0].name], "same on all members"),
                          (["HA_SYNC_COUNT=3"], "less than the number of database members")):
        said = run.hactl("settings", "set", *words, status=REFUSED)
        check(wanted in said, f"{words}: {said}")


@scenario
def sighup_reads_the_settings_file_and_a_wrong_one_changes_nothing(run):
    lab = run.shared()
    primary = lab.primary()
    node = next(n for n in lab.nodes if n is not primary)
    path = f"{node.dir}/agent.env"

    def write(text):
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)

    def wait_priority(wanted):
        labs.wait_for(f"priority {wanted}", lambda: [m for m in primary.status()["members"] if (
            m["address"], m["is_fresh"], m.get("priority")) == (node.ip, True, wanted)], 60)

    write("# a comment\n\nHA_PRIORITY=5\n")
    node.stop_agent()
    node.start(HA_SETTINGS_FILE=path)
    wait_priority(5)
    write("HA_PRIORITY=6\nHA_SICK_MS=5\n")
    node.kill_agent(signal.SIGHUP)
    labs.wait_for("the status to tell", lambda: "HA_SICK_MS=5" in lab.hactl("status").stdout, 30)
    labs.wait_for("the metric", lambda: node.metric("hawser_agent_settings_refused") == 1, 30)
    wait_priority(5)
    for text, wanted in (("HA_PRIORITY=7", 7), ("", 100)):
        write(text)
        node.kill_agent(signal.SIGHUP)
        wait_priority(wanted)
    check(not findings(node, "agent_setting_refused"), "the corrected file is still a finding")
    node.env.pop("HA_SETTINGS_FILE")


@only_full
def a_pinned_setting_outlives_a_deployment_whose_value_holds_afterwards(run):
    lab = run.cluster()
    run.hactl("settings", "set", "HA_LEASE_MS=4000")
    wait_declared(lab, lease_ms=4000)
    for node in reversed(lab.nodes):
        node.stop_agent()
        node.start(HA_LEASE_MS=3000, HA_MAX_LAG="1MB")
        clusters.wait_settled(lab)
    wait_declared(lab, lease_ms=4000, max_lag=1 << 20)
    check(not any("lease 3000 ms" in n.log_text() for n in lab.nodes), "not for a moment")
    check(not lab.primary().drift(), "it is no drift")
    run.hactl("settings", "unset", "HA_LEASE_MS")
    wait_declared(lab, lease_ms=3000)
