# Three database nodes and a gateway on one machine, to try Hawser or to develop against it:
# docs/install/compose.md. One machine is not highly available. For real data, see docs/install/swarm.md.
#
#   docker compose -f deploy/compose.yml up -d
#   docker compose -f deploy/compose.yml exec db1 hactl status

x-members: &members
  PRIMARY_IP: 10.74.20.11
  REPLICAS_IP: 10.74.20.12,10.74.20.13
  POSTGRES_USER: ${POSTGRES_USER:-postgres}
  POSTGRES_DB: ${POSTGRES_DB:-}
  HA_POOLER_SECRET_FILE: /run/secrets/pooler_secret
  PCP_PASSWORD_FILE: /run/secrets/pcp_pass

# stack.yml explains the capabilities and the mounts.
x-confined: &confined
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  read_only: true

x-database: &database
  <<: *confined
  image: ${HAWSER_DATABASE_IMAGE:-hawser-database}
  pull_policy: never # the service `secrets` builds it
  depends_on: &after_secrets
    secrets: {condition: service_completed_successfully}
  environment:
    <<: *members
    PGDATA: ${PGDATA:-/var/lib/postgresql/data}
    # Three members share this machine (docs/guide/sizing.md).
    POSTGRESQL_CONF: hawser.machine_percent=25|${POSTGRESQL_CONF:-}
    HA_FAILOVER: ${HA_FAILOVER:-}
    HA_SYNC: ${HA_SYNC:-}
    HA_SHORT_LEASE_MS: ${HA_SHORT_LEASE_MS:-}
    HA_STATEMENT_RESERVE: ${HA_STATEMENT_RESERVE:-}
    POSTGRESQL_QUERY_STATISTICS: ${POSTGRESQL_QUERY_STATISTICS:-}
    HA_DIVERGED: ${HA_DIVERGED:-}
    HA_FAILOVER_SLOTS: ${HA_FAILOVER_SLOTS:-}
    HA_STANDBY_READS: ${HA_STANDBY_READS:-}
    HA_LEASE_MS: ${HA_LEASE_MS:-}
    HACTL_TZ: ${HACTL_TZ:-}
    PGPOOL_HOSTS: 10.74.20.20
    HA_CLUSTER_FILE: /var/lib/hawser-cluster/id
    POSTGRES_PASSWORD_FILE: /run/secrets/superadmin_pass
    REPLICATION_PASSWORD_FILE: /run/secrets/replication_pass
    HA_CLUSTER_SECRET_FILE: /run/secrets/ha_secret
    HA_OBSERVER_SECRET_FILE: /run/secrets/observer_secret
    HA_OPERATOR_SECRET_FILE: /run/secrets/operator_secret
    HA_BREAKGLASS_SECRET_FILE: /run/secrets/breakglass_secret
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, IPC_LOCK, KILL, SETGID, SETUID, SYS_NICE]
  shm_size: 1g
  tmpfs: ["/run/hawser:size=16m", "/run/postgresql:size=1m", "/tmp:size=256m"]
  stop_grace_period: 120s
  restart: unless-stopped

services:
  # Creates the missing secrets with random content, and exits. The gateway gets two of them.
  secrets:
    <<: *confined
    image: ${HAWSER_DATABASE_IMAGE:-hawser-database}
    build: {context: .., target: database}
    network_mode: none
    healthcheck: {disable: true}
    tmpfs: [/var/lib/postgresql]
    volumes: ["secrets:/secrets", "gateway-secrets:/gateway"]
    command:
      - sh
      - -ec
      - |
        umask 377
        cd /secrets
        for name in superadmin_pass replication_pass ha_secret observer_secret operator_secret \
            breakglass_secret pooler_secret pcp_pass; do
            [ -s $$name ] && continue
            rm -f new
            head -c 24 /dev/urandom | od -An -tx1 | tr -d ' \n' >new
            sync new
            mv new $$name
        done
        install -m 400 pooler_secret pcp_pass /gateway
        sync -f . /gateway

  db1:
    <<: *database
    hostname: db1
    networks: {members: {ipv4_address: 10.74.20.11}}
    volumes: ["db1:/var/lib/postgresql", "cluster:/var/lib/hawser-cluster", "secrets:/run/secrets:ro"]
    ports: ["127.0.0.1:${HA_HTTP_PORT:-8008}:8008"]

  db2:
    <<: *database
    hostname: db2
    networks: {members: {ipv4_address: 10.74.20.12}}
    volumes: ["db2:/var/lib/postgresql", "cluster:/var/lib/hawser-cluster", "secrets:/run/secrets:ro"]

  db3:
    <<: *database
    hostname: db3
    networks: {members: {ipv4_address: 10.74.20.13}}
    volumes: ["db3:/var/lib/postgresql", "cluster:/var/lib/hawser-cluster", "secrets:/run/secrets:ro"]

  pgpool:
    <<: *confined
    image: ${HAWSER_PGPOOL_IMAGE:-hawser-pgpool}
    build: {context: .., target: pgpool}
    depends_on: *after_secrets
    environment:
      <<: *members
      HA_GATEWAY_NAMES: pgpool,localhost
      PGPOOL_READ_PORT: 9998 # inside the container
    cap_add: [CHOWN, DAC_OVERRIDE, KILL, SETGID, SETUID]
    networks: {members: {ipv4_address: 10.74.20.20}}
    volumes: ["gateway-secrets:/run/secrets:ro"]
    tmpfs: ["/run/hapool:size=16m"]
    ports: ["127.0.0.1:${PGPOOL_PORT:-9999}:9999", "127.0.0.1:${PGPOOL_READ_PORT:-9998}:9998"]
    sysctls:
      net.ipv4.tcp_syn_retries: 1
      net.ipv4.tcp_keepalive_time: 5
      net.ipv4.tcp_keepalive_intvl: 2
      net.ipv4.tcp_keepalive_probes: 2
    stop_grace_period: 70s
    restart: unless-stopped

# Members know each other by address. Other containers get theirs from the upper half.
networks:
  members:
    ipam:
      config: [{subnet: 10.74.20.0/24, ip_range: 10.74.20.128/25}]

volumes: {db1: {}, db2: {}, db3: {}, cluster: {}, secrets: {}, gateway-secrets: {}}
