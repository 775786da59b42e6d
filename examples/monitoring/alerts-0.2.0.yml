# The alert names of release 0.2.0, for routes and silences that use them. Load this file as well as alerts.yml:
#
#     rule_files: [alerts.yml, alerts-0.2.0.yml]
#
# Each rule takes over one finding from GrammeClientsAffected or GrammeTrouble, which then stay silent about it. The
# label `member` names the affected node; there is no label `instance`. The other four names are in alerts.yml.
groups:
  - name: gramme-0.2.0
    rules:
      - alert: GrammeWritesRefused
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="no-write-quorum"}[2m]))
        for: 3m
        labels: &page {severity: page, naming: "0.2.0"}
        annotations: &annotations
          summary: "{{ or $labels.member $labels.job }}: {{ $labels.name }}"
          description: "'gramme cluster check' explains the problem and what to do."

      - alert: GrammeReadsRefused
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="no-read-quorum"}[2m]))
        for: 3m
        labels: *page
        annotations: *annotations

      - alert: GrammeClientsTurnedAway
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="clients-full"}[2m]))
        for: 3m
        labels: *page
        annotations: *annotations

      - alert: GrammeMemberOutOfReach
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="unreachable"}[2m]))
        for: 10m
        labels: &ticket {severity: ticket, naming: "0.2.0"}
        annotations: *annotations

      - alert: GrammeHintsOld
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="hints-old"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammePartitionsUninformed
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="catch-up-slow"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammeMoveStuck
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="change-stuck"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammeFenceWaits
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="purge-stuck"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammeCertificateEnds
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="certificate-expiring"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammeUsersDiffer
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="users-differ"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations

      - alert: GrammeSlow
        expr: max by (job, name, member, peer) (max_over_time(gramme_finding{name="requests-slow"}[2m]))
        for: 10m
        labels: *ticket
        annotations: *annotations
