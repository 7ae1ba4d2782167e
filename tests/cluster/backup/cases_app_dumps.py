"""hactl app load and restore: owners, failed statements, and files as people have them."""
import concurrent.futures
import json
import pathlib
import re

from cases_app_life import as_shop, load, pg_dump, with_app
from cases_app_restore import COUNT, names, session
from cases_open import now, says, typed
from harness import Missing, check, scenario, wait_for
import lab as labs
from manual_output import check_output
import sameness

TENANTS = """SET ROLE migrator; CREATE TABLE invoices (id serial, tenant text);
    INSERT INTO invoices (tenant) VALUES ('acme'), ('globex');
    ALTER TABLE invoices ENABLE ROW LEVEL SECURITY; GRANT SELECT ON invoices TO shop;
    CREATE POLICY own_rows ON invoices USING (tenant = 'acme');
    CREATE FUNCTION secret() RETURNS int SECURITY DEFINER RETURN 1;
    REVOKE ALL ON FUNCTION secret FROM PUBLIC"""
SEES = "SELECT string_agg(tenant, ' '), has_function_privilege('public', 'secret()', 'EXECUTE'), " \
       "(SELECT relowner::regrole FROM pg_class WHERE relname = 'invoices') FROM invoices"


def dump_of(node, owner, statements, *options):
    node.sql(f"CREATE DATABASE old OWNER {owner}")
    node.sql(statements, database="old")
    dumps = [pg_dump(node, "old", *each.split()) for each in options]
    node.sql("DROP DATABASE old WITH (FORCE)")
    return dumps


def at_a_terminal(node, answer, command, status=0):
    return typed(node, f"echo {answer} | script -qec '{command}' /dev/null", status)


@scenario
def a_load_keeps_owners_or_says_what_becomes_of_row_security(run):
    node, = with_app(run)
    node.sql("CREATE ROLE migrator", "CREATE ROLE tables")
    custom, ownerless, by_session = dump_of(node, "migrator", TENANTS, "-Fc", "-O",
                                            "--use-set-session-authorization")
    load(node, custom, "now contains")
    check(as_shop(node, SEES) == "acme|f|migrator", as_shop(node, SEES))
    load(node, custom, "now contains")  # the role now has objects in the live database
    for dump in ownerless, by_session:
        load(node, dump, "row-level security would no longer protect public.invoices", 4)
    for change, undo in (("ALTER ROLE migrator CREATEROLE", "ALTER ROLE migrator NOCREATEROLE"),
                         ("GRANT pg_read_all_data TO migrator",
                          "REVOKE pg_read_all_data FROM migrator"),
                         ("CREATE DATABASE other OWNER migrator", "DROP DATABASE other"),
                         ("ALTER ROLE migrator RENAME TO gone", "SELECT")):
        node.sql(change)
        said = load(node, custom, "row-level security would no longer protect", 4)
        node.sql(undo)
    check_output(run, "app-load-row-security", said)
    says(node, "--owner cannot be used", "hactl app load shop dump --owner postgres", 4)
    typed(node, "hactl app load shop dump --owner tables")
    check(as_shop(node, SEES) == "acme|f|tables", as_shop(node, SEES))
    says(node, "does not restrict shop in public.invoices", "hactl app load shop dump --owner shop")
    check(as_shop(node, SEES) == "acme globex|f|shop", as_shop(node, SEES))

    # A copy under another name gets the policies and default privileges of the original.
    as_shop(node, "ALTER TABLE invoices FORCE ROW LEVEL SECURITY; ALTER POLICY own_rows ON invoices"
            " TO shop; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    member = sameness.Member(node)
    member.add_app("trial")
    typed(node, "hactl app dump shop | hactl app load trial -")
    check(member.sql("SET ROLE trial", SEES, "SELECT defaclrole::regrole FROM pg_default_acl",
                     database="trial") == "acme|f|trial\ntrial", "the copy differs")


ESCAPES = """CREATE TABLE orders AS SELECT 1 AS n; CREATE ROLE mine; grant other to shop;
    DO $$BEGIN RESET ROLE; EXECUTE 'GRANT other TO shop'; END$$;
    ALTER TABLE orders OWNER TO other; GRANT SELECT ON TABLE pg_authid TO shop;
    GRANT EXECUTE ON FUNCTION pg_read_file(text) TO shop; GRANT CONNECT ON DATABASE other TO shop;
    GRANT CONNECT ON DATABASE old TO PUBLIC; alter role shop password 'changed';
    ALTER DATABASE old SET hawser.former_name = 'other';
    ALTER DATABASE old SET session_preload_libraries = 'auto_explain';
    ALTER DATABASE old SET auto_explain.log_min_duration = 0;
    ALTER ROLE other IN DATABASE old SET work_mem = '9MB';
    SET SESSION AUTHORIZATION other; ALTER DEFAULT PRIVILEGES FOR ROLE other GRANT ALL ON TABLES
        TO shop; RESET SESSION AUTHORIZATION;
    CREATE FUNCTION peek(text) RETURNS bool LEAKPROOF LANGUAGE sql AS 'SELECT true';
    CREATE FUNCTION run(cstring) RETURNS int LANGUAGE c AS 'libc.so.6', 'system';"""
RIGHTS = """SELECT to_regrole('mine'), pg_has_role('shop', 'other', 'MEMBER'),
    has_table_privilege('pg_authid', 'SELECT'), has_database_privilege('other', 'CONNECT'),
    has_function_privilege('pg_read_file(text)', 'EXECUTE'),
    has_database_privilege('public', 'shop', 'CONNECT'), to_regproc('run'),
    (SELECT proleakproof FROM pg_proc WHERE proname = 'peek'),
    (SELECT count(*) FROM pg_default_acl),
    (SELECT count(*) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
        WHERE datname = 'shop' AND setrole <> datdba),
    (SELECT relowner::regrole FROM pg_class WHERE relname = 'orders')"""


@scenario
def a_dump_gains_no_rights(run):
    node, = with_app(run)
    sameness.Member(node).add_app("other")
    load(node, ESCAPES.encode(), "add --allow-errors", 1)
    typed(node, "hactl app load shop dump --allow-errors")
    check(as_shop(node, RIGHTS) == "|f|f|f|f|f||f|0|0|shop", as_shop(node, RIGHTS))


@scenario
def a_dump_schedules_no_job_for_another_role(run):
    share = labs.run(f"{labs.BIN}/pg_config", "--sharedir").stdout.strip()
    if not all(pathlib.Path(share, f"extension/{e}.control").exists()
               for e in ("pg_cron", "timescaledb")):
        raise Missing("pg_cron or TimescaleDB is not installed")
    run.lab = run.cluster(1, lease_ms=6000, env={"POSTGRESQL_CONF": (
        "shared_preload_libraries=timescaledb,pg_cron|cron.database_name=shop|"
        "timescaledb.telemetry_level=off")})
    node, = run.lab.nodes
    member = sameness.Member(node)
    member.add_app("shop")
    start = "CREATE EXTENSION pg_cron; CREATE EXTENSION timescaledb; CREATE TABLE t (at date);"
    load(node, f"""{start} INSERT INTO cron.job (schedule, command, username, database)
        VALUES ('1 seconds', 'CREATE TABLE ran AS SELECT user', 'postgres', 'old');
        INSERT INTO _timescaledb_config.bgw_job (id, application_name, schedule_interval,
        max_runtime, max_retries, retry_period, proc_schema, proc_name, owner)
        VALUES (7, 'job', '1 day', '1 s', 1, '1 s', 'public', 'job', 'postgres');""".encode(),
         "now run as shop")
    wait_for("the job", lambda: as_shop(node, "SELECT to_regclass('ran')"), 60, every=0.5)
    check(as_shop(node, "SELECT (TABLE ran), owner FROM _timescaledb_config.bgw_job WHERE id = 7")
          == "shop|shop", "a job has another role")
    wait_for("TimescaleDB's scheduler", lambda: member.sql(
        "SELECT pid FROM pg_stat_activity WHERE datname = 'shop' AND backend_type ~ 'Scheduler'"))
    load(node, f"""{start} INSERT INTO _timescaledb_catalog.hypertable (schema_name, table_name,
        associated_schema_name, associated_table_prefix, num_dimensions, chunk_sizing_func_schema,
        chunk_sizing_func_name, chunk_target_size) VALUES ('pg_catalog', 'pg_authid', 'public', 'p',
        1, 'public', 'f', 0);""".encode(), "refers to pg_catalog.pg_authid", 4)


AWKWARD = """SET ROLE shop; CREATE TABLE tokens (until timestamptz CHECK (until > now()));
    INSERT INTO tokens VALUES (now() + '0.5 s'), (now() + '0.5 s');
    CREATE FUNCTION once(int) RETURNS int IMMUTABLE LANGUAGE sql
        AS $$SELECT $1 / (current_database() = 'shop')::int$$;
    CREATE TABLE orders AS SELECT 1 AS n; CREATE INDEX by_once ON orders (once(n));
    CREATE INDEX by_number ON orders (n)"""
RESULT = "SELECT count(*), to_regclass('by_once'), to_regclass('by_number'), " \
         "(SELECT count(*) FROM tokens) FROM orders"


@scenario
def failed_statements_are_listed_and_need_consent(run):
    node, = run.backed_up(nodes=1).nodes
    sameness.Member(node).add_app("shop")
    node.sql(AWKWARD, database="shop")
    typed(node, "hactl app dump shop >dump")
    for command in f"hactl app restore shop --time {now(node)}", "hactl app load shop dump":
        as_shop(node, "DELETE FROM orders")
        said = typed(node, f"{command} --force 2>&1", 1, HACTL_AS="hawser")
        listed = (r"statements failed.*\n- CREATE INDEX by_once ON public.orders: division by zero"
                  r"\nThese rows.*\n- COPY public.tokens, 2 rows: .*check constraint")
        check(re.search(listed, said) and "again" not in said, said)
        check_output(run, "app-errors", said)
        at_a_terminal(node, "n", command, 1)
        check(as_shop(node, COUNT) == "0" and names(node) == ["shop"], "the live one has changed")
        says(node, "restart it", f"{command} --allow-errors")
        check(as_shop(node, RESULT) == "1||by_number|0", as_shop(node, RESULT))
        typed(node, "hactl app restore shop --finish")
    as_shop(node, "DELETE FROM orders")
    at_a_terminal(node, "y", "hactl app load shop dump")
    check(as_shop(node, COUNT) == "1", "the answer was not taken")


ORDERS = """CREATE TABLE orders (n int); INSERT INTO orders VALUES (1), (2);
    CREATE FUNCTION two_lines() RETURNS text LANGUAGE sql AS $$SELECT '\n'$$"""
STATISTICS = """SELECT * FROM pg_catalog.pg_restore_relation_stats(
    'version', '180000'::integer, 'schemaname', 'public', 'relname', 'orders');\n"""
BY_HAND = """/* our schema */ begin;
    create extension if not exists citext; create schema if not exists extra;
    create extension hstore schema extra; set transaction_timeout = 0;
    create table orders (n int primary key, next int references orders deferrable, note citext);
    create or replace function two_lines() returns text language sql as $$select '\n'$$;
    commit; begin; set constraints all deferred;
    insert into orders values (1, 2); insert into orders values (2, 1); commit;
    /* the end */"""


def edited_files(plain):
    bare = re.sub(r"(?m)^--.*\n", "", plain)
    return {
        "PostgreSQL 18": re.sub(r"version \d+", "version 18", plain).replace(
            "--\n-- PostgreSQL database dump complete", STATISTICS + "--\n-- PostgreSQL database "
            "dump complete"),
        "Ecto": plain + "CREATE TABLE public.schema_migrations (v int);\n"
                        "INSERT INTO public.schema_migrations VALUES (1);\n",
        "Rails": plain[plain.index("SET statement_timeout"):] + "SET search_path TO public;",
        "Supabase": bare, "saved on Windows": "\ufeff" + bare.replace("\n", "\r\n"),
        "with warnings": "pg_dump: warning: it's circular\nHINT: don't\n" + plain.replace(
            "CREATE TABLE", "pg_dump: creating TABLE \"x\nCREATE TABLE") + "Connection closed.\n",
        "without a search path": re.sub(r"public\.|SELECT pg_catalog.set_config.*", "", plain),
        "with commands of psql": "\\set ON_ERROR_STOP on\n\\echo start\n" + plain,
        "written by hand": BY_HAND}


@scenario
def edited_dumps_and_structure_files_are_loaded(run):
    node, = with_app(run)
    plain, structure, rows = (dump.decode() for dump in dump_of(
        node, "postgres", ORDERS, "", "--schema-only", "--data-only"))
    for what, text in edited_files(plain).items():
        load(node, text.encode(), "now contains")
        check(as_shop(node, "SELECT count(*), length(two_lines()) FROM orders") == "2|1", what)
        typed(node, "hactl app restore shop --finish")
    load(node, rows.encode(), "hactl app psql", 4)
    load(node, b"id,name\n" + b"1,it's\n" * 200, "not a PostgreSQL dump", 4)
    load(node, b"-- MySQL dump 10.13\nCREATE TABLE `t` (n int);\n", "MySQL", 4)
    says(node, "does not end within 256 MB", "ulimit -v 1000000; (echo \"SELECT '\"; "
         "head -c 600M /dev/zero | tr '\\0' x) 2>&- | hactl app load shop -", 4)

    pathlib.Path(node.dir, "dump").write_text(structure)
    check("has no rows" in at_a_terminal(node, "n", "hactl app load shop dump", 1), "no question")
    check(as_shop(node, COUNT) == "2", "the rows are gone without consent")
    says(node, "warning: the new database has no rows", "hactl app load shop dump")
    check("warning" not in typed(node, "hactl app load shop dump"), "no rows were replaced")


@scenario
def a_load_keeps_a_chosen_locale_and_the_live_settings(run):
    node, = with_app(run)
    node.sql("CREATE DATABASE old TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'",
             "ALTER DATABASE shop SET timezone = 'Asia/Tokyo'")
    node.sql("CREATE MATERIALIZED VIEW day AS SELECT '2026-01-01 20:00+00'::timestamptz::date",
             database="old")
    facts = "SELECT getdatabaseencoding(), extract(day FROM (TABLE day))"
    load(node, pg_dump(node, "old", "--create").replace(b"LOCALE = 'C'", b"LOCALE = 'xx_XX.1252'"),
         "this server lacks the dump's locale")
    check(as_shop(node, facts) == "UTF8|2", as_shop(node, facts))
    load(node, pg_dump(node, "old", "-Fc"), "although the dump lacks them: TimeZone")
    check(as_shop(node, facts) == "LATIN1|2", as_shop(node, facts))
    sameness.Member(node).add_app("shop", "TEMPLATE template0 LOCALE 'C'")
    says(node, "that was chosen for it", "hactl app load shop dump")
    check(as_shop(node, facts) == "UTF8|1", as_shop(node, facts))


@scenario
def a_login_during_a_swap_waits_for_the_new_database(run):
    node, = with_app(run)
    node.sql("CREATE DATABASE new OWNER shop")
    node.sql("SET ROLE shop; CREATE TABLE orders ()", database="new")
    swap = session(node, "postgres")
    swap.ask("BEGIN; ALTER DATABASE shop RENAME TO former; ALTER DATABASE new RENAME TO shop; "
             "SELECT 1", 30)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        login = pool.submit(as_shop, node, COUNT)
        wait_for("a waiting login", lambda: node.sql("SELECT pid FROM pg_locks WHERE NOT granted"))
        swap.ask("COMMIT; SELECT 1", 30)
        check(login.result() == "0", login.result())


@scenario
def hawsers_own_statements_stay_out_of_the_query_statistics(run):
    node, = with_app(run)
    dump, = dump_of(node, "shop", "SET ROLE shop; CREATE TABLE orders AS SELECT 1 AS id", "-Fp")

    def recorded():
        server, = json.loads(node.lab.hactl("activity", "--json", check=True).stdout)["servers"]
        return [(s["database"], s["query"]) for s in server["statements"]]
    node.sql("CREATE EXTENSION pg_stat_statements", "SET pg_stat_statements.track = none",
             "SELECT pg_stat_statements_reset()")
    load(node, dump.replace(b"CREATE TABLE", b"SELECT 1 AS of_the_dump;\nCREATE TABLE"),
         "now contains")
    typed(node, "hactl app url shop --read-only; hactl app dump shop >copy; "
                "hactl doctor || true")
    as_shop(node, "SELECT id FROM orders")
    check(recorded() == [("shop", "SELECT id FROM orders")], f"{recorded()}")
