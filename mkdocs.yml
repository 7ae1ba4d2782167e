# The manual as a site: `mkdocs build` writes build-manual/. It needs Debian's mkdocs and mkdocs-material.
site_name: Hawser
site_description: High availability for PostgreSQL on Docker Swarm
site_dir: build-manual
strict: true
use_directory_urls: false # links must also work in a folder on a disk
hooks: [dev/manual/hooks.py]

theme:
  name: material
  font: false # the theme's own would come from another host
  logo: icon.svg
  favicon: icon.svg
  palette: {primary: white, accent: blue}
  features: [content.code.copy, navigation.footer, navigation.top]
extra_css: [manual.css]

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}

nav:
  - Overview: index.md
  - Start here:
      - "Tutorial: install on Docker Swarm": install/swarm.md
      - Connect your application: guide/applications.md
      - Routine maintenance: guide/maintenance.md
      - Diagnose and fix a problem: guide/problems.md
      - The database is slow: guide/slow.md
      - Restore data from a backup: guide/get-data-back.md
  - Concepts: concepts.md
  - Limits: limits.md
  - Other ways to install:
      - Try Hawser with Docker Compose: install/compose.md
      - Build the release files: install/release.md
      - Use ufw, Tailscale or WireGuard: install/rented-servers.md
      - Customize the Swarm stack: install/swarm-by-hand.md
      - Customize the Docker images: install/images.md
      - Install with Debian packages: install/debian.md
      - Install from source: install/source.md
  - Migrate:
      - Import a running server: install/import.md
      - From Patroni or the official image: install/migrating.md
      - From migasfree-swarm: install/migasfree.md
      - Move to a plain PostgreSQL server: install/moving-out.md
  - Connect:
      - Choose a gateway: guide/connections.md
      - Portainer, Dokploy and CapRover: guide/swarm-tools.md
      - Read fresh data on standbys: guide/fresh-reads.md
      - Use a floating IP address: install/vip-manager.md
  - Configure:
      - Use the hawser command: guide/command.md
      - Run hactl: guide/hactl.md
      - Change settings: guide/settings.md
      - Size memory and WAL: guide/sizing.md
      - Create users and databases: guide/roles.md
      - Load a dump: guide/load.md
      - Restrict access: guide/access.md
      - Secure the cluster: guide/security.md
      - Control the firewall: guide/firewall.md
  - Replicate:
      - Turn on synchronous replication: guide/replication.md
      - Add read replicas: guide/read-replicas.md
      - Tag and cascade standbys: guide/tags.md
      - Delay a standby: guide/delayed-standby.md
      - Use logical replication: guide/logical-replication.md
  - Operate:
      - Fail over or move the primary: guide/failover.md
      - Get notified about problems: guide/notifications.md
      - Monitor the cluster: guide/monitoring.md
      - Fix a full disk or wraparound: guide/disk-full.md
      - Find the cause of replication lag: guide/lag.md
      - Add nodes, replace servers, change IP addresses: guide/members.md
      - Shut down for a power cut: guide/power-cut.md
      - Keep the rows of UNLOGGED tables: guide/unlogged.md
      - Upgrade Hawser or PostgreSQL: guide/upgrades.md
  - Back up and recover:
      - Back up and restore: guide/backup-and-recovery.md
      - Encrypt your backups: guide/backup-encryption.md
      - Copy production to staging: guide/staging.md
      - Find and repair corrupted data: guide/scrub.md
      - Recover commits after a failover: guide/diverged.md
      - Recover from a disaster: guide/disaster-recovery.md
  - Questions and answers: questions.md
  - Troubleshooting: troubleshooting.md
  - Reference:
      - Variables: reference/configuration.md
      - hawser: reference/hawser.md
      - hactl: reference/hactl.md
      - Metrics: reference/metrics.md
      - Limits on vacuum delay and disk use: reference/bounds.md
      - Findings: reference/findings.md
      - Rules: reference/rules.md
      - HTTP API: reference/http-api.md
      - Reasons for refused requests: reference/refusals.md
      - Patroni's API: reference/patroni-api.md
      - Differences through a gateway: reference/gateway-differences.md
      - Performance: performance.md
      - Changelog: changelog.md
  - Internals:
      - internals/architecture.md
      - internals/protocol.md
      - internals/invariants.md
      - internals/machines.md
      - internals/gateways.md
      - internals/versions.md
      - internals/threat-model.md
      - Decisions:
          - Members and the lease: internals/decisions/cluster.md
          - WAL and its copies: internals/decisions/wal.md
          - Running PostgreSQL: internals/decisions/server.md
          - Gateways and tools: internals/decisions/clients.md
          - Trust: internals/decisions/trust.md
  - Contribute:
      - contributing.md
      - internals/hacking.md
      - internals/testing.md
      - security-policy.md
