# The objects of a runtime, as the controller writes them. objects.c and pods.c give the values.
#
#   <name>          a value; what needs one that is not there is left out, and a list without items too
#   - <list>        its items
#   "<<": <object>  its members; those written beside it win
#   if: <name>      the object is there only when the value is

# Parts of the objects below.
parts:
  labels:
    app: goosefs
    release: <name>
    app.kubernetes.io/name: goosefs
    app.kubernetes.io/instance: <name>
    fluid.io/managed-by: fluid
    fluid.io/dataset-id: <dataset_id>
  # Pods in which these differ cannot speak with each other: restart.h.
  wire:
    goosefs.data.fluid.io/protocol-level: <protocol_level>
    goosefs.data.fluid.io/tls: <tls_dir>
  owners:
    - apiVersion: data.fluid.io/v1alpha1
      kind: GooseFSRuntime
      name: <name>
      uid: <uid>
      controller: true
      blockOwnerDeletion: false
  # Root without a capability and without a way to get one: it writes directories of the node, which
  # belong to root. The group is the clients'.
  root:
    runAsUser: 0
    runAsGroup: 64532
    runAsNonRoot: false
    allowPrivilegeEscalation: false
    capabilities: {drop: [ALL]}
    seccompProfile: {type: RuntimeDefault}
    seLinuxOptions: <selinux>
  fuse_env:
    - {name: GOOSEFS_CONF_DIR, value: /etc/goosefs}
    # For the launcher. Not a flag: an image of a former version would refuse it.
    - {if: <own_pod>, name: GOOSEFS_FUSE_UNSETTLED_FILE, value: /tmp/unsettled}
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  conf_annotation: {fieldPath: "metadata.annotations['goosefs.data.fluid.io/properties']"}
  launch: [goosefs-fuse, launcher, --directory=<runtime_dir>]
  # A client in the keeper's pod reads a copy of the certificate that kubelet renews in this one.
  idle:
    - bash
    - -c
    - |
      trap 'exit 0' TERM
      umask 7 # the pod that cleans the node is of the same group
      while [ $# = 2 ]; do
          now=$(readlink "$1/..data")
          if [ "$now" != "$(readlink "$2/..data")" ] &&
              cp -r --no-preserve=mode "$1/$now" "$2" && ln -sfn "$now" "$2/..new"; then
              mv -T "$2/..new" "$2/..data"
              for f in "$1"/*.*; do ln -sfn "..data/${f##*/}" "$2"; done
              find "$2" -mindepth 1 -maxdepth 1 -type d ! -name "$now" -exec rm -rf {} +
          fi
          sleep 60 & wait $!
      done
      sleep infinity & wait
    - idle
    - <tls_dir>
    - <client_tls>
  # The runtime's own pods, pods with a client in them (webhook/sidecar.c), the controller, and the keeper's pods when
  # clients run there.
  callers:
    - podSelector:
        matchLabels: {app: goosefs, release: <name>}
    - podSelector:
        matchExpressions: [{key: <sidecar_label>, operator: Exists}]
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: <system_namespace>}
      podSelector:
        matchLabels: {app: goosefsruntime-controller}
    - if: <keepers_pod>
      namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: <system_namespace>}
      podSelector:
        matchLabels: {app: csi-nodeplugin-fluid}
    - if: <tenant>
      namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: <system_namespace>}
      podSelector:
        matchLabels: {app: goosefs, release: <name>, goosefs.data.fluid.io/namespace: <tenant>}
    # GooseFS's own clients, in any pod of the namespace.
    - {if: <sdk>, podSelector: {}}
  # Clients of the node can reach a leader, and none of them ends again and again.
  leader_known:
    exec: {command: [bash, -c, "goosefs fs leader && [ ! -e /tmp/unsettled ]"]}
    periodSeconds: 5
    timeoutSeconds: 10
    failureThreshold: 6

config:
  apiVersion: v1
  kind: ConfigMap
  metadata: {name: <name>-config, namespace: <namespace>, labels: <labels>, ownerReferences: <owners>}
  data:
    master.properties: <master_conf>
    worker.properties: <worker_conf>
    fuse.properties: <fuse_conf>

# One for each master, and one for all. Fluid's Prometheus looks for `monitor`: the former have it, or all would count twice.
service:
  apiVersion: v1
  kind: Service
  metadata:
    name: <service>
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-master, monitor: <monitor>}
    ownerReferences: <owners>
  spec:
    clusterIP: None
    publishNotReadyAddresses: true # masters find each other before any of them is ready
    selector:
      app: goosefs
      release: <name>
      role: goosefs-master
      statefulset.kubernetes.io/pod-name: <pod>
    ports:
      - {name: rpc, port: <rpc_port>, targetPort: <rpc_port>, protocol: TCP}
      - {name: web, port: <web_port>, targetPort: <web_port>, protocol: TCP}
      - {name: embedded, port: <journal_port>, targetPort: <journal_port>, protocol: TCP}

master_budget:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata:
    name: <name>-master
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-master}
    ownerReferences: <owners>
  spec:
    minAvailable: <majority>
    # A single master that may leave is not selected: minAvailable 0 would still protect a pod that is not ready.
    selector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-master, statefulset.kubernetes.io/pod-name: <no_pod>}

worker_budget:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata:
    name: <name>-worker
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-worker}
    ownerReferences: <owners>
  spec:
    maxUnavailable: <evictions>
    selector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-worker}

# Who may open connections to masters and workers. Certificates and tickets decide who is answered;
# this keeps the others' connections away, where the cluster's network enforces it. Web ports are for
# everybody: Prometheus reads them, and kubelet asks them whether a pod is healthy.
master_network:
  apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    name: <name>-master
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-master}
    ownerReferences: <owners>
  spec:
    podSelector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-master}
    policyTypes: [Ingress]
    ingress:
      - from: <callers>
        ports: [{port: <rpc_port>, protocol: TCP}]
      - from:
          - podSelector:
              matchLabels: {app: goosefs, release: <name>, role: goosefs-master}
        ports: [{port: <journal_port>, protocol: TCP}]
      - ports: [{port: <web_port>, protocol: TCP}]

worker_network:
  apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    name: <name>-worker
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-worker}
    ownerReferences: <owners>
  spec:
    podSelector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-worker}
    policyTypes: [Ingress]
    ingress:
      - from: <callers>
        ports: [{port: <worker_port>, protocol: TCP}]
      - ports: [{port: <worker_web_port>, protocol: TCP}]

master:
  apiVersion: apps/v1
  kind: StatefulSet
  metadata:
    name: <masters>
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-master}
    annotations:
      "<<": <wire>
      goosefs.data.fluid.io/bounds: <bounds>
      goosefs.data.fluid.io/default-replicas: <default_replicas>
    ownerReferences: <owners>
  spec:
    replicas: <replicas>
    serviceName: <name>-master
    podManagementPolicy: Parallel    # no master is ready before a majority runs
    updateStrategy: {type: OnDelete} # the controller replaces pods, the leader last: rollout.h
    selector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-master}
    template:
      metadata:
        labels:
          "<<": <labels>
          role: goosefs-master
          sidecar.istio.io/inject: "false"
          azure.workload.identity/use: <azure_identity>
        annotations:
          "<<": <annotations>
          sidecar.istio.io/inject: "false"
          goosefs.data.fluid.io/protocol-level: <protocol_level>
          goosefs.data.fluid.io/tls: <tls_dir>
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 30
        imagePullSecrets: [<pull_secrets>]
        securityContext: <pod_security>
        priorityClassName: <priority_class>
        nodeSelector: <node_selector>
        tolerations: <tolerations>
        affinity:
          podAntiAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
              - weight: 100
                podAffinityTerm:
                  labelSelector:
                    matchLabels: {app: goosefs, release: <name>, role: goosefs-master}
                  topologyKey: kubernetes.io/hostname
        containers:
          - name: goosefs-master
            image: <image>
            imagePullPolicy: <pull_policy>
            command: [goosefs-master, --properties=/etc/goosefs/goosefs-site.properties]
            env:
              - {name: GOOSEFS_CONF_DIR, value: /etc/goosefs}
              - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
              - {name: GOOSEFS_MASTER_HOSTNAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
              - <env>
            ports:
              - {name: rpc, containerPort: <rpc_port>, protocol: TCP}
              - {name: web, containerPort: <web_port>, protocol: TCP}
              - {name: embedded, containerPort: <journal_port>, protocol: TCP}
            readinessProbe:
              httpGet: {path: /readyz, port: <web_port>}
              periodSeconds: 2
              timeoutSeconds: 5
              failureThreshold: 3
            # The web port opens only after the recovery of all that is stored.
            startupProbe:
              httpGet: {path: /healthz, port: <web_port>}
              periodSeconds: 1
              timeoutSeconds: 5
              failureThreshold: 21600
            livenessProbe:
              httpGet: {path: /healthz, port: <web_port>}
              periodSeconds: 10
              timeoutSeconds: 5
              failureThreshold: 6
            resources: <resources>
            securityContext: <root>
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: conf, mountPath: /etc/goosefs}
              - {if: <tls_dir>, name: tls, mountPath: <tls_dir>, readOnly: true}
              - {if: <sdk>, name: sdk, mountPath: /etc/goosefs-sdk, readOnly: true}
              # The volume on a node belongs to one master; a volume of another class may hold more.
              - {if: <on_node>, name: journal, mountPath: /journal, subPath: journal}
              - {if: <on_node>, name: journal, mountPath: /metastore, subPath: metastore}
              - {if: <elsewhere>, name: journal, mountPath: /journal, subPathExpr: $(POD_NAME)/journal}
              - {if: <elsewhere>, name: journal, mountPath: /metastore, subPathExpr: $(POD_NAME)/metastore}
        volumes:
          - name: conf
            configMap:
              name: <name>-config
              items: [{key: master.properties, path: goosefs-site.properties}]
          - {if: <tls_dir>, name: tls, secret: {secretName: <name>-master-tls, defaultMode: 256}}
          - if: <sdk>
            name: sdk
            secret: {secretName: <name>-sdk, defaultMode: 256, optional: true, items: [{key: token, path: token}]}
          - {if: <in_pod>, name: journal, emptyDir: {}}
    volumeClaimTemplates:
      - if: <journal_size>
        metadata: {name: journal, labels: {"<<": <labels>, role: goosefs-master}}
        spec:
          storageClassName: <journal_class>
          accessModes: [ReadWriteOnce]
          resources: {requests: {storage: <journal_size>}}

# A ReplicaSet, so that pods are called NAME-worker-xxxxx, as in Fluid's own output.
worker:
  apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: <name>-worker
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-worker}
    annotations: <wire>
    ownerReferences: <owners>
  spec:
    replicas: <replicas>
    selector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-worker}
    template:
      metadata:
        labels:
          "<<": <labels>
          role: goosefs-worker
          sidecar.istio.io/inject: "false"
          fluid.io/dataset: <dataset>
          fluid.io/dataset-placement: <placement>
          goosefs.data.fluid.io/apart: <apart>
          azure.workload.identity/use: <azure_identity>
        annotations:
          "<<": <annotations>
          sidecar.istio.io/inject: "false"
          goosefs.data.fluid.io/protocol-level: <protocol_level>
          goosefs.data.fluid.io/tls: <tls_dir>
          goosefs.data.fluid.io/cache: <capacity> # for the labels of its node: nodes.h
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 30
        imagePullSecrets: [<pull_secrets>]
        securityContext: <pod_security>
        priorityClassName: <priority_class>
        nodeSelector: <node_selector>
        tolerations: <tolerations>
        affinity:
          podAntiAffinity:
            # Other data sets' workers, in all namespaces: none at all, or none that is exclusive; and none of this one. In
            # one term: when a pod goes, the scheduler looks again at those that wait for pods which match all their terms.
            requiredDuringSchedulingIgnoredDuringExecution:
              - if: <exclusive>
                labelSelector:
                  matchExpressions: [{key: fluid.io/dataset, operator: Exists}]
                namespaceSelector: {}
                topologyKey: kubernetes.io/hostname
              - if: <shared>
                labelSelector:
                  matchExpressions:
                    - {key: goosefs.data.fluid.io/apart, operator: In, values: [Exclusive, <dataset>]}
                namespaceSelector: {}
                topologyKey: kubernetes.io/hostname
            preferredDuringSchedulingIgnoredDuringExecution:
              - if: <shared>
                weight: 50
                podAffinityTerm:
                  labelSelector:
                    matchExpressions: [{key: fluid.io/dataset, operator: Exists}]
                  namespaceSelector: {}
                  topologyKey: kubernetes.io/hostname
          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution: <node_affinity>
            # Nodes whose disks have written files, so that a worker finds them again. Then those with a client: it
            # reads the worker's files without a network.
            preferredDuringSchedulingIgnoredDuringExecution:
              - if: <written_label>
                weight: 100
                preference:
                  matchExpressions: [{key: <written_label>, operator: Exists}]
              - weight: 100
                preference:
                  matchExpressions: [{key: <client_label>, operator: In, values: ["true"]}]
        containers:
          - name: goosefs-worker
            image: <image>
            imagePullPolicy: <pull_policy>
            command: [goosefs-worker, --properties=/etc/goosefs/goosefs-site.properties]
            env:
              - {name: GOOSEFS_CONF_DIR, value: /etc/goosefs}
              - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
              - {name: GOOSEFS_WORKER_HOSTNAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
              - name: GOOSEFS_WORKER_CONTAINER_HOSTNAME
                valueFrom: {fieldRef: {fieldPath: status.podIP}}
              - <env>
            ports:
              - {name: rpc, containerPort: <rpc_port>, protocol: TCP}
              - {name: web, containerPort: <web_port>, protocol: TCP}
            readinessProbe:
              httpGet: {path: /healthz, port: <web_port>}
              periodSeconds: 2
              timeoutSeconds: 5
              failureThreshold: 3
            # The web port opens only after the recovery of all that is stored.
            startupProbe:
              httpGet: {path: /healthz, port: <web_port>}
              periodSeconds: 1
              timeoutSeconds: 5
              failureThreshold: 21600
            livenessProbe:
              httpGet: {path: /healthz, port: <web_port>}
              periodSeconds: 10
              timeoutSeconds: 5
              failureThreshold: 6
            resources: <resources>
            securityContext: <root>
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: conf, mountPath: /etc/goosefs}
              - {if: <tls_dir>, name: tls, mountPath: <tls_dir>, readOnly: true}
              - {if: <sdk>, name: sdk, mountPath: /etc/goosefs-sdk, readOnly: true}
              - <tier_mounts>
              - {if: <socket>, name: socket, mountPath: <socket_dir>}
        volumes:
          - name: conf
            configMap:
              name: <name>-config
              items: [{key: worker.properties, path: goosefs-site.properties}]
          - {if: <tls_dir>, name: tls, secret: {secretName: <name>-worker-tls, defaultMode: 256}}
          - if: <sdk>
            name: sdk
            secret: {secretName: <name>-sdk, defaultMode: 256, optional: true, items: [{key: token, path: token}]}
          - <tier_volumes>
          # Clients of the node find the worker's socket there: their pods have it under the same name.
          - if: <socket>
            name: socket
            hostPath: {path: <runtime_dir>/worker, type: DirectoryOrCreate}

# Clients: docs/decisions/003. In a pod of its own (<own_pod>) the client gets the FUSE device from the
# keeper and needs no rights. Else it runs in the keeper's pod, and this pod only brings its configuration.
# Of the runtime's directory on the node the pod has what it needs, not the place where the data set is
# mounted: a symbolic link there, or in place of a directory below, would lead the node's root astray.
fuse:
  apiVersion: apps/v1
  kind: DaemonSet
  metadata:
    name: <clients>
    namespace: <namespace> # with <tenant> the controller's: restricted.h
    labels: {"<<": <labels>, role: goosefs-fuse, goosefs.data.fluid.io/namespace: <tenant>}
    annotations: <wire>
    ownerReferences: <owners>
  spec:
    updateStrategy: {type: <client_updates>} # OnDelete while the node plugin rolls (plugin.h), and for restart.h
    selector:
      matchLabels: {app: goosefs, release: <name>, role: goosefs-fuse, goosefs.data.fluid.io/namespace: <tenant>}
    template:
      metadata:
        labels: {"<<": <labels>, role: goosefs-fuse, goosefs.data.fluid.io/namespace: <tenant>, sidecar.istio.io/inject: "false"}
        annotations:
          "<<": <annotations>
          sidecar.istio.io/inject: "false"
          cluster-autoscaler.kubernetes.io/enable-ds-eviction: "false" # evicted pods still need their mounts
          goosefs.data.fluid.io/properties: <client_conf>
          goosefs.data.fluid.io/protocol-level: <protocol_level>
          goosefs.data.fluid.io/tls: <tls_dir>
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 120 # the launcher keeps the FUSE device until a keeper has it
        imagePullSecrets: [<pull_secrets>]
        securityContext: {fsGroup: 64532} # may read the key; directories of the node stay as they are
        priorityClassName: fluid-client # applications stand still without it
        nodeSelector: {"<<": <node_selector>, <on_demand>: "true"}
        tolerations:
          - {if: <on_demand>, operator: Exists} # a pod of the data set is there already
          - <tolerations>
          - {key: nvidia.com/gpu, operator: Exists}
          - {key: amd.com/gpu, operator: Exists}
        initContainers:
          # Puts the clients' configuration where the program that starts a client looks for it. A data set has one client
          # on a node, so in a pod of its own that has a port for its figures. What the runtime sets comes later, and wins.
          - name: conf
            image: <image>
            imagePullPolicy: <pull_policy>
            command:
              - bash
              - -c
              - |
                set -eu
                [ -e /proc/net/if_inet6 ] && any=[::] || any=0.0.0.0 # in older images [::] needs IPv6
                echo "${WEB_PORT:+goosefs.fuse.web.address=$any:$WEB_PORT}" >"$1.$POD_NAME"
                cat /etc/goosefs/goosefs-site.properties >>"$1.$POD_NAME"
                if [ $# = 2 ]; then
                    mkdir -p "$2"
                    chmod 770 "$2"
                    echo "goosefs.security.tls.dir=$2" >>"$1.$POD_NAME"
                fi
                mv -f "$1.$POD_NAME" "$1"
              - conf
              - <conf_path>
              - <client_tls>
            env:
              - <fuse_env>
              - {if: <own_pod>, name: WEB_PORT, value: "26005"}
            resources: <resources>
            securityContext: <root>
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: conf, mountPath: /etc/goosefs}
              - {name: client-conf, mountPath: <runtime_dir>/conf}
        containers:
          - name: goosefs-fuse
            image: <image>
            imagePullPolicy: <pull_policy>
            command: <command>
            env: <fuse_env>
            ports:
              - {if: <own_pod>, name: web, containerPort: 26005, protocol: TCP}
            readinessProbe: <leader_known>
            resources: <resources>
            securityContext: {"<<": <root>, runAsUser: 64532, runAsNonRoot: true}
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: conf, mountPath: /etc/goosefs}
              - {if: <tls_dir>, name: tls, mountPath: <tls_dir>, readOnly: true}
              - {if: <client_tls>, name: client-conf, mountPath: <client_tls>, subPath: tls}
              - {if: <own_pod>, name: client-conf, mountPath: <runtime_dir>/conf, readOnly: true}
              - {if: <own_pod>, name: launch, mountPath: <runtime_dir>/launch, readOnly: true}
              - {if: <own_pod>, name: worker, mountPath: <socket_dir>, readOnly: true}
        volumes:
          - {if: <beside_servers>, name: conf, configMap: {name: <name>-config, items: [{key: fuse.properties, path: goosefs-site.properties}]}}
          - {if: <tenant>, name: conf, downwardAPI: {items: [{path: goosefs-site.properties, fieldRef: <conf_annotation>}]}}
          - {if: <tls_dir>, name: tls, secret: {secretName: <client_secret>, defaultMode: 288}}
          - {name: client-conf, hostPath: {path: <runtime_dir>/conf, type: DirectoryOrCreate}}
          - {if: <own_pod>, name: launch, hostPath: {path: <runtime_dir>/launch, type: DirectoryOrCreate}}
          - {if: <own_pod>, name: worker, hostPath: {path: <runtime_dir>/worker, type: DirectoryOrCreate}}
