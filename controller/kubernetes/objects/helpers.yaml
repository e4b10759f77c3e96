# Pods that work for a runtime on one node: helpers.h. runtime.yaml explains the notation.
parts:
  metadata:
    name: <pod>
    namespace: <system_namespace>
    labels:
      app: goosefs
      release: <name>
      role: <role>
      fluid.io/managed-by: fluid
      goosefs.data.fluid.io/namespace: <namespace>
      sidecar.istio.io/inject: "false"
    annotations: {goosefs.data.fluid.io/directory: <target>}
  spec:
    restartPolicy: Never
    terminationGracePeriodSeconds: 1
    automountServiceAccountToken: false
    enableServiceLinks: false
    imagePullSecrets: [<pull_secrets>]
  container:
    image: <image>
    imagePullPolicy: IfNotPresent
    terminationMessagePolicy: FallbackToLogsOnError
  root:
    runAsUser: 0
    runAsGroup: 64532
    runAsNonRoot: false
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
    seccompProfile: {type: RuntimeDefault}
    seLinuxOptions: <selinux>
  # Gives the group 64532 what kubelet, or a pod that ran as root, has created. The directory itself comes last, because
  # the waiting pod starts then. Its setgid bit says that the work is done: from then on the content is the tenant's.
  open:
    - bash
    - -c
    - |
      set -e
      for dir in /node/*; do
          if [ ! -g "$dir" ]; then
              find "$dir" -xdev -user 0 -exec chgrp -h 64532 {} +
              find "$dir" -xdev -mindepth 1 -depth -user 0 ! -type l -exec chmod g+rwX {} +
              chmod 2770 "$dir"
          fi
      done
  certificate:
    name: tls
    secret:
      secretName: <certificates>
      defaultMode: 292
      items: [{key: ca.crt, path: ca.crt}, {key: master.crt, path: master.crt}, {key: master.key, path: master.key}]

opener:
  apiVersion: v1
  kind: Pod
  metadata: <metadata>
  spec:
    "<<": <spec>
    nodeName: <node>
    tolerations: [{operator: Exists}]
    restartPolicy: OnFailure
    containers:
      - {"<<": <container>, name: open, command: <open>, securityContext: <root>, volumeMounts: <mounts>}
    volumes: <volumes>

puller:
  apiVersion: v1
  kind: Pod
  metadata: <metadata>
  spec:
    "<<": <spec>
    nodeName: <node>
    tolerations: [{operator: Exists}]
    containers:
      - "<<": <container>
        name: protocol-level
        imagePullPolicy: <pull_policy>
        command: <level_command>
        securityContext: {"<<": <root>, runAsUser: 64532, runAsNonRoot: true}

# The scheduler places it as it would place the master.
receiver:
  apiVersion: v1
  kind: Pod
  metadata: <metadata>
  spec:
    "<<": <spec>
    priorityClassName: <priority_class>
    nodeSelector: <node_selector>
    tolerations: <tolerations>
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms:
            - matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]
              matchFields: [{key: metadata.name, operator: NotIn, values: [<node>]}]
    initContainers:
      - {if: <restricted>, "<<": <container>, name: open, command: <open>, securityContext: <root>, volumeMounts: <mounts>}
    containers:
      - "<<": <container>
        name: receive
        command: [fluid-controller, receive-journal, --directory=/node/0, --tls-dir=/tls, "--address=[::]:26002"]
        resources: {requests: <requests>}
        securityContext: {"<<": <root>, runAsUser: <user>}
        volumeMounts: [<mounts>, {name: tls, mountPath: /tls, readOnly: true}]
    volumes: [<volumes>, <certificate>]

sender:
  apiVersion: v1
  kind: Pod
  metadata: <metadata>
  spec:
    "<<": <spec>
    nodeName: <node>
    tolerations: [{operator: Exists}]
    containers:
      - "<<": <container>
        name: send
        command: [fluid-controller, send-journal, --directory=/node/0, --tls-dir=/tls, --address=<receiver>]
        securityContext: {"<<": <root>, runAsUser: <user>}
        volumeMounts: [<mounts>, {name: tls, mountPath: /tls, readOnly: true}]
    volumes: [<volumes>, <certificate>]
