apiVersion: v1
kind: ServiceAccount
metadata:
  name: dataset-controller
  namespace: {{ .Release.Namespace }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: goosefsruntime-controller
  namespace: {{ .Release.Namespace }}
---
# Its rights are in 40-policies.yaml, with the policy that bounds them.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fluid-csi
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fluid-dataset-controller
rules:
  - apiGroups: [data.fluid.io]
    resources: [datasets]
    verbs: [list, watch, patch]
  - apiGroups: [data.fluid.io]
    resources: [datasets/status]
    verbs: [patch]
  - apiGroups: [data.fluid.io]
    resources: [goosefsruntimes]
    verbs: [list, watch]
  # Who uses a data set that is to be deleted.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
# 40-policies.yaml says what these rights are good for.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fluid-goosefsruntime-controller
rules:
  - apiGroups: [data.fluid.io]
    resources: [datasets]
    verbs: [list, watch]
  - apiGroups: [data.fluid.io]
    resources: [goosefsruntimes]
    verbs: [get, list, watch, patch]
  - apiGroups: [data.fluid.io]
    resources: [datasets/status, goosefsruntimes/status, dataloads/status]
    verbs: [patch]
  # delete: spec.ttlSecondsAfterFinished
  - apiGroups: [data.fluid.io]
    resources: [dataloads]
    verbs: [list, watch, patch, delete]
  - apiGroups: [data.fluid.io]
    resources: [dataprocesses, databackups]
    verbs: [list, watch]
  # Kubernetes deletes these with their runtime.
  - apiGroups: [""]
    resources: [services, configmaps]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch]
  # Certificates of runtimes. No get, list or patch: the answers would show the Secrets of others.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create, update]
  - apiGroups: [""]
    resources: [persistentvolumes, persistentvolumeclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [statefulsets, daemonsets, replicasets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  # Labels of the nodes that hold caches.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch, patch]
  # Default requests, limits and claim sizes that the namespace admits.
  - apiGroups: [""]
    resources: [resourcequotas, limitranges]
    verbs: [list]
  # The Pod Security level.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # list, watch: kubelet says in them why it can't start a pod or mount a volume.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fluid-dataset-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fluid-dataset-controller}
subjects: [{kind: ServiceAccount, name: dataset-controller, namespace: {{ .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fluid-goosefsruntime-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fluid-goosefsruntime-controller}
subjects: [{kind: ServiceAccount, name: goosefsruntime-controller, namespace: {{ .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fluid-leader-election
  namespace: {{ .Release.Namespace }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fluid-leader-election
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fluid-leader-election}
subjects:
  - {kind: ServiceAccount, name: dataset-controller, namespace: {{ .Release.Namespace }}}
  - {kind: ServiceAccount, name: goosefsruntime-controller, namespace: {{ .Release.Namespace }}}
---
# Pods that prepare, move and remove the runtimes' directories of nodes, and the keys of the runtimes' CAs.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fluid-goosefsruntime-controller
  namespace: {{ .Release.Namespace }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fluid-goosefsruntime-controller
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fluid-goosefsruntime-controller}
subjects: [{kind: ServiceAccount, name: goosefsruntime-controller, namespace: {{ .Release.Namespace }}}]
{{- if .Values.webhook.enabled }}
---
# Everybody in the cluster can talk to the webhook, so it may read a few kinds and its own certificate, and nothing else.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: goosefs-webhook
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: goosefs-webhook
rules:
  - apiGroups: [data.fluid.io]
    resources: [datasets, goosefsruntimes]
    verbs: [list, watch]
  # What clients are like, and whether each node has the node plugin.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: goosefs-webhook
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: goosefs-webhook}
subjects: [{kind: ServiceAccount, name: goosefs-webhook, namespace: {{ .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: goosefs-webhook
  namespace: {{ .Release.Namespace }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [goosefs-webhook]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: goosefs-webhook
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: goosefs-webhook}
subjects: [{kind: ServiceAccount, name: goosefs-webhook, namespace: {{ .Release.Namespace }}}]
---
# For caBundle. Kubernetes can't bound this to one field (docs/security.md).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: goosefs-webhook-certificate
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [goosefs-webhook]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: goosefs-webhook-certificate
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: goosefs-webhook-certificate}
subjects: [{kind: ServiceAccount, name: goosefsruntime-controller, namespace: {{ .Release.Namespace }}}]
{{- end }}
