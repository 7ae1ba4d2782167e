# Alert rules for Prometheus, for any number of clusters. prometheus.yml has the jobs that they expect.
groups:
  # These show the agents' findings, so `hactl mute` silences them.
  - name: hawser
    rules:
      - record: hawser:finding
        expr: max without (severity, state, own) (hawser_finding{state=~"new|due", severity!="note"})

      - record: hawser:own_finding
        expr: max without (severity, state, own, subject) (hawser_finding{state=~"new|due", severity!="note", own="1"})

      - alert: HawserWritesFail
        expr: max by (scope, code) (hawser:finding{code=~"writes_refused|clients_rejected|no_inodes|no_gateway"})
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#writes-stop"
          summary: "Applications cannot write to the cluster {{ $labels.scope }}: {{ $labels.code }}"
          description: "Run hactl status. Its first lines show the cause and what to do."

      - alert: HawserFinding
        # Each finding that has no alert of its own, also those of later releases.
        expr: >-
          max by (scope, code, subject) (hawser_finding{state="due", severity!="note",
          code!~"access_refused|agent_setting_refused|archive_hole|archiver_fails|audit_not_written|backup_fails",
          code!~"backup_overdue|backups_damaged|both_sites_write|certificate_problem|clients_rejected",
          code!~"collation_differs|commits_wait|data_damaged|declaration_behind|disk_fills|diverged|drill_fails",
          code!~"environment_differs|expelled|false_claim|gateway_full|gateway_interprets|gateway_wrong|hook_fails",
          code!~"installation_incomplete|lease_lapsed|member_lost|multixact_wraparound|no_gateway|no_inodes",
          code!~"no_majority|no_primary|not_as_declared|not_guaranteed|not_ready|one_gateway|other_cluster|paused",
          code!~"restart_pending|restart_waits|rotation_unfinished|schedule_missed|scrub_failed|secret_refused",
          code!~"setting_refused|setting_unsafe|sick|site_not_followed|slot_keeps_wal|slot_lost|standby_lags",
          code!~"standby_not_streaming|state_disk_low|tag_not_in_force|undeployed|wal_unarchived|writes_refused",
          code!~"xid_wraparound|xmin_held"})
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#another-message"
          summary: "The cluster {{ $labels.scope }} reports the problem {{ $labels.code }}. Run hactl status for details."

      - alert: HawserBothSitesWrite
        expr: hawser:own_finding{code="both_sites_write"}
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#two-primaries"
          summary: "The cluster {{ $labels.scope }} and the other site both accept writes"
          description: "Their data is diverging. Run hactl demote-cluster at the site that applications should not use (rule 787)."

      - alert: HawserSiteFallsBehind
        expr: hawser:own_finding{code="site_not_followed"}
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#the-other-site-is-not-followed"
          summary: "The standby cluster {{ $labels.scope }} is not replicating from the other site, or is far behind"
          description: "If the other site were lost, its latest commits would be lost too. Run hactl status to see the cause."

      - alert: HawserMemberUnheard
        expr: count without (code, subject) (hawser:finding{code="member_lost"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-does-not-answer"
          summary: "{{ $labels.instance }} cannot reach {{ $value }} of the other members"
          description: "A failover may not be possible while a member is unreachable. Run hactl status to see which machine it is, then start it or repair its network."

      - alert: HawserReaderUnheard
        expr: >-
          max by (scope) (hawser_readers) - max by (scope) (hawser_readers_heard) > 0
          and on (scope) hawser:finding{code="member_lost"}
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-does-not-answer"
          summary: "The cluster {{ $labels.scope }} cannot reach {{ $value }} of its read replicas"
          description: "Writes are not affected. Run hactl status to see which machine is unreachable, then start it or repair its network."

      - alert: HawserStandbyDoesNotStream
        expr: hawser:own_finding{code="standby_not_streaming"}
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-standby-does-not-follow"
          summary: "The standby {{ $labels.instance }} is not replicating from the primary"
          description: "Its copy of the data is falling behind. Run hactl explain to see why."

      - alert: HawserStandbyLags
        expr: max without (severity, subject, state, own) (hawser_finding{code="standby_lags", own="1", state="due"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-standby-does-not-follow"
          summary: "The standby {{ $labels.instance }} is far behind the primary"
          description: "Queries on that standby can return old data, and a failover to it takes longer. Run hactl status to see the cause."

      - alert: HawserTagNotInForce
        expr: hawser:own_finding{code="tag_not_in_force"}
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-standby-does-not-follow"
          summary: "The standby {{ $labels.instance }} is not using its configured upstream server or replay delay"
          description: "Run hactl status to see why."

      - alert: HawserAgentSettingsRefused
        expr: hawser:own_finding{code="agent_setting_refused"}
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-setting-is-refused"
          summary: "The Hawser agent on {{ $labels.instance }} ignores an invalid setting"
          description: "Run hactl status to see which setting to correct."

      - alert: HawserNothingGuaranteed
        expr: hawser:own_finding{code="not_guaranteed"} and on (instance) hawser_sync_overridden == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#not-guaranteed"
          summary: "Commits on {{ $labels.instance }} do not wait for standbys, although HA_SYNC requires it"
          description: "A failover could lose commits, because synchronous_standby_names or synchronous_commit was changed. Run hactl guarantee to see which."

      - alert: HawserCommitsWait
        expr: max by (scope) (hawser:finding{code="commits_wait"})
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#commits-wait"
          summary: "Commits in {{ $labels.scope }} hang, because too few standbys are replicating"
          description: "Synchronous replication (HA_SYNC) needs those standbys. Run hactl status, and start the standbys that are down."

      - alert: HawserLeaseLapsed
        expr: hawser:own_finding{code="lease_lapsed"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#writes-stop-for-moments-on-a-busy-machine"
          summary: "The primary {{ $labels.instance }} refuses clients, because it did not renew its lease with the other members in time"
          description: "Check the load and the network of that machine. If it is often overloaded, raise HA_LEASE_MS."

      - alert: HawserSick
        expr: hawser:own_finding{code="sick"}
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#sick-stuck-or-writes-fail"
          summary: "PostgreSQL on {{ $labels.instance }} hangs or is unreachable, or its disk is full or failing"
          description: "Run hactl status to see the cause and what to do."

      - alert: HawserGatewayWrong
        expr: max by (scope) (hawser:finding{code="gateway_wrong"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-gateway-that-serves-nobody"
          summary: "A Pgpool-II gateway of {{ $labels.scope }} is unreachable, or has wrong information about the servers"
          description: "Run hactl gateway to see which gateway is affected."

      - alert: HawserNoGateway
        expr: max by (scope) (hawser:finding{code="no_gateway"})
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-gateway-that-serves-nobody"
          summary: "No gateway of {{ $labels.scope }} can connect applications to the primary"
          description: "Run hactl gateway to see why."

      - alert: HawserOneGateway
        expr: max by (scope) (hawser:finding{code="one_gateway"})
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-gateway-that-serves-nobody"
          summary: "Only one Pgpool-II gateway of {{ $labels.scope }} is working"
          description: "Its clients cannot connect if its machine fails. Run hactl gateway to check the other gateways."

      - alert: HawserGatewayFull
        expr: max by (scope) (hawser:finding{code="gateway_full"})
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#too-many-clients"
          summary: "A Pgpool-II gateway of {{ $labels.scope }} is full and refuses new clients"
          description: "Make the applications' connection pools smaller, or raise PGPOOL_NUM_INIT_CHILDREN and max_connections."

      - alert: HawserGatewayCanLoseWrites
        expr: max by (scope) (hawser:finding{code="gateway_interprets"})
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-gateway-can-lose-writes"
          summary: "A Pgpool-II gateway of {{ $labels.scope }} runs in a mode that can lose writes"
          description: "Update the gateway, or remove the setting that its log reports as the cause."

      - alert: HawserDrift
        expr: max by (scope) (hawser:finding{code=~"undeployed|environment_differs|declaration_behind"})
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#the-deployment-differs-from-the-cluster"
          summary: "For an hour, the configuration in effect in {{ $labels.scope }} has differed from the one that you deployed"
          description: "Run hactl status, and follow the advice in its warnings."

      - alert: HawserNotSynchronous
        expr: hawser:own_finding{code="not_guaranteed"} unless on (instance) hawser_sync_overridden == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#not-guaranteed"
          summary: "New commits on {{ $labels.instance }} are not confirmed by any standby, although HA_SYNC is on"
          description: "A failover could lose those commits. Run hactl guarantee to see why."

      - alert: HawserServerAmiss
        expr: >-
          (hawser_rule == 324 or hawser_rule == 329 or hawser_rule == 340 or hawser_rule == 341 or hawser_rule == 342 or
          hawser_rule == 346 or hawser_rule == 373 or hawser_rule == 377 or hawser_rule == 388 or hawser_rule == 148 or
          hawser_rule == 149 or hawser_rule == 150 or hawser_rule == 151 or hawser_rule == 379)
          and on (instance) hawser:own_finding
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#another-message"
          summary: "PostgreSQL on {{ $labels.instance }} has a problem that needs an administrator (rule {{ $value }})"
          description: "There is a problem with its data or disk, or with starting or copying the database. Run hactl explain to see the cause. For advice, see docs/reference/rules.md."

      - alert: HawserArchiveHole
        expr: hawser:own_finding{code="archive_hole"}
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#wal-archiving-fails-or-the-archive-has-a-hole"
          summary: "Part of the WAL is missing from the archive of {{ $labels.instance }}"
          description: "A restore from an earlier backup cannot continue past the missing part. Take a new base backup. If you use HA_BACKUP, run hactl backup --full (rule 690)."

      - alert: HawserCertificateProblem
        expr: hawser:own_finding{code="certificate_problem"}
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-certificate-cannot-be-used-or-expires-soon"
          summary: "A TLS certificate on {{ $labels.instance }} is invalid or will expire soon"
          description: "Run hactl status to see which file is affected. Replace it before that agent restarts (rule 155)."

      - alert: HawserAccessLinesRefused
        expr: hawser:own_finding{code="access_refused"}
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#the-status-warns-of-logins"
          summary: "Some access rules (pg_hba or pg_ident) were rejected and are not in effect on {{ $labels.instance }}"
          description: "Run hactl status to see the invalid rule, and correct it (rule 620)."

      - alert: HawserNotAsDeclared
        expr: hawser:own_finding{code="not_as_declared"}
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-role-or-database-is-not-as-declared"
          summary: "{{ $labels.instance }} cannot apply your definition of a role or database"
          description: "Run hactl status to see why (rule 621)."

      - alert: HawserAuditNotWritten
        expr: hawser:own_finding{code="audit_not_written"}
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#audit-not-written"
          summary: "{{ $labels.instance }} cannot write its audit log, so new records exist only in memory"
          description: "Run hactl status to see which file is affected. Repair it before that agent restarts (rule 157)."

      - alert: HawserRestartWaits
        expr: hawser:own_finding{code="restart_waits"}
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-stop-restart-or-switchover-waits"
          summary: "{{ $labels.instance }} has not restarted yet, so an update or configuration change is not in effect"
          description: "Hawser is delaying the restart, because the cluster still needs that member. Run hactl status to see why."

      - alert: HawserArchiverFails
        expr: hawser:own_finding{code="archiver_fails"}
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#wal-archiving-fails-or-the-archive-has-a-hole"
          summary: "WAL archiving fails or hangs on {{ $labels.instance }}"
          description: "The directory pg_wal grows until archiving works again. See PostgreSQL's log for the output of archive_command (rule 640)."

      - alert: HawserBackupOverdue
        expr: max by (scope) (hawser:finding{code="backup_overdue"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-backup-fails-or-is-overdue"
          summary: "The last successful backup of {{ $labels.scope }} is older than HA_BACKUP_MAX_AGE"
          description: "Run hactl backup to take a backup now, and read any error that it prints (rule 731)."

      - alert: HawserBackupFails
        expr: >-
          max by (scope, kind) (hawser_backup_failures) > 0
          and on (scope) hawser:finding{code=~"backup_fails|backups_damaged|drill_fails"}
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-backup-fails-or-is-overdue"
          summary: "The last backup job of the kind {{ $labels.kind }} has failed in {{ $labels.scope }}"
          description: "Run hactl status to see the cause and what to do (rules 730, 732, 733)."

      - alert: HawserCommitsDiverged
        expr: hawser:own_finding{code="diverged"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#commits-are-not-in-the-clusters-history"
          summary: "{{ $labels.instance }} has commits that are missing from the current database after a failover"
          description: "Run hactl diverged to list them. Copy back what you need, and then discard them to clear this alert (rule 740)."

      - alert: HawserCommitsNotSaved
        expr: hawser:own_finding{code="diverged"} and on (instance) hawser_diverged_unsaved > 0
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#commits-are-not-in-the-clusters-history"
          summary: "{{ $labels.instance }} does not rejoin the cluster, because it cannot save the commits that a failover left behind"
          description: "Run hactl diverged to see the cause and what to do (rule 741)."

      - alert: HawserSlotLost
        expr: hawser:own_finding{code="slot_lost"}
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-replication-slot-is-lost"
          summary: "{{ $labels.instance }} has lost a replication slot"
          description: "The program that reads the slot no longer receives changes from that server. Run hactl status to see which slot (rule 745 or 860)."

      - alert: HawserCollationDiffers
        expr: hawser:own_finding{code="collation_differs"}
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#collation-version-differs"
          summary: "{{ $labels.instance }} sorts text with a different collation library than the one that built its indexes"
          description: "Indexes on text columns may return wrong results on that server. Run hactl status to see what to do (rules 765 and 766)."

      - alert: HawserInstallationIncomplete
        expr: hawser:own_finding{code="installation_incomplete"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-lacks-something"
          summary: "{{ $labels.instance }} lacks something that the database needs, such as the files of an extension"
          description: "Queries that need it fail on that server. Run hactl status to see what is missing."

      - alert: HawserDataDamaged
        expr: hawser:own_finding{code="data_damaged"}
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-has-damaged-data"
          summary: "{{ $labels.instance }} has corrupted data"
          description: "Run hactl status to see where the corruption is and how to repair it (rule 880)."

      - alert: HawserScrubFailed
        expr: hawser:own_finding{code="scrub_failed"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-scrub-was-given-up"
          summary: "{{ $labels.instance }} could not finish its background check for corrupted data"
          description: "Run hactl scrub to see why (rule 883)."

      - alert: HawserDiskFills
        expr: hawser:own_finding{code="disk_fills"}
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-disk-fills"
          summary: "A disk of {{ $labels.instance }} is nearly full or is filling steadily. Run hactl status for details."

      - alert: HawserSlotKeepsWal
        expr: hawser:own_finding{code="slot_keeps_wal"}
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-replication-slot-keeps-wal"
          summary: "A replication slot keeps a lot of WAL on {{ $labels.instance }}, which can fill the disk. Run hactl status for details."

      - alert: HawserWalUnarchived
        expr: hawser:own_finding{code="wal_unarchived"}
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#wal-waits-for-the-archive"
          summary: "WAL that has not been archived is accumulating on {{ $labels.instance }}. Run hactl status for details."

      - alert: HawserVacuumHeldBack
        expr: hawser:own_finding{code="xmin_held"}
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#something-holds-back-vacuum"
          summary: "An old transaction or a replication slot blocks vacuum on {{ $labels.instance }}. Run hactl status for details."

      - alert: HawserWraparound
        expr: hawser:own_finding{code=~"xid_wraparound|multixact_wraparound"}
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#wraparound-comes-near"
          summary: "{{ $labels.instance }} is running out of transaction or multixact IDs, which would stop all writes. Run hactl status for details."

      - alert: HawserStateDiskLow
        expr: hawser:own_finding{code="state_disk_low"}
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#state-disk-low"
          summary: "The disk with the agent's state directory (HA_STATE_DIR) on {{ $labels.instance }} is nearly full"
          description: "Free space on that disk. When it is full, the Hawser agent and its PostgreSQL server stop (rule 152)."

      - alert: HawserTwoClusters
        expr: max without (subject) (hawser:finding{code="other_cluster"})
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#two-clusters"
          summary: "An agent of a different Hawser cluster is contacting {{ $labels.instance }}"
          description: "Clients may connect to the wrong database. Run hactl status to see which machines belong to the other cluster (rule 872)."

      - alert: HawserFalseClaims
        expr: max without (subject) (hawser:finding{code="false_claim"})
        for: 3m
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#members-do-not-find-each-other"
          summary: "A host that knows the cluster's secret contacts {{ $labels.instance }} and falsely claims to be a member"
          description: "Run hactl status to see its address. For advice, see rule 160 in docs/reference/rules.md."

      - alert: HawserMemberExpelled
        expr: max by (scope) (hawser:finding{code="expelled"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-has-not-joined-or-is-no-longer-declared"
          summary: "A machine in the list of members was expelled and cannot rejoin"
          description: "That machine still knows the cluster's passwords, so replace all secrets. Then run hactl readmit for that machine, or remove it from the list of members."

      - alert: HawserNotReady
        expr: max by (scope) (hawser:finding{code="not_ready"})
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#not-ready-for-a-failover"
          summary: "The cluster {{ $labels.scope }} is not ready for a failover"
          description: "Writes would stop if the primary failed now. Run hactl status: its second line shows why."

      - alert: HawserWaitsForOperator
        expr: hawser_waits_for_operator == 1 and on (instance) hawser:finding
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#another-message"
          summary: "{{ $labels.instance }} cannot continue until an administrator acts"
          description: "Run hactl explain to see what to do."

      - alert: HawserSecretRefused
        expr: hawser:own_finding{code="secret_refused"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-secret-is-refused-or-has-two-generations"
          summary: "The Hawser agent on {{ $labels.instance }} rejected a secret file, and would fail to restart with it"
          description: "Run hactl status to see which file is affected, and correct it before that agent restarts."

      - alert: HawserSettingsProblem
        expr: hawser:own_finding{code=~"setting_refused|setting_unsafe"}
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-setting-is-refused"
          summary: "{{ $labels.instance }} is not using the PostgreSQL settings that you configured, or is using unsafe ones: {{ $labels.code }}"
          description: "Run hactl status to see which setting to correct."

      - alert: HawserRestartPending
        expr: hawser:own_finding{code="restart_pending"}
        for: 24h
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#pending-restart"
          summary: "A changed setting on {{ $labels.instance }} has been waiting for a restart for a day. Run hactl restart --pending."

      - alert: HawserScheduleMissed
        expr: max by (scope) (hawser:finding{code="schedule_missed"})
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-scheduled-action-was-missed"
          summary: "A scheduled switchover or restart in {{ $labels.scope }} did not happen. Run hactl status to see why."

      - alert: HawserRotationUnfinished
        expr: hawser:own_finding{code="rotation_unfinished"}
        for: 2h
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-secret-is-refused-or-has-two-generations"
          summary: "A secret rotation is unfinished: {{ $labels.instance }} has accepted both the old and the new secret for two hours"
          description: "The old secret stays valid until the rotation is finished. On Swarm, run the same deploy/hawser rotate command again."

      - alert: HawserPaused
        expr: max by (scope) (hawser:finding{code="paused"})
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#paused"
          summary: "The cluster {{ $labels.scope }} has been paused for an hour, so no failover can happen. Run hactl resume to end the pause."

      - alert: HawserHookFails
        expr: hawser:own_finding{code="hook_fails"}
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-hook-fails"
          summary: "A hook script or the webhook has failed on {{ $labels.instance }}. Run hactl status for details."

  # No agent can find these: they compare agents, notice silence, or need a history.
  - name: hawser-from-outside
    rules:
      - alert: HawserNoPrimary
        # A cluster whose agents are all silent has no series, so it is remembered for a day.
        expr: >
          group by (scope) (last_over_time(patroni_primary[1d])) unless on (scope) patroni_primary == 1
          unless on (scope) patroni_standby_leader == 1
          or absent_over_time(patroni_primary[1d])
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#there-is-no-primary"
          summary: "No member{{ with $labels.scope }} of {{ . }}{{ end }} accepts writes"
          description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."

      - alert: HawserTwoPrimaries
        expr: sum by (scope) (patroni_primary) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#two-primaries"
          summary: "Two members of {{ $labels.scope }} report that they are the primary"
          description: "This is harmless for a single scrape, because Prometheus reads the members at different moments. If it lasts, check whether two clusters have the same HA_SCOPE, or whether members that you declared dead in a forced recovery are still running."

      - alert: HawserAgentAway
        expr: up{job="hawser"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-member-does-not-answer"
          summary: "The Hawser agent {{ $labels.instance }} does not respond to Prometheus"
          description: "That machine may be down, or Prometheus cannot reach it. Run hactl status on another machine to check."

      - alert: HawserSettingsBehind
        expr: hawser_document_version < on (scope) group_left max by (scope) (hawser_document_version)
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#members-do-not-find-each-other"
          summary: "{{ $labels.instance }} has not received the latest version of the cluster's settings"
          description: "That machine still uses the previous settings. Run hactl status to check that it can reach the other members."

      - alert: HawserLeaseWasShort
        expr: hawser_lease_margin_seconds < hawser_lease_length_seconds / 4
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#writes-stop-for-moments-on-a-busy-machine"
          summary: "The primary {{ $labels.instance }} renewed its lease with the other members late, or not at all"
          description: "Writes stop when the lease expires. Check the load and the network of that machine. If it is often overloaded, raise HA_LEASE_MS."

      - alert: HawserRaftUnsteady
        expr: max by (scope) (increase(hawser_raft_elections_total[15m])) > 10
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#members-do-not-find-each-other"
          summary: "The Hawser agents of {{ $labels.scope }} keep changing which of them coordinates the cluster (the Raft leader), which can delay a failover"
          description: "Check the network between the machines, and the disks that hold HA_STATE_DIR."

      - alert: HawserHoldForced
        expr: increase(hawser_holds_forced_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-stop-restart-or-switchover-waits"
          summary: "{{ $labels.instance }} stopped its primary before a gateway had paused its clients, so some clients may have received errors"
          description: "Run hactl gateway to check that all gateways are working."

      - alert: HawserWorkPutOff
        expr: increase(hawser_holds_called_off_total[1h]) > 3
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#a-stop-restart-or-switchover-waits"
          summary: "A switchover or restart of {{ $labels.instance }} was postponed repeatedly because of long transactions"
          description: "Let those transactions finish, or end them. To find them, query pg_stat_activity on that server."

      - alert: HawserHttpCrowded
        expr: rate(hawser_http_refused_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#http-clients-are-refused"
          summary: "The Hawser agent {{ $labels.instance }} refuses or delays many HTTP clients: {{ $labels.reason }}"
          description: "Monitoring and hactl may get no answer from that agent. In hactl log, look for a client that polls too often or uses a wrong password."

      - alert: HawserWalLeftBehind
        expr: max by (scope) (hawser_last_mile_left_bytes > 0 and changes(hawser_reign[1h]) > 0)
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#the-last-failover-left-wal-behind"
          summary: "A failover in {{ $labels.scope }} left recent changes (WAL) behind on the old primary. Run hactl history for details."

      - alert: HawserLogLost
        expr: increase(hawser_log_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#log-lines-are-lost"
          summary: "{{ $labels.instance }} is dropping log lines, because the program that collects its log is too slow"
          description: "The log has gaps. Check Docker's logging driver, or journald on Debian, and the disk that it writes to."

      - alert: HawserUpgradeUnfinished
        expr: max by (scope) (hawser_upgrade_unfinished) == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          runbook_url: "{{ $externalLabels.manual_url }}troubleshooting.html#an-upgrade-is-not-finished"
          summary: "The cluster {{ $labels.scope }} still keeps the data from before its major PostgreSQL upgrade. Run hactl upgrade to see the next step."
