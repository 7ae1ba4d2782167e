"""A finding about backups ends when its advice is followed."""
import os

from advice import follow
from advice_words import asks_for, pasting
from backuplab import archive
from harness import check, scenario, wait_for


@scenario
def advice_on_backups_ends_their_findings(run):
    lab = run.backed_up(nodes=1, start=False, HA_BACKUP_DRILL_SQL="SELECT max(n) = 7 FROM marks")
    n1 = lab.nodes[0]

    def set_repository():
        lab.env["HA_BACKUP"] = run.repository
        n1.stop_agent()
        n1.start()
    del lab.env["HA_BACKUP"]
    lab.start()
    lab.wait_primary()
    follow(lab, "no_backups", before=asks_for("set HA_BACKUP", set_repository), seconds=120)
    check(wait_for("the first backup", run.result, 120, every=0.5)["is_good"], run.backups())

    run.hactl("backups", "drill", status=1)
    follow(lab, "drill_fails", before=asks_for("Fix that error", lambda: archive(n1, 7)),
           after=pasting(lab, "hactl backup --full", "hactl backups drill"))

    hole = archive(n1)
    archive(n1)
    os.unlink(run.segment(hole))
    run.hactl("backups", "verify", status=1)
    follow(lab, "backups_damaged",
           after=pasting(lab, "hactl backup --full", "hactl backups verify"))

    away = f"{run.dir}/away"
    os.rename(run.repository, away)
    run.hactl("backup", status=1)
    follow(lab, "backup_fails",
           before=asks_for("Fix that error", lambda: os.rename(away, run.repository)),
           after=pasting(lab, "hactl backup"))

    run.hactl("settings", "set", "HA_BACKUP_MAX_AGE=40s")
    follow(lab, "backup_overdue", after=pasting(lab, "hactl backup"))
    run.hactl("settings", "unset", "HA_BACKUP_MAX_AGE")
