# Each target is replayed over its seeds and its corpus with any compiler. tests/unit/fuzz/run
# fuzzes, in a tree that clang built with -fsanitize=fuzzer-no-link.
fuzz_lib = static_library('fuzz', 'scratch.c', 'story.c', 'vary.c', dependencies: store_dep,
  include_directories: root_inc)
log_files_lib = static_library('log_files', 'log_files.c',
  dependencies: [raft_node_dep, fs_mem_dep], include_directories: root_inc)
log_files_dep = declare_dependency(link_with: log_files_lib,
  dependencies: [raft_node_dep, fs_mem_dep])
# The linker takes from it only what a target needs, and so never main().
hadeploy_parts_dep = declare_dependency(dependencies: [shell_dep, hactl_dep, events_dep],
  link_with: static_library('hadeploy_parts',
    objects: hadeploy.extract_all_objects(recursive: false)))
fuzz_targets = {
  'access': [pg_dep],
  'agent_message': [core_dep],
  'api_request': [api_dep, audit_dep, corelab_dep],
  'apply': [store_dep],
  'backup': [api_dep, habackup_catalog_dep],
  'backup_cause': [habackup_catalog_dep],
  'backup_tally': [habackup_catalog_dep],
  'certificate': [trust_dep],
  'compose': [hadeploy_parts_dep],
  'core': [corelab_dep],
  'death': [lease_dep],
  'document': [store_dep],
  'document_edit': [api_dep, hactl_dep],
  'dump': [hactl_dep],
  'dump_grants': [hactl_dep],
  'dump_unpack': [hactl_dep],
  'durable': [store_disk_dep, fs_mem_dep],
  'hapool_listing': [hapool_dep],
  'hapool_voices': [hapool_dep],
  'hactl_answer': [hactl_dep],
  'hba_rule': [hactl_dep],
  'http_auth': [net_auth_dep],
  'http_parser': [net_dep],
  'log': [log_files_dep],
  'notify': [events_dep],
  'patroni': [api_dep],
  'pcp_wire': [pcp_wire_dep],
  'peer_frame': [net_dep],
  'peer_identity': [net_dep],
  'pgbouncer_preload': [base_dep, openssl, threads,
    declare_dependency(sources: pgbouncer_preload_sources)],
  'pgpool_login': [base_dep, openssl, threads, declare_dependency(
    sources: pgpool_pure_sources + pgpool_login_sources, compile_args: ['-Dexit=fuzz_exit'])],
  'pgpool_pcp': [base_dep, declare_dependency(sources: pgpool_pure_sources + pgpool_table_sources)],
  'pgpool_preload': [base_dep, openssl, threads, declare_dependency(sources: pgpool_preload_sources,
    compile_args: ['-Ddlsym=fuzz_dlsym', '-Dexit=fuzz_exit'])],
  'pgpool_session': [base_dep, openssl, declare_dependency(sources: pgpool_copy_sources,
    compile_args: ['-Dpoll=fuzz_poll', '-U_FORTIFY_SOURCE'])],
  'pool_hba': [hapool_dep],
  'pool_users': [hapool_dep],
  'pg_conf': [pg_dep],
  'pg_control': [pg_dep],
  'pg_history': [pg_dep],
  'pg_record': [pg_dep],
  'pg_wal_end': [pg_dep, wal_writer_dep],
  'pooler_word': [api_dep],
  'peer_proof': [net_dep],
  'pooler_settings': [hapool_dep],
  'pulse_page': [lease_dep],
  'raft_disk': [log_files_dep, raft_alone_dep],
  'raft_message': [raft_node_dep],
  'scram': [base_dep, openssl, declare_dependency(sources: pgpool_scram_sources)],
  'self_request': [shell_dep],
  'settings_import': [hactl_dep],
  'snapshot': [store_dep],
  'state_cache': [store_disk_dep, fs_mem_dep],
  'survey': [hadeploy_parts_dep,
    declare_dependency(link_args: '-Wl,--wrap=ask,--wrap=records_end')],
  'typed_time': [hactl_dep],
  'units': [variable_dep, base_dep],
}
if is_variable('fence_messages_dep')
  fuzz_targets += {'fence_messages': [base_dep, fence_messages_dep]}
endif
checksummed = ['durable', 'log', 'raft_disk', 'snapshot', 'state_cache']
can_fuzz = get_option('c_args').contains('-fsanitize=fuzzer-no-link')
foreach name, deps : fuzz_targets
  sources = ['fuzz_' + name + '.c']
  if name in checksummed
    sources += 'no_crc.c'
  endif
  exe = executable('replay_' + name, sources, 'replay.c',
    dependencies: deps, link_with: fuzz_lib, include_directories: root_inc)
  corpus = meson.current_source_dir() / 'corpus' / name + '.txt'
  # Filling the megabytes of a Raft node for each input would take three quarters of the time.
  test('fuzz_' + name, exe, args: [corpus], suite: 'fuzz', timeout: 120,
    env: name == 'raft_disk' ? ['MALLOC_PERTURB_=0'] : [])
  if can_fuzz
    executable('fuzz_' + name, sources, 'mutate.c', dependencies: deps,
      link_with: fuzz_lib, include_directories: root_inc, link_args: ['-fsanitize=fuzzer'])
  endif
endforeach
