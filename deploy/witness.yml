# A witness is an agent that votes but has no database. It lets a cluster with two databases
# fail over when one of them fails. Put its node's address into WITNESS_IPS, and label it:
#   docker node update --label-add witness=true --label-add database=false NODE
version: "3.8"

services:
  witness:
    image: ${HAWSER_DATABASE_IMAGE:-hawser-database}
    hostname: "{{.Node.Hostname}}"
    environment:
      # dev/variables makes this from agent/config/variables.def.
      STACK: ${STACK:-}
      HA_SCOPE: ${HA_SCOPE:-}
      PRIMARY_IP: ${MEMBERS_PRIMARY_IP:?deploy/hawser sets it}
      REPLICAS_IP: ${MEMBERS_REPLICAS_IP:-}
      WITNESS_IPS: ${WITNESS_IPS:-}
      READER_IPS: ${READER_IPS:-}
      HA_CLUSTER_ID: ${HA_CLUSTER_ID:-}
      STANDBY_OF: ${STANDBY_OF:-}
      HA_OTHER_SITE: ${HA_OTHER_SITE:-}
      MY_NODE_HOSTNAME: "{{.Node.Hostname}}"
      PORT_DATABASE: ${PORT_DATABASE:-5432}
      HA_FAILOVER: ${HA_FAILOVER:-}
      HA_LEASE_MS: ${HA_LEASE_MS:-}
      HA_MAX_LAG: ${HA_MAX_LAG:-}
      HA_BOOT_GRACE_MS: ${HA_BOOT_GRACE_MS:-}
      HA_LEVEL_PAUSE_MS: ${HA_LEVEL_PAUSE_MS:-}
      HA_SYNC: ${HA_SYNC:-}
      HA_SYNC_COUNT: ${HA_SYNC_COUNT:-}
      HA_CLUSTER_SECRET_FILE: /run/secrets/ha_secret
      HA_OBSERVER_SECRET_FILE: /run/secrets/observer_secret
      HA_OPERATOR_SECRET_FILE: /run/secrets/operator_secret
      HA_BREAKGLASS_SECRET_FILE: /run/secrets/breakglass_secret
      HA_POOLER_SECRET_FILE: /run/secrets/pooler_secret
      HA_PEER_PORT: ${HA_PEER_PORT:-7420}
      HA_HTTP_PORT: ${HA_HTTP_PORT:-8008}
      HA_HTTP_TLS: ${HA_HTTP_TLS:-}
      HA_HTTP_CLIENT_CERT: ${HA_HTTP_CLIENT_CERT:-}
      HA_HTTP_NETWORKS: ${HA_HTTP_NETWORKS:-}
      HA_HTTP_OBSERVERS: ${HA_HTTP_OBSERVERS:-}
      HA_HTTP_OPERATORS: ${HA_HTTP_OPERATORS:-}
      HA_LOG_LEVEL: ${HA_LOG_LEVEL:-}
      HA_LOG_FORMAT: ${HA_LOG_FORMAT:-}
      HACTL_TZ: ${HACTL_TZ:-}
      HAWSER_COMMAND: ${HAWSER_COMMAND:-}
      HA_GATEWAY_NAMES: witness,tasks.witness,${STACK:-hawser}_witness,${HA_GATEWAY_NAMES:-}
    # Only root may read these secrets, so that SQL cannot read them. Docker's default is 0444.
    secrets:
      - {source: ha_secret, target: ha_secret, mode: 0400}
      - {source: observer_secret, target: observer_secret, mode: 0400}
      - {source: operator_secret, target: operator_secret, mode: 0400}
      - {source: breakglass_secret, target: breakglass_secret, mode: 0400}
      - {source: pooler_secret, target: pooler_secret, mode: 0400}
    # An older volume belongs to PostgreSQL's user. The other two keep the agent on time.
    cap_drop: [ALL]
    cap_add: [DAC_OVERRIDE, IPC_LOCK, SYS_NICE]
    read_only: true
    volumes:
      - {type: tmpfs, target: /run/hawser, tmpfs: {size: 1048576}}
      - witness:/var/lib/postgresql
    ports:
      - {target: "${HA_PEER_PORT:-7420}", published: "${HA_PEER_PORT:-7420}", mode: host}
      - {target: "${HA_HTTP_PORT:-8008}", published: "${HA_HTTP_PORT:-8008}", mode: host}
    stop_grace_period: 120s
    deploy:
      mode: global
      labels: {hawser.stack: "2"}
      placement:
        constraints: ["node.labels.witness == true"]
      restart_policy: {condition: any, delay: 2s}
      update_config: {parallelism: 1, order: stop-first, delay: 15s, monitor: 15s, failure_action: pause}

volumes:
  witness:
