# Certificates, for the agent and the tools: OpenSSL only.
trust_lib = static_library('trust',
  'authority.c',
  'files.c',
  'keeper.c',
  'material.c',
  'subject.c',
  include_directories: root_inc,
  dependencies: [base_dep, openssl])
trust_dep = declare_dependency(link_with: trust_lib, include_directories: root_inc,
  dependencies: [base_dep, openssl])
