# For test_fence.py, which drives a real PostgreSQL.
executable('lease_stub', 'lease_stub.c', dependencies: lease_dep)
executable('ackload', 'ackload.c', dependencies: [libpq, threads])
