# What the cluster agreed on: pure, libc only. Includes nothing of the durable half.
store_lib = static_library('store',
  'admission.c',
  'apply.c',
  'apply_check.c',
  'apply_declare.c',
  'apply_history.c',
  'apply_level.c',
  'apply_recover.c',
  'command.c',
  'declaration_codec.c',
  'snapshot.c',
  'state.c',
  'state_check.c',
  'sync.c',
  dependencies: base_dep)
store_dep = declare_dependency(link_with: store_lib, dependencies: base_dep)

# What a member must not forget: files, through the table of fs.h.
store_disk_lib = static_library('store_disk',
  'durable.c',
  'form.c',
  'fs_posix.c',
  'fs_replace.c',
  'lock.c',
  'log.c',
  'log_file.c',
  'log_open.c',
  'log_record.c',
  'log_snapshot.c',
  'log_view.c',
  'log_vote.c',
  'slots.c',
  'state_cache.c',
  dependencies: store_dep)
store_disk_dep = declare_dependency(link_with: store_disk_lib, dependencies: store_dep)
