# Closes Hawser's ports to all hosts except the Swarm's nodes and the allowed networks: docs/guide/firewall.md.
# deploy/hawser adds this file unless HAWSER_FIREWALL=off, and computes the lists of ports and nodes.
version: "3.8"

services:
  firewall:
    image: ${HAWSER_DATABASE_IMAGE:-hawser-database}
    entrypoint: ["/usr/bin/tini", "--", "/usr/lib/hawser/hafirewall"]
    environment:
      STACK: ${STACK:-}
      HAWSER_FIREWALL_PORTS: ${HAWSER_FIREWALL_PORTS:-}
      HAWSER_FIREWALL_NODES: ${HAWSER_FIREWALL_NODES:-}
      HAWSER_FIREWALL_ALLOW: ${HAWSER_FIREWALL_ALLOW:-}
    # The service has no secret and no data, and listens on no port.
    networks: [machine]
    cap_drop: [ALL]
    cap_add: [NET_ADMIN]
    read_only: true
    volumes:
      # Otherwise, the image would leave an anonymous volume behind for each task.
      - {type: tmpfs, target: /var/lib/postgresql, tmpfs: {size: 4096}}
      - firewall:/run/hawser-firewall
    healthcheck: {disable: true}
    deploy:
      # On every node, because the routing mesh publishes the gateways' ports on every node.
      mode: global
      labels: {hawser.stack: "2"}
      # Shorter than the delay of the services that it protects.
      restart_policy: {condition: any, delay: 1s}
      # The rules stay in the kernel while a task is replaced, so all nodes can be updated at the same time.
      update_config: {parallelism: 0, order: stop-first, monitor: 1s, failure_action: continue}

  # The agents read the service's report, and need no additional capability for that.
  database:
    volumes:
      - firewall:/run/hawser-firewall:ro
  witness:
    volumes:
      - firewall:/run/hawser-firewall:ro

networks:
  machine: {external: true, name: host}

volumes:
  # In memory, so that an agent never waits for a disk when it reads the report.
  firewall:
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=1m,mode=0755"}
