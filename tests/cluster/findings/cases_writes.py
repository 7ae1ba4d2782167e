"""The first line says whether an application can write, on every agent."""
import re
import signal
import time

import pytest

from advice import findings, follow, wait_finding, wait_over
from clusters import labs
import disks
from findingslab import check_status, cluster, wait_healthy
from green import JUDGE_S, LabView, check_not_green_in_vain, green_agents
from harness import check, let_pass, only_full, scenario

DOUBT_S = 8  # GATEWAY_DOUBT_MS of gateway_roll.h


def signal_pooler(gateway, number):
    """hapool runs on, so its stream to the agents stays open."""
    for pid in labs.descendants(gateway.agent.pid):
        labs.Process(pid).kill(number)


def check_not_green_in_time(lab, since):
    time.sleep(max(0, since + JUDGE_S - time.monotonic()))
    names = green_agents(LabView(lab))
    check(not names, f"green {JUDGE_S} s after the fault: {names}")


@scenario
def no_agent_is_green_without_a_gateway_or_while_writes_are_refused(run):
    lab, _ = cluster(run, bouncers=1)
    labs.wait_for("the gateway's word", lambda: lab.primary().status()["expected_gateways"])
    wait_healthy(lab)
    said = check_status(lab, r"Writes work: n\d is the primary, reachable through 1 of 1 gateway\n"
                             r"Ready for a failover: .*\nCommits: .*\nLast test restore: none, .*\n"
                             r"Notifications: not configured", 0)
    check(not re.search(r"\bdown\b|would stop|\baway\b", said), said)

    lab.bouncers[0].power_off()
    check_not_green_in_time(lab, time.monotonic())
    wait_finding(lab, "no_gateway")
    check_status(lab, "Writes fail: No PgBouncer gateway can connect applications to the "
                      "primary: .*it has stopped reporting", 6)
    check(lab.hactl("doctor").returncode == 1, "doctor finds no problem")
    follow(lab, "no_gateway")
    lab.bouncers[0].has_served = False
    wait_healthy(lab)

    lab.hactl("settings", "set", "default_transaction_read_only=on", check=True)
    wait_finding(lab, "writes_refused")
    check_status(lab, "Writes fail: n.: running as the primary, but clients cannot write, "
                      "because default_transaction_read_only is on", 6)
    lab.hactl("settings", "unset", "default_transaction_read_only", check=True)
    wait_healthy(lab)


@only_full
def a_frozen_or_cut_off_pooler_is_found_by_its_probe(run):
    lab, _ = cluster(run, gateways=2, bouncers=1)
    labs.wait_for("all words", lambda: len(lab.primary().status()["expected_gateways"]) == 3)
    wait_healthy(lab)
    check(not re.search(r"\bdown\b|\baway\b", lab.hactl("gateway", check=True).stdout), "gateway")
    for frozen, title in ((lab.bouncers, "PgBouncer"), (lab.gateways, "Pgpool-II")):
        for gateway in frozen:
            signal_pooler(gateway, signal.SIGSTOP)
        check_not_green_in_time(lab, time.monotonic())
        check(f"No {title} gateway can connect" in wait_finding(lab, "no_gateway")["text"], title)
        for gateway in frozen:
            signal_pooler(gateway, signal.SIGCONT)
        wait_healthy(lab)
    rule = ("OUTPUT", "-p", "tcp", "--dport", "5432", "-j", "REJECT")
    lab.bouncers[0].exec("iptables", "-I", *rule)
    run.note(wait_finding(lab, "no_gateway", 90)["text"])
    lab.bouncers[0].exec("iptables", "-D", *rule)
    wait_healthy(lab)


@only_full
def a_failover_is_not_green_before_a_gateway_has_reached_the_new_primary(run):
    """The pooler answers throughout, and a switchover's hold must not pass for a good probe."""
    lab, _ = cluster(run, gateways=1)
    old, gateway = lab.primary(), lab.gateways[0]
    labs.wait_for("the gateway's word", lambda: old.status()["expected_gateways"])
    labs.wait_for("green", lambda: len(green_agents(LabView(lab))) == 3)
    others = [n for n in lab.databases if n is not old]
    rule = ("OUTPUT", "-p", "tcp", "--dport", "5432", "-d", ",".join(n.ip for n in others),
            "-j", "DROP")

    def check_never_green():
        for _ in range(10):
            names = green_agents(LabView(lab))
            check(not names, f"green although the gateway leads nowhere: {names}")
            time.sleep(0.4)

    gateway.exec("iptables", "-I", *rule)
    old.power_off()
    labs.wait_for("a new primary", lambda: any(n.is_writable() for n in others))
    time.sleep(1)
    check_never_green()
    successor = next(n for n in others if not n.is_writable())
    lab.hactl("switchover", successor.name, "--force", check=True)
    check_never_green()
    gateway.exec("iptables", "-D", *rule)
    labs.wait_for("green", lambda: len(green_agents(LabView(lab))) == 2, 60)


@only_full
def a_gateway_that_vanishes_is_missed_but_not_one_that_is_replaced_or_stopped(run):
    lab, _ = cluster(run, bouncers=3)
    first, second, last = lab.bouncers

    def wait_expected(n):
        labs.wait_for(f"{n} gateways to be expected", lambda: all(
            len(node.status()["expected_gateways"]) == n for node in lab.nodes))
    wait_expected(3)
    # A gateway whose last word came before another one's first would count as replaced by that one.
    let_pass(DOUBT_S)
    labs.wait_for("a later word of each", lambda: all(
        g["is_serving"] for node in lab.nodes for g in node.status()["expected_gateways"]))
    first.stop_agent()
    wait_expected(2)
    second.power_off()
    check(second.name in wait_finding(lab, "gateway_lost")["text"], "another gateway is named")
    check_status(lab, "Writes work: .*1 of 2", 0)
    first.start()
    wait_healthy(lab)
    wait_expected(2)

    first.stop_agent()
    last.stop_agent()
    check("it was stopped" in wait_finding(lab, "no_gateway")["text"], "the last one is not missed")
    for node in lab.nodes:
        node.power_off()
    lab.start()
    wait_finding(lab, "no_gateway", 120)
    second.start()
    wait_over(lab, "no_gateway")
    wait_expected(1)
    check(not findings(lab.primary(), "gateway_lost"), "a replaced gateway is missed")


@only_full
def the_cause_of_an_outage_comes_first_and_whole(run):
    """First the server's own long message, and then a disk that ends its agent too."""
    lab, _ = cluster(run, failover="declared", before=lambda lab: disks.Disk(lab.nodes[0]))
    n1, missing = lab.nodes[0], "a_library_" + "with_a_long_name_" * 5 + "to_its_end"

    def wait_first_line(pattern):
        def said():
            return lab.hactl("status").stdout.split("\n")[0]
        labs.wait_for(f"the first line to say {pattern}", lambda: re.search(pattern, said()),
                      every=0.5, saw=said)
    conf = f"{n1.pgdata}/postgresql.conf"
    n1.exec("sh", "-c", f"cp -p {conf} {conf}.good; echo \"include '{missing}'\" >>{conf}")
    n1.sql("COPY (SELECT) TO PROGRAM 'kill -QUIT $(head -1 postmaster.pid)'", check=False)
    wait_first_line(f"No primary.*{missing}")
    failures = re.findall("ev=postgres_failed .*", n1.log_text())
    check(failures and all(missing in line for line in failures), f"another cause: {failures}")
    n1.exec("mv", f"{conf}.good", conf)
    wait_healthy(lab, 120)
    n1.exec("mount", "-o", "remount,errors=remount-ro,abort", f"{n1.dir}/data", check=False)
    lab.hactl("pause", "--timeout", "3")
    wait_first_line("No primary.*(Read-only file system|Input/output error)")


@scenario
def the_outside_judge_notices_what_no_probe_can_see(run):
    """A firewall in front of the gateway, as the guide says."""
    lab, _ = cluster(run, nodes=1, bouncers=1)
    rule = ("INPUT", "-i", "eth0", "-p", "tcp", "--dport", str(lab.bouncers[0].sql_port), "-j",
            "REJECT")
    labs.wait_for("green", lambda: green_agents(LabView(lab)))
    lab.bouncers[0].exec("iptables", "-I", *rule)
    with pytest.raises(labs.LabError, match="n1 are green, but"):
        check_not_green_in_vain(LabView(lab))
    lab.bouncers[0].exec("iptables", "-D", *rule)
