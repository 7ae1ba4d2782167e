"""Settings of PostgreSQL: those that decide who can follow, those that the agent owns, and values
with which no server starts."""
import fieldlab as frame
from advice import findings
from fieldlab import labs, row


def restart(case, node=None):
    """`hactl restart`, whatever comes of it."""
    done = case.lab.hactl("restart", (node or case.primary).name)
    case.run.note(f"hactl restart: {done.returncode} {(done.stdout + done.stderr).strip()[:200]}")


def set_and_restart(case, *settings, nodes=None):
    """ALTER SYSTEM on the primary alone, as people do it, then a restart."""
    case.alter(*settings, nodes=nodes or [case.primary])
    restart(case, (nodes or [case.primary])[0])


def forget(case, name):
    """The line is taken out of the file, for where no server runs to be asked."""
    for n in case.lab.nodes:
        path = f"{n.pgdata}/postgresql.auto.conf"
        with open(path, encoding="utf-8") as f:
            kept = [line for line in f if not line.startswith(name)]
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(kept)
        server = n.postmaster(check=False)
        if server:
            server.kill(labs.signal.SIGHUP)


# ---- who can follow ----

def connections_raised(case):
    """max_connections is raised on the primary, which is restarted; the standbys follow."""
    set_and_restart(case, "max_connections = 60")
    for n in case.standbys:  # each looks ready until its replay comes to the new value
        labs.wait_for(f"{n.name} to follow", lambda n=n: n.sql("SHOW max_connections") == "60")
    yield
    case.reset("max_connections")


def connections_lowered(case):
    """max_connections is lowered on one standby, which is restarted."""
    set_and_restart(case, "max_connections = 20", nodes=[case.standbys[0]])
    yield
    case.reset("max_connections")


def workers_and_locks_raised(case):
    """The other settings of hot standby are raised on the primary, which is restarted."""
    set_and_restart(case, "max_worker_processes = 12", "max_wal_senders = 15",
                    "max_locks_per_transaction = 100", "max_prepared_transactions = 20")
    yield
    case.reset("max_worker_processes", "max_wal_senders", "max_locks_per_transaction",
               "max_prepared_transactions")


def wal_level_minimal(case):
    """ALTER SYSTEM SET wal_level=minimal, and a restart."""
    set_and_restart(case, "wal_level = minimal", "max_wal_senders = 0")
    yield
    case.reset("wal_level", "max_wal_senders")


def few_senders(case):
    """max_wal_senders and max_replication_slots of 1, and a restart."""
    set_and_restart(case, "max_wal_senders = 1", "max_replication_slots = 1")
    yield
    case.reset("max_wal_senders", "max_replication_slots")


# ---- a server that does not start ----

def unknown_library(case):
    """shared_preload_libraries names a library that is not there, and a restart."""
    set_and_restart(case, "shared_preload_libraries = 'nosuch'")
    yield
    forget(case, "shared_preload_libraries")


def huge_pages_demanded(case):
    """huge_pages=on where the machine has none, and a restart."""
    set_and_restart(case, "huge_pages = on", "shared_buffers = '64MB'")
    case.says("not applied: huge_pages\n", 30)
    frame.check(case.ask(case.primary, "SHOW shared_buffers") == "64MB", "a good value was lost")
    case.reset("huge_pages", "shared_buffers")
    labs.wait_for("its finding to end", lambda: not findings(case.primary, "setting_refused"))
    yield


def rules_file_away(case):
    """hba_file is a file that is not there, and a restart."""
    set_and_restart(case, "hba_file = '/nowhere/pg_hba.conf'")
    yield
    forget(case, "hba_file")


def another_port(case):
    """port, listen_addresses and unix_socket_directories are changed, and a restart."""
    set_and_restart(case, "port = 5433", "listen_addresses = '10.9.9.9'",
                    "unix_socket_directories = '/nowhere'")
    yield
    for name in "port", "listen_addresses", "unix_socket_directories":
        forget(case, name)


def encryption_without_certificate(case):
    """ssl_ca_file names no file, and a restart."""
    set_and_restart(case, "ssl_ca_file = '/nowhere.crt'")
    case.says("not applied: ssl_ca_file\n", 30)
    yield
    case.reset("ssl_ca_file")


def typing_error_in_the_file(case):
    """postgresql.conf is edited by hand and no longer makes sense; then a restart."""
    path = f"{case.primary.pgdata}/postgresql.conf"
    with open(path, encoding="utf-8") as f:
        before = f.read()
    case.alter("temp_buffers = '9MB'", nodes=[case.primary])
    with open(path, "a", encoding="utf-8") as f:
        f.write("\nwork_mem == 5 potatoes\n")
    restart(case)
    yield
    with open(path, "w", encoding="utf-8") as f:
        f.write(before)
    frame.check(case.ask(case.primary, "SHOW temp_buffers") == "9MB", "a good value was blamed")
    case.reset("temp_buffers")


def library_missing_for_sessions(case):
    """session_preload_libraries names a library that is not there: no new session begins."""
    case.alter("session_preload_libraries = 'nosuch'", nodes=[case.primary])
    case.says("a library that they must preload is missing")
    labs.let_pass(10)
    shell, *statements = frame.printed_for(720)
    frame.type_in_container(case.primary, shell, "".join(f"{s};\n" for s in statements))
    case.says_no_more("a library that they must preload is missing")
    yield


# ---- what the agent owns ----

def standby_names_emptied(case):
    """synchronous_standby_names is emptied on a primary that is alone and whose agent is slow."""
    p = case.primary
    p.kill_agent(labs.signal.SIGSTOP)
    case.lab.cut(p)
    with open(f"{p.pgdata}/postgresql.auto.conf", "a", encoding="utf-8") as f:
        f.write("synchronous_standby_names = ''\n")
    server = p.postmaster(check=False)  # on a slow machine the lease is over by now
    if server:
        server.kill(labs.signal.SIGHUP)
    labs.wait_for("another primary", lambda: case.latest() is not case.primary, 30)
    p.kill_agent(labs.signal.SIGCONT)
    case.lab.heal()
    yield


def standby_names_of_nobody(case):
    """synchronous_standby_names names a server that there is not."""
    case.alter("synchronous_standby_names = 'nosuch'", nodes=[case.primary])
    labs.wait_for("the agent to take it back", lambda: "nosuch" not in case.ask(
        case.primary, "SELECT setting FROM pg_file_settings WHERE name ~ 'standby_names'",
        "SHOW synchronous_standby_names"), 30)
    yield


def upstream_changed(case):
    """primary_conninfo, primary_slot_name and recovery_target are set on both standbys."""
    case.alter("primary_conninfo = 'host=10.9.9.9'", "primary_slot_name = 'nosuch'",
               "recovery_target_timeline = 'current'", nodes=case.standbys)
    labs.let_pass(2)
    frame.wait_whole(case, 30)
    yield
    case.reset("primary_conninfo", "primary_slot_name", "recovery_target_timeline")


def standbys_that_let_nobody_in(case):
    """hot_standby=off on both standbys, and they restart."""
    case.alter("hot_standby = off", nodes=case.standbys)
    for n in case.standbys:
        restart(case, n)
    yield
    forget(case, "hot_standby")


def recovery_target_set(case):
    """recovery_target_time lies in the past, on a standby that restarts."""
    set_and_restart(case, "recovery_target_time = '2001-01-01'",
                    "recovery_target_action = 'promote'", nodes=[case.standbys[0]])
    yield
    for name in "recovery_target_time", "recovery_target_action":
        forget(case, name)


def recovery_target_in_the_file(case):
    """postgresql.conf of both standbys has the recovery target of an earlier restore."""
    line = "recovery_target_time = '2001-01-01'\n"
    for n in case.standbys:
        with open(f"{n.pgdata}/postgresql.conf", "a", encoding="utf-8") as f:
            f.write(line)
        restart(case, n)
    yield
    for n in case.lab.nodes:
        n.exec("sed", "-i", "/^recovery_target_time/d", f"{n.pgdata}/postgresql.conf")


def slots_without_room(case):
    """max_slot_wal_keep_size=1MB while a standby is away, and 64 MB are written."""
    n = case.standbys[0]
    case.alter("max_slot_wal_keep_size = '1MB'", "wal_keep_size = 0", "max_wal_size = '32MB'")
    n.power_off()
    for _ in range(4):
        case.ask(case.primary, "SELECT pg_switch_wal()", "CHECKPOINT")
    n.start()
    yield
    case.reset("max_slot_wal_keep_size", "wal_keep_size", "max_wal_size")


def log_collector(case):
    """logging_collector=on and csvlog: the server's words go to files of its own."""
    set_and_restart(case, "logging_collector = on", "log_destination = 'csvlog'")
    yield
    case.reset("logging_collector", "log_destination")


row(connections_raised, 4)
row(connections_lowered, 0)
row(workers_and_locks_raised, 4, full=True)
row(wal_level_minimal, 6)
row(few_senders, 6, full=True)
row(unknown_library, 8)
row(huge_pages_demanded, 8)
row(rules_file_away, 8, full=True)
row(another_port, 8, full=True)
row(encryption_without_certificate, 8, full=True)
# One standby stays down, and HA_SYNC=quorum needs both for a failover.
row(typing_error_in_the_file, 8, by_hand=True, full=True, env={"HA_SYNC": "on"})
row(library_missing_for_sessions, 8)
row(standby_names_emptied, 6)
row(standby_names_of_nobody, 3)
row(upstream_changed, 0)
row(standbys_that_let_nobody_in, 4, full=True)
row(recovery_target_in_the_file, 0, full=True)
row(recovery_target_set, 4)
row(slots_without_room, 4, full=True)
row(log_collector, 4, full=True)
