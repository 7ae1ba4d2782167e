"""The owner's world of tests/sim/owner.c on real servers: a new installation, faults that end, and
no command. After every few faults, each session of an application must write again."""
import math

import bouncers
import faults
import gateways
import lab as labs
import schedule
import trial

COMMANDS = {"redeployed-one", "redeployed-all", "declared"}
KINDS = [*(kind for kind in schedule.KINDS if kind[0] not in COMMANDS),
         ("unplugged", 6, ("primary", "primary", "standby"), 2, 15),
         ("gateway-killed", 3, ("any",), 1, 4)]
STAGE_S = 30
SESSIONS = 4  # at each gateway
# The sessions have no timeout of their own, which would hide one that hangs in a gateway.
WAIT_MS = 86_400_000


def stages(seed, seconds):
    """The schedules between two checks."""
    return [schedule.make(seed * 10_000 + i, STAGE_S, 3, kinds=KINDS)
            for i in range(math.ceil(seconds / STAGE_S))]


class Faults(faults.Faults):
    def unplugged(self, _fault, node):
        """Unlike after `cut`, the gateways cannot reach the node either."""
        others = [n for n in self.lab.everybody if n is not node]
        return self.network.cut([way for n in others for way in ((node, n), (n, node))])

    def gateway_killed(self, _fault, _node):
        """Never the first one, because the judge of a green status writes through it. The kernel
        closes the connections first: only a client's own keepalives could detect silence."""
        gateway = self.lab.gateways[-1]
        if not (gateway.init and gateway.init.alive()):
            return None
        gateway.init.kill()
        labs.wait_for(f"{gateway.name} to end", lambda: not gateway.init.alive())
        gateway.power_off()
        return gateway.start


class Owner(trial.Trial):
    CLIENTS = ("--writers", "2", "--readers", "1")
    LAB = {"gateways": 2, "bouncers": 1}
    FAULTS = Faults
    disk_mb = 2000  # for the shipped WAL settings, and HA_STATEMENT_RESERVE
    cases_max = math.inf

    def __init__(self, seed, seconds):
        super().__init__(seed, 3, seconds, "sync")
        self.env = {}
        self.stages = stages(seed, seconds)
        self.plan = [fault for stage in self.stages for fault in stage]
        self.applications = []

    @property
    def command(self):
        return f"tests/cluster/chaos/run --owner --seed {self.seed} --minutes {self.seconds / 60:g}"

    def build(self):
        super().build()
        doors = [*((g.ip, gateways.PORT) for g in self.lab.gateways),
                 *((b.ip, bouncers.PORT) for b in self.lab.bouncers)]
        self.applications = [
            self.lab.traffic(ip, port, writers=SESSIONS, readers=0, wait_ms=WAIT_MS,
                             pause_us=100_000) for ip, port in doors]
        self.wait_for_sessions()

    def silent_sessions(self, since):
        silent = []
        for application in self.applications:
            written = {ack.writer for ack in application.acks() if ack.sent > since}
            silent += [f"session {i} at {application.where}" for i in range(SESSIONS)
                       if str(application.first_writer + i) not in written]
        return silent

    def wait_for_sessions(self):
        since = labs.boottime_ns()

        def have_all_written():
            self.faults.supervise()
            return not self.silent_sessions(since)
        labs.wait_for("each session to write", have_all_written, trial.HEAL_S, every=0.5,
                      saw=lambda: self.silent_sessions(since))
        self.say(f"each session has written after {(labs.boottime_ns() - since) / 1e9:.1f} s")

    def heal(self):
        super().heal()
        self.wait_for_sessions()
        return super().heal()  # the declared primary may have taken over meanwhile

    def break_things(self):
        """A later fault could release a session that hangs, so each stage has its own check."""
        for stage in self.stages:
            self.carry_out(stage, 0)
            self.heal()

    def judge(self, primary):
        for application in self.applications:
            application.stop()
        acks = [ack for application in self.applications for ack in application.acks()]
        bad = super().judge(primary)
        if lost := labs.lost(acks, self.lab):
            bad["lost_through_a_gateway"] = lost
        return bad

    def figures(self):
        n_acks = sum(len(application.acks()) for application in self.applications)
        return (f"{super().figures()}; {n_acks} acknowledged to "
                f"{SESSIONS * len(self.applications)} sessions at gateways")
