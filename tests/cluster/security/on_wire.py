"""An eavesdropper records a cluster's whole life, and finds no password, verifier or row in it."""
import base64
import os
import re
import struct

from capture import Capture
import clusters
import gateways
from harness import check, read, scenario
import lab as labs
import pooler_login

CLIENT = f"{labs.NET}.1"
SSL_REQUEST = struct.pack("!II", 8, 80877103)
CANCEL_REQUEST = struct.pack("!II", 16, 80877102)
HANDSHAKE = b"\x16\x03"
ROW = "a row that nobody may read"
CONTROL = "sent in clear on purpose"


def switch_over(lab, node):
    labs.wait_for(f"{node.name} to be declared", lambda: node.is_writable()
                  or lab.hactl("switchover", node.ip).returncode == 0, 120, every=0.5)
    return lab.wait_primary(node)


def live(lab):
    """Founding, gateways, switchover, copy, failover, rewind; the row is part of each."""
    n1, n2, _ = lab.nodes
    insert = f"INSERT INTO diary VALUES ('{ROW}') RETURNING *"
    lab.start()
    clusters.wait_settled(lab)
    n1.sql(f"CREATE ROLE app LOGIN PASSWORD $p${gateways.APP}$p$", "CREATE TABLE diary (t text)",
           "GRANT ALL ON diary TO app", insert)
    lab.start_gateways()
    for g in lab.gateways + lab.bouncers:
        labs.wait_for(f"a row through {g.name}",
                      lambda g=g: g.sql(insert, user="app", check=False) == ROW, 60)
    switch_over(lab, n2)
    clusters.wait_settled(lab)
    lab.hactl("reinit", n1.ip, check=True)
    n1.wait_logged("clone: ok", seconds=120)
    clusters.wait_settled(lab)
    lab.cut(n2, [n1])
    n2.sql(insert)
    n2.power_off()
    switch_over(lab, n1).sql(insert)
    lab.heal()  # not earlier: the kernel of n2 would still deliver the WAL that is to be rewound
    n2.start()
    n2.wait_logged("rewind: ok", seconds=120)


def treasures(lab):
    """What it is -> texts, none of which may be on the wire."""
    verifiers = lab.nodes[0].sql("SELECT rolpassword FROM pg_authid WHERE rolpassword <> ''")
    return {"a row": [ROW],
            "a password or secret": [gateways.APP, pooler_login.derive(lab.secret("pooler"))[1],
                                     *map(lab.secret, labs.SECRETS)],
            "a verifier": [key for v in verifiers.split() for key in v.split("$")[2].split(":")],
            "a login to guess the password from": ["SCRAM-SHA-256"],
            "a private key": ["PRIVATE KEY"]}


def showing(flows, text):
    raw = text.encode()
    forms = raw, raw.hex().encode(), base64.b64encode(raw)[:-4]
    return [flow for flow in flows if any(form in flow.data for form in forms)]


def is_encrypted(flow):
    rest = bytes(flow.data[:10]).removeprefix(SSL_REQUEST)
    return HANDSHAKE.startswith(rest[:2])


def is_known_to_be_clear(flow):
    """PCP has no TLS, nor has a cancel request before libpq 17; the lab polls in clear."""
    return (flow.port == gateways.PCP_PORT or flow.data.startswith(CANCEL_REQUEST)
            or (flow.client == CLIENT and re.search(b"User-Agent: (curl/|lab)", flow.data)))


def send_control(lab, capture, texts):
    """Sends all of it in clear between two members. -> the flows of that, and all others"""
    n1, n2, _ = lab.nodes
    n2.exec(labs.PSQL, "-X", f"host={n1.ip} user=postgres sslmode=disable", timeout=60,
            input=f"SELECT $all${' '.join(texts)} {CONTROL}$all$ AS t",
            env={**os.environ, "PGPASSWORD": lab.secret("superuser"), "PGCLIENTENCODING": "UTF8"})

    def recorded():
        flows = capture.flows()
        control = [flow for flow in flows if CONTROL.encode() in flow.data]
        return len(control) == 2 and (control, [flow for flow in flows if flow not in control])
    return labs.wait_for("the control to be recorded", recorded, 60, every=0.5)


@scenario
def a_whole_life_shows_nothing_on_the_wire(run):
    """Commits are asynchronous, so that the old primary has a row for pg_rewind to remove."""
    lab = gateways.GatewayLab(f"{run.dir}/c", nodes=2, witnesses=1, bouncers=1, lease_ms=4000,
                              is_sync=True, failover="declared", env={"HA_SYNC": "off"})
    run.labs.append(lab)
    lab.hactl_scheme = "https"
    lab.up()
    capture = Capture(lab)
    live(lab)
    wanted = treasures(lab)
    control, flows = send_control(lab, capture, sum(wanted.values(), []))
    capture.kill()
    run.note(", ".join(read(capture.log).splitlines()[-3:]))

    n1, n2, _ = lab.nodes
    calls = [flow for flow in flows if not flow.is_answer]
    ways = {(flow.client, flow.port) for flow in calls if is_encrypted(flow)}
    needed = {(n1.ip, 5432), (n2.ip, 5432), (n1.ip, 7420), (CLIENT, 8008)}
    for g in lab.gateways + lab.bouncers:
        needed |= {(CLIENT, g.sql_port), (g.ip, 5432), (g.ip, 8008)}
    check(needed <= ways, f"no TLS was recorded of {needed - ways}")
    megabytes = sum(len(flow.data) for flow in flows) >> 20
    check(megabytes > 40, f"{megabytes} MB were recorded: less than two copies")
    for what, texts in wanted.items():
        check(texts and all(showing(control, t) for t in texts), f"the search misses {what}")
        found = {flow[:3] for text in texts for flow in showing(flows, text)}
        run.repelled(f"an eavesdropper looks for {what}", not found,
                     found or f"in the control, and not in the other {megabytes} MB")
    clear = {(*flow[:3], bytes(flow.data[:40])) for flow in calls
             if not is_encrypted(flow) and not is_known_to_be_clear(flow)}
    run.repelled("an eavesdropper looks for any other connection without TLS", not clear,
                 clear or f"none of {len(calls)}")
