"""A session through a gateway gets the results, errors and notices of a direct session.

The exceptions are those of docs/reference/gateway-differences.md.
"""
import contextlib
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import bouncers
from clusters import wait_settled
from corpus import CASES
from differential import DATABASE, PAGE, Comparison, address_of, connect, listed, ports_of
from gatewaylab import SHARED, freeze, new_lab, share
from gateways import APP, BALANCED, labs
from harness import check, only_full, wait_for


def shared(run):
    if SHARED["lab"] is None:
        lab = SHARED["lab"] = new_lab(run, gateways=1, bouncers=1, haproxies=1)
        lab.is_kept = False
        lab.up()
        lab.start()
        lab.comparison = Comparison(lab, seeds=range(60 if run.is_full else 4))
        lab.start_gateways()
        lab.ports = [p for g in lab.gateways + lab.bouncers + lab.haproxies for p in ports_of(g)]
        for port in lab.ports:
            lab.comparison.wait_leading(port)
    return SHARED["lab"]


def sharing(function):
    return share(shared, function)


@sharing
def each_port_answers_as_a_direct_session_does(run, lab):
    wrong = []
    for port in lab.ports:
        found = lab.comparison.unlisted(port)
        run.note("\n".join(found) or f"{port}: no difference but those of the manual")
        wrong += found
    check(not wrong, "\n".join(wrong))


def restart(pgpool, **env):
    pgpool.stop_agent()
    pgpool.start(**env)
    pgpool.wait_right()


@sharing
def each_difference_in_the_manual_exists(run, lab):
    wrong = []
    for port in lab.ports:
        found = lab.comparison.differences(port, listed(port), seconds=1)  # some hang
        wrong += [f"{name} at {port}" for name in listed(port) - found.keys()
                  if not (port.is_for_reads and CASES[name].needs_primary)]
        for name, text in found.items():
            run.note(f"{port}: {name} differs {text}")
    check(not wrong, f"{PAGE} lists what does not differ: {wrong}")


def tool(lab, address, name, *words):
    done = lab.client(f"{labs.BIN}/{name}", "-h", address.host, "-p", str(address.port), "-U",
                      "app", *words, timeout=60, env={**os.environ, "PGPASSWORD": APP})
    return re.sub(r"(?m)^\\(un)?restrict .*", "", done.stdout + done.stderr)  # a random key


@only_full
@sharing
def postgresqls_tools_copy_a_database_through_each_port_that_keeps_sessions(_run, lab):
    direct = address_of(lab.comparison.primary)
    dump = ("pg_dump", "--no-unlogged-table-data")  # a standby has none
    original = tool(lab, direct, *dump, DATABASE)
    for port in lab.ports:
        if "session_state" in listed(port):
            continue
        copy = f"copy_{port.address.port}"
        # The jobs share a snapshot, and the sessions of a read port are on several standbys.
        jobs, target = ("-j1", direct) if port.is_for_reads else ("-j3", port.address)
        said = tool(lab, port.address, *dump, jobs, "-Fd", "-f", f"{lab.dir}/{copy}", DATABASE)
        said += tool(lab, target, "createdb", copy)
        said += tool(lab, target, "pg_restore", "-j3", "-d", copy, f"{lab.dir}/{copy}")
        check(tool(lab, direct, *dump, copy) == original, f"{port}: the copy differs")
        said += tool(lab, target, "dropdb", copy)
        check(not said, f"{port}: {said}")


# ---- trouble on another server: each is (how it begins, how it ends) ----

def restarted(node):
    return node.stop_agent, node.start


def frozen(node):
    def thaw():
        freeze(node, signal.SIGCONT)
        node.kill_agent(signal.SIGCONT)
    return lambda: freeze(node), thaw


def cut_off(node):
    return lambda: node.lab.cut_off(node), node.lab.heal


def lagging(node):
    return (lambda: node.sql("SELECT pg_wal_replay_pause()"),
            lambda: node.sql("SELECT pg_wal_replay_resume()"))


def open_transaction(port, victim):
    """On another server than the victim. Rejected sessions stay open, so that the next moves on."""
    with contextlib.ExitStack() as rejected:
        for _ in range(8):
            session = connect(port.address)
            session.value("BEGIN")
            if session.value(bouncers.SERVER) != victim.ip:
                if not port.is_for_reads:
                    session.value(f"INSERT INTO bystanders VALUES ({port.address.port})")
                return session
            rejected.callback(session.close)
    return None


def compare_during(lab, trouble, victim, ports, names):
    """The ports to the primary are compared while the trouble begins and while it ends. A read
    port first gets the time to give up the victim. Open transactions last through all of it."""
    comparison, (begin, end) = lab.comparison, trouble(victim)
    comparison.observe(n for n in lab.databases if n is not victim)
    bystanders = {port: wait_for(f"a transaction at {port}",
                                 lambda port=port: open_transaction(port, victim))
                  for port in lab.ports}

    def compare(reads):
        wrong = [text for port in ports if port.is_for_reads == reads
                 for text in comparison.unlisted(port, names)]
        check(not wrong, f"{victim.name} is {trouble.__name__}: " + "\n".join(wrong))

    def compare_beside(*steps):
        with ThreadPoolExecutor(1) as thread:
            compared = thread.submit(compare, reads=False)
            for step in steps:
                step()
            compared.result()

    def wait_given_up():
        for port in ports:
            if port.is_for_reads:
                comparison.wait_leading(port, without=victim)

    compare_beside(begin, wait_given_up)
    compare(reads=True)
    compare_beside(end, lambda: wait_settled(lab), lab.gateways[0].wait_right)
    for port, session in bystanders.items():
        try:
            session.value("SELECT count(*) FROM bystanders; COMMIT")
        except labs.NoAnswer as why:
            check(False, f"{victim.name} was {trouble.__name__}; a transaction at {port}: {why}")
        session.close()
    comparison.observe(lab.databases)


TROUBLES = (restarted, frozen, cut_off, lagging)
SAMPLE = ("prepared_write_skew", "snapshots", "row_security", "session_state", "pipeline",
          "copy_from", "listen")


@sharing
def trouble_on_a_standby_changes_no_answer_of_pgpool(_run, lab):
    for trouble, victim in zip(TROUBLES, lab.comparison.standbys * 2):
        compare_during(lab, trouble, victim, ports_of(lab.gateways[0]), SAMPLE)


@only_full
@sharing
def trouble_on_each_standby_changes_no_answer_at_any_port(_run, lab):
    for victim in lab.comparison.standbys:
        for trouble in TROUBLES:
            compare_during(lab, trouble, victim, lab.ports, CASES)


@sharing
def the_corpus_finds_what_balancing_breaks(run, lab):
    """Without weight on the primary, every session reads from a standby."""
    pgpool = lab.gateways[0]
    balanced = {**BALANCED, "PGPOOL_CONF": f"backend_weight{lab.comparison.primary.number - 1}=0"}
    broken = {"row_security", "reads_that_write", "serializable_role"}
    restart(pgpool, **balanced)
    found = lab.comparison.differences(ports_of(pgpool)[0], broken)
    for name, text in found.items():
        run.note(f"{name} differs {text}")
    check(found.keys() == broken, f"no difference in {broken - found.keys()}")
    restart(pgpool, **dict.fromkeys(balanced))
