{{- if include "fluid.policies" . -}}
# DataProcess and DataBackup: Jobs. The former are of pods that users describe. Its controller may create Jobs in other namespaces, so it has an account
# of its own, and is there only with the policies below (Kubernetes 1.30).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: dataprocess-controller
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fluid-dataprocess-controller
rules:
  - apiGroups: [data.fluid.io]
    resources: [datasets, dataloads]
    verbs: [list, watch]
  - apiGroups: [data.fluid.io]
    resources: [dataprocesses, databackups]
    verbs: [list, watch, patch, delete]
  - apiGroups: [data.fluid.io]
    resources: [dataprocesses/status, databackups/status]
    verbs: [patch]
  # Why pods do not start, how they ended, and on which node that of a DataBackup was.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # Default resources, and the Pod Security level.
  - apiGroups: [""]
    resources: [resourcequotas, limitranges]
    verbs: [list]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fluid-dataprocess-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fluid-dataprocess-controller}
subjects: [{kind: ServiceAccount, name: dataprocess-controller, namespace: {{ .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fluid-dataprocess-leader-election
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fluid-leader-election}
subjects: [{kind: ServiceAccount, name: dataprocess-controller, namespace: {{ .Release.Namespace }}}]
---
# Who writes a DataProcess gets a pod with it, so he must be allowed to get one without it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-dataprocess
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [data.fluid.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [dataprocesses, databackups]}
  matchConditions:
    - {name: other-spec, expression: "oldObject == null || object.?spec != oldObject.?spec"}
  validations:
    - expression: >-
        authorizer.group('batch').resource('jobs').namespace(object.metadata.namespace).check('create').allowed()
      message: "a DataProcess or DataBackup runs a Job: you need the right to create Jobs in this namespace"
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-dataprocess
spec:
  policyName: fluid-dataprocess
  validationActions: [Deny]
---
# What dataprocess-controller may do with its rights: Jobs of DataProcesses, whose pods have no rights on their node.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-dataprocess-controller
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [batch], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [jobs]}
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:dataprocess-controller'
  variables:
    - {name: pod, expression: "object == null ? {} : object.?spec.template.spec.orValue({})"}
    - name: containers
      expression: "variables.pod.?containers.orValue([]) + variables.pod.?initContainers.orValue([])"
    - name: backup
      expression: "object != null && object.?metadata.ownerReferences.orValue([]).exists(r, r.kind == 'DataBackup')"
    - name: directories # as of goosefsruntime-controller
      expression: >-
        '{{ .Values.goosefsruntime.allowedHostPaths }}'.split(',')
          .map(d, '^' + d.replace('.', '[.]').replace('*', '[^/]*') + '/' + request.namespace + '/[^/]+$')
  validations:
    - expression: >-
        [object, oldObject].all(o, o == null || (o.?metadata.labels[?'fluid.io/managed-by'].orValue('') == 'fluid' &&
         o.?metadata.ownerReferences.orValue([]).exists(r, r.kind in ['DataProcess', 'DataBackup'])))
      reason: Forbidden
      message: only Jobs of DataProcesses and DataBackups
    - expression: "!(request.namespace in ['kube-system', '{{ .Release.Namespace }}'])"
      reason: Forbidden
      message: no DataProcess in a namespace of the system
    - expression: >-
        !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) &&
        !variables.pod.?hostIPC.orValue(false) &&
        variables.pod.?volumes.orValue([]).all(v, !has(v.hostPath) || (variables.backup &&
         variables.directories.exists(d, v.hostPath.path.matches(d)))) &&
        variables.containers.all(c, !c.?securityContext.privileged.orValue(false) &&
         c.?ports.orValue([]).all(p, p.?hostPort.orValue(0) == 0) &&
         size(c.?securityContext.capabilities.add.orValue([])) == 0)
      reason: Forbidden
      message: "a DataProcess gets no rights on its node: no host's network, ports, processes or directories, no privileges"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-dataprocess-controller
spec:
  policyName: fluid-dataprocess-controller
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dataprocess-controller
  namespace: {{ .Release.Namespace }}
  labels: {app: dataprocess-controller}
spec:
  replicas: {{ .Values.dataprocess.replicas }}
  selector:
    matchLabels: {app: dataprocess-controller}
  template:
    metadata:
      labels: {app: dataprocess-controller}
      annotations: {{ toJson .Values.dataprocess.podAnnotations }}
    spec:
      serviceAccountName: dataprocess-controller
      priorityClassName: {{ .Values.dataprocess.priorityClassName | default "fluid-controller" }}
      nodeSelector: {{ toJson .Values.dataprocess.nodeSelector }}
      tolerations: {{ toJson .Values.dataprocess.tolerations }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
        - name: manager
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - fluid-controller
            - run
            - --controllers=dataprocess
            - --leader-elect
            - --leader-elect-namespace={{ .Release.Namespace }}
            - --metrics-addr=[::]:8080
            - "--allowed-host-paths={{ .Values.goosefsruntime.allowedHostPaths }}"
          env:
            - {name: GOOSEFS_RUNTIME_IMAGE_ENV, value: "{{ .Values.image }}"}
            - {name: IMAGE_PULL_SECRETS, value: "{{ .Values.runtime.imagePullSecrets }}"}
            - {name: SELINUX_TYPE, value: "{{ .Values.runtime.seLinuxType }}"}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports: [{name: metrics, containerPort: 8080}]
          readinessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 8080}
            periodSeconds: 20
          resources: {{ toJson .Values.dataprocess.resources }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
{{- end }}
