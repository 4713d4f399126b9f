# Tests of alerts.yaml, for: promtool test rules deploy/alerts_test.yaml
#
# Each alert is checked before it should fire and when it should. Series have one value a minute.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: OtpdDown
    interval: 1m
    input_series:
      - {series: 'up{job="otpd",instance="a"}', values: '1 0 1 0x5'}
      - {series: 'up{job="other",instance="c"}', values: '0x8'}
    alert_rule_test:
      - {eval_time: 4m, alertname: OtpdDown}
      - eval_time: 5m
        alertname: OtpdDown
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a does not answer."
              description: "Look at its log, and restart it."
  - name: OtpdNotReady
    interval: 1m
    input_series:
      - {series: 'otpd_ready{job="otpd",instance="a"}', values: '1 0x5'}
      - {series: 'otpd_draining{job="otpd",instance="a"}', values: '0x6'}
      - {series: 'otpd_ready{job="otpd",instance="b"}', values: '0x6'}
      - {series: 'otpd_draining{job="otpd",instance="b"}', values: '1x6'}
    alert_rule_test:
      - {eval_time: 2m, alertname: OtpdNotReady}
      - eval_time: 3m
        alertname: OtpdNotReady
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a accepts no players."
              description: "otpd status gives the reason."
  - name: OtpdNoSingleLeader
    interval: 1m
    input_series:
      - {series: 'otpd_leader{job="otpd",instance="a"}', values: '1 1 0 1x6 0x5'}
      - {series: 'otpd_leader{job="otpd",instance="b"}', values: '0 0 1 0 0 1 1 1 0x8'}
    alert_rule_test:
      - {eval_time: 6m, alertname: OtpdNoSingleLeader}
      - eval_time: 7m
        alertname: OtpdNoSingleLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd"}
            exp_annotations:
              summary: "The daemons of otpd have no leader, or more than one."
              description: "Without a leader there is no failover. Check the database and the network between the daemons."
      - {eval_time: 8m, alertname: OtpdNoSingleLeader}
  - name: OtpdNodeDeclaredDead
    interval: 1m
    input_series:
      - {series: 'otpd_nodes_dead_total{job="otpd",instance="a"}', values: '3 3 3 4x15'}
    alert_rule_test:
      - {eval_time: 2m, alertname: OtpdNodeDeclaredDead}
      - eval_time: 3m
        alertname: OtpdNodeDeclaredDead
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "A daemon or AI process of otpd was declared dead."
              description: "It crashed, froze or was cut off. The log line \"node declared dead\" has its name."
      - {eval_time: 15m, alertname: OtpdNodeDeclaredDead}
  - name: OtpdPartitionsVacant
    interval: 1m
    input_series:
      - {series: 'otpd_partitions_vacant{job="otpd",instance="a"}', values: '0 4 0 4 4'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdPartitionsVacant}
      - eval_time: 4m
        alertname: OtpdPartitionsVacant
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd"}
            exp_annotations:
              summary: "No daemon of otpd hosts some partitions."
              description: "Their objects cannot be used. Check that a daemon with the role state runs and reaches the database."
  - name: OtpdShardUnprotected
    interval: 1m
    input_series:
      - {series: 'otpd_shards_unprotected{job="otpd",instance="a"}', values: '0 1 0 0 0 0'}
      - {series: 'otpd_shards_unprotected{job="otpd",instance="b"}', values: '0 0 0 1 1 1'}
    alert_rule_test:
      - {eval_time: 4m, alertname: OtpdShardUnprotected}
      - eval_time: 5m
        alertname: OtpdShardUnprotected
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "A shard of otpd has no standby."
              description: "If its daemon dies now, the objects in its memory are lost. otpd status gives the reason."
  - name: OtpdPlayersCannotReach
    interval: 1m
    input_series:
      - {series: 'otpd_agent_unreachable{job="otpd",instance="a",agent="1"}', values: '1 0 1x5'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdPlayersCannotReach}
      - eval_time: 4m
        alertname: OtpdPlayersCannotReach
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "Players cannot reach a."
              description: "They play on other daemons. Check the route to its public address."
  - name: OtpdObjectsLost
    interval: 1m
    input_series:
      - {series: 'otpd_partitions_lost_total{job="otpd",instance="a"}', values: '0 0 6x14'}
      - {series: 'otpd_ai_objects_lost_total{job="otpd",instance="a"}', values: '0x16'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdObjectsLost}
      - eval_time: 2m
        alertname: OtpdObjectsLost
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd"}
            exp_annotations:
              summary: "otpd has lost objects that were in memory."
              description: "A daemon died, or an AI process was cut off. Committed changes are safe."
      - {eval_time: 14m, alertname: OtpdObjectsLost}
  - name: OtpdOverloaded
    interval: 1m
    input_series:
      - {series: 'otpd_inbox_age_seconds{job="otpd",instance="a",participant="database"}', values: '0.1 3 0.9 2 2 2'}
    alert_rule_test:
      - {eval_time: 4m, alertname: OtpdOverloaded}
      - eval_time: 5m
        alertname: OtpdOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a is overloaded."
              description: "Messages wait for more than a second. See docs/operations/scaling.md."
  - name: OtpdCertificateNotRenewed
    interval: 1m
    input_series:
      - {series: 'otpd_certificate_renewal_overdue{job="otpd",instance="a"}', values: '0x4 1x20 0x5'}
    alert_rule_test:
      - {eval_time: 19m, alertname: OtpdCertificateNotRenewed}
      - eval_time: 20m
        alertname: OtpdCertificateNotRenewed
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The certificate of a is not being renewed."
              description: "otpd status says when it expires, and what the certificate authority reports."
      - {eval_time: 27m, alertname: OtpdCertificateNotRenewed}
  - name: OtpdCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'otpd_certificate_expiry_timestamp_seconds{job="otpd",instance="a"}', values: '173400x30 9000000x5'}
    alert_rule_test:
      - {eval_time: 25m, alertname: OtpdCertificateExpiring}
      - eval_time: 26m
        alertname: OtpdCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The certificate of a expires within two days."
              description: "Renew it. The daemon reads the new files by itself."
      - {eval_time: 32m, alertname: OtpdCertificateExpiring}
  - name: OtpdDatabaseUnreachable
    interval: 1m
    input_series:
      - {series: 'otpd_database_away{job="otpd",instance="a"}', values: '0 1 0 1 1'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdDatabaseUnreachable}
      - eval_time: 4m
        alertname: OtpdDatabaseUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a cannot reach the database."
              description: "otpd status says which daemons reach it. If some do, they take over: check this machine's route to it. If none does, changes wait in memory: do not stop the daemons until it is back."
  - name: OtpdDatabaseRefusesWrites
    interval: 1m
    input_series:
      - {series: 'otpd_database_refuses_writes{job="otpd",instance="a",reason="DiskFull"}', values: '0 1 1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdDatabaseRefusesWrites}
      - eval_time: 2m
        alertname: OtpdDatabaseRefusesWrites
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a", reason: "DiskFull"}
            exp_annotations:
              summary: "The database refuses writes: DiskFull."
              description: "Changes wait in memory. Do not stop the daemons until it takes writes again."
  - name: OtpdWritesBehind
    interval: 1m
    input_series:
      - {series: 'otpd_write_lag_seconds{job="otpd",instance="a",state="1"}', values: '1 29 40+60x3'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdWritesBehind}
      - eval_time: 4m
        alertname: OtpdWritesBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "Changes on a have not been written for 30 s."
              description: "Check the load of the database, and look for locks."
  - name: OtpdWritesLost
    interval: 1m
    input_series:
      - {series: 'otpd_lost_writes_total{job="otpd",instance="a",state="1"}', values: '0 0 1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdWritesLost}
      - eval_time: 2m
        alertname: OtpdWritesLost
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The database has rejected values that a had accepted."
              description: "They exist in memory only. The log names the objects and the reason."
  - name: OtpdSumJumped
    interval: 1m
    input_series:
      - {series: 'otpd_sum_jumps_total{job="otpd",instance="a",sum="gold"}', values: '0 0 1x15'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdSumJumped}
      - eval_time: 2m
        alertname: OtpdSumJumped
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a", sum: "gold"}
            exp_annotations:
              summary: "The sum gold has jumped."
              description: "It changed by more than its alarm in the setting sums. Look at otpd sums and otpd history."
      - {eval_time: 14m, alertname: OtpdSumJumped}
  - name: OtpdRoleWithoutProcess
    interval: 1m
    input_series:
      - {series: 'otpd_role_active{job="otpd",instance="a",role="tavern"}', values: '1 1 0 1 stale'}
      - {series: 'otpd_role_active{job="otpd",instance="a",role="mail"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: OtpdRoleWithoutProcess}
      - eval_time: 5m
        alertname: OtpdRoleWithoutProcess
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", role: "tavern"}
            exp_annotations:
              summary: "No process has the AI role tavern."
              description: "Start the game. If the role was retired, this alert ends after 6 hours."
  - name: OtpdRoleLostItsStandby
    interval: 1m
    input_series:
      - {series: 'otpd_role_standbys{job="otpd",instance="a",role="tavern"}', values: '1 1 0x15'}
      - {series: 'otpd_role_standbys{job="otpd",instance="a",role="mail"}', values: '0x17'}
    alert_rule_test:
      - {eval_time: 11m, alertname: OtpdRoleLostItsStandby}
      - eval_time: 12m
        alertname: OtpdRoleLostItsStandby
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", role: "tavern"}
            exp_annotations:
              summary: "The AI role tavern has no standby any more."
              description: "Start a second process with this role."
  - name: OtpdRoleFailedToStart
    interval: 1m
    input_series:
      - {series: 'otpd_role_start_failed{job="otpd",instance="a",role="tavern"}', values: '0 1 1 1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdRoleFailedToStart}
      - eval_time: 2m
        alertname: OtpdRoleFailedToStart
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a", role: "tavern"}
            exp_annotations:
              summary: "The AI role tavern has failed to start on a."
              description: "That daemon's log says why. Fix the cause, and restart the daemon if the alert stays."
  - name: OtpdCallsUnknown
    interval: 1m
    input_series:
      - {series: 'otpd_calls_total{job="otpd",instance="a"}', values: '0+1000x30'}
      - {series: 'otpd_calls_unknown_total{job="otpd",instance="a"}', values: '0+5x10 150+100x19'}
    alert_rule_test:
      - {eval_time: 12m, alertname: OtpdCallsUnknown}
      - eval_time: 17m
        alertname: OtpdCallsUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "More than 1 % of the calls in otpd end with an unknown outcome."
              description: "Handlers miss their deadlines, or AI processes keep dying."
  - name: OtpdProcessBehind
    interval: 1m
    input_series:
      - {series: 'otpd_node_queue_age_seconds{job="otpd",instance="a",name="tavern",node="1"}', values: '0 4 9 20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: OtpdProcessBehind}
      - eval_time: 3m
        alertname: OtpdProcessBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", name: "tavern"}
            exp_annotations:
              summary: "The process tavern is falling behind."
              description: "It is declared dead when its queue is full. See docs/operations/monitoring.md."
  - name: OtpdGameDisconnected
    interval: 1m
    input_series:
      - {series: 'otpd_ai_connected{job="otpd",instance="a"}', values: '1 0 0'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdGameDisconnected}
      - eval_time: 2m
        alertname: OtpdGameDisconnected
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The game at a has lost its daemon."
              description: "It rejoins by itself. Check its join URL and the network."
  - name: OtpdGameBlocked
    interval: 1m
    input_series:
      - {series: 'otpd_ai_blocked_seconds{job="otpd",instance="a"}', values: '0 5 65'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdGameBlocked}
      - eval_time: 2m
        alertname: OtpdGameBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The game at a is stuck in a handler."
              description: "Its log says where. Without ai.Config.HangTimeout it keeps its role until you restart it."
  - name: OtpdGameBlocked, as the daemons report it
    interval: 1m
    input_series:
      - {series: 'otpd_ai_blocked_seconds{job="otpd",instance="g"}', values: '0 5 65'}
      - {series: 'otpd_node_blocked_seconds{job="otpd",instance="a",name="tavern"}', values: '0 5 65'}
      - {series: 'otpd_node_blocked_seconds{job="otpd",instance="b",name="tavern"}', values: '0 5 65'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdGameBlocked}
      - eval_time: 2m
        alertname: OtpdGameBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", name: "tavern"}
            exp_annotations:
              summary: "The game at tavern is stuck in a handler."
              description: "Its log says where. Without ai.Config.HangTimeout it keeps its role until you restart it."
  - name: OtpdProcessStutters
    interval: 1m
    input_series:
      - {series: 'otpd_node_paused_seconds{job="otpd",instance="a",name="beta"}', values: '0 3 0 12x3'}
      - {series: 'otpd_node_paused_seconds{job="otpd",instance="a",name="alpha"}', values: '0x6'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdProcessStutters}
      - eval_time: 4m
        alertname: OtpdProcessStutters
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", name: "beta"}
            exp_annotations:
              summary: "The process beta pauses again and again."
              description: "Players wait each time. Check its machine for CPU limits, overload and swapping, or stop it."
  - name: OtpdStandbySlow
    interval: 1m
    input_series:
      - {series: 'otpd_standby_delay_seconds{job="otpd",instance="a",name="beta"}', values: '0 3 0 12x3'}
      - {series: 'otpd_standby_delay_seconds{job="otpd",instance="a",name="alpha"}', values: '0x6'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OtpdStandbySlow}
      - eval_time: 4m
        alertname: OtpdStandbySlow
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", name: "beta"}
            exp_annotations:
              summary: "The standby beta holds up its shard."
              description: "Every answer waits for it. Check its machine and its network, or stop it."
  - name: OtpdTicksLate
    interval: 1m
    input_series:
      - {series: 'otpd_ai_ticks_total{job="otpd",instance="a"}', values: '0+1000x30'}
      - {series: 'otpd_ai_ticks_late_total{job="otpd",instance="a"}', values: '0+10x10 600+500x19'}
    alert_rule_test:
      - {eval_time: 12m, alertname: OtpdTicksLate}
      - eval_time: 17m
        alertname: OtpdTicksLate
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "More than 5 % of the ticks at a are late."
              description: "otpd ais lists the slow handlers."
  - name: OtpdCertificateExpired
    interval: 1m
    input_series:
      - {series: 'otpd_certificate_expiry_timestamp_seconds{job="otpd",instance="a"}', values: '150x5'}
    alert_rule_test:
      - {eval_time: 2m, alertname: OtpdCertificateExpired}
      - eval_time: 3m
        alertname: OtpdCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The certificate of a has expired."
              description: "No player can connect. Renew it: the daemon reads the new files by itself."
  - name: OtpdReadinessFlaps
    interval: 1m
    input_series:
      - {series: 'otpd_ready{job="otpd",instance="a"}', values: '1 0 1 0 1 0 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: OtpdReadinessFlaps}
      - {eval_time: 20m, alertname: OtpdReadinessFlaps}
      - eval_time: 6m
        alertname: OtpdReadinessFlaps
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a keeps losing its readiness."
              description: "Its log has the reason for each change."
  - name: OtpdFilesRunningOut
    interval: 1m
    input_series:
      - {series: 'process_open_fds{job="otpd",instance="a"}', values: '800 801'}
      # At the limit, the process cannot open the file that has it.
      - {series: 'process_max_fds{job="otpd",instance="a"}', values: '1000 stale'}
      - {series: 'process_open_fds{job="other",instance="c"}', values: '999x1'}
      - {series: 'process_max_fds{job="other",instance="c"}', values: '1000x1'}
    alert_rule_test:
      - {eval_time: 0m, alertname: OtpdFilesRunningOut}
      - eval_time: 1m
        alertname: OtpdFilesRunningOut
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "a uses more than 80 % of its limit of open files."
              description: "At the limit, nobody can connect by TCP. Raise LimitNOFILE or ulimit -n, and restart it."
  - name: OtpdClockJumped
    interval: 1m
    input_series:
      - {series: 'otpd_clock_jumps_total{job="otpd",instance="a"}', values: '0 0 2x15'}
    alert_rule_test:
      - {eval_time: 1m, alertname: OtpdClockJumped}
      - {eval_time: 15m, alertname: OtpdClockJumped}
      - eval_time: 2m
        alertname: OtpdClockJumped
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The clock of a has jumped."
              description: "Its log says how far. Check the machine's time service."
  - name: OtpdClockDiffers
    interval: 1m
    input_series:
      - {series: 'otpd_clock_ahead_seconds{job="otpd",instance="a"}', values: '30 3600 0 -3600'}
    alert_rule_test:
      - {eval_time: 0m, alertname: OtpdClockDiffers}
      - {eval_time: 2m, alertname: OtpdClockDiffers}
      - eval_time: 1m
        alertname: OtpdClockDiffers
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The clock of a differs from the world's time."
              description: "If it is wrong, correct it within five minutes. See Clocks in docs/operations/troubleshooting.md."
      - eval_time: 3m
        alertname: OtpdClockDiffers
        exp_alerts:
          - exp_labels: {severity: critical, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The clock of a differs from the world's time."
              description: "If it is wrong, correct it within five minutes. See Clocks in docs/operations/troubleshooting.md."
  - name: OtpdMessagesUndelivered
    interval: 1m
    input_series:
      - {series: 'otpd_ai_messages_failed{job="otpd",instance="a"}', values: '0 1x4 0x15'}
      - {series: 'otpd_ai_messages_gone{job="otpd",instance="a"}', values: '0x5 1x4 0x10'}
      - {series: 'otpd_ai_messages_unknown{job="otpd",instance="a"}', values: '0x10 1x10'}
    alert_rule_test:
      - {eval_time: 15m, alertname: OtpdMessagesUndelivered}
      - eval_time: 16m
        alertname: OtpdMessagesUndelivered
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "otpd has durable messages that cannot be delivered."
              description: "Their goods wait in the database. otpd messages lists them."
  - name: OtpdMessagesOverdue
    interval: 1m
    input_series:
      - {series: 'otpd_ai_messages_overdue_seconds{job="otpd",instance="a"}', values: '300+60x10'}
      - {series: 'otpd_ai_messages_overdue_seconds{job="otpd",instance="b"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: OtpdMessagesOverdue}
      - eval_time: 6m
        alertname: OtpdMessagesOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "Durable messages of otpd are more than five minutes late."
              description: "Check that the game runs their targets, and the load of the database."
  - name: OtpdBackupNotUploaded
    interval: 1m
    input_series:
      - {series: 'otpd_backup_upload_wait_seconds{job="otpd",instance="a"}', values: '0+60x61 0'}
      - {series: 'otpd_backup_upload_wait_seconds{job="otpd",instance="b"}', values: '0x62'}
    alert_rule_test:
      - {eval_time: 60m, alertname: OtpdBackupNotUploaded}
      - {eval_time: 62m, alertname: OtpdBackupNotUploaded}
      - eval_time: 61m
        alertname: OtpdBackupNotUploaded
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd", instance: "a"}
            exp_annotations:
              summary: "The backups of a have not reached their bucket for an hour."
              description: "The log says why. Check backup_to, and the bucket's credentials."
  - name: OtpdBackupOverdue
    interval: 1m
    input_series:
      - {series: 'otpd_backup_age_seconds{job="otpd",instance="a"}', values: '4500+60x20 0'}
      - {series: 'otpd_backup_interval_seconds{job="otpd",instance="a"}', values: '3600x21'}
      - {series: 'otpd_backup_age_seconds{job="otpd",instance="b"}', values: '9000x21'}
      - {series: 'otpd_backup_interval_seconds{job="otpd",instance="b"}', values: '3600x21'}
    alert_rule_test:
      - {eval_time: 15m, alertname: OtpdBackupOverdue}
      - {eval_time: 21m, alertname: OtpdBackupOverdue}
      - eval_time: 16m
        alertname: OtpdBackupOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: "otpd"}
            exp_annotations:
              summary: "The regular backup of otpd is overdue."
              description: "The log says why it has failed. Check the free space in backup_dir."
