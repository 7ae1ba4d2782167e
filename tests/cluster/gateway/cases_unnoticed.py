"""Real applications at the usual port of Pgpool-II, through each kind of planned work."""
import itertools
import re
import signal
import statistics

from cases_hold import own, settle
from cases_quiet import switch_over
from gatewaylab import others
from gateways import PORT, labs
from harness import alone, check, only_full, read
from real_applications import TWELVE, Application, unpack_servers

ENOUGH = 8


def route(lab, address, gateway):
    """As Swarm's address of a service, which leads new connections to one of its tasks."""
    labs.run("ip", "netns", "exec", f"{lab.prefix}-sw", "nft", "-f", "-", input=f"""
        add table ip service
        flush table ip service
        add chain ip service out {{ type nat hook output priority -100; }}
        add rule ip service out ip daddr {address} dnat to {gateway.ip}""")


def kinds_of_work(lab, address):
    def switchover():
        switch_over(lab, others(lab, lab.primary())[0])

    def rolling_update():
        for node in lab.nodes:
            node.stop_agent()
            node.start()
            settle(lab)

    def update_of_the_gateway():
        route(lab, address, lab.gateways[1])
        lab.gateways[0].agent.kill(signal.SIGTERM)
        labs.wait_for("the gateway to end", lambda: not lab.gateways[0].agent.alive())
        lab.gateways[0].start()

    def restart_in_place():
        lab.hactl("restart", lab.primary().ip, check=True)
    return [switchover, switchover, switchover, restart_in_place, rolling_update,
            update_of_the_gateway]


def name_address(lab, address):
    """In place, because the applications have mounted the file."""
    text = re.sub(r".* db\n", "", read(f"{lab.dir}/hosts")) + f"{address:15} db\n"
    with open(f"{lab.dir}/hosts", "r+", encoding="ascii") as hosts:
        hosts.write(text)


def find_unharmed(run, make_work):
    """-> for each piece of work, the applications without a failed request"""
    lab = own(run, gateways=2, failover="auto", pgpool_env={"PGPOOL_NUM_INIT_CHILDREN": "80"},
              env={"HA_SICK_MS": "60000", "POSTGRESQL_CONF": "max_connections=200"})
    unpack_servers(f"{lab.dir}/unpacked")
    address = f"{labs.NET}.250"
    route(lab, address, lab.gateways[0])
    name_address(lab, address)
    lab.primary().sql("CREATE ROLE shop LOGIN PASSWORD 'shop' IN ROLE pg_monitor")
    everybody = [Application(lab, name, f"db:{PORT}") for name in (*TWELVE, "hikari-guide")]
    for step in (Application.prepare, Application.begin_load, Application.wait_served):
        for application in everybody:
            step(application)
    unharmed = []
    for work in make_work(lab, address):
        settle(lab)
        before = [len(application.outcomes) for application in everybody]
        work()
        for application in everybody:
            application.wait_served()
        errors = {a.name: list(filter(None, a.outcomes[n:])) for a, n in zip(everybody, before)}
        unharmed.append({name for name, found in errors.items() if not found})
        run.note(f"{work.__name__}: {len(unharmed[-1] & {*TWELVE})} of 12 unharmed; " + "; ".join(
            f"{name} {len(found)} ({found[0][:70]})" for name, found in errors.items() if found))
    for application in everybody:
        application.end_load()
        rows = application.count_rows()
        check(rows is None or rows - application.rows_before >= application.outcomes.count(None),
              f"{application.name} has lost acknowledged rows")
    return unharmed


@only_full
@alone
def most_applications_do_not_notice_planned_work(run):
    unharmed = find_unharmed(run, kinds_of_work)
    check(statistics.median(len(names & {*TWELVE}) for names in unharmed) >= ENOUGH,
          f"fewer than {ENOUGH} applications had no failed request")
    for name in ("hikari-guide", "pg-guide"):
        check(sum(name in names for names in unharmed) > len(unharmed) / 2, f"{name} notices")


def kinds_of_updates(lab, address):
    turns, updates = list(lab.gateways), itertools.count(1)

    def replace(is_local):
        starts_local = next(updates) >= 3  # that gateway serves from the next update on
        turns.reverse()
        new, old = turns
        new.wait_right()
        route(lab, address, new)
        name_address(lab, new.ip if is_local else address)
        old.agent.kill(signal.SIGTERM)
        labs.wait_for("the gateway to end", lambda: not old.agent.alive(), 90)
        old.start(HA_GATEWAY_NAMES=f"tasks.pgpool,{old.name}" if starts_local else "pgpool")

    def update_behind_one_address():
        replace(False)

    def update_of_a_local_gateway():
        replace(True)
    return [update_behind_one_address] * 3 + [update_of_a_local_gateway] * 4


@only_full
@alone
def an_update_of_a_local_gateway_harms_no_more_applications(run):
    """The fourth update only leads from one kind to the other."""
    unharmed = find_unharmed(run, kinds_of_updates)
    worse = {name for name in set.intersection(*unharmed[:3])
             if sum(name in names for names in unharmed[4:]) < 2}
    check(not worse, f"{worse} notice that the address changes")
