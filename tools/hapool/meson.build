# The entry point of the gateway container.
hapool_lib = static_library('hapool_parts',
  'child.c',
  'config.c',
  'env.c',
  'fact.c',
  'out.c',
  'pgbouncer/aim.c',
  'pgbouncer/config.c',
  'pgbouncer/console.c',
  'pgbouncer/driver.c',
  'pgbouncer/drop.c',
  'pgbouncer/health.c',
  'pgbouncer/ini.c',
  'pgbouncer/pool.c',
  'pgpool/config.c',
  'pgpool/driver.c',
  'pgpool/follow.c',
  'pgpool/pcp.c',
  'pgpool/render.c',
  'reach.c',
  'settings.c',
  include_directories: root_inc,
  dependencies: [base_dep, gateway_plan_dep, pcp_wire_dep, net_auth_dep, jansson, libpq, openssl])
hapool_dep = declare_dependency(link_with: hapool_lib, include_directories: root_inc,
  dependencies: [base_dep, gateway_plan_dep, pcp_wire_dep, net_auth_dep, jansson, libpq, openssl])

executable('hapool', 'main.c', include_directories: root_inc, install: true,
  install_dir: get_option('sbindir'), dependencies: hapool_dep)
