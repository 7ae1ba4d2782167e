# Pgpool-II over PCP. The wire alone is also what hapool speaks.
pcp_wire_lib = static_library('pcp_wire', 'pcp_facts.c', 'pcp_wire.c',
  include_directories: root_inc, dependencies: [base_dep, openssl])
pcp_wire_dep = declare_dependency(link_with: pcp_wire_lib, include_directories: root_inc,
  dependencies: [base_dep, openssl])

pcp_lib = static_library('pcp',
  'gateway.c',
  'pcp.c',
  include_directories: root_inc, dependencies: [core_dep, pcp_wire_dep, system_dep, uv])
pcp_dep = declare_dependency(link_with: pcp_lib, include_directories: root_inc,
  dependencies: [core_dep, pcp_wire_dep, system_dep, uv])
