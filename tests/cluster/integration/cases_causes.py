"""The status names the cause, and what it says to type works."""
import contextlib
import os
import re
import signal
from unittest import mock

from clusters import labs, wait_commits
from harness import check, let_pass, scenario, wait_for
from cases_seen import waiting_commit


def wait_status(lab, pattern):
    return wait_for(f"the status to say {pattern}",
                    lambda: re.search(pattern, lab.hactl("status").stdout), 60, every=0.3,
                    saw=lambda: lab.hactl("status").stdout)


def ignores_what_clients_say(standby):
    """Clients put the server's own sentences into its log: as names, and as messages."""
    server, logged = standby.postmaster(), len(standby.log_text())
    for text in ("SSL configuration was not reloaded",
                 "could not connect to the primary server: forged",
                 "requested WAL segment has already been removed"):
        for user in (f"FATAL:  {text}", f"x\nFATAL:  {text}"):
            standby.sql("SELECT", user=user, check=False)
        standby.sql(f"DO $$ BEGIN RAISE LOG '{text}'; END $$", "SET exit_on_error = on",
                    f"DO $$ BEGIN RAISE '{text}'; END $$", check=False)
        standby.wait_logged(f"postgres FATAL:  {text}")
        check("forged" not in str(standby.status()), "a client's text is in the status")
    let_pass(1)
    check(standby.metric("hawser_certificate_problem") == 0, "a client has raised the alarm")
    check(server.alive() and not re.search("rule=37[124] ", standby.log_text()[logged:]),
          "a client has started a rebuild")


@scenario
def a_standby_without_a_wal_sender_says_so(run):
    """Other clients take all WAL senders while it is stopped."""
    lab = run.cluster()
    primary = lab.wait_primary()
    standby = next(n for n in lab.nodes if n is not primary)
    standby.stop_agent()
    others = "SELECT count(*) FROM pg_stat_replication"
    wait_for("its sender to end", lambda: primary.sql(others) == "1")
    most = primary.sql("SHOW max_wal_senders")
    clients = []

    def take_one():
        if primary.sql(others) == most:
            return True
        clients.append(lab.client_popen(
            "sh", "-c", f"sleep 600 | {labs.PSQL} -X 'host={primary.ip} user=postgres "
            "dbname=postgres replication=database'"))
        return False
    try:
        wait_for("all senders to be taken", take_one, every=0.2)
        standby.start(POSTGRESQL_CONF="log_line_prefix='%u '")
        run.note(wait_status(
            lab, rf"Problem: {standby.name}: cannot replicate: .*max_wal_senders").string)
        ignores_what_clients_say(standby)
    finally:
        for client in clients:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(client.pid, signal.SIGTERM)
    wait_for("it to stream", standby.is_streaming)
    wait_for("the warning to end", lambda: not primary.status()["drift"])


@scenario
def commits_that_wait_are_the_first_line_and_its_command_ends_them(run):
    """HA_SYNC=quorum. The standby does not replay for remote_apply, and then it is off."""
    lab = run.cluster(nodes=2, witnesses=1, env={"HA_SYNC": "quorum"})
    primary, standby = lab.databases
    wait_commits(lab, "held")
    standby.sql("SELECT pg_wal_replay_pause()")
    psql, _ = waiting_commit(lab, primary, "SET synchronous_commit = remote_apply",
                             "CREATE TABLE a ()")
    said = wait_status(lab, rf"^Commits wait: .*{standby.name}: WAL replay is paused.*?: (.*)"
                            r"\n")
    run.note(said.string)
    standby.sql(said[1])
    check(psql.wait(timeout=60) == 0, "the commit failed")
    wait_status(lab, "^Writes work")

    standby.power_off()
    psql, _ = waiting_commit(lab, primary, "CREATE TABLE b ()")
    said = wait_status(lab, rf"^Commits wait: .*no response from {standby.name}\nAt risk.*\n"
                            rf"Start {standby.name} .*run: hactl (.*)")
    run.note(said.string)
    lab.hactl(*said[1].split(), check=True)
    check(psql.wait(timeout=60) == 0, "the commit failed")
    wait_status(lab, "asynchronous until a standby is available again")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    wait_for("its slot to be idle", lambda: primary.sql(
        "SELECT bool_and(NOT active) FROM pg_replication_slots") == "t")
    with mock.patch.dict(os.environ, lab.secrets_env("superuser")):
        check(re.search(r"ok +Slots", lab.hactl("doctor").stdout), "the member's slot is to go")


@scenario
def only_standbys_have_the_short_times_of_a_wal_receiver(run):
    """On a primary they would govern subscriptions. Asynchronous, so nothing else reloads."""
    lab = run.cluster(env={"HA_SYNC": "off", "HA_STANDBY_READS": "any"})
    old = lab.wait_primary()
    new = next(n for n in lab.nodes if n is not old)

    def wait_times(node, wanted):
        def times():
            return node.sql("SHOW wal_receiver_timeout", "SHOW wal_retrieve_retry_interval").split()
        wait_for(f"{node.name} to have {wanted}", lambda: times() == wanted, saw=times)

    wait_times(old, ["1min", "5s"])
    wait_times(new, ["5s", "200ms"])
    lab.hactl("switchover", new.name, check=True)
    wait_times(new, ["1min", "5s"])
    wait_times(old, ["5s", "200ms"])
    lab.hactl("settings", "set", "wal_receiver_timeout=10min", "--role", "primary", check=True)
    wait_times(new, ["10min", "5s"])
