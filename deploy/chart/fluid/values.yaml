# What `helm install --set KEY=VALUE` can change. deploy/generate reads this too: keys nested by two
# blanks, one value a line, lists and maps as JSON.

# Of controllers, node plugin and of runtimes that name none of their own.
image: goosefs.local/goosefs:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

runtime:
  # Where data sets are mounted on every node. It can't change while Datasets exist.
  # "": what the cluster uses already, else /var/lib/fluid/mnt. `helm template` can't see the cluster: set /runtime-mnt
  # for an installation from before 0.3.0. For deploy/generate, "" is /runtime-mnt.
  mountRoot: ""
  # Secrets with which nodes pull the images of runtimes: names, separated by commas.
  imagePullSecrets: ""
  # The SELinux type of masters, workers, clients and their helper pods. Where SELinux is enforced, the default type
  # may not write directories of nodes; spc_t may.
  seLinuxType: ""
  # The priority class of all runtimes' masters and workers; a change replaces these pods. "fluid-client" protects them
  # from preemption by ordinary pods, and preempts nobody.
  priorityClassName: ""

# Where FUSE clients run: in pods NAME-fuse ("pod") or in the keeper's ("process"). With "process" a new pod of
# the node plugin ends the mounts of its node, so csi.updateStrategy has to be OnDelete then.
# docs/decisions/003
launchMode: pod

csi:
  # Another name installs beside Fluid 1.1 or later, which has this one: its node plugin, objects and Datasets are left
  # alone. beside-fluid.yaml has all values for that.
  driver: fuse.csi.fluid.io
  updateStrategy: RollingUpdate
  # The credentials with which the plugin labels its node: serviceAccount or kubelet. "": serviceAccount from Kubernetes
  # 1.30 on, where a policy confines the account to its node; before that, the account could change every node.
  nodeIdentity: ""
  kubelet:
    rootDir: /var/lib/kubelet
    # For nodeIdentity kubelet: kubelet's kubeconfig, a file that every node has. Certificates that it names have to be
    # below rootDir, and exec plugins don't work. "": /etc/kubernetes/kubelet.conf.
    kubeConfigFile: ""
  # true: /metrics has figures of each mount, and so tells every pod the names of all data sets of a node.
  metricsNames: false
  # With a lower priority, such as fluid-node-plugin, kubelet evicts the plugin under disk pressure.
  priorityClassName: system-node-critical
  nodeSelector: {"kubernetes.io/os": "linux"}
  tolerations: [{"operator": "Exists"}]
  # The cluster autoscaler must not evict the plugin while the node's pods still have volumes to unmount.
  podAnnotations: {"cluster-autoscaler.kubernetes.io/enable-ds-eviction": "false"}
  plugins:
    resources: {"limits": {"memory": "256Mi"}, "requests": {"cpu": "10m", "memory": "32Mi"}}
  keeper:
    resources: {"requests": {"cpu": "20m", "memory": "64Mi"}}

# Two replicas of a controller share the work of one: the second waits for the first one's Lease.
dataset:
  replicas: 1
  # When somebody writes a Dataset whose encryptOptions name Secrets that he may not read himself: Deny, or
  # Warn and Audit.
  secretActions: ["Deny"]
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "20m", "memory": "40Mi"}}
  priorityClassName: fluid-controller
  nodeSelector: {"kubernetes.io/os": "linux"}
  tolerations: []
  podAnnotations: {}
# 0: DataProcesses are not run.
dataprocess:
  replicas: 1
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "10m", "memory": "40Mi"}}
  priorityClassName: fluid-controller
  nodeSelector: {"kubernetes.io/os": "linux"}
  tolerations: []
  podAnnotations: {}
goosefsruntime:
  replicas: 1
  # Directories of nodes where runtimes may have caches and journals: patterns, separated by commas; "*" is not
  # "/". None may lie in another.
  allowedHostPaths: "/mnt/*,/data*,/cache*,/dev/shm,/var/lib/goosefs"
  # Images that runtimes may name beside the one above: the same; "*" is anything.
  allowedImages: ""
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "20m", "memory": "40Mi"}}
  priorityClassName: fluid-controller
  nodeSelector: {"kubernetes.io/os": "linux"}
  tolerations: []
  podAnnotations: {}

# Prometheus and Grafana: what is read, alerts and a dashboard. Needs the Prometheus operator; without it take the files of
# monitoring/ (docs/monitoring.md).
monitoring:
  enabled: false
  # By which Prometheus finds its PodMonitors and rules; often {"release": "NAME"}, by the name of its own chart's release.
  labels: {}
  # Where your people find docs/troubleshooting.md: a URL that alerts and dashboard link to.
  runbook: docs/troubleshooting.md

# Pods with the label fuse.serverful.fluid.io/inject=true are put near their data. Those with
# serverless.fluid.io/inject=true get a client of their own, in a privileged container, while a node has no node plugin
# (Kubernetes 1.29). Off, because goosefsruntime-controller then has a right with which it could change every pod
# (docs/security.md).
webhook:
  enabled: false
  replicas: 2
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "10m", "memory": "20Mi"}}
  priorityClassName: fluid-controller
  nodeSelector: {"kubernetes.io/os": "linux"}
  tolerations: []
  podAnnotations: {}
