# PgBouncer as a gateway: docs/guide/connections.md. `deploy/hawser deploy --gateway pgbouncer` (or `both`) adds
# this file to stack.yml.
version: "3.8"

services:
  pgbouncer:
    image: ${HAWSER_PGBOUNCER_IMAGE:-hawser-pgbouncer}
    # The gateways use these names to forward cancel requests to each other.
    hostname: "pgbouncer-{{.Task.Slot}}"
    environment:
      # dev/variables makes this from agent/config/variables.def.
      PRIMARY_IP: ${MEMBERS_PRIMARY_IP:?deploy/hawser sets it}
      REPLICAS_IP: ${MEMBERS_REPLICAS_IP:-}
      READER_IPS: ${READER_IPS:-}
      HA_CLUSTER_ID: ${HA_CLUSTER_ID:-}
      PORT_DATABASE: ${PORT_DATABASE:-5432}
      HA_CLIENT_TLS: ${HA_CLIENT_TLS:-}
      HA_POOLER_SECRET_FILE: /run/secrets/pooler_secret
      HA_HTTP_PORT: ${HA_HTTP_PORT:-8008}
      TZ: ${TZ:-Etc/UTC}
      HA_GATEWAY_NAMES: pgbouncer,tasks.pgbouncer,${STACK:-hawser}_pgbouncer,${HA_GATEWAY_NAMES:-}
      HA_WAIT_MS: ${HA_WAIT_MS:-}
      PGBOUNCER_PORT: ${PGBOUNCER_PORT:-6432}
      PGBOUNCER_READ_PORT: ${PGBOUNCER_READ_PORT:-6433}
      PGBOUNCER_SESSION_PORT: ${PGBOUNCER_SESSION_PORT:-6434}
      PGBOUNCER_PEERS: ${PGBOUNCER_PEERS:-pgbouncer-1,pgbouncer-2,pgbouncer-3,pgbouncer-4,pgbouncer-5,pgbouncer-6,pgbouncer-7,pgbouncer-8}
      PGBOUNCER_CONF: ${PGBOUNCER_CONF:-}
      PGBOUNCER_DRAIN_MS: ${PGBOUNCER_DRAIN_MS:-}
      HAPOOL_PRELOAD: ${HAPOOL_PRELOAD:-}
    secrets:
      - {source: pooler_secret, target: pooler_secret, mode: 0400}
    # hapool makes its directory and becomes postgres; tini signals it. Docker's seccomp profile
    # allows pidfd_getfd only with SYS_PTRACE, and hapool drops connections to a lost server with it.
    # PgBouncer itself has no capability.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, KILL, SETGID, SETUID, SYS_PTRACE]
    read_only: true
    # Keeps the TLS key and the login credentials off the disk.
    volumes:
      - {type: tmpfs, target: /run/hapool, tmpfs: {size: 4194304}}
    ports:
      - target: ${PGBOUNCER_PORT:-6432}
        published: ${PGBOUNCER_PORT:-6432}
        mode: ${PGBOUNCER_PUBLISH_MODE:-ingress}
      - target: ${PGBOUNCER_READ_PORT:-6433}
        published: ${PGBOUNCER_READ_PORT:-6433}
        mode: ${PGBOUNCER_PUBLISH_MODE:-ingress}
    # Must be longer than twice the largest allowed PGBOUNCER_DRAIN_MS.
    stop_grace_period: 130s
    deploy:
      replicas: ${PGBOUNCER_REPLICAS:-2}
      labels: {hawser.stack: "2"}
      endpoint_mode: ${PGBOUNCER_ENDPOINT_MODE:-vip}
      restart_policy: {condition: any, delay: 2s}
      update_config: &update {parallelism: 1, order: start-first, delay: 5s, failure_action: pause}
      rollback_config: *update
