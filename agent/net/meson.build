# llhttp: a package where there is one; else the source that Debian ships in node-llhttp.
llhttp_dep = dependency('libllhttp', required: false)
if not llhttp_dep.found()
  llhttp_inc = include_directories('/usr/share/include/llhttp', is_system: true)
  llhttp_lib = static_library('llhttp',
    '/usr/share/llhttp/api.c',
    '/usr/share/llhttp/http.c',
    '/usr/share/llhttp/llhttp.c',
    include_directories: llhttp_inc,
    c_args: ['-w'],
    override_options: ['werror=false', 'warning_level=0'])
  llhttp_dep = declare_dependency(link_with: llhttp_lib, include_directories: llhttp_inc)
endif

net_lib = static_library('net',
  'http/http.c',
  'http/http_conn.c',
  'http/http_crowd.c',
  'http/http_demands.c',
  'http/http_head.c',
  'http/http_log.c',
  'http/http_login.c',
  'http/http_parser.c',
  'http/http_query.c',
  'http/http_tls.c',
  'http/liveness.c',
  'peer/peer.c',
  'peer/peer_calls.c',
  'peer/peer_conn.c',
  'peer/peer_frame.c',
  'peer/peer_log.c',
  'peer/peer_proof.c',
  'peer/peer_tls.c',
  'socket/door.c',
  'socket/listen.c',
  # Strangers' bytes come here: a forgotten initialiser must not show them the stack.
  c_args: cc.get_supported_arguments('-ftrivial-auto-var-init=zero'),
  include_directories: root_inc,
  dependencies: [base_dep, url_dep, uv, net_auth_dep, trust_dep, llhttp_dep])
net_dep = declare_dependency(link_with: net_lib, include_directories: root_inc,
  dependencies: [base_dep, url_dep, uv, net_auth_dep, trust_dep])
