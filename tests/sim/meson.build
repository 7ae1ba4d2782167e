# The whole cluster on virtual time, with faults that a seed chooses; tests/sim/run runs it.
sim = executable('sim', 'ailments.c', 'commits.c', 'deploys.c', 'draw.c', 'faults.c', 'lasting.c',
  'environments.c', 'listing.c', 'main.c', 'operator.c', 'owner.c', 'partial.c',
  'settings.c', 'site.c', 'sparse.c', 'tags.c', 'backups.c', 'duties.c',
  'schedules.c', 'drills.c', 'meddler.c', 'outsider.c', 'storage.c', link_with: ledger_lib,
  dependencies: [sim_world_dep, api_dep], include_directories: root_inc)
