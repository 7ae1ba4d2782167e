# What deploy/hawser runs from the database image.
hadeploy = executable('hadeploy',
  'connections.c', 'env_py.c', 'files.c', 'main.c', 'members.c', 'ports.c', 'python.c',
  'text.c', 'values.c',
  install: true, install_dir: get_option('libdir') / 'hawser', dependencies: [shell_dep, hactl_dep])
