# What `helm install --set KEY=VALUE` can change. deploy/generate reads this too: keys nested by two
# blanks, one value a line, lists and maps as JSON.

# Of controllers, node plugin and of runtimes that name none of their own.
image: goosefs.local/goosefs:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

runtime:
  # Where data sets are mounted on every node.
  mountRoot: /runtime-mnt
  # Secrets with which nodes pull the images of runtimes: names, separated by commas.
  imagePullSecrets: ""

# Where FUSE clients run: in pods NAME-fuse ("pod") or in the keeper's ("process"). With "process" a new pod of
# the node plugin ends the mounts of its node, so csi.updateStrategy has to be OnDelete then.
# docs/decisions/003
launchMode: pod

csi:
  # Another name installs beside Fluid 1.1 or later, which has this one: its node plugin, objects and Datasets are left
  # alone. beside-fluid.yaml has all values for that.
  driver: fuse.csi.fluid.io
  updateStrategy: RollingUpdate
  kubelet:
    rootDir: /var/lib/kubelet
    # Kubelet's own kubeconfig, with whose identity the plugin labels its node: one file that every node has.
    # Certificates that it names have to be below rootDir. If there is none, name any other file
    # (/etc/hostname): then runtimes get no clients, unless they have spec.fuse.global: true.
    # "": kubelet.conf in confDir.
    kubeConfigFile: ""
    confDir: /etc/kubernetes
  # true: /metrics has figures of each mount, and so tells every pod the names of all data sets of a node.
  metricsNames: false
  tolerations: [{"operator": "Exists"}]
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
# 0: DataProcesses are not run.
dataprocess:
  replicas: 1
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "10m", "memory": "40Mi"}}
goosefsruntime:
  replicas: 1
  # Directories of nodes where runtimes may have caches and journals: patterns, separated by commas; "*" is not
  # "/". None may lie in another.
  allowedHostPaths: "/mnt/*,/data*,/cache*,/dev/shm,/var/lib/goosefs"
  # Images that runtimes may name beside the one above: the same; "*" is anything.
  allowedImages: ""
  resources: {"limits": {"memory": "200Mi"}, "requests": {"cpu": "20m", "memory": "40Mi"}}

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
