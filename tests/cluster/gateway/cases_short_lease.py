"""HA_SHORT_LEASE_MS: a slow primary costs the clients a pause."""
import signal

from clusters import wait_settled, wait_short_lease
from gatewaylab import claim, new_lab
from gateways import labs
from harness import check, let_pass, scenario


@scenario
def a_stalled_agent_costs_no_client_an_error(run):
    claim(None)
    lab = new_lab(run, gateways=1, bouncers=1, failover="auto", lease_ms=15000,
                  env={"HA_SHORT_LEASE_MS": "500"})
    run.labs.append(lab)
    lab.up()
    lab.start()
    primary = wait_settled(lab)
    lab.create_ledger()
    lab.start_gateways()
    ways = (primary.ip, 5432), (lab.gateways[0].ip, 9999), (lab.bouncers[0].ip, 6432)
    clients = [lab.traffic(host, port, readers=1, wait_ms=60000) for host, port in ways]
    for client in clients:
        client.wait("W", labs.boottime_ns())
    wait_short_lease(primary, 500)
    stalled = labs.boottime_ns()
    primary.kill_agent(signal.SIGSTOP)
    let_pass(1.5)
    woken = labs.boottime_ns()
    primary.kill_agent(signal.SIGCONT)
    for client in clients:
        client.wait("W", woken, host=primary.ip)
        errors = client.lines("w", stalled - 10**9) + client.lines("r", stalled - 10**9)
        check(not errors, f"{client.where}: {errors[:3]}")
        early = [a for a in client.acks() if stalled + 600_000_000 < a.sent < a.received < woken]
        check(not early, f"{client.where}: {len(early)} commits without a lease")
    check(primary.metric("hawser_reign") == 1, "the primary has changed")
