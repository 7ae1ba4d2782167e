"""The machines get other addresses, and hactl members move keeps all that the cluster has."""
import json
import os
import re
import shutil

import signing
from advice import follow
from clusters import labs, wait_settled
from harness import check, only_full, scenario


def readdress(lab, numbers):
    """All machines lose their power, and those in `numbers` get that last byte."""
    primary = lab.node(lab.primary_ip)
    for n in lab.nodes:
        n.power_off()
    for n, number in numbers.items():
        labs.run("ip", "-n", n.ns, "addr", "del", f"{n.ip}/24", "dev", "eth0")
        n.ip = f"{labs.NET}.{number}"
        labs.run("ip", "-n", n.ns, "addr", "add", f"{n.ip}/24", "dev", "eth0")
    for ns in [f"{lab.prefix}-sw"] + [n.ns for n in lab.nodes]:
        labs.run("ip", "-n", ns, "neigh", "flush", "all")
    lab.primary_ip = primary.ip


def offered(lab):
    """The words of the command that the status begins with."""
    return labs.wait_for("the status to offer the move", lambda: re.match(
        r"MOVED: .*\nIf .* run: hactl (members move .*)", lab.hactl("status").stdout))[1].split()


def succeeds(lab, *words):
    done = lab.hactl(*words, "--timeout", "120", seconds=120)
    check(done.returncode == 0, f"{words}: {done.stdout}{done.stderr}")
    return done.stdout


def words_of(lab):
    return [f"{n.name}={n.ip}" for n in lab.nodes]


def fill(lab):
    lab.primary().sql("CREATE TABLE t AS SELECT generate_series(1, 1000) i")


def is_whole(lab, primary, cluster_id):
    check(wait_settled(lab) is primary, "the primary is another machine")
    check(primary.status()["cluster_id"] == cluster_id, "it is another cluster")
    primary.sql("INSERT INTO t VALUES (0)")
    for n in lab.databases:
        labs.wait_for(f"{n.name} to have the rows",
                      lambda n=n: n.poll("SELECT count(*) FROM t WHERE i > 0") == "1000")


def record(node):
    status, said = node.http("/hawser/move", seconds=10)
    if status != 200:
        raise labs.NoAnswer(f"{node.name}: {status} {said}")
    return json.loads(said)


@scenario
def all_members_get_other_addresses_and_keep_everything(run):
    """Wrong lists change nothing. The files name the primary of before a switchover."""
    lab = run.cluster()
    n1, n2, n3 = lab.nodes
    fill(lab)
    succeeds(lab, "settings", "set", "HA_SYNC=quorum", "work_mem=16MB")
    succeeds(lab, "settings", "set", "work_mem=7MB", "--on", "n3")
    succeeds(lab, "tags", "set", "n3", "priority=7")
    succeeds(lab, "hba", "add", f"host all barred {labs.NET}.1/32 reject # direct only")
    succeeds(lab, "switchover", "n2")
    before = wait_settled(lab).status()
    readdress(lab, {n: 100 + n.number for n in lab.nodes})
    lab.start()
    command = offered(lab)
    check(sorted(command[2:]) == words_of(lab), f"the status offers {command}")
    check(n1.metric("hawser_awaits_move") == 1 and not lab.writable(), "a moved member serves")
    one, two, three = words_of(lab)
    starts = [record(n)["start"] for n in lab.nodes]
    for words, text in (([one, two], "n3 is missing"),
                        ([one, two, f"n2={n3.ip}"], "n2 is listed twice"),
                        ([one, two, f"n3={n2.ip}"], "listed for two members"),
                        ([one, two, f"n4={n3.ip}"], "exactly one member"),
                        ([one, f"n2={n3.ip}", f"n3={n2.ip}"], "is not n2"),
                        ([one, two, f"n3={labs.NET}.99"], "no agent responds")):
        done = lab.hactl("members", "move", *words)
        check(done.returncode in (2, 4) and text in done.stderr, f"{words}: {done.stderr}")
    check([record(n)["start"] for n in lab.nodes] == starts and not any(
        os.path.exists(f"{n.dir}/data/state/move") for n in lab.nodes), "a refusal had an effect")
    marks = [len(n.log_text()) for n in lab.nodes]
    follow(lab, "awaits_move", before=lambda _: succeeds(lab, *command))
    is_whole(lab, n2, before["cluster_id"])
    after = n2.status()
    check(after["sync"]["mode"] == "quorum" and n2.sql("SHOW synchronous_standby_names"),
          "commits are asynchronous")
    check([n.sql("SHOW work_mem") for n in lab.nodes] == ["16MB", "16MB", "7MB"], "the settings")
    check([m["name"] for m in after["members"] if m["priority"] == 7] == ["n3"], "the tags")
    check(n2.sql("SELECT count(*) FROM pg_hba_file_rules WHERE 'barred' = ANY (user_name)") == "1",
          "the access rule is gone")
    check(not any("clone: ok" in n.log_text()[mark:] for n, mark in zip(lab.nodes, marks)),
          "a member was copied anew")
    check("already" in succeeds(lab, *command), "a second run changes something")
    n3.power_off()  # the others can still replace a member
    shutil.rmtree(f"{n3.dir}/data")
    n3.start()
    is_whole(lab, n2, before["cluster_id"])


@scenario
def a_swap_with_a_witness_is_interrupted_and_repeated(run):
    """The databases swap their addresses, and the witness keeps its own. The first run ends after
    one member has given up its log, and then all machines lose their power."""
    lab = run.cluster(nodes=2, witnesses=1, failover="auto", env={"HA_SYNC": "on"})
    n1, n2, _ = lab.nodes
    fill(lab)
    cluster_id = n1.status()["cluster_id"]
    readdress(lab, {n1: 12, n2: 11})
    lab.start()
    command = offered(lab)

    def order(node, **more):
        body = json.dumps({"id": record(node)["id"], **more})
        status, said = signing.request(node, "breakglass", "POST", "/hawser/move", body)
        check(status == 200, f"{node.name}: {said}")
    for n in lab.nodes:
        order(n)
    said = labs.wait_for("all to wait", lambda: (lambda found: all(
        r["is_waiting"] for r in found.values()) and found)({n: record(n) for n in lab.nodes}))
    first, _, source = sorted(said, key=lambda n: (said[n]["last_term"], said[n]["last_index"]))
    earlier = first.log_text().count("info ev=move ")
    order(first, source=said[source]["id"], start=said[first]["start"],
          term=max(r["term"] for r in said.values()) + 1,
          members=[{"id": said[n]["id"], "address": n.ip} for n in lab.nodes])
    labs.wait_for("the restart, and then the change of addresses",
                  lambda: first.log_text().count("info ev=move ") >= earlier + 2)
    readdress(lab, {})
    lab.start()
    check(sorted(offered(lab)) == sorted(command) and not lab.writable(), "it went on by itself")
    succeeds(lab, *command)
    is_whole(lab, n1, cluster_id)
    n1.power_off()
    lab.wait_primary(n2)


@only_full
def one_of_two_members_moves_while_the_primary_serves(run):
    lab = run.cluster(nodes=2)
    n1, n2 = lab.nodes
    fill(lab)
    cluster_id = n1.status()["cluster_id"]
    readdress(lab, {n2: 102})
    lab.start()
    lab.wait_primary(n1)
    n1.sql("CREATE TABLE later AS SELECT 1 i")
    succeeds(lab, *offered(lab))
    is_whole(lab, n1, cluster_id)
    check(n2.sql("TABLE later") == "1", "a commit of the meantime is lost")


@only_full
def a_standby_and_a_reader_move_while_a_majority_stays(run):
    """That majority has declared the corrected list before the command is typed."""
    lab = labs.Lab(f"{run.dir}/c", readers=1, is_sync=True)
    run.labs.append(lab)
    lab.up()
    lab.start()
    n1, _, n3, reader = lab.nodes
    cluster_id = wait_settled(lab).status()["cluster_id"]
    fill(lab)
    readdress(lab, {n3: 14, reader: 104})
    lab.start()
    labs.wait_for("the new list", lambda: reader.ip in str(n1.status()["declaration"]))
    succeeds(lab, *offered(lab))
    is_whole(lab, n1, cluster_id)
    readers = [m["address"] for m in n1.status()["members"] if m.get("is_reader")]
    check(readers == [reader.ip], f"the readers are {readers}")


@only_full
def a_member_that_is_away_during_the_move_follows_later(run):
    lab = run.cluster(failover="declared")  # n1 stays the primary, however late it starts
    n1, n2, n3 = lab.nodes
    fill(lab)
    cluster_id = n1.status()["cluster_id"]
    readdress(lab, {n: 100 + n.number for n in lab.nodes})
    n1.start()
    n1.wait_logged("hactl members move")
    done = lab.hactl("members", "move", *words_of(lab), "--dead", "n2,n3")
    check(done.returncode == 4 and "no majority" in done.stderr, done.stderr)
    n2.start()
    n2.wait_logged("hactl members move")
    succeeds(lab, "members", "move", *words_of(lab), "--dead", "n3")
    lab.wait_primary(n1)
    n3.start()
    succeeds(lab, *offered(lab))
    is_whole(lab, n1, cluster_id)


@only_full
def the_only_member_changes_its_address_by_itself(run):
    lab = run.cluster(nodes=1)
    n1, = lab.nodes
    fill(lab)
    cluster_id = n1.status()["cluster_id"]
    readdress(lab, {n1: 101})
    lab.start()
    is_whole(lab, n1, cluster_id)
