# The only code that includes <raft.h>: libraft's core over our own raft_io.
#
# raft_node_*: free of libuv, so that a simulator can run it over virtual time.
raft_node_lib = static_library('raft_node',
  'change.c',
  'configuration.c',
  'content.c',
  'election.c',
  'fsm.c',
  'guard.c',
  'io.c',
  'io_disk.c',
  'io_held.c',
  'io_load.c',
  'io_send.c',
  'message.c',
  'node.c',
  'offline.c',
  'poll.c',
  'propose.c',
  'report.c',
  'sender.c',
  'view.c',
  dependencies: [base_dep, store_disk_dep, raft_dep.partial_dependency(includes: true, compile_args: true)])
raft_node_dep = declare_dependency(link_with: raft_node_lib,
  dependencies: [base_dep, store_disk_dep, raft_dep])

consensus_lib = static_library('consensus',
  'consensus.c',
  'env_uv.c',
  dependencies: [raft_node_dep, net_dep, offload_dep])
consensus_dep = declare_dependency(link_with: consensus_lib,
  dependencies: [raft_node_dep, net_dep, offload_dep])
