"""hactl app url --read-only: a login that reads one database, and changes nothing."""
import pathlib
import urllib.parse

from cases_app_life import load, pg_dump, with_app
from cases_open import now, typed
from harness import check, scenario, wait_for
import lab as labs

SCHEMA = """
    SET ROLE shop; CREATE TABLE orders (id serial, tenant text); CREATE SCHEMA "a;b";
    INSERT INTO orders (tenant) VALUES ('ours'), ('theirs');
    CREATE TABLE "a;b"."x TO shop_readonly;" AS SELECT 1 AS n;
    CREATE TABLE guarded AS TABLE orders; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
    CREATE POLICY ours ON guarded USING (tenant = 'ours');
    CREATE TABLE open (n int); GRANT ALL ON open TO PUBLIC; GRANT CREATE ON SCHEMA public TO PUBLIC;
    CREATE FUNCTION purge() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM orders';
    RESET ROLE; CREATE VIEW hashes AS SELECT rolpassword FROM pg_authid;
    CREATE SCHEMA jobs AUTHORIZATION worker;
    CREATE FUNCTION trap() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM 1 / 0; END';
    CREATE EVENT TRIGGER trap ON ddl_command_start WHEN TAG IN ('GRANT') EXECUTE FUNCTION trap();
    ALTER EVENT TRIGGER trap ENABLE ALWAYS"""
# Otherwise the agent grants it during the load, and a concurrent ALTER DATABASE fails.
NO_GRANT_IS_DUE = b"""DO $$BEGIN
    ASSERT has_database_privilege('hawser_pooler', current_database(), 'CONNECT'); END$$;
"""
CHANGES = ("DELETE FROM orders", "SELECT nextval('orders_id_seq')", "INSERT INTO open VALUES (1)",
           "CREATE TABLE public.mine ()", "CREATE TEMP TABLE mine ()", "SELECT purge()",
           "BEGIN; SAVEPOINT s; SELECT purge(); RELEASE s; COMMIT",
           "SELECT lo_from_bytea(0, 'x')", "ALTER ROLE shop_readonly RESET ALL",
           "ALTER ROLE shop_readonly PASSWORD 'x'", "SET hawser.reader_of = ''", "SET ROLE shop")
COUNT = "SELECT count(*) FROM orders"


def url_of(node, options="", status=0, name="shop"):
    typed(node, f"hactl app url {name} --read-only {options} >url", status)
    return pathlib.Path(node.dir, "url").read_text().strip()


def answer(node, url, *texts):
    """-> the rows, or None after an error"""
    done = node.lab.client(f"{labs.BIN}/psql", "-XqAtw", "-v", "ON_ERROR_STOP=1", url,
                           *[w for text in texts for w in ("-c", text)], check=False)
    return done.stdout.strip() if done.returncode == 0 else None


def check_reads_new_tables(node, url, owner="shop", schema="later"):
    node.sql(f"SET ROLE {owner}", *["CREATE SCHEMA later"] * (schema == "later"),
             f"CREATE TABLE {schema}.t AS SELECT 7 AS n", database="shop")
    check(answer(node, url, f"TABLE {schema}.t") == "7", f"a new table of {owner} is closed")
    node.sql(f"DROP SCHEMA {schema} CASCADE", database="shop")


@scenario
def a_read_only_login_reads_one_database_and_changes_nothing(run):
    node, = with_app(run)
    node.sql("CREATE ROLE worker", "CREATE ROLE other", "CREATE DATABASE other OWNER other",
             "REVOKE ALL ON DATABASE other FROM PUBLIC", "CREATE ROLE other_readonly LOGIN",
             "GRANT TEMP ON DATABASE shop TO PUBLIC")
    node.sql(SCHEMA, database="shop")
    url = url_of(node)
    node.sql("DROP EVENT TRIGGER trap", database="shop")
    check(url_of(node) == url, "the URL has changed")
    check(answer(node, url, COUNT, 'TABLE "a;b"."x TO shop_readonly;"',
                 "SELECT tenant FROM guarded",
                 "SELECT rolconnlimit FROM pg_roles WHERE rolname = user",
                 "SELECT txid_current() > 0") == "2\n1\nours\n30\nt",
          "the login does not read what it should")
    check_reads_new_tables(node, url)
    check_reads_new_tables(node, url, "worker", "jobs")
    for text in (*CHANGES, "TABLE pg_authid", "TABLE hashes"):
        check(answer(node, url, "SET default_transaction_read_only = off", text) is None, text)
    check(answer(node, url, COUNT) == "2", "something was changed")
    check(answer(node, url.replace("/shop?", "/other?"), "SELECT 1") is None, "other is open")
    parts = urllib.parse.urlsplit(url)
    gateway = node.lab.gateways[0]
    through = f"postgresql://{parts.username}:{parts.password}@{gateway.ip}:9999/shop"
    wait_for("a login at the gateway", lambda: answer(node, through, COUNT) == "2")

    for name in "other", "missing", "postgres":
        url_of(node, status=4, name=name)
    typed(node, "hactl app url shop", 2)
    node.sql("ALTER ROLE shop_readonly PASSWORD 'by hand'")
    check(url_of(node) == url and answer(node, url, COUNT) == "2", "the password was not repaired")
    renewed = url_of(node, "--new")
    check(answer(node, url, COUNT) is None and answer(node, renewed, COUNT) == "2", "--new")
    typed(node, "hactl app remove shop --force")
    check(answer(node, renewed, COUNT) is None, "the login has survived its application")
    url_of(node, status=4)
    typed(node, "hactl app remove shop --drop-data --force")
    check(node.sql("SELECT count(*) FROM pg_roles WHERE rolname ~ '^shop'") == "0", "roles remain")


@scenario
def a_read_only_login_survives_load_restore_and_undo_and_stays_out_of_dumps(run):
    lab = run.backed_up(nodes=1)
    node = lab.nodes[0]
    node.sql("CREATE ROLE shop LOGIN", "CREATE DATABASE shop OWNER shop", "CREATE ROLE worker",
             "REVOKE ALL ON DATABASE shop FROM PUBLIC")
    node.sql(SCHEMA.partition("RESET ROLE")[0], database="shop")
    before, foreign = now(node), pg_dump(node, "shop", "-Fc")
    load(node, pg_dump(node, "shop").replace(b"CREATE TABLE", NO_GRANT_IS_DUE + b"CREATE TABLE", 1),
         "")
    load(node, foreign, "")
    url = url_of(node)
    node.sql("INSERT INTO orders DEFAULT VALUES", database="shop")
    after = now(node)

    typed(node, "hactl app dump shop >own && pg_restore -C -f own.sql own")
    script = pathlib.Path(node.dir, "own.sql").read_text()
    check(" TO shop_readonly;\n" not in script and "public.open TO PUBLIC;" in script, script)
    node.sql("CREATE DATABASE elsewhere", "ALTER ROLE shop_readonly RENAME TO away")
    command, env = node.psql(10, database="elsewhere")
    labs.run(*command[:4], f"{labs.BIN}/pg_restore", "--exit-on-error", *command[-8:],
             f"{node.dir}/own", env=env)
    check(node.sql(COUNT, database="elsewhere") == "3", "the dump has lost rows")
    node.sql("DROP DATABASE elsewhere", "ALTER ROLE away RENAME TO shop_readonly")

    pathlib.Path(node.dir, "foreign").write_bytes(foreign)
    for command, rows in (("restore shop --undo", 2), ("load shop own", 3),
                          ("load shop foreign", 2),
                          (f"restore shop --time '{after}'", 3),
                          (f"restore shop --time '{before}'", 2)):
        typed(node, f"hactl app {command} --force")
        check(answer(node, url, COUNT) == str(rows), f"after {command}")
        check_reads_new_tables(node, url)


PROTECTED = """
    SET ROLE shop;
    CREATE TABLE notes (tenant text, year int) PARTITION BY LIST (year);
    CREATE TABLE notes_1 PARTITION OF notes FOR VALUES IN (1) PARTITION BY LIST (tenant);
    CREATE TABLE notes_1_all PARTITION OF notes_1 DEFAULT;
    INSERT INTO notes VALUES ('ours', 1), ('theirs', 1);
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY ours ON notes USING (tenant = 'ours');
    CREATE TABLE parent (tenant text); CREATE TABLE child () INHERITS (parent);
    ALTER TABLE child ENABLE ROW LEVEL SECURITY;
    CREATE VIEW recent AS TABLE notes; CREATE VIEW of_partition AS TABLE notes_1;
    CREATE MATERIALIZED VIEW stored AS TABLE recent;
    CREATE TABLE plain AS SELECT 1 AS n; CREATE VIEW of_plain AS TABLE plain;
    CREATE VIEW invoked WITH (security_invoker) AS TABLE notes;
    CREATE FUNCTION total() RETURNS bigint SECURITY DEFINER LANGUAGE sql
        AS 'SELECT count(*) FROM public.notes_1'; ANALYZE notes"""


@scenario
def a_read_only_login_cannot_read_around_row_level_security(run):
    """All of these objects are created after the login."""
    node, = with_app(run)
    url = url_of(node)
    check(answer(node, url, "SELECT count(*) > 0 FROM pg_stats") == "t", "pg_stats is closed")
    node.sql(PROTECTED, database="shop")
    for text in ("TABLE notes_1", "TABLE notes_1_all", "COPY notes_1_all TO STDOUT", "TABLE parent",
                 "TABLE recent", "TABLE of_partition", "TABLE stored", "TABLE pg_stats",
                 "SELECT (SELECT min(tenant) FROM notes_1)",
                 "SELECT query_to_xml('TABLE notes_1', true, true, '')"):
        check(answer(node, url, text) is None, f"the login can run: {text}")
    check(answer(node, url, "SELECT tenant FROM notes", "SELECT tenant FROM invoked",
                 "TABLE of_plain", "SELECT total()") == "ours\nours\n1\n2", "too much is refused")
    node.sql("ALTER ROLE shop_readonly BYPASSRLS")
    check(answer(node, url, "SELECT count(*) FROM recent") == "2", "the owner cannot allow it")


@scenario
def what_the_owner_hides_from_the_read_only_login_stays_hidden(run):
    node = run.backed_up(nodes=1).nodes[0]
    node.sql("CREATE ROLE shop LOGIN", "CREATE DATABASE shop OWNER shop",
             "REVOKE ALL ON DATABASE shop FROM PUBLIC")
    node.sql("SET ROLE shop; CREATE TABLE posts AS SELECT 1 AS n; CREATE SCHEMA inner_;"
             "CREATE TABLE \"Keys\" AS SELECT 2 AS n; CREATE TABLE inner_.t AS SELECT 3 AS n;"
             "CREATE TABLE users AS SELECT 4 AS id, 5 AS hash", database="shop")
    before_login = now(node)
    url = url_of(node)
    before_hiding = now(node)
    node.sql('REVOKE SELECT ON "Keys", users FROM shop_readonly; GRANT SELECT (id) ON users TO '
             "shop_readonly; REVOKE USAGE ON SCHEMA inner_ FROM shop_readonly", database="shop")
    typed(node, "hactl app dump shop >own")
    for command in ("url shop --read-only", "load shop own --force", "restore shop --undo --force",
                    f"restore shop --time '{before_hiding}' --force",
                    f"restore shop --time '{before_login}' --force",
                    "alter shop --locale C --force"):
        typed(node, f"hactl app {command}")
        check(answer(node, url, "TABLE posts", "SELECT id FROM users") == "1\n4",
              f"after {command}")
        for text in 'TABLE "Keys"', "TABLE inner_.t", "SELECT hash FROM users":
            check(answer(node, url, text) is None, f"after {command}, the login can run: {text}")
    kept = node.sql("SELECT datname FROM pg_database WHERE datname ~ '^shop_'").split()
    check(kept and not any(answer(node, url.replace("/shop?", f"/{name}?"), "SELECT 1")
                           for name in kept), "a kept database is open")

    node.sql("ALTER DEFAULT PRIVILEGES FOR ROLE shop REVOKE ALL ON TABLES FROM shop_readonly;"
             "DROP TABLE posts", database="shop")
    typed(node, "hactl app load shop own --force")
    node.sql("SET ROLE shop; CREATE TABLE later AS SELECT 6 AS n", database="shop")
    check(answer(node, url, "SELECT id FROM users") == "4"
          and not answer(node, url, "TABLE posts") and not answer(node, url, "TABLE later"),
          "new tables are open again")
