{{- if .Values.monitoring.enabled -}}
# For the Prometheus operator and for Grafana. Without the operator: monitoring/scrape.yaml, which gives the same labels.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: goosefs
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  namespaceSelector: {any: true}
  selector:
    matchLabels: {app: goosefs}
  podMetricsEndpoints:
    - port: web
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_role, __meta_kubernetes_pod_label_goosefs_data_fluid_io_namespace]
          regex: goosefs-fuse;(.+)
          targetLabel: namespace
        - {sourceLabels: [__meta_kubernetes_pod_label_release], targetLabel: dataset}
        - {sourceLabels: [__meta_kubernetes_pod_label_role], regex: goosefs-(.+), targetLabel: role}
        - {sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: goosefs-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {app: csi-nodeplugin-fluid}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node}
      metricRelabelings:
        - {sourceLabels: [mount], regex: "([^.]+)[.][^.]+", targetLabel: namespace}
        - {sourceLabels: [mount], regex: "[^.]+[.]([^.]+)", targetLabel: dataset}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: goosefs
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
{{ .Files.Get "monitoring/rules.yaml" | replace "docs/troubleshooting.md" .Values.monitoring.runbook | trim | indent 2 }}
---
# Grafana's sidecar looks for the label.
apiVersion: v1
kind: ConfigMap
metadata:
  name: goosefs-dashboard
  namespace: {{ .Release.Namespace }}
  labels: {grafana_dashboard: "1"}
data:
  goosefs.json: |
{{ .Files.Get "monitoring/dashboard.json" | replace "docs/troubleshooting.md" .Values.monitoring.runbook | trim | indent 4 }}
{{ end -}}
