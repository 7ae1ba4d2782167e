"""The fence, the pulse page and what rests on them, with each major version but the host's.

Each test runs a part of the suites fence, everyday and findings under `with`, which runs any other
part too.
"""
import pytest

import lab as labs
import majors
import programs

SUPPORTED = range(13, 20)
# One for each thing that the module reads or hooks, and that differs between the versions.
FIELD = ("no_session_at_rest", "postmaster_killed", "replay_paused", "query_in_the_way",
         "restore_command_hangs", "restore_command_hangs_at_a_start", "standby_names_emptied",
         "owned_setting_refused", "replicator_with_another_password", "logins_locked", "data_moved")
PARTS = {"fence": ("--only", "matrix"), "everyday": FIELD,
         "findings": ("no_statement_and_no_name_hides_another",
                      "hawser_resets_its_own_statistics_when_their_texts_are_too_large")}


@pytest.mark.full
@pytest.mark.parametrize("suite", PARTS)
@pytest.mark.parametrize("major", [major for major in SUPPORTED if major != labs.PG_MAJOR])
def test_with_postgresql(major, suite, record_property):
    majors.provide(major)
    programs.run_counting(record_property, "tests/platform/postgres-majors/with", str(major),
                          "./test", "--no-build", "--jobs=2", suite, *PARTS[suite])


def test_the_activity_with_the_newest_postgresql(record_property):
    majors.provide(SUPPORTED[-1])
    programs.run_counting(record_property, "tests/platform/postgres-majors/with",
                          str(SUPPORTED[-1]), "./test", "--no-build", "--jobs=1", "findings",
                          "no_statement_and_no_name_hides_another")


def test_slots_with_postgresql_18(record_property):
    majors.provide(18)
    programs.run_counting(record_property, "tests/platform/postgres-majors/with", "18", "./test",
                          "--no-build", "--jobs=1", "rejoin",
                          "an_invalidated_slot_holds_nothing_and_is_not_blamed",
                          "kept_data_open_whatever_slots_they_have")


@pytest.mark.full
@pytest.mark.parametrize("major", [13, 17, 18])
def test_the_ends_of_the_wal_with_postgresql(major, record_property):
    majors.provide(major)
    programs.run_counting(record_property, "tests/platform/postgres-majors/with", str(major),
                          "./test", "--no-build", "--jobs=2", "rejoin",
                          "a_failover_is_right_wherever_the_wal_ends",
                          "a_failover_is_right_wherever_the_wal_ends_with_an_archive")
