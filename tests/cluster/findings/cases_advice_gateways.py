"""A finding about a gateway ends when its advice is followed."""
import concurrent.futures
import re
import signal

from advice import findings, follow
from advice_words import asks_for
from cases_hold import freeze
from clusters import labs
from findingslab import cluster
from gateways import BALANCED
from harness import check, scenario


def redeploy(gateway, **env):
    gateway.stop_agent()
    gateway.power_off()
    gateway.env = {}
    gateway.start(**env)


def correct(gateway, **env):
    """Until `hactl gateway`, which some findings offer, has nothing to object to."""
    redeploy(gateway, **env)
    labs.wait_for("the agents to agree", lambda: gateway.lab.views()[0] == 0, 90, 1,
                  saw=gateway.lab.views)


@scenario
def advice_on_missing_and_wrong_gateways_ends_their_findings(run):
    lab, _ = cluster(run, nodes=2, gateways=2, failover="declared", lease_ms=6000)
    g1, g2 = lab.gateways
    labs.wait_for("both to serve", lambda: all(
        [g["is_serving"] for g in n.status()["expected_gateways"]] == [True, True]
        for n in lab.nodes))

    g2.power_off()
    follow(lab, "gateway_lost", before=asks_for("permanently", lambda: lab.name_gateways([g1.ip])))

    def add_another():
        lab.name_gateways([g1.ip, g2.ip])
        correct(g2)
        labs.wait_for("the name to be looked up", lambda: len(lab.views()[1]) == 2, 90, 1)
        g2.wait_right()
    labs.wait_for("every agent to know of one gateway", lambda: all(
        "Start another gateway" in str(findings(n, "one_gateway")) for n in lab.nodes), 90, 1)
    follow(lab, "one_gateway", before=asks_for("Start another gateway", add_another))

    lab.secret_file("other_pass", "not the members' password\n")
    redeploy(g2, PCP_PASSWORD_FILE=f"{lab.dir}/secrets/other_pass")
    labs.wait_for("the refusal", lambda: "PCP_PASSWORD_FILE" in lab.hactl("status").stdout, 90, 1)
    follow(lab, "gateway_wrong", before=asks_for("PCP_PASSWORD_FILE", lambda: correct(g2)))


@scenario
def advice_on_a_gateways_settings_ends_their_findings(run):
    lab, _ = cluster(run, nodes=1, gateways=1, lease_ms=6000)
    gateway = lab.gateways[0]

    redeploy(gateway, PGPOOL_CONF="log_statement=on")
    follow(lab, "gateway_interprets",
           before=asks_for("Remove that setting", lambda: correct(gateway)))

    redeploy(gateway, **BALANCED)
    follow(lab, "gateway_balances",
           before=asks_for("PGPOOL_LOAD_BALANCE", lambda: correct(gateway)))

    def connect_four():
        for _ in range(4):
            lab.client_popen(labs.PSQL, "-X", "-h", gateway.ip, "-p", str(gateway.sql_port),
                             "-U", lab.user, "-c", "SELECT pg_sleep(600)")

    def enlarge():
        correct(gateway, PGPOOL_NUM_INIT_CHILDREN=8)
        connect_four()
    correct(gateway, PGPOOL_NUM_INIT_CHILDREN=4)
    gateway.wait_right()
    connect_four()
    follow(lab, "gateway_full", before=asks_for("raise both PGPOOL_NUM_INIT_CHILDREN", enlarge))


@scenario
def a_copy_of_a_password_that_the_server_refuses_is_a_finding(run):
    """No client has tried to log in. A role that is locked or unknown is no finding."""
    lab, _ = cluster(run, nodes=1, gateways=1, lease_ms=6000)
    n1, gateway = lab.nodes[0], lab.gateways[0]
    n1.sql("""CREATE ROLE "it's" LOGIN PASSWORD 'new'; CREATE ROLE shop LOGIN PASSWORD 'old';
              CREATE ROLE same LOGIN PASSWORD 'old'; CREATE ROLE locked PASSWORD 'new'""")
    lab.secret_file("users", "same:old\nit's:old\nlocked:old\nunknown:old\nshop:old\n")

    def wait_named(roles):
        labs.wait_for(roles,
                      lambda: re.search(f"through it: {roles}[^,]", lab.hactl("doctor").stdout), 60,
                      1, saw=lambda: findings(n1, "gateway_password"))
    redeploy(gateway, PGPOOL_USERS_FILE=f"{lab.dir}/secrets/users")
    wait_named("it's")
    n1.sql("""ALTER ROLE "it's" PASSWORD 'old'; ALTER ROLE shop PASSWORD 'new'""")
    wait_named("shop")
    follow(lab, "gateway_password", before=asks_for("PGPOOL_USERS_FILE", lambda: correct(gateway)))


@scenario
def a_gateway_that_is_frozen_in_a_hold_is_named_until_it_answers(run):
    """The finding lasts only while the hold waits for another gateway, which freezes later."""
    lab, _ = cluster(run, nodes=1, gateways=1, bouncers=1, lease_ms=6000,
                     env={"HA_PAUSE_MS": "20000"})
    n1, first, second = lab.nodes[0], lab.gateways[0], lab.bouncers[0]
    labs.wait_for("both streams", lambda: len(n1.status()["poolers"]) == 2)
    freeze(first)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        restart = pool.submit(lab.hactl, "restart", n1.name, check=True, seconds=120)
        n1.wait_logged("rule=844")  # the gateways have notice
        freeze(second)
        follow(lab, "gateway_silent", seconds=30,
               before=asks_for("frozen", lambda: freeze(first, signal.SIGCONT)))
        check(n1.status()["hold"], "the end of the hold has ended the finding")
        freeze(second, signal.SIGCONT)
        restart.result()


@scenario
def pools_that_could_fill_the_primary_are_a_note_with_a_cure(run):
    lab, _ = cluster(run, nodes=1, bouncers=1, env={"POSTGRESQL_CONF": "max_connections=47"})
    finding = follow(lab, "connections_short")
    check(finding["severity"] == "note" and "can open 40 " in finding["text"], finding)
