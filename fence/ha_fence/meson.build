# One module per installed server that has its headers: ha_fence_15.so. It is loaded by its path
# (shared_preload_libraries takes one), so it need not lie in the server's own directory.
module_sources = files(
  'ha_fence.c',
  'access/admission.c', 'access/clear_text.c', 'access/protected_rows.c',
  'access/databases.c', 'access/logins.c', 'access/members.c',
  'access/quota.c', 'access/read_only.c', 'access/refusals.c', 'access/replicator.c',
  'activity/pressure.c', 'activity/private_log.c', 'activity/query_texts.c', 'activity/statistics.c',
  'catalog/catalog_locks.c', 'catalog/lookup_grant.c',
  'gateway/described.c', 'gateway/kept_settings.c', 'gateway/leftovers.c', 'gateway/outdated.c',
  'gateway/pooled.c', 'gateway/pooling.c', 'gateway/resting.c',
  'health/canary.c', 'health/hints.c', 'health/notes.c', 'health/obstacles.c', 'health/room.c',
  'health/room_files.c', 'health/room_statements.c', 'health/room_wal.c', 'health/tablespaces.c',
  'lease/commit.c', 'lease/gate.c', 'lease/output.c', 'lease/standbys.c', 'lease/worker.c',
  'process/imports.c', 'process/process.c', 'process/ticks.c', 'process/vanished.c',
  'replication/failover_slots.c', 'replication/idle_slots.c', 'replication/senders.c',
  'replication/slot_copies.c', 'replication/slot_record.c', 'replication/subscriptions.c',
  'replication/unlogged.c',
  'settings/owned.c', 'settings/settings.c',
  'standby/asker.c', 'standby/fresh.c', 'standby/input.c', 'standby/messages.c', 'standby/newest.c',
  'standby/replay.c',
  'status/changes.c', 'status/pulse.c', 'status/sessions.c',
  '../room_rule.c',
)
ha_fence_modules = {}

# The server's headers do not pass our warnings; these are the ones that they do.
module_c_args = cc.get_supported_arguments('-Wno-pedantic', '-Wno-conversion',
  '-Wno-sign-conversion', '-Wno-cast-qual', '-Wno-cast-align', '-Wno-switch-enum', '-Wno-shadow',
  '-Wno-undef', '-Wno-duplicated-branches', '-Wno-declaration-after-statement',
  '-Wno-null-dereference', '-Wno-vla', '-Wno-unused-parameter', '-Wno-sign-compare')

foreach pg_config : run_command('sh', '-c',
    'ls -d /usr/lib/postgresql/*/bin/pg_config 2>/dev/null || true', check: true).stdout().split(
    ) + get_option('pg_config')
  pg_include = run_command(pg_config, '--includedir-server', check: true).stdout().strip()
  libpq_include = run_command(pg_config, '--includedir', check: true).stdout().strip()
  major = run_command(pg_config, '--version', check: true).stdout().split()[1].substring(0, 2)
  if not import('fs').exists(pg_include / 'postgres.h')
    message('ha_fence: no headers of PostgreSQL @0@, skipped'.format(major))
    continue
  endif
  name = 'ha_fence_' + major
  install_dir = get_option('prefix') / get_option('libdir') / 'hawser'
  module = shared_module(name, module_sources, lease_view_sources, tcp_silence_source,
    name_prefix: '',
    c_args: ['-isystem', pg_include, '-idirafter', libpq_include, '-fno-plt', module_c_args],
    link_args: '-Wl,-Bsymbolic-functions',
    include_directories: root_inc,
    override_options: ['c_std=gnu11', 'b_sanitize=none', 'b_coverage=false'],
    install: true, install_dir: install_dir)
  ha_fence_modules += {major: module}
  fence_messages_dep = declare_dependency(sources: files('standby/messages.c'), # for its fuzzer
    compile_args: ['-std=gnu11', '-isystem' + pg_include, module_c_args])

  pg_extension = run_command(pg_config, '--sharedir', check: true).stdout().strip() / 'extension'
  # Nothing goes outside the prefix. The fence works without these files: docs/install/source.md.
  if not pg_extension.startswith(get_option('prefix') / '')
    pg_extension = get_option('datadir') / 'hawser' / 'extension' / major
  endif
  control = configure_file(input: 'ha_fence.control.in', output: name + '.control',
    configuration: {'MODULE_PATHNAME': install_dir / name + '.so'})
  install_data(control, rename: 'ha_fence.control', install_dir: pg_extension)
  install_data('ha_fence--1.0.sql', install_dir: pg_extension)
endforeach
