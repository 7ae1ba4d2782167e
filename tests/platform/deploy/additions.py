"""Init scripts, and variables and secrets of other programs, reach the databases' service.

The real Docker client reads and merges the compose files (kept-stack); no engine runs them.
"""
import os
import re

import harness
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
    ("APP_NAME=x", "APP_NAME: no such variable"),
    ("HA_SERVER_ENV=P*\nPGPASSWORD=hUsH", "PGPASSWORD: no such variable"),
    ("HA_SERVER_ENV=P*\nPOSTGRES_PASSWORD=hUsH", "its name in SUPERADMIN_PASS_SECRET"),
    ("AWS_REGION=a\nAWS_REGION=b", "AWS_REGION is already set in line"),
    ("HAWSER_SECRETS=AWS_KEY", "item 1: allowed: VARIABLE="),
    ("HAWSER_SECRETS=OTHER=backup_key", "OTHER: nothing would use it"),
    ("HAWSER_SECRETS=AWS_KEY=absent", "AWS_KEY: no such secret"),
    ("HAWSER_SECRETS=AWS_KEY=hawser_ha_secret.2", "is a secret of the cluster"),
    ("AWS_KEY=x\nHAWSER_SECRETS=AWS_KEY=backup_key", "AWS_KEY is set twice"),
    ("HA_HOOKS=nowhere", "HA_HOOKS=nowhere: "),
    ("WEBHOOK_SECRET=absent", "WEBHOOK_SECRET: no such secret"),
    ("WEBHOOK_SECRET=hawser_ha_secret", "is a secret of the cluster"),
    ("NOTIFY_SECRET=absent", "NOTIFY_SECRET: no such secret"),
    ("HA_NOTIFY=https://a/hUsH", "its name in NOTIFY_SECRET"),
    ("HA_WEBHOOK_SECRET=hUsH", "its name in WEBHOOK_SECRET"),
    ("HA_INITDB_SCRIPTS=nowhere", "/nowhere is no readable directory"),
    ("HA_INITDB_SCRIPTS=large", "dump.sql: too large for a Docker config"))


def write(swarm, name, text, mode=0o644):
    os.makedirs(os.path.dirname(f"{swarm.dir}/{name}"), exist_ok=True)
    with open(f"{swarm.dir}/{name}", "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(f"{swarm.dir}/{name}", mode)


def scripts_variables_and_secrets_of_other_programs_reach_the_databases():
    with rotations.deployed() as swarm:
        for name in "secrets/backup_key", "secrets/app_pass", "initdb/10.sql":
            write(swarm, name, "--", 0o600)
        write(swarm, "initdb/20.sh", "true", 0o700)
        write(swarm, "hooks/notify", "true", 0o700)
        write(swarm, "large/dump.sql", "-" * 512000)
        write(swarm, "env", rotations.MEMBERS + SET)
        swarm.hawser("deploy", AWS_PROFILE="of-the-operator")
        merged = harness.read(f"{swarm.dir}/merged")
        database = re.search(r"^  database:\n(?:    .*\n)+", merged, re.M)[0]
        for wanted in ("APP_NAME: 'it''s $HOME: \"ours\"'", "WALG_S3_PREFIX: s3://bucket/db",
                       "http_proxy: http://192.0.2.80:3128", "HA_ENV_DIR: /run/secrets/env",
                       "APP_PASSWORD_FILE: /run/secrets/APP_PASSWORD_FILE",
                       f'target: APP_PASSWORD_FILE uid: "999" mode: {0o400}',
                       f"target: /run/secrets/env/AWS_SECRET_ACCESS_KEY mode: {0o400}",
                       f"target: /docker-entrypoint-initdb.d/10.sql mode: {0o444}",
                       f"target: /docker-entrypoint-initdb.d/20.sh mode: {0o555}",
                       f"target: /run/configs/hooks/notify mode: {0o555}",
                       "HA_HOOKS: /run/configs/hooks", "https://192.0.2.81/hook?a=1&b=2",
                       "HA_WEBHOOK_SECRET_FILE: /run/secrets/webhook_secret",
                       "HA_NOTIFY_FILE: /run/secrets/notify_secret",
                       f"target: webhook_secret mode: {0o400}",
                       "target: ha_secret"):
            if wanted not in " ".join(database.replace("$$", "$").split()):
                yield f"{wanted} is not in {database}"
        check("of-the-operator" not in merged, "the operator's own variable is deployed")
        check(merged.count("WALG_S3_PREFIX") == 1, "a gateway gets it too")
        for text, refusal in REFUSED:
            write(swarm, "env", f"{rotations.MEMBERS}{text}\n")
            swarm.hawser("check", refusal)


CHECKS = (scripts_variables_and_secrets_of_other_programs_reach_the_databases,)
