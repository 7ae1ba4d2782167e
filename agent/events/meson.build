# What happens to the cluster, as events, and the programs that are notified of them.
events_lib = static_library('events',
  'cluster_event.c',
  'detector.c',
  'hook_files.c',
  'hook_run.c',
  'hooks.c',
  'notify/ledger.c',
  'notify/message.c',
  'notify/receiver.c',
  'notify/reply.c',
  'notify/request.c',
  'outage.c',
  'webhook.c',
  include_directories: root_inc,
  dependencies: [core_dep, audit_dep, pg_dep, url_dep, jansson, openssl])
events_dep = declare_dependency(link_with: events_lib, include_directories: root_inc,
  dependencies: [core_dep, audit_dep, pg_dep, url_dep, jansson, openssl])
