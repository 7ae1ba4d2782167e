base_lib = static_library('base',
  'codec.c',
  'crc32c.c',
  'err.c',
  'label.c',
  'level.c',
  'lsn.c',
  'names.c',
  'require.c',
  'text.c',
  include_directories: root_inc)
base_dep = declare_dependency(link_with: base_lib, include_directories: root_inc)
