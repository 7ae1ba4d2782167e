"""Init scripts, and variables and secrets of other programs, reach the databases' service."""
import re

from harness import check
import rotations

SET = """\
APP_NAME=it's $HOME: "ours"
WALG_S3_PREFIX=s3://bucket/db
http_proxy=http://192.0.2.80:3128
HA_INITDB_ENV=APP_*
HA_INITDB_SCRIPTS=initdb
HA_HOOKS=hooks
HA_WEBHOOK_URL=https://192.0.2.81/hook?a=1&b=2
WEBHOOK_SECRET=backup_key
NOTIFY_SECRET=app_pass
HAWSER_SECRETS=AWS_SECRET_ACCESS_KEY=backup_key,APP_PASSWORD_FILE=app_pass
"""
REFUSED = (
    ("APP_NAME=x", "APP_NAME: unknown variable"),
    ("HA_SERVER_ENV=P*\nPGPASSWORD=hUsH", "PGPASSWORD: unknown variable"),
    ("HA_SERVER_ENV=P*\nPOSTGRES_PASSWORD=hUsH", "its name in SUPERADMIN_PASS_SECRET"),
    ("AWS_REGION=a\nAWS_REGION=b", "AWS_REGION is already set in line"),
    ("HAWSER_SECRETS=AWS_KEY", "item 1 must have the form VARIABLE="),
    ("HAWSER_SECRETS=OTHER=backup_key", "OTHER: no program would receive this variable"),
    ("HAWSER_SECRETS=AWS_KEY=absent", "AWS_KEY: its Docker secret does not exist"),
    ("HAWSER_SECRETS=AWS_KEY=hawser_ha_secret.2", "is one of the cluster's own secrets"),
    ("AWS_KEY=x\nHAWSER_SECRETS=AWS_KEY=backup_key", "AWS_KEY is set twice"),
    ("HA_HOOKS=nowhere", "HA_HOOKS=nowhere: "),
    ("WEBHOOK_SECRET=absent", "WEBHOOK_SECRET: its Docker secret does not exist"),
    ("WEBHOOK_SECRET=hawser_ha_secret", "is one of the cluster's own secrets"),
    ("NOTIFY_SECRET=absent", "NOTIFY_SECRET: its Docker secret does not exist"),
    ("HA_NOTIFY=https://a/hUsH", "its name in NOTIFY_SECRET"),
    ("HA_WEBHOOK_SECRET=hUsH", "its name in WEBHOOK_SECRET"),
    ("HA_INITDB_SCRIPTS=nowhere", "/nowhere is not a readable directory"),
    ("HA_INITDB_SCRIPTS=large", "dump.sql: too large for a Docker config"))


def scripts_variables_and_secrets_of_other_programs_reach_the_databases():
    with rotations.deployed() as swarm:
        for name in "backup_key", "app_pass":
            swarm.add("secrets", {"Name": name})
        swarm.write("initdb/10.sql", "--", 0o600)
        swarm.write("initdb/20.sh", "true", 0o700)
        swarm.write("hooks/notify", "true", 0o700)
        swarm.write("large/dump.sql", "-" * 512000)
        swarm.write("env", rotations.MEMBERS + SET)
        swarm.hawser("deploy", AWS_PROFILE="of-the-operator")
        files = {each["File"]["Name"]: (each["File"]["UID"], each["File"]["Mode"])
                 for each in swarm.task()["Secrets"] + swarm.task()["Configs"]}
        yield from map(str, {
            "APP_NAME": 'it\'s $HOME: "ours"', "WALG_S3_PREFIX": "s3://bucket/db",
            "http_proxy": "http://192.0.2.80:3128", "HA_ENV_DIR": "/run/secrets/env",
            "APP_PASSWORD_FILE": "/run/secrets/APP_PASSWORD_FILE", "HA_HOOKS": "/run/configs/hooks",
            "HA_WEBHOOK_URL": "https://192.0.2.81/hook?a=1&b=2",
            "HA_WEBHOOK_SECRET_FILE": "/run/secrets/webhook_secret",
            "HA_NOTIFY_FILE": "/run/secrets/notify_secret"}.items() - swarm.variables().items())
        yield from map(str, {
            "APP_PASSWORD_FILE": ("999", 0o400), "webhook_secret": ("0", 0o400),
            "/run/secrets/env/AWS_SECRET_ACCESS_KEY": ("0", 0o400), "ha_secret": ("0", 0o400),
            "/docker-entrypoint-initdb.d/10.sql": ("0", 0o444),
            "/docker-entrypoint-initdb.d/20.sh": ("0", 0o555),
            "/run/configs/hooks/notify": ("0", 0o555)}.items() - files.items())
        check("of-the-operator" not in str(swarm.state), "the operator's own variable is deployed")
        check("WALG_S3_PREFIX" not in swarm.variables("pgpool"), "a gateway gets it too")
        for text, refusal in REFUSED:
            swarm.write("env", f"{rotations.MEMBERS}{text}\n")
            swarm.hawser("check", refusal)


def expanded(template):
    """As Swarm does it. An action other than a constant text gives a mark instead."""
    return re.sub(r"\{\{(?:`([^`]*)`\}\}|.*?\}\}|)", lambda found: found[1] or "<action>",
                  template)


def braces_in_a_setting_stay_text():
    texts = {"HA_BACKUP_DRILL_SQL": "SELECT cardinality('{{1,2},{3,4}}'::int[]) = 4",
             "HA_BACKUP": "/srv/{{.Node.ID}}", "AWS_TAG": "{{index {{{ {{`{{`}} }}"}
    lines = "".join(f"{name}={text}\n" for name, text in texts.items())
    with rotations.deployed(lines) as swarm:
        got = {name: expanded(value) for name, value in swarm.variables().items()}
        yield from map(str, (texts | {"MY_NODE_HOSTNAME": "<action>"}).items() - got.items())
        mounts = [(expanded(mount["Source"]), expanded(mount["Target"]))
                  for mount in swarm.task()["Mounts"] if mount["Type"] == "bind"]
        check(mounts == [(texts["HA_BACKUP"],) * 2], mounts)
        swarm.hawser("check")
        tried = [expanded(word) for word in swarm.typed().split() if "source=/srv/" in word]
        check(tried and all(f"source={texts['HA_BACKUP']}" in word for word in tried), tried)
        before = swarm.task()
        swarm.hawser("deploy")
        check(swarm.task() == before, "a second deployment changes the tasks")
        check(texts["HA_BACKUP_DRILL_SQL"] in swarm.hawser("deployed"), "it is read back escaped")


CHECKS = (scripts_variables_and_secrets_of_other_programs_reach_the_databases,
          braces_in_a_setting_stay_text)
