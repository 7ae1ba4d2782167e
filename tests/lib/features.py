"""The scenarios on real servers that run for every commit. Each is "SUITE NAME".

All other scenarios run in ./test wide, or with --full. A plain function of pytest names its tier
by a marker. If IN_CI lists a test with the marker "default", that test runs in ./test ci instead.
"""

# ./test: the rows of the mission (M), and the guarantees (S). M1, the global service, needs a
# Swarm, so the suite deploy checks its files, and the tier ci deploys them.
TESTS = {
    "M2, M3: members by address; standbys stream": [
        "integration three_empty_members_in_any_order_found_one_cluster"],
    "M4: a declaration moves the primary": ["integration switchovers_in_a_row_lose_nothing"],
    "M5: the old primary comes back": ["rejoin each_rung_of_the_ladder"],
    "M6, S1: at most one server acknowledges": [
        "integration primary_cut_off",
        "fence each_kind_of_work_is_refused_and_leaves_nothing"],
    "M7: writes stop until a declaration": [
        "integration declared_policy_promotes_nobody_by_itself"],
    "M7: an automatic failover loses nothing": ["integration node_powered_off"],
    "M8, M12: Pgpool-II and its logins": ["gateway logins_reads_and_writes_go_where_they_belong"],
    "M9: the gateway waits": [
        "gateway a_gateway_waits_for_the_primary_and_starts_as_the_agents_say"],
    "M10, M13: Pgpool-II and HAProxy follow": [
        "gateway writes_follow_the_primary_wherever_it_goes"],
    "M11: Pgpool's own tools": ["gateway our_pcp_says_what_pgpools_own_tools_say"],
    "M14: access rules": [
        "settings wrong_lines_are_refused_and_right_ones_cannot_touch_hawsers_roles"],
    "S2: no commit is given up without consent": [
        "integration an_edited_file_is_no_consent_and_a_repeated_declaration_is_one"],
    "S3: fresh reads": ["integration reads_on_a_standby_see_every_acknowledged_commit"],
    "S4: the answers of a direct session": ["gateway each_port_answers_as_a_direct_session_does"],
    "S5: no disk fills": ["rejoin a_forgotten_slot_is_given_up_before_the_disk_is_full"],
    "S6: one statement fails alone": ["accidents a_statement_that_does_not_fit_fails_alone"],
    "backup and restore": ["backup a_dropped_table_is_restored_across_a_failover"],
}
# ./test ci: what protects most for its time.
IN_CI = {
    "safe defaults": ["integration three_machines_with_only_their_addresses_lose_no_commit"],
    "failover after a crash": ["integration a_killed_postmaster_loses_nothing"],
    "failover after the agent's death": ["integration agent_killed"],
    "power cuts that lose what was not synced": [
        "integration after_a_real_power_cut_a_lone_member_has_its_commits_and_can_be_forced"],
    "failover inside a record": ["rejoin a_failover_inside_a_record_loses_no_later_commit",
                                 "rejoin a_standby_with_a_gap_at_the_fork_confirms_no_commit"],
    "a standby that has lost WAL": [
        "rejoin a_standby_that_lost_confirmed_wal_waits_for_the_primary"],
    "the emergency command": ["integration the_last_standby_takes_writes_until_quorum_returns"],
    "a repeated declaration": [
        "integration a_declaration_that_has_taken_effect_is_repeated_in_vain"],
    "the firewall": ["findings the_firewall_closes_only_hawsers_ports_and_only_to_strangers"],
    "TLS by default": ["gateway clear_text_needs_an_exemption_at_every_port"],
    "the scrub": ["rejoin a_scrub_reads_the_disk_and_leaves_the_cache_alone"],
    "failover after a freeze": ["integration agent_frozen"],
    "failover from a hung server": ["integration postmaster_stopped"],
    "a full standby": ["accidents a_full_standby_stays_down_and_votes",
                       "accidents a_spare_standby_fails_only_the_statement_that_fills_its_disk",
                       "accidents temporary_and_unlogged_tables_need_no_space_on_standbys"],
    "failover from a full disk": ["integration disk_full"],
    "an orderly stop ahead of the standby": [
        "integration a_standby_without_the_end_of_an_orderly_stop_waits_for_the_primary"],
    "unlogged tables": ["rejoin unlogged_tables_keep_their_rows_and_their_schema_in_a_switchover"],
    "restart of the whole cluster": ["integration the_whole_cluster_restarts"],
    "replacing a member": ["integration a_lost_state_directory_is_replaced"],
    "no second cluster": ["integration empty_nodes_wait_for_the_cluster_that_they_have_had"],
    "the fence": ["fence no_ack_after_expiry_when_the_agent_is_stopped",
                  "fence a_cancelled_wait_for_a_standby_is_not_acknowledged"],
    "the short lease": ["fence sessions_wait_through_a_short_lapse"],
    "a primary that has lost WAL": [
        "rejoin a_primary_that_lost_the_end_of_its_wal_fetches_it_before_it_writes"],
    "damaged data": [
        "rejoin a_damaged_standby_is_named_gets_no_reads_and_does_not_take_over"],
    "diverged commits": [
        "rejoin lost_commits_are_counted_shown_and_kept_until_they_are_discarded"],
    "replication slots": [
        "rejoin slots_outlive_a_switchover",
        "rejoin slots_that_nobody_reads_survive_a_switchover_a_reboot_and_a_failover"],
    "the agent's catalog writes": [
        "settings a_script_can_change_the_roles_and_databases_that_the_agent_corrects"],
    "settings": ["settings a_change_reaches_every_server_by_reload",
                 "settings a_span_with_a_mistaken_unit_gets_a_warning_wherever_it_is_typed"],
    "ALTER SYSTEM": ["settings alter_system_set_is_refused_with_a_command_that_does_the_same"],
    "settings that fit together": [
        "settings an_import_leaves_the_stock_sizes_out_of_a_new_installation"],
    "Pgpool-II and HAProxy": ["gateway every_role_logs_in_through_pgpool_until_it_is_locked",
                              "gateway a_client_that_leaves_pgpool_at_any_point_frees_its_locks"],
    "a login at Pgpool-II is a login at PostgreSQL": [
        "gateway role_changes_and_logins_give_the_servers_verdicts_at_pgpool",
        "gateway no_pooled_connection_outlives_a_change_of_its_role",
        "gateway libpq_logs_in_at_pgpool_with_any_password_and_binds_the_channel",
        "gateway pool_hba_and_pool_passwd_hold_beside_scram_for_all"],
    "sessions pass Pgpool-II by": ["gateway seeded_conversations_get_a_direct_sessions_answers",
                                   "gateway with_balancing_a_failed_commit_is_never_a_success",
                                   "gateway newer_clients_log_in_at_pgpool"],
    "planned work at Pgpool-II": ["gateway a_switchover_ends_sessions_between_their_transactions"],
    "a failover at Pgpool-II": [
        "gateway logins_wait_through_a_failover_that_replaces_no_idle_process",
        "gateway all_reports_of_pgpool_name_the_real_server",
        "gateway pcp_commands_change_the_table_as_they_change_pgpools_own",
        "gateway wrong_pcp_messages_change_nothing"],
    "a pooled connection and a limit": [
        "gateway one_client_passes_a_limit_of_one_whichever_gateway_it_has_used_before"],
    "the activity of any text": ["findings no_statement_and_no_name_hides_another"],
    "users' texts in a dump": ["backup a_dump_keeps_texts_that_look_like_advice"],
    "a reused connection": [
        "gateway seeded_pairs_of_sessions_find_nothing_of_each_other",
        "gateway only_state_that_outlasts_the_reset_costs_the_pooled_connection",
        "gateway the_next_client_gets_the_settings_that_its_role_has_now"],
    "a session whose client is gone": [
        "gateway sessions_of_a_lost_machine_or_a_killed_client_end_and_no_others"],
    "fresh reads without a primary": [
        "integration without_a_primary_a_fresh_read_fails_and_any_other_goes_on"],
    "a session whose server is gone": [
        "gateway sessions_get_an_error_when_the_servers_machine_is_lost"],
    "a backup with a damaged page": [
        "backup a_backup_with_a_damaged_page_is_restored_with_a_warning"],
    "the read port": ["gateway the_read_port_spreads_whole_sessions_behind_the_same_door"],
    "cancel requests behind one address": ["gateway a_cancel_request_works_at_either_gateway"],
    "PgBouncer": ["gateway pgbouncer_lets_in_the_roles_that_postgresql_would",
                  "gateway pgbouncer_lets_writers_wait_through_a_failover",
                  "gateway switchovers_cost_no_error"],
    "a table from the backups": ["backup a_dropped_table_comes_back_as_the_manual_says"],
    "one database from the backups": ["backup one_database_opens_where_all_do_not_fit"],
    "one database is set back": ["backup a_bad_migration_is_undone_in_one_database",
                                 "backup seeded_schemas_come_back_as_with_pg_restore"],
    "an application's life": [
        "backup another_servers_dump_is_loaded_however_it_was_saved",
        "backup extensions_and_a_locale_are_added_later",
        "backup a_removed_application_loses_its_data_only_on_request",
        "settings a_database_comes_back_as_private_as_it_was_and_with_its_extensions"],
    "major upgrade": ["upgrade three_members_are_upgraded_under_a_writer"],
    "second site": ["site sites_change_roles"],
    "the gateway of a second site": [
        "gateway the_gateway_of_a_standby_cluster_is_well_until_it_is_lost"],
    "API": ["api patronis_steps_for_a_primary_and_a_replica",
            "api pages_and_metrics_agree_with_sql",
            "api passwords_and_certificates_give_their_role_and_no_more"],
    "hooks and the webhook": [
        "events a_switchover_is_announced_once_although_receivers_fail_hang_and_flood"],
    "findings and notifications": [
        "findings no_agent_is_green_without_a_gateway_or_while_writes_are_refused",
        "findings a_url_with_an_unused_part_works_and_fails_only_the_test_message"],
    "rotation of secrets": ["security all_secrets_are_rotated_under_a_writer"],
    "status page": ["ui a_switchover_is_made_by_keyboard_and_shown_live",
                    "ui a_silent_agent_is_never_shown_as_fine",
                    "ui only_the_browser_with_the_link_gets_an_answer"],
    "consent at a terminal": ["api at_a_terminal_a_deed_waits_for_a_yes"],
    "a hook's veto": ["events after_a_veto_another_member_takes_over"],
    "commands under sanitizers": ["sanitized routine_commands_work_on_a_new_installation",
                                  "sanitized routine_commands_work_on_a_swarm"],
    "restore drill": [
        "backup a_drill_leaves_a_younger_tablespace_and_the_paths_of_settings_alone"],
    # These need no server, but so much processor time that a plain ./test leaves them to CI.
    "the slowest unit tests": ["unit test_settings_survive", "unit test_pg_mile"],
    "the slowest fuzzing corpora": ["fuzz replay_core", "fuzz replay_raft_disk",
                                    "fuzz replay_peer_identity"],
    "the slowest checks of deploy/hawser": [
        "deploy every_honest_mistake_is_reported_with_its_line",
        "deploy a_stack_of_another_version_is_refused_or_told_about",
        "deploy each_command_has_help_with_its_options_and_an_example"],
}
# Entries about S1 to S5 in each suite's file `breaks`, whose scenario must stay in CI.
BREAKS_IN_CI = {
    "api": ["never-asks"],
    "backup": ["target-ignored", "drill-unconfined"],
    "events": ["veto-ignored"],
    "fence": ["cancelled-wait", "cancelled-prepared"],
    "gateway": ["cancel-in-tls", "pipeline-runs-on"],
    "integration": ["founds-for-itself", "handover-at-once", "nothing-fences", "lease-too-long",
                    "outlives-its-agent", "read-does-not-wait", "read-takes-old-answer"],
    "ui": ["never-stale"],
}

# The suites that dev/suites.py marks run in a Debian 13, except for these files, whose tests
# need this machine's git or micromamba.
FILES_ON_THIS_MACHINE = {"cases_source", "cases_s3"}
# Tests of other suites that run in the Debian 13.
ON_DEBIAN_13 = {
    "rejoin a_connected_standby_holds_back_a_failover_slot_within_its_bound",
    "rejoin a_standby_gives_up_its_copy_of_a_slot_for_failover",
    "rejoin a_slot_for_failover_is_at_risk_until_the_standby_can_use_its_copy",
    "rejoin a_restart_of_the_declared_primary_loses_no_slot_for_failover",
    "rejoin a_subscriber_goes_on_after_switchover_and_failover",
    "rejoin a_slot_that_a_reboot_would_lose_is_a_warning_whose_advice_saves_it",
    "rejoin a_new_installation_converts_every_slot_and_warns_of_missing_copies",
    "rejoin slots_that_nobody_reads_survive_a_switchover_a_reboot_and_a_failover",
    "rejoin a_slot_from_before_the_setting_is_copied_where_its_reader_has_stopped",
    "rejoin a_two_phase_slot_delivers_the_same_on_the_next_primary",
    "rejoin a_switchover_does_not_wait_for_a_reader_that_confirms_nothing",
    "rejoin no_reader_gets_a_change_that_a_failover_can_lose",
    "settings common_extensions_work_after_a_failover",
    "debian-13 test_it_has_the_versions_of_the_default_image",
}
