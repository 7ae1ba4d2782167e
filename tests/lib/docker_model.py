"""A model of a Docker engine that manages a Swarm, for Docker's real client and deploy/hawser.

It answers Docker's HTTP interface on a socket of its own, so the client reads the stack, and fills
templates, as it does for a user. Tasks start at once. No container runs: `docker-in-model` hands
those commands to `command()`, and runs the hadeploy of a build.
"""
import contextlib
import copy
import hashlib
import http.server
import json
import os
import pathlib
import re
import shlex
import shutil
import socketserver
import subprocess
import tempfile
import threading
import urllib.parse

import harness
from harness import ROOT, build_dir

NAMESPACE = "com.docker.stack.namespace"
SECRETS = ("superadmin_pass", "replication_pass", "ha_secret", "observer_secret", "operator_secret",
           "breakglass_secret", "pooler_secret", "pcp_pass")
PROTOCOL = re.search(r"^PROTOCOL=(.*)", harness.read(f"{ROOT}/deploy/lib/reader.sh"), re.M)[1]
KINDS = ("nodes", "services", "tasks", "secrets", "configs", "networks", "containers", "images")
DESCRIPTION = "pgbackrest=2.60.0\nservers=17.6\nlibraries=glibc 2.41\n"


class Refusal(Exception):
    """Its arguments are the HTTP status and the message."""


def digest(*what):
    return hashlib.sha256(repr(what).encode()).hexdigest()


def tagged(name):
    return name if re.search(r":[^/]*$", name) else f"{name}:latest"


def container_spec(service):
    return service["Spec"]["TaskTemplate"]["ContainerSpec"]


def printing(text, status=0):
    return f"printf %s {shlex.quote(text)}; exit {status}"


def name_of(thing):
    return thing.get("Name") or thing.get("Spec", {}).get("Name", "")


def id_of(thing):
    return thing.get("ID") or thing["Id"]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):  # a client may end without reading all
            super().handle()

    def answer(self):
        url = urllib.parse.urlsplit(re.sub(r"^/v[0-9.]+/", "/", self.path))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        engine = self.server.engine
        try:
            with engine.lock:
                status, result = 200, engine.request(
                    self.command, urllib.parse.unquote(url.path)[1:],
                    dict(urllib.parse.parse_qsl(url.query)), body)
                text = result if isinstance(result, str) else json.dumps(result)
                if self.command in ("POST", "DELETE") and url.path != "/command":
                    engine.write_sums()
        except Refusal as refusal:
            status, text = refusal.args[0], json.dumps({"message": refusal.args[1]})
        self.send_response_only(status)
        for name, value in (("Api-Version", "1.41"), ("Content-Type", "application/json"),
                            ("Content-Length", len(text.encode()))):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_POST = do_DELETE = do_HEAD = answer


class Server(socketserver.ThreadingUnixStreamServer):
    request_queue_size = 64
    daemon_threads = True


class Engine:
    """It is the first of its nodes. Use it in a `with`.

    Unless it `is_new`, the stack hawser has defaults that give it one gateway and no other service.
    """

    def __init__(self, n_nodes=3, has_secrets=True, is_new=False):
        self.state = {kind: [] for kind in KINDS}
        self.swarm_id = "swarm"
        self.volumes = []
        self.registry = {}
        self.subnets = [f"10.0.{n}.0/24" for n in range(1, 99)]
        self.silent = "^$"  # the paths that get no answer
        self.update_state = "completed"
        self.answer_of_task = lambda service, node: None  # or its state and error
        self.status = None  # of hactl; None is that of a healthy cluster, as it is deployed
        self.level = 9  # of that healthy cluster
        self.control = ""
        self.ca = "-----BEGIN"  # what `hactl ca` prints
        self.clusters = "CLUSTER STACK\n"  # what `habackup clusters` prints
        self.history = []  # the services after each `docker stack deploy`
        self.runs_checks = False  # with the haagent and hapool of the build
        self.lock = threading.RLock()
        for number in range(1, n_nodes + 1):
            self.add_node(number)
        for name in "hawser-database", "hawser-pgpool", "hawser-pgbouncer", "haproxy:2.6":
            self.add_image(name)
        for name in SECRETS * has_secrets:
            self.add("secrets", {"Name": f"hawser_{name}"})
        if not is_new:
            self.add_plain_defaults("hawser")

    def add_plain_defaults(self, stack):
        self.add("configs", {"Name": f"{stack}_defaults", "Labels": {
            "hawser.defaults": "PGPOOL_READ_PORT=0 HAWSER_FIREWALL=off"}})

    def __enter__(self):
        client = shutil.which("docker")
        if not client:
            raise harness.Missing("it needs Docker's client")
        self.dir = pathlib.Path(tempfile.mkdtemp())
        self.dir.chmod(0o755)  # PostgreSQL judges settings as its own user
        (self.dir / "docker").symlink_to(f"{ROOT}/tests/lib/docker-in-model")
        self.write("ssh", "#!/bin/sh\nexit 255\n", 0o755)
        self.env = {"PATH": f"{self.dir}:/usr/bin:/bin", "DOCKER_HOST": f"unix://{self.dir}/socket",
                    "HOME": str(self.dir), "CLIENT": client, "BUILD": build_dir()}
        self.server = Server(f"{self.dir}/socket", Handler)
        self.server.engine = self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()
        shutil.rmtree(self.dir)

    # ---- for tests ----

    def write(self, name, text, mode=0o644):
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        path.chmod(mode)

    def write_sums(self):
        for kind in KINDS if "IS_HURRIED" in self.env else ():
            self.write("sum", digest(self.state[kind], kind == "services" and self.state["tasks"]))
            os.rename(self.dir / "sum", self.dir / f"sum-of-{kind}")

    def run(self, *words, program=f"{ROOT}/deploy/hawser", terminal=None, **env):
        self.write_sums()
        return subprocess.run(
            [program, *words], cwd=ROOT, check=False, stdin=terminal or subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=terminal or subprocess.PIPE, text=True,
            errors="replace", timeout=120 * harness.stretch(), env=self.env | env)

    def typed(self):
        return harness.read(f"{self.dir}/typed")

    def add_node(self, number, state="ready", **labels):
        self.state["nodes"].append({
            "ID": digest(number, state)[:25],
            "Status": {"State": state, "Addr": f"192.0.2.1{number}"},
            "Spec": {"Availability": "active", "Role": "manager", "Labels": labels},
            "Description": {"Hostname": f"node{number}", "Resources": {"MemoryBytes": 8 << 30}}})

    def add_image(self, name, day=1, version="0.5.0", description=DESCRIPTION, revision=""):
        """With a revision, the image contains the deploy directory of its release."""
        labels = {"org.opencontainers.image.version": version,
                  "hawser.hadeploy": PROTOCOL if version >= "0.5" and "database" in name else "1"}
        labels |= {"hawser.release": f"{version} {revision}"} if revision else {}
        image = {"Id": f"sha256:{digest(name, day)}", "RepoTags": [], "Config": {"Labels": labels},
                 "Created": f"2026-01-{day:02}T00:00:00Z", "Comment": description,
                 "RootFS": {"Layers": [digest(name, day)]}, "Architecture": "amd64"}
        self.state["images"].append(image)
        self.tag(image, name)
        return image

    def tag(self, image, name):
        """With None, the tag is removed."""
        for other in self.state["images"]:
            other["RepoTags"] = [tag for tag in other["RepoTags"] if tag != tagged(name)]
            other["RepoTags"] += [tagged(name)] * (other is image)

    def add_network(self, name, subnet=None, labels=None):
        subnet = subnet or (self.subnets and self.subnets.pop(0))
        self.state["networks"].append({
            "Id": digest(name)[:25], "Name": name, "Scope": "swarm", "Labels": labels or {},
            "IPAM": {"Config": [{"Subnet": subnet}] if subnet else []}})
        return self.state["networks"][-1]

    def add_container(self, env=(), stack="hawser"):
        """A database on this node, of the image that the service has now."""
        service = self.services(stack).get("database")
        name = container_spec(service)["Image"] if service else "hawser-database"
        image = self.find("images", name)
        labels = {NAMESPACE: stack, **image["Config"]["Labels"]}
        self.state["containers"] = [{"Id": "c1", "Name": f"/{stack}_database.1", "Labels": labels,
                                     "Image": image["Id"],
                                     "Config": {"Env": list(env), "Labels": labels, "Image": name}}]

    def add(self, kind, spec):
        if any(name_of(thing) == spec["Name"] for thing in self.state[kind]):
            raise Refusal(409, f"{spec['Name']} exists")
        thing = {"ID": digest(kind, spec["Name"])[:25], "Spec": spec}
        self.state[kind].append(thing)
        if kind == "services":
            self.start_tasks(thing)
        return thing

    def find(self, kind, name):
        for thing in self.state[kind]:
            if (name == name_of(thing) or id_of(thing).startswith(name)
                    or tagged(name) in thing.get("RepoTags", ())
                    or name.endswith(f"@{id_of(thing)}")):
                return thing
        raise Refusal(404, f"no such thing: {name}")

    def services(self, stack="hawser"):
        return {name_of(s).removeprefix(f"{stack}_"): s for s in self.state["services"]
                if self.matches(s, "label", f"{NAMESPACE}={stack}")}

    def remove_stack(self):
        for kind in "services", "tasks", "containers":
            self.state[kind] = []

    # ---- Swarm ----

    @staticmethod
    def admits(node, constraints):
        facts = {"node.id": node["ID"], "node.hostname": node["Description"]["Hostname"],
                 **{f"node.labels.{k}": v.lower() for k, v in node["Spec"]["Labels"].items()}}
        return node["Status"]["State"] == "ready" and node["Spec"]["Availability"] == "active" and \
            all((facts.get(key) == value) == (sign == "==")
                for key, sign, value in (re.split(r" *([=!]=) *", c) for c in constraints))

    def start_tasks(self, service):
        spec = service["Spec"]
        template, mode = spec.setdefault("TaskTemplate", {}), spec.get("Mode", {})
        for network in template.get("Networks", ()):
            network["Target"] = digest(network["Target"])[:25]
        service["Endpoint"] = {"Ports": [{"Protocol": "tcp", **port} for port in
                                         spec.get("EndpointSpec", {}).get("Ports", ())]}
        nodes = [node for node in self.state["nodes"]
                 if self.admits(node, template.get("Placement", {}).get("Constraints", ()))]
        if "Replicated" in mode:
            nodes = (nodes * 8)[:mode["Replicated"].setdefault("Replicas", 1)]
        ends = template.get("RestartPolicy", {}).get("Condition") in ("none", "on-failure") and \
            not service["Endpoint"]["Ports"]
        service["JobStatus"] = {"JobIteration": {"Index": 1}}
        service["ServiceStatus"] = {"RunningTasks": len(nodes), "DesiredTasks": len(nodes)}
        self.state["tasks"] = [t for t in self.state["tasks"] if t["ServiceID"] != service["ID"]]
        for slot, node in enumerate(nodes, 1):
            state, error = self.answer_of_task(service, node["Description"]["Hostname"]) or (
                "complete" if ends else "running", "")
            self.state["tasks"].append({
                "ID": digest(spec["Name"], slot, template)[:25], "ServiceID": service["ID"],
                "NodeID": node["ID"], "Slot": slot * ("Replicated" in mode), "Spec": template,
                "Labels": spec.get("Labels"), "CreatedAt": "2026-01-15T00:00:00Z",
                "JobIteration": {"Index": 1}, "DesiredState": "running",
                "Status": {"State": state, "Err": error}})

    def matches(self, thing, key, value):
        if key == "label":
            labels = thing.get("Labels") or \
                (thing.get("Spec") or thing.get("Config") or {}).get("Labels") or {}
            return value in labels or value in map("=".join, labels.items())
        return {"name": lambda: re.search(value, name_of(thing)),
                "id": lambda: id_of(thing).startswith(value),
                "service": lambda: thing["ServiceID"] == value,
                "node": lambda: thing["NodeID"] == value,
                "desired-state": lambda: thing["DesiredState"] == value,
                "ancestor": lambda: False}.get(key, lambda: True)()

    def listed(self, kind, query):
        filters = json.loads(query.get("filters", "{}"))
        if kind == "containers" and "status" in filters:
            return [{"Id": "task"}]
        found = [thing for thing in self.state[kind] if all(
            (all if key == "label" else any)(self.matches(thing, key, v) for v in filters[key])
            for key in filters)]
        return [{"Id": image["Id"], "RepoTags": image["RepoTags"]} for image in found] \
            if kind == "images" else found

    def create(self, kind, query, spec):
        if kind == "networks":
            subnets = [each["Subnet"] for each in (spec.get("IPAM") or {}).get("Config") or ()]
            network = self.add_network(spec["Name"], *subnets, labels=spec.get("Labels"))
            network["Attachable"] = spec.get("Attachable", False)
            return network
        if kind != "images":
            return self.add(kind, spec)
        name = f"{query['fromImage']}:{query['tag']}"
        if name not in self.registry:
            raise Refusal(404, "pull access denied")
        self.tag(self.registry[name], name)
        self.registry[name]["RepoDigests"] = [f"{name}@{self.registry[name]['Id']}"]
        return {}

    def request(self, method, path, query, body):
        if re.search(self.silent, path):
            raise Refusal(503, "The swarm does not have a leader.")
        kind, name, action = re.fullmatch(r"(\w+)/?(.*?)(?:/?\b(json|create|update|tag))?",
                                          path).groups()
        if kind == "command":
            return self.command(body.decode(errors="replace").split("\0")[:-1])
        if kind == "distribution" and tagged(name) in self.registry:
            return {"Descriptor": {"digest": self.registry[tagged(name)]["Id"]}}
        if kind not in KINDS:
            if name and name not in self.volumes:
                raise Refusal(404, "no such thing")
            return "" if kind == "_ping" else {
                "Name": "node1", "Volumes": [{"Name": each} for each in self.volumes],
                "LoggingDriver": "json-file",
                "Swarm": {"NodeID": self.state["nodes"][0]["ID"], "ControlAvailable": True,
                          "Cluster": {"ID": self.swarm_id}}}
        if action == "create":
            return self.create(kind, query, json.loads(body or "{}"))
        if not name:
            return self.listed(kind, query)
        thing = {"Id": name} if name == "host" else self.find(kind, name)
        if method == "DELETE" and kind == "images":
            return self.tag(None, name) or []
        if method == "DELETE":
            self.state[kind].remove(thing)
            self.state["tasks"] = [t for t in self.state["tasks"] if t["ServiceID"] != id_of(thing)]
        elif action == "tag":
            self.tag(thing, f"{query['repo'].split('/library/')[-1]}:{query['tag']}")
        elif action == "update":
            self.update(kind, thing, json.loads(body))
        return thing

    def update(self, kind, thing, spec):
        thing["Spec"] = spec
        if kind == "services":
            thing["UpdateStatus"] = {"State": self.update_state}
            self.start_tasks(thing)
        elif kind == "nodes":
            self.state["tasks"] = [t for t in self.state["tasks"] if t["NodeID"] != thing["ID"]]

    # ---- what would run in a container ----

    def healthy_status(self):
        services = {name_of(s).split("_")[-1]: s for s in self.state["services"]}
        if "database" not in services:
            return {}
        labels = services["database"]["Spec"]["Labels"]
        env = dict(entry.split("=", 1) for entry in container_spec(services["database"])["Env"])
        primary = container_spec(services["declare"])["Args"][1] if "declare" in services else \
            labels.get("hawser.PRIMARY_IP")
        members = sorted(re.findall(r"[\d.]+", " ".join(
            value for key, value in labels.items() if "_IP" in key)))
        by_default = "auto" if self.level >= 10 and len(members) >= 3 else "declared"
        return {"cluster_id": labels.get("hawser.HA_CLUSTER_ID") or "0123456789abcdef",
                "leader": primary, "holder": primary, "level": {"in_force": self.level},
                "raft": {"leader": primary},
                "declaration": {"primary": primary,
                                "failover": env.get("HA_FAILOVER") or by_default},
                "members": [{"name": f"node{address[-1]}", "address": address, "is_fresh": True}
                            for address in members]}

    def check_with_build(self, words):
        given = [shlex.quote(word) if "=" in word else f'"{word}=${word}"'
                 for before, word in zip(words, words[1:]) if before == "-e"]
        line = shlex.join(words[words.index("sh") if "sh" in words else -2:])
        line = line.replace("/usr/sbin/haagent", f"{build_dir()}/agent/shell/haagent").replace(
            "/usr/sbin/hapool", f"{build_dir()}/tools/hapool/hapool")
        return (f"exec env -i PATH={os.environ['PATH']} HA_STATE_DIR={self.dir}/state "
                f"HA_RUN_DIR={self.dir}/run {' '.join(given)} PGDATA={self.dir}/data "
                + line.replace("-C /tmp", f"-C {self.dir}"))

    def command(self, words):
        """-> a line for the shell that stands in for Docker's client"""
        if words[0] == "stack":
            self.history.append(copy.deepcopy(self.services(words[-1])))
        elif words[0] == "service" and words[-1].endswith("_clusters"):
            return printing(self.clusters)
        elif words[0] == "load":
            return 'echo "Loaded image: $(cat)"'
        elif words[0] == "push":
            self.registry[tagged(words[-1])] = self.find("images", words[-1])
        elif words[-2:] == ["status", "--json"]:
            status = self.healthy_status() if self.status is None else self.status
            return printing(json.dumps(status), 0 if status else 3)
        elif "servers=" in words[-1]:
            if words[0] == "run":
                return printing(self.find("images", words[-4])["Comment"])
            return printing("data=17\n" + self.find(
                "images", self.find("containers", words[1])["Image"])["Comment"])
        elif "--check" in words[-2:] and self.runs_checks:
            return self.check_with_build(words)
        return printing({"pg_controldata": self.control, "ca": self.ca,
                         "task": "0" if words[0] == "wait" else self.ca}.get(words[-1], ""))
