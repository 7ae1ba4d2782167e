"""The state directory has a disk of its own, and something else fills it."""
import clusters
import fieldlab as frame
from fieldlab import check, labs
from harness import only_full


def wait_named(lab, nodes):
    """Until `hactl status` warns of exactly these, and is ready for a failover all the same."""
    def is_said():
        done = lab.hactl("status")
        return done.returncode == 0 and nodes == [
            n for n in lab.nodes if f"State disk low: {n.name}:" in done.stdout]
    labs.wait_for(f"hactl status to warn of {[n.name for n in nodes]}", is_said, 60,
                  saw=lambda: lab.hactl("status").stdout)


@only_full
def state_disk_fills(run):
    """The state disks of the primary and of a witness fill: a warning, until there is space."""
    frame.Shared.drop()  # this cluster has other disks, and is shared with no other case
    lab = clusters.Run.cluster(run, nodes=2, witnesses=1, start=False)
    try:
        for n in lab.nodes:
            n.power_on()
            n.exec("mount", "--mkdir", "-t", "tmpfs", "-o", "mode=755,size=32m", "tmpfs",
                   f"{n.dir}/data/state")
        lab.start()
        lab.wait_healthy()
        filled = [lab.nodes[0], lab.nodes[2]]
        wait_named(lab, [])
        for n in filled:
            n.exec("fallocate", "-l", "27MiB", f"{n.dir}/data/state/foreign")
        wait_named(lab, filled)
        labs.wait_for("both to log it", lambda: all("rule=152" in n.log_text() for n in filled), 30)
        check(lab.wait_primary() is filled[0], "a warning has moved the primary")
        for n in filled:
            n.exec("rm", f"{n.dir}/data/state/foreign")
        wait_named(lab, [])
    finally:
        lab.down()
