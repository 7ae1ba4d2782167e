"""The last release's deploy/hawser is the oracle of today's.

A seed draws a Swarm, and then files of variables of which some stay deployed. Both scripts get
each file on the same state, and must exit with the same status, leave the same services, secrets
and configs, and report the same faults. The wording of a fault may differ. `corrected()` lists the
differences that are meant.
"""
import base64
import copy
import random
import re
import shutil

import pytest

import docker_model
import release
from docker_model import container_spec, name_of
from harness import ROOT
from test_files import label_images

FILES_OF_A_SEED = 25
FILES_OF_A_STATE = 6
RIGHT = r"""HA_FAILOVER=auto; HA_SYNC=on; HA_SYNC=Quorum; HA_LEASE_MS=4000; HA_DECLARATION=3
PGPOOL_REPLICAS=2; PGPOOL_REPLICAS=3 & PGPOOL_NUM_INIT_CHILDREN=10
PGPOOL_DEPLOY_MODE=global; PGPOOL_PUBLISH_MODE=host; PGPOOL_NETWORK_PORT=5432; PGPOOL_PORT=7777
PGPOOL_PUBLISH_MODE=host & PGPOOL_ENDPOINT_MODE=dnsrr; PORT_DATABASE=5433; HA_HTTP_PORT=8009
PGPOOL_READ_PORT=9998 & PGPOOL_NUM_INIT_CHILDREN=8; PGBOUNCER_SESSION_PORT=0; PGBOUNCER_REPLICAS=1
POSTGRESQL_CONF=max_connections=400|log_line_prefix=%m "$1" ñ; POSTGRES_DB=1e3; POSTGRES_USER=y
HAWSER_MEMORY=3gb; HAWSER_LOG_SIZE=100MB; HAWSER_NETWORKS=shop; HAWSER_NETWORKS=web,shop
HA_BACKUP=/mnt/a b; HA_BACKUP=s3://bucket/a & HA_BACKUP_PORT=9000; HA_TLS_DIR=/etc/tls
HA_RESTORE_FROM=/mnt/old & HA_RESTORE_TO=latest; ROLE_SECRETS=app, key; NOTIFY_SECRET=key
ROLE_SECRETS=app,key; WEBHOOK_SECRET=app; PGPOOL_USERS_FILE=text
HA_HBA_FILE=text; POSTGRESQL_CONF_FILE=text; HA_IDENT_FILE=text; CLIENT_CA_FILE=ca; HA_HOOKS=scripts
HA_INITDB_SCRIPTS=scripts; HAWSER_SECRETS=AWS_KEY=key,AWS_KEY_FILE=app; AWS_TAG=it's $HOME: "ours"
HA_INITDB_ENV=APP_* & APP_NAME=0400; PCP_PASS_SECRET=hawser_superadmin_pass; HA_HTTP_TLS=required
HAWSER_DATABASE_IMAGE=hawser-database:2; HAWSER_PGPOOL_IMAGE=example.org/pgpool:1"""
DOUBTFUL = """HA_FAILOVR=auto; HAWSER_VOLUME=other; HAWSER_NETWORKS=absent; HAWSER_NETWORKS=near
HA_HBA_FILE=absent; CLIENT_CA_FILE=text; HA_HOOKS=absent; ROLE_SECRETS=absent; PGPOOL_PORT=80
NOTIFY_SECRET=hawser_ha_secret; HAWSER_SECRETS=AWS_KEY=absent
CLUSTER_SECRET=absent; CLUSTER_SECRET=key; PGPOOL_PORT=5432; HAWSER_PGPOOL_IMAGE=absent
PGPOOL_REPLICAS=2 & PGPOOL_NUM_INIT_CHILDREN=300; HA_CLUSTER_ID=FEDCBA9876543210; STACK=other
PGBOUNCER_PUBLISH_MODE=host; REPLICAS_IP=192.0.2.19; POSTGRES_PRIMARY_NODE=node9; PGDATA=/data"""
COMMANDS = ["deploy"] * 9 + [
    "deploy --gateway both", "deploy --gateway pgbouncer", "deploy --gateway haproxy", "check",
    "deploy --witness", "deploy --force", "rotate pooler --step"]
# What the model's defaults give today's script, and the only logins that it knows.
STATED = {"PGPOOL_READ_PORT": "0", "HAWSER_FIREWALL": "off", "HA_GATEWAY_LOGINS": "strict",
          "PGPOOL_SCRAM": "all"}
# Today's script gives these to the tasks itself, whatever the stack files say.
ADDED = ("HAWSER_FIREWALL=", "HA_GATEWAY_LOGINS=", "PGPOOL_SCRAM=")
NO_PAUSES = {"BASH_FUNC_sleep%%": "() { SECONDS=$((SECONDS + 20)); }"}


def draw_swarm(dice, engine):
    if len(engine.state["nodes"]) > 2 and dice.random() < 0.4:
        engine.state["nodes"][-1]["Spec"]["Labels"] = {"database": "False", "witness": "true"}
    if dice.random() < 0.3:
        engine.state["nodes"][0]["Spec"]["Labels"] |= {"database.dc": "north,east"}
    for name in "app", "key", *dice.sample(("hawser_ha_secret.2", "hawser_pcp_pass.11", "x"), 1):
        engine.add("secrets", {"Name": name})
    if dice.random() < 0.4:
        engine.add("secrets", {"Name": "hawser_password_Shop.1",
                               "Labels": {"hawser.app.of": "hawser", "hawser.app": "Shop.1"}})
    engine.add("services", {"Name": "web", "EndpointSpec": {"Ports": [
        {"PublishedPort": dice.choice((80, 6434)), "PublishMode": "ingress"}]}})
    for name, subnet in ("shop", None), ("web", None), ("near", "192.0.0.0/16"):
        engine.add_network(name, subnet)
    engine.add_plain_defaults("other")
    engine.add_image("hawser-database:2")
    engine.registry["example.org/pgpool:1"] = engine.add_image("example.org/pgpool:1")
    engine.env |= {"CLIENT_VERSION": dice.choice(("28", "28", "20")), "IS_HURRIED": "1"}
    for name, text, mode in (("text", "max_connections=200\n", 0o600), ("scripts/empty", "", 0o600),
                             ("ca", "-----BEGIN CERTIFICATE-----\n", 0o600),
                             ("scripts/1.sql", "--\0", 0o600), ("scripts/2.sh", "true", 0o700)):
        engine.write(name, text, mode)


def draw_file(dice, engine):
    nodes = engine.state["nodes"]
    databases = [n["Status"]["Addr"] for n in nodes if "witness" not in n["Spec"]["Labels"]]
    lines = {"WITNESS_IPS": nodes[-1]["Status"]["Addr"]} if len(databases) < len(nodes) else {}
    if dice.random() < 0.3:
        dice.shuffle(databases)
    if len(databases) > 1 and dice.random() < 0.3:
        lines["READER_IPS"] = dice.choice((databases.pop(), ""))
    lines |= {"PRIMARY_IP": databases[0], "REPLICAS_IP": ",".join(databases[1:])} \
        if dice.random() < 0.8 else {"POSTGRES_PRIMARY_NODE": f"node{databases[0][-1]}"}
    for choice in (*dice.sample(re.split("; |\n", RIGHT), dice.randrange(12)),
                   *dice.sample(re.split("; |\n", DOUBTFUL), dice.choice((0, 0, 0, 1, 2)))):
        lines |= (line.split("=", 1) for line in choice.split(" & "))
    return "".join(f"{name}={value}\n" for name, value in (STATED | lines).items())


def draw_event(dice, engine):
    event, nodes = dice.randrange(12), engine.state["nodes"]
    nodes[-1]["Status"]["State"] = "down" if event == 0 and len(nodes) > 2 else "ready"
    if event == 1:
        engine.remove_stack()
        # Only today's script refuses to replace a cluster that the Swarm remembers.
        engine.state["configs"] = [config for config in engine.state["configs"]
                                   if name_of(config) != "hawser_cluster"]
    for service in engine.services().values() if event == 2 else ():
        service["Spec"]["Labels"]["hawser.stack"] = "1"


def corrected(service):
    """The specification without what is meant to differ."""
    spec, container = service["Spec"], container_spec(service)
    spec["Labels"].pop("hawser.image", None)  # the image's content
    spec["Labels"].pop("hawser.defaults", None)
    if "hawser.file" in spec["Labels"]:
        spec["Labels"]["hawser.file"] = [line for line in base64.b64decode(
            spec["Labels"]["hawser.file"]).decode().splitlines() if not line.startswith(ADDED)]
    # The sum of the options had the default network once for each other one.
    if len(spec["TaskTemplate"].get("Networks", ())) > 2:
        del spec["Labels"]["hawser.form"]
    # The consent ends at a time of the clock.
    container["Env"] = sorted(entry for entry in container.get("Env", ())
                              if not entry.startswith(("HACTL_CONSENT_UNTIL=", *ADDED)))
    # Mounts now stand as `docker service update` orders them; the client shuffles equal secrets.
    for key in "Mounts", "Secrets":
        container[key] = sorted(container.get(key, ()), key=str)
    return spec


def refusals(said):
    """For each reported fault: its file and line, and the variable or option that it is about.

    A part is empty if the message does not begin with it.
    """
    return sorted(re.findall(
        r"^hawser: (?!note:|\.\.\.|the deployment changes|these (?!Docker secrets)|no task|"
        r"the way back|rollback command|WARNING:)"
        r"(\S+ line \d+: )?([A-Z][A-Z0-9_]+\b|--[a-z-]+)?", said, re.M))


def outcome(engine, words, program, **env):
    done = engine.run(*words, "--env", engine.dir / "env", program=program, **NO_PAUSES, **env)
    state = copy.deepcopy(engine.state)
    return {"status": done.returncode, "refusals": refusals(done.stderr),
            "restarts": re.findall("one task at a time: (.*)", done.stderr),
            **{name_of(s): corrected(s) for s in state["services"] if name_of(s) != "web"},
            **{name_of(s): s["Spec"].get("Labels") for s in state["secrets"]},
            **{name_of(c): c["Spec"]["Labels"] if name_of(c) == "hawser_rotation" else c["Spec"]
               for c in state["configs"] if "haproxy" not in name_of(c)}}, done.stderr


@pytest.mark.parametrize("seed", [pytest.param(n, marks=pytest.mark.wide if n < 2 else
                                               pytest.mark.full) for n in range(40)])
def test_both_scripts_give_the_same_services_and_refusals(seed, tmp_path):
    dice, tree = random.Random(seed), release.tree()
    shutil.copytree(f"{tree}/deploy", tmp_path / "old/deploy")
    # test_files.py compares the compose files themselves.
    for path in shutil.copytree(f"{ROOT}/deploy", tmp_path / "new/deploy").glob("*.yml"):
        shutil.copy(path, tmp_path / "old/deploy")
    shutil.copy(f"{ROOT}/deploy/haproxy.cfg", tmp_path / "old/deploy")  # its sum names a config
    with docker_model.Engine(dice.choice((1, 2, 3, 3, 3, 4, 5))) as engine:
        draw_swarm(dice, engine)
        for n in range(FILES_OF_A_SEED):
            text, words = draw_file(dice, engine), dice.choice(COMMANDS).split()
            engine.write("env", text)
            before = copy.deepcopy((engine.state, engine.registry))
            label_images(ROOT, engine)
            new, said = outcome(engine, words, tmp_path / "new/deploy/hawser")
            if "To continue, run: " in said:  # the last release took silence for consent
                words.append("--force")
                engine.state, engine.registry = copy.deepcopy(before)
                label_images(ROOT, engine)
                new, said = outcome(engine, words, tmp_path / "new/deploy/hawser")
            engine.state, engine.registry = copy.deepcopy(before)
            label_images(tree, engine)
            # Without WITNESS_IPS, the old script can crash on --witness beside HA_TLS_DIR.
            old, had_said = outcome(engine, words, tmp_path / "old/deploy/hawser",
                                    BUILD=f"{tree}/build", WITNESS_IPS="")
            print(words, old["status"], text, had_said, said, sep="\n")
            assert new == old
            if n % FILES_OF_A_STATE == 0:
                draw_event(dice, engine)
            else:
                engine.state, engine.registry = before


def test_the_last_scripts_deploy_todays_image(tmp_path):
    """They read the file with the image of their own release, which the manager still has."""
    tree = release.tree()
    program = shutil.copytree(f"{tree}/deploy", tmp_path / "deploy") / "hawser"
    with docker_model.Engine() as engine:
        label_images(tree, engine)
        engine.add_image("hawser-database:today", day=2, version=f"{docker_model.PROTOCOL}.0")
        engine.write("env", "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"
                            "HAWSER_DATABASE_IMAGE=hawser-database:today\n")
        done, said = outcome(engine, ["deploy"], program, BUILD=f"{tree}/build")
        assert done["status"] == 0, said
        deployed = engine.find("images", container_spec(engine.services()["database"])["Image"])
        assert "hawser-database:today" in deployed["RepoTags"]
