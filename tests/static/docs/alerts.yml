# What deploy/alerts.yml says when: `promtool test rules`. Three members, a scrape each 15 s.
rule_files: [../../../deploy/alerts.yml]
evaluation_interval: 15s
tests:
  - name: all gateways are lost, and a muted finding stays quiet
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="no_gateway",state="new"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="b",code="no_gateway",state="new"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="a",code="stuck",subject="n1",state="due"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="a",code="link_broken",state="muted"}', values: '1+0x12'}
    alert_rule_test:
      - {eval_time: 15s, alertname: HawserWritesFail}
      - eval_time: 1m
        alertname: HawserWritesFail
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, code: no_gateway}
            exp_annotations:
              runbook_url: "troubleshooting.html#writes-stop"
              summary: "Applications cannot write to the cluster s: no_gateway"
              description: "Run hactl status. Its first lines show the cause and what to do."
      - eval_time: 3m
        alertname: HawserFinding
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, code: stuck, subject: n1}
            exp_annotations:
              runbook_url: "troubleshooting.html#another-message"
              summary: "The cluster s reports the problem stuck. Run hactl status for details."

  - name: only a finding of the agent itself fires, and only if it is due
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="sick",subject="a",own="1",state="due"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="b",code="sick",subject="a",own="0",state="due"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="b",code="data_damaged",own="1",state="muted"}', values: '1+0x12'}
      - {series: 'hawser_rule{scope="s",instance="b"}', values: '329+0x12'}
      - {series: 'hawser_finding{scope="s",instance="a",code="member_lost",own="0",state="planned"}', values: '1+0x12'}
      - {series: 'hawser_finding{scope="s",instance="a",code="member_learns",own="0",state="new"}', values: '1+0x12'}
    alert_rule_test:
      - {eval_time: 3m, alertname: HawserDataDamaged}
      - {eval_time: 3m, alertname: HawserServerAmiss}
      - {eval_time: 3m, alertname: HawserMemberUnheard}
      - {eval_time: 3m, alertname: HawserFinding}
      - eval_time: 3m
        alertname: HawserSick
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: sick}
            exp_annotations:
              runbook_url: "troubleshooting.html#sick-stuck-or-writes-fail"
              summary: "PostgreSQL on a hangs or is unreachable, or its disk is full or failing"
              description: "Run hactl status to see the cause and what to do."

  - name: b misses a change of the declared settings
    interval: 15s
    input_series:
      - {series: 'hawser_document_version{scope="s",instance="a"}', values: '7+0x40'}
      - {series: 'hawser_document_version{scope="s",instance="b"}', values: '6+0x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: HawserSettingsBehind}
      - eval_time: 6m
        alertname: HawserSettingsBehind
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: b}
            exp_annotations:
              runbook_url: "troubleshooting.html#members-do-not-find-each-other"
              summary: "b has not received the latest version of the cluster's settings"
              description: "That machine still uses the previous settings. Run hactl status to check that it can reach the other members."

  - name: the old data of a major upgrade are forgotten
    interval: 4m
    input_series:
      - {series: 'hawser_upgrade_unfinished{scope="s",instance="a"}', values: '1+0x400'}
    alert_rule_test:
      - {eval_time: 23h, alertname: HawserUpgradeUnfinished}
      - eval_time: 25h
        alertname: HawserUpgradeUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#an-upgrade-is-not-finished"
              summary: "The cluster s still keeps the data from before its major PostgreSQL upgrade. Run hactl upgrade to see the next step."

  - name: a failover has left WAL behind; an hour later that is history
    interval: 1m
    input_series:
      - {series: 'hawser_reign{scope="s",instance="a"}', values: '1 1 2+0x90'}
      - {series: 'hawser_last_mile_left_bytes{scope="s",instance="a"}', values: '0 0 4096+0x90'}
    alert_rule_test:
      - {eval_time: 70m, alertname: HawserWalLeftBehind}
      - eval_time: 5m
        alertname: HawserWalLeftBehind
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#the-last-failover-left-wal-behind"
              summary: "A failover in s left recent changes (WAL) behind on the old primary. Run hactl history for details."

  - name: a cluster that is well says nothing
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1+0x300'}
      - {series: 'patroni_primary{scope="s",instance="b"}', values: '0+0x300'}
      - {series: 'hawser_log_lost_total{scope="s",instance="a"}', values: '5+0x300'}
      - {series: 'hawser_sync_overridden{scope="s",instance="a"}', values: '0+0x300'}
      - {series: 'up{job="hawser",instance="a"}', values: '1+0x300'}
    alert_rule_test:
      - {eval_time: 70m, alertname: HawserNoPrimary}
      - {eval_time: 70m, alertname: HawserTwoPrimaries}
      - {eval_time: 70m, alertname: HawserAgentAway}
      - {eval_time: 70m, alertname: HawserLogLost}
      - {eval_time: 70m, alertname: HawserNothingGuaranteed}

  - name: one member has a bad certificate, another is between two files of a renewal
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="certificate_problem",own="1",state="due"}', values: '_ 1+0x20'}
      - {series: 'hawser_finding{scope="s",instance="b",code="certificate_problem",own="1",state="due"}', values: '_x12 1 stale'}
    alert_rule_test:
      - eval_time: 3m
        alertname: HawserCertificateProblem
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: certificate_problem}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-certificate-cannot-be-used-or-expires-soon"
              summary: "A TLS certificate on a is invalid or will expire soon"
              description: "Run hactl status to see which file is affected. Replace it before that agent restarts (rule 155)."

  - name: a line of pg_hba is refused, and a declared database cannot be made
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="access_refused",own="1",state="due"}', values: '_ 1+0x30'}
      - {series: 'hawser_finding{scope="s",instance="b",code="not_as_declared",own="1",state="due"}', values: '_ 1+0x30'}
    alert_rule_test:
      - {eval_time: 2m, alertname: HawserNotAsDeclared}
      - eval_time: 2m
        alertname: HawserAccessLinesRefused
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: access_refused}
            exp_annotations:
              runbook_url: "troubleshooting.html#the-status-warns-of-logins"
              summary: "Some access rules (pg_hba or pg_ident) were rejected and are not in effect on a"
              description: "Run hactl status to see the invalid rule, and correct it (rule 620)."
      - eval_time: 6m
        alertname: HawserNotAsDeclared
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: b, code: not_as_declared}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-role-or-database-is-not-as-declared"
              summary: "b cannot apply your definition of a role or database"
              description: "Run hactl status to see why (rule 621)."

  - name: the archive of the primary has a hole
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="archive_hole",own="1",state="due"}', values: '_ 1+0x10'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserArchiveHole
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: archive_hole}
            exp_annotations:
              runbook_url: "troubleshooting.html#wal-archiving-fails-or-the-archive-has-a-hole"
              summary: "Part of the WAL is missing from the archive of a"
              description: "A restore from an earlier backup cannot continue past the missing part. Take a new base backup. If you use HA_BACKUP, run hactl backup --full (rule 690)."

  - name: one member cannot write its audit
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="audit_not_written",own="1",state="due"}', values: '_ 1+0x10'}
      - {series: 'hawser_finding{scope="s",instance="b",code="audit_not_written",own="1",state="due"}', values: '_x8 1 stale'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserAuditNotWritten
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: audit_not_written}
            exp_annotations:
              runbook_url: "troubleshooting.html#audit-not-written"
              summary: "a cannot write its audit log, so new records exist only in memory"
              description: "Run hactl status to see which file is affected. Repair it before that agent restarts (rule 157)."

  - name: one member waits long for its restart
    interval: 1m
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="restart_waits",own="1",state="due"}', values: '1+0x70'}
      - {series: 'hawser_finding{scope="s",instance="b",code="restart_waits",own="1",state="due"}', values: '_x61 1+0x10'}
    alert_rule_test:
      - eval_time: 65m
        alertname: HawserRestartWaits
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: restart_waits}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-stop-restart-or-switchover-waits"
              summary: "a has not restarted yet, so an update or configuration change is not in effect"
              description: "Hawser is delaying the restart, because the cluster still needs that member. Run hactl status to see why."

  - name: two clusters meet
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="other_cluster",own="1",state="due"}', values: '1+0x30'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HawserTwoClusters
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: other_cluster}
            exp_annotations:
              runbook_url: "troubleshooting.html#two-clusters"
              summary: "An agent of a different Hawser cluster is contacting a"
              description: "Clients may connect to the wrong database. Run hactl status to see which machines belong to the other cluster (rule 872)."

  - name: somebody speaks under a false name, and a member is expelled
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="false_claim",own="1",state="due"}', values: '1+0x30'}
      - {series: 'hawser_finding{scope="s",instance="b",code="false_claim",own="1",state="due"}', values: '_ 1+0x7 stale'}
      - {series: 'hawser_finding{scope="s",instance="a",code="expelled",own="1",state="due"}', values: '1+0x30'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HawserFalseClaims
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: false_claim}
            exp_annotations:
              runbook_url: "troubleshooting.html#members-do-not-find-each-other"
              summary: "A host that knows the cluster's secret contacts a and falsely claims to be a member"
              description: "Run hactl status to see its address. For advice, see rule 160 in docs/reference/rules.md."
      - eval_time: 5m
        alertname: HawserMemberExpelled
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-member-has-not-joined-or-is-no-longer-declared"
              summary: "A machine in the list of members was expelled and cannot rejoin"
              description: "That machine still knows the cluster's passwords, so replace all secrets. Then run hactl readmit for that machine, or remove it from the list of members."

  - name: disks fill, and vacuum is held back
    interval: 1m
    input_series:
      - {series: 'hawser_finding{instance="a",code="disk_fills",own="1",state="due"}', values: '_ 1+0x5'}
      - {series: 'hawser_finding{instance="a",code="slot_keeps_wal",own="1",state="due"}', values: '_ 1+0x5'}
      - {series: 'hawser_finding{instance="a",code="wal_unarchived",own="1",state="due"}', values: '_ 1+0x5'}
      - {series: 'hawser_finding{instance="a",code="xmin_held",own="1",state="due"}', values: '_ 1+0x5'}
      - {series: 'hawser_finding{instance="a",code="multixact_wraparound",own="1",state="due"}', values: '_ 1+0x5'}
    alert_rule_test:
      - {eval_time: 2m, alertname: HawserDiskFills}
      - eval_time: 4m
        alertname: HawserDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: disk_fills}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-disk-fills"
              summary: "A disk of a is nearly full or is filling steadily. Run hactl status for details."
      - {eval_time: 2m, alertname: HawserSlotKeepsWal}
      - eval_time: 4m
        alertname: HawserSlotKeepsWal
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: slot_keeps_wal}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-replication-slot-keeps-wal"
              summary: "A replication slot keeps a lot of WAL on a, which can fill the disk. Run hactl status for details."
      - {eval_time: 2m, alertname: HawserWalUnarchived}
      - eval_time: 4m
        alertname: HawserWalUnarchived
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: wal_unarchived}
            exp_annotations:
              runbook_url: "troubleshooting.html#wal-waits-for-the-archive"
              summary: "WAL that has not been archived is accumulating on a. Run hactl status for details."
      - {eval_time: 2m, alertname: HawserVacuumHeldBack}
      - eval_time: 4m
        alertname: HawserVacuumHeldBack
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: xmin_held}
            exp_annotations:
              runbook_url: "troubleshooting.html#something-holds-back-vacuum"
              summary: "An old transaction or a replication slot blocks vacuum on a. Run hactl status for details."
      - {eval_time: 2m, alertname: HawserWraparound}
      - eval_time: 4m
        alertname: HawserWraparound
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: multixact_wraparound}
            exp_annotations:
              runbook_url: "troubleshooting.html#wraparound-comes-near"
              summary: "a is running out of transaction or multixact IDs, which would stop all writes. Run hactl status for details."

  - name: the state disk of one member fills
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="state_disk_low",own="1",state="due"}', values: '_ 1+0x10'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserStateDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: state_disk_low}
            exp_annotations:
              runbook_url: "troubleshooting.html#state-disk-low"
              summary: "The disk with the agent's state directory (HA_STATE_DIR) on a is nearly full"
              description: "Free space on that disk. When it is full, the Hawser agent and its PostgreSQL server stop (rule 152)."

  - name: the drill of one cluster fails, and the backups of another are old
    interval: 1m
    input_series:
      - {series: 'hawser_backup_failures{scope="s",instance="a",kind="drill"}', values: '0 1+0x15'}
      - {series: 'hawser_finding{scope="s",instance="a",code="drill_fails",own="1",state="due"}', values: '_ 1+0x15'}
      - {series: 'hawser_backup_failures{scope="s",instance="b",kind="drill"}', values: '0 1+0x15'}
      - {series: 'hawser_backup_failures{scope="s",instance="a",kind="backup"}', values: '0+0x9 1 2 2 0 0'}
      - {series: 'hawser_finding{scope="t",instance="c",code="backup_overdue",own="1",state="due"}', values: '_ 1+0x15'}
    alert_rule_test:
      - eval_time: 12m
        alertname: HawserBackupFails
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, kind: drill}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-backup-fails-or-is-overdue"
              summary: "The last backup job of the kind drill has failed in s"
              description: "Run hactl status to see the cause and what to do (rules 730, 732, 733)."
      - eval_time: 3m
        alertname: HawserBackupOverdue
        exp_alerts:
          - exp_labels: {severity: critical, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-backup-fails-or-is-overdue"
              summary: "The last successful backup of t is older than HA_BACKUP_MAX_AGE"
              description: "Run hactl backup to take a backup now, and read any error that it prints (rule 731)."

  - name: one archiver fails, another one only for a moment
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="archiver_fails",own="1",state="due"}', values: '_ 1+0x10'}
      - {series: 'hawser_finding{scope="s",instance="b",code="archiver_fails",own="1",state="due"}', values: '_x7 1+0x1 stale'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserArchiverFails
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: archiver_fails}
            exp_annotations:
              runbook_url: "troubleshooting.html#wal-archiving-fails-or-the-archive-has-a-hole"
              summary: "WAL archiving fails or hangs on a"
              description: "The directory pg_wal grows until archiving works again. See PostgreSQL's log for the output of archive_command (rule 640)."

  - name: one member keeps diverged commits, another has no room for them
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="diverged",own="1",state="due"}', values: '_ 1+0x8'}
      - {series: 'hawser_diverged_unsaved{scope="s",instance="a"}', values: '0+0x9'}
      - {series: 'hawser_diverged_unsaved{scope="s",instance="b"}', values: '0 1+0x8'}
      - {series: 'hawser_finding{scope="s",instance="b",code="diverged",own="1",state="due"}', values: '_x6 1+0x3'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserCommitsDiverged
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: diverged}
            exp_annotations:
              runbook_url: "troubleshooting.html#commits-are-not-in-the-clusters-history"
              summary: "a has commits that are missing from the current database after a failover"
              description: "Run hactl diverged to list them. Copy back what you need, and then discard them to clear this alert (rule 740)."
      - eval_time: 2m
        alertname: HawserCommitsNotSaved
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: b, code: diverged}
            exp_annotations:
              runbook_url: "troubleshooting.html#commits-are-not-in-the-clusters-history"
              summary: "b does not rejoin the cluster, because it cannot save the commits that a failover left behind"
              description: "Run hactl diverged to see the cause and what to do (rule 741)."

  - name: a new primary lacks a logical slot
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="slot_lost",own="1",state="due"}', values: '_ 1+0x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserSlotLost
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: slot_lost}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-replication-slot-is-lost"
              summary: "a has lost a replication slot"
              description: "The program that reads the slot no longer receives changes from that server. Run hactl status to see which slot (rule 745 or 860)."

  - name: one member lacks an extension
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="installation_incomplete",own="1",state="due"}', values: '_ 1+0x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserInstallationIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: installation_incomplete}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-member-lacks-something"
              summary: "a lacks something that the database needs, such as the files of an extension"
              description: "Queries that need it fail on that server. Run hactl status to see what is missing."

  - name: one member has damaged data
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="data_damaged",own="1",state="due"}', values: '_ 1+0x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserDataDamaged
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: data_damaged}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-member-has-damaged-data"
              summary: "a has corrupted data"
              description: "Run hactl status to see where the corruption is and how to repair it (rule 880)."

  - name: one member has given up its scrub
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="scrub_failed",own="1",state="due"}', values: '_ 1+0x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserScrubFailed
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: scrub_failed}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-scrub-was-given-up"
              summary: "a could not finish its background check for corrupted data"
              description: "Run hactl scrub to see why (rule 883)."

  - name: one member has another C library
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="collation_differs",own="1",state="due"}', values: '_ 1+0x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserCollationDiffers
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: collation_differs}
            exp_annotations:
              runbook_url: "troubleshooting.html#collation-version-differs"
              summary: "a sorts text with a different collation library than the one that built its indexes"
              description: "Indexes on text columns may return wrong results on that server. Run hactl status to see what to do (rules 765 and 766)."

  - name: nobody takes writes, an agent is silent, the others miss it
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1 0+0x40'}
      - {series: 'patroni_primary{scope="s",instance="b"}', values: '0+0x40'}
      - {series: 'up{job="hawser",instance="c"}', values: '1 0+0x40'}
      - {series: 'hawser_finding{scope="s",instance="a",code="member_lost",own="1",state="due"}', values: '_ 1+0x40'}
      - {series: 'hawser_readers{scope="s",instance="a"}', values: '5+0x40'}
      - {series: 'hawser_readers{scope="s",instance="b"}', values: '5+0x40'}
      - {series: 'hawser_readers_heard{scope="s",instance="a"}', values: '5 3+0x40'}
    alert_rule_test:
      - {eval_time: 15s, alertname: HawserNoPrimary}  # a failover takes a moment
      - eval_time: 45s
        alertname: HawserNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#there-is-no-primary"
              summary: "No member of s accepts writes"
              description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."
      - eval_time: 2m
        alertname: HawserAgentAway
        exp_alerts:
          - exp_labels: {severity: warning, job: hawser, instance: c}
            exp_annotations: {runbook_url: "troubleshooting.html#a-member-does-not-answer", summary: "The Hawser agent c does not respond to Prometheus", description: "That machine may be down, or Prometheus cannot reach it. Run hactl status on another machine to check."}
      - eval_time: 2m
        alertname: HawserMemberUnheard
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a}
            exp_annotations: {runbook_url: "troubleshooting.html#a-member-does-not-answer", summary: "a cannot reach 1 of the other members", description: "A failover may not be possible while a member is unreachable. Run hactl status to see which machine it is, then start it or repair its network."}
      - eval_time: 2m
        alertname: HawserReaderUnheard
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations: {runbook_url: "troubleshooting.html#a-member-does-not-answer", summary: "The cluster s cannot reach 2 of its read replicas", description: "Writes are not affected. Run hactl status to see which machine is unreachable, then start it or repair its network."}

  - name: somebody set synchronous_commit = off for the whole server
    interval: 15s
    input_series:
      - {series: 'hawser_sync_overridden{scope="s",instance="a"}', values: '0 1+0x40'}
      - {series: 'hawser_finding{scope="s",instance="a",code="not_guaranteed",own="1",state="due"}', values: '_ 1+0x40'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserNothingGuaranteed
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: not_guaranteed}
            exp_annotations:
              runbook_url: "troubleshooting.html#not-guaranteed"
              summary: "Commits on a do not wait for standbys, although HA_SYNC requires it"
              description: "A failover could lose commits, because synchronous_standby_names or synchronous_commit was changed. Run hactl guarantee to see which."

  - name: one waits for standbys, one goes on without, the server of a third does not start
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="commits_wait",own="1",state="due"}', values: '_ 1+0x40'}
      - {series: 'hawser_finding{scope="t",instance="b",code="not_guaranteed",own="1",state="due"}', values: '_ 1+0x40'}
      - {series: 'hawser_rule{scope="u",instance="c"}', values: '331 329+0x40'}
      - {series: 'hawser_finding{scope="u",instance="c",code="stuck",own="1",state="due"}', values: '_ 1+0x40'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserCommitsWait
        exp_alerts:
          - exp_labels: {severity: critical, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#commits-wait"
              summary: "Commits in s hang, because too few standbys are replicating"
              description: "Synchronous replication (HA_SYNC) needs those standbys. Run hactl status, and start the standbys that are down."
      - eval_time: 2m
        alertname: HawserNotSynchronous
        exp_alerts:
          - exp_labels: {severity: warning, scope: t, instance: b, code: not_guaranteed}
            exp_annotations:
              runbook_url: "troubleshooting.html#not-guaranteed"
              summary: "New commits on b are not confirmed by any standby, although HA_SYNC is on"
              description: "A failover could lose those commits. Run hactl guarantee to see why."
      - eval_time: 2m
        alertname: HawserServerAmiss
        exp_alerts:
          - exp_labels: {severity: critical, scope: u, instance: c}
            exp_annotations:
              runbook_url: "troubleshooting.html#another-message"
              summary: "PostgreSQL on c has a problem that needs an administrator (rule 329)"
              description: "There is a problem with its data or disk, or with starting or copying the database. Run hactl explain to see the cause. For advice, see docs/reference/rules.md."
      - eval_time: 2m # no agent answers at all
        alertname: HawserNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              runbook_url: "troubleshooting.html#there-is-no-primary"
              summary: "No member accepts writes"
              description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."

  - name: two say that they are the primary, for a scrape and for long
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1+0x40'}
      - {series: 'patroni_primary{scope="s",instance="b"}', values: '0 1 0+0x18 1+0x20'}
    alert_rule_test:
      - {eval_time: 60s, alertname: HawserTwoPrimaries}
      - eval_time: 7m
        alertname: HawserTwoPrimaries
        exp_alerts:
          - exp_labels: {severity: critical, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#two-primaries"
              summary: "Two members of s report that they are the primary"
              description: "This is harmless for a single scrape, because Prometheus reads the members at different moments. If it lasts, check whether two clusters have the same HA_SCOPE, or whether members that you declared dead in a forced recovery are still running."

  - name: a standby stopped streaming and falls behind; paused for an hour; lines of the log are lost
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="b",code="standby_not_streaming",own="1",state="due"}', values: '_ 1+0x300'}
      - {series: 'hawser_finding{scope="s",instance="b",code="standby_lags",own="1",state="due"}', values: '_x64 1+0x236'}
      - {series: 'hawser_finding{scope="s",instance="a",code="paused",own="1",state="due"}', values: '1+0x300'}
      - {series: 'hawser_log_lost_total{scope="s",instance="a"}', values: '5 5 9+0x300'}
    alert_rule_test:
      - {eval_time: 1m, alertname: HawserStandbyDoesNotStream}
      - eval_time: 4m
        alertname: HawserStandbyDoesNotStream
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: b, code: standby_not_streaming}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-standby-does-not-follow"
              summary: "The standby b is not replicating from the primary"
              description: "Its copy of the data is falling behind. Run hactl explain to see why."
      - {eval_time: 15m, alertname: HawserStandbyLags}
      - eval_time: 20m
        alertname: HawserStandbyLags
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: b, code: standby_lags}
            exp_annotations: {runbook_url: "troubleshooting.html#a-standby-does-not-follow", summary: "The standby b is far behind the primary", description: "Queries on that standby can return old data, and a failover to it takes longer. Run hactl status to see the cause."}
      - {eval_time: 50m, alertname: HawserPaused}
      - eval_time: 61m
        alertname: HawserPaused
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations: {runbook_url: "troubleshooting.html#paused", summary: "The cluster s has been paused for an hour, so no failover can happen. Run hactl resume to end the pause."}
      - eval_time: 2m
        alertname: HawserLogLost
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a}
            exp_annotations: {runbook_url: "troubleshooting.html#log-lines-are-lost", summary: "a is dropping log lines, because the program that collects its log is too slow", description: "The log has gaps. Check Docker's logging driver, or journald on Debian, and the disk that it writes to."}

  - name: nobody could take over, and a member waits for an operator
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="not_ready",own="1",state="due"}', values: '_ 1+0x40'}
      - {series: 'hawser_waits_for_operator{scope="s",instance="a"}', values: '0 1+0x40'}
      - {series: 'hawser_finding{scope="s",instance="a",code="stuck",own="1",state="due"}', values: '_ 1+0x40'}
    alert_rule_test:
      - {eval_time: 1m, alertname: HawserNotReady}  # a standby restarts
      - eval_time: 3m
        alertname: HawserNotReady
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#not-ready-for-a-failover"
              summary: "The cluster s is not ready for a failover"
              description: "Writes would stop if the primary failed now. Run hactl status: its second line shows why."
      - eval_time: 6m
        alertname: HawserWaitsForOperator
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a}
            exp_annotations:
              runbook_url: "troubleshooting.html#another-message"
              summary: "a cannot continue until an administrator acts"
              description: "Run hactl explain to see what to do."

  - interval: 1m
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="setting_refused",own="1",state="due"}', values: '_ 1+0x10'}
      - {series: 'hawser_finding{scope="s",instance="a",code="restart_pending",own="1",state="due"}', values: '1+0x1500'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HawserSettingsProblem
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: setting_refused}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-setting-is-refused"
              summary: "a is not using the PostgreSQL settings that you configured, or is using unsafe ones: setting_refused"
              description: "Run hactl status to see which setting to correct."
      - {eval_time: 23h, alertname: HawserRestartPending, exp_alerts: []}
      - eval_time: 1445m
        alertname: HawserRestartPending
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: restart_pending}
            exp_annotations:
              runbook_url: "troubleshooting.html#pending-restart"
              summary: "A changed setting on a has been waiting for a restart for a day. Run hactl restart --pending."

  - interval: 1m
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="schedule_missed",own="1",state="due"}', values: '_x2 1+0x1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: HawserScheduleMissed, exp_alerts: []}
      - eval_time: 3m
        alertname: HawserScheduleMissed
        exp_alerts:
          - exp_labels: {severity: warning, scope: s}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-scheduled-action-was-missed"
              summary: "A scheduled switchover or restart in s did not happen. Run hactl status to see why."

  - interval: 1m
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="secret_refused",own="1",state="due"}', values: '_ 1+0x10'}
      - {series: 'hawser_finding{scope="s",instance="a",code="rotation_unfinished",own="1",state="due"}', values: '1+0x130'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HawserSecretRefused
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: secret_refused}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-secret-is-refused-or-has-two-generations"
              summary: "The Hawser agent on a rejected a secret file, and would fail to restart with it"
              description: "Run hactl status to see which file is affected, and correct it before that agent restarts."
      - {eval_time: 1h, alertname: HawserRotationUnfinished, exp_alerts: []}
      - eval_time: 125m
        alertname: HawserRotationUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: rotation_unfinished}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-secret-is-refused-or-has-two-generations"
              summary: "A secret rotation is unfinished: a has accepted both the old and the new secret for two hours"
              description: "The old secret stays valid until the rotation is finished. On Swarm, run the same deploy/hawser rotate command again."

  - interval: 10s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="a",code="lease_lapsed",own="1",state="due"}', values: '_ 1+0x10'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserLeaseLapsed
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a, code: lease_lapsed}
            exp_annotations:
              runbook_url: "troubleshooting.html#writes-stop-for-moments-on-a-busy-machine"
              summary: "The primary a refuses clients, because it did not renew its lease with the other members in time"
              description: "Check the load and the network of that machine. If it is often overloaded, raise HA_LEASE_MS."

  - interval: 1m
    input_series:
      - {series: 'hawser_holds_forced_total{scope="s",instance="a"}', values: '0 0 1+0x10'}
      - {series: 'hawser_holds_called_off_total{scope="s",instance="a"}', values: '0+1x12'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HawserHoldForced
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-stop-restart-or-switchover-waits"
              summary: "a stopped its primary before a gateway had paused its clients, so some clients may have received errors"
              description: "Run hactl gateway to check that all gateways are working."
      - eval_time: 5m
        alertname: HawserWorkPutOff
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: a}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-stop-restart-or-switchover-waits"
              summary: "A switchover or restart of a was postponed repeatedly because of long transactions"
              description: "Let those transactions finish, or end them. To find them, query pg_stat_activity on that server."

  - interval: 1m
    input_series:
      - {series: 'hawser_http_refused_total{instance="a",reason="crowded"}', values: '0+6000x10'}
      - {series: 'hawser_http_refused_total{instance="a",reason="slow"}', values: '0+6x10'}
    alert_rule_test:
      - eval_time: 6m
        alertname: HawserHttpCrowded
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: crowded}
            exp_annotations:
              runbook_url: "troubleshooting.html#http-clients-are-refused"
              summary: "The Hawser agent a refuses or delays many HTTP clients: crowded"
              description: "Monitoring and hactl may get no answer from that agent. In hactl log, look for a client that polls too often or uses a wrong password."

  - name: a hook of a fails once
    interval: 1m
    input_series:
      - {series: 'hawser_finding{instance="a",code="hook_fails",own="1",state="due"}', values: '_x3 1+0x14 stale'}
    alert_rule_test:
      - {eval_time: 2m, alertname: HawserHookFails}
      - eval_time: 4m
        alertname: HawserHookFails
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: hook_fails}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-hook-fails"
              summary: "A hook script or the webhook has failed on a. Run hactl status for details."
      - {eval_time: 25m, alertname: HawserHookFails}

  - name: c refuses a setting, and streams from the primary instead of its upstream
    interval: 15s
    input_series:
      - {series: 'hawser_finding{scope="s",instance="c",code="tag_not_in_force",own="1",state="due"}', values: '1+0x40'}
      - {series: 'hawser_finding{scope="s",instance="c",code="agent_setting_refused",own="1",state="due"}', values: '1+0x40'}
    alert_rule_test:
      - eval_time: 2m
        alertname: HawserAgentSettingsRefused
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: c, code: agent_setting_refused}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-setting-is-refused"
              summary: "The Hawser agent on c ignores an invalid setting"
              description: "Run hactl status to see which setting to correct."
      - {eval_time: 4m, alertname: HawserTagNotInForce}
      - eval_time: 6m
        alertname: HawserTagNotInForce
        exp_alerts:
          - exp_labels: {severity: warning, scope: s, instance: c, code: tag_not_in_force}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-standby-does-not-follow"
              summary: "The standby c is not using its configured upstream server or replay delay"
              description: "Run hactl status to see why."

  - name: two healthy clusters on the same machines are not taken for one
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1+0x40'}
      - {series: 'patroni_primary{scope="s",instance="b"}', values: '0+0x40'}
      - {series: 'hawser_document_version{scope="s",instance="a"}', values: '7+0x40'}
      - {series: 'patroni_primary{scope="t",instance="b"}', values: '1+0x40'}
      - {series: 'patroni_primary{scope="t",instance="a"}', values: '0+0x40'}
      - {series: 'hawser_document_version{scope="t",instance="b"}', values: '2+0x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: HawserNoPrimary}
      - {eval_time: 9m, alertname: HawserTwoPrimaries}
      - {eval_time: 9m, alertname: HawserSettingsBehind}

  - name: of two clusters, one loses its primary
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1+0x40'}
      - {series: 'patroni_primary{scope="t",instance="b"}', values: '1 0+0x40'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#there-is-no-primary"
              summary: "No member of t accepts writes"
              description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."

  - name: of two clusters, one falls silent altogether
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '1+0x300'}
      - {series: 'patroni_primary{scope="t",instance="b"}', values: '1 1 stale'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#there-is-no-primary"
              summary: "No member of t accepts writes"
              description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."
      - eval_time: 70m
        alertname: HawserNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#there-is-no-primary"
              summary: "No member of t accepts writes"
              description: "Run hactl leader to see the cause and what to do. With HA_FAILOVER=declared, you must choose a new primary yourself."

  - name: of two clusters, one is starved, sick and left as it is
    interval: 15s
    input_series:
      - {series: 'hawser_lease_length_seconds{scope="s",instance="a"}', values: '2+0x300'}
      - {series: 'hawser_lease_length_seconds{scope="t",instance="b"}', values: '2+0x300'}
      - {series: 'hawser_lease_margin_seconds{scope="s",instance="a"}', values: '1.4+0x300'}
      - {series: 'hawser_lease_margin_seconds{scope="t",instance="b"}', values: '0.3+0x300'}
      - {series: 'hawser_raft_elections_total{scope="s",instance="a"}', values: '1 2 3+0x300'}
      - {series: 'hawser_raft_elections_total{scope="t",instance="b"}', values: '0+1x300'}
      - {series: 'hawser_finding{scope="t",instance="b",code="sick",own="1",state="due"}', values: '1+0x300'}
      - {series: 'hawser_finding{scope="s",instance="a",code="gateway_wrong",own="1",state="due"}', values: '_ 1 stale'}
      - {series: 'hawser_finding{scope="t",instance="b",code="gateway_wrong",own="1",state="due"}', values: '1+0x300'}
      - {series: 'hawser_finding{scope="s",instance="a",code="undeployed",own="1",state="due"}', values: '1+0x40 stale'}
      - {series: 'hawser_finding{scope="t",instance="b",code="undeployed",own="1",state="due"}', values: '1+0x300'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HawserLeaseWasShort
        exp_alerts:
          - exp_labels: {severity: warning, scope: t, instance: b}
            exp_annotations:
              runbook_url: "troubleshooting.html#writes-stop-for-moments-on-a-busy-machine"
              summary: "The primary b renewed its lease with the other members late, or not at all"
              description: "Writes stop when the lease expires. Check the load and the network of that machine. If it is often overloaded, raise HA_LEASE_MS."
      - eval_time: 10m
        alertname: HawserRaftUnsteady
        exp_alerts:
          - exp_labels: {severity: warning, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#members-do-not-find-each-other"
              summary: "The Hawser agents of t keep changing which of them coordinates the cluster (the Raft leader), which can delay a failover"
              description: "Check the network between the machines, and the disks that hold HA_STATE_DIR."
      - eval_time: 2m
        alertname: HawserSick
        exp_alerts:
          - exp_labels: {severity: critical, scope: t, instance: b, code: sick}
            exp_annotations:
              runbook_url: "troubleshooting.html#sick-stuck-or-writes-fail"
              summary: "PostgreSQL on b hangs or is unreachable, or its disk is full or failing"
              description: "Run hactl status to see the cause and what to do."
      - eval_time: 6m
        alertname: HawserGatewayWrong
        exp_alerts:
          - exp_labels: {severity: warning, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-gateway-that-serves-nobody"
              summary: "A Pgpool-II gateway of t is unreachable, or has wrong information about the servers"
              description: "Run hactl gateway to see which gateway is affected."
      - eval_time: 61m
        alertname: HawserDrift
        exp_alerts:
          - exp_labels: {severity: warning, scope: t}
            exp_annotations:
              runbook_url: "troubleshooting.html#the-deployment-differs-from-the-cluster"
              summary: "For an hour, the configuration in effect in t has differed from the one that you deployed"
              description: "Run hactl status, and follow the advice in its warnings."

  - name: one cluster has no gateway, one has too few, and the gateway of a third is full
    interval: 1m
    input_series:
      - {series: 'hawser_finding{scope="none",instance="a",code="no_gateway",own="1",state="due"}', values: '1+0x20'}
      - {series: 'hawser_finding{scope="one",instance="b",code="one_gateway",own="1",state="due"}', values: '1+0x20'}
      - {series: 'hawser_finding{scope="single",instance="d",code="gateway_full",own="1",state="due"}', values: '1+0x20'}
      - {series: 'hawser_finding{scope="one",instance="b",code="gateway_full",own="1",state="due"}', values: '_ 1 stale'}
      - {series: 'hawser_finding{scope="single",instance="d",code="gateway_interprets",own="1",state="due"}', values: '1+0x20'}
      - {series: 'hawser_finding{scope="one",instance="b",code="gateway_interprets",own="1",state="due"}', values: '1+0x5 stale'}
    alert_rule_test:
      - eval_time: 3m
        alertname: HawserNoGateway
        exp_alerts:
          - exp_labels: {severity: critical, scope: none}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-gateway-that-serves-nobody"
              summary: "No gateway of none can connect applications to the primary"
              description: "Run hactl gateway to see why."
      - eval_time: 16m
        alertname: HawserGatewayCanLoseWrites
        exp_alerts:
          - exp_labels: {severity: warning, scope: single}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-gateway-can-lose-writes"
              summary: "A Pgpool-II gateway of single runs in a mode that can lose writes"
              description: "Update the gateway, or remove the setting that its log reports as the cause."
      - eval_time: 3m
        alertname: HawserGatewayFull
        exp_alerts:
          - exp_labels: {severity: warning, scope: single}
            exp_annotations:
              runbook_url: "troubleshooting.html#too-many-clients"
              summary: "A Pgpool-II gateway of single is full and refuses new clients"
              description: "Make the applications' connection pools smaller, or raise PGPOOL_NUM_INIT_CHILDREN and max_connections."
      - eval_time: 11m
        alertname: HawserOneGateway
        exp_alerts:
          - exp_labels: {severity: warning, scope: one}
            exp_annotations:
              runbook_url: "troubleshooting.html#a-gateway-that-serves-nobody"
              summary: "Only one Pgpool-II gateway of one is working"
              description: "Its clients cannot connect if its machine fails. Run hactl gateway to check the other gateways."

  - name: a standby cluster needs no primary, but another site that it follows
    interval: 15s
    input_series:
      - {series: 'patroni_primary{scope="s",instance="a"}', values: '0+0x40'}
      - {series: 'patroni_standby_leader{scope="s",instance="a"}', values: '1+0x40'}
      - {series: 'hawser_finding{scope="s",instance="a",code="site_not_followed",own="1",state="due"}', values: '_x13 1+0x28'}
      - {series: 'hawser_finding{scope="t",instance="b",code="both_sites_write",own="1",state="due"}', values: '_ 1+0x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: HawserNoPrimary}
      - {eval_time: 4m, alertname: HawserSiteFallsBehind}
      - eval_time: 7m
        alertname: HawserSiteFallsBehind
        exp_alerts:
          - exp_labels: {severity: critical, scope: s, instance: a, code: site_not_followed}
            exp_annotations:
              runbook_url: "troubleshooting.html#the-other-site-is-not-followed"
              summary: "The standby cluster s is not replicating from the other site, or is far behind"
              description: "If the other site were lost, its latest commits would be lost too. Run hactl status to see the cause."
      - eval_time: 1m
        alertname: HawserBothSitesWrite
        exp_alerts:
          - exp_labels: {severity: critical, scope: t, instance: b, code: both_sites_write}
            exp_annotations:
              runbook_url: "troubleshooting.html#two-primaries"
              summary: "The cluster t and the other site both accept writes"
              description: "Their data is diverging. Run hactl demote-cluster at the site that applications should not use (rule 787)."
