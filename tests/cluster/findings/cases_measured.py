"""What doctor probes is a finding too, so that it reaches a phone."""
import glob

from advice import follow, wait_finding
from clusters import labs
from findingslab import cluster
from harness import Missing, check, scenario


@scenario
def connections_that_run_low_are_a_finding(run):
    lab, _ = cluster(run, nodes=1, env={"POSTGRESQL_CONF": "max_connections=30"})
    clients = []
    # One at a time, because a nearly full server ends a login if many others are in progress.
    while len(clients) < 23:
        clients.append(lab.client_popen(labs.PSQL, "-Xh", lab.nodes[0].ip, "-U", "postgres", "-c",
                                        "SELECT pg_sleep(900)"))
        labs.wait_for("the client's session", lambda: str(len(clients)) == lab.nodes[0].sql(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))

    def make_pools_smaller(_):
        lab.nodes[0].sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                         "WHERE wait_event = 'PgSleep'")
        for client in clients:
            client.wait()
    finding = follow(lab, "connections_low", after=make_pools_smaller, seconds=150)
    check("its 30 connections" in finding["text"], f"{finding}")


@scenario
def a_clock_that_is_wrong_is_a_finding(run):
    """The kernel has one wall clock for all namespaces, so libfaketime moves that of an agent."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not libraries:
        raise Missing("libfaketime")
    lab, _ = cluster(run)
    late = lab.nodes[2]
    shipped = late.program()

    def restart(program):
        late.stop_agent()
        late.program = lambda: program
        late.start()
    restart([*shipped[:-1], "env", f"LD_PRELOAD={libraries[0]}", "FAKETIME=+20s",
             "FAKETIME_DONT_FAKE_MONOTONIC=1", shipped[-1]])
    text = wait_finding(lab, "clocks_differ", 120)["text"]
    check(text.startswith("The clock of n3 is 2"), text)
    follow(lab, "clocks_differ", before=lambda _: restart(shipped))
