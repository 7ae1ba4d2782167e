# PostgreSQL, highly available, on a Docker Swarm: docs/install/swarm.md.
#
# deploy/hawser reads the variables from hawser.env, adds computed ones, and deploys. To deploy without
# it, export the same variables, then run `docker stack deploy -c deploy/stack.yml NAME`.
version: "3.8"

# MEMBERS_PRIMARY_IP and MEMBERS_REPLICAS_IP are PRIMARY_IP and REPLICAS_IP as they were when the set
# of members changed last: the primary moves by the service `declare` (declare.yml), and that restarts
# no database. deploy/hawser keeps the two apart.
services:
  database:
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
      HA_SOURCE_SSLMODE: ${HA_SOURCE_SSLMODE:-}
      HA_SOURCE_PORT: ${HA_SOURCE_PORT:-}
      MY_NODE_HOSTNAME: "{{.Node.Hostname}}"
      POSTGRES_PASSWORD_FILE: /run/secrets/superadmin_pass
      POSTGRES_USER: ${POSTGRES_USER:-postgres}
      POSTGRES_DB: ${POSTGRES_DB:-}
      POSTGRES_INITDB_ARGS: ${POSTGRES_INITDB_ARGS:-}
      PGDATA: ${PGDATA:-/var/lib/postgresql/data}
      PORT_DATABASE: ${PORT_DATABASE:-5432}
      POSTGRESQL_CONF: ${POSTGRESQL_CONF:-}
      POSTGRESQL_QUERY_STATISTICS: ${POSTGRESQL_QUERY_STATISTICS:-}
      REPLICATION_USER: ${REPLICATION_USER:-repuser}
      REPLICATION_PASSWORD_FILE: /run/secrets/replication_pass
      HA_CLIENT_NETWORKS: ${HA_CLIENT_NETWORKS:-}
      HA_CLIENT_TLS: ${HA_CLIENT_TLS:-}
      HA_TLS_NAMES: haproxy,${STACK:-hawser}_haproxy,${HA_TLS_NAMES:-}
      HA_INITDB_ENV: ${HA_INITDB_ENV:-}
      HA_SERVER_ENV: ${HA_SERVER_ENV:-}
      HA_LOCAL_AUTH: ${HA_LOCAL_AUTH:-}
      HA_POSTGRES_LOG: ${HA_POSTGRES_LOG:-}
      HA_FAILOVER: ${HA_FAILOVER:-}
      HA_LEASE_MS: ${HA_LEASE_MS:-}
      HA_SHORT_LEASE_MS: ${HA_SHORT_LEASE_MS:-}
      HA_MAX_LAG: ${HA_MAX_LAG:-}
      HA_LAST_MILE: ${HA_LAST_MILE:-}
      HA_LAST_MILE_MS: ${HA_LAST_MILE_MS:-}
      HA_STANDBY_READS: ${HA_STANDBY_READS:-}
      HA_STANDBY_READS_WAIT_MS: ${HA_STANDBY_READS_WAIT_MS:-}
      HA_ON_CRASH: ${HA_ON_CRASH:-}
      HA_ON_STOP: ${HA_ON_STOP:-}
      HA_PAUSE_MS: ${HA_PAUSE_MS:-}
      HA_PAUSE: ${HA_PAUSE:-}
      HA_RETURN: ${HA_RETURN:-}
      HA_LAPSE_MS: ${HA_LAPSE_MS:-}
      HA_SICK_MS: ${HA_SICK_MS:-}
      HA_START_TIMEOUT_MS: ${HA_START_TIMEOUT_MS:-}
      HA_DISK_RESERVE: ${HA_DISK_RESERVE:-}
      HA_STATEMENT_RESERVE: ${HA_STATEMENT_RESERVE:-}
      HA_REWIND: ${HA_REWIND:-}
      HA_CLONE_FROM: ${HA_CLONE_FROM:-}
      HA_CLONE_RATE: ${HA_CLONE_RATE:-}
      HA_KEEP_OLD: ${HA_KEEP_OLD:-}
      HA_DIVERGED: ${HA_DIVERGED:-}
      HA_DIVERGED_MAX: ${HA_DIVERGED_MAX:-}
      HA_SCRUB_EVERY: ${HA_SCRUB_EVERY:-}
      HA_HEAL: ${HA_HEAL:-}
      HA_FAILOVER_SLOTS: ${HA_FAILOVER_SLOTS:-}
      HA_SLOT_TTL: ${HA_SLOT_TTL:-}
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
      TZ: ${TZ:-Etc/UTC}
      HACTL_TZ: ${HACTL_TZ:-}
      HAWSER_COMMAND: ${HAWSER_COMMAND:-}
      HA_HOOK_TIMEOUT_MS: ${HA_HOOK_TIMEOUT_MS:-}
      HA_WEBHOOK_URL: ${HA_WEBHOOK_URL:-}
      HA_BACKUP: ${HA_BACKUP:-}
      HA_BACKUP_ENCRYPTION: ${HA_BACKUP_ENCRYPTION:-}
      HA_BACKUP_EVERY: ${HA_BACKUP_EVERY:-}
      HA_BACKUP_AT: ${HA_BACKUP_AT:-}
      HA_BACKUP_FULL_EVERY: ${HA_BACKUP_FULL_EVERY:-}
      HA_BACKUP_KEEP: ${HA_BACKUP_KEEP:-}
      HA_BACKUP_FROM: ${HA_BACKUP_FROM:-}
      HA_BACKUP_PORT: ${HA_BACKUP_PORT:-}
      HA_BACKUP_MAX_AGE: ${HA_BACKUP_MAX_AGE:-}
      HA_BACKUP_WAL_MAX_AGE: ${HA_BACKUP_WAL_MAX_AGE:-}
      HA_BACKUP_VERIFY_EVERY: ${HA_BACKUP_VERIFY_EVERY:-}
      HA_BACKUP_DRILL_EVERY: ${HA_BACKUP_DRILL_EVERY:-}
      HA_BACKUP_DRILL_SQL: ${HA_BACKUP_DRILL_SQL:-}
      HA_BACKUP_DRILL_DIR: ${HA_BACKUP_DRILL_DIR:-}
      HA_RESTORE_FROM: ${HA_RESTORE_FROM:-}
      HA_RESTORE_TO: ${HA_RESTORE_TO:-}
      HA_RESTORE_CLUSTER: ${HA_RESTORE_CLUSTER:-}
      HA_RESTORE_TIMELINE: ${HA_RESTORE_TIMELINE:-}
      HA_RESTORE_AS_OF: ${HA_RESTORE_AS_OF:-}
      HA_RESTORE_SETTINGS: ${HA_RESTORE_SETTINGS:-}
      PGPOOL_HOSTS: ${PGPOOL_HOSTS:-tasks.pgpool}
      PGPOOL_PCP_PORT: ${PGPOOL_PCP_PORT:-}
      PCP_USER: ${PCP_USER:-}
      PCP_PASSWORD_FILE: /run/secrets/pcp_pass
      HA_GATEWAY_NAMES: database,tasks.database,${STACK:-hawser}_database,${HA_GATEWAY_NAMES:-}
    # Only root may read these secrets, so that SQL cannot read them. Docker's default is 0444.
    secrets:
      - {source: superadmin_pass, target: superadmin_pass, mode: 0400}
      - {source: replication_pass, target: replication_pass, mode: 0400}
      - {source: ha_secret, target: ha_secret, mode: 0400}
      - {source: observer_secret, target: observer_secret, mode: 0400}
      - {source: operator_secret, target: operator_secret, mode: 0400}
      - {source: breakglass_secret, target: breakglass_secret, mode: 0400}
      - {source: pooler_secret, target: pooler_secret, mode: 0400}
      - {source: pcp_pass, target: pcp_pass, mode: 0400}
    # The agent needs these capabilities to give files to PostgreSQL's user, to read and change that
    # user's files, and to start and stop programs as that user. IPC_LOCK and SYS_NICE are optional,
    # and keep the agent responsive on a busy machine. The tests and ./demo read
    # the list here, and run agents with exactly these.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, IPC_LOCK, KILL, SETGID, SETUID, SYS_NICE]
    # Swarm ignores security_opt, so the programs set no-new-privileges themselves.
    read_only: true
    # Keep this order: mounts without a source, sorted by target, then the volumes. `docker service
    # update` writes them in this order. With another order, the next deploy would restart every task.
    volumes:
      # Shared memory of parallel queries and index builds; only what is used costs memory.
      - {type: tmpfs, target: /dev/shm, tmpfs: {size: 1073741824}}
      # The lease page and the sockets are in memory, so that renewing the lease never waits for a disk.
      - {type: tmpfs, target: /run/hawser, tmpfs: {size: 16777216}}
      # Where psql looks for the socket.
      - {type: tmpfs, target: /run/postgresql, tmpfs: {size: 1048576}}
      # For init scripts and archive commands.
      - {type: tmpfs, target: /tmp, tmpfs: {size: 268435456}}
      # The data and the agent's state. The volumes are local on purpose: each node has its own copy.
      - database:/var/lib/postgresql
    ports:
      # In host mode, on purpose: members know each other by the nodes' addresses. A firewall must
      # let only members and clients in (firewall.yml). A published port is also what keeps
      # Swarm from starting a second task while the first one is still stopping.
      - {target: "${PORT_DATABASE:-5432}", published: "${PORT_DATABASE:-5432}", mode: host}
      - {target: "${HA_PEER_PORT:-7420}", published: "${HA_PEER_PORT:-7420}", mode: host}
      - {target: "${HA_HTTP_PORT:-8008}", published: "${HA_HTTP_PORT:-8008}", mode: host}
    # Must be long enough for a switchover and a shutdown checkpoint.
    stop_grace_period: 120s
    deploy: &one_by_one
      mode: global
      labels: &level {hawser.stack: "2"} # tools/hadeploy/deployment.h
      placement:
        constraints: ["node.labels.database != false"]
      # PostgreSQL that was stopped cleanly exits with 0, but must be restarted too.
      restart_policy: {condition: any, delay: 2s}
      update_config: &update
        parallelism: 1
        order: stop-first
        delay: 15s
        monitor: 15s
        failure_action: pause
      rollback_config: *update

  pgpool:
    image: ${HAWSER_PGPOOL_IMAGE:-hawser-pgpool}
    environment:
      # dev/variables makes this from agent/config/variables.def.
      PRIMARY_IP: ${MEMBERS_PRIMARY_IP:?deploy/hawser sets it}
      REPLICAS_IP: ${MEMBERS_REPLICAS_IP:-}
      READER_IPS: ${READER_IPS:-}
      HA_CLUSTER_ID: ${HA_CLUSTER_ID:-}
      MY_NODE_HOSTNAME: "{{.Node.Hostname}}"
      POSTGRES_USER: ${POSTGRES_USER:-postgres}
      POSTGRES_DB: ${POSTGRES_DB:-}
      PORT_DATABASE: ${PORT_DATABASE:-5432}
      REPLICATION_USER: ${REPLICATION_USER:-repuser}
      HA_CLIENT_TLS: ${HA_CLIENT_TLS:-}
      HA_POOLER_SECRET_FILE: /run/secrets/pooler_secret
      HA_HTTP_PORT: ${HA_HTTP_PORT:-8008}
      TZ: ${TZ:-Etc/UTC}
      PGPOOL_PCP_PORT: ${PGPOOL_PCP_PORT:-}
      PCP_USER: ${PCP_USER:-}
      PCP_PASSWORD_FILE: /run/secrets/pcp_pass
      HA_GATEWAY_NAMES: pgpool,tasks.pgpool,${STACK:-hawser}_pgpool,${HA_GATEWAY_NAMES:-}
      HA_WAIT_MS: ${HA_WAIT_MS:-}
      PGPOOL_PORT: ${PGPOOL_PORT:-9999}
      PGPOOL_NUM_INIT_CHILDREN: ${PGPOOL_NUM_INIT_CHILDREN:-}
      PGPOOL_READ_PORT: ${PGPOOL_READ_PORT:-}
      PGPOOL_READ_SESSIONS: ${PGPOOL_READ_SESSIONS:-}
      PGPOOL_QUEUE_MS: ${PGPOOL_QUEUE_MS:-}
      PGPOOL_LOAD_BALANCE: ${PGPOOL_LOAD_BALANCE:-}
      PGPOOL_CONF: ${PGPOOL_CONF:-}
      PGPOOL_HBA: ${PGPOOL_HBA:-}
      PGPOOL_DRAIN_MS: ${PGPOOL_DRAIN_MS:-}
      HAPOOL_PRELOAD: ${HAPOOL_PRELOAD:-}
    secrets:
      - {source: pooler_secret, target: pooler_secret, mode: 0400}
      - {source: pcp_pass, target: pcp_pass, mode: 0400}
    # hapool makes its directory and becomes postgres; tini signals it.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, KILL, SETGID, SETUID]
    read_only: true
    volumes:
      - {type: tmpfs, target: /run/hapool, tmpfs: {size: 16777216}}
    ports:
      - {target: "${PGPOOL_PORT:-9999}", published: "${PGPOOL_PORT:-9999}", mode: "${PGPOOL_PUBLISH_MODE:-ingress}"}
    # A server whose packets are dropped must not hold Pgpool up; see docs/guide/connections.md.
    sysctls:
      net.ipv4.tcp_syn_retries: 1
      net.ipv4.tcp_keepalive_time: 5
      net.ipv4.tcp_keepalive_intvl: 2
      net.ipv4.tcp_keepalive_probes: 2
    # Must be longer than the largest allowed PGPOOL_DRAIN_MS.
    stop_grace_period: 70s
    deploy:
      mode: ${PGPOOL_DEPLOY_MODE:-replicated}
      labels: *level
      # tasks.pgpool must name every task, which needs no virtual address.
      endpoint_mode: ${PGPOOL_ENDPOINT_MODE:-vip}
      restart_policy: {condition: any, delay: 2s}
      update_config: &gateway_update
        {parallelism: 1, order: "${GATEWAY_UPDATE_ORDER:-start-first}", delay: 5s, failure_action: pause}
      rollback_config: *gateway_update

volumes:
  database:

# External, so that `docker stack rm` keeps them: docs/install/swarm.md explains how to create them, and
# docs/guide/security.md how to rotate them.
secrets:
  superadmin_pass: {external: true, name: "${SUPERADMIN_PASS_SECRET:?deploy/hawser sets it}"}
  replication_pass: {external: true, name: "${REPLICATION_PASS_SECRET:?deploy/hawser sets it}"}
  ha_secret: {external: true, name: "${CLUSTER_SECRET:?deploy/hawser sets it}"}
  observer_secret: {external: true, name: "${OBSERVER_SECRET:?deploy/hawser sets it}"}
  operator_secret: {external: true, name: "${OPERATOR_SECRET:?deploy/hawser sets it}"}
  breakglass_secret: {external: true, name: "${BREAKGLASS_SECRET:?deploy/hawser sets it}"}
  pooler_secret: {external: true, name: "${POOLER_SECRET:?deploy/hawser sets it}"}
  pcp_pass: {external: true, name: "${PCP_PASS_SECRET:?deploy/hawser sets it}"}
