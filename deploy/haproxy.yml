# Runs HAProxy instead of Pgpool-II. Port 5000 routes to the primary, and port 5001 to the standbys.
# HAProxy needs no passwords, and asks the agents over HTTPS which server is the primary.
# deploy/hawser creates its configuration from haproxy.cfg and the members' addresses:
#   deploy/hawser deploy --gateway haproxy
version: "3.8"

services:
  pgpool:
    deploy:
      replicas: 0

  haproxy:
    image: ${HAWSER_HAPROXY_IMAGE:-haproxy:2.6}
    # haproxy.cfg uses these to decide how long to wait for a primary that does not respond.
    environment:
      HA_FAILOVER: ${HA_FAILOVER:-}
      HA_LEASE_MS: ${HA_LEASE_MS:-}
      HA_SHORT_LEASE_MS: ${HA_SHORT_LEASE_MS:-}
    configs:
      - source: haproxy
        target: /usr/local/etc/haproxy/haproxy.cfg
      - source: haproxy_ca
        target: /usr/local/etc/haproxy/ca.crt
    cap_drop: [ALL]
    read_only: true
    # A client that does not acknowledge an answer is disconnected after 26 s, and frees its locks.
    sysctls:
      net.ipv4.tcp_retries2: 6
    ports:
      - {target: 5000, published: "${HAPROXY_WRITE_PORT:-5000}", mode: "${PGPOOL_PUBLISH_MODE:-ingress}"}
      - {target: 5001, published: "${HAPROXY_READ_PORT:-5001}", mode: "${PGPOOL_PUBLISH_MODE:-ingress}"}
    deploy:
      labels: {hawser.stack: "2"}
      restart_policy: {condition: any, delay: 2s}
      update_config: &gateway_update
        {parallelism: 1, order: "${GATEWAY_UPDATE_ORDER:-start-first}", delay: 5s, failure_action: pause}
      rollback_config: *gateway_update

configs:
  # A Docker config cannot be changed, so its name includes a checksum of its content.
  haproxy:
    name: ${STACK}_haproxy_${HAPROXY_CFG_SUM:?deploy/hawser sets it}
    file: ${HAPROXY_CFG:?deploy/hawser sets it}
  haproxy_ca:
    name: ${STACK}_haproxy_ca_${HAPROXY_CFG_SUM}
    file: ${HAPROXY_CA:?deploy/hawser sets it}
