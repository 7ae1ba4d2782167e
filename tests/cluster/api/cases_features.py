"""The requests of Patroni's own feature tests (features/patroni_api.feature), and their answers.

cases_hactl.py has their command lines, cases_schedules.py their scheduled restart and switchover,
and cases_verbs.py their changes of /config. Two of their steps differ on purpose, and are pinned
here: no switchover happens during a pause, and an unknown key is refused by its name.
"""
from asking import change, configure, roles, send
from clusters import labs
from harness import only_full, scenario


def expect_page(node, path, status, *texts):
    def is_right():
        answer = send(node, "GET", path)
        return answer[0] == status and all(text in answer[1] for text in texts)
    labs.wait_for(f"GET {path} of {node.name} to give {status} {texts}", is_right,
                  saw=lambda: send(node, "GET", path))


def check_primary(node):
    expect_page(node, "/", 200, '"state":"running"', '"role":"primary"')
    for path, status in (("/standby_leader", 503), ("/standby-leader", 503), ("/health", 200),
                         ("/replica", 503), ("/primary", 200)):
        expect_page(node, path, status)
    change(node, "POST", "/reinitialize", {"force": True}, 503,
           "I am the leader, can not reinitialize")
    change(node, "POST", "/failover", "", 400,
           "Failover could be performed only to a specific candidate")
    change(node, "POST", "/failover", {"foo": "bar"}, 400, "unknown key foo")
    change(node, "POST", "/reload", "", 202)


@scenario
def patronis_steps_for_a_primary_and_a_replica(run):
    primary, a, _ = roles(run.shared())
    check_primary(primary)
    expect_page(a, "/replica", 200, '"state":"running"', '"role":"replica"')
    expect_page(a, "/primary", 503)
    configure(primary, {"pause": True})
    change(primary, "POST", "/switchover", {"leader": primary.name, "candidate": a.name}, 412,
           "paused")
    configure(primary, {"pause": False})


@only_full
def patronis_steps_for_a_server_that_stands_alone(run):
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    check_primary(node)
    change(node, "POST", "/switchover", {"leader": node.name}, 412,
           "switchover is not possible: cluster does not have members except leader")
    run.hactl("switchover", "hawser", "--master", node.name, "--force", status=4)
    configure(node, {"ttl": 20, "postgresql": {"parameters": {"max_connections": "101"}}})
    expect_page(node, "/patroni", 200, '"pending_restart":true')
    expect_page(node, "/config", 200, '"ttl":20')
    run.hactl("tags", "set", node.name, "new_tag=new_value")
    expect_page(node, "/patroni", 200, '"tags":{"new_tag":"new_value"}')
    run.hactl("restart", "hawser", node.name, "--force")
    expect_page(node, "/primary", 200)
