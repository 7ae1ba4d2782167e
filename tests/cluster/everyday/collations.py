"""The indexes were sorted by another library. The suite images has real ones; here the record
    lies."""
import os
from unittest import mock

from fieldlab import DBA, check, labs, row

DIFFERS = r"collation version \(text sort order\) (?:differs|has changed)"
SHOP = 'sh"öp'
SCHEMA = """
    CREATE COLLATION english (provider = icu, locale = 'en');
    CREATE TABLE t (n int PRIMARY KEY, plain text, named text COLLATE english, c text COLLATE "C");
    CREATE UNIQUE INDEX "it's plain" ON t (plain); CREATE INDEX named ON t (named);
    CREATE INDEX c ON t (c); CREATE INDEX partial ON t (n) WHERE plain < 'm';
    CREATE TABLE j (body jsonb); CREATE INDEX documents ON j (body);
    INSERT INTO t VALUES (1, 'a');
    UPDATE pg_index SET indisunique = false WHERE indexrelid = '"it''s plain"'::regclass"""
DUPLICATE = """
    INSERT INTO t VALUES (2, 'a');
    UPDATE pg_index SET indisunique = true WHERE indexrelid = '"it''s plain"'::regclass"""


def collation_version_differs(case):
    """A named collation, then the default one; a duplicate has got into a unique index."""
    def ask(*texts):
        return case.ask(case.primary, *texts, database=SHOP)

    def reindex(*options):
        with mock.patch.dict(os.environ, PGPASSFILE=f"{case.lab.dir}/secrets/pgpass"):
            done = case.lab.hactl("reindex", "-U", DBA, "-d", "app", *options)
        return done.returncode, [line.removeprefix(f"{SHOP}: ")
                                 for line in (done.stdout + done.stderr).splitlines()]

    def files():
        return ask("SELECT array_agg(relfilenode ORDER BY relname) FROM pg_class "
                   "WHERE relname IN ('named', 'partial')")
    standby = case.standbys[0]
    case.ask(case.primary, "CREATE DATABASE \"sh\"\"öp\" TEMPLATE template0 "
                           "LOCALE_PROVIDER icu ICU_LOCALE 'de' ENCODING 'UTF8'")
    ask(SCHEMA, DUPLICATE, "UPDATE pg_collation SET collversion = '1.0' WHERE collname = 'english' "
                           "OR collname = 'fr-x-icu'")
    case.hactl("restart", standby.ip)  # or it takes five minutes
    case.says(rf'streaming, but the {DIFFERS}: sh"\?\?p \(1.0, here \d')
    check(standby.metric("hawser_collation_differs") == 1, "the metric does not say it")
    before = files()
    said = reindex("--dry-run")
    check(said == (0, ["REINDEX INDEX public.documents", "REINDEX INDEX public.named",
                       "REINDEX INDEX public.partial",
                       "ALTER COLLATION public.english REFRESH VERSION"]), said)
    check(files() == before, "a dry run has built an index")

    ask("UPDATE pg_database SET datcollversion = '0.9' WHERE datname = current_database()")
    status, said = reindex()
    check(status == 1 and "could not create unique index" in said[-1], said)
    check(ask("SELECT datcollversion FROM pg_database WHERE datname = current_database()") == "0.9",
          "the new version is recorded, though an index was not built")
    case.hactl("switchover", standby.ip)
    case.says(rf"the primary, but the {DIFFERS}.*\n.*hactl reindex", 30)
    case.primary = standby
    ask("DELETE FROM t WHERE n = 2")
    status, said = reindex()
    check(status == 0 and files() != before, f"the indexes were not built: {said}")
    case.says_no_more(DIFFERS)
    check("nothing to do" in reindex()[1][0], "something is left")
    yield
    case.ask(case.latest(), 'DROP DATABASE "sh""öp" WITH (FORCE)')


if labs.PG_MAJOR >= 15:
    row(collation_version_differs, 3)
