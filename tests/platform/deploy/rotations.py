"""Which service gets which secret, and in what order. The suite swarm does so on real engines."""
import contextlib

import docker_model
from harness import ROOT, check

OLD, NEW = "hawser_pooler_secret", "hawser_pooler_secret.2"
MEMBERS = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12\nWITNESS_IPS=192.0.2.13\n"


class Swarm(docker_model.Engine):
    program = f"{ROOT}/deploy/hawser"

    def hawser(self, words, refusal=None, **env):
        done = self.run(*words.split(), "--env", self.dir / "env", program=self.program, **env)
        check(done.returncode == bool(refusal) and (refusal or "") in done.stderr,
              f"{words}: {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def states(self):
        """After each deployment: {service: {file: secret}}."""
        return [{name: dict(sorted((s["File"]["Name"], s["SecretName"]) for s in
                                   docker_model.container_spec(service).get("Secrets", ())))
                 for name, service in sorted(services.items())} for services in self.history]

    def now(self):
        return self.states()[-1]

    def task(self, service="database"):
        return docker_model.container_spec(self.services()[service])

    def variables(self, service="database"):
        return dict(entry.split("=", 1) for entry in self.task(service)["Env"])

    def ports(self, service):
        return sorted((port["PublishedPort"], port["TargetPort"])
                      for port in self.services()[service]["Endpoint"]["Ports"])


@contextlib.contextmanager
def deployed(text=""):
    """Two databases and a witness."""
    with Swarm(2, has_secrets=False) as swarm:
        swarm.add_node(3, database="false", witness="true")
        swarm.write("env", MEMBERS + text)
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
        swarm.hawser("rotate pool", "unknown secret. Choose one of: superuser replication")
        swarm.update_state = "paused"
        swarm.hawser("rotate pooler", "Swarm has paused the update")
        swarm.update_state = "completed"
        swarm.hawser("rotate cluster", "another rotation is in progress")
        swarm.hawser("rotate pooler --step")
        half = swarm.now()
        swarm.hawser("deploy")
        check(swarm.now() == half, "a deployment disturbs the rotation")
        swarm.hawser("rotate pooler --undo", "is already in use")
        swarm.hawser("rotate pooler")
        yield from faults_of_order(list(swarm.states()))
        swarm.remove_stack()
        swarm.answer_of_task = lambda service, _: (  # the volumes have a member's state
            "failed", "exit (4)") if service["Spec"]["Name"].endswith("_volumes") else None
        swarm.hawser("deploy --witness")
        for state in list(swarm.states())[-2:]:
            check(str(state) == str(first).replace(OLD, NEW), f"in the end: {state}")


def a_first_step_is_undone():
    with deployed() as swarm:
        first = swarm.now()
        swarm.hawser("rotate replication --step")
        swarm.hawser("rotate replication --undo")
        if swarm.now() != first or len(swarm.state["secrets"]) != 8:
            yield f"after --undo: {swarm.now()}"


def the_image_that_swarm_would_pull_is_the_one_that_is_checked():
    """Its tag has moved to another major version, and this manager still has the former image."""
    with deployed() as swarm:
        name = "example.org/database:1"
        swarm.write("env", f"{MEMBERS}HAWSER_DATABASE_IMAGE={name}\n")
        swarm.registry[name] = swarm.add_image(name, day=2, description="servers=18.1")
        swarm.add_image(name)
        swarm.add_container()
        swarm.hawser("check --resolve-image never")
        before = list(swarm.states())
        for words in ("deploy", "rotate pooler"):
            swarm.hawser(words, "your data needs PostgreSQL 17, which this image does not contain")
        if list(swarm.states()) != before:
            yield "it was deployed all the same"


def a_secret_of_two_sites_is_rotated_in_single_steps_to_a_given_value():
    with deployed() as swarm:
        with open(f"{swarm.dir}/env", "a", encoding="ascii") as f:
            f.write("HA_OTHER_SITE=198.51.100.11\n")
        swarm.hawser("rotate pooler", "--from FILE at both sites")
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
            swarm.hawser("rotate cluster", "--from FILE at both sites")
            f.write("HA_TLS_DIR=/etc/hawser/tls\n")
        swarm.hawser("rotate cluster")
        if "hawser_rotation" in map(docker_model.name_of, swarm.state["configs"]):
            yield "it waits for the other site"


def an_expelled_member_holds_up_no_rotation():
    with deployed() as swarm:
        swarm.state["nodes"].pop(1)
        swarm.hawser("rotate cluster", "192.0.2.12 is not the address of a database node")
        swarm.status = swarm.healthy_status() | {"expelled": ["192.0.2.12"]}
        swarm.status["members"].pop(1)
        if "writes wait during each restart" not in (said := swarm.hawser("rotate cluster")):
            yield said
        check(swarm.now()["database"]["ha_secret"] == "hawser_ha_secret.2", swarm.now())


CHECKS = (an_expelled_member_holds_up_no_rotation,
          a_site_with_its_own_certificates_rotates_its_cluster_secret_alone,
          the_image_that_swarm_would_pull_is_the_one_that_is_checked,
          a_secret_of_two_sites_is_rotated_in_single_steps_to_a_given_value,
          a_rotation_is_safe_at_each_step_and_goes_on_after_any,
          a_first_step_is_undone)
