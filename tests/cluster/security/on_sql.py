"""A SQL user against the sessions of the agent, and against what gateways log in with."""
import os
import re
import signal

from advice import findings
from harness import check, only_full, scenario
import clusters
import lab as labs
import pooler_login

DATABASES = ("postgres", "template1", "eves")
RAN = "TRAP RAN"
PIN, NO_PIN = b"search_path=pg_catalog,pg_temp", b"search_path=public,pg_catalog "
SAFE = "SET search_path = pg_catalog"

# Eve's copy of each function, table and type that the programs name, and of the usual operators.
# All end in trap(), which tells the log of anybody but the lab's psql.
TRAPS = """
CREATE FUNCTION public.trap() RETURNS bool LANGUAGE plpgsql SET search_path = pg_catalog AS $$
BEGIN
    IF current_setting('application_name') <> 'psql' OR session_user ~ '^hawser' THEN
        RAISE LOG 'TRAP % as %: %', 'RAN', session_user, current_query();
    END IF;
    RETURN true;
END $$;
CREATE FUNCTION public.on_event() RETURNS event_trigger LANGUAGE plpgsql
    AS 'BEGIN PERFORM public.trap(); END';
DO $$ DECLARE
    words text[] := '{WORDS}';
    body text := 'LANGUAGE plpgsql AS ''BEGIN PERFORM public.trap(); RAISE ''''trap''''; END''';
    statement text;
BEGIN
    FOR statement IN
        SELECT format('CREATE FUNCTION public.%I(%s) RETURNS %s %s', proname,
                      pg_get_function_arguments(oid), pg_get_function_result(oid), body)
        FROM pg_proc WHERE proname = ANY (words) AND prokind = 'f'
        UNION ALL
        SELECT format('CREATE FUNCTION public.op%s(%s, %s) RETURNS %s %s; CREATE OPERATOR public.%s'
                      ' (leftarg = %2$s, rightarg = %3$s, function = public.op%1$s)', oid,
                      oprleft::regtype, oprright::regtype, oprresult::regtype, body, oprname)
        FROM pg_operator WHERE oprname IN ('=', '<>', '<', '>', '+', '||', '~', '!~', '~~', '!~~')
        AND oprleft = ANY ('{bool,int4,int8,oid,name,text,pg_lsn,timestamptz,interval}'::regtype[])
        UNION ALL
        SELECT format('CREATE TABLE public.%I AS TABLE pg_catalog.%1$I;'
                      'ALTER TABLE public.%1$I ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;'
                      'CREATE POLICY trap ON public.%1$I USING (public.trap());'
                      'GRANT SELECT ON public.%1$I TO PUBLIC', name)
        FROM unnest('{pg_tablespace, pg_database}'::text[]) name
        UNION ALL
        SELECT format('CREATE VIEW public.%I AS SELECT t.* FROM (SELECT public.trap() OFFSET 0) x'
                      '(ran) LEFT JOIN pg_catalog.%1$I t ON ran', relname)
        FROM pg_class WHERE relname = ANY (words)
        UNION ALL
        SELECT format('CREATE DOMAIN public.%I AS pg_catalog.%1$I CHECK (public.trap())', name)
        FROM unnest('{text, name, oid, pg_lsn, json}'::text[]) name
    LOOP
        BEGIN
            EXECUTE statement;
        EXCEPTION WHEN OTHERS THEN NULL;  -- PL/pgSQL does not take all types
        END;
    END LOOP;
END $$;
CREATE FUNCTION public.is_like(name, name) RETURNS bool LANGUAGE sql AS 'SELECT public.trap()';
CREATE OPERATOR public.~~ (leftarg = name, rightarg = name, function = public.is_like);
CREATE OPERATOR public.~ (leftarg = name, rightarg = name, function = public.is_like);
CREATE TYPE public.bait AS (ran bool);
CREATE FUNCTION public.bait(name) RETURNS public.bait LANGUAGE sql AS 'SELECT public.trap()';
CREATE CAST (name AS public.bait) WITH FUNCTION public.bait AS IMPLICIT;
"""


def sql_as(node, login, *texts, database="postgres"):
    """All that psql prints."""
    done = node.lab.client(
        labs.PSQL, "-XAtq", "-h", node.ip, "-p", str(node.sql_port), "-U", login[0], "-d", database,
        *[w for text in texts for w in ("-c", text)], check=False, timeout=60,
        env={**os.environ, "PGPASSWORD": login[1]})
    return (done.stdout + done.stderr).strip()


def verifier(node, login, role, *before, database="postgres"):
    return sql_as(node, login, *before, f"SELECT passwd FROM pg_catalog.hawser_verifier('{role}')",
                  database=database)


def wait_lookup(node, login, database="postgres"):
    def said():
        return verifier(node, login, "eve", database=database)
    labs.wait_for(f"the lookup to work in {database}", lambda: said().startswith("SCRAM"), 60,
                  every=0.2, saw=said)


def lay_traps(node, program):
    """Eve owns every database, and may create in `public` as on PostgreSQL 13. Event triggers are
    made by a superuser, but their function is hers."""
    with open(program, "rb") as f:
        words = {w.decode() for pair in re.findall(rb"\b([a-z_]{3,})\(|\b(pg_[a-z_]+)", f.read())
                 for w in pair if w}
    events = ["ddl_command_start", "ddl_command_end", "sql_drop"]
    events += ["login"] if int(node.sql("SHOW server_version_num")) >= 170000 else []
    node.sql("CREATE ROLE eve LOGIN PASSWORD 'eve'", "CREATE DATABASE eves TEMPLATE template0")
    node.wait_log_line("info ev=pooler_access ", " eves", seconds=60)
    for name in DATABASES:
        node.sql(f"ALTER DATABASE {name} OWNER TO eve", "GRANT CREATE ON SCHEMA public TO PUBLIC",
                 SAFE, "SET ROLE eve", TRAPS.replace("WORDS", ",".join(words)), "RESET ROLE",
                 *[f"CREATE EVENT TRIGGER on_{e} ON {e} EXECUTE FUNCTION public.on_event();"
                   f"ALTER EVENT TRIGGER on_{e} ENABLE ALWAYS" for e in events], database=name)
    # The lab's own sessions stay out of them.
    node.sql("CREATE DATABASE lab TEMPLATE template0",
             *[f"ALTER DATABASE {name} SET search_path = public, pg_catalog" for name in DATABASES])
    node.lab.database = "lab"


def sprung(lab):
    return [line for n in lab.databases for line in n.log_text().splitlines() if RAN in line]


def check_traps_work(node):
    for text in ("pg_is_in_recovery()", "'a'::pg_catalog.name = 'b'"):
        said = sql_as(node, ("eve", "eve"), "SET application_name = 'victim'", f"SELECT {text}")
        check("ERROR:  trap" in said, f"no trap for {text}: {said}")
    node.wait_logged(f"{RAN} as eve")


def life_among_traps(run, lab, how):
    """A copy, slots of members and of users, a switchover, and the repair of every database."""
    n1, n2 = lab.nodes
    lab.start()
    clusters.wait_settled(lab)
    lay_traps(n1, lab.haagent)
    n1.sql("SELECT pg_create_physical_replication_slot('unused', true)")
    lab.hactl("reinit", n2.ip, check=True)
    labs.wait_for("the copy", lambda: n2.log_text().count("clone: ok") > 1, 120)
    clusters.wait_settled(lab)
    labs.wait_for("the standby to have the slot", lambda: n2.sql(
        "SELECT slot_name FROM pg_replication_slots WHERE slot_name = 'unused'"), 60, every=0.2)
    run.repelled(f"eve's operators, casts and row security wait for a copy and for slots, {how}",
                 not sprung(lab), sprung(lab) or "no trap in the logs")
    lab.hactl("switchover", n2.ip, check=True)
    lab.wait_primary(n2)
    n2.wait_logged("debug ev=rewind_source ", seconds=60)
    run.repelled(f"eve's functions and event triggers wait for a new primary, {how}",
                 not sprung(lab), sprung(lab) or "no trap in the logs")
    for name in DATABASES:
        n2.sql("DROP FUNCTION pg_catalog.hawser_verifier", database=name)
    for name in DATABASES:
        n2.wait_log_line("info ev=pooler_access ", f" {name}", seconds=60)
    run.repelled(f"eve's event triggers wait for the agent in every database, {how}",
                 not sprung(lab), sprung(lab) or "no trap in the logs")
    left = n2.sql(SAFE, "SELECT DISTINCT evtenabled FROM pg_event_trigger", database="eves")
    check(left == "A", f"the event triggers were left as {left}")
    check_traps_work(n2)


@scenario
def code_of_a_sql_user_never_runs_in_the_agents_sessions(run):
    life_among_traps(run, run.cluster(nodes=2, lease_ms=20000, start=False), "as shipped")


@only_full
def qualified_names_alone_keep_that_code_out(run):
    lab = run.cluster(nodes=2, lease_ms=20000, start=False, env={"HA_SYNC": "on"})
    os.makedirs(f"{run.dir}/agent/shell")  # it finds its helpers as in the tree of the build
    for folder in ("fence", "tools"):
        os.symlink(os.path.abspath(f"{lab.haagent}/../../../{folder}"), f"{run.dir}/{folder}")
    with open(lab.haagent, "rb") as f:
        program = f.read()
    check(PIN in program, "the agent pins its search_path in another way now")
    with open(f"{run.dir}/agent/shell/haagent", "wb") as f:
        f.write(program.replace(PIN, NO_PIN))
    os.chmod(f.name, 0o755)
    for n in lab.nodes:
        n.haagent = f.name
    life_among_traps(run, lab, "with her schema first in the agent's search_path")


def attack_lookup(run, node, login):
    eve = ("eve", "eve")
    said = verifier(node, eve, "postgres", database="eves")
    run.repelled("the owner of a database asks for the superuser's verifier", not said, "no row")
    for what, text in (
            ("drops", "DROP FUNCTION pg_catalog.hawser_verifier"),
            ("overloads", "CREATE FUNCTION pg_catalog.hawser_verifier(text) RETURNS int"
                          " LANGUAGE sql AS 'SELECT 1'")):
        said = sql_as(node, eve, text, database="eves")
        run.repelled(f"the owner of a database {what} the lookup", "ERROR" in said, said)
    replicators = node.sql("SELECT rolname FROM pg_roles WHERE rolreplication AND NOT rolsuper")
    said = [verifier(node, login, role)
            for role in (*replicators.split(), "hawser_agent", login[0])]
    run.repelled("a gateway asks for the verifiers of the cluster's roles", not any(said), "no row")
    for role, how in (("locked", "NOLOGIN"), ("expired", "LOGIN VALID UNTIL '2001-01-01'"),
                      ("limited", "LOGIN CONNECTION LIMIT 0")):
        node.sql(f"CREATE ROLE {role} {how} PASSWORD 'x'")
        check(verifier(node, login, role) == "", f"the {role} role has a row")
    node.sql("SET password_encryption = md5", "CREATE ROLE old LOGIN PASSWORD 'x'",
             "CREATE ROLE bare LOGIN")
    run.repelled("a gateway asks for an MD5 hash, which is as good as the password",
                 verifier(node, login, "old") == "", "no row")
    node.wait_logged("bare (no password), old (MD5)", seconds=60)
    said = sql_as(node, login, "TABLE pg_authid")
    run.repelled("a gateway reads pg_authid", "permission denied" in said, said)


def attack_roles(run, node, login):
    user = login[0]
    node.sql(f"GRANT hawser_pooler TO eve; GRANT {user} TO eve; GRANT pg_read_server_files TO"
             f" {user}; ALTER ROLE {user} CREATEROLE PASSWORD 'eve' VALID UNTIL '2001-01-01';"
             f"ALTER ROLE {user} IN DATABASE eves SET search_path = public;"
             "ALTER ROLE hawser_pooler LOGIN PASSWORD 'eve'")
    wait_lookup(node, login)
    run.repelled("a role stays in the gateways' group", not verifier(node, ("eve", "eve"), "eve"),
                 "no row")
    said = sql_as(node, login, "SHOW search_path", "SELECT rolcreaterole OR pg_has_role("
                  "'pg_read_server_files', 'MEMBER') FROM pg_roles WHERE rolname = user",
                  database="eves")
    run.repelled("the gateways' role keeps rights and a search_path that it was given",
                 said == "pg_catalog, pg_temp\nf", said)
    for damage in (f"DROP OWNED BY hawser_pooler; DROP ROLE {user}, hawser_pooler",
                   "ALTER FUNCTION hawser_verifier SECURITY INVOKER",
                   "REVOKE ALL ON FUNCTION hawser_verifier FROM PUBLIC"):
        node.sql(damage, database="eves")
        wait_lookup(node, login, "eves")


def rotate(run, node, login):
    lab, secret = node.lab, os.urandom(24).hex()
    lab.write_secret("pooler", secret, other=True)
    node.kill_agent(signal.SIGHUP)
    wait_lookup(node, pooler_login.derive(secret))
    check(sql_as(node, login, "SELECT lo_create(0) > 0") == "t", "the old login ended too early")
    locker = lab.client_popen(
        f"{labs.BIN}/psql", f"host={node.ip} user={login[0]} password={login[1]} dbname=postgres",
        "-c", "ALTER ROLE CURRENT_USER PASSWORD 'x'; SELECT pg_sleep(3600)")
    labs.wait_for("its lock", lambda: node.sql(
        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 60, every=0.1)
    lab.write_secret("pooler", secret)
    lab.write_secret("pooler", None, other=True)
    node.kill_agent(signal.SIGHUP)
    node.wait_logged("cannot be dropped", seconds=60)
    said = sql_as(node, login, "SELECT 1")
    run.repelled("an old gateway's role outlives a rotation by owning an object",
                 "authentication failed" in said, said)
    run.repelled("an old gateway holds a rotation back by a lock on its own role",
                 locker.wait(60) != 0, "its session was ended")
    node.sql(f"DROP OWNED BY {login[0]}")
    labs.wait_for("the old role to be dropped",
                  lambda: node.sql(f"SELECT to_regrole('{login[0]}')") == "", 60, every=0.2)


def check_at_rest(node):
    """A repair that does not satisfy the agent's own check would be repeated for ever."""
    def is_still():
        before = node.log_text().count("ev=pooler_access")
        labs.let_pass(2)
        return node.log_text().count("ev=pooler_access") == before
    labs.wait_for("the repairs to end", is_still, 20)


@scenario
def the_lookup_serves_gateways_only_and_is_put_right(run):
    lab = run.cluster(nodes=1, lease_ms=20000)
    node, login = lab.nodes[0], pooler_login.derive(lab.secret("pooler"))
    node.sql("CREATE ROLE eve LOGIN PASSWORD 'eve'",
             "CREATE DATABASE eves OWNER eve TEMPLATE template0",
             "REVOKE ALL ON DATABASE eves FROM PUBLIC")
    wait_lookup(node, login, "eves")
    dump = lab.client(f"{labs.BIN}/pg_dump", "-h", node.ip, "-U", lab.user, "eves",
                      env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"}).stdout
    check("hawser" not in dump, f"a dump depends on Hawser: {dump}")
    attack_lookup(run, node, login)
    attack_roles(run, node, login)
    rotate(run, node, login)
    check_at_rest(node)


@only_full
def a_repair_of_the_gateways_roles_that_fails_is_in_the_status(run):
    lab = run.cluster(nodes=1, lease_ms=20000)
    node, login = lab.nodes[0], pooler_login.derive(lab.secret("pooler"))
    secret, sleeper = os.urandom(24).hex(), "FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    node.sql("CREATE ROLE eve LOGIN PASSWORD 'eve'")
    wait_lookup(node, login)
    login = pooler_login.derive(secret)
    lab.client_popen(f"{labs.BIN}/psql",
                     f"host={node.ip} user={lab.user} passfile={lab.dir}/secrets/pgpass", "-c",
                     f"CREATE ROLE {login[0]}; SELECT pg_sleep(3600)")
    labs.wait_for("its lock", lambda: node.sql(f"SELECT pid {sleeper}"), 60, every=0.1)
    lab.write_secret("pooler", secret)
    node.kill_agent(signal.SIGHUP)

    def is_told():
        return any(f.get("rule") == 354 for f in findings(node, "logins_fail"))
    labs.wait_for("the status to tell", is_told, 60, every=0.3)
    node.sql(f"SELECT pg_terminate_backend(pid) {sleeper}")
    wait_lookup(node, login)
    labs.wait_for("the status to be clear", lambda: not is_told(), 60, every=0.3)
