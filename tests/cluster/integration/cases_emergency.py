"""The emergency command ends with writes, and a script that repeats itself agrees to nothing."""
import glob
import subprocess

from clusters import labs, wait_settled
from harness import check, scenario


def new_installation(run, **more):
    lab = labs.Lab(f"{run.dir}/c", lease_ms=4000, **more)
    run.labs.append(lab)
    lab.up()
    lab.start()
    wait_settled(lab).sql("CREATE TABLE orders AS SELECT 1 AS n")
    labs.wait_for("the row on all members", lambda: all(
        n.sql("TABLE orders", check=False) == "1" for n in lab.databases))
    return lab


def go_on_alone(lab, last, *verb):
    """-> what the command has said"""
    dead = [n for n in lab.nodes if n is not last]

    def forced():
        done = lab.hactl(*verb, last.name, "--dead", ",".join(n.ip for n in dead), seconds=90,
                         stdin=subprocess.DEVNULL)
        check(done.returncode in (0, 4), f"{done.returncode}: {done.stderr}")
        return done if done.returncode == 0 else None
    for node in dead:
        check(node.init is None or not forced(), f"{node.name} is called dead, and answers")
        node.power_off()
    said = labs.wait_for("the command to be taken", forced, 60, every=1).stderr
    lab.wait_primary(last).sql("INSERT INTO orders VALUES (2)")
    check(last.sql("SELECT sum(n) FROM orders") == "3", "the survivor has lost a row")
    return said


def wait_mode_is_back(primary, mode):
    def seen():
        sync = primary.status()["sync"]
        return sync["mode"], sync.get("commits"), sync.get("is_suspended")
    labs.wait_for(f"{mode} to return", lambda: seen() == (mode, "held", None), 120, saw=seen)


@scenario
def the_last_standby_takes_writes_until_quorum_returns(run):
    """The dead members are removed, and the survivor restarts with the lines that hactl prints."""
    lab = new_installation(run)
    n1, n2, n3 = lab.nodes
    said = go_on_alone(lab, n3, "failover", "--force")
    check("you agree" in said and "suspended" in said, said)
    labs.wait_for("the finding", lambda: ["suspended" in f["text"] for f in n3.status()["findings"]
                                          if f["code"] == "not_guaranteed"] == [True])
    run.note(lab.hactl("status").stdout)
    lab.hactl("members", "remove", n1.ip, "--wait", check=True)
    lines = lab.hactl("members", "remove", n2.ip, "--wait", check=True).stdout.splitlines()
    n3.stop_agent()
    n3.start(**dict(line.split("=") for line in lines if "=" in line))
    lab.wait_primary(n3).sql("INSERT INTO orders VALUES (3)")
    lab.hactl("settings", "set", "HA_MAX_LAG=2MB", check=True)
    run.note(lab.hactl("status").stdout)
    for node in n1, n2:
        lab.hactl("members", "add", node.ip, check=True)
        node.start()
        wait_settled(lab)
    wait_mode_is_back(n3, "quorum")  # two members commit asynchronously by default
    check(wait_settled(lab) is n3, "a member that has returned is the primary")


@scenario
def a_member_that_is_left_alone_forgets_nothing_at_its_restarts(run):
    """At each start Raft shows its snapshot, and without a leader nothing newer."""
    lab = new_installation(run)
    _, n2, n3 = lab.nodes

    def has_snapshot():
        for verb in ("pause", "resume") * 10:
            lab.hactl(verb, check=True)
        return glob.glob(f"{n3.full_env()['HA_STATE_DIR']}/**/snapshot", recursive=True)
    labs.wait_for("a snapshot", has_snapshot, 120, every=0)
    lab.hactl("switchover", n2.name, check=True)
    lab.wait_primary(n2)
    wait_settled(lab)
    reign = n3.status()["reign"]
    labs.let_pass(1)  # the state reaches the disk
    for node in lab.nodes:
        node.power_off()
    for _ in range(2):
        n3.start()
        known = labs.wait_for("its status", n3.status)["reign"]
        check(known == reign, f"it knows the reign {known}, and has known {reign}")
        labs.let_pass(2)
        n3.stop_agent()


@scenario
def the_last_primary_takes_writes_until_strict_returns(run):
    lab = new_installation(run, env={"HA_SYNC": "strict", "HA_SYNC_COUNT": "2"})
    n1, n2, n3 = lab.nodes
    go_on_alone(lab, n1, "recover")
    n2.start()
    n3.start()
    wait_mode_is_back(n1, "strict")


@scenario
def a_delayed_survivor_takes_writes_with_all_that_it_received(run):
    lab = new_installation(run)
    n1, _, n3 = lab.nodes
    lab.hactl("tags", "set", "n3", "delay=10min", check=True)
    labs.wait_for("the delay", lambda: n3.sql("SHOW recovery_min_apply_delay") != "0")
    lsn = n1.sql("CREATE TABLE late ()", "SELECT pg_current_wal_lsn()")
    labs.wait_for("n3 to receive it", lambda: n1.sql(
        f"SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '{lsn}'") == "2")
    go_on_alone(lab, n3, "failover", "--force")
    check(n3.sql("SELECT to_regclass('late')") == "late", "the delayed commit is lost")


@scenario
def a_former_primary_that_awaits_its_rewind_takes_writes(run):
    lab = new_installation(run)
    n1, n2, n3 = lab.nodes
    n1.power_off()
    successor = lab.wait_successor(n1)
    other = n3 if successor is n2 else n2
    successor.sql("CREATE TABLE given_up ()")
    lab.hactl("pause", check=True)
    reign = other.status()["reign"]["reign"]
    successor.power_off()
    n1.start()
    labs.wait_for("n1 to hear of its successor", lambda: n1.status()["reign"]["reign"] == reign)
    go_on_alone(lab, n1, "failover", "--force")


@scenario
def a_declaration_that_has_taken_effect_is_repeated_in_vain(run):
    """A start-up script runs on the declared primary, which has missed commits. A changed setting
    makes that declaration look unanswered, and is no decision either."""
    lab = new_installation(run, nodes=2, witnesses=1, failover="declared", env={"HA_SYNC": "off"})
    n1, n2, _ = lab.nodes
    lab.hactl("declare", n2.ip, "--wait", check=True)
    wait_settled(lab)
    n2.stop_agent()
    lab.wait_primary(n1).sql("INSERT INTO orders VALUES (2)")
    # While the log lacks the new timeline, the status advises a switchover and no accept.
    labs.wait_for("the reign to be open", lambda: n1.status()["reign"]["is_opened"])
    n1.power_off()
    lab.primary_ip = n2.ip
    n2.start(HA_MAX_LAG="2MB")
    labs.wait_for("the status to ask for a consent",
                  lambda: "hactl accept" in lab.hactl("status").stdout, 90)
    lab.hactl("declare", n2.ip, check=True)
    labs.holds_for("writes wait", lambda: not lab.writable(), 10)
    n1.start()
    check(wait_settled(lab).sql("SELECT sum(n) FROM orders") == "3", "a commit was given up")
