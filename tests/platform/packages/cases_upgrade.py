"""Packages come and go: upgrades under writers, and a purge."""
import re
import shutil

from harness import check, only_full
import clusters
import debs
import packageslab as frame
import lab as labs
import machines


def wait_restarted(machine, before):
    labs.wait_for(f"{machine.name} to restart", lambda: machine.unit("InvocationID") != before and
                  machine.unit("ActiveState", "hawser-restart") == "inactive", 240, every=1)


def absences(lab, since):
    """(from, to, name) in seconds: from the order to stop until the next agent has started."""
    found = []
    for machine in lab.nodes:
        log = machine.says(f"journalctl -q -o short-unix --since @{since} -u hawser-agent")
        # A stand-in that hands back finds a newer fence for its standby, and ends by itself.
        times = re.findall(r"^([\d.]+) .*(?:: (?:Stopping|Started) hawser-agent|ev=fence_replaced)",
                           log, re.M)
        check(len(times) == 2, f"{machine.name} was not restarted exactly once: {times}")
        found.append((*map(float, times), machine.name))
    return sorted(found)


def all_at_once(run, lab, commands):
    """Every member restarts once, no two at a time, and nothing is lost. -> what they said"""
    before = [m.unit("InvocationID") for m in lab.nodes]
    writers = run.writers(lab)
    since, at = lab.nodes[0].says("date +%s.%6N"), labs.boottime_ns()
    said = frame.on_all(lab, commands)
    for machine, invocation in zip(lab.nodes, before):
        wait_restarted(machine, invocation)
    away = absences(lab, since)
    check(all(a[1] < b[0] for a, b in zip(away, away[1:])), f"two were away at once: {away}")
    frame.whole(lab)
    writers.wait_acks(labs.boottime_ns())
    acks, _ = clusters.no_two_primaries_and_none_lost(writers, lab)
    run.note(f"longest pause of direct writers: {labs.outage_ms(acks, at, within_s=900):.0f} ms")
    return said


def versions(machine):
    return [m["version"].endswith("-next") for m in machine.status()["members"]]


@only_full
def members_that_restart_at_the_same_moment_take_turns(run):
    """A changed hawser.env, and `hawser-node restart` on all three at once."""
    lab = run.three()
    frame.on_all(lab, "echo HA_KEEP_OLD=1 >>/etc/hawser/hawser.env")
    said = all_at_once(run, lab, debs.blocks("Changing")[0])
    check(all("back in service" in text and "cannot log in" not in text for text in said), said)


@only_full
def a_minor_version_of_postgresql_comes_by_apt(run):
    """On all three at once. The servers restart one by one; a package that is not run does not."""
    lab = run.three()
    before = lab.nodes[0].sql("SHOW server_version")
    all_at_once(run, lab, f"apt-get install --reinstall {machines.NEWER}/*.deb")
    wanted = lab.nodes[0].says(f"dpkg-deb --field {machines.NEWER}/*.deb Version")
    for machine in lab.nodes:
        check(wanted in machine.sql("SHOW server_version"), f"{machine.name} runs another version")
    run.note(f"from {before} to {wanted}")
    check("restart" not in lab.nodes[0].says("dpkg-trigger --by-package dpkg /usr/lib/postgresql;"
                                             "dpkg --triggers-only --pending"),
          "a restart although nothing that runs was replaced")


@only_full
def an_upgrade_waits_for_a_member_and_can_be_taken_back(run):
    """The next version on the primary while a standby is away; mixed versions; the way back."""
    lab = run.three()
    first, second, third = lab.nodes
    writers = run.writers(lab)
    before = first.unit("InvocationID")
    third.shell("systemctl stop hawser-agent")
    first.give(debs.files(run.packages(is_next=True)))
    first.shell(debs.blocks("Upgrades")[0])
    first.wait_logged(f"not in service: {third.ip}", seconds=60)
    waits = f"delaying the restart of {first.name}: not in service: {third.ip}"
    labs.wait_for("the status of another machine to show it",
                  lambda: waits in second.says("hactl status || true"), 60, every=1)
    writers.wait_acks(labs.boottime_ns(), first.ip)
    check(first.unit("InvocationID") == before, "restarted although the majority needed it")
    third.shell("systemctl start hawser-agent")
    wait_restarted(first, before)
    frame.whole(lab)
    check("Restart waits" not in second.says("hactl status || true"), "the wait is still shown")
    check(versions(second) == [True, False, False], f"the versions are {versions(second)}")
    for machine, primary in ((first, second), (third, first)):  # each version's hactl
        machine.shell(f"hactl switchover {primary.ip}")
        check(frame.whole(lab) is primary, f"{primary.name} is not the primary")
    before = first.unit("InvocationID")
    first.give(debs.files(run.packages()))
    first.shell(debs.blocks("Upgrades")[1])
    wait_restarted(first, before)
    frame.whole(lab)
    check(not any(versions(second)), "the old version is not back")
    clusters.no_two_primaries_and_none_lost(writers, lab)


@only_full
def a_purge_deletes_no_data(run):
    """Of the primary, with PostgreSQL's packages. Installed again, it goes on with its data."""
    lab = run.three()
    first = lab.nodes[0]
    writers = run.writers(lab)
    kept = "ls -i /var/lib/postgresql/data/PG_VERSION /var/lib/hawser/key /etc/hawser/secrets/*"
    before = first.says(f"cp /etc/hawser/hawser.env .; {kept}")
    said = first.says(debs.blocks("Removing")[0])
    check("were not removed: the database" in said, f"it does not say what stays: {said}")
    check(not first.processes() and not first.processes("hawser-pgbouncer"), "something still runs")
    lab.wait_successor(first, 20)
    first.shell(f"apt-get purge postgresql-{labs.PG_MAJOR}; test ! -e /etc/hawser/hawser.env;"
                "! find /etc/systemd -name 'hawser*' | grep .")
    check(first.says(kept) == before, "data, state or secrets are gone")
    first.give(debs.files(run.packages()))
    first.shell(f"apt-get install {machines.NEWER}/*.deb\n{''.join(debs.blocks('2.'))}"
                f"cp hawser.env /etc/hawser/\n{debs.blocks('5.')[0]}")
    check(frame.whole(lab) is first, "it is not the primary again")
    check(first.says(kept) == before, "its data were replaced")
    clusters.no_two_primaries_and_none_lost(writers, lab)


@only_full
def a_machine_with_a_new_disk_is_rebuilt(run):
    """Steps 2, 3 and 5 under its old address, with the secrets of another machine."""
    lab = run.three()
    first, _, third = lab.nodes
    writers = run.writers(lab)
    third.power_off()
    shutil.rmtree(third.dir)
    third.power_on()
    third.give(debs.files(run.packages()))
    third.shell("".join(debs.blocks("2.")) + f"scp -pr {first.ip}:/etc/hawser /etc/\n"
                + debs.blocks("5.")[0])
    frame.whole(lab)
    clusters.no_two_primaries_and_none_lost(writers, lab)
    check(int(third.sql("SELECT count(*) FROM hawser_ledger")) > 0, "it has no data")


@only_full
def an_upgrade_of_all_machines_costs_a_gateways_client_no_error(run):
    """apt on all three at once, under pgbench through PgBouncer; then the level is raised."""
    lab = run.three()
    first = lab.nodes[0]
    level = first.status()["level"]["in_force"]
    first.sql("CREATE TABLE IF NOT EXISTS ticks ()")
    labs.write_private(f"{lab.dir}/tick.sql", "INSERT INTO ticks DEFAULT VALUES")
    # It ends at its first error, and does not connect again.
    client = lab.client_popen(f"{labs.BIN}/pgbench", "-n", "-h", first.ip, "-p", "6432", "-U",
                              "postgres", "-R", "10", "-T", "3600", "-f", f"{lab.dir}/tick.sql",
                              "postgres")

    def wait_tick():
        count = lab.primary().sql("SELECT count(*) FROM ticks")
        labs.wait_for("pgbench to write", lambda: client.poll() is not None or
                      lab.primary().sql("SELECT count(*) FROM ticks") != count)
        check(client.poll() is None, "the client of the gateway got an error")

    try:
        wait_tick()
        for machine in lab.nodes:
            machine.give(debs.files(run.packages(is_next=True)))
        said = all_at_once(run, lab, debs.blocks("Upgrades")[0])
        wait_tick()
    finally:
        client.kill()
    check(all(versions(first)), f"the versions are {versions(first)}")
    check("systemctl restart hawser-pgbouncer" in said[0], f"the gateway is not named: {said[0]}")
    first.shell("systemctl restart hawser-pgbouncer; grep -q ^PRIMARY_IP /etc/hawser/hawser.env")
    first.shell("hactl level release")
    labs.wait_for("the next level", lambda: all(
        m.status()["level"]["in_force"] == level + 1 for m in lab.nodes))
    # Now the version before would not start, so it does not get to replace a running agent.
    third = lab.nodes[2]
    before = third.unit("InvocationID")
    third.give(debs.files(run.packages()))
    third.shell(debs.blocks("Upgrades")[1])
    third.wait_logged("could not start with this configuration", seconds=60)
    check(third.unit("InvocationID") == before and third.is_streaming(), "it was restarted")
    frame.take_down()
