# GKE admits pods of the system's priority classes outside kube-system only if a quota covers them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: goosefs-critical-pods
  namespace: {{ .Release.Namespace }}
spec:
  hard: {pods: 1G}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
---
# For csi.priorityClassName, where system-node-critical is not allowed. Kubelet evicts these pods under disk pressure.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: fluid-node-plugin
value: 900000000
description: Node plugin and keeper of Fluid's mounts.
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: fluid-controller
value: 800000000
description: Fluid's controllers.
---
# FUSE clients: applications stand still without them, but they are the tenants', and push nobody out.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: fluid-client
value: 700000000
preemptionPolicy: Never
description: Clients of Fluid's data sets.
