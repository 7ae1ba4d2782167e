# The traits of Pigsty's file: keys that Patroni does not know, sizes of a large machine, its own
# certificates and extensions, and more to leave out than one refusal has room for.
name: ledger-1
etcd3: {hosts: '192.0.2.7:2379', password: hUsH}
restapi:
  authentication: {username: admin, password: hUsH}
watchdog: {mode: off}
tags: {clonefrom: true, spec: large}
bootstrap:
  method: initdb
  users:
    monitor: {password: hUsH}
  pg_hba:
  - host replication all 0.0.0.0/0 scram-sha-256
  dcs:
    ttl: 90
    primary_start_timeout: 30
    primary_stop_timeout: 30
    maximum_lag_on_failover: 0
    maximum_lag_on_syncnode: -1
    member_slots_ttl: 45min
    synchronous_mode: true
    synchronous_mode_strict: true
    failsafe_mode: true
    pg_cluster: ledger
    pg_shard: ledger
    pg_group: 0
    pg_version: 14
    slots:
    postgresql:
      parameters:
        shared_buffers: 4000GB            # a quarter of the memory
        max_wal_size: 900TB
        track_commit_timestamp: on
        hash_mem_multiplier: 4.0
        ssl: on
        ssl_ca_file: /srv/pki/root.crt
        ssl_cert_file: /srv/pki/ledger.crt
        promote_trigger_file: go.signal
        archive_command: 'pgbackrest --stanza=ledger archive-push %p'
        max_standby_streaming_delay: 2min
        wal_receiver_timeout: 45s
        shared_preload_libraries: 'not_in_this_image, pg_stat_statements'
        pg_stat_statements.track: all
        not_in_this_image.telemetry: off
postgresql:
  parameters:
