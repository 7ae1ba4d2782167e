"""hactl app load gives what psql gives, takes the files that people have, and hides its work."""
import concurrent.futures
import gzip
import io
import os
import pathlib
import tarfile
import zipfile

from cases_app_life import as_shop, load, pg_dump, with_app
from cases_app_restore import COUNT, names
from cases_open import says, typed
from harness import check, scenario, wait_for
from random_script import GUESTS, Script
import sameness

ORDERS = "CREATE TABLE orders (n int); INSERT INTO orders VALUES (1), (2);\n"


@scenario
def seeded_files_give_the_same_database_as_psql(run):
    """The dumps that are compared have the rows, and who can read and execute what."""
    node, = with_app(run)
    member, roles = sameness.Member(node), ["shop", *GUESTS]
    member.sql(*(f"CREATE ROLE {role}" for role in GUESTS))
    first = int(os.environ.get("HAWSER_SEED", "1"))
    with sameness.Plain(run) as plain:
        plain.copy_roles(member)
        plain.sql("GRANT SET ON PARAMETER session_replication_role TO shop", "GRANT staff TO shop")
        for seed in range(first, first + (200 if run.is_full else 12)):
            text = Script(seed).text
            pathlib.Path(node.dir, "dump").write_text(text, encoding="utf-8")
            plain.sql("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop OWNER shop",
                      "REVOKE ALL ON DATABASE shop FROM PUBLIC")
            plain.tool("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-U", "shop", "-f",
                       f"{node.dir}/dump", database="shop")
            said = member.hactl("app load shop dump --force --owner shop")
            wanted, got = (server.entries("shop", roles) for server in (plain, member))
            del wanted["shop", "DATABASE", "-"], got["shop", "DATABASE", "-"]  # the locale
            sameness.check_same(f"seed {seed}", wanted, got, f"{said}\n{text}")
            if seed % 10 == 0:
                member.hactl("app restore shop --finish")


@scenario
def a_skipped_statement_fails_the_load_if_rows_or_access_could_differ(run):
    node, = with_app(run)
    sameness.Member(node).add_app("other")
    for statement in ("REVOKE SELECT ON orders FROM PUBLIC, absent", "REVOKE other FROM shop",
                      "ALTER DEFAULT PRIVILEGES FOR ROLE other REVOKE ALL ON FUNCTIONS FROM PUBLIC",
                      "REVOKE ALL ON pg_class FROM PUBLIC", "DROP OWNED BY other",
                      "SET TimeZone = 'Nowhere/City'", "\\connect other\nSELECT",
                      "SET ROLE other; INSERT INTO orders VALUES (3)",
                      "BEGIN; SET LOCAL search_path = elsewhere, public; CREATE TABLE t (); COMMIT",
                      "CREATE EVENT TRIGGER guard ON ddl_command_end EXECUTE FUNCTION guard()"):
        load(node, f"{ORDERS}{statement};".encode(), "add --allow-errors", 1)
    for statement in ("REVOKE ALL ON orders FROM absent", "GRANT SELECT ON orders TO absent",
                      "SET log_statement = none", "ALTER ROLE other SET work_mem = '9MB'"):
        load(node, f"DROP TABLE orders; {ORDERS}{statement};".encode(), "now contains")
    node.sql("CREATE ROLE migrator")
    load(node, f"""CREATE OR REPLACE VIEW first AS SELECT 1; CREATE TABLE orders ();
        ALTER TABLE orders OWNER TO migrator; ALTER TABLE orders RENAME TO former; {ORDERS}
        GRANT SELECT ON former TO shop; COPY orders FROM stdin;\n3\n\\.\nCREATE TABLE late ();
        ALTER TABLE late OWNER TO migrator;""".encode(), "now contains")
    owners = as_shop(node, "SELECT relname, relowner::regrole FROM pg_class WHERE oid >= 16384 "
                     "ORDER BY 1").split()
    check(owners == ["first|shop", "former|migrator", "late|migrator", "orders|shop"], owners)


def as_tar(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        folder = tarfile.TarInfo("backup")
        folder.type = tarfile.DIRTYPE
        archive.addfile(folder)
        for name, data in files.items():
            entry = tarfile.TarInfo(f"backup/{name}")
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return packed.getvalue()


def as_zip(files):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return packed.getvalue()


@scenario
def archives_and_dumps_of_a_schema_or_a_cluster_are_loaded(run):
    node, = with_app(run)
    member, odd = sameness.Member(node), "it's \"old\""
    member.hactl("app alter shop --extension citext")
    as_shop(node, f"{ORDERS} ALTER TABLE orders ADD mail citext")
    plain, custom = pg_dump(node, "shop"), pg_dump(node, "shop", "-Fc")
    of_schema = pg_dump(node, "shop", "-n", "public")
    member.sql("CREATE DATABASE \"it's \"\"old\"\"\"")
    member.sql("CREATE TABLE orders AS SELECT 1", database=odd)
    of_cluster, cleaning = (member.tool("pg_dumpall", *options).stdout.encode()
                            for options in ([], ["--clean", "--if-exists"]))
    for n, dump in enumerate((
            of_schema, of_cluster, gzip.compress(cleaning), as_zip({"a.sql": plain}),
            gzip.compress(as_tar({"._export": b"\0\5", "export": custom})),
            as_tar({"a.sql": plain}), plain.replace(b"complete\n", b"complete  \n"))):
        as_shop(node, "DELETE FROM orders")
        load(node, dump, "now contains")
        check(as_shop(node, COUNT) == "2", f"dump {n} has not loaded the rows")
    load(node, of_cluster, "now contains", 0,
         "hactl app load shop dump --database \"it's \\\"old\\\"\"")
    check(as_shop(node, COUNT) == "1", "--database has not chosen the database")
    load(node, of_cluster, "postgres, shop", 4, "hactl app load shop dump --database absent")
    load(node, of_cluster[:of_cluster.rindex(b"COPY public.orders")], "truncated", 4)
    for dump in custom, plain:
        load(node, as_tar({"a": dump, "b": dump}), "more than one file", 4)
    load(node, as_zip({"a": plain, "b": plain}), "more than one entry", 4)
    load(node, b"-- edited on Windows\r\n-- then here\nCREATE TABLE t AS SELECT 'a\r\nb' AS v;\n",
         "now contains")
    check(as_shop(node, "SELECT length(v) FROM t") == "4", "a value has lost its CR")


@scenario
def a_dump_with_another_locale_is_piped_into_a_load(run):
    node, = with_app(run)
    member = sameness.Member(node)
    member.add_app("big", "TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'")
    member.sql("CREATE TABLE orders AS SELECT md5(g::text) FROM generate_series(1, 600000) g",
               database="big")
    leftover = member.sql("SELECT 'hawser_loading_' || left(encode(sha256('shop'), 'hex'), 12)")
    member.sql(f"CREATE DATABASE {leftover}", f"CREATE ROLE {leftover}")
    typed(node, "hactl app dump big | timeout 200 hactl app load shop -")
    check(as_shop(node, COUNT) == "600000", "rows are missing")
    check(not member.sql("SELECT datname FROM pg_database WHERE datname ~ 'loading' UNION "
                         "SELECT rolname FROM pg_roles WHERE rolname ~ 'loading'"), "a rest stays")


@scenario
def the_application_neither_owns_nor_enters_a_loading_or_kept_database(run):
    node, = with_app(run)
    access = "SELECT datdba::regrole, array(SELECT unnest(datacl)::text ORDER BY 1) " \
             "FROM pg_database WHERE datname = 'shop'"
    node.sql("CREATE ROLE guest", "GRANT CONNECT ON DATABASE shop TO guest")
    as_shop(node, ORDERS)
    wait_for("the gateways' grant", lambda: "hawser_pooler" in node.sql(access))
    before = node.sql(access)

    def check_hidden(database):
        owned = as_shop(node, "SELECT datname FROM pg_database WHERE datdba = 'shop'::regrole")
        check(owned == "shop", owned)
        said = typed(node, f"hactl app psql shop -- -d {database} -c SELECT", 2,
                     PGPASSWORD="secret")
        check("permission denied for database" in said, said)
        check(node.sql(COUNT, database=database) == "2", "the superuser cannot inspect it")
    node.sql("CREATE ROLE gate")
    pathlib.Path(node.dir, "dump").write_text(
        f"{ORDERS} GRANT CONNECT ON DATABASE old TO shop; GRANT SELECT ON orders TO guest;"
        "REVOKE CONNECT ON DATABASE old FROM guest; DO $$BEGIN WHILE EXISTS (SELECT FROM pg_roles "
        "WHERE rolname = 'gate') LOOP PERFORM pg_sleep(0.1); END LOOP; END$$;", encoding="ascii")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(typed, node, "hactl app load shop dump")
        try:
            check_hidden(wait_for("the load", lambda: node.sql(
                "SELECT datname FROM pg_stat_activity WHERE query ~ '^DO .*gate'")))
        finally:
            node.sql("DROP ROLE gate")
        loading.result()
    check("guest" not in node.sql(access), node.sql(access))
    check_hidden(names(node)[1])
    says(node, "switched back", "hactl app restore shop --undo")
    check(node.sql(access) == before, f"{node.sql(access)} instead of {before}")
    check_hidden(names(node)[1])
