"""What hadeploy makes of the stack's files beside a Swarm's answers, which are made by hand."""
import json
import os
import subprocess

from hadeploy_input import HADEPLOY, request
from harness import ROOT
from stack_files import read

IPS = [f"192.0.2.1{n}" for n in range(1, 6)]
STACK = """
services:
  database:
    image: ${IMAGE:-db}
    environment:
      HA_SYNC: ${HA_SYNC:-off}
    secrets: [{source: key, target: key, mode: 0400}]
    volumes: [{type: tmpfs, target: /tmp}, "database:/var/lib/postgresql"]
    ports: [{target: "${PORT:-5432}", published: "${PORT:-5432}", mode: host}]
    deploy: {labels: {hawser.stack: "2", hawser.PRIMARY_IP: 192.0.2.11}}
  pgpool: {image: pool, deploy: {labels: {hawser.stack: "2"}}}
secrets: {key: {name: "${KEY:-s_key}"}}
"""
MOUNT = "services: {database: {volumes: [{type: bind, source: '/a$$b', target: /b}]}}"


def hadeploy(verb, variables, **parts):
    """-> the lines of each key; other records are under their word"""
    given = request(variables, {name: text.encode() for name, text in parts.items()})
    done = subprocess.run([HADEPLOY, verb], input=given, capture_output=True, check=True)
    found = {}
    for word, rest in (r.split(" ", 1) for r in done.stdout.decode().split("\0") if r):
        key, line = rest.split("=", 1) if word == "swarm" else (word, rest)
        found.setdefault(key, []).append(line)
    return found


class Swarm:
    """It runs STACK with its defaults on `n` nodes, and one gateway."""

    def __init__(self, n=3, update=None, **env):
        self.nodes = [{"ID": f"i{i}", "Description": {"Hostname": f"n{i}"},
                       "Spec": {"Availability": "active"},
                       "Status": {"State": "ready", "Addr": IPS[i - 1]}} for i in range(1, n + 1)]
        self.services = [
            {"ID": "database", "UpdateStatus": {"State": update}, "Spec": {
                "Name": "s_database",
                "Labels": {"hawser.stack": "2", "hawser.PRIMARY_IP": IPS[0],
                           "hawser.defaults": "1"},
                "EndpointSpec": {"Ports": [
                    {"PublishedPort": 5432, "TargetPort": 5432, "PublishMode": "host"}]},
                "TaskTemplate": {"ContainerSpec": {
                    "Image": "db:latest",
                    "Env": [f"{k}={v}" for k, v in ({"HA_SYNC": "off"} | env).items()],
                    "Secrets": [{"File": {"Name": "key"}, "SecretName": "s_key"}],
                    "Mounts": [{"Type": "tmpfs", "Target": "/tmp"}, {
                        "Type": "volume", "Source": "s_database",
                        "Target": "/var/lib/postgresql"}]}}}},
            {"ID": "pgpool", "Spec": {"Name": "s_pgpool", "Labels": {"hawser.stack": "2"},
                                      "TaskTemplate": {"ContainerSpec": {"Image": "pool"}}}}]
        self.others = ",".join(IPS[1:n])
        self.services[0]["Spec"]["Labels"]["hawser.REPLICAS_IP"] = self.others
        self.tasks = []
        for i in range(1, n + 1):
            self.history(i, "running")
        self.history(1, "running", service="pgpool")

    def history(self, i, *states, error="", code=1, service="database"):
        """The tasks of node or slot `i`, the oldest first."""
        self.tasks = [t for t in self.tasks if (t["ServiceID"], t["NodeID"]) != (service, f"i{i}")]
        for k, state in enumerate(states):
            has_ended = state in ("failed", "rejected", "shutdown")
            self.tasks.append({
                "ID": f"t{k}", "ServiceID": service, "NodeID": f"i{i}", "CreatedAt": str(k),
                "Slot": i if service == "pgpool" else 0,
                "DesiredState": "shutdown" if has_ended else "running",
                "Status": {"State": state, "ContainerStatus": {"ExitCode": code},
                           "Err": error if has_ended or state == "pending" else ""}})
        return self

    def node(self, i, part, **values):
        self.nodes[i - 1][part] |= values
        return self.history(i, "shutdown")

    def parts(self):
        return {"services": self.services, "nodes": self.nodes, "tasks": self.tasks}

    def plan(self, *files, env=None, **given):
        """Names in capitals are variables. -> the parts of the plan that are not empty"""
        more = {"environment": env or {}, "deploy": {"labels": {"hawser.REPLICAS_IP": self.others}}}
        given = {"head": IPS[0], "answering": " ".join(IPS), **self.parts(), **given,
                 "variables": {"STACK": "s"} | {n: v for n, v in given.items() if n.isupper()},
                 "files": [STACK, json.dumps({"services": {"database": more}}), *files]}
        said = subprocess.check_output([f"{ROOT}/build/tests/platform/deploy/print_plan"],
                                       input=json.dumps(given), text=True)
        return {name: value for name, value in json.loads(said).items() if value}

    def judged(self):
        return hadeploy("watch", {"STACK": "s"},
                        **{name: json.dumps(value) for name, value in self.parts().items()})


def rejecting(**more):
    return Swarm(**more).history(3, "rejected", "ready", error="No such image: db")


def failing(code=1, **more):
    return Swarm(**more).history(3, "failed", "failed", "starting", error="exit", code=code)


def drained(**more):
    return Swarm(**more).node(3, "Spec", Availability="drain")


def the_plan_names_each_change_and_restarts_only_its_service():
    for files, variables, wanted in (
            ((), {}, None),
            ((), {"HA_SYNC": "on"}, "HA_SYNC: off -> on"),
            ((), {"IMAGE": "db:2"}, "image: db:latest -> db:2"),
            ((), {"KEY": "k2"}, "secret key: s_key -> k2"),
            ((), {"PORT": "1"}, "port 1: (none) -> host 1"),
            ((MOUNT,), {}, "mount /b: (none) -> /a$b")):
        got = Swarm().plan(*files, **variables)
        if (got.get("restarts") != (wanted and ["database"]) or "pgpool" not in got["stays"]
                or wanted not in got.get("change", [None]) or "weakening" in got
                or got["mounts"]["database"] != (["/a$b"] if files else [])):
            yield f"{wanted}: {got}"


def a_newer_digest_and_an_edited_stack_file_restart_too():
    swarm = Swarm()
    spec = swarm.services[0]["Spec"]
    spec["TaskTemplate"]["ContainerSpec"]["Image"] = "r/db:1@sha256:aa"
    for digest, wanted in ("aa", None), ("bb", ["database"]):
        got = swarm.plan(IMAGE="r/db:1", resolve="always",
                         digests={"r/db:1": f"[r/db@sha256:{digest}]"})
        if got.get("restarts") != wanted:
            yield f"{digest}: {got}"
    spec["Labels"]["hawser.form"] = got["form"]
    for more, wanted in ("replicas: 1", None), ("resources: {limits: {memory: 1G}}", ["database"]):
        got = swarm.plan("services: {database: {deploy: {%s}}}" % more, IMAGE="r/db:1")
        if got.get("restarts") != wanted:
            yield f"{more}: {got}"


def each_weakening_is_named_and_its_reverse_is_not():
    for name, strong, weak in (
            ("HA_SYNC_COUNT", "2", ""), ("HA_MAX_LAG", "16MB", "1GB"),
            ("HA_STATEMENT_RESERVE", "", "off"), ("HA_FAILOVER_SLOTS", "", "requested"),
            ("HA_MAX_LAG", "1GB", "0"), ("HA_LAST_MILE", "", "0"), ("HA_BACKUP", "/b", ""),
            ("HA_BACKUP_EVERY", "1h", ""), ("HA_BACKUP_EVERY", "", "0"),
            ("HA_BACKUP_DRILL_EVERY", "", "0"), ("HA_BACKUP_VERIFY_EVERY", "7d", ""),
            ("HA_BACKUP_KEEP", "30d", ""), ("HA_BACKUP_KEEP", "", "2"),
            ("HA_BACKUP_KEEP", "9", "3"),
            ("HA_WEBHOOK_URL", "https://h", ""), ("HA_HOOKS", "/h", ""),
            ("HA_STANDBY_READS", "", "any"), ("HA_CLIENT_TLS", "required", "optional"),
            ("HA_LOCAL_AUTH", "", "trust"), ("HA_SOURCE_SSLMODE", "", "require"),
            ("HA_SCRUB_EVERY", "7d", "0"), ("POSTGRESQL_CONF", "archive_command=x", "")):
        for had, wanted, is_named in (strong, weak, True), (weak, strong, False):
            got = Swarm(**{"HA_BACKUP": "/b", name: had}).plan(
                env={"HA_BACKUP": "/b", name: wanted})
            if (name in str(got.get("weakening"))) != is_named:
                yield f"{name}: {had!r} to {wanted!r}: {got}"


def no_secret_is_shown_or_kept():
    secrets = {"HA_WEBHOOK_URL": "https://h/s3cret", "AWS_SECRET_ACCESS_KEY": "s3cret",
               "APP_PW": "s3cret", "POSTGRESQL_CONF": "primary_conninfo=password=s3cret"}
    plain = {"HA_INITDB_ENV": "APP_*", "HA_SYNC": "on", "HA_BACKUP": "/a b #c$D",
             "HA_BACKUP_DRILL_SQL": "SELECT 'a' = 'a'", "AWS_REGION": "eu",
             "HAWSER_SECRETS": "APP_PASSWORD=app"}

    def read_back(text):
        return hadeploy("print_file", {}, env=text)

    text = "# s3cret\r\n" + "".join(
        f"{n}='{v}'\r\n" if "'" not in v else f"{n}={v}\r\n" for n, v in (secrets | plain).items())
    kept = "\n".join(read_back(text)["print"])
    got = read_back(kept)
    shown = Swarm().plan(env=secrets)
    if "s3cret" in kept + str(shown) or any(n not in kept or n not in str(shown) for n in secrets):
        yield f"{kept}: {shown}"
    values = {*got["set"], *got["extra"]} - {*read_back("")["set"]}
    if values != {f"{n}={v}" for n, v in plain.items()} or "fault" in got:
        yield f"{kept} is read as {got['set']}, {got['extra']}, {got.get('fault')}"


def no_member_is_stopped_while_another_cannot_start():
    change = {"HA_SYNC": "on"}
    for swarm, variables, wanted in (
            (Swarm(), change, None),
            (Swarm().history(3, "shutdown", "starting"), change, None),
            (Swarm().history(3, "shutdown", "failed", "starting"), change, None),
            (rejecting(), change, "n3 is not running: Swarm rejects its task: No such image: db"),
            (rejecting(), {}, None),
            (rejecting(), {"IMAGE": "cure"}, None),
            (rejecting(), change | {"head": ""}, None),
            (rejecting(), {"verb": "rotate"}, "No such image"),
            (failing(), change, "its task fails: exit"),
            (failing(), {"IMAGE": "other"}, "its task fails"),
            (failing(code=3), {"IMAGE": "cure"}, None),
            (failing(update="paused"), {}, "its task fails"),
            (failing(update="paused"), change, None),
            (Swarm().history(3, "pending", error="port in use"), change, "port in use"),
            (drained(), change, "availability is drain"),
            (drained(n=5), change, None),
            (drained(n=5).node(4, "Status", State="down"), change, "the node is down"),
            (Swarm().node(3, "Spec", Labels={"database": "false"}), change, "label 'database'"),
            (Swarm(), change | {"answering": " ".join(IPS[:2])}, "its agent does not respond")):
        got = swarm.plan(**variables).get("danger")
        if bool(got) != bool(wanted) or (wanted and wanted not in got):
            yield f"{wanted}, {variables}: {got}"


def swarm_goes_back_only_to_what_has_run():
    for swarm, variables, goes_back, awaits in (
            (Swarm(), {"HA_SYNC": "on"}, True, None),
            (Swarm(update="rollback_completed"), {"HA_SYNC": "on"}, True, None),
            (Swarm(), {"head": ""}, False, None),
            (rejecting(), {"IMAGE": "cure"}, False, None),
            (Swarm(update="paused"), {"HA_SYNC": "on"}, False, None),
            (Swarm(update="updating"), {"HA_SYNC": "on"}, False, None),
            (Swarm(update="updating"), {}, False, "awaits"),
            (Swarm(update="updating"), {"head": ""}, False, None),
            (Swarm(update="rollback_started"), {"HA_SYNC": "on"}, False, "awaits_rollback")):
        got = swarm.plan(**variables)
        if (("database" in got.get("goes_back", ())) != goes_back
                or [k for k in got if k.startswith("awaits")] != ([awaits] if awaits else [])):
            yield f"{swarm.services[0]['UpdateStatus']}, {variables}: {got}"


def what_does_not_run_has_swarms_cause():
    def pending(swarm):
        return swarm.history(2, "pending", error="no suitable node", service="pgpool")

    def after(state, service="database"):
        swarm = Swarm().history(3, "shutdown", "pending", error="port already in use",
                                service=service)
        swarm.tasks[-2]["Status"]["State"] = state
        return swarm

    for swarm, kind, wanted in (
            (Swarm(), None, ""),
            (rejecting(), "blocked", "the database on n3 is not running: Swarm rejects its task"),
            (drained(), "blocked", "docker node update --availability active n3"),
            (Swarm().node(3, "Status", State="down"), "lost", "the node is down"),
            (Swarm().history(3, "rejected", "starting"), "coming", "is starting"),
            (after("running"), "coming", "its previous task is still stopping"),
            (after("shutdown"), "blocked", "its task is pending: port already in use"),
            (after("running", "pgpool"), "coming", "its previous task is still stopping"),
            (after("shutdown", "pgpool"), "blocked", "port already in use"),
            (after("running", "pgpool").node(3, "Status", State="down"), "lost", "already in use"),
            (pending(Swarm()), "blocked",
             "pgpool is not running: its task is pending: no suitable"),
            (pending(Swarm().node(3, "Status", State="down")), "lost", "no suitable node"),
            (Swarm().history(2, "rejected", "ready", error="bind source", service="pgpool"),
             "blocked", "a gateway pgpool on n2 is not running: Swarm rejects its task: bind")):
        got = swarm.judged()
        if ({*got} & {"blocked", "lost", "coming"} != {kind} - {None}
                or wanted not in "".join(got.get("warning", ""))):
            yield f"{wanted}: {got}"


def a_wait_does_not_count_what_was_pending_in_the_wait_before():
    """Each update has a pending task at its first look, and then ends."""
    done = subprocess.run(["bash", "-c", f'. "{ROOT}/deploy/lib/waits.sh"' + """
        trap 'rm -r "$scratch"' EXIT
        say() { :; }; doing() { :; }; die() { echo "$*" >&2; exit 1; }
        swarm=([pending]=n2 [blocked]=n2)
        meanwhile() { SECONDS=$((SECONDS + BLOCKED_SECONDS)) has_ended=1; }
        is_updated() { [ -n "$has_ended" ]; }
        for step in 1 2; do has_ended=''; wait_updated database; done"""],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        yield done.stderr


def a_line_of_progress_that_arrives_in_parts_stays_whole():
    said = subprocess.run(["bash", "-c", read("deploy/lib/progress.sh") + """
        { printf wai; sleep 0.8; echo ting; sleep 3; } | show_progress || true"""],
                          capture_output=True, text=True, check=True).stdout
    if "... waiting (" not in said:
        yield said


def a_signal_that_arrives_with_an_answer_ends_the_program():
    """On one processor and without priority, the shell wakes only when the question has ended.
    Another question is still open, and must have cleaned up before the shell ends."""
    script = f'. "{ROOT}/deploy/lib/reader.sh"; . "{ROOT}/deploy/lib/progress.sh"' + """
        begin_progress
        trap 'chrt --other -p 0 $$; end_questions; echo ended; rm -r "$scratch"' EXIT
        (until [ -e "$scratch/open" ]; do sleep 0.05; done; chrt --idle -p 0 $$; kill $$) &
        asking+=($!)
        (trap 'sleep 0.1; echo cleaned; exit' TERM; : >"$scratch/open"
            for _ in {1..600}; do sleep 0.1; done) &
        asking+=($!)
        collect_answers first second"""
    for _ in range(10):
        done = subprocess.run(["timeout", "--signal=KILL", "60", "taskset", "--cpu-list",
                               str(min(os.sched_getaffinity(0))), "bash", "-c", script],
                              capture_output=True, text=True, check=False)
        if done.stdout != "cleaned\nended\n":
            yield str(done)
            return


CHECKS = (the_plan_names_each_change_and_restarts_only_its_service,
          a_newer_digest_and_an_edited_stack_file_restart_too,
          each_weakening_is_named_and_its_reverse_is_not, no_secret_is_shown_or_kept,
          no_member_is_stopped_while_another_cannot_start, swarm_goes_back_only_to_what_has_run,
          a_wait_does_not_count_what_was_pending_in_the_wait_before,
          a_signal_that_arrives_with_an_answer_ends_the_program,
          what_does_not_run_has_swarms_cause, a_line_of_progress_that_arrives_in_parts_stays_whole)
