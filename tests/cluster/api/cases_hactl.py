"""hactl as somebody types it who knows patronictl."""
import contextlib
import json
import os
import re
import select
import shlex
import shutil
import subprocess

import clusters
from asking import SCOPE, roles, wait_metrics
from clusters import labs
from harness import Missing, check, only_full, scenario

ROOT = os.path.abspath(f"{os.path.dirname(os.path.abspath(__file__))}/../../..")
GOLDEN = "tests/golden/hactl_patronictl.txt"
STARTED = "SELECT pg_postmaster_start_time()"
ONLY_READ = ("list", "topology", "history", "show-config", "query", "dsn", "version")
# What differs from run to run. test_hactl_patronictl.c has the tables to the letter.
VARYING = ((r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", "TIME"), (r"\b[0-9A-F]+/[0-9A-F]{5,}\b", "LSN"),
           (r"\d+\.\d\d s", "N s"), (r"\(\d{15,}\)", "(SYSID)"), (r" [-+]{3,}$|^[-+]{9,}$", ""),
           (r"(?<=hactl )[\d.]+$|(?<=agent )[\d.]+", "VERSION"), (r"[ \t]+", " "),
           (r"(?<=[ |])\d+(?=[ ,}]|$)", "N"))
# The migration guide says that patronictl's verbs and options stay the same.
UNCHANGED = (
    "-c /etc/patroni.yml list",
    "list billing -e -t",
    "list -f json",
    "list -f yaml",
    "list -f tsv",
    "list -w 1",
    "topology",
    "dsn -r primary",
    "query -r replica -c 'SELECT pg_is_in_recovery()'",
    "version billing",
    "edit-config -p work_mem=8MB --force",
    "show-config",
    "edit-config -p work_mem=null --force -q",
    "reload billing --force",
    "restart billing --pending --role replica --force",
    "reinit billing n3 --force --wait",
    "restart billing n2 --force",
    "restart billing n2 --scheduled 2099-01-01T03:00Z --force",
    "switchover --candidate n2 --scheduled 2099-01-01T03:00Z --force",
    "list",
    "flush billing switchover",
    "flush billing restart --force",
    "pause --wait",
    "resume --wait",
    "switchover billing --leader n1 --candidate n2 --force",
    "failover billing --candidate n1 --force",
    "history",
    "history -f tsv",
)


def read(path):
    with open(f"{ROOT}/{path}", encoding="utf-8") as f:
        return f.read()


def documented():
    """(line, what to use instead): those that work, then those that the guide calls refused."""
    page = read("docs/install/migrating.md")
    refused = re.findall(r"^\| `patronictl ([^`]*)` \| (.*?) \|", page, re.M)
    check(refused, "the guide has lost its table of refused commands")
    return [(line, "the same") for line in UNCHANGED] + refused


@contextlib.contextmanager
def environment(**values):
    before = dict(os.environ)
    os.environ.update(values)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(before)


def as_superuser(lab):
    return environment(**lab.secrets_env("superuser"))


def patiently(lab, *words):
    """An agent refuses while it is busy, and on a slow machine that takes a while."""
    def done():
        result = lab.hactl(*words, seconds=120)
        if result.returncode == 4:
            raise labs.NoAnswer(result.stderr)
        return [result]
    result = labs.wait_for(f"hactl {' '.join(words)} to be accepted", done)[0]
    check(result.returncode == 0, f"hactl {' '.join(words)}: {result.returncode} {result.stderr}")
    return result.stdout


def normalized(lab, line, text):
    if "history" in line:  # its rows are those of the cases before
        text = "".join(text.splitlines(keepends=True)[:1 if "tsv" in line else 2])
    for node in lab.nodes:
        text = text.replace(node.ip, node.name.upper())
    for pattern, fixed in VARYING:
        text = re.sub(pattern, fixed, text, flags=re.M)
    # Whether a failover would work depends on the moment.
    return [row.rstrip() for row in text.splitlines() if row.strip() and "Not ready" not in row]


def typed(lab, line):
    """The line with its output. One that only reads is repeated while the cluster still moves."""
    words, last = shlex.split(line), []

    def is_golden():
        said = patiently(lab, *words, *(["--timeout", "0.001"] if "-w" in words else []))
        last[:] = [f"$ hactl {line}", *normalized(lab, line, said), ""]
        return not set(words) & set(ONLY_READ) or "\n".join(last) in read(GOLDEN)
    if not is_golden():
        with contextlib.suppress(labs.LabError):  # the caller shows the differences
            labs.wait_for("the golden output", is_golden, 30)
    return "\n".join(last)


@scenario
def the_command_lines_of_the_migration_guide_work_as_they_stand(run):
    lab = run.shared()
    n1, n2, n3 = lab.nodes
    patiently(lab, "switchover", "n1")
    clusters.wait_settled(lab)
    clusters.wait_commits(lab, "held")
    run.hactl("settings", "set", "max_files_per_process=900", "--on", "n3")
    for node in lab.nodes:
        labs.wait_for("all to know", lambda n=node: "pending_restart" in n.http("/cluster")[1])
    started = {n: n.sql(STARTED) for n in lab.nodes}
    transcript = []
    for line, instead in documented():
        words = shlex.split(line)
        if instead != "the same":
            check("hactl: " in run.hactl(*words, status=2), f"{line} is refused with a reason")
            continue
        with as_superuser(lab):
            transcript.append(typed(lab, line))
        if "--pending" in words:
            check([n for n in lab.nodes if n.sql(STARTED) != started[n]] == [n3], "n3 alone")
            run.hactl("settings", "unset", "max_files_per_process", "--on", "n3")
            n3.exec("touch", f"{n3.pgdata}/of_the_old_data")
        if "reinit" in words:
            check(not n3.sql("SELECT pg_stat_file('of_the_old_data', true)"),
                  "--wait has not waited for the new data")
        if "work_mem=8MB" in words:
            labs.wait_for("the setting", lambda: n2.sql("SHOW work_mem") == "8MB")
        if not set(words) & {*ONLY_READ, "pause", "flush", "--scheduled"}:
            clusters.wait_settled(lab)
    check(lab.primary() is n1, "the commands end where they began")
    for node in lab.nodes:
        wait_metrics(node, pending_restart=0)
    text = "".join(transcript)
    if text != read(GOLDEN):
        labs.write_private(f"{run.dir}/said.txt", text.rstrip("\n"))
        diff = labs.run("diff", f"{ROOT}/{GOLDEN}", f"{run.dir}/said.txt", check=False).stdout
        check(False, f"if this is right, copy {run.dir}/said.txt to {GOLDEN}:\n{diff}")


class Terminal:
    """A program in the network of the cluster's clients, at a terminal that the test sits at."""

    def __init__(self, lab, *args, **env):
        self.keyboard, line = os.openpty()
        self.screen = ""
        self.process = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.prefix}-sw", "setsid", "--ctty", "--wait", *args],
            stdin=line, stdout=line, stderr=line,
            env={**os.environ, **lab.secrets_env("cluster", "observer", "operator", "breakglass"),
                 "HA_URL": ",".join(n.ip for n in lab.nodes), "TERM": "dumb", **env})
        os.close(line)

    def wait(self, text):
        def is_shown():
            with contextlib.suppress(OSError):  # when the program has ended
                while select.select([self.keyboard], [], [], 0)[0]:
                    self.screen += os.read(self.keyboard, 65536).decode(errors="replace")
            return text in self.screen
        labs.wait_for(f"the terminal to show {text!r}", is_shown, saw=lambda: self.screen)

    def type(self, keys, then):
        self.screen = ""
        os.write(self.keyboard, keys.encode())
        self.wait(then)

    def end(self):
        labs.wait_for("the program to end", lambda: self.process.poll() is not None)
        os.close(self.keyboard)
        return self.process.returncode


@scenario
def at_a_terminal_a_deed_waits_for_a_yes(run):
    lab = run.shared()
    primary, a, _ = roles(lab)

    def state():
        return a.status()["declaration"]["generation"], a.sql(STARTED)
    before = state()
    for words, question in ((["switchover", a.name], f"Make {a.name} ({a.ip}) the primary?"),
                            (["restart", SCOPE], f", {primary.name}? [y/N]"),
                            (["reinit", a.name], f"Replace the data of {a.name}"),
                            (["expel", a.name], f"Really expel {a.ip}?"),
                            (["edit-config", "-s", "ttl=9"], "Apply these changes?")):
        terminal = Terminal(lab, lab.hactl_path, *words)
        terminal.wait(question)
        terminal.type("\n", "aborted")
        check(terminal.end() == 1, f"{words}: the exit status after a no")
    for words in (["expel", a.name], ["members", "remove", a.name, "--wait"],
                  ["members", "replace", a.name, "192.0.2.99"]):
        done = lab.hactl(*words, consents=False)
        check(done.returncode == 1 and done.stderr.endswith(f" {' '.join(words)} --force\n"),
              f"{words} in a script: {done.stderr}")
    terminal = Terminal(lab, lab.hactl_path, "restart", a.name, "--timeout", "0.2")
    terminal.wait("no confirmation was entered")
    check(terminal.end() == 1 and state() == before, "something was done without a yes")
    for words, keys in ((["reload", a.name], "y\n"), (["reload", primary.name, "--force"], "")):
        terminal = Terminal(lab, lab.hactl_path, *words)
        terminal.wait("[y/N]" if keys else "")
        terminal.type(keys, "PostgreSQL has reloaded its settings")
        check(terminal.end() == 0, f"{words}: the exit status")


@scenario
def both_shells_complete_verbs_options_and_members(run):
    lab = run.shared()
    path = f"{os.path.dirname(lab.hactl_path)}:{os.environ['PATH']}"
    shells = [(["bash", "--norc", "-i"], "source <(hactl completion bash)")]
    if shutil.which("zsh"):
        shells.append((["zsh", "-f", "-i"],
                       "autoload compinit; compinit -uD; source <(hactl completion zsh)"))
    else:
        raise Missing("zsh is not installed")
    for shell, setup in shells:
        terminal = Terminal(lab, *shell, PATH=path, TERM="vt100", HISTFILE="/dev/null")
        terminal.type(f"{setup}; echo rea''dy\n", "ready")
        for begun, completed in (("switcho", "switchover"), ("list -f ya", "list -f yaml"),
                                 ("restart --pg", "restart --pg-version"),
                                 ("--timeout 5 settings rev", "--timeout 5 settings revert"),
                                 ("switchover --candidate n3", "switchover --candidate n3")):
            # A completed argument gets a space behind it. Ctrl-A puts echo before the line.
            terminal.type(f"hactl {begun}\tEND\x01echo $((6*7)) \n", f"42 hactl {completed} END")
        os.write(terminal.keyboard, b"exit\n")
        terminal.end()


def findings(run, status):
    """On a slow machine a member may be silent for a moment."""
    def found():
        done = run.lab.hactl("doctor", "--json")
        if done.returncode != status or "3 of 3" not in done.stdout:
            raise labs.NoAnswer(f"{done.returncode} {done.stdout} {done.stderr}")
        return {(f["topic"], f["verdict"]): f["text"] for f in json.loads(done.stdout)}
    return labs.wait_for(f"the doctor to end with {status}", found)


@scenario
def the_status_shows_a_restart_that_waits(run):
    """With hawser-node's own function; tests/platform/packages has the rest of that script."""
    lab = run.shared()
    node = roles(lab)[1]
    function = re.search(r"^note_wait\(\).*?^}$", read("debian/local/hawser-node"), re.M | re.S)[0]
    line = f"Restart waits: Hawser is delaying the restart of {node.name}: not in service"
    for then, is_shown in ((":", True), ("touch -d -5min /run/hawser/restart-waits", False),
                           (":", True), ("note_wait ''", False)):
        node.exec("bash", "-ec",
                  f"scratch=/run; {function}; note_wait 'not in service: 192.0.2.13'; {then}")
        labs.wait_for(f"the status after {then}", lambda is_shown=is_shown: is_shown == (
            line in lab.hactl("status").stdout) == node.metric("hawser_restart_waits"), every=0.3)


@scenario
def the_doctor_finds_what_is_wrong_and_shows_no_secret(run):
    lab = run.shared()
    primary, a, _ = roles(lab)
    check("no password supplied" in findings(run, 0)["PostgreSQL", "note"], "without a password")
    primary.sql("SELECT pg_create_physical_replication_slot('forgotten', true)")
    run.hactl("settings", "set", "app.password=hunter2", "full_page_writes=off")
    run.hactl("pause", "--wait")
    labs.wait_for("the setting", lambda: primary.sql("SHOW full_page_writes") == "off")
    with as_superuser(lab):
        found, page = findings(run, 1), run.hactl("doctor", status=1)
        check("division by zero" in run.hactl("query", "-c", "SELECT 1/0", status=1), "an error")
        check(json.loads(run.hactl("query", "-m", a.name, "--json", "-f", "-", input=(
            "SELECT 7 AS n, NULL AS x, host(inet_server_addr())"))) == [
                {"n": 7, "x": None, "host": a.ip}], "a query of one member")
        check("no password" in run.hactl("query", "-U", "app", "-c", "SELECT", status=3),
              "the superuser's password is sent for another role")
        unverified = lab.client(lab.hactl_path, "--url", a.ip, "query", "-c", "SELECT", check=False,
                                env={"PATH": os.environ["PATH"], "PGPASSWORD": labs.PASSWORD})
    check(unverified.returncode == 3 and "not send a password" in unverified.stderr, "unverified")
    for key, words in ((("Durability", "problem"), "full_page_writes is off"),
                       (("Slots", "warning"), "forgotten (keeps"), (("Members", "ok"), "3 of 3"),
                       (("Failover", "warning"), "hactl resume"), (("Schedules", "ok"), "nothing"),
                       (("Primary", "ok"), primary.name), (("Wraparound", "ok"), "0%"),
                       (("Versions", "ok"), primary.sql("SHOW server_version").split()[0])):
        check(words in found.get(key, ""), f"{key} does not say {words}: {found}")
    secrets = ("hunter2", labs.PASSWORD, lab.secret("operator"), lab.secret("cluster"))
    check(len(page.splitlines()) < 45 and not any(s in page for s in secrets), page)
    run.hactl("resume", "--wait")
    run.hactl("settings", "unset", "app.password", "full_page_writes")
    primary.sql("SELECT pg_drop_replication_slot('forgotten')")


@only_full
def edit_config_takes_files_and_an_editor_and_loses_no_text(run):
    lab = run.shared()
    before = run.hactl("show-config")
    run.hactl("edit-config", "--apply", "-", "-p", "log_line_prefix=%m [%p]: ", "-p", "a.b=010",
              input="postgresql:\n  parameters: {jit: off}\n  pg_hba:\n  - host all x all reject\n")
    shown = json.loads(run.hactl("show-config", "--json"))["postgresql"]
    check(shown["parameters"] == {"jit": "off", "log_line_prefix": "%m [%p]: ", "a.b": "010"}
          and shown["pg_hba"] == ["host all x all reject"], str(shown))
    with environment(EDITOR="true", TMPDIR=run.dir):
        check("Not changed" in run.hactl("edit-config"), "the YAML does not come back the same")
    with environment(EDITOR="sed -i 's/^ttl.*/loop_wait: 5/'", TMPDIR=run.dir):
        said = run.hactl("edit-config", status=4)
    check("+loop_wait: 5" in said and "no equivalent" in said, said)
    check(os.path.exists(said.split()[-1]), f"the text is lost: {said}")
    check("line 2" in run.hactl("edit-config", "--apply", "-", input="a: 1\na: 2\n", status=2), "")
    check("not to other" in run.hactl("edit-config", "other", "-s", "ttl=9", status=4), "the name")
    run.hactl("edit-config", "--replace", "-", input=before)
    check(run.hactl("show-config") == before, "--replace")
    run.hactl("settings", "set", "HA_SLOT_TTL=0")
    run.hactl("edit-config", "-s", "synchronous_mode=true")
    said = run.hactl("settings", "show")
    check("HA_SLOT_TTL" in said and "HA_SYNC" in said, f"what the page hides must stay: {said}")
    run.hactl("settings", "unset", "HA_SLOT_TTL", "HA_SYNC")
    clusters.wait_settled(lab)


@only_full
def a_whole_cluster_is_restarted_one_member_at_a_time(run):
    lab = run.shared()
    primary, a, b = roles(lab)
    started = {n: n.sql(STARTED) for n in lab.nodes}
    check(patiently(lab, "restart", "--pg-version", "10.1").count("not restarted") == 3, "older")
    patiently(lab, "restart", SCOPE, "--any", "--pg-version", "99.0")
    check([n for n in lab.nodes if n.sql(STARTED) != started[n]] == [a], "--any takes a standby")
    clusters.wait_settled(lab)
    patiently(lab, "restart", SCOPE)
    check(started[b] < a.sql(STARTED) < b.sql(STARTED) < primary.sql(STARTED), "the order")
    check(lab.primary() is primary, "the primary has changed")
