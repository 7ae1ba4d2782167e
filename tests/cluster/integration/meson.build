# Real PostgreSQL on loopback addresses. `meson test -C build --suite integration`.
integration_tests = {
  'postgres': [pg_dep],
  'postgres_copy': [pg_dep],
  'postgres_dirs': [pg_dep],
  'postgres_faults': [pg_dep, lease_dep],
  'postgres_pulse': [pg_dep, lease_dep],
  'postgres_rewind': [pg_dep],
  'postgres_sessions': [pg_dep],
  'postgres_settings': [pg_dep],
  'postgres_steps': [pg_dep, declare_dependency(link_args: '-Wl,--wrap=fsync,--wrap=rename,'
    + '--wrap=renameat,--wrap=rmdir,--wrap=symlink,--wrap=mkdir,--wrap=unlinkat,--wrap=fork')],
  'postgres_swap': [pg_dep, declare_dependency(link_args: '-Wl,--wrap=unlinkat')],
  'postgres_timelines': [pg_dep],
}
integration_env = environment({'CMOCKA_MESSAGE_OUTPUT': 'TAP', 'HAGUARD': haguard.full_path(),
  'HABACKUP': habackup.full_path(),
  'AS_SHIPPED': meson.project_source_root() / 'dev/lab/as-shipped'})
integration_depends = [haguard, habackup]
foreach major, module : ha_fence_modules
  # The newest server that is here, as an agent finds it.
  if import('fs').exists('/usr/lib/postgresql' / major / 'bin/postgres')
    integration_env.set('HA_FENCE', module.full_path())
  endif
  integration_depends += module
endforeach
foreach name, deps : integration_tests
  exe = executable('test_' + name, 'test_' + name + '.c', 'pg_fixture.c',
    dependencies: deps + [cmocka], include_directories: root_inc)
  test(name, exe, suite: 'integration', protocol: 'tap', timeout: 600, is_parallel: false,
    env: integration_env, depends: integration_depends)
endforeach
