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

# What hactl needs to sign its requests: OpenSSL only.
net_auth_lib = static_library('net_auth',
  'requests/http_access.c',
  'requests/http_auth.c',
  'secrets/key.c',
  'secrets/pooler_login.c',
  'secrets/secret_derive.c',
  'secrets/secret_strength.c',
  'secrets/secret_text.c',
  'secrets/secrets.c',
  include_directories: root_inc,
  dependencies: [system_dep, openssl])
net_auth_dep = declare_dependency(link_with: net_auth_lib, include_directories: root_inc,
  dependencies: [system_dep, openssl])
