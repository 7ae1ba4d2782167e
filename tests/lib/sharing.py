"""For suites whose cases share a running cluster."""
import os
import shutil
import tempfile

from clusters import NewInstallation
import harness
import lab as labs
import template


class Shared:
    """The cluster that the case before has left. Its disks are memory: their speed is not the
    subject, and would take most of the time."""
    wanted = None  # what it was made with
    lab = None
    dir = None

    @classmethod
    def get(cls, prepare, **wanted):
        """A cluster with the default settings and a gateway, and `wanted` for the lab.
        `prepare` gets a new one once it is started."""
        if cls.wanted != wanted:
            cls.drop()
        if cls.dir is None:
            cls.wanted, cls.dir = wanted, tempfile.mkdtemp(prefix="hw-shared-", dir=harness.ROOM)
            labs.run("mount", "-t", "tmpfs", "-o", "mode=755,size=6g", "tmpfs", cls.dir)
            # Its own namespaces: it runs on beside the clusters that cases make for themselves.
            cls.lab = NewInstallation(f"{cls.dir}/c", prefix=f"{labs.own_prefix()}s",
                                      **wanted)
            cls.lab.up()
            template.start(cls.lab)
            cls.lab.wait_healthy()
            cls.lab.start_gateways()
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
