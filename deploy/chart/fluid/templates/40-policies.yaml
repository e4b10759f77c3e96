{{- if include "fluid.policies" . -}}
# Needs Kubernetes 1.30. Without these policies rights are wider, and nothing refuses the deletion of a namespace with dirty data.
#
# Masters and workers read the Secrets that a Dataset names, and send them to the origin that it names. So
# whoever writes the Dataset must be allowed to read them himself. They also read the claims that it names, as any
# pod could.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-dataset-secrets
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [data.fluid.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [datasets]}
  matchConditions:
    - {name: other-spec, expression: "oldObject == null || object.?spec != oldObject.?spec"}
  variables:
    - name: options # each list as a text, since there is nothing to join lists with
      expression: >-
        (object.?spec.mounts.orValue([]).map(m, m.?encryptOptions.orValue([])) +
         [object.?spec.sharedEncryptOptions.orValue([])])
          .map(list, list.map(o, string(o.?valueFrom.secretKeyRef.name.orValue(''))).join(',')).join(',')
    - name: names
      expression: "variables.options.split(',').filter(n, n != '')"
    - name: secrets
      expression: "authorizer.group('').resource('secrets').namespace(object.metadata.namespace)"
    - name: all
      expression: "size(variables.names) == 0 || variables.secrets.check('get').allowed()"
  # An expression may ask for two rights at most: who may not read all Secrets can name two.
  validations:
    - expression: >-
        variables.all || (variables.secrets.name(variables.names.min()).check('get').allowed() &&
         variables.names.all(n, n == variables.names.min() || n == variables.names.max()))
      messageExpression: &message >-
        'encryptOptions name Secrets that you may not read yourself: you need the right to get ' +
        variables.names.join(', ') + ' (more than two: all Secrets of the namespace)'
      reason: Forbidden
    - expression: "variables.all || variables.secrets.name(variables.names.max()).check('get').allowed()"
      messageExpression: *message
      reason: Forbidden
    - expression: >-
        !(object.?spec.mounts.orValue([]).exists(m, m.?mountPoint.orValue('').startsWith('pvc:')) ||
         object.?spec.dataRestoreLocation.path.orValue('').startsWith('pvc:')) ||
        authorizer.group('').resource('pods').namespace(object.metadata.namespace).check('create').allowed()
      message: >-
        a path pvc://CLAIM/ lets you read what is in the claim: you need the right to create pods in this namespace
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-dataset-secrets
spec:
  policyName: fluid-dataset-secrets
  validationActions: {{ toJson .Values.dataset.secretActions }}
---
# What goosefsruntime-controller may do with its rights in all namespaces: objects of runtimes, and pods that get
# no more of a node than a runtime's directories.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-goosefsruntime-controller
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["", apps, policy, networking.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - configmaps
          - daemonsets
          - networkpolicies
          - persistentvolumeclaims
          - persistentvolumes
          - poddisruptionbudgets
          - pods
          - replicasets
          - secrets
          - services
          - statefulsets
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:goosefsruntime-controller'
  variables:
    - name: pod # its spec; of other kinds what is asked for here is not there
      expression: >-
        object == null ? {} : request.resource.resource == 'pods' ? object.spec : object.?spec.template.spec.orValue({})
    - name: containers
      expression: "variables.pod.?containers.orValue([]) + variables.pod.?initContainers.orValue([])"
    - name: volumes
      expression: >-
        variables.pod.?volumes.orValue([]) +
        (request.resource.resource == 'persistentvolumes' && object != null ? [object.spec] : [])
    - name: tenant
      expression: >-
        object == null ? '' : request.?namespace.orValue('') == '{{ .Release.Namespace }}'
        ? object.metadata.labels[?'goosefs.data.fluid.io/namespace'].orValue(request.namespace)
        : object.?spec.claimRef.namespace.orValue(request.namespace)
    - name: directories
      expression: >-
        '{{ include "fluid.mountRoot" . }}/goosefs,{{ .Values.goosefsruntime.allowedHostPaths }}'.split(',')
          .map(d, '^' + d.replace('.', '[.]').replace('*', '[^/]*') + '/' + variables.tenant + '/[^/]+(/.*)?$')
    - name: images
      expression: >-
        ('{{ .Values.image }}'.find('^([^/]*/)*[^/:@]+') + ',{{ .Values.goosefsruntime.allowedImages }}').split(',')
          .filter(i, i != '').map(i, '^' + i.replace('.', '[.]').replace('*', '.*') + '(:[^/:@]+)?(@[^/@]+)?$')
  validations:
    - expression: >-
        [object, oldObject].all(o, o == null || o.?metadata.labels[?'fluid.io/managed-by'].orValue('') == 'fluid')
      reason: Forbidden
      message: only objects with the label fluid.io/managed-by=fluid
    - expression: "variables.containers.all(c, variables.images.exists(i, c.image.matches(i)))"
      reason: Forbidden
      message: only images that runtimes may name
    - expression: >-
        variables.volumes.all(v, !has(v.hostPath) || variables.directories.exists(d, v.hostPath.path.matches(d)))
      reason: Forbidden
      message: only the runtime's own directories of nodes
    - expression: >-
        variables.pod.?serviceAccountName.orValue('default') == 'default' &&
        !variables.pod.?automountServiceAccountToken.orValue(size(variables.containers) > 0) &&
        variables.volumes.all(v, v.?projected.sources.orValue([]).all(s, !has(s.serviceAccountToken)))
      reason: Forbidden
      message: no pods with a service account
    - expression: >-
        !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) &&
        !variables.pod.?hostIPC.orValue(false) &&
        variables.containers.all(c, !c.?securityContext.allowPrivilegeEscalation.orValue(true) &&
         !c.?securityContext.privileged.orValue(false) &&
         size(c.?securityContext.capabilities.add.orValue([])) == 0)
      reason: Forbidden
      message: no pods with rights on their node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-goosefsruntime-controller
spec:
  policyName: fluid-goosefsruntime-controller
  validationActions: [Deny]
---
# Of nodes, the controller changes only labels that begin with "fluid". The node plugin changes only the labels that
# start clients, and only on the node that its token names.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-node-labels
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [nodes]}
  matchConditions:
    - name: by-the-controller-or-the-plugin
      expression: >-
        request.userInfo.username in ['system:serviceaccount:{{ .Release.Namespace }}:goosefsruntime-controller',
         'system:serviceaccount:{{ .Release.Namespace }}:fluid-csi']
  variables:
    - {name: plugin, expression: "request.userInfo.username.endsWith(':fluid-csi')"}
    - {name: prefix, expression: "variables.plugin ? 'fluid.io/f-' : 'fluid'"}
    - {name: nodes, expression: "request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([])"}
    - {name: now, expression: "object.metadata.?labels.orValue({})"}
    - {name: before, expression: "oldObject.metadata.?labels.orValue({})"}
  validations:
    - expression: "!variables.plugin || size(variables.nodes) > 0"
      reason: Forbidden
      message: >-
        the node plugin's token names no node: enable the feature gate ServiceAccountTokenPodNodeInfo, or set
        csi.nodeIdentity=kubelet
    - expression: "!variables.plugin || object.metadata.name in variables.nodes"
      reason: Forbidden
      message: the node plugin may label only its own node
    - expression: >-
        object.spec == oldObject.spec &&
        object.metadata.?annotations == oldObject.metadata.?annotations &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        variables.now.all(k, k.startsWith(variables.prefix) || variables.before[?k] == variables.now[?k]) &&
        variables.before.all(k, k.startsWith(variables.prefix) || k in variables.now)
      reason: Forbidden
      messageExpression: "'only labels that begin with ' + variables.prefix"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-node-labels
spec:
  policyName: fluid-node-labels
  validationActions: [Deny]
---
# The deletion of a namespace ends its masters and workers at once, and they cannot start again. So it is refused while
# goosefsruntime-controller says, by a label of a data set's volume, that the origin may lack something.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fluid-unsaved-data
spec:
  failurePolicy: Fail
  paramKind: {apiVersion: v1, kind: PersistentVolume}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [DELETE], resources: [namespaces]}
  validations:
    - expression: >-
        has(oldObject.metadata.deletionTimestamp) ||
        params.spec.?claimRef.namespace.orValue('') != oldObject.metadata.name
      reason: Forbidden
      messageExpression: >-
        'Dataset ' + params.spec.claimRef.name + ' (volume ' + params.metadata.name + ') is in use or has data that its origin ' +
        'lacks. End its pods and try again after write-back, or delete the Dataset first, which waits for write-back'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fluid-unsaved-data
spec:
  policyName: fluid-unsaved-data
  paramRef:
    selector:
      matchLabels: {goosefs.data.fluid.io/unsaved: "true"}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
{{- end }}
{{- if include "fluid.serviceAccount" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: goosefs-node-plugin
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: goosefs-node-plugin
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: goosefs-node-plugin}
subjects: [{kind: ServiceAccount, name: fluid-csi, namespace: {{ .Release.Namespace }}}]
{{- end }}
