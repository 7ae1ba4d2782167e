# The traits of Autobase's cluster, as `patronictl show-config` prints it: every switch spelled out,
# a placeholder for the archive, log files, and settings of older majors.
loop_wait: 10
master_start_timeout: 240
maximum_lag_on_failover: 1048576
postgresql:
  parameters:
    TimeZone: Europe/Madrid
    archive_command: cd .
    archive_mode: true
    auto_explain.log_analyze: true
    auto_explain.log_min_duration: 12s
    checkpoint_timeout: 20min
    jit: false
    log_directory: /var/log/databases
    log_rotation_size: 0
    logging_collector: true
    max_connections: 150
    password_encryption: scram-sha-256
    random_page_cost: 1.2
    shared_preload_libraries: pg_stat_statements, auto_explain
    stats_temp_directory: /var/lib/statistics
    unix_socket_directories: /run/postgresql
    wal_keep_size: 3GB
    wal_receiver_status_interval: 10s
  pg_ident:
  - staff kim analyst
  remove_data_directory_on_rewind_failure: false
  use_pg_rewind: false
retry_timeout: 10
slots:
  feed: {database: shop, plugin: pgoutput, type: logical}
synchronous_mode: false
synchronous_mode_strict: false
synchronous_node_count: 1
ttl: 30
