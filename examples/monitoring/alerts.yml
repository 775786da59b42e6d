# Prometheus alerts for a Gramme cluster. In prometheus.yml:
#
#     rule_files: [alerts.yml]
#     scrape_configs:
#       - job_name: gramme
#         static_configs: [{targets: ["10.0.0.1:8001", "10.0.0.2:8001", "10.0.0.3:8001"]}]
#
# Severity `page` means that clients are affected, or will be within hours. A `ticket` can wait for working hours.
#
# The nodes judge the cluster's health themselves. gramme_finding lists the same findings as 'gramme cluster check' and
# the status page, so most of these rules need no thresholds of their own.
groups:
  - name: gramme
    rules:
      # Findings need a node that reports them. The range covers nodes that service discovery no longer lists.
      - alert: GrammeClusterDown
        expr: >
          count by (job) (last_over_time(up{job="gramme"}[1d]))
          unless on (job) (up{job="gramme"} == 1 unless on (job, instance) gramme_loading == 1)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "No node of {{ $labels.job }} is serving clients"
          description: "Every node is down, unreachable or still starting. Start the nodes, or check their logs."

      - alert: GrammeNodeDown
        expr: up{job="gramme"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Start the node, or check the network."

      - alert: GrammeNodeNotReady
        expr: gramme_loading == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is running but does not serve clients"
          description: "The node's log says what it is waiting for."

      - alert: GrammeDataLost
        expr: max by (job, name) (gramme_finding{name="data-lost"})
        labels: {severity: page}
        annotations:
          summary: "Every replica of some partitions has lost its data"
          description: "Restore a backup or accept the loss, then run 'gramme cluster acknowledge-loss'."

      # max_over_time keeps a finding that comes and goes from restarting the wait.
      - alert: GrammeClientsAffected
        expr: >
          max by (job, name, member, peer) (max_over_time(gramme_finding{severity="critical",name!="data-lost"}[2m]))
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "{{ or $labels.member $labels.job }}: {{ $labels.name }}"
          description: "'gramme cluster check' explains the problem and what to do."

      - alert: GrammeRegionBehind
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name=~"region-(behind|unreachable)"}[2m]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Writes are not reaching {{ $labels.member }} in time"
          description: "Its clients read old data, and recent writes exist in one region only. See 'gramme cluster status'."

      - alert: GrammeTrouble
        expr: >
          max by (job, name, member, peer) (max_over_time(gramme_finding{severity="warning",name!~"region-(behind|unreachable)|backup-overdue"}[2m]))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ or $labels.member $labels.job }}: {{ $labels.name }}"
          description: "'gramme cluster check' explains the problem and what to do."

      # Regular backups have stopped, or the last one is older than backup-max-age.
      - alert: GrammeBackupOverdue
        expr: max by (job, name) (max_over_time(gramme_finding{name="backup-overdue"}[2m]))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} has no recent backup"
          description: "Check the timer or job that runs 'gramme backup', and its log."

      # The second condition ignores a single drop, such as a restore. It compares minimums, because compactions make the
      # room rise and fall.
      - alert: GrammeDiskFilling
        expr: >
          predict_linear(gramme_disk_room_bytes[1h], 6 * 3600) < 0
          and min_over_time(gramme_disk_room_bytes[15m]) < 0.99 * min_over_time(gramme_disk_room_bytes[15m] offset 15m)
        for: 20m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} will refuse writes within six hours, because its disk is filling"
          description: "Its status page shows what uses the space. Bring back absent members, delete data, or grow the disk."

      # A new leader inherits the transaction and counts from zero, so the rule looks at all nodes and bridges the gap.
      - alert: GrammeTransactionsStuck
        expr: max by (job) (max_over_time(gramme_stuck_transactions[1m])) > 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "Transactions in {{ $labels.job }} keep linearizable keys locked"
          description: "Each of their partitions needs a majority. Bring back the members that 'gramme cluster status' misses."

      # A few elections fail whenever a node stops or returns.
      - alert: GrammeElectionsFailing
        expr: increase(gramme_failed_elections_total[3m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps failing to become a leader of linearizable keys"
          description: "It reaches too few in-sync replicas, or competes with another leader. See 'gramme cluster check'."

      # A switch gives up after a minute.
      - alert: GrammeKeyspaceSwitching
        expr: max by (job) (gramme_keyspaces_switching) > 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "A keyspace of {{ $labels.job }} has not finished switching, and its keys answer BUSY"
          description: "Start all members, and repeat the GRAMME.KEYSPACE command. GRAMME.KEYSPACES shows the keyspace."

      # A busy table nearly always has a few changes on their way to its indexes.
      - alert: GrammeIndexBacklog
        expr: sum by (job) (gramme_dynamodb_index_backlog) > 1000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Global indexes of {{ $labels.job }} stay behind their DynamoDB tables"
          description: "Queries of those indexes return old items. Bring back unreachable members, or reduce the writes."

      - alert: GrammeWritesInDoubt
        expr: max by (job, name, member) (gramme_finding{name="writes-in-doubt"})
        labels: {severity: info}
        annotations:
          summary: "Clients of {{ $labels.member }} received INDOUBT errors"
          description: "Nodes crashed or stopped responding during these writes, which may or may not have been applied."
