"""What the agent does in the catalogs and the databases makes no statement of a user fail."""
from concurrent.futures import ThreadPoolExecutor

from clusters import labs
from harness import check, scenario, wait_for

# Repeats statements, each in a transaction of its own, until the agent has undone one twice.
SCRIPT = """DO $$DECLARE undone int := 0; BEGIN
    FOR i IN 1..6000 LOOP
        IF NOT ({is_changed}) THEN
            undone := undone + (i > 1)::int;
            EXIT WHEN undone = 2;
            {change}; COMMIT;
        END IF;
        {other}; COMMIT;
        PERFORM pg_sleep(0.01);
    END LOOP;
    ASSERT undone = 2, 'the agent has not undone the change';
END$$"""
RIVALS = [
    ("ALTER ROLE clerk CONNECTION LIMIT 9", "ALTER ROLE clerk VALID UNTIL 'infinity'",
     "SELECT rolconnlimit = 9 FROM pg_roles WHERE rolname = 'clerk'"),
    ("ALTER ROLE replicator NOLOGIN", "ALTER ROLE replicator INHERIT",
     "SELECT NOT rolcanlogin FROM pg_roles WHERE rolname = 'replicator'"),
    ("ALTER ROLE hawser_pooler CREATEDB", "ALTER ROLE hawser_pooler INHERIT",
     "SELECT rolcreatedb FROM pg_roles WHERE rolname = 'hawser_pooler'"),
    ("ALTER DATABASE office CONNECTION LIMIT 9", "GRANT CREATE ON DATABASE office TO clerk",
     "SELECT datconnlimit = 9 FROM pg_database WHERE datname = 'office'")]


def as_role(node, role, *statements):
    return node.sql(f"SET SESSION AUTHORIZATION {role}", *statements, seconds=60)


@scenario
def a_script_can_change_the_roles_and_databases_that_the_agent_corrects(run):
    """commit_delay keeps each change of the agent uncommitted for some of the user's statements."""
    primary = run.shared().primary()
    run.hactl("roles", "set", "clerk", "connection_limit=7")
    run.hactl("databases", "set", "office", "connection_limit=7")
    primary.alter_system("commit_delay = 100000", "commit_siblings = 0")

    def play(change, other, is_changed):
        try:
            primary.sql("SET synchronous_commit = off",
                        SCRIPT.format(change=change, other=other, is_changed=is_changed),
                        seconds=120)
        except labs.LabError as error:
            return f"{other}: {error}"
        return None
    with ThreadPoolExecutor() as threads:
        failures = list(filter(None, threads.map(play, *zip(*RIVALS))))
    primary.sql("ALTER SYSTEM RESET commit_delay", "ALTER SYSTEM RESET commit_siblings",
                "SELECT pg_reload_conf()")
    check(not failures, "\n".join(failures))
    run.hactl("databases", "unset", "office")
    run.hactl("roles", "unset", "clerk")
    primary.sql("DROP DATABASE office", "DROP ROLE clerk")


@scenario
def closing_a_database_leaves_it_open_to_the_gateways_in_the_same_transaction(run):
    primary = run.shared().primary()
    primary.sql("CREATE ROLE keeper", "CREATE DATABASE vault OWNER keeper")
    rights = as_role(primary, "keeper", "BEGIN", "REVOKE ALL ON DATABASE vault FROM PUBLIC",
                     "SELECT has_database_privilege(role, 'vault', what)"
                     " FROM unnest('{hawser_pooler, public}'::name[]) role,"
                     " unnest('{CONNECT, TEMP}'::text[]) what ORDER BY role, what", "COMMIT")
    check(rights.split() == ["t", "f", "f", "f"], rights)
    primary.sql("DROP DATABASE vault", "DROP ROLE keeper")


@scenario
def a_long_visit_of_the_agent_keeps_no_database_from_being_copied_renamed_or_dropped(run):
    """A local session with the agent's name stands in for a scrub or for ANALYZE on a slow disk."""
    primary = run.shared().primary()
    primary.sql("CREATE ROLE builder CREATEDB")
    for database, name, statement in (
            ("template1", "hawser", "CREATE DATABASE first"),
            ("first", "hawser", "CREATE DATABASE second TEMPLATE first"),
            ("second", "hawser", "ALTER DATABASE second RENAME TO third"),
            ("third", "hawser", "DROP DATABASE third"),
            ("first", "hawser statistics", "DROP DATABASE first WITH (FORCE)")):
        visit = labs.subprocess.Popen(
            [*primary.enter(), "env", f"PGPASSFILE={run.lab.dir}/secrets/pgpass",
             f"PGAPPNAME={name}", labs.PSQL, "-h", "/run/hawser", "-U", run.lab.user,
             "-d", database, "-c", "SELECT pg_sleep(120)"], stderr=labs.subprocess.DEVNULL)
        try:
            wait_for("the visit", lambda: primary.sql(
                "SELECT pid FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(120)'"))
            as_role(primary, "builder", statement)
        finally:
            visit.kill()
            visit.wait()
    primary.sql("DROP ROLE builder")
