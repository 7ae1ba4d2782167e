# What deploy/hawser runs from the database image.
hadeploy = executable('hadeploy',
  'compose.c', 'connections.c', 'env_py.c', 'facts.c', 'files.c', 'kept.c', 'main.c', 'members.c',
  'plan.c', 'policy.c', 'ports.c', 'python.c', 'receivers.c', 'tasks.c', 'text.c', 'values.c',
  install: true, install_dir: get_option('libdir') / 'hawser',
  dependencies: [shell_dep, hactl_dep, events_dep])
