# What a runtime needs in a namespace that enforces Pod Security: restricted.h. runtime.yaml explains the notation.

# Holds a master or worker back until the pod `opener` has made its directories writable.
gate:
  name: directories
  image: <image>
  imagePullPolicy: <pull_policy>
  command:
    - bash
    - -c
    - |
      trap 'exit 1' TERM
      for dir; do
          until [ -w "$dir" ]; do sleep 0.2; done
      done
    - directories
    - <paths>
  resources: <resources>
  securityContext: <security>
  volumeMounts: <mounts>

# Stands for one directory of every node: the volume has no node affinity.
claim:
  apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    name: <claim>
    namespace: <namespace>
    labels: {"<<": <labels>, role: goosefs-worker}
    ownerReferences: <owners>
  spec:
    storageClassName: goosefs-journal # the class that this controller provisions
    accessModes: [ReadWriteMany]
    resources: {requests: {storage: <size>}}

volume:
  apiVersion: v1
  kind: PersistentVolume
  metadata:
    name: directory-<namespace>-<name>-<hash>
    labels: {app: goosefs, release: <name>, role: goosefs-worker, fluid.io/managed-by: fluid}
    annotations: {pv.kubernetes.io/provisioned-by: goosefs.fluid.io/journal}
  spec:
    storageClassName: goosefs-journal
    capacity: {storage: <size>}
    accessModes: [ReadWriteMany]
    persistentVolumeReclaimPolicy: Retain
    claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: <namespace>, name: <claim>, uid: <claim_uid>}
    hostPath: {path: <path>, type: DirectoryOrCreate}
