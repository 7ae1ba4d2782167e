"""One set of defaults however a stack is installed, and what an update from 0.6.0 does with it."""
import contextlib
import copy
import re

import docker_model
from harness import check, read, ROOT
from image_updates import says
from local_gateways import INIT, Swarm, with_nodes
from member_changes import with_terminal
from rollbacks import printed_rollback
from time_zones import in_zone
from wording import NO_RESTARTS

TODAY = re.search(r"version: '([\d.]+)'", read(f"{ROOT}/meson.build"))[1]
MEMBERS = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
REMOTE = "HA_BACKUP=sftp://keeper@192.0.2.81/hawser\n"
CHOICES = "HAWSER_FIREWALL=off\nHA_BACKUP_ENCRYPTION=off\n"


def load_release(swarm, version=TODAY, day=2):
    for name in "hawser-database", "hawser-pgpool":
        swarm.add_image(name, day, version)


def specifications(swarm):
    """Without what differs between two runs of one command."""
    found = copy.deepcopy({name: service["Spec"] for name, service in swarm.services().items()})
    task = found["declare"]["TaskTemplate"]["ContainerSpec"]
    task["Env"] = [entry for entry in task["Env"] if not entry.startswith("HACTL_CONSENT_UNTIL=")]
    return found


def installed(how):
    with with_nodes("a", "b", "c") as swarm:
        load_release(swarm)
        swarm.answer_of_task = lambda service, _: (  # the kernels have no IPVS
            "failed", "exit (65)") if service["Spec"]["Name"].endswith("_machines") else None
        if how == "terminal":
            with_terminal("none\nnone\n", lambda terminal: swarm.run(
                "init", "--env", swarm.dir / "env", terminal=terminal))
        elif how == "script":
            swarm.hawser(INIT)
        else:
            swarm.write("env", MEMBERS)
            swarm.hawser("secrets")
            swarm.hawser("distribute")
        swarm.hawser("deploy")
        check({"firewall", "memory"} <= set(swarm.services()) and "Global" in
              swarm.services()["pgpool"]["Spec"]["Mode"], f"{how}: {list(swarm.services())}")
        check(swarm.ports("pgpool") == [(9998, 9998), (9999, 5432)], swarm.ports("pgpool"))
        return specifications(swarm)


def each_way_of_installing_gives_the_same_stack():
    first = installed("without init")
    for how in "terminal", "script":
        other = installed(how)
        yield from (f"{how}: {other.get(name)}, instead of {first.get(name)}"
                    for name in first | other if other.get(name) != first.get(name))


@contextlib.contextmanager
def older_stack(text=""):
    """As the scripts of 0.6.0 leave it. Today's images are loaded."""
    with Swarm() as swarm:
        load_release(swarm, "0.6.0")
        swarm.write("env", MEMBERS + text)
        swarm.hawser("distribute")
        swarm.hawser("deploy")
        swarm.state["configs"].remove(swarm.find("configs", "hawser_defaults"))
        for name, former in (("database", {"HA_SYNC": "off", "HA_FAILOVER": "declared"}),
                             ("pgpool", {"HA_GATEWAY_LOGINS": "", "PGPOOL_SCRAM": ""})):
            swarm.task(name)["Env"] = list(map("=".join, (swarm.variables(name) | former).items()))
        load_release(swarm, day=3)
        swarm.lockouts = 0
        swarm.command = lambda words, usual=swarm.command: (
            f"exit {swarm.lockouts}" if "lockouts" in words else usual(words))
        yield swarm


def an_update_waits_for_the_choices_keeps_the_ports_and_can_be_rolled_back():
    with older_stack(REMOTE) as swarm:
        before, file = str(swarm.state), swarm.dir / "env"
        for words in "deploy --force", "update --force":
            yield from says(swarm.hawser(words, "HAWSER_FIREWALL=off"), "HA_BACKUP_ENCRYPTION=off")
        swarm.write("env", MEMBERS + REMOTE + CHOICES)
        for swarm.lockouts in 1, 3:
            swarm.hawser("update", "/env --force")
        check(str(swarm.state) == before and file.read_text().endswith(CHOICES), "it has changed")
        check("hactl lockouts --was-lenient --was-listed" in swarm.typed(), "it asks nothing")
        swarm.lockouts = 0
        said = swarm.hawser("update")
        yield from says(said, "HA_SYNC: off -> quorum, ten minutes", "set HA_FAILOVER=declared",
                        "set HA_STANDBY_READS=any", "set HA_BACKUP_KEEP=2", "ALTER SYSTEM SET")
        yield from says(file.read_text(), "PGPOOL_READ_PORT=0\nPGPOOL_NETWORK_PORT=9999\n")
        check(swarm.ports("pgpool") == [(9999, 9999)] and "memory" not in swarm.services()
              and swarm.variables()["HA_BACKUP_ENCRYPTION"] == "off", said)
        swarm.write("env", MEMBERS + REMOTE + CHOICES)  # as a tool writes it again
        again = swarm.hawser("deploy")
        swarm.write("other", MEMBERS)
        check(swarm.run("deploy", "--force", "--env", swarm.dir / "other").returncode == 1,
              "a file without the choice locks the clients out")
        check(NO_RESTARTS in again and "ALTER SYSTEM" not in again, again)

        done = swarm.run("-c", printed_rollback(said), program="bash")
        check(done.returncode == 0 and not swarm.variables()["HA_BACKUP_ENCRYPTION"], done.stderr)
        check("\nHA_BACKUP_ENCRYPTION" not in file.read_text() + swarm.hawser("deployed"),
              "the scripts of 0.6.0 would refuse the file")
        check(swarm.variables("pgpool")["PGPOOL_SCRAM"] == "all", "the gateway lacks passwords")


def an_update_names_the_line_of_the_example_file_and_accepts_the_old_values():
    with older_stack() as swarm:
        swarm.write("env", f"{MEMBERS}{CHOICES}HA_FAILOVER=declared\nHA_STANDBY_READS=any\n"
                           "HA_GATEWAY_LOGINS=strict\nPGPOOL_SCRAM=all\n")
        said = swarm.hawser("deploy")
        yield from says(said, "line 5: HA_FAILOVER=declared: ", "set HA_SYNC=off")
        check("set HA_STANDBY_READS" not in said and "lockouts" not in swarm.typed(), said)


def the_defaults_stay_when_the_machines_change():
    with with_nodes("a", "b", "c") as swarm:
        swarm.write("env", MEMBERS + "POSTGRESQL_CONF=work_mem=8MB\n")
        swarm.hawser("secrets")
        swarm.hawser("deploy", **in_zone("Asia/Tokyo"))
        check(swarm.variables()["POSTGRESQL_CONF"] == "max_connections=350|work_mem=8MB"
              and swarm.variables()["HACTL_TZ"] == "Asia/Tokyo", swarm.variables())
        for node in swarm.state["nodes"]:
            node["Description"]["Resources"]["MemoryBytes"] = 1 << 30
        yield from says(swarm.hawser("deploy"), NO_RESTARTS)
        yield from says(swarm.hawser("check", "PGPOOL_LOCAL is turned off", PGPOOL_REPLICAS="2"),
                        "hawser deploy --env")
    with with_nodes("a", "b", "c") as swarm:
        swarm.write("env", MEMBERS + "POSTGRESQL_CONF=max_connections=100\n")
        swarm.hawser("secrets")
        yield from says(swarm.hawser("check"), "PGPOOL_NUM_INIT_CHILDREN=16 ")


def a_weaker_default_needs_consent_and_blocked_commits_are_refused():
    with Swarm() as swarm:
        load_release(swarm)
        swarm.level = 10
        swarm.write("env", MEMBERS + "HA_SYNC=quorum\nHA_FAILOVER=auto\n")
        swarm.hawser("deploy")
        swarm.write("env", MEMBERS)
        check("note: the deployment" not in swarm.hawser("deploy"), "the default is no weaker")
        yield from says(swarm.hawser("deploy", "HA_SYNC: quorum -> off", HA_SYNC="off"),
                        "HA_FAILOVER: auto -> declared")
        yield from says(swarm.hawser("check", REPLICAS_IP="192.0.2.12"), "HA_SYNC: quorum -> off")
        swarm.state["nodes"][2]["Spec"]["Labels"]["database.delay"] = "1h"
        swarm.hawser("deploy", "HA_SYNC: quorum -> on")
        swarm.status = swarm.healthy_status()
        swarm.status["members"][1] |= {"tags": {"nosync": True},
                                       "tag_sources": {"nosync": "declared"}}
        for words in "check", "deploy --force":
            swarm.hawser(words, "all commits would wait", HA_SYNC="quorum")
        swarm.status = None
        del swarm.state["nodes"][2]["Spec"]["Labels"]["database.delay"]
        swarm.hawser("deploy", PRIMARY_IP="192.0.2.12", REPLICAS_IP="192.0.2.11,192.0.2.13")


def a_rollback_that_removes_an_extension_needs_consent():
    with Swarm() as swarm:
        swarm.write("env", MEMBERS)
        swarm.hawser("deploy")
        swarm.add_image("mine", 2, description=docker_model.DESCRIPTION + "EXTENSIONS=cron\n")
        rollback = printed_rollback(swarm.hawser("deploy", HAWSER_DATABASE_IMAGE="mine"))
        done = swarm.run("-c", rollback, program="bash")
        check(done.returncode == 1 and "mine" in swarm.task()["Image"], done.stderr)
        done = swarm.run("-c", done.stderr.rpartition("run: ")[2], program="bash")
        if done.returncode != 0 or "mine" in swarm.task()["Image"]:
            yield done.stderr


def a_restart_that_would_empty_unlogged_tables_needs_consent():
    with Swarm() as swarm:
        swarm.write("env", MEMBERS)
        swarm.hawser("deploy")
        swarm.status = swarm.healthy_status() | {"at_risk": "the rows of unlogged tables"}
        swarm.hawser("deploy")
        swarm.write("env", MEMBERS + "HA_SICK_MS=20000\n")
        said = swarm.hawser("deploy", "the rows of unlogged tables")
        yield from says(said, "To continue", "--force")
        check("HA_SICK_MS=20000" not in swarm.task()["Env"], "the databases have restarted")


CHECKS = (a_restart_that_would_empty_unlogged_tables_needs_consent,
          each_way_of_installing_gives_the_same_stack,
          an_update_waits_for_the_choices_keeps_the_ports_and_can_be_rolled_back,
          an_update_names_the_line_of_the_example_file_and_accepts_the_old_values,
          the_defaults_stay_when_the_machines_change,
          a_weaker_default_needs_consent_and_blocked_commits_are_refused,
          a_rollback_that_removes_an_extension_needs_consent)
