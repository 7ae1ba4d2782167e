"""A cluster whose receivers are on the lab's switch, and what its agents say."""
import re

from advice import live
import clusters
from clusters import labs
from gateways import GatewayLab
from receiver import PORT, Mock

MOCK = f"http://{labs.NET}.1:{PORT}"
TOKEN = "hUsH-token"


def cluster(run, urls=(), before=None, env=None, **more):
    """-> the settled lab, with its gateways running, and the mock"""
    lab = GatewayLab(f"{run.dir}/c", **{"gateways": 0, "failover": "auto", "lease_ms": 4000,
                                        "env": env, "is_sync": run.is_sync, **more})
    if not lab.gateways:
        lab.env.pop("PGPOOL_HOSTS", None)
    run.labs.append(lab)
    lab.up()
    mock = Mock(f"{lab.prefix}-sw", f"{labs.NET}.1")
    run.labs.append(mock)
    if urls:
        lab.secret_file("notify", "".join(f"{url}\n" for url in urls))
        lab.env["HA_NOTIFY_FILE"] = f"{lab.dir}/secrets/notify"
    if before:
        before(lab)
    lab.start()
    clusters.wait_settled(lab)
    lab.start_gateways()
    return lab, mock


def wait_healthy(lab, seconds=60):
    labs.wait_for("every agent to be green", lambda: all(
        n.status()["verdict"]["title"] == "Healthy" for n in live(lab)), seconds, 0.5,
        saw=lambda: lab.hactl("status", "--verbose").stdout)


def check_status(lab, first_line, exit_status):
    def said():
        done = lab.hactl("status")
        return re.match(first_line, done.stdout) and done.returncode == exit_status and done.stdout
    return labs.wait_for(f"exit status {exit_status} after {first_line!r}", said, 10, every=0.2,
                         saw=lambda: lab.hactl("status"))
