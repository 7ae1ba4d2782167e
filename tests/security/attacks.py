"""What a scenario of this suite gets: the clusters of tests/lib, and a record of its attacks.

    run.repelled("a request for n2 is sent to n1", status == 401, f"{status} {body}")

A scenario makes many attacks on one cluster, because a cluster costs more time than an attack.
"""
import os
import tempfile

import clusters
import harness

LEAST = 60  # attacks in a whole run: fewer means that scenarios have stopped making theirs
PROOF_MAX = 160


class Run(clusters.Run):
    def __init__(self, name, args):
        super().__init__(name, args)
        self.record = args.record

    def repelled(self, attack, has_failed, proof):
        """Fails unless the attack has. `proof` is what the product answered, logged or showed."""
        proof = " ".join(str(proof).split())
        harness.check(has_failed, f"the attack succeeded: {attack}: {proof}")
        self.note(f"repelled: {attack}: {proof[:PROOF_MAX]}")
        with open(self.record, "a", encoding="utf-8") as f:
            f.write(f"{self.name}: {attack}\n")


def the_attacks_are_counted(run):
    made = set(harness.read(run.record).splitlines())
    harness.check(len(made) >= LEAST, f"only {len(made)} attacks were repelled")
    run.note(f"{len(made)} attacks were repelled")


def main(doc):
    args = harness.parse(doc)
    if os.geteuid() != 0:
        return harness.skip_all("it needs root: nodes are namespaces")
    if not args.names and not args.only:
        args.chosen.append(harness.alone(the_attacks_are_counted))
    with tempfile.NamedTemporaryFile(prefix="hw-attacks-") as record:
        args.record = record.name
        return harness.run(args, Run)
