pg_ask_lib = static_library('pg_ask', 'pg_ask.c', 'pg_crew.c', dependencies: [libpq, threads],
  include_directories: root_inc)
pg_ask_dep = declare_dependency(link_with: pg_ask_lib, dependencies: [libpq, threads],
  include_directories: root_inc)
writer = executable('writer', 'writer.c', dependencies: pg_ask_dep)
traffic = executable('traffic', 'traffic.c', dependencies: pg_ask_dep)
fake_member = executable('fake_member', 'fake_member.c', dependencies: [shell_dep, consensus_dep])

# What several tests share.
fs_mem_lib = static_library('fs_mem',
  'chance.c',
  'fs_mem.c',
  'fs_mem_node.c',
  dependencies: base_dep)
fs_mem_dep = declare_dependency(link_with: fs_mem_lib, dependencies: base_dep)

wal_writer_lib = static_library('wal_writer', 'wal_writer.c', dependencies: base_dep)
wal_writer_dep = declare_dependency(link_with: wal_writer_lib, dependencies: base_dep)

log_script_lib = static_library('log_script',
  'log_script.c',
  dependencies: store_disk_dep)
log_script_dep = declare_dependency(link_with: log_script_lib, dependencies: store_disk_dep)

raft_alone_lib = static_library('raft_alone', 'raft_alone.c',
  dependencies: [raft_node_dep, fs_mem_dep])
raft_alone_dep = declare_dependency(link_with: raft_alone_lib,
  dependencies: [raft_node_dep, fs_mem_dep])

raft_sim_lib = static_library('raft_sim',
  'raft_sim.c',
  'raft_sim_propose.c',
  'sim_events.c',
  dependencies: [raft_node_dep, fs_mem_dep])
raft_sim_dep = declare_dependency(link_with: raft_sim_lib,
  dependencies: [raft_node_dep, fs_mem_dep])

raft_process_lib = static_library('raft_process',
  'raft_process.c',
  'raft_process_child.c',
  dependencies: consensus_dep)
raft_process_dep = declare_dependency(link_with: raft_process_lib, dependencies: consensus_dep)

# The whole cluster on virtual time. tests/sim drives it by chance, corelab by hand.
sim_world_deps = [api_dep, core_dep, raft_node_dep, fs_mem_dep]
sim_world_lib = static_library('sim_world',
  'sim/agent.c',
  'sim/ailments.c',
  'sim/death.c',
  'sim/document.c',
  'sim/link.c',
  'sim/mile.c',
  'sim/network.c',
  'sim/oracle.c',
  'sim/oracle_commits.c',
  'sim/outdate.c',
  'sim/oracle_sync.c',
  'sim/oracle_words.c',
  'sim/poolers.c',
  'sim/postgres.c',
  'sim/scrub.c',
  'sim/unlogged.c',
  'sim/settings.c',
  'sim/sim.c',
  'sim/sync.c',
  'sim/upgrade.c',
  'sim/versions.c',
  'sim_events.c',
  dependencies: sim_world_deps)
sim_world_dep = declare_dependency(link_with: sim_world_lib, dependencies: sim_world_deps)

# The judge of consent depends on nothing of Hawser.
ledger_lib = static_library('ledger', 'ledger.c', include_directories: root_inc)

corelab_lib = static_library('corelab', 'corelab.c', dependencies: sim_world_dep)
corelab_dep = declare_dependency(link_with: corelab_lib, dependencies: sim_world_dep)
