"""A WAL archive in a directory that all nodes share: it has no hole, whoever was the primary."""
import os
import re

import fieldlab as frame
from clusters import labs
from fieldlab import row
from harness import check


class Archive:
    """Its command refuses a file that is there, like the one in PostgreSQL's manual."""

    def __init__(self, case):
        self.case = case
        self.dir = f"{case.lab.dir}/archive-{labs.boottime_ns()}"
        os.mkdir(self.dir)
        os.chmod(self.dir, 0o777)
        self.command = (f"test ! -f {self.dir}/%f && cp %p {self.dir}/.%f && "
                        f"mv {self.dir}/.%f {self.dir}/%f")
        self.use(self.command)
        self.write_until(self.segments)
        self.first = self.close_segment()  # earlier ones may be left from another archive

    def use(self, command, nodes=None):
        self.case.alter(f"archive_command = '{command}'", nodes=nodes)

    def segments(self):
        return sorted(n for n in os.listdir(self.dir) if re.fullmatch("[0-9A-F]{24}", n))

    def close_segment(self):
        return self.case.ask(self.case.latest(), "SELECT pg_walfile_name(pg_switch_wal()) FROM "
                             "pg_logical_emit_message(false, 'test', '')")

    def write_until(self, condition):
        return labs.wait_for("the archiver", lambda: self.close_segment() and condition(), 60,
                             every=0.5, saw=self.segments)

    def hang(self, node, after="true"):
        """From now on its archiver does not come back, and some segments wait for it."""
        mark = f"{self.dir}/.{node.name}"
        self.use(f"{after}; touch {mark}; sleep 1000", [node])
        self.write_until(lambda: os.path.exists(mark))
        for _ in range(3):
            self.close_segment()
        self.use(self.command, [node])  # for its next start

    def check_whole(self):
        """It has every segment up to now, and nothing of an earlier timeline waits any more."""
        def number(name):
            return int(name[8:16], 16) * 4096 + int(name[16:], 16)  # of 1 MB

        def missing():
            return sorted(set(range(number(self.first), number(last) + 1)) -
                          set(map(number, self.segments())))
        last = self.close_segment()
        labs.wait_for("an archive without a hole", lambda: not missing(), 90, every=0.2,
                      saw=lambda: f"segments {missing()} are missing")
        # What an earlier case left unarchived comes here too; its history went to that case.
        for timeline in {name[:8] for name in self.segments() if name[:8] > self.first[:8]}:
            labs.wait_for(f"the history of {timeline}",
                          lambda t=timeline: os.path.exists(f"{self.dir}/{t}.history"), 30)
        status = f"{self.case.latest().pgdata}/pg_wal/archive_status"
        self.write_until(lambda: not [n for n in os.listdir(status)
                                      if n[:8] < last[:8] and not n.endswith(".done")])


def switch_over(case, node):
    frame.wait_whole(case)
    case.hactl("switchover", node.ip)
    case.writers.wait_acks(labs.boottime_ns(), node.ip)


def archive_after_switchovers(case):
    """The archiver hangs; a switchover, and one back to the server that it left its WAL on."""
    archive = Archive(case)
    archive.hang(case.primary)
    switch_over(case, case.standbys[0])
    archive.check_whole()
    switch_over(case, case.primary)
    archive.check_whole()
    yield
    archive.check_whole()
    case.reset("archive_command")


def archive_is_slow(case):
    """Each file takes most of a second, under its final name; a switchover in a backlog."""
    archive = Archive(case)
    file = f"{archive.dir}/%f"
    archive.use(f"test ! -f {file} && touch {file} && sleep 0.7 && cp %p {file}", [case.primary])
    for _ in range(15):
        archive.close_segment()
    switch_over(case, case.standbys[0])
    archive.use(archive.command)
    archive.check_whole()
    halves = [n for n in archive.segments() if os.path.getsize(f"{archive.dir}/{n}") == 0]
    check(not halves, f"half of {halves} is in the archive")
    yield
    case.reset("archive_command")


def archive_after_power_failure(case):
    """The archiver stores a file and hangs; standbys keep no WAL unasked; then the power goes."""
    archive = Archive(case)
    case.alter("wal_keep_size = 0", nodes=case.standbys)
    archive.hang(case.primary, after=archive.command)
    for _ in range(20):  # so much makes a standby move its slots
        archive.close_segment()
    labs.let_pass(9)
    for n in case.primary, *case.standbys:
        case.ask(n, "CHECKPOINT")
    case.reset("wal_keep_size", nodes=case.standbys)
    yield
    archive.check_whole()
    case.reset("archive_command")


def archive_with_a_hole(case):
    """A standby is copied after the archiver has stopped, and takes over: rule 690."""
    said, n = "the WAL archive has a gap", case.standbys[0]
    Archive(case).hang(case.primary)
    old = n.postmaster()
    case.hactl("reinit", n.ip)
    labs.wait_for("the copy to stream", lambda: not old.alive() and n.is_streaming(), 90)
    switch_over(case, n)
    case.says(said)
    frame.wait_whole(case)
    case.hactl("restart", n.ip)
    labs.wait_for("it to be said after a restart too", lambda: re.search(
        r"^hawser_rule\S* 690$", n.http("/metrics")[1], re.M), 30)
    _with_ha_backup, with_own_archive = frame.printed_for(690)
    frame.type_in_container(n, with_own_archive)
    case.says_no_more(said)
    yield
    case.reset("archive_command")


def archive_away_for_two_primaries(case):
    """The archive takes nothing from one primary, nor from the next: the third one stores all."""
    archive = Archive(case)
    archive.use("false", [case.standbys[0]])
    archive.hang(case.primary)
    switch_over(case, case.standbys[0])
    archive.close_segment()
    yield
    archive.check_whole()
    case.reset("archive_command")


row(archive_with_a_hole, 4, full=True)
row(archive_after_switchovers, 4, full=True)
row(archive_is_slow, 4, full=True)
row(archive_after_power_failure, 0, full=True)
row(archive_away_for_two_primaries, 4, full=True)
