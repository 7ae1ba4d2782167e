"""Switchover, failover, fencing: the primary dies, freezes, is cut off, hands over.

Synchronous commits would hide a broken fence or handover, so those are tried with is_sync=False.
"""
import os
import signal

from clusters import (labs, no_two_primaries_and_none_lost, raft_leader, type_what_status_says,
                      wait_settled)
from harness import check, only_full, scenario


def declare(lab, node):
    done = lab.hactl("declare", node.ip)
    check(done.returncode == 0, f"hactl declare: {done.stdout}{done.stderr}")


@scenario
def switchovers_in_a_row_lose_nothing(run):
    """Switchovers under 8 writers, the role going around: no acknowledged write is missing.
    Each costs one start of a server, and no other program."""
    lab = run.cluster(is_sync=False)
    w = run.writers(lab)
    before = {node: len(node.log_text()) for node in lab.nodes}
    for node in lab.nodes:
        node.exec("mount", "--bind", "/bin/false", f"{labs.BIN}/pg_controldata")
    n = 20 if run.is_full else 4
    outages = []
    for i in range(n):
        to = lab.nodes[(i + 1) % 3]
        at = labs.boottime_ns()
        try:
            declare(lab, to)
        finally:
            check(not any("pg_controldata" in node.log_text() for node in lab.nodes),
                  "pg_controldata was started")
        lab.wait_primary(to)
        w.wait_acks(labs.boottime_ns())
        outages.append(labs.outage_ms(w.acks(), at))
        lab.wait_healthy()
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    check(len({a.timeline for a in acks}) == n + 1, "a switchover without a new timeline")
    said = "".join(node.log_text()[at:] for node, at in before.items())
    check("ev=postgres_kill " not in said, "a standby was started to be killed")
    check(said.count("LOG:  starting PostgreSQL") <= n + said.count("rule=355 "),
          "a server was started in vain")
    run.note(f"{n} switchovers, {len(acks)} acknowledged, outage ms "
             + " ".join(f"{o:.0f}" for o in outages))


def handover_is_decided(node, before):
    said = node.log_text()[before:]
    return "rule=355 " in said or "ev=step_down " in said


@scenario
def a_successor_that_lacks_the_last_record_gets_no_reign(run):
    """Its WAL receiver hangs: the handover is called off, and done when it has caught up."""
    lab = run.cluster(nodes=2)
    n1, n2 = lab.nodes
    w = run.writers(lab)
    receiver = n2.process("walreceiver")
    receiver.kill(signal.SIGSTOP)
    at = labs.boottime_ns()
    w.wait_acks(at, host=n1.ip)
    before = len(n1.log_text())
    declare(lab, n2)
    labs.wait_for("n1 to hand over or to call it off", lambda: handover_is_decided(n1, before))
    receiver.kill(signal.SIGTERM)  # so that it takes nothing more from its socket when it wakes
    receiver.kill(signal.SIGCONT)
    lab.wait_primary(n2)
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    check("rule=355 " in n1.log_text(), "the handover was not called off")
    run.note(f"{len(acks)} acknowledged, {len([a for a in acks if a.sent > at])} of them after "
             "the receiver hung")


def fail_over(run, deed, undo=lambda lab: None, failover="auto", **more):
    """The primary's end by `deed`; another takes over; after `undo` all is well again. Returns the
    lab, all acknowledgements, when the deed was done, and the old primary's last one."""
    lab = run.cluster(failover=failover, **more)
    w = run.writers(lab)
    old = lab.wait_primary()
    at = labs.boottime_ns()
    deed(lab, old)
    done = labs.boottime_ns()  # a busy machine takes long to drop packets
    begun = labs.wait_for("another node to acknowledge writes",
                          lambda: [a for a in w.acks() if a.sent > at and a.host != old.ip], 60)
    w.wait_acks(begun[0].sent + 500_000_000)  # while the fault lasts: does the old one answer too?
    two = labs.two_primaries(w.acks())
    check(not two, "two primaries: " + "; ".join(two[:3]))
    undo(lab)
    lab.wait_healthy()
    check(lab.wait_primary() is not old, "the old primary took the role back")
    acks, gone = no_two_primaries_and_none_lost(w, lab, may_lose=lab.env.get("HA_SYNC") == "off")
    run.note(f"outage {labs.outage_ms(acks, at):.0f} ms, {len(acks)} acknowledged, "
             f"{len(gone)} lost")
    last = max(a.received for a in acks if a.host == old.ip)
    return lab, acks, done, last


@scenario
def postmaster_killed(run):
    """kill -9 of the primary's postmaster, auto: another takes over, nothing is lost."""
    lab, acks, _, _ = fail_over(run, lambda lab, n: n.kill_postmaster(),
                                env={"HA_LAST_MILE_MS": "60000"}, is_sync=False)
    check(not labs.lost(acks, lab), "acknowledged writes are lost")


@scenario
def postmaster_killed_under_declared_restarts_in_place(run):
    """kill -9 of the postmaster under `declared`: the same primary serves again."""
    lab = run.cluster(failover="declared")
    w = run.writers(lab)
    n1 = lab.wait_primary()
    server = n1.postmaster()
    of_it = [server, *map(labs.Process, labs.descendants(server.pid))]
    server.kill()
    labs.wait_for("its sessions to end", lambda: not any(p.alive() for p in of_it))
    w.wait_acks(labs.boottime_ns())
    check(lab.wait_primary() is n1, "the role moved without a declaration")
    lab.wait_healthy()
    no_two_primaries_and_none_lost(w, lab)


@scenario
def agent_killed(run):
    """kill -9 of the primary's agent: its PostgreSQL dies with it, another takes over."""
    def deed(_lab, n):
        p = n.postmaster()
        n.kill_agent()
        # Before its lease ends: of that it would die, too.
        labs.wait_for("PostgreSQL to die with its agent", lambda: not p.alive(), 3, most=7)
    fail_over(run, deed, undo=lambda lab: [n.start() for n in lab.nodes if not n.agent.alive()],
              lease_ms=8000)


@scenario
def node_powered_off(run):
    """Everything on the primary's node dies at once."""
    fail_over(run, lambda lab, n: n.power_off(),
              undo=lambda lab: [n.start() for n in lab.nodes if n.init is None])


def cut_holds(run, one_way, is_sync=False):
    """The cut primary stops within its lease; nobody answers before; it heals."""
    _, acks, at, last = fail_over(run, lambda lab, n: lab.cut(n, one_way=one_way),
                                  undo=lambda lab: lab.heal(), is_sync=is_sync)
    check(last - at <= 2_200_000_000,
          f"the cut primary acknowledged {(last - at) / 1e6:.0f} ms after the cut, lease 2000 ms")
    run.note(f"last acknowledgement of the cut primary: {(last - at) / 1e6:.0f} ms after the cut")
    return acks


@scenario
def primary_cut_off(run):
    """All packets between the primary and the others are dropped."""
    cut_holds(run, None)


@scenario
def a_new_installation_loses_nothing_in_a_partition(run):
    """The gateway still reaches the old primary."""
    cut_holds(run, None, is_sync=True)


@scenario
def primary_cut_off_one_way_out(run):
    """What the primary sends is dropped; it still hears everybody."""
    cut_holds(run, "out")


@only_full
def primary_cut_off_one_way_in(run):
    """What the primary should hear is dropped; everybody still hears it."""
    cut_holds(run, "in")


@scenario
def answers_that_come_late_make_no_lease(run):
    """Grants reach the primary's frozen agent; when it wakes, another reigns: they are void."""
    lab = run.cluster(lease_ms=4000, is_sync=False)
    n1, n2, _ = lab.nodes
    w = run.writers(lab)
    lab.cut(n1, one_way="in")  # a question each second gets out, and no answer in
    labs.let_pass(1.2)
    n1.kill_agent(signal.SIGSTOP)
    lab.heal()  # the answers arrive in the sockets of the frozen agent
    labs.let_pass(1.2)
    lab.cut(n1)  # and nothing of what comes after
    at = labs.boottime_ns()
    declare(lab, n2)
    w.wait_acks(at, host=n2.ip)
    woken = labs.boottime_ns()
    n1.kill_agent(signal.SIGCONT)
    labs.let_pass(4)
    late = [a for a in w.acks() if a.sent > woken and a.host == n1.ip]
    check(not late, f"two primaries: {len(late)} acknowledged under a lease of late answers")
    lab.heal()
    lab.wait_healthy()
    check(lab.wait_primary() is n2, "the old primary took the role back")
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@scenario
def declared_policy_promotes_nobody_by_itself(run):
    """A dead primary under `declared`: writes wait; a declaration promotes; the old one follows."""
    lab = run.cluster(is_sync=False)
    n1, n2, _ = lab.nodes
    w = run.writers(lab)
    lab.cut(n1)
    labs.wait_for("the cut primary to stop", lambda: not n1.is_writable(), 30)
    labs.let_pass(6)
    check(not lab.writable(), "somebody was promoted without a declaration")
    check("writes wait" in lab.hactl("leader").stderr + "".join(n.log_text() for n in lab.nodes),
          "nobody says that writes wait")
    declare(lab, n2)
    lab.wait_primary(n2)
    lab.heal()
    lab.wait_healthy()
    check(lab.wait_primary() is n2, "the old primary took the role back")
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@scenario
def the_status_says_how_to_have_a_primary_again(run):
    """`declared`, the primary dies, then the next one cannot start: what status says ends both."""
    lab = run.cluster(is_sync=False)
    n1 = lab.wait_primary()
    w = run.writers(lab)
    labs.wait_for("exit status 0 with a primary", lambda: lab.hactl("status").returncode == 0)
    n1.power_off()
    run.note(type_what_status_says(lab, ["No primary", n1.name, "does not respond", "switchover"]))
    second = lab.wait_primary()
    w.wait_acks(labs.boottime_ns())
    n1.start()
    wait_settled(lab)

    def drift():
        """The power failure may have left commits behind, which n1 then keeps."""
        return [d for d in second.status()["drift"] if not d.get("is_diverged")]
    labs.wait_for("the environments to be the only drift", lambda: [
        (d["name"], d["do"].rpartition(": ")[2]) for d in drift()
    ] == [(n1.name, f"hactl declare {second.ip}")], 30, saw=drift)
    lab.hactl("declare", second.ip, check=True)
    labs.wait_for("that advice to end it", lambda: not drift(), 30, saw=drift)
    control = f"{second.pgdata}/global/pg_control"
    server = second.postmaster()  # a checkpoint without that file ends it, too
    os.rename(control, f"{control}.away")
    server.kill()
    run.note(type_what_status_says(lab, ["No primary", second.name, "cannot be read", "\nRun: "]))
    third = lab.wait_primary()
    check(third is not second, "the role did not move")
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab, may_lose=True)


@scenario
def a_lone_primary_returns_by_the_steps_for_unreadable_data(run):
    lab = run.cluster(nodes=1)
    n1, = lab.nodes
    control, server = f"{n1.pgdata}/global/pg_control", n1.postmaster()
    os.rename(control, f"{control}.away")
    server.kill()
    labs.wait_for("the advice", lambda: "Restore the data" in lab.hactl("status").stdout, every=0.3)
    os.rename(f"{control}.away", control)
    if "restart its agent" in " ".join(lab.hactl("status").stdout.split()):
        n1.stop_agent()
        n1.start()
    lab.wait_primary(n1, seconds=20)


@scenario
def the_declared_successor_fetches_what_it_lacks(run):
    """The declared one lags behind another standby when the primary dies: it fetches first."""
    lab = run.cluster(failover="declared")
    n1, n2, n3 = lab.nodes
    w = run.writers(lab)
    lab.cut(n2, peers=[n1])  # n2 hears n3 still, but no more WAL from the primary
    labs.wait_for("n2 to fall behind", lambda: not n2.is_streaming(), 60)
    w.wait_acks(labs.boottime_ns())
    n1.power_off()
    lab.heal()
    labs.wait_for("Raft to have a leader", lambda: raft_leader(lab))  # the cut may have moved it
    declare(lab, n2)
    lab.wait_primary(n2)
    n1.start()
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    check("rule=366" in n2.log_text(), "it did not fetch")
    no_two_primaries_and_none_lost(w, lab)


@scenario
def two_members_replica_dies(run):
    """The replica's death does not stop writes, not even over a restart of the primary."""
    lab = run.cluster(nodes=2, failover="auto")
    n1, n2 = lab.nodes
    w = run.writers(lab)
    n2.power_off()
    at = labs.boottime_ns()
    labs.wait_for("writes to go on for 5 s",
                  lambda: [a for a in w.acks() if a.sent > at + 5_000_000_000], 30)
    gap = labs.outage_ms(w.acks(), at)
    run.note(f"writes stood still for {gap:.0f} ms")
    n1.power_off()
    n1.start()
    lab.wait_primary(n1)
    w.wait_acks(labs.boottime_ns())
    n2.start()
    lab.wait_healthy()
    no_two_primaries_and_none_lost(w, lab)


@scenario
def two_members_primary_dies(run):
    """The primary's death does not promote the replica of two, not even under `auto`."""
    lab = run.cluster(nodes=2, failover="auto")
    n1, n2 = lab.nodes
    w = run.writers(lab)
    n1.power_off()
    labs.holds_for("the replica of two is not promoted", lambda: not n2.is_writable(), 8)
    n1.start()
    lab.wait_primary(n1)
    lab.wait_healthy()
    w.wait_acks(labs.boottime_ns())
    no_two_primaries_and_none_lost(w, lab)


@scenario
def a_hand_promoted_replica_is_put_down(run):
    """pg_promote() by hand on a replica: it acknowledges nothing, and is rebuilt."""
    lab = run.cluster(is_sync=False)
    n2 = lab.nodes[1]
    w = run.writers(lab)
    n2.exec("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "psql", "-h",
            "/run/hawser", "-U", "postgres", "-c", "SELECT pg_promote()", check=False)
    labs.wait_for("the hand-promoted one to be stopped", lambda: "kill" in n2.log_text(), 30)
    lab.wait_healthy()
    acks, _ = no_two_primaries_and_none_lost(w, lab)
    check({a.host for a in acks} == {lab.nodes[0].ip}, "another server acknowledged writes")


@scenario
def agent_frozen(run):
    """SIGSTOP of the primary's agent: no acknowledgement after the lease; another takes over."""
    def deed(_lab, n):
        n.kill_agent(signal.SIGSTOP)

    def undo(lab):
        for n in lab.nodes:
            n.kill_agent(signal.SIGCONT)
    _, _, at, last = fail_over(run, deed, undo, is_sync=False)
    check(last - at <= 2_200_000_000,
          f"acknowledged {(last - at) / 1e6:.0f} ms after the freeze, lease 2000 ms")
