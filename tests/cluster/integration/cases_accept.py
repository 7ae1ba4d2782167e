"""A new primary is lost before any other server has its timeline.

Only asynchronous commits let a primary write alone, hence is_sync=False.
"""
import re
import shutil

from clusters import labs, no_two_primaries_and_none_lost
from harness import check, only_full
from cases_choice import cut_wal

REFUSED = 4


def lose_new_primary(run, write, **more):
    """n2 takes over from n1, serves no standby, writes, and loses its power."""
    lab = run.cluster(failover="auto", **more, is_sync=False)
    n1, n2, n3 = lab.nodes
    w = run.writers(lab)
    cut_wal(n2, n1)
    cut_wal(n2, n3)
    lab.hactl("switchover", n2.ip, check=True)
    write(lab, n2)
    n2.power_off()
    labs.run("ip", "netns", "exec", n2.ns, "nft", "flush", "ruleset")
    return lab, w


def pass_history_on(lab, primary):
    """As when they had connected, and not received its WAL yet."""
    for n in lab.nodes:
        if n is not primary:
            labs.run("cp", "-a", f"{primary.pgdata}/pg_wal/00000002.history", f"{n.pgdata}/pg_wal")


def write_much(lab, primary):
    """More than HA_MAX_LAG, and the other agents know it."""
    primary.sql("CREATE TABLE much AS SELECT generate_series(1, 100000)")
    end = primary.sql("SELECT pg_current_wal_flush_lsn()")
    for n in lab.nodes:
        labs.wait_for(f"{n.name} to know of {end}", lambda n=n: any(
            m["address"] == primary.ip
            and primary.sql(f"SELECT '{m['lsn']}'::pg_lsn >= '{end}'") == "t"
            for m in n.status()["members"]))


def accept_as_told(run, lab):
    """Types what the status says. -> the new primary"""
    name = labs.wait_for("the status to name a command", lambda: re.search(
        r"hactl accept (n\d+)", lab.hactl("status").stdout), every=0.5)[1]
    run.note(lab.hactl("status").stdout.split("\n\n")[0])
    shown = lab.hactl("accept", name)
    check(shown.returncode == REFUSED and "add --force" in shown.stderr, shown.stderr)
    check(not lab.writable(), "it was done without --force")
    run.note(shown.stderr + lab.hactl("accept", name, "--force", check=True).stdout)
    return lab.wait_primary(lab.node(name))


@only_full
def a_short_timeline_is_given_up_by_itself(run):
    """No more is lost than in any asynchronous failover."""
    lab, w = lose_new_primary(run, pass_history_on)
    logged = {n: len(n.log_text()) for n in (lab.nodes[0], lab.nodes[2])}
    at = labs.boottime_ns()
    w.wait_acks(at)
    run.note(f"outage {labs.outage_ms(w.acks(), at):.0f} ms")
    lab.nodes[1].start()
    lab.wait_healthy()
    check(not any(event in n.log_text()[start:] for n, start in logged.items()
                  for event in ("ev=postgres_kill ", "ev=step_down ")), "a promotion failed")
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@only_full
def an_operator_gives_up_a_timeline_and_takes_it_back(run):
    """Too much would be lost. Later the data that were given up are the only ones that are left."""
    lab, w = lose_new_primary(run, write_much, env={"HA_MAX_LAG": "1MB"})
    n1, n2, n3 = lab.nodes
    check(accept_as_told(run, lab).sql("SELECT to_regclass('much')") == "", "nothing was lost")
    lab.wait_healthy()
    for n in (n1, n3):
        n.power_off()
    for n in (n1, n3):
        shutil.rmtree(n.pgdata)
    lab.start()
    check(accept_as_told(run, lab) is n2, "n2 has the only data")
    lab.wait_healthy()
    check(n1.sql("SELECT count(*) FROM much") == "100000", "the rows of n2 are not back")
    no_two_primaries_and_none_lost(w, lab, may_lose=True)
    run.note(lab.hactl("history").stdout)
