# The engine goosefs for Fluid 1.1 and later: Fluid's own controllers run masters, workers and clients from this.
# docs/fluid.md has the steps. Nothing else installs this file.
apiVersion: data.fluid.io/v1alpha1
kind: CacheRuntimeClass
metadata:
  name: goosefs
fileSystemType: fuse.goosefs-fuse
topology:
  master:
    service: {headless: {}} # masters are called POD.SERVICE
    executionEntries:
      mountUFS: {command: [goosefs, fluid, mount], timeout: 60} # an origin may be slow
      reportSummary: {command: [goosefs, fluid, report], timeout: 20}
    template:
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 30
        topologySpreadConstraints:
          - maxSkew: 1
            topologyKey: kubernetes.io/hostname
            whenUnsatisfiable: ScheduleAnyway
            labelSelector:
              matchExpressions: [{key: cacheruntime.fluid.io/component-name, operator: Exists}]
            matchLabelKeys: [cacheruntime.fluid.io/component-name]
        containers:
          - name: goosefs-master
            image: goosefs.local/goosefs:latest
            command: [goosefs, fluid, run]
            env:
              - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            ports:
              - {name: rpc, containerPort: 26000}
              - {name: web, containerPort: 26001}
              - {name: embedded, containerPort: 26002}
            readinessProbe:
              httpGet: {path: /readyz, port: 26001}
              periodSeconds: 2
              timeoutSeconds: 5
            startupProbe:
              httpGet: {path: /healthz, port: 26001}
              periodSeconds: 1
              timeoutSeconds: 5
              failureThreshold: 21600
            livenessProbe:
              httpGet: {path: /healthz, port: 26001}
              periodSeconds: 10
              timeoutSeconds: 5
              failureThreshold: 6
            securityContext: &root
              runAsUser: 0
              runAsGroup: 64532
              runAsNonRoot: false
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}
              seccompProfile: {type: RuntimeDefault}
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: journal, mountPath: /journal, subPath: journal}
              - {name: journal, mountPath: /metastore, subPath: metastore}
              - {name: tls, mountPath: /etc/goosefs-tls, readOnly: true}
        volumes:
          # A master whose journal is gone comes back as a learner. If all are gone, Fluid mounts the origins again.
          - {name: journal, emptyDir: {}}
          - {name: tls, secret: {secretName: goosefs-fluid-master, defaultMode: 256, optional: true}}
  worker:
    template:
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 30
        containers:
          - name: goosefs-worker
            image: goosefs.local/goosefs:latest
            command: [goosefs, fluid, run]
            env:
              - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
              - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            ports:
              - {name: rpc, containerPort: 26003}
              - {name: web, containerPort: 26004}
            readinessProbe:
              httpGet: {path: /healthz, port: 26004}
              periodSeconds: 2
              timeoutSeconds: 5
            startupProbe:
              httpGet: {path: /healthz, port: 26004}
              periodSeconds: 1
              timeoutSeconds: 5
              failureThreshold: 21600
            livenessProbe:
              httpGet: {path: /healthz, port: 26004}
              periodSeconds: 10
              timeoutSeconds: 5
              failureThreshold: 6
            securityContext: *root
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: tls, mountPath: /etc/goosefs-tls, readOnly: true}
              # The worker's socket: clients of the node read its files without a network.
              - &socket
                name: socket
                mountPath: /run/goosefs/worker
                subPathExpr: $(FLUID_DATASET_NAMESPACE)/$(FLUID_DATASET_NAME)
        volumes:
          - {name: tls, secret: {secretName: goosefs-fluid-worker, defaultMode: 256, optional: true}}
          - &sockets {name: socket, hostPath: {path: /run/goosefs-fluid, type: DirectoryOrCreate}}
  client:
    template:
      spec:
        automountServiceAccountToken: false
        enableServiceLinks: false
        terminationGracePeriodSeconds: 30
        priorityClassName: system-node-critical # applications stand still without it
        tolerations: [{operator: Exists}] # a pod that uses the data is there already
        securityContext: {fsGroup: 64532} # goosefs-fuse runs as this user, and reads its key
        containers:
          # No memory limit: when a container ends by one, its mount stays on the node, dead.
          - name: goosefs-fuse
            image: goosefs.local/goosefs:latest
            command: [goosefs, fluid, run]
            env:
              - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            securityContext: {privileged: true, runAsUser: 0} # its mount has to reach the node
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
              - {name: tls, mountPath: /etc/goosefs-tls, readOnly: true}
              - {name: bdi, mountPath: /sys/devices/virtual/bdi} # read_ahead_kb: a pod's /sys may be read-only
              - *socket
        volumes:
          - {name: bdi, hostPath: {path: /sys/devices/virtual/bdi, type: Directory}}
          - {name: tls, secret: {secretName: goosefs-fluid-client, defaultMode: 288, optional: true}}
          - *sockets
dataOperationSpecs:
  - name: DataLoad # in the workers' image
    command: [goosefs, fluid, load]
