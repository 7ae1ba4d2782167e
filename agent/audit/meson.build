# Who did what: the records, and their files.
audit_lib = static_library('audit',
  'record.c',
  'trail.c',
  include_directories: root_inc,
  dependencies: [store_disk_dep, jansson, threads])
audit_dep = declare_dependency(link_with: audit_lib, include_directories: root_inc,
  dependencies: [store_disk_dep, jansson, threads])
