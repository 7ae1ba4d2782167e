# Mounts certificates from your own PKI from a directory on each node. deploy/hawser adds this file when
# HA_TLS_DIR is set, and skips the services that the stack does not have. See docs/guide/security.md.
#
# Docker secrets are not used, because a secret is the same on all nodes, and changing it restarts the task.
version: "3.8"

x-node: &node
  - {type: bind, source: "${HA_TLS_DIR}/node", target: /var/lib/hawser-tls, read_only: true}
x-gateway: &gateway
  - {type: bind, source: "${HA_TLS_DIR}/gateway", target: /var/lib/hawser-tls, read_only: true}
x-files: &files
  HA_TLS_CA_FILE: /var/lib/hawser-tls/ca.crt
  HA_TLS_CERT_FILE: /var/lib/hawser-tls/tls.crt
  HA_TLS_KEY_FILE: /var/lib/hawser-tls/tls.key

services:
  database:
    volumes: *node
    environment:
      <<: *files
      HA_TLS_POSTGRES_CERT_FILE: /var/lib/hawser-tls/postgres.crt
      HA_TLS_POSTGRES_KEY_FILE: /var/lib/hawser-tls/postgres.key
  witness: {volumes: *node, environment: *files}
  pgpool: {volumes: *gateway, environment: *files}
  pgbouncer: {volumes: *gateway, environment: *files}
