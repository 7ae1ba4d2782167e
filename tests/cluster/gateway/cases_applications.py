"""The settings of docs/guide/applications.md, taken from that page and given to real frameworks.

Each program of drivers/ prints a query's answer at the usual address, then at the read address.
"""
import os
import shutil

from cases_drivers import JAR, PROGRAMS, PYTHON, sharing
from clusters import wait_settled
from gatewaylab import others
import gateways
from gateways import APP, labs
from harness import check
import pages

JARS = f"{JAR}:/usr/share/java/HikariCP.jar:/usr/share/java/slf4j-api.jar"
FRAMEWORKS = {"Django": [PYTHON, f"{PROGRAMS}/django_app.py"],
              "Rails": ["/usr/bin/ruby", f"{PROGRAMS}/rails_app.rb"],
              "Spring": ["java", "-cp", JARS, f"{PROGRAMS}/HikariApp.java"],
              "JavaScript": ["node", f"{PROGRAMS}/node_app.js"]}


@sharing
def frameworks_reach_both_addresses_with_the_settings_of_the_guide(_run, lab):
    primary, gateway, place = wait_settled(lab), lab.gateways[0], f"{lab.dir}/drivers"
    gateway.wait_right()
    shutil.copy(lab.save_ca(), f"{place}/ca.crt")
    labs.write_private(f"{place}/names", f"127.0.0.1 localhost\n{gateway.ip} pgpool\n")
    for name, program in FRAMEWORKS.items():
        text = pages.blocks(name, "docs/guide/applications.md")[0][1]
        labs.write_private(f"{place}/settings", text.replace("5432", str(gateways.PORT)))
        done = lab.client(
            "unshare", "--mount", "sh", "-c", 'mount --bind names /etc/hosts && exec "$@"', "sh",
            *program, "settings", "SELECT host(inet_server_addr())", check=False, timeout=180,
            cwd=place, env={"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "PGPASSWORD": APP,
                            "NODE_PATH": f"{place}/usr/share/nodejs"})
        check(done.stdout.split() == [primary.ip, others(lab, primary)[0].ip], f"{name}: {done}")


frameworks_reach_both_addresses_with_the_settings_of_the_guide.is_long = True
