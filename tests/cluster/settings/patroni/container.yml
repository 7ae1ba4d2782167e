# The traits of Spilo's file: anchors, an old name of wal_level, a member's own parameters and
# rules, and libraries and scripts that only its image has.
scope: &cluster orders
kubernetes: {labels: {team: *cluster}}
bootstrap:
  post_init: /opt/image/first-roles.sh
  initdb: [data-checksums, {encoding: UTF8}]
  dcs:
    ttl: &lease 30
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failover: 50000000
    postgresql:
      use_slots: true
      use_pg_rewind: true
      parameters:
        wal_level: hot_standby
        hot_standby: 'on'
        wal_log_hints: 'on'
        wal_keep_segments: 12
        archive_mode: 'on'
        max_wal_senders: 5
        log_line_prefix: '%m [%p]: %u '
        tcp_keepalives_interval: *lease
        autovacuum_vacuum_scale_factor: 0.03
        work_mem: 5MB
postgresql:
  listen: '*:5432'
  authentication:
    superuser: {username: postgres, password: hUsH}
  callbacks: {on_role_change: /opt/image/relabel.sh}
  recovery_conf:
    restore_command: envdir /opt/image/env wal-g wal-fetch "%f" "%p"
  parameters:
    work_mem: 6MB
    archive_command: envdir /opt/image/env wal-g wal-push "%p"
    log_destination: csvlog
    log_directory: ../logs
    log_file_mode: '0640'
    ssl: 'on'
    ssl_key_file: /opt/image/tls.key
    shared_preload_libraries: bg_mon,pg_stat_statements,pg_auth_mon
    bg_mon.port: 8081
  pg_hba:
  - local     all         all                 trust
  - hostssl   all         +people  ::1/128    pam
  - hostssl   replication copier   all        md5
  - hostnossl all         all      all        reject
  - hostssl   all         all      all        md5
