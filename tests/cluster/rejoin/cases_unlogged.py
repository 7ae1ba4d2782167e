"""UNLOGGED tables keep their rows through planned work, and every loss is announced."""
import contextlib
import re
import subprocess
import threading

from advice import findings, follow, wait_finding
from clusters import labs, wait_settled
from harness import check, scenario, wait_for
from rejoinlab import cluster

ODD = '"it\'s ""odd"" $$ %s"'
SCHEMA = f"""
    SET ROLE shop;
    CREATE UNLOGGED TABLE sessions (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, who int);
    CREATE UNLOGGED TABLE users (id serial PRIMARY KEY, place point, boss int REFERENCES users);
    CREATE INDEX ON users USING gist (place);
    COMMENT ON TABLE users IS 'mine';
    ALTER TABLE sessions ADD FOREIGN KEY (who) REFERENCES users;
    INSERT INTO users (place) SELECT point(g, g) FROM generate_series(1, 1000) g;
    CREATE TABLE kinds (id int PRIMARY KEY);
    CREATE UNLOGGED TABLE {ODD} (kind int REFERENCES kinds, body text);
    INSERT INTO {ODD} SELECT NULL, string_agg(md5(g::text), '') FROM generate_series(1, 999) g;
    CREATE TABLE parts (n int) PARTITION BY LIST (n);
    CREATE UNLOGGED TABLE part PARTITION OF parts DEFAULT;
    INSERT INTO parts VALUES (1);
    CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';
    CREATE SEQUENCE tickets;
    RESET ROLE;
    CREATE UNLOGGED TABLE of_extension AS SELECT 1;
    ALTER EXTENSION plpgsql ADD TABLE of_extension"""
SEQUENCES = "ALTER SEQUENCE tickets SET UNLOGGED; ALTER SEQUENCE users_id_seq SET LOGGED"
TRIGGER = ("CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse();"
           "ALTER EVENT TRIGGER refuse ENABLE ALWAYS")
ROWS = (f"SELECT (SELECT count(*) FROM users WHERE place <@ box '(0,0),(2000,2000)'),"
        f" (SELECT length(body) FROM {ODD}), (TABLE parts), (TABLE of_extension)")
CYCLE = """
    CREATE UNLOGGED TABLE hen (id int PRIMARY KEY, egg int);
    CREATE UNLOGGED TABLE egg (id int PRIMARY KEY, hen int REFERENCES hen);
    ALTER TABLE hen ADD FOREIGN KEY (egg) REFERENCES egg;
    INSERT INTO hen VALUES (1)"""
MARKS = "SELECT count(*) FROM pg_shdescription WHERE classoid <> 'pg_database'::regclass"


def dump(node, database):
    command, env = node.psql(30, database=database)
    text = labs.run(*command[:4], f"{labs.BIN}/pg_dump", "-s", *command[command.index("-h"):],
                    env=env).stdout
    return re.sub(r"(?m)^\\(un)?restrict .*", "", text)


def persistence(node, table):
    return node.sql(f"SELECT relpersistence FROM pg_class WHERE oid = '{table}'::regclass")


def wait_reverted(lab):
    primary = wait_settled(lab)
    wait_for("the tables to be unlogged again", lambda: primary.sql(MARKS) == "0", 60, every=0.3)
    return primary


def switch_over(lab):
    """-> what hactl has printed"""
    old = lab.primary()
    new = next(n for n in lab.nodes if n is not old)
    done = lab.hactl("switchover", new.name, check=True, seconds=120)
    return done.stdout + done.stderr


@contextlib.contextmanager
def locked(node, table):
    command, env = node.psql(30)
    with subprocess.Popen(command, env=env, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as psql:
        print(f"BEGIN; LOCK {table} IN ACCESS SHARE MODE; SELECT 1;", file=psql.stdin, flush=True)
        check(psql.stdout.readline() == "1\n", f"{table} could not be locked")
        yield


@contextlib.contextmanager
def writing(lab):
    """Yields the list of the acknowledged ids."""
    ids, stop = [], threading.Event()

    def write():
        while not stop.wait(0.02):
            for node in lab.nodes:
                said = node.sql("INSERT INTO sessions (who) VALUES (1) RETURNING id",
                                database="shop", check=False)
                ids.extend((said or "").split())
    writer = threading.Thread(target=write)
    writer.start()
    try:
        wait_for("a write", lambda: ids)
        yield ids
    finally:
        stop.set()
        writer.join()


@scenario
def unlogged_tables_keep_their_rows_and_their_schema_in_a_switchover(run):
    lab = cluster(run)
    primary = lab.primary()
    primary.sql("CREATE ROLE shop", "CREATE DATABASE shop OWNER shop", f"CREATE DATABASE {ODD}")
    primary.sql(SCHEMA, *[SEQUENCES] * (labs.PG_MAJOR >= 15), TRIGGER, database="shop")
    odd = ODD[1:-1].replace('""', '"')
    primary.sql("CREATE UNLOGGED TABLE cache AS SELECT 7", database=odd)
    schema, rows = dump(primary, "shop"), primary.sql(ROWS, database="shop")
    ticket = int(primary.sql("SELECT nextval('tickets')", database="shop"))
    with writing(lab) as ids:
        said = switch_over(lab)
        primary = wait_reverted(lab)
    check("At risk" not in said, said)
    check(dump(primary, "shop") == schema, "the schema has changed")
    check(primary.sql(ROWS, database="shop") == rows, "rows are lost")
    stored = primary.sql("SELECT id FROM sessions", database="shop").split()
    check(len(set(ids)) == len(ids) and set(ids) <= set(stored), f"{ids}, but stored: {stored}")
    check(int(primary.sql("SELECT nextval('tickets')", database="shop")) > ticket,
          "a sequence gave out a number twice")
    check(primary.sql("TABLE cache", database=odd) == "7", "the other database has lost its row")
    check(not findings(primary, "unlogged_emptied"), "a loss is reported")


@scenario
def a_reboot_keeps_an_unlogged_table_that_was_made_a_moment_ago(run):
    lab = cluster(run)
    old = lab.primary()
    old.sql("CREATE UNLOGGED TABLE cache AS SELECT generate_series(1, 1000)")
    old.stop_agent()
    old.start()
    new = wait_reverted(lab)
    check(new is not old and new.sql("SELECT count(*) FROM cache") == "1000", "the rows are lost")
    check(persistence(new, "cache") == "u", "the table has stayed logged")


@scenario
def a_locked_unlogged_table_holds_up_no_switchover_and_its_loss_is_reported(run):
    lab = cluster(run)
    old = lab.primary()
    old.sql("CREATE UNLOGGED TABLE busy AS SELECT 1", "CREATE UNLOGGED TABLE calm AS SELECT 1")
    with locked(old, "busy"):
        switch_over(lab)
    new = wait_reverted(lab)
    check(new.sql("SELECT count(*) FROM calm") == "1", "the other table is lost too")
    text = wait_finding(lab, "unlogged_emptied")["text"]
    check(text.endswith(": postgres.public.busy"), text)
    check(text in " ".join(lab.hactl("status").stdout.split()), "the status has no note")


@scenario
def unlogged_tables_that_cannot_be_kept_are_named_before_and_after(run):
    lab = cluster(run)
    old = lab.primary()
    old.sql(CYCLE, "CREATE DATABASE fed", "CREATE UNLOGGED TABLE small AS SELECT 1",
            "CREATE UNLOGGED TABLE large WITH (fillfactor = 10) AS"
            " SELECT repeat('x', 900) FROM generate_series(1, 13000)")
    old.sql("CREATE UNLOGGED TABLE cache AS SELECT 1", "CREATE PUBLICATION feed", database="fed")
    plan = lab.hactl("plan", lab.nodes[1].name).stdout
    check("At risk: the rows of unlogged tables" in plan, plan)
    text = wait_finding(lab, "unlogged_at_risk")["text"]
    check(text.endswith(": postgres.public.hen, postgres.public.large, fed.public.cache"), text)
    said = switch_over(lab)
    check("At risk: the rows of unlogged tables" in said, said)
    new = wait_reverted(lab)
    check(new.sql("SELECT count(*) FROM small") == "1", "the small table is lost too")
    check("postgres.public.large" in wait_finding(lab, "unlogged_emptied")["text"], "no report")

    def run_and_look(statement):
        new.sql(statement, database="fed")
        lab.hactl("plan", old.name)  # the agent's own next look can be a minute away
    run_and_look("INSERT INTO cache VALUES (1)")
    follow(lab, "unlogged_at_risk", after=lambda _: run_and_look("ALTER TABLE cache SET LOGGED"))


@scenario
def a_crash_that_empties_unlogged_tables_is_reported(run):
    lab = run.cluster(nodes=1, is_sync=False)
    node = lab.primary()
    node.sql("CREATE UNLOGGED TABLE cache AS SELECT 1")
    node.kill_postmaster()

    def refill_and_restart(finding):
        check("postgres.public.cache" in finding["text"], finding["text"])
        node.sql("INSERT INTO cache VALUES (2)")
        node.stop_agent()
        node.start()
        lab.wait_primary()
    follow(lab, "unlogged_emptied", after=refill_and_restart)
    check(node.sql("TABLE cache") == "2", "a clean restart has emptied the table")


@scenario
def marked_tables_are_reverted_after_a_crash_unless_the_user_has_chosen_otherwise(run):
    """The index of `slow` keeps the conversion waiting, while the others are logged already."""
    lab = cluster(run, failover="declared")
    n1, n2, _ = lab.nodes
    tables = ("kept", "chosen", "referred", "dropped")
    n1.sql(*[f"CREATE UNLOGGED TABLE {name} (id serial PRIMARY KEY);"
             f"INSERT INTO {name} DEFAULT VALUES" for name in tables],
           "CREATE UNLOGGED TABLE slow AS SELECT generate_series(1, 5000) n",
           "CREATE FUNCTION gate(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql"
           " AS 'BEGIN RETURN n; END'",
           "CREATE INDEX ON slow (gate(n))",
           "CREATE OR REPLACE FUNCTION gate(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql"
           " AS 'BEGIN PERFORM pg_sleep(600); RETURN n; END'")
    lab.hactl("declare", n2.ip, check=True)
    wait_for("the tables to be logged", lambda: persistence(n1, "dropped") == "p", every=0.05)
    n1.sql("ALTER TABLE chosen SET LOGGED", "CREATE TABLE orders (id int REFERENCES referred)",
           "DROP TABLE dropped")
    n1.kill_postmaster()
    primary = lab.wait_primary(n2, 120)
    wait_reverted(lab)
    found = [(persistence(primary, name), primary.sql(f"TABLE {name}")) for name in tables[:3]]
    check(found == [("u", "1"), ("p", "1"), ("p", "1")], f"{tables}: {found}")
    check(persistence(primary, "chosen_id_seq") + persistence(primary, "referred_id_seq") == "pp",
          "a logged table has an unlogged sequence")
