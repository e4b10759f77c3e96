# For Prometheus without its operator: put the two jobs into prometheus.yml, and name rules.yaml in its rule_files. With the
# operator the chart's PodMonitors do the same (monitoring.enabled).
scrape_configs:
  # Masters, workers and clients of data sets.
  - job_name: goosefs
    kubernetes_sd_configs: [{role: pod}]
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
        regex: goosefs;web
        action: keep
      - {source_labels: [__meta_kubernetes_pod_phase], regex: Succeeded|Failed, action: drop}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      # Clients of a restricted namespace run in the controller's.
      - source_labels: [__meta_kubernetes_pod_label_role, __meta_kubernetes_pod_label_goosefs_data_fluid_io_namespace]
        regex: goosefs-fuse;(.+)
        target_label: namespace
      - {source_labels: [__meta_kubernetes_pod_label_release], target_label: dataset}
      - {source_labels: [__meta_kubernetes_pod_label_role], regex: goosefs-(.+), target_label: role}
      - {source_labels: [__meta_kubernetes_pod_node_name], target_label: node}

  # Node plugins: the mounts of each node. With csi.metricsNames a mount is called NAMESPACE.DATASET.
  - job_name: goosefs-nodes
    kubernetes_sd_configs: [{role: pod}]
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
        regex: csi-nodeplugin-fluid;metrics
        action: keep
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      - {source_labels: [__meta_kubernetes_pod_node_name], target_label: node}
    metric_relabel_configs:
      - {source_labels: [mount], regex: "([^.]+)[.][^.]+", target_label: namespace}
      - {source_labels: [mount], regex: "[^.]+[.]([^.]+)", target_label: dataset}
