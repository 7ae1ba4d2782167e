"""A restore under another stack name, and a deployment after the loss of all volumes."""
import os
import shutil

import app_secrets
import backups
import docker_model
from harness import check
import rotations

OLD, OTHER = "0123456789abcdef", "fedcba9876543210"
HOOK = "https://alerts.example.org/production"
RECEIVERS = f"NOTIFY_SECRET=phone\nHA_WEBHOOK_URL={HOOK}\nWEBHOOK_SECRET=key\n"
PORTS = ("PORT_DATABASE=5532\nHA_PEER_PORT=7520\nHA_HTTP_PORT=8108\nHA_BACKUP_PORT=8532\n"
         "PGPOOL_PORT=9899\n")
MEMBERS = app_secrets.MEMBERS + "HA_BACKUP=/mnt\n"


def table(*rows):
    return "CLUSTER STACK FROM UNTIL SIZE\n" + "".join(
        f"{cluster} {stack} 2026-07-01T02:00:00Z 2026-07-08T14:29:00Z 731 MB\n"
        for cluster, stack in rows) + "habackup: done\n"


def prepare(swarm, text, *secrets):
    for name in secrets:
        swarm.add("secrets", {"Name": name})
    swarm.write("env", MEMBERS + text)
    swarm.hawser("secrets")


def receivers(swarm, stack):
    task = docker_model.container_spec(swarm.services(stack)["database"])
    found = [s["SecretName"] for s in task["Secrets"]
             if s["File"]["Name"] in ("notify_secret", "webhook_secret")]
    return sorted(found + [e.split("=")[1] for e in task["Env"] if "HA_WEBHOOK_URL=h" in e])


def restore(swarm, words="--from /mnt"):
    swarm.status = backups.RESTORED | {"cluster_id": OTHER}
    return swarm.hawser(f"restore {words} --latest --force")


def a_copy_beside_production_never_gets_its_receivers():
    with rotations.Swarm(has_secrets=False) as swarm:
        prepare(swarm, RECEIVERS, "phone", "key", "pager")
        swarm.hawser("deploy")
        swarm.clusters = table((OLD, "-"))  # the backups of 0.5.0
        prepare(swarm, f"STACK=staging\n{PORTS}{RECEIVERS}")
        swarm.status = {}
        swarm.answer_of_task = lambda service, _: setattr(swarm, "status", (
            backups.RESTORED | {"cluster_id": OTHER}) if "staging_database" in str(service)
            and "_check_" not in service["Spec"]["Name"] else swarm.status)
        said = swarm.hawser("restore --from /mnt --latest")
        check(not receivers(swarm, "staging") and "heartbeat" in said, said)
        check(receivers(swarm, "hawser") == [HOOK, "key", "phone"], "production has lost its own")
        swarm.hawser("deploy")
        check(not receivers(swarm, "staging"), "a deployment has brought them back")
        swarm.write("env", f"{MEMBERS}STACK=staging\n{PORTS}{RECEIVERS.replace('phone', 'pager')}")
        swarm.hawser("deploy --force")
        check(receivers(swarm, "staging") == ["key", "pager"], receivers(swarm, "staging"))
        swarm.state["configs"].remove(swarm.find("configs", "staging_copy"))
        swarm.hawser("deploy --force")
        check(HOOK in receivers(swarm, "staging"), "the copy cannot replace the original")
    return ()


def on_other_machines_only_the_same_stack_keeps_the_receivers():
    for stack, secret, wanted in (("hawser", "phone", [HOOK, "phone"]), ("staging", "phone", []),
                                  ("staging", "staging_notify", ["staging_notify"]),
                                  ("hawser_b", "hawser_b_notify", ["hawser_b_notify"])):
        with rotations.Swarm(has_secrets=False) as swarm:
            prepare(swarm, f"STACK={stack}\nNOTIFY_SECRET={secret}\nHA_WEBHOOK_URL={HOOK}\n",
                    secret)
            swarm.clusters = table((OLD, "hawser"))
            restore(swarm)
            if receivers(swarm, stack) != wanted:
                yield f"{stack} with {secret}: {receivers(swarm, stack)}"


def a_copy_runs_only_hooks_of_its_own():
    for stack, hooks, is_run in (("hawser", "hooks", True), ("staging", "hooks", False),
                                 ("staging", "staging_hooks/", True)):
        with rotations.Swarm(has_secrets=False) as swarm:
            swarm.write(f"{hooks}/move-address", "#!/bin/sh\n")
            os.chmod(swarm.dir / hooks / "move-address", 0o755)
            prepare(swarm, f"STACK={stack}\nHA_HOOKS={hooks}\n")
            swarm.clusters = table((OLD, "hawser"))
            restore(swarm)
            task = docker_model.container_spec(swarm.services(stack)["database"])
            if ("HA_HOOKS=/run/configs/hooks" in task["Env"]) != is_run:
                yield f"{stack} with HA_HOOKS={hooks}: the hooks run: {not is_run}"


def a_saved_file_gives_its_receivers_only_to_the_same_stack():
    for env, wanted in ({}, [HOOK, "key", "phone"]), ({"STACK": "staging"}, []):
        with rotations.Swarm(has_secrets=False) as swarm:
            for name, text in {
                    "format": "1\n", "cluster": f"{OLD}\n", "members": "10.9.0.1\n",
                    "hawser.env": f"STACK=shop\nHA_BACKUP=/mnt\n{RECEIVERS}", "settings": "",
                    "secrets/phone": "x", "labels/phone": "", "secrets/key": "x",
                    "labels/key": ""}.items():
                swarm.write(f"saved/{name}", text)
            saved = shutil.make_archive(f"{swarm.dir}/saved", "gztar", swarm.dir / "saved")
            swarm.answer_of_task = lambda service, _: (
                "failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None
            swarm.status = backups.RESTORED | {"cluster_id": OTHER}
            swarm.hawser(f"restore --from {saved} --latest", **env)
            stack = env.get("STACK", "shop")
            if receivers(swarm, stack) != wanted:
                yield f"{stack}: {receivers(swarm, stack)}"
            if f"STACK={stack}\n" not in (swarm.dir / "env").read_text():
                yield f"the file of {stack} is for another stack"


def lost_volumes_lead_to_the_backups():
    with rotations.Swarm(has_secrets=False) as swarm:
        prepare(swarm, "")
        swarm.hawser("deploy")
        swarm.clusters = table((OLD, "hawser"), (OTHER, "staging"))
        for is_remembered in True, False:
            for words, refusal in ("deploy --force", "--new-cluster"), ("deploy --new-cluster", ""):
                swarm.remove_stack()
                said = swarm.hawser(words, refusal)
                check(f"restore --cluster {OLD} --latest" in said and "731 MB" in said
                      and OTHER not in said and bool(swarm.services()) != bool(refusal), said)
            if is_remembered:
                swarm.state["configs"].remove(swarm.find("configs", "hawser_cluster"))
        swarm.remove_stack()
        swarm.answer_of_task = lambda service, _: (
            "failed", "exit (1)") if service["Spec"]["Name"].endswith("_clusters") else None
        swarm.hawser("deploy", f"--cluster {OLD}")
    return ()


def agents_that_wait_are_told_to_create_the_cluster_only_on_request():
    for words, refusal in ("deploy", "an earlier one might exist"), ("deploy --new-cluster", None):
        with rotations.Swarm(has_secrets=False) as swarm:
            prepare(swarm, "")
            swarm.healthy_status = lambda swarm=swarm, usual=swarm.healthy_status: (
                usual() if "create-cluster --force" in swarm.typed()
                else {"notice": {"code": "awaits_cluster"}})
            swarm.hawser(words, refusal, **{"BASH_FUNC_sleep%%": "() { ((SECONDS += 20)); }"})
    return ()


def a_restore_lists_the_clusters_of_its_repository():
    with rotations.deployed("HA_BACKUP=/mnt\n") as swarm:
        tasks = []

        def refuse(service, _):
            if service["Spec"]["Name"].endswith("_restore"):
                tasks.append(" ".join(docker_model.container_spec(service)["Args"]))
                return "rejected", "no"
            return None
        swarm.answer_of_task = refuse
        swarm.clusters = table((OLD, "hawser"), (OTHER, "staging"))
        said = swarm.hawser("restore --latest --force", "nothing was stopped")
        check(f"{OLD} hawser 2026" in said and f"{OTHER} staging 2026" in said, said)
        swarm.hawser(f"restore --latest --force --cluster {OLD}", "nothing was stopped")
        check("--chosen running" in tasks[0] and "--chosen yes" in tasks[-1], tasks)
    return ()


class Apps(app_secrets.Swarm):
    """hactl app ends with `outcome`, and what `app add` reads is kept."""
    outcome = 0

    def command(self, words):
        if "add" in words and "app" in words:
            return f"cat >>{self.dir}/added; exit {self.outcome}"
        if "app" in words and {"load", "restore"} & set(words):
            return f"exit {self.outcome}"
        return super().command(words)


def an_existing_role_is_adopted_before_it_gets_secrets():
    with Apps(3, has_secrets=False) as swarm:
        prepare(swarm, "")
        swarm.hawser("deploy")
        swarm.has_roles, swarm.outcome = True, 4
        swarm.hawser("app add shop", "Choose another name")
        check(not swarm.names("shop"), "a refused role has secrets")
        swarm.outcome = 0
        swarm.write("added", "")
        swarm.hawser("app add shop")
        swarm.hawser("app add shop")
        stored = swarm.find("secrets", "hawser_password_shop")["Spec"]["Labels"]["hawser.verifier"]
        added = (swarm.dir / "added").read_text().split()
        check(added == [stored, "adopt", stored], added)
    return ()


def a_swap_names_the_services_of_the_application():
    with Apps(3, has_secrets=False) as swarm:
        prepare(swarm, app_secrets.local_gateways.SMALL)
        for words in "deploy", "app add shop", "app add blog":
            swarm.hawser(words)
        for name, secret in ("web", "url_shop"), ("jobs", "password_shop"), ("cms", "url_blog"):
            swarm.run("service", "create", "-d", "--no-resolve-image", f"--name={name}", "--secret",
                      f"hawser_{secret}", "hawser-pgpool", program=swarm.env["CLIENT"])
        swarm.add_container()
        for words, outcome, wanted in ((f"load shop {swarm.dir}/env", 0, ["jobs", "web"]),
                                       ("restore shop --time 14:29", 0, ["jobs", "web"]),
                                       ("restore blog --undo", 0, ["cms"]),
                                       ("restore shop --finish", 0, []),
                                       (f"load shop {swarm.dir}/env", 4, [])):
            swarm.outcome = outcome
            done = swarm.run("app", *words.split(), "--env", swarm.dir / "env")
            named = [line.split()[-1] for line in done.stderr.splitlines()
                     if "docker service update --force" in line]
            if (done.returncode, named) != (outcome, wanted):
                yield f"{words}: {done.returncode}: {done.stderr}"


CHECKS = (a_copy_beside_production_never_gets_its_receivers,
          on_other_machines_only_the_same_stack_keeps_the_receivers,
          a_copy_runs_only_hooks_of_its_own,
          a_saved_file_gives_its_receivers_only_to_the_same_stack,
          lost_volumes_lead_to_the_backups, a_restore_lists_the_clusters_of_its_repository,
          agents_that_wait_are_told_to_create_the_cluster_only_on_request,
          an_existing_role_is_adopted_before_it_gets_secrets,
          a_swap_names_the_services_of_the_application)
