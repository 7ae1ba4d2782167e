"""PostgreSQL's log arrives whole, with its severity, and costs no lease; a failing archiver shows.

The agent's standard output is a pipe whose reader the test makes fast, slow, or stops.
"""
import csv
import glob
import json
import os
import re
import threading
import time

from clusters import labs, wait_settled
from harness import check, let_pass, only_full, scenario, wait_for

LONG = 200_000  # bytes of one message: more than three lines of the agent


class Reader(threading.Thread):
    """Starts the agent of a node, and copies its output into node.log."""
    pause_s = 0  # after each 16 kB; None: it reads nothing

    def __init__(self, node):
        super().__init__(daemon=True)
        os.makedirs(node.dir, exist_ok=True)
        self.path, node.log = node.log, f"{node.dir}/stdout"
        os.mkfifo(node.log)
        self.pipe = os.open(node.log, os.O_RDONLY | os.O_NONBLOCK)
        node.start()
        node.log = self.path
        os.set_blocking(self.pipe, True)
        self.start()

    def run(self):
        with open(self.path, "ab", buffering=0) as out:
            while data := os.read(self.pipe, 16384):
                out.write(data)
                while self.pause_s is None:
                    let_pass(0.05)
                if self.pause_s:
                    let_pass(self.pause_s)
        os.close(self.pipe)


def longest_gaps(node, deed):
    """While `deed` runs: the longest time in ms between two renewals, and between two pulses."""
    root = f"/proc/{node.init.pid}/root"
    pages = [os.open(f"{root}/run/hawser/fence/{name}", os.O_RDONLY) for name in ("lease", "pulse")]
    seen, since, longest = [None, None], [time.monotonic()] * 2, [0, 0]
    thread = threading.Thread(target=deed)
    thread.start()
    while thread.is_alive():
        let_pass(0.005)
        for i, page in enumerate(pages):
            now, content = time.monotonic(), os.pread(page, 192, 0)
            longest[i] = max(longest[i], (now - since[i]) * 1000)
            if content != seen[i]:
                seen[i], since[i] = content, now
    for page in pages:
        os.close(page)
    return longest


def flood(node, tag, a_second, seconds=1):
    """Numbered lines, in a hundred bursts a second, as far as the server gets rid of them."""
    burst = a_second // 100
    node.sql("SET log_error_verbosity = terse", "SET log_min_error_statement = panic", f"""
        DO $$ DECLARE began timestamptz = clock_timestamp(); BEGIN
        FOR b IN 0..{100 * seconds - 1} LOOP
            FOR i IN b * {burst}..(b + 1) * {burst} - 1 LOOP RAISE LOG '{tag} %', i; END LOOP;
            PERFORM pg_sleep(extract(epoch FROM began - clock_timestamp()) + (b + 1) / 100.0);
        END LOOP; END $$""", seconds=120)


def arrives_whole(node, tag, n):
    wait_for(f"line {n - 1}", lambda: f"LOG:  {tag} {n - 1}\n" in node.log_text(), 60, every=0.5)
    numbers = re.findall(rf"LOG:  {tag} (\d+)$", node.log_text(), re.M)
    check(numbers == list(map(str, range(n))), f"{len(numbers)} of {n} lines, or not in order")


def stays_primary(node, reign):
    check(node.status()["reign"]["reign"] == reign and node.is_writable(), "the primary moved")
    check(not re.search("kind=fence |ev=postgres_kill ", node.log_text()), "the primary was fenced")


@scenario
def a_slow_reader_loses_no_line_and_one_that_stalls_stops_nothing(run):
    lab = run.cluster(nodes=1, lease_ms=4000, start=False, env={"HA_LOG_LEVEL": "info"})
    node = lab.nodes[0]
    reader = Reader(node)
    reign = wait_settled(lab).status()["reign"]["reign"]

    def reload_and_flood():
        """The fence's worker logs too, when it reloads."""
        node.alter_system("log_min_messages = debug2")
        flood(node, "slow", 20_000)
    reader.pause_s = 0.02
    gaps = longest_gaps(node, reload_and_flood)
    arrives_whole(node, "slow", 20_000)
    check(node.metric("hawser_log_lost_total") == 0, "lines were counted as lost")

    def reload_while_the_pipe_is_full():
        node.alter_system("work_mem = '5MB'", reload=False)
        timer = threading.Timer(0.7, node.kill_postmaster, [labs.signal.SIGHUP])
        timer.start()
        flood(node, "stalled", 20_000)
        timer.join()
    reader.pause_s = None
    gaps += longest_gaps(node, reload_while_the_pipe_is_full)
    check(node.is_writable(), "a reader that stalls stops the database")
    reader.pause_s = 0
    node.wait_logged("the reader of stdout is too slow")
    arrived = node.log_text().count("LOG:  stalled ")
    check(arrived + node.metric("hawser_log_lost_total") >= 20_000 > arrived,
          "losses are not counted")
    run.note(f"longest gaps of renewals and pulses, slow, stalled: {[round(g) for g in gaps]} ms")
    stays_primary(node, reign)


@only_full
def a_hundred_thousand_lines_a_second_are_all_there(run):
    lab = run.cluster(failover="auto", env={"HA_LOG_LEVEL": "info"})
    node = lab.primary()
    reign = node.status()["reign"]["reign"]
    calm = longest_gaps(node, lambda: let_pass(10))
    began = time.monotonic()
    flooded = longest_gaps(node, lambda: flood(node, "flood", 100_000, 10))
    took = time.monotonic() - began
    arrives_whole(node, "flood", 1_000_000)
    run.note(f"{1e6 / took:.0f} lines a second; longest gap between renewals {flooded[0]:.0f} ms "
             f"(calm: {calm[0]:.0f}), between pulses {flooded[1]:.0f} ms (calm: {calm[1]:.0f})")
    stays_primary(node, reign)


def say(node):
    """One message of each severity. Their texts pose as what they are not."""
    node.sql("DO $$ BEGIN RAISE LOG 'quiet FATAL:  \"error_severity\":\"PANIC\"'; END $$",
             f"DO $$ BEGIN RAISE WARNING '%', repeat('~', {LONG}); END $$",
             "DO $$ BEGIN RAISE WARNING E'two,\\n\"lines\" DEBUG:  '; END $$")
    node.sql("SELECT 1 / 0", check=False)
    node.sql("SELECT", database="nowhere", check=False)


def restarted(node, **changes):
    """What it logs of say(), after a start with these variables."""
    node.stop_agent()
    node.start(**changes)
    node.lab.wait_primary()
    said = len(node.log_text())
    say(node)
    return lambda: node.log_text()[said:]


def levels(log):
    """(level, message) of the agent's JSON lines about PostgreSQL, once the last one is there."""
    wait_for("the last message", lambda: re.search(r"nowhere.*\n", log()))
    lines = [json.loads(line) for line in log().split("\n")[1:-1]]
    return [(line["level"], line["msg"]) for line in lines if line["event"].startswith("postgres_")]


def has_severities(found, form):
    check(sum(text.count("~") for level, text in found if level == "warn") >= LONG,
          f"{form}: the long message is not whole")
    for level, wanted in (("warn", "lines"), ("error", "division by zero"),
                          ("error", "SELECT 1 / 0"), ("error", "nowhere")):
        check({at for at, text in found if wanted in text} == {level}, f"{form}: {wanted}")
    check(not any("quiet" in text for _, text in found), f"{form}: a LOG passed HA_LOG_LEVEL=warn")


@scenario
def every_form_of_the_log_keeps_its_severities(run):
    lab = run.cluster(nodes=1, env={"HA_LOG_LEVEL": "warn", "HA_LOG_FORMAT": "json"})
    node = lab.nodes[0]
    lab.hactl("settings", "set", "log_min_error_statement=error", check=True)
    say(node)
    has_severities(levels(node.log_text), "stderr")

    def newline_and(log):
        return lambda: "\n" + log()
    found = levels(newline_and(restarted(node, POSTGRESQL_CONF="log_destination=csvlog")))
    has_severities(found, "csvlog")
    record = next(csv.reader([next(text for _, text in found if "two," in text)]))
    check(record[11:14:2] == ["WARNING", 'two,\n"lines" DEBUG:  '], record)
    if labs.PG_MAJOR >= 15:
        conf = "log_destination=jsonlog|logging_collector=on"
        has_severities(levels(newline_and(restarted(node, POSTGRESQL_CONF=conf))), "jsonlog")
    check(not os.path.exists(f"{node.pgdata}/log"), "the collector wrote into PGDATA")

    log = restarted(node, POSTGRESQL_CONF=None, HA_POSTGRES_LOG="stdout")
    wait_for("PostgreSQL's own lines", lambda: re.search(
        r'(?s)^\d{4}-[^\n]* LOG:  quiet.*\n\t"lines" DEBUG:  \n.*nowhere', log(), re.M))

    log = restarted(node, HA_POSTGRES_LOG="file")
    files = f"{node.full_env()['HA_STATE_DIR']}/postgresql-log/postgresql-*.log"
    wait_for("the file", lambda: "nowhere" in labs.run("cat", *glob.glob(files), os.devnull).stdout)
    check("division by zero" not in log(), "the agent's log has it too")


@scenario
def a_server_that_ends_is_explained_by_its_own_words_alone(run):
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    node.sql("SELECT 'a-row'::int", check=False)
    checkpointer = next(pid for pid in labs.descendants(node.postmaster().pid)
                        if "checkpointer" in labs.run("cat", f"/proc/{pid}/cmdline",
                                                      check=False).stdout)
    os.kill(checkpointer, labs.signal.SIGSTOP)
    node.kill_agent(labs.signal.SIGINT)
    node.wait_logged("received fast shutdown request", seconds=60)
    os.kill(checkpointer, labs.signal.SIGKILL)
    said = wait_for("the stop to fail",
                    lambda: re.search("without shutting down cleanly: .*", node.log_text()))[0]
    check("terminated by signal 9" in said and "a-row" not in said, said)
    node.stop_agent()

    needed = f"{node.pgdata}/pg_twophase"
    os.rename(needed, f"{needed}.away")
    node.start(HA_POSTGRES_LOG="file")
    wait_for("the reason, although the log goes to files",
             lambda: "does not start: could not open directory" in str(node.status()), 60)
    os.rename(f"{needed}.away", needed)
    wait_settled(lab)


@scenario
def a_failing_archiver_is_in_status_and_metrics(run):
    run.leaves_finding("archiver_fails")
    verdict = f"{run.dir}/verdict"

    def archive(command):
        with open(verdict, "w", encoding="ascii") as f:
            f.write(command)

    def close_segment():
        return node.sql("SELECT pg_walfile_name(pg_switch_wal()) FROM "
                        "pg_logical_emit_message(false, 'test', '')")

    def shows(name):
        wait_for("the metric", lambda: node.metric("hawser_archiver_failing") == bool(name), 60)
        wait_for("the status", lambda: name == (re.search(
            r"archiving fails or hangs at \D*(\w+)", lab.hactl("status").stdout) or [None] * 2)[1])

    archive("exit 1")
    lab = run.cluster(nodes=1, env={"POSTGRES_INITDB_ARGS": "--wal-segsize=1", "POSTGRESQL_CONF":
                                    f"archive_mode=on|archive_command=sh {verdict}"})
    node = lab.nodes[0]
    close_segment()
    marks = f"{node.pgdata}/pg_wal/archive_status"
    first = wait_for("a mark", lambda: sorted(glob.glob(f"{marks}/*.ready")))[0]
    shows(os.path.basename(first).removesuffix(".ready"))
    check(node.metric("hawser_rule") == 640, "the rule is another one")
    check(node.metric("hawser_archiver_waiting") > 0, "no file waits")
    archive("exit 0")
    close_segment()
    shows(None)
    wait_for("the backlog to be gone", lambda: not glob.glob(f"{marks}/*.ready"), 60)
    # A command that hangs never fails. Its file is made five minutes old.
    archive("sleep 1000")
    name = close_segment()
    wait_for("the mark", lambda: os.path.exists(f"{marks}/{name}.ready"))
    os.utime(f"{marks}/{name}.ready", (0, time.time() - 301))
    shows(name)
