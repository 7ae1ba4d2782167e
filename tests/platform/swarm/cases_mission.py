"""The mission, sentence by sentence, on one Swarm: each scenario leaves the cluster whole."""
import re
import signal
import time

from harness import check, only_full, read, scenario
import extras
import pages
import sshd
import stack as stacks
from shared import (NEXT, app_logs_in, check_deploy_after_service_update, other, runs, task_ids,
                    timeline, update, wait_gateways, wait_update)
from stack import APP, GATEWAY_PORT, NAME, USER, GatewayWriter, labs


@scenario
def a_stack_forms_and_writes_go_through_the_gateway(stack, note, _is_full):
    """One database a node, the declared one is the primary, standbys stream, Pgpool writes."""
    reader = stack.reader
    reader.open("3.", pages.BY_HAND)
    reader.edit(stack.variables())
    distribute = reader.next_block("")
    reader.open("4.", pages.BY_HAND)
    labs.write_private(f"{reader.dir}/password.txt", stacks.PASSWORD)
    reader.type()
    reader.type()
    check_unfit_nodes_are_named(stack)
    sshd.start(stack.lab, *stack.members)
    reader.shell(distribute)
    check(read(f"{stack.members[2].dir}/home/{NAME}-deploy/hawser.env") ==
          read(f"{reader.dir}/deploy/hawser.env"), "another manager lacks the file")
    begun = time.monotonic()
    reader.open("5.", pages.BY_HAND)
    said = reader.type()
    check("the primary accepts writes" in said and "for a failover" in said, said)
    check("non-zero" not in said, said)
    reader.open("6.", pages.BY_HAND)
    check("PostgreSQL" in reader.type(), "psql shows no version")
    note(f"from the check to the first answer through Pgpool: {time.monotonic() - begun:.1f} s")
    reader.open("7.", pages.BY_HAND)
    reader.type()
    stack.wait_replayed()
    wait_gateways(stack, stack.primary)
    reader.type()
    stack.sql(stack.primary.ip, "CREATE TABLE first (a int)", port=GATEWAY_PORT, check_status=True)
    check(set(stack.tasks("database")) == {n.name for n in stack.members},
          f"one task a node: {stack.tasks('database')}")
    check(stack.service("database", "{{.Spec.Mode.Global}}") not in ("", "<nil>"), "it is global")
    check_secrets_are_roots(stack, stack.members[0])
    stack.create_ledger()
    job = labs.wait_for("the job to end", lambda: re.search(r"declaration \d+: primary .*",
                                                            stack.logs("declare")), 60)
    note(job.group(0))
    note(memory(stack.members[0]))


def check_unfit_nodes_are_named(stack):
    """The third node is left without the gateway's image."""
    _, second, third = stack.members
    third.docker("rmi", stacks.IMAGES[1])
    second.docker("run", "-d", "--name", "squatter", "-p", "8008:80", "--entrypoint", "sleep",
                  stacks.IMAGES[1], "600")
    done = stack.script("check", check_status=False, PGPOOL_PUBLISH_MODE="ingress",
                        PGPOOL_ENDPOINT_MODE=None)
    second.docker("rm", "-f", "squatter")
    for wanted in (f"{third.name} does not have the image {stacks.IMAGES[1]}",
                   f"ssh-copy-id {third.ip}",
                   f"HA_HTTP_PORT=8008: this port is already in use on {second.name}"):
        check(done.returncode == 1 and wanted in done.stderr, f"no {wanted!r}: {done.stderr}")
    has_ipvs = second.exec("sh", "-c", "test -e /proc/net/ip_vs || modinfo ip_vs", check=False)
    check((f"{second.name} has no IPVS" in done.stderr) == (has_ipvs.returncode != 0), done.stderr)
    check(not stack.ask_swarm("service", "ls", "-q"), "a service of the check is left")


def check_secrets_are_roots(stack, node):
    """PostgreSQL's user, and so whoever may read files by SQL, cannot read the stack's secrets."""
    for service, names in (("database", stacks.SECRETS),
                           ("pgpool", ("pooler_secret", "pcp_pass"))):
        for name in names:
            path = f"/run/secrets/{name}"
            as_root = stack.in_container(node, "cat", path, service=service)
            check(as_root.stdout, f"{service}: root does not read {path}")
            done = stack.in_container(node, "setpriv", "--reuid=postgres", "--regid=postgres",
                                      "--clear-groups", "cat", path, service=service,
                                      check_status=False)
            check(done.returncode != 0 and not done.stdout and "denied" in done.stderr,
                  f"{service}: the user postgres reads {path}: {done.stderr}")
    check(not re.search("warn ev=(config|secrets) .*/run/secrets/", stack.logs("database")),
          "an agent warns of its secrets")


def memory(node):
    """What the tasks of a node take, shared pages counted in parts."""
    kb = {}
    for pid in labs.descendants(node.init.pid):
        kb.setdefault(comm(pid), []).append(node.memory_kb([pid]))
    parts = {"database task": ("haagent", "haguard", "postgres"), "agent": ("haagent",),
             "gateway task": ("hapool", "pgpool")}
    return "memory (PSS): " + ", ".join(
        f"{name} {sum(sum(kb.get(c, [])) for c in comms) / 1024:.0f} MiB"
        for name, comms in parts.items())


@scenario
def the_gateway_pools_spreads_reads_and_asks_for_passwords(stack, _note, _is_full):
    """The shipped gateways: two, pooled, with SCRAM; reads of standbys; PCP commands by hand."""
    node, _ = stack.gateway_nodes()
    ask = stack.gateway(node)
    # Its address tells no server from another: each task has one of its own node's bridge.
    which = "SELECT pg_postmaster_start_time()"
    stack.wait_gateway(node, stack.primary)
    primary = {stack.sql(stack.primary.ip, which)}
    check({ask(which) for _ in range(6)} == primary, "the usual port leads to a standby")
    servers = {stack.sql(node.ip, which, port=stacks.READ_PORT) for _ in range(6)}
    check(len(servers - primary - {None}) == 2, f"reads were spread over {servers}")
    check(ask("INSERT INTO first VALUES (1)") is not None, "it takes writes")
    pids = []
    labs.wait_for("a server process to serve a second client", lambda: pids.append(ask(
        "SELECT pg_backend_pid()", check_status=True)) or pids[-1] in pids[:-1])
    refused = stack.log_in(node.ip, USER, "wrong", GATEWAY_PORT)
    check(refused.returncode != 0 and "password authentication failed" in refused.stderr,
          f"a wrong password: {refused.stderr}")
    # As a service on the stack's network does it; this libpq can insist on the method.
    said = stack.in_container(
        node, "env", f"PGPASSWORD={extras.NODE_PASSWORD}", "psql", "-XAtc", "SELECT current_user",
        f"host=pgpool port=5432 user=node dbname={USER} sslmode=disable"
        + " require_auth=scram-sha-256" * (not stack.build_args)).stdout
    check(said == "node\n", said)
    scram = stack.sql(stack.primary.ip, "SELECT rolpassword LIKE 'SCRAM-SHA-256$%' FROM pg_authid "
                                        "WHERE rolname = current_user")
    check(scram == "t", "the verifier is SCRAM's")
    ids = {ip: i for i, ip in enumerate(sorted(n.ip for n in stack.members))}
    standby = other(stack, stack.primary)
    for verb in ("pcp_node_info", "pcp_attach_node"):
        # Pgpool restarts its PCP process a moment after each change, which ends the sessions there.
        labs.wait_for(verb, lambda verb=verb: stack.in_container(
            node, verb, "-h", "localhost", "-U", USER, "-w", str(ids[standby.ip]),
            service="pgpool", check_status=False).returncode == 0, 20, 0.3)
    stack.wait_gateway(node, stack.primary)
    modes = stack.in_container(node, "find", "/run/hapool", "-type", "f", "-name", "*pass*",
                               "-printf", "%m ", service="pgpool").stdout.split()
    check(modes and set(modes) == {"600"}, f"modes of password files: {modes}")
    for name, value in (("tcp_syn_retries", "1"), ("tcp_keepalive_time", "5")):
        seen = stack.in_container(node, "cat", f"/proc/sys/net/ipv4/{name}",
                                  service="pgpool").stdout.strip()
        check(seen == value, f"net.ipv4.{name} of the gateway is {seen}")


@scenario
def the_shipped_gateways_follow_a_switchover(stack, _note, _is_full):
    """No acknowledged row is missing afterwards."""
    node = stack.members[0]
    writer = GatewayWriter(stack, node)
    for primary in (other(stack, stack.primary), stack.primary):
        stack.hactl(node, "switchover", primary.ip)
        stack.wait_ready(primary)
        writer.wait_write(time.monotonic())
    writer.stop()
    rows = stack.gateway(node)("SELECT count(*) FROM through", check_status=True)
    check(int(rows) >= len(writer.acks), f"{rows} of {len(writer.acks)} rows are there")


@scenario
def a_role_of_an_application_logs_in_through_the_gateway(stack, _note, _is_full):
    """The gateway was told nothing of it; it is no superuser."""
    app_logs_in(stack)
    node = stack.members[0]
    ask = stack.gateway(node)
    check(ask("SELECT rolsuper FROM pg_roles WHERE rolname = current_user", user=APP) == "f",
          "it is no superuser")
    refused = stack.log_in(node.ip, APP, "wrong", GATEWAY_PORT)
    check(refused.returncode != 0, "a wrong password was let in")


@scenario
def a_deploy_after_a_service_update_restarts_no_task(stack, _note, is_full):
    """Not even the job runs again; and who could log in still can."""
    stack.wait_ready()
    if is_full:
        update(stack, "--force")
        wait_update(stack, "completed")
        stack.wait_ready()
    before = runs(stack)
    check_deploy_after_service_update(stack, ("database", "pgpool"), "--wait")
    check(runs(stack) == before, f"tasks were {before}, and are {runs(stack)}")
    app_logs_in(stack)


def comm(pid):
    try:
        with open(f"/proc/{pid}/comm", encoding="ascii") as f:
            return f.read().strip()
    except OSError:
        return ""


def status_of(pid):
    """Field -> its words, of /proc/PID/status; nothing of a process that has ended."""
    try:
        with open(f"/proc/{pid}/status", encoding="ascii") as f:
            return {name: text.split() for name, _, text in (x.partition(":") for x in f)}
    except OSError:
        return {}


def agent_rights(status):
    return [x for x in status.splitlines() if x.startswith(("CapPrm", "CapEff", "CapBnd"))]


@scenario
def an_agent_may_do_what_the_tests_let_it(stack, note, _is_full):
    """The container has the lab's capabilities; they do to end a server without its guardian."""
    node = stack.wait_ready()
    guardian = labs.wait_for("the guardian", lambda: [
        pid for pid in labs.descendants(node.init.pid) if comm(pid) == "haguard"])[0]
    agent = status_of(guardian)["PPid"][0]  # the health check is named haagent, too
    with open(f"/proc/{agent}/status", encoding="ascii") as f:
        has = agent_rights(f.read())
    lab = agent_rights(labs.run(f"{stacks.ROOT}/dev/lab/as-shipped", "database", "cat",
                                "/proc/self/status").stdout)
    check(has == lab, f"the container's agent has {has}, the lab's {lab}")
    kind = stack.in_container(node, "stat", "-f", "-c", "%T", "/run/hawser").stdout.strip()
    check(kind == "tmpfs", f"/run/hawser is {kind}")
    at = labs.boottime_ns()
    labs.Process(labs.children(guardian)[0]).kill(signal.SIGSTOP)
    labs.Process(guardian).kill()
    labs.wait_for("a write after it", lambda: stack.sql(
        node.ip, "INSERT INTO first VALUES (2) RETURNING a", seconds=3), 60, 0.1)
    note(f"from the fault to a write of the same server: {(labs.boottime_ns() - at) / 1e9:.1f} s")
    stack.wait_ready()


@scenario
def secrets_are_mounted_and_nowhere_else(stack, _note, _is_full):
    """Not in docker inspect, image history, logs, arguments or environments of processes."""
    node = stack.members[0]
    told = {}
    for name in ("database", "pgpool", "declare"):
        told[f"service {name}"] = stack.manager().docker("service", "inspect",
                                                         f"{NAME}_{name}").stdout
        told[f"log of {name}"] = stack.logs(name)
    for container in node.docker("ps", "-aq").stdout.split():
        told[f"container {container}"] = node.docker("inspect", container).stdout
    for image in stacks.IMAGES:
        told[image] = (node.docker("image", "inspect", image).stdout
                       + node.docker("history", "--no-trunc", image).stdout)
    n = 0
    for pid in labs.descendants(node.init.pid):
        for what in ("cmdline", "environ"):
            try:
                with open(f"/proc/{pid}/{what}", "rb") as f:
                    told[f"{what} of {pid}"] = f.read().decode("utf-8", "replace")
                    n += 1
            except OSError:
                continue
    check(n > 40, f"only {n} processes were looked at")
    secrets = [stack.in_container(node, "cat", f"/run/secrets/{name}").stdout.strip()
               for name in stacks.SECRETS]
    found = [where for where, text in told.items()
             if stacks.leaks(text) or any(secret in text for secret in secrets)]
    check(not found, f"a secret is shown in {found}")
    inside = stack.in_container(node, "cat", "/run/secrets/superadmin_pass").stdout
    check(stacks.leaks(inside), "the secret is mounted")
    owners = {int(uid) for status in map(status_of, labs.descendants(node.init.pid))
              if status.get("Name") == ["postgres"] for uid in status["Uid"]}
    check(owners and 0 not in owners, f"PostgreSQL runs as {owners}")


@scenario
def a_redeploy_with_another_primary_moves_it_and_restarts_no_database(stack, note, _is_full):
    """env.py names another node: promoted, no task restarted, nothing lost, the outage told."""
    old, new = stack.primary, other(stack, stack.primary)
    line = timeline(stack, old)
    tasks = task_ids(stack)
    gateway = GatewayWriter(stack, old)
    writers = stack.write()
    begun = labs.boottime_ns()
    writers.wait_acks(begun, old.ip)
    path = f"{stack.dir}/env.py"
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"# settings\nPOSTGRES_PRIMARY_NODE = '{new.name}'  # the new boss\n")
    at, at_wall = labs.boottime_ns(), time.monotonic()
    stack.script("deploy", "--wait", "--env-py", path, PRIMARY_IP=old.ip)
    stack.primary = new
    writers.wait_acks(at, new.ip)
    gateway.wait_write(time.monotonic())
    note(f"write outage of the redeploy: {labs.outage_ms(writers.acks(), at):.0f} ms at the "
         f"server, {gateway.longest_gap(at_wall) * 1000:.0f} ms through Pgpool")
    stack.wait_ready(new)
    wait_gateways(stack, new)
    gateway.stop()
    writers.finish()
    check(task_ids(stack) == tasks, "tasks of the database were restarted")
    check(timeline(stack, new) > line, "it was a real promotion: the timeline is new")
    again = stack.script("deploy", "--wait", "--env-py", path, PRIMARY_IP=old.ip)
    check(stack.wait_primary() is new, f"a deploy that says the same moves nobody: {again.stdout}")


@scenario
def an_operator_asks_and_declares_by_the_script(stack, note, _is_full):
    """deploy/hawser status, logs, secrets, declare: what they say is so, and no task restarts."""
    old, new = stack.primary, other(stack, stack.primary)
    tasks = task_ids(stack)
    told = stack.script("status", check_status=False).stdout
    check(re.search(rf"{old.name} +\| +{old.ip} +\| Primary +\| running", told), told)
    check(told.count("| Standby | streaming |") == len(stack.members) - 1, told)
    for words, wanted in ((["logs"], " ev="), (["logs", "pgpool"], "pool: "),
                          (["logs", "declare"], "declaration ")):
        def said(words=words, wanted=wanted):  # Docker shows nothing of what began just now
            lines = stack.script(*words).stdout
            check(wanted in lines or "Docker has no log yet" in lines, f"{words}: {lines}")
            return lines if wanted in lines else None
        lines = labs.wait_for(f"hawser {words} to show {wanted!r}", said, 60, 0.5)
        check(not stacks.leaks(lines), f"{words} shows a secret")
    spare = [f"spare_{name}" for name in stacks.SECRETS]
    for changes, made in (({}, []), ({"STACK": "spare"}, spare), ({"STACK": "spare"}, [])):
        lines = stack.script("secrets", **changes).stdout.splitlines()
        check(lines == [f"hawser: created the secret {name}" for name in made], f"secrets: {lines}")
    stack.manager().docker("secret", "rm", *spare)
    refused = stack.script("declare", "n9", check_status=False)
    check(refused.returncode != 0 and "n9 is not a node of this Swarm. Choose" in refused.stderr,
          f"declare n9: {refused.stderr}")
    stack.reader.write_file(stack.variables())
    stack.reader.open("8.", pages.BY_HAND, machines=[old, new, other(stack, old, new)])
    done = stack.reader.type()
    check(f"{new.ip} is the primary. Set it as the primary in hawser.env too" in done, done)
    check(stack.writable() == [new], "it says so before the primary is open")
    check("Warning: " in done and "The next deployment can move the primary" in done, done)
    primary, _ = stack.reader.edit(stack.variables())
    check(primary in done, f"the page edits what is not advised: {done}")
    stack.reader.type()
    done = stack.reader.shell("deploy/hawser status")
    check("The next deployment" not in done, f"drift after the documented move: {done}")
    stack.wait_ready(new)
    stack.deploy()  # the file says the old one still
    stack.wait_ready(old)
    wait_gateways(stack, old)
    check(task_ids(stack) == tasks, "tasks of the database were restarted")


@scenario
def a_lost_primary_waits_for_the_redeploy_then_comes_back_as_a_replica(stack, note, _is_full):
    """declared: writes stop, reads go on, another is deployed and promoted; the old one rejoins."""
    old = stack.primary
    new, third = [n for n in stack.members if n is not old]
    writers = stack.write()
    at = labs.boottime_ns()
    writers.wait_acks(at, old.ip)
    old.power_off()
    off = labs.boottime_ns()
    labs.wait_for("reads at the read port",
                  lambda: stack.sql(third.ip, "SELECT 1", port=stacks.READ_PORT) == "1", 60)
    stack.reader.write_file(stack.variables())
    stack.reader.open("9.", pages.BY_HAND, machines=[new, old, third])
    # More than two leases: what is not there by then does not come.
    labs.let_pass(max(0, 10 - (labs.boottime_ns() - off) / 1e9))
    check(not [a for a in writers.acks() if a.sent > off + 5_000_000_000],
          "somebody took writes that nobody declared")
    check(not stack.writable(), "nobody is promoted before the redeploy")
    said = " ".join(stack.reader.type().split("\n")[:3])
    check(said.startswith("No primary") and old.name in said and "hawser switchover" in said, said)
    stack.primary = new
    stack.reader.edit(stack.variables())
    begun = labs.boottime_ns()
    stack.reader.type()
    first = writers.wait_acks(begun, new.ip, seconds=120)[0]
    note(f"redeploy to the first write of the new primary: {(first.received - begun) / 1e9:.1f} s")
    stack.wait_gateway(third, new)
    old.power_on()
    stack.wait_ready(new)
    wait_gateways(stack, new)
    writers.finish(may_lose=True)  # asynchronous: what no standby had is lost, and S1 holds
    check(stack.sql(old.ip, "SELECT pg_is_in_recovery()") == "t", "the old one is a replica")
    check("hello" in stack.reader.type(), "the application's table is gone")


@only_full
def an_environment_that_changes_restarts_each_task_and_ends_the_same(stack, note, _is_full):
    """PRIMARY_IP in the service itself: two words are alive for a while, the end is one."""
    old = stack.primary
    said = stack.service("database", "{{json .Spec.TaskTemplate.ContainerSpec.Env}}")
    # What it says already is no news: the declaration in force may be a later one of the job's.
    new = other(stack, old, *[n for n in stack.members if f'"PRIMARY_IP={n.ip}"' in said])
    writers = stack.write()
    at = labs.boottime_ns()
    writers.wait_acks(at, old.ip)
    others = ",".join(n.ip for n in stack.members if n is not new)
    tasks = task_ids(stack)
    update(stack, "--env-add", f"PRIMARY_IP={new.ip}", "--env-add", f"REPLICAS_IP={others}")
    wait_update(stack, "completed")
    stack.wait_ready(new)
    stack.primary = new
    wait_gateways(stack, new)
    acks = writers.finish()
    note(f"longest write outage of a rolling restart of all three: "
         f"{labs.outage_ms(acks, at, within_s=600):.0f} ms")
    check(not set(tasks.values()) & set(task_ids(stack).values()), "each task is a new one")
    # The stack says the same as what is in force. Its tasks are restarted all the same:
    # --env-add stirs the order of the variables, and Docker takes that for a change.
    tasks = task_ids(stack)
    done = stack.deploy()
    check(not set(tasks.values()) & set(task_ids(stack).values()) and
          stack.service("database", "{{.UpdateStatus.State}}") == "completed",
          f"deploy --wait has ended before its update: {done.stdout}{done.stderr}")
    check("waiting until all tasks of" in done.stdout + done.stderr, "it waited in silence")
    check(stack.wait_ready(new) is new, done.stdout)
    wait_gateways(stack, new)


@scenario
def an_image_is_rolled_out_with_hand_over(stack, note, _is_full):
    """A rolling image update, and HA_FAILOVER=auto with it: writes stop for a moment only."""
    old = stack.wait_ready()
    for node in stack.members:
        node.docker("tag", stacks.IMAGES[0], NEXT)
    writers = stack.write()
    at = labs.boottime_ns()
    writers.wait_acks(at, old.ip)
    update(stack, "--image", NEXT, "--env-add", "HA_FAILOVER=auto")
    wait_update(stack, "completed")
    stack.wait_ready()
    stack.failover = "auto"
    acks = writers.finish()
    note(f"longest write outage of a rolling image update: "
         f"{labs.outage_ms(acks, at, within_s=600):.0f} ms")
    wait_gateways(stack, stack.wait_primary())


def use_auto(stack):
    """A slice of the suite may lack the scenario that has turned it on."""
    if stack.failover != "auto":
        stack.wait_ready()
        update(stack, "--env-add", "HA_FAILOVER=auto")
        wait_update(stack, "completed")
        stack.failover = "auto"


@scenario
def auto_fails_over_when_the_primarys_node_loses_its_power(stack, note, _is_full):
    """auto: the best standby takes over by itself. A gateway is lost too, and the other follows."""
    use_auto(stack)
    wait_gateways(stack, stack.wait_ready())
    old, third = sorted(stack.gateway_nodes(), key=lambda n: n is not stack.wait_primary())
    if old is not stack.wait_primary():
        stack.hactl(old, "switchover", old.ip)
        stack.wait_ready(old)
    gateway = GatewayWriter(stack, third)
    writers = stack.write()
    writers.wait_acks(labs.boottime_ns(), old.ip)
    at, at_wall = labs.boottime_ns(), time.monotonic()
    old.power_off()
    first = labs.wait_for("a write elsewhere",
                          lambda: [a for a in writers.acks() if a.sent > at and a.host != old.ip],
                          60)[0]
    through = gateway.wait_write(time.monotonic())
    note(f"power-off to the first write (auto): {(first.received - at) / 1e9:.1f} s at the server, "
         f"{through - at_wall:.1f} s at most through Pgpool")
    labs.wait_for("the status to miss a gateway", lambda: '"one_gateway"' in stack.hactl(
        third, "status", "--json", check_status=False).stdout, 60, 0.5)
    old.power_on()
    stack.wait_ready()
    # The declared primary has the right to come back under auto, once it streams.
    gateway.stop()
    writers.finish(may_lose=True)
    wait_gateways(stack, stack.wait_primary())


@scenario
def a_node_that_is_cut_off_is_no_second_primary_and_finds_back(stack, note, _is_full):
    """The primary's node is cut off: it stops within its lease; Swarm restarts a healthy task."""
    use_auto(stack)
    old = stack.wait_ready()
    writers = stack.write()
    writers.wait_acks(labs.boottime_ns(), old.ip)
    for peer in [n for n in stack.members if n is not old]:
        stack.lab.cut(old, peer)  # the clients on the switch still reach it: the worst case
    at = labs.boottime_ns()
    labs.wait_for("a write elsewhere",
                  lambda: [a for a in writers.acks() if a.sent > at and a.host != old.ip], 60)
    late = [a for a in writers.acks() if a.host == old.ip and a.received > at]
    note(f"the last acknowledgement of the isolated primary came "
         f"{(max([a.received for a in late] or [at]) - at) / 1e6:.0f} ms after the cut")
    stack.lab.heal()
    stack.wait_ready()
    writers.finish(may_lose=True)
    wait_gateways(stack, stack.wait_primary())


@scenario
def an_engine_that_is_restarted_hands_over_first(stack, note, _is_full):
    """The engine of the primary's node ends and starts again: nothing is lost, all stream."""
    old = stack.wait_ready()
    writers = stack.write()
    at = labs.boottime_ns()
    writers.wait_acks(at, old.ip)
    old.shut_down()
    down = labs.boottime_ns()
    elsewhere = labs.wait_for("a write elsewhere", lambda: [
        a for a in writers.acks() if a.sent > at and a.host != old.ip], 60)[0]
    check(elsewhere.received < down, "it ended before it had handed over")
    old.power_on()
    stack.wait_ready()
    acks = writers.finish()
    note(f"write outage of a restart of the engine: {labs.outage_ms(acks, at):.0f} ms")
    wait_gateways(stack, stack.wait_primary())


@scenario
def all_engines_lose_their_power_at_once_and_the_cluster_comes_back(stack, note, _is_full):
    """A power cut of the site: all boot in any order; one primary again, and nothing lost."""
    old = stack.wait_ready()
    writers = stack.write()
    writers.wait_acks(labs.boottime_ns())
    acks = writers.stop()
    # Commits wait for no standby, and the one that comes back as the primary may be a standby now.
    lsn = stack.sql(old.ip, "SELECT pg_current_wal_flush_lsn()", check_status=True)
    labs.wait_for("the standbys to have it all", lambda: stack.sql(
        old.ip, f"SELECT bool_and(flush_lsn >= '{lsn}') FROM pg_stat_replication") == "t")
    for node in stack.members:
        node.power_off()
    begun = time.monotonic()
    for node in stack.members:
        node.boot()
    for node in stack.members:
        node.power_on()
    stack.wait_ready(seconds=300)
    note(f"power to all streaming again: {time.monotonic() - begun:.0f} s")
    check(not labs.two_primaries(acks), "two primaries")
    gone = stack.lost(acks)
    check(not gone, f"{len(gone)} acknowledged writes are lost: {gone[:3]}")
    wait_gateways(stack, stack.wait_primary())


@scenario
def what_is_wrong_is_told_before_and_after_it_is_deployed(stack, note, is_full):
    """Wrong primary, an address twice, a node left out, no secret, a port not published."""
    n1, n2, n3 = [n.ip for n in stack.members[:3]]
    for changes, *wanted in (
            ({"PRIMARY_IP": "10.78.0.99"}, "10.78.0.99 is not the address of a database node"),
            ({"PRIMARY_IP": n1, "REPLICAS_IP": f"{n1},{n2}"}, f"{n1} is listed twice"),
            ({"PRIMARY_IP": n1, "REPLICAS_IP": n2}, f"note: node {n3} is not listed"),
            ({"PRIMARY_IP": "", "REPLICAS_IP": n2}, "PRIMARY_IP is not set"),
            ({"POSTGRES_PRIMARY_NODE": "n9"}, "POSTGRES_PRIMARY_NODE=n9: this is not a node"),
            ({"SUPERADMIN_PASS_SECRET": "nowhere"},
             "SUPERADMIN_PASS_SECRET=nowhere: this Docker secret does not exist"),
            ({"HA_LEASE_MS": "5", "PGPOOL_QUEUE_MS": "many"}, "HA_LEASE_MS=5",
             "PGPOOL_QUEUE_MS=many"),
            ({"TZ": "Europe/Madird", "HAWSER_PGPOOL_IMAGE": "nowhere"}, "TZ=Europe/Madird: unknown",
             "HAWSER_PGPOOL_IMAGE=nowhere: this image was not found"),
            ({"PGPOOL_CONF": "child_live_time=5"}, "PGPOOL_CONF: child_live_time: unrecognized")):
        done = stack.script("check", check_status=False, **extras.NONE, **changes)
        told = done.stdout + done.stderr
        for text in wanted:
            check(text in told, f"{changes}: {text!r} is not in {told[-600:]!r}")
        check(done.returncode != 0 or "note" in wanted[0], f"{changes}: it was let through")
        check(not stacks.leaks(told), f"{changes}: a secret is shown")
    done = stack.script("check", "--print")
    check("\nservices:\n" in f"\n{done.stdout}" and "hawser: " not in done.stdout, done.stdout)
    check(done.stderr.splitlines()[-1].startswith("hawser: everything is valid"), done.stderr)
    # Ports of its own: those of the stack are taken on each node.
    right = {"PRIMARY_IP": n1, "REPLICAS_IP": f"{n2},{n3}", "POSTGRES_PASSWORD": "kq7-Zm2x-w9",
             "PORT_DATABASE": "15432", "HA_PEER_PORT": "17420", "HA_HTTP_PORT": "18008"}
    both = ("18008", "17420")
    for name, env, published, wanted in (
            ("twice", {**right, "REPLICAS_IP": f"{n1},{n2}"}, both, f"{n1} is listed in another"),
            ("primary", {**right, "PRIMARY_IP": "10.78.0.x"}, both, "PRIMARY_IP=10.78.0.x"),
            ("secret", {**right, "NODE_IP": n1, "POSTGRES_PASSWORD": ""}, both,
             "POSTGRES_PASSWORD_FILE is not set"),
            ("nothing", right, (), "none of the listed addresses"),
            ("unlisted", {**right, "PRIMARY_IP": "10.78.0.99", "REPLICAS_IP": ""}, both,
             "The listed addresses are: 10.78.0.99"),
            ("database", right, both, "PORT_DATABASE=15432: that port on"),
            ("peers", right, ("18008", "15432"), "HA_PEER_PORT=17420: that port on")):
        if is_full or name in ("twice", "nothing", "database"):  # one of each kind
            note(told_by_a_service(stack, f"wrong-{name}", env, published, wanted))


def told_by_a_service(stack, name, env, published, wanted):
    """A service with a wrong environment: within seconds its log says so, and it stays alive or
    tries again. While it lives, hactl in its container says the same."""
    words = [w for k, v in env.items() for w in ("--env", f"{k}={v}")]
    words += [w for p in published for w in ("--publish", f"mode=host,target={p},published={p}")]
    manager = stack.manager()

    def told():
        done = manager.docker("service", "logs", "--raw", name, check=False)
        return wanted in done.stdout + done.stderr

    def told_by_hactl():
        for node in stack.on():
            for container in node.docker("ps", "-q", "--filter", f"name={name}").stdout.split():
                done = node.docker("exec", container, "hactl", "status", "--url",
                                   f"http://127.0.0.1:{env['HA_HTTP_PORT']}", check=False)
                if wanted in done.stdout + done.stderr:
                    return True
        return False
    begun = time.monotonic()
    manager.docker("service", "create", "--detach", "--no-resolve-image", "--name", name, *words,
                   "--restart-delay", "2s", stacks.IMAGES[0])
    try:
        labs.wait_for(f"{wanted!r} in the log of {name}", told, 60)
        seconds = time.monotonic() - begun
        more = ""
        if "that port on" in wanted or "listed addresses" in wanted:
            labs.wait_for(f"hactl to say {wanted!r}", told_by_hactl, 60)
            more = f", by hactl after {time.monotonic() - begun:.1f} s"
    finally:
        manager.docker("service", "rm", name)
    return f"{name}: told after {seconds:.1f} s{more}"
