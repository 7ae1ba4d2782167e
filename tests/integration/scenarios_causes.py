"""The status names the cause, and what it says to type works."""
import os
import re
import signal

from clusters import labs
from harness import scenario, wait_for


def wait_status(lab, pattern):
    return wait_for(f"the status to say {pattern}",
                    lambda: re.search(pattern, lab.hactl("status").stdout), 60, every=0.3,
                    saw=lambda: lab.hactl("status").stdout)


@scenario
def a_standby_without_a_wal_sender_says_so(run):
    """Other clients take all WAL senders while it is stopped."""
    lab = run.cluster()
    primary = lab.wait_primary()
    standby = next(n for n in lab.nodes if n is not primary)
    standby.stop_agent()
    others = "SELECT count(*) FROM pg_stat_replication"
    wait_for("its sender to end", lambda: primary.sql(others) == "1")
    most = primary.sql("SHOW max_wal_senders")
    clients = [lab.client_popen(
        "sh", "-c", f"sleep 600 | {labs.PSQL} -X 'host={primary.ip} user=postgres dbname=postgres "
        "replication=database'") for _ in range(int(most) - 1)]
    wait_for("all senders to be taken", lambda: primary.sql(others) == most)
    standby.start()
    run.note(wait_status(lab, rf"Warning: {standby.name}: no stream: .*max_wal_senders").string)
    os.killpg(clients[0].pid, signal.SIGTERM)
    wait_for("it to stream", standby.is_streaming)
    wait_for("the warning to end", lambda: not primary.status()["drift"])
