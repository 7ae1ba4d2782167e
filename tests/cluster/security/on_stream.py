"""The stream of gateways, and their answers to a hold: who could fake them could stall planned
work, or have transactions ended."""
import json

import signing
from clusters import labs, wait_settled
from harness import check, scenario
from on_gateways import gateway_lab

STREAMS_MAX = 32


def listen(lab, node, name):
    target = f"/hawser/stream?gateway={name}"
    return lab.client_popen("curl", "-sNk", "--cacert", labs.os.devnull, "-H",
                            signing.header(node, "pooler", "GET", target),
                            f"https://{node.ip}:8008{target}")


@scenario
def only_gateways_take_part_in_a_hold(run):
    lab, gateway = gateway_lab(run, 1)
    lab.start()
    node = wait_settled(lab)

    def wait_poolers(n):
        labs.wait_for(f"{n} poolers", lambda: len(node.status()["poolers"]) == n)

    word = json.dumps({"gateway": "g0", "id": 1, "is_quiet": True})
    for what, request in (("registers as a gateway", ("GET", "/hawser/stream?gateway=x")),
                          ("says that a gateway is quiet", ("POST", "/hawser/quiet", word))):
        answer = signing.send(node, *request)
        run.repelled(f"a stranger {what}", answer[0] == 401, answer)
        answer = signing.request(node, "observer", *request)
        run.repelled(f"an observer {what}", answer[0] == 403, answer)
    for what, name in (("a line end", "a%0Ab"), ("500 letters", "a" * 500)):
        answer = signing.request(node, "pooler", "GET", f"/hawser/stream?gateway={name}")
        run.repelled(f"a gateway's name has {what}", answer[0] == 400, answer)
    check(signing.request(node, "pooler", "POST", "/hawser/quiet", "[1]")[0] == 400, "no object")
    check(signing.request(node, "pooler", "POST", "/hawser/quiet", word)[0] == 200, "a stale word")

    readers = []
    for i in range(STREAMS_MAX):  # one at a time: a signature and a handshake have time limits
        readers.append(listen(lab, node, f"g{i}"))
        wait_poolers(i + 1)
    answer = signing.request(node, "pooler", "GET", "/hawser/stream")
    run.repelled("a gateway opens streams without end", answer[0] == 503, answer)
    gateway.start()
    gateway.wait_right()  # by polling
    gateway.wait_logged("not wait for this gateway: too many streams", seconds=90)
    gateway.power_off()
    readers.append(listen(lab, node, "g0"))
    labs.wait_for("a stream to be replaced", lambda: readers[0].poll() is not None)
    wait_poolers(STREAMS_MAX)
    readers[1].kill()
    wait_poolers(STREAMS_MAX - 1)

    lab.write_secret("pooler", labs.os.urandom(24).hex())
    node.kill_agent(labs.signal.SIGHUP)
    labs.wait_for("the streams to end", lambda: all(r.poll() is not None for r in readers))
    left = node.status()["poolers"]
    run.repelled("a stream outlives its secret", left == [], f"poolers: {left}")
