"""ALTER SYSTEM SET is refused, and the settings that data bring along are adopted."""
import json
import os
import shlex

from cases_files import has_all, put
from cases_first_start import folder
from cases_moving_in import imported
from cases_postgres import wait_read, wait_shown
from clusters import labs, wait_settled
from harness import check, read, scenario, wait_for

# What follows ALTER SYSTEM SET, and what PostgreSQL then shows.
STATEMENTS = (
    ("TimeZone TO 'Pacific/Auckland'", "Pacific/Auckland"),
    ("random_page_cost = 1.5", "1.5"),
    ("log_temp_files=-1", "-1"),
    ("enable_nestloop = OFF", "off"),
    ("""search_path = '$user', Public, "a ""b" """, '"$user", public, "a ""b"'),
    ("DateStyle = iso, dmy", "ISO, DMY"),
    (r"app.odd = 'it''s; $(a) `b` \c -- d'", r"it's; $(a) `b` \c -- d"),
    ("app.quoted = '''quoted'''", "'quoted'"),
)
SHOWN = {text.replace("=", " ").split()[0].lower(): shown for text, shown in STATEMENTS}
SCRIPT = """ALTER SYSTEM SET timezone = 'Pacific/Auckland';
ALTER SYSTEM SET wal_level = logical;
ALTER SYSTEM SET max_connections = 123;
ALTER SYSTEM SET shared_preload_libraries = auto_explain;
ALTER SYSTEM SET listen_addresses = '*';
ALTER SYSTEM SET archive_command = 'send https://me:hush@example.org/%f';
ALTER SYSTEM SET maintenance_work_mem = '1TB';
"""


def declared(lab):
    entries = json.loads(lab.hactl("settings", "show", "--json", check=True).stdout)["entries"]
    return {(e["scope"], e["name"]): e["value"] for e in entries if e["section"] == "postgres"}


def in_file(node):
    lines = read(f"{node.pgdata}/postgresql.auto.conf").splitlines()
    return {line.split()[0] for line in lines if line and not line.startswith("#")}


def refusal(node, text):
    try:
        node.sql(f"ALTER SYSTEM SET {text}")
    except labs.LabError as error:
        return str(error)
    raise labs.LabError(f"{node.name} has accepted {text}")


def all_are_shown_and_then_unset(run, lab):
    for name, shown in SHOWN.items():
        wait_shown(lab.nodes, name, shown)
    run.hactl("settings", "unset", *SHOWN)
    wait_read(lab)


@scenario
def alter_system_set_is_refused_with_a_command_that_does_the_same(run):
    lab = run.shared()
    node = lab.primary()
    refusal(node, "app.token = hush")
    for i, (text, _) in enumerate(STATEMENTS):
        command = refusal(lab.nodes[i % 3], text).partition("run: hactl ")[2]
        run.hactl(*shlex.split(command))
    all_are_shown_and_then_unset(run, lab)
    check(not any(map(in_file, lab.nodes)), "a refused value is stored")
    node.wait_logged("refused ALTER SYSTEM SET app.token")
    check("hush" not in node.log_text(), "a refused value is in the log")
    check("settings set" not in refusal(node, "Port = 1"), "that command would be refused")
    for text in "RESET work_mem", "SET work_mem TO DEFAULT", "RESET ALL":
        node.alter_system("work_mem = '9MB'", reload=False)
        node.sql(f"ALTER SYSTEM {text}")
        check(not in_file(node), f"{text} has removed nothing")


@scenario
def a_file_of_alter_system_statements_is_imported(run):
    lab = run.shared()
    before = declared(lab)
    for text, line in (("ALTER SYSTEM SET work_mem = 8MB;", 1),
                       ("ALTER SYSTEM SET a.b = 1\nALTER SYSTEM SET a.c = 2", 2),
                       ("ALTER SYSTEM SET a.b = 1;\n\nDROP TABLE t;", 3),
                       ("ALTER SYSTEM SET a.b = E'x';", 1),
                       ("ALTER SYSTEM SET a.b = 'cut o", 1),
                       ("ALTER SYSTEM SET a.b = 1; /* open", 1),
                       ("ALTER ROLE app SET work_mem = '8MB';", 1)):
        has_all(run.hactl("settings", "import", put(run, "sql", text), status=2), f"line {line}: ")
    check(declared(lab) == before, "a wrong file has changed something")
    said = imported(run, "-- DB Version: 17\n/* a /* nested */ comment */\n" + "".join(
        f"alter system set\n {text};\n" for text, _ in STATEMENTS) + """
        ALTER SYSTEM SET port = 1; ALTER SYSTEM SET work_mem = '9MB';
        ALTER SYSTEM SET work_mem TO DEFAULT; SELECT pg_reload_conf()""")
    has_all(said.partition("Not imported")[2], "port", "work_mem")
    all_are_shown_and_then_unset(run, lab)
    check(declared(lab) == before, f"more was imported: {declared(lab)}")


@scenario
def values_of_an_init_script_are_adopted_for_all_and_later_edits_are_not(run):
    """A secret stays where it is, and so does a value that `hactl settings set` would refuse."""
    lab = run.cluster(env={"HA_INITDB_SCRIPTS": folder(run, "scripts", {"tune.sql": SCRIPT}),
                           "HAWSER_COMMAND": "sudo hawser"})
    staying = {"archive_command", "maintenance_work_mem"}
    wait_for("the lines to go", lambda: all(in_file(n) == staying for n in lab.nodes), 90,
             saw=lambda: (declared(lab), [in_file(n) for n in lab.nodes]))
    adopted = declared(lab)
    check(adopted == {("all", "timezone"): "Pacific/Auckland", ("all", "wal_level"): "logical",
                      ("all", "max_connections"): "123",
                      ("all", "shared_preload_libraries"): "auto_explain"}, f"{adopted}")
    check(not any(wait_read(lab).values()), "the adoption needs a restart")
    wait_shown(lab.nodes, "timezone", "Pacific/Auckland")
    node = lab.nodes[2]
    for name in staying:
        node.wait_logged(f"{name} stays in postgresql.auto.conf")
    check("hush" not in node.log_text(), "the secret is in the log")
    has_all(refusal(node, "work_mem = '9MB'"), "run: sudo hawser settings set work_mem=9MB")

    wait_for("the record", lambda: os.path.exists(f"{node.pgdata}/postgresql.auto.conf.adopted"))
    node.alter_system("work_mem = '9MB'")
    node.stop_agent()
    node.start()
    wait_settled(lab)
    labs.let_pass(2)
    check("work_mem" in in_file(node) and declared(lab) == adopted, "it was adopted again")
