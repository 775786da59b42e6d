# Alerts for Prometheus on a cluster of Gramme. In prometheus.yml:
#
#     rule_files: [alerts.yml]
#     scrape_configs:
#       - job_name: gramme
#         static_configs: [{targets: ["10.0.0.1:8001", "10.0.0.2:8001", "10.0.0.3:8001"]}]
#
# `page`: clients notice. `ticket`: they don't yet, and somebody should look in working hours.
groups:
  - name: gramme
    rules:
      - alert: GrammeNodeDown
        expr: up{job="gramme"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Clients are served by the other nodes. Start it, or look at the network."

      - alert: GrammeNodeNotReady
        expr: gramme_ready == 0 and gramme_leaving == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} runs, and has not met the other nodes"
          description: "Its log says what it waits for."

      - alert: GrammeCatchingUp
        expr: gramme_catching_up == 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has been failing its readiness probe for an hour"
          description: "Its /health/ready says what it waits for. Do not replace another node meanwhile."

      - alert: GrammeDataLost
        expr: max by (job) (gramme_trouble{trouble="data-lost"}) == 1
        labels: {severity: page}
        annotations:
          summary: "Every replica of some partitions has lost its data"
          description: "Restore a backup or accept the loss, then run 'gramme cluster acknowledge-loss'."

      - alert: GrammeWritesRefused
        expr: rate(gramme_error_noreplicas_total[5m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: too few nodes are in reach"
          description: "Start those that are down, or mend the network. Its page says which."

      - alert: GrammeReadsRefused
        expr: rate(gramme_error_noquorum_total[5m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} can't answer reads: too few nodes answer"
          description: "Start those that are down, or mend the network. Its page says which."

      - alert: GrammeWritesInDoubt
        expr: increase(gramme_error_indoubt_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Clients of {{ $labels.instance }} were told INDOUBT"
          description: "These writes may have landed or not: nodes died or fell silent in the middle of them."

      - alert: GrammeMemberOutOfReach
        expr: gramme_member_state{state="dead"} == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $labels.member }}"
          description: "Start it, or, if it will never come back, 'gramme cluster replace' it."

      - alert: GrammeTrouble
        expr: gramme_trouble{trouble!~"began-empty|data-lost"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has a trouble: {{ $labels.trouble }}"
          description: "'gramme cluster check' says what it means, and what to do."

      - alert: GrammeHintsOld
        expr: gramme_hints_oldest_seconds > 3600
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has kept writes for another node for over an hour"
          description: "They take disk until their owner is back, or is replaced."

      - alert: GrammePartitionsUninformed
        expr: gramme_uninformed_partitions > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} still lacks data of {{ $value }} partitions"
          description: "It gets them from their other owners, and counts as no answer for them until then."

      - alert: GrammeMoveStuck
        expr: gramme_partitions_to_fill > 0 and delta(gramme_partitions_to_fill[1h]) == 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "A change of members does not get on at {{ $labels.instance }}"
          description: "'gramme cluster watch' says for whom it waits."

      - alert: GrammeFenceWaits
        expr: gramme_fence_heard > gramme_fence_passed
        for: 12h
        labels: {severity: ticket}
        annotations:
          summary: "Deleted keys of {{ $labels.instance }} have taken space for half a day"
          description: "That ends when all members are in reach: its page says which is missing."

      - alert: GrammeCertificateEnds
        expr: gramme_certificate_left_seconds < 30 * 24 * 3600
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Replace it and its key: 'gramme cert node'. The node takes them without a restart."

      - alert: GrammeUsersDiffer
        expr: max by (job) (gramme_users_version) != min by (job) (gramme_users_version)
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Not all nodes know the latest users"
          description: "A password that was taken away may still open the nodes that are behind: they don't hear the others."

      - alert: GrammeClientsTurnedAway
        expr: rate(gramme_rejected_connections_total[5m]) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} turns clients away"
          description: "It has as many as max-clients allows. CLIENT LIST says who keeps connections open."

      - alert: GrammeSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(gramme_command_duration_seconds_bucket[5m]))) > 0.25
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "One of 100 commands at {{ $labels.instance }} takes over {{ $value | humanizeDuration }}"
          description: "SLOWLOG GET says which, and where their time went."
