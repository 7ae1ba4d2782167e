"""Which service gets which secret, and in what order. The suite swarm does so on real engines."""
import contextlib
import os
import re
import shutil
import subprocess
import tempfile

import harness
from harness import ROOT, check

OLD, NEW = "hawser_pooler_secret", "hawser_pooler_secret.2"
MEMBERS = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12\nWITNESS_IPS=192.0.2.13\n"


class Swarm:
    def __init__(self, folder, client):
        self.dir = folder
        self.program = f"{ROOT}/deploy/hawser"
        self.env = {"PATH": f"{folder}:{os.environ['PATH']}", "KEPT": folder, "CLIENT": client,
                    "DOCKER_HOST": "unix:///nowhere"}
        os.symlink(f"{ROOT}/tests/platform/deploy/kept-stack", f"{folder}/docker")
        for name in ("secrets", "services"):
            os.mkdir(f"{folder}/{name}")
        with open(f"{folder}/env", "w", encoding="ascii") as f:
            f.write(MEMBERS)

    def hawser(self, words, refusal=None, **env):
        done = subprocess.run(
            [self.program, *words.split(), "--env", f"{self.dir}/env"], check=False,
            capture_output=True, text=True, env=self.env | env, timeout=120 * harness.stretch())
        check(done.returncode == bool(refusal) and (refusal or "") in done.stderr,
              f"{words}: {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def states(self):
        """After each deployment: {service: {file: secret}}."""
        for line in harness.read(f"{self.dir}/states").splitlines():
            state = {}
            for service, file, secret in re.findall(r"hawser_(\w+):(\S+) ([^,]+)", line):
                state.setdefault(service, {})[file] = secret
            yield state

    def now(self):
        return list(self.states())[-1]


@contextlib.contextmanager
def deployed():
    client = shutil.which("docker")
    if not client or not re.search(r"^ +config ", subprocess.run(
            [client, "stack", "--help"], capture_output=True, text=True, check=False).stdout, re.M):
        raise harness.Missing("it needs a docker client that has `stack config`")
    with tempfile.TemporaryDirectory() as folder:
        swarm = Swarm(folder, client)
        swarm.hawser("secrets")
        swarm.hawser("deploy --witness")
        yield swarm


def faults_of_order(states):
    """During an update the tasks of the state before run beside those of the next."""
    for pair in zip(states, states[1:]):
        used = {files["pooler_secret"] for state in pair for files in state.values()
                if "pooler_secret" in files}
        agents = ("database", "witness")
        if any(not used <= set(state[agent].values()) for state in pair for agent in agents):
            yield f"an agent does not accept all of {used}: {pair}"
        if all(pair[0][agent] != pair[1][agent] for agent in agents):
            yield "databases and witness are updated at once"


def a_rotation_is_safe_at_each_step_and_goes_on_after_any():
    with deployed() as swarm:
        first = swarm.now()
        check(set(first["pgpool"]) == {"pooler_secret", "pcp_pass"}
              and set(first["declare"]) == {"operator_secret"}
              and "superadmin_pass" not in first["witness"], f"too many secrets: {first}")
        swarm.hawser("rotate pool", "no such secret; allowed: superuser replication")
        swarm.hawser("rotate pooler", "Swarm has paused the update", UPDATE="paused")
        swarm.hawser("rotate cluster", "another rotation is under way")
        swarm.hawser("rotate pooler --step")
        half = swarm.now()
        swarm.hawser("deploy")
        check(swarm.now() == half, "a deployment disturbs the rotation")
        swarm.hawser("rotate pooler --undo", "is in use already")
        swarm.hawser("rotate pooler")
        yield from faults_of_order(list(swarm.states()))
        for service in os.listdir(f"{swarm.dir}/services"):  # docker stack rm
            os.unlink(f"{swarm.dir}/services/{service}")
        swarm.hawser("deploy --witness")
        for state in list(swarm.states())[-2:]:
            check(str(state) == str(first).replace(OLD, NEW), f"in the end: {state}")


def a_first_step_is_undone_and_an_old_stack_gets_its_agents_first():
    with deployed() as swarm:
        first = swarm.now()
        swarm.hawser("rotate replication --step")
        swarm.hawser("rotate replication --undo")
        if swarm.now() != first or len(os.listdir(f"{swarm.dir}/secrets")) != 8:
            yield f"after --undo: {swarm.now()}"
        for service in first:
            os.truncate(f"{swarm.dir}/services/hawser_{service}", 0)
        swarm.hawser("deploy", LEVEL="1")
        order = [set(state) for state in swarm.states()][-3:]
        if order != [{"database"}, {"database", "witness"}, set(first)]:
            yield f"the order of an update: {order}"


def the_image_that_swarm_would_pull_is_the_one_that_is_checked():
    """Its tag has moved to another major version, and this manager still has the former image."""
    with deployed() as swarm:
        for name, text in (("env", f"{MEMBERS}HAWSER_DATABASE_IMAGE=example.org/database\n"),
                           ("image", "17\n"), ("registry", "18\n")):
            with open(f"{swarm.dir}/{name}", "w", encoding="ascii") as f:
                f.write(text)
        swarm.hawser("check --resolve-image never")
        before = list(swarm.states())
        for words in ("deploy", "rotate pooler"):
            swarm.hawser(words, "the data are of PostgreSQL 17, which this image lacks")
        if list(swarm.states()) != before:
            yield "it was deployed all the same"


def a_secret_of_two_sites_is_rotated_in_single_steps_to_a_given_value():
    with deployed() as swarm:
        with open(f"{swarm.dir}/env", "a", encoding="ascii") as f:
            f.write("HA_OTHER_SITE=198.51.100.11\n")
        swarm.hawser("rotate pooler", "--from FILE, at both sites")
        swarm.hawser(f"rotate pooler --from {swarm.dir}/env")
        if swarm.now()["database"]["pooler_secret"] != OLD:
            yield "the new secret is used before the other site accepts it"
        swarm.hawser("rotate pooler")
        if swarm.now()["database"].get("pooler_secret.other") != OLD:
            yield f"after the second step: {swarm.now()}"


def a_site_with_its_own_certificates_rotates_its_cluster_secret_alone():
    with deployed() as swarm:
        with open(f"{swarm.dir}/env", "a", encoding="ascii") as f:
            f.write("HA_OTHER_SITE=198.51.100.11\n")
            f.flush()
            swarm.hawser("rotate cluster", "--from FILE, at both sites")
            f.write("HA_TLS_DIR=/etc/hawser/tls\n")
        swarm.hawser("rotate cluster")
        if os.path.exists(f"{swarm.dir}/rotation"):
            yield "it waits for the other site"


CHECKS = (a_site_with_its_own_certificates_rotates_its_cluster_secret_alone,
          the_image_that_swarm_would_pull_is_the_one_that_is_checked,
          a_secret_of_two_sites_is_rotated_in_single_steps_to_a_given_value,
          a_rotation_is_safe_at_each_step_and_goes_on_after_any,
          a_first_step_is_undone_and_an_old_stack_gets_its_agents_first)
