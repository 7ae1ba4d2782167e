# Runs postgres_exporter on every database node, for PostgreSQL's own statistics. See docs/guide/monitoring.md.
#
# It is a separate stack, so that deploying or removing it never touches a database:
#   docker stack deploy -c deploy/monitoring.yml monitoring
version: "3.8"

services:
  exporter:
    image: hawser-exporter
    environment:
      DATA_SOURCE_URI: 127.0.0.1:${PORT_DATABASE:-5432}/postgres?sslmode=require
      DATA_SOURCE_USER: monitor
      DATA_SOURCE_PASS_FILE: /run/secrets/monitor_pass
    secrets:
      - {source: monitor_pass, target: monitor_pass, uid: "65534", mode: 0400}
    # In the host network, the exporter connects to that node's PostgreSQL, and listens on port 9187.
    # Hawser's firewall opens that port only to the addresses of `hawser firewall allow`.
    networks: [node]
    cap_drop: [ALL]
    read_only: true
    deploy:
      mode: global
      placement:
        constraints: ["node.labels.database != false"]
      restart_policy: {condition: any, delay: 2s}

networks:
  node: {external: true, name: host}

secrets:
  monitor_pass: {external: true}
