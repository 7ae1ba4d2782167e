"""The shipped stack on Swarm's own network path: `ingress` from outside, `vip` from another stack.

Of hawser.env, only the addresses, the number of gateways and the firewall are changed. Both
applications are a Django with default settings and the manual's sysctls.
"""
import contextlib
import shutil
import time

import application
import cases_release
import emulated
import engines
from harness import Missing, check, only_full
import meshlab


@contextlib.contextmanager
def event(run, mesh, what, may_lose=False):
    """All workers write again afterwards, and the rows that were acknowledged are there."""
    def acknowledged():
        return {row for app in mesh.apps.values() for row in app.results("ok")}
    mesh.wait_whole()
    before, begun = acknowledged(), time.monotonic()
    yield
    mesh.wait_primary()
    ended = time.monotonic()
    for path, app in mesh.apps.items():
        app.wait_writing(ended, 120)
        run.note(f"{what} took {ended - begun:.1f} s; by {path}, the last errors were over so "
                 f"long after its start: {app.gaps(begun)}")
    rows = acknowledged() - before
    lost = rows - set(mesh.sql(r"\c shop", "TABLE orders").split())
    run.note(f"{what}: {len(lost)} of {len(rows)} rows are lost")
    check(may_lose or not lost, f"{what} has lost {lost}")


def check_paths(run, mesh):
    modes = mesh.manager().docker(
        "service", "inspect", "hawser_pgpool", "--format",
        "{{.Endpoint.Spec.Mode}}{{range .Endpoint.Ports}} {{.PublishMode}}{{end}}").stdout
    check(modes.split() == ["vip", "ingress", "ingress"], modes)
    mesh.wait_whole()
    mesh.sql(f"CREATE ROLE app PASSWORD '{meshlab.PASSWORD}'", "CREATE DATABASE shop OWNER app",
             r"\c shop", application.TABLE, "GRANT ALL ON orders TO app", "ALTER ROLE app LOGIN")
    for path, app in mesh.apps.items():
        app.wait_writing(0, 300)
        cancels, idle = app.results("cancel"), app.results("idle")
        run.note(f"{path}: cancelled queries {cancels}, idle connections {idle}")
        check(cancels == ["57014"] * 4 and idle == ["done"] * 4, f"{path}: {cancels}, {idle}")


def go_through_events(run, mesh):
    def standby_with_gateway():
        return next(n for n in mesh.gateway_nodes() if n is not mesh.wait_primary())

    def tasks():
        return {task for n in mesh.members for name in ("database", "pgpool")
                for task in mesh.container(n, f"hawser_{name}").split()}
    node = standby_with_gateway()
    with event(run, mesh, "a switchover"):
        mesh.hawser("declare", node.ip)
    check(mesh.wait_primary() is node, "the primary has not moved")
    # The shipped replication is asynchronous.
    with event(run, mesh, "the loss of the primary and a gateway", may_lose=True):
        node.power_off()
    node.power_on()
    with event(run, mesh, "the loss of a standby and a gateway"):
        node = standby_with_gateway()
        node.power_off()
    node.power_on()
    with event(run, mesh, "a rolling update"):
        old = tasks()
        mesh.edit(mesh.wait_primary(), TZ="Europe/Madrid")
        mesh.hawser("deploy", "--wait")
    check(not old & tasks(), "the update has left a task out")


@only_full
def the_shipped_stack_serves_through_swarms_mesh(run):
    """A slice has time only for the cancel requests and the idle connections."""
    for tool in ("ipvsadm", *emulated.TOOLS):
        if shutil.which(tool) is None:
            raise Missing(f"{tool} is not installed")
    files = cases_release.release()
    lab = engines.Engines()
    try:
        engines.start(lab)
        with contextlib.closing(meshlab.Mesh(lab, files)) as mesh:
            mesh.install()
            mesh.start_applications()
            check_paths(run, mesh)
            if run.is_wanted:
                go_through_events(run, mesh)
    finally:
        lab.down(keep_logs=run.is_kept)
