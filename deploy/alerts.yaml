# Alert rules for Prometheus: name this file in rule_files. docs/operations/metrics.md describes the metrics.
#
# The rules take the daemons of one world for one job, and OtpdDown expects that its name begins with otpd.
# "critical" means that players cannot play or data is being lost; "warning" that somebody should look today.
groups:
  - name: otpd-daemons
    rules:
      - alert: OtpdDown
        expr: up{job=~"otpd.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: "Look at its log, and restart it."
      - alert: OtpdNotReady
        expr: otpd_ready == 0 unless otpd_draining == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} accepts no players."
          description: "otpd status gives the reason."
      - alert: OtpdReadinessFlaps
        expr: changes(otpd_ready[15m]) >= 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps losing its readiness."
          description: "Its log has the reason for each change."
      - alert: OtpdNoSingleLeader
        expr: sum by (job) (otpd_leader) != 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The daemons of {{ $labels.job }} have no leader, or more than one."
          description: "Without a leader there is no failover. Check the database and the network between the daemons."
      - alert: OtpdNodeDeclaredDead
        expr: max by (job) (increase(otpd_nodes_dead_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A daemon or AI process of {{ $labels.job }} was declared dead."
          description: "It crashed, froze or was cut off. The log line \"node declared dead\" has its name."
      - alert: OtpdPartitionsVacant
        expr: max by (job) (otpd_partitions_vacant) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No daemon of {{ $labels.job }} hosts some partitions."
          description: "Their objects cannot be used. Check that a daemon with the role state runs and reaches the database."
      - alert: OtpdShardUnprotected
        expr: sum by (job) (otpd_shards_unprotected) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.job }} has no standby."
          description: "If its daemon dies now, the objects in its memory are lost. otpd status gives the reason."
      - alert: OtpdProcessStutters
        expr: max by (job, name) (otpd_node_paused_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The process {{ $labels.name }} pauses again and again."
          description: "Players wait each time. Check its machine for CPU limits, overload and swapping, or stop it."
      - alert: OtpdStandbySlow
        expr: max by (job, name) (otpd_standby_delay_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.name }} holds up its shard."
          description: "Every answer waits for it. Check its machine and its network, or stop it."
      - alert: OtpdPlayersCannotReach
        expr: max by (job, instance) (otpd_agent_unreachable) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Players cannot reach {{ $labels.instance }}."
          description: "They play on other daemons. Check the route to its public address."
      - alert: OtpdObjectsLost
        expr: |-
          sum by (job) (increase(otpd_partitions_lost_total[10m])) > 0
          or sum by (job) (increase(otpd_ai_objects_lost_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost objects that were in memory."
          description: "A daemon died, or an AI process was cut off. Committed changes are safe."
      - alert: OtpdOverloaded
        expr: max by (job, instance) (otpd_inbox_age_seconds) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded."
          description: "Messages wait for more than a second. See docs/operations/scaling.md."
      - alert: OtpdCertificateNotRenewed
        expr: otpd_certificate_renewal_overdue == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} is not being renewed."
          description: "otpd status says when it expires, and what the certificate authority reports."
      - alert: OtpdCertificateExpiring
        expr: otpd_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within two days."
          description: "Renew it. The daemon reads the new files by itself."
      - alert: OtpdCertificateExpired
        expr: otpd_certificate_expiry_timestamp_seconds < time()
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} has expired."
          description: "No player can connect. Renew it: the daemon reads the new files by itself."
      - alert: OtpdFilesRunningOut
        # At the limit, process_max_fds is missing, because it is read from a file.
        expr: process_open_fds{job=~"otpd.*"} / last_over_time(process_max_fds[1d]) > 0.8
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its limit of open files."
          description: "At the limit, nobody can connect by TCP. Raise LimitNOFILE or ulimit -n, and restart it."
      - alert: OtpdClockJumped
        expr: increase(otpd_clock_jumps_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped."
          description: "Its log says how far. Check the machine's time service."
      - alert: OtpdClockDiffers
        expr: abs(otpd_clock_ahead_seconds) > 60
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the world's time."
          description: "If it is wrong, correct it within five minutes. See Clocks in docs/operations/troubleshooting.md."
  - name: otpd-database
    rules:
      - alert: OtpdDatabaseUnreachable
        expr: otpd_database_away == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the database."
          description: "otpd status says which daemons reach it. If some do, they take over: check this machine's route to it. If none does, changes wait in memory: do not stop the daemons until it is back."
      - alert: OtpdDatabaseRefusesWrites
        expr: otpd_database_refuses_writes == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The database refuses writes: {{ $labels.reason }}."
          description: "Changes wait in memory. Do not stop the daemons until it takes writes again."
      - alert: OtpdWritesBehind
        expr: max by (job, instance) (otpd_write_lag_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Changes on {{ $labels.instance }} have not been written for 30 s."
          description: "Check the load of the database, and look for locks."
      - alert: OtpdWritesLost
        expr: sum by (job, instance) (increase(otpd_lost_writes_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The database has rejected values that {{ $labels.instance }} had accepted."
          description: "They exist in memory only. The log names the objects and the reason."
      - alert: OtpdBackupOverdue
        expr: min by (job) (otpd_backup_age_seconds / otpd_backup_interval_seconds) > 1.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The regular backup of {{ $labels.job }} is overdue."
          description: "The log says why it has failed. Check the free space in backup_dir."
      - alert: OtpdBackupNotUploaded
        expr: otpd_backup_upload_wait_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "The backups of {{ $labels.instance }} have not reached their bucket for an hour."
          description: "The log says why. Check backup_to, and the bucket's credentials."
      - alert: OtpdSumJumped
        expr: increase(otpd_sum_jumps_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The sum {{ $labels.sum }} has jumped."
          description: "It changed by more than its alarm in the setting sums. Look at otpd sums and otpd history."
  - name: otpd-game
    rules:
      - alert: OtpdRoleWithoutProcess
        expr: |-
          max by (job, role) (max_over_time(otpd_role_active[6h])) == 1
          unless max by (job, role) (otpd_role_active) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No process has the AI role {{ $labels.role }}."
          description: "Start the game. If the role was retired, this alert ends after 6 hours."
      - alert: OtpdRoleLostItsStandby
        expr: |-
          max by (job, role) (otpd_role_standbys) == 0
          and max by (job, role) (max_over_time(otpd_role_standbys[6h])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The AI role {{ $labels.role }} has no standby any more."
          description: "Start a second process with this role."
      - alert: OtpdRoleFailedToStart
        expr: otpd_role_start_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The AI role {{ $labels.role }} has failed to start on {{ $labels.instance }}."
          description: "That daemon's log says why. Fix the cause, and restart the daemon if the alert stays."
      - alert: OtpdCallsUnknown
        expr: sum by (job) (rate(otpd_calls_unknown_total[5m])) / sum by (job) (rate(otpd_calls_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 1 % of the calls in {{ $labels.job }} end with an unknown outcome."
          description: "Handlers miss their deadlines, or AI processes keep dying."
      - alert: OtpdProcessBehind
        expr: max by (job, name) (otpd_node_queue_age_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The process {{ $labels.name }} is falling behind."
          description: "It is declared dead when its queue is full. See docs/operations/monitoring.md."
      - alert: OtpdGameDisconnected
        expr: otpd_ai_connected == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The game at {{ $labels.instance }} has lost its daemon."
          description: "It rejoins by itself. Check its join URL and the network."
      - alert: OtpdGameBlocked
        # The second half is for a daemon without a bus.
        expr: |-
          max by (job, name) (otpd_node_blocked_seconds) > 30
          or (otpd_ai_blocked_seconds > 30 unless on (job) otpd_node_blocked_seconds > 0)
        labels: {severity: critical}
        annotations:
          summary: "The game at {{ or $labels.name $labels.instance }} is stuck in a handler."
          description: "Its log says where. Without ai.Config.HangTimeout it keeps its role until you restart it."
      - alert: OtpdMessagesUndelivered
        expr: max by (job) (otpd_ai_messages_failed + otpd_ai_messages_gone + otpd_ai_messages_unknown) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has durable messages that cannot be delivered."
          description: "Their goods wait in the database. otpd messages lists them."
      - alert: OtpdMessagesOverdue
        expr: max by (job) (otpd_ai_messages_overdue_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Durable messages of {{ $labels.job }} are more than five minutes late."
          description: "Check that the game runs their targets, and the load of the database."
      - alert: OtpdTicksLate
        expr: rate(otpd_ai_ticks_late_total[5m]) / rate(otpd_ai_ticks_total[5m]) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 5 % of the ticks at {{ $labels.instance }} are late."
          description: "otpd ais lists the slow handlers."
