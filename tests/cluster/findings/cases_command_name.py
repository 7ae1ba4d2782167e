"""With HAWSER_COMMAND, the agents' advice has that name, and the JSON key `command` keeps hactl."""
from activitylab import activity
import findingslab
from harness import check, scenario, wait_for

# Nearly the longest name that the variable takes. A format would read the % as a conversion.
NAME = f"sudo /opt/100%s/{'x' * 80}/hawser --stack shop"


@scenario
def advice_has_the_installations_command(run):
    lab, _ = findingslab.cluster(run, nodes=1, is_sync=False, env={"HAWSER_COMMAND": NAME})
    server = activity(lab)[0]
    steps = "settings set hawser.query_statistics=on", "restart --pending"
    for key, program in ("enable_command", "hactl"), ("shown_enable_command", NAME):
        check(server[key] == " && ".join(f"{program} {step}" for step in steps), server)
    check(server["shown_enable_command"] in lab.hactl("activity").stdout, "activity shows hactl")

    lab.hactl("settings", "set", "max_connections=123")
    finding = wait_for("a finding that suggests the restart", lambda: next(
        (found for found in lab.nodes[0].status()["findings"]
         if found.get("command") == "hactl restart --pending"), None))
    check(finding["shown_command"] == f"{NAME} restart --pending", finding)
    said = lab.hactl("status", check=False).stdout
    check(finding["shown_command"] in said and "hactl " not in said, said)
