"""Tags change while the cluster runs; cascaded and delayed standbys on real servers."""
import json
import os
import re

import clusters
from clusters import labs
from harness import check, only_full, scenario

REFUSED = 4
SENDER = "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'"
HAS_TABLE = "SELECT to_regclass('precious') IS NOT NULL"
STARTED = "SELECT pg_postmaster_start_time()"


def roles(lab):
    primary = lab.primary()
    return (primary, *(n for n in lab.nodes if n is not primary))


def member(asked, node):
    return next(m for m in asked.status()["members"] if m["address"] == node.ip)


def wait_member(asked, node, **wanted):
    labs.wait_for(f"{asked.name} to say {wanted} of {node.name}",
                  lambda: wanted.items() <= member(asked, node).items(), 60,
                  saw=lambda: member(asked, node))


def wait_sql(node, text, wanted):
    labs.wait_for(f"{node.name} to answer {wanted} to {text}",
                  lambda: node.sql(text, check=False) == wanted, 60)


def wait_http(node, path, wanted):
    labs.wait_for(f"{node.name} to answer {wanted} to {path}",
                  lambda: node.http(path)[0] == wanted, 30)


def slot_of(node):
    return "hawser_" + node.ip.replace(".", "_")


def wait_not_counted(primary, node):
    labs.wait_for(f"no commit to wait for {node.name}", lambda: slot_of(node) not in primary.sql(
        "SHOW synchronous_standby_names"), 60)


def deploy_labels(lab, text):
    """What the job `declare` does."""
    urls = ",".join(f"http://{n.ip}:8008" for n in lab.nodes)
    return lab.client(lab.hactl_path, "--url", urls, "declare", lab.primary_ip, check=False,
                      env={**os.environ, **lab.secrets_env("operator"), "HA_NODE_LABELS": text})


@scenario
def tags_count_at_once_and_show_everywhere_or_are_refused(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    started = [n.sql(STARTED) for n in lab.nodes]
    check(slot_of(a) in primary.sql("SHOW synchronous_standby_names"), "commits wait for it")
    run.hactl("tags", "set", a.name, "nosync=true", "priority=7", "dc=berlin mitte")
    wait_not_counted(primary, a)
    wanted = {"nosync": True, "priority": 7, "dc": "berlin mitte"}
    wait_member(b, a, tags=wanted, priority=7, is_nosync=True)
    check(json.loads(a.http("/patroni")[1])["tags"] == wanted, "/patroni has them")
    shown = [m.get("tags") for m in json.loads(b.http("/cluster")[1])["members"]]
    check(wanted in shown and shown.count(None) == 2, f"/cluster has them: {shown}")
    check(json.loads(run.hactl("tags", "--json"))[a.name] == wanted, "hactl tags has them")
    for node, query, code in ((a, "tag_dc=berlin+mitte&tag_priority=7&tag_nosync=true", 200),
                              (a, "lag=1GB&tag_dc=paris", 503), (a, "tag_dc", 503),
                              (b, "tag_dc=berlin+mitte", 503), (b, "no_tag_dc=x", 200)):
        check(node.http(f"/replica?{query}")[0] == code, f"{node.name}: {query} is not {code}")

    run.hactl("tags", "set", a.name, "nofailover=True", "noloadbalance=ON")
    run.hactl("tags", "set", b.ip, "nofailover=on")
    wait_http(a, "/replica", 503)
    labs.wait_for("the verdict",
                  lambda: "the tag nofailover" in primary.status()["readiness"]["text"])
    said = run.hactl("status", status=5)
    check(f"Tags of {b.name}: nofailover=true" in said, said)
    run.hactl("tags", "unset", a.name, "nosync", "priority", "dc", "nofailover", "noloadbalance")
    run.hactl("tags", "set", b.name, "api_token=hunter2")
    wait_member(b, b, tags={"nofailover": True, "api_token": "********"})
    run.hactl("tags", "unset", b.name, "nofailover", "api_token")
    check("no member has a tag" in run.hactl("tags"), "all are gone")
    check(started == [n.sql(STARTED) for n in lab.nodes], "no server was restarted")
    check_refusals(run, a, b)


def check_refusals(run, a, b):
    run.hactl("tags", "set", b.name, f"upstream={a.name}")
    for words, wanted in (((a.name, "nofailover=maybe"), "true, false"),
                          ((a.name, "dc=x", "nofailovr=true"), "did you mean nofailover?"),
                          ((a.name, "delay=2d"), "below HA_SLOT_TTL"),
                          (("n9", "dc=x"), "no member has this name"),
                          ((a.name, "upstream=n9"), "no member has this name"),
                          ((a.name, f"upstream={b.name}"), "leads back")):
        said = run.hactl("tags", "set", *words, status=REFUSED)
        check(wanted in said, f"{words}: {said}")
    check("usage" in run.hactl("tags", "set", a.name, "dc", status=2), "a value is missing")
    check(json.loads(run.hactl("tags", "--json"))[a.name] == {}, "nothing of them was taken")
    run.hactl("tags", "unset", b.name, "upstream")


@scenario
def a_reader_can_be_kept_from_reads_and_delayed(run):
    lab = labs.Lab(f"{run.dir}/c", nodes=3, readers=1, is_sync=True)
    run.labs.append(lab)
    lab.up()
    lab.start()
    primary, reader = lab.wait_healthy(), lab.nodes[-1]
    wait_http(reader, "/replica", 200)
    lab.hactl("tags", "set", reader.name, "noloadbalance=true", check=True)
    wait_http(reader, "/replica", 503)
    wait_member(primary, reader, is_noloadbalance=True)
    lab.hactl("tags", "set", reader.name, "delay=1h", check=True)
    wait_sql(reader, "SHOW recovery_min_apply_delay", "1h")
    primary.sql("CREATE TABLE precious ()")
    lsn = primary.sql("SELECT pg_current_wal_flush_lsn()")
    wait_sql(reader, f"SELECT pg_last_wal_receive_lsn() >= '{lsn}'", "t")
    lab.hactl("switchover", "--force", check=True)
    check(reader.sql(HAS_TABLE) == "f", "the reader has not kept its delay")
    lab.hactl("tags", "unset", reader.name, "noloadbalance", "delay", check=True)
    wait_sql(reader, HAS_TABLE, "t")
    wait_http(reader, "/replica", 200)
    lab.wait_healthy()


@scenario
def a_deployment_makes_tags_of_labels_and_removes_only_those(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    run.hactl("tags", "set", a.name, "dc=by-hand")
    unlabelled = run.hactl("settings", "show")
    done = deploy_labels(lab, f"{a.ip}/dc=berlin {a.ip}/priority=5 {b.ip}/rack=7")
    check(done.returncode == 0, done.stderr)
    wait_member(primary, a, priority=5, tags={"dc": "by-hand", "priority": 5},
                tag_sources={"dc": "declared", "priority": "label"})
    first, _, rest = unlabelled.partition("\n")
    run.hactl("settings", "set", "doc.later=1")
    said = run.hactl("settings", "apply", "-", "--force", input=unlabelled, status=REFUSED)
    check("remove its first line" in said, f"an old copy is applied without effect: {said}")
    run.hactl("settings", "apply", "-", "--force", input=rest)
    run.hactl("settings", "revert", re.search(r"\d+", first)[0])
    said = run.hactl("settings", "show")
    check("label.rack" in said and "doc.later" not in said, f"labels must outlast both: {said}")
    said = run.hactl("tags", "unset", b.name, "rack", status=REFUSED)
    check("Docker node label" in said, said)
    done = deploy_labels(lab, f"{a.ip}/priority=high")
    check(done.returncode == REFUSED and "priority=high" in done.stderr, done.stderr)
    check(deploy_labels(lab, "none").returncode == 0, "all labels are removed")
    wait_member(primary, a, priority=100, tags={"dc": "by-hand"})
    run.hactl("tags", "unset", a.name, "dc")
    check("no member has a tag" in run.hactl("tags"), "all are gone")


@scenario
def a_cascaded_standby_holds_nothing_on_the_primary_falls_back_and_returns(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    slot = f"FROM pg_replication_slots WHERE slot_name = '{slot_of(b)}'"
    b.alter_system("hot_standby_feedback = on")
    wait_sql(primary, f"SELECT xmin IS NOT NULL {slot}", "t")
    run.hactl("tags", "set", b.name, f"upstream={a.name}")
    wait_sql(b, SENDER, a.ip)
    check(slot_of(b) not in primary.sql("SHOW synchronous_standby_names"), "it left the set first")
    wait_member(primary, b, unfit="it has the tag upstream", rule=660)
    check(b.http("/replica")[0] == 503, "it gets no reads unasked")
    run.hactl("tags", "set", b.name, "noloadbalance=false")
    wait_http(b, "/replica", 200)

    wait_sql(primary, f"SELECT xmin IS NULL {slot}", "t")
    mark = primary.sql("SELECT pg_logical_emit_message(true, 'x', repeat('x', 20000000))")

    def has_moved():
        primary.sql("SELECT pg_logical_emit_message(true, 'x', repeat('x', 2000000))")
        return primary.sql(f"SELECT NOT active AND restart_lsn >= '{mark}' {slot}") == "t"
    labs.wait_for("the primary to advance the slot", has_moved, 90, every=0.5)

    a.stop_agent()
    wait_sql(b, SENDER, primary.ip)
    wait_member(primary, b, rule=661)
    a.start()
    wait_sql(b, SENDER, a.ip)
    b.sql("ALTER SYSTEM RESET hot_standby_feedback", "SELECT pg_reload_conf()")
    run.hactl("tags", "unset", b.name, "upstream", "noloadbalance")
    wait_sql(b, SENDER, primary.ip)


def drop_behind_a_delay(run, primary, node):
    primary.sql("CREATE TABLE precious AS SELECT generate_series(1, 100) AS n")
    wait_sql(node, HAS_TABLE, "t")
    run.hactl("tags", "set", node.name, "delay=1h")
    wait_sql(node, "SHOW recovery_min_apply_delay", "1h")
    wait_sql(node, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'",
             "RecoveryApplyDelay")
    mark = primary.sql("DROP TABLE precious", "SELECT pg_current_wal_lsn()")
    wait_sql(node, f"SELECT pg_last_wal_receive_lsn() >= '{mark}'", "t")
    wait_not_counted(primary, node)


def check_still_delayed(primary, node, logged):
    wait_member(primary, node, state="delayed", rule=662, unfit="it has the tag delay")
    check(node.sql("SELECT count(*) FROM precious") == "100", "it still has the rows")
    check(not any(d["address"] == node.ip for d in primary.drift()), "it is no alarm")
    for event in ("ev=clone", "ev=rewind", "ev=postgres_kill"):
        check(event not in node.log_text()[logged:], f"{event} in its log")


@scenario
def a_delayed_standby_keeps_a_dropped_table_through_a_restart(run):
    primary, _, b = roles(run.shared())
    drop_behind_a_delay(run, primary, b)
    check(b.http("/replica")[0] == 503, "it gets no reads")
    b.stop_agent()
    logged = len(b.log_text())
    b.start()
    check_still_delayed(primary, b, logged)

    # docs/guide/delayed-standby.md, "After a mistake"
    b.sql("SELECT pg_wal_replay_pause()")
    run.hactl("tags", "unset", b.name, "delay")
    wait_member(primary, b, rule=380)
    check(b.sql("SELECT count(*) FROM precious") == "100", "the pause holds without the delay")
    b.sql("SELECT pg_wal_replay_resume()")
    wait_sql(b, HAS_TABLE, "f")


@only_full
def a_delayed_standby_outlives_a_failover_and_is_not_chosen(run):
    lab = run.cluster(failover="auto", env={"HA_SYNC": "on"})
    primary, a, b = roles(lab)
    writer = run.writers(lab, threads=2)
    run.hactl("tags", "set", a.name, "priority=1000")
    drop_behind_a_delay(run, primary, a)
    logged = len(a.log_text())
    primary.power_off()
    lab.wait_primary(b)
    check_still_delayed(b, a, logged)

    # Restarted, it does not know its position; an election must not wait for it.
    primary.start()
    wait_sql(primary, SENDER, b.ip)
    a.stop_agent()
    logged = len(a.log_text())
    a.start()
    wait_member(b, a, state="delayed")
    labs.wait_for("a failover to be possible", lambda: b.status()["readiness"]["is_ready"], 60)
    b.power_off()
    lab.wait_primary(primary)
    check_still_delayed(primary, a, logged)
    b.start()
    run.hactl("tags", "unset", a.name, "delay")
    clusters.wait_settled(lab)
    writer.wait_acks(labs.boottime_ns())
    clusters.no_two_primaries_and_none_lost(writer, lab)


@only_full
def a_delayed_standby_holds_wal_for_the_ttl_only(run):
    lab = run.cluster(env={"HA_SLOT_TTL": "8"})
    primary, _, b = roles(lab)
    slots = f"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{slot_of(b)}'"
    run.writers(lab, threads=1)
    run.hactl("tags", "set", b.name, "delay=5s")
    b.sql("SELECT pg_wal_replay_pause()")
    wait_member(primary, b, rule=380)
    b.exec("kill", b.sql("SELECT pid FROM pg_stat_wal_receiver"))
    wait_sql(primary, slots, "0")
    b.sql("SELECT pg_wal_replay_resume()")
    wait_sql(b, SENDER, primary.ip)


@only_full
def a_base_backup_is_taken_from_the_standby_that_is_tagged_clonefrom(run):
    """The one that is copied is nosync: a member that commits wait for copies the primary."""
    primary, a, b = roles(run.shared())

    def copied_from():
        clusters.wait_settled(run.lab)
        logged = len(b.log_text())
        run.hactl("reinit", b.name)
        return labs.wait_for("a copy", lambda: re.search(
            r"ev=rule rule=371 .*?(\d+(\.\d+){3})", b.log_text()[logged:]), 60)[1]

    def is_whole():
        return re.search("ev=swap .*HA_KEEP_OLD", b.log_text().rpartition("rule=371 ")[2])
    run.hactl("tags", "set", a.name, "clonefrom=true")
    run.hactl("tags", "set", b.name, "nosync=true")
    wait_not_counted(primary, b)
    wait_member(b, a, tags={"clonefrom": True})
    check(copied_from() == a.ip, "the tagged standby was passed over")
    labs.wait_for("the copy to stream", is_whole, 120)
    wait_sql(b, SENDER, primary.ip)
    run.hactl("tags", "unset", a.name, "clonefrom")
    labs.wait_for("the tag to be gone", lambda: "tags" not in member(b, a))
    check(copied_from() == primary.ip, "the tag still counts")
    labs.wait_for("the copy to stream", is_whole, 120)
    run.hactl("tags", "unset", b.name, "nosync")
