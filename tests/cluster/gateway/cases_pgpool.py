"""Pgpool-II and HAProxy follow the primary. What Pgpool sees is read with its own pcp_node_info.

Most scenarios share a new installation of three databases with two gateways, an HAProxy, and a
third gateway of PGPOOL_HOSTS that accepts and stays silent throughout. Each begins when all of it
is healthy and all gateways see what is, and a failed one takes the cluster along. Those that are
`balancing` share one with asynchronous commits, two witnesses, and one port for writes and reads.
"""
import concurrent.futures
import contextlib
import os
import re
import signal
import threading
import time

from gatewaylab import SHARED, audit, claim, freeze, metric, new_lab, others, share
from harness import check, only_full, scenario
import gateways
from gateways import PCP_USER, labs
import members
import rest


def shared(run, **more):
    """The cluster of most scenarios: healthy, and seen rightly by both gateways."""
    lab = SHARED["lab"]
    if lab is None:
        lab = new_lab(run, gateways=2, haproxies=1, silent=True, **more)
        lab.is_kept = False
        SHARED["lab"] = lab
        lab.up()
        lab.start()
        lab.wait_healthy()
        lab.start_gateways()
        lab.create_ledger()
    rest.wait(lab)
    for g in lab.gateways:
        g.wait_right()
    return lab


def sharing(function):
    return share(shared, function)


def balanced(run):
    return shared(run, is_sync=False, witnesses=2, failover="auto", pgpool_env=gateways.BALANCED)


def balancing(function):
    wrapped = share(balanced, function)
    wrapped.cluster_number = 1
    return wrapped


def in_flight(lab):
    """So many acknowledged rows a crash may lose."""
    return 10 if lab.env.get("HA_SYNC") == "off" else 0


def on_both(function, first=sharing):
    """The scenario on a new installation, and a second one with balancing."""
    def again(run, lab):
        function(run, lab)
    again.__name__ = f"{function.__name__}_with_balancing"
    balancing(again)
    return first(function)


def one_port(run):
    return shared(run, is_sync=False, witnesses=2, failover="auto",
                  pgpool_env={"PGPOOL_READ_PORT": ""})


def with_one_port(function):
    wrapped = share(one_port, function)
    wrapped.cluster_number = 2
    return wrapped


def on_both_of_five(function):
    """Each cluster has asynchronous commits, two witnesses, and no read port in use."""
    return on_both(function, with_one_port)


# ---- how it starts, and what its own tools and files say ----

@scenario
def a_gateway_waits_for_the_primary_and_starts_as_the_agents_say(run):
    """Started before anybody else; files 0600; no secret in argv, environment, log."""
    claim(shared)
    lab = new_lab(run, gateways=2, haproxies=1, silent=True)
    lab.is_kept = True
    SHARED["lab"] = lab
    lab.up()
    g = lab.gateways[0]
    g.start()
    g.wait_logged("hapool: wait: ", seconds=20)
    check("waiting for a primary" in g.hapool("--health").stdout, "it does not say that it waits")
    lab.start()
    lab.wait_healthy()
    lab.gateways[1].start()
    lab.haproxies[0].start()
    for gateway in lab.gateways:
        gateway.wait_right()
    modes = g.exec("find", "/run/hapool", "-type", "f", "-printf", "%m %f\n").stdout
    secret = [m for m in modes.splitlines() if re.search(r"conf$|passw?d?$|pass$|key$|pem$", m)]
    check(len(secret) >= 6 and all(m.startswith("600 ") for m in secret), modes)
    for pid in labs.descendants(g.init.pid):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as a, open(f"/proc/{pid}/environ", "rb") as b:
                told = a.read() + b.read()
        except OSError:
            continue
        check(b"$ecret" not in told and b"$x" not in told, f"{pid} has a secret where it is seen")
    check("$ecret" not in g.log_text() and "$x" not in g.log_text(), "a secret is in the log")
    known = gateways.PGPOOL_CONF  # as it comes with this Pgpool: it has all names
    if os.path.exists(known):
        with open(known, encoding="utf-8") as f:
            names = set(re.findall(r"^#?(\w+) = ", f.read(), re.M))
        ours = set(re.findall(r"^(\w+?) = ", g.exec("cat", "/run/hapool/pgpool.conf").stdout, re.M))
        strange = {n for n in ours if re.sub(r"^(backend_\w+?)\d+$", r"\g<1>0", n) not in names}
        check(len(ours) > 30 and not strange, f"Pgpool does not know {strange}")
    check(not g.exec("grep", "-rlF", "$ecret", "/run/hapool", check=False).stdout,
          "the gateway has the superuser's password")
    lab.create_ledger()
    lab.is_kept = False
    run.dir += "/nothing"


@on_both
def logins_reads_and_writes_go_where_they_belong(run, lab):
    """An application logs in; only balancing spreads reads; writes never reach a standby; health;
    and what `hactl` says for clients without a gateway."""
    g = lab.gateways[0]
    p = lab.wait_primary()
    hashed = p.sql("SELECT left(rolpassword, 14) FROM pg_authid WHERE rolname = 'postgres'")
    check(hashed == "SCRAM-SHA-256$", hashed)
    p.sql("CREATE ROLE app LOGIN PASSWORD 'app''s \"$ecret\" p\u00e4ss:word'")
    p.sql("GRANT ALL ON hawser_ledger TO app")
    labs.wait_for("an application to log in",
                  lambda: g.sql("SELECT current_user", user="app", check=False) == "app", 20)
    check(g.sql("SELECT 1", user="nobody", check=False) is None, "an unknown user is let in")
    t = lab.traffic(g.ip)
    begun = labs.boottime_ns()
    labs.wait_for("30 reads and 30 writes", lambda: len(t.lines("R")) > 30
                  and len(t.lines("W")) > 30, 60)
    readers = lab.databases if lab.pgpool_env == gateways.BALANCED else [p]
    for n in readers:
        t.wait("R", 0, host=n.ip)
    t.stop()
    check({w[3] for w in t.lines("R")} == {n.ip for n in readers}, "reads went elsewhere")
    check({w[3] for w in t.lines("W")} == {p.ip}, "a write went elsewhere")
    check(not t.lines("w", begun), f"writes failed: {t.lines('w', begun)[:3]}")
    g.wait_well(f"the primary is {p.ip}")
    standbys = {n.ip for n in others(lab, p)}
    for words, servers in (("uri", {p.ip}), ("dsn", {p.ip}), ("uri --read-only", standbys),
                           ("dsn --read-only", standbys)):
        where = lab.hactl(*words.split()).stdout.strip()
        where += "" if words[:3] == "uri" else " user=postgres dbname=postgres"
        done = lab.client("psql", "-X", "-A", "-t", "-c", "SELECT host(inet_server_addr())",
                          where, check=False,
                          env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
        check(done.stdout.strip() in servers, f"hactl {words}: {done.stdout}{done.stderr}")


@on_both
def our_pcp_says_what_pgpools_own_tools_say(_run, lab):
    """The oracle: node count, node info, detach, attach; the manual's commands as written."""
    g = lab.gateways[1]
    standby = others(lab, lab.wait_primary())[0]

    def ours(*words):
        return lab.client(lab.pcp_ask, g.ip, str(gateways.PCP_PORT), PCP_USER,
                          f"{lab.dir}/secrets/pcp_pass", *words, check=False).stdout

    def same():
        text = ours("count", "info").splitlines()
        theirs = [line.split() for line in g.tool("node_info").stdout.splitlines()]
        mine = [line.split()[1:] for line in text if line[:1].isdigit()]
        names = {"1": "waiting", "2": "up", "3": "down", "0": "unused"}
        roles = {"2": "primary", "3": "standby"}
        return (f"count {g.tool('node_count').stdout.strip()}" in text and len(mine) == 3
                and [[w[0], w[1], names[w[2]], roles[w[3]]] for w in mine]
                == [[w[0], w[1], w[4], w[6]] for w in theirs])
    labs.wait_for("both to say the same", same, 10)
    number = str(list(labs.wait_for("its nodes", g.nodes, 10)).index(standby.ip))
    deafen(g)  # the agents, or else hapool, would attach it again before anybody has looked
    g.kill_agent(signal.SIGSTOP)
    # Pgpool restarts its PCP process a moment after each change, which ends the sessions there.
    labs.wait_for("our attach to be taken", lambda: "rc 0" in ours(f"attach:{number}"), 10)
    labs.wait_for("our detach to be taken", lambda: "rc 0" in ours(f"detach:{number}"), 10)
    g.wait_detached(standby, 10)
    labs.wait_for("pcp_attach_node", lambda: g.tool("attach_node", number).returncode == 0, 10)
    labs.wait_for("ours to see it", lambda: f"{number} {standby.ip} 5432 1 3" in ours("info")
                  or f"{number} {standby.ip} 5432 2 3" in ours("info"), 20)
    labs.wait_for("both to say the same again", same, 10)
    g.kill_agent(signal.SIGCONT)
    hear(g)
    wrong = f"{lab.dir}/secrets/ha_secret"
    labs.wait_for("a wrong password to be refused", lambda: "authentication failed" in lab.client(
        lab.pcp_ask, g.ip, str(gateways.PCP_PORT), PCP_USER, wrong, "info", check=False).stdout, 10)
    silent = lab.client(lab.pcp_ask, f"{labs.NET}.1", str(gateways.PCP_PORT), PCP_USER, wrong,
                        "info", check=False, timeout=20).stdout
    check("its PCP port does not answer" in silent, silent)


# ---- it follows ----

CHECKED_NS = 5 * 10**9  # HAProxy asks each second, twice before it believes a no
HOWS = ("power", "switch", "cut", "postmaster", "freeze", "switch", "power", "cut", "switch",
        "freeze")


def move(lab, how, old):
    """Makes the primary leave, one way or another."""
    if how == "postmaster":
        old.kill_postmaster()
    elif how == "cut":
        lab.cut_off(old)
    elif how == "power":
        old.power_off()
    elif how == "freeze":
        freeze(old)
    else:
        done = lab.hactl("switchover", "--timeout", "60")
        check(done.returncode == 0, f"hactl switchover: {done.stderr}")


@on_both
def writes_follow_the_primary_wherever_it_goes(run, lab):
    """Power, cut, freeze, crash, switchover; two gateways and HAProxy see each."""
    g, h = lab.gateways[0], lab.haproxies[0]
    t = lab.traffic(g.ip, watch=True)
    also = lab.traffic(lab.gateways[1].ip, writers=1, readers=0)
    ha = lab.traffic(h.ip, port=5000, writers=1, readers=0)
    reads = lab.traffic(h.ip, port=5001, writers=0, readers=1)
    moves, unaware = [], []
    for how in HOWS if run.is_full else ("switch", "power", "cut"):
        old = rest.wait(lab)
        for gateway in lab.gateways:
            gateway.wait_right()
        t.wait("W", labs.boottime_ns())
        reads.wait("R", labs.boottime_ns())
        begun = labs.boottime_ns()
        move(lab, how, old)
        new = lab.wait_successor(old)
        opened = t.wait_opened(new, begun)
        ms = {name: (int(x.wait("W", begun, host=new.ip)[2]) - opened) / 1e6
              for name, x in (("pgpool", t), ("second", also), ("haproxy", ha))}
        moves.append((begun, opened))
        if how in ("postmaster", "switch"):  # the old one is back at once, as a standby
            unaware += [(x, begun, int(x.wait("W", begun, host=new.ip)[1])) for x in (t, also)]
            unaware.append((ha, begun, opened + CHECKED_NS))
        run.note(f"{how}: open after {(opened - begun) / 1e6:.0f} ms; first write then through "
                 + ", ".join(f"{name} {v:.0f} ms" for name, v in ms.items())
                 + f"; longest read gap {t.gap_ms('R', begun):.0f} ms; {new.name}")
        if how not in ("postmaster", "switch"):
            g.wait_detached(old, 10)
        if how == "freeze":
            freeze(old, signal.SIGCONT)
        lab.heal()
        if how == "power":
            old.start()
    lab.wait_healthy()

    def is_content():  # a new Raft leader has yet to look at each
        code, views = lab.views()
        silent = views.get(f"{labs.NET}.1", {})
        return (code == 1 and not silent.get("is_reached") and silent.get("rule") == 420
                and all(views.get(x.ip, {}).get("is_right") for x in lab.gateways))
    labs.wait_for("hactl gateway to be content but for the silent one", is_content, 60,
                  saw=lab.views)
    wrong = [w for w in reads.lines("R") if w[4] != "t"
             and not any(a <= int(w[2]) and int(w[1]) < b + CHECKED_NS for a, b in moves)]
    check(not wrong, f"HAProxy's read port led to a primary: {wrong[:3]}")
    acks, gone = audit(lab, t, also, ha, reads, may_lose=in_flight(lab), unaware=unaware)
    run.note(f"{len(acks)} writes, {len(t.lines('R'))} reads, {len(gone)} not there")


@on_both
def a_stale_primary_is_never_attached_and_takes_no_write(run, lab):
    """A former primary by hand, without agent and fence: port open, not in recovery."""
    g = lab.gateways[0]
    t = lab.traffic(g.ip)
    old = lab.wait_primary()
    old.power_off()
    lab.wait_successor(old)
    for gateway in lab.gateways:
        gateway.wait_detached(old)
    old.power_on()
    binary = f"{labs.BIN}/postgres"
    old.exec("chown", "postgres", "/run/postgresql")
    hba = f"{old.dir}/stale_hba.conf"
    with open(hba, "w", encoding="ascii") as f:
        f.write("local all all trust\nhost all all 0.0.0.0/0 scram-sha-256\n")
    os.chmod(hba, 0o644)
    p = labs.subprocess.Popen(
        ["nsenter", "-t", str(old.init.pid), "-m", "-u", "-n", "-p", "runuser", "-u", "postgres",
         "--", binary, "-D", old.pgdata, "-c", "shared_preload_libraries=", "-c",
         "listen_addresses=*", "-c", f"hba_file={hba}"],
        stdin=labs.subprocess.DEVNULL, stdout=labs.subprocess.DEVNULL,
        stderr=open(f"{old.dir}/stale.log", "wb"), start_new_session=True)
    lab.popen.append(p)
    labs.wait_for("the stale primary to be open", old.is_writable, 30)
    begun = labs.boottime_ns()
    end = time.monotonic() + (40 if run.is_full else 6)
    while time.monotonic() < end:
        check(old.is_writable(), "the stale primary ended by itself")
        for gateway in lab.gateways:
            check(not gateway.is_attached(old), f"{gateway.name} has the stale primary")
        time.sleep(0.2)
    for kind in "WR":
        t.wait(kind, begun)
    check(t.lines("W", begun) and all(w[3] != old.ip for w in t.lines("W", begun)),
          "a write went to the stale primary")
    check(t.lines("R", begun) and all(w[3] != old.ip for w in t.lines("R", begun)),
          "a read went to the stale primary")
    # A gateway that starts now believes the agents, not the port.
    lab.gateways[1].power_off()
    lab.gateways[1].start()
    labs.wait_for("the fresh gateway to serve", lambda: lab.gateways[1].sql(
        "SELECT 1", check=False) == "1", 60)
    check(not lab.gateways[1].is_attached(old), "the fresh gateway has the stale primary")
    old.power_off()
    old.start()
    lab.wait_healthy()
    audit(lab, t, may_lose=in_flight(lab))


@on_both_of_five
def two_servers_whose_packets_are_dropped_at_once(run, lab):
    """The primary and a standby are black holes: the search must not hang on the second."""
    g = lab.gateways[0]
    t = lab.traffic(g.ip, watch=True)
    old = lab.wait_primary()
    other = others(lab, old)[1]
    new = others(lab, old)[0]
    t.wait("W", labs.boottime_ns())
    begun = labs.boottime_ns()
    for n in (old, other):
        lab.cut_off(n)
    labs.wait_for("the last one to be the primary", new.is_writable, 90)
    opened = t.wait_opened(new, begun)
    first = int(t.wait("W", begun, host=new.ip)[2])
    run.note(f"first write {(first - opened) / 1e6:.0f} ms after the promotion")
    labs.wait_for("reads to go on", lambda: t.lines("R", opened), 30)
    lab.heal()
    lab.wait_healthy()
    g.wait_right()
    audit(lab, t, may_lose=in_flight(lab))


def look_up(lab, g, name):
    """A client whose every statement names another relation, so that Pgpool looks each up."""
    p = labs.subprocess.Popen(
        ["ip", "netns", "exec", f"{lab.prefix}-sw", "psql", "-X", "-q", "-h", g.ip, "-p",
         str(gateways.PORT), "-U", "postgres", "-d", "postgres", "-f", "-"], text=True,
        stdin=labs.subprocess.PIPE, stdout=labs.subprocess.DEVNULL,
        stderr=labs.subprocess.DEVNULL, start_new_session=True,
        env={**os.environ, "PGPASSFILE": f"{lab.dir}/secrets/pgpass"})
    lab.popen.append(p)

    def feed():
        with contextlib.suppress(OSError):  # it ends with its session
            for i in range(1000000):
                p.stdin.write(f"SELECT FROM nothing_{name}_{i};\n")
    threading.Thread(target=feed, daemon=True).start()
    return p


@on_both
def a_primary_whose_packets_are_dropped_while_relations_are_looked_up(run, lab):
    """Pgpool asks the primary what it does not know of a relation; who waits there for an answer
    that never comes must keep nobody else waiting."""
    g = lab.gateways[0]
    t = lab.traffic(g.ip, watch=True)
    old = lab.wait_primary()
    t.wait("W", labs.boottime_ns())
    clients = [look_up(lab, g, i) for i in range(6)]
    labs.wait_for("relations to be looked up", lambda: int(old.sql(
        "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%nothing!_%' ESCAPE '!'"
        " AND pid <> pg_backend_pid()")) > 2, 20)
    begun = labs.boottime_ns()
    lab.cut_off(old)
    new = lab.wait_successor(old)
    opened = t.wait_opened(new, begun)
    first = int(t.wait("W", begun, host=new.ip)[2])
    run.note(f"first write {(first - opened) / 1e6:.0f} ms after the promotion")
    t.wait("R", opened)
    for p in clients:
        p.kill()
        p.wait()
    lab.heal()
    lab.wait_healthy()
    g.wait_right()
    audit(lab, t, may_lose=in_flight(lab))


def deafen(gateway):
    """No agent reaches its PCP port; what its hapool or the client asks is answered."""
    gateway.exec("nft", "-f", "-", input="""
        table inet quiet {
            chain input {
                type filter hook input priority 0
                iifname eth0 ip saddr != %s.1 tcp dport 9898 drop
            }
        }""" % labs.NET)


def hear(gateway):
    gateway.exec("nft", "delete", "table", "inet", "quiet")


@on_both_of_five
def no_client_gets_a_standby_while_there_is_no_primary(_run, lab):
    """Paused, so nobody is appointed; the primary's node is off. One gateway is told by the agents,
    the other, which none of them reaches, hears it from its hapool. While the logins wait, the
    majority is lost too."""
    told, quiet = lab.gateways
    deafen(quiet)
    said = len(quiet.log_text())
    traffics = [lab.traffic(g.ip) for g in (told, quiet)]
    old = lab.wait_primary()
    for t in traffics:
        t.wait("R", labs.boottime_ns())
    check(lab.hactl("pause").returncode == 0, "hactl pause")
    old.power_off()
    for g in lab.gateways:
        g.wait_detached(old)
    let_go = labs.boottime_ns()

    def log_in(g):
        command, env = g.psql(60)
        return labs.run(*command, "-c", "SELECT 1", env={**env, "PGCONNECT_TIMEOUT": "60"},
                        check=False).stderr
    witnesses = [n for n in lab.nodes if n not in lab.databases]
    for n in witnesses:
        freeze(n)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        errors = list(pool.map(log_in, lab.gateways))
    for n in witnesses:
        freeze(n, signal.SIGCONT)
    check(all("the cluster has no primary database server" in e for e in errors), errors)
    check(not any(t.lines(kind, let_go) for t in traffics for kind in "RW"), "a client got in")
    check(not lab.writable(), "somebody was promoted during a pause")
    labs.wait_for("hapool to tell its repair", lambda: "repair:" in quiet.log_text()[said:])
    labs.wait_for("hactl resume", lambda: lab.hactl("resume").returncode == 0)
    old.start()
    hear(quiet)
    lab.wait_healthy()
    for t in traffics:
        t.wait("W", let_go)
        audit(lab, t, may_lose=in_flight(lab))


# ---- standbys that fail ----

SICK_MS = 10000  # HA_SICK_MS: without the agent's silence only its canary tells
MAX_LAG = 16 << 20  # HA_MAX_LAG
LAG = "SELECT count(pg_logical_emit_message(false, 'lag', repeat('x', 1 << 20))) " \
      "FROM generate_series(1, 20)"


def hold(node, what, sig):
    """Stops or continues all of a node, its server without its agent, or its postmaster alone."""
    if what == "node":
        freeze(node, sig)
        return
    postmaster = node.postmaster()
    postmaster.kill(sig)  # first, so that it forks no more
    for pid in labs.descendants(postmaster.pid) if what == "server" else []:
        labs.Process(pid).kill(sig)


@only_full
@balancing
def a_frozen_standby_stops_neither_writes_nor_reads(run, lab):
    """SIGSTOP: it accepts connections and says nothing. Pgpool opens one to each attached server
    for each new session, so new sessions wait until it is detached; that must come soon."""
    g = lab.gateways[0]
    for what in ("node", "postmaster", "server"):
        standby = others(lab, lab.wait_healthy())[0]
        for gateway in lab.gateways:
            gateway.wait_right()
        t = lab.traffic(g.ip)
        t.wait("W", labs.boottime_ns())
        t.wait("R", labs.boottime_ns(), host=standby.ip)
        begun = labs.boottime_ns()
        hold(standby, what, signal.SIGSTOP)
        fresh = lab.traffic(g.ip, writers=1, readers=1)
        try:
            write = (int(fresh.wait("W", begun)[2]) - begun) / 1e6
            read = (int(fresh.wait("R", begun)[2]) - begun) / 1e6
            for gateway in lab.gateways:
                labs.wait_for("it to be detached", lambda x=gateway: not x.is_attached(standby), 30)
            let_go = labs.boottime_ns()
            for kind in "WR":
                t.wait(kind, let_go)
                fresh.wait(kind, let_go)
            # hapool repairs what it takes for wrong after 5 s
            labs.holds_for("it stays detached while it is frozen",
                           lambda: not any(x.is_attached(standby) for x in lab.gateways), 7)
        finally:
            hold(standby, what, signal.SIGCONT)
        gaps = {name: t.gap_ms(kind, begun) for name, kind in (("write", "W"), ("read", "R"))}
        run.note(f"{what}: a new session writes after {write:.0f} ms, reads after {read:.0f} ms; "
                 + ", ".join(f"longest {name} gap {ms:.0f} ms" for name, ms in gaps.items()))
        lab.wait_healthy()
        labs.wait_for("it to be attached again", lambda: g.is_attached(standby), 30, every=0.1)
        audit(lab, t, fresh)


@only_full
@balancing
def a_standby_that_lags_serves_no_reads_until_it_caught_up(run, lab):
    """It streams, and replays nothing. Pgpool's own columns do not show it."""
    g = lab.gateways[0]
    p = lab.wait_primary()
    standby = others(lab, p)[1]
    t = lab.traffic(g.ip)
    t.wait("R", labs.boottime_ns(), host=standby.ip)
    standby.sql("SELECT pg_wal_replay_pause()")
    try:
        labs.wait_for("its replay to pause", lambda: standby.sql(
            "SELECT pg_get_wal_replay_pause_state()") == "paused", 20)
        begun = labs.boottime_ns()
        p.sql(LAG)
        labs.wait_for("the agents to see how far it is behind", lambda: any(
            m["address"] == standby.ip and m["replay_lag"] > MAX_LAG
            for m in p.status()["members"]), 5)
        for gateway in lab.gateways:
            labs.wait_for("it to be detached", lambda x=gateway: not x.is_attached(standby), 40,
                          every=0.1)
        let_go = labs.boottime_ns()
        run.note(f"detached {(let_go - begun) / 1e9:.1f} s after it fell behind; "
                 f"show pool_nodes: {g.sql('SHOW POOL_NODES').splitlines()}")
        # hapool repairs what it takes for wrong after 5 s
        labs.holds_for("it streams and stays detached", lambda: standby.is_streaming()
                       and not any(x.is_attached(standby) for x in lab.gateways), 7)
        late = [w for w in t.lines("R", let_go + 10**9) if w[3] == standby.ip]
        check(not late, f"reads went to it: {late[:3]}")
        t.wait("R", let_go)
        t.wait("W", let_go)
    finally:
        standby.sql("SELECT pg_wal_replay_resume()")
    labs.wait_for("it to catch up", lambda: int(p.sql(
        "SELECT max(pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn)) FROM pg_stat_replication")
        .split(".")[0]) < 1 << 20, 60, every=0.02)
    caught_up = labs.boottime_ns()
    for gateway in lab.gateways:
        labs.wait_for("it to be attached again", lambda x=gateway: x.is_attached(standby), 30)
    run.note(f"attached {(labs.boottime_ns() - caught_up) / 1e6:.0f} ms after it caught up")
    t.wait("R", labs.boottime_ns(), host=standby.ip)
    audit(lab, t)


# ---- gateways that fail ----

@on_both
def a_gateway_restarted_in_the_middle_and_one_that_no_agent_reaches(run, lab):
    """One is killed and started during a failover; of the other hapool alone repairs."""
    g, quiet = lab.gateways
    deafen(quiet)
    old = lab.wait_primary()
    t = lab.traffic(g.ip)
    also = lab.traffic(quiet.ip)
    t.wait("W", labs.boottime_ns())
    also.wait("W", labs.boottime_ns())
    begun = labs.boottime_ns()
    old.power_off()
    g.power_off()
    g.start()
    new = lab.wait_successor(old)
    t.wait("W", begun, host=new.ip)
    also.wait("W", begun, host=new.ip)
    g.wait_right()
    quiet.wait_right()
    followed = rf"hapool: (repair:|follow: .*\b{re.escape(new.ip)}\b)"
    labs.wait_for("the gateway to log the change", lambda: re.search(followed, quiet.log_text()))
    quiet.wait_well()

    def is_unreached():  # a new Raft leader knows it when its first session has timed out
        view = lab.views()[1].get(quiet.ip, {})
        return not view.get("is_reached") and view.get("rule") == 420
    labs.wait_for("hactl gateway to miss it", is_unreached, 30, saw=lab.views)
    hear(quiet)
    labs.wait_for("the agents to reach it again",
                  lambda: lab.views()[1].get(quiet.ip, {}).get("is_reached"), 30)
    old.start()
    lab.wait_healthy()
    audit(lab, t, also, may_lose=in_flight(lab))


@sharing
def the_status_says_when_one_gateway_serves_or_none(_run, lab):
    def wait_told(text, serving):
        def said():
            return lab.hactl("status").stdout
        labs.wait_for(f"the status to say {text!r}", lambda: text in said(), 60, 0.3, saw=said)
        check(text in lab.hactl("doctor").stdout, "the doctor does not say it")
        check(metric(lab, "hawser_gateways_serving") == serving, "the metric differs")
    labs.wait_for("both to serve", lambda: metric(lab, "hawser_gateways_serving") == 2, 60, 0.3)
    labs.wait_for("two to be enough", lambda: not re.search("(Only one|No) Pgpool-II gateway",
                                                            lab.hactl("status").stdout))
    lab.gateways[0].stop_agent()
    wait_told("Only one Pgpool-II gateway is working", 1)
    lab.gateways[1].stop_agent()
    wait_told("No Pgpool-II gateway can connect", 0)
    for g in lab.gateways:
        g.start()


@only_full
@sharing
def a_gateway_on_the_side_of_the_minority(_run, lab):
    """Cut off together with the old primary: its writes end with the lease, and it comes back."""
    g, alone = lab.gateways
    old = lab.wait_primary()
    t = lab.traffic(g.ip, watch=True)
    also = lab.traffic(alone.ip)
    also.wait("W", labs.boottime_ns())
    majority = [n for n in lab.everybody if n not in (old, alone)]
    begun = labs.boottime_ns()
    lab.cut(old, majority)
    lab.cut(alone, majority)
    new = lab.wait_successor(old)
    opened = t.wait_opened(new, begun)
    t.wait("W", opened, host=new.ip)
    check(not [w for w in also.lines("W", opened)], "the minority's gateway took a write")
    lab.heal()
    lab.wait_healthy()
    alone.wait_right()
    also.wait("W", labs.boottime_ns(), host=new.ip)
    audit(lab, t, also)


@only_full
@sharing
def the_name_of_the_gateways_is_resolved_again(_run, lab):
    """tasks.pgpool of Swarm: a task that goes is forgotten, one that comes is seen."""
    g = lab.gateways[1]
    check(set(lab.views()[1]) == set(lab.named), f"known are {set(lab.views()[1])}")
    lab.name_gateways([a for a in lab.named if a != g.ip])
    labs.wait_for("the agents to forget it", lambda: g.ip not in lab.views()[1], 30)
    lab.name_gateways(lab.named)
    labs.wait_for("the agents to see it again",
                  lambda: lab.views()[1].get(g.ip, {}).get("is_right"), 30)


@only_full
@sharing
def a_wrong_pcp_password_is_said_once_and_shown(_run, lab):
    """One clear line, a status field; and it is well again when the password is."""
    g = lab.gateways[1]
    lab.secret_file("other_pcp", "another 9f3k-Qx7-2mzp\n")
    g.power_off()
    g.start(PCP_PASSWORD_FILE=f"{lab.dir}/secrets/other_pcp")
    view = labs.wait_for("the refusal to be seen", lambda: lab.views()[1].get(g.ip, {}).get(
        "is_password_refused") and lab.views()[1][g.ip], 60)
    check(view["rule"] == 421 and not view["is_right"], f"{view}")
    shown = lab.hactl("gateway")
    check(shown.returncode == 1 and "(PCP) refuses the password" in shown.stdout, shown.stdout)
    leader = next(n for n in lab.nodes if n.init and n.status()["raft"]["is_ready"])
    said = [x for x in leader.log_text().splitlines()
            if f"{g.ip}: Pgpool's control port (PCP) refuses" in x]
    check(len(said) == 1, f"it was said {len(said)} times: {said[:3]}")
    lab.secret_file("other_pcp", gateways.PCP + "\n")  # hapool sees that the file changed
    labs.wait_for("the password to be taken",
                  lambda: lab.views()[1].get(g.ip, {}).get("is_right"), 60)
    check("reload:" in g.log_text(), "hapool did not say that it read it again")
    g.power_off()
    g.start(PCP_PASSWORD_FILE=None)


@only_full
def a_member_that_joins_becomes_a_node_of_the_running_gateway(run):
    """Three become four: without a restart of Pgpool, behind the nodes that it has; and three
    again: it stays a node, detached. On SIGTERM hapool ends with Pgpool, by itself."""
    lab = new_lab(run, nodes=4, gateways=1, pgpool_env=gateways.BALANCED)
    run.labs.append(lab)
    lab.up()
    three, fourth = lab.nodes[:3], lab.nodes[3]
    lab.first = three
    members.redeploy(lab, three)
    members.wait_members(lab, three)
    g = lab.gateways[0]
    g.start()
    labs.wait_for("three nodes to be attached",
                  lambda: all(g.is_attached(n) for n in three), 60)
    lab.create_ledger()
    pids, before = labs.children(g.agent.pid), list(g.nodes())
    pgpool = [labs.Process(p) for p in pids]
    t = lab.traffic(g.ip)
    t.wait("W", labs.boottime_ns())
    begun = labs.boottime_ns()
    members.redeploy(lab, lab.nodes)
    members.wait_members(lab, lab.nodes)
    labs.wait_for("the fourth to be attached", lambda: g.is_attached(fourth), 60)
    t.wait("R", begun, host=fourth.ip)
    check(list(g.nodes()) == [*before, fourth.ip], f"numbers moved: {before} {g.nodes()}")
    check("member:" in g.log_text(), "hapool did not say so")
    members.redeploy(lab, three)
    members.wait_members(lab, three)
    labs.wait_for("the fourth to be detached", lambda: not g.is_attached(fourth), 60)
    check(list(g.nodes()) == [*before, fourth.ip], f"numbers moved: {before} {g.nodes()}")
    t.wait("W", labs.boottime_ns())
    check(pids and labs.children(g.agent.pid) == pids, "Pgpool was restarted")
    t.stop()
    g.stop_agent(20)
    check("hapool: end: Pgpool-II" in g.log_text(), "hapool did not wait for Pgpool")
    labs.wait_for("the read port's Pgpool to end too", lambda: not any(p.alive() for p in pgpool))
    audit(lab, t, refused=len(t.lines("w")))  # a restart of its server cuts a session at any word


WRONG_SETTINGS = ("child_live_time=5", "child_life_time=soon", "child_life_time=-5", "ssl=off",
                  "Max_Pool=2", "sr_check_password=hUsH", "backend_hostname0=10.0.0.1",
                  "log_statement=no", "write_function_list=f(", "write_function_list=a' ssl='off",
                  "write_function_list=a\\", "write_function_list=a\nssl=off", "log_statement",
                  "disable_load_balance_on_write=never", "log_min_messages=fatal|nothing=1")


@scenario
def a_wrong_environment_is_refused_by_name(run):
    """Each wrong variable by its name; nothing is started."""
    lab = new_lab(run, gateways=1)
    run.labs.append(lab)
    lab.up()
    g = lab.gateways[0]
    good = g.full_env()
    for name, value in (("PRIMARY_IP", ""), ("PRIMARY_IP", "db1"), ("REPLICAS_IP", "10.0.0.x"),
                        ("REPLICAS_IP", lab.primary_ip), ("PGPOOL_PORT", "0"),
                        ("PCP_PASSWORD_FILE", "/nowhere"), ("HA_POOLER_SECRET_FILE", "/dev/null"),
                        ("PGPOOL_USERS_FILE", "/nowhere"), ("PCP_USER", "a:b"),
                        ("PGPOOL_NUM_INIT_CHILDREN", "many"), ("HAPOOL_PGPOOL", "/bin/false"),
                        ("PCP_PASSWORD", "hUsH"), ("HA_POOLER_SECRET", "hUsH"),
                        ("HA_POOLER_SECRET_FILE", ""), ("PCP_PASSWORD_FILE", ""),
                        ("PGPOOL_LOAD_BALANCE", "no"), ("PGPOOL_DRAIN_MS", "soon"),
                        ("PGPOOL_PORT", "9898"), ("PGPOOL_HBA", "host all all all password"),
                        *[("PGPOOL_CONF", text) for text in WRONG_SETTINGS]):
        done = labs.run("env", "-i", *[f"{k}={v}" for k, v in {**good, name: value}.items()],
                        lab.hapool, "--check", check=False)
        check(done.returncode == 1 and name in done.stderr, f"{name}={value}: {done.stderr}")
        check("hUsH" not in done.stderr, "the secret is in the message")
    done = labs.run("env", "-i", *[f"{k}={v}" for k, v in good.items()], lab.hapool, "--check")
    check("3 servers" in done.stdout, done.stdout)
