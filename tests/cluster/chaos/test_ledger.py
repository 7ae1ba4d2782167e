"""The judge of consent, fed made-up histories: n1 commits for 10 s, and n2 takes over."""
import pytest

import outsider

pytestmark = pytest.mark.default
TAKES_OVER = ("took-over", 2)


def commits(kept=0, calm=1, auto=0, sync=0, max_lag=0):
    """100 commits of 100 bytes. Those of the last 2.5 s are news that nobody need have heard."""
    return [("acknowledged", 1, i * 100_000, i * 100, int(i < kept), calm, auto, sync, max_lag)
            for i in range(100)]


def typed(printed, command="accept --force", member=2):
    return "typed", member, command, printed


COVERED = {
    "nothing_is_lost": commits(kept=100),
    "a_figure_that_is_large_enough": [*commits(), typed("at least 7400 bytes")],
    "a_loss_shown_as_unknown": [*commits(sync=1), typed("an unknown amount")],
    "auto_within_its_limit": commits(auto=1, max_lag=7400),
    "auto_when_nobody_could_know": commits(calm=0, auto=1, max_lag=1),
}
UNCOVERED = {
    "one_commit_under_declared": commits(kept=99),
    "one_commit_under_ha_sync": commits(kept=99, auto=1, sync=1),
    "one_commit_after_a_stop": [*commits(kept=99, auto=1), ("stopped", 1)],
    "auto_beyond_its_limit": commits(auto=1, max_lag=7399),
    "auto_set_later": commits()[:50] + commits(auto=1)[50:],
    "a_figure_that_is_too_small": [*commits(), typed("at least 7399 bytes")],
    "a_consent_before_the_last_commit": [*commits()[:99], typed("unknown"), commits()[99]],
    "a_consent_for_another_member": [*commits(), typed("unknown", member=3)],
    "a_loss_shown_as_nothing": [*commits(), typed("nothing", "switchover")],
    "a_loss_shown_as_no_commit": [*commits(), typed("A switchover will not lose", "switchover")],
    "an_accept_without_force": [*commits(), typed("unknown", "accept")],
    "a_setting": [*commits(), typed("unknown", "settings set HA_SYNC=strict")],
}


@pytest.mark.parametrize("name", COVERED)
def test_the_ledger_passes(name):
    assert outsider.verdicts([*COVERED[name], TAKES_OVER]) == []


@pytest.mark.parametrize("name", UNCOVERED)
def test_the_ledger_finds(name):
    (verdict,) = outsider.verdicts([*UNCOVERED[name], TAKES_OVER])
    assert verdict.startswith("n2 takes over without")
