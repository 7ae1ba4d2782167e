# Readers (the module, the guardian) need libc only; the pen belongs to the agent.
lease_view_sources = files('lease_host.c', 'lease_view.c')
lease_lib = static_library('lease', lease_view_sources, 'lease_page.c', 'page_mark.c',
  'pulse_page.c', 'urgency.c', 'death_file.c', 'room_rule.c',
  include_directories: root_inc, dependencies: base_dep)
lease_dep = declare_dependency(link_with: lease_lib, include_directories: root_inc,
  dependencies: base_dep)

haguard = executable('haguard', 'guardian.c', 'death_file.c', 'death_send.c', 'proc_tree.c',
  'urgency.c', lease_view_sources,
  include_directories: root_inc, dependencies: system_dep, install: true,
  install_dir: get_option('libdir') / 'hawser')

hainit = executable('hainit', 'init.c', install: true,
  install_dir: get_option('libdir') / 'hawser')

subdir('ha_fence')
