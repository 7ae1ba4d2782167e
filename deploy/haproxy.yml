# HAProxy in the place of Pgpool-II: port 5000 writes, port 5001 reads. It knows no passwords and asks
# the agents over HTTP. deploy/hawser makes haproxy.rendered.cfg of haproxy.cfg and the members.
#   deploy/hawser deploy --gateway haproxy
version: "3.8"

services:
  pgpool:
    deploy:
      replicas: 0

  haproxy:
    image: ${HAWSER_HAPROXY_IMAGE:-haproxy:2.6}
    configs:
      - source: haproxy
        target: /usr/local/etc/haproxy/haproxy.cfg
    ports:
      - {target: 5000, published: "${HAPROXY_WRITE_PORT:-5000}", mode: "${PGPOOL_PUBLISH_MODE:-ingress}"}
      - {target: 5001, published: "${HAPROXY_READ_PORT:-5001}", mode: "${PGPOOL_PUBLISH_MODE:-ingress}"}
    deploy:
      labels: {hawser.stack: "2"}
      restart_policy: {condition: any, delay: 2s}
      update_config: {parallelism: 1, order: stop-first, delay: 5s, failure_action: pause}

configs:
  # A config cannot change; the sum of its content in the name makes a new one of each content.
  haproxy:
    name: ${STACK}_haproxy_${HAPROXY_CFG_SUM:?deploy/hawser sets it}
    file: ${HAPROXY_CFG:?deploy/hawser sets it}
