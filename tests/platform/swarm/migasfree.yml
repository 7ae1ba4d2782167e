# A stack of the shape of migasfree-swarm 5.0, for migasfree.py: its names, secrets, networks, volume and PGDATA. The
# programs are those of Hawser's images, without an agent. Both old services listen on 5432, whatever POSTGRES_PORT is.
version: "3.8"

x-plain: &plain
  image: hawser-database:test
  user: postgres
  entrypoint: [bash, -ec]
  healthcheck: {disable: true}
  stop_grace_period: 1s
  networks: [inv_network, infra_network]
  secrets: [inv_superadmin_pass]
  environment: {POSTGRES_HOST: "${POSTGRES_HOST}", POSTGRES_PORT: "${POSTGRES_PORT}"}
  command: [sleep 3600]
  deploy: {endpoint_mode: dnsrr, placement: {constraints: ["node.hostname == n3"]}}

services:
  database:
    <<: *plain
    environment: {POSTGRES_PRIMARY_NODE: "${POSTGRES_PRIMARY_NODE}", NODE: "{{.Node.Hostname}}"}
    secrets: [inv_superadmin_pass, inv_replication_pass, inv_mcp_ro_pass]
    command:
      - |
        [ $$NODE = $$POSTGRES_PRIMARY_NODE ] || exec sleep 3600
        export PGDATA=/var/lib/postgresql/18/docker PGUSER=migasfree
        if [ ! -e $$PGDATA ]; then
            initdb --no-sync -U migasfree --pwfile /run/secrets/inv_superadmin_pass
            echo "host all all all trust" >>$$PGDATA/pg_hba.conf
            pg_ctl start -w
            createdb migasfree
            psql -c "CREATE USER repuser REPLICATION; CREATE USER mcp_ro PASSWORD '$$(</run/secrets/inv_mcp_ro_pass)'" \
                 -c "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO mcp_ro"
            pg_ctl stop -w
        fi
        exec postgres -h '*'
    volumes: ["database:/var/lib/postgresql"]
    ports: [{target: "${POSTGRES_PORT}", published: "${PORT_DATABASE}", mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr, placement: {constraints: ["node.labels.database != false"]}}

  pgpool:
    <<: *plain
    image: hawser-pgpool:test
    command:
      - |
        cd /tmp
        printf '%s\n' "backend_clustering_mode = raw" "listen_addresses = '*'" "port = 5432" "pool_passwd = ''" \
            "backend_hostname0 = '${PRIMARY_IP}'" "backend_port0 = 5432" "backend_weight0 = 1" "num_init_children = 4" \
            "failover_on_backend_error = off" "pid_file_name = '/tmp/pid'" "logdir = '/tmp'" >pgpool.conf
        exec pgpool -n -f /tmp/pgpool.conf -F /dev/null

  # It fills an empty database, as a migration would, and notes each acknowledged row.
  core:
    <<: *plain
    volumes: ["${DATASHARE}:/mnt/datashare"]
    command:
      - |
        export PGPASSWORD=$$(</run/secrets/inv_superadmin_pass) PGCONNECT_TIMEOUT=10
        for _ in $$(seq 10000); do
            n=$$(date +%s%N)
            timeout 20 psql -h $$POSTGRES_HOST -p $$POSTGRES_PORT -U migasfree -qc \
                "CREATE TABLE IF NOT EXISTS computers (n bigint PRIMARY KEY); INSERT INTO computers VALUES ($$n)" &&
                echo $$n >>/mnt/datashare/rows
            sleep 0.5
        done

  database_console: *plain
  manager: *plain
  mcp-server:
    <<: *plain
    secrets: [inv_mcp_ro_pass]

networks:
  inv_network: {external: true}
  infra_network: {external: true}
secrets:
  inv_superadmin_pass: {external: true}
  inv_replication_pass: {external: true}
  inv_mcp_ro_pass: {external: true}
volumes:
  database: {driver: local}
