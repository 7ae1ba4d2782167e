"""hactl report has what a bug report needs, and no secret."""
import json

from asking import roles
from clusters import labs
from harness import check, scenario

# Only the first two can be recognized by their shape.
PLANTED = ("in-an-option-4711", "in-a-uri-4712", "in-a-command-4713", "in-a-statement-4714")


@scenario
def a_report_has_status_versions_and_logs_but_no_secret(run):
    lab = run.shared()
    primary, standby, _ = roles(lab)
    run.hactl("tags", "set", standby.name, f"a=password={PLANTED[0]}",
              f"b=s3://me:{PLANTED[1]}@host", f"c={lab.secret('operator')}")
    run.hactl("settings", "set", f"archive_command=true -p {PLANTED[2]}")
    primary.sql(f"ALTER ROLE nobody PASSWORD '{PLANTED[3]}'", check=False)

    def other_verbs_show_them():
        said = lab.hactl("status").stdout + lab.hactl("log", "--postgres").stdout
        return all(secret in said for secret in (*PLANTED[2:], lab.secret("operator")))
    labs.wait_for("the secrets to be in the status and the logs", other_verbs_show_them)

    text, sections = run.hactl("report"), json.loads(run.hactl("report", "--json"))
    for secret in (*PLANTED, *map(lab.secret, labs.SECRETS)):
        leaks = [line for line in text.splitlines() + sum(sections.values(), []) if secret in line]
        check(not leaks, f"the report has a secret: {leaks}")
    for name, wanted in (("status", f"Tags of {standby.name}"), ("version", f"at {standby.ip}"),
                         ("doctor", "PostgreSQL"), ("log", f"{primary.name} info")):
        check(wanted in "\n".join(sections[name]) and wanted in text, f"{name}: {sections[name]}")
    run.hactl("tags", "unset", standby.name, "a", "b", "c")
    run.hactl("settings", "unset", "archive_command")

    alone = lab.client(lab.hactl_path, "--url", f"https://{primary.ip}:1", "report", check=False)
    check(alone.returncode == 3 and f"{primary.ip}:1" in alone.stdout, f"without agents: {alone}")
