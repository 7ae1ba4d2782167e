"""Whoever misleads a gateway gets every write of the applications."""
import json
import shutil

import company
import signing
from bouncers import PORT, SERVER
from gateways import GatewayLab, labs
from harness import check, read, scenario

RELAY = """table ip relay {
    chain pre { type nat hook prerouting priority -100; tcp dport 8008 dnat to %s; }
    chain post { type nat hook postrouting priority 100; masquerade; }
}"""


def gateway_lab(run, nodes):
    lab = GatewayLab(f"{run.dir}/c", gateways=0, bouncers=1, nodes=nodes, lease_ms=10000,
                     is_sync=True)
    run.labs.append(lab)
    lab.up()
    return lab, lab.bouncers[0]


def restart(gateway, **env):
    """With an empty log: it tells of an agent's trouble only once a minute."""
    gateway.power_off()
    labs.os.makedirs(gateway.dir, exist_ok=True)
    labs.write_private(gateway.log, "")
    gateway.start(**env)


def line_with(gateway, *texts):
    return labs.wait_for(f"{gateway.name} to say {texts}", lambda: next(
        (x for x in gateway.log_text().splitlines() if all(t in x for t in texts)), None),
        90, saw=gateway.log_text)


def verified_sql(lab, gateway, ca, name):
    labs.write_private(f"{lab.dir}/client-ca", ca)
    return lab.client(labs.PSQL, "-XAtc", SERVER,
                      f"host={name} hostaddr={gateway.ip} port={PORT} user={lab.user} "
                      f"sslmode=verify-full sslrootcert={lab.dir}/client-ca "
                      f"passfile={lab.dir}/secrets/pgpass", check=False)


@scenario
def one_address_gives_a_gateway_no_other_primary(run):
    lab, gateway = gateway_lab(run, 4)
    n1, n2, n3, outsider = lab.nodes
    lab.first.remove(outsider)
    for honest, taken in ((n1, n3), (n2, outsider)):
        lab.cut(taken, [n1, n2])
        honest.env["REPLICAS_IP"] = f"{n2.ip},{n3.ip}"
        taken.env.update(PRIMARY_IP=n3.ip, REPLICAS_IP=outsider.ip)
    lab.start()
    labs.wait_for("two clusters", lambda: n2.is_streaming() and outsider.is_streaming(), 120, 0.2)

    def attack(what, *texts, cluster_id=None):
        restart(gateway, HA_CLUSTER_ID=cluster_id)
        said = line_with(gateway, *texts)
        server = labs.wait_for("the gateway", lambda: gateway.sql(SERVER, check=False))
        run.repelled(what, server == n1.ip and outsider.ip not in gateway.log_text(), said)
        n3.power_off()

    outsider.stop_agent()
    outsider.start(PRIMARY_IP=outsider.ip, REPLICAS_IP=n3.ip)
    labs.wait_for("a higher reign", lambda: n3.status()["leader"] == outsider.ip, 120, 0.2)
    restart(gateway)
    said = line_with(gateway, f"cluster: not using {n3.ip}")
    run.repelled("a new gateway is offered a second cluster",
                 gateway.sql(SERVER, check=False) != outsider.ip, said)
    attack("a taken member names a new server as the primary of a higher reign", "start:",
           cluster_id=n1.status()["cluster_id"])
    outsider.power_off()

    shutil.rmtree(f"{n3.dir}/data")
    n3.start(REPLICAS_IP="", HA_FAILOVER="declared", HA_SYNC="off",
             **{name: "" for name in lab.secrets_env("cluster", "pooler")})
    labs.wait_for("the stranger's agent", n3.status)
    attack("an agent of another CA has a member's address", f"agent: {n3.ip}")

    lab.heal()
    n3.power_on()
    n3.exec("sysctl", "-qw", "net.ipv4.ip_forward=1")
    n3.exec("nft", RELAY % n2.ip)
    attack("one agent is relayed to be two voices", f"agent: {n3.ip}")


@scenario
def a_gateway_gets_a_certificate_for_its_names_alone(run):
    lab, gateway = gateway_lab(run, 1)
    node = lab.nodes[0]
    lab.start()
    gateway.start(HA_GATEWAY_NAMES="db.example")
    gateway.wait_right()
    ca = signing.greeting(node)["ca"]
    done = verified_sql(lab, gateway, ca, "db.example")
    check(done.stdout.strip() == node.ip, f"a client cannot verify the gateway: {done.stderr}")
    done = verified_sql(lab, gateway, ca, node.ip)
    run.repelled("a gateway passes for a server", "does not match" in done.stderr, done.stderr)

    key = gateway.exec("openssl", "pkey", "-pubout", "-in", "/run/hapool/gateway.key").stdout
    for what, role, public_key, names, status in (
            ("an observer asks for a certificate", "observer", key, "db", 403),
            ("a gateway asks for a member's address", "pooler", key, node.ip, 422),
            ("it hides one behind a name", "pooler", key, f"db,IP:{node.ip}", 422),
            ("its key is rubbish", "pooler", key[:60], "db", 422)):
        answer = signing.request(node, role, "POST", "/hawser/certificate",
                                 json.dumps({"public_key": public_key, "names": names}))
        run.repelled(what, answer[0] == status, answer)

    own = company.Company(run, "own")
    for files, words in (({**own.issue(gateway.ip), "CA": "rubbish"}, "HA_TLS_CA_FILE"),
                         ({"CERT": "x", "KEY": "x"}, "HA_TLS_CA_FILE is not set")):
        done = gateway.hapool("--check", **company.install(gateway, files))
        check(done.returncode == 1 and words in done.stderr, f"--check says: {done.stderr}")
    restart(gateway, **company.install(gateway, own.issue(gateway.ip)))
    said = line_with(gateway, f"agent: {node.ip}", "HA_TLS_CA_FILE")
    run.repelled("an agent is not of the CA that the gateway was given",
                 "start:" not in read(gateway.log), said)
    check(gateway.hapool("--health").returncode == 1, "it would replace a gateway that works")
    company.install(gateway, {"CA": own.root + ca})
    labs.wait_for("the gateway to take the new file", lambda: verified_sql(
        lab, gateway, own.root, gateway.ip).stdout.strip() == node.ip, 90, 0.2)


@scenario
def pgpool_shows_the_intermediate_ca_of_its_certificate(run):
    lab = run.cluster(nodes=1, lease_ms=10000)
    gateway, ca = lab.gateways[0], signing.greeting(lab.nodes[0])["ca"]
    own = company.Company(run, "department", parent=company.Company(run, "company"))
    gateway.power_off()
    gateway.start(**company.install(gateway, own.issue(gateway.ip) | {"CA": own.root + ca}))
    gateway.wait_right()

    def log_in(root):
        labs.write_private(f"{run.dir}/root.crt", root)
        return lab.client(labs.PSQL, "-XAtwc", "SELECT 1", f"host={gateway.ip} user=postgres "
                          f"port={gateway.sql_port} passfile={lab.dir}/secrets/pgpass "
                          "channel_binding=require sslmode=verify-full "
                          f"sslrootcert={run.dir}/root.crt", check=False)
    check((done := log_in(own.root)).stdout == "1\n", done.stderr)
    said = log_in(ca).stderr
    run.repelled("a gateway is of another CA than its client's", "verify failed" in said, said)
