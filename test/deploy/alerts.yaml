# promtool test rules: which alerts fire, with series as the programs print them and labels as scrape.yaml gives them.
rule_files: [../../deploy/chart/fluid/monitoring/rules.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy data set alarms nobody
    interval: 1m
    input_series:
      - {series: 'up{namespace="team",dataset="hbase",pod="hbase-master-0",role="master"}', values: "1x180"}
      - {series: 'goosefs_master_is_leader{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "1x180"}
      - {series: 'goosefs_master_is_leader{namespace="team",dataset="hbase",pod="hbase-master-1"}', values: "0x180"}
      - {series: 'goosefs_master_masters_silent{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "0x180"}
      - {series: 'goosefs_master_disk_full{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "0x180"}
      - {series: 'goosefs_master_workers_lost{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "0x180"}
      # A follower remembers what it knew when it led.
      - {series: 'goosefs_master_workers_lost{namespace="team",dataset="hbase",pod="hbase-master-1"}', values: "2x180"}
      - {series: 'goosefs_master_origins_away{namespace="team",dataset="hbase",pod="hbase-master-1"}', values: "1x180"}
      - {series: 'goosefs_master_certificate_end_seconds{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "2000000x180"}
      # Without certificates.
      - {series: 'goosefs_master_certificate_end_seconds{namespace="team",dataset="plain",pod="plain-master-0"}', values: "0x180"}
      # A read from the origin takes 100 ms, and one in a while is refused.
      - {series: 'goosefs_worker_origin_read_seconds_sum{namespace="team",dataset="hbase",pod="w",mount="1"}', values: "0+6x180"}
      - {series: 'goosefs_worker_origin_read_seconds_count{namespace="team",dataset="hbase",pod="w",mount="1"}', values: "0+60x180"}
      - {series: 'goosefs_worker_origin_refusals_total{namespace="team",dataset="hbase",pod="w",mount="1"}', values: "0+0.5x180"}
      # It evicts, but nearly all that is read is cached.
      - {series: 'goosefs_worker_evicted_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+1000000000x180"}
      - {series: 'goosefs_worker_cache_hit_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+9000000000x180"}
      - {series: 'goosefs_worker_cache_miss_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+1000000000x180"}
      # One error.
      - {series: 'goosefs_fuse_op_errors_total{namespace="team",dataset="hbase",pod="f",node="n1",op="read"}', values: "0x60 1x119"}
      - {series: 'goosefs_master_origin_step_failures_total{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "0x60 1x119"}
      - {series: 'goosefs_keeper_up{namespace="fluid-system",pod="c",node="n1"}', values: "1x180"}
      - {series: 'goosefs_keeper_mounts{namespace="fluid-system",pod="c",node="n1",state="serving"}', values: "1x180"}
      - {series: 'goosefs_keeper_mounts{namespace="fluid-system",pod="c",node="n1",state="broken"}', values: "0x180"}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 75m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 180m, exp_samples: []}

  - name: masters
    interval: 1m
    input_series:
      # Two that run, without a leader.
      - {series: 'goosefs_master_is_leader{namespace="team",dataset="split",pod="split-master-0"}', values: "0x90"}
      - {series: 'goosefs_master_is_leader{namespace="team",dataset="split",pod="split-master-1"}', values: "0x90"}
      # None that runs.
      - {series: 'up{namespace="team",dataset="gone",pod="gone-master-0",role="master"}', values: "0x90"}
      - {series: 'up{namespace="team",dataset="gone",pod="gone-master-1",role="master"}', values: "0x90"}
      - {series: 'up{namespace="team",dataset="crashes",pod="crashes-worker-x",role="worker"}', values: "0x90"}
      # One that leads, and misses another one, a worker and an origin. Its disk is full, and its certificate ends.
      - {series: 'goosefs_master_is_leader{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "1x90"}
      - {series: 'goosefs_master_masters_silent{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "1x90"}
      - {series: 'goosefs_master_disk_full{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "1x90"}
      - {series: 'goosefs_master_workers_lost{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "2x90"}
      - {series: 'goosefs_master_origins_away{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "1x90"}
      - {series: 'goosefs_master_certificate_end_seconds{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "600000x90"}
      - {series: 'goosefs_master_origin_step_failures_total{namespace="team",dataset="hbase",pod="hbase-master-0"}', values: "0+0.2x90"}
    promql_expr_test:
      - expr: 'count by (alertname, namespace, dataset, pod) (ALERTS{alertstate="firing"})'
        eval_time: 85m
        exp_samples:
          - {labels: '{alertname="GooseFSNoLeader",namespace="team",dataset="split"}', value: 1}
          - {labels: '{alertname="GooseFSNoLeader",namespace="team",dataset="gone"}', value: 1}
          - {labels: '{alertname="GooseFSMasterMissing",namespace="team",dataset="hbase"}', value: 1}
          - {labels: '{alertname="GooseFSJournalDiskFull",namespace="team",dataset="hbase",pod="hbase-master-0"}', value: 1}
          - {labels: '{alertname="GooseFSWorkerLost",namespace="team",dataset="hbase"}', value: 1}
          - {labels: '{alertname="GooseFSWorkerLost",namespace="team",dataset="crashes"}', value: 1}
          - {labels: '{alertname="GooseFSOriginSilent",namespace="team",dataset="hbase"}', value: 1}
          - {labels: '{alertname="GooseFSOriginBehind",namespace="team",dataset="hbase"}', value: 1}
          - {labels: '{alertname="GooseFSCertificateEnds",namespace="team",dataset="hbase"}', value: 1}

  - name: written files
    interval: 30s
    input_series:
      # Fails from second 1 on. The other one has failed for a moment only.
      - {series: 'goosefs_master_writeback_failing_seconds{namespace="team",dataset="hbase",pod="m",error="403 AccessDenied"}', values: "_ 29+30x10"}
      - {series: 'goosefs_master_writeback_failing_seconds{namespace="team",dataset="once",pod="m",error="503 SlowDown"}', values: "_ 2 stale"}
      - {series: 'goosefs_master_orphaned_files{namespace="team",dataset="hbase",pod="m"}', values: "3x10"}
    promql_expr_test:
      - expr: 'count by (alertname, dataset, error) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GooseFSWriteBackFailing",dataset="hbase",error="403 AccessDenied"}', value: 1}
          - {labels: '{alertname="GooseFSOrphanedFiles",dataset="hbase"}', value: 1}

  - name: lost files
    interval: 1m
    input_series:
      - {series: 'goosefs_master_lost_files{namespace="team",dataset="hbase",pod="leader"}', values: "2x10"}
      - {series: 'goosefs_master_lost_files{namespace="team",dataset="hbase",pod="follower"}', values: "0x10"}
      - {series: 'goosefs_master_lost_files{namespace="team",dataset="restarts",pod="leader"}', values: "0x3 9x3"}
    promql_expr_test:
      - expr: 'count by (alertname, dataset) (ALERTS{alertstate="firing"})'
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="GooseFSFilesLost",dataset="hbase"}', value: 1}

  - name: workers and clients
    interval: 1m
    input_series:
      - {series: 'goosefs_worker_origin_refusals_total{namespace="team",dataset="hbase",pod="w",mount="1"}', values: "0+120x120"}
      - {series: 'goosefs_worker_origin_read_seconds_sum{namespace="team",dataset="hbase",pod="w",mount="2"}', values: "0+180x120"}
      - {series: 'goosefs_worker_origin_read_seconds_count{namespace="team",dataset="hbase",pod="w",mount="2"}', values: "0+60x120"}
      - {series: 'goosefs_worker_evicted_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+1000000000x120"}
      - {series: 'goosefs_worker_cache_hit_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+1000000000x120"}
      - {series: 'goosefs_worker_cache_miss_bytes_total{namespace="team",dataset="hbase",pod="w"}', values: "0+1000000000x120"}
      - {series: 'goosefs_fuse_op_errors_total{namespace="team",dataset="hbase",pod="f",node="n1",op="read"}', values: "0+1x120"}
      # Names only from node plugins that tell them.
      - {series: 'goosefs_keeper_mount_state{namespace="team",dataset="hbase",pod="c1",node="n1",mount="team.hbase",state="broken"}', values: "1x120"}
      - {series: 'goosefs_keeper_mounts{namespace="fluid-system",pod="c1",node="n1",state="broken"}', values: "1x120"}
      - {series: 'goosefs_keeper_mounts{namespace="fluid-system",pod="c2",node="n2",state="waiting"}', values: "1x120"}
      - {series: 'goosefs_keeper_up{namespace="fluid-system",pod="c3",node="n3"}', values: "0x120"}
    promql_expr_test:
      - expr: 'count by (alertname, namespace, dataset, mount, node) (ALERTS{alertstate="firing"})'
        eval_time: 115m
        exp_samples:
          - {labels: '{alertname="GooseFSOriginRefuses",namespace="team",dataset="hbase",mount="1"}', value: 1}
          - {labels: '{alertname="GooseFSOriginSlow",namespace="team",dataset="hbase",mount="2"}', value: 1}
          - {labels: '{alertname="GooseFSCacheTooSmall",namespace="team",dataset="hbase"}', value: 1}
          - {labels: '{alertname="GooseFSReadsFail",namespace="team",dataset="hbase",node="n1"}', value: 1}
          - {labels: '{alertname="GooseFSMountBroken",namespace="team",dataset="hbase",node="n1"}', value: 1}
          - {labels: '{alertname="GooseFSMountBroken",node="n2"}', value: 1}
          - {labels: '{alertname="GooseFSMountBroken",node="n3"}', value: 1}
    alert_rule_test:
      - alertname: GooseFSMountBroken
        eval_time: 115m
        exp_alerts:
          - exp_labels: {severity: critical, namespace: team, dataset: hbase, node: n1}
            exp_annotations:
              summary: team/hbase is not served on n1.
              description: &why The mount is broken or has no client, or fuse-keeper is unreachable. Applications on that node block or get errors.
              runbook_url: &link docs/troubleshooting.md#a-mount-is-broken
          - exp_labels: {severity: critical, node: n2}
            exp_annotations: {summary: Datasets are not served on n2., description: *why, runbook_url: *link}
          - exp_labels: {severity: critical, node: n3}
            exp_annotations: {summary: Datasets are not served on n3., description: *why, runbook_url: *link}
