"""A login at Pgpool-II is a login at PostgreSQL, which is the judge here."""
import base64
import collections
import concurrent.futures
import contextlib
import hashlib
import hmac
import random
import threading

from cases_pgpool_clients import ask, users_file
from gatewaylab import sharing_one
import gateways
from gateways import labs
from harness import check
from waiting import let_pass
from wire_session import Address, Broken, Session, message

PASSWORDS = ("one", "two", "o")
STATE = ("SELECT concat_ws(' ', pg_backend_pid(), session_user, current_setting('work_mem'),"
         " (SELECT name FROM born))")
Verdict = collections.namedtuple("Verdict", "pid state")  # of a refusal: None, and the SQLSTATE


def start(lab):
    lab.up()
    lab.start()
    lab.wait_healthy()


sharing = sharing_one(start, nodes=2, lease_ms=20000,
                      env={"POSTGRESQL_CONF": "max_connections=50|log_connections=on"})


def gateway(lab, **env):
    g, env = lab.gateways[0], {"PGPOOL_NUM_INIT_CHILDREN": "8", **env}
    if g.env != env:
        g.power_off()
        g.env = {}
        g.start(**env)
    g.wait_right()
    return g


def at(node, port=None):
    return Address(f"{node.lab.prefix}-sw", node.ip, port or node.sql_port)


def superuser(node, database="postgres"):
    return contextlib.closing(Session(at(node), gateways.SUPER, [], user="postgres",
                                      database=database))


def create_database(lab, name):
    lab.nodes[0].sql(f"CREATE DATABASE {name}")
    with superuser(lab.nodes[0], name) as s:
        s.value(f"CREATE TABLE born AS SELECT '{name}' AS name; GRANT SELECT ON born TO PUBLIC")


def create_application(lab, name):
    lab.nodes[0].sql(f"CREATE ROLE {name} LOGIN PASSWORD 'one' IN ROLE hawser_without_tls")
    create_database(lab, name)
    return name, "one", name


def wait_replayed(admin):
    lsn = admin.value("SELECT pg_current_wal_lsn()")
    labs.wait_for("the replay", lambda: admin.value(
        f"SELECT bool_and(replay_lsn >= '{lsn}') FROM pg_stat_replication") == "t", every=0.01)


def verdict(address, login, tls=False, edit=None):
    """edit(n, message) gives what is sent instead of the n-th answer to a request."""
    transcript, answers = [], []

    class Client(Session):
        def send(self, *messages):
            if edit and messages[0][:1] == b"p":
                answers.append(messages[0])
                messages = [edit(len(answers), messages[0])]
            super().send(*messages)
    try:
        with contextlib.closing(Client(address, login[1], transcript, tls, user=login[0],
                                       database=login[2])) as s:
            return Verdict(*s.value(STATE).split(" ", 1))
    except Broken as why:
        check(not any(kind == "Z" for kind, _ in transcript), f"a broken session: {transcript}")
        return Verdict(None, next((f[0][1:].decode() for kind, f in transcript if kind == "E"),
                                  str(why)))


def pooled(g, login, tls=False):
    """Returns when a connection of that login has been reused, and is kept again."""
    seen = []

    def is_reused():
        seen.append(verdict(at(g), login, tls))
        let_pass(0.02)
        return seen[-1].pid and seen[-1] in seen[:-1]
    labs.wait_for("a connection to be reused", is_reused, every=0, saw=lambda: seen[-3:])


def verifier(password):
    """All have one salt, as those of some configuration tools do."""
    key = hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 64)
    stored = hashlib.sha256(hmac.digest(key, b"Client Key", "sha256")).digest()
    keys = b":".join(map(base64.b64encode, (stored, hmac.digest(key, b"Server Key", "sha256"))))
    return f"SCRAM-SHA-256$64:c2FsdA==${keys.decode()}"


# What locks the password `one` of {r} out of {d}, and what lets it in again.
LOCKS = [
    ("ALTER ROLE {r} PASSWORD 'two'", f"ALTER ROLE {{r}} PASSWORD '{verifier('one')}'"),
    (f"ALTER ROLE {{r}} PASSWORD '{verifier('two')}'", "ALTER ROLE {r} PASSWORD 'one'"),
    ("ALTER ROLE {r} PASSWORD NULL", "ALTER ROLE {r} PASSWORD 'one'"),
    ("ALTER ROLE {r} NOLOGIN", "ALTER ROLE {r} LOGIN"),
    ("UPDATE pg_authid SET rolcanlogin = false WHERE rolname = '{r}'", "ALTER ROLE {r} LOGIN"),
    ("ALTER ROLE {r} VALID UNTIL '2001-01-01'", "ALTER ROLE {r} VALID UNTIL 'infinity'"),
    ("ALTER ROLE {r} CONNECTION LIMIT 0", "ALTER ROLE {r} CONNECTION LIMIT -1"),
    ("ALTER ROLE {r} RENAME TO {r}_old", "ALTER ROLE {r}_old RENAME TO {r}"),
    ("DROP ROLE {r}",
     "CREATE ROLE {r} LOGIN PASSWORD 'one' IN ROLE {d}_users, hawser_without_tls"),
    ("REVOKE {d}_users FROM {r}", "GRANT {d}_users TO {r}"),
    ("REVOKE CONNECT ON DATABASE {d} FROM {d}_users", "GRANT CONNECT ON DATABASE {d} TO {d}_users"),
    ("ALTER DATABASE {d} ALLOW_CONNECTIONS false", "ALTER DATABASE {d} ALLOW_CONNECTIONS true"),
    ("ALTER DATABASE {d} CONNECTION LIMIT 0", "ALTER DATABASE {d} CONNECTION LIMIT -1"),
]
SETTERS = ["ALTER ROLE ALL", "ALTER DATABASE {d}", "ALTER ROLE {r}",
           "ALTER ROLE {r} IN DATABASE {d}"]  # each outranks those before it


def create_guarded(lab, database, roles):
    create_database(lab, database)
    lab.nodes[0].sql(f"CREATE ROLE {database}_users; REVOKE ALL ON DATABASE {database} FROM PUBLIC;"
                     f"GRANT CONNECT ON DATABASE {database} TO {database}_users",
                     *(f"CREATE ROLE {r} LOGIN PASSWORD 'one' IN ROLE {database}_users, "
                       "hawser_without_tls" for r in roles))


def compare_sequence(lab, seed, n_changes):
    g, chance, counts = gateway(lab), random.Random(seed), collections.Counter()
    database, roles, undo, pids = f"d{seed}", [f"a{seed}", f"b{seed}"], [], set()
    create_guarded(lab, database, roles)
    role, tls = roles[0], False
    with superuser(lab.nodes[0]) as admin:
        for step in range(n_changes):
            if undo and chance.random() < 0.7:
                change = undo.pop()
            elif chance.random() < 0.3:
                change = chance.choice(SETTERS).format(r=role, d=database) + chance.choice(
                    [f" SET work_mem = {100 + step}"] * 2 + [" RESET work_mem"])
            else:
                change, back = (text.format(r=role, d=database) for text in chance.choice(LOCKS))
                undo.append(back)
            admin.simple(change)  # it fails where an earlier change has taken the role away
            for port in (None, gateways.READ_PORT, None, None):
                login = role, chance.choices(PASSWORDS, (8, 2, 1))[0], database
                if port:
                    wait_replayed(admin)
                got, wanted = verdict(at(g, port), login, tls), verdict(at(lab.nodes[0]), login)
                # The servers keep the verifier of a locked role to themselves.
                is_locked = got.state == "28P01" and wanted.state in ("28000", "53300")
                check(got.state == wanted.state or is_locked,
                      f"seed {seed}, after {change}: {login}, {port}, {tls}: {got}, not {wanted}")
                counts["refused" if not got.pid else "reused" if got.pid in pids else "new"] += 1
                pids.add(got.pid)
                if chance.random() < 0.1:
                    role, tls = chance.choice(roles), chance.random() < 0.5
        admin.value("ALTER ROLE ALL RESET ALL")
    check(len(counts) == 3, f"seed {seed} shows too little: {counts}")
    return counts


@sharing
def role_changes_and_logins_give_the_servers_verdicts_at_pgpool(run, lab):
    run.note(str(compare_sequence(lab, 1, 50)))


@sharing
def longer_sequences_give_the_servers_verdicts_at_pgpool(run, lab):
    run.note(str(sum((compare_sequence(lab, seed, 60) for seed in range(2, 7)),
                     collections.Counter())))


def check_changes_under_a_login(lab, g, name):
    """The change comes before the login, or while the client keeps back one of its two answers."""
    login = name, "one", name
    create_guarded(lab, name, [name])
    with superuser(lab.nodes[0]) as admin:
        for moment in range(3):
            for texts in LOCKS:
                lock, unlock = (text.format(r=name, d=name) for text in texts)

                def edit(n, answer, lock=lock, moment=moment):
                    if n == moment:
                        edit.last_pids = admin.value(
                            f"{lock}; SELECT array_agg(pid) FROM pg_stat_activity"
                            f" WHERE datname = '{name}'").strip("{}").split(",")
                    return answer
                pooled(g, login)
                edit(0, b"")
                got = verdict(at(g), login, edit=edit)
                # A server, too, goes by the password that the role had when the login began.
                check(not got.pid or moment and got.pid not in edit.last_pids,
                      f"{lock}, at {moment}: {got}")
                admin.value(unlock)
        until = admin.value("SELECT now() + '2s'")
        admin.value(f"ALTER ROLE {name} VALID UNTIL '{until}'")
        verdict(at(g), login)
        admin.value(f"SELECT pg_sleep_until('{until}')")
        check(not verdict(at(g), login).pid, "an expired password is taken")


@sharing
def no_pooled_connection_outlives_a_change_of_its_role(_run, lab):
    check_changes_under_a_login(lab, gateway(lab), "held")


@sharing
def no_pooled_connection_of_pool_passwd_outlives_a_change_of_its_role(_run, lab):
    g = gateway(lab, PGPOOL_USERS_FILE=users_file(lab, "kept", "kept:one\n"))
    check_changes_under_a_login(lab, g, "kept")


@sharing
def a_new_salt_during_a_login_is_not_called_a_wrong_password(_run, lab):
    g, login = gateway(lab), create_application(lab, "salted")
    with superuser(lab.nodes[0]) as admin:
        for _ in range(2):  # first with a look-up, then on a pooled connection
            got = verdict(at(g), login,
                          edit=lambda n, m: admin.value("ALTER ROLE salted PASSWORD 'one'") or m)
            check(got.pid or got.state == "08006", got)
            pooled(g, login)


@sharing
def an_overlong_name_passes_no_line_of_pool_hba(_run, lab):
    name, other = create_application(lab, "l" * 63)[0], create_application(lab, "short")[0]
    g = gateway(lab, PGPOOL_HBA=f"host all {name} all reject|host {name} all all reject")
    for login in (name + "x", "one", other), (other, "one", name + "x"):
        check(verdict(at(lab.nodes[0]), login).pid and not verdict(at(g), login).pid, login)


@sharing
def a_server_that_trusts_the_gateway_does_not_open_it_to_all(_run, lab):
    g, login = gateway(lab), create_application(lab, "trusted")
    wrong = "trusted", "o", "trusted"
    lab.hactl("hba", "add", "host all trusted all trust # without password", check=True)
    labs.wait_for("the rule", lambda: verdict(at(lab.nodes[0]), wrong).pid)
    check(verdict(at(g), login).pid, "the right password is refused")
    check((got := verdict(at(g), wrong)).state == "28P01", got)
    lab.nodes[0].sql("ALTER ROLE trusted PASSWORD NULL")
    check((got := verdict(at(g), login)).state == "28P01", got)


@sharing
def logins_that_race_with_changes_of_their_role_get_the_right_verdict(run, lab):
    """Only a login that overlaps a change may go either way. A wrong password never gets in."""
    g, logins, is_over = gateway(lab), [], threading.Event()
    create_guarded(lab, "raced", ["raced"])
    now = {"period": None}

    def keep_logging_in(password):
        while not is_over.wait(0.005 if password == "one" else 0.1):
            period = now["period"]
            try:
                with contextlib.closing(Session(at(g), password, [], False, user="raced",
                                                database="raced")) as s:
                    key = s.key
            except Broken:
                key = None
            check(password == "one" or not key, "a wrong password got in")
            if password == "one" and period and period is now["period"]:
                check(bool(key) == period["is_open"], f"{period}: {key}")
                period["n"] += 1
                logins.append(key)
    with superuser(lab.nodes[0]) as admin, concurrent.futures.ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(keep_logging_in, p) for p in ("one", "one", "one", "o")]
        try:
            for n, text in enumerate(sum(LOCKS * 3, ())):
                now["period"] = None
                admin.value(text.format(r="raced", d="raced"))
                now["period"] = {"after": text, "is_open": n % 2 == 1, "n": 0}
                labs.wait_for("logins", lambda: any(c.done() and c.result() for c in clients)
                              or now["period"]["n"] >= 10, every=0.01)
        finally:
            is_over.set()
        for c in clients:
            c.result()
    keys = [key for key in logins if key]
    run.note(f"{len(logins)} logins, of which {len(keys)} got in, on {len(set(keys))} connections")
    check(len(set(keys)) < len(keys), "no connection was reused")


@sharing
def a_new_session_at_pgpool_has_todays_settings_and_database(_run, lab):
    """With and without a copy of the password."""
    copies = {"PGPOOL_USERS_FILE": users_file(lab, "set", "set2:one\n")}
    with superuser(lab.nodes[0]) as admin:
        for name, env in (("set0", {}), ("set1", copies), ("set2", copies)):
            g, login = gateway(lab, **env), create_application(lab, name)
            create_database(lab, f"{name}_new")
            for size, setter in enumerate(SETTERS, 100):
                pooled(g, login, True)
                admin.value(setter.format(r=name, d=name) + f" SET work_mem = {size}")
                got = verdict(at(g), login, True)
                check(got.state == f"{name} {size}kB {name}", f"{setter}: {got}")
            admin.value("ALTER ROLE ALL RESET ALL")
            pooled(g, login, True)
            admin.value("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                        f" WHERE datname = '{name}'; ALTER DATABASE {name} RENAME TO {name}_old;"
                        f"ALTER DATABASE {name}_new RENAME TO {name}")
            got = verdict(at(g), login, True)
            check(got.state == f"{name} 102kB {name}_new", got)


@sharing
def libpq_logs_in_at_pgpool_with_any_password_and_binds_the_channel(_run, lab):
    g = gateway(lab)
    for name, password in (("squared", "100m\u00b2 5\u00b5s"), ("n" * 70, "y" * 900),
                           ("\u00f1 a:b'c\\d,=", "\U0001f418\u00b2")):
        lab.nodes[0].sql(f'CREATE ROLE "{name}" LOGIN PASSWORD $p${password}$p$ '
                         "IN ROLE hawser_without_tls")
        for options in ({"sslmode": "disable"}, {"channel_binding": "require"},
                        {"sslmode": "require", "channel_binding": "disable"}):
            said = ask(g, "SELECT current_user", (name, password), **options)
            check(said == name[:63], f"{options}: {said}")
    check(g.exec("cat", "/run/hapool/pool_passwd").stdout == "", "the gateway has a password")


@sharing
def the_superuser_needs_tls_at_pgpool_and_gets_into_a_full_server(run, lab):
    login = create_application(lab, "filler")
    g = gateway(lab, PGPOOL_NUM_INIT_CHILDREN="7")  # a new one, which remembers no verifier
    lab.nodes[0].sql(*(f"CREATE ROLE boss{n} LOGIN SUPERUSER PASSWORD 'one'" for n in range(10)))
    boss = "postgres", gateways.SUPER, "filler"
    for port in (gateways.PORT, gateways.READ_PORT):
        said = ask(g, "", sslmode="disable", port=port)
        check("pool_hba.conf" in said and "SSL off" in said, said)
    with contextlib.ExitStack() as held:
        def take_free_slots():
            for n_taken in range(50):
                try:
                    held.callback(Session(at(lab.nodes[0]), "one", [], False, user="filler").close)
                except Broken:
                    return n_taken
            return 50
        # A short connection of an agent, or one of an earlier test, can still free a slot.
        labs.wait_for("the server to stay full", lambda: take_free_slots() == 0, every=1)
        check((got := verdict(at(g), boss, True)).pid, got)
        check((got := verdict(at(g), login)).state == "53300", got)
        # Any login takes a reserved slot for a moment, so a direct client may need a second try.
        pool, is_over = concurrent.futures.ThreadPoolExecutor(2), threading.Event()
        held.enter_context(pool)
        held.callback(is_over.set)
        for _ in range(2):
            pool.submit(lambda: [is_over.wait(0.1) or verdict(at(g), login) for _ in range(600)])
        counts = [sum(bool(verdict(at(node), (f"boss{n}", "one", "filler"), True).pid)
                      for n in range(10)) for node in (lab.nodes[0], g)]
        run.note(f"of 10 first logins beside retries, directly and at the gateway: {counts}")
        check(counts[1] > 0, counts)


@sharing
def pool_hba_and_pool_passwd_hold_beside_scram_for_all(_run, lab):
    create_database(lab, "ruled")
    wanted = {"copied": [True, True], "barred": [False, False], "no_tls": [False, False],
              "by_tls": [False, True], "here": [True, True], "elsewhere": [False, False]}
    with superuser(lab.nodes[0]) as admin:
        admin.value("".join(f"CREATE ROLE {r} LOGIN PASSWORD 'one' IN ROLE hawser_without_tls;"
                            for r in wanted))
        wait_replayed(admin)
    g = gateway(lab, PGPOOL_USERS_FILE=users_file(lab, "copied", "copied:one\n"),
                PGPOOL_HBA="host all barred all reject|hostssl all no_tls all reject|"
                "hostssl all by_tls all password|host ruled here all scram-sha-256|"
                "host other elsewhere all scram-sha-256|host all here,elsewhere all reject")
    for port in (gateways.PORT, gateways.READ_PORT):
        for role, is_in in wanted.items():
            got = [verdict(at(g, port), (role, password, "ruled"), tls)
                   for password in ("one", "o") for tls in (False, True)]
            check([bool(v.pid) for v in got] == is_in + [False] * 2, f"{role}, {port}: {got}")
    check((got := verdict(at(g), ("copied", "o", "ruled"))).state == "XX000", got)
    check(g.exec("cat", "/run/hapool/pool_passwd").stdout == "copied:TEXTone\n", "pool_passwd")


@sharing
def other_methods_of_the_server_get_a_password_only_inside_tls(_run, lab):
    g = gateway(lab)
    create_database(lab, "methods")
    lab.nodes[0].sql("SET password_encryption = md5; CREATE ROLE by_md5 LOGIN PASSWORD 'one';"
                     "CREATE ROLE by_password LOGIN PASSWORD 'one';"
                     "GRANT hawser_without_tls TO by_md5, by_password")
    for method in ("md5", "password"):
        login = f"by_{method}", "one", "methods"
        lab.hactl("hba", "add", f"host methods by_{method} all {method}", check=True)
        labs.wait_for("the rule", lambda login=login: verdict(at(g), login, True).pid)
        check((got := verdict(at(g), (login[0], "o", "methods"), True)).state == "28P01", got)
        got = verdict(at(g), login, edit=lambda *_: check(False, "it was asked without TLS"))
        check(got.state == "28000", got)
    create_database(lab, "by_scram")
    lab.nodes[0].sql("ALTER ROLE by_password PASSWORD 'one'")
    pooled(g, ("by_password", "one", "by_scram"), True)
    check((got := verdict(at(g), login, True)).pid, f"after another database's method: {got}")


@sharing
def a_malformed_or_repeated_answer_opens_no_pooled_connection(_run, lab):
    g, login, earlier = gateway(lab), create_application(lab, "garbled"), {}
    check(verdict(at(g), login, edit=earlier.setdefault).pid, "the control is refused")
    check(not verdict(at(g), login, edit=lambda n, _: earlier[n]).pid, "a repetition is taken")
    wrongs = [lambda m, n=n: message("p", m[5:][:n]) for n in (0, 14, 21, -1)] + [
        lambda m: message("Q", b"SELECT 1\0"), lambda m: b"p\0\0\0\0", lambda m: b"p\x7f\0\0\0",
        lambda m: message("p", b"one\0"), lambda m: message("p", (m[5:] + b"A" * 5000)[:4095]),
        lambda m: m.replace(b"n,,", b"y,,").replace(b"c=biws", b"c=eSws")]
    for k, wrong in enumerate(wrongs):
        for moment in (1, 2):
            pooled(g, login, k % 2)
            got = verdict(at(g), login, k % 2,
                          lambda n, m, w=wrong, moment=moment: w(m) if n == moment else m)
            check(got.state in ("08P01", "closed"), f"case {k} at {moment}: {got}")


@sharing
def an_answer_that_would_overrun_pgpools_buffer_does_not_reach_it(_run, lab):
    login = create_application(lab, "lengthy")
    copies = {"PGPOOL_USERS_FILE": users_file(lab, "lengthy", "lengthy:one\n")}
    for interpreting in {}, {"PGPOOL_CONF": "log_statement=on"}:
        g = gateway(lab, **copies, **interpreting)
        for moment, tls in (1, False), (2, True):
            check(verdict(at(g), login, tls).pid, "the control is refused")
            got = verdict(at(g), login, tls, lambda n, m, moment=moment: message(
                "p", m[5:].ljust(1024, b"A")) if n == moment else m)
            check(got.state == "54000", f"{interpreting} at {moment}: {got}")


@sharing
def a_proof_may_come_late_or_together_with_a_statement(_run, lab):
    g, login = gateway(lab), create_application(lab, "hasty")
    early = message("Q", b"SELECT '1 early'\0")
    for tls in False, True:
        pooled(g, login, tls)
        got = verdict(at(g), login, tls, lambda n, m: m + early * (n == 2))
        check(got.state == "early", got)
    pooled(g, login)
    got = verdict(at(g), login, edit=lambda n, m: let_pass(2.5) or m)  # the connection expires
    check(got.pid, got)


@sharing
def a_client_that_does_not_answer_loses_its_session_of_pgpool(_run, lab):
    logins = [create_application(lab, name) for name in ("mute", "mute_copy")]
    g = gateway(lab, PGPOOL_NUM_INIT_CHILDREN="1", PGPOOL_CONF="authentication_timeout=2",
                PGPOOL_USERS_FILE=users_file(lab, "mute", "mute_copy:one\n"))
    for login in logins:
        got = verdict(at(g), login, True, lambda n, m: m[:7] if b"SCRAM" not in m else m)
        check(got.state == "closed", f"{login}: {got}")
        with contextlib.closing(Session(at(g), "one", [], user=login[0])) as s:
            s.value("SELECT pg_sleep(2.2)")  # the limit ends with the login


@sharing
def a_crowd_at_pgpool_shares_its_look_ups(run, lab):
    """All clients have their challenge before the first one answers."""
    g, primary = gateway(lab), lab.nodes[0]
    create_application(lab, "crowd")
    for password in ("o", "one"):
        primary.sql("ALTER ROLE crowd PASSWORD 'one'")
        before, barrier = len(primary.log_text()), threading.Barrier(8, timeout=60)

        def log_in(_, password=password, barrier=barrier):
            return verdict(at(g), ("crowd", password, "crowd"),
                           edit=lambda n, m: (barrier.wait(), m)[1])
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            got = {v.state for v in pool.map(log_in, range(8))}
        check(got == {"crowd 4MB crowd" if password == "one" else "28P01"}, got)
        n = labs.wait_for("the log", lambda before=before: primary.log_text()[before:].count(
            "application_name=hapool-lookup"))
        run.note(f"{n} look-ups for 8 clients with {password}")
        check(n <= 2, f"{n} look-ups")


@sharing
def a_closed_database_postgres_keeps_nobody_out_of_pgpool(_run, lab):
    g, login = gateway(lab), create_application(lab, "apart")
    lab.nodes[0].sql("ALTER DATABASE postgres CONNECTION LIMIT 0")
    check((got := verdict(at(g), login)).pid, got)
    lab.nodes[0].sql("ALTER DATABASE template1 CONNECTION LIMIT 0; ALTER ROLE apart PASSWORD 'two'")
    check("cannot look up the role" in (said := ask(g, "", ("apart", "two"), "apart")), said)
    lab.nodes[0].sql(*(f"ALTER DATABASE {d} CONNECTION LIMIT -1"
                       for d in ("postgres", "template1")))


@sharing
def new_rules_and_login_triggers_hold_for_pooled_connections(_run, lab):
    g, primary, login = gateway(lab), lab.nodes[0], create_application(lab, "reloaded")
    lab.secret_file("rules", "hostnossl all reloaded all reject\n")
    pooled(g, login)
    lab.hactl("hba", "load", f"{lab.dir}/secrets/rules", check=True)
    labs.wait_for("the rule", lambda: not verdict(at(primary), login).pid)
    check((got := verdict(at(g), login)).state == "28000", got)
    pooled(g, login, True)
    check((got := verdict(at(g), login)).state == "28000", f"after a client with TLS: {got}")
    with superuser(primary, "reloaded") as admin:
        # A reload beside a broken file of settings takes the rules, and leaves no other trace.
        question = "SHOW hawser_gateway.outdated"
        check(admin.value(question) == "off", "a new session is outdated")
        primary.exec("touch", admin.value("SHOW hba_file"))
        check(admin.value(question) == "on", "a newer pg_hba.conf is overlooked")
        admin.value("SELECT pg_reload_conf()")
        if int(admin.value("SHOW server_version_num")) >= 170000:
            admin.value("CREATE FUNCTION f() RETURNS event_trigger LANGUAGE plpgsql SECURITY"
                        " DEFINER AS $$BEGIN UPDATE born SET name = name || '+'; END$$;"
                        "CREATE EVENT TRIGGER t ON login EXECUTE FUNCTION f()")
            for n in range(1, 5):
                check((got := verdict(at(g), login, True)).state.count("+") == n, got)


@sharing
def a_look_up_without_an_answer_ends_with_a_reason(_run, lab):
    g, login = gateway(lab), create_application(lab, "dark")
    known = create_application(lab, "known")
    check(verdict(at(g), known).pid, "the control is refused")
    with superuser(lab.nodes[0]) as admin, concurrent.futures.ThreadPoolExecutor(1) as pool:
        admin.value("BEGIN; LOCK pg_statistic")  # which the look-up reads, in this database only
        waiting = pool.submit(verdict, at(g), login)
        check(verdict(at(g), known).pid and not waiting.done(), "a known role waits too")
        check(waiting.result().state == "08006", waiting.result())
    check(verdict(at(g), login).pid, "the next look-up fails too")
