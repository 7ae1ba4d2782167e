# A configuration of Prometheus for one cluster: docs/guide/monitoring.md. For a further cluster, add its
# targets to both jobs.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  external_labels:
    # Alerts link to troubleshooting.html below this address: an agent's /ui/, or your copy of the manual.
    manual_url: http://192.0.2.11:8008/ui/

rule_files: [alerts.yml]

# Prometheus needs an Alertmanager to send notifications. Put the address of your Alertmanager here.
alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]

scrape_configs:
  # The agents. Their metrics already have the label `scope`.
  - job_name: hawser
    static_configs:
      - targets: ["192.0.2.11:8008", "192.0.2.12:8008", "192.0.2.13:8008"]

  # The exporters of monitoring.yml. Give them the cluster's HA_SCOPE, by default the stack's name.
  - job_name: hawser-postgres
    static_configs:
      - targets: ["192.0.2.11:9187", "192.0.2.12:9187", "192.0.2.13:9187"]
        labels: {scope: hawser}
