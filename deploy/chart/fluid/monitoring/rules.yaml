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
          description: Open files stay readable, but lookups and changes wait.
          runbook_url: docs/troubleshooting.md#no-leader

      - alert: GooseFSMasterMissing
        expr: max by (namespace, dataset) (goosefs_master_masters_silent) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the masters of {{ $labels.namespace }}/{{ $labels.dataset }} are unreachable."
          description: The others continue. Without a quorum, lookups and changes stop.
          runbook_url: docs/troubleshooting.md#a-master-is-unreachable-or-lagging

      - alert: GooseFSJournalDiskFull
        expr: max by (namespace, dataset, pod) (goosefs_master_disk_full) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The journal disk is full on {{ $labels.pod }} ({{ $labels.namespace }}/{{ $labels.dataset }}).
          description: If a quorum's disks are full, changes are refused.
          runbook_url: docs/troubleshooting.md#the-journal-disk-is-full

      # Masters forget a worker after about 17 minutes; its pod may still be there.
      - alert: GooseFSWorkerLost
        expr: >-
          max by (namespace, dataset) (goosefs_master_workers_lost * on (namespace, dataset, pod) goosefs_master_is_leader) > 0
          or count by (namespace, dataset) (up{role="worker"} == 0) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} workers of {{ $labels.namespace }}/{{ $labels.dataset }} are lost."
          description: Their cached data is fetched from the origin again. Dirty files that only they hold are unreadable.
          runbook_url: docs/troubleshooting.md#a-worker-is-lost

      - alert: GooseFSOriginSilent
        expr: >-
          max by (namespace, dataset) (goosefs_master_origins_away * on (namespace, dataset, pod) goosefs_master_is_leader) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} origins of {{ $labels.namespace }}/{{ $labels.dataset }} are unreachable."
          description: Cached data is still served, and may be stale. Cache misses fail.
          runbook_url: docs/troubleshooting.md#an-origin-is-unreachable

      - alert: GooseFSOriginRefuses
        expr: sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_refusals_total[10m])) * 60 >= 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The origin of mount {{ $labels.mount }} of {{ $labels.namespace }}/{{ $labels.dataset }} is throttling requests.
          description: It rejects {{ $value | printf "%.0f" }} requests a minute (429 or 503). Cache misses wait.
          runbook_url: docs/troubleshooting.md#an-origin-is-slow-or-throttled

      - alert: GooseFSOriginSlow
        expr: >-
          sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_read_seconds_sum[10m]))
          / sum by (namespace, dataset, mount) (rate(goosefs_worker_origin_read_seconds_count[10m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The origin of mount {{ $labels.mount }} of {{ $labels.namespace }}/{{ $labels.dataset }} is slow.
          description: Its mean read latency is {{ $value | printf "%.1f" }} s. Cache misses wait.
          runbook_url: docs/troubleshooting.md#an-origin-is-slow-or-throttled

      - alert: GooseFSReadsFail
        expr: sum by (namespace, dataset, node) (rate(goosefs_fuse_op_errors_total{op="read"}[5m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Reads of {{ $labels.namespace }}/{{ $labels.dataset }} fail on {{ $labels.node }}.
          description: Applications on that node keep getting read errors.
          runbook_url: docs/troubleshooting.md#reads-fail

      - alert: GooseFSCacheTooSmall
        expr: >-
          sum by (namespace, dataset) (rate(goosefs_worker_cache_hit_bytes_total[30m]))
          / (sum by (namespace, dataset) (rate(goosefs_worker_cache_hit_bytes_total[30m]))
          + sum by (namespace, dataset) (rate(goosefs_worker_cache_miss_bytes_total[30m]))) < 0.8
          and sum by (namespace, dataset) (rate(goosefs_worker_evicted_bytes_total[30m])) > 1048576
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cache of {{ $labels.namespace }}/{{ $labels.dataset }} is too small for the working set.
          description: The cache hit ratio is {{ $value | humanizePercentage }}, and workers are evicting.
          runbook_url: docs/troubleshooting.md#the-cache-is-too-small

      - alert: GooseFSOriginBehind
        expr: sum by (namespace, dataset) (increase(goosefs_master_origin_step_failures_total[30m])) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Write-back of {{ $labels.namespace }}/{{ $labels.dataset }} has been failing for half an hour.
          description: Workers keep the dirty data, and the masters retry. Nothing is lost, but the workers' disks fill.
          runbook_url: docs/troubleshooting.md#write-back-is-failing

      # The leader measures the duration itself, so the alert needs no `for`.
      - alert: GooseFSWriteBackFailing
        expr: max by (namespace, dataset, error) (goosefs_master_writeback_failing_seconds) >= 15
        labels: {severity: warning}
        annotations:
          summary: Write-back of {{ $labels.namespace }}/{{ $labels.dataset }} keeps failing.
          description: "The workers keep the files, and the masters retry. Last error: {{ $labels.error }}"
          runbook_url: docs/troubleshooting.md#write-back-is-failing

      # The delay covers a worker's restart.
      - alert: GooseFSFilesLost
        expr: max by (namespace, dataset) (goosefs_master_lost_files) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No live worker of {{ $labels.namespace }}/{{ $labels.dataset }} has all bytes of {{ $value }} dirty files.
          description: The origin lacks them, too. Recover absent workers and disks first. `goosefs fs ls -R /` shows the files as LOST.
          runbook_url: docs/troubleshooting.md#written-files-are-lost

      - alert: GooseFSOrphanedFiles
        expr: max by (namespace, dataset) (goosefs_master_orphaned_files) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Workers of {{ $labels.namespace }}/{{ $labels.dataset }} hold written files that the masters' journal has lost.
          description: The workers have the only copies. `goosefs fsadmin orphans --restore` puts them back.
          runbook_url: docs/troubleshooting.md#workers-hold-orphaned-files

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
            {{ if $labels.dataset }}{{ $labels.namespace }}/{{ $labels.dataset }} is{{ else }}Datasets are{{ end }}
            not served on {{ $labels.node }}.
          description: The mount is broken or has no client, or fuse-keeper is unreachable. Applications on that node block or get errors.
          runbook_url: docs/troubleshooting.md#a-mount-is-broken

      - alert: GooseFSCertificateEnds
        expr: min by (namespace, dataset) (goosefs_master_certificate_end_seconds > 0) - time() < 10 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificates of {{ $labels.namespace }}/{{ $labels.dataset }} expire in {{ $value | humanizeDuration }}.
          description: Renewal is overdue; check the controller. After expiry, new connections are refused.
          runbook_url: docs/troubleshooting.md#a-certificate-expires-soon
