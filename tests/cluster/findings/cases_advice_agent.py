"""What an agent finds wrong with its own files and outputs ends when its advice is followed."""
import os
import shutil
import signal
import subprocess
import time

from advice import findings, follow
from advice_words import asks_for
from clusters import labs
from company import DAY, Company, install
from findingslab import MOCK, cluster
from harness import check, scenario

FLOOD = "DO $$ BEGIN FOR i IN 1..20000 LOOP RAISE LOG 'flood'; END LOOP; END $$"


def write_for_all(path, text, mode=0o644):
    labs.write_private(path, text)
    os.chmod(path, mode)


def restart(node, **env):
    node.stop_agent()
    node.start(**env)
    node.lab.wait_primary()


@scenario
def advice_on_an_agents_files_ends_their_findings(run):
    company, settings, hba = Company(run, "company"), f"{run.dir}/agent.env", f"{run.dir}/hba"

    def prepare(lab):
        for path in settings, hba:
            write_for_all(path, "")
        lab.env.update(install(lab.nodes[0], company.issue(lab.nodes[0].ip)))
    lab, _ = cluster(run, nodes=1, before=prepare,
                     env={"HA_SETTINGS_FILE": settings, "HA_HBA_FILE": hba})
    node = lab.nodes[0]

    def reread(path, text):
        write_for_all(path, text)
        node.read_secrets()

    def give_secrets(*generations):
        for is_other, text in enumerate(generations):
            lab.write_secret("pooler", text, other=is_other)
        node.read_secrets()

    reread(settings, "HA_SICK_MS=5")
    follow(lab, "agent_setting_refused",
           before=asks_for("SIGHUP", lambda: reread(settings, "HA_SICK_MS=50000")))

    reread(hba, "hostssl all all all no_such_method")
    follow(lab, "access_refused",
           before=asks_for("SIGHUP", lambda: reread(hba, "hostssl all all all scram-sha-256")))

    install(node, company.issue(node.ip, (-80 * DAY, DAY)))
    follow(lab, "certificate_problem",
           before=asks_for("Replace that file", lambda: install(node, company.issue(node.ip))))

    audit = f"{node.full_env()['HA_STATE_DIR']}/audit-operator.jsonl"
    lab.hactl("reload", node.name, check=True)
    labs.wait_for("the audit's file", lambda: os.path.exists(audit))
    os.unlink(audit)
    os.mkdir(audit)
    lab.hactl("reload", node.name, check=True)
    follow(lab, "audit_not_written", before=asks_for("repair the file", lambda: os.rmdir(audit)))

    right = lab.secret("pooler")
    give_secrets("")
    follow(lab, "secret_refused", before=asks_for("SIGHUP", lambda: give_secrets(right)))

    new = os.urandom(24).hex()
    give_secrets(right, new)
    give_secrets(new, right)
    follow(lab, "rotation_unfinished",
           before=asks_for("Finish the rotation", lambda: give_secrets(new, None)))


@scenario
def advice_on_an_agents_outputs_ends_their_findings(run):
    hook, pipe = f"{run.dir}/hooks/pager", f"{run.dir}/output"
    os.mkdir(os.path.dirname(hook))
    write_for_all(hook, "#!/bin/sh\nexit 3", 0o755)
    lab, _ = cluster(run, nodes=1, env={"HA_HOOKS": os.path.dirname(hook)})
    node = lab.nodes[0]

    def repair_hook():
        write_for_all(hook, "#!/bin/sh", 0o755)
        lab.hactl("resume", "--wait", check=True)
    lab.hactl("pause", "--wait", check=True)
    follow(lab, "hook_fails", before=asks_for("the next event", repair_hook))

    def name_receiver():
        lab.secret_file("notify", f"{MOCK}/json/x\n")
        restart(node, HA_NOTIFY_FILE=f"{lab.dir}/secrets/notify")
    follow(lab, "nobody_is_told", before=asks_for("HA_NOTIFY_FILE", name_receiver))

    # As a logging driver does, this reader carries the agent's output to its file.
    os.mkfifo(pipe)
    node.stop_agent()
    with open(node.log, "ab") as log:
        reader = subprocess.Popen(["cat", pipe], stdout=log)
    try:
        path, node.log = node.log, pipe
        node.start()
        node.log = path
        lab.wait_primary()
        reader.send_signal(signal.SIGSTOP)
        node.sql(FLOOD, seconds=120)
        follow(lab, "log_lines_lost",
               before=asks_for("If the number grows", lambda: reader.send_signal(signal.SIGCONT)),
               after=asks_for("restarts", lambda: restart(node)))
    finally:
        reader.kill()
        reader.wait()


@scenario
def an_old_postgresql_is_noted_until_a_new_one_runs(run):
    program = f"{run.dir}/postgres"

    def install_old(lab):
        shutil.copy(f"{labs.BIN}/postgres", program)
        os.utime(program, (0, time.time() - 200 * 86400))
        for node in lab.databases:
            node.power_on()
            node.exec("mount", "--bind", program, f"{labs.BIN}/postgres")
    lab, _ = cluster(run, nodes=2, witnesses=1, before=install_old)

    def notes():
        return [line for line in lab.hactl("status").stdout.splitlines() if "was built on" in line]

    def update(_finding=None):
        os.utime(program)
        for node in lab.databases:
            labs.wait_for("one note", lambda: len(notes()) == 1, saw=notes)
            restart(node)
        labs.wait_for("the note to end", lambda: not notes(), saw=notes)

    check("deploy/hawser update" in labs.wait_for("the note", notes)[0], "it has no recipe")
    labs.wait_for("the status to exit with 0", lambda: lab.hactl("status").returncode == 0)
    run.note(lab.hactl("status").stdout + lab.hactl("doctor", check=True).stdout)
    check("postgres_old" not in str(lab.primary().drift()), "the note is among the warnings")
    # One day this machine's major reaches its end of life, and no update ends that note.
    if any(f["id"].endswith("/major") for f in findings(lab.primary(), "postgres_old")):
        update()
    else:
        follow(lab, "postgres_old", before=update)
