apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: goosefsruntimes.data.fluid.io
spec:
  group: data.fluid.io
  scope: Namespaced
  names:
    kind: GooseFSRuntime
    listKind: GooseFSRuntimeList
    plural: goosefsruntimes
    singular: goosefsruntime
    shortNames: [goose]
    categories: [fluid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.currentWorkerNumberScheduled
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Ready Masters, type: integer, jsonPath: .status.masterNumberReady, priority: 10}
        - {name: Desired Masters, type: integer, jsonPath: .status.desiredMasterNumberScheduled, priority: 10}
        - {name: Master Phase, type: string, jsonPath: .status.masterPhase}
        - {name: Ready Workers, type: integer, jsonPath: .status.workerNumberReady, priority: 10}
        - {name: Desired Workers, type: integer, jsonPath: .status.desiredWorkerNumberScheduled, priority: 10}
        - {name: Worker Phase, type: string, jsonPath: .status.workerPhase}
        - {name: Ready Fuses, type: integer, jsonPath: .status.fuseNumberReady, priority: 10}
        - {name: Desired Fuses, type: integer, jsonPath: .status.desiredFuseNumberScheduled, priority: 10}
        - {name: Fuse Phase, type: string, jsonPath: .status.fusePhase}
        - {name: API Gateway, type: string, jsonPath: .status.apiGateway.endpoint, priority: 10}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: GooseFSRuntime is the cache of the Dataset that has the same namespace and name.
          properties:
            apiVersion: {type: string, description: data.fluid.io/v1alpha1}
            kind: {type: string, description: GooseFSRuntime}
            metadata: {type: object}
            spec:
              type: object
              description: What is wanted. Fields without effect are named by the condition FieldsIgnored.
              properties:
                replicas:
                  {type: integer, format: int32, minimum: 0, maximum: 1000, description: "How many workers cache data, each on a node of its own. kubectl scale changes it. Default: 1, and 2 for a writable Dataset if the cluster has room."}
                goosefsVersion:
                  type: object
                  description: >-
                    Another image for masters and workers: the controller's with another tag, or one that
                    --allowed-images of goosefsruntime-controller has. Any other is not taken.
                  properties:
                    image: {type: string, description: Its name without the tag.}
                    imageTag: {type: string, description: Its tag.}
                    imagePullPolicy:
                      {type: string, enum: ["", Always, IfNotPresent, Never], description: "When nodes pull it; default IfNotPresent."}
                master:
                  type: object
                  description: Masters know all names, and where data is cached.
                  x-kubernetes-validations:
                    - rule: "!has(self.replicas) || self.replicas % 2 == 1"
                      message: master.replicas must be a positive odd number
                  properties:
                    replicas:
                      {type: integer, format: int32, minimum: 1, maximum: 7, description: "How many there are: 1, or 3 and more, of which a minority may fail. It can't change later. Default: 1, and 3 for a writable Dataset if the cluster has room."}
                    properties:
                      {type: object, additionalProperties: {type: string}, description: "Properties of masters (goosefs-master --help). They win over spec.properties."}
                    env: {type: object, additionalProperties: {type: string}, description: Variables of their environment.}
                    resources:
                      {type: object, x-kubernetes-preserve-unknown-fields: true, description: Requests and limits of their containers.}
                    nodeSelector: {type: object, additionalProperties: {type: string}, description: Labels of the nodes they may run on.}
                    annotations: {type: object, additionalProperties: {type: string}, description: Annotations of their pods.}
                    journal:
                      type: object
                      description: Where their journals are, which keep all names. It can't change later.
                      properties:
                        volumeType:
                          type: string
                          enum: [hostPath, hostpath, pvc, emptyDir]
                          description: "hostPath (the default): a directory of the node; pvc: a claim for each; emptyDir: gone with the pod."
                        storageClass: {type: string, description: Of the claims.}
                        size: {type: string, description: "Of the claims; default 30Gi."}
                        path: {type: string, description: "The directory of nodes; default /var/lib/goosefs."}
                    jvmOptions: {type: array, items: {type: string}, description: "No effect: nothing here runs on a JVM."}
                    ports:
                      {type: object, additionalProperties: {type: integer, format: int32}, description: "No effect: ports are properties, such as goosefs.master.rpc.port."}
                    enabled: {type: boolean, description: "No effect: there are always masters."}
                worker:
                  type: object
                  description: Workers cache data.
                  properties:
                    properties:
                      {type: object, additionalProperties: {type: string}, description: "Properties of workers (goosefs-worker --help). They win over spec.properties."}
                    env: {type: object, additionalProperties: {type: string}, description: Variables of their environment.}
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: >-
                        Requests and limits of their containers. What is cached in memory (mediumtype MEM) is added to the
                        limit of memory. A limit of CPUs without one of memory reserves none.
                    nodeSelector: {type: object, additionalProperties: {type: string}, description: Labels of the nodes they may run on.}
                    annotations: {type: object, additionalProperties: {type: string}, description: Annotations of their pods.}
                    replicas: {type: integer, format: int32, description: "No effect: spec.replicas counts workers."}
                    jvmOptions: {type: array, items: {type: string}, description: "No effect: nothing here runs on a JVM."}
                    ports:
                      {type: object, additionalProperties: {type: integer, format: int32}, description: "No effect: ports are properties, such as goosefs.worker.rpc.port."}
                    enabled: {type: boolean, description: "No effect: spec.replicas counts workers."}
                fuse:
                  type: object
                  description: Clients show the data as files on the nodes of pods that use it.
                  properties:
                    global:
                      type: boolean
                      description: >-
                        true: a client on every node, from the start, also where the Dataset's nodeAffinity keeps the cache to
                        some. Default: only on nodes where a pod uses the data.
                    cleanPolicy:
                      type: string
                      enum: ["", OnDemand, OnRuntimeDeleted, OnFuseChanged]
                      description: >-
                        When the mount of a node and its client go: with the last pod that uses the data (OnDemand), with this
                        runtime, or with the last pod if the client's configuration has changed since. The node plugin has a default.
                    properties:
                      {type: object, additionalProperties: {type: string}, description: "Properties of clients (goosefs-fuse --help). They win over spec.properties, env and args."}
                    env:
                      {type: object, additionalProperties: {type: string}, description: "Variables of GooseFS's client. Those that this one has an option for are taken as that, such as MAX_IDLE_THREADS."}
                    args:
                      {type: array, items: {type: string}, description: "Options of GooseFS's client: --fuse-opts=attr_timeout=7200,... Those that this one has are taken."}
                    nodeSelector: {type: object, additionalProperties: {type: string}, description: "Labels of the nodes where clients, and so pods that use the data, may run."}
                    resources:
                      {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Requests and limits of their containers. A limit of CPUs without one of memory reserves none."}
                    annotations: {type: object, additionalProperties: {type: string}, description: Annotations of their pods.}
                    image: {type: string, description: "Another image for them, as in goosefsVersion."}
                    imageTag: {type: string, description: Its tag.}
                    imagePullPolicy: {type: string, description: "When nodes pull it; default IfNotPresent."}
                    jvmOptions: {type: array, items: {type: string}, description: "No effect: nothing here runs on a JVM."}
                properties:
                  {type: object, additionalProperties: {type: string}, description: "Properties of masters, workers and clients, as in goosefs-site.properties."}
                tieredstore:
                  type: object
                  description: "Where each worker caches; default: 1 GiB of memory, and for a writable Dataset 10 GiB of the node's disk."
                  properties:
                    levels:
                      type: array
                      maxItems: 3
                      description: At most one for each medium. What is read most is in the fastest.
                      items:
                        type: object
                        required: [mediumtype]
                        properties:
                          mediumtype: {type: string, enum: [MEM, SSD, HDD], description: "What it is, hence how fast."}
                          path:
                            {type: string, minLength: 1, description: "A directory of the node, or several with commas between. /dev/shm is memory."}
                          quota:
                            anyOf: [{type: integer}, {type: string}]
                            x-kubernetes-int-or-string: true
                            description: "How much it may hold, all directories together: 100Gi. G is the same as Gi."
                          quotaList: {type: string, description: "The same for each directory: 100Gi,50Gi."}
                          high: {type: string, description: "How full it may become before what was not read for longest is removed: 0.95."}
                          low: {type: string, description: "... until it is as full as this: 0.7."}
                          volumeType:
                            type: string
                            enum: [hostPath, emptyDir]
                            default: hostPath
                            description: "emptyDir: a directory of the pod, which goes with it."
                          volumeSource:
                            {type: object, x-kubernetes-preserve-unknown-fields: true, description: "No effect: volumeType says all there is."}
                data:
                  type: object
                  description: How data is cached.
                  properties:
                    replicas:
                      {type: integer, format: int32, minimum: 0, description: "How many workers may cache the same part of a file, at most 8, for data that many nodes read; default 1."}
                    pin: {type: boolean, description: "No effect: `goosefs fs pin PATH` keeps files in the caches."}
                runAs:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  description: >-
                    Files are shown to belong to this user, unless the Dataset has an owner. Masters and workers read what its
                    group may read in a claim.
                  properties:
                    uid: {type: integer, format: int64, description: Its number.}
                    gid: {type: integer, format: int64, description: That of its group.}
                    user: {type: string, description: "Its name: as whom HDFS is read, where a mount does not say."}
                    group: {type: string, description: That of its group; for readers.}
                disablePrometheus:
                  {type: boolean, description: "true: Services have no label by which Fluid's configuration of Prometheus finds the masters."}
                cleanCachePolicy:
                  type: object
                  description: How long it may take to remove journals and caches from nodes when the runtime is deleted.
                  properties:
                    gracePeriodSeconds: {type: integer, format: int32, default: 60, description: Seconds for one attempt.}
                    maxRetryAttempts: {type: integer, format: int32, default: 3, description: Attempts.}
                jobMaster:
                  {type: object, x-kubernetes-preserve-unknown-fields: true, description: "No effect: masters and workers run load jobs themselves."}
                jobWorker:
                  {type: object, x-kubernetes-preserve-unknown-fields: true, description: "No effect: masters and workers run load jobs themselves."}
                apiGateway:
                  {type: object, x-kubernetes-preserve-unknown-fields: true, description: "No effect: there is no proxy process."}
                jvmOptions: {type: array, items: {type: string}, description: "No effect: nothing here runs on a JVM."}
                initUsers:
                  {type: object, x-kubernetes-preserve-unknown-fields: true, description: "No effect: pods need no users of their own."}
                hadoopConfig:
                  type: string
                  description: >-
                    A ConfigMap of this namespace with hdfs-site.xml and core-site.xml. What they say of name nodes holds for all
                    mounts on HDFS that have no such options.
            status:
              type: object
              description: What there is.
              x-kubernetes-preserve-unknown-fields: true
              properties:
                valueFile: {type: string, description: Always empty.}
                masterPhase: {type: string, description: "NotReady, PartialReady or Ready."}
                masterReason: {type: string, description: "Not written: see conditions."}
                workerPhase: {type: string, description: "NotReady, PartialReady or Ready."}
                workerReason: {type: string, description: "Not written: see conditions."}
                fusePhase: {type: string, description: "NotReady, PartialReady or Ready."}
                fuseReason: {type: string, description: "Not written: see conditions."}
                desiredMasterNumberScheduled: {type: integer, format: int32, description: Masters that are wanted.}
                currentMasterNumberScheduled: {type: integer, format: int32, description: Their pods.}
                masterNumberReady: {type: integer, format: int32, description: Those that are ready.}
                desiredWorkerNumberScheduled: {type: integer, format: int32, description: Workers that are wanted.}
                currentWorkerNumberScheduled: {type: integer, format: int32, description: Their pods.}
                workerNumberReady: {type: integer, format: int32, description: Those that are ready.}
                desiredFuseNumberScheduled: {type: integer, format: int32, description: Clients that are wanted.}
                currentFuseNumberScheduled: {type: integer, format: int32, description: Their pods.}
                fuseNumberReady: {type: integer, format: int32, description: Those that are ready.}
                setupDuration: {type: string, description: How long it took until the Dataset was bound.}
                selector: {type: string, description: "Labels of workers, for kubectl scale and autoscalers."}
                cacheStates:
                  {type: object, additionalProperties: {type: string}, description: As the Dataset has it.}
                cacheAffinity:
                  {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Where workers may run, if not everywhere. Pods prefer its zones and regions."}
                apiGateway:
                  type: object
                  description: Not written.
                  properties:
                    endpoint: {type: string, description: Not written.}
                conditions:
                  type: array
                  description: "What is so, and what is wrong and what to do: Accepted, MasterReady, WorkersReady, FusesReady, FieldsIgnored, ..."
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string, description: What it is about.}
                      status: {type: string, description: True or False.}
                      reason: {type: string, description: In one word.}
                      message: {type: string, description: In a sentence.}
                      lastProbeTime: {type: string, format: date-time, description: When it changed last.}
                      lastTransitionTime: {type: string, format: date-time, description: When its status changed last.}
