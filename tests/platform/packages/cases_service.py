"""The units on three machines: what systemd does to an agent, and what it keeps it from doing."""
import re
import signal
import time

from harness import ROOT, check, only_full, read
import clusters
import debs
import packageslab as frame
import lab as labs

CONF = "/etc/hawser/hawser.env"
LEASE_S, LAPSE_S, MARGIN_S = 2, 5, 10  # the default, frame.SETTINGS, WatchdogSec=
CAPABILITIES = {"CHOWN": 0, "DAC_OVERRIDE": 1, "FOWNER": 3, "KILL": 5, "SETGID": 6, "SETUID": 7,
                "IPC_LOCK": 14, "SYS_NICE": 23}


def status_of(process, field):
    return re.search(rf"^{field}:\s*(\w+)", read(f"/proc/{process.pid}/status"), re.M)[1]


@only_full
def the_page_leads_to_a_cluster_next_to_debians_own(run):
    """Its commands, from apt-get to a switchover; the cluster `main` runs on, untouched."""
    lab = run.three()
    first, second, _ = lab.nodes
    check("Ready for a failover" in first.says(debs.blocks("5.")[1]), "not ready")
    for machine in lab.nodes:
        labs.wait_for("the gateway", lambda m=machine: m.shell(
            "hawser-node exec pg_isready -h 127.0.0.1 -p 6434 -d postgres",
            is_checked=False).returncode == 0)
        check("6434" in machine.says("nft list table inet hawser_hawser"), "the port is open")
    check("hello" in first.says(debs.blocks("6.")[0]), "no row comes through the gateway")
    check(first.sql("SHOW server_encoding") == "UTF8", "the encoding is not UTF8")
    first.shell(debs.blocks("7.")[0])
    check(frame.whole(lab) is second, "the primary has not moved")
    labs.wait_for("systemd to show the roles", lambda: [
        m.unit("StatusText") for m in (first, second)] == ["not the primary", "primary"])
    ask = "runuser -u postgres -- psql -XAt -p {} -c 'SHOW data_directory' 2>/dev/null"
    check(second.says(ask.format(5433)).endswith("/main"), "Debian's cluster does not answer")
    check(second.says(ask.format(5432)).endswith("/data"), "the socket is not Hawser's")
    check(second.ip in first.says("runuser -u nobody -- hactl leader").splitlines(),
          "another user cannot read")
    first.refuses(f"runuser -u nobody -- hactl switchover {first.ip}", "SECRET")


@only_full
def wrong_files_are_named_and_restart_nothing(run):
    """hawser.env, a secret, Debian's data directory: the line or the file, and what is allowed."""
    machine = run.three().nodes[2]
    before = machine.unit("InvocationID")
    n = int(machine.says(f"cp {CONF} sound; wc -l <{CONF}")) + 1
    for line, text in (("HA_PAUSE_MS 1", f"hawser.env:{n}: invalid line"),
                       ('HA_PAUSE_MS="1', f"hawser.env:{n}: HA_PAUSE_MS: the quote is not"),
                       ("HA_SYNC=off", f"hawser.env:{n}: HA_SYNC is also set in line"),
                       (f"PGDATA=/var/lib/postgresql/{labs.PG_MAJOR}/main/", "Debian's cluster"),
                       ("HA_PAUSE_MS=$(touch /run/ran)", "HA_PAUSE_MS=$(touch"),
                       ("PGBACKREST_REPO1_CIPHER_PASS=x", "every user can read this file"),
                       ("HA_FAILOVR=auto", "did you mean HA_FAILOVER")):
        machine.shell(f"cat sound - >{CONF}", input=f"{line}\n")
        machine.refuses("hawser-node restart", text)
    machine.shell(f"test ! -e /run/ran; cat sound - >{CONF}; hactl leader", input="a wrong line\n")
    machine.shell(f"cat sound - >{CONF}", input="POSTGRESQL_CONF=cluster_name=a\\|b\n")
    check(machine.says("hawser-node exec printenv POSTGRESQL_CONF") == "cluster_name=a\\|b",
          "a backslash is lost")
    machine.shell(f"cp sound {CONF}")
    machine.refuses("hawser-node secrets", "nothing was created")
    check(machine.unit("InvocationID") == before, "the agent was restarted")


@only_full
def the_service_may_do_what_the_container_may(run):
    """The stack's capabilities; SQL writes only where data belong; a reload changes no right."""
    lab = run.three()
    machine = lab.nodes[0]
    stack = re.search(r"cap_add: \[(.*)\]", read(f"{ROOT}/deploy/stack.yml"))[1].split(", ")
    agent, = machine.named("haagent")
    check(int(status_of(agent, "CapBnd"), 16) == sum(1 << CAPABILITIES[c] for c in stack),
          f"the capabilities are not those of the stack: {status_of(agent, 'CapBnd')}")
    check(int(status_of(machine.named("postgres")[0], "CapEff"), 16) == 0, "PostgreSQL has some")
    check(machine.metric("hawser_loop_priority") == machine.metric("hawser_memory_locked") == 1,
          "the unit keeps the agent from its priority, or from locking its memory")
    machine.shell("install -d -o postgres /srv/open /opt/open")
    for program, works in (("touch /srv/open/file", True), ("touch /opt/open/file", False),
                           ("cat /etc/hawser/secrets/ha_secret", False)):
        done = machine.sql(f"COPY (SELECT WHERE false) TO PROGRAM '{program}'", check=False)
        check((done is not None) == works, f"SQL runs `{program}`: {not works}")
    rights = "stat -c '%U %G %a' /run/hawser /run/hawser/fence"
    before = machine.says(rights)
    machine.shell("systemctl reload hawser-agent hawser-pgbouncer")
    machine.wait_logged("info ev=secrets ")
    check(machine.says(rights) == before, f"a reload changed {before} to {machine.says(rights)}")
    units = "hawser-{agent,restart,pgbouncer,pgpool}.service"
    said = machine.says(f"systemd-analyze verify --man=no {units}")  # of Debian's units, too
    check("hawser" not in said, said)
    run.note(machine.says("systemd-analyze security hawser-agent | tail -n 1"))


@only_full
def a_primary_that_is_stopped_or_shut_down_hands_over(run):
    """systemctl stop, then a shutdown of the machine: another one writes before it is back."""
    lab = run.three()
    first = lab.nodes[0]
    writers = run.writers(lab)
    for stop, start in ((lambda: first.shell("systemctl stop hawser-agent"),
                         lambda: first.shell("systemctl start hawser-agent")),
                        (first.shut_down, first.power_on)):
        stop()
        # Under `declared` only a handover makes another member the primary.
        labs.wait_for("a successor", lambda: any(m.is_writable() for m in lab.nodes[1:]), 20)
        start()
        check(frame.whole(lab) is first, "the declared primary has not got its role back")
    clusters.no_two_primaries_and_none_lost(writers, lab)


@only_full
def nothing_outlives_a_killed_agent(run):
    """Not even a server with a frozen guardian. The next agent goes on, after a power cut too."""
    lab = run.three()
    first = lab.nodes[0]
    writers = run.writers(lab)
    servers = first.named("postgres")
    first.named("haguard")[0].kill(signal.SIGSTOP)
    first.named("haagent")[0].kill()
    labs.wait_for("the end of its server", lambda: not any(p.alive() for p in servers), 20)
    writers.wait_acks(labs.boottime_ns(), seconds=120)
    lab.nodes[1].wait_logged("ev=peer_death")  # the death certificate, from ExecStopPost=
    check("ev=orphans" not in first.log_text(), "systemd left the server to the next agent")
    frame.whole(lab)
    first.power_off()
    said = labs.wait_for("advice", lambda: re.search(
        r"on that machine: ([^)]*)\)", lab.nodes[1].says("hactl status || true")), every=0.5)
    check(said[1] == "systemctl start hawser-agent", f"the advice is: {said[1]}")
    first.power_on()
    frame.whole(lab)
    clusters.no_two_primaries_and_none_lost(writers, lab)


@only_full
def the_watchdog_waits_for_the_lease_and_its_lapse(run):
    """A frozen agent is killed, but not before its server is; the fence does not wait for that."""
    lab = run.three()
    first = lab.nodes[0]
    writers = run.writers(lab)
    restarts = [m.unit("NRestarts") for m in lab.nodes[1:]]
    agent, = first.named("haagent")
    agent.kill(signal.SIGSTOP)
    frozen_ns, frozen = labs.boottime_ns(), time.monotonic()
    labs.wait_for("the watchdog", lambda: not agent.alive(), 3 * (LEASE_S + LAPSE_S + MARGIN_S))
    took, killed_ns = time.monotonic() - frozen, labs.boottime_ns()
    run.note(f"killed after {took:.1f} s")
    # Its last sign of life is up to two seconds older than the freeze.
    check(took > LEASE_S + LAPSE_S + MARGIN_S - 3, f"killed too early, after {took:.1f} s")
    writers.wait_acks(killed_ns, seconds=120)
    late = [a for a in writers.acks() if frozen_ns + (LEASE_S + 0.2) * 1e9 < a.sent < killed_ns]
    check(not late, f"{len(late)} writes were acknowledged without a lease")
    check("Watchdog timeout" in first.log_text(), "something else ended the agent")
    frame.whole(lab)
    check([m.unit("NRestarts") for m in lab.nodes[1:]] == restarts, "a sound agent was killed")
    check(first.unit("NRestarts", "hawser-pgbouncer") == "0", "a sound gateway was killed")
    clusters.no_two_primaries_and_none_lost(writers, lab)
