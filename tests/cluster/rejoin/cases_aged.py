"""The manual's first pages and the README's table, on a cluster with data and load (aged.py)."""
import contextlib
import json
import os
import shutil
import signal
import time

import aged
import disks
from clusters import labs, no_two_primaries_and_none_lost, wait_settled
from gateways import GatewayLab
from harness import Skip, alone, check, only_full, wait_for
from rejoinlab import Since

GIVES_UP = ("hactl accept", "--force")


@contextlib.contextmanager
def busy_year(run, **env):
    if not disks.are_available():
        raise Skip("this machine has no loop devices")
    lab = GatewayLab(f"{run.dir}/c0", is_sync=True, env={"HA_LOG_LEVEL": "info", **env})
    run.labs.append(lab)
    lab.up()
    year = aged.Year(lab)
    run.note(f"{year.megabytes} MB, the disks are {'' if disks.can_be_paced() else 'not '}paced")
    lab.start()
    lab.wait_healthy(300)
    lab.start_gateways()
    run.gateways[lab] = lab.gateways[0]
    wait_settled(lab)
    year.writers = run.writers(lab, threads=2, seconds=3600, pause_us=50_000)
    with year.busy_sessions():
        yield lab, year
    no_two_primaries_and_none_lost(year.writers, lab)


@contextlib.contextmanager
def step(run, year, name, is_planned=False):
    """Gives the primary. Afterwards the cluster becomes whole without a base backup."""
    year.dirty_buffers()
    primary = wait_settled(year.lab, 300)
    logs = [Since(n) for n in year.lab.nodes]
    begun = labs.boottime_ns()
    yield primary
    wait_settled(year.lab, 600)
    year.writers.wait_acks(labs.boottime_ns())
    run.note(f"{name}: {labs.outage_ms(year.writers.acks(), begun, 900) / 1000:.1f} s without "
             f"writes, whole after {(labs.boottime_ns() - begun) / 1e9:.0f} s")
    banned = "ev=(clone|no_progress" + "|postgres_kill|rewind|stop_overdue" * is_planned + (
        ") (?!closing)")  # an agent that ends kills what may be left
    check(not any(log.said(banned) for log in logs), f"{name}: a log has {banned}")


def hactl(lab, *words):
    return lab.hactl(*words, check=True, seconds=900).stdout


def reboot(node):
    node.stop_agent(120)
    node.power_off()
    node.start()


@alone
@only_full
def routine_work_on_a_year_old_cluster_kills_nothing(run):
    with busy_year(run) as (lab, year):
        with step(run, year, "a setting", is_planned=True):
            hactl(lab, "settings", "set", "work_mem=16MB", "max_files_per_process=900")
            hactl(lab, "restart", "--pending", "--force")
        check({n.sql("SHOW max_files_per_process") for n in lab.nodes} == {"900"}, "the setting")
        with step(run, year, "a reboot", is_planned=True) as primary:
            reboot(primary)
        with step(run, year, "an update", is_planned=True):
            for node in lab.nodes:
                node.stop_agent(120)
                node.start()
                wait_settled(lab, 300)
        with step(run, year, "a switchover", is_planned=True) as primary:
            hactl(lab, "switchover", next(n for n in lab.nodes if n is not primary).name, "--force")
        hactl(lab, "mute", "member_lost", "4h")
        for verb in "status", "doctor", "explain", "log", "report":
            done = lab.hactl(verb)
            check(done.returncode in (0, 1) and "n1" in done.stdout, f"hactl {verb}: {done}")


@alone
@only_full
def a_year_old_cluster_recovers_from_each_fault_by_itself(run):
    with busy_year(run) as (lab, year):
        with step(run, year, "PostgreSQL is killed") as primary:
            primary.kill_postmaster()
            year.writers.wait_acks(labs.boottime_ns() + 10**9, seconds=300)
        for name, fault, repair in (
                ("the node loses power", year.cut_power, labs.Node.start),
                ("the node is cut off", lab.cut_off, lambda n: lab.heal()),
                ("the agent is killed", labs.Node.kill_agent, labs.Node.start),
                ("the agent freezes", lambda n: n.kill_agent(signal.SIGSTOP),
                 lambda n: n.kill_agent(signal.SIGCONT))):
            with step(run, year, name) as primary:
                fault(primary)
                lab.wait_successor(primary)
                repair(primary)
        with step(run, year, "all nodes lose power"):
            year.cut_power(*lab.nodes)
            lab.start()
            begun, offers = labs.boottime_ns(), []

            def has_written():
                status = json.loads(lab.hactl("status", "--json").stdout or "{}")
                if any(m.get("is_working") for m in status.get("members", [])):
                    offers.extend(word for word in GIVES_UP if word in json.dumps(status))
                return year.writers.acks()[-1].sent > begun
            wait_for("a write", has_written, 300, every=0.5)
            check(not offers, f"the status has offered {offers} while members replayed")


@alone
@only_full
def a_year_old_cluster_gets_a_disk_a_table_and_all_data_back(run):
    repository = f"{run.dir}/repository"
    os.mkdir(repository)
    shutil.chown(repository, "postgres", "postgres")
    with busy_year(run, HA_BACKUP=repository) as (lab, year):
        wait_for("the first backup", lambda: lab.primary().status()["backups"].get(
            "backup", {}).get("is_good"), 900, every=1)
        primary = wait_settled(lab)
        node = next(n for n in lab.nodes if n is not primary)
        primary.sql("INSERT INTO t1 VALUES (2)", "SELECT pg_sleep(2)", database="shop")
        moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        primary.sql("DROP TABLE t1", database="shop")

        def backups(*words):
            return node.exec(lab.hactl_path, "backups", *words, env=node.full_env(), check=False,
                             timeout=900)
        refused = backups("open", "--time", moment)
        check(refused.returncode == 4 and " MB" in refused.stderr, f"without room: {refused}")

        year.cut_power(node)
        year.disks[node].size *= 2
        year.disks[node].replace()
        node.start()
        wait_settled(lab, 900)
        opened = backups("open", "--time", moment)
        check(opened.returncode == 0, f"with room: {opened}")
        dump = backups("dump", "--dbname", "shop", "--table", "t1").stdout
        backups("close")
        command, env = lab.gateways[0].psql(30, database="shop")
        labs.run(*command, "-1", "-f", "-", input=dump, env=env)
        check(lab.primary().sql("SELECT count(*) FROM t1", database="shop") == "2", dump)
    lab.down()
    restored = run.cluster(start=False, env={"HA_RESTORE_FROM": repository,
                                             "HA_RESTORE_TO": moment})
    shutil.copytree(f"{lab.dir}/secrets", f"{restored.dir}/secrets", dirs_exist_ok=True)
    for node in restored.nodes:
        disks.PacedDisk(node, year.disks[primary].size).pace(aged.BYTES_PER_S)
    restored.start()
    check(wait_settled(restored, 900).sql("SELECT count(*) FROM t1", database="shop") == "2",
          "the restored cluster lacks the table")
