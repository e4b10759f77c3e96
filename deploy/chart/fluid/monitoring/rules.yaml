# Alerts. They need the labels that scrape.yaml and the chart's PodMonitors give: namespace, dataset, role, node, pod.
# Thresholds are those of the masters' web page (goosefs/master/web/health.c).
groups:
  - name: goosefs
    rules:
      - alert: GooseFSNoLeader
        expr: >-
          sum by (namespace, dataset) (goosefs_master_is_leader) == 0
          or sum by (namespace, dataset) (up{role="master"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The masters of {{ $labels.namespace }}/{{ $labels.dataset }} have no leader.
          description: Files that are open can be read. Names can't be looked up, and nothing can be changed.
          runbook_url: docs/operations.md#no-leader

      - alert: GooseFSMasterMissing
        expr: max by (namespace, dataset) (goosefs_master_masters_silent) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the masters of {{ $labels.namespace }}/{{ $labels.dataset }} do not answer."
          description: The others go on without them. When more than half are missing, nobody can look names up.
          runbook_url: docs/operations.md#a-master-is-missing

      - alert: GooseFSJournalDiskFull
        expr: max by (namespace, dataset, pod) (goosefs_master_disk_full) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of the journal is full on {{ $labels.pod }} ({{ $labels.namespace }}/{{ $labels.dataset }}).
          description: When this is so on more than half of the masters, nothing can be changed.
          runbook_url: docs/operations.md#a-journals-disk-is-full

      # Masters forget a worker after a quarter of an hour; its pod may still be there.
      - alert: GooseFSWorkerLost
        expr: >-
          max by (namespace, dataset) (goosefs_master_workers_lost * on (namespace, dataset, pod) goosefs_master_is_leader) > 0
          or count by (namespace, dataset) (up{role="worker"} == 0) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} workers of {{ $labels.namespace }}/{{ $labels.dataset }} are lost."
          description: What only they had cached is read from the origin again. Written files that only they have can't be read.
          runbook_url: docs/operations.md#a-worker-is-lost

      - alert: GooseFSOriginSilent
        expr: >-
          max by (namespace, dataset) (goosefs_master_origins_away * on (namespace, dataset, pod) goosefs_master_is_leader) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} origins of {{ $labels.namespace }}/{{ $labels.dataset }} do not answer."
          description: What is known and cached is served, and may be out of date. Reads of all else fail.
          runbook_url: docs/operations.md#an-origin-is-silent

      - alert: GooseFSOriginRefuses
        expr: sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_refusals_total[10m])) * 60 >= 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The origin of mount {{ $labels.mount }} of {{ $labels.namespace }}/{{ $labels.dataset }} has too many requests.
          description: It refuses {{ $value | printf "%.0f" }} a minute (429 or 503). Reads of what is not cached wait for it.
          runbook_url: docs/operations.md#an-origin-is-slow

      - alert: GooseFSOriginSlow
        expr: >-
          sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_read_seconds_sum[10m]))
          / sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_read_seconds_count[10m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The origin of mount {{ $labels.mount }} of {{ $labels.namespace }}/{{ $labels.dataset }} is slow.
          description: It needs {{ $value | printf "%.1f" }} s for each read. 0.1 s are usual.
          runbook_url: docs/operations.md#an-origin-is-slow

      - alert: GooseFSReadsFail
        expr: sum by (namespace, dataset, node) (rate(goosefs_fuse_op_errors_total{op="read"}[5m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Reads of {{ $labels.namespace }}/{{ $labels.dataset }} fail on {{ $labels.node }}.
          description: Applications there get errors, again and again.
          runbook_url: docs/operations.md#reads-fail

      - alert: GooseFSCacheTooSmall
        expr: >-
          sum by (namespace, dataset) (rate(goosefs_worker_cache_hit_bytes_total[30m]))
          / (sum by (namespace, dataset) (rate(goosefs_worker_cache_hit_bytes_total[30m]))
          + sum by (namespace, dataset) (rate(goosefs_worker_cache_miss_bytes_total[30m]))) < 0.8
          and sum by (namespace, dataset) (rate(goosefs_worker_evicted_bytes_total[30m])) > 1048576
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cache of {{ $labels.namespace }}/{{ $labels.dataset }} is too small for what is read.
          description: Only {{ $value | humanizePercentage }} come from the cache, and what was cached has to go.
          runbook_url: docs/operations.md#the-cache-is-too-small

      - alert: GooseFSOriginBehind
        expr: sum by (namespace, dataset) (increase(goosefs_master_origin_step_failures_total[30m])) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: An origin of {{ $labels.namespace }}/{{ $labels.dataset }} does not take what was written.
          description: The workers keep it, and the masters try again. Nothing is lost, but the workers' disks fill.
          runbook_url: docs/operations.md#an-origin-does-not-take-what-was-written

      # The leader measures the duration itself, so the alert needs no `for`.
      - alert: GooseFSWriteBackFailing
        expr: max by (namespace, dataset, error) (goosefs_master_writeback_failing_seconds) >= 15
        labels: {severity: warning}
        annotations:
          summary: Write-back of {{ $labels.namespace }}/{{ $labels.dataset }} keeps failing.
          description: "The workers keep the files, and the masters retry. Last error: {{ $labels.error }}"
          runbook_url: docs/operations.md#an-origin-does-not-take-what-was-written

      - alert: GooseFSOrphanedFiles
        expr: max by (namespace, dataset) (goosefs_master_orphaned_files) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Workers of {{ $labels.namespace }}/{{ $labels.dataset }} hold written files that the masters' journal has lost.
          description: The workers have the only copies. `goosefs fsadmin orphans --restore` puts them back.
          runbook_url: docs/operations.md#workers-hold-orphaned-files

      # Names only with csi.metricsNames; else the node alone.
      - alert: GooseFSMountBroken
        expr: >-
          sum by (namespace, dataset, node) (goosefs_keeper_mount_state{state=~"broken|waiting"}) > 0
          or on (node) sum by (node) (goosefs_keeper_mounts{state=~"broken|waiting"}) > 0
          or on (node) sum by (node) (goosefs_keeper_up) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ if $labels.dataset }}{{ $labels.namespace }}/{{ $labels.dataset }} is{{ else }}Data sets are{{ end }}
            not served on {{ $labels.node }}.
          description: Its mount is broken or waits for a client, or fuse-keeper does not answer. Applications there stand still.
          runbook_url: docs/operations.md#a-mount-is-broken

      - alert: GooseFSCertificateEnds
        expr: min by (namespace, dataset) (goosefs_master_certificate_end_seconds > 0) - time() < 10 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificates of {{ $labels.namespace }}/{{ $labels.dataset }} end in {{ $value | humanizeDuration }}.
          description: They are replaced 15 days before, so something keeps the controller from it. After their end nobody is answered.
          runbook_url: docs/operations.md#certificates-end
