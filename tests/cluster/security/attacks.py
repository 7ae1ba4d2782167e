"""What a scenario of this suite gets: the clusters of tests/lib, and a record of its attacks.

    run.repelled("a request for n2 is sent to n1", status == 401, f"{status} {body}")

A scenario makes many attacks on one cluster, because a cluster costs more time than an attack.
"""
import clusters
import harness

PROOF_MAX = 160
WITHOUT_ATTACK = (  # and on_supply, of builds
    "a_weak_password_and_a_removed_variable_stop_no_existing_cluster",
    "a_half_done_rotation_survives_a_copy_and_a_failover",
    "a_member_without_its_key_says_so",
    "a_repair_of_the_gateways_roles_that_fails_is_in_the_status",
    "a_whole_life_needs_no_writable_root",
    "reinits_fences_and_forced_acts_are_on_record")


class Run(clusters.Run):
    n_repelled = 0

    def call(self, function):
        function(self)
        makes_none = function.__module__ == "on_supply" or function.__name__ in WITHOUT_ATTACK
        harness.check(self.n_repelled or makes_none, "the scenario has made no attack")

    def repelled(self, attack, has_failed, proof):
        """Fails unless the attack has. `proof` is what the product answered, logged or showed."""
        proof = " ".join(str(proof).split())
        harness.check(has_failed, f"the attack succeeded: {attack}: {proof}")
        self.note(f"repelled: {attack}: {proof[:PROOF_MAX]}")
        self.n_repelled += 1
