"""Files as people save them give what the clean file gives, or a line and a cause."""
import concurrent.futures
import glob
import json
import os
import re
import subprocess

import signing
from clusters import labs
from harness import check, scenario, wait_for
from logins import wait_let_in

BUILD = os.environ.get("HAWSER_BUILD", f"{labs.ROOT}/build")
SECRET = "Zq8vN3 # kT7wLp2xRb9mYc4hJd"
PATRONI = """loop_wait: 10
maximum_lag_on_failover: 1048576
postgresql:
  parameters:
    hot_standby: 'on'
    log_checkpoints: off
    log_temp_files: 1000
    wal_keep_size: 128MB
    wal_log_hints: 'on'
  pg_hba:
  - '# ours'
  - host all intern all reject
  use_pg_rewind: true
  use_slots: true
retry_timeout: 10
"""


def saved(text):
    """The usual ways to save one text."""
    return [text, text.rstrip("\n"), "\ufeff" + text, text.replace("\n", "\r\n"),
            text.replace("\n", "\r"), "\ufeff" + text.replace("\n", "\r\n") + "\r\n"]


def typed(text):
    """Those, and the usual ways to type its lines."""
    return saved(text) + [text.replace("\n", " \t\n"), "  " + text.replace("\n", "\n\t"),
                          "  # ours\n \n" + text.replace("\n", "\n\n# more\n")]


def assigned(text):
    """Those, and the usual ways to write NAME=value."""
    pairs = [line.split("=", 1) for line in text.splitlines()]
    return typed(text) + ["".join(form.format(*pair) for pair in pairs) for form in (
        "{} = {}\n", "export {}={}\n", "{}='{}'\n", '{}="{}"\n', "{}={} # ours\n")]


def put(run, name, text, encoding="utf-8"):
    path = f"{run.dir}/{name}"
    with open(path, "wb") as f:
        f.write(text.encode(encoding))
    os.chmod(path, 0o600)
    return path


def program(*words, status=0, **env):
    done = subprocess.run(words, env={"PATH": os.environ["PATH"], **env}, capture_output=True,
                          text=True, timeout=120)
    check(done.returncode == status, f"{words} with {env}: {done.returncode} {done.stderr}")
    return done.stdout + done.stderr


def agent(run, *words, status=0, **env):
    return program(f"{BUILD}/agent/shell/haagent", *(words or ["--check"]), status=status, **{
        "PRIMARY_IP": "127.0.0.1", "NODE_IP": "127.0.0.1", "PGDATA": f"{run.dir}/data",
        "POSTGRES_PASSWORD": "only-for-the-check", "HA_STATE_DIR": f"{run.dir}/state",
        "HA_RUN_DIR": f"{run.dir}/run", **env})


def has_all(said, *texts):
    check(all(text in said for text in texts), f"not all of {texts} in: {said}")


def debians_files(run):
    """The directory with the files of a new cluster of postgresql-common."""
    major = sorted(glob.glob("/usr/lib/postgresql/*/bin/initdb"))[0].split("/")[4]
    program("pg_createcluster", "-d", f"{run.dir}/debian", "-l", f"{run.dir}/debian.log", "-p",
            "5499", "--start-conf=manual", major, "main", "--", "--no-sync",
            PG_CLUSTER_CONF_ROOT=f"{run.dir}/etc", LANG="C.UTF-8")
    return f"{run.dir}/etc/{major}/main"


@scenario
def hawser_node_reads_its_file_as_people_save_it(run):
    with open(f"{labs.ROOT}/debian/local/hawser-node", encoding="utf-8") as f:
        script = put(run, "hawser-node", f.read().replace("/etc/hawser", run.dir).replace(
            "/usr/lib/hawser/hactl", f"{BUILD}/tools/hactl/hactl"))

    def read(text, encoding="utf-8"):
        put(run, "hawser.env", text, encoding)
        return program("bash", script, "exec", "sh", "-c", 'echo "<$POSTGRES_DB|$A_PASSWORD>"')

    for text in assigned("POSTGRES_DB=shop\nHA_SCOPE=billing\n"):
        check(read(text) == "<shop|>\n", f"{text!r} gives {read(text)}")
    check(read(f"A_PASSWORD={SECRET}\r\n") == f"<|{SECRET}>\n", "a secret loses its # or blanks")
    has_all(read("a b\nPOSTGRES_DB='shop\nA_PASSWORD=x \nB=1\nB=2\n"), "<|>",
            "hawser.env:1: invalid line", "hawser.env:2: POSTGRES_DB: the quote",
            "hawser.env:3: A_PASSWORD: it is unclear whether the surrounding spaces",
            "hawser.env:5: B is also set in line 4")
    has_all(read("POSTGRES_DB=shop\n", "utf-16"), "<|>", "hawser.env:1: UTF-16")


@scenario
def the_agent_reads_its_files_as_people_save_them(run):
    for text in assigned("HA_LOG_LEVEL=Warn\nHA_PAUSE_MS=3000\n"):
        agent(run, HA_SETTINGS_FILE=put(run, "live", text))
    for text in saved(SECRET + "\n") + [SECRET + "\n \n"]:
        said = agent(run, "--secret", "operator", HA_OPERATOR_SECRET_FILE=put(run, "secret", text))
        check(said == SECRET + "\n", f"{text!r} gives {said!r}")
    has_all(agent(run, HA_CLUSTER_SECRET_FILE=put(run, "secret", "\ufeff" + SECRET)),
            "secret: the secret begins with an invisible byte order mark")
    has_all(agent(run, POSTGRES_USER_FILE=put(run, "user", "\ufeff app \r\n"), status=1,
                  REPLICATION_USER="app"), "REPLICATION_USER")
    for text in typed("work_mem = 8MB\nfsync = off\n"):
        has_all(agent(run, POSTGRESQL_CONF_FILE=put(run, "conf", text)), "with fsync=off ")
    for name in ("HA_SETTINGS_FILE", "POSTGRESQL_CONF_FILE", "HA_HBA_FILE", "HA_IDENT_FILE",
                 "HA_OPERATOR_SECRET_FILE", "HA_WEBHOOK_SECRET_FILE", "POSTGRES_DB_FILE"):
        for encoding in ("utf-16", "utf-16-le", "utf-16-be"):
            path = put(run, "wide", "# ours\nwork_mem=bad\n", encoding)
            has_all(agent(run, status=1, **{name: path}), name, path, "line 1: UTF-16")


@scenario
def all_faults_of_a_file_are_named_in_one_answer(run):
    for name, text, wanted in (
            ("HA_SETTINGS_FILE", "HA_PAUSE=x\n#\nHA_LOG_LEVL=warn\nwhat\n",
             ("line 1: HA_PAUSE=x", "line 3: HA_LOG_LEVL", "line 4: invalid line")),
            ("HA_SETTINGS_FILE", "".join(f"HA_NO_SUCH_{n}=1\n" for n in range(1, 61)),
             [f"line {n}: HA_NO_SUCH_{n}" for n in range(1, 61)]),
            ("POSTGRESQL_CONF_FILE", "1a = 1\nwork_mem = bad\nwork_men = 1\na b c\n5e=x\n",
             ('line 1, "1a" and line 5, "5e"', "line 2: ", "line 3: ", 'line 4, "a"')),
            ("HA_HBA_FILE", "host a b all trust\r\nhots a b all md5\r\n\r\nhost a b all md6\r\n",
             ("line 1: ", "line 2: invalid connection type", "line 4: invalid auth"))):
        has_all(agent(run, status=1, **{name: put(run, "wrong", text)}), *wanted)
    has_all(agent(run, status=1, HA_SYNC="yess", HA_LEASE_MS="2", HA_LOG_LEVEL="verbose"),
            "HA_SYNC=yess", "HA_LEASE_MS=2", "HA_LOG_LEVEL=verbose")


@scenario
def apply_names_every_fault_with_its_line_and_takes_any_case(run):
    lab = run.shared()
    before = json.loads(run.hactl("settings", "show", "--json"))["version"]
    wrong = ("[postgres]\nwork_mm=16MB\nwork_mem=8mb\nmax_connections=x\nport=1\n[hba]\n# c\n"
             "host all all all md5\nhost all all 10.0.0.0/88 reject\n[roles]\na=login\nb=login\n"
             "[role]\na=login  superusr\nb=login hunter2\nlogin=login\n[agent]\nHA_SYNC=yess\n"
             "HA_LEASE_MS=2\n[postgres n9]\nwork_mem=1MB\n[postgres n2]\nwork_mem=1MB\n"
             f"[postgres {lab.nodes[1].ip}]\nwork_mem=2MB\n")
    for more, status in (("", 4), ("what\n", 2)):
        path = put(run, "wrong", wrong + more)
        said = run.hactl("settings", "apply", path, status=status)
        lines = [int(n) for n in re.findall(re.escape(path) + r": line (\d+): ", said)]
        check(lines == [26] * bool(more) + [2, 3, 4, 5, 9, 10, 14, 15, 18, 19, 20, 25], said)
        check("line 14: superusr: " in said and "hunter2" not in said, said)
    run.hactl("settings", "apply", "--force", put(run, "right", "[postgres n2]\nwork_mem=9MB\n"))
    run.hactl("settings", "set", "HA_LOG_LEVEL=INFO")
    has_all(run.hactl("settings", "show"), f"[postgres {lab.nodes[1].ip}]", "HA_LOG_LEVEL = info")
    has_all(run.hactl("roles", "set", "X", "LOGIN", "--dry-run"), "+ X = login")
    has_all(run.hactl("settings", "list", "work_mm"), "work_mm: either there is no such")
    run.hactl("settings", "revert", str(before))


@scenario
def debians_own_files_load(run):
    etc = debians_files(run)
    conf = f"{etc}/postgresql.conf"
    has_all(agent(run, POSTGRESQL_CONF_FILE=conf, HA_HBA_FILE=f"{etc}/pg_hba.conf",
                  HA_IDENT_FILE=f"{etc}/pg_ident.conf"),
            "are ignored", "data_directory", "port", "is valid")
    run.shared()
    run.hactl("ident", "load", f"{etc}/pg_ident.conf")
    run.hactl("hba", "load", f"{etc}/pg_hba.conf")
    with open(f"{etc}/pg_hba.conf", encoding="utf-8") as f:
        rules = [line.split() for line in f if line.strip() and line[0] != "#"]
    got = [entry["value"].split() for entry in json.loads(run.hactl("hba", "--json"))]
    check(len(rules) > 3 and got == [*rules, "host all all all reject".split()],
          f"declared are {got}")
    run.hactl("hba", "load", put(run, "none", "\n"))


@scenario
def hactl_reads_files_as_people_save_them(run):
    run.shared()
    before = json.loads(run.hactl("settings", "show", "--json"))["version"]
    rules = "host all a all reject\nhost all b all reject\n"
    run.hactl("hba", "load", put(run, "hba", rules))
    for text in typed(rules) + [rules.replace(" reject", " \\\nreject")]:
        has_all(run.hactl("hba", "load", put(run, "hba", text)), "nothing to change")
    run.hactl("hba", "load", put(run, "hba", "# M\xe1laga\nlocal a b peer # \xe1\n", "latin-1"))
    has_all(run.hactl("hba", "load", put(run, "hba", "# a\n\nhots a b all md5\n#\nlocal a b trust"),
                      status=4), f"{run.dir}/hba: ", "line 3: invalid", "line 5: the method trust")
    whole = "[postgres]\nwork_mem=9MB\n[hba]\nlocal a b peer\n"
    run.hactl("settings", "apply", "--force", put(run, "whole", whole))
    for text in typed(whole) + ["[Postgres] # ours\nWORK_MEM = '9MB' # so\n[HBA]\nlocal a b peer"]:
        has_all(run.hactl("settings", "apply", put(run, "whole", text)), "nothing to change")
    has_all(run.hactl("settings", "apply", put(run, "whole", "[postgres]\na\nb='\n"), status=2),
            "line 2: expected", "line 3: a quoted value")
    for words in (("hba", "load"), ("settings", "apply"), ("edit-config", "--apply")):
        has_all(run.hactl(*words, put(run, "wide", whole, "utf-16"), status=2), "line 1: UTF-16")
    has_all(run.hactl("edit-config", "--force", "--apply", put(run, "yml", PATRONI)),
            "loop_wait is ignored", "Configuration changed")
    has_all(run.hactl("settings", "show"), "wal_keep_size = 128MB", "host all intern")
    for text in saved(PATRONI.replace("  - '# ours'\n", ""))[2:4]:
        has_all(run.hactl("edit-config", "--apply", put(run, "yml", text)), "Not changed")
    wrong = "slots: {a: 1}\nfailsafe_mode: true\npostgresql: {use_slots: false}\n"
    has_all(run.hactl("edit-config", "--force", "--apply", put(run, "yml", wrong), status=4),
            "slots has no", "failsafe_mode has no", "use_slots has no")
    run.hactl("settings", "revert", str(before))


@scenario
def a_version_that_changes_other_sections_refuses_no_rule(run):
    """As a backup's record does. hactl has read the version when it opens the file."""
    run.shared()
    fifo = f"{run.dir}/rules"
    os.mkfifo(fifo)
    for between, status in ((("settings", "set", "work_mem=7MB"), 0),
                            (("hba", "add", "local c d peer"), 4)):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            load = pool.submit(run.hactl, "hba", "load", fifo, status=status)
            with open(fifo, "w", encoding="utf-8") as f:
                run.hactl(*between)
                f.write(f"local a{status} b peer\n")
            load.result()
    has_all(run.hactl("hba"), "1  local a0 b peer", "2  local c d peer")
    run.hactl("hba", "load", put(run, "none", "\n"))
    run.hactl("settings", "unset", "work_mem")


@scenario
def secrets_count_with_and_without_a_byte_order_mark(run):
    """A client of an earlier version signs with the mark, and a person types none."""
    lab = run.cluster(nodes=1, start=False)
    clean = {name: lab.secret(name) for name in ("cluster", "operator", "superuser")}
    for name, text in clean.items():
        put(run, os.path.relpath(lab.secret_path(name), run.dir), f"\ufeff{text}\r\n")
    lab.start()
    node = lab.nodes[0]
    wait_for("a primary", lambda: (node.status(check=False) or {}).get("leader"), 90)
    wait_let_in(node, "postgres", clean["superuser"])
    for mark in ("", "\ufeff"):
        got = signing.request(node, "operator", "GET", "/hawser/document",
                              secret=mark + clean["operator"])
        check(got[0] == 200, f"with the mark {mark!r}: {got}")
    lab.client(lab.hactl_path, "--url", node.ip, "settings", "show", env={
        "PATH": os.environ["PATH"], "HA_OPERATOR_SECRET": clean["operator"]})
    node.exec("sh", "-c", "mkdir -p /run/secrets/roles && umask 077 && cat >/run/secrets/roles/a",
              input=f"\ufeff{SECRET}\r\n")
    run.hactl("roles", "set", "app", "login", "password_file=a")
    wait_let_in(node, "app", SECRET)
