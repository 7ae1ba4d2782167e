"""docs/install/swarm.md as a new user types it, from the release files on real engines."""
from datetime import datetime, timezone
import json
import os
import shlex
import shutil
import threading
import time

from harness import check, only_full, read
from wording import NO_RESTARTS
import cases_release
import engines
import lab as labs
import neighbours
import pages
import sshd

REGISTRY = f"{engines.NET}.1:5000"
TEST_RESTORED = "the last successful test restore was less than an hour ago"
SAVED = "hawser-saved.tar.gz"
RULE = "host all outsider all reject"
IN_DATABASE = "docker exec -i $(docker ps -qf name=hawser_database) "


def release_files():
    make, enter = pages.blocks("2.", pages.DEPLOYING)[0][1].splitlines()
    check(enter == f"cd build-release/{cases_release.NAME}", enter)
    return cases_release.release(make)


def on_engines(run, follow, engine_args="", profile=engines.Engines):
    cases_release.on_engines(run, 3, follow, engine_args, release_files(), profile)


def refused(reader, command, *texts):
    said = reader.shell(f"if {command}; then false; fi")
    check(all(text in said for text in texts), f"{command}: not all of {texts} in: {said}")
    return said


def at_a_terminal(reader, command, *answers):
    typed = shlex.quote("".join(f"{answer}\n" for answer in answers))
    return reader.shell(f"printf %s {typed} | script -qec {shlex.quote(command)} /dev/null",
                        seconds=900)


def step(reader, heading):
    reader.open(heading)
    return reader.next_block("").strip()


def lines_of_file(reader):
    lines = read(f"{reader.dir}/deploy/hawser.env").splitlines()
    check(len(lines) <= 20, f"the file has {len(lines)} lines: {lines}")
    return dict(line.split("=", 1) for line in lines)


def tasks(node, service):
    return node.docker("service", "ps", "-q", "-f", "desired-state=running",
                       f"hawser_{service}").stdout.split()


def begin(lab, reader):
    reader.form_swarm()
    sshd.start(lab, *lab.nodes)
    labs.write_private(f"{lab.dir}/ssh/config", "StrictHostKeyChecking ask\n")


def prepare(lab, reader, nas):
    init, example = step(reader, "3."), read(f"{reader.dir}/deploy/hawser.env")
    refused(reader, init, "without a terminal", "--backup", "--notify")
    said = refused(reader, f"{init} --backup none --notify {nas.topic.replace(':8098', ':8099')}",
                   "--notify: ntfy: it refuses the connection")
    check(neighbours.TOPIC not in said, "the token shows")
    reader.shell("echo mine >deploy/backup-key")
    refused(reader, f"{init} --backup {nas.repository} --notify none", "--save FILE")
    unencrypted = f"{init} --backup {nas.repository} --notify none --encrypt off"
    refused(reader, unencrypted, "was not created by init")
    reader.shell("grep -q mine deploy/backup-key && rm deploy/backup-key")
    refused(reader, unencrypted, "must be authorized", "the backup repository does not work")
    check(read(f"{reader.dir}/deploy/hawser.env") == example, "a refused answer is in the file")
    left = lab.nodes[0].docker("secret", "ls", "-q").stdout + \
        lab.nodes[0].docker("service", "ls", "-q").stdout
    check(not left, f"a refusal has left secrets or services: {left}")
    nas.admit(f"{reader.dir}/deploy/backup-key.pub")
    at_a_terminal(reader, init, nas.repository, nas.topic, "")
    written = lines_of_file(reader)
    check(not {"HA_SYNC", "HAWSER_FIREWALL", "PGPOOL_LOCAL"} & set(written), f"{written}")
    check(read(f"{reader.dir}/deploy/hawser.env.example") == example, "the example is lost")
    check(not os.path.exists(f"{reader.dir}/deploy/backup-key"), "the private key is left")
    copy = os.path.join(lab.nodes[1].dir, "home", "hawser-deploy", "hawser.env")
    check(written["NOTIFY_SECRET"] in read(copy), "another manager lacks the file")
    secrets = lab.nodes[0].docker("secret", "ls", "-q").stdout
    reader.shell(f"{init} --backup {nas.repository} --notify {nas.topic}")
    refused(reader, f"{init} --backup none", "with a different HA_BACKUP")
    check(lines_of_file(reader) == written
          and lab.nodes[0].docker("secret", "ls", "-q").stdout == secrets, "a repetition changes")
    reader.shell(f"deploy/hawser firewall allow {engines.NET}.1")  # the lab's client


def deploy(lab, reader, nas):
    n_before = len(nas.messages())
    said = reader.shell(step(reader, "4."), seconds=900)
    status = reader.next_block("").strip()
    cases_release.wait_said(reader, status, "Ready for a failover")
    for text in (TEST_RESTORED, "test notification was delivered",
                 "because a standby also stores them (HA_SYNC=quorum)"):
        check(text in said, f"no {text!r} in: {said}")
    check(len(nas.messages()) == n_before + 1, f"not one test message: {nas.messages()}")
    again = reader.shell("deploy/hawser deploy --wait")
    check(NO_RESTARTS in again and "test notification" not in again, again)
    log = lab.nodes[0].docker("service", "inspect", "--format",
                              "{{json .Spec.TaskTemplate.LogDriver}}", "hawser_pgpool").stdout
    check("max-size" in json.loads(log)["Options"], "the gateway's log has no bound")


def add_application(lab, reader):
    first = lab.nodes[0]
    databases, add = tasks(first, "database"), step(reader, "5.")
    reader.shell(add)
    app = neighbours.Miniflux(lab, read(f"{reader.dir}/shop.yml"), lab.nodes[2])
    gateways = tasks(first, "pgpool")
    check("keeps its password" in reader.shell(add), "a repetition is not named")
    check(tasks(first, "pgpool") == gateways, "a repetition restarts the gateways")
    refused(reader, "deploy/hawser app add postgres", "was not created by app add")
    refused(reader, "deploy/hawser app add 'a\"; DROP ROLE shop; --'", "invalid name")
    during_add = errors_during(app, lambda: reader.shell(
        "deploy/hawser app add Select.2 --no-tls"))
    check(tasks(first, "database") == databases, "a database has restarted")
    check(NO_RESTARTS in reader.shell("deploy/hawser check"), "a deployment undoes it")
    during_switchovers = [errors_during(app, lambda node=node: reader.shell(
        f"{IN_DATABASE}hactl switchover {node.ip}")) for node in (lab.nodes[1], first)]
    check(during_add <= max(during_switchovers),
          f"{during_add} errors, and in switchovers {during_switchovers}")
    check_logins(lab, reader)
    return app


def errors_during(app, act):
    results, is_over = [], threading.Event()

    def work():
        while not is_over.wait(0.1):
            results.append(app.write())
    thread = threading.Thread(target=work)
    thread.start()
    try:
        act()
        n_until = len(results) + 10
        labs.wait_for("more writes", lambda: len(results) > n_until and results[-1])
    finally:
        is_over.set()
        thread.join()
    return results.count(None)


def check_logins(lab, reader):
    """Without TLS, as its exemption allows; and not into another application's database."""
    node = next(n for n in lab.nodes if n.docker("ps", "-qf", "name=hawser_pgpool").stdout)
    password = reader.shell("deploy/hawser app password Select.2 2>/dev/null").strip()
    for database, is_admitted in ("Select.2", True), ("shop", False):
        done = lab.client(labs.PSQL, "-Xw", "-h", node.ip, "-p", "9999", "-U", "Select.2", "-d",
                          database, "-c", "CREATE TABLE IF NOT EXISTS t ()", check=False,
                          env={**os.environ, "PGPASSWORD": password, "PGSSLMODE": "disable"})
        check((done.returncode == 0) == is_admitted, f"{database}: {done.stderr}")


def update_to_the_same_release(reader, files):
    reader.open("2. Update the cluster", pages.ROUTINE, reader.machines)
    said = reader.shell(reader.next_block("").strip().replace("DIRECTORY", files))
    check(NO_RESTARTS in said, f"the same release restarts tasks: {said}")


def do_routine_work(lab, reader):
    reader.open("A shell function", pages.HACTL)
    reader.functions = reader.next_block("")
    reader.open("Changing a setting", pages.ROUTINE)
    reader.type()
    reader.type()
    check("16MB" in reader.shell("hactl query -c 'SHOW work_mem'"), "the setting is not taken")
    update_to_the_same_release(reader, reader.dir)
    for words in (f"hba add '{RULE}'", f"tags set {lab.nodes[1].name} dc=north"):
        reader.shell(f"hactl {words}")


def get_a_table_back(reader, app):
    """It is one of Miniflux's own, and the last row is a moment old."""
    titles = app.titles() | {app.write()}
    reader.names |= {"2027-01-31T14:29:59+01:00": datetime.now(timezone.utc).isoformat(),
                     "--table orders": "--table categories"}
    reader.shell(f"{reader.program} query -d shop -c 'DROP TABLE categories CASCADE'")
    reader.open("Restore a dropped table", pages.RECOVERY, reader.machines)
    while reader.todo:
        reader.type()
    check(app.titles() == titles, "rows are missing")


def look_at_the_problem(reader):
    """Returns what the first commands of each section have printed."""
    outputs = []
    for heading, texts in (("1. Check the status", ["Writes work", "NOT READY for a failover"]),
                           ("3. Investigate", ["PROBLEM", "n1"]), ("Mute a", ["muted"]),
                           ("Report a bug", [])):
        reader.open(heading, pages.PROBLEMS, reader.machines)
        said = reader.type()
        check(all(text in said for text in texts), f"{heading}: {said}")
        check(not reader.todo or "ev=" in reader.type(), "there is no log")
        outputs.append(said)
    return outputs


def lose_the_primary(lab, reader, nas, app):
    cases_release.wait_said(reader, f"{reader.program} status", "Ready for a failover")
    written, n_told = {app.write()}, len(nas.messages())
    lab.nodes[0].power_off()
    begun = time.monotonic()
    written.add(labs.wait_for("the application to write again", app.write, 120, 0.2))
    seconds = time.monotonic() - begun
    check(app.titles() >= written, "a commit is lost")
    labs.wait_for("ntfy to have the message", lambda: any(
        "n1" in text for text in nas.messages()[n_told:]), 180, 1, saw=nas.messages)
    reader.machines = lab.nodes[1:]
    engines.wait_for_managers(reader.machines)
    return seconds


def replace_all_machines(lab, reader):
    """The new ones have other addresses, no image, and a fresh copy of the release files."""
    saved = shutil.move(f"{reader.dir}/{SAVED}", f"{lab.dir}/{SAVED}")
    for node in lab.nodes:
        node.reinstall()
    shutil.rmtree(reader.dir)
    lab.nodes = [engines.Node(lab, number) for number in (5, 6, 7)]
    for node in lab.nodes:
        node.power_on()
    os.remove(f"{lab.dir}/ssh/known")
    reader = cases_release.reader_of(lab, release_files())
    shutil.move(saved, reader.dir)
    return reader


def lose_all_machines(lab, reader, app):
    titles = app.titles()
    reader.shell("hactl backup")
    reader = replace_all_machines(lab, reader)
    begin(lab, reader)
    reader.open("Restore after losing all machines", pages.RECOVERY)
    said = reader.shell(reader.next_block("").strip(), seconds=1200)
    check("Restored:" in said, said)
    cases_release.wait_said(reader, "deploy/hawser status", "Ready for a failover")
    declared = reader.shell(f"{IN_DATABASE}hactl settings show")
    check(all(text in declared for text in (RULE, "work_mem = 16MB", "dc = north")), declared)
    cases_release.wait_said(reader, "deploy/hawser status", "(HA_SYNC=quorum)")
    lab.load_saved(lab.nodes[2], name="neighbours")
    app = neighbours.Miniflux(lab, reader.shell("deploy/hawser app add shop 2>/dev/null"),
                              lab.nodes[2])
    check(app.titles() == titles and app.write(), "the application lacks its data")
    check_logins(lab, reader)


def first_hour(lab, reader, note):
    neighbours.load_image(lab)
    nas = neighbours.Nas(lab)
    try:
        begin(lab, reader)
        prepare(lab, reader, nas)
        deploy(lab, reader, nas)
        app = add_application(lab, reader)
        do_routine_work(lab, reader)
        save = step(reader, "6.")
        reader.shell(save)
        check(os.stat(f"{reader.dir}/{SAVED}").st_mode & 0o077 == 0, "others can read the file")
        refused(reader, save, "is not overwritten")
        note(f"Miniflux wrote again after {lose_the_primary(lab, reader, nas, app):.1f} s")
        look_at_the_problem(reader)
        get_a_table_back(reader, app)
        lose_all_machines(lab, reader, app)
    finally:
        lab.nodes.append(nas.node)


@only_full
def three_commands_give_an_application_a_safe_cluster(run):
    """Then the primary's machine is lost, a table is dropped, and all machines are lost."""
    on_engines(run, lambda lab, reader: first_hour(lab, reader, run.note))


def awkward_swarm(lab, reader):
    first, second, third = lab.nodes
    lab.managers = 1
    # The first subnet goes to the mesh, and the second one is the machines'. A stack needs two.
    first.docker("swarm", "init", "--advertise-addr", first.ip, "--default-addr-pool",
                 "10.70.0.0/24", "--default-addr-pool", f"{engines.NET}.0/22")
    for node in second, third:
        lab.join(node)
    sshd.start(lab, *lab.nodes)
    second.exec("ip", "addr", "add", "203.0.113.7/32", "dev", "eth0")
    first.docker("node", "update", "--label-add", "witness=true", "--label-add", "database=false",
                 third.name)
    shared = f"{lab.dir}/backups"
    os.mkdir(shared)
    os.chown(shared, 999, 999)
    reader.shell("echo HAWSER_MEMORY=2GB >>deploy/hawser.env")
    init = f"deploy/hawser init --backup {shared} --notify none --firewall off"
    second.exec("mount", "-t", "tmpfs", "-o", "uid=999", "tmpfs", shared)
    refused(reader, init, "from n2", "cannot find the test file that another node wrote")
    second.exec("umount", shared)
    said = reader.shell(init)
    for text in ("docker node promote", "public address of n2", "--dispatcher-heartbeat 10s",
                 "new commits are stored on only one machine"):
        check(text in said, f"no {text!r} in: {said}")
    check("PGPOOL_NUM_INIT_CHILDREN=50 " in said, f"the limit does not size the gateways: {said}")
    said = reader.shell("deploy/hawser deploy --wait", seconds=900)
    check("overlaps with the machines' addresses" in said and TEST_RESTORED in said, said)
    sql = f"{IN_DATABASE}hactl query -c "
    check("512MB" in reader.shell(f"{sql}'SHOW shared_buffers'"), "the limit sizes nothing")
    second.power_off()
    cases_release.wait_said(reader, f"timeout 20 {sql}'CREATE TABLE IF NOT EXISTS t ()' && "
                                    "echo written", "written")


@only_full
def init_names_what_an_awkward_swarm_lacks_and_two_databases_outlast_one(run):
    """One manager, a public address, Swarm's pool on the machines' network, and a witness."""
    on_engines(run, awkward_swarm)


def without_ssh(lab, reader):
    first = lab.nodes[0]
    reader.form_swarm()
    first.docker("node", "update", "--label-add", "database=false", first.name)
    with neighbours.registry(lab, REGISTRY) as password, neighbours.bucket(lab) as (server, key):
        reader.shell("echo PGBACKREST_REPO1_STORAGE_VERIFY_TLS=n >>deploy/hawser.env")
        init = (f"deploy/hawser init --registry {REGISTRY}/shop --notify none --failover declared "
                f"--backup s3://bucket/hawser/ --s3-endpoint {server} --s3-region here "
                "--backup-key key.txt --save first.tar.gz")
        labs.write_private(f"{reader.dir}/key.txt", f"{key[0]}\nanother-secret\n")
        refused(reader, init, f"docker login {REGISTRY}")
        reader.shell(f"echo {password} | docker login -u me --password-stdin {REGISTRY}")
        refused(reader, init, "403", "the backup repository does not work")
        labs.write_private(f"{reader.dir}/key.txt", f"\ufeff{key[0]}\r\n\r\n{key[1]} \r\n")
        check("no failover is possible" in reader.shell(init), "two voters are not named")
        reader.shell("tar -tf first.tar.gz | grep -c secrets/hawser_backup_ | grep -x 3")
        check(key[1] not in str(lines_of_file(reader)), "the key is in the file")
        said = reader.shell("deploy/hawser deploy --wait", seconds=900)
        check(TEST_RESTORED in said and "failover declared" in said, said)
        check("hawser_url_shop" in reader.shell("deploy/hawser app add shop"), "no lines")
        reader.shell(f"deploy/hawser save {SAVED}; tar -tf {SAVED} | grep hawser_password_shop")


@only_full
def init_uses_a_registry_with_a_login_and_s3_from_a_manager_without_a_database(run):
    on_engines(run, without_ssh, f"--insecure-registry {REGISTRY}")
