"""The files of deploy/ agree with each other and the programs; wrong variables are refused.

Goal:   nothing that a person writes into hawser.env is without effect and without a word.
Method: deploy/hawser itself with small files, and the hadeploy of the build. A model answers
        Docker's client; where the nodes do not count, what is right comes as far as "not a
        Swarm manager". What the agent and the gateway know is read from their sources. No
        engine, no network, a few seconds.
"""
import glob
import json
import os
import re
import subprocess
import tempfile

from harness import ROOT
from situations import hawser_on_a_swarm, printed

RIGHT = "PRIMARY_IP=192.0.2.11\n"
PASSED = "this machine is not a Swarm manager"
# What makes the declaration, and what whoever leads Raft goes by: a witness must have them too.
OF_ALL_AGENTS = {"PRIMARY_IP", "REPLICAS_IP", "WITNESS_IPS", "READER_IPS",
                 "HA_FAILOVER", "HA_LEASE_MS",
                 "HA_MAX_LAG", "HA_SYNC", "HA_SYNC_COUNT", "HA_BOOT_GRACE_MS",
                 "HA_LEVEL_PAUSE_MS"}


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def hawser(text, *words, **environment):
    return hawser_on_a_swarm(text, *words, LOST="1", **environment)


def names(text, pattern):
    return set(re.findall(pattern, text, re.M))


def the_table_has_every_variable_and_every_one_is_used():
    table = names(read("agent/config/variables.def"), r'^(?:VARIABLE|OTHER)\("(\w+)"')
    settable = names(read("deploy/hawser.env"), r"^#?([A-Z]\w+)=")
    of_gateways, of_files, of_scripts = set(), set(), set()
    for path in glob.glob("tools/hapool/**/*.c", root_dir=ROOT, recursive=True):
        of_gateways |= names(read(path), r'env_\w+\(\s*"([A-Z]\w+)"')
    for path in filter(lambda p: p != "deploy/lib", glob.glob("deploy/**/*", root_dir=ROOT,
                                                              recursive=True)):
        found = names(read(path), r"\$\{?([A-Z][A-Z0-9_]*)")
        (of_files if path.endswith(".yml") else of_scripts).update(found)
    for path in glob.glob("tools/hadeploy/**/*.c", root_dir=ROOT, recursive=True):
        of_scripts |= names(read(path), r'"([A-Z]\w+)"')
    if len(of_gateways) < 8 or len(of_files) < 50:
        yield f"only {len(of_gateways)} and {len(of_files)} variables were found"
    yield from (f"{n}: hapool reads it, and the table lacks it" for n in of_gateways - table)
    yield from (f"{n}: nothing in deploy/ uses it" for n in settable - of_files - of_scripts)
    yield from (f"{n}: a stack file has it, and neither hawser.env nor deploy/hawser sets it"
                for n in of_files - settable - of_scripts)


def the_check_gets_the_defaults_of_the_stack():
    """They differ from the agent's: with POSTGRES_USER=repuser no task would start."""
    for text, wanted in (("", "-e REPLICATION_USER=repuser "),
                         ("REPLICATION_USER=r\n", "-e REPLICATION_USER ")):
        said = hawser_on_a_swarm(RIGHT + text)[1]
        if wanted not in said:
            yield f"{text}: {said}"


def files_become_configs_that_are_named_by_their_content():
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as f:
        text = f"{RIGHT}HA_HBA_FILE={os.path.basename(f.name)}\nROLE_SECRETS=app, backup\n"
        if "is empty or cannot be read" not in (said := hawser(text)[1]):
            yield f"an empty file: {said}"
        seen = set()
        for line in ("host all a all reject", "host all b all reject"):
            print(line, file=f, flush=True)
            said = printed(text)
            seen |= names(said, r"name: (hawser_pg_hba.conf_\w{12}) ")
            yield from (f"there is no {wanted}: {said}" for wanted in (
                "-e HA_HBA_FILE=/tmp/configs/pg_hba.conf ", "HA_HBA_FILE: /run/configs/pg_hba.conf",
                "target: roles/app mode: 256", "target: roles/backup mode: 256")
                if wanted not in said)
        if len(seen) != 2:
            yield f"two contents have the names {seen}"
        said = hawser_on_a_swarm(text, NO_SECRETS="backup")[1]
        if "ROLE_SECRETS: the Docker secret backup does not exist" not in said:
            yield f"a missing secret: {said}"
    if "must be names of Docker secrets" not in (said := hawser(RIGHT + "ROLE_SECRETS=../x")[1]):
        yield f"a path as a secret's name: {said}"


def the_file_of_settings_is_checked_and_deployed():
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as f:
        print("work_mem = 8MB", file=f, flush=True)
        said = hawser_on_a_swarm(f"{RIGHT}POSTGRESQL_CONF_FILE={f.name}\n", "check", "--print")[1]
    yield from (f"there is no {wanted}: {said}" for wanted in (
        "-e POSTGRESQL_CONF_FILE=/tmp/configs/postgresql.conf ",
        "POSTGRESQL_CONF_FILE: /run/configs/postgresql.conf") if wanted not in said)


def the_clients_ca_is_a_certificate_that_postgresql_can_read():
    with tempfile.TemporaryDirectory() as place:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes",
                        "-subj", "/CN=ca", "-keyout", "key", "-out", "ca"],
                       cwd=place, check=True, capture_output=True)
        for name, text in (("both", read(f"{place}/ca") + read(f"{place}/key")), ("text", "ca")):
            with open(f"{place}/{name}", "w", encoding="ascii") as f:
                f.write(text)
            said = hawser(f"{RIGHT}CLIENT_CA_FILE={f.name}\n")[1]
            if "contains a private key, or no certificate" not in said:
                yield f"{name}: {said}"
        said = printed(f"{RIGHT}CLIENT_CA_FILE={place}/ca\n")
    if "target: /run/configs/client-ca.crt mode: 292" not in said:
        yield f"it is not where docs/guide/settings.md says: {said}"


def a_witness_declares_what_the_databases_declare():
    def environment(path, service):
        text = read(path)
        body = text[text.index(f"\n  {service}:"):]
        return dict(re.findall(r"^ +([A-Z][A-Z0-9_]*): (.+)$", body.split("secrets:")[0], re.M))
    witness = environment("deploy/witness.yml", "witness")
    database = environment("deploy/stack.yml", "database")
    for name in sorted(OF_ALL_AGENTS):
        told, wanted = witness.get(name), database.get(name)
        if told is None or told != wanted:
            yield f"{name}: {told} for the witness, {wanted} for the databases"


def mounts(text):
    """Service -> source and target of each of its mounts; a tmpfs has no source."""
    for body in re.split(r"^  (?=\w+:$)", text, flags=re.M)[1:]:
        found = re.search(r"^    volumes:\n((?:      .*\n)+)", body, re.M)
        if found:
            yield body.split(":")[0], [
                (source, target or bound) for target, source, bound in re.findall(
                    r"^ +- (?:\{type: tmpfs, target: ([^,}]+).*|(\w+):(.+))$", found[1], re.M)]


def mounts_stand_as_docker_service_update_writes_them():
    """In another order the next deploy would replace every task."""
    n_found = 0
    for path in sorted(os.listdir(f"{ROOT}/deploy")):
        for service, found in mounts(read(f"deploy/{path}")) if path.endswith(".yml") else ():
            n_found += len(found)
            if found != sorted(found):
                yield f"{path}, {service}: {found}; allowed: {sorted(found)}"
    if n_found < 3:
        yield f"only {n_found} mounts were found"


WRONG = (
    ("HA_FAILOVR=auto", "line 2: HA_FAILOVR: unknown variable. Did you mean HA_FAILOVER?"),
    ("POSTGRESQL_CONFIG=a=1", "unknown variable. Did you mean POSTGRESQL_CONF?"),
    ("LD_PRELOAD=/x.so", "line 2: LD_PRELOAD: unknown variable. The example hawser.env"),
    ("PRIMARY_IP=192.0.2.12", "line 2: PRIMARY_IP is already set in line 1"),
    ("HA_PRIORITY=200", "line 2: HA_PRIORITY: you cannot set this variable on a Swarm; it"),
    ("POSTGRES_PASSWORD=hUsH", "its name in SUPERADMIN_PASS_SECRET"),
    ('HA_SYNC="hUsH', "line 2: HA_SYNC: the quote is not closed"),
    ("BASH_ENV=/x.sh", "line 2: BASH_ENV: unknown variable"),
    ("DOCKER_HOST=tcp://192.0.2.66", "line 2: DOCKER_HOST: unknown variable"),
    ("scratch=/nowhere", "line 2: scratch: unknown variable"),
    ("HA_POOLER_SECRET=hUsH", "its name in POOLER_SECRET"),
    ("POOLER_SECRET=hUsH --mount x", "POOLER_SECRET: the value must be the name of a Docker"),
    ("HA_SYNC on", "line 2: invalid line"),
    ('AWS_KEY="hUsH$1"', "line 2: AWS_KEY: a shell would replace"),
    ("ha_sync=on", "ha_sync: unknown variable. Did you mean HA_SYNC?"),
    ("HA_BACKUP_DRILL_SQL=SELECT 5 # 3", "line 2: HA_BACKUP_DRILL_SQL: the # may begin a comment"),
    ("PGPOOL_PORT=99999", "PGPOOL_PORT=99999: the value must be a port number from 1 to 65535"),
    ("HA_PEER_PORT=5432", "HA_PEER_PORT=5432: PORT_DATABASE uses the same port"),
    ("PGPOOL_PUBLISH_MODE=hst", "PGPOOL_PUBLISH_MODE=hst: the value must be one of: ingress, host"),
    ("PGPOOL_DEPLOY_MODE=globl",
     "PGPOOL_DEPLOY_MODE=globl: the value must be one of: replicated, global"),
    ("PGDATA=/data", "PGDATA=/data: the data must be in the volume"),
    ("PGDATA=/var/lib/postgresql", "PGDATA=/var/lib/postgresql: the data must be in the volume"),
    ("STACK=Big Name", "STACK=Big Name: the name may contain only a-z"),
    ("PGPOOL_ENDPOINT_MODE=dnsrr", "PGPOOL_ENDPOINT_MODE=dnsrr: Swarm's routing mesh needs"))


def what_is_wrong_in_hawser_env_is_refused_by_name():
    for line, wanted in WRONG:
        status, said = hawser(RIGHT + line + "\n")
        if status != 1 or wanted not in said or PASSED in said or "hUsH" in said:
            yield f"{line}: {status}: {said}"
    together = "".join(f"{line}\n" for line, _ in WRONG[:5])
    said = hawser(RIGHT + together)[1]
    yield from (f"not reported with the others: {line}" for line, _ in WRONG[:5]
                if f": {line.split('=')[0]}" not in said)


def what_is_right_goes_on_to_docker():
    # The files that the examples name are not there.
    shown = re.sub(r"^#(?=[A-Z][A-Z0-9_]*(?<!_FILE)=)", "", read("deploy/hawser.env"), flags=re.M)
    for text in (read("deploy/hawser.env"), shown,
                 "\ufeff# a comment\r\n\r\nHA_SYNC= on \r\nSTACK=a",
                 "POSTGRESQL_CONF=log_line_prefix=%m # \n"):
        status, said = hawser(text)
        if status != 1 or said.count("\n") - said.count("hawser: ... ") != 1 or PASSED not in said:
            yield f"{text[:60]!r}...: {said}"
    said = hawser(RIGHT + "HA_FAILOVR=auto\n", "status")[1]
    if "HA_FAILOVR" not in said or "hactl hawser-database status" not in said:
        yield f"a mistyped name keeps from asking for the state: {said}"


def the_callers_environment_wins_with_a_note():
    data = "/var/lib/postgresql/x"
    said = hawser(RIGHT + "HA_SYNC=on\n", HA_SYNC="off", HA_SYNCC="on", PGDATA=data)[1]
    for wanted in ("note: HA_SYNC=off in the environment takes precedence over line 2 of ", PASSED,
                   f"note: PGDATA={data} comes from the environment; ",
                   "note: in the environment, HA_SYNCC: unknown variable. Did you mean HA_SYNC?"):
        if wanted not in said:
            yield f"{wanted!r} is not in {said}"


def an_env_py_is_read_and_not_run():
    rows = (("POSTGRES_PRIMARY_NODE = 'n1'  # the boss\nFQDN='x'\nDATASHARE = f(1)\n"
             "PORT_DATABASE=5433\n", PASSED),
            ("POSTGRES_PRIMARY_NOD = 'n1'\n", "line 1: POSTGRES_PRIMARY_NOD: did you mean POST"),
            ("STACK='a'\nPOSTGRES_PRIMARY_NODE='n1'\nSTACK='b'\n", "line 3: STACK is already set"),
            ("POSTGRES_PRIMARY_NODE='n1'\nHA_SYNC='on'\n",
             "line 2: HA_SYNC: this variable is ignored"),
            ("POSTGRES_PRIMARY_NODE=node()\n", "_PRIMARY_NODE: the file is parsed, not executed"),
            ("POSTGRES_PRIMARY_NODE='n1'\nSTACK: str = 'a'\n", "line 2: STACK: the file is parsed"),
            ("POSTGRES_PRIMARY_NODE='n1'\nPORT_DATABASE='5434'\n",
             "line 2: PORT_DATABASE is 5434 here, and 5433 in line 2 of /"),
            ("STACK='a'\n", "has no line POSTGRES_PRIMARY_NODE = '...'"))
    rows += tuple(("POSTGRES_PRIMARY_NODE='n1'\n" + text, wanted) for text, wanted in (
        ('"""\nPORT_DATABASE=1\n"""\nA = dict(\n  PORT_DATABASE=1)  # it\'s\nB="#;\\""\n'
         "if STACK_X == 1:\n  C = STACK\n\nPORT_DATABASE = \\\n '5433';\n", PASSED),
        ("'''\n'''\nFQDN='x'; PORT_DATABASE=1\n", "line 4: PORT_DATABASE is 1 here"),
        ("if False:\n    A=1\n# c\n    STACK='old'\n", "line 5: STACK: the file is parsed"),
        ("if False: STACK='old'\n", "line 2: STACK: the file is parsed"),
        ("A = STACK = 'a'\n", "line 2: STACK: the file is parsed"),
        ("A = 'a'\nSTACK = A\n", "line 3: STACK: the file is parsed"),
        ("\xa0STACK='inv'\n", "line 2: Python does not accept a typographic"),
        ('"""\nSTACK="a"\n', "line 2: the quotes are not closed")))
    for text, wanted in rows:
        with tempfile.NamedTemporaryFile("w", suffix=".py", encoding="utf-8") as f:
            f.write(text)
            f.flush()
            said = hawser(RIGHT + "PORT_DATABASE=5433\n", "check", "--env-py", f.name)[1]
        goes_on = re.search(f"{PASSED}|already set|is ignored|is [0-9]+ here", wanted)
        if wanted not in said or (PASSED in said) != bool(goes_on):
            yield f"{text!r}: {said}"
    if "the limit is 1 MB" not in (said := hawser(RIGHT, "check", "--env-py", "/dev/zero")[1]):
        yield f"a file without an end: {said}"


def files_are_read_as_people_save_them():
    text = ("\ufeffexport STACK = 'shop'\r\n PRIMARY_IP=192.0.2.11 # ours\r\nAWS_KEY=a # b\r\n"
            'HAWSER_DATABASE_IMAGE="mine" # new\r\n')
    got, said = hawser_on_a_swarm(text, "check", "--print")
    if got != 0 or "AWS_KEY: 'a # b'" not in said or " mine sh -c" not in said:
        yield f"{got}: {said[:900]}"
    for value, is_told in (("${STACK}_db", True), ("'${STACK}_db'", False), ("a # $B", False)):
        said = hawser(f"{RIGHT}POSTGRES_DB={value}\n")[1]
        if (("line 2: POSTGRES_DB: variables are not expanded" in said) != is_told
                or PASSED not in said):
            yield f"{value}: {said}"
    said = hawser(RIGHT, "check", "--env-py", "deploy")[1]
    if "deploy: this is a directory" not in said:
        yield said
    if "line 1: UTF-16" not in (said := hawser(RIGHT.encode("utf-16"))[1]) or PASSED in said:
        yield said
    with tempfile.NamedTemporaryFile("w", suffix=".py", encoding="utf-8-sig") as f:
        print("STACK = 'py'\r\nPOSTGRES_PRIMARY_NODE = 'node1'", file=f, flush=True)
        if "py_database" not in (said := hawser_on_a_swarm(text, "logs", "--env-py", f.name)[1]):
            yield f"an env.py with a byte order mark: {said}"


def the_image_of_the_last_release_has_no_reader():
    former = "\ufeffSTACK='shop'\r\nHAWSER_DATABASE_IMAGE=former\r\n"
    running = {"SERVICES": "shop_database", "SETTINGS": "PRIMARY_IP=192.0.2.12\n", "NEWEST": ""}
    for text, verb, environment, status, wanted in (
            (RIGHT, "deploy", {}, 0, " former sh -c"),
            (RIGHT, "deploy", {"NEWEST": ""}, 1, "needs a database image of its own release"),
            (RIGHT, "status", {"NEWEST": ""}, 0, "HA_URL=http://192.0.2.11:8008 "),
            ("POSTGRES_PRIMARY_NODE=node2", "status", running, 0, "HA_URL=http://192.0.2.12:8008 "),
            (RIGHT, "logs", {"NEWEST": ""}, 0, "--tail 200 shop_database")):
        got, said = hawser_on_a_swarm(former + text, verb, **environment)
        if got != status or wanted not in said:
            yield f"{verb}, {environment}: {got}: {said}"


ON_A_SWARM = (
    ("PRIMARY_IP=192.0.2.11,192.0.2.12",
     "PRIMARY_IP=192.0.2.11,192.0.2.12: the value must be one address"),
    ("PRIMARY_IP=10.0.0.1\nPOSTGRES_PRIMARY_NODE=node2", "its address 192.0.2.12 is not in"),
    ("PRIMARY_IP=192.0.2.10", "192.0.2.10 is not the address of a database node"),
    ("POSTGRES_PRIMARY_NODE=node9",
     "node9: this is not a node of this Swarm. Choose one of: node1 node2"),
    ("POSTGRES_PRIMARY_NODE=node2", "primary 192.0.2.12, replicas 192.0.2.11,192.0.2.13, "),
    ("POSTGRES_PRIMARY_NODE=node2\nWITNESS_IPS=192.0.2.14", "does not run a witness"))


def the_members_are_nodes_of_the_swarm():
    for text, wanted in ON_A_SWARM:
        said = hawser_on_a_swarm(text)[1]
        if wanted not in said:
            yield f"{text}: {said}"


def the_state_is_told_whoever_is_lost():
    """Most managers, no agent that answers, a witness that leads."""
    three = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12\nWITNESS_IPS=192.0.2.13\n"
    asked = "HA_URL=http://192.0.2.11:8008,http://192.0.2.12:8008,http://192.0.2.13:8008"
    for environment, status, wanted in (
            ({}, 0, ""), ({"ANSWER": "1"}, 1, ""), ({"LOST": "1"}, 0, ""),
            ({"LOST": "1", "ANSWER": "3"}, 3, "does not have a leader"),
            ({"ANSWER": "3", "TASKS": "port is already allocated", **THERE}, 3,
             'node2: "port is already allocated"')):
        got, said = hawser_on_a_swarm(three, "status", **environment)
        if got != status or asked not in said or wanted not in said:
            yield f"{environment}: {got}: {said}"


def a_file_that_would_move_the_primary_is_drift():
    text = RIGHT + "REPLICAS_IP=192.0.2.12,192.0.2.13\n"
    advice = "set PRIMARY_IP=192.0.2.12 and REPLICAS_IP=192.0.2.11,192.0.2.13 there, then deploy."
    for leader, wanted, unwanted in (("11", "Ready", "Warning"),
                                     ("12", advice, "PRIMARY_IP=192.0.2.11")):
        status = "Ready\n"
        got, said = hawser_on_a_swarm(text, "status", STATUS=status, JSON=json.dumps(
            {"leader": f"192.0.2.{leader}", "declaration": {"primary": "192.0.2.13"}}))
        if got != 0 or wanted not in said or unwanted in said:
            yield f"{leader} serves: {got}: {said}"


def a_changed_declaration_names_the_primary_of_the_file():
    """Tasks with another HA_FAILOVER declare their whole environment, its primary included."""
    running = ("PRIMARY_IP=192.0.2.12\nREPLICAS_IP=192.0.2.11\nHA_LEASE_MS=2000\n"
               "HA_MAX_LAG=16MB\n")
    for line, wanted in (("", "192.0.2.12"), ("TZ=UTC", "192.0.2.12"),
                         ("HA_FAILOVER=auto", "192.0.2.11"), ("HA_SYNC_COUNT=1", "192.0.2.11")):
        said = hawser_on_a_swarm(f"{RIGHT}REPLICAS_IP=192.0.2.12\n{line}\n", "check", "--print",
                                 **THERE, SETTINGS=running)[1]
        if f"hawser.PRIMARY_IP: {wanted}\n" not in said:
            yield f"{line}: {said[:600]}"


def agents_are_asked_as_they_demand():
    strict = "HA_HTTP_CLIENT_CERT=required\n"
    for text, words, member, wanted in (
            ("HA_HTTP_TLS=required\n", "status", "", "HA_URL=https://192.0.2.11:8008"),
            (strict, "status", "c1\nc2", "c1 hactl status"),
            (strict, "status", "", "no Hawser container that has one is running on this node"),
            (strict, "deploy", "c1", "c1 hactl declare 192.0.2.11 --number 0 --wait"),
            (strict, "declare node1", "c1", "c1 hactl declare 192.0.2.11 --force --wait")):
        said = hawser_on_a_swarm(RIGHT + text, *words.split(), MEMBER=member)[1]
        if wanted not in said:
            yield f"{text}{words}: {said}"


def the_alerts_know_every_state_that_stays_bad():
    """Of rules that do not end by themselves, and of metrics that there are."""
    alerts = read("deploy/alerts.yml")
    for metric in names(alerts, r"\b((?:hawser|patroni)_\w+)"):
        if f"# TYPE {metric} " not in read("tests/golden/metrics_primary.txt"):
            yield f"{metric}: no agent has that metric"
    told = names(alerts, r"hawser_rule == (\d+)")
    for rule in sorted({"148", "149", "150", "151", "379", "324", "329", "340", "341", "342", "346",
                        "373", "377", "388"} ^ told):
        yield f"rule {rule}: no alert, or one without need"


THERE = {"SERVICES": "hawser_database\nhawser_pgpool\n"}
OF_ANOTHER_VERSION = (
    ({}, 0, "everything is valid", "newer"),
    ({"LEVEL": "3"}, 1, "was deployed by a newer deploy/hawser (stack format 3,",
     "everything is valid"),
    ({"SILENT": "services$"}, 1, "The swarm does not have a leader", "is valid"),
    ({"SILENT": "services/"}, 1, "The swarm does not have a leader", "is valid"),
    ({"LEVEL": ""}, 0, "everything is valid", "newer"),
    ({"LEVEL": "", "ENV": RIGHT}, 1,
     "which are not Hawser's: hawser_database hawser_pgpool. Nothing was", "is valid"),
    ({"SERVICES": "hawser_database\nhawser_backup\n"}, 0,
     "hawser_backup is not in these stack files, and is left unchanged", "hawser_database is not"),
    ({"ENV": "HA_SYNC=on\nHA_OF_OLD=1\nHA_HBA_FILE=/x\nTZ=UTC\n"}, 0,
     "hawser_database has settings that are not in these stack files, so a deployment removes "
     "them: HA_OF_OLD. ", "them: HA_SYNC"),
    ({"VOLUME": "hawser_data /var/lib/postgresql/data"}, 1,
     "in the volume hawser_data, but your settings specify the volume hawser_database", "is valid"),
    ({"SECRETS": "ha_secret old_secret\n"}, 0,
     "hawser_database gets the secret hawser_ha_secret instead of old_secret", "does not exist"),
    ({"SECRETS": "ha_secret old_secret\n", "NO_SECRETS": "hawser_ha_secret"}, 1,
     "uses old_secret. Set CLUSTER_SECRET=old_secret in ", "To create them with random values"))


def a_stack_of_another_version_is_refused_or_told_about():
    for changes, status, wanted, unwanted in OF_ANOTHER_VERSION:
        got, said = hawser_on_a_swarm(RIGHT, **THERE | changes)
        if got != status or wanted not in said or unwanted in said:
            yield f"{changes}: {got}: {said}"
    got, said = hawser_on_a_swarm(RIGHT, "check", "--replace", **THERE, LEVEL="", ENV=RIGHT)
    if got != 0 or ("a deployment replaces these services, which are not Hawser's: "
                    "hawser_database hawser_pgpool") not in said:
        yield f"--replace: {got}: {said}"
    for words in (["deploy"], ["declare", "node2"], ["secrets"]):
        got, said = hawser_on_a_swarm(RIGHT, *words, **THERE | {"LEVEL": "3"})
        if got != 1 or "newer deploy/hawser" not in said:
            yield f"{words}: {got}: {said}"
    got, said = hawser_on_a_swarm(RIGHT, "secrets", **THERE | {
        "SECRETS": "ha_secret old_secret\n", "NO_SECRETS": "hawser_ha_secret"})
    if got != 1 or "created the secret" in said:
        yield f"a second cluster secret is made beside the one in use: {got}: {said}"


def an_own_pki_reaches_the_services_that_the_stack_has():
    for gateway, wanted in ("pgpool", {"pgpool"}), ("both", {"pgpool", "pgbouncer"}):
        got, said = hawser_on_a_swarm(f"{RIGHT}HA_TLS_DIR=/etc/tls\n", "check", "--print",
                                      "--gateway", gateway)
        if got != 0 or wanted | {"database"} != names(
                said, r"^  (\w+):\n(?:    .*\n)*? +target: /var/lib/hawser-tls"):
            yield f"{gateway}: {got}: {said[-600:]}"
    for line in "HA_TLS_DIR=tls", "HA_TLS_CA_FILE=/ca.crt":
        got, said = hawser_on_a_swarm(f"{RIGHT}{line}\n")
        if got != 1 or "HA_TLS_DIR" not in said:
            yield f"{line}: {got}: {said[-600:]}"


def every_service_says_the_level_of_its_files():
    level = re.search(r"STACK_LEVEL (\d+)$", read("tools/hadeploy/deployment.h"), re.M)[1]
    for path in sorted(os.listdir(f"{ROOT}/deploy")):
        is_of_stack = path.endswith(".yml") and path not in ("monitoring.yml", "compose.yml")
        text = read(f"deploy/{path}") if is_of_stack else ""
        for body in re.split(r"^  (?=\w+:$)", text, flags=re.M)[1:]:
            if re.search(r"^    image:", body, re.M) and not re.search(
                    rf'hawser\.stack: "{level}"|labels: \*level', body):
                yield f"{path}, {body.split(':')[0]}: no label hawser.stack of level {level}"


def the_stack_has_the_poolers_that_were_chosen():
    for options, running, wanted in (
            ([], "", {"pgpool"}), (["--gateway", "pgbouncer"], "", {"pgbouncer"}),
            (["--gateway", "both"], "", {"pgpool", "pgbouncer"}),
            ([], "hawser_pgbouncer", {"pgbouncer"}),
            ([], "hawser_pgbouncer\nhawser_pgpool", {"pgpool", "pgbouncer"})):
        got, said = hawser_on_a_swarm(RIGHT, "check", "--print", *options, SERVICES=running)
        if (got != 0 or names(said, r"^  (pg\w+):$") != wanted
                or names(said, r"hawser-(\w+) /usr/sbin/hapool --check") != wanted
                or ("PGPOOL_HOSTS:" in said) != ("pgpool" in wanted)):
            yield f"{options}, {running}: {got}: {said[-600:]}"
    for line in ("PGBOUNCER_READ_PORT=6432", "PGBOUNCER_REPLICAS=0", "PGBOUNCER_PUBLISH_MODE=mesh",
                 "PGBOUNCER_ENDPOINT_MODE=dnsrr",
                 "PGBOUNCER_REPLICAS=4\nPGBOUNCER_PUBLISH_MODE=host"):
        got, said = hawser_on_a_swarm(f"{RIGHT}{line}\n", "check", "--gateway", "pgbouncer")
        if got != 1 or f"{line.split()[0]}: " not in said:
            yield f"{line}: {got}: {said[-600:]}"


def labels_of_nodes_reach_the_check_and_the_job_alone():
    text = RIGHT + "REPLICAS_IP=192.0.2.12\n"
    for labels, status, wanted in (
            ("node2 database.upstream=node1\nnode2 zone=a\nnode1 database=true\n"
             "node1 database.dc=a=b\n", 0,
             "labels: 192.0.2.11/dc=a=b 192.0.2.12/upstream=192.0.2.11."),
            ("node1 zone=a\n", 0, "labels: none."),
            ("node3 database.dc=a\n", 0, "so its label database.dc=a is ignored"),
            ("node2 database.upstream=node9\n", 1, "database.upstream=node9: the value is not"),
            ("node2 database.dc=a b\n", 1, "database.dc=a b: the label needs a value without"),
            ("node2 database.nofailover=\n", 1, "database.nofailover=: the label needs a value")):
        got, said = hawser_on_a_swarm(text, LABELS=labels)
        if got != status or wanted not in said:
            yield f"{labels}: {got}: {said[-600:]}"
    if "-e HA_NODE_LABELS" not in hawser_on_a_swarm(text, LABELS="node1 database.dc=a\n")[1]:
        yield "haagent --check does not get the labels"
    has_them = [path for path in glob.glob("deploy/*.yml", root_dir=ROOT)
                if "HA_NODE_LABELS" in read(path)]
    if has_them != ["deploy/declare.yml"]:
        yield f"a label would restart the tasks of {has_them}"


def an_upgrade_is_asked_for_in_a_members_container():
    for words in (["17", "--check"], ["17", "--hold", "--mode", "copy"], ["--undo"], []):
        status, said = hawser_on_a_swarm(RIGHT, "upgrade", *words, MEMBER="c1", ANSWER="4",
                                         **THERE)
        if status != 4 or " ".join(["upgrade", *words]) + "\n" not in said:
            yield f"upgrade {words}: {status} {said}"
    said = hawser_on_a_swarm(RIGHT, "upgrade", "--finish", MEMBER="c1", **THERE)[1]
    if " upgrade --finish\n" not in said or "next, set HAWSER_DATABASE_IMAGE" not in said:
        yield f"upgrade --finish: {said}"
    said = hawser_on_a_swarm(RIGHT, "upgrade")[1]
    if "is not running" not in said:
        yield f"without a stack: {said}"
    if "only an option of upgrade" not in (said := hawser(RIGHT, "deploy", "--check")[1]):
        yield f"deploy --check would deploy: {said}"


CHECKS = (the_table_has_every_variable_and_every_one_is_used,
          the_check_gets_the_defaults_of_the_stack,
          files_become_configs_that_are_named_by_their_content,
          labels_of_nodes_reach_the_check_and_the_job_alone,
          the_file_of_settings_is_checked_and_deployed,
          the_clients_ca_is_a_certificate_that_postgresql_can_read,
          a_witness_declares_what_the_databases_declare,
          an_own_pki_reaches_the_services_that_the_stack_has,
          mounts_stand_as_docker_service_update_writes_them,
          what_is_wrong_in_hawser_env_is_refused_by_name, what_is_right_goes_on_to_docker,
          the_callers_environment_wins_with_a_note, an_env_py_is_read_and_not_run,
          files_are_read_as_people_save_them, the_image_of_the_last_release_has_no_reader,
          the_alerts_know_every_state_that_stays_bad, agents_are_asked_as_they_demand,
          a_stack_of_another_version_is_refused_or_told_about,
          every_service_says_the_level_of_its_files, the_stack_has_the_poolers_that_were_chosen,
          a_file_that_would_move_the_primary_is_drift,
          a_changed_declaration_names_the_primary_of_the_file,
          an_upgrade_is_asked_for_in_a_members_container,
          the_members_are_nodes_of_the_swarm, the_state_is_told_whoever_is_lost)
