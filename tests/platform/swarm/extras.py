"""What an operator keeps next to hawser.env. The suite's stack is deployed with all of it."""
import gzip
import os

ROLE_PASSWORD = "of the 'reporter' 7"
SHOP_PASSWORD = "of the shop 3"
BACKUP_KEY = "key of the backup 5"
NODE_PASSWORD = "of node's pg: 9"
LABEL = "database.dc=berlin"  # of the first node

CONF = "work_mem = 5MB\nlog_line_prefix = '%m | %p '\nmax_connections = 100\n"
HBA = "host all intern all reject\n"
SOURCED = """\
file_env SHOP_PASSWORD
"${psql[@]}" -v password="$SHOP_PASSWORD" <<<"CREATE ROLE shop LOGIN PASSWORD :'password'"
docker_process_sql -v said="$SHOP_NAME" <<<"INSERT INTO steps (what) VALUES (:'said')"
"""
EXECUTED = """\
#!/bin/bash
set -ex
sum=$(mktemp)
printf %s "$POSTGRES_PASSWORD" | md5sum | cut -c 1-32 >"$sum"
echo "pg_stat_statements.max = 123" >>/var/lib/postgresql/data/postgresql.conf
echo "shared_preload_libraries = 'pg_stat_statements'" >>"$PGDATA/postgresql.conf"
pg_ctl restart -m fast -w
psql -v ON_ERROR_STOP=1 -d "$POSTGRES_DB" -c "INSERT INTO steps (what) VALUES ('$(cat "$sum")')"
"""
FILES = {
    "postgresql.conf": CONF, "pg_hba.conf": HBA, "pg_ident.conf": "staff lena lena\n",
    "pgpool-users": f"# ours\nnode:{NODE_PASSWORD}\n",
    "initdb/10.sql": "CREATE TABLE steps (n serial, what text); CREATE ROLE intern LOGIN;"
                     f"CREATE ROLE node LOGIN PASSWORD $${NODE_PASSWORD}$$ "
                     "IN ROLE hawser_without_tls;",
    "initdb/20_sourced.sh": SOURCED, "initdb/30_executed.sh": EXECUTED,
    "initdb/40.sql.gz": gzip.compress(b"INSERT INTO steps (what) VALUES ('gz');", mtime=0)}
SECRETS = {"reporter": ROLE_PASSWORD, "shop_pass": SHOP_PASSWORD, "backup_key": BACKUP_KEY}
VARIABLES = {
    "POSTGRESQL_CONF_FILE": "postgresql.conf", "HA_HBA_FILE": "pg_hba.conf",
    "HA_IDENT_FILE": "pg_ident.conf", "ROLE_SECRETS": "reporter", "HA_INITDB_SCRIPTS": "initdb",
    "PGPOOL_USERS_FILE": "pgpool-users",
    "HA_INITDB_ENV": "SHOP_*", "SHOP_NAME": "it's $HOME", "WALG_S3_PREFIX": "s3://backups/shop",
    "HAWSER_SECRETS": "AWS_SECRET_ACCESS_KEY=backup_key,SHOP_PASSWORD_FILE=shop_pass"}
NONE = dict.fromkeys(VARIABLES)  # for Stack.script(): without them, a check is quicker


def write(stack, name, content):
    """Readable by the operator alone, which must not matter in a task."""
    path = f"{stack.dir}/{name}"
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as f:
        f.write(content if isinstance(content, bytes) else content.encode())
    os.chmod(path, 0o700 if "executed" in name else 0o600)


def prepare(stack):
    for name, content in FILES.items():
        write(stack, name, content)
    for name in {name.split("/")[0] for name in FILES}:
        os.symlink(f"{stack.dir}/{name}", f"{stack.reader.dir}/deploy/{name}")
    for name, text in SECRETS.items():
        stack.write_secret(name, text + "\n")
        stack.create_secret(name, name)
    stack.manager().docker("node", "update", "--label-add", LABEL, stack.members[0].name)
    stack.env.update(VARIABLES)
