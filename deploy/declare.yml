# A job that sends the member list, the chosen primary and the tags from node labels to the cluster. It is
# deployed together with stack.yml. Swarm runs a job at each deployment that contains it, so deploy/hawser
# omits the job if these values are unchanged.
# It runs on every node of the cluster, because Swarm regards a node that lost power as alive for a
# while, and a single task might be waiting there; repeating a declaration changes nothing. If `docker`
# is too old for this mode ("Unknown mode: global-job"), deploy/hawser creates the service separately.
version: "3.8"

services:
  declare:
    image: ${HAWSER_DATABASE_IMAGE:-hawser-database}
    entrypoint: ["/usr/bin/tini", "--", "/usr/bin/hactl"]
    command: ["declare", "${PRIMARY_IP:?it is in hawser.env}", "--number", "${HA_DECLARATION:-0}", "--wait",
              "--timeout", "600"]
    environment:
      PRIMARY_IP: ${MEMBERS_PRIMARY_IP:?deploy/hawser sets it}
      REPLICAS_IP: ${MEMBERS_REPLICAS_IP:-}
      HA_HTTP_PORT: ${HA_HTTP_PORT:-8008}
      HA_NODE_LABELS: ${HA_NODE_LABELS:-}
      HA_MEMBERS: ${HA_MEMBERS:-}
      HACTL_PLANNED: ${HACTL_PLANNED:-}
      HACTL_CONSENT_UNTIL: ${HACTL_CONSENT_UNTIL:-}
      HA_OPERATOR_SECRET_FILE: /run/secrets/operator_secret
    # Only root may read these secrets, so that SQL cannot read them. Docker's default is 0444.
    secrets:
      - {source: operator_secret, target: operator_secret, mode: 0400}
    cap_drop: [ALL]
    read_only: true
    healthcheck: {disable: true}
    deploy:
      mode: global-job
      # deploy/hawser uses this to detect that the values are unchanged.
      labels: {hawser.words: "${DECLARE_SUM:-}", hawser.stack: "2"}
      placement:
        constraints: ["node.labels.database != false"]
      restart_policy: {condition: on-failure, delay: 5s, max_attempts: 5}

secrets:
  operator_secret: {external: true, name: "${OPERATOR_SECRET:?deploy/hawser sets it}"}
