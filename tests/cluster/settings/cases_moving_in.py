"""What is taken over from another server admits nobody else, and promises no less."""
import json
import os
import random
import shutil
import subprocess

import plain
from cases_files import agent, debians_files, has_all, put, saved
from cases_first_start import folder
from clusters import labs
from harness import check, read, scenario, wait_for

SOURCE_PORT = 5544
ROLES = "CREATE ROLE staff; CREATE ROLE app LOGIN PASSWORD 'pw'; " \
        "CREATE ROLE kim LOGIN PASSWORD 'pw' IN ROLE staff"
LOGINS = """for user in app kim; do for db in app postgres; do for way in "$@"; do
    "$0" -XAtwc '' "$way user=$user dbname=$db password=pw" 2>/dev/null && echo "$user $db $way"
done; done; done; true"""
# The places where Patroni reads rules. Those in a second place are not in force.
OPEN = ["host all all all md5"]
SHAPES = (lambda rules: {"name": "s", "bootstrap": {"pg_hba": rules}, "postgresql": {"pg_hba": []}},
          lambda rules: {"postgresql": {"pg_hba": rules}},
          lambda rules: {"bootstrap": {"pg_hba": OPEN, "dcs": {"postgresql": {"pg_hba": rules}}}},
          lambda rules: {"scope": "s", "postgresql": {"pg_hba": rules},
                         "bootstrap": {"pg_hba": OPEN, "dcs": {"postgresql": {"pg_hba": OPEN}}}})


def draw_rule(rng):
    kind = rng.choice(("host", "host", "hostssl", "hostnossl", "local"))
    address = "" if kind == "local" else rng.choice((
        "all", "0.0.0.0/0", f"{labs.NET}.1/32", f"{labs.NET}.0 255.255.255.0", "samehost"))
    return " ".join((kind, rng.choice(("all", "all", "app", "sameuser", "postgres,replication")),
                     rng.choice(("all", "all", "app", "+staff", "app,kim")), address,
                     rng.choice(("md5", "scram-sha-256", "trust", "trust # ours", "reject"))))


def logins(node, port):
    """Those that succeed: from another machine, from the server's own, and at its socket."""
    words = ["env", f"PGPORT={port}", "sh", "-c", LOGINS, labs.PSQL,
             *(f"host={node.ip} sslmode={mode}" for mode in ("disable", "require"))]
    return {(origin, line) for origin, done in (
        ("other", node.lab.client(*words)), ("own", node.exec(*words, "host=/run/hawser")))
        for line in done.stdout.splitlines()}


class Source:
    """A plain PostgreSQL beside the member, so that both see a client at the same address."""

    def __init__(self, node):
        self.node, self.data = node, f"{node.dir}/source"
        os.mkdir(self.data)
        shutil.chown(self.data, "postgres")
        plain.tool(node, "initdb", "--no-sync", "--wal-segsize=1", self.data)
        plain.append(f"{self.data}/postgresql.conf", (
            f"listen_addresses = '*'\nport = {SOURCE_PORT}\nssl = on\nfsync = off\n"
            "unix_socket_directories = '/run/hawser'\n" + "".join(
                f"{name} = '{node.sql(f'SHOW {name}')}'\n"
                for name in ("ssl_cert_file", "ssl_key_file"))))
        plain.tool(node, "pg_ctl", "-D", self.data, "-l", f"{self.data}/log", "start")

    def sql(self, text):
        return plain.tool(self.node, "psql", "-XAth", "/run/hawser", "-p", str(SOURCE_PORT), "-c",
                          text).stdout

    def put_in_force(self, rules):
        with open(f"{self.data}/pg_hba.conf", "w", encoding="ascii") as f:
            f.write("\n".join(["local all postgres peer", *rules, ""]))
        before = self.sql("SELECT pg_conf_load_time()")
        self.sql("SELECT pg_reload_conf()")
        wait_for("the reload", lambda: self.sql("SELECT pg_conf_load_time()") != before)


def imported(run, config, *options):
    text = config if isinstance(config, str) else json.dumps(config)
    return run.hactl("settings", "import", put(run, "given", text), *options)


@scenario
def after_an_import_the_same_logins_succeed_as_at_the_source(run):
    """Seeded lists, each imported over the one before, with which it shares rules."""
    run.locks_out_client()
    node = run.cluster(nodes=1, env={"HA_LOCAL_AUTH": "trust"}).nodes[0]
    source, rules, outcomes = Source(node), [], set()
    for server in source, node:
        server.sql(ROLES)
        server.sql("CREATE DATABASE app")
    node.sql("GRANT hawser_without_tls TO app, kim")  # as the import of the data does
    for seed in range(40 if run.is_full else len(SHAPES)):
        rng = random.Random(seed)
        rules = rng.sample(rules, len(rules) // 2) + [draw_rule(rng) for _ in range(4)]
        rng.shuffle(rules)
        source.put_in_force(rules)
        wanted = logins(node, SOURCE_PORT)
        outcomes.add(frozenset(wanted))
        imported(run, SHAPES[seed % len(SHAPES)](rules))
        wait_for(f"the logins of seed {seed}: {rules}", lambda: logins(node, 5432) == wanted, 15,
                 saw=lambda: logins(node, 5432) ^ wanted)
    check(len(outcomes) >= len(SHAPES), f"the lists hardly differ: {outcomes}")
    has_all(imported(run, SHAPES[1](OPEN)), "precedence", "nothing to change")
    has_all(node.lab.hactl("status").stdout, "Writes work")


@scenario
def an_import_says_where_logins_can_differ(run):
    run.shared()
    before = json.loads(run.hactl("settings", "show", "--json"))["version"]
    for config, wanted, unwanted in (
            ({"ttl": 9}, "has no access rules", "gateway"),
            ("work_mem = 9MB\n", "has no access rules", "gateway"),
            ({"postgresql": {"pg_hba": OPEN, "parameters": {"hba_file": "/x"}}},
             "has no access rules", "md5"),
            (SHAPES[1](["host all all 192.0.2.0/24 reject", *OPEN]), "gateway's address", "TLS"),
            (SHAPES[1](["hostssl all all ::/0 md5"]), "+ hostssl all all", "gateway's address"),
            (SHAPES[1](["host all all all trust"]), "+ host all all all scram-sha-256", "gateway"),
            (SHAPES[0](OPEN), "bootstrap.pg_hba only once", "no access")):
        said = imported(run, config, "--dry-run")
        check(wanted in said and unwanted not in said, f"{config}: {said}")
    run.hactl("hba", "add", "host all intern all reject")
    run.hactl("ident", "add", "staff kim postgres")
    has_all(imported(run, {"postgresql": {"pg_hba": OPEN, "pg_ident": ["staff kim app"]}}),
            "existing rules of pg_hba", "existing rules of pg_ident")
    check("postgres" not in run.hactl("ident"), "a map that the source lacks has stayed")
    run.hactl("settings", "revert", str(before))


@scenario
def an_import_keeps_the_guarantee_however_it_is_spelled(run):
    run.cluster(env={"HA_SYNC": "off"})  # an import only raises the guarantee
    strict = {"synchronous_mode": "Yes", "synchronous_mode_strict": "On"}
    for config, *wanted in (
            (strict, "HA_SYNC = strict"),
            ({"synchronous_mode": "1", "synchronous_mode_strict": "TRUE"}, "HA_SYNC = strict"),
            ({"synchronous_mode": "Quorum"}, "HA_SYNC = quorum"),
            ({"synchronous_mode": True, "synchronous_mode_strict": "?", "ttl": 9},
             "synchronous_mode_strict: "),
            ({"postgresql": {"use_pg_rewind": "OFF"}}, "HA_REWIND = off"),
            ({"bootstrap": {"dcs": {"synchronous_mode": "quorum"}}, **strict}, "HA_SYNC = quorum"),
            ({**strict, "synchronous_node_count": 7}, "less protected than on the source"),
            ({"postgresql": {"parameters": {"synchronous_standby_names": "*"}}}, "SYNC = strict"),
            ("synchronous_standby_names = 'any 2 (a, b)'", "SYNC = strict", "SYNC_COUNT = 2")):
        has_all(imported(run, config, "--dry-run"), *wanted)
    said = imported(run, "synchronous_standby_names ''\njit off", "--dry-run")
    check("HA_SYNC" not in said, said)


def real_files(run):
    """By its path: what is taken of each postgresql.conf, and what is left out."""
    debian = debians_files(run)
    put(run, os.path.relpath(f"{debian}/conf.d/ours.conf", run.dir), "fsync = off\n")
    initdb = read(f"/usr/share/postgresql/{labs.PG_MAJOR}/postgresql.conf.sample")
    image = folder(run, "image", {"postgresql.conf": f"{initdb}listen_addresses = '*'\nfsync off"})
    patroni = folder(run, "patroni", {
        "postgresql.base.conf": f"{initdb}fsync = off\n",
        "postgresql.conf": "# Written by Patroni\ninclude 'postgresql.base.conf'\n\n"
                           "cluster_name = 'shop'\nwal_level = 'hot_standby'\nport = '5432'\n"
                           "max_wal_senders = '5'\nhba_file = '/data/pg_hba.conf'\n"
                           "primary_conninfo = 'host=old password=hUsH'\nrecovery_target = ''\n"})
    tuned = folder(run, "tuned", {
        "postgresql.conf": "fsync = on\nInclude_Dir 'parts'\ninclude_if_exists = 'absent.conf'\n",
        "last.conf": "FSYNC = off # the last counts\nssl = on\n"})
    folder(run, "tuned/parts", {"10.conf": "fsync = on\n", "20.conf": "include '../last.conf'",
                                "30.conf.off": "wrong", ".40.conf": "wrong"})
    return {f"{debian}/postgresql.conf": ("data_directory", "port", "hba_file"),
            f"{image}/postgresql.conf": ("listen_addresses",),
            f"{patroni}/postgresql.conf": ("cluster_name", "max_wal_senders", "primary_conninfo"),
            f"{tuned}/postgresql.conf": ("ssl", "absent.conf")}


@scenario
def a_real_postgresql_conf_is_taken_without_the_lines_of_the_agent(run):
    """By POSTGRESQL_CONF_FILE and by the import. Each has fsync=off where that line counts."""
    run.shared()

    def both(path, status=0):
        return (agent(run, POSTGRESQL_CONF_FILE=path, status=status),
                run.hactl("settings", "import", "--dry-run", path, status=2 * status))
    for path, left_out in real_files(run).items():
        for said in both(path):
            has_all(said, "with fsync=off ", *left_out)
            check("Not imported" in said or "are ignored" in said, said)
            check("hUsH" not in said, said)
    os.unlink(f"{run.dir}/patroni/postgresql.base.conf")
    for said in both(f"{run.dir}/patroni/postgresql.conf"):
        has_all(said, "postgresql.base.conf", "not exist")
    for text in saved("# a: b\n\nport 1\nfsync = off\nlog_line_prefix = '%m: '\n"):
        has_all(run.hactl("settings", "import", "--dry-run", "-", input=text), "+ fsync = off")
    put(run, "part", "\nwork_mem = 8 MB\n")
    for text, *wanted in (("\ninclude 'conf'\n", "include each other"),
                          ("include 'part'\n", f"{run.dir}/part", "line 2", "something follows")):
        for said in both(put(run, "conf", text), 1):
            has_all(said, *wanted)
    put(run, "part", "\n\nwork_mem = bad\n")
    has_all(agent(run, POSTGRESQL_CONF_FILE=put(run, "conf", "include 'part'"), status=1),
            "line 1", '"work_mem": "bad"')
    has_all(agent(run, POSTGRESQL_CONF_FILE=put(run, "conf", "include 'no'"), status=1), "/no")
    has_all(agent(run, POSTGRESQL_CONF_FILE=put(run, "conf", "synchronous_standby_names = a")),
            "use HA_SYNC")


@scenario
def the_founding_has_the_settings_but_not_in_an_argument(run):
    script = ("psql -Atc 'SHOW shop.token' >$SEEN/shown\n"
              "cat /proc/[0-9]*/cmdline >$SEEN/arguments 2>/dev/null || true\n")
    seen = folder(run, "seen", {})
    os.chmod(seen, 0o777)
    node = run.cluster(nodes=1, env={
        "HA_INITDB_SCRIPTS": folder(run, "scripts", {"look.sh": script}), "SEEN": seen,
        "POSTGRESQL_CONF": "shop.token=hUsH"}).nodes[0]
    check(read(f"{seen}/shown") == "hUsH\n", "the scripts' server lacks the setting")
    arguments = read(f"{seen}/arguments")
    check("listen_addresses=\0" in arguments and "hUsH" not in arguments, arguments)
    check(subprocess.call(["grep", "-rq", "hUsH", node.pgdata]) == 1, "the data directory has it")
