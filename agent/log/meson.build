log_sources = files(
  'log.c',
  'log_format.c',
  'log_recent.c',
)
