"""The script agrees with steps.def and commands.def, and its help needs no Docker."""
import glob
import os
import re
import shlex
import shutil
import subprocess
import tempfile

import command_tables
import harness
from harness import ROOT, read
import rotations

HAWSER = f"{ROOT}/deploy/hawser"


def without_docker(*words):
    with tempfile.TemporaryDirectory() as folder:
        with open(f"{folder}/docker", "w", encoding="ascii") as f:
            f.write(f"#!/bin/sh\ntouch {folder}/called; exit 1\n")
        os.chmod(f.name, 0o755)
        done = subprocess.run(words, capture_output=True, text=True, check=False,
                              env={"PATH": f"{folder}:{ROOT}/deploy:/usr/bin:/bin"})
        harness.check(not os.path.exists(f"{folder}/called"), f"{words} has called Docker")
    return done


def the_script_has_each_step_and_uses_only_known_decisions_and_fields():
    table = list(command_tables.rows("tools/hadeploy/steps.def"))
    parts = glob.glob(f"{ROOT}/deploy/lib/*.sh")
    script = re.sub(r"(?m)(^| )# .*", "", "".join(map(read, [HAWSER, *parts])))
    defined = without_docker("bash", "-c", 'for part; do . "$part"; done; rm -r "$scratch"; '
                             "compgen -A function", "bash", *parts).stdout.split()
    program = "".join(map(read, glob.glob(f"{ROOT}/tools/hadeploy/**/*.c", recursive=True)))
    called = set(re.findall(r"\b(?:STEP|STEP_WORDS|QUESTION)\(\s*(\w+)", program))
    listed = {row[0] for macro, row in table if macro != "DECISION"}
    yield from (f"{name}: the script has no such function" for name in listed - set(defined))
    yield from (f"{name}: hadeploy never calls it" for name in listed - called)
    used = set(re.findall(r"\b(?:decide|decide_on_draft|carry_out|consult) ([a-z_]+)", script))
    yield from (f"the decision {name} is only in the script or only in steps.def"
                for name in used ^ {row[1] for macro, row in table if macro == "DECISION"})
    fields = {row[1] for macro, row in command_tables.TABLE if macro in ("OPTION", "FIELD")}
    used = re.findall(r"\boption\[(\w+)\]", script)
    for line in re.findall(r"\b(?:decide|consult|deploy_all_quietly) .*", script):
        used += re.findall(r'[ "]([a-z_]+)=', line)
    yield from (f"{name} is no field of commands.def" for name in set(used) - fields)
    cases = " | ".join(re.findall(r"^([a-z'][a-z' |-]*)\)", read(HAWSER), re.M))
    yield from (f"the script does not run {command.name}" for command in command_tables.OWN
                if command.name not in shlex.split(cases))


def each_command_has_help_with_its_options_and_an_example():
    everything = without_docker(HAWSER, "--help").stdout
    for command in command_tables.OWN + command_tables.PASSED:
        done = without_docker(HAWSER, *command.name.split(), "--help")
        wanted = (command.example, *(option.name for option in command.options if option.help))
        if done.returncode != 0 or not all(text in done.stdout for text in wanted) or \
                done.stdout != without_docker(HAWSER, "help", *command.name.split()).stdout:
            yield f"{command.name}: {done.stdout}{done.stderr}"
        if f"  hawser {command.name}" not in everything or \
                ("hactl" in done.stdout) != (command.name == "hactl"):
            yield f"{command.name} is not shown as a command of hawser"
    verbs = without_docker(f"{ROOT}/build/tools/hactl/hactl", "completion", "bash").stdout
    for verb in re.search(r"^ +/\*\) offer='(.*)'", verbs, re.M)[1].split():
        if f"  hawser {verb}" not in everything:
            yield f"hactl {verb} is missing"
    alone = without_docker(HAWSER)
    if alone.returncode != 2 or not 10 <= alone.stderr.count("\n  hawser ") <= 15:
        yield f"without a command: {alone}"


def a_command_can_have_its_own_help_for_a_shared_option():
    for (command, name), option in command_tables.OWN_HELP.items():
        shown = " ".join(without_docker("hawser", "help", *command.split()).stdout.split())
        if option.help not in shown or command_tables.OPTIONS[name].help in shown:
            yield f"{command} --{name}: {shown}"


def a_mistyped_word_gets_a_suggestion():
    for words, status, meant in (
            ("stauts", 2, "status"), ("swichover n2 --at 3:00", 2, "switchover"),
            ("help Deploy", 2, "deploy"), ("app lsit", 1, "list"), ("deploy --wiat", 1, "--wait"),
            ("frobnicate", 2, None), ("@", 2, None), ("a]$(b)", 2, None), ("app *", 1, None)):
        done = without_docker(HAWSER, *words.split())
        if (done.returncode, re.findall(r"Did you mean (.*)\?", done.stderr)) != \
                (status, [meant] if meant else []) or done.stderr.count("\n") != 1:
            yield f"{words}: {done}"


def both_shells_complete_the_words_of_both_programs():
    if not shutil.which("zsh"):
        raise harness.Missing("zsh is not installed")
    for line, wanted in (
            ("sw", "switchover"), ("--env f dep", "deploy deployed"), ("app l", "list load"),
            ("app add shop --e", "--env --extension"), ("help doc", "doctor"),
            ("deploy --gateway p", "pgbouncer pgpool"), ("backups dr", "drill drop-wal"),
            ("switchover --ca", "--candidate"), ("list -f t", "tsv"), ("completion ", "bash zsh"),
            ("save ", ""), ("deploy --env ", "")):
        for shell, script in (
                ("bash", 'COMP_LINE=$0 COMP_POINT=${#0}; source <(hawser completion bash); '
                         '_hawser hawser; echo "${COMPREPLY[@]}"'),
                ("zsh", 'compdef() { :; }; compadd() { echo "${@:2}"; }; _files() { :; }; '
                        'words=("${(@s: :)0}"); CURRENT=$#words; '
                        "source <(hawser completion zsh); _hawser")):
            done = without_docker(shell, "-c", script, f"hawser {line}")
            if done.stdout.split() != wanted.split() or done.stderr:
                yield f"{shell}, {line}: {done.stdout}{done.stderr}"


def a_command_of_hactl_gets_its_arguments_unchanged():
    words = ["query", "-c", "--help", "", "it's $a  \"b\"", "--wait", "--", "--env", "-h"]
    with rotations.deployed() as swarm:
        swarm.add_container()
        usual, got = swarm.command, []
        swarm.command = lambda typed: got.append(typed) or usual(typed)
        done = swarm.run(words[0], "--env", swarm.dir / "env", *words[1:])
        if done.returncode != 0 or not any(typed[-len(words):] == words for typed in got):
            yield f"{done}: {got}"
        swarm.hawser("--wait switchover", "after the command")


CHECKS = (the_script_has_each_step_and_uses_only_known_decisions_and_fields,
          each_command_has_help_with_its_options_and_an_example, a_mistyped_word_gets_a_suggestion,
          a_command_can_have_its_own_help_for_a_shared_option,
          both_shells_complete_the_words_of_both_programs,
          a_command_of_hactl_gets_its_arguments_unchanged)
