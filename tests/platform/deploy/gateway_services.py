"""How many gateways the stack has, on which ports, and whether there is room for them."""
import os
import shutil

from harness import ROOT, check
import rotations
import shipped
from wording import NO_RESTARTS

SHIPPED = "".join(f"{name}={value}\n" for name, value in shipped.swarm_defaults().items())


def deploy(swarm, text, words="deploy", refusal=None, **env):
    swarm.write("env", rotations.MEMBERS + text)
    said = swarm.hawser(words, refusal, **env)
    return {name: service["Spec"] for name, service in swarm.services().items()}, said


def the_variables_choose_the_gateways_and_their_ports():
    with rotations.deployed() as swarm:
        pgpool = deploy(swarm, "")[0]["pgpool"]
        check(pgpool["Mode"] == {"Replicated": {"Replicas": 1}}
              and swarm.ports("pgpool") == [(9999, 9999)], pgpool)
        pgpool = deploy(swarm, SHIPPED)[0]["pgpool"]
        check(pgpool["Mode"] == {"Replicated": {"Replicas": 2}}
              and pgpool["TaskTemplate"]["Placement"]["MaxReplicas"] == 1, pgpool)
        check(swarm.ports("pgpool") == [(9998, 9998), (9999, 5432)]
              and swarm.variables("pgpool")["PGPOOL_PORT"] == "5432", pgpool)
        three = "PGPOOL_REPLICAS=3\nPGPOOL_NUM_INIT_CHILDREN=8\n"
        check(deploy(swarm, three)[0]["pgpool"]["UpdateConfig"]["Order"] == "stop-first",
              "no fourth node is free")
        pgpool = deploy(swarm, f"{three}PGPOOL_DEPLOY_MODE=global\n")[0]["pgpool"]
        check(pgpool["Mode"] == {"Global": {}}, pgpool)
        deploy(swarm, "PGPOOL_PORT=5432\n", refusal="set PGPOOL_NETWORK_PORT")
    return ()


def pgpool_gets_the_passwords_as_secrets():
    with rotations.deployed() as swarm:
        swarm.add("secrets", {"Name": "shop"})
        text = ("ROLE_SECRETS=shop\nPGPOOL_USERS_FILE=users\n"
                "PCP_PASS_SECRET=hawser_superadmin_pass\n")
        deploy(swarm, text, refusal="line 5: PGPOOL_USERS_FILE=users: ")
        swarm.write("users", "app:hUsH\n")
        stack, said = deploy(swarm, text)
        mounted = swarm.now()["pgpool"]
        check("shop" not in mounted.values() and mounted["pcp_pass"] == "hawser_superadmin_pass"
              and mounted["pgpool_users"].startswith("hawser_pgpool_users_"), mounted)
        check("so the gateways have the superuser's password" in said, said)
        check("hUsH" not in f"{stack}{said}", "a password is shown")
        for purpose in ("pcp", "superuser"):
            swarm.hawser(f"rotate {purpose}", "set PCP_PASS_SECRET to a separate Docker secret")
    return ()


def the_name_of_the_users_secret_confirms_no_guess():
    names = []
    for swarm_id in "one", "one", "another":
        with rotations.deployed() as swarm:
            swarm.write("users", "app:hUsH\n")
            swarm.swarm_id = swarm_id
            deploy(swarm, "PGPOOL_USERS_FILE=users\n")
            names.append(swarm.now()["pgpool"]["pgpool_users"])
    check(names[0] == names[1] != names[2], names)
    return ()


def more_sessions_than_the_servers_allow_are_refused():
    many = "PGPOOL_REPLICAS=2\nPGPOOL_NUM_INIT_CHILDREN=45\n"
    with rotations.deployed() as swarm:
        check("max_connections" not in deploy(swarm, SHIPPED)[1], "the shipped sessions do not fit")
        deploy(swarm, many, refusal="line 5: PGPOOL_NUM_INIT_CHILDREN=45: the gateways can open "
                                    "2 times 47 connections")
        deploy(swarm, f"{SHIPPED}PGPOOL_READ_SESSIONS=13\n",
               refusal="PGPOOL_READ_SESSIONS=13, the gateways can open 2 times 47 connections, 94 ")
        said = deploy(swarm, "PGPOOL_NUM_INIT_CHILDREN=100\nPGPOOL_LOAD_BALANCE=on\n")[1]
        check("note: PGPOOL_NUM_INIT_CHILDREN=100" in said and "lost updates" in said, said)
        said = swarm.hawser("check --gateway both", None)
        check("182 connections to the primary, 80 of them from PgBouncer" in said, said)
        deploy(swarm, "")
        deploy(swarm, f"{many}POSTGRESQL_CONF=work_mem=8MB|max_connections=102\n", "check")
        for conf, refusal in (("max_connections = '102'\r\n", None),
                              ("#max_connections = 102\n", "has max_connections=100"),
                              ("max_connections 200\nMAX_CONNECTIONS=50\n", "max_connections=50 ")):
            swarm.write("conf", conf)
            deploy(swarm, f"{many}POSTGRESQL_CONF_FILE=conf\n", "check", refusal)
        swarm.add_container()
        swarm.control = "max_connections setting:              300"
        deploy(swarm, many)
        swarm.control = ""
        check("note: PGPOOL_NUM_INIT_CHILDREN=45" in deploy(swarm, many)[1],
              "what runs already passes without a word")
    return ()


def publish(swarm, lines):
    """The Swarm has only services with these ports, and perhaps a constraint."""
    swarm.remove_stack()
    for name, port, protocol, mode, *constraint in (x.split(" ", 4) for x in lines.splitlines()):
        swarm.add("services", {
            "Name": name, "TaskTemplate": {"Placement": {"Constraints": constraint}},
            "EndpointSpec": {"Ports": [
                {"PublishedPort": int(port), "Protocol": protocol, "PublishMode": mode}]}})


def a_port_of_another_service_is_refused():
    with rotations.deployed() as swarm:
        for text, taken, refusal in (
                ("", "shop_db 5432 tcp host", "PORT_DATABASE=5432: the service shop_db publishes"),
                ("PGPOOL_READ_PORT=9998\n", "web 9998 tcp ingress",
                 "PGPOOL_READ_PORT=9998: the service web publishes"),
                ("PGPOOL_READ_PORT=9999\n", "", "PGPOOL_READ_PORT=9999: PGPOOL_PORT uses the same"),
                ("", "web 9998 tcp ingress", None),
                ("", "dns 5432 udp ingress\nweb 54321 tcp ingress", None),
                ("", "pinned 5432 tcp host node.hostname==x", None),
                ("", "shop_db 5432 tcp host\nhawser_database 5432 tcp host", None),
                ("", "b_database 8432 tcp host node.labels.database != false", None),
                ("HA_BACKUP=/mnt\n", "b_database 8432 tcp host node.labels.database != false",
                 "HA_BACKUP_PORT=8432: the service b_database")):
            publish(swarm, taken)
            deploy(swarm, text, "check", refusal)
        both = "deploy --gateway both --new-cluster"
        for text, taken, wanted in (("", "", [6432, 6433, 6434]),
                                    ("", "b_pgbouncer 6434 tcp ingress", [6432, 6433]),
                                    ("PGBOUNCER_READ_PORT=6434\n", "", [6432, 6434])):
            publish(swarm, taken)
            deploy(swarm, text, both)
            check(swarm.ports("pgbouncer") == list(zip(wanted, wanted)), f"{text}{taken}")
    return ()


def the_checkout_may_have_a_space_in_its_path():
    with rotations.deployed() as swarm:
        swarm.program = shutil.copytree(f"{ROOT}/deploy", f"{swarm.dir}/my projects") + "/hawser"
        os.mkdir(f"{swarm.dir}/my scratch")
        deploy(swarm, SHIPPED, "rotate pooler", TMPDIR=f"{swarm.dir}/my scratch")
        check(swarm.now()["pgpool"]["pooler_secret"] == rotations.NEW, swarm.now())
    return ()


def the_plan_says_whether_haproxy_restarts():
    def check_plan(restarts):
        before = swarm.task("haproxy")
        said = swarm.hawser("deploy --gateway haproxy")
        check((swarm.task("haproxy") != before) == restarts, swarm.task("haproxy"))
        check(("at a time: haproxy" if restarts else NO_RESTARTS) in said, said)

    with rotations.deployed() as swarm:
        swarm.program = shutil.copytree(f"{ROOT}/deploy", swarm.dir / "deploy") / "hawser"
        swarm.hawser("deploy --gateway haproxy")
        check_plan(restarts=False)
        with open(swarm.dir / "deploy/haproxy.cfg", "a", encoding="utf-8") as f:
            f.write("    stats refresh 5s\n")
        check_plan(restarts=True)
        swarm.add_container()
        check_plan(restarts=False)
        swarm.ca += " another"
        check_plan(restarts=True)
    return ()


CHECKS = (the_variables_choose_the_gateways_and_their_ports,
          pgpool_gets_the_passwords_as_secrets, the_name_of_the_users_secret_confirms_no_guess,
          more_sessions_than_the_servers_allow_are_refused,
          a_port_of_another_service_is_refused, the_checkout_may_have_a_space_in_its_path,
          the_plan_says_whether_haproxy_restarts)
