# One module per installed server that has its headers: ha_fence_15.so. It is loaded by its path
# (shared_preload_libraries takes one), so it need not lie in the server's own directory.
module_sources = files('canary.c', 'changes.c', 'commit.c', 'gate.c', 'ha_fence.c', 'logins.c',
  'obstacles.c', 'outdated.c', 'output.c', 'owned.c', 'process.c', 'pulse.c', 'replay.c', 'replicator.c',
  'standbys.c', 'subscriptions.c', 'settings.c', 'pooled.c', 'worker.c', 'asker.c', 'fresh.c', 'input.c', 'messages.c',
  'newest.c', 'idle_slots.c', 'notes.c', 'admission.c', 'refusals.c', 'pooling.c', 'kept_settings.c',
  'databases.c', 'quota.c', 'resting.c', 'members.c', 'failover_slots.c', 'read_only.c',
  'leftovers.c', 'ticks.c', 'vanished.c',
  'described.c', 'hints.c', 'senders.c', 'imports.c', 'room.c', 'room_files.c',
  'pressure.c', 'statistics.c', 'query_texts.c',
  'slot_copies.c', 'slot_record.c',
  'catalog_locks.c', 'lookup_grant.c',
  'room_statements.c', 'room_wal.c', 'sessions.c', 'tablespaces.c', '../room_rule.c')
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
  fence_messages_dep = declare_dependency(sources: files('messages.c'), # for its fuzzer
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
