# How hactl and hapool speak to agents.
client_deps = [net_auth_dep, trust_dep, jansson, libcurl]
client_lib = static_library('client',
  'call.c',
  'call_tls.c',
  'greeting.c',
  include_directories: root_inc,
  dependencies: client_deps)
client_dep = declare_dependency(link_with: client_lib, include_directories: root_inc,
  dependencies: client_deps)
