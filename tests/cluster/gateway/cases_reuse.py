"""A server connection that a gateway reuses behaves like a new one, which is the judge here."""
import contextlib
import random

import bouncers
from cases_scram import at, start, superuser
from differential import first_difference
from gatewaylab import sharing_one
from harness import check, wait_for
from wire_session import Session, call, query

SCHEMA = """
    CREATE EXTENSION dblink; CREATE EXTENSION pg_trgm;
    CREATE SCHEMA a; CREATE DOMAIN a.amount AS numeric(4, 0);
    CREATE DOMAIN public.amount AS numeric(4, 2);
    CREATE TABLE t AS SELECT 1 AS v; CREATE SEQUENCE s;
    CREATE FUNCTION rounded() RETURNS text LANGUAGE plpgsql
        AS 'DECLARE x amount := 1.25; BEGIN RETURN x; END';
    CREATE FUNCTION plain() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (TABLE t); END';
    CREATE FUNCTION with_setting() RETURNS int LANGUAGE sql SET app.callee = 'x' AS 'SELECT 1';
    CREATE FUNCTION opened() RETURNS refcursor LANGUAGE plpgsql
        AS 'DECLARE c refcursor; BEGIN OPEN c FOR TABLE t; RETURN c; END';
    CREATE FUNCTION looping() RETURNS void LANGUAGE plpgsql
        AS 'DECLARE r record; BEGIN FOR r IN TABLE t LOOP END LOOP; END';
    GRANT USAGE ON SCHEMA a TO PUBLIC"""
FIRST_OF_SEED = "SELECT setseed(0.5); SELECT random()"
SET_CONFIG = 2078  # the function's OID
# The reset removes these, so the connection stays in the pool.
HARMLESS = ["SELECT 1", "TABLE t", "SET work_mem = '7MB'", "SET app.region = 'south'",
            "SET ROLE pg_monitor", "PREPARE p AS TABLE t", "SELECT pg_advisory_lock_shared(1)",
            "DECLARE h CURSOR WITH HOLD FOR TABLE t", "SELECT public.plain()", "DO 'BEGIN END'",
            "SELECT setseed(0.5)", "SET seed = 0.5", "SET search_path = a", "DISCARD ALL",
            "LISTEN news", "SELECT nextval('public.s')"]
LASTING = ["SET app.tenant = 'a'", "BEGIN; SET LOCAL app.tenant = 'a'; ROLLBACK",
           "SELECT set_config('app.tenant', 'a', true)", call(SET_CONFIG, "app.tenant", "a", "f"),
           "SELECT public.with_setting()", "CREATE TEMP TABLE x (v int)",
           "BEGIN; CREATE TEMP TABLE y AS SELECT 1; TABLE y; ROLLBACK", "LOAD 'auto_explain'",
           "SELECT public.similarity('a', 'b')",
           "SELECT public.dblink_connect_u('far', 'host=/run/hawser user=postgres')",
           "SET search_path = a; SELECT public.rounded()", "SELECT public.opened()",
           "SELECT public.looping()", "PREPARE q AS TABLE t; EXECUTE q",
           "SELECT pg_create_physical_replication_slot('of_' || pg_backend_pid(), false, true)",
           "SELECT pg_replication_origin_session_setup('origin')",
           "SELECT pg_backup_start('label', true)"]
PROBES = ["SELECT current_setting('app.tenant', true) IS NULL, current_setting('app.region')",
          "SHOW app.callee", "SELECT current_setting('auto_explain.log_format', true)",
          "SELECT current_setting('pg_trgm.similarity_threshold', true)",
          "SELECT md5(string_agg(name || setting, '')) FROM pg_settings"
          " WHERE name !~ '^(plpgsql|ha_fence)'",
          "SELECT current_user, current_schemas(true), pg_my_temp_schema()",
          "SET temp_buffers = '9MB'", "SELECT public.dblink_get_connections()",
          "SELECT public.rounded()", "SELECT public.opened()", "SELECT lastval()",
          "SELECT count(*) FROM pg_replication_slots WHERE active_pid = pg_backend_pid()",
          "SELECT pg_replication_origin_session_is_setup()", "SELECT * FROM pg_backup_stop(false)",
          "SELECT name FROM pg_prepared_statements UNION SELECT name FROM pg_cursors",
          "SELECT pg_listening_channels()",
          "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"]


def start_all(lab):
    start(lab)
    lab.nodes[0].sql("CREATE ROLE owner LOGIN SUPERUSER PASSWORD 'one'", "CREATE DATABASE reuse",
                     "ALTER ROLE owner SET app.region = 'north'",
                     "SELECT pg_replication_origin_create('origin')")
    with superuser(lab.nodes[0], "reuse") as admin:
        admin.value(SCHEMA)
    lab.start_gateways()
    for door in doors(lab):
        wait_for(f"a login at {door}", lambda: pid_after(door))


sharing = sharing_one(start_all, nodes=1, bouncers=1, lease_ms=20000,
                      pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": "2"})


def doors(lab):
    """The ports that pool whole sessions. Pgpool-II's read port does not pool."""
    return [at(lab.gateways[0]), at(lab.bouncers[0], bouncers.SESSION_PORT)]


def connect(address):
    return contextlib.closing(Session(address, "one", [], user="owner", database="reuse",
                                      application_name="reuse"))


def pid_after(address, *requests):
    with connect(address) as s:
        pid = s.value("SELECT pg_backend_pid()")
        for request in requests:
            s.exchange(request if isinstance(request, bytes) else query(request))
        return pid


def probe(address, probes):
    """The process, and its answers. The first random number must not follow from a known seed."""
    with connect(address) as s:
        pid = s.value("SELECT pg_backend_pid()")
        is_seeded = s.value("SELECT random()") == s.value(FIRST_OF_SEED)
        s.transcript[:] = [("seeded", is_seeded)]
        s.simple(*probes)
        return pid, s.transcript


@sharing
def seeded_pairs_of_sessions_find_nothing_of_each_other(run, lab):
    """Each kind of state is left once on its own, and then in random combinations."""
    for door in doors(lab):
        n_pairs, n_reused, wrong = 1000 if run.is_full else 50, 0, []
        for seed in range(n_pairs):
            rng, kinds = random.Random(seed), HARMLESS + LASTING
            left = kinds[seed:seed + 1] or (rng.choices(HARMLESS, k=3)
                                            + rng.choices(LASTING, k=rng.randrange(2)))
            rng.shuffle(left)
            probes = rng.sample(PROBES, len(PROBES))
            first = pid_after(door, *left)
            second, answers = probe(door, probes)
            n_reused += first == second
            if difference := first_difference(probe(at(lab.nodes[0]), probes)[1], answers):
                wrong.append(f"{door}, seed {seed}, after {left}: {difference}")
        run.note(f"{door}: {len(wrong)} of {n_pairs} pairs differ, and {n_reused} shared a process")
        check(not wrong, "\n".join(wrong[:5]))
        check(n_reused > 0, f"{door} has reused no connection")


@sharing
def only_state_that_outlasts_the_reset_costs_the_pooled_connection(_run, lab):
    for door in doors(lab):
        for request in HARMLESS:
            wait_for(f"{door} to reuse a connection after {request}",
                     lambda: pid_after(door, request) == pid_after(door))
        with connect(door) as s:
            pid = s.value("SET app.tenant = 'a'; SELECT setseed(0.5); SELECT pg_backend_pid()")
            s.value("DISCARD ALL")
            check(s.value("SELECT pg_backend_pid()") == pid, "the client's own reset has ended it")
            check(s.value("SELECT random()") == s.value(FIRST_OF_SEED),
                  "the client's own reset has changed its seed")
        wait_for("the connection to close without a next client", lambda: not lab.nodes[0].sql(
            f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid}"))


@sharing
def the_next_client_gets_the_settings_that_its_role_has_now(_run, lab):
    for size, door in enumerate(doors(lab), 11):
        pid_after(door)
        with superuser(lab.nodes[0]) as admin:
            admin.value(f"ALTER ROLE owner SET maintenance_work_mem = '{size}MB'")
        with connect(door) as s:
            check(s.value("SHOW maintenance_work_mem") == f"{size}MB", f"{door} has the old value")
