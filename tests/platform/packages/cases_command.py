"""The command `hawser` on real engines, of which the third is a manager without a database."""
import json
import shlex

from harness import check, only_full
from wording import NO_RESTARTS
import cases_first_hour as hour
import cases_release
import lab as labs


def at_home(reader, node, command):
    return reader.shell(f"cd; {command}", node)


def has(said, *texts):
    check(all(text in said for text in texts) and "hactl" not in said, f"{texts}: {said}")


def install(lab, reader):
    hour.begin(lab, reader)
    reader.shell("docker node update --label-add database=false n3\n"
                 "printf '%s\\n' HA_LEASE_MS=6000 HA_SHORT_LEASE_MS=0 >>deploy/hawser.env\n"
                 "deploy/hawser init --backup none --notify none", seconds=900)
    reader.shell("cd; hawser deploy --wait", lab.nodes[1], seconds=900)
    cases_release.wait_said(reader, "hawser status", "Writes work")


def use_files(lab, reader):
    second = lab.nodes[1]
    has(at_home(reader, second, """mkdir -p etc/conf.d; echo "include_dir 'conf.d'" >etc/pg.conf
        echo "include '$PWD/far.conf'" >etc/conf.d/a.conf; echo 'work_mem = 7MB' >far.conf
        hawser settings import etc/pg.conf"""), "+ work_mem = 7MB")
    has(at_home(reader, second, "echo y | EDITOR='sed -i s/7MB/9MB/' hawser settings edit"),
        "+ work_mem = 9MB")
    has(at_home(reader, second, "hawser settings set max_connections=190"),
        "hawser restart --pending")
    sql = "SELECT 'it''s $a \"hactl status\"' AS \"-x\""
    for node in lab.nodes[1:]:
        said = at_home(reader, node, f"echo {shlex.quote(sql)} >'a file'\n"
                                     "hawser query -f 'a file' 2>/dev/null\n"
                                     "hawser app psql postgres -Atf 'a file' -o out; cat out")
        check(said.count("it's $a \"hactl status\"\n") == 2, said)


def use_a_terminal(lab, reader):
    for command in "hawser reload n2", "hawser reload n2 | cat":
        has(hour.at_a_terminal(reader, f"{command}; true", "n"), "[y/N]", "hawser: aborted")
    has(at_home(reader, lab.nodes[1], "TZ=Asia/Tokyo hawser switchover n2 --at '2031-01-01 9:00'\n"
                                      "hawser flush switchover"), "2031-01-01T00:00")
    reader.shell("timeout -s INT 5 hawser log -f >log || [ $? = 124 ]; [ -s log ]")
    labs.wait_for("hactl to end", lambda: not reader.shell(
        f"{hour.IN_DATABASE}sh -c 'grep -lx hactl /proc/[0-9]*/comm; ls /dev/shm' 2>&1"
        " | grep -E 'hactl|comm$' || true"))


def use_the_manager_without_a_database(lab, reader):
    third = lab.nodes[2]
    status = json.loads(at_home(reader, third, "hawser status --json 2>/dev/null || [ $? = 5 ]"))
    check(status["command_name"] == "hawser", status)
    has(at_home(reader, third, "hawser certificate monitor; hawser pause; hawser resume"),
        "BEGIN CERTIFICATE")
    has(at_home(reader, third, "hawser backups close || true"), "the command runs on n")
    check(not third.docker("service", "ls", "-qf", "name=hawser_check").stdout, "a task is left")


def repair_and_lose_the_leader(lab, reader):
    first, second, third = lab.nodes
    has(at_home(reader, second, "rm -r hawser-deploy; hawser check"), NO_RESTARTS)
    third.power_off()
    second.power_off()
    labs.wait_for("the Swarm to lose its leader", lambda: first.docker(
        "node", "ls", check=False, seconds=5).returncode != 0)
    has(at_home(reader, first, "rm -r hawser-deploy; hawser status || true"), "unreachable")
    has(at_home(reader, first, "hawser explain || true"), first.name)
    check("ev=" in at_home(reader, first, "hawser logs"), "there is no log")


@only_full
def hawser_works_from_the_path_of_every_manager(run):
    def follow(lab, reader):
        for step in (install, use_files, use_a_terminal, use_the_manager_without_a_database,
                     repair_and_lose_the_leader):
            step(lab, reader)
    hour.on_engines(run, follow)
