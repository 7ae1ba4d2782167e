"""The manual's sysctls, for an application that has no time limits of its own."""
import application
from gatewaylab import SHARED, new_lab, share
from gateways import labs
from harness import Missing, check
import lost_node


def shared(run):
    if labs.run("/usr/bin/python3", "-c", "import django, psycopg2", check=False).returncode != 0:
        raise Missing("Django is not installed: dev/install-packages wide")
    lab = SHARED["lab"] = new_lab(run, gateways=2, failover="auto", env={"HA_BOOT_GRACE_MS": "0"})
    lab.is_kept = False
    lost_node.prepare(lab)
    return lab


def a_default_django_is_back_after_the_loss_of_the_primary_and_a_gateway(run, lab):
    """Without the sysctls, the long query at the lost gateway would wait for two hours."""
    server_gap, gaps = lost_node.cut_power(lab)
    run.note(f"the server was back after {server_gap:.1f} s, and the workers after {gaps}")
    check(set(gaps) == set(application.WORKERS), f"some workers noticed no loss: {gaps}")
    lab.wait_healthy()


share(shared, a_default_django_is_back_after_the_loss_of_the_primary_and_a_gateway)
