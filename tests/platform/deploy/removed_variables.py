"""Removed variables and weak secrets stop a check, but neither a restore nor a rotation."""
import backups
from harness import check
import rotations


def a_removed_variable_is_refused_with_its_advice_except_by_a_restore():
    harmless = "HA_EVENTS=all\nHA_LEGACY_SECRETS=off\nPGPOOL_MAX_POOL=4\nGATEWAY_USERS=\n"
    with rotations.deployed(harmless) as swarm:
        said = swarm.hawser("check", HA_EVENTS="all")
        check("HA_EVENTS" not in said, said)
        swarm.hawser("check", "in the environment: HA_EVENTS: this variable was removed",
                     HA_EVENTS="basic")
        swarm.write("env", f"{rotations.MEMBERS}HA_LEGACY_SECRETS=use\nHA_BACKUP=/mnt\n")
        n_deployments = len(swarm.history)
        for command in "check", "deploy":
            said = swarm.hawser(command, "line 4: HA_LEGACY_SECRETS: this variable was removed")
            check("security.md#a-cluster-with-weak-or-legacy-secrets" in said, said)
        check(len(swarm.history) == n_deployments, "the stack was deployed")
        swarm.remove_stack()
        swarm.status = backups.RESTORED
        said = swarm.hawser("restore --latest")
        check("HA_LEGACY_SECRETS: this variable was removed" in said, said)
        check("HA_LEGACY_SECRETS" not in swarm.variables(), "the variable is passed on")
    return ()


def only_a_weak_secret_that_the_cluster_already_has_is_deployed():
    def refuse(secret):
        swarm.answer_of_task = lambda task, _: (
            ("failed", "exit (1)") if "--check" in str(task) and secret in str(task) else None)

    with rotations.deployed() as swarm:
        swarm.write("env", f"{rotations.MEMBERS}HA_BACKUP=/mnt\nOBSERVER_SECRET=mine\n")
        swarm.add("secrets", {"Name": "mine"})
        refuse("mine")
        swarm.hawser("deploy", "the secrets: ")
        refuse("hawser_superadmin_pass")
        check("the secrets: " in swarm.hawser("deploy"), "no warning")
        swarm.hawser("check", "the secrets: ")
        swarm.remove_stack()
        swarm.hawser("deploy --witness --new-cluster", "the secrets: ")
        swarm.status = backups.RESTORED
        check("the secrets: " in swarm.hawser("restore --latest"), "no warning")
    return ()


CHECKS = [a_removed_variable_is_refused_with_its_advice_except_by_a_restore,
          only_a_weak_secret_that_the_cluster_already_has_is_deployed]
