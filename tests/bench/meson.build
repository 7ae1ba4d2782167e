# What TLS costs a lease request and its grant; the other benchmarks are scripts.
executable('lease_tls', 'lease_tls.c', dependencies: [base_dep, core_dep, net_dep])
executable('renewals', 'renewals.c', include_directories: root_inc, dependencies: base_dep)
