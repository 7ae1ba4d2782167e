"""A staging copy, and the loss of all volumes, on real engines."""
import re

from harness import check, only_full, wait_for
import cases_first_hour as hour
import cases_release
import cases_set_back
import pages
import shop

STAGING = "deploy/hawser --env deploy/staging.env"
OTHER_PORTS = ("STACK=staging PORT_DATABASE=5532 HA_PEER_PORT=7520 HA_HTTP_PORT=8108 "
               "HA_BACKUP_PORT=8532 PGPOOL_PORT=9899 PGPOOL_READ_PORT=9897")
ROWS = "app psql shop -Atc \"SELECT 'rows: ' || count(*) FROM orders\""


def has_receivers(reader, stack):
    return "notify_secret" in reader.shell(f"docker service inspect {stack}_database")


def remove_stack(reader, stack):
    reader.shell(f"docker stack rm {stack}")
    cases_release.wait_said(reader, f"docker network inspect {stack}_default || echo gone", "gone")


def prepare_production(lab, reader):
    """-> its cluster's ID"""
    shop.install(lab, reader)
    reader.shell("echo heartbeat+http://127.0.0.1:9/beat | docker secret create phone -; "
                 "echo NOTIFY_SECRET=phone >>deploy/hawser.env")
    cases_set_back.make_a_mistake(lab, reader)
    reader.shell("deploy/hawser app psql shop -c 'INSERT INTO orders DEFAULT VALUES'")
    cases_release.wait_said(reader, "deploy/hawser backup --full && echo stored", "stored")
    return shop.status(reader)["cluster_id"]


def copy_to_staging(lab, reader):
    replaced = "|".join(re.findall(r"(\w+)=", OTHER_PORTS))
    reader.shell(f"grep -vE '^({replaced})=' deploy/hawser.env >deploy/staging.env; "
                 f"printf '%s\\n' {OTHER_PORTS} >>deploy/staging.env; {STAGING} secrets; "
                 f"{STAGING} restore --from {lab.dir}/backups --latest", seconds=1200)
    check(has_receivers(reader, "hawser") and not has_receivers(reader, "staging"), "receivers")
    reader.shell(f"{STAGING} app add shop", seconds=900)
    check("rows: 1" in reader.shell(f"{STAGING} {ROWS}"), "the adopted role has no login")
    reader.shell(f"{STAGING} app psql shop -c 'DELETE FROM orders'; "
                 f"deploy/hawser app dump shop shop.dump; {STAGING} app load shop shop.dump")
    check("rows: 1" in reader.shell(f"{STAGING} {ROWS}"), "the application was not copied")
    remove_stack(reader, "staging")


def lose_the_volumes(lab, reader, cluster):
    remove_stack(reader, "hawser")
    for node in lab.nodes:
        wait_for("the volume to be free", lambda node=node: node.docker(
            "volume", "rm", "hawser_database", check=False).returncode == 0, 120, every=1)
    said = hour.refused(reader, "deploy/hawser deploy --wait", "--new-cluster")
    check(f"restore --cluster {cluster} --latest" in said
          and re.search(rf"{cluster} +hawser +20", said), said)
    reader.shell("deploy/hawser deploy --wait --new-cluster", seconds=1200)
    hour.refused(reader, "deploy/hawser restore --latest --force", cluster)
    reader.open("Restore after losing the volumes", pages.RECOVERY)
    command = re.sub("[0-9a-f]{16}", cluster, reader.next_block("").strip())
    reader.shell(f"{command} --force", seconds=1200)
    check("rows: 1" in reader.shell(f"deploy/hawser {ROWS}"), "the rows are not back")
    check(has_receivers(reader, "hawser"), "the recovery has lost its notifications")


@only_full
def staging_is_a_copy_and_lost_volumes_lead_to_the_backups(run):
    def follow(lab, reader):
        cluster = prepare_production(lab, reader)
        copy_to_staging(lab, reader)
        lose_the_volumes(lab, reader, cluster)
    hour.on_engines(run, follow)
