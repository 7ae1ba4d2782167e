"""A setting or a declaration that is not in force is so when its finding's advice is followed."""
import signal

from advice import follow, paste
from advice_words import asks_for, pasting_the_end, quoted
import clusters
from clusters import labs
import disks
from harness import Skip, check, scenario


def redeploy(node, **env):
    node.stop_agent()
    node.start(**env)


@scenario
def advice_on_settings_and_roles_ends_their_findings(run):
    lab = run.cluster(nodes=2, lease_ms=6000)
    n1 = lab.nodes[0]

    lab.hactl("settings", "set", "fsync=off", check=True)
    follow(lab, "setting_unsafe",
           before=asks_for("settings unset", lambda: paste(lab, "hactl settings unset fsync")))

    lab.hactl("databases", "set", "shop", "owner=keeper")
    follow(lab, "not_as_declared", seconds=120,
           before=asks_for("Create the role", lambda: n1.sql("CREATE ROLE keeper")))

    conf = f"{n1.pgdata}/postgresql.auto.conf"
    n1.exec("sh", "-c", f"echo 'no such line at all' >>{conf}")
    lab.hactl("settings", "set", "work_mem=5MB")
    follow(lab, "setting_refused", before=asks_for(
        "find the wrong line", lambda: n1.exec("sed", "-i", "/^no such line/d", conf)))

    n1.sql("ALTER DATABASE postgres ALLOW_CONNECTIONS false", database="template1")
    follow(lab, "logins_fail", seconds=120, before=lambda finding: n1.sql(
        *quoted(finding, "ALTER DATABASE postgres ALLOW_CONNECTIONS true"), database="template1"))

    n1.alter_system("max_connections = 150")
    follow(lab, "restart_pending", seconds=120)
    follow(lab, "alter_system", before=pasting_the_end(lab))


@scenario
def advice_on_a_missed_restart_ends_its_finding(run):
    lab = run.cluster(nodes=1, lease_ms=6000)
    n1 = lab.nodes[0]
    n1.exec("chmod", "0", f"{n1.pgdata}/pg_notify")  # no start gets past that
    lab.hactl("restart", n1.name, "--at", f"+{3 * labs.stretch():.0f}s", check=True)
    follow(lab, "schedule_missed", seconds=120)


@scenario
def advice_on_deployments_and_waits_ends_their_findings(run):
    lab = run.cluster(nodes=2, witnesses=1, lease_ms=6000, failover="declared")
    n1, n2, witness = lab.nodes

    def name_the_primary():
        lab.primary_ip = n2.ip
    lab.hactl("switchover", n2.name, check=True)
    follow(lab, "undeployed", before=asks_for("PRIMARY_IP", name_the_primary),
           after=pasting_the_end(lab))

    redeploy(witness, HA_MAX_LAG="1MB")
    follow(lab, "environment_differs",
           before=asks_for("the same hawser.env", lambda: redeploy(witness, HA_MAX_LAG=None)))
    clusters.wait_settled(lab)

    def end_the_pause(finding):
        said = paste(lab, finding["command"])
        check("pause" in said, f"the reason is not named: {said}")
        lab.hactl("resume", check=True)
    lab.hactl("pause", "--wait", check=True)
    lab.hactl("declare", n1.name, "--timeout", "3")
    follow(lab, "switchover_waits", after=end_the_pause, seconds=120)
    clusters.wait_settled(lab)

    witness.power_off()
    labs.wait_for("the witness to be missed", lambda: lab.hactl("status").returncode == 5)
    n2.kill_agent(signal.SIGTERM)
    follow(lab, "restart_waits", before=asks_for("fix the problem first", witness.start),
           nodes=[n1])


@scenario
def advice_on_a_tagged_declared_primary_ends_its_wait(run):
    lab = run.cluster(nodes=2, lease_ms=6000, failover="declared")
    n2 = lab.nodes[1]
    lab.hactl("tags", "set", n2.name, "nofailover=true", check=True)
    labs.wait_for("the tag", lambda: "has the tag nofailover" in lab.hactl("plan", n2.name).stdout)
    lab.hactl("declare", n2.name, "--timeout", "3")
    follow(lab, "switchover_waits", seconds=120,
           after=asks_for("hactl tags unset", paste, lab, f"hactl tags unset {n2.name} nofailover"))
    labs.wait_for("the switchover", lambda: lab.primary() is n2)
    clusters.wait_settled(lab)


@scenario
def a_member_whose_disk_hangs_catches_up_with_the_declaration(run):
    if not disks.are_available():
        raise Skip("there are no loop devices")
    lab = run.cluster(nodes=2, witnesses=1, lease_ms=6000, start=False)
    n1, n2, witness = lab.nodes
    for node in n1, n2:
        node.start()
    clusters.create_by_force(lab)
    lab.wait_primary()  # so that Raft's leader is not the witness
    disks.Disk(witness)
    witness.start()
    clusters.wait_settled(lab)

    def thaw():
        witness.exec("fsfreeze", "--unfreeze", f"{witness.dir}/data", check=False)
    witness.exec("fsfreeze", "--freeze", f"{witness.dir}/data")
    try:
        lab.hactl("settings", "set", "HA_MAX_LAG=1MB", "--timeout", "10")
        follow(lab, "declaration_behind", before=asks_for("catches up automatically", thaw),
               nodes=[n1, n2])
    finally:
        thaw()
