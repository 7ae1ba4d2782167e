"""The hactl commands of the guides on settings and replication, typed as they stand there."""
import os
import re
import shlex

from clusters import labs
from harness import ROOT, check, only_full, read

# Each page, and a query that is true on n3 afterwards. The order is one that a reader could take.
PAGES = {
    "lag": "pg_is_in_recovery()",
    "roles": "count(*) = 1 FROM pg_database WHERE datname = 'shop'",
    "logical-replication": "current_setting('wal_level') = 'logical'",
    "access": "count(*) = 2 FROM pg_hba_file_rules WHERE auth_method IN ('cert', 'gss')",
    "settings": "current_setting('hot_standby_feedback') = 'on'",
    "replication": "current_setting('synchronous_standby_names') LIKE 'ANY%'",
    "tags": "sender_host = '{n2}' FROM pg_stat_wal_receiver",
    "delayed-standby": "current_setting('recovery_min_apply_delay') = '1h'",
}
# These need an editor, or a file or a version of the reader's own. cases_document.py has them.
LEFT_OUT = ("settings edit", "settings apply", "settings revert")


@only_full
def the_commands_of_the_guides_do_what_they_say(run):
    os.mkdir(roles := f"{run.dir}/roles")
    for name in ("app", "backup"):
        labs.write_private(f"{roles}/{name}", os.urandom(12).hex())
    labs.write_private(f"{run.dir}/my_hba.conf", "host all intern all reject\n")
    lab = run.cluster(env={"HA_ROLE_SECRETS_DIR": roles})
    labs.write_private(ca := f"{lab.dir}/client-ca.crt", run.hactl("ca"))
    os.chmod(ca, 0o644)
    n1, n2, n3 = lab.nodes
    labs.wait_for("a ready cluster", lambda: lab.hactl("status").returncode == 0)
    for page, outcome in PAGES.items():
        commands = re.findall(r"^(?:    )?hactl (.*)", read(f"{ROOT}/docs/guide/{page}.md"), re.M)
        check(commands, f"{page}.md has lost its commands")
        if page == "tags":  # with quorum, three members cannot spare one for a cascade
            run.hactl("settings", "unset", "HA_SYNC")
            run.hactl("declare", n1.ip, "--wait")  # the restart has moved the primary
        for command in commands:
            if not command.startswith(LEFT_OUT):
                words = shlex.split(command.replace("/run/configs/client-ca.crt", ca), True)
                run.hactl(*words, cwd=run.dir)
        query = f"SELECT {outcome.format(n2=n2.ip)}"
        labs.wait_for(query, lambda query=query: n3.sql(query, check=False) == "t")
