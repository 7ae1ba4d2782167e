"""Pgpool-II takes no part in a failover: the library keeps its table of servers.

The scenarios share a new installation with a long lease, so that an outage has room for logins.
"""
from concurrent.futures import ThreadPoolExecutor
import contextlib
import re
import signal
import time

import psycopg

from cases_hold import start
from cases_pgpool import deafen, hear
from cases_ports import connect, visit, where
from gatewaylab import claim, freeze, new_lab, others, sharing_one
from gateways import PCP, PCP_PORT, PCP_USER, PORT, labs
from harness import check, only_full, scenario
import members
import pcp_session
import polling
import rest
import wire_session as wire

SESSIONS = 16
PATIENT = {"HA_WAIT_MS": "600000", "PGPOOL_NUM_INIT_CHILDREN": str(SESSIONS)}
SLEEP = "SELECT pg_sleep(600)"
THREADS = ThreadPoolExecutor(SESSIONS)  # no scenario that has failed waits for them

sharing = sharing_one(start, lease_ms=4000, pgpool_env=PATIENT)


def ready(lab):
    """The gateway and the primary."""
    primary = rest.wait(lab)
    labs.wait_for("commits to be held",
                  lambda: primary.status()["sync"].get("commits") == "held", 60)
    lab.gateways[0].wait_right()
    return lab.gateways[0], primary


def ready_off_node_0(lab):
    """Pgpool itself takes node 0 for the primary, so only another one shows a difference."""
    if ready(lab)[1] is lab.nodes[0]:
        lab.hactl("switchover", lab.nodes[1].ip, check=True)
    return ready(lab)


def fresh(seconds=300):
    """Options for which no connection is kept. A login to a kept one asks no server."""
    return {"application_name": str(time.monotonic_ns()), "connect_timeout": seconds}


def outcome(future):
    return future.result(30 * labs.stretch())


def error_of(session, statement):
    try:
        session.execute(statement)
    except psycopg.Error as error:
        return error.sqlstate or "closed"
    return None


def begin_sleep(session, server):
    sleeping = THREADS.submit(error_of, session, SLEEP)
    labs.wait_for("the statement to run", lambda: server.sql(
        f"SELECT count(*) FROM pg_stat_activity WHERE query = '{SLEEP}'") == "1")
    return sleeping


def count_clients(g):
    """Those that have a process, even if they have left."""
    return g.exec("ss", "-Htnp", f"sport = {PORT}").stdout.count("pgpool")


@contextlib.contextmanager
def unsteered(g):
    """Neither the agents nor hapool undo what is done by hand."""
    deafen(g)
    g.kill_agent(signal.SIGSTOP)
    yield
    g.kill_agent(signal.SIGCONT)
    hear(g)


@contextlib.contextmanager
def restarted(g, **env):
    g.power_off()
    g.start(**env)
    g.wait_right()
    yield
    g.power_off()
    g.start(**dict.fromkeys(env))


def lose_primary(lab, lose):
    """With a statement, an idle session, a kept connection, and logins throughout the outage."""
    g, old = ready(lab)
    idle, sleeping = connect(g, PORT), begin_sleep(connect(g, PORT), old)
    visit(g, PORT, application_name="kept")
    before = set(labs.descendants(g.agent.pid))
    lose(old)
    logins = []
    for _ in range(6):
        logins.append(THREADS.submit(connect, g, PORT, **fresh()))
        labs.let_pass(0.7)
    new = lab.wait_successor(old)
    sessions = [outcome(login) for login in logins]
    check(outcome(sleeping) == "closed" and where(idle) is None, "a session outlives its server")
    check(visit(g, PORT, application_name="kept") == new.ip, "a kept connection is in the way")
    labs.wait_for("the agents to be content", lambda: lab.views()[0] == 0, 30, every=0.3)
    sleeping = begin_sleep(sessions[0], new)
    with polling.inside(f"{lab.prefix}-sw"):
        sessions[0].cancel()
    check(outcome(sleeping) == "57014", "a cancel request misses the new primary")
    check({where(session) for session in sessions} == {new.ip}, "a login of the outage has ended")
    replaced = before - set(labs.descendants(g.agent.pid))
    check(len(replaced) < SESSIONS / 2, f"{len(replaced)} processes were replaced")
    for session in sessions:
        session.close()
    g.wait_well(new.ip)
    return old


@sharing
def logins_wait_through_a_failover_that_replaces_no_idle_process(_run, lab):
    lose_primary(lab, lambda old: old.power_off()).start()


@sharing
def logins_that_a_frozen_primary_has_accepted_go_to_its_successor(_run, lab):
    freeze(lose_primary(lab, freeze), signal.SIGCONT)


def show(session, report):
    cursor = session.execute(f"SHOW {report}")
    return [dict(zip((column.name for column in cursor.description), row)) for row in cursor]


@sharing
def all_reports_of_pgpool_name_the_real_server(_run, lab):
    g, primary = ready_off_node_0(lab)
    with connect(g, PORT) as session:
        settings = {row["item"]: row["value"] for row in show(session, "pool_status")}
        told = dict(re.findall(r"name : (.*)\nvalue: (.*)", g.tool("pool_status").stdout))
        for i, node in enumerate(lab.nodes):
            status, role = ("up", "primary") if node is primary else ("down", "standby")
            info = g.tool("node_info", str(i)).stdout.split()
            truth = {"hostname": node.ip, "status": status, "role": role,
                     "load_balance_node": str(node is primary).lower(),
                     "last_status_change": " ".join(info[-2:])}
            check([info[0], info[4], info[6]] == [node.ip, status, role], info)
            for report in ("pool_nodes", "pool_backend_stats", "pool_health_check_stats"):
                row = show(session, report)[i]
                check(all(row.get(name, value) == value for name, value in truth.items()), row)
            stats = g.tool("health_check_stats", str(i)).stdout.split()
            check(stats[:7] == [str(i), node.ip, "5432", status, role, *info[-2:]], stats)
            for said in (settings, told):
                pair = said[f"backend_status{i}"], said[f"backend_flag{i}"]
                check(pair == (status, "ALLOW_TO_FAILOVER"), f"node {i}: {pair}")
        pid = str(session.execute("SELECT pg_backend_pid()").fetchone()[0])
        number, pools = str(lab.nodes.index(primary)), show(session, "pool_pools")
        own, = [row for row in pools if row["pool_backendpid"] == pid]
        numbers = sorted(row["backend_id"] for row in pools if row["pool_pid"] == own["pool_pid"])
        check(own["backend_id"] == number and numbers == ["0", "1", "2"], f"{own} of {numbers}")
        said = g.tool("proc_info", "-v", "-P", own["pool_pid"]).stdout
        check(re.findall(r"Backend ID *: (\d+)", said) == [number], said)


@sharing
def the_certificate_must_name_the_server_that_stands_for_node_0(_run, lab):
    g, primary = ready_off_node_0(lab)
    g.exec("nft", "-f", "-", input=f"""table ip astray {{ chain out {{
        type nat hook output priority -100
        ip daddr {primary.ip} tcp dport 5432 dnat to {lab.nodes[0].ip}; }}; }}\n""")
    said = visit(g, PORT, application_name="astray")
    g.exec("nft", "delete table ip astray")
    check(said not in [node.ip for node in lab.nodes], f"the session is on {said}")
    g.wait_log_line("hapool: tls:", primary.ip)


# A command about the primary P or a standby S, whether it succeeds, and what is attached then.
COMMANDS = (("detach_node S", False, {"P": "primary"}),
            ("detach_node -g S", False, {"P": "primary"}),
            ("detach_node 3", False, {"P": "primary"}),
            ("promote_node 3", False, {"P": "primary"}),
            ("promote_node P", False, {"P": "primary"}),
            ("promote_node -s S", False, {"P": "primary"}),
            ("promote_node S", True, {"P": "primary"}),
            ("attach_node S", True, {"P": "primary", "S": "standby"}),
            ("promote_node -s S", True, {"S": "standby"}),
            ("attach_node P", True, {"P": "primary", "S": "standby"}),
            ("detach_node S", True, {"P": "primary"}),
            ("attach_node S", True, {"P": "primary", "S": "standby"}),
            ("promote_node S", True, {"S": "primary"}),
            ("attach_node P", True, {"P": "primary", "S": "standby"}),
            ("detach_node -g S", True, {"P": "primary"}))


def attached(g):
    return {ip: role for ip, (status, role) in g.nodes().items() if status != "down"}


def type_commands(lab, pause_s):
    g, primary = ready_off_node_0(lab)
    nodes = {"P": primary, "S": lab.nodes[0]}
    with unsteered(g):
        for command, succeeds, roles in COMMANDS:
            done = g.tool(*(str(lab.nodes.index(nodes[word])) if word in nodes else word
                            for word in command.split()))
            check(("Successful" in done.stdout) == succeeds, f"{command}: {done}")
            labs.let_pass(pause_s * succeeds)
            wanted = {nodes[name].ip: role for name, role in roles.items()}
            labs.wait_for(f"{command} to give {wanted}", lambda w=wanted: attached(g) == w, 10,
                          saw=g.nodes)


@sharing
def pcp_commands_change_the_table_as_they_change_pgpools_own(_run, lab):
    type_commands(lab, 0)


@only_full
@sharing
def pgpools_own_table_is_the_oracle_of_those_commands(_run, lab):
    """Pgpool restarts its PCP process a moment after each change."""
    with restarted(lab.gateways[0], PGPOOL_CONF="client_idle_limit_in_recovery=60"):
        type_commands(lab, 4)


@sharing
def a_graceful_command_waits_for_the_sessions_and_a_plain_one_ends_them(_run, lab):
    g, primary = ready_off_node_0(lab)
    number = str(lab.nodes.index(primary))
    with unsteered(g):
        for words, role in ((("detach_node", "-g", number), "standby"),
                            (("promote_node", "-g", "-s", "0"), "standby"),
                            (("promote_node", "-g", "0"), "primary")):
            with connect(g, PORT) as session:
                g.tool("attach_node", "0")
                command = THREADS.submit(g.tool, *words)
                labs.holds_for(f"{words} waits", lambda c=command, s=session:
                               not c.done() and where(s) == primary.ip, 1)
            check("Successful" in outcome(command).stdout, outcome(command))
            check(attached(g) == {lab.nodes[0].ip: role}, f"{words}: {g.nodes()}")
            session = connect(g, PORT)
            g.tool("detach_node", "0")
            check(where(session) is None, "a session outlives the detach of its server")
            login = THREADS.submit(visit, g, PORT)
            labs.holds_for("a login waits", lambda f=login: not f.done(), 0.3)
            g.tool("attach_node", number)
            check(outcome(login) == primary.ip, outcome(login))


@sharing
def wrong_pcp_messages_change_nothing(_run, lab):
    g, primary = ready_off_node_0(lab)
    address, own = wire.Address(f"{lab.prefix}-sw", g.ip, PCP_PORT), lab.nodes.index(primary)
    attach = wire.message("C", b"2\0")
    right = [attach, *(wire.message(verb, b"%d\0" % own) for verb in "Dd"),
             *(wire.message(verb, b"0 \0n") for verb in "Jj")]
    wrong = [wire.message(verb, body) for verb in "CDdJj" for body in (
        b"", b"\0", b"x\0", b"-1\0", b"3\0", b"32\0", b"%d\0" % (2**32 + own), b"%dx\0" % own,
        b"%d" % own, b"0" * 99 + b"\0", b"0 \0?")]
    # Pgpool 4.3 would go on after such a length, and find a request inside the message.
    wrong += [b"L" + size + attach for size in (b"\0\0\0\1", b"\x7f\0\0\0", b"\xff" * 4)]
    with unsteered(g), connect(g, PORT) as session:
        g.tool("attach_node", "0")
        before = g.nodes(), g.exec("cat", "/run/hapool/pgpool_status").stdout
        for password, messages in ((None, right), ("wrong", right), (PCP, wrong)):
            for message in messages:
                answer = pcp_session.ask(address, PCP_USER, password, message)
                check(b"CommandComplete" not in answer, f"{message}: {answer}")
        after = g.nodes(), g.exec("cat", "/run/hapool/pgpool_status").stdout
        check(after == before and where(session) == primary.ip, f"{before}, then {after}")
        answer = pcp_session.ask(address, PCP_USER, PCP, wire.message("D", b"0\0"))
        check(attached(g) == {primary.ip: "primary"}, f"a right message fails too: {answer}")


@sharing
def pcp_alone_moves_a_gateway_whose_hapool_is_frozen(_run, lab):
    g, old = ready(lab)
    g.kill_agent(signal.SIGSTOP)
    old.power_off()
    login = THREADS.submit(connect, g, PORT, **fresh())
    new = lab.wait_successor(old)
    with outcome(login) as session:
        labs.wait_for("its role", lambda: attached(g) == {new.ip: "primary"}, 20, every=0.3)
        g.kill_agent(signal.SIGCONT)
        labs.holds_for("hapool's old news end no session", lambda: where(session) == new.ip, 3)
    old.start()


@contextlib.contextmanager
def visiting(g, n):
    """So many clients log in again and again. Gives a list of (when it began, server or error)."""
    seen, over = [], []

    def go_on():
        while not over:
            seen.append((time.monotonic(), visit(g, PORT, sslmode="require")))
            time.sleep(0.05)
    loops = [THREADS.submit(go_on) for _ in range(n)]
    try:
        labs.wait_for("logins", lambda: len(seen) > n)
        yield seen
    finally:
        over.append(True)
    for loop in loops:
        outcome(loop)


@sharing
def hapool_alone_takes_all_sessions_from_a_deposed_primary(_run, lab):
    """The gateway still reaches the old primary, and no agent reaches PCP."""
    g, old = ready(lab)
    deafen(g)
    session = connect(g, PORT)
    with visiting(g, 1) as seen:
        lab.cut(old)
        new = lab.wait_successor(old)
        opened = time.monotonic()
        check(where(session) is None, "a session still reads on the old primary")
        labs.wait_for("a login at the new primary", lambda: seen[-1][1] == new.ip)
    check(old.ip not in [said for at, said in seen if at > opened], seen)
    hear(g)
    lab.heal()


@sharing
def a_killed_server_fails_only_the_logins_that_it_has_begun(_run, lab):
    g, old = ready(lab)
    servers = [node.ip for node in lab.nodes]
    with visiting(g, 4) as seen:
        old.kill_postmaster()
        new = others(lab, lab.wait_successor(old))[0]
        ready(lab)
        errors = [said for _, said in seen if said not in servers]
        check(len(errors) <= 4, errors)
        seen.clear()
        lab.hactl("switchover", new.ip, check=True)
        labs.wait_for("a login after a switchover", lambda: seen and seen[-1][1] == new.ip)
    # A hold ends a session that is slow with its first statement.
    check(all(said in servers or "administrator command" in said for _, said in seen), seen)


def leave_while_waiting(g):
    logins = [THREADS.submit(visit, g, PORT, **fresh(2)) for _ in range(3)]
    check(all("timeout" in outcome(login) for login in logins), "a login has not waited")
    labs.wait_for("their places to be free", lambda: count_clients(g) == 0, 2)


@sharing
def a_client_that_leaves_frees_its_place_wherever_it_waits(_run, lab):
    g, old = ready(lab)
    number = str(lab.nodes.index(old))
    lab.hactl("pause", check=True)
    with unsteered(g):
        for lose in (freeze, lab.cut_off, lambda _: g.tool("detach_node", number)):
            lose(old)
            leave_while_waiting(g)
    labs.wait_for("the port to close", lambda: "is unknown" in g.hapool("--health").stdout)
    leave_while_waiting(g)
    login = THREADS.submit(visit, g, PORT, **fresh())
    lab.hactl("resume", check=True)
    check(lab.wait_successor(old).ip == outcome(login), outcome(login))
    freeze(old, signal.SIGCONT)
    lab.heal()


@sharing
def without_a_primary_a_login_ends_after_its_wait_and_learns_why(_run, lab):
    """Before the agents know of the loss, and afterwards, also for more clients than sessions."""
    g, old = ready(lab)

    def wait_in_vain():
        began = time.monotonic()
        said = visit(g, PORT, sslmode="require")
        waited = time.monotonic() - began
        check("no primary database server" in said and 1.9 < waited < 5 * labs.stretch(),
              f"{waited}: {said}")
    with restarted(g, HA_WAIT_MS=2000, PGPOOL_NUM_INIT_CHILDREN=2, PGPOOL_QUEUE_MS=200):
        lab.hactl("pause", check=True)
        old.power_off()
        wait_in_vain()
        g.wait_detached(old)
        for login in [THREADS.submit(wait_in_vain) for _ in range(5)]:
            outcome(login)
        g.wait_well()
    lab.hactl("resume", check=True)
    old.start()


@sharing
def a_login_at_a_frozen_primary_ends_also_where_no_majority_is_left(_run, lab):
    """Only Raft's leader can have the port closed."""
    g, old = ready(lab)
    frozen = old, others(lab, old)[0]
    with restarted(g, HA_WAIT_MS=2000):
        for node in frozen:
            freeze(node)
        said = visit(g, PORT, sslmode="require")
        check("FATAL" in said and "primary database server" in said, said)
    for node in frozen:
        freeze(node, signal.SIGCONT)
    ready(lab)


@scenario
def a_member_that_joins_can_stand_for_node_0(run):
    claim(None)
    lab = new_lab(run, nodes=2, lease_ms=6000)
    run.labs.append(lab)
    lab.up()
    (first, second), g = lab.nodes, lab.gateways[0]
    lab.first = [first]
    members.redeploy(lab, [first])
    members.wait_members(lab, [first])
    g.start()
    labs.wait_for("one node", lambda: g.nodes() == {first.ip: ("up", "primary")})
    members.redeploy(lab, lab.nodes)
    members.wait_members(lab, lab.nodes)
    lab.wait_healthy()
    lab.hactl("switchover", second.ip, check=True)
    g.wait_right()
    said = g.sql("SELECT host(inet_server_addr()), count(*) FROM pg_stat_activity "
                 f"WHERE client_addr = '{g.ip}' AND usename = current_user")
    check(said == f"{second.ip}|1", f"the server, and the session's connections: {said}")
