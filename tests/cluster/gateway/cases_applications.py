"""The settings of docs/guide/applications.md, taken from that page and given to real frameworks.

Each program of drivers/ prints a query's answer at the usual address, then at the read address, and
then in a transaction that lasts until the end of its input. It repeats a transaction that fails.
"""
import os
import pathlib
import shutil
import subprocess

from cases_drivers import JAR, PROGRAMS, PYTHON, sharing
from clusters import wait_settled
from gatewaylab import others
import gateways
from gateways import APP, labs
from harness import Missing, check, only_full, stretch
import pages

JARS = f"{JAR}:/usr/share/java/HikariCP.jar:/usr/share/java/slf4j-api.jar"
FRAMEWORKS = {"Django": [PYTHON, f"{PROGRAMS}/django_app.py"],
              "Rails": ["/usr/bin/ruby", f"{PROGRAMS}/rails_app.rb"],
              "Spring": ["java", "-cp", JARS, f"{PROGRAMS}/HikariApp.java"],
              "JavaScript": ["node", f"{PROGRAMS}/node_app.js"]}


def start(lab, name):
    place = f"{lab.dir}/drivers"
    text = pages.blocks(name, "docs/guide/applications.md")[0][1]
    labs.write_private(f"{place}/settings", text)
    pathlib.Path(place, "database_password").write_text(APP, encoding="utf-8")
    # The program gets only the variables and the files that `app add` provides.
    printed = {"PGHOST": "pgpool", "PGPORT": str(gateways.PORT), "PGUSER": "app",
               "PGDATABASE": "shop", "PGSSLMODE": "require", "PGSSL": "require",
               "NODE_EXTRA_CA_CERTS": "/run/secrets/database_ca"}
    program = subprocess.Popen(
        ["ip", "netns", "exec", f"{lab.prefix}-sw", "unshare", "--mount", "sh", "-c",
         "mount -t tmpfs tmpfs /run && mkdir /run/secrets && cp database_* /run/secrets"
         ' && mount --bind names /etc/hosts && exec timeout 600 "$@"', "sh", *FRAMEWORKS[name],
         "settings", "SELECT host(inet_server_addr())"],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=place,
        env={"PATH": os.environ["PATH"], "LANG": "C.UTF-8", **printed,
             "NODE_PATH": f"{place}/usr/share/nodejs"})
    lab.popen.append(program)
    return program


@only_full
@sharing
def the_guides_frameworks_reach_both_addresses_and_outlive_a_switchover(_run, lab):
    for program, *_ in FRAMEWORKS.values():
        if not shutil.which(program):
            raise Missing(f"{program}, which ./test --full installs")
    old, gateway, place = wait_settled(lab), lab.gateways[0], f"{lab.dir}/drivers"
    new = others(lab, old)[0]
    gateway.wait_right()
    shutil.copy(lab.save_ca(), f"{place}/database_ca")
    labs.write_private(f"{place}/names", f"127.0.0.1 localhost\n{gateway.ip} pgpool\n")
    programs = {}
    for name in FRAMEWORKS:
        program = programs[name] = start(lab, name)
        said = [program.stdout.readline().strip() for _ in range(3)]
        if said != [old.ip, new.ip, old.ip]:
            check(False, f"{name}: {said} {program.communicate(timeout=120)}")
    lab.hactl("declare", new.ip, "--wait", check=True)
    for name, program in programs.items():
        said, errors = program.communicate(timeout=120 * stretch())
        check(program.returncode == 0 and said.split() == [new.ip], f"{name}: {said} {errors}")
