# What the agent and PostgreSQL run for backups; pgBackRest is behind it.
habackup_catalog_lib = static_library('habackup_catalog', 'catalog.c', 'commits.c',
  '../../agent/postgres/wal/pg_wal.c', '../../agent/postgres/wal/pg_wal_end.c',
  include_directories: root_inc, dependencies: [base_dep, store_dep, jansson])
habackup_catalog_dep = declare_dependency(link_with: habackup_catalog_lib,
  include_directories: root_inc, dependencies: [base_dep, store_dep, jansson])

habackup = executable('habackup',
  'cases.c',
  'confine.c',
  'copy.c',
  'diverged.c',
  'driver.c',
  'fork.c',
  'keep.c',
  'key.c',
  'main.c',
  'option.c',
  'process.c',
  'progress.c',
  'recovery.c',
  'repository.c',
  'restore.c',
  'session.c',
  'tablespace.c',
  'timeline.c',
  '../../agent/postgres/sql/pg_pins.c',
  include_directories: root_inc, install: true, install_dir: get_option('libdir') / 'hawser',
  dependencies: [habackup_catalog_dep, net_auth_dep, system_dep, openssl])
