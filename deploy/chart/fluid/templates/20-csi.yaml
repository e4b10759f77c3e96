apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ .Values.csi.driver }}
spec:
  attachRequired: false
  podInfoOnMount: true
---
# Two containers, so that the plugin can be restarted alone: the keeper holds the mounts.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: csi-nodeplugin-fluid
  namespace: {{ .Release.Namespace }}
  labels: {app: csi-nodeplugin-fluid}
spec:
  selector:
    matchLabels: {app: csi-nodeplugin-fluid{{ include "fluid.mountRootLabel" . }}}
  # While a node's pod is replaced, its mounts are the clients' alone (keeper's --leave); the next
  # keeper takes them over.
  updateStrategy:
    type: {{ .Values.csi.updateStrategy }}
  template:
    metadata:
      labels: {app: csi-nodeplugin-fluid{{ include "fluid.mountRootLabel" . }}}
      annotations: {{ toJson .Values.csi.podAnnotations }}
    spec:
      serviceAccountName: fluid-csi
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: {{ .Values.csi.priorityClassName | default "fluid-node-plugin" }}
      terminationGracePeriodSeconds: 120 # the keeper waits for a client's pod that is being replaced, too
      nodeSelector: {{ toJson .Values.csi.nodeSelector }}
      tolerations: {{ toJson .Values.csi.tolerations }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{key: type, operator: NotIn, values: [virtual-kubelet]}]
      containers:
        - name: keeper
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [fuse-keeper, --socket=/run/fluid/fuse-keeper.sock, --leave]
          env: [{name: GOOSEFS_KEEPER_SOCKET, value: /run/fluid/fuse-keeper.sock}] # for fuse-keeperctl
          securityContext: {privileged: true, runAsUser: 0}
          readinessProbe:
            exec: {command: [bash, -c, "[ -S /run/fluid/fuse-keeper.sock ]"]}
            periodSeconds: 5
          resources: {{ toJson .Values.csi.keeper.resources }}
          volumeMounts:
            - {name: run, mountPath: /run/fluid}
            - {name: mount-root, mountPath: "{{ include "fluid.mountRoot" . }}", mountPropagation: Bidirectional}
            - {name: bdi, mountPath: /sys/devices/virtual/bdi} # read_ahead_kb: a pod's /sys may be read-only
        - name: plugins
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - csi-nodeplugin-fluid
            - --driver={{ .Values.csi.driver }}
            - --endpoint=unix://{{ .Values.csi.kubelet.rootDir }}/plugins/csi-fluid-plugin/csi.sock
            - --keeper-socket=/run/fluid/fuse-keeper.sock
            - --launch-mode={{ .Values.launchMode }}
            - --clean-policy=OnDemand
            - --proc-root=/host/proc
            - --kubelet-root={{ .Values.csi.kubelet.rootDir }}
{{- if include "fluid.serviceAccount" . }}
            - --service-account
{{- else }}
            - --kubelet-kube-config=/etc/fluid/kubelet.conf
{{- end }}
            - --metrics-addr=[::]:9808
            - --metrics-names={{ .Values.csi.metricsNames }}
            - start
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: MOUNT_ROOT, value: "{{ include "fluid.mountRoot" . }}"}
            - {name: GOOSEFS_KEEPER_SOCKET, value: /run/fluid/fuse-keeper.sock}
          securityContext: {privileged: true, runAsUser: 0}
          ports: [{name: metrics, containerPort: 9808}]
          readinessProbe:
            httpGet: {path: /healthz, port: 9808}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 9808}
            initialDelaySeconds: 20
            periodSeconds: 20
            failureThreshold: 6
          resources: {{ toJson .Values.csi.plugins.resources }}
          volumeMounts:
            - {name: run, mountPath: /run/fluid}
            - {name: state, mountPath: /var/lib/fluid/csi}
            - {name: proc, mountPath: /host/proc, readOnly: true} # a repair keeps readOnly of volumeMounts
            - {name: kubelet, mountPath: "{{ .Values.csi.kubelet.rootDir }}", mountPropagation: Bidirectional}
{{- if include "fluid.serviceAccount" . }}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
{{- else }}
            - {name: kubelet-conf, mountPath: /etc/fluid/kubelet.conf, readOnly: true}
{{- end }}
            - {name: mount-root, mountPath: "{{ include "fluid.mountRoot" . }}", mountPropagation: HostToContainer}
      volumes:
        - {name: run, hostPath: {path: /run/fluid, type: DirectoryOrCreate}}
        - {name: state, hostPath: {path: /var/lib/fluid/csi, type: DirectoryOrCreate}}
        - {name: kubelet, hostPath: {path: "{{ .Values.csi.kubelet.rootDir }}", type: Directory}}
{{- if include "fluid.serviceAccount" . }}
        - name: token # not automounted: with launchMode process, tenants' clients run in the keeper's container
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 3600}
              - configMap: {name: kube-root-ca.crt}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
{{- else }}
        - {name: kubelet-conf, hostPath: {path: "{{ or .Values.csi.kubelet.kubeConfigFile `/etc/kubernetes/kubelet.conf` }}", type: File}}
{{- end }}
        - {name: proc, hostPath: {path: /proc, type: Directory}}
        - {name: bdi, hostPath: {path: /sys/devices/virtual/bdi, type: Directory}}
        - {name: mount-root, hostPath: {path: "{{ include "fluid.mountRoot" . }}", type: DirectoryOrCreate}}
