"""Hawser deployed for real: three Docker engines, one Swarm, the stack of deploy/.

The scenarios share one Swarm, in the order of --list; the first one deploys the stack. The Swarm,
the images, that deployment, a switchover and a failure are typed from docs/install/swarm.md
(pages.py).

Goal:   what the user was promised holds on a Swarm, with all of Swarm's own habits.
Method: the engines run in namespaces of their own (dev/lab/engines.py); both images are built by
        `docker build` and deployed by deploy/hawser. Writers ask every server all the time and
        record who acknowledged on which timeline. --keep leaves the engines' logs; those of the
        tasks are in build/test-logs/swarm.
        HAWSER_CACHE (/var/cache/hawser) keeps image layers for the next run.
"""
import json
import os
import shutil
import time

import pytest

import collect
import extras
import harness
import stack as stacks
from stack import engines
import view

LOGS = f"{stacks.ROOT}/build/test-logs/swarm"


class Suite:
    """The engines, and the stack on them."""

    def __init__(self):
        self.lab = None
        self.builder = None
        self.stack = None
        self.begun = time.monotonic()
        self.n_run = 0
        self.ruined_by = None

    def say(self, text):
        print(f"    {text}", flush=True)

    def prepare(self, build_args):
        """Builder, images, engines, Swarm, secrets."""
        engines.sweep()
        self.builder = engines.Builder()
        self.lab = engines.Engines(nodes=3, managers=3)
        engines.start(self.builder, self.lab)
        self.say(f"two engines answer after {time.monotonic() - self.begun:.0f} s")
        stacks.build_images(self.builder, build_args)
        for image in stacks.IMAGES:
            size = stacks.image_size(self.builder.run_dir, image)
            self.say(f"{image}: {size / 1e6:.0f} MB")
        self.say(f"images built after {time.monotonic() - self.begun:.0f} s")
        self.lab.load(self.builder.run_dir, *stacks.IMAGES)
        engines.want_container(self.lab.nodes[0].dir, stacks.IMAGES[0])
        self.lab.up_others()
        self.stack = stacks.Stack(self.lab)
        self.stack.reader.form_swarm()
        self.stack.make_secrets()
        extras.prepare(self.stack)
        self.stack.builder = self.builder
        self.stack.build_args = build_args
        self.say(f"three engines joined after {time.monotonic() - self.begun:.0f} s")

    def keep_logs(self, folder):
        """What every task said; not only of a failure: figures want explaining, too."""
        os.makedirs(folder, exist_ok=True)
        for name in ("database", "pgpool", "declare"):
            for who, lines in self.stack.container_logs(name, lines=1500).items():
                node, ident = who.split()[:2]
                with open(f"{folder}/{name}-{node}-{ident}.log", "w", encoding="utf-8") as f:
                    f.write("\n".join([who, *lines, ""]))
        for writers in self.stack.writers:
            if isinstance(writers, stacks.SwarmWriters) and os.path.exists(writers.path):
                shutil.copy(writers.path, folder)

    def look_around(self):
        """The state in few lines: what Swarm, each agent and each gateway say at this moment."""
        stack = self.stack
        lines = [time.strftime("at %H:%M:%S, ", time.gmtime())
                 + "on: " + " ".join(n.name for n in stack.on())]
        nodes = stack.manager().docker("node", "ls", "--format", "{{.Hostname}} {{.Status}} "
                                       "{{.ManagerStatus}}", check=False).stdout.splitlines()
        lines.append("Swarm: " + ", ".join(nodes))
        for node in stack.on():
            said = stack.status(node)
            if said is None:
                lines.append(f"agent of {node.name}: no answer")
                continue
            lines.append(f"agent of {node.name}: raft {json.dumps(said['raft'])} governor "
                         f"{said['governor'].get('why')!r}, holder {said.get('holder')}")
            lines += [f"    {m['address']} {m['role']} {m['state']}, fresh {m['is_fresh']}: "
                      f"{m.get('why')}" for m in said["members"]]
            lines += [f"    gateway {g['address']}: reached {g['is_reached']}, {g.get('why')}"
                      for g in said["gateways"] if "is_reached" in g]
            lines.append(f"    its own gateway sees {stack.pool_nodes(node)}")
        return lines

    def close(self, keep):
        if self.stack is not None:
            self.stack.close()
        if self.lab is not None:
            self.lab.down(keep_logs=keep)
        if self.builder is not None:
            self.builder.down()


class Place(harness.Place):
    """Each scenario gets the same stack, and leaves it whole."""

    suite = None

    def call(self, function):
        harness.check(not self.suite.ruined_by, f"not run: {self.suite.ruined_by} left no cluster")
        self.suite.n_run += 1
        function(self.suite.stack, self.note, self.is_full)
        view.judge(self.suite.stack, self.findings_left)

    def tell(self):
        """The state, which a reader wants first, and the tail of what the tasks said."""
        for service in ("database", "pgpool", "declare"):
            for who, lines in self.suite.stack.container_logs(service).items():
                self.note(f"--- {service} {who}\n    " + "\n    ".join(lines))
        self.note("\n".join(self.suite.look_around()))

    def close(self, is_failed):
        try:
            self.suite.keep_logs(f"{LOGS}/{self.suite.n_run:02d}-{self.name}")
        except Exception as e:  # logs are a help, no subject
            self.note(f"no logs are kept: {e}")
        if is_failed and not self.suite.ruined_by:
            self.suite.stack.reader.todo = []
            try:
                self.suite.stack.restore()
            except Exception as e:  # the failure told before is the one that counts
                self.note(f"the cluster does not become whole again: {e}")
                self.suite.ruined_by = self.name


@pytest.fixture(scope="module")
def place_type(pytestconfig):
    if engines.missing():
        raise harness.Missing(engines.missing())
    Place.suite = Suite()
    try:
        Place.suite.prepare(stacks.BOOKWORM if pytestconfig.option.bookworm else ())
        yield Place
    except engines.NoEngine as why:
        raise harness.Missing(str(why)) from why
    finally:
        Place.suite.close(pytestconfig.option.keep)


SCENARIOS = collect.scenarios(__file__, "cases_mission.py", "cases_declared.py",
                              "cases_swarm_pages.py", "cases_*.py")
SCENARIOS[0].is_prerequisite = True  # it deploys
test = collect.test_of(SCENARIOS)
