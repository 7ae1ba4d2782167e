"""Files that release 0.4.0 accepted keep their meaning. That release gave stack.yml to Docker."""
import shutil

import yaml

import docker_model
from harness import ROOT, check
from image_updates import says
from rotations import MEMBERS, deployed
from wording import NO_RESTARTS

ANCHORS = """
x-a: &a {stop_grace_period: 10s, user: a, cap_add: [KILL], environment: {A: a, B: a}}
x-b: &b {stop_grace_period: 20s, hostname: b, cap_add: [CHOWN], environment: {C: b}}
x-c: &c {user: c, <<: *a}
x-port: &port {target: 80, published: 8080}
"""
SERVICES = {
    "after": "{stop_grace_period: 120s, cap_add: [SETUID], environment: {A: own}, <<: *a}",
    "before": "{<<: *a, stop_grace_period: 120s, cap_add: [SETUID], environment: {A: own}}",
    "list": "{<<: [*b, *a]}",
    "nested": "{<<: *c}",
    "nested_in_list": "{<<: [*b, *c]}",
    "inline": "{user: own, <<: {user: other, hostname: other}}",
    "null": "{environment: {<<: {UNSET: a}, UNSET: ~}}",
    "in_item": "{ports: [{published: 8081, <<: *port}]}",
    "empty": "{<<: []}"}


def edit_stack(swarm, edit):
    place = shutil.copytree(f"{ROOT}/deploy", swarm.dir / "deploy", dirs_exist_ok=True)
    (place / "stack.yml").write_text(edit((place / "stack.yml").read_text()))
    swarm.program = place / "hawser"


def with_services(services):
    lines = "".join(f"  x_{name}: {{image: x, {text[1:]}\n" for name, text in services.items())
    return lambda text: text.replace("\nservices:\n", f"{ANCHORS}services:\n{lines}")


def merge_keys_are_resolved_as_yaml_defines_them():
    """PyYAML resolves them for the expected stack."""
    with deployed() as swarm:
        def printed_stack():
            done = swarm.run("check", "--print", "--env", swarm.dir / "env", program=swarm.program)
            check(done.returncode == 0, done.stderr)
            return yaml.safe_load(done.stdout)["services"]
        edit_stack(swarm, with_services(SERVICES))
        got = printed_stack()
        edit_stack(swarm, with_services({
            name: yaml.safe_dump(yaml.safe_load(f"{ANCHORS}it: {text}")["it"], width=1000,
                                 default_flow_style=True).strip()
            for name, text in SERVICES.items()}))
        yield from (f"{name}: {got[name]}, instead of {wanted}"
                    for name, wanted in printed_stack().items() if got[name] != wanted)
        for wrong in "{<<: text}", "{<<: [*a, [*b]]}", "{<<: ~}":
            edit_stack(swarm, with_services({"wrong": wrong}))
            swarm.hawser("check", "merge key")


def variables_written_as_a_list_survive_the_other_compose_files():
    def as_list(text):
        stack = yaml.safe_load(text)
        database = stack["services"]["database"]
        database["environment"] = [f"{name}={value}" for name, value in
                                   database["environment"].items()] + ["MINE=a=b"]
        return yaml.safe_dump(stack)
    with deployed("HA_TLS_DIR=/etc/tls\nAWS_TAG=x\n") as swarm:
        before = swarm.variables()
        edit_stack(swarm, as_list)
        swarm.hawser("deploy")
        if swarm.variables() != before | {"MINE": "a=b"}:
            yield f"these differ: {swarm.variables().items() ^ before.items()}"


def a_value_in_another_encoding_stays_as_it_was_deployed():
    lines = "PGBACKREST_REPO1_CIPHER_PASS=ma{0}ana€\nPOSTGRES_DB=a{0}o\n"
    with deployed(lines.format("\ufffd")) as swarm:
        swarm.write("env", (MEMBERS + lines.format("\udcf1")).encode(errors="surrogateescape"))
        yield from says(swarm.hawser("deploy"), NO_RESTARTS, "not UTF-8")
        swarm.write("env", f"{MEMBERS}POSTGRES_DB=ni\xf1o\n".encode("latin-1"))
        swarm.hawser("deploy", "not valid UTF-8")


def a_notification_url_with_an_unused_part_is_an_error_only_for_init():
    url = "smtp://me:hUsH@127.0.0.1:587?from=a@b&to=a@b&subject=Hawser"
    with docker_model.Engine() as engine:
        for words, wanted in (
                (f"HA_NOTIFY='{url}' PRIMARY_IP=192.0.2.11 NODE_IP=192.0.2.12 "
                 f"WITNESS_IPS=192.0.2.12 HA_STATE_DIR=$HOME/state HA_RUN_DIR=$HOME/run "
                 f"HA_CLUSTER_SECRET={docker_model.digest()} "
                 "$BUILD/agent/shell/haagent --check", 0),
                (f"printf '\\0%s' '{url}' | $BUILD/tools/hadeploy/hadeploy receivers", 1)):
            done = engine.run("-c", words, program="bash")
            if done.returncode != wanted or "line 1" not in done.stderr or "hUsH" in done.stderr:
                yield f"{words}: {done.returncode}: {done.stderr}"


CHECKS = (merge_keys_are_resolved_as_yaml_defines_them,
          variables_written_as_a_list_survive_the_other_compose_files,
          a_value_in_another_encoding_stays_as_it_was_deployed,
          a_notification_url_with_an_unused_part_is_an_error_only_for_init)
