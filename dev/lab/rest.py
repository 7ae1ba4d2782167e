"""Is a cluster at rest, by its agents' status pages? They learn a status message later what SQL
shows, and a fault that comes next is answered by what they know. Each check is for wait_for()."""
from waiting import NoAnswer, wait_for


def stays(primary, pages):
    """Every agent knows this primary, and of no switchover that is under way or still to come."""
    for page in pages:
        if page is None:
            raise NoAnswer("an agent does not answer")
        who, said = page["agent"]["address"], page["declaration"]
        if page["leader"] != primary.ip or page["reign"]["handover"]:
            raise NoAnswer(f"{who} has {page['leader']} as the primary: {page['reign']}")
        is_answered = said["failover"] == "auto" and said["generation"] == said["acted_generation"]
        if said["primary"] != primary.ip and not is_answered:
            raise NoAnswer(f"{who} knows that {said['primary']} is still to become the primary")
    return primary


def is_ready(primary, pages):
    """It stays, and every agent knows that each standby could take over."""
    stays(primary, pages)
    for page in pages:
        late = [m["address"] for m in page["members"]
                if m["kind"] == "database" and m["address"] != primary.ip
                and (m.get("unfit") or m["state"] != "streaming")]
        if late or not page["readiness"]["is_ready"]:
            raise NoAnswer(f"{page['agent']['address']}: {page['readiness']['text']}; "
                           f"not fit yet: {late}")
    return primary


def wait(lab):
    """Until a lab whose nodes are all on is ready for a failover. -> the primary"""
    return wait_for("the agents to be ready for a failover", lambda: is_ready(
        lab.wait_healthy(), [n.status() for n in lab.nodes]), 120, every=0.1)
