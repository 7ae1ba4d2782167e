# What the agent and PostgreSQL run for backups; pgBackRest is behind it.
habackup_catalog_lib = static_library('habackup_catalog',
  'backup/cause.c', 'backup/tally.c',
  'catalog/catalog.c', 'catalog/databases.c',
  'health/damage.c',
  'wal/commits.c',
  '../../agent/postgres/wal/pg_wal.c', '../../agent/postgres/wal/pg_wal_end.c',
  include_directories: root_inc, dependencies: [base_dep, store_dep, jansson])
habackup_catalog_dep = declare_dependency(link_with: habackup_catalog_lib,
  include_directories: root_inc, dependencies: [base_dep, store_dep, jansson])

habackup = executable('habackup',
  'main.c',
  'backup/backup.c', 'backup/driver.c', 'backup/inherit.c', 'backup/key.c', 'backup/option.c', 'backup/plain.c',
  'backup/progress.c', 'backup/repository.c', 'backup/retention.c', 'backup/trial.c',
  'bootstrap/apart.c', 'bootstrap/jobs.c', 'bootstrap/partial.c', 'bootstrap/reading.c', 'bootstrap/recovery.c',
  'bootstrap/restore.c', 'bootstrap/room.c', 'bootstrap/tablespace.c',
  'catalog/archive.c', 'catalog/check.c', 'catalog/clusters.c', 'catalog/descent.c',
  'catalog/earlier.c',
  'catalog/plan.c', 'catalog/timeline.c',
  'health/apps.c', 'health/drill.c',
  'process/confine.c', 'process/orphans.c', 'process/process.c',
  'sql/live.c', 'sql/session.c',
  'wal/cases.c', 'wal/copy.c', 'wal/diverged.c', 'wal/fork.c', 'wal/keep.c',
  '../../agent/postgres/datadir/pg_control.c',
  '../../agent/postgres/sql/pg_pins.c',
  include_directories: root_inc, install: true, install_dir: get_option('libdir') / 'hawser',
  dependencies: [habackup_catalog_dep, net_auth_dep, system_dep, url_dep, openssl,
    variable_dep, dependency('threads')])
