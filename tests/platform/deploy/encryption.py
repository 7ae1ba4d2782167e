"""`init` and `encrypt-backups` create a passphrase, and `check` protects the repository."""
import base64
import contextlib
import os
import re

import backups
from defaults import load_release
import docker_model
from harness import check
import rotations

S3 = "HA_BACKUP=s3://b/p\nPGBACKREST_REPO1_S3_ENDPOINT=s3.test\nPGBACKREST_REPO1_S3_REGION=r\n"
CIPHER = "PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc\n"
UNSAVED = "passphrase has not been saved"


def passphrases(swarm):
    names = re.findall(r"CIPHER_PASS=(\w+)", (swarm.dir / "env").read_text())
    return [swarm.find("secrets", name)["Spec"]["Data"] for name in names]


def with_backups(swarm):
    """A new location gets a new backup."""
    def status():
        place = swarm.variables()["HA_BACKUP"]
        return docker_model.Engine.healthy_status(swarm) | {
            "backups": {"backup": {"last_good": f"2026-01-01T00:00:{len(place)}Z"}}}
    swarm.healthy_status = status


class Swarm(rotations.Swarm):
    """A task that has secrets can print them."""

    def command(self, words):
        if "/run/secrets/saved" not in words:
            return super().command(words)
        task = next(s for s in self.state["services"] if s["Spec"]["Name"].endswith("_session"))
        for name in (each["SecretName"] for each in docker_model.container_spec(task)["Secrets"]):
            self.write(f"task/{name}", base64.b64decode(self.find("secrets", name)["Spec"]["Data"]))
        return f"tar -c -C {self.dir}/task ."


@contextlib.contextmanager
def before_init():
    """-> the Swarm, and the words of the command"""
    with Swarm(3, has_secrets=False, is_new=True) as swarm:
        swarm.answer_of_task = lambda service, _: (
            ("failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None)
        load_release(swarm)
        swarm.runs_checks = True
        swarm.write("key", "id\nsecret\n")
        yield swarm, ("init --backup s3://b/p --s3-endpoint s3.test --s3-region r --backup-key "
                      f"{swarm.dir}/key --notify none")


def a_script_must_keep_the_passphrase_or_turn_encryption_off():
    with before_init() as (swarm, init):
        said = swarm.hawser(init.replace("none", "https://192.0.2.81/hUsH"), "--save FILE\n")
        check("--encrypt off\n" in said and "hUsH" not in said and not swarm.state["secrets"]
              and not (swarm.dir / "env").exists(), said)
        swarm.hawser(f"{init} --save {swarm.dir}/saved")
        kept = passphrases(swarm)
        check(len(kept) == 1 and CIPHER in (swarm.dir / "env").read_text(), kept)
        with Swarm(3, has_secrets=False, is_new=True) as other:
            other.answer_of_task = swarm.answer_of_task
            other.status = backups.RESTORED | {"cluster_id": "0123456789abcdef"}
            other.hawser(f"restore --from {swarm.dir}/saved --latest")
            check(passphrases(other) == kept, "the file does not restore the passphrase")
    return ()


def init_encrypts_remote_backups_unless_it_is_told_otherwise():
    for has_terminal, more, env, is_encrypted in (
            (True, "", {}, True), (False, "--encrypt off", {}, False),
            (False, "", {"PGBACKREST_REPO1_CIPHER_PASS": "my own"}, True)):
        with before_init() as (swarm, init):
            ends = os.openpty()
            done = swarm.run(*f"{init} {more} --env {swarm.dir}/env".split(), **env,
                             terminal=ends[1] if has_terminal else None)
            for end in ends:
                os.close(end)
            check(done.returncode == 0, f"{done.stdout}{done.stderr}")
            text = (swarm.dir / "env").read_text()
            facts = {CIPHER in text, len(passphrases(swarm)) == 1, "passphrase" in done.stdout,
                     "CIPHER_PASS" in swarm.typed(), "HA_BACKUP_ENCRYPTION=off" not in text}
            if facts != {is_encrypted} or "S3_KEY_SECRET=" not in text or \
                    (env and base64.b64decode(passphrases(swarm)[0]) != b"my own"):
                yield f"{has_terminal} {more}: {text}{done.stdout}"


def one_command_turns_encryption_on_and_can_be_repeated():
    for place in S3, "HA_BACKUP=/mnt/b":
        with rotations.deployed(place) as swarm:
            with_backups(swarm)
            load_release(swarm)
            swarm.runs_checks = True
            before = swarm.variables()["HA_BACKUP"]
            swarm.hawser("encrypt-backups", "--save FILE")
            said = swarm.hawser("encrypt-backups", PGBACKREST_REPO1_CIPHER_PASS="my own")
            check(UNSAVED in said and "stops backups" not in said, said)
            check(swarm.variables()["HA_BACKUP"] == f"{before}/hawser-encrypted", said)
            check("CIPHER_PASS" in str(swarm.task()["Secrets"]), "the databases lack the secret")
            check("hawser-encrypted" not in str(swarm.task()["Mounts"]), "the old part is hidden")
            first = passphrases(swarm), str(swarm.task())
            swarm.hawser("encrypt-backups")
            check((passphrases(swarm), str(swarm.task())) == first, "a repetition changes it")
            check(UNSAVED in swarm.hawser("status"), "the status does not warn")
            swarm.add("configs", {"Name": "hawser_saved",
                                  "Labels": {"hawser.saved.of": "hawser", "hawser.saved": "sum"}})
            check(UNSAVED not in swarm.hawser("status"), "the status still warns")
    with rotations.deployed() as swarm:
        swarm.hawser("encrypt-backups", "HA_BACKUP is not set")
    return ()


def a_change_that_cannot_read_the_repository_is_refused():
    with rotations.deployed(S3) as swarm:
        with_backups(swarm)
        swarm.answer_of_task = lambda service, _: (
            "rejected", "unreadable") if service["Spec"]["Name"].endswith("_repository") else None
        swarm.hawser("check")
        before = str(swarm.task())
        swarm.write("env", f"{rotations.MEMBERS}{S3}{CIPHER}PGBACKREST_REPO1_CIPHER_PASS=own\n")
        for command in "check", "deploy":
            swarm.hawser(command, "unreadable")
        swarm.hawser("encrypt-backups")
        check(str(swarm.task()) == before, "the stack has changed")
        swarm.hawser("deploy --force")
        check(str(swarm.task()) != before, "--force does not deploy")
    return ()


CHECKS = (a_script_must_keep_the_passphrase_or_turn_encryption_off,
          init_encrypts_remote_backups_unless_it_is_told_otherwise,
          one_command_turns_encryption_on_and_can_be_repeated,
          a_change_that_cannot_read_the_repository_is_refused)
