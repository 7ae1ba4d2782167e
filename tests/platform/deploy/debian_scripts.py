"""hawser-node and the maintainer scripts, in a directory of their own, with mocked programs."""
import contextlib
import json
import re

from harness import ROOT, check, read
from release_scripts import with_mocks

MEMBERS = "PRIMARY_IP=192.0.2.11\nNODE_IP=192.0.2.11\n"
MOCKS = {
    "hactl": """case $1 in
        status) cat ${0%/*}/status ;;
        --read-env) grep -n '^[A-Z]' $2 | sed 's/:/\\n/; s/=/\\n/' | tr '\\n' '\\0' ;;
        *) exit 1 ;;
        esac""",
    "systemctl": "case $1 in *restart) echo $2 >>${0%/*}/restarted ;; show) echo 1; esac",
    "haagent": "env | grep ^HAWSER_FIREWALL || true",
    **dict.fromkeys(("hafirewall", "hapool", "pgbouncer", "pgpool", "pg_lsclusters", "sleep",
                     "dpkg-trigger"), "")}


@contextlib.contextmanager
def machine(settings):
    """-> its directory, and a function that runs a script of the package as root"""
    with with_mocks(MOCKS) as (place, run):
        for path in "local/hawser-node", "hawser-tools.preinst", "hawser-tools.postinst":
            script = place / re.split("[./]", path)[1]
            script.write_text(re.sub(r"/(etc/hawser|usr/lib/hawser|usr/s?bin(?=/)|run|proc)\b",
                                     str(place), read(f"{ROOT}/debian/{path}"))
                              .replace("export PATH=", f"export PATH={place}:")
                              .replace("/usr/share/hawser", f"{ROOT}/debian/local"))
            script.chmod(0o755)
        run("mkdir -p secrets systemd/system 1; touch secrets/ha_secret status restarted\n"
            "echo /hawser-agent.service >1/cgroup; echo '/usr/sbin/haagent (deleted)' >1/maps")
        if settings is not None:
            (place / "hawser.env").write_text(settings)
        yield place, lambda line: run(f"unshare -r ./{line}")


def firewall_of(run):
    """-> whether the unit starts, and the names of the variables that the agent gets"""
    return (run("hawser-node wants-firewall").returncode == 0,
            re.findall(r"(?m)^\w+(?:=on$|=off$)?", run("hawser-node check").stdout))


ON, OFF = (True, ["HAWSER_FIREWALL=on"]), (False, ["HAWSER_FIREWALL=off"])
UNDECIDED = (False, ["HAWSER_FIREWALL_UNDECIDED"])


def a_new_machine_has_the_firewall_with_and_without_init():
    for has_init in True, False:
        with machine(None) as (place, run):
            done = [run("preinst install"), run("postinst configure")]
            check(not any(d.returncode for d in done), done)
            shipped = read(f"{place}/hawser.env")
            if not has_init:
                (place / "hawser.env").write_text(shipped + MEMBERS)
            elif (done := run("hawser-node init 192.0.2.11,192.0.2.12")).stdout != \
                    "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12\n":
                yield f"init writes more than the members: {done}"
            settings = read(f"{place}/hawser.env")
            run("preinst upgrade 0.7.0 0.8.0")
            run("postinst configure 0.7.0")
            if firewall_of(run) != ON or read(f"{place}/hawser.env") != settings:
                yield f"with init: {has_init}: {firewall_of(run)}"


def an_upgrade_neither_closes_nor_opens_a_port():
    shipped = read(f"{ROOT}/debian/local/hawser.env")
    for settings, wanted in ((shipped + MEMBERS, UNDECIDED), (MEMBERS + "HAWSER_FIREWALL=on\n", ON),
                             (MEMBERS + "#HAWSER_FIREWALL=on\n", UNDECIDED),
                             (MEMBERS + "HAWSER_FIREWALL=off\n", OFF)):
        for words in "upgrade 0.6.0 0.7.0", "install 0.5.0 0.7.0":
            with machine(settings) as (place, run):
                run(f"preinst {words}")
                said = run("hawser-node upgraded").stdout
                if firewall_of(run) != wanted or read(f"{place}/hawser.env") != settings or \
                        ("hawser-node firewall off" in said) != (wanted == UNDECIDED):
                    yield f"{words} with {settings[-60:]}: {firewall_of(run)}: {said}"
    with machine(shipped) as (place, run):
        run("preinst upgrade 0.6.0 0.7.0")
        run("hawser-node init 192.0.2.11")
        if firewall_of(run) != ON:
            yield "a machine that had no cluster before the upgrade has no firewall"


def either_choice_ends_the_question():
    for choice, wanted in ("on", ON), ("off", OFF):
        with machine(MEMBERS) as (place, run):
            run("preinst upgrade 0.6.0 0.7.0")
            run("hawser-node firewall allow 203.0.113.7")
            if firewall_of(run)[0] or "hawser-firewall" in read(f"{place}/restarted"):
                yield "the first allowed client has closed the ports to the others"
            done = run(f"hawser-node firewall {choice}")
            if firewall_of(run)[0] != wanted[0] or wanted[1][0] not in firewall_of(run)[1] or \
                    (place / "firewall-undecided").exists():
                yield f"{choice}: {firewall_of(run)}: {done}"


def the_firewall_covers_the_default_ports():
    rows = re.findall(r'\("(\w*PORT\w*)", "(\d+)"', read(f"{ROOT}/agent/config/variables.def"))
    with machine(MEMBERS + "HA_BACKUP=/mnt/backups\n") as (_, run):
        closed = re.search("Ports:(.*)", run("hawser-node firewall list").stdout)[1].split()
    for name, port in rows:
        if port not in (*closed, "0") and not name.startswith("HAPROXY_"):
            yield f"{name}={port} is not among {closed}"


def a_restart_that_would_lose_data_needs_force():
    members = [{"address": f"192.0.2.{n}", "is_fresh": True, "is_streaming": True}
               for n in (11, 12)]
    for words, primary, is_refused in (("restart", 11, True), ("upgraded", 11, True),
                                       ("restart --force", 11, False), ("restart", 12, False)):
        with machine(MEMBERS) as (place, run):
            (place / "status").write_text(json.dumps({
                "leader": f"192.0.2.{primary}", "members": members, "at_risk": "some rows"}))
            done = run(f"hawser-node {words}")
            is_restarted = bool(re.search("hawser-(agent|restart)", read(f"{place}/restarted")))
            if (is_restarted, "hawser-node restart --force" in done.stderr, done.returncode) != (
                    not is_refused, is_refused, is_refused and words == "restart"):
                yield f"{words} with the primary {primary}: {done}"


CHECKS = (a_new_machine_has_the_firewall_with_and_without_init,
          an_upgrade_neither_closes_nor_opens_a_port, either_choice_ends_the_question,
          the_firewall_covers_the_default_ports, a_restart_that_would_lose_data_needs_force)
