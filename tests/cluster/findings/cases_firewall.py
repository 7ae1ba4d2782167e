"""hafirewall with the kernel's nftables. The suite deploy checks what the stack gives to it."""
import contextlib
import os
import socket
import subprocess

from advice import follow
from advice_words import asks_for
from clusters import labs
from findingslab import cluster
from harness import build_dir, check, scenario, wait_for

TABLE = "inet hawser_hawser"
STRANGER, FRIEND, MEMBER = (f"{labs.NET}.{n}" for n in (99, 50, 12))
OWN_6, STRANGER_6, FRIEND_6 = "fd00:78::11", "fd00:78::99", "fd00:78::50"
CONTAINER = "172.18.0.2"
# As Docker publishes a port, and as Tailscale masquerades what it forwards.
OTHER_RULES = f"""
table ip docker {{
    chain prerouting {{
        type nat hook prerouting priority -100
        fib daddr type local tcp dport 5432 dnat to {CONTAINER}
    }}
    chain postrouting {{
        type nat hook postrouting priority 100
        oifname "docker_gwbridge" masquerade
    }}
}}"""


class Machine:
    """The first node of a lab, which has IPv6, and callers on the lab's switch."""

    def __init__(self, lab):
        self.node, self.switch = lab.nodes[0], f"{lab.prefix}-sw"
        self.sockets = contextlib.ExitStack()
        lab.undo.enter_context(self.sockets)
        self.node.power_on()
        self.node.exec("sh", "-ec", "mkdir /run/hawser-firewall; "
                       f"ip addr add {OWN_6}/64 dev eth0 nodad")
        for address in STRANGER, FRIEND, MEMBER:
            lab.client("ip", "addr", "add", f"{address}/24", "dev", "br0")
        for address in STRANGER_6, FRIEND_6:
            lab.client("ip", "addr", "add", f"{address}/64", "dev", "br0", "nodad")

    def socket_in(self, namespace, family):
        """A helper process opens it there, and passes it back."""
        ours, theirs = socket.socketpair()
        with ours, theirs:
            labs.run("ip", "netns", "exec", namespace, "python3", "-Sc",
                     f"import socket as s; made = s.socket({int(family)}); "
                     "s.send_fds(s.socket(fileno=0), [b'.'], [made.fileno()])", stdin=theirs)
            made = socket.socket(fileno=socket.recv_fds(ours, 1, 1)[1][0])
        return self.sockets.enter_context(made)

    def listen(self, namespace, port):
        server = self.socket_in(namespace, socket.AF_INET6)
        server.bind(("::", port))
        server.listen(99)
        return server

    def call(self, source, port, to=None, namespace=None):
        """-> the connection, or None"""
        caller = self.socket_in(namespace or self.switch,
                                socket.AF_INET6 if ":" in source else socket.AF_INET)
        caller.bind((source, 0))
        caller.settimeout(0.5)
        with contextlib.suppress(TimeoutError):
            caller.connect((to or (OWN_6 if ":" in source else self.node.ip), port))
            return caller
        return caller.close()

    def expect(self, is_open, sources, ports, **more):
        for source in sources:
            for port in ports:
                if is_open:
                    wait_for(f"port {port} to answer {source}",
                             lambda s=source, p=port: self.call(s, p, **more), 10)
                else:
                    check(not self.call(source, port, **more), f"port {port} answers {source}")

    def command(self, *words, **variables):
        variables = {"HAWSER_FIREWALL_PORTS": "5432,8008,22,2377,7946",
                     "HAWSER_FIREWALL_NODES": f"{MEMBER} archive", **variables}
        return [*self.node.enter(), "setpriv", "--bounding-set=-all,+net_admin", "env",
                *(f"{name}={value}" for name, value in variables.items()),
                f"{build_dir()}/tools/hafirewall/hafirewall", *words]

    def status_of(self, *words, **variables):
        return labs.run(*self.command(*words, **variables), check=False, timeout=60).returncode

    def start(self, **variables):
        """-> the process, when it has written its report"""
        self.node.exec("rm", "-f", "/run/hawser-firewall/report")
        entered = subprocess.Popen(self.command(**variables), stdin=subprocess.DEVNULL)
        self.node.lab.popen.append(entered)
        wait_for("a report", self.report)
        return labs.Process(labs.children(entered.pid)[0])

    def report(self):
        return self.node.exec("cat", "/run/hawser-firewall/report", check=False).stdout

    def rules(self, *what):
        return self.node.exec("nft", "--terse", "list", *what, check=False).stdout

    def add_container(self):
        """-> its namespace"""
        namespace = f"{self.node.ns}c"
        labs.run("ip", "netns", "add", namespace)
        self.sockets.callback(labs.run, "ip", "netns", "del", namespace)
        labs.run("ip", "-n", self.node.ns, "-batch", "-", input=f"""
            link add docker_gwbridge type veth peer name eth0 netns {namespace}
            addr add 172.18.0.1/24 dev docker_gwbridge
            link set docker_gwbridge up""")
        labs.run("ip", "-n", namespace, "-batch", "-", input=f"""
            addr add {CONTAINER}/24 dev eth0
            link set eth0 up
            route add default via 172.18.0.1""")
        labs.run("ip", "-n", self.switch, "route", "add", CONTAINER, "via", self.node.ip)
        self.node.exec("sysctl", "net.ipv4.ip_forward=1")
        self.node.exec("nft", "-f", "-", input=OTHER_RULES)
        return namespace


def machine_without_agent(run):
    lab = labs.Lab(f"{run.dir}/c", nodes=1)
    run.labs.append(lab)
    lab.up()
    return Machine(lab)


def stop(process):
    process.kill()
    wait_for("hafirewall to exit", lambda: not process.alive())


@scenario
def the_firewall_closes_only_hawsers_ports_and_only_to_strangers(run):
    machine = machine_without_agent(run)
    node, container = machine.node, machine.add_container()
    strangers, friends = (STRANGER, STRANGER_6), (FRIEND, FRIEND_6)
    machine.listen(container, 5432)
    machine.listen(machine.switch, 5432)
    server = [machine.listen(node.ns, port) for port in (5432, 22, 2377, 7946, 443, 8008)][-1]
    others = machine.rules("table", "ip", "docker")
    machine.expect(True, strangers, [5432])
    machine.expect(True, [STRANGER], [5432], to=CONTAINER)

    process = machine.start(HAWSER_FIREWALL_ALLOW=f"{labs.NET}.48/29,{FRIEND},{FRIEND_6}")
    connection = wait_for("a connection", lambda: machine.call(FRIEND, 8008))
    accepted = machine.sockets.enter_context(server.accept()[0])
    machine.expect(False, strangers, [5432, 8008])
    machine.expect(False, [STRANGER], [5432], to=CONTAINER)
    machine.expect(True, strangers, [22, 2377, 7946, 443])
    machine.expect(True, [MEMBER, *friends], [5432, 8008])
    machine.expect(True, ["127.0.0.1"], [8008], namespace=node.ns)
    machine.expect(True, [CONTAINER], [5432, 8008], namespace=container)
    machine.expect(True, [CONTAINER], [5432], namespace=container, to=STRANGER)
    wait_for("the refused addresses", lambda: all(
        f"{address} (port 8008)" in machine.report() for address in strangers), saw=machine.report)
    check(FRIEND not in machine.report(), machine.report())
    check(machine.rules("table", "ip", "docker") == others, "another table has changed")

    stop(process)
    machine.expect(False, strangers, [5432])
    machine.start()
    machine.expect(False, friends, [5432])
    connection.send(b"late")
    accepted.settimeout(1)
    with contextlib.suppress(TimeoutError):
        check(not accepted.recv(4), "a connection from a removed network still works")


@scenario
def the_firewall_restores_its_table_and_a_mistake_opens_no_port(run):
    machine = machine_without_agent(run)
    table = ("table", *TABLE.split())
    machine.listen(machine.node.ns, 5432)
    process = machine.start()
    rules = machine.rules(*table)
    for damage in "flush ruleset", f"flush table {TABLE}", f"insert rule {TABLE} callers accept":
        machine.node.exec("nft", damage)
        wait_for(f"the rules after {damage}", lambda: machine.rules(*table) == rules)
    stop(process)

    for wrong in ("203.0.113", "203.0.113.7/3", "10.0.0.0/33", "::1/", "example.org",
                  "0.0.0.0/0;flush ruleset", "1" * 300):
        for words in (), ("--check",):
            check(machine.status_of(*words, HAWSER_FIREWALL_ALLOW=wrong) == 2, wrong)
    check(machine.status_of(STACK="a;b") == machine.status_of(HAWSER_FIREWALL_PORTS="x") == 2,
          "an invalid name or port is accepted")
    check(machine.status_of("--check", HAWSER_FIREWALL_ALLOW=STRANGER) == 0, "a valid list")
    check(machine.rules(*table) == rules, "a mistake or a check has changed the rules")

    stop(machine.start(STACK="shop-2", HAWSER_FIREWALL_PORTS="5433",
                       HAWSER_FIREWALL_ALLOW="0.0.0.0/0"))
    machine.expect(False, [STRANGER], [5432])
    check(machine.status_of("--remove") == 0, "the table was not removed")
    check(machine.rules("tables") == "table inet hawser_shop-2\n", machine.rules("tables"))
    machine.expect(True, [STRANGER], [5432])

    machine.status_of(HAWSER_FIREWALL_ALLOW=f"wrong,{FRIEND}")  # as after a reboot
    machine.expect(False, [STRANGER], [5432])
    machine.expect(True, [FRIEND], [5432])


@scenario
def a_missing_firewall_is_a_finding_and_doctor_lists_refused_callers(run):
    lab, _ = cluster(run, nodes=1)
    machine = Machine(lab)

    def doctor():
        return [line for line in lab.hactl("doctor").stdout.splitlines() if " Firewall " in line]
    check("hawser firewall on" in doctor()[0] and doctor()[0].startswith("note"), doctor())
    machine.node.stop_agent()
    machine.node.start(HAWSER_FIREWALL="on")
    lab.wait_primary()

    def start(**variables):
        return machine.start(HAWSER_FIREWALL_ALLOW=f"{labs.NET}.1", **variables)
    started = []
    follow(lab, "firewall_missing",
           before=asks_for("Start the firewall service", lambda: started.append(start())))
    check(doctor()[0].startswith("ok"), doctor())
    machine.expect(False, [STRANGER], [8008])
    wait_for("doctor to list the stranger", lambda: STRANGER in doctor()[0], every=1, saw=doctor)

    # This nft fails as the real one does on a kernel without nftables.
    stop(started.pop())
    labs.write_private(f"{run.dir}/nft", "#!/bin/sh\necho Protocol not supported >&2; exit 3\n")
    os.chmod(f"{run.dir}/nft", 0o755)
    check(machine.status_of("--check", PATH=run.dir) == 1, "the check passes without nftables")
    broken = start(PATH=run.dir)
    wait_for("the cause", lambda: "Protocol not supported" in doctor()[0], every=1, saw=doctor)
    follow(lab, "firewall_missing",
           before=asks_for("fix the error", lambda: (stop(broken), start())))


@scenario
def an_upgraded_machine_has_a_finding_until_its_owner_chooses(run):
    """The file is the one that the Debian package leaves, and that hawser-node removes."""
    lab, _ = cluster(run, nodes=1)
    node, mark = lab.nodes[0], f"{run.dir}/firewall-undecided"
    check(not [f for f in node.status()["findings"] if f["code"].startswith("firewall_")],
          "a machine without a firewall service has a finding")
    labs.write_private(mark, "")
    node.stop_agent()
    node.start(HAWSER_FIREWALL_UNDECIDED=mark)
    lab.wait_primary()
    follow(lab, "firewall_undecided",
           before=asks_for("hawser-node firewall off", lambda: os.unlink(mark)))
