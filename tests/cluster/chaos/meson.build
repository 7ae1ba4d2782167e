executable('client', 'client.c', dependencies: pg_ask_dep)
executable('wire', 'wire.c')
executable('judge', 'judge.c', link_with: ledger_lib, include_directories: root_inc)
