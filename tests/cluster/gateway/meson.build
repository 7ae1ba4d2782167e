# Run by the scenarios.
executable('pcp_ask', 'pcp_ask.c', dependencies: [pcp_dep], include_directories: root_inc)
