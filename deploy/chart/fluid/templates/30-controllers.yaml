# Masters' journals on their nodes: goosefsruntime-controller creates a volume where the scheduler has
# put the master, and deletes it with the runtime.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: goosefs-journal
provisioner: goosefs.fluid.io/journal
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Retain
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dataset-controller
  namespace: {{ .Release.Namespace }}
  labels: {app: dataset-controller}
spec:
  replicas: {{ .Values.dataset.replicas }}
  selector:
    matchLabels: {app: dataset-controller{{ include "fluid.mountRootLabel" . }}}
  template:
    metadata:
      labels: {app: dataset-controller{{ include "fluid.mountRootLabel" . }}}
      annotations: {{ toJson .Values.dataset.podAnnotations }}
    spec:
      serviceAccountName: dataset-controller
      priorityClassName: {{ .Values.dataset.priorityClassName | default "fluid-controller" }}
      nodeSelector: {{ toJson .Values.dataset.nodeSelector }}
      tolerations: {{ toJson .Values.dataset.tolerations }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
        - name: manager
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - fluid-controller
            - run
            - --platform=kubernetes
            - --controllers=dataset
            - --csi-driver={{ .Values.csi.driver }}
            - --leader-elect
            - --leader-elect-namespace={{ .Release.Namespace }}
            - --metrics-addr=[::]:8080
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: MOUNT_ROOT, value: "{{ include "fluid.mountRoot" . }}"}
            - {name: GOOSEFS_RUNTIME_IMAGE_ENV, value: "{{ .Values.image }}"}
          ports: [{name: metrics, containerPort: 8080}]
          readinessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 20
          resources: {{ toJson .Values.dataset.resources }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: goosefsruntime-controller
  namespace: {{ .Release.Namespace }}
  labels: {app: goosefsruntime-controller}
spec:
  replicas: {{ .Values.goosefsruntime.replicas }}
  selector:
    matchLabels: {app: goosefsruntime-controller{{ include "fluid.mountRootLabel" . }}}
  template:
    metadata:
      labels: {app: goosefsruntime-controller{{ include "fluid.mountRootLabel" . }}}
      annotations: {{ toJson .Values.goosefsruntime.podAnnotations }}
    spec:
      serviceAccountName: goosefsruntime-controller
      priorityClassName: {{ .Values.goosefsruntime.priorityClassName | default "fluid-controller" }}
      nodeSelector: {{ toJson .Values.goosefsruntime.nodeSelector }}
      tolerations: {{ toJson .Values.goosefsruntime.tolerations }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
        - name: manager
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - fluid-controller
            - run
            - --platform=kubernetes
            - --controllers=goosefsruntime
            - "--allowed-host-paths={{ .Values.goosefsruntime.allowedHostPaths }}"
            - "--allowed-images={{ .Values.goosefsruntime.allowedImages }}"
            - --launch-mode={{ .Values.launchMode }}
            - --webhook={{ .Values.webhook.enabled }}
            - --csi-driver={{ .Values.csi.driver }}
            - --leader-elect
            - --leader-elect-namespace={{ .Release.Namespace }}
            - --metrics-addr=[::]:8080
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: MOUNT_ROOT, value: "{{ include "fluid.mountRoot" . }}"}
            - {name: GOOSEFS_RUNTIME_IMAGE_ENV, value: "{{ .Values.image }}"}
            - {name: IMAGE_PULL_SECRETS, value: "{{ .Values.runtime.imagePullSecrets }}"}
            - {name: SELINUX_TYPE, value: "{{ .Values.runtime.seLinuxType }}"}
            - {name: PRIORITY_CLASS_NAME, value: "{{ .Values.runtime.priorityClassName }}"}
          ports: [{name: metrics, containerPort: 8080}]
          readinessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 20
          resources: {{ toJson .Values.goosefsruntime.resources }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
{{- if .Values.webhook.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: goosefs-webhook
  namespace: {{ .Release.Namespace }}
  labels: {app: goosefs-webhook}
spec:
  replicas: {{ .Values.webhook.replicas }}
  selector:
    matchLabels: {app: goosefs-webhook}
  template:
    metadata:
      labels: {app: goosefs-webhook}
      annotations: {{ toJson .Values.webhook.podAnnotations }}
    spec:
      serviceAccountName: goosefs-webhook
      priorityClassName: {{ .Values.webhook.priorityClassName | default "fluid-controller" }}
      nodeSelector: {{ toJson .Values.webhook.nodeSelector }}
      tolerations: {{ toJson .Values.webhook.tolerations }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
        - name: webhook
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - fluid-controller
            - webhook
            - --listen=[::]:9443
            - --namespace={{ .Release.Namespace }}
            - --metrics-addr=[::]:8080
          ports:
            - {name: webhook, containerPort: 9443}
            - {name: metrics, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /readyz, port: 8080}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 20
          resources: {{ toJson .Values.webhook.resources }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
---
apiVersion: v1
kind: Service
metadata:
  name: goosefs-webhook
  namespace: {{ .Release.Namespace }}
  labels: {app: goosefs-webhook}
spec:
  selector: {app: goosefs-webhook}
  ports: [{name: webhook, port: 443, targetPort: webhook}]
---
# goosefsruntime-controller adds caBundle. Ignore: while nobody answers, pods start without what would be added.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: goosefs-webhook
  labels: {app: goosefs-webhook}
webhooks:
  - name: pods.goosefs.data.fluid.io
    clientConfig:
      service: {name: goosefs-webhook, namespace: {{ .Release.Namespace }}, path: /mutate-pods}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: Namespaced}
    objectSelector:
      matchLabels: {fuse.serverful.fluid.io/inject: "true"}
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    reinvocationPolicy: IfNeeded
    timeoutSeconds: 2
  - name: sidecars.goosefs.data.fluid.io
    clientConfig:
      service: {name: goosefs-webhook, namespace: {{ .Release.Namespace }}, path: /mutate-pods}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: Namespaced}
    objectSelector:
      matchLabels: {serverless.fluid.io/inject: "true"}
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    reinvocationPolicy: IfNeeded
    timeoutSeconds: 2
{{- end }}
