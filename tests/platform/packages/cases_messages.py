"""The events of a year on real engines, and each message that the owner's phone gets."""
import contextlib
import re
import time

from harness import Missing, check, only_full
import browser
import cases_first_hour as hour
import cases_recipe
import lab as labs
import neighbours
import shop
import sshd

ECHO_SECONDS = 20  # another member would repeat a message after 15 s
POLL_SECONDS = 6  # ntfy limits the rate of a client's requests


class Year:
    def __init__(self, lab, reader, nas):
        self.lab, self.reader, self.nas = lab, reader, nas
        hour.begin(lab, reader)
        init = (f"deploy/hawser init --backup {nas.repository} --notify {nas.topic} "
                "--encrypt off --firewall off")
        hour.refused(reader, init, "must be authorized")
        nas.admit(f"{reader.dir}/deploy/backup-key.pub")
        reader.shell(f"{init}; deploy/hawser deploy --wait", seconds=1200)
        self.due = ["a test notification"] * 3  # of both runs of init, and of the deployment
        self.settle()

    def messages(self, part="message"):
        return labs.wait_for("ntfy", lambda: self.nas.messages(part), 60, POLL_SECONDS)

    def told(self):
        return [title.split(": ", 1)[1] for title in self.messages("title")]

    def expect(self, *titles):
        self.due += titles
        labs.wait_for(f"the messages {titles}", lambda: len(self.told()) >= len(self.due), 300,
                      POLL_SECONDS, saw=self.told)
        check(self.told() == self.due, f"{self.told()}, and not {self.due}: {self.messages()}")

    def troubles(self):
        return [f["text"] for f in shop.status(self.reader)["findings"] if f["severity"] != "note"]

    def settle(self, *titles):
        self.reader.machines = self.lab.nodes
        self.primary = shop.wait_whole(self.reader, 3)
        self.standby = next(node for node in self.lab.nodes if node is not self.primary)
        labs.wait_for("a clean status", lambda: not self.troubles(), 300, 2, saw=self.troubles)
        self.expect(*titles)
        time.sleep(ECHO_SECONDS)
        self.expect()

    def leave(self, node):
        self.reader.machines = [other for other in self.lab.nodes if other is not node]

    def write(self):
        self.reader.shell(f"{hour.IN_DATABASE}hactl query -c "
                          "'SELECT txid_current(), pg_switch_wal()'")

    def start(self, node):
        node.power_on()
        sshd.start(self.lab, node)
        labs.wait_for("its database", lambda: shop.containers(node, "hawser_database"), 180, 1)


def look_at_the_page(run, year):
    """The README shows this page."""
    ca = year.reader.shell(f"{hour.IN_DATABASE}hactl ca")
    with contextlib.closing(browser.Browser(None, run.dir, year.lab.switch, ca)) as page:
        page.open(f"https://{year.primary.ip}:8008/ui")
        page.wait_text("#verdict", "Healthy")
        if run.pictures:
            page.save_picture(f"{run.pictures}/healthy.png", "#topology")


def update(year):
    cases_recipe.take_new_files(year.reader, f"files-{len(year.due)}")
    year.reader.shell(cases_recipe.PATCH)
    said = year.reader.shell(cases_recipe.recipe(), seconds=1500)
    check("rollback command: " in said, f"nothing is new: {said}")
    year.settle()


def drain_and_reboot(year):
    node = year.primary
    year.leave(node)
    year.reader.shell(f"docker node update --availability drain {node.name}")
    labs.wait_for("its tasks to end", lambda: not shop.containers(node, "hawser_"), 180, 1)
    node.shut_down()
    year.write()
    labs.wait_for("Swarm's leader", lambda: not year.standby.docker(
        "node", "update", "--availability", "active", node.name, check=False).returncode, 120, 2)
    year.start(node)
    year.settle()


def reboot(year):
    year.primary.shut_down()
    time.sleep(45)  # a lost machine would be told after 30 s
    year.start(year.primary)
    year.settle()


def lose_power(year, node):
    year.leave(node)
    node.power_off()
    year.expect(f"member lost ({node.name})")
    check(re.search("(?s)At risk.*Writes work", year.messages()[-1]), year.messages()[-1])
    year.write()
    time.sleep(45)  # for the consequences to come due
    year.start(node)
    year.settle(f"resolved: member lost ({node.name})")


def lose_the_primary(year):
    lose_power(year, year.primary)


def lose_a_standby(year):
    lose_power(year, year.standby)


def switch_the_nas_off(year):
    year.nas.node.docker("kill", "sftp")
    year.write()
    year.expect(f"repository fails ({year.primary.name})")
    year.nas.node.docker("start", "sftp")
    year.write()
    year.settle(f"resolved: repository fails ({year.primary.name})")


def fill_a_disk(year):
    """Another program also takes the room that the member frees."""
    node, disk = year.standby, f"{year.standby.dir}/data"

    def is_told():
        used = int(node.exec("df", "-m", "--output=used", disk).stdout.split()[-1])
        node.exec("mount", "-o", f"remount,size={used + 100}m", disk)
        return year.told() != year.due
    labs.wait_for("a message", is_told, 300, POLL_SECONDS, saw=year.troubles)
    year.expect(f"sick ({node.name})")
    node.exec("mount", "-o", "remount,size=50%", disk)
    year.settle(f"resolved: sick ({node.name})")


EVENTS = (update, drain_and_reboot, lose_the_primary, switch_the_nas_off, reboot, fill_a_disk,
          lose_a_standby, update)


@only_full
def each_incident_of_a_year_is_one_message_and_its_end_one_more(run):
    def follow(lab, reader):
        if not lab.is_in_memory:
            raise Missing("this machine lacks the memory for disks whose size can change")
        neighbours.load_image(lab)
        nas = neighbours.Nas(lab)
        try:
            year = Year(lab, reader, nas)
            look_at_the_page(run, year)
            for event in EVENTS:
                event(year)
        finally:
            lab.nodes.append(nas.node)
    hour.on_engines(run, follow)
