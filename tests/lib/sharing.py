"""For suites whose cases share a running cluster, and for several such clusters at a time."""
import os
import shutil
import subprocess
import sys
import tempfile
import threading

import harness
import lab as labs

PRINTING = threading.Lock()


class Shared:
    """The cluster that the case before has left. Its disks are memory: their speed is not the
    subject, and would take most of the time."""
    wanted = None  # what it was made with
    lab = None
    dir = None

    @classmethod
    def get(cls, prepare, **wanted):
        """A cluster as Lab(**wanted) makes it. `prepare` gets a new one once it is started."""
        if cls.wanted != wanted:
            cls.drop()
        if cls.dir is None:
            cls.wanted, cls.dir = wanted, tempfile.mkdtemp(prefix="hw-shared-", dir="/var/tmp")
            labs.run("mount", "-t", "tmpfs", "-o", "mode=755,size=6g", "tmpfs", cls.dir)
            # Its own namespaces: it runs on beside the clusters that cases make for themselves.
            cls.lab = labs.Lab(f"{cls.dir}/c", prefix=f"{labs.own_prefix()}s", **wanted)
            cls.lab.up()
            cls.lab.start()
            prepare(cls.lab)
        return cls.lab

    @classmethod
    def drop(cls, keeps_logs=False):
        """Takes it down. The logs of one that failed stay, where the output says."""
        if cls.dir is None:
            return
        lab, place, cls.lab, cls.dir = cls.lab, cls.dir, None, None
        logs = {}
        if lab:
            lab.down()
            logs = {n.log: n.log_text() for n in lab.nodes if keeps_logs}
        labs.run("umount", "--lazy", place)
        shutil.rmtree(place)
        for path, text in logs.items():
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)


def pass_on(share, tally):
    """Prints what a share of the cases says, each case in one piece, and counts it."""
    piece = []

    def end_piece():
        with PRINTING:
            print("".join(piece), end="", flush=True)
        piece.clear()
    for line in share.stdout:
        first = line.partition(" ")[0]
        if first in harness.OUTCOMES:
            end_piece()
            tally.counts[first] += 1
        elif first == "FAILED":
            tally.faults.append(line.partition(" ")[2].strip())
            continue
        elif first.isdigit():  # the count of this share
            continue
        piece.append(line)
    end_piece()
    if share.wait() not in (0, 1):
        tally.add("a share of the cases", harness.FAILED, f"ended with status {share.returncode}")


def run_shares(jobs):
    harness.end_on_signals()  # the readers go on until the shares have taken everything down
    tally = harness.Tally()
    with_me = ["setpriv", "--pdeathsig", "TERM", *sys.argv]
    shares = [subprocess.Popen([*with_me, "--share", f"{i}/{jobs}"], stdout=subprocess.PIPE,
                               text=True) for i in range(jobs)]
    readers = [threading.Thread(target=pass_on, args=(s, tally)) for s in shares]
    for r in readers:
        r.start()
    for r in readers:
        r.join()
    return tally.end()


def main(doc, place_of):
    """--jobs clusters run at a time, each in a process of its own with its share of the cases."""
    parser = harness.parser_of(doc)
    parser.add_argument("--share", metavar="I/N", help="every N-th case, beginning with the I-th")
    args = harness.parse(doc, parser)
    if os.geteuid() != 0:
        return harness.skip_all("it needs root: nodes are namespaces")
    if args.share:
        first, step = map(int, args.share.split("/"))
        args.chosen = args.chosen[first::step]
    elif args.jobs > 1 and len(args.chosen) > args.jobs:
        return run_shares(args.jobs)
    try:
        return harness.run(args, place_of, is_sharing=True)
    finally:
        Shared.drop()
