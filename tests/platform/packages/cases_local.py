"""How applications find a gateway on real engines: their own machine's, or any other one."""
import json
import time

from harness import check, only_full, scenario
import cases_first_hour as hour
import cases_recipe
import cases_release
import docker_releases
import engines
import lab as labs
import shop

# It prints the code of the answer to a request for the resolver's status.
ASK_STATUS = """import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.settimeout(5)
s.sendto(bytes.fromhex('000110000001000000000000' '016100' '00010001'), ('127.0.0.11', 53))
answer = s.recv(512)
print(answer[2] >> 3 & 15, answer[3] & 15)"""
LOOK_UP = """import socket, sys
print(*socket.gethostbyname_ex(open('/run/secrets/host').read())[2])"""


def follow_look_ups(lab):
    """Stand-ins have the names of tools/hadeploy/gateway/local.c, so that this needs no image of
    ours."""
    first = lab.nodes[0]
    for node in lab.nodes:
        lab.join(node)
    shop.load_image(lab)
    ids, host = first.docker("node", "ls", "-q").stdout.split(), "pg-{{slice .Node.ID 0 6}}.t-apps"
    first.docker("secret", "create", "--template-driver", "golang", "host", "-", input=host)
    task = {"image": shop.IMAGE, "command": ["sleep", "900"], "volumes": shop.MOUNTS,
            "stop_signal": "KILL", "secrets": ["host"],
            "deploy": {"mode": "global", "endpoint_mode": "dnsrr"}}
    first.docker("stack", "deploy", "--resolve-image", "never", "-c", "-", "t", input=json.dumps({
        "version": "3.8", "secrets": {"host": {"external": True}},
        "networks": {"apps": {"name": "t-apps"}}, "services": {
            "app": task | {"networks": ["apps"]}, "gateway": task | {
                "hostname": host, "networks": {"apps": {"aliases": [f"pg-{i[:6]}" for i in ids]}},
                "healthcheck": {"test": "test -e /well", "interval": "1s", "retries": 900}}}}))

    def run_in(node, service, *command):
        container, = labs.wait_for(service, lambda: shop.containers(node, service), 120, 1)
        return node.docker("exec", container, *command, check=False).stdout.split()

    def make_well(node):
        run_in(node, "t_gateway", "touch", "/well")
        return run_in(node, "t_gateway", "hostname", "-i")

    def wait_found(what, addresses):
        def found():
            return run_in(first, "t_app", "python3", "-c", LOOK_UP)
        labs.wait_for(what, lambda: found() == addresses, 60, 1, saw=found)
    other = make_well(lab.nodes[1])
    wait_found("another gateway while the own one starts", other)
    check(run_in(first, "t_gateway", "python3", "-c", ASK_STATUS) == ["2", "4"],
          "tools/hapool/listing.c would not recognize this resolver")
    wait_found("the own gateway alone", make_well(first))
    first.docker("kill", *shop.containers(first, "t_gateway"))
    wait_found("another gateway after a crash", other)


def check_look_ups(run, release):
    lab = engines.Engines(nodes=2, managers=1, release=release)
    try:
        engines.start(lab)
        lab.up_others()
        run.note(lab.nodes[0].docker("version", "-f", "Docker {{.Server.Version}}").stdout)
        follow_look_ups(lab)
    finally:
        lab.down(keep_logs=run.is_kept)


@scenario
def docker_looks_up_the_own_gateway_first_and_then_any(run):
    check_look_ups(run, engines.RELEASE)


@only_full
def other_engines_look_up_in_the_same_order(run):
    for release in docker_releases.RELEASES:
        if release != engines.RELEASE:
            check_look_ups(run, release)


def gateways(lab):
    return {(node, each) for node in lab.nodes for each in shop.containers(node, "hawser_pgpool")}


def update_gateways(lab, reader, printed, note):
    """One application has kept the network that 0.4.0 prints."""
    on_default = printed.replace("name: hawser-apps", "name: hawser_default")
    shops = [shop.Shop(reader, lines, node, shop.JAVA)
             for lines, node in zip((printed, printed, on_default), lab.nodes)]
    since, before = time.monotonic(), gateways(lab)
    reader.shell("echo PGPOOL_QUEUE_MS=29000 >>deploy/hawser.env; deploy/hawser deploy --wait",
                 seconds=900)
    labs.wait_for("the former gateways to end", lambda: not gateways(lab) & before, 120, 1)
    for each in shops:
        each.wait_writing()
        note(f"Java on {each.node.name}: {len(each.lines())} requests, {each.errors(since)}")
    errors = [error for each in shops for error in each.errors(since)]
    for each in shops:
        each.end()
    check(not errors, errors)


def swarms_leader(lab):
    return labs.wait_for("Swarm's leader", lambda: next((n for n in lab.nodes if n.docker(
        "node", "inspect", "-f", "{{.ManagerStatus.Leader}}", "self", check=False
    ).stdout.strip() == "true"), None), 120, 1)


def elect_while_gateways_start(lab, reader, note):
    leader, killed = swarms_leader(lab), gateways(lab)
    other = next(node for node in lab.nodes if node is not leader)
    for node, container in killed:
        node.docker("kill", container)
    labs.wait_for("new gateways", lambda: len(gateways(lab) - killed) == 3, 90, 0.3)
    started = gateways(lab)
    other.docker("node", "demote", leader.name)
    labs.wait_for("another leader", lambda: swarms_leader(lab) is not leader, 120, 1)
    cases_release.wait_said(reader, f"{hour.IN_DATABASE}hactl status", "so it is restarting")
    other.docker("node", "promote", leader.name)
    shop.wait_whole(reader, 3)
    note(f"{len(started - gateways(lab))} gateways have had themselves replaced")


def cut_a_node_off(lab, reader, seconds):
    """-> the nodes on which Swarm has replaced the healthy database"""
    node = swarms_leader(lab)
    before = {each: shop.containers(each, "hawser_database") for each in lab.nodes}
    lab.cut(node)
    time.sleep(seconds)
    lab.heal(node)
    time.sleep(60)  # a new leader gives the nodes twice three heartbeats
    shop.wait_whole(reader, 3)
    return ["the cut one" if each is node else each.name for each in lab.nodes
            if shop.containers(each, "hawser_database") != before[each]]


@only_full
def applications_find_a_gateway_after_an_update_an_election_and_a_partition(run):
    def follow(lab, reader):
        update_gateways(lab, reader, shop.install(lab, reader), run.note)
        elect_while_gateways_start(lab, reader, run.note)
        for seconds, allowed in (15, set()), (100, {"the cut one"}):
            replaced = cut_a_node_off(lab, reader, seconds)
            run.note(f"after a partition of {seconds} s, Swarm has replaced {replaced}")
            check(set(replaced) <= allowed, replaced)
    hour.on_engines(run, follow)


def move_over(lab, reader, printed, note):
    cases_recipe.take_new_files(reader, "new")
    reader.shell(cases_recipe.recipe_for_0_4(), seconds=1500)
    application, since = shop.Shop(reader, printed, lab.nodes[2]), time.monotonic()
    reader.open("A gateway on each machine", "docs/guide/upgrades.md")
    for line in reader.next_block("ini").splitlines():
        reader.shell(f"sed -i '/^{line.split('=')[0]}=/d' deploy/hawser.env; "
                     f"echo {line} >>deploy/hawser.env")
    deploy, add = reader.next_block("").splitlines()
    reader.shell(deploy, seconds=900)
    application.wait_writing()
    note(f"the application has waited {application.gap(since):.0f} s")
    check("still contains the old host" in reader.shell(add), "the old URL is not named")
    application.end()
    application = shop.Shop(reader, reader.shell(f"{add} 2>/dev/null"), lab.nodes[2])
    url = lab.nodes[2].docker("exec", application.container, "cat", "/run/secrets/database_url")
    check(".hawser-apps:5432/" in url.stdout, "the URL has another host")
    application.end()


@only_full
def a_stack_of_release_0_4_gets_a_gateway_on_each_machine(run):
    cases_release.on_engines(
        run, 3, lambda lab, reader: move_over(lab, reader, shop.install(lab, reader), run.note),
        files=cases_release.earlier_release(cases_recipe.RELEASE_0_4))
