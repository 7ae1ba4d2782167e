# The API, hactl and hapool read values with it, too.
variable_dep = declare_dependency(
  link_with: static_library('variable', 'spelling.c', 'variable.c', dependencies: base_dep))

config_sources = files(
  'config.c',
  'config_backup.c',
  'config_env.c',
  'config_find.c',
  'config_level.c',
  'config_live.c',
  'config_members.c',
  'config_passed.c',
  'config_secret.c',
  'config_site.c',
  'config_tags.c',
  'config_tls.c',
  'config_value.c',
)
