"""What `init` and its neighbours decide without an engine. The suite packages runs them on one."""
import base64
import re

import application
import docker_model
import shipped
from stack_files import RIGHT, hawser_on_a_swarm, read

INIT = ("init", "--backup", "none", "--notify", "none")


def init_knows_the_lines_of_the_shipped_file():
    """Any other line there is the user's, and goes into the new file."""
    known = re.search(r"^SHIPPED_LINES='([^']*)'", read("deploy/lib/init.sh"), re.M)[1].split()
    if known != [f"{name}={value}" for name, value in shipped.settings().items()]:
        yield f"deploy/lib/init.sh has {known}"


def compose_states_only_the_read_port_of_a_swarm():
    """dev/variables writes the other values that it needs."""
    text, port = read("deploy/compose.yml"), shipped.swarm_defaults()["PGPOOL_READ_PORT"]
    stated = re.findall(r"\$\{(HA_(?!HTTP_PORT)\w+):-[^}]", text)
    if stated or f"PGPOOL_READ_PORT: {port} " not in text or f'{port}}}:{port}"' not in text:
        yield f"it states {stated}, or has another read port than {port}"


def an_application_gets_the_time_limits_of_the_manual():
    if application.sysctls("deploy/lib/apps.sh") != application.sysctls():
        yield f"app add prints {application.sysctls('deploy/lib/apps.sh')}"


def init_refuses_other_answers_for_a_file_that_exists():
    for text, more, wanted in (
            ("HA_BACKUP=/mnt/a\n", (), "with a different HA_BACKUP, and init never overwrites it"),
            ("NOTIFY_SECRET=mine\n", (), "with a different NOTIFY_SECRET"),
            ("HA_FAILOVER=auto\n", ("--failover", "declared"), "with a different HA_FAILOVER"),
            ("", ("--failover", "manual"), "must be auto or declared"),
            ("", ("--notify", "ntfy.sh/hUsH"), "a URL, none, or a file of URLs")):
        status, said = hawser_on_a_swarm(RIGHT + text, *INIT, *more)
        if status != 1 or wanted not in said or "hUsH" in said:
            yield f"{text}{more}: {status}: {said}"
    said = hawser_on_a_swarm(RIGHT, "deploy", *INIT[1:3])[1]
    if "--backup is only an option of init" not in said:
        yield said


def init_reads_the_file_as_a_deployment_does():
    """The value of a passphrase may begin with a #."""
    text = f"\ufeffHA_BACKUP = '/mnt/a' # ours\r\n{RIGHT}PGBACKREST_REPO1_CIPHER_PASS=#a\r\n"
    for saved, wanted in ((text, "is kept unchanged"), (text.encode("utf-16"), "line 1: UTF-16")):
        said = hawser_on_a_swarm(saved, "init", "--backup", "/mnt/a", "--encrypt", "on")[1]
        if wanted not in said:
            yield said


def init_reads_a_file_of_keys_as_people_save_it():
    for encoding in "utf-8-sig", "utf-16", "utf-16-le":
        with docker_model.Engine(3, has_secrets=False) as swarm:
            swarm.answer_of_task = lambda service, _: (
                ("failed", "exit (64)") if service["Spec"]["Name"].endswith("_machines") else None)
            swarm.write("key", "the-id\r\n\r\nthe-key \r\n".encode(encoding))
            done = swarm.run("init", "--backup", "s3://b/p", "--s3-endpoint", "s3.test",
                             "--s3-region", "r", "--backup-key", swarm.dir / "key",
                             "--notify", "none", "--encrypt", "off", "--env", swarm.dir / "env")
            keys = {base64.b64decode(secret["Spec"]["Data"]) for secret in swarm.state["secrets"]
                    if "_backup_" in secret["Spec"]["Name"]}
            if encoding == "utf-8-sig":
                is_right = done.returncode == 0 and keys == {b"the-id", b"the-key"}
            else:
                is_right = (done.returncode == 1 and "/key: line 1: UTF-16" in done.stderr
                            and not keys and not (swarm.dir / "env").exists())
            if not is_right:
                yield f"{encoding}: {keys}: {done.stdout}{done.stderr}"


def the_stack_has_the_bounds_of_the_file():
    text = RIGHT + "HAWSER_MEMORY=3g\nHAWSER_LOG_SIZE=100m\n"
    said = hawser_on_a_swarm(text, "check", "--print")[1]
    if f'memory: "{3 << 30}"' not in said or said.count(f'max-size: "{25 << 20}"') != 2:
        yield said[-900:]
    if re.search("memory:|max-size", said := hawser_on_a_swarm(RIGHT, "check", "--print")[1]):
        yield f"a file without them: {said[-900:]}"
    for line in ("HAWSER_MEMORY=4", "HAWSER_MEMORY=4MB", "HAWSER_MEMORY=1,5GB",
                 "HAWSER_LOG_SIZE=100"):
        status, said = hawser_on_a_swarm(f"{RIGHT}{line}\n")
        if status != 1 or f"{line}: the value must be a size" not in said:
            yield f"{line}: {status}: {said}"


def a_network_with_the_members_addresses_is_named_with_its_cure():
    host = "PGPOOL_PUBLISH_MODE=host\n"
    for text, subnets, status, wanted in (
            ("", "ingress 192.0.2.0/28", 1, "docker network rm ingress"),
            ("", "ingress 192.0.2.16/28", 0, "is valid"),
            (host, "ingress 192.0.2.0/28", 0, "is valid"),
            (host, "hawser_default 192.0.0.0/8", 1, "docker network rm hawser_default")):
        got, said = hawser_on_a_swarm(RIGHT + text, SUBNET=subnets)
        if got != status or wanted not in said:
            yield f"{subnets}: {got}: {said}"


def only_a_registrys_image_takes_the_login_along():
    for image, has_login in ("hawser-database", False), ("192.0.2.1:5000/hawser-database", True):
        said = hawser_on_a_swarm(f"{RIGHT}HAWSER_DATABASE_IMAGE={image}\n", "deploy",
                                 TELLS="service create|stack deploy")[1]
        calls = re.findall(r"^(?:service create|stack deploy) .*", said, re.M)
        if len(calls) < 3 or {"--with-registry-auth" in call for call in calls} != {has_login}:
            yield f"{image}: {calls}"


CHECKS = (init_knows_the_lines_of_the_shipped_file,
          compose_states_only_the_read_port_of_a_swarm,
          init_reads_the_file_as_a_deployment_does, init_reads_a_file_of_keys_as_people_save_it,
          an_application_gets_the_time_limits_of_the_manual,
          init_refuses_other_answers_for_a_file_that_exists, the_stack_has_the_bounds_of_the_file,
          a_network_with_the_members_addresses_is_named_with_its_cure,
          only_a_registrys_image_takes_the_login_along)
