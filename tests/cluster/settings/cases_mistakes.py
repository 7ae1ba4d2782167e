"""A mistaken unit gets a warning wherever it is typed, and a wrong secret fails without a wait."""
import os
import signal

from cases_files import agent, has_all, put
from harness import check, scenario

UNREACHABLE, REFUSED = 3, 4
A_MINUTE = "HA_SCRUB_EVERY=1min (1 minute)"


@scenario
def a_span_with_a_mistaken_unit_gets_a_warning_wherever_it_is_typed(run):
    has_all(agent(run, HA_SCRUB_EVERY="1m", PGPOOL_QUEUE_MS="30", HA_SHORT_LEASE_MS="500ms"),
            A_MINUTE, "PGPOOL_QUEUE_MS=30 (30 milliseconds)")
    has_all(agent(run, HA_SETTINGS_FILE=put(run, "checked", "HA_SCRUB_EVERY=1m\n")), A_MINUTE)
    path = put(run, "agent.env", "")
    lab = run.cluster(nodes=1, env={"HA_SETTINGS_FILE": path})
    said = run.hactl("settings", "set", "HA_SCRUB_EVERY=1m", "HA_PAUSE_MS=5", "--dry-run")
    has_all(said, A_MINUTE, "HA_PAUSE_MS=5 (5 milliseconds)")
    said = run.hactl("settings", "apply", "-", "--force", input="[agent]\nHA_SLOT_TTL = 1m\n")
    has_all(said, "HA_SLOT_TTL=60 (1 minute)")
    said = run.hactl("settings", "set", "HA_SCRUB_EVERY=4w", "HA_SHORT_LEASE_MS=0.6s")
    check("warning" not in said, f"only a new value that is too short gets a warning: {said}")
    has_all(run.hactl("settings", "show"),
            "HA_SLOT_TTL = 60\n", "HA_SCRUB_EVERY = 28d\n", "HA_SHORT_LEASE_MS = 600\n")
    put(run, "agent.env", "HA_BACKUP_EVERY=2m\n")
    lab.nodes[0].kill_agent(signal.SIGHUP)
    lab.nodes[0].wait_logged("HA_BACKUP_EVERY=2min (2 minutes)")


@scenario
def no_command_waits_for_its_timeout_with_a_wrong_operator_secret(run):
    lab = run.cluster(nodes=1)
    node = lab.nodes[0]
    wrong = {"PATH": os.environ["PATH"], "HA_OPERATOR_SECRET": os.urandom(24).hex()}
    conf = put(run, "postgresql.conf", "shared_preload_libraries = 'a, b'\n")

    def status_of(words, env):
        """The command's timeout is far longer than that of the test."""
        done = lab.client(lab.hactl_path, "--url", f"https://{node.ip}:8008", *words, "--timeout",
                          "1h", env=env, check=False, timeout=50)
        check(done.stderr.count("HA_OPERATOR_SECRET_FILE") == 1, f"{words}: {done.stderr}")
        return done.returncode

    may_read = wrong | lab.secrets_env("observer")
    for words in (["settings", "set", "work_mem=1MB", "--dry-run"], ["settings", "revert", "1"],
                  ["settings", "apply", put(run, "settings", "[postgres]\n"), "--force"],
                  ["hba", "add", "host all x all reject"], ["roles", "set", "x", "login"]):
        check(status_of(words, may_read) == REFUSED, f"{words} is not refused")
    # These read the status first, and trust no agent that cannot prove their strongest secret.
    for words in (["settings", "import", conf], ["tags", "set", node.name, "zone=a"], ["pause"],
                  ["restart", node.name, "--force"], ["diverged"]):
        check(status_of(words, may_read) in (UNREACHABLE, REFUSED), f"{words} does not fail")
