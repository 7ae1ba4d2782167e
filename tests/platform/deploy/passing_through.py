"""`hawser` runs hactl in a container as if it ran on the user's machine.

The model carries out `docker exec` in a directory of its own. The real hactl says what a command
line needs, and a shell script plays the rest. The suite packages does the same on real engines.
"""
import contextlib
import os
import shlex
import signal
import subprocess

import docker_model
from harness import ROOT, check
from installed_command import MEMBERS, Managers, lacks
import lab as labs

HACTL = f"""#!/bin/bash
[ "$1" != --needs ] || exec {ROOT}/build/tools/hactl/hactl "$@"
. ./script
"""
SHOW_FILES = 'find "$HACTL_FILES" -type f ! -name pid -exec cat {} +'


class Containers(Managers):
    is_worker = False

    def request(self, method, path, query, body):
        if self.is_worker and path.startswith(("nodes", "services")):
            raise docker_model.Refusal(503, "This node is not a swarm manager.")
        answer = super().request(method, path, query, body)
        if path == "info":
            answer["Swarm"]["RemoteManagers"] = [{"Addr": "192.0.2.12:2377"}]
        return answer

    def command(self, words):
        if words[:2] == ["run", "-d"]:
            return "echo plain"
        if words[0] != "exec" or not any("hactl" in word for word in words):
            return super().command(words)
        at = next(n for n, word in enumerate(words) if word in ("c1", "task", "plain"))
        given = [shlex.quote(word) if "=" in word else f'${{{word}+"{word}=${word}"}}'
                 for before, word in zip(words[:at], words[1:]) if before == "-e"]
        flags = "".join(word for word in words[1:at] if word in ("-i", "-it"))
        # Like Docker, it reads all of its input, and passes no signal on.
        source = {"-i": "{ [ -t 0 ] || cat; } |", "-it": "", "": "true |"}[flags]
        return (f"cd {self.dir}/container; {source} setsid -fw env -i PATH=$PWD:/usr/bin:/bin "
                f"FLAGS={flags} PLACE={words[at]} {' '.join(given)} {shlex.join(words[at + 1:])}")

    def plays(self, script):
        self.write("container/script", script)

    def at_a_terminal(self, line):
        return self.shell(f"script -qec {shlex.quote(line)} /dev/null")


@contextlib.contextmanager
def running():
    with Containers() as swarm:
        swarm.write("container/hactl", HACTL, 0o755)
        swarm.shell(f"{swarm.make_release(1, MEMBERS)}/deploy/hawser distribute; hawser deploy")
        swarm.add_container(MEMBERS.split())
        yield swarm


def arguments_input_zone_and_exit_status_arrive():
    with running() as swarm:
        swarm.plays('printf "<%s>" "$@"; exit 4')
        words = ["query", "-c", "-- it's $a `b` \"c\"\n*", "", "--", "--stack", "-h"]
        for typed, wanted in (
                (words, words), (["hactl", "declare", "n2", "-h"], ["declare", "n2", "-h"]),
                *((line.split(),) * 2 for line in (
                    "status --json", "status -w 2", "app alter --dry-run shop --locale C"))):
            if (said := swarm.shell(f"hawser {shlex.join(typed)}", status=4)) != \
                    "".join(f"<{word}>" for word in wanted):
                yield f"{typed}: {said}"
        swarm.plays('echo "$1 read <$(cat)> in <$TZ> as <$HACTL_AS> with <$PGPASSWORD>"')
        yield from lacks(
            swarm.shell("echo input | { hawser hactl doctor; hawser query -U shop -f -; }",
                        TZ="Asia/Tokyo", PGPASSWORD="mine"),
            "doctor read <> in <Asia/Tokyo> as <hawser hactl> with <>",
            "query read <input> in <Asia/Tokyo> as <hawser> with <mine>")
        for query in "SELECT 'made with psql'", "SELECT 2 -Used", "--user", "psql":
            yield from lacks(swarm.shell(f"hawser query -c {shlex.quote(query)}",
                                         PGPASSWORD="mine"), "with <>")
        yield from lacks(swarm.shell("hawser query --user=shop -c x", PGPASSWORD="mine"), "<mine>")
        swarm.plays("exit 3")
        yield from lacks(swarm.shell("hawser doctor", status=3), "hawser status")


def a_terminal_gets_its_questions_also_if_the_output_is_redirected():
    with running() as swarm:
        swarm.plays('echo "<$FLAGS $HACTL_ASKS>"')
        for line, wanted in (("hawser reinit n2", "<-it >"), ("hawser reinit n2 | cat", "<-i 1>"),
                             ("hawser reinit n2 </dev/null", "< >"),
                             ("timeout 100 hawser reinit n2; true", "< >")):
            yield from lacks(swarm.at_a_terminal(line), wanted)


def an_interruption_ends_hactl_in_its_container():
    with running() as swarm:
        swarm.plays('echo "$$ $HACTL_FILES"; while :; do sleep 0.1; done >/dev/null 2>&1')
        for number in signal.SIGINT, signal.SIGHUP:
            with subprocess.Popen(["env", "--default-signal", "hawser", "log", "-f"], text=True,
                                  stdout=subprocess.PIPE, env=swarm.environment(1),
                                  stdin=subprocess.DEVNULL, start_new_session=True) as hawser:
                pid, files = hawser.stdout.readline().split()
                hactl = labs.Process(int(pid))
                try:
                    os.killpg(hawser.pid, number)
                    labs.wait_for("hactl to end", lambda hactl=hactl: not hactl.alive())
                finally:
                    hactl.kill()
                check(hawser.wait() in (-number, 128 + number), hawser.returncode)
                if os.path.exists(files):
                    yield f"{files} is left"


def file_arguments_are_those_of_the_users_machine():
    with running() as swarm:
        swarm.plays(f"{SHOW_FILES}; cat")
        swarm.write("node1/-a $file", "# content\n")
        name = shlex.quote("-a $file")
        for words in (f"query -f {name}", f"query --file={name}", f"hba load -- {name}",
                      f"settings apply --force ./{name}", f"edit-config --apply {name}",
                      f"roles set app verifier_file={name}", f"hactl app load shop ./{name}",
                      "ident load <(echo '# content')", f"app psql postgres -qf {name}"):
            yield from lacks(swarm.shell(f"hawser {words}"), "# content")
        swarm.shell(f"hawser app psql postgres --output=out --file {name}; grep -q content out")
        yield from lacks(swarm.shell("hawser query -f absent", status=2), "absent")
        swarm.write("etc/postgresql.conf", "include_dir 'conf.d'\ninclude_if_exists 'absent'\n")
        swarm.write("etc/conf.d/a.conf", f"work_mem = 7MB\ninclude '{swarm.dir}/far.conf'\n")
        swarm.write("etc/conf.d/a.txt", "unread = on\n")
        swarm.write("far.conf", "jit = off\ninclude 'far.conf'\n")
        said = swarm.shell("hawser settings import ../etc/postgresql.conf")
        yield from lacks(said, "work_mem = 7MB", "jit = off")
        check("unread" not in said, said)


def the_users_editor_runs_on_the_users_machine():
    with running() as swarm:
        edit = {"EDITOR": "sed -i s/old/new/", "TMPDIR": str(swarm.home())}
        swarm.plays(f'[[ $* != *show* ]] || exec echo old; echo "$*"; {SHOW_FILES}\n'
                    "[ ! -e refuses ]")
        for verb, wanted in ("settings edit", "settings apply /"), ("edit-config", "--replace /"):
            yield from lacks(swarm.shell(f"hawser {verb} --force", **edit), wanted, "new\n")
        check(not list(swarm.home().glob("hawser-??????.*")), "an applied file is left")
        swarm.write("container/refuses", "")
        said = swarm.shell("hawser settings edit", status=1, **edit)
        kept, = swarm.home().glob("hawser-??????.conf")
        yield from lacks(said + kept.read_text(), f"hawser settings apply {kept}\nnew")
        check("--replace /" not in swarm.shell("hawser edit-config", status=1, EDITOR="false",
                                               TMPDIR=edit["TMPDIR"]).split("run:")[0], "applied")


def a_manager_without_a_database_gets_the_secrets_or_says_where_to_go():
    with running() as swarm:
        swarm.state["containers"] = []
        swarm.plays('echo "in <$PLACE>"')
        yield from lacks(swarm.shell("hawser expel node3"), "in <task>")
        yield from lacks(swarm.typed().rpartition("service create")[2].splitlines()[0],
                         "source=hawser_breakglass_secret,", "source=hawser_ha_secret,",
                         "HA_BREAKGLASS_SECRET_FILE=", "REPLICAS_IP=192.0.2.12,192.0.2.13")
        check(not any("session" in docker_model.name_of(s) for s in swarm.state["services"]),
              "the task with the secrets is left")
        for words in "backups open --time 9:00", "app restore shop --undo":
            swarm.write("ssh", "#!/bin/sh\nexit 255\n", 0o755)
            yield from lacks(swarm.shell(f"hawser {words}", status=1), "node1 node2 node3")
        swarm.state["nodes"][0]["Spec"]["Availability"] = "drain"
        yield from lacks(swarm.shell("hawser doctor"), "in <plain>", "machine with a database")
        swarm.silent = "nodes|services"
        yield from lacks(swarm.shell("hawser explain"), "in <plain>", "no leader")
        swarm.is_worker = True
        for verb in "doctor", "deploy":
            yield from lacks(swarm.shell(f"hawser {verb}", status=1), "managers are: 192.0.2.12")


CHECKS = (arguments_input_zone_and_exit_status_arrive,
          a_terminal_gets_its_questions_also_if_the_output_is_redirected,
          an_interruption_ends_hactl_in_its_container,
          file_arguments_are_those_of_the_users_machine,
          the_users_editor_runs_on_the_users_machine,
          a_manager_without_a_database_gets_the_secrets_or_says_where_to_go)
