"""The tests on real servers that ./test runs: each feature at least once. Each is "SUITE NAME".

All other scenarios run in ./test wide, or with --full. A test that needs no cluster says for
itself that it belongs to the default tier, by the marker `default`.
"""

TESTS = {
    "founding": ["integration three_empty_members_in_any_order_found_one_cluster"],
    "switchover": ["integration switchovers_in_a_row_lose_nothing"],
    "failover after a crash": ["integration a_killed_postmaster_loses_nothing"],
    "failover after the agent's death": ["integration agent_killed"],
    "failover after a loss of power": ["integration node_powered_off"],
    "power cuts that lose what was not synced": [
        "integration after_a_real_power_cut_a_lone_member_has_its_commits_and_can_be_forced"],
    "a crash or a power cut in a job": [
        "integration converted_data_survive_a_crash_and_a_power_cut_in_their_move"],
    "failover in a partition": ["integration primary_cut_off"],
    "failover after a freeze": ["integration agent_frozen"],
    "failover from a hung server": ["integration postmaster_stopped"],
    "failover from a full disk": ["integration disk_full"],
    "failover by declaration": ["integration declared_policy_promotes_nobody_by_itself"],
    "a boot decides nothing": [
        "integration an_edited_file_is_no_consent_and_a_repeated_declaration_is_one",
        "integration a_minimal_file_takes_the_policy_of_the_cluster"],
    "synchronous replication": ["integration sync_on_primary_dies"],
    "an orderly stop ahead of the standby": [
        "integration a_standby_without_the_end_of_an_orderly_stop_waits_for_the_primary"],
    "restart of the whole cluster": ["integration the_whole_cluster_restarts"],
    "a broken link": [
        "integration a_broken_link_is_named_and_moves_the_leadership"],
    "a closed port": ["integration a_primary_with_a_closed_port_gives_way_and_loses_nothing"],
    "replacing a member": ["integration a_lost_state_directory_is_replaced"],
    "no second cluster": ["integration empty_nodes_wait_for_the_cluster_that_they_have_had"],
    "other addresses": ["integration all_members_get_other_addresses_and_keep_everything"],
    "the fence": ["fence each_kind_of_work_is_refused_and_leaves_nothing",
                  "fence no_ack_after_expiry_when_the_agent_is_stopped",
                  "fence a_cancelled_wait_for_a_standby_is_not_acknowledged"],
    "the short lease": ["fence sessions_wait_through_a_short_lapse"],
    "fresh reads": ["integration reads_on_a_standby_see_every_acknowledged_commit"],
    "rejoin": ["rejoin each_rung_of_the_ladder"],
    "a primary that has lost WAL": [
        "rejoin a_primary_that_lost_the_end_of_its_wal_fetches_it_before_it_writes",
        "rejoin of_two_members_the_absent_one_keeps_what_the_primary_has_lost"],
    "damaged data": [
        "rejoin a_damaged_standby_is_named_gets_no_reads_and_does_not_take_over",
        "rejoin a_scrub_finds_a_page_of_zeroes_and_the_standby_is_healed"],
    "diverged commits": [
        "rejoin lost_commits_are_counted_shown_and_kept_until_they_are_discarded"],
    "replication slots": ["rejoin slots_outlive_a_switchover"],
    "a forgotten slot": ["rejoin a_forgotten_slot_is_given_up_before_the_disk_is_full"],
    "settings": ["settings a_change_reaches_every_server_by_reload",
                 "settings a_change_has_a_version_and_can_be_reverted"],
    "import of settings": ["settings one_command_imports_each_configuration_of_patroni",
                           "settings after_an_import_the_same_logins_succeed_as_at_the_source"],
    "sizing": ["settings sizes_follow_the_machine_unless_they_are_given"],
    "access rules": ["settings wrong_lines_are_refused_and_right_ones_cannot_touch_hawsers_roles"],
    "roles": ["settings roles_and_databases_that_are_dropped_or_altered_by_hand_come_back"],
    "tags": ["settings tags_count_at_once_and_show_everywhere_or_are_refused"],
    "init scripts": ["settings scripts_for_the_official_image_run_unchanged"],
    "Pgpool-II and HAProxy": ["gateway logins_reads_and_writes_go_where_they_belong",
                              "gateway writes_follow_the_primary_wherever_it_goes",
                              "gateway every_role_logs_in_through_pgpool_until_it_is_locked",
                              "gateway a_client_that_leaves_pgpool_at_any_point_frees_its_locks"],
    "the answers of a direct session": ["gateway each_port_answers_as_a_direct_session_does"],
    "sessions pass Pgpool-II by": ["gateway seeded_conversations_get_a_direct_sessions_answers",
                                   "gateway with_balancing_a_failed_commit_is_never_a_success",
                                   "gateway pgpools_reports_count_what_passes_by",
                                   "gateway newer_clients_log_in_at_pgpool"],
    "planned work at Pgpool-II": ["gateway a_switchover_ends_sessions_between_their_transactions"],
    "the read port": ["gateway the_read_port_spreads_whole_sessions_behind_the_same_door"],
    "cancel requests behind one address": ["gateway a_cancel_request_works_at_either_gateway"],
    "PgBouncer": ["gateway pgbouncer_lets_in_the_roles_that_postgresql_would",
                  "gateway pgbouncer_lets_writers_wait_through_a_failover",
                  "gateway switchovers_cost_no_error"],
    "readers": ["gateway readers_serve_reads_follow_a_failover_and_become_voters"],
    "backup and restore": ["backup a_dropped_table_is_restored_across_a_failover"],
    "a table from the backups": ["backup a_dropped_table_comes_back_as_the_manual_says"],
    "restore drill": [
        "backup a_drill_leaves_a_younger_tablespace_and_the_paths_of_settings_alone"],
    "major upgrade": ["upgrade three_members_are_upgraded_under_a_writer"],
    "second site": ["site sites_change_roles"],
    "import": ["site a_server_without_tls_is_imported_under_writers"],
    "API": ["api patronis_steps_for_a_primary_and_a_replica",
            "api pages_and_metrics_agree_with_sql",
            "api passwords_and_certificates_give_their_role_and_no_more"],
    "codes of refusals": ["api each_refusal_has_its_code",
                          "api wrong_rules_and_options_are_found_by_their_fields"],
    "schedules": ["api schedules_are_shown_survive_a_revert_and_can_be_flushed"],
    "hooks and the webhook": [
        "events a_switchover_is_announced_once_although_receivers_fail_hang_and_flood"],
    "findings and notifications": [
        "findings no_agent_is_green_without_a_gateway_or_while_writes_are_refused",
        "findings a_test_message_reaches_each_format_and_a_bad_receiver_is_a_finding"],
    "rotation of secrets": ["security all_secrets_are_rotated_under_a_writer"],
    "status page": ["ui a_healthy_cluster_is_shown_as_healthy",
                    "ui a_switchover_is_made_by_keyboard_and_shown_live"],
    "images": ["images the_images_are_small_and_labelled",
               "images compose_forms_a_cluster_that_fails_over_and_keeps_its_data"],
}

# The suites that tools/dev/suites.py marks run in a Debian 13. These tests of theirs also run on
# Debian 12, for which there are packages; with --full, all of the default tier do.
ON_BOTH_SYSTEMS = {
    "fence each_kind_of_work_is_refused_and_leaves_nothing",
    "integration node_powered_off",
    "gateway logins_reads_and_writes_go_where_they_belong",
    "gateway pgbouncer_lets_in_the_roles_that_postgresql_would",
    "backup a_dropped_table_is_restored_across_a_failover",
}
# Files whose tests need this machine's git or micromamba.
FILES_ON_THIS_MACHINE = {"scenarios_source", "cases_s3"}
# Tests of other suites that run in the Debian 13.
ON_DEBIAN_13 = {
    "rejoin a_connected_standby_holds_back_a_failover_slot_within_its_bound",
    "rejoin a_standby_gives_up_its_copy_of_a_slot_for_failover",
    "rejoin a_slot_for_failover_is_at_risk_until_the_standby_can_use_its_copy",
    "rejoin a_restart_of_the_declared_primary_loses_no_slot_for_failover",
    "rejoin a_subscriber_goes_on_after_switchover_and_failover",
    "settings common_extensions_work_after_a_failover",
    "trixie test_it_has_the_versions_of_the_default_image",
}
