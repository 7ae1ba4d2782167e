base_lib = static_library('base',
  'codec.c',
  'command_name.c',
  'conf_line.c',
  'crc32c.c',
  'envfile.c',
  'err.c',
  'err_rest.c',
  'label.c',
  'level.c',
  'lsn.c',
  'names.c',
  'number.c',
  'path.c',
  'quote.c',
  'reason.c',
  'require.c',
  'text.c',
  'units.c',
  include_directories: root_inc)
base_dep = declare_dependency(link_with: base_lib, include_directories: root_inc)

# What needs the operating system, and so is not for the pure core.
tcp_silence_source = files('system/tcp_silence.c') # the PostgreSQL module has it too
tcp_watch_source = tcp_silence_source + files('system/tcp_watch.c') # and the poolers' libraries
system_lib = static_library('system',
  'system/address.c',
  'system/beat_timers.c',
  'system/clear_password.c',
  'system/clock.c',
  'system/conf_files.c',
  'system/notify.c',
  'system/proc.c',
  'system/program.c',
  'system/small_file.c',
  'system/span.c',
  tcp_watch_source,
  'system/timestamp.c',
  dependencies: base_dep)
system_dep = declare_dependency(link_with: system_lib, dependencies: base_dep)

# The only part that needs libcurl.
url_lib = static_library('url', 'system/sftp.c', 'system/url.c', dependencies: [base_dep, libcurl])
url_dep = declare_dependency(link_with: url_lib, dependencies: [base_dep, libcurl])

# The only part that needs libuv, and so is not for the tools.
offload_lib = static_library('offload', 'system/offload.c', dependencies: [base_dep, uv, threads])
offload_dep = declare_dependency(link_with: offload_lib, dependencies: [base_dep, uv, threads])
