# A stack of the shape of migasfree-swarm 5.0: its names, secrets, network, volume and PGDATA. The programs are
# those of Hawser's images, without an agent. `core` writes through pgpool:5432 and logs each acknowledged row.
version: "3.8"

x-plain: &plain
  image: hawser-database:test
  user: postgres
  entrypoint: [bash, -ec]
  healthcheck: {disable: true}
  stop_grace_period: 5s
  networks: [inv_network]
  secrets: [inv_superadmin_pass]
  deploy: {endpoint_mode: dnsrr, placement: {constraints: ["node.hostname == ${PRIMARY_NODE}"]}}

services:
  database:
    <<: *plain
    environment: {PGDATA: /var/lib/postgresql/18/docker, POSTGRES_USER: migasfree, PGUSER: migasfree}
    command:
      - |
        initdb -U migasfree --pwfile /run/secrets/inv_superadmin_pass
        echo "host all all all trust" >>$$PGDATA/pg_hba.conf
        pg_ctl start -w
        createdb migasfree
        psql -c "CREATE ROLE repuser REPLICATION LOGIN; CREATE ROLE mcp_ro LOGIN PASSWORD 'of mcp'" \
             -c "CREATE TABLE computers (n int PRIMARY KEY); GRANT SELECT ON computers TO mcp_ro"
        pg_ctl stop -w
        exec postgres -h '*'
    volumes: ["database:/var/lib/postgresql"]
    networks: [inv_network, infra_network]
    ports: [{target: 5432, published: 5432, mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr}

  pgpool:
    <<: *plain
    image: hawser-pgpool:test
    networks: [inv_network, infra_network]
    command:
      - |
        cd /tmp
        printf '%s\n' "backend_clustering_mode = raw" "listen_addresses = '*'" "port = 5432" "pool_passwd = ''" \
            "backend_hostname0 = '${PRIMARY_IP}'" "backend_port0 = 5432" "backend_weight0 = 1" "num_init_children = 4" \
            "failover_on_backend_error = off" "pid_file_name = '/tmp/pid'" "logdir = '/tmp'" >pgpool.conf
        exec pgpool -n -f /tmp/pgpool.conf -F /dev/null

  database_console:
    <<: *plain
    command: [sleep 3600]

  core:
    <<: *plain
    environment: {PGHOST: pgpool, PGPORT: 5432, PGUSER: migasfree, PGCONNECT_TIMEOUT: 10}
    command:
      - |
        export PGPASSWORD=$$(cat /run/secrets/inv_superadmin_pass)
        for n in $$(seq 10000); do
            if psql -qc "INSERT INTO computers VALUES ($$n)"; then echo "row $$n"; fi
            sleep 0.3
        done

networks:
  inv_network: {external: true}
  infra_network: {external: true}
secrets:
  inv_superadmin_pass: {external: true}
volumes:
  database: {driver: local}
