"""PostgreSQL's settings on the nodes: judged, reloaded, pending, restarted, set aside, adopted."""
import concurrent.futures
import contextlib
import json
import os
import re
import signal

import clusters
import signing
from clusters import labs
from harness import check, only_full, scenario, wait_for
from wrong_values import INCLUDE, LEFT_OUT_OF_FILES, WRONG

# One of each context that a reload changes, and of each form: (name, as typed, as SHOW has it).
RELOADED = (
    ("checkpoint_timeout", "600", "10min"),  # sighup
    ("log_min_messages", "notice", "notice"),  # superuser; an enum
    ("work_mem", "8192kB", "8MB"),  # user
    ("random_page_cost", "1.5", "1.5"),
    ("enable_nestloop", "false", "off"),
    ("DateStyle", "ISO, DMY", "ISO, DMY"),
    ("search_path", '"$user", public, "a b"', '"$user", public, "a b"'),
    ("app.quoted", "' x '", " x "),
    ("app.odd", r"a|b=c 'd' \e #f", r"a|b=c 'd' \e #f"),
    ("app.unicode", "größe 数", "größe 数"),
)
# Ends with its server, and says each change of who streams from it.
WATCH = """DO $$ DECLARE was text; seen text; BEGIN LOOP
    PERFORM pg_stat_clear_snapshot();
    SELECT count(*) INTO seen FROM pg_stat_replication WHERE state = 'streaming';
    IF seen IS DISTINCT FROM was THEN RAISE NOTICE 'streaming: %', seen; END IF;
    was := seen;
    PERFORM pg_sleep(0.01);
END LOOP; END $$"""


def wait_shown(nodes, name, value):
    wait_for(f"{name} to be {value}", lambda: all(n.sql(f"SHOW {name}") == value for n in nodes),
             saw=lambda: [n.sql(f"SHOW {name}", check=False) for n in nodes])


def wait_status(run, text, is_there=True):
    def status():
        return run.labs[-1].hactl("status", "--verbose").stdout
    wait_for(f"hactl status {'to say' if is_there else 'not to say'}: {text}",
             lambda: bool(re.search(text, status())) == is_there, saw=status)


def wait_read(lab):
    """Until every server has read the newest version. -> what each has pending, by name"""
    def condition():
        statuses = [n.status() for n in lab.nodes]
        version = max(s.get("document_version", 0) for s in statuses)
        facts = {m["name"]: m.get("settings", {}) for s in statuses for m in s["members"]
                 if m["is_self"]}
        if not all(f.get("is_read") and f["version"] >= version for f in facts.values()):
            raise labs.NoAnswer(f"version {version}: {facts}")
        return {name: f["pending_restart"] for name, f in facts.items()}
    return wait_for("all servers to have read their settings", condition)


def page(node):
    code, body = signing.request(node, "observer", "GET", "/hawser/settings/node")
    check(code == 200, f"{node.name}: {code} {body}")
    return json.loads(body)


def row(node, name):
    found = [r for r in page(node)["settings"] if r["name"] == name]
    check(len(found) <= 1, f"{name} is listed twice")
    return found[0] if found else {}


def started(lab):
    """The names of the nodes, in the order in which their servers were started."""
    return [name for _, name in sorted(
        (float(n.sql("SELECT extract(epoch FROM pg_postmaster_start_time())")), n.name)
        for n in lab.nodes)]


def standbys(lab):
    primary = lab.wait_primary()
    return [n for n in lab.nodes if n is not primary]


def restart_pending(run, *options):
    """-> the nodes in the order in which hactl says that it restarted them"""
    said = run.hactl("restart", "--pending", *options, seconds=300)
    check("no restart is pending" in said, said)
    return re.findall(r"^(\w+), .* was restarted to apply", said, re.MULTILINE)


@contextlib.contextmanager
def no_session_lost(nodes, name, value):
    """A session on each node lasts until the server's files give that value."""
    loop = (f"DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_file_settings WHERE name = '{name}' AND "
            f"setting = '{value}') LOOP PERFORM pg_sleep(0.1); END LOOP; END $$")
    pool = concurrent.futures.ThreadPoolExecutor()
    sessions = [pool.submit(n.sql, loop, seconds=300) for n in nodes]
    for n in nodes:
        wait_for("its session", lambda n=n: n.sql(
            "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO %'") == "1")
    pool.shutdown(wait=False)
    yield
    for session in sessions:
        session.result()


def conf_file(lab, text):
    path = f"{lab.dir}/operator.conf"
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, 0o644)
    return path


@scenario
def a_change_reaches_every_server_by_reload(run):
    """Every kind of setting that needs no restart, up, down and unset; no session ends."""
    lab = run.shared()
    with no_session_lost(lab.nodes, "app.last", "1"):
        run.hactl("settings", "set", *[f"{name}={typed}" for name, typed, _ in RELOADED])
        wait_shown(lab.nodes, "work_mem", "8MB")
        check(not any(wait_read(lab).values()), "a restart is pending")
        for n in lab.nodes:
            shown = n.sql(*[f"SELECT '<' || current_setting('{s[0]}') || '>'" for s in RELOADED])
            check(shown.splitlines() == [f"<{s[2]}>" for s in RELOADED], f"{n.name}: {shown}")
            listed = {r["name"]: (r["value"], r["source"]) for r in page(n)["settings"]}
            for name, _, value in RELOADED:
                check(listed[name.lower()] == (value, "declared"), f"{name}: {listed}")
            check(listed["wal_log_hints"] == ("on", "hawser"), f"{listed}")
            check(listed["lc_time"][1] == "postgresql.conf", f"{listed}")
        run.hactl("settings", "set", "work_mem=2MB")
        wait_shown(lab.nodes, "work_mem", "2MB")
        run.hactl("settings", "set", "app.last=1")
    run.hactl("settings", "unset", "app.last", *[s[0] for s in RELOADED])
    wait_shown(lab.nodes, "work_mem", "4MB")
    check(lab.nodes[0].http("/hawser/settings/node")[0] == 401, "anybody may read the values")


@scenario
def a_member_outranks_a_role_and_a_role_moves(run):
    """--on before --role before all; at a switchover the role's values change servers."""
    lab = run.shared()
    old, (new, own) = lab.primary(), standbys(lab)
    run.hactl("settings", "set", "work_mem=5MB", "temp_buffers=9MB")
    run.hactl("settings", "set", "work_mem=6MB", "--role", "standby")
    run.hactl("settings", "set", "work_mem=7MB", "--on", own.name)
    for node, value, source in ((old, "5MB", "declared"), (new, "6MB", "declared for this role"),
                                (own, "7MB", "declared for this node")):
        wait_shown([node], "work_mem", value)
        check(row(node, "work_mem")["source"] == source, f"{row(node, 'work_mem')}")
    server = new.postmaster()
    run.hactl("switchover", new.name)
    for node, value in ((new, "5MB"), (old, "6MB"), (own, "7MB")):
        wait_shown([node], "work_mem", value)
    check(server.alive(), "the promoted server was restarted")
    check(not any(wait_read(lab).values()), "a restart is pending")
    said = run.hactl("settings", "set", "max_connections=50", "--role", "standby", status=4)
    check("the same on all members" in said, said)
    run.hactl("settings", "unset", "work_mem", "temp_buffers")
    run.hactl("settings", "unset", "work_mem", "--role", "standby")
    run.hactl("settings", "unset", "work_mem", "--on", own.name)


@scenario
def a_wrong_value_is_refused_and_an_unsafe_one_is_said(run):
    """The same judge as that of --check, and nothing is declared; fsync=off is a warning."""
    lab = run.shared()
    before = run.hactl("settings", "show")
    rows = (*WRONG, *LEFT_OUT_OF_FILES, INCLUDE)
    for name, value, words in rows if run.is_full else rows[::4]:
        said = run.hactl("settings", "set", "temp_buffers=9MB", f"{name}={value}", status=4)
        check(words in said, f"{name}={value}: {said}")
    said = run.hactl("settings", "set", "shared_preload_libraries=pg_stat_statements",
                     "pg_stat_statements.max=1", status=4)
    check('outside the valid range for parameter "pg_stat_statements.max"' in said, said)
    check(run.hactl("settings", "show") == before, "a refused change was declared")
    node = standbys(lab)[0]
    said = run.hactl("settings", "set", "fsync=off", "--on", node.name)
    check("warning: with fsync=off a power failure can lose acknowledged writes" in said, said)
    wait_status(run, rf"{node.name}: .* damage data because of the setting fsync \(rule 604\)")
    run.hactl("settings", "unset", "fsync", "--on", node.name)
    wait_status(run, "rule 604", is_there=False)


@scenario
def restarts_are_pending_and_done_in_order(run):
    """Up: each standby, streaming before the next, then a switchover. Down: the primary first."""
    lab = run.shared()
    primary, names = lab.primary(), [n.name for n in standbys(lab)]
    said = run.hactl("settings", "set", "max_files_per_process=500")
    check(said.endswith("\nmax_files_per_process will change only when PostgreSQL is restarted. "
                        "To restart it, run: hactl restart --pending\n"), said)
    listed = run.hactl("settings", "list")
    check("primary_conninfo" in listed and max(map(len, listed.splitlines())) <= 110, listed)
    check("sslmode" in run.hactl("settings", "list", "primary_conninfo"), "the value is cut")
    check(set(wait_read(lab).values()) == {"max_files_per_process"}, "it is not pending everywhere")
    check("restart" not in run.hactl("settings", "unset", "max_files_per_process"), "no restart")
    check(restart_pending(run) == [], "what was taken back stays pending")

    run.hactl("settings", "set", "max_connections=120")
    wait_status(run, r"(.* max_connections.*\(restart_pending, .*\n){3}")
    for n in lab.nodes:
        check(json.loads(n.http("/patroni")[1]).get("pending_restart") is True, "/patroni")
        check(n.metric("patroni_pending_restart") == 1, "the metric")
    wait_for("/cluster to say so", lambda: all(
        m.get("pending_restart") for m in json.loads(primary.http("/cluster")[1])["members"]))
    seen = row(primary, "max_connections")
    check((seen["value"], seen["configured"], seen["pending_restart"]) == ("100", "120", True),
          f"{seen}")
    pool = concurrent.futures.ThreadPoolExecutor()
    watch = pool.submit(primary.sql, WATCH, seconds=600)
    pool.shutdown(wait=False)
    wait_for("the watch", lambda: primary.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO %'") == "1")
    check(restart_pending(run) == names + [primary.name] == started(lab), f"{started(lab)}")
    streamed = "".join(re.findall(r"streaming: (\d)", str(watch.exception())))
    check(streamed == "21212", f"so many standbys streamed, in turn: {streamed}")
    wait_shown(lab.nodes, "max_connections", "120")
    check(primary.metric("patroni_pending_restart") == 0, "the metric stays")
    check(lab.primary() is not primary, "the primary was restarted in place")

    primary, names = lab.primary(), [n.name for n in standbys(lab)]
    run.hactl("settings", "set", "max_connections=100")
    check(restart_pending(run) == [primary.name] + names == started(lab), "the order down")
    wait_shown(lab.nodes, "max_connections", "100")
    check(lab.primary() is primary, "the role went to a standby that still had the higher value")
    run.hactl("settings", "unset", "max_connections")
    check(not any(wait_read(lab).values()), "a restart is pending")


@only_full
def a_library_is_loaded_and_an_interrupted_command_goes_on(run):
    """With --in-place the primary stays."""
    lab = run.shared()
    primary, names = lab.primary(), [n.name for n in standbys(lab)]
    run.hactl("settings", "set", "shared_preload_libraries=auto_explain")
    check(restart_pending(run, "--in-place") == names + [primary.name], "the order")
    check("auto_explain" in primary.sql("SHOW shared_preload_libraries"), "not loaded")

    run.hactl("settings", "unset", "shared_preload_libraries")
    wait_read(lab)
    run.hactl("restart", names[0])
    wait_read(lab)
    check(restart_pending(run, "--in-place") == [names[1], primary.name],
          "a server was restarted twice")
    check(lab.primary() is primary, "the primary has moved")


@scenario
def a_primary_is_restarted_in_place_where_a_switchover_would_lose_rows(run):
    lab = run.cluster(failover="auto")
    primary, standby = lab.wait_primary(), standbys(lab)[0]
    lab.hactl("settings", "set", "max_connections=120", check=True)
    primary.sql("CREATE PUBLICATION keeps_tables_unlogged",
                "CREATE UNLOGGED TABLE cache AS SELECT 1")
    said = lab.hactl("restart", "--pending", check=True, seconds=300).stdout
    check("could lose the rows of unlogged tables" in said, said)
    check(lab.wait_primary().sql("SELECT count(*) FROM cache", "SHOW max_connections").split()
          == ["1", "120"], "the row is lost, or the primary was not restarted")
    said = lab.hactl("switchover", standby.ip, check=True, seconds=120).stderr
    check("At risk: the rows of unlogged tables" in said, f"a switchover says: {said}")


@only_full
def the_role_moves_only_where_that_saves_the_primarys_restart(run):
    """Not for a setting of the primary's role, to a member tagged nofailover, or in a pause."""
    lab = run.shared()
    primary, (a, b) = lab.primary(), standbys(lab)

    def restarts(*change):
        run.hactl("settings", *change)
        return restart_pending(run)
    for change in (("set", "max_files_per_process=500"), ("unset", "max_files_per_process")):
        check(restarts(*change, "--role", "primary") == [primary.name], "a role's setting")
    run.hactl("pause")
    check(restarts("set", "max_files_per_process=600") == [a.name, b.name, primary.name], "paused")
    run.hactl("resume")
    check(lab.primary() is primary, "the primary has moved")

    run.hactl("tags", "set", a.name, "nofailover=true")
    run.hactl("settings", "set", "max_files_per_process=700", "--role", "primary")
    # Here the names agree and the values do not, so the new primary needs a restart of its own.
    check(restarts("unset", "max_files_per_process") == [a.name, b.name, primary.name, b.name],
          "the order")
    check(lab.primary() is b, "the role went to a member that is tagged nofailover")
    wait_shown([b], "max_files_per_process", "700")
    run.hactl("tags", "unset", a.name, "nofailover")
    check(restarts("unset", "max_files_per_process", "--role", "primary") == [b.name], "the last")


@only_full
def the_five_hot_standby_settings_go_up_and_down_at_once(run):
    """Standbys are restarted before the primary for what rises, and after it for what falls."""
    lab = run.shared()
    primary, names = lab.primary(), [n.name for n in standbys(lab)]
    five = ("max_connections", "max_worker_processes", "max_wal_senders",
            "max_prepared_transactions", "max_locks_per_transaction")
    for values in ((120, 6, 20, 5, 32), (60, 12, 12, 0, 128)):
        run.hactl("settings", "set", *[f"{n}={v}" for n, v in zip(five, values)])
        check(restart_pending(run) == names + [primary.name] + names, "the order")
        for name, value in zip(five, values):
            wait_shown(lab.nodes, name, str(value))
    run.hactl("settings", "unset", *five)
    restart_pending(run)
    wait_shown(lab.nodes, "max_locks_per_transaction", "256")


@scenario
def a_value_that_no_server_starts_with_is_set_aside(run):
    """Only a start shows it. The roll stops at the first standby; a primary comes back, too."""
    lab = run.shared()
    primary, (first, second) = lab.primary(), standbys(lab)
    run.hactl("settings", "set", "work_mem=9MB", "ssl_ca_file=/nowhere.crt",
              "max_files_per_process=500")
    wait_status(run, "keeps the previous certificate")
    untouched = [second.postmaster(), primary.postmaster()]
    said = run.hactl("restart", "--pending", status=4, seconds=300)
    check(re.search(rf"{first.name}: .* ssl_ca_file \(rule 600\)", said), said)
    check(all(p.alive() for p in untouched), "the roll went on")
    wait_shown([first], "max_files_per_process", "500")
    wait_shown([first], "work_mem", "9MB")
    check(first.metric("hawser_settings_problem") == 600, "the metric")
    clusters.wait_settled(lab)
    run.hactl("restart", primary.name)
    run.writer.wait_acks(labs.boottime_ns(), host=primary.ip)
    wait_status(run, f"{primary.name}: .*did not start with the new value of ssl_ca_file")
    run.hactl("settings", "unset", "work_mem", "ssl_ca_file", "max_files_per_process")
    wait_read(lab)
    wait_status(run, "rule 600", is_there=False)
    wait_status(run, "keeps the previous certificate", is_there=False)
    check(restart_pending(run, "--in-place") == [first.name, primary.name],
          "who has the value is not restarted")


@scenario
def alter_system_is_shown_and_adopted(run):
    """It outranks the declaration on its node until it is adopted; then all nodes have it."""
    lab = run.shared()
    one, other = standbys(lab)

    def alter(node, setting):
        node.alter_system(setting)
        wait_for("it to be shown", lambda: row(node, setting.split("=")[0]).get(
            "source") == "set on this node only")
    check("nothing to adopt" in run.hactl("settings", "adopt"), "something is adopted")
    run.hactl("settings", "set", "work_mem=5MB")
    alter(one, "work_mem='11MB'")
    alter(one, r"application_name='it''s a\b'")
    alter(other, "work_mem='12MB'")
    said = run.hactl("settings", "set", "work_mem=6MB")
    check(re.search(f"warning: on {one.ip}, .*ALTER SYSTEM.* work_mem", said), said)
    check("different values" in run.hactl("settings", "adopt", status=4), "a value was picked")
    run.hactl("settings", "adopt", "--on", other.name, "--dry-run")
    check(row(other, "work_mem")["source"] == "set on this node only", "a dry run has removed it")
    run.hactl("settings", "adopt", "--on", other.name)
    run.hactl("settings", "adopt")
    wait_read(lab)
    wait_shown([one, lab.primary()], "work_mem", "11MB")
    wait_shown([other], "work_mem", "12MB")
    check(row(lab.primary(), "application_name")["value"] == r"it's a\b", "the quoting")
    for n in (one, other):
        check(n.sql("SELECT count(*) FROM pg_file_settings WHERE sourcefile ~ 'auto'") == "0",
              f"postgresql.auto.conf of {n.name} keeps a line")
    run.hactl("settings", "unset", "work_mem", "application_name")
    run.hactl("settings", "unset", "work_mem", "--on", other.name)
    wait_shown(lab.nodes, "work_mem", "4MB")


@scenario
def alter_system_on_the_primary_asks_for_adoption_and_for_no_vain_restart(run):
    lab = run.cluster(nodes=2)
    primary, standby = lab.wait_primary(), standbys(lab)[0]
    primary.alter_system("max_connections = 150")
    wait_for("the restart to be pending", lambda: wait_read(lab)[primary.name])
    lab.hactl("restart", "--pending", seconds=300)
    wait_shown([primary, standby], "max_connections", "150")
    check(not any(wait_read(lab).values()), "a restart is asked for that changes nothing")
    wait_status(run, r"(?s)ALTER SYSTEM has set max_connections .*hactl settings adopt")
    lab.hactl("settings", "adopt", check=True)
    wait_status(run, "ALTER SYSTEM|configured 100", is_there=False)
    check(not any(wait_read(lab).values()), "the adopted value needs a restart")
    lab.hactl("settings", "unset", "max_connections", check=True)
    wait_for("both to need a restart for a lower value", lambda: all(wait_read(lab).values()))


@scenario
def the_file_is_read_again_and_the_document_outranks_it(run):
    """SIGHUP; a file that has become wrong changes nothing; a start has what is declared."""
    lab = run.cluster(nodes=1, start=False, env={
        "POSTGRESQL_CONF": r"app.pipe=a\|b|temp_buffers=10MB",
        "POSTGRES_INITDB_ARGS": "--wal-segsize=1"})
    n1 = lab.nodes[0]
    path = conf_file(lab, "# tuned\nwork_mem = 1MB\nWork_Mem '6MB'  # the last counts\n"
                          "temp_buffers = 9MB\napp.text = 'it''s # | here'\n")
    n1.start(POSTGRESQL_CONF_FILE=path)
    lab.wait_primary()
    for name, value in (("work_mem", "6MB"), ("temp_buffers", "10MB"), ("app.pipe", "a|b"),
                        ("app.text", "it's # | here")):
        wait_shown([n1], name, value)
    server = n1.postmaster()
    conf_file(lab, "work_mem = 7MB\n")
    n1.kill_agent(signal.SIGHUP)
    wait_shown([n1], "work_mem", "7MB")
    check(row(n1, "work_mem")["source"] == "POSTGRESQL_CONF_FILE", f"{row(n1, 'work_mem')}")

    conf_file(lab, "work_mem = 3MB\nlock_timeout = 'password=hunter2'\n")
    n1.kill_agent(signal.SIGHUP)
    wait_status(run, "rule 602")
    n1.wait_logged(f'{path}: line 2: PostgreSQL')
    check("hunter2" not in n1.log_text(), "a refused secret is in the log")
    check(n1.sql("SHOW work_mem") == "7MB", "a part of a wrong file was used")
    clusters.wait_settled(lab)
    run.hactl("settings", "set", "work_mem=8MB", "max_files_per_process=500")
    wait_shown([n1], "work_mem", "8MB")
    conf_file(lab, "work_mem = 3MB\n")
    wait_for("a reload", lambda: lab.hactl("reload", "n1").returncode == 0)
    wait_status(run, "rule 602", is_there=False)
    check(n1.sql("SHOW work_mem") == "8MB" and server.alive(), "the file outranks the document")

    n1.stop_agent()
    n1.start()
    lab.wait_primary()
    check(n1.sql("SHOW max_files_per_process") == "500", "the server started without the document")
    check(wait_read(lab) == {"n1": None}, "a restart is pending after a start")


@only_full
def a_node_uses_only_what_its_own_server_accepts(run):
    """A library that one node lacks: that node says so, and takes the rest of the change."""
    lab = run.shared()
    node = lab.nodes[-1]  # hactl asks the first one to judge
    library = node.sql(
        "SELECT setting || '/auto_explain.so' FROM pg_config WHERE name = 'PKGLIBDIR'")
    node.exec("mount", "--bind", "/etc/passwd", library)
    try:
        run.hactl("settings", "set", "session_preload_libraries=auto_explain", "work_mem=9MB")
        wait_status(run, rf"{node.name}: PostgreSQL refuses the configured value of session_pre")
        wait_shown(lab.nodes, "work_mem", "9MB")
        check("could not load library" in page(node)["refusal"], f"{page(node)['refusal']}")
    finally:
        node.exec("umount", library)
    node.kill_agent(signal.SIGHUP)
    wait_shown(lab.nodes, "session_preload_libraries", "auto_explain")
    wait_status(run, "rule 601", is_there=False)
    run.hactl("settings", "unset", "session_preload_libraries", "work_mem")


@only_full
def a_server_that_ignores_reloads_is_named(run):
    """A wrong line in postgresql.conf: it is said, and the change arrives when the line is gone."""
    lab = run.shared()
    node = standbys(lab)[0]
    path = f"{node.pgdata}/postgresql.conf"
    node.exec("sh", "-c", f"echo 'no_such_setting = 1' >> {path}")
    run.hactl("settings", "set", "work_mem=9MB")
    wait_status(run, f"{node.name}: PostgreSQL cannot reload its settings")
    said = run.hactl("restart", "--pending", "--timeout", "1", status=1)
    check(f"{node.name} has not loaded the latest settings" in said, said)
    node.exec("sh", "-c", f"grep -v no_such_setting {path} > /tmp/c && cat /tmp/c > {path}")
    wait_shown(lab.nodes, "work_mem", "9MB")
    wait_status(run, "rule 603", is_there=False)
    run.hactl("settings", "unset", "work_mem")


@scenario
def the_check_refuses_or_leaves_out_forty_wrong_values(run):
    """`haagent --check`, which is what `deploy/hawser check` runs, with each in the file."""
    lab = run.cluster(nodes=1, start=False)
    n1 = lab.nodes[0]
    n1.power_on()

    def checked(text):
        env = {**n1.full_env(), "POSTGRESQL_CONF_FILE": conf_file(lab, text)}
        done = n1.exec("env", "-i", *[f"{k}={v}" for k, v in env.items()], lab.haagent, "--check",
                       check=False)
        return done.returncode, done.stderr
    check(len(WRONG + LEFT_OUT_OF_FILES) >= 40, "the table has shrunk")
    for name, value, _ in LEFT_OUT_OF_FILES:
        status, said = checked(f"{name} = '{value}'\n")
        check(status == 0 and "are ignored" in said and name in said, f"{name}: {status} {said}")
    for name, value, words in WRONG:
        status, said = checked(f"# first\n{name} = '{value}'\n")
        check(status == 1 and words in said and "POSTGRESQL_CONF_FILE=" in said,
              f"{name} = {value}: {status} {said}")
        check("line 2" in said or "libraries" in name, f"the line is not named: {said}")
    status, said = checked("fsync = off\nshared_preload_libraries = 'pg_stat_statements'\n")
    check(status == 0 and "warning: with fsync=off a power failure" in said, said)
